//! What a core needs from the program that runs it: time, tasks, and threads that may wait for disks.
//!
//! Almost all work on a disk only touches memory (a write goes to the page cache) and is done where it is asked for. But
//! any of it may take seconds when a disk is slow, so a thread that serves connections asks first whether it may wait.
//! The runtime lets only some of these threads wait at a time, and everything else goes to threads of the disk. So a disk
//! that hangs stops its own requests and nobody else's.

use std::fmt;
use std::future::{Future, pending, poll_fn};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;

use futures_channel::oneshot;
use ottla_vocabulary::{Duration, Instant, Now};

use crate::account::Account;
use crate::wanted::Wanted;

/// A future that some task runs.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Work for a thread of a disk.
pub type Job = Box<dyn FnOnce() + Send>;

/// A disk, or what behaves like one: it can be slow without the others being slow.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Disk(pub u16);

/// The kinds of work on a disk. Each has threads of its own, so none waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Work {
    /// What a request waits for. Several at a time.
    Serve,
    /// Opening, creating and renaming folders: one after the other, in the order in which it was asked for.
    Arrange,
    /// Making written data survive a loss of power.
    Sync,
    /// Removing old files, checkpoints, and everything else that nobody waits for. One after the other.
    Upkeep,
    /// The steps of compaction. Several at a time, of different logs.
    Compact,
    /// Long computations that a client asks for. They need no disk, and count as work on that of the metadata log. One after the
    /// other, so that they take at most one processor.
    Compute,
}

impl Work {
    /// All kinds.
    pub const ALL: [Work; 6] = [Work::Serve, Work::Arrange, Work::Sync, Work::Upkeep, Work::Compact, Work::Compute];
}

/// The program that runs a core.
pub trait Runtime: fmt::Debug + Send + Sync + 'static {
    /// Both clocks.
    fn now(&self) -> Now;

    /// Completes at this point of the monotonic clock.
    fn sleep_until(&self, at: Instant) -> BoxFuture<()>;

    /// Runs a task beside the requests, until it completes or the program ends.
    fn spawn(&self, task: BoxFuture<()>);

    /// Whether this thread may wait for the disk now. If so, [`Runtime::waited`] must follow.
    fn may_wait(&self, disk: Disk) -> bool;

    /// The thread waits no longer.
    fn waited(&self, disk: Disk);

    /// Runs a job on a thread that may wait for the disk. A job that is never run is dropped.
    fn queue(&self, disk: Disk, work: Work, job: Job);
}

/// Does work on disks, each piece where it may wait.
#[derive(Clone, Debug)]
pub struct Disks {
    runtime: Arc<dyn Runtime>,
    served: Arc<[AtomicU64; COUNTERS]>,
}

/// Disks whose numbers are so far apart share a counter.
const COUNTERS: usize = 64;

/// A result that is there, or comes later.
pub enum Soon<T> {
    /// It is there.
    Now(T),
    /// It comes later.
    Later(BoxFuture<T>),
}

impl<T: Send + 'static> Soon<T> {
    /// Waits for the result.
    pub async fn get(self) -> T {
        match self {
            Soon::Now(result) => result,
            Soon::Later(later) => later.await,
        }
    }
}

/// Keeps the promise that [`Runtime::waited`] is called, also when the work panics.
struct Waiting<'r> {
    runtime: &'r dyn Runtime,
    disk: Disk,
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.runtime.waited(self.disk);
    }
}

impl Disks {
    /// Disks whose threads belong to this runtime.
    pub fn new(runtime: Arc<dyn Runtime>) -> Disks {
        Disks { runtime, served: Arc::new([const { AtomicU64::new(0) }; COUNTERS]) }
    }

