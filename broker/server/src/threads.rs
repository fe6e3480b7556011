//! The threads of the process, as the node sees them: those that serve connections, and those that may wait for disks.
//!
//! Almost every write and read ends in memory, so connections' threads do them themselves. But only all except one of
//! these threads may be at disks at a time, and all except two at the same disk; what comes on top is handed to threads of
//! the disk. So beside one disk that hangs the others are as fast as before, and however many hang, one thread goes on
//! serving everything that needs no disk.
//!
//! In tokio the thread that hears of sockets then serves what it heard of. If it hangs at a disk meanwhile, nobody hears of
//! sockets, for the idle threads sleep elsewhere. So [`Threads::watch`] looks for threads that hang, and calls others from
//! the [`Reserve`].

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::thread::Thread;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_vocabulary::{Instant, Now};
use ottla_waiting::{BoxFuture, Disk, Job, Runtime, Work};
use parking_lot::Mutex;
use tokio::runtime::Handle;

use crate::reserve::{RESERVE, Reserve};
use crate::shell::Clocks;

/// How many threads serve the requests that were handed over to one disk. More would only wait for that disk, too.
const SERVING_MAX: usize = 4;

/// How many threads compact logs of one disk, if `log.cleaner.threads` asks for as many. Further passes take turns on them.
const COMPACTING_MAX: usize = 8;

/// How many threads may wait for disks in sum. Only as many are started as there is work for.
pub const BLOCKING_MAX: usize = 256;

/// How often the watcher looks for threads that hang. Sockets may go unattended for up to twice this time when the thread that
/// attended them waits for a disk; a shorter time costs more wake-ups while there are few requests.
const WATCH_INTERVAL: Duration = Duration::from_millis(10);

/// How often a thread must come back from a disk between two looks. One that waits for more than half of the time can be
/// replaced without taking a processor from anybody.
const RETURNS_MIN: u64 = 2;

/// How many threads a runtime needs that serves connections on so many processors, those in reserve included.
pub fn workers(processors: usize) -> usize {
    /// More than a few only help where requests are many and processors too.
    const PROCESSORS_MAX: usize = 8;
    processors.min(PROCESSORS_MAX) + RESERVE
}

/// tokio's threads.
#[derive(Debug)]
pub(crate) struct Threads {
    handle: Handle,
    clocks: Clocks,
    /// Connections' threads that are at any disk now.
    at_disks: AtomicUsize,
    at_disks_max: usize,
    at_one_disk_max: usize,
    disks: Vec<DiskThreads>,
    /// Sees to it that sockets are attended.
    watcher: OnceLock<Thread>,
    is_watcher_resting: AtomicBool,
}

/// The threads at one disk.
#[derive(Debug)]
struct DiskThreads {
    /// Connections' threads that are there now.
    present: AtomicUsize,
    /// How often one of them has come back.
    returns: AtomicU64,
    lanes: [Arc<Lane>; Work::ALL.len()],
}

/// One kind of work on one disk.
#[derive(Debug)]
struct Lane {
    threads_max: usize,
    state: Mutex<LaneState>,
}

#[derive(Default)]
struct LaneState {
    jobs: VecDeque<Job>,
    threads: usize,
}

impl std::fmt::Debug for LaneState {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("LaneState").field("jobs", &self.jobs.len()).field("threads", &self.threads).finish()
    }
}

impl Threads {
    /// The threads of the current runtime, for the metadata log and so many log directories.
    ///
    /// # Errors
    /// When there is no further thread.
    pub(crate) fn new(clocks: Clocks, directories: usize) -> Result<Arc<Threads>> {
        let handle = Handle::current();
        let at_disks_max = handle.metrics().num_workers().saturating_sub(1);
        let lane = |work| {
            let threads_max = match work {
                Work::Serve => SERVING_MAX,
                Work::Compact => COMPACTING_MAX,
                Work::Arrange | Work::Sync | Work::Upkeep | Work::Compute => 1,
            };
            Arc::new(Lane { threads_max, state: Mutex::default() })
        };
        let disks = (0..=directories)
            .map(|_| DiskThreads {
                present: AtomicUsize::new(0),
                returns: AtomicU64::new(0),
                lanes: Work::ALL.map(lane),
            })
            .collect();
        let threads = Arc::new(Threads {
            handle,
            clocks,
            at_disks: AtomicUsize::new(0),
            at_disks_max,
            at_one_disk_max: at_disks_max.saturating_sub(1).max(1),
            disks,
            watcher: OnceLock::new(),
            is_watcher_resting: AtomicBool::new(false),
        });
        let (watched, reserve) = (Arc::downgrade(&threads), Reserve::new(&threads.handle));
        let watch = move || Threads::watch(&watched, reserve);
        let watcher = std::thread::Builder::new().name("watcher".to_owned()).spawn(watch);
        let watcher = watcher.context("start the thread that watches the others")?;
        threads.watcher.get_or_init(|| watcher.thread().clone());
        Ok(threads)
    }

