//! Decides which leaving brokers are emptied now, and reports those that cannot be.
//!
//! The balancer moves the replicas, like those of any other rebalance (see [`crate::upkeep`]).

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_vocabulary::NodeId;

use super::{Departure, Removal};
use crate::plan::Wait;
use crate::question::ObservedPartition;
use crate::rules::reconfigure;
use crate::upkeep::INTERNAL_TOPICS;

impl Departure<'_> {
    /// Decides which brokers are cordoned and emptied. Returns those that must keep running.
    pub(super) fn drain(&self, removal: &mut Removal, findings: &mut Findings) -> BTreeSet<NodeId> {
        let wait = if self.stay_controllers { Wait::BrokerRole } else { Wait::Removal };
        let staying: BTreeSet<NodeId> = self.nodes.staying_brokers().map(|node| node.id).collect();
        let mut hosted: BTreeMap<NodeId, Vec<&ObservedPartition>> = BTreeMap::new();
        for partition in &self.assignments.partitions {
            for replica in partition.replicas.iter().filter(|replica| self.leaving.contains_key(replica)) {
                hosted.entry(*replica).or_default().push(partition);
            }
        }
        let brokers = self.members.brokers.iter().map(|broker| broker.id);
        let mut draining: BTreeSet<NodeId> =
            brokers.clone().filter(|id| self.leaving.contains_key(id)).chain(hosted.keys().copied()).collect();
        // Cordoning a pool before its successor has started would leave no broker for new topics.
        let widest = hosted.values().flatten().map(|partition| partition.replicas.len()).max().unwrap_or(1);
        if brokers.filter(|id| staying.contains(id)).count() < widest.min(staying.len()) {
            draining.retain(|id| removal.draining.contains(id));
        }
        for (broker, partitions) in &hosted {
            if !self.can_be_emptied(*broker, partitions, staying.len(), findings) {
                draining.remove(broker);
                continue;
            }
            let what = format!("{} partitions have moved to other brokers", partitions.len());
            removal.steps.waits.push(wait(self.leaving[broker].clone(), what));
        }
        let mut needed: BTreeSet<NodeId> = hosted.into_keys().collect();
        removal.cordoned = if self.members.can_cordon { draining.clone() } else { BTreeSet::new() };
        removal.draining = draining;
        // An empty broker that is not cordoned could get a new topic while it stops.
        for (broker, pod) in self.leaving.iter().filter(|(id, _)| self.members.can_cordon && self.is_up(**id)) {
            let found = self.world.pod(pod);
            let found = found.filter(|pod| pod.is_up() && pod.is_broker());
            if found.and_then(reconfigure::is_cordoned) == Some(false) && needed.insert(*broker) {
                removal.steps.waits.push(wait(pod.clone(), "it takes no new partitions".to_owned()));
            }
        }
        needed
    }

    /// Warns of the partitions that keep a broker from leaving. Returns false if one has too many replicas. The broker keeps
    /// all of its replicas then, because it is likely to stay.
    fn can_be_emptied(
        &self,
        broker: NodeId,
        partitions: &[&ObservedPartition],
        staying: usize,
        findings: &mut Findings,
    ) -> bool {
        let pod = &self.leaving[&broker];
        let giving_up = format!(
            ". The annotation {}: \"true\" removes the node at once. Partitions that no other broker has are lost then",
            names::SKIP_SCALE_DOWN_CHECK
        );
        let (outcome, giving_up) = match self.stay_controllers {
            true => ("keeps the broker role", ""),
            false => ("is not removed", giving_up.as_str()),
        };
        if let Some(stranded) = partitions.iter().find(|partition| !partition.in_sync.iter().any(|id| self.is_up(*id)))
        {
            let message = format!(
                "node {pod} {outcome}: no broker that runs has partition {} in sync, so it cannot be copied. Start one that \
                 has it{giving_up}",
                stranded.name
            );
            findings.warn(&Subject::Kafka, Reason::ScaleDown, message);
        }
        let too_wide = partitions.iter().find(|partition| {
            // A moving partition lists both its old and its new replicas.
            let is_moving = self.assignments.moving.contains(&partition.name);
            staying < partition.replicas.len() && !is_moving && !INTERNAL_TOPICS.contains(&partition.topic())
        });
        let Some(partition) = too_wide else { return true };
        let message = format!(
            "node {pod} {outcome}: partition {} has more replicas than brokers would be left ({staying}). Keep the node, or \
             give the topic fewer replicas{giving_up}",
            partition.name
        );
        findings.warn(&Subject::Kafka, Reason::ScaleDown, message);
        false
    }

    /// Returns whether a broker is registered and not fenced.
    pub(super) fn is_up(&self, id: NodeId) -> bool {
        self.members.brokers.iter().any(|broker| broker.id == id && !broker.is_fenced)
    }
}
