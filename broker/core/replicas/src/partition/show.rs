//! Publishes the state of a partition's log after each change, and checks the invariants of both.

use std::sync::atomic::Ordering;

use ottla_vocabulary::{LeaderEpoch, Offset};
use ottla_waiting::{Seen, Woken};

use super::{LogState, Partition, PartitionStatus};

impl Partition {
    /// Advances the high watermark and updates the standing. Returns whether a sync is due.
    ///
    /// A failed log may end with rejected records, which are not exposed. Neither are records that must be synced
    /// before they are acknowledged, so that nothing that was read can be lost.
    pub(super) fn show(&self, state: &mut LogState) -> (bool, Woken) {
        state.count_producers();
        let found_end = state.found_end;
        let log = &mut state.log;
        let is_due = self.is_sync_due(log);
        let (before, seen) = self.read_and_mark();
        let mut accepted = log.log_end();
        if before.role.is_leader {
            let accepted_end = match log.failure() {
                Some(_) => found_end,
                None if is_due => log.durable_end(),
                None => log.log_end(),
            };
            accepted = accepted_end.max(found_end);
            let in_sync_min = self.settings.load().in_sync_min;
            if let Some(committed) = self.followers.with(|followers| followers.committed(accepted, in_sync_min)) {
                log.advance_high_watermark(committed);
            }
        }
        log.check();
        let start = log.partition_start();
        self.durable_start.fetch_min(start.0, Ordering::AcqRel); // a log can restart at an earlier offset
        self.show_offloaded(&before, log);
        let start_in_sync = self.followers.with(|followers| followers.start_in_sync(start));
        let mut replicas = 0;
        let take = |status: &mut PartitionStatus| {
            replicas = status.role.replicas;
            (status.log_start, status.local_start) = (start, log.log_start());
            status.start_epoch = log.epoch_of(start);
            status.found_end = found_end;
            status.start_in_sync = start_in_sync;
            status.last_stable = log.last_stable_offset();
            status.log_end = log.log_end();
            let latest = log.epochs().latest();
            status.last_epoch = log.last_epoch().unwrap_or(LeaderEpoch::NONE);
            let begun = latest.filter(|latest| latest.epoch == before.role.epoch);
            status.led_from = (before.role.epoch, begun.map_or(log.log_end(), |latest| latest.start));
            status.accepted = accepted;
            status.bytes = log.bytes();
            status.end_position = log.end_position();
            status.segments = log.segment_count() as u32;
            status.producers = log.producers().producers().len();
            status.oldest_transaction = log.producers().oldest_open().map(|entry| entry.last_timestamp);
            status.must_sync = is_due;
            status.has_failed = log.failure().is_some();
            status.removals = log.removals();
            status.unfinished_copy = log.unfinished_copy();
            self.check(status, seen.mark.max(log.high_watermark()));
        };
        let fails = log.failure().is_some() && !before.has_failed;
        let mut woken = self.status.advance(log.high_watermark(), take);
        self.schedule_all();
        self.schedule_repair(log);
        if fails || before.start_in_sync != start_in_sync {
            woken = woken.and(self.status.update_and_wake(|_| ()).1);
        }
        // Followers and producers waiting for a sync are woken after the status is updated, because they read it.
        let grows = (before.log_end, before.accepted) != (log.log_end(), accepted);
        // A reassignment may have added the first follower since `before`.
        let may_wait = 1 < replicas || before.accepted < before.log_end;
        if fails || (grows && may_wait) {
            return (is_due, woken.and(self.wake_followers()));
        }
        (is_due, woken)
    }

    /// Like [`Partition::show`], for a log that is new or may have become shorter. Truncated offsets may be reused for
    /// other records, so the mark that producers wait on moves back.
    pub(super) fn show_cut(&self, state: &mut LogState) -> (bool, Woken) {
        state.found_end = state.found_end.min(state.log.log_end());
        let last_stable = state.log.last_stable_offset();
        let ((), reset) =
            self.status.reset_and_wake(state.log.high_watermark(), |status| status.last_stable = last_stable);
        let (is_due, woken) = self.show(state);
        (is_due, reset.and(woken))
    }

    /// Returns the status and the high watermark for a request that has locked the log. Refreshes them first if the
    /// partition [awaits a refresh](PartitionStatus::awaits_refresh), because the queued one may not have run yet.
    pub(super) fn status_to_serve(&self, slot: Option<&mut LogState>) -> (PartitionStatus, Seen) {
        let (status, seen) = self.read_and_mark();
        let Some(state) = slot.filter(|_| status.awaits_refresh()) else { return (status, seen) };
        drop(self.show(state));
        self.read_and_mark()
    }

    /// Panics if a status with this high watermark breaks an invariant. Takes constant time.
    pub(super) fn check(&self, status: &PartitionStatus, high_watermark: Offset) {
        for (rule, low, high) in [
            ("log start <= last stable offset", status.log_start.min(status.local_start), status.last_stable),
            ("last stable offset <= high watermark", status.last_stable, high_watermark),
            ("high watermark <= log end", high_watermark, status.log_end),
            ("accepted offset <= log end", status.accepted, status.log_end),
            ("start of the leader epoch <= log end", status.led_from.1, status.log_end),
        ] {
            assert!(low <= high || status.has_failed, "{} breaks the invariant {rule}: {low} > {high}", self.name);
        }
    }
}
