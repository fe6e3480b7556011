//! Syncs a partition's log on disk threads. Producers that wait at the same time share one sync.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::{FileError, Files, FlushOutcome, FlushWork, Log};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Offset};
use ottla_waiting::{Disks, Woken, Work};
use ottla_wire::ErrorCode;

use super::{Partition, PartitionStatus, Phase};

impl<F: Files> Partition<F> {
    /// Returns whether so many records are unsynced that the next acknowledgement must wait for a sync.
    pub(super) fn is_sync_due(&self, log: &Log<F>) -> bool {
        let unsynced = log.log_end().0 - log.recovery_point().0;
        0 < unsynced && self.settings.load().flush_messages <= unsynced && log.failure().is_none()
    }

    /// Queues a sync on a disk thread. It covers everything appended before it starts.
    pub(super) fn queue_sync(self: &Arc<Self>, disks: &Disks) {
        if !self.is_syncing.swap(true, Ordering::AcqRel) {
            let this = Arc::clone(self);
            disks.queue(self.disk(), Work::Sync, move || {
                loop {
                    this.is_syncing.store(false, Ordering::Release);
                    // Records appended during a sync need another one.
                    if !this.sync() || this.is_syncing.swap(true, Ordering::AcqRel) {
                        break;
                    }
                }
            });
        }
    }

    /// Syncs the log. Returns whether another sync is already due.
    pub(super) fn sync(&self) -> bool {
        self.flush().is_ok_and(|is_due| is_due)
    }

    /// Syncs rolled segments, and records older than `flush.ms`.
    pub(crate) fn sync_if_late(&self, now: Instant) -> Result<(), FileError> {
        let flush_ms = self.settings.load().flush_ms;
        let allowed = Duration::from_millis(u64::try_from(flush_ms).unwrap_or(u64::MAX));
        let (is_late, has_rolled) = self.log.with(|slot| {
            let Some(state) = slot else { return (false, false) };
            let is_late = state.unsynced_since.is_some_and(|since| allowed <= now.since(since));
            // This also retries a sync that failed for lack of a file descriptor.
            (is_late || self.is_sync_due(&state.log), std::mem::take(&mut state.rolled))
        });
        match (is_late, has_rolled) {
            (true, _) => self.flush().map(drop),
            (false, true) => self.flush_rolled().map(drop),
            (false, false) => Ok(()),
        }
    }

    /// Syncs the whole log.
    pub(crate) fn sync_all(&self) -> Result<(), FileError> {
        self.flush().map(drop)
    }

    /// Syncs the log up to its end without holding its lock. Returns whether another sync is already due.
    fn flush(&self) -> Result<bool, FileError> {
        let (begun, since) = self.log.with(|slot| {
            let Some(state) = slot else { return (Ok(None), None) };
            (state.log.begin_flush(), state.unsynced_since.take())
        });
        self.finish_flush(begun.map(|work| work.map(FlushWork::run)), since)
    }

    /// Syncs all segments but the active one, which keeps its `unsynced_since`.
    fn flush_rolled(&self) -> Result<bool, FileError> {
        let begun = self.with_log(Log::begin_flush_of_rolled).unwrap_or(Ok(None));
        self.finish_flush(begun.map(|work| work.map(FlushWork::run)), None)
    }

    /// Applies the outcome of a flush. Returns whether another sync is already due.
    pub(super) fn finish_flush(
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
        let is_decided = |status: &mut PartitionStatus, high_watermark: Offset| {
            let role = status.role;
            if !role.is_leader || role.led_since != led_since {
                Some(Err(ErrorCode::NotLeaderOrFollower))
            } else if last_offset < high_watermark {
                Some(Ok(()))
            } else if status.has_failed {
                Some(Err(ErrorCode::KafkaStorageError))
            } else {
                (status.phase != Phase::Open).then_some(Err(ErrorCode::NotLeaderOrFollower))
            }
        };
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
