//! Replication of one partition, on the follower and on the leader.
//!
//! Followers truncate only to where the leader reports a diverging epoch (KIP-320), never to the high watermark (KIP-101).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::compaction::{Removals, Replication};
use ottla_commit_log::{AppendError, Log, RecoveryPoints};
use ottla_metadata::decide::alter_partition::{Altered, InSync};
use ottla_records::stored_batches;
use ottla_vocabulary::{BrokerEpoch, Duration, LeaderEpoch, NodeId, Now, Offset, TopicId};
use ottla_waiting::{BoxFuture, Disks, MaybeReady, Seen, Work};

use super::{Follower, LogState, Partition, PartitionRequest, PartitionStatus, Phase, Read, Role};
use crate::agenda::Chore;
use crate::in_sync::LagLog;

/// A follower's fetch position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Wanted {
    /// The current leader epoch.
    pub(crate) leader_epoch: LeaderEpoch,
    /// The log end offset.
    pub(crate) offset: Offset,
    /// The epoch of the last record; −1 if there is none.
    pub(crate) last_epoch: LeaderEpoch,
    pub(crate) log_start: Offset,
    /// The earlier epoch of an unfinished copy. The fetch then claims that this epoch is endless: every leader responds with
    /// its real end as a divergence, and does not count the fetch as progress.
    pub(crate) probed_epoch: Option<LeaderEpoch>,
}

/// The leader's response for one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Copied<'a> {
    pub(crate) high_watermark: Offset,
    pub(crate) log_start: Offset,
    /// The epoch and offset at which the logs diverge.
    pub(crate) diverging: Option<(LeaderEpoch, Offset)>,
    /// The fetch offset is outside the leader's log, or the log [cannot be checked](Partition::is_unverifiable).
    pub(crate) is_out_of_range: bool,
    pub(crate) removals: Option<Removals>,
    pub(crate) records: &'a [u8],
}

impl Copied<'_> {
    /// Returns whether the follower must remove records.
    pub(crate) fn is_cut(&self) -> bool {
        self.diverging.is_some() || self.is_out_of_range
    }

    /// Returns whether the first batch begins before a log's end, as one that straddles the leader's log start can.
    fn overlaps(&self, end: Offset) -> bool {
        matches!(stored_batches(self.records).next(), Some(Ok(first)) if first.header().base_offset < end)
    }
}

/// The follower's side.
impl Partition {
    /// Returns what to fetch from this leader; `None` if another broker leads, or the log cannot be written now.
    pub(crate) fn wanted(&self, leader: NodeId) -> Option<Wanted> {
        let is_taking = self.is_taking(); // read first, or the status could be from before that work
        let status = self.status();
        let role = status.role;
        let follows = role.leader == Some(leader) && !role.is_leader;
        let is_healthy = !status.has_failed && self.directory().health.failure().is_none();
        // A fetch acknowledges everything before its offset.
        let can_write = status.phase == Phase::Open && is_healthy && !is_taking && !status.must_sync;
        (follows && can_write).then_some(Wanted {
            leader_epoch: role.epoch,
            offset: status.log_end,
            last_epoch: status.last_epoch,
            log_start: status.log_start.min(Offset(self.durable_start.load(Ordering::Acquire))),
            probed_epoch: status.unfinished_copy.filter(|epoch| *epoch != role.epoch),
        })
    }

    /// Returns whether the leader has deleted the whole log, and so the epochs that would show a divergence. Unless its
    /// end is stable, the log may then know batches that the leader never had, or lack the markers of transactions.
    pub(crate) fn is_unverifiable(&self, asked: &Wanted, leader_start: Offset) -> bool {
        // The last stable offset is never before the log start, even if an open transaction is.
        let is_unstable =
            |status: PartitionStatus| status.last_stable < asked.offset || status.oldest_transaction.is_some();
        asked.offset <= leader_start && asked.last_epoch != asked.leader_epoch && is_unstable(self.status())
    }

    /// Returns whether a disk thread is still working on the last response.
    pub(crate) fn is_taking(&self) -> bool {
        self.is_taking.load(Ordering::Acquire) || self.awaits_journal()
    }