    /// The runtime.
    pub fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.runtime
    }

    /// Completes after this time.
    pub fn sleep(&self, time: Duration) -> BoxFuture<()> {
        self.runtime.sleep_until(self.runtime.now().instant + time)
    }

    /// Does something here and now, if this thread may wait for the disk.
    pub fn now<T>(&self, disk: Disk, act: impl FnOnce() -> T) -> Option<T> {
        self.enter(disk).map(|_waiting| act())
    }

    /// Lets this thread wait for the disk until the result is dropped, if it may.
    fn enter(&self, disk: Disk) -> Option<Waiting<'_>> {
        self.runtime.may_wait(disk).then(|| Waiting { runtime: self.runtime.as_ref(), disk })
    }

    /// Does something on a thread of the disk. The work is done even if nobody waits for its result any more.
    pub fn later<T: Send + 'static>(
        &self,
        disk: Disk,
        work: Work,
        act: impl FnOnce() -> T + Send + 'static,
    ) -> BoxFuture<T> {
        let (done, result) = oneshot::channel();
        let job = move || {
            let _nobody_waits = done.send(act());
        };
        self.queue(disk, work, job);
        Box::pin(async {
            match result.await {
                Ok(result) => result,
                Err(oneshot::Canceled) => pending().await, // the program ends, and with it whoever waits
            }
        })
    }

    /// Does something on a thread of the disk, unless nobody waits for its result any more when its turn comes.
    pub fn if_wanted<T: Send + 'static>(
        &self,
        disk: Disk,
        work: Work,
        act: impl FnOnce() -> T + Send + 'static,
    ) -> BoxFuture<T> {
        let (wanted, claim) = Wanted::new(act);
        let done = self.later(disk, work, move || claim.take().map(|act| act()));
        Box::pin(async move {
            let done = done.await;
            drop(wanted);
            match done {
                Some(done) => done,
                None => pending().await, // nobody is here to see it
            }
        })
    }

    /// Does something here if this thread may wait for the disk, and otherwise on a thread of the disk, if it is still
    /// wanted then.
    pub fn soon<T: Send + 'static>(&self, disk: Disk, act: impl FnOnce() -> T + Send + 'static) -> Soon<T> {
        let Some(_waiting) = self.enter(disk) else { return Soon::Later(self.if_wanted(disk, Work::Serve, act)) };
        Soon::Now(act())
    }

    /// Does something on a thread of the disk, and waits for nothing.
    pub fn queue(&self, disk: Disk, work: Work, act: impl FnOnce() + Send + 'static) {
        let served = (work == Work::Serve).then(|| Arc::clone(&self.served));
        // A sync serves all who wrote before it, whoever happened to ask first.
        let payer =
            Account::current().filter(|_| work != Work::Sync).map(|account| (account, Arc::clone(&self.runtime)));
        let job = move || {
            let payer = payer.map(|(account, runtime)| (account, runtime.now().instant));
            act();
            if let Some((account, start)) = payer {
                account.charge(start);
            }
            if let Some(served) = served {
                served[usize::from(disk.0) % COUNTERS].fetch_add(1, Ordering::Relaxed);
            }
        };
        self.runtime.queue(disk, work, Box::new(job));
    }

    /// How many jobs of [`Work::Serve`] the threads of a disk have finished. One that finishes some is slow, and does not hang.
    pub fn served(&self, disk: Disk) -> u64 {
        self.served[usize::from(disk.0) % COUNTERS].load(Ordering::Relaxed)
    }
}

/// Waits for `work` until `deadline` completes, and then returns `None`.
pub async fn before<T>(deadline: impl Future<Output = ()>, work: impl Future<Output = T>) -> Option<T> {
    let (mut deadline, mut work) = (pin!(deadline), pin!(work));
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(done) => Poll::Ready(Some(done)),
        Poll::Pending => deadline.as_mut().poll(context).map(|()| None),
    })
    .await
}

/// Waits for all of these together; the results are in their order.
pub async fn all<T>(futures: Vec<BoxFuture<T>>) -> Vec<T> {
    let mut left: Vec<(Option<BoxFuture<T>>, Option<T>)> =
        futures.into_iter().map(|future| (Some(future), None)).collect();
    poll_fn(|context| {
        let mut is_pending = false;
        for (future, result) in &mut left {
            let Some(waiting) = future else { continue };
            match waiting.as_mut().poll(context) {
                Poll::Ready(done) => (*future, *result) = (None, Some(done)),
                Poll::Pending => is_pending = true,
            }
        }
        if is_pending { Poll::Pending } else { Poll::Ready(()) }
    })
    .await;
    left.into_iter().filter_map(|(_, result)| result).collect()
}
