//! Deletes the topics while producers write, and reads the trash with the code of `ottla topics restore`.
//!
//! Every copy that a restore would take without calling it stale must agree with the model. That includes the copies
//! that it would take if better ones were lost.

use std::collections::BTreeSet;

use ottla_agreement::View;
use ottla_archive::salvage::Salvage;
use ottla_archive::trash::{Options, Plan, Replica, Trash};
use ottla_archive::verdict::Loss;
use ottla_records::batches;
use ottla_vocabulary::{Duration, NodeId, Offset, TopicId};
use ottla_wire::delete_topics_request::DeleteTopicState;
use ottla_wire::trash::{DESCRIBE, READ};
use ottla_wire::{DeleteTopicsRequest, DescribeLogDirsRequest, DescribeLogDirsResponse};

use super::chronicle::Chronicle;
use super::reader::{Reading, check};
use super::trail::last_settings;
use super::{Mixed, TOPICS};
use crate::broken;
use crate::cluster::Cluster;
use crate::model::{Kept, Violation};

pub(super) const VERSION: i16 = 4;
/// The time in which a healed cluster must carry out a request. A call to the store may still hang from before.
pub(super) const DONE_WITHIN: Duration = Duration::from_secs(120);
/// The time in which a broker without faults moves a replica to the trash.
const ARRIVAL_MS: u64 = 3000;

impl Mixed {
    /// Lets the producers write, and requests the deletion of a topic while their last batches are in flight.
    pub(in crate::cluster) fn request_deletion(&mut self, cluster: &mut Cluster) -> Kept {
        self.write(cluster)?;
        let topic = self.random.index(TOPICS.len());
        let name = TOPICS[topic];
        // A request by name that is still on its way would delete the topic that reuses the name.
        let wanted = DeleteTopicState { name: None, topic_id: witnessed_id(cluster, topic).0 };
        let request = DeleteTopicsRequest { topics: vec![wanted].into(), timeout_ms: 5000, ..Default::default() };
        tracing::info!(ms = cluster.now().instant.as_millis(), name, "delete");
        // The wait is short, so that the next fault can interrupt the deletion.
        cluster.ask(self.any_broker(), &request, 6, 1 + self.random.below(50)).map(drop)
    }

    /// Deletes the topics that a healed cluster still has.
    pub(in crate::cluster) fn delete_topics(&mut self, cluster: &mut Cluster) -> Kept {
        let until = cluster.now().instant + DONE_WITHIN;
        let has_any = |cluster: &Cluster, place: usize| {
            cluster.image(place).is_none_or(|image| TOPICS.iter().any(|name| image.topics.by_text(name).is_some()))
        };
        while self.brokers.clone().any(|place| has_any(cluster, place)) {
            if until <= cluster.now().instant {
                broken!("a healed cluster does not delete its topics");
            }
            self.request_deletion(cluster)?;
        }
        // The producers receive their last acknowledgements.
        self.write(cluster)?;
        cluster.pass(ARRIVAL_MS)
    }

    /// Checks the trash of a healed cluster. Features count as having met only in topics that can be restored.
    pub(in crate::cluster) fn audit_trash(&mut self, cluster: &mut Cluster, must_have_copies: bool) -> Kept {
        for (topic, name) in TOPICS.into_iter().enumerate() {
            let compared = self.compare_trash(cluster, topic);
            let compared = compared.map_err(|violation| Violation(format!("{name} in the trash: {}", violation.0)))?;
            self.tally.compared += compared as u64;
            if 0 < compared {
                self.count_meetings(&mut cluster.agreement.witnesses[topic]);
            } else if must_have_copies {
                broken!("{name} was deleted without faults, and the trash has no complete copy");
            }
        }
        Ok(())
    }

    /// Compares the copies in the order in which a restore prefers them, and returns their number.
    pub(super) fn compare_trash(&self, cluster: &mut Cluster, topic: usize) -> Kept<usize> {
        let image = cluster.agreement.witnesses[topic].image.clone().expect("the topic was created");
        let id = witnessed_id(cluster, topic);
        let settings = last_settings(cluster, &image, TOPICS[topic]);
        let request = DescribeLogDirsRequest { trash_action: DESCRIBE, trash_topic_id: id.0, ..Default::default() };
        let mut trash = Trash::default();
        for place in self.brokers.clone() {
            let bytes = ask(cluster, place, &request)?;
            trash.on_response(NodeId(place as i32 + 1), &decode(cluster, &bytes)?);
        }
        let Some(deleted) = trash.topics.pop() else { return Ok(0) };
        tracing::info!(?deleted, "trash");
        // A segment that was removed by hand counts as tiered until the store has denied that, so its read fails.
        let removed_end = cluster.agreement.witnesses[topic].removed_end;
        let was_removed = |loss: &Loss| matches!(loss, Loss::Tiered { start, .. } if Offset(*start) <= removed_end);
        let mut options = Options { skips_groups: true, ..Options::default() };
        loop {
            let local = deleted.clone().plan(&Options { skips_tiered: true, ..options.clone() });
            let plan =
                if local.verdict.losses.iter().any(was_removed) { local } else { deleted.clone().plan(&options) };
            let is_stale = plan.verdict.losses.iter().any(|loss| matches!(loss, Loss::StaleCopy { .. }));
            let Some(copy) = plan.chosen.get(&0).filter(|_| !is_stale) else {
                return Ok(options.excluded_brokers.len());
            };
            compare(cluster, topic, &plan, copy)
                .map_err(|violation| Violation(format!("{}: {copy:?}", violation.0)))?;
            let restored = plan.wanted().topic.config;
            if restored != settings {
                broken!("a restore sets {restored:?} instead of {settings:?}");
            }
            options.excluded_brokers.push(copy.broker);
        }
    }
}

