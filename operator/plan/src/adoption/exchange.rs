//! Replaces one node at a time, in either direction: first its entry, and then its pod. Every step follows from the
//! StrimziPodSets and the pods alone, so the operator may stop, and the user may turn around, at any point.

use ottla_model::finding::Findings;
use ottla_model::names;
use ottla_model::view::Pod;
use serde_json::Value;

use super::Adoption;
use super::members::{Member, ORIGINAL, is_ottla};
use super::tiered::is_placeholder;
use crate::access;
use crate::plan::{Action, Wait};
use crate::question::ObservedPartition;
use crate::rules::roll::{self, RestartReason};
use crate::rules::settling;

/// The next step, or the reason to wait.
pub(super) struct Step {
    pub(super) text: String,
    pub(super) action: Option<Action>,
}

impl Adoption<'_> {
    /// Decides the next step towards a cluster whose first members run `ours`, and whose others run Strimzi's pods.
    /// Returns `None` once they all do, and are ready.
    pub(super) fn exchange(&self, ours: &[Value]) -> Option<Step> {
        let wanted = self.members.iter().enumerate().map(|(place, member)| (member, ours.get(place).map(Pod::of)));
        let due = wanted.filter(|(member, wanted)| {
            !fits(member.entry, *wanted) || member.pod.is_some_and(|pod| !fits(pod, *wanted))
        });
        // A node that is down comes first: it holds back all others, and replacing it may cure it.
        let Some((member, wanted)) = due.min_by_key(|(member, _)| member.pod.is_some_and(Pod::is_up)) else {
            // Strimzi knows best how to repair its own pods.
            let wait = self.outage().filter(|_| !ours.is_empty())?;
            return Some(Step { text: wait.to_string(), action: None });
        };
        Some(match self.advance(member, wanted) {
            Ok(action) => Step { text: format!("replacing pod {}", member.name), action: Some(action) },
            Err(text) => Step { text, action: None },
        })
    }

    fn advance(&self, member: &Member<'_>, wanted: Option<Pod<'_>>) -> Result<Action, String> {
        let pod = member.name.to_owned();
        if !fits(member.entry, wanted) {
            let Some(wanted) = wanted else {
                let lost = || format!("the entry of pod {pod} has lost {ORIGINAL}; remove {}", names::PAUSE);
                return Ok(member.replace(&member.original().ok_or_else(lost)?));
            };
            if !member.involves_ottla() {
                self.check_spare(member)?;
            }
            return Ok(member.replace(wanted.body()));
        }
        // This also proves that someone is there to create the new pod.
        if !member.set.is_observed() {
            return Err(format!(
                "waiting for Strimzi's operator to see the new entry of pod {pod}; it must be running"
            ));
        }
        let running = member.pod.filter(|running| !running.is_terminating());
        let running = running.ok_or_else(|| Wait::PodGone(pod.clone()).to_string())?;
        self.check_spare(member)?;
        Ok(Action::RestartPod { pod, uid: running.uid().to_owned(), reasons: vec![RestartReason::Adoption] })
    }

    /// Returns the wait for the first node that does not serve.
    fn outage(&self) -> Option<Wait> {
        self.members.iter().find_map(|member| roll::outage(member.name, self.pass.world))
    }

    /// Checks that the cluster can spare a node.
    ///
    /// One of Apache's nodes is replaced only in a perfectly healthy cluster, so that an Ottla node that does not
    /// replicate stops the adoption. One of Ottla's is replaced whenever that makes nothing worse.
    fn check_spare(&self, member: &Member<'_>) -> Result<(), String> {
        self.check_restart(member, !member.pod.is_some_and(is_ottla))
    }

    /// Checks that the cluster is perfectly healthy if `is_strict`, and otherwise that a restart makes nothing worse.
    pub(super) fn check_restart(&self, member: &Member<'_>, is_strict: bool) -> Result<(), String> {
        let is_failing = !is_strict && member.pod.is_some_and(|pod| !pod.is_ready());
        if is_failing && member.pod.is_some_and(|pod| pod.is_stuck() || is_placeholder(pod)) {
            return Ok(());
        }
        if let Some(wait) = self.outage().filter(|_| !is_failing) {
            return Err(wait.to_string());
        }
        let (pod, access) = (
            member.name.to_owned(),
            access::to_cluster(self.pass.kafka.name(), self.pass.kafka.namespace(), self.pass.inquiry),
        );
        let answers = self.pass.inquiry.members(access.clone()).zip(self.pass.inquiry.partitions(access));
        let (quorum, partitions) = match answers.ok_or("asking the brokers")? {
            (Ok(quorum), Ok(partitions)) => (quorum, partitions),
            _ if is_failing => return Ok(()),
            (Err(why), _) | (_, Err(why)) => return Err(Wait::Brokers(pod, why.to_owned()).to_string()),
        };
        let lagging = match is_strict {
            false => quorum.awaited_before(member.id).filter(|_| member.is_controller()),
            true => quorum.voters.iter().find(|(_, voter)| !voter.is_caught_up).map(|(id, _)| *id),
        };
        if let Some(lagging) = lagging {
            return Err(Wait::Quorum(pod, lagging).to_string());
        }
        let is_safe = |partition: &ObservedPartition| {
            let is_whole = partition.replicas.iter().all(|id| partition.in_sync.contains(id));
            is_whole || (!is_strict && partition.has_enough_without(member.id))
        };
        if let Some(partition) = partitions.iter().find(|partition| !is_safe(partition)) {
            return Err(Wait::InSync(pod, partition.name.clone()).to_string());
        }
        let settling_ms =
            settling::read_ms(self.pass.kafka, self.pass.world, self.pass.settings, &mut Findings::default());
        let others = self.members.iter().filter(|other| other.id != member.id && !is_failing);
        let last = settling::last_to_settle(others.map(|other| other.name), settling_ms, &self.pass);
        last.map_or(Ok(()), |(end, other)| Err(Wait::Settling(pod, other.to_owned(), end).to_string()))
    }
}

/// Returns whether a pod or an entry is the wanted one of Ottla's or, if none is wanted, one of Strimzi's.
fn fits(pod: Pod<'_>, wanted: Option<Pod<'_>>) -> bool {
    let revision = pod.annotation(names::REVISION).filter(|_| is_ottla(pod));
    revision == wanted.and_then(|wanted| wanted.annotation(names::REVISION))
}
