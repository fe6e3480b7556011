//! Syncs a partition's log on disk threads. Producers that wait at the same time share one sync.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::{FileError, FlushOutcome, FlushWork, Log};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Offset};
use ottla_waiting::{Disks, Woken, Work};
use ottla_wire::ErrorCode;

use super::{Partition, PartitionStatus, Phase};
use crate::agenda::Chore;

impl Partition {
    /// Returns whether so many records are unsynced that the next acknowledgement must wait for a sync.
    pub(super) fn is_sync_due(&self, log: &Log) -> bool {
        let unsynced = log.log_end().0 - log.recovery_point().0;
        0 < unsynced && self.settings.load().flush_messages <= unsynced && log.failure().is_none()
    }

    /// Queues a sync on a disk thread, unless one is queued or running. A log occupies only one thread.
    pub(crate) fn queue_sync(self: &Arc<Self>, disks: &Disks) {
        if self.is_syncing.swap(true, Ordering::SeqCst) {
            return;
        }
        let (this, later) = (Arc::clone(self), disks.clone());
        disks.queue(self.disk(), Work::Sync, move || {
            let has_synced = this.sync_all().is_ok();
            this.is_syncing.store(false, Ordering::SeqCst);
            // Records appended during a sync need another one. After an error, maintenance retries.
            let status = this.status();
            if has_synced && status.must_sync && status.phase == Phase::Open {
                this.queue_sync(&later);
            }
        });
    }

    /// Syncs the log. Returns whether another sync is already due.
    pub(super) fn sync(&self) -> bool {
        self.flush(Log::begin_flush).is_ok_and(|is_due| is_due)
    }

    /// Queues a sync if a segment has rolled, or records are older than `flush.ms`. Otherwise returns the number of
    /// unsynced bytes.
    pub(crate) fn sync_if_late(self: &Arc<Self>, disks: &Disks, now: Instant) -> Option<u64> {
        let allowed = || Duration::from_millis(u64::try_from(self.settings.load().flush_ms).unwrap_or(u64::MAX));
        let unsynced = self.log.with(|slot| {
            let Some(state) = slot.as_ref().filter(|state| state.log.failure().is_none()) else { return Some(0) };
            if state.unsynced_since.is_some() {
                self.schedule(Chore::Sync);
            }
            let is_late = state.unsynced_since.is_some_and(|since| allowed() <= now.since(since));
            // This also retries a sync that failed for lack of a file descriptor.
            (!is_late && !state.rolled && !self.is_sync_due(&state.log)).then(|| state.log.unflushed_bytes())
        });
        if unsynced.is_none() {
            self.queue_sync(disks);
        }
        unsynced
    }

    /// Syncs the whole log.
    pub(crate) fn sync_all(&self) -> Result<(), FileError> {
        self.flush(Log::begin_flush).map(drop)
    }

    /// Syncs the whole log, so that recovery can resume there after the next checkpoint.
    pub(crate) fn sync_for_checkpoint(&self) {
        let _reported = self.flush(Log::begin_resumable_flush);
    }

    /// Syncs the log up to its end without holding its lock. Returns whether another sync is already due.
    fn flush(&self, begin: impl FnOnce(&mut Log) -> Result<Option<FlushWork>, FileError>) -> Result<bool, FileError> {
        let (begun, since) = self.log.with(|slot| {
            let Some(state) = slot else { return (Ok(None), None) };
            state.rolled = false;
            (begin(&mut state.log), state.unsynced_since.take())
        });
        self.finish_flush(begun.map(|work| work.map(|work| self.run_flush(work))), since)
    }

    fn run_flush(&self, work: FlushWork) -> FlushOutcome {
        let Some((timer, disks)) = self.directory().flush_timer.clone() else { return work.run() };
        let began = disks.runtime().now().instant;
        let outcome = work.run();
        timer.record(began, disks.runtime().now().instant);
        outcome
    }

    /// Applies the outcome of a flush. Returns whether another sync is already due.
    fn finish_flush(
        &self,
        outcome: Result<Option<FlushOutcome>, FileError>,
        since: Option<Instant>,
    ) -> Result<bool, FileError> {
        let (flushed, woken) = self.log.with(|slot| {
            let Some(state) = slot else { return (Ok(false), Woken::default()) };
            let finished = match outcome {
                Ok(Some(outcome)) => state.log.finish_flush(outcome),
                Ok(None) => Ok(()),
                Err(error) => Err(error),
            };
            if finished.is_err() {
                state.unsynced_since = since.or(state.unsynced_since);
                state.rolled = true;
            }
            let (is_due, woken) = self.show(state);
            (finished.map(|()| is_due), woken)
        });
        drop(woken);
        if let Err(error) = &flushed {
            tracing::error!(partition = %self.name, "sync the log: {error}");
            self.directory().health.on_refusal(error);
        }
        flushed
    }

    /// Waits until an offset is committed. Fails if the leadership that began in `led_since` ends first.
    ///
    /// # Errors
    /// NOT_LEADER_OR_FOLLOWER, or KAFKA_STORAGE_ERROR if the log has failed.
    pub async fn committed(&self, last_offset: Offset, led_since: LeaderEpoch) -> Result<(), ErrorCode> {
        let is_decided = |status: &mut PartitionStatus, mark| status.decide_commit(mark, last_offset, led_since);
        self.status.until(last_offset, is_decided).await
    }

    /// Waits until the leader has accepted an offset, regardless of its followers.
    pub(crate) async fn accepted(&self, last_offset: Offset, led_since: LeaderEpoch) -> Result<(), ErrorCode> {
        let is_decided = |(): &mut (), _| {
            let status = self.status();
            if !status.role.is_leader || status.role.led_since != led_since || status.phase != Phase::Open {
                return Some(Err(ErrorCode::NotLeaderOrFollower));
            }
            if status.has_failed {
                return Some(Err(ErrorCode::KafkaStorageError));
            }
            (last_offset < status.accepted).then_some(Ok(()))
        };
        self.appended.until(Offset(i64::MAX), is_decided).await
    }

    /// Returns whether the leader has accepted an offset.
    pub(crate) fn is_accepted(&self, last_offset: Offset) -> bool {
        self.status.read(|status| last_offset < status.accepted)
    }

    /// Returns whether an offset is committed, and the leadership that began in `led_since` still holds.
    pub fn is_committed(&self, last_offset: Offset, led_since: LeaderEpoch) -> bool {
        let (role, seen) = self.status.read_and_mark(|status, _| status.role);
        role.is_leader && role.led_since == led_since && last_offset < seen.mark
    }
}