fn compare(cluster: &mut Cluster, topic: usize, plan: &Plan, copy: &Replica) -> Kept {
    // The copies differ beyond the committed batches, so each continues a chronicle of its own.
    let mut chronicle = cluster.agreement.witnesses[topic].chronicle.clone();
    let view = salvage(cluster, plan, copy, &mut chronicle)?;
    if view.range.end != chronicle.end() {
        broken!("the copy ends at {}, and the model at {}", view.range.end, chronicle.end());
    }
    let open = plan.verdict.losses.iter().filter_map(|loss| match loss {
        Loss::OpenTransaction { first_offset, .. } => Some(Offset(*first_offset)),
        _ => None,
    });
    chronicle.abandon_transactions(view.range.start, &Vec::from_iter(open))?;
    chronicle.audit()?;
    let node = copy.broker.0 as usize;
    let witness = &mut cluster.agreement.witnesses[topic];
    witness.check_start(view.range.start.min(witness.chronicle.end()), node)?;
    let committed = std::mem::replace(&mut witness.chronicle, chronicle);
    let checked = check(witness, node - 1, &Reading { view, markers: BTreeSet::new() });
    witness.chronicle = committed;
    checked.map_err(|difference| Violation(difference.to_string()))
}

/// Returns the records that a restore imports. Adds the copy's last batches to the chronicle.
fn salvage(cluster: &mut Cluster, plan: &Plan, copy: &Replica, chronicle: &mut Chronicle) -> Kept<View> {
    let mut salvage = Salvage::new(copy, Offset::ZERO);
    let start = salvage.position();
    let mut imports = Vec::new();
    while let Some(offset) = salvage.position() {
        let request = DescribeLogDirsRequest {
            trash_action: READ,
            trash_topic_id: plan.deleted.id.0,
            trash_log_dir: copy.directory.as_str().into(),
            trash_offset: offset.0,
            ..Default::default()
        };
        let bytes = ask(cluster, copy.broker.0 as usize - 1, &request)?;
        let response = decode(cluster, &bytes)?;
        for batch in batches(&response.trash_records).map_while(Result::ok) {
            if batch.header().base_offset == chronicle.end() {
                chronicle.on_committed(&batch)?;
            }
        }
        imports.extend(salvage.on_response(&response).map_err(|error| Violation(error.to_string()))?);
    }
    imports.extend(salvage.finish());
    let mut view = View::new(Offset::ZERO..Offset::ZERO);
    let end = view.on_fetched(&imports.concat(), Vec::new()).map_err(|error| Violation(error.to_string()))?;
    let end = end.unwrap_or(Offset::ZERO);
    view.range = start.unwrap_or(end)..end;
    Ok(view)
}

/// Repeats a request until its response has no error.
pub(super) fn ask(cluster: &mut Cluster, place: usize, request: &DescribeLogDirsRequest<'_>) -> Kept<Vec<u8>> {
    let until = cluster.now().instant + DONE_WITHIN;
    loop {
        let Some(bytes) = cluster.ask(place, request, VERSION, 30_000)? else {
            broken!("node {} does not answer {request:?}", place + 1);
        };
        let response = decode(cluster, &bytes)?;
        if response.error_code == 0 && response.trash.iter().all(|directory| directory.error_code == 0) {
            drop(response);
            return Ok(bytes);
        }
        if until <= cluster.now().instant {
            broken!("node {} keeps answering {request:?} with {response:?}", place + 1);
        }
        cluster.pass(1000)?;
    }
}

pub(super) fn decode<'a>(cluster: &Cluster, bytes: &'a [u8]) -> Kept<DescribeLogDirsResponse<'a>> {
    let mut response = cluster.read(bytes, VERSION)?;
    if let Some(mutant) = cluster.mutant {
        mutant.alter_trash(&mut response);
    }
    Ok(response)
}

/// Returns the id of a topic, also after its deletion.
pub(super) fn witnessed_id(cluster: &Cluster, topic: usize) -> TopicId {
    let image = cluster.agreement.witnesses[topic].image.as_ref().expect("the topic was created");
    image.topics.by_text(TOPICS[topic]).expect("the witness keeps an image with its topic").id
}
