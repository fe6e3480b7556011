//! The services that a core needs from its host program: time, tasks, and threads that may block on disks.
//!
//! Almost all disk work only touches memory (a write goes to the page cache), so it runs inline. But any of it can take
//! seconds on a slow disk, so a thread that serves connections first asks whether it may block. The runtime lets only
//! some of these threads block at a time, and the remaining work goes to the disk's own threads. A hanging disk thus
//! stalls only the requests that need it.

use std::fmt;
use std::future::{Future, pending, poll_fn};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Poll;

use futures_channel::oneshot;
use ottla_vocabulary::{Duration, Instant, Now};

use crate::OnDrop;
use crate::account::Account;
use crate::vacancies::Vacancies;

/// A boxed future that can move between threads.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A unit of work for one of a disk's threads.
pub type Job = Box<dyn FnOnce() + Send>;

/// A disk, or any storage that can be slow independently of the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Disk(pub u16);

/// The kinds of work on a disk. Each has its own threads, so no kind waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Work {
    /// Work that a request waits for. Runs concurrently.
    Serve,
    /// Opening, creating and renaming folders. Runs sequentially, in queue order.
    Arrange,
    /// Flushing written data so that it survives a power loss. Runs concurrently, except for the metadata log.
    Sync,
    /// Deleting old files, writing checkpoints, and other background work. Runs sequentially.
    Upkeep,
    /// Compaction steps. Steps of different logs run concurrently.
    Compact,
    /// Long computations for clients. They need no disk, but are queued on the metadata log's disk. They run
    /// sequentially, so they use at most one processor.
    Compute,
    /// Replaying the partition of a coordinator, which can take minutes. Runs concurrently.
    Load,
    /// Opening, syncing or closing all logs of a directory. Runs concurrently, as far as a [`crate::Team`] allows.
    Sweep,
    /// Reading records that are not in the page cache. Runs concurrently.
    Read,
    /// The same at the end of a log. These records are usually cached, but some file systems cannot tell.
    Tail,
    /// The same for followers, who must not wait behind consumers.
    Replicate,
    /// Validating or searching a batch that takes long to decompress. Runs concurrently.
    Decompress,
    /// Clients' requests for a crowded controller, which must not queue ahead of heartbeats. Runs sequentially.
    Decide,
}

impl Work {
    /// All kinds.
    pub const ALL: [Work; 13] = [
        Work::Serve,
        Work::Arrange,
        Work::Sync,
        Work::Upkeep,
        Work::Compact,
        Work::Compute,
        Work::Load,
        Work::Sweep,
        Work::Read,
        Work::Tail,
        Work::Replicate,
        Work::Decompress,
        Work::Decide,
    ];

    /// Returns how many jobs of this kind may run at once on a disk.
    pub fn threads_max(self, disk: Disk) -> usize {
        match self {
            Work::Arrange | Work::Upkeep | Work::Compute | Work::Decide => 1,
            // The controller waits for the syncs of the metadata log by queueing behind them.
            Work::Sync if disk == Disk(0) => 1,
            // Handed-over requests mostly use the page cache. One large coordinator must not delay all others.
            Work::Serve | Work::Load | Work::Decompress => 4,
            // Further passes take turns, whatever `log.cleaner.threads` says.
            Work::Compact => 8,
            // A network disk needs many requests in flight, and concurrent syncs share a commit of its journal.
            Work::Sync | Work::Read | Work::Tail | Work::Replicate => 32,
            Work::Sweep => 128,
        }
    }
}

/// The program that runs a core.
pub trait Runtime: fmt::Debug + Send + Sync + 'static {
    /// Returns the current time on both clocks.
    fn now(&self) -> Now;

    /// Completes at this instant of the monotonic clock.
    fn sleep_until(&self, at: Instant) -> BoxFuture<()>;

    /// Runs a background task until it completes or the program ends.
    fn spawn(&self, task: BoxFuture<()>);

    /// Returns how many tasks can run at the same time.
    fn processors(&self) -> usize;

    /// Identifies the user for whom this thread works, if users take turns in the disks' queues.
    fn caller(&self) -> u64 {
        0
    }

    /// Returns whether clients are waiting for a processor.
    fn is_crowded(&self) -> bool {
        false
    }

    /// Returns whether this thread may block on the disk now. If it may, [`Runtime::waited`] must be called afterwards.
    fn may_wait(&self, disk: Disk) -> bool;

    /// Reports that the thread has finished blocking on the disk.
    fn waited(&self, disk: Disk);

    /// Runs a job on a thread that may block on the disk. A job that never runs is dropped.
    fn queue(&self, disk: Disk, work: Work, job: Job);
}

/// Runs disk work on threads that may block.
#[derive(Clone, Debug)]
pub struct Disks {
    runtime: Arc<dyn Runtime>,
    served: Arc<[AtomicU64; COUNTERS]>,
    vacancies: Arc<Vacancies>,
}

/// The number of job counters. Disks whose numbers differ by a multiple of this share one.
const COUNTERS: usize = 64;

/// A result that is available now or later.
pub enum MaybeReady<T> {
    /// The result is available.
    Now(T),
    /// The result is pending.
    Later(BoxFuture<T>),
}

