//! The audit of a healed cluster. Every replica must serve the model, and every transaction must end. While new records
//! arrive, all earlier ones must be compacted, offloaded or deleted, as the settings of their topic demand.
//!
//! At last, retention must delete the tiered topics although the store is away or has lost an index.

use std::collections::BTreeSet;
use std::ops::Range;

use ottla_vocabulary::{Duration, Offset, PartitionIndex, TopicId};

use super::changes::configure;
use super::policy::Policy;
use super::producer::Producer;
use super::reader::local_start;
use super::{Mixed, TOPICS};
use crate::broken;
use crate::cluster::diskless::TOPIC_RESOURCE;
use crate::cluster::{Cluster, Death};
use crate::model::Kept;

/// The cleaner waits for a minute after it has found a disk full.
const DONE_WITHIN: Duration = Duration::from_secs(120);

/// What a replica has yet to do, if anything.
type Backlog = Option<String>;

impl Mixed {
    /// Checks a cluster that has recovered. The producers stop without ending their transactions.
    pub(in crate::cluster) fn audit(&mut self, cluster: &mut Cluster) -> Kept {
        self.producers.clear();
        self.await_replicas(cluster, |this, cluster, topic, place, _| Ok(this.compare(cluster, topic, place)?.err()))?;
        cluster.agreement.witnesses.iter_mut().for_each(|witness| self.count_meetings(witness));
        let filler = |topic| Producer::idempotent(topic, self.brokers.clone(), self.random.fork()).filler();
        self.producers = (0..TOPICS.len()).map(filler).collect();
        self.await_replicas(cluster, Mixed::backlog)?;
        cluster.agreement.witnesses.iter().try_for_each(|witness| witness.chronicle.audit())?;
        self.expire_despite_store(cluster)
    }

    /// Waits until each replica has once had no backlog before the offset at which its partition ends now.
    fn await_replicas(
        &mut self,
        cluster: &mut Cluster,
        backlog: impl Fn(&mut Mixed, &mut Cluster, usize, usize, Offset) -> Kept<Backlog>,
    ) -> Kept {
        let ends: Vec<Offset> = cluster.agreement.witnesses.iter().map(|witness| witness.chronicle.end()).collect();
        let until = cluster.now().instant + DONE_WITHIN;
        tracing::info!(ms = cluster.now().instant.as_millis(), ?ends, "audit");
        for (topic, end) in ends.into_iter().enumerate() {
            for place in self.brokers.clone() {
                while is_replica(cluster, topic, place)
                    && let Some(backlog) = backlog(self, cluster, topic, place, end)?
                {
                    if until <= cluster.now().instant {
                        broken!(
                            "{}: in a healed cluster, node {} {backlog}: {:?}",
                            TOPICS[topic],
                            place + 1,
                            policy(cluster, topic)
                        );
                    }
                    for _ in 0..3 {
                        self.producers.iter_mut().try_for_each(|producer| producer.advance(cluster))?;
                        cluster.pass(350)?;
                    }
                }
            }
        }
        Ok(())
    }

    fn backlog(&mut self, cluster: &mut Cluster, topic: usize, place: usize, end: Offset) -> Kept<Backlog> {
        if let Some(backlog) = retention_backlog(cluster, topic, place, end, expires(cluster, topic)) {
            return Ok(Some(backlog));
        }
        let view = match self.compare(cluster, topic, place)? {
            Ok(reading) => reading.view,
            Err(reason) => return Ok(Some(reason)),
        };
        let mut keys = BTreeSet::new();
        let mut records = view.records.range(..end);
        let obsolete = records.rfind(|(_, record)| !keys.insert(&record.key) || record.value.is_none());
        let obsolete = obsolete.filter(|_| policy(cluster, topic).compacts);
        Ok(obsolete.map(|(offset, _)| format!("keeps the overwritten value or tombstone at {offset}")))
    }

