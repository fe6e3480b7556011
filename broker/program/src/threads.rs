//! The node's view of the process's threads: workers that serve connections, and threads that may block on disks.
//!
//! Almost all reads and writes hit the page cache, so workers perform them inline. But at most all but one of the
//! workers may do disk I/O at a time, and at most all but two on the same disk; further work is handed to the disk's
//! own threads. One hanging disk therefore does not slow the others, and however many hang, one worker still serves
//! everything that needs no disk.
//!
//! Before a worker does anything that is known to wait, it hands over its other tasks to a new thread.
//! That leaves writes to the page cache, which can stall without notice.
//!
//! In tokio, the worker that polls the sockets also runs the tasks that become ready. If it then blocks on a disk,
//! nobody polls the sockets, because idle workers are parked elsewhere. So `Threads::watch` detects blocked workers
//! and wakes replacements from the `Reserve`. It also lets workers rest that the `Demand` does not need.

mod demand;
mod lane;

use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::task::Poll;
use std::thread::Thread;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_vocabulary::{Instant, Now};
use ottla_waiting::{BoxFuture, Disk, Job, Runtime, Work};
use tokio::runtime::{Handle, RuntimeFlavor};

use self::demand::Demand;
use self::lane::Lane;
use crate::memory::Caller;
use crate::reserve::{BusyTime, RESERVE, Reserve};
use crate::scheduler::{Scheduler, current_caller};
use crate::shell::Clocks;

/// The maximum number of threads that block on disks. They are started on demand, and each lane has its own limit. This
/// one must stay out of reach with dozens of disks, because a worker needs a free thread to hand over its tasks.
pub const BLOCKING_MAX: usize = 8192;

/// How often the watcher checks for blocked workers. Sockets may go unpolled for up to twice this time when their
/// worker blocks on a disk; a shorter interval costs more wake-ups under light load.
const WATCH_INTERVAL: Duration = Duration::from_millis(10);

/// The watcher parks after this many checks without disk I/O. If it parked at once, a lightly loaded broker would pay
/// for waking it in the latency of many requests.
const QUIET_CHECKS_MAX: u32 = 2;

/// How many disk operations a worker must complete between two checks not to count as blocked. A worker that waits more
/// than half of the time can be replaced without competing for a processor.
const RETURNS_MIN: u64 = 2;

/// Returns the number of processors that the process may use. A container's CPU limit counts.
pub(crate) fn processors() -> usize {
    static PROCESSORS: OnceLock<usize> = OnceLock::new();
    *PROCESSORS.get_or_init(|| std::thread::available_parallelism().map_or(2, |count| count.get()))
}

/// Returns the number of workers for this many processors, including the spare ones.
pub fn workers(processors: usize) -> usize {
    processors + RESERVE
}

/// Calls `act` after passing the tasks of this worker to another thread. Other threads just call it.
fn hand_over(act: &mut dyn FnMut()) {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(act),
        _ => act(),
    }
}

/// Lets the other ready tasks run first. Unlike tokio's `yield_now`, this leaves the task where another worker can steal it.
pub(crate) fn step_back() -> impl Future<Output = ()> {
    let mut has_yielded = false;
    std::future::poll_fn(move |task| {
        if std::mem::replace(&mut has_yielded, true) {
            return Poll::Ready(());
        }
        task.waker().wake_by_ref();
        Poll::Pending
    })
}

/// The threads of the tokio runtime.
#[derive(Debug)]
pub(crate) struct Threads {
    handle: Handle,
    clocks: Clocks,
    pub(crate) scheduler: Arc<Scheduler>,
    pub(crate) busy_time: BusyTime,
    /// The number of workers that are doing disk I/O.
    at_disks: AtomicUsize,
    at_disks_max: usize,
    at_one_disk_max: usize,
    disks: Vec<DiskThreads>,
    /// The thread that ensures that sockets are polled.
    watcher: OnceLock<Thread>,
    is_watcher_parked: AtomicBool,
}

/// The threads that use one disk.
#[derive(Debug)]
struct DiskThreads {
    /// The number of workers that are doing I/O on this disk.
    present: AtomicUsize,
    /// The number of operations that workers have completed on it.
    returns: AtomicU64,
    lanes: [Arc<Lane>; Work::ALL.len()],
}

