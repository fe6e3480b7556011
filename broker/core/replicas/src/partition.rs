//! A local partition: its log, which may block on the disk, and its standing (a summary of its state), which never
//! does.
//!
//! Code that touches the log holds its lock and may block, so it runs only on threads where that is harmless
//! (`Partition::now`, [`Partition::soon`]). The standing (leader, high watermark) has a separate lock that is never
//! held during I/O, and requests wait on it. Work that needs no log, such as validating and decompressing a batch, is
//! done before the lock is taken. Every entry point compares the client's leader epoch with the partition's.

mod abandon;
mod commit;
mod compact;
mod discard;
mod diskless;
mod followers;
mod hosting;
mod import;
mod moving;
mod offloaded;
mod open;
mod outline;
mod producers;
mod queued_reads;
mod read;
mod relocate;
mod repair;
mod replicate;
mod show;
mod sync;
mod transactions;
mod write;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use arc_swap::{ArcSwap, ArcSwapOption, Guard};
use ottla_commit_log::compaction::Removals;
use ottla_commit_log::{Log, SegmentPosition};
use ottla_parcels::Ledger;
use ottla_vocabulary::{Instant, LeaderEpoch, NodeId, Offset, PartitionIndex, Timestamp, TopicPartition};
use ottla_waiting::{Disk, Disks, Lock, MaybeReady, Seen, Watched, Work, ranks};
use ottla_wire::ErrorCode;
use parking_lot::Mutex;

pub(crate) use self::commit::CommitWatch;
pub use self::followers::Follower;
pub(crate) use self::followers::Followers;
pub(crate) use self::outline::outline_batches;
pub use self::outline::{BatchOutline, Outline, Readable};
pub(crate) use self::producers::IDLE_MIN;
use self::producers::ProducerMemory;
pub(crate) use self::queued_reads::QueuedRead;
use self::queued_reads::QueuedReads;
pub(crate) use self::read::{Fetched, Watch, read_code};
pub use self::read::{Isolation, ListedOffset, OffsetSpec, PartitionRequest, Place, Read, Scope, TopicKey};
pub(crate) use self::relocate::{Lacking, NotRelocated, end_of, follow};
pub(crate) use self::replicate::{Copied, Wanted};
pub(crate) use self::sync::SyncStep;
use self::transactions::Guards;
pub use self::transactions::{FirstBatch, Guard as TransactionGuard, Marker, Verification};
pub(crate) use self::write::Source;
pub use self::write::{Acks, Appended, Written};
use crate::agenda::{Chore, Entries};
use crate::counts::TrafficCounts;
use crate::directory::Directory;
use crate::fetcher::Seat;
use crate::load::LoadMeter;
use crate::settings::TopicSettings;
use crate::tiered::Remote;

/// A partition of which this node keeps a replica.
#[derive(Debug)]
pub struct Partition {
    /// Its topic and index.
    pub name: TopicPartition,
    /// Its log directory. Changes only while the log is locked.
    directory: ArcSwap<Directory>,
    /// The directory in whose `replica_count` it is, until it is deleted.
    counted_in: ArcSwapOption<Directory>,
    pub(crate) settings: ArcSwap<TopicSettings>,
    pub(crate) counts: Arc<TrafficCounts>,
    pub(crate) load: LoadMeter,
    /// Set if the broker has tiered storage.
    pub(crate) remote: Option<Arc<Remote>>,
    /// A reassignment is adding replicas. The fetch path reads this instead of locking `followers`.
    has_adding: AtomicBool,
    /// Which fetcher replicates the partition.
    pub(crate) seat: Seat,
    /// Set only if the topic is or was diskless. No other lock is taken while it is held.
    ledger: Mutex<Option<Box<Ledger>>>,
    pub(crate) entries: Entries,
    /// Held while the log is opened, so that closing waits for it. Unlike `log`, nothing else needs this lock.
    opening: Lock<()>,
    /// `None` before the log is opened, and after the partition is deleted or closed. Held during I/O.
    log: Lock<Option<LogState>>,
    /// Its mark is the high watermark. Never held during I/O.
    status: Watched<PartitionStatus>,
    followers: Lock<Followers>,
    /// Wakes followers' fetches when the log grows.
    appended: Watched<()>,
    queued_reads: Lock<QueuedReads>,
    /// A sync is running or queued on a disk thread.
    is_syncing: AtomicBool,
    /// An append of fetched records is running or queued on a disk thread.
    is_taking: AtomicBool,
    /// A refresh is queued on a disk thread, and has not started.
    is_refresh_queued: AtomicBool,
    /// An unfinished copy is being given up on a disk thread.
    is_abandoning: AtomicBool,
    /// The log start that a follower may report, because it survives a crash.
    pub(crate) durable_start: AtomicI64,
    /// A checkpoint of the log start is running or queued on a disk thread.
    pub(crate) is_storing_start: AtomicBool,
}