    /// Returns whether a follower has appended records that it may not acknowledge yet.
    fn awaits_journal(&self) -> bool {
        if !self.uses_journal() || self.directory().failure().is_some() {
            return false;
        }
        let status = self.status();
        status.must_sync && status.phase == Phase::Open && !status.role.is_leader
    }

    /// Runs [`Partition::take_copies`] and its sync without blocking. The partition is not fetched again until that is done.
    /// Returns `None` if too many records wait for the disk already.
    pub(crate) fn take_copies_later(
        self: &Arc<Self>,
        disks: &Disks,
        asked: Wanted,
        copied: Copied<'_>,
        now: Now,
    ) -> Option<BoxFuture<bool>> {
        if !self.uses_journal() {
            let work = if self.may_sync(&asked, &copied) { Work::Sync } else { Work::Serve };
            return self.queue_copies(disks, work, asked, copied, now);
        }
        // Only the journal's thread waits for the sync, so a plain append needs no thread of its own.
        let take = |_: &Partition| self.take_copies(disks, &asked, copied, now);
        let is_plain = self.is_plain_append(&asked, &copied);
        let work = if is_plain { Work::Serve } else { Work::Sync };
        let taken = match is_plain.then(|| self.now(disks, take)).flatten() {
            Some(is_healthy) => MaybeReady::Now(is_healthy),
            None => MaybeReady::Later(self.queue_copies(disks, work, asked, copied, now)?),
        };
        let this = Arc::clone(self);
        Some(Box::pin(async move {
            let is_healthy = taken.get().await;
            if is_healthy {
                this.appended.until(Offset(i64::MAX), |(), _| (!this.awaits_journal()).then_some(())).await;
            }
            is_healthy
        }))
    }

    fn queue_copies(
        self: &Arc<Self>,
        disks: &Disks,
        work: Work,
        asked: Wanted,
        copied: Copied<'_>,
        now: Now,
    ) -> Option<BoxFuture<bool>> {
        let records = self.directory().health.fetched_backlog.copy(copied.records)?;
        self.is_taking.store(true, Ordering::Release);
        let (this, later) = (Arc::clone(self), disks.clone());
        let copied = Copied { records: &[], ..copied };
        Some(disks.later(self.disk(), work, move || {
            let is_healthy = this.take_copies(&later, &asked, Copied { records: &records, ..copied }, now);
            this.is_taking.store(false, Ordering::Release);
            is_healthy
        }))
    }

    /// Returns whether applying a response may have to wait for a sync.
    pub(crate) fn may_sync(&self, asked: &Wanted, copied: &Copied<'_>) -> bool {
        !self.is_plain_append(asked, copied) || (!copied.records.is_empty() && self.settings.load().syncs_writes())
    }

    /// Returns whether a response neither truncates the log nor may have gaps. Both need syncs under the log's lock.
    fn is_plain_append(&self, asked: &Wanted, copied: &Copied<'_>) -> bool {
        let settings = self.settings.load();
        let has_gaps = || settings.log.compaction.is_some() || self.status().unfinished_copy.is_some();
        let may_be_compacted = (asked.offset < copied.high_watermark && has_gaps())
            || copied.removals.is_some_and(|removals| asked.offset < removals.end);
        !copied.is_cut() && !copied.overlaps(asked.offset) && (copied.records.is_empty() || !may_be_compacted)
    }

    /// Applies a fetch response: appends records, or truncates the log. If `flush.messages` requires it, records are
    /// synced or queued for the journal, because the next fetch acknowledges them. Returns false on an error.
    pub(crate) fn take_copies(self: &Arc<Self>, disks: &Disks, asked: &Wanted, copied: Copied<'_>, now: Now) -> bool {
        let taken = self.log.with(|slot| {
            let directory = self.directory();
            let recovery_points = directory.recovery_points.as_ref()?;
            let role = self.status().role;
            // The leader or the log may have changed since the fetch.
            let state = slot.as_mut().filter(|state| {
                !role.is_leader && role.epoch == asked.leader_epoch && state.log.log_end() == asked.offset
            })?;
            let committed = state.log.high_watermark();
            let applied = match copied.is_cut() {
                true => self.cut(recovery_points, state, asked, &copied, now),
                false if asked.probed_epoch.is_some() => Ok(()),
                false => self.append_copies(recovery_points, state, &copied, role, now),
            };
            // An error may have come after a part of the work.
            let is_cut =
                copied.is_cut() || state.log.log_end() < asked.offset || state.log.high_watermark() < committed;
            let shown = if is_cut { self.show_cut(state) } else { self.show(state) };
            Some((applied.map(|()| state.log.needs_write_back()), shown))
        });
        let Some((applied, (mut is_due, woken))) = taken else { return true };
        drop(woken);
        match applied {
            Ok(needs_write_back) => {
                while is_due && !self.uses_journal() {
                    is_due = self.sync();
                }
                if is_due || needs_write_back {
                    self.queue_sync(disks);
                }
                true
            }
            Err(error) => {
                self.directory().health.refusals.write(now.instant, |omitted_before| {
                    tracing::error!(partition = %self.name, omitted_before, "copy the partition from its leader: {error}");
                });
                if let AppendError::Storage(error) = &error {
                    self.directory().health.on_refusal(error);
                }
                false
            }
        }
    }

