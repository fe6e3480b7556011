//! Shares the processors among callers, and keeps clients from delaying heartbeats, the quorum and replication.
//!
//! The runtime's queues are first come, first served, so thousands of ready clients would hold every other task up for seconds.
//! Clients' tasks therefore get only a few milliseconds for each pass of a *dispatcher* through those queues. Beyond that they
//! wait in a [`queue`], and callers get equal time. A task holds nothing while it runs, so it may block on a disk.

mod queue;

use std::cell::Cell;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tokio::sync::Notify;

use self::queue::{Queue, Ticket};
use crate::memory::Caller;
use crate::threads::step_back;

/// The clients' time on each processor between two passes. No poll counts for more, since it may have waited for a disk or a CPU quota.
const SLICE: Duration = Duration::from_millis(8);
/// A caller's connections whose last poll was shorter, such as those for group heartbeats, have their own queue.
const LIGHT_NANOS_MAX: u64 = 100_000;
/// The turn of a task that had to queue. A replicated write passes through the runtime's queues about ten times, behind a few of these.
const CROWDED_TURN: Duration = Duration::from_millis(1);
/// The resolution of tokio's timers.
const TICK: Duration = Duration::from_millis(1);

thread_local! {
    /// The caller of the running task, and the end of its turn.
    static TURN: Cell<Option<(Caller, Instant)>> = const { Cell::new(None) };
    /// The time that the running task waited in the queue.
    static QUEUED: Cell<Duration> = const { Cell::new(Duration::ZERO) };
}

#[derive(Debug)]
pub(crate) struct Scheduler {
    /// The clients' time since the last pass.
    spent_nanos: AtomicU64,
    spent_nanos_max: u64,
    /// True while tasks wait. New ones then queue too.
    is_crowded: AtomicBool,
    queue: Mutex<Queue>,
    pass_is_due: Notify,
}

/// Returns whether a client's task has run for so long that it should [step back](step_back).
pub(crate) fn has_had_its_turn(now: Instant) -> bool {
    TURN.get().is_some_and(|(_, end)| end < now)
}

/// Returns the caller of the client's task that this thread is running.
pub(crate) fn current_caller() -> Option<Caller> {
    TURN.get().map(|(caller, _)| caller)
}

/// Returns how long the running task waited for its turn.
pub(crate) fn queue_time() -> Duration {
    QUEUED.get()
}

impl Scheduler {
    pub(crate) fn new(processors: usize) -> Arc<Scheduler> {
        Arc::new(Scheduler {
            spent_nanos: AtomicU64::new(0),
            spent_nanos_max: SLICE.as_nanos() as u64 * processors as u64,
            is_crowded: AtomicBool::new(false),
            queue: Mutex::default(),
            pass_is_due: Notify::new(),
        })
    }

    pub(crate) fn is_crowded(&self) -> bool {
        self.is_crowded.load(Ordering::Relaxed)
    }

    /// Returns the number of tasks that wait for their turn.
    pub(crate) fn waiting(&self) -> usize {
        self.queue.lock().len()
    }

    /// Runs the work of a connection. Another node's has no caller, and never waits.
    pub(crate) fn run<T>(
        &self,
        caller: impl Fn() -> Option<Caller>,
        mut work: Pin<&mut impl Future<Output = T>>,
    ) -> impl Future<Output = T> {
        let mut ticket = None;
        let mut queued_at = None;
        let mut last_nanos = 0;
        poll_fn(move |task| {
            let Some(caller) = caller() else { return work.as_mut().poll(task) };
            let is_spent = self.spent_nanos_max < self.spent_nanos.load(Ordering::Relaxed);
            if let Some(own) = ticket {
                if self.queue.lock().contains(own) {
                    return Poll::Pending;
                }
            } else if is_spent || self.is_crowded() {
                queued_at = Some(Instant::now());
                ticket = Some(self.enqueue(caller, last_nanos, task.waker()));
                self.pass_is_due.notify_one();
                return Poll::Pending;
            }
            let start = Instant::now();
            TURN.set(Some((caller, start + ticket.map_or(SLICE / 2, |_| CROWDED_TURN))));
            QUEUED.set(queued_at.take().map_or(Duration::ZERO, |queued_at| start - queued_at));
            let polled = work.as_mut().poll(task);
            QUEUED.set(Duration::ZERO);
            TURN.set(None);
            last_nanos = start.elapsed().min(SLICE).as_nanos() as u64;
            if let Some(ticket) = ticket.take() {
                self.queue.lock().charge(ticket.0, last_nanos);
            }
            let before = self.spent_nanos.fetch_add(last_nanos, Ordering::Relaxed);
            // Unless the queues are long, the pass is then over before the time is up.
            if (before..before + last_nanos).contains(&(self.spent_nanos_max / 2)) {
                self.pass_is_due.notify_one();
            }
            polled
        })
    }

    fn enqueue(&self, caller: Caller, nanos: u64, waker: &Waker) -> Ticket {
        let mut queue = self.queue.lock();
        self.is_crowded.store(true, Ordering::Relaxed);
        queue.push((caller, nanos <= LIGHT_NANOS_MAX), waker.clone())
    }

    /// Runs a dispatcher until it is dropped. Start one for each worker, because a worker that hangs on a disk can keep one from running.
    pub(crate) async fn dispatch(self: Arc<Self>) {
        loop {
            if !self.is_crowded() {
                self.pass_is_due.notified().await;
            }
            // Busy workers rarely poll the sockets and timers. This completes once they have done so within the last tick.
            tokio::time::sleep_until(tokio::time::Instant::now() - TICK).await;
            step_back().await;
            self.spent_nanos.store(0, Ordering::Relaxed);
            if let Some(task) = self.dequeue() {
                task.wake();
            }
        }
    }

    fn dequeue(&self) -> Option<Waker> {
        let mut queue = self.queue.lock();
        let waker = queue.pop()?;
        self.is_crowded.store(!queue.is_empty(), Ordering::Relaxed);
        Some(waker)
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use ottla_vocabulary::Principal;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::UnixStream;
    use tokio::task::JoinSet;

    use super::*;

    #[tokio::test]
    async fn nodes_and_other_callers_overtake_a_crowd_which_is_served_in_the_end() {
        let scheduler = Scheduler::new(1);
        tokio::spawn(Arc::clone(&scheduler).dispatch());
        let served = Arc::new(AtomicU64::new(0));
        let caller = |user| Some(Caller::of(&Principal::new("User", user)));
        let mut crowd = JoinSet::new();
        for _ in 0..300 {
            let scheduler = Arc::clone(&scheduler);
            let served = Arc::clone(&served);
            let work = async move {
                std::thread::sleep(SLICE / 2);
                served.fetch_add(1, Ordering::Relaxed);
            };
            crowd.spawn(async move { scheduler.run(|| caller("heavy"), pin!(work)).await });
        }
        for other in [None, caller("modest")] {
            let scheduler = Arc::clone(&scheduler);
            let served = Arc::clone(&served);
            let before = served.load(Ordering::Relaxed);
            let (mut near, mut far) = UnixStream::pair().unwrap();
            near.write_u8(1).await.unwrap();
            let work = async move { far.read_u8().await.map(|_| served.load(Ordering::Relaxed) - before) };
            let ahead = tokio::spawn(async move { scheduler.run(|| other, pin!(work)).await }).await.unwrap().unwrap();
            assert!(ahead < 40, "{ahead} tasks ran before {other:?}");
        }
        crowd.join_all().await;
        assert!(!scheduler.is_crowded());
    }
}
