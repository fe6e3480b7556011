//! Partition leadership: Kafka's rules for elections, the ISR and eligible leader replicas (KIP-966).
//!
//! Given a partition, its target replicas and ISR, the brokers that may lead and the kind of election, it produces one
//! PartitionChangeRecord, or none if nothing changes.

use std::collections::BTreeSet;
use std::num::NonZeroU64;

use ottla_vocabulary::{NodeId, PartitionIndex, Uuid};
use ottla_wire::PartitionChangeRecord;

use super::effective::effective_topic_value;
use super::{Context, Record};
use crate::image::partition::{NO_RECOVERY_CHANGE, ids};
use crate::image::{LeaderRecovery, Partition, Topic};

/// The topic and broker key that allows unclean elections.
pub const UNCLEAN_ELECTION: &str = "unclean.leader.election.enable";

/// The kind of a leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Election {
    /// Elects the preferred replica if possible, and otherwise behaves like `Online`.
    Preferred,
    /// Keeps the current leader, or elects a replica with all committed data.
    Online,
    /// Like `Online`, but falls back to a replica that may lack committed data.
    Unclean,
}

/// A change of a broker's state that affects partitions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokerChange {
    /// The broker may no longer lead or be in the ISR: it is fenced or shutting down.
    Leaves(NodeId),
    /// The broker is unfenced.
    Returns(NodeId),
    /// The broker restarted after an unclean shutdown, and may have lost acknowledged records.
    StoppedUncleanly(NodeId),
    /// The broker is unregistered, so no partition waits for it in place of another replica.
    Unregisters(NodeId),
}

/// The news about one log of a broker that has restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LogChange {
    /// The broker has lost the log.
    Emptied(NodeId),
    /// The broker had lost the log, and has found it again.
    Restored(NodeId),
    /// The log may lack its latest records, because its journal was damaged.
    Damaged(NodeId),
}

/// Builds the change of one partition.
pub struct PartitionChange<'a> {
    context: Context<'a>,
    topic: &'a Topic,
    index: PartitionIndex,
    partition: &'a Partition,
    /// The kind of election.
    pub election: Election,
    /// Set if an administrator requested the unclean election. Only then can an emptied replica beat one with records.
    pub is_forced: bool,
    /// The target ISR.
    pub isr: Vec<NodeId>,
    /// A pending change of a broker, which overrides its state in the image.
    pub broker: Option<BrokerChange>,
    /// New directory assignments, which override the partition's.
    pub directories: Vec<(NodeId, Uuid)>,
    /// The target replicas and their reassignment.
    pub assignment: Assignment,
    /// The leader's recovery state after an unclean election.
    pub recovery: LeaderRecovery,
    elr: Vec<NodeId>,
    log: Option<LogChange>,
}

/// The replicas of a partition, and those that a reassignment removes and adds. No replica is in both lists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Assignment {
    /// All replicas, the preferred leader first.
    pub replicas: Vec<NodeId>,
    /// The replicas that leave when the reassignment completes.
    pub removing: Vec<NodeId>,
    /// The replicas that the reassignment adds.
    pub adding: Vec<NodeId>,
    /// The upper bound in bytes per second for copying to the added replicas.
    pub rate_max: Option<NonZeroU64>,
}

impl<'a> PartitionChange<'a> {
    /// Starts with no change. Unclean elections are allowed if the topic's configuration says so.
    pub fn new(context: Context<'a>, topic: &'a Topic, index: PartitionIndex, partition: &'a Partition) -> Self {
        let unclean = effective_topic_value(context, &topic.name, UNCLEAN_ELECTION);
        let election = if unclean.is_some_and(|text| text.eq_ignore_ascii_case("true")) {
            Election::Unclean
        } else {
            Election::Online
        };
        PartitionChange {
            context,
            topic,
            index,
            partition,
            election,
            is_forced: false,
            isr: partition.isr.clone(),
            broker: None,
            directories: Vec::new(),
            assignment: Assignment {
                replicas: partition.replicas.clone(),
                removing: partition.removing.clone(),
                adding: partition.adding.clone(),
                rate_max: partition.move_rate_max,
            },
            recovery: partition.recovery,
            elr: partition.elr.clone(),
            log: None,
        }
    }

