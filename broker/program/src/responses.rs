//! The responses that a connection still owes, in request order.
//!
//! Responses that are ready at the same time are joined, so that they take one system call and wake the client once.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::task::{Context, Poll};

use ottla_api::{Answer, Close, ErrorCounts, Overlap, WEIGHT_MAX, WEIGHT_USUAL};
use ottla_waiting::MaybeReady;

use crate::metrics::{Answered, RequestTimes, Sending, Timing};

/// A queue of answers, each available or pending.
pub(crate) struct Responses<'a> {
    queue: VecDeque<(MaybeReady<Answer>, Timing, usize)>,
    /// The sum of their weights.
    weight: usize,
    /// The requests whose answers have left the queue, until these are sent.
    answered: Vec<Answered>,
    times: &'a RequestTimes,
}

impl<'a> Responses<'a> {
    pub(crate) fn new(times: &'a RequestTimes) -> Responses<'a> {
        Responses { queue: VecDeque::new(), weight: 0, answered: Vec::new(), times }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.queue.is_empty()
    }

    pub(crate) fn is_full(&self) -> bool {
        WEIGHT_MAX <= self.weight
    }

    pub(crate) fn clear(&mut self) {
        self.queue = VecDeque::new();
        self.weight = 0;
    }

    pub(crate) fn push(&mut self, answer: MaybeReady<Answer>, mut timing: Timing, weight: usize) {
        timing.is_deferred = matches!(answer, MaybeReady::Later(_));
        self.weight += weight;
        self.queue.push_back((answer, timing, weight));
    }

    /// Waits for the oldest answer, and joins it with the replies behind it that are ready too. Never completes if the
    /// queue is empty. Dropping the future loses nothing.
    pub(crate) fn next(&mut self) -> impl Future<Output = Answer> {
        poll_fn(|task| self.poll_next(task))
    }

    /// Like [`Responses::next`], but returns `None` if the `overlap` of the newest request becomes allowed first.
    pub(crate) fn next_before(&mut self, overlap: &Overlap) -> impl Future<Output = Option<Answer>> {
        let awaits_append = matches!(overlap, Overlap::OnceAppended(_)) && !overlap.is_allowed();
        poll_fn(move |task| {
            // The earlier requests have all allowed an overlap, so this append need not wait for their commits.
            if awaits_append && let Some((newest, ..)) = self.queue.back_mut() {
                advance(newest, task);
            }
            match self.poll_next(task) {
                Poll::Pending if awaits_append && overlap.is_allowed() => Poll::Ready(None),
                polled => polled.map(Some),
            }
        })
    }

    fn poll_next(&mut self, task: &mut Context<'_>) -> Poll<Answer> {
        let Some(mut answer) = self.pop_ready(task, |_| true) else { return Poll::Pending };
        if let Answer::Reply(reply) = &mut answer {
            let is_plain = |next: &Answer| matches!(next, Answer::Reply(next) if next.splices.is_empty());
            while let Some(Answer::Reply(next)) = self.pop_ready(task, is_plain) {
                reply.bytes.extend_from_slice(&next.bytes);
                reply.mute_ms = reply.mute_ms.max(next.mute_ms);
            }
        }
        Poll::Ready(answer)
    }

    /// Counts the requests behind the last result of [`Responses::next`].
    pub(crate) fn on_sent(&mut self, sending: &Sending) {
        self.times.record(&self.answered, sending);
        self.answered.clear();
        self.answered.shrink_to(WEIGHT_MAX / WEIGHT_USUAL);
    }

    /// Removes the oldest answer if it is available and wanted.
    fn pop_ready(&mut self, task: &mut Context<'_>, is_wanted: impl Fn(&Answer) -> bool) -> Option<Answer> {
        let (oldest, ..) = self.queue.front_mut()?;
        advance(oldest, task);
        let (answer, timing, weight) =
            self.queue.pop_front_if(|(oldest, ..)| matches!(oldest, MaybeReady::Now(answer) if is_wanted(answer)))?;
        self.weight -= weight;
        let MaybeReady::Now(mut answer) = answer else { return None };
        let (throttle_ms, errors) = match &mut answer {
            Answer::Reply(reply) => (reply.mute_ms, std::mem::take(&mut reply.errors)),
            Answer::Silent { mute_ms } => (*mute_ms, ErrorCounts::default()),
            Answer::Close(Close::UnacknowledgedProduce(errors)) => (0, std::mem::take(errors)),
            Answer::Close(_) => (0, ErrorCounts::default()),
        };
        // Most connections send one answer at a time, and a vector would start with room for four.
        self.answered.reserve_exact(usize::from(self.answered.is_empty()));
        self.answered.push(Answered { timing, throttle_ms, errors });
        Some(answer)
    }
}

/// Polls a pending answer, and keeps its result.
fn advance(answer: &mut MaybeReady<Answer>, task: &mut Context<'_>) {
    if let MaybeReady::Later(pending) = answer
        && let Poll::Ready(ready) = pending.as_mut().poll(task)
    {
        *answer = MaybeReady::Now(ready);
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;
    use std::pin::pin;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::task::Waker;
    use std::time::Duration;

    use ottla_api::Reply;
    use tokio::sync::oneshot;

    use super::*;

    fn reply(byte: u8) -> Answer {
        Answer::Reply(Reply { bytes: vec![byte], ..Reply::default() })
    }

    /// Polls once, and returns the bytes to send. They are empty for an answer that is no reply.
    fn ready(responses: &mut Responses<'_>) -> Option<Vec<u8>> {
        match pin!(responses.next()).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(Answer::Reply(reply)) => Some(reply.bytes),
            Poll::Ready(_) => Some(Vec::new()),
            Poll::Pending => None,
        }
    }

    #[test]
    fn ready_replies_are_joined_and_never_overtake_a_pending_one() {
        let (times, started) = (RequestTimes::default(), Timing::start(&[], Duration::ZERO));
        let (mut responses, (commit, committed)) = (Responses::new(&times), oneshot::channel());
        responses.push(MaybeReady::Now(reply(1)), started, 1);
        responses.push(MaybeReady::Now(reply(2)), started, 1);
        responses.push(MaybeReady::Later(Box::pin(async { reply(committed.await.unwrap()) })), started, 1);
        responses.push(MaybeReady::Now(reply(4)), started, 1);
        responses.push(MaybeReady::Now(Answer::Close(Close::NoController)), started, 1);
        assert_eq!(ready(&mut responses), Some(vec![1, 2]));
        assert_eq!(ready(&mut responses), None);
        commit.send(3).unwrap();
        assert_eq!(ready(&mut responses), Some(vec![3, 4]));
        assert_eq!(ready(&mut responses), Some(Vec::new()));
        assert!(responses.is_empty());
    }

    #[test]
    fn the_wait_for_an_append_ends_once_and_before_any_commit() {
        let times = RequestTimes::default();
        let started = Timing::start(&[], Duration::ZERO);
        let mut responses = Responses::new(&times);
        let (append, appended) = oneshot::channel::<bool>();
        let flag = Arc::<AtomicBool>::default();
        let overlap = Overlap::OnceAppended(Arc::clone(&flag));
        let late = async move {
            let is_appended = appended.await.unwrap();
            flag.store(is_appended, Ordering::Relaxed);
            pending::<Answer>().await
        };
        responses.push(MaybeReady::Later(Box::pin(pending::<Answer>())), started, 1);
        responses.push(MaybeReady::Later(Box::pin(late)), started, 1);
        let task = &mut Context::from_waker(Waker::noop());
        assert!(pin!(responses.next_before(&overlap)).poll(task).is_pending());
        append.send(true).unwrap();
        assert!(matches!(pin!(responses.next_before(&overlap)).poll(task), Poll::Ready(None)));
        assert!(pin!(responses.next_before(&overlap)).poll(task).is_pending(), "a full connection would spin");
    }

    #[test]
    fn a_connection_owes_eight_usual_answers_or_many_light_ones() {
        let (times, started) = (RequestTimes::default(), Timing::start(&[], Duration::ZERO));
        let mut responses = Responses::new(&times);
        for (weight, expected) in [(WEIGHT_USUAL, 8), (4, 2000)] {
            for _ in 0..expected {
                assert!(!responses.is_full());
                responses.push(MaybeReady::Now(reply(0)), started, weight);
            }
            assert!(responses.is_full());
            assert_eq!(ready(&mut responses), Some(vec![0; expected]));
        }
    }
}