    fn append_copies(
        &self,
        recovery_points: &RecoveryPoints,
        state: &mut LogState,
        copied: &Copied<'_>,
        role: Role,
        now: Now,
    ) -> Result<(), AppendError> {
        let log = &mut state.log;
        // Only an empty log can restart before its end, and an emptied one rolls before it takes new records.
        if copied.overlaps(log.log_end()) || copied.log_start == log.log_end() {
            log.advance_log_start(copied.log_start)?;
        }
        recovery_points.restart_for(&self.name, log, (copied.log_start, copied.records), now)?;
        let replication = Replication {
            removals: copied.removals,
            high_watermark: copied.high_watermark,
            epoch: role.epoch,
            is_import: self.settings.load().imports,
        };
        if !copied.records.is_empty() {
            if self.has_stale_offloaded(log, copied.removals, role.epoch) {
                return Ok(self.start_afresh(recovery_points, state, now)?);
            }
            let decision = log.prepare_copy(copied.records, replication, now.wall)?;
            if let Some(settings) = log.settings().compaction.filter(|_| decision.is_late) {
                let advice = match decision.starts_afresh {
                    true => "the copy is repeated once, so raise the replication throttle if there is one",
                    false => "this copy may miss tombstones, so run `ottla compare-replicas` when it has ended",
                };
                tracing::warn!(partition = %self.name, "delete.retention.ms: must be twice as long as a copy from Apache Kafka or an older release takes (got {}); {advice}", settings.delete_retention_ms);
            }
            if decision.starts_afresh {
                return Ok(self.start_afresh(recovery_points, state, now)?);
            }
        }
        state.rolled |= log.append_replicated(copied.records, now)?;
        if !copied.records.is_empty() {
            self.load.on_appended(copied.records.len());
            state.unsynced_since.get_or_insert(now.instant);
        }
        log.advance_high_watermark(copied.high_watermark);
        if !role.is_in_sync && !copied.records.is_empty() {
            self.forget_past_producers(log, now);
        }
        if log.partition_start() < copied.log_start {
            log.advance_log_start(copied.log_start.min(log.log_end()))?;
        }
        Ok(())
    }
}

/// The leader's side.
impl Partition {
    /// Handles a fetch of a follower, which can raise the high watermark. Returns the log start and the high watermark.
    /// The follower has caught up when it reaches `offered_end` or the log end.
    pub(crate) fn on_follower(
        self: &Arc<Self>,
        disks: &Disks,
        (follower, offered_end): (Follower, Offset),
        asked: &PartitionRequest,
    ) -> (Offset, Seen) {
        let (status, seen) = self.read_and_mark();
        let now = disks.runtime().now().instant;
        let ends = (status.joins_from(), status.log_end.min(offered_end));
        let (committed, start) = self.followers.with(|followers| {
            followers.on_fetch(follower, asked, ends, status.log_start, now);
            let committed = followers.committed(status.accepted, self.settings.load().in_sync_min);
            (committed, followers.start_in_sync(status.log_start))
        });
        self.schedule(Chore::InSync);
        let is_new = committed.is_some_and(|committed| seen.mark < committed) || status.start_in_sync < start;
        if is_new && self.now(disks, Partition::refresh).is_none() {
            self.refresh_later(disks);
        }
        self.status.read_and_mark(|status, _| status.log_start)
    }

