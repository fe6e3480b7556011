//! Spreads reusable buffers and statistics over several shards, so that threads rarely share a lock.

use std::sync::atomic::{AtomicUsize, Ordering};

use parking_lot::{Mutex, MutexGuard};

/// These two bound what a burst leaves behind, however many processors a pod with little memory can see.
const SHARDS_MAX: usize = 16;
const ITEMS_MAX: usize = 4;

static THREADS: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static THREAD: usize = THREADS.fetch_add(1, Ordering::Relaxed);
}

/// The idle items of one kind.
#[derive(Debug)]
pub struct Shelves<T>(Shards<Vec<T>>);

/// Several values, of which each thread uses one. No other lock is taken under theirs.
#[derive(Debug)]
pub struct Shards<T>(Vec<Shard<T>>);

/// Aligned, so that two shards never share a cache line.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Shard<T>(Mutex<T>);

impl<T: Default> Shards<T> {
    /// Creates this many values, up to a maximum.
    pub fn new(count: usize) -> Shards<T> {
        Shards((0..count.clamp(1, SHARDS_MAX)).map(|_| Shard::default()).collect())
    }

    /// Locks the value of this thread.
    pub fn lock(&self) -> MutexGuard<'_, T> {
        self.0[THREAD.with(|thread| thread % self.0.len())].0.lock()
    }

    /// Locks the values one after the other.
    pub fn each(&self) -> impl Iterator<Item = MutexGuard<'_, T>> {
        self.0.iter().map(|shard| shard.0.lock())
    }
}

impl<T: Default> Default for Shards<T> {
    fn default() -> Shards<T> {
        Shards::new(SHARDS_MAX)
    }
}

impl<T: Default> Shelves<T> {
    /// Creates empty shelves for this many processors.
    pub fn new(processors: usize) -> Shelves<T> {
        Shelves(Shards::new(processors))
    }

    /// Returns an idle item, or a new one.
    pub fn take(&self) -> T {
        self.0.lock().pop().unwrap_or_default()
    }

    /// Keeps an item, if the shelf of this thread has room.
    pub fn give(&self, item: T) {
        let mut shelf = self.0.lock();
        if shelf.len() < ITEMS_MAX {
            shelf.push(item);
        }
    }

    /// Drops all idle items.
    pub fn clear(&self) {
        self.0.each().for_each(|mut shelf| shelf.clear());
    }
}