    /// Returns the record of the change, or `None` if nothing changes.
    pub fn record(mut self) -> Option<Record> {
        let none = PartitionChangeRecord::default();
        let mut record =
            PartitionChangeRecord { partition_id: self.index.0, topic_id: self.topic.id.0, ..none.clone() };
        self.complete_reassignment();
        self.fill_elr();
        self.elect(&mut record);
        self.bump_epoch_when_replicas_leave(&mut record);
        self.write_elr(&mut record);
        let keeps_isr = record.isr.is_some() || self.isr == self.partition.isr;
        if !keeps_isr && (self.elr_enabled() || !self.isr.is_empty()) {
            record.isr = Some(ids(&self.isr));
        }
        self.bump_epoch_when_isr_shrinks(&mut record);
        self.write_last_known_leader(&mut record);
        self.write_assignment(&mut record);
        match self.log {
            Some(LogChange::Emptied(replica)) => record.emptied_replica = replica.0,
            Some(LogChange::Restored(replica)) => record.restored_replica = replica.0,
            Some(LogChange::Damaged(_)) | None => {}
        }
        if record.leader_recovery_state == NO_RECOVERY_CHANGE && self.recovery != self.partition.recovery {
            record.leader_recovery_state = self.recovery.code();
        }
        let unchanged = PartitionChangeRecord { partition_id: record.partition_id, topic_id: record.topic_id, ..none };
        (record != unchanged).then(|| record.into())
    }

    fn elr_enabled(&self) -> bool {
        self.context.image.features.elr_enabled()
    }

    /// Returns whether a replica may lead: its broker is or is becoming active, and its directory is online.
    fn may_lead(&self, replica: NodeId) -> bool {
        let broker = self.context.image.cluster.broker(replica);
        let active = match self.broker {
            Some(BrokerChange::Leaves(id) | BrokerChange::StoppedUncleanly(id) | BrokerChange::Unregisters(id))
                if id == replica =>
            {
                false
            }
            Some(BrokerChange::Returns(id)) if id == replica => true,
            _ => broker.is_some_and(|broker| broker.is_active()),
        };
        let directory = self.taken_directory(replica).or_else(|| self.partition.directory_of(replica));
        active && broker.is_some_and(|broker| directory.is_none_or(|id| broker.has_online_directory(id)))
    }

    /// Returns whether a replica may lead and has all committed data.
    fn is_clean_leader(&self, replica: NodeId) -> bool {
        let has_all = self.isr.contains(&replica) || (self.isr.is_empty() && self.elr.contains(&replica));
        has_all && self.may_lead(replica) && (!self.is_emptied(replica) || self.most_complete() == Some(replica))
    }

    /// Returns the new leader, and whether it may lack committed data.
    fn choose_leader(&self) -> Option<(NodeId, bool)> {
        let clean = |replica: NodeId| self.is_clean_leader(replica).then_some((replica, false));
        let stays = || self.partition.leader.and_then(clean);
        let first_clean = || self.assignment.replicas.iter().find_map(|replica| clean(*replica));
        if self.election == Election::Preferred
            && let Some(preferred) = self.assignment.replicas.first().and_then(|replica| clean(*replica))
        {
            return Some(preferred);
        }
        stays().or_else(first_clean).or_else(|| self.choose_unclean_leader().map(|replica| (replica, true)))
    }

    /// Returns a leader for a partition in which no replica that may lead is known to have all committed data.
    fn choose_unclean_leader(&self) -> Option<NodeId> {
        // In Kafka an emptied replica still leads, and the others then truncate their whole logs.
        let heir = |last| if self.is_emptied(last) { self.most_complete() } else { Some(last) };
        let anyone = || {
            let has_no_rival = self.most_complete().is_none_or(|best| self.is_emptied(best));
            let is_acceptable = |replica| !self.is_emptied(replica) || self.is_forced || has_no_rival;
            self.candidates().find(|replica| self.may_lead(*replica) && is_acceptable(*replica))
        };
        let heir = self.last_resort().and_then(heir).filter(|replica| self.may_lead(*replica));
        heir.or_else(|| (self.election == Election::Unclean).then(anyone).flatten())
    }