    fn expire_despite_store(&mut self, cluster: &mut Cluster) -> Kept {
        let tiered = (0..TOPICS.len()).find(|topic| policy(cluster, *topic).is_tiered);
        let Some((topic, store)) = tiered.zip(self.store.as_ref().map(|faulty| faulty.store.clone())) else {
            return Ok(());
        };
        let is_away = self.random.percent(50);
        if is_away {
            store.bucket().cut_off.extend(1..=cluster.len() as i32);
        } else {
            let id = topic_id(cluster, topic);
            let folder = format!("{}/0/segments/0", id.unwrap_or_default());
            let objects = &mut store.bucket().objects;
            let indexes: Vec<String> = objects.keys().filter(|key| key.contains(&folder)).cloned().collect();
            let lost = indexes.get(self.random.index(indexes.len().max(1)));
            tracing::info!(?lost, "the store loses an index");
            objects.retain(|key, _| Some(key) != lost);
            cluster.agreement.witnesses[topic].unindexed = lost.map(|key| offsets_of(key));
        }
        if self.random.percent(70) {
            self.brokers.clone().for_each(|place| cluster.end(place, Death::Kill));
            cluster.start_all();
        }
        let settings = ["retention.ms=2000", "retention.bytes=1000"][self.random.index(2)];
        let until = cluster.now().instant + DONE_WITHIN;
        while !configure(cluster, self.brokers.start, (TOPIC_RESOURCE, TOPICS[topic]), settings)? {
            if until <= cluster.now().instant {
                broken!("a healed cluster does not accept {settings}");
            }
            cluster.pass(500)?;
        }
        let fault = if is_away { "is away" } else { "lacks an index" };
        self.await_replicas(cluster, |_, cluster, other, place, end| {
            let is_due = other == topic && expires(cluster, topic);
            let may_expire_late =
                is_away && policy(cluster, topic).retention_bytes.is_none() && has_lost_age(cluster, topic);
            let backlog = is_due.then(|| retention_backlog(cluster, topic, place, end, !may_expire_late));
            Ok(backlog.flatten().map(|backlog| format!("{backlog} while the store {fault}")))
        })
    }
}

/// Returns whether the leader has offloaded records whose age it could not note, because its disk was full.
fn has_lost_age(cluster: &Cluster, topic: usize) -> bool {
    let Some(id) = topic_id(cluster, topic) else { return false };
    let filled = (0..cluster.len()).filter(|place| cluster.members[*place].was_filled);
    let replicas = filled.filter_map(|place| cluster.node(place)?.replicas.get(id, PartitionIndex(0)).ok());
    let mut leaders = replicas.filter(|replica| replica.is_leader());
    leaders.any(|leader| leader.with_log(|log| log.has_offloaded() && log.offloaded_latest().is_none()) == Some(true))
}

/// Returns the offsets with which the name of an index begins.
fn offsets_of(key: &str) -> Range<Offset> {
    let name = key.rsplit('/').next().unwrap_or(key);
    let numbers: Vec<i64> = name.split('_').map_while(|number| number.parse().ok()).collect();
    Offset(numbers[0])..Offset(numbers[1])
}

fn topic_id(cluster: &Cluster, topic: usize) -> Option<TopicId> {
    Some(cluster.newest_image()?.topics.by_text(TOPICS[topic])?.id)
}

fn is_replica(cluster: &Cluster, topic: usize, place: usize) -> bool {
    let topic = cluster.newest_image().and_then(|image| image.topics.by_text(TOPICS[topic]));
    topic
        .iter()
        .flat_map(|topic| topic.partitions.values())
        .flat_map(|one| &one.replicas)
        .any(|node| node.0 as usize == place + 1)
}

fn policy(cluster: &Cluster, topic: usize) -> Policy {
    cluster.newest_image().map(|image| Policy::of(image, TOPICS[topic])).unwrap_or_default()
}

/// Returns whether retention must delete all present records while more arrive. A cleaner keeps the log small, and
/// merges old segments with young ones. A timestamp in the future keeps its record and all later ones.
fn expires(cluster: &Cluster, topic: usize) -> bool {
    let policy = policy(cluster, topic);
    let entries = &cluster.agreement.witnesses[topic].chronicle.entries;
    let is_past = entries.iter().all(|entry| entry.header.max_timestamp <= cluster.now().wall);
    !policy.compacts && (policy.retention_bytes.is_some() || (policy.retention_ms.is_some() && is_past))
}

/// Returns the backlog that shows in a replica's offsets.
fn retention_backlog(cluster: &Cluster, topic: usize, place: usize, end: Offset, expires: bool) -> Backlog {
    let witness = &cluster.agreement.witnesses[topic];
    let Some(replica) = witness.replicas.get(&place) else { return Some("is not open".to_owned()) };
    if replica.last_stable <= end || witness.chronicle.has_open_transaction() {
        return Some(format!("stays at the last stable offset {} of {}", replica.last_stable, witness.chronicle.end()));
    }
    let start = if expires { end } else { witness.deletion_acknowledged };
    if replica.start < start {
        return Some(format!(
            "serves the {} offsets {}..{start}",
            if expires { "expired" } else { "deleted" },
            replica.start
        ));
    }
    let local_start = local_start(cluster, topic, place);
    let must_leave = expires || policy(cluster, topic).has_local_retention;
    (must_leave && local_start < end).then(|| format!("keeps the offsets {local_start}..{end} on its disk"))
}
