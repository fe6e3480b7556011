//! One partition as one share group sees it, for one uninterrupted leadership.

use std::sync::Arc;

use ottla_config::broker::delivery::DeliveryRules;
use ottla_delivery::sessions::Place;
use ottla_delivery::{Revision, Window};
use ottla_replicas::partition::{Isolation, Partition, Readable};
use ottla_vocabulary::{Instant, LeaderEpoch, Offset};
use ottla_waiting::{Inbox, Lease, Watched, ranks};
use ottla_wire::ErrorCode;

use crate::meters::QueueMeters;

pub(crate) struct Queue {
    pub(crate) group: Arc<str>,
    pub(crate) place: Place,
    pub(crate) partition: Arc<Partition>,
    /// The leader epoch with which the share coordinator fences earlier leaders.
    pub(crate) epoch: LeaderEpoch,
    pub(crate) led_since: LeaderEpoch,
    /// Wakes fetches.
    pub(crate) state: Watched<State>,
    /// Why the queue was closed. Its mark is the saved revision.
    pub(crate) saved: Watched<Option<ErrorCode>>,
    /// Wakes the queue's task.
    pub(crate) work: Inbox,
    pub(crate) meters: Option<Arc<QueueMeters>>,
}

pub(crate) struct State {
    pub(crate) window: Window,
    /// The memory of the queue, which is charged to the user that opened it.
    pub(crate) lease: Lease,
    /// Whether the window has the saved state. Nothing is delivered before.
    pub(crate) is_loaded: bool,
    pub(crate) used_at: Instant,
    /// Whether a task is writing dead letters.
    pub(crate) is_archiving: bool,
}

impl Queue {
    pub(crate) fn new(
        group: Arc<str>,
        place: Place,
        partition: Arc<Partition>,
        lease: Lease,
        meters: Option<Arc<QueueMeters>>,
        now: Instant,
    ) -> Result<Queue, ErrorCode> {
        let Readable { epoch, led_since, .. } = partition.readable(Isolation::ReadUncommitted)?;
        let state = State {
            window: Window::starting_at(Offset::ZERO),
            lease,
            is_loaded: false,
            used_at: now,
            is_archiving: false,
        };
        let state = Watched::new(ranks::PUBLISHED_STATE, state, Offset::ZERO);
        let saved = Watched::new(ranks::PUBLISHED_STATE, None, Offset::ZERO);
        Ok(Queue { group, place, partition, epoch, led_since, state, saved, work: Inbox::default(), meters })
    }

    /// Returns the readable offsets of the log, or why this queue can no longer be used.
    pub(crate) fn readable(&self, isolation: Isolation) -> Result<Readable, ErrorCode> {
        if let Some(code) = self.saved.read(|closed| *closed) {
            return Err(code);
        }
        let readable = self.partition.readable(isolation)?;
        // Another leader may have delivered records meanwhile.
        if readable.led_since == self.led_since { Ok(readable) } else { Err(ErrorCode::NotLeaderOrFollower) }
    }

    /// Returns the current leader epoch. It rises above `epoch` when a reassignment keeps the leader.
    pub(crate) fn log_epoch(&self) -> Result<LeaderEpoch, ErrorCode> {
        Ok(self.readable(Isolation::ReadUncommitted)?.epoch)
    }

    /// Estimates the memory of an empty queue and its task.
    pub(crate) fn empty_bytes(group: &str) -> usize {
        3600 + 4 * group.len()
    }

    pub(crate) fn bytes(&self) -> usize {
        Queue::empty_bytes(&self.group)
    }

    pub(crate) fn check(&self) -> Result<(), ErrorCode> {
        self.readable(Isolation::ReadUncommitted).map(drop)
    }

    /// Changes the window. Wakes the task if it has something new to do, and the fetches if records became available.
    pub(crate) fn change<T>(&self, rules: &DeliveryRules, act: impl FnOnce(&mut Window) -> T) -> T {
        let duties = |window: &Window| (window.revision(), window.next_expiry());
        let available = |window: &Window| window.wanted(1, rules).map_or(i64::MAX, |wanted| wanted.start);
        let (done, has_work, has_records) = self.state.update(|State { window, lease, .. }| {
            let before = (duties(window), available(window));
            let done = act(window);
            lease.resize(self.bytes() + window.bytes());
            (done, duties(window) != before.0, available(window) < before.1)
        });
        if has_work {
            self.work.put(0);
        }
        if has_records {
            self.wake_fetches();
        }
        done
    }

    pub(crate) fn wake_fetches(&self) {
        drop(self.state.update_and_wake(|_| ()));
    }

    /// Waits until a revision is durable.
    pub(crate) async fn has_saved(&self, Revision(revision): Revision) -> Result<(), ErrorCode> {
        let outcome = |closed: &mut Option<ErrorCode>, saved: Offset| {
            if revision <= saved.0 { Some(Ok(())) } else { closed.map(Err) }
        };
        self.saved.until(Offset(revision - 1), outcome).await
    }

    /// Fails all requests that use this queue. The next fetch loads a new one.
    pub(crate) fn close(&self, code: ErrorCode) {
        drop(self.saved.update_and_wake(|closed| *closed = closed.or(Some(code))));
        self.wake_fetches();
        self.work.put(0);
    }
}
