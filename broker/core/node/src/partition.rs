//! One partition that lies here: its log, which may be as slow as its disk, and its standing, which never is.
//!
//! Whatever touches the log holds its lock and may wait for the disk, so it runs only where that harms nobody
//! ([`Partition::now`], [`Partition::soon`]). The standing (who leads, up to where the log is committed) has a lock of its
//! own that is never held during work on a disk; requests that wait for the partition wait there. What needs no log
//! (checking and unpacking a batch) is done before the lock is taken. Every way in compares the leader epoch that the
//! client knows with the partition's.

mod compact;
mod followers;
mod read;
mod relocate;
mod replicate;
mod sync;
mod transactions;
mod write;

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arc_swap::{ArcSwap, Guard};
use ottla_commit_log::{Files, Log};
use ottla_vocabulary::{Instant, LeaderEpoch, NodeId, Offset, PartitionIndex, Timestamp, TopicPartition};
use ottla_waiting::{Disk, Disks, Lock, Seen, Soon, Watched, Woken, Work};
use ottla_wire::ErrorCode;

pub use self::followers::Follower;
pub(crate) use self::followers::Followers;
pub(crate) use self::read::{Fetched, Watch};
pub use self::read::{Isolation, ListedOffset, OffsetSpec, PartitionRequest, Place, Read, Scope, TopicKey};
pub(crate) use self::relocate::{Lacking, NotRelocated, end_of, follow};
pub(crate) use self::replicate::{Copied, Wanted};
pub(crate) use self::transactions::FirstBatch;
use self::transactions::Guards;
pub use self::transactions::{Admission, Guard as TransactionGuard, Marker};
pub(crate) use self::write::Appended;
pub use self::write::{Acks, NotWritten, Written};
use crate::counts::TrafficCounts;
use crate::directory::Directory;
use crate::ranks;
use crate::settings::TopicSettings;

/// A partition of which this node keeps a replica.
#[derive(Debug)]
pub struct Partition<F: Files> {
    pub(crate) name: TopicPartition,
    /// The log directory in which it lies. Changes while the log is locked.
    directory: ArcSwap<Directory<F>>,
    pub(crate) settings: ArcSwap<TopicSettings>,
    pub(crate) counts: Arc<TrafficCounts>,
    /// Absent before it is opened, and after the partition was deleted or closed. Held during work on the disk.
    log: Lock<Option<Kept<F>>>,
    /// Its mark is the high watermark. Never held during work on the disk.
    standing: Watched<Standing>,
    followers: Lock<Followers>,
    /// Turns when the log has become longer: followers wait for that.
    appended: Watched<()>,
    /// A thread of the disk syncs the log, or is about to.
    is_syncing: AtomicBool,
    /// A thread of the disk takes in what was copied, or is about to.
    is_taking: AtomicBool,
}

/// A log, and what of it is to be synced.
#[derive(Debug)]
struct Kept<F: Files> {
    log: Log<F>,
    /// What lies before was taken by a process before this one, so readers see it even if the disk refuses to sync it now.
    found_end: Offset,
    /// Since when there are records that are not synced.
    unsynced_since: Option<Instant>,
    rolled: bool,
    guards: Guards,
}

/// What is known of a partition without its log.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Standing {
    pub(crate) role: Role,
    pub(crate) phase: Phase,
    pub(crate) log_start: Offset,
    /// Of the logs of all replicas in sync, where the one begins that goes back furthest.
    pub(crate) start_in_sync: Offset,
    pub(crate) last_stable: Offset,
    pub(crate) log_end: Offset,
    /// The epoch of the last record.
    pub(crate) last_epoch: LeaderEpoch,
    /// Where the log ended when this epoch began.
    pub(crate) led_from: (LeaderEpoch, Offset),
    /// Up to where this node has what it leads: appended, and synced where that must be.
    pub(crate) accepted: Offset,
    pub(crate) bytes: u64,
    /// The number of producers whose state is kept.
    pub(crate) producers: usize,
    /// When the producer of the oldest open transaction last wrote.
    pub(crate) oldest_transaction: Option<Timestamp>,
    /// Records must be synced before anybody is told that they are here.
    pub(crate) must_sync: bool,
    /// The log can no longer be written.
    pub(crate) has_failed: bool,
}

/// Whether a partition has its log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// It is being opened or created; requests wait for that.
    Opening,
    /// It serves.
    Open,
    /// The disk refused to open it; that is tried again now and then.
    Refused,
    /// It was deleted, or the broker stops.
    Closed,
}

/// What the image says of the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Role {
    pub(crate) leader: Option<NodeId>,
    pub(crate) is_leader: bool,
    pub(crate) epoch: LeaderEpoch,
    pub(crate) in_sync: usize,
    pub(crate) replicas: usize,
    /// The first epoch of those in which this node leads without a break: what it was told to wait for in an earlier one is
    /// perhaps no longer in the log.
    pub(crate) led_since: LeaderEpoch,
}

impl Role {
    /// Whether a client that knows this epoch may be served here.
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

impl Standing {
    /// Where the log ended when the current epoch began, if that was found out already.
    fn led_from(&self) -> Option<Offset> {
        let (epoch, offset) = self.led_from;
        (epoch == self.role.epoch).then_some(offset)
    }

