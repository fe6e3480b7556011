//! The leader's view of its followers: their log end offsets, and the in-sync replicas.
//!
//! A record is committed once the whole *maximal ISR* has it: the ISR that the controller confirmed last, the replicas of a pending
//! AlterPartition request (KIP-497), and those about to be proposed. So every replica that the controller may elect has all
//! committed records.

mod added;
mod removals;

use std::collections::{BTreeMap, BTreeSet};

use ottla_commit_log::compaction::Removals;
use ottla_metadata::decide::alter_partition::{Altered, InSync};
use ottla_metadata::image::{LeaderRecovery, Partition as Described};
use ottla_vocabulary::{BrokerEpoch, Duration, Instant, LeaderEpoch, NodeId, Offset, PartitionIndex, TopicId};
use ottla_wire::ErrorCode;

pub(super) use self::added::Account;
use super::{PartitionRequest, Role};

/// A replica that fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Follower {
    /// The node.
    pub node: NodeId,
    /// Its broker epoch, if the request has one.
    pub epoch: Option<BrokerEpoch>,
}

/// The replicas of a partition, as its leader sees them.
#[derive(Clone, Debug)]
pub(crate) struct Followers {
    own: NodeId,
    described: Described,
    /// When the current leader epoch began.
    since: Instant,
    /// The ISR of an AlterPartition request whose outcome is not known yet, with the broker epochs at that time.
    asked: Option<Vec<(NodeId, Option<BrokerEpoch>)>>,
    /// Whether a response or a newer partition record is expected.
    is_waiting: bool,
    /// Replicas that have all committed records and will be proposed for the ISR. They already belong to the maximal ISR.
    joining: BTreeSet<NodeId>,
    /// The highest high watermark calculated in this epoch.
    committed: Offset,
    /// The leader epoch since which this node has led without interruption.
    led_since: LeaderEpoch,
    progress: BTreeMap<NodeId, Progress>,
    /// The log end at which all replicas came to rest. They stay caught up until the next check, however late that is.
    rested_at: Option<Offset>,
    /// Whether a fetch has lowered a follower's offsets since the last check.
    has_regressed: bool,
    accounts: BTreeMap<NodeId, Account>,
    /// The removals at which followers that do not track them began to copy the log.
    copies: BTreeMap<NodeId, Removals>,
    /// The number of lagging replicas in the last partition record, and how often it has risen.
    lagging: usize,
    shrinks: usize,
}

#[derive(Clone, Copy, Debug)]
struct Progress {
    epoch: Option<BrokerEpoch>,
    /// The log start offset of the replica.
    start: Offset,
    /// The follower may still have records that the leader has deleted.
    has_deleted_records: bool,
    /// The log end offset of the replica.
    end: Offset,
    /// When that offset last changed.
    moved_at: Instant,
    /// When the replica was last at the end of the leader's log.
    caught_up_at: Instant,
    /// Time of the last fetch, and the leader's log end offset at that time.
    fetched_at: Instant,
    log_end_then: Offset,
}

impl Followers {
    pub(crate) fn new(own: NodeId, described: Described, now: Instant) -> Followers {
        Followers {
            own,
            led_since: described.leader_epoch,
            lagging: added::count_lagging(&described),
            shrinks: 0,
            described,
            since: now,
            asked: None,
            is_waiting: false,
            joining: BTreeSet::new(),
            committed: Offset::ZERO,
            progress: BTreeMap::new(),
            rested_at: None,
            has_regressed: false,
            accounts: BTreeMap::new(),
            copies: BTreeMap::new(),
        }
    }

    /// Applies a new partition record.
    pub(crate) fn describe(&mut self, described: &Described, now: Instant) {
        if described.partition_epoch < self.described.partition_epoch {
            return; // an AlterPartition response was newer
        }
        self.reset_on_new_epoch(described, now);
        if described.partition_epoch != self.described.partition_epoch {
            (self.asked, self.is_waiting) = (None, false);
        }
        let lagging = added::count_lagging(described);
        self.shrinks += usize::from(std::mem::replace(&mut self.lagging, lagging) < lagging);
        self.described = described.clone();
        // A replica that was reassigned no longer fetches, and must not hold back the high watermark until it counts as
        // lagging.
        self.progress.retain(|node, _| described.replicas.contains(node));
        self.joining.retain(|node| described.replicas.contains(node));
        self.accounts.retain(|node, _| described.adding.contains(node));
    }

