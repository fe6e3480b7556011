//! The heartbeats that have no response yet.
//!
//! An overdue one keeps running beside its successors. Dropping it would close its connection, which the controller takes
//! for the death of the broker unless it knows another one. And if all responses are late, none would ever be read.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;

/// Each call has a connection. Beyond this number, one in the middle is dropped: the oldest are nearest to their
/// responses, and the newest keep the session alive.
const CALLS_MAX: usize = 8;

/// Calls, from the oldest to the newest.
pub(super) struct Unanswered<Call>(Vec<Pin<Box<Call>>>);

impl<T, E, Call: Future<Output = Result<T, E>>> Unanswered<Call> {
    pub(super) fn new() -> Self {
        Unanswered(Vec::new())
    }

    pub(super) fn push(&mut self, call: Call) {
        if self.0.len() == CALLS_MAX {
            self.0.remove(CALLS_MAX / 2);
        }
        self.0.push(Box::pin(call));
    }

    /// Returns the next result, and whether it is that of the newest call. A success drops the older calls.
    pub(super) async fn next(&mut self) -> (Result<T, E>, bool) {
        poll_fn(|task| {
            for index in 0..self.0.len() {
                let Poll::Ready(result) = self.0[index].as_mut().poll(task) else { continue };
                let (is_newest, first) = (index + 1 == self.0.len(), if result.is_ok() { 0 } else { index });
                self.0.drain(first..=index);
                return Poll::Ready((result, is_newest));
            }
            Poll::Pending
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn the_oldest_and_the_newest_calls_run_until_a_later_one_succeeds() {
        let (results, mut calls) = (vec![Cell::new(Poll::Pending); 20], Unanswered::new());
        results.iter().for_each(|result| calls.push(poll_fn(|_| result.get())));
        let (ok, failed, dropped, older, newest) =
            (Ok(()), Err(()), Poll::Pending, Poll::Ready(false), Poll::Ready(true));
        for (index, result, expected) in
            [(10, ok, dropped), (1, failed, older), (0, ok, older), (16, ok, older), (2, ok, dropped), (19, ok, newest)]
        {
            results[index].set(Poll::Ready(result));
            let next = pin!(calls.next()).poll(&mut Context::from_waker(Waker::noop()));
            assert_eq!(next, expected.map(|is_newest| (result, is_newest)), "call {index}");
        }
    }
}