    /// Why there is no log to work with.
    fn absence(&self) -> ErrorCode {
        match self.phase {
            Phase::Refused => ErrorCode::KafkaStorageError,
            Phase::Opening | Phase::Open | Phase::Closed => ErrorCode::NotLeaderOrFollower,
        }
    }
}

/// Where work on a partition is done.
impl<F: Files> Partition<F> {
    /// Does something with the partition here, if this thread may wait for its disk and its log is open.
    pub(crate) fn now<T>(&self, disks: &Disks, act: impl FnOnce(&Partition<F>) -> T) -> Option<T> {
        if self.standing().phase == Phase::Opening {
            return None;
        }
        disks.now(self.disk(), || act(self))
    }

    /// Does something with the partition where that may wait for its disk, once its log is open.
    pub(crate) fn soon<T: Send + 'static>(
        self: &Arc<Self>,
        disks: &Disks,
        act: impl FnOnce(&Partition<F>) -> T + Send + 'static,
    ) -> Soon<T> {
        let this = Arc::clone(self);
        if self.standing().phase != Phase::Opening {
            return disks.soon(self.disk(), move || act(&this));
        }
        let disks = disks.clone();
        Soon::Later(Box::pin(async move {
            this.opened().await;
            disks.if_wanted(this.disk(), Work::Serve, move || act(&this)).await
        }))
    }

    /// Waits until the log is open, or will not be.
    pub(crate) async fn opened(&self) {
        let is_decided = |standing: &mut Standing, _| (standing.phase != Phase::Opening).then_some(());
        self.standing.until(Offset::NONE, is_decided).await;
    }
}

/// The partition's life.
impl<F: Files> Partition<F> {
    /// A partition whose log is still to be opened.
    pub(crate) fn new(
        name: TopicPartition,
        directory: Arc<Directory<F>>,
        settings: TopicSettings,
        counts: Arc<TrafficCounts>,
        followers: Followers,
    ) -> Partition<F> {
        let role = followers.role();
        let standing = Standing {
            role,
            phase: Phase::Opening,
            log_start: Offset::ZERO,
            start_in_sync: Offset::ZERO,
            last_stable: Offset::ZERO,
            log_end: Offset::ZERO,
            last_epoch: LeaderEpoch::NONE,
            led_from: (LeaderEpoch::NONE, Offset::ZERO),
            accepted: Offset::ZERO,
            bytes: 0,
            producers: 0,
            oldest_transaction: None,
            must_sync: false,
            has_failed: false,
        };
        Partition {
            name,
            directory: ArcSwap::new(directory),
            settings: ArcSwap::from_pointee(settings),
            counts,
            log: Lock::new(ranks::LOG, None),
            standing: Watched::new(ranks::STANDING, standing, Offset::ZERO),
            followers: Lock::new(ranks::FOLLOWERS, followers),
            appended: Watched::new(ranks::APPENDED, (), Offset::ZERO),
            is_syncing: AtomicBool::new(false),
            is_taking: AtomicBool::new(false),
        }
    }

    /// The log directory in which it lies.
    pub(crate) fn directory(&self) -> Guard<Arc<Directory<F>>> {
        self.directory.load()
    }

    pub(crate) fn disk(&self) -> Disk {
        self.directory().disk
    }

    pub(crate) fn index(&self) -> PartitionIndex {
        self.name.partition
    }

    pub(crate) fn standing(&self) -> Standing {
        self.standing.look(|standing| *standing)
    }

    /// Returns the standing together with its mark, the high watermark.
    pub(crate) fn look_closely(&self) -> (Standing, Seen) {
        self.standing.look_closely(|standing, _| *standing)
    }

    /// The partition has its log. What was found in it after an unclean stop is synced first, where records must be
    /// synced before they are read.
    pub(crate) fn open(&self, mut log: Log<F>) {
        let found_end = log.log_end();
        let mut is_due = self.log.with(|slot| {
            // The settings may have changed while the log was recovered.
            log.set_settings(Arc::clone(&self.settings.load().log));
            let kept = slot.insert(Kept {
                log,
                found_end: Offset::ZERO,
                unsynced_since: None,
                rolled: false,
                guards: Guards::default(),
            });
            self.show(kept).0
        });
        while is_due {
            is_due = self.sync();
        }
        self.log.with(|slot| {
            if let Some(kept) = slot {
                kept.found_end = found_end;
            }
        });
        self.refresh();
        self.enter(Phase::Open);
    }

    /// Tells the standing what the log has become; answers where it ends.
    pub(crate) fn refresh(&self) -> Offset {
        let _woken = self.log.with(|slot| slot.as_mut().map(|kept| self.show(kept).1));
        self.standing().log_end
    }

    /// Enters another phase, which concerns everybody who waits.
    pub(crate) fn enter(&self, phase: Phase) {
        let ((), woken) = self.standing.turn(|standing| standing.phase = phase);
        drop(woken.and(self.appended.turn(|()| ()).1));
    }