    /// Resets the followers' progress and updates `led_since` if the leader epoch is new. Removing a replica starts a new
    /// epoch, so a replica that is added again cannot join the ISR with the progress of its deleted log.
    fn reset_on_new_epoch(&mut self, described: &Described, now: Instant) {
        if described.leader_epoch == self.described.leader_epoch {
            return;
        }
        (self.progress, self.since) = (BTreeMap::new(), now);
        self.joining.clear();
        self.accounts.clear();
        self.copies.clear();
        self.committed = Offset::ZERO;
        self.rested_at = None;
        // If two changes arrive together, the first may have made another broker the leader.
        let goes_on = self.described.leader == Some(self.own)
            && described.leader == Some(self.own)
            && described.leader_epoch.0 == self.described.leader_epoch.0 + 1;
        if !goes_on {
            self.led_since = described.leader_epoch;
        }
    }

    /// Handles a fetch, when the leader's log ends at `log_end`. Fetches with another leader epoch are ignored.
    pub(crate) fn on_fetch(
        &mut self,
        follower: Follower,
        asked: &PartitionRequest,
        (led_from, log_end): (Option<Offset>, Offset),
        log_start: Offset,
        now: Instant,
    ) {
        let (node, offset) = (follower.node, asked.offset);
        if asked.current_epoch != self.described.leader_epoch || !self.described.replicas.contains(&node) {
            return;
        }
        // Sent before the broker was restarted, which may have lost records since (KIP-903).
        if follower.epoch.is_some() && self.progress.get(&node).is_some_and(|known| follower.epoch < known.epoch) {
            return;
        }
        let caught_up_at = match self.progress.get(&node) {
            _ if log_end <= offset => now,
            // A restart voids the broker's earlier progress. Otherwise Kafka's rule applies: a follower that has
            // reached the log end as of its previous fetch was caught up at that time.
            Some(known) if known.epoch != follower.epoch => self.since,
            Some(known) if known.log_end_then <= offset => known.caught_up_at.max(known.fetched_at),
            Some(known) => known.caught_up_at,
            None => self.since,
        };
        let progress = Progress {
            epoch: follower.epoch,
            start: asked.log_start,
            has_deleted_records: (Offset::ZERO..log_start).contains(&asked.log_start),
            end: offset,
            moved_at: self.progress.get(&node).filter(|known| known.end == offset).map_or(now, |known| known.moved_at),
            caught_up_at,
            fetched_at: now,
            log_end_then: log_end,
        };
        let former = self.progress.insert(node, progress);
        self.has_regressed |= former.is_some_and(|former| progress.end < former.end || progress.start < former.start);
        if self.has_all(node, led_from) {
            self.joining.insert(node);
        } else {
            self.joining.remove(&node);
        }
    }

    /// Returns whether a fetch has lowered a follower's offsets since the last call. Either the follower has discarded its
    /// log, or the fetch was delayed and a newer one has overtaken it.
    pub(crate) fn take_regressed(&mut self) -> bool {
        std::mem::take(&mut self.has_regressed)
    }

    /// Returns whether a replica outside of the ISR has all committed records: it must have reached the start of the leader epoch, and
    /// the high watermark. It must have followed the log start too.
    fn has_all(&self, node: NodeId, led_from: Option<Offset>) -> bool {
        let has_all =
            |from: Offset| self.progress.get(&node).is_some_and(|one| from <= one.end && !one.has_deleted_records);
        !self.described.isr.contains(&node) && led_from.is_some_and(|from| has_all(from.max(self.committed)))
    }

    /// Calculates the high watermark: the lowest log end offset in the maximal ISR. Returns `None` while the ISR is smaller than
    /// `min.insync.replicas`. `accepted` is the leader's own offset.
    pub(crate) fn committed(&mut self, accepted: Offset, in_sync_min: usize) -> Option<Offset> {
        if self.described.isr.len() < in_sync_min.min(self.in_sync_cap()) {
            return None;
        }
        let asked = self.asked.iter().flatten().map(|(node, _)| node);
        let maximal = self.described.isr.iter().chain(asked).chain(&self.joining);
        let others = maximal.filter(|node| **node != self.own);
        let ends = others.map(|node| self.progress.get(node).map_or(Offset::ZERO, |progress| progress.end));
        let committed = ends.min().map_or(accepted, |end| end.min(accepted));
        self.committed = self.committed.max(committed);
        Some(committed)
    }

