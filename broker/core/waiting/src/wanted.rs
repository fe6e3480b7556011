//! Queued work that is cancelled if its requester goes away before it starts.
//!
//! Work piles up behind a hanging disk while its requesters time out. Cancelling frees the data that the work holds,
//! such as a batch of records. It also ensures that a recovering disk does not carry out work that was reported as
//! failed.

use std::sync::Arc;

use parking_lot::Mutex;

/// The requester's handle. Dropping it drops the value, unless the worker has already taken it.
#[derive(Debug)]
pub struct Wanted<T>(Arc<Mutex<Option<T>>>);

/// The worker's handle.
#[derive(Debug)]
pub struct Claim<T>(Arc<Mutex<Option<T>>>);

impl<T> Wanted<T> {
    /// Wraps a value, and returns the handles for the requester and the worker.
    pub fn new(wanted: T) -> (Wanted<T>, Claim<T>) {
        let shared = Arc::new(Mutex::new(Some(wanted)));
        (Wanted(Arc::clone(&shared)), Claim(shared))
    }
}

impl<T> Drop for Wanted<T> {
    fn drop(&mut self) {
        let given_up = self.0.lock().take();
        drop(given_up); // outside of the lock
    }
}

impl<T> Claim<T> {
    /// Takes the value, if it is still wanted.
    pub fn take(self) -> Option<T> {
        self.0.lock().take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_nobody_wants_any_more_is_dropped_at_once_and_not_done() {
        let held = Arc::new(());
        let (wanted, claim) = Wanted::new(Arc::clone(&held));
        drop(wanted);
        assert_eq!(Arc::strong_count(&held), 1, "it is freed before its turn comes");
        assert_eq!(claim.take(), None);
        let (wanted, claim) = Wanted::new(7);
        assert_eq!(claim.take(), Some(7));
        drop(wanted);
    }
}
