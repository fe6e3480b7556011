//! Spare threads that serve connections only while other threads are blocked on disks.
//!
//! Connections are served fastest by one thread per processor: on two processors, four threads achieve a quarter less
//! produce throughput than two, because they steal work from each other. But each thread that is blocked on a disk
//! needs a replacement. tokio cannot add threads later, so the runtime starts with spare ones, and a blocking task
//! parks each of them until it is needed. Regular threads rest in the same way while the load is light.

use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Wake, Waker};
use std::time::{Duration, Instant};

use ottla_waiting::OnDrop;
use parking_lot::{Condvar, Mutex};
use tokio::runtime::Handle;

/// The number of spare threads. One thread per processor may block on the same disk; then one spare thread serves the
/// other disks, and one serves requests that need no disk.
pub(crate) const RESERVE: usize = 2;

/// Spare threads are parked again after this many consecutive checks at which they were not needed.
const IDLE_CHECKS: u32 = 100;

/// The attempts to park a thread at one check. Each wakes another thread, so endless ones would occupy a processor.
const PARK_ATTEMPTS_MAX: u32 = 10;

/// The handle that wakes and parks the spare threads.
#[derive(Debug)]
pub(crate) struct Reserve {
    rest: Arc<Rest>,
    /// The number of spare threads.
    size: usize,
    /// How many of them are serving connections, or about to.
    serving: usize,
    /// The number of regular threads that are parked, or about to be.
    resting: usize,
    /// The number of threads that were parked at the last check.
    parked: usize,
    idle_checks: u32,
}

/// Measures how long the threads that serve connections are busy.
#[derive(Clone, Debug)]
pub(crate) struct BusyTime {
    rest: Arc<Rest>,
    spares: usize,
}

/// Where the spare threads are parked.
#[derive(Debug, Default)]
struct Rest {
    who: Mutex<Who>,
    is_called: Condvar,
}

#[derive(Debug, Default)]
struct Who {
    /// The number of wake-ups that no thread has consumed yet.
    called: usize,
    parked: usize,
    /// The number of threads that could not be parked. They keep serving until the next check.
    postponed: usize,
    /// The time that threads spent parked, added when each is woken. tokio counts this as busy time.
    slept: Duration,
    /// The largest busy time of all threads that was measured.
    busy: Duration,
}

impl BusyTime {
    /// Returns the busy time so far, for each thread that is not a spare one.
    pub(crate) fn mean(&self, runtime: &Handle) -> Duration {
        let runtime = runtime.metrics();
        let busy: Duration = (0..runtime.num_workers()).map(|thread| runtime.worker_total_busy_duration(thread)).sum();
        let mut who = self.rest.who.lock();
        // tokio adds a sleep only some time after its end. Until then, the difference is far too small.
        who.busy = who.busy.max(busy.saturating_sub(who.slept));
        who.busy / (runtime.num_workers() - self.spares) as u32
    }
}

impl Rest {
    /// Blocks one of the runtime's workers until it is woken, or leaves that to the next check.
    async fn park_worker(self: Arc<Self>) {
        for _ in 0..PARK_ATTEMPTS_MAX {
            // A tokio worker keeps its next task and its yielded tasks where other workers cannot steal them.
            // `block_in_place` makes it release them, but another thread may take the worker's place meanwhile.
            tokio::task::block_in_place(|| ());
            if is_worker() {
                // This thread may have polled the sockets. A task from outside wakes another worker, which takes that over.
                tokio::task::spawn_blocking(|| drop(tokio::spawn(async {})));
                return self.wait();
            }
            tokio::task::yield_now().await;
        }
        self.who.lock().postponed += 1;
    }

    /// Blocks the thread until it is woken.
    fn wait(&self) {
        let start = Instant::now();
        let mut who = self.who.lock();
        who.parked += 1;
        self.is_called.wait_while(&mut who, |who| who.called == 0);
        who.called -= 1;
        who.parked -= 1;
        who.slept += start.elapsed();
    }