    /// Returns the replica that Kafka waits for once no other is eligible. It is likely to have lost the least.
    fn last_resort(&self) -> Option<NodeId> {
        let last = match self.elr_enabled() {
            true if self.elr.is_empty() && self.isr.is_empty() => &self.partition.last_known_elr,
            true => return None,
            // The last member stays in the ISR when it leaves.
            false if self.isr.is_empty() => &self.partition.isr,
            false => &self.isr,
        };
        // A reassignment may have removed it since it led.
        <[NodeId; 1]>::try_from(&last[..])
            .ok()
            .map(|[last]| last)
            .filter(|last| self.assignment.replicas.contains(last))
    }

    fn is_emptied(&self, replica: NodeId) -> bool {
        let is_marked = self.partition.emptied.contains(&replica) && self.log != Some(LogChange::Restored(replica));
        // One change can take a replica into the ISR and elect it, if that completes a reassignment.
        let has_caught_up = self.isr.contains(&replica) && !self.partition.isr.contains(&replica);
        (is_marked && !has_caught_up) || self.log == Some(LogChange::Emptied(replica))
    }

    /// Returns the replicas whose brokers are registered, those with the most committed records first.
    fn candidates(&self) -> impl Iterator<Item = NodeId> {
        let mut replicas = match self.log {
            Some(LogChange::Restored(restored)) => {
                let emptied = self.partition.emptied.iter().copied().filter(|replica| *replica != restored).collect();
                Partition { emptied, ..self.partition.clone() }.by_completeness()
            }
            _ => self.partition.by_completeness(),
        };
        replicas.sort_by_key(|replica| self.log == Some(LogChange::Emptied(*replica)));
        replicas
            .into_iter()
            .filter(|replica| self.assignment.replicas.contains(replica) && self.is_registered(*replica))
    }

    fn is_registered(&self, replica: NodeId) -> bool {
        self.context.image.cluster.broker(replica).is_some() && self.broker != Some(BrokerChange::Unregisters(replica))
    }

    fn most_complete(&self) -> Option<NodeId> {
        self.candidates().next()
    }

    fn elect(&mut self, record: &mut PartitionChangeRecord<'static>) {
        let chosen = self.choose_leader();
        let leader = chosen.map(|(leader, _)| leader);
        if leader == self.partition.leader {
            return;
        }
        record.leader = leader.unwrap_or(NodeId::NONE).0;
        let Some((leader, unclean)) = chosen else { return };
        if self.elr.contains(&leader) {
            self.isr = vec![leader];
            // If the minimum was lowered while the ISR was empty, the leader now commits records that the others lack.
            let commits_alone = self.minimum_isr() <= self.isr.len();
            self.elr.retain(|replica| *replica != leader && !commits_alone);
        }
        if unclean {
            record.isr = Some(vec![leader.0].into());
            if self.partition.recovery != LeaderRecovery::Recovering {
                record.leader_recovery_state = LeaderRecovery::Recovering.code();
            }
        }
    }

    /// Completes the reassignment once all added replicas and at least one remaining replica are in sync. A
    /// reassignment that lowers the replication factor waits for all remaining replicas, so that the number of copies
    /// does not drop below the target. No reassignment lowers the number of copies to less than the minimum ISR.
    fn complete_reassignment(&mut self) {
        let Assignment { replicas, removing, adding, .. } = &self.assignment;
        if removing.is_empty() && adding.is_empty() {
            return;
        }
        let without = |nodes: &[NodeId], others: &[NodeId]| -> Vec<NodeId> {
            nodes.iter().copied().filter(|node| !others.contains(node)).collect()
        };
        let (isr, stays) = (without(&self.isr, removing), without(replicas, removing));
        let in_sync = |nodes: &[NodeId]| nodes.iter().all(|node| isr.contains(node));
        let nobody_left = !removing.is_empty() && (isr.is_empty() || stays.is_empty());
        if nobody_left || !in_sync(adding) || (adding.len() < removing.len() && !in_sync(&stays)) {
            return;
        }
        let had = self.partition.isr.len() + self.partition.elr.len();
        let keeps = stays.iter().filter(|node| isr.contains(node) || self.partition.has_all_committed(**node)).count();
        if keeps < had.min(stays.len()).min(self.configured_minimum_isr()) {
            return;
        }
        self.isr = isr;
        self.assignment = Assignment { replicas: stays, ..Assignment::default() };
    }

