//! Keeps buffers and contexts for reuse, on several shelves, so that threads rarely share a lock.

use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::Mutex;

/// These two bound what a burst leaves behind, however many processors a pod with little memory can see.
const SHELVES_MAX: usize = 16;
const ITEMS_MAX: usize = 4;

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static THREAD: usize = THREADS.fetch_add(1, Ordering::Relaxed);
}

/// The idle items of one kind.
#[derive(Debug)]
pub struct Shelves<T>(Vec<Shelf<T>>);

/// Aligned, so that two shelves never share a cache line.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Shelf<T>(Mutex<Vec<T>>);

impl<T: Default> Shelves<T> {
    /// Creates empty shelves for this many processors.
    pub fn new(processors: usize) -> Shelves<T> {
        Shelves((0..processors.clamp(1, SHELVES_MAX)).map(|_| Shelf::default()).collect())
    }

    /// Returns an idle item, or a new one.
    pub fn take(&self) -> T {
        self.shelf().lock().pop().unwrap_or_default()
    }

    /// Keeps an item, if the shelf of this thread has room.
    pub fn give(&self, item: T) {
        let mut shelf = self.shelf().lock();
        if shelf.len() < ITEMS_MAX {
            shelf.push(item);
        }
    }

    /// Drops all idle items.
    pub fn clear(&self) {
        self.0.iter().for_each(|shelf| shelf.0.lock().clear());
    }

    fn shelf(&self) -> &Mutex<Vec<T>> {
        &self.0[THREAD.with(|thread| thread % self.0.len())].0
    }
}