    /// Returns whether a follower that does not ask for removals, such as Apache Kafka, may have missed one.
    pub(crate) fn has_missed_removals(&self, node: NodeId, asked: &PartitionRequest, read: &Read) -> bool {
        let Some(removals) = read.removals.filter(|removals| asked.offset < removals.end) else { return false };
        // A copy that continues after tiered storage never looks empty, so it would start afresh forever.
        let can_restart = Offset::ZERO <= asked.log_start && !self.is_offloaded(read.log_start);
        can_restart && self.followers.with(|followers| followers.has_missed(node, asked, removals))
    }

    /// Returns the follower that a consumer near these nodes should read from instead, if there is one.
    pub(crate) fn nearest(&self, near: &[NodeId], asked: &PartitionRequest) -> Option<NodeId> {
        if near.is_empty() {
            return None;
        }
        let status = self.status();
        let leads = status.phase == Phase::Open && status.role.check(asked.current_epoch).is_ok();
        if leads { self.followers.with(|followers| followers.nearest(near, asked.offset)) } else { None }
    }

    /// Returns how many replicas a proposal removes from the ISR, and how many it adds.
    pub(crate) fn count_isr_change(&self, asked: &InSync) -> (u64, u64) {
        self.followers.with(|followers| followers.count_change(asked))
    }

    /// Returns whether a replica is in sync, or about to be.
    pub(crate) fn has_in_sync(&self, node: NodeId) -> bool {
        self.followers.with(|followers| followers.has_in_sync(node))
    }

    /// Returns the ISR to request from the controller, if it must change.
    pub(crate) fn propose(
        self: &Arc<Self>,
        disks: &Disks,
        topic: TopicId,
        lag_max: Duration,
        lag_log: &LagLog,
        is_eligible: impl Fn(NodeId, Option<BrokerEpoch>) -> bool,
    ) -> Option<InSync> {
        let (now, (status, seen)) = (disks.runtime().now().instant, self.read_and_mark());
        if !status.role.is_leader || status.role.replicas < 2 || status.phase != Phase::Open {
            return None;
        }
        if status.unfinished_copy.is_some() {
            self.abandon_copy_later(disks, status.role);
        }
        let place = (topic, self.index());
        let ends = (status.joins_from(), status.log_end);
        let (removed, proposed, is_at_rest, has_regressed, committed, start) = self.followers.with(|followers| {
            let proposed = followers.propose(place, ends, lag_max, now, is_eligible);
            (
                proposed.as_ref().map(|asked| followers.removed_by(asked)).unwrap_or_default(),
                proposed,
                followers.rest(status.log_end),
                followers.take_regressed(),
                followers.committed(status.accepted, self.settings.load().in_sync_min),
                followers.start_in_sync(status.log_start),
            )
        });
        for (node, end, caught_up_at) in removed {
            lag_log.write(now, |omitted_before| {
                tracing::info!(
                    partition = %self.name, broker = node.0, offset = end.map(|end| end.0), end = status.log_end.0,
                    millis = now.since(caught_up_at).as_millis() as u64, omitted_before,
                    "asking to remove a lagging follower from the ISR"
                );
            });
        }
        // Wake the fetch sessions. They do not read an idle partition again, so the offsets of a delayed fetch would stay.
        if has_regressed {
            drop(self.appended.update_and_wake(|()| ()));
        }
        if !is_at_rest {
            self.schedule(Chore::InSync);
        }
        // A replica that no longer joins may have held back the high watermark, or a deletion.
        if committed.is_some_and(|committed| seen.mark < committed) || status.start_in_sync < start {
            self.refresh_later(disks);
        }
        proposed
    }

    /// Handles the controller's response to an ISR change.
    pub(crate) fn on_altered(self: &Arc<Self>, disks: &Disks, answer: &Altered) {
        let now = disks.runtime().now().instant;
        self.take_role(disks, |followers| followers.on_answer(answer, now));
    }
}

/// Returns where the log diverges from the leader's, given the end of an epoch in the leader's log.
pub(super) fn divergence_point(log: &Log, (epoch, end): (LeaderEpoch, Offset)) -> Offset {
    match log.epoch_end_offset(epoch) {
        Some((ours, our_end)) if ours != epoch => our_end,
        Some((_, our_end)) => our_end.min(end),
        None => log.log_end().min(end),
    }
}
