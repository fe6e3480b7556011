//! Spare threads that serve connections only while other threads are blocked on disks.
//!
//! Connections are served fastest by one thread per processor: on two processors, four threads achieve a quarter less
//! produce throughput than two, because they steal work from each other. But each thread that is blocked on a disk
//! needs a replacement. tokio cannot add threads later, so the runtime starts with spare ones, and a blocking task
//! parks each of them until it is needed.

use std::sync::Arc;

use parking_lot::{Condvar, Mutex};
use tokio::runtime::Handle;

/// The number of spare threads. One thread per processor may block on the same disk; then one spare thread serves the
/// other disks, and one serves requests that need no disk.
pub(crate) const RESERVE: usize = 2;

/// Spare threads are parked again after this many consecutive checks at which they were not needed.
const IDLE_CHECKS: u32 = 100;

/// The handle that wakes and parks the spare threads.
#[derive(Debug)]
pub(crate) struct Reserve {
    rest: Arc<Rest>,
    /// The number of spare threads.
    size: usize,
    /// How many of them are serving connections, or about to.
    serving: usize,
    /// How many of them were parked at the last check.
    parked: usize,
    idle_checks: u32,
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
}

impl Rest {
    /// Blocks the thread until it is woken.
    fn wait(&self) {
        let mut who = self.who.lock();
        who.parked += 1;
        self.is_called.wait_while(&mut who, |who| who.called == 0);
        who.called -= 1;
        who.parked -= 1;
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
        let end = End { rest: Arc::clone(&rest), size };
        runtime.spawn(async move {
            let _end = end;
            std::future::pending::<()>().await;
        });
        Reserve { rest, size, serving: size, parked: 0, idle_checks: IDLE_CHECKS }
    }

    /// Keeps one spare thread serving for each blocked thread; call this at every check. Returns whether a thread was
    /// parked since the last check, because it may have been the one that polled the sockets.
    pub(crate) fn replace(&mut self, hanging: usize, runtime: &Handle) -> bool {
        let wanted = hanging.min(self.size);
        if self.serving < wanted {
            self.rest.call(wanted - self.serving);
            self.serving = wanted;
        }
        self.idle_checks = if wanted < self.serving { self.idle_checks + 1 } else { 0 };
        if IDLE_CHECKS < self.idle_checks {
            for _ in wanted..self.serving {
                let rest = Arc::clone(&self.rest);
                runtime.spawn(async move {
                    // A tokio worker keeps its next task and its yielded tasks where other workers cannot steal them.
                    // `block_in_place` makes it release them.
                    tokio::task::block_in_place(|| ());
                    rest.wait();
                });
            }
            self.serving = wanted;
        }
        let before = std::mem::replace(&mut self.parked, self.rest.who.lock().parked);
        before < self.parked
    }

    /// Returns whether all spare threads were parked at the last check.
    pub(crate) fn is_parked(&self) -> bool {
        self.parked == self.size
    }
}

/// Wakes all parked threads when the runtime drops it at shutdown, because the runtime waits for its threads.
struct End {
    rest: Arc<Rest>,
    size: usize,
}

impl Drop for End {
    fn drop(&mut self) {
        self.rest.call(self.size);
    }
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpStream;
    use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
    use std::time::Duration;

    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;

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
                    if reserve.replace(0, runtime.handle()) {
                        runtime.spawn(async {});
                    }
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
