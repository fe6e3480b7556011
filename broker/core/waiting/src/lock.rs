//! A mutex that is used through a closure. A closure cannot `await`, so no lock is ever held while a request waits.
//!
//! Locks have ranks, and a lock may only be taken while all locks that the thread holds have a lower rank. Debug builds
//! assert it, so two threads can never wait for each other.
//!
//! The simulator can run other tasks just before a lock is taken. This exposes races between two critical sections of
//! one function, which an executor that switches tasks only at an `await` would miss.

use std::cell::{Cell, RefCell};

use ottla_vocabulary::Duration;
use parking_lot::{Mutex, MutexGuard};

use crate::{OnDrop, blocking, ranks};

/// How long a thread waits for a lock before it assumes that the holder is waiting for a disk. Appending a mebibyte to
/// the page cache takes less.
const PATIENCE: Duration = Duration::from_millis(1);

/// A lock's position in the lock order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Rank(pub u8);

thread_local! {
    /// The highest rank that this thread holds; 0 for none.
    static HELD: Cell<u8> = const { Cell::new(0) };
    static PREEMPTION: Cell<Option<fn()>> = const { Cell::new(None) };
    /// The addresses of the locks that this thread has taken, while [`locks_taken`] runs.
    static TAKEN: RefCell<Option<Vec<usize>>> = const { RefCell::new(None) };
}

/// A value behind a mutex.
#[derive(Debug)]
pub struct Lock<T> {
    rank: Rank,
    value: Mutex<T>,
}

impl<T> Lock<T> {
    /// Creates a lock with this rank, which must be above 0.
    pub const fn new(rank: Rank, value: T) -> Lock<T> {
        Lock { rank, value: Mutex::new(value) }
    }

    /// Calls `act` with the value while holding the lock.
    pub fn with<R>(&self, act: impl FnOnce(&mut T) -> R) -> R {
        let _held = self.enter();
        act(&mut self.acquire())
    }

    /// Like [`Lock::with`], but returns `None` if the holder seems to be waiting for a disk.
    pub fn with_unless_busy<R>(&self, act: impl FnOnce(&mut T) -> R) -> Option<R> {
        let _held = self.enter();
        let mut value = self.value.try_lock_for(PATIENCE)?;
        Some(act(&mut value))
    }

    /// Marks the rank as held by this thread until the guard is dropped.
    fn enter(&self) -> OnDrop<impl FnOnce()> {
        if let Some(preempt) = PREEMPTION.get()
            && HELD.get() == 0
        {
            preempt(); // never while a lock is held, which the other tasks may need
        }
        if cfg!(debug_assertions) {
            TAKEN.with_borrow_mut(|taken| {
                taken.iter_mut().for_each(|taken| taken.push(std::ptr::from_ref(self).addr()));
            });
        }
        let Rank(rank) = self.rank;
        let before = HELD.replace(rank);
        debug_assert!(before < rank, "a lock of rank {rank} is taken while one of rank {before} is held");
        OnDrop::new(move || HELD.set(before))
    }

    fn acquire(&self) -> MutexGuard<'_, T> {
        if ranks::LOG < self.rank {
            return self.value.lock();
        }
        self.value.try_lock_for(PATIENCE).unwrap_or_else(|| blocking(|| self.value.lock()))
    }
}

/// Returns the address of each lock that `act` takes on this thread, once for each time. Only debug builds record them.
pub fn locks_taken(act: impl FnOnce()) -> Vec<usize> {
    TAKEN.set(Some(Vec::new()));
    act();
    TAKEN.take().unwrap_or_default()
}

/// Sets the function that this thread calls before it takes an outermost lock, and returns the previous one.
pub(crate) fn set_preemption(preempt: Option<fn()>) -> Option<fn()> {
    PREEMPTION.replace(preempt)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locks_are_taken_in_the_order_of_their_ranks() {
        let (outer, inner) = (Lock::new(Rank(1), 1), Lock::new(Rank(2), 2));
        assert_eq!(outer.with(|one| inner.with(|two| *one + *two)), 3);
        assert_eq!(outer.with(|one| *one), 1, "a lock that was given back may be taken again");
    }

    #[test]
    #[cfg(debug_assertions)]
    #[should_panic(expected = "a lock of rank 1 is taken while one of rank 2 is held")]
    fn the_other_order_is_caught() {
        let (outer, inner) = (Lock::new(Rank(1), ()), Lock::new(Rank(2), ()));
        inner.with(|()| outer.with(|()| ()));
    }
}
