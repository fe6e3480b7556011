//! Syncs a partition's log on disk threads. Producers that wait at the same time share one sync. With a
//! journal, [partitions share it too](crate::group_commit).

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::journal::{Journal, Journaled, Pages};
use ottla_commit_log::{FileError, FlushWork, Log};
use ottla_vocabulary::{Duration, Instant, LeaderEpoch, Offset};
use ottla_waiting::{Disks, Woken, Work};
use ottla_wire::ErrorCode;

use super::{Partition, PartitionStatus, Phase};
use crate::agenda::Chore;
use crate::directory::Directory;

/// The next step of a sync that was offered to the journal.
#[derive(Clone, Copy, Debug)]
pub(crate) enum SyncStep {
    /// The records were copied, and the journal must commit them.
    Commit(Journaled),
    /// The log must sync its own files.
    Flush,
    /// All records are durable already.
    End,
}

impl Partition {
    /// Returns whether so many records are unsynced that the next acknowledgement must wait for a sync.
    pub(super) fn is_sync_due(&self, log: &Log) -> bool {
        let unsynced = log.log_end().0 - log.durable_end().0;
        0 < unsynced && self.settings.load().flush_messages <= unsynced && log.failure().is_none()
    }

    /// Queues a sync on a disk thread, unless one is queued or running. A log occupies only one thread.
    pub(crate) fn queue_sync(self: &Arc<Self>, disks: &Disks) {
        if self.is_syncing.swap(true, Ordering::SeqCst) {
            return;
        }
        let directory = self.directory();
        match &directory.group_commit {
            Some(group_commit) if self.settings.load().syncs_writes() => group_commit.queue(disks, &directory, self),
            _ => self.queue_flush(disks),
        }
    }

    /// Continues a sync with a flush of the log's own files.
    pub(crate) fn queue_flush(self: &Arc<Self>, disks: &Disks) {
        let this = Arc::clone(self);
        let later = disks.clone();
        disks.queue(self.disk(), Work::Sync, move || this.end_sync(&later, this.sync_all().is_ok()));
    }

    /// Ends the sync that [`Partition::queue_sync`] began.
    pub(crate) fn end_sync(self: &Arc<Self>, disks: &Disks, has_synced: bool) {
        self.is_syncing.store(false, Ordering::SeqCst);
        // Records appended during a sync need another one. After an error, maintenance retries.
        let status = self.status();
        if has_synced && status.must_sync && status.phase == Phase::Open {
            self.queue_sync(disks);
        }
        let may_fetcher_wait = !status.role.is_leader && self.uses_journal();
        if may_fetcher_wait {
            drop(self.wake_followers());
        }
    }

    /// Returns whether the partition's syncs go through a journal.
    pub(super) fn uses_journal(&self) -> bool {
        self.directory().group_commit.is_some() && self.settings.load().syncs_writes()
    }

    /// Copies the records that are not durable yet to the journal of a directory, if that is possible.
    pub(crate) fn copy_to_journal(&self, directory: &Directory, journal: &Journal, pages: &mut Pages) -> SyncStep {
        let step = self.log.with_unless_busy(|slot| {
            // The log may have moved while it was queued.
            let is_usable = self.directory().place == directory.place && directory.failure().is_none();
            let Some(state) = slot.as_mut().filter(|_| is_usable) else { return SyncStep::Flush };
            if state.log.durable_end() < state.log.log_end() {
                return state.log.copy_to_journal(journal, pages).map_or(SyncStep::Flush, SyncStep::Commit);
            }
            // A flush also updates a status that is out of date.
            if state.rolled || self.status().must_sync { SyncStep::Flush } else { SyncStep::End }
        });
        step.unwrap_or(SyncStep::Flush)
    }

    /// Publishes the records that the journal has committed, and ends the sync. A busy log is flushed instead.
    pub(crate) fn on_journaled(self: &Arc<Self>, disks: &Disks, copied: Journaled) {
        let woken = self.log.with_unless_busy(|slot| {
            let Some(state) = slot else { return Woken::default() };
            state.log.on_journaled(copied);
            self.show(state).1
        });
        let Some(woken) = woken else { return self.queue_flush(disks) };
        drop(woken);
        self.end_sync(disks, true);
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
        let outcome = begun.map(|work| work.map(|work| self.directory.load_full().time_sync(|| work.run())));
        let (flushed, woken) = self.log.with(|slot| {
            let Some(state) = slot else { return (Ok(false), Woken::default()) };
            let finished =
                outcome.and_then(|outcome| outcome.map_or(Ok(()), |outcome| state.log.finish_flush(outcome)));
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