    /// Returns the upper bound for `min.insync.replicas`. Replicas that are being added do not count, or a move would stop a
    /// partition with fewer replicas than that. Apache Kafka's controllers do count them, and may then hold a replica
    /// to be eligible; nothing may be committed without it.
    fn in_sync_cap(&self) -> usize {
        if self.described.elr.is_empty() { self.described.original_factor() } else { self.described.replicas.len() }
    }

    /// Returns the ISR to request from the controller, if it differs from the current one and no request is pending.
    /// Replicas that lag for longer than `lag_max` are left out. `is_eligible` returns whether a replica may join: its
    /// broker is unfenced under this broker epoch, and its log directory is online.
    pub(crate) fn propose(
        &mut self,
        (topic, index): (TopicId, PartitionIndex),
        (led_from, log_end): (Option<Offset>, Offset),
        lag_max: Duration,
        now: Instant,
        is_eligible: impl Fn(NodeId, Option<BrokerEpoch>) -> bool,
    ) -> Option<InSync> {
        if self.is_waiting || self.described.leader != Some(self.own) {
            return None;
        }
        let caught_up = self.rested_at.take().map_or(log_end, |end| end.min(log_end));
        for progress in self.progress.values_mut().filter(|progress| caught_up <= progress.end) {
            progress.caught_up_at = now;
        }
        // Checked again here, because a follower at the end of the log may have fetched before it was unfenced, or before the start
        // of the epoch was known.
        let joins = |(node, one): &(&NodeId, &Progress)| {
            self.has_all(**node, led_from) && now.since(one.caught_up_at) <= lag_max && is_eligible(**node, one.epoch)
        };
        self.joining = self.progress.iter().filter(joins).map(|(node, _)| *node).collect();
        let isr = &self.described.isr;
        let belongs = |node: &NodeId| {
            if *node == self.own {
                return true;
            }
            match self.progress.get(node) {
                Some(progress) if isr.contains(node) => now.since(progress.caught_up_at) <= lag_max,
                Some(_) => self.joining.contains(node),
                None => isr.contains(node) && now.since(self.since) <= lag_max,
            }
        };
        let epoch = |node: NodeId| (node, self.progress.get(&node).and_then(|progress| progress.epoch));
        let replicas = self.described.replicas.iter().copied();
        // A request whose outcome is unknown is repeated, because it may have taken effect.
        let wanted = self.asked.take().unwrap_or_else(|| replicas.filter(belongs).map(epoch).collect());
        let is_same = wanted.len() == isr.len() && wanted.iter().all(|(node, _)| isr.contains(node));
        if is_same {
            return None;
        }
        let members = wanted.clone();
        (self.asked, self.is_waiting) = (Some(wanted), true);
        Some(InSync {
            topic,
            index,
            leader_epoch: self.described.leader_epoch,
            partition_epoch: self.described.partition_epoch,
            isr: members,
            recovery: LeaderRecovery::Recovered,
        })
    }

    /// Returns whether all replicas are in sync and at the log end, so that time alone cannot change the ISR.
    pub(crate) fn rest(&mut self, log_end: Offset) -> bool {
        let Described { replicas, isr, .. } = &self.described;
        let has_all =
            |node: &NodeId| *node == self.own || self.progress.get(node).is_some_and(|one| log_end <= one.end);
        let is_at_rest = self.asked.is_none() && replicas.iter().all(|node| isr.contains(node) && has_all(node));
        self.rested_at = is_at_rest.then_some(log_end);
        is_at_rest
    }