    /// Has others serve while threads hang at disks. Rests while none is at a disk.
    fn watch(threads: &Weak<Threads>, mut reserve: Reserve) {
        let mut returns = Vec::new();
        loop {
            std::thread::sleep(WATCH_INTERVAL);
            let Some(this) = threads.upgrade() else { return };
            let hanging = this.hanging(&mut returns);
            if reserve.replace(hanging, &this.handle) || 0 < hanging {
                // A new task wakes an idle thread, which then finds the sockets unattended and stays with them.
                this.handle.spawn(async {});
            }
            if 0 < this.at_disks.load(Ordering::SeqCst) || !reserve.rests() {
                continue;
            }
            this.is_watcher_resting.store(true, Ordering::SeqCst);
            // Whoever came to a disk before it saw this has woken nobody.
            let must_rest = this.at_disks.load(Ordering::SeqCst) == 0;
            drop(this);
            if must_rest {
                std::thread::park(); // until one comes to a disk, or there are no threads to watch
            }
        }
    }

    /// How many connections' threads are at disks from which they come back seldom: since the last look, less than
    /// [`RETURNS_MIN`] times for each of them.
    fn hanging(&self, returns: &mut Vec<u64>) -> usize {
        returns.resize(self.disks.len(), 0);
        let hanging = |(disk, before): (&DiskThreads, &mut u64)| {
            let now = disk.returns.load(Ordering::Relaxed);
            let returns = now - std::mem::replace(before, now);
            let present = disk.present.load(Ordering::Relaxed);
            if RETURNS_MIN * present as u64 <= returns { 0 } else { present }
        };
        self.disks.iter().zip(returns).map(hanging).sum()
    }

    fn disk(&self, disk: Disk) -> &DiskThreads {
        &self.disks[usize::from(disk.0).min(self.disks.len() - 1)]
    }

    /// Takes one of the places at disks, unless there are `max` already.
    fn enter(places: &AtomicUsize, max: usize) -> bool {
        let is_free = places.fetch_add(1, Ordering::SeqCst) < max;
        if !is_free {
            places.fetch_sub(1, Ordering::AcqRel);
        }
        is_free
    }

    fn wake_watcher(&self) {
        if self.is_watcher_resting.load(Ordering::SeqCst)
            && self.is_watcher_resting.swap(false, Ordering::SeqCst)
            && let Some(watcher) = self.watcher.get()
        {
            watcher.unpark();
        }
    }
}

impl Drop for Threads {
    /// The watcher has nothing left to watch, and ends.
    fn drop(&mut self) {
        if let Some(watcher) = self.watcher.get() {
            watcher.unpark();
        }
    }
}

impl Lane {
    /// Adds a job; answers whether a thread must be started for it.
    fn push(&self, job: Job) -> bool {
        let mut state = self.state.lock();
        state.jobs.push_back(job);
        let must_start = state.threads < self.threads_max;
        state.threads += usize::from(must_start);
        must_start
    }

    /// Does jobs until there are none.
    fn work(&self) {
        loop {
            let job = {
                let mut state = self.state.lock();
                let job = state.jobs.pop_front();
                if job.is_none() {
                    state.threads -= 1;
                }
                job
            };
            let Some(job) = job else { return };
            // Whoever waits for the result of a job that panics sees it dropped; the next jobs are done all the same.
            if std::panic::catch_unwind(std::panic::AssertUnwindSafe(job)).is_err() {
                tracing::error!("work on a disk broke an invariant");
            }
        }
    }
}

impl Runtime for Threads {
    fn now(&self) -> Now {
        self.clocks.now()
    }

    fn sleep_until(&self, at: Instant) -> BoxFuture<()> {
        let at = self.clocks.point(at);
        // The timer is made when it is first asked, so a request that does not wait has none.
        Box::pin(async move {
            match at {
                Some(at) => tokio::time::sleep_until(at).await,
                None => std::future::pending().await,
            }
        })
    }

    fn spawn(&self, task: BoxFuture<()>) {
        self.handle.spawn(task);
    }