impl<T: Send + 'static> MaybeReady<T> {
    /// Waits for the result.
    pub async fn get(self) -> T {
        match self {
            MaybeReady::Now(result) => result,
            MaybeReady::Later(later) => later.await,
        }
    }
}

impl Disks {
    /// Creates the disks of a runtime.
    pub fn new(runtime: Arc<dyn Runtime>) -> Disks {
        Disks { runtime, served: Arc::new([const { AtomicU64::new(0) }; COUNTERS]), vacancies: Arc::default() }
    }

    /// Returns the runtime.
    pub fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.runtime
    }

    /// Completes after this duration.
    pub fn sleep(&self, time: Duration) -> BoxFuture<()> {
        self.runtime.sleep_until(self.runtime.now().instant + time)
    }

    /// Runs `act` inline if this thread may block on the disk. Returns `None` otherwise.
    pub fn now<T>(&self, disk: Disk, act: impl FnOnce() -> T) -> Option<T> {
        self.enter(disk).map(|_waiting| act())
    }

    /// Returns a guard that lets this thread block on the disk, if the runtime allows it.
    fn enter(&self, disk: Disk) -> Option<OnDrop<impl FnOnce()>> {
        self.runtime.may_wait(disk).then(|| OnDrop::new(move || self.runtime.waited(disk)))
    }

    /// Runs `act` on one of the disk's threads, even if the returned future is dropped.
    pub fn later<T: Send + 'static>(
        &self,
        disk: Disk,
        work: Work,
        act: impl FnOnce() -> T + Send + 'static,
    ) -> BoxFuture<T> {
        let (done, result) = oneshot::channel();
        self.queue(disk, work, move || drop(done.send(act())));
        Box::pin(result_of(result))
    }

    /// Runs `act` on one of the disk's threads, unless the returned future is dropped before it starts. It may
    /// overtake jobs that were queued earlier.
    pub fn run_cancellable<T: Send + 'static>(
        &self,
        disk: Disk,
        work: Work,
        act: impl FnOnce() -> T + Send + 'static,
    ) -> BoxFuture<T> {
        let (done, result) = oneshot::channel();
        let job = Box::new(self.charged(work, move || drop(done.send(act()))));
        let (tenancy, entry) = self.vacancies.occupy((disk, work, self.runtime.caller()), job);
        if let Some(entry) = entry {
            self.enqueue(disk, work, entry);
        }
        Box::pin(async move {
            let result = result_of(result).await;
            drop(tenancy);
            result
        })
    }

    /// Runs `act` inline if this thread may block on the disk, and otherwise like [`Disks::run_cancellable`].
    pub fn soon<T: Send + 'static>(&self, disk: Disk, act: impl FnOnce() -> T + Send + 'static) -> MaybeReady<T> {
        let Some(_waiting) = self.enter(disk) else {
            return MaybeReady::Later(self.run_cancellable(disk, Work::Serve, act));
        };
        MaybeReady::Now(act())
    }

    /// Queues `act` on one of the disk's threads, without waiting for it.
    pub fn queue(&self, disk: Disk, work: Work, act: impl FnOnce() + Send + 'static) {
        self.enqueue(disk, work, self.charged(work, act));
    }

    /// Returns a job that charges its time to the current account.
    fn charged<A: FnOnce() + Send + 'static>(&self, work: Work, act: A) -> impl FnOnce() + Send + use<A> {
        // A sync benefits every earlier writer, so it is not charged to the one that happened to request it.
        let payer =
            Account::current().filter(|_| work != Work::Sync).map(|account| (account, Arc::clone(&self.runtime)));
        move || {
            let payer = payer.map(|(account, runtime)| (account, runtime.now().instant));
            act();
            if let Some((account, start)) = payer {
                account.charge(start);
            }
        }
    }

    /// Adds an entry to a disk's queue, and counts it once it has run.
    fn enqueue(&self, disk: Disk, work: Work, entry: impl FnOnce() + Send + 'static) {
        let served = (work == Work::Serve).then(|| Arc::clone(&self.served));
        let job = move || {
            entry();
            if let Some(served) = served {
                served[usize::from(disk.0) % COUNTERS].fetch_add(1, Ordering::Relaxed);
            }
        };
        self.runtime.queue(disk, work, Box::new(job));
    }

    /// Returns how many [`Work::Serve`] jobs a disk's threads have finished. A rising count distinguishes a slow disk
    /// from a hanging one.
    pub fn served(&self, disk: Disk) -> u64 {
        self.served[usize::from(disk.0) % COUNTERS].load(Ordering::Relaxed)
    }
}

/// Waits for the result of a job. A job is dropped only when the program shuts down.
async fn result_of<T>(result: oneshot::Receiver<T>) -> T {
    match result.await {
        Ok(result) => result,
        Err(oneshot::Canceled) => pending().await,
    }
}

/// Waits for `work`, or returns `None` if `deadline` completes first.
pub async fn before<T>(deadline: impl Future<Output = ()>, work: impl Future<Output = T>) -> Option<T> {
    let (mut deadline, mut work) = (pin!(deadline), pin!(work));
    poll_fn(|context| match work.as_mut().poll(context) {
        Poll::Ready(done) => Poll::Ready(Some(done)),
        Poll::Pending => deadline.as_mut().poll(context).map(|()| None),
    })
    .await
}