/// An open log with its sync state and transaction guards.
#[derive(Debug)]
struct LogState {
    log: Log,
    /// The log end offset at startup. An earlier process accepted these records, so they are readable even if a sync
    /// fails now.
    found_end: Offset,
    /// When the oldest unsynced record was appended.
    unsynced_since: Option<Instant>,
    rolled: bool,
    guards: Guards,
    producers: ProducerMemory,
    /// Shared with the callers of [`Partition::keep_tombstones`].
    readers: Arc<()>,
    /// The log has started afresh, so a copy in another directory must do so too.
    is_copy_stale: bool,
}

/// The state of a partition that can be read without locking its log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PartitionStatus {
    pub(crate) role: Role,
    pub(crate) phase: Phase,
    pub(crate) log_start: Offset,
    /// The first offset on this disk. Those from `log_start` up to it are only in tiered storage.
    pub(crate) local_start: Offset,
    /// The epoch of the record at the log start.
    pub(crate) start_epoch: Option<LeaderEpoch>,
    /// A copy of [`LogState::found_end`].
    pub(crate) found_end: Offset,
    /// The lowest log start offset of all replicas that may be elected.
    pub(crate) start_in_sync: Offset,
    pub(crate) last_stable: Offset,
    pub(crate) log_end: Offset,
    /// The epoch of the last record.
    pub(crate) last_epoch: LeaderEpoch,
    /// The current leader epoch and its start offset.
    pub(crate) led_from: (LeaderEpoch, Offset),
    /// The offset up to which the leader has appended records, and synced them if that is required.
    pub(crate) accepted: Offset,
    pub(crate) bytes: u64,
    end_position: SegmentPosition,
    pub(crate) segments: u32,
    removals: Removals,
    /// See [`Log::unfinished_copy`].
    unfinished_copy: Option<LeaderEpoch>,
    /// The number of producers whose state is kept.
    pub(crate) producers: usize,
    /// When the producer of the oldest open transaction last wrote.
    pub(crate) oldest_transaction: Option<Timestamp>,
    /// There are records that must be synced before they are acknowledged.
    pub(crate) must_sync: bool,
    /// The log can no longer be written.
    pub(crate) has_failed: bool,
}

/// The state of a partition's log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The log is being opened or created. Requests wait for it.
    #[default]
    Opening,
    /// The log is open.
    Open,
    /// The log failed to open. That is retried periodically.
    Refused,
    /// The partition was deleted, or the broker is stopping.
    Closed,
}

/// The partition's leadership and replica counts, from the metadata.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Role {
    pub(crate) leader: Option<NodeId>,
    pub(crate) is_leader: bool,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) in_sync: usize,
    pub(crate) replicas: usize,
    /// The upper bound for `min.insync.replicas`.
    pub(crate) in_sync_cap: usize,
    /// How many of the replicas a reassignment is adding.
    pub(crate) adding: usize,
    /// The leader epoch since which this node has led without interruption. Records appended before it may have been
    /// truncated.
    pub(crate) led_since: LeaderEpoch,
    /// When this node learned of the current leader epoch.
    pub(crate) elected_at: Instant,
    /// The local replica is in the ISR.
    pub(crate) is_in_sync: bool,
}