    /// Updates the ELR. A replica that leaves an ISR below the minimum has all committed data, because nothing is
    /// committed from then on.
    fn fill_elr(&mut self) {
        if !self.elr_enabled() {
            return;
        }
        if self.minimum_isr() <= self.isr.len() {
            self.elr = Vec::new();
            return;
        }
        let unclean = match self.broker {
            Some(BrokerChange::StoppedUncleanly(id)) => Some(id),
            _ => None,
        };
        // As in Kafka, an unregistered broker stays eligible, unless the partition would wait for it in place of an emptied one.
        let has_emptied = self.assignment.replicas.iter().any(|replica| self.is_emptied(*replica));
        let candidates: BTreeSet<NodeId> = self.elr.iter().chain(&self.partition.isr).copied().collect();
        let eligible = |replica: &NodeId| {
            let is_replica = self.assignment.replicas.contains(replica);
            let is_gone = has_emptied && !self.is_registered(*replica);
            is_replica && !self.isr.contains(replica) && Some(*replica) != unclean && !is_gone
        };
        self.elr = candidates.into_iter().filter(eligible).collect();
    }

    /// Returns the size of the ISR from which the leader commits. Replicas that are still being added do not raise it.
    pub(super) fn minimum_isr(&self) -> usize {
        let Assignment { replicas, adding, .. } = &self.assignment;
        replicas.iter().filter(|replica| !adding.contains(replica)).count().min(self.configured_minimum_isr())
    }

    fn configured_minimum_isr(&self) -> usize {
        let configured = effective_topic_value(self.context, &self.topic.name, "min.insync.replicas");
        configured.and_then(|text| text.parse().ok()).unwrap_or(1)
    }

    fn write_elr(&mut self, record: &mut PartitionChangeRecord<'static>) {
        if record.isr.is_some() || !self.elr_enabled() {
            self.elr = Vec::new(); // an unclean election leaves nobody eligible
        }
        if self.elr != self.partition.elr {
            record.eligible_leader_replicas = Some(ids(&self.elr));
        }
    }

    fn write_last_known_leader(&self, record: &mut PartitionChangeRecord<'static>) {
        if !self.elr_enabled() {
            return;
        }
        let known = !self.partition.last_known_elr.is_empty();
        if record.leader == NodeId::NONE.0 && !known {
            record.last_known_elr = Some(vec![self.partition.leader_id().0].into());
        } else if 0 <= record.leader && known {
            record.last_known_elr = Some(vec![].into());
        }
        let has_no_leader = record.leader == NodeId::NONE.0 || (record.leader < 0 && self.partition.leader.is_none());
        if has_no_leader && let Some(successor) = self.successor_of_damaged() {
            record.last_known_elr = Some(vec![successor.0].into());
        }
    }

    /// Returns the replica to wait for in place of a last leader whose journal was damaged. It must have all committed
    /// records: one that was out of sync may lack far more than the damage has cost.
    fn successor_of_damaged(&self) -> Option<NodeId> {
        let Some(LogChange::Damaged(damaged)) = self.log else { return None };
        if self.partition.leader != Some(damaged) && self.partition.last_known_elr != [damaged] {
            return None;
        }
        let is_complete = |replica| self.partition.has_all_committed(replica) && !self.is_emptied(replica);
        self.candidates().find(|replica| *replica != damaged && is_complete(*replica))
    }

    /// Bumps the leader epoch when a replica is removed, so that the leader stops waiting for it and forgets its progress.
    fn bump_epoch_when_replicas_leave(&self, record: &mut PartitionChangeRecord<'static>) {
        let someone_leaves = self.partition.replicas.iter().any(|replica| !self.assignment.replicas.contains(replica));
        if record.leader == crate::image::partition::NO_LEADER_CHANGE && someone_leaves {
            record.leader = self.partition.leader_id().0;
        }
    }

