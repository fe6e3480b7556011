//! Keeps the buffers of large frames for reuse. There is a shelf for each processor, so that threads rarely share a lock.

use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

use crate::threads::processors;

/// The number of buffers on one shelf. With [`BYTES_MAX`], a burst leaves about 4 MiB for each processor behind.
const BUFFERS_MAX: usize = 4;
/// A larger buffer goes back to the allocator.
const BYTES_MAX: usize = 1 << 20;

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static THREAD: usize = THREADS.fetch_add(1, Ordering::Relaxed);
}

/// The idle buffers of a pool.
#[derive(Debug)]
pub(crate) struct Buffers(Vec<Shelf>);

/// Aligned, so that two shelves never share a cache line.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Shelf(Mutex<Vec<Vec<u8>>>);

impl Buffers {
    pub(crate) fn new() -> Buffers {
        Buffers((0..processors()).map(|_| Shelf::default()).collect())
    }

    /// Returns an empty buffer with at least this capacity.
    pub(crate) fn take(&self, capacity: usize) -> Vec<u8> {
        let mut buffer = self.shelf().lock().pop().unwrap_or_default();
        buffer.clear();
        buffer.reserve_exact(capacity);
        buffer
    }

    pub(crate) fn give(&self, buffer: Vec<u8>) {
        let mut shelf = self.shelf().lock();
        if buffer.capacity() <= BYTES_MAX && shelf.len() < BUFFERS_MAX {
            shelf.push(buffer);
        }
    }

    /// Frees all buffers.
    pub(crate) fn clear(&self) {
        self.0.iter().for_each(|shelf| shelf.0.lock().clear());
    }

    /// Returns the shelf of this thread.
    fn shelf(&self) -> &Mutex<Vec<Vec<u8>>> {
        &self.0[THREAD.with(|thread| thread % self.0.len())].0
    }
}