    fn call(&self, count: usize) {
        self.who.lock().called += count;
        self.is_called.notify_all();
    }
}

impl Reserve {
    /// Creates the reserve of a runtime. All spare threads start out serving.
    pub(crate) fn new(runtime: &Handle) -> Reserve {
        let size = if RESERVE < runtime.metrics().num_workers() { RESERVE } else { 0 };
        let rest = Arc::<Rest>::default();
        // The runtime drops this task at shutdown, and then waits for its threads. So all of them must wake up.
        let (parked, workers) = (Arc::clone(&rest), runtime.metrics().num_workers());
        let end = OnDrop::new(move || parked.call(workers));
        runtime.spawn(async move {
            let _end = end;
            std::future::pending::<()>().await;
        });
        Reserve { rest, size, serving: size, resting: 0, parked: 0, idle_checks: IDLE_CHECKS }
    }

    /// Keeps one spare thread serving for each blocked thread; call this at every check.
    pub(crate) fn replace(&mut self, hanging: usize, runtime: &Handle) {
        let wanted = hanging.min(self.size);
        if self.serving < wanted {
            self.rest.call(wanted - self.serving);
            self.serving = wanted;
        }
        self.idle_checks = if wanted < self.serving { self.idle_checks + 1 } else { 0 };
        let mut surplus = std::mem::take(&mut self.rest.who.lock().postponed);
        if IDLE_CHECKS < self.idle_checks {
            surplus += self.serving - wanted;
            self.serving = wanted;
        }
        for _ in 0..surplus {
            runtime.spawn(Arc::clone(&self.rest).park_worker());
        }
        self.parked = self.rest.who.lock().parked;
    }

    /// Parks or wakes regular threads until `count` of them rest.
    pub(crate) fn set_resting(&mut self, count: usize, runtime: &Handle) {
        let before = std::mem::replace(&mut self.resting, count);
        if count < before {
            self.rest.call(before - count);
        }
        for _ in before..count {
            runtime.spawn(Arc::clone(&self.rest).park_worker());
        }
    }

    /// Returns whether all spare threads, and no others, were parked at the last check.
    pub(crate) fn is_parked(&self) -> bool {
        self.parked == self.size && self.serving == 0
    }

    pub(crate) fn busy_time(&self) -> BusyTime {
        BusyTime { rest: Arc::clone(&self.rest), spares: self.size }
    }
}