    /// Handles the controller's response. The requested replicas stay in the maximal ISR until the outcome is known.
    pub(crate) fn on_answer(&mut self, answer: &Altered, now: Instant) {
        match answer {
            Ok(altered) => {
                (self.asked, self.is_waiting) = (None, false);
                if self.described.partition_epoch < altered.partition_epoch {
                    self.reset_on_new_epoch(altered, now);
                    // AlterPartition responses do not contain the replicas and their reassignment.
                    let Described { replicas, adding, move_rate_max, isr, elr, .. } =
                        std::mem::take(&mut self.described);
                    // Nor do they contain the eligible replicas. Until the record arrives, all that have left may be.
                    let elr = isr.into_iter().chain(elr).filter(|node| !altered.isr.contains(node)).collect();
                    self.described = Described { replicas, adding, move_rate_max, elr, ..altered.clone() };
                }
            }
            // Nothing was changed.
            Err(ErrorCode::IneligibleReplica | ErrorCode::InvalidRequest) => {
                (self.asked, self.is_waiting) = (None, false);
            }
            // The partition has already changed, perhaps through this request. The next partition record settles it.
            Err(ErrorCode::InvalidUpdateVersion | ErrorCode::FencedLeaderEpoch | ErrorCode::NewLeaderElected) => {}
            Err(_) => self.is_waiting = false,
        }
    }

    /// Returns the follower that a consumer should read from (KIP-392): the most caught-up one in `near` that is in
    /// sync and has the offset. Returns `None` if the leader is in `near` or there is no such follower.
    pub(crate) fn nearest(&self, near: &[NodeId], offset: Offset) -> Option<NodeId> {
        if near.contains(&self.own) {
            return None;
        }
        let can_serve = |(node, one): &(&NodeId, &Progress)| {
            near.contains(*node) && self.described.isr.contains(*node) && (one.start..=one.end).contains(&offset)
        };
        let followers = self.progress.iter().filter(can_serve);
        followers.max_by_key(|(node, one)| (one.end, one.caught_up_at, **node)).map(|(node, _)| *node)
    }

    /// Returns the lowest log start offset in the maximal ISR and among the eligible replicas, given the leader's own.
    pub(crate) fn start_in_sync(&mut self, own: Offset) -> Offset {
        let may_lead = |node: NodeId| self.has_in_sync(node) || self.described.elr.contains(&node);
        let others = self.described.replicas.iter().filter(|node| **node != self.own && may_lead(**node));
        let starts = others.map(|node| self.progress.get(node).map_or(Offset::ZERO, |progress| progress.start));
        let start = starts.fold(own, Offset::min);
        // A replica that is not waited for must not join by a fetch from before the deletion.
        for progress in self.progress.values_mut() {
            progress.has_deleted_records |= (Offset::ZERO..start).contains(&progress.start);
        }
        start
    }

    /// Returns how many replicas a proposal removes from the ISR, and how many it adds.
    pub(crate) fn count_change(&self, asked: &InSync) -> (u64, u64) {
        let kept = asked.isr.iter().filter(|(node, _)| self.described.isr.contains(node)).count();
        (self.described.isr.len().saturating_sub(kept) as u64, (asked.isr.len() - kept) as u64)
    }

    /// Returns the replicas that a proposal removes, each with its log end if it has fetched, and when it was last caught up.
    pub(crate) fn removed_by(&self, asked: &InSync) -> Vec<(NodeId, Option<Offset>, Instant)> {
        let removed = self.described.isr.iter().filter(|node| asked.isr.iter().all(|(kept, _)| kept != *node));
        let position = |node: &NodeId| match self.progress.get(node) {
            Some(progress) => (*node, Some(progress.end), progress.caught_up_at),
            None => (*node, None, self.since),
        };
        removed.map(position).collect()
    }

    /// Returns whether a replica is in the maximal ISR.
    pub(crate) fn has_in_sync(&self, node: NodeId) -> bool {
        let is_asked = self.asked.iter().flatten().any(|(asked, _)| *asked == node);
        self.described.isr.contains(&node) || is_asked || self.joining.contains(&node)
    }

    /// Returns the nodes that have a replica.
    pub(crate) fn replicas(&self) -> &[NodeId] {
        &self.described.replicas
    }

    /// Returns this node's role for the partition.
    pub(crate) fn role(&self) -> Role {
        Role {
            leader: self.described.leader,
            is_leader: self.described.leader == Some(self.own),
            epoch: self.described.leader_epoch,
            in_sync: self.described.isr.len(),
            replicas: self.described.replicas.len(),
            in_sync_cap: self.in_sync_cap(),
            adding: self.described.adding.len(),
            led_since: self.led_since,
            elected_at: self.since,
            is_in_sync: self.described.isr.contains(&self.own),
        }
    }
}

#[cfg(test)]
mod tests;