impl Threads {
    /// Wraps the current runtime, for the metadata log and this many log directories.
    ///
    /// # Errors
    /// If the watcher thread cannot be started.
    pub(crate) fn new(clocks: Clocks, directories: usize) -> Result<Arc<Threads>> {
        ottla_waiting::set_hand_over(hand_over);
        let handle = Handle::current();
        let at_disks_max = handle.metrics().num_workers().saturating_sub(1);
        let lane = |disk, work: Work| Arc::new(Lane::new(work.threads_max(disk)));
        let disks = (0..=directories)
            .map(|disk| DiskThreads {
                present: AtomicUsize::new(0),
                returns: AtomicU64::new(0),
                lanes: Work::ALL.map(|work| lane(Disk(disk as u16), work)),
            })
            .collect();
        let reserve = Reserve::new(&handle);
        let threads = Arc::new(Threads {
            handle,
            clocks,
            scheduler: Scheduler::new(processors()),
            busy_time: reserve.busy_time(),
            at_disks: AtomicUsize::new(0),
            at_disks_max,
            at_one_disk_max: at_disks_max.saturating_sub(1).max(1),
            disks,
            watcher: OnceLock::new(),
            is_watcher_parked: AtomicBool::new(false),
        });
        let watched = Arc::downgrade(&threads);
        let demand = Demand::new(threads.at_one_disk_max);
        let watch = move || Threads::watch(&watched, reserve, demand);
        let watcher = std::thread::Builder::new().name("watcher".to_owned()).spawn(watch);
        let watcher = watcher.context("start the thread that watches the others")?;
        threads.watcher.get_or_init(|| watcher.thread().clone());
        Ok(threads)
    }

    /// Wakes spare workers while others are blocked on disks. Parks while no worker is doing disk I/O.
    fn watch(threads: &Weak<Threads>, mut reserve: Reserve, mut demand: Demand) {
        let (mut returns, mut quiet_checks) = (Vec::new(), 0);
        loop {
            std::thread::sleep(WATCH_INTERVAL);
            let Some(this) = threads.upgrade() else { return };
            let returns_before: u64 = returns.iter().sum();
            let hanging = this.hanging(&mut returns);
            quiet_checks =
                if returns_before < returns.iter().sum() { 0 } else { QUIET_CHECKS_MAX.min(quiet_checks + 1) };
            // Workers rest only while this thread stays awake to call them back.
            let is_steady = quiet_checks < QUIET_CHECKS_MAX && hanging == 0;
            reserve.set_resting(demand.check(&this.handle, is_steady), &this.handle);
            reserve.replace(hanging, &this.handle);
            if 0 < hanging {
                // A new task wakes an idle worker, which then takes over polling the sockets.
                this.handle.spawn(async {});
            }
            if quiet_checks < QUIET_CHECKS_MAX || 0 < this.at_disks.load(Ordering::SeqCst) || !reserve.is_parked() {
                continue;
            }
            this.is_watcher_parked.store(true, Ordering::SeqCst);
            // Check again: a worker that started disk I/O before the flag was set has not woken the watcher.
            let must_park = this.at_disks.load(Ordering::SeqCst) == 0;
            drop(this);
            if must_park {
                std::thread::park(); // until one comes to a disk, or there are no threads to watch
            }
        }
    }

    /// Returns the number of workers on slow disks: those that completed fewer than [`RETURNS_MIN`] operations per
    /// worker since the last check.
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

    /// Takes a slot, unless `max` slots are already taken.
    fn enter(places: &AtomicUsize, max: usize) -> bool {
        let is_free = places.fetch_add(1, Ordering::SeqCst) < max;
        if !is_free {
            places.fetch_sub(1, Ordering::AcqRel);
        }
        is_free
    }

    fn wake_watcher(&self) {
        if self.is_watcher_parked.load(Ordering::SeqCst)
            && self.is_watcher_parked.swap(false, Ordering::SeqCst)
            && let Some(watcher) = self.watcher.get()
        {
            watcher.unpark();
        }
    }
}

impl Drop for Threads {
    /// Wakes the watcher, so that it exits.
    fn drop(&mut self) {
        if let Some(watcher) = self.watcher.get() {
            watcher.unpark();
        }
    }
}

impl Runtime for Threads {
    fn now(&self) -> Now {
        self.clocks.now()
    }

    fn sleep_until(&self, at: Instant) -> BoxFuture<()> {
        let at = self.clocks.point(at);
        // The timer is created on the first poll, so a request that does not wait has none.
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

    fn processors(&self) -> usize {
        self.at_one_disk_max
    }

    fn caller(&self) -> u64 {
        current_caller().map_or(0, Caller::user)
    }

    fn is_crowded(&self) -> bool {
        self.scheduler.is_crowded()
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
        // A sync serves every earlier writer.
        if lane.push(current_caller().filter(|_| work != Work::Sync), job) {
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
    use parking_lot::Mutex;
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

    #[test]
    fn the_only_worker_serves_on_while_tasks_wait_for_a_disk_and_for_its_lock() {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let _threads = runtime.block_on(async { Threads::new(Clocks::start(), 1).unwrap() });
        let (_goes_on, hangs) = mpsc::channel::<()>();
        let log = Arc::new(ottla_waiting::Lock::new(ottla_waiting::ranks::LOG, hangs));
        for task in 0..5 {
            let (log, (tell, told)) = (Arc::clone(&log), mpsc::channel());
            runtime.spawn(async move {
                tell.send(task).unwrap();
                log.with(|hangs| ottla_waiting::blocking(|| hangs.recv()))
            });
            assert_eq!(told.recv_timeout(Duration::from_secs(60)), Ok(task));
        }
    }

    /// Echoes every byte. A 0 first blocks on a disk.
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
        // Connect from a thread without a runtime, like a real client.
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