impl Role {
    /// Checks that this node is the leader and that the client's leader epoch is current.
    fn check(&self, known: LeaderEpoch) -> Result<(), ErrorCode> {
        self.check_epoch(known)?;
        if self.is_leader { Ok(()) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    fn check_epoch(&self, known: LeaderEpoch) -> Result<(), ErrorCode> {
        if known != LeaderEpoch::NONE && known < self.epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if self.epoch < known {
            return Err(ErrorCode::UnknownLeaderEpoch);
        }
        Ok(())
    }
}

impl PartitionStatus {
    /// Returns the start offset of the current leader epoch, if it is known yet.
    pub(crate) fn led_from(&self) -> Option<Offset> {
        let (epoch, offset) = self.led_from;
        (epoch == self.role.epoch).then_some(offset)
    }

    /// Returns whether this node leads as the only replica, and has not refreshed the status in this leader epoch.
    /// Until it does, the high watermark may come from an old checkpoint.
    fn awaits_refresh(&self) -> bool {
        self.role.is_leader && self.role.replicas == 1 && self.led_from().is_none()
    }

    /// Returns the offset that a follower must reach to join the ISR. Below it, the follower may have to start afresh.
    fn joins_from(&self) -> Option<Offset> {
        self.unfinished_copy.is_none().then_some(self.led_from()?.max(self.removals.end))
    }

    /// Returns the error code for a partition without an open log.
    fn absence(&self) -> ErrorCode {
        match self.phase {
            Phase::Refused => ErrorCode::KafkaStorageError,
            Phase::Opening | Phase::Open | Phase::Closed => ErrorCode::NotLeaderOrFollower,
        }
    }
}

/// Choosing the thread for work on a partition.
impl Partition {
    /// Runs a function inline if the log is not being opened and this thread may block on its disk.
    pub(crate) fn now<T>(&self, disks: &Disks, act: impl FnOnce(&Partition) -> T) -> Option<T> {
        if self.status().phase == Phase::Opening {
            return None;
        }
        disks.now(self.disk(), || act(self))
    }

    /// Runs a function on a thread that may block on the disk, after the log has been opened.
    pub fn soon<T: Send + 'static>(
        self: &Arc<Self>,
        disks: &Disks,
        act: impl FnOnce(&Partition) -> T + Send + 'static,
    ) -> MaybeReady<T> {
        let this = Arc::clone(self);
        if self.status().phase != Phase::Opening {
            return disks.soon(self.disk(), move || act(&this));
        }
        let disks = disks.clone();
        MaybeReady::Later(Box::pin(async move {
            this.opened().await;
            disks.run_cancellable(this.disk(), Work::Serve, move || act(&this)).await
        }))
    }

    /// Waits until opening the log has succeeded or failed.
    pub async fn opened(&self) {
        let is_decided = |status: &mut PartitionStatus, _| (status.phase != Phase::Opening).then_some(());
        self.status.until(Offset::NONE, is_decided).await;
    }
}

/// The partition's lifecycle.
impl Partition {
    /// Creates a partition whose log is not open yet.
    pub(crate) fn new(
        name: TopicPartition,
        directory: Arc<Directory>,
        settings: TopicSettings,
        counts: Arc<TrafficCounts>,
        followers: Followers,
        remote: Option<Arc<Remote>>,
    ) -> Partition {
        let status = PartitionStatus {
            role: followers.role(),
            last_epoch: LeaderEpoch::NONE,
            led_from: (LeaderEpoch::NONE, Offset::ZERO),
            ..PartitionStatus::default()
        };
        Partition {
            name,
            counted_in: ArcSwapOption::empty(),
            directory: ArcSwap::new(directory),
            settings: ArcSwap::from_pointee(settings),
            counts,
            load: LoadMeter::new(followers.duty(), followers.since()),
            remote,
            has_adding: followers.has_adding().into(),
            seat: Seat::default(),
            ledger: Mutex::default(),
            entries: Entries::default(),
            opening: Lock::new(ranks::RECOVERY, ()),
            log: Lock::new(ranks::LOG, None),
            status: Watched::new(ranks::PUBLISHED_STATE, status, Offset::ZERO),
            followers: Lock::new(ranks::FOLLOWERS, followers),
            appended: Watched::new(ranks::APPENDED, (), Offset::ZERO),
            queued_reads: Lock::new(ranks::PUBLISHED_STATE, QueuedReads::new()),
            is_syncing: AtomicBool::new(false),
            is_taking: AtomicBool::new(false),
            is_refresh_queued: AtomicBool::new(false),
            is_abandoning: AtomicBool::new(false),
            durable_start: AtomicI64::new(i64::MAX),
            is_storing_start: AtomicBool::new(false),
        }
    }

    /// Returns the partition's log directory.
    pub(crate) fn directory(&self) -> Guard<Arc<Directory>> {
        self.directory.load()
    }

    /// Returns the disk of its log directory.
    pub fn disk(&self) -> Disk {
        self.directory().disk
    }