    /// Takes the log away: the partition is deleted, or the broker stops.
    pub(crate) fn close(&self) -> Option<Log<F>> {
        self.enter(Phase::Closed);
        self.log.with(Option::take).map(|kept| kept.log)
    }

    /// Follows the image.
    pub(crate) fn describe(self: &Arc<Self>, disks: &Disks, described: &ottla_metadata::image::Partition) {
        let now = disks.runtime().now().instant;
        self.take_role(disks, |followers| followers.describe(described, now));
    }

    /// Leads or follows from now on, or counts on others than before.
    pub(super) fn take_role(self: &Arc<Self>, disks: &Disks, change: impl FnOnce(&mut Followers)) {
        // The last change of the followers is the last of the role, too.
        let (role, woken) = self.followers.with(|followers| {
            change(followers);
            let role = followers.role();
            (role, self.standing.turn(|standing| standing.role = role).1)
        });
        drop(woken.and(self.appended.turn(|()| ()).1));
        if role.is_leader {
            let this = Arc::clone(self);
            // With fewer replicas in sync more may be committed already.
            disks.queue(self.disk(), Work::Serve, move || {
                this.refresh();
            });
        }
    }

    /// Follows the topic's configuration.
    pub(crate) fn set_settings(self: &Arc<Self>, disks: &Disks, settings: TopicSettings) {
        let this = Arc::clone(self);
        self.settings.store(Arc::new(settings));
        disks.queue(self.disk(), Work::Serve, move || {
            // Read under the lock, because two changes may get here in either order.
            this.with_log(|log| log.set_settings(Arc::clone(&this.settings.load().log)));
        });
    }

    /// Returns whether a replica is in sync.
    pub(crate) fn has_in_sync(&self, node: NodeId) -> bool {
        self.followers.with(|followers| followers.has_in_sync(node))
    }

    /// Does something with the log as it is, whoever leads the partition.
    pub(crate) fn with_log<T>(&self, act: impl FnOnce(&mut Log<F>) -> T) -> Option<T> {
        self.log.with(|slot| slot.as_mut().map(|kept| act(&mut kept.log)))
    }

    /// Does something with the log for a client that knows this epoch.
    fn serve<T, E: From<ErrorCode>>(
        &self,
        known: LeaderEpoch,
        act: impl FnOnce(&mut Kept<F>, Role) -> Result<T, E>,
    ) -> Result<T, E> {
        self.log.with(|slot| {
            let standing = self.standing();
            standing.role.check(known)?;
            let kept = slot.as_mut().ok_or_else(|| standing.absence())?;
            act(kept, standing.role)
        })
    }

    /// Lets be read what may be, and tells the standing. Answers whether a sync must come first for the rest.
    ///
    /// A log that failed may end with records that were refused. What must be synced before it is acknowledged is not shown before either: what was read stays.
    fn show(&self, kept: &mut Kept<F>) -> (bool, Woken) {
        let log = &mut kept.log;
        let is_due = self.is_sync_due(log);
        let before = self.standing();
        let mut accepted = log.log_end();
        if before.role.is_leader {
            let accepted_end = match log.failure() {
                Some(_) => kept.found_end,
                None if is_due => log.recovery_point(),
                None => log.log_end(),
            };
            accepted = accepted_end.max(kept.found_end);
            let in_sync_min = self.settings.load().in_sync_min;
            if let Some(committed) = self.followers.with(|followers| followers.committed(accepted, in_sync_min)) {
                log.advance_high_watermark(committed);
            }
        }
        let start_in_sync = self.followers.with(|followers| followers.start_in_sync(log.log_start()));
        let mut replicas = 0;
        let take = |standing: &mut Standing| {
            replicas = standing.role.replicas;
            standing.log_start = log.log_start();
            standing.start_in_sync = start_in_sync;
            standing.last_stable = log.last_stable_offset();
            standing.log_end = log.log_end();
            let latest = log.epochs().latest();
            standing.last_epoch = latest.map_or(LeaderEpoch::NONE, |latest| latest.epoch);
            let begun = latest.filter(|latest| latest.epoch == before.role.epoch);
            standing.led_from = (before.role.epoch, begun.map_or(log.log_end(), |latest| latest.start));
            standing.accepted = accepted;
            standing.bytes = log.bytes();
            standing.producers = log.producers().producers().len();
            standing.oldest_transaction = log.producers().oldest_open().map(|entry| entry.last_timestamp);
            standing.must_sync = is_due;
            standing.has_failed = log.failure().is_some();
        };
        let fails = log.failure().is_some() && !before.has_failed;
        let woken = match fails || before.start_in_sync != start_in_sync {
            true => self.standing.turn(take).1,
            false => self.standing.rise(log.high_watermark(), take),
        };
        // After the standing, at which whoever is woken looks: followers, and who waits for what was to be synced.
        let grows = (before.log_end, before.accepted) != (log.log_end(), accepted);
        // A reassignment may have added the first follower since `before`.
        let may_wait = 1 < replicas || before.accepted < before.log_end;
        if fails || (grows && may_wait) {
            return (is_due, woken.and(self.appended.turn(|()| ()).1));
        }
        (is_due, woken)
    }
}