/// Returns whether this thread is one of tokio's workers. Only a worker defers the wake-up of a task that yields.
fn is_worker() -> bool {
    struct IsWoken(AtomicBool);
    impl Wake for IsWoken {
        fn wake(self: Arc<Self>) {
            self.0.store(true, Ordering::Relaxed);
        }
    }
    let is_woken = Arc::new(IsWoken(AtomicBool::new(false)));
    let waker = Waker::from(Arc::clone(&is_woken));
    let _pending = pin!(tokio::task::yield_now()).poll(&mut Context::from_waker(&waker));
    !is_woken.0.load(Ordering::Relaxed)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpStream;
    use std::sync::atomic::AtomicUsize;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    async fn a_thread_that_has_handed_its_tasks_over_is_no_worker() {
        let answers = tokio::spawn(async { [is_worker(), tokio::task::block_in_place(is_worker)] });
        assert_eq!(answers.await.unwrap(), [true, false]);
    }

    #[test]
    fn parking_that_keeps_failing_is_left_to_the_next_check() {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1 + RESERVE).build().unwrap();
        let mut reserve = Reserve::new(runtime.handle());
        // The test's thread is no worker, so all its attempts fail.
        for _ in 0..std::mem::take(&mut reserve.serving) {
            runtime.block_on(Arc::clone(&reserve.rest).park_worker());
        }
        assert_eq!(reserve.rest.who.lock().postponed, RESERVE);
        while !reserve.is_parked() {
            reserve.replace(0, runtime.handle());
            std::thread::yield_now();
        }
        assert_eq!(reserve.rest.who.lock().postponed, 0);
    }

    #[test]
    fn regular_threads_rest_and_return() {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(3 + RESERVE).build().unwrap();
        let mut reserve = Reserve::new(runtime.handle());
        for resting in [2, 0, 1, 2] {
            reserve.set_resting(resting, runtime.handle());
            while reserve.parked != RESERVE + resting {
                reserve.replace(0, runtime.handle());
                std::thread::yield_now();
            }
            assert_eq!(reserve.is_parked(), resting == 0);
            runtime.block_on(runtime.spawn(async {})).unwrap();
        }
    }

    #[test]
    fn parked_threads_are_neither_busy_nor_idle() {
        const WORK: Duration = Duration::from_millis(200);
        let start = Instant::now();
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1 + RESERVE).build().unwrap();
        let mut reserve = Reserve::new(runtime.handle());
        while !reserve.is_parked() {
            reserve.replace(0, runtime.handle());
            std::thread::yield_now();
        }
        runtime.block_on(runtime.spawn(async { std::thread::sleep(WORK) })).unwrap();
        reserve.replace(RESERVE, runtime.handle());
        // A worker has published its time when it runs out of tasks, which makes this count odd.
        while (0..=RESERVE).any(|worker| runtime.metrics().worker_park_unpark_count(worker).is_multiple_of(2)) {
            std::thread::yield_now();
        }
        let busy = reserve.busy_time().mean(runtime.handle());
        let busy_max = WORK + (1 + RESERVE as u32) * start.elapsed().saturating_sub(WORK);
        assert!((WORK..=busy_max).contains(&busy), "{busy:?}");
    }

    #[test]
    fn a_parked_thread_leaves_its_tasks_to_others() {
        const CLIENTS: usize = 8;
        const BYTES: usize = 300; // more than a task of tokio may read before it makes way
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(4).enable_all().build().unwrap();
        let socket = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let address = socket.local_addr().unwrap();
        runtime.spawn(async move {
            while let Ok((mut stream, _)) = socket.accept().await {
                tokio::spawn(async move {
                    while let Ok(byte) = stream.read_u8().await {
                        stream.write_u8(byte).await.unwrap();
                    }
                });
            }
        });
        let (rounds, is_over) = ([const { AtomicUsize::new(0) }; CLIENTS], AtomicBool::new(false));
        let client = |round: &AtomicUsize| {
            while !is_over.load(Ordering::Relaxed) {
                let mut stream = TcpStream::connect(address).unwrap();
                stream.set_read_timeout(Some(Duration::from_secs(30))).unwrap();
                stream.write_all(&[7; BYTES]).unwrap();
                stream.read_exact(&mut [0; BYTES]).expect("every byte comes back");
                round.fetch_add(1, Ordering::Relaxed);
            }
        };
        std::thread::scope(|scope| {
            let clients: Vec<_> = rounds.iter().map(|round| scope.spawn(move || client(round))).collect();
            let mut reserve = Reserve::new(runtime.handle());
            for _ in 0..50 {
                while !reserve.is_parked() {
                    reserve.replace(0, runtime.handle());
                    std::thread::yield_now();
                }
                // All clients are served while the spare threads are parked.
                let before = rounds.each_ref().map(|round| round.load(Ordering::Relaxed));
                let is_served = |(round, before): (&AtomicUsize, &usize)| before + 2 <= round.load(Ordering::Relaxed);
                while !rounds.iter().zip(&before).all(is_served) {
                    if clients.iter().any(|client| client.is_finished()) {
                        is_over.store(true, Ordering::Relaxed);
                        panic!("a client was not served");
                    }
                    std::thread::yield_now();
                }
                while reserve.parked != 0 {
                    reserve.replace(RESERVE, runtime.handle());
                    std::thread::yield_now();
                }
            }
            is_over.store(true, Ordering::Relaxed);
        });
    }
}