    fn bump_epoch_when_isr_shrinks(&self, record: &mut PartitionChangeRecord<'static>) {
        let Some(isr) = &record.isr else { return };
        let shrinks = self.partition.isr.iter().any(|replica| isr.iter().all(|stays| stays != replica.0));
        let unchanged = record.leader == crate::image::partition::NO_LEADER_CHANGE;
        if self.context.metadata_version().bumps_leader_epoch_on_isr_shrink() && unchanged && shrinks {
            record.leader = self.partition.leader_id().0;
        }
    }

    fn write_assignment(&self, record: &mut PartitionChangeRecord<'static>) {
        if !self.assignment.replicas.is_empty() && self.context.metadata_version().has_directories() {
            let directories: Vec<Uuid> =
                self.assignment.replicas.iter().map(|replica| self.directory(*replica)).collect();
            if directories != self.partition.directories {
                record.directories = Some(directories.into());
            }
        }
        if !self.assignment.replicas.is_empty() && self.assignment.replicas != self.partition.replicas {
            record.replicas = Some(ids(&self.assignment.replicas));
        }
        if self.assignment.removing != self.partition.removing {
            record.removing_replicas = Some(ids(&self.assignment.removing));
        }
        if self.assignment.adding != self.partition.adding {
            record.adding_replicas = Some(ids(&self.assignment.adding));
        }
        if !self.assignment.adding.is_empty() && self.assignment.rate_max != self.partition.move_rate_max {
            record.move_rate_max = crate::image::partition::rate_code(self.assignment.rate_max);
        }
    }

    fn taken_directory(&self, replica: NodeId) -> Option<Uuid> {
        self.directories.iter().find(|(node, _)| *node == replica).map(|(_, id)| *id)
    }

    fn directory(&self, replica: NodeId) -> Uuid {
        let known = || self.partition.directory_of(replica);
        self.taken_directory(replica)
            .or_else(known)
            .unwrap_or_else(|| self.context.image.cluster.default_directory(replica))
    }
}

/// Returns the partition changes that follow from a broker's change: for the partitions with that broker in their ISR
/// and, if it returns or is unregistered, for the leaderless ones.
pub(super) fn on_broker_change(context: Context<'_>, change: BrokerChange) -> Vec<Record> {
    on_restart(context, change, |_, _, _| None)
}

/// Like [`on_broker_change`], for a broker that may have lost logs or found them again.
pub(super) fn on_restart(
    context: Context<'_>,
    change: BrokerChange,
    log_change: impl Fn(&Topic, PartitionIndex, &Partition) -> Option<LogChange>,
) -> Vec<Record> {
    let concerned = |partition: &Partition| match change {
        BrokerChange::Leaves(id) => partition.isr.contains(&id),
        BrokerChange::StoppedUncleanly(id) => partition.has_all_committed(id),
        BrokerChange::Returns(_) => partition.leader.is_none(),
        BrokerChange::Unregisters(id) => {
            let may_wait = partition.leader.is_none() && partition.replicas.contains(&id);
            may_wait || partition.has_all_committed(id)
        }
    };
    let mut records = Vec::new();
    for topic in context.image.topics.sorted() {
        for (index, partition) in &topic.partitions {
            let log = log_change(topic, *index, partition);
            if log.is_none() && !concerned(partition) {
                continue;
            }
            let mut made = PartitionChange::new(context, topic, *index, partition);
            made.log = log;
            made.broker = Some(match log {
                Some(LogChange::Emptied(id)) => BrokerChange::StoppedUncleanly(id),
                Some(LogChange::Restored(_) | LogChange::Damaged(_)) | None => change,
            });
            if let BrokerChange::Leaves(id) | BrokerChange::StoppedUncleanly(id) | BrokerChange::Unregisters(id) =
                change
            {
                made.isr.retain(|replica| *replica != id);
            }
            records.extend(made.record());
        }
    }
    records
}
