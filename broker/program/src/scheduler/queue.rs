//! The tasks that wait for a processor. The flow that has had the least time goes next (start-time fair queuing).
//!
//! A flow pays after each poll, because the cost cannot be predicted: a connection that has only waited may next build a large response.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::task::Waker;

use crate::memory::Caller;

/// A caller, and whether these are its light connections.
pub(super) type Flow = (Caller, bool);

/// The price of waking a task, so that a flow of cancelled tasks advances too.
const WAKE_NANOS: u64 = 10_000;

/// The place of a waiting task.
#[derive(Clone, Copy)]
pub(super) struct Ticket(pub(super) Flow, u64);

#[derive(Debug, Default)]
pub(super) struct Queue {
    lines: BTreeMap<Flow, Line>,
    /// The flows that have waiting tasks, by their starts.
    order: BTreeSet<(u64, Flow)>,
    /// The start of the task that was woken last.
    now: u64,
    tickets: u64,
}

#[derive(Debug, Default)]
struct Line {
    /// The virtual time at which the flow's next task may start.
    start: u64,
    waiting: VecDeque<(u64, Waker)>,
}

impl Queue {
    pub(super) fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    pub(super) fn len(&self) -> usize {
        self.lines.values().map(|line| line.waiting.len()).sum()
    }

    pub(super) fn contains(&self, Ticket(flow, number): Ticket) -> bool {
        self.lines.get(&flow).and_then(|line| line.waiting.front()).is_some_and(|(first, _)| *first <= number)
    }

    pub(super) fn push(&mut self, flow: Flow, waker: Waker) -> Ticket {
        self.tickets += 1;
        if self.tickets.is_multiple_of(4096) {
            self.lines.retain(|_, line| self.now < line.start || !line.waiting.is_empty());
        }
        self.lines.entry(flow).or_default().waiting.push_back((self.tickets, waker));
        self.charge(flow, 0);
        Ticket(flow, self.tickets)
    }

    pub(super) fn pop(&mut self) -> Option<Waker> {
        let (start, flow) = *self.order.first()?;
        let (_, waker) = self.lines.get_mut(&flow)?.waiting.pop_front()?;
        self.now = start;
        self.charge(flow, WAKE_NANOS);
        Some(waker)
    }

    /// Moves a flow back by the time that it has used. An idle flow saves none up.
    pub(super) fn charge(&mut self, flow: Flow, nanos: u64) {
        let line = self.lines.entry(flow).or_default();
        self.order.remove(&(line.start, flow));
        line.start = line.start.max(self.now) + nanos;
        if !line.waiting.is_empty() {
            self.order.insert((line.start, flow));
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Principal;

    use super::*;

    #[test]
    fn a_crowd_pays_for_its_time_even_if_its_tasks_looked_light() {
        let [heavy, modest] = ["heavy", "modest"].map(|user| (Caller::of(&Principal::new("User", user)), true));
        let mut queue = Queue::default();
        let crowd = [(); 100].map(|()| queue.push(heavy, Waker::noop().clone()));
        queue.charge(modest, 3_000_000);
        let ticket = queue.push(modest, Waker::noop().clone());
        while queue.pop().is_some() && queue.contains(ticket) {
            queue.charge(heavy, 2_000_000);
        }
        assert_eq!(crowd.iter().position(|ticket| queue.contains(*ticket)), Some(2));
        assert_eq!(std::iter::from_fn(|| queue.pop()).count(), 98);
        assert!(queue.is_empty());
    }
}