    /// Returns its index in the topic.
    pub fn index(&self) -> PartitionIndex {
        self.name.partition
    }

    pub(crate) fn status(&self) -> PartitionStatus {
        self.status.read(|status| *status)
    }

    /// Returns the standing together with its mark, the high watermark.
    pub(crate) fn read_and_mark(&self) -> (PartitionStatus, Seen) {
        self.status.read_and_mark(|status, _| *status)
    }

    /// Updates the standing from the log, and returns the log end offset.
    pub(crate) fn refresh(&self) -> Offset {
        let _woken = self.log.with(|slot| slot.as_mut().map(|state| self.show(state).1));
        self.status().log_end
    }

    /// Queues a refresh on a disk thread, unless one is still waiting there.
    fn refresh_later(self: &Arc<Self>, disks: &Disks) {
        if !self.is_refresh_queued.swap(true, Ordering::AcqRel) {
            let this = Arc::clone(self);
            disks.queue(self.disk(), Work::Serve, move || {
                // Cleared first, because a change during the refresh needs another one.
                this.is_refresh_queued.store(false, Ordering::Release);
                this.refresh();
            });
        }
    }

    /// Changes the phase and wakes all waiters.
    pub(crate) fn enter(&self, phase: Phase) {
        let ((), woken) = self.status.update_and_wake(|status| status.phase = phase);
        self.schedule(Chore::InSync);
        drop(woken.and(self.wake_followers()));
    }

    /// Applies the partition's state from the image.
    pub(crate) fn describe(self: &Arc<Self>, disks: &Disks, described: &ottla_metadata::image::Partition) {
        let now = disks.runtime().now().instant;
        self.take_role(disks, |followers| followers.describe(described, now));
    }

    /// Applies a change of the leader or the ISR.
    pub(super) fn take_role(self: &Arc<Self>, disks: &Disks, change: impl FnOnce(&mut Followers)) {
        // The role is updated under the followers' lock, so that concurrent changes apply to both in the same order.
        let (role, woken) = self.followers.with(|followers| {
            change(followers);
            self.has_adding.store(followers.has_adding(), Ordering::Release);
            let role = followers.role();
            (role, self.status.update_and_wake(|status| status.role = role).1)
        });
        drop(woken.and(self.wake_followers()));
        self.schedule(Chore::Load);
        if role.is_leader {
            self.schedule(Chore::InSync);
            // A smaller ISR may raise the high watermark.
            self.refresh_later(disks);
        }
    }

    /// Applies the topic's configuration.
    pub(crate) fn set_settings(self: &Arc<Self>, disks: &Disks, settings: TopicSettings) {
        let this = Arc::clone(self);
        let before = self.settings.load_full();
        let is_released = before.is_held && !settings.is_held;
        let released_at = if is_released { Some(disks.runtime().now().instant) } else { before.released_at };
        self.replace_settings(TopicSettings { released_at, ..settings });
        if is_released {
            drop(self.status.update_and_wake(|_| ()).1);
        }
        self.schedule_all();
        disks.queue(self.disk(), Work::Serve, move || {
            this.with_log(|log| this.apply_settings(log));
        });
    }

    /// Gives the locked log the latest settings. Retention and compaction do so first, because the threads that serve
    /// requests may hang before a queued change.
    pub(crate) fn apply_settings(&self, log: &mut Log) {
        log.set_settings(Arc::clone(&self.settings.load().log));
    }

    /// Runs a function on the log, regardless of leadership.
    pub fn with_log<T>(&self, act: impl FnOnce(&mut Log) -> T) -> Option<T> {
        self.log.with(|slot| {
            let log = &mut slot.as_mut()?.log;
            let result = act(log);
            self.schedule_repair(log);
            Some(result)
        })
    }

    /// Runs a function on the log for a client, after checking leadership and the client's leader epoch.
    fn serve<T, E: From<ErrorCode>>(
        &self,
        known: LeaderEpoch,
        act: impl FnOnce(&mut LogState, Role) -> Result<T, E>,
    ) -> Result<T, E> {
        self.log.with(|slot| {
            let (status, _) = self.status_to_serve(slot.as_mut());
            status.role.check(known)?;
            let state = slot.as_mut().ok_or_else(|| status.absence())?;
            act(state, status.role)
        })
    }
}

#[cfg(test)]
mod tests;