    fn may_wait(&self, disk: Disk) -> bool {
        let present = &self.disk(disk).present;
        if !Threads::enter(present, self.at_one_disk_max) {
            return false;
        }
        if !Threads::enter(&self.at_disks, self.at_disks_max) {
            present.fetch_sub(1, Ordering::AcqRel);
            return false;
        }
        self.wake_watcher();
        true
    }

    fn waited(&self, disk: Disk) {
        let disk = self.disk(disk);
        disk.returns.fetch_add(1, Ordering::Relaxed);
        self.at_disks.fetch_sub(1, Ordering::AcqRel);
        disk.present.fetch_sub(1, Ordering::AcqRel);
    }

    fn queue(&self, disk: Disk, work: Work, job: Job) {
        let lane = &self.disk(disk).lanes[work as usize];
        if lane.push(job) {
            let lane = Arc::clone(lane);
            self.handle.spawn_blocking(move || lane.work());
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::sync::mpsc::{self, Receiver};

    use ottla_waiting::Disks;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::{TcpListener, TcpStream};

    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn one_thread_never_waits_for_a_disk_and_another_not_for_the_same() {
        let threads = Threads::new(Clocks::start(), 2).unwrap();
        assert!(threads.may_wait(Disk(1)) && threads.may_wait(Disk(1)));
        assert!(!threads.may_wait(Disk(1)), "one is for other disks");
        assert!(threads.may_wait(Disk(2)));
        assert!(!threads.may_wait(Disk(2)), "the fourth of four");
        threads.waited(Disk(1));
        assert!(threads.may_wait(Disk(2)));
    }

    #[tokio::test]
    async fn ordered_work_is_done_in_its_order_and_holds_up_no_other_kind() {
        let threads = Threads::new(Clocks::start(), 1).unwrap();
        let (block, blocked) = mpsc::channel::<()>();
        let (tell, told) = mpsc::channel();
        threads.queue(Disk(1), Work::Arrange, Box::new(move || blocked.recv().expect("it is told to go on")));
        for number in 0..100 {
            let tell = tell.clone();
            threads.queue(Disk(1), Work::Arrange, Box::new(move || tell.send(number).expect("the test listens")));
        }
        for (disk, work) in [(Disk(1), Work::Serve), (Disk(1), Work::Sync), (Disk(0), Work::Arrange)] {
            let tell = tell.clone();
            threads.queue(disk, work, Box::new(move || tell.send(1000).expect("the test listens")));
            assert_eq!(told.recv(), Ok(1000), "{work:?} of {disk:?}");
        }
        block.send(()).expect("the first job waits");
        assert!(told.iter().take(100).eq(0..100));
    }

    /// Whoever sends a byte gets it back; who sends 0 first has a disk waited for.
    async fn echo(mut stream: TcpStream, disks: Disks, hangs: Arc<Mutex<Receiver<()>>>) {
        while let Ok(byte) = stream.read_u8().await {
            if byte == 0 {
                disks.now(Disk(1), || hangs.lock().recv());
            }
            stream.write_u8(byte).await.unwrap();
        }
    }

    #[test]
    fn sockets_are_attended_while_threads_wait_for_a_disk() {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(4).enable_all().build().unwrap();
        let (goes_on, hangs) = mpsc::channel::<()>();
        let (hangs, socket) =
            (Arc::new(Mutex::new(hangs)), runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap());
        let address = socket.local_addr().unwrap();
        runtime.spawn(async move {
            let disks = Disks::new(Threads::new(Clocks::start(), 2).unwrap());
            while let Ok((stream, _)) = socket.accept().await {
                tokio::spawn(echo(stream, disks.clone(), Arc::clone(&hangs)));
            }
        });
        // From a thread without a runtime, as clients are.
        let connect = || {
            let stream = std::net::TcpStream::connect(address).unwrap();
            stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
            stream
        };
        let ask = |mut stream: &std::net::TcpStream| {
            stream.write_all(&[7]).unwrap();
            stream.read_exact(&mut [0]).unwrap();
        };
        let clients: Vec<_> = (0..4).map(|_| connect()).collect();
        clients.iter().for_each(&ask);
        for stuck in 0..2 {
            (&clients[stuck]).write_all(&[0]).unwrap();
            for _ in 0..50 {
                clients[2..].iter().for_each(&ask);
            }
            ask(&connect());
        }
        drop(goes_on);
        clients[..2].iter().for_each(|mut stuck| stuck.read_exact(&mut [0]).unwrap());
    }
}
