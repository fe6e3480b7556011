//! A semaphore that is fair to callers, where Tokio's is fair to requests.
//!
//! A free turn goes to the caller that has the fewest, and among equals in rotation. The last turn is only for a caller
//! that has none, so that it need not wait for another's slow work. A full queue refuses the caller with the most requests in it.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

use super::Caller;

/// The turns for one kind of work, shared by its clones.
#[derive(Clone, Debug)]
pub struct Turns(Arc<Mutex<State>>);

/// The right to work, until this is dropped.
#[derive(Debug)]
pub struct Turn {
    turns: Turns,
    caller: Caller,
    ticket: u64,
}

/// The refusal of a request for which the queue has no room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("at most {0} requests may wait, and this caller has the most; try again later")]
pub struct Busy(usize);

#[derive(Debug, Default)]
struct State {
    running_max: usize,
    waiting_max: usize,
    /// The tickets that have a turn.
    running: HashSet<u64>,
    waiting: usize,
    /// The waiting requests of each caller, by ticket. No queue is empty.
    queues: HashMap<Caller, BTreeMap<u64, oneshot::Sender<()>>>,
    groups: HashMap<u64, Group>,
    /// Counts all events. A ticket is its value at the request's arrival.
    clock: u64,
}

/// A group of callers with requests that run or wait.
#[derive(Debug)]
struct Group {
    running: usize,
    waiting: usize,
    /// The clock when the group arrived, or last began or ended a turn.
    served: u64,
}

impl Turns {
    /// Creates `running_max` turns, for which `waiting_max` requests may wait.
    pub fn new(running_max: usize, waiting_max: usize) -> Turns {
        Turns(Arc::new(Mutex::new(State { running_max, waiting_max, ..State::default() })))
    }

    /// Waits for a turn. This is cancel-safe.
    ///
    /// # Errors
    /// If the queue is full, or becomes full, and this caller has the most requests in it.
    pub async fn take(&self, caller: Caller) -> Result<Turn, Busy> {
        let (sender, granted) = oneshot::channel();
        let ticket = self.0.lock().enqueue(caller, sender);
        let turn = Turn { turns: self.clone(), caller, ticket };
        granted.await.map(|()| turn).map_err(|_refused| Busy(self.0.lock().waiting_max))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut state = self.turns.0.lock();
        if state.running.remove(&self.ticket) {
            state.update(self.caller, |group, now| (group.running, group.served) = (group.running - 1, now));
            state.grant();
        } else {
            state.cancel(self.caller, self.ticket);
        }
    }
}

impl State {
    fn enqueue(&mut self, caller: Caller, sender: oneshot::Sender<()>) -> u64 {
        self.update(caller, |group, _| group.waiting += 1);
        let ticket = self.clock;
        self.queues.entry(caller).or_default().insert(ticket, sender);
        self.waiting += 1;
        self.grant();
        if self.waiting_max < self.waiting {
            let newest = self.queues.iter().filter_map(|(caller, queue)| Some((*caller, *queue.keys().next_back()?)));
            let longest = newest.max_by_key(|(caller, ticket)| (caller.0.map(|id| self.groups[&id].waiting), *ticket));
            if let Some((caller, ticket)) = longest {
                self.cancel(caller, ticket);
            }
        }
        ticket
    }

    /// Gives the free turns to waiting requests.
    fn grant(&mut self) {
        while self.running.len() < self.running_max {
            let is_last = self.running.len() + 1 == self.running_max;
            let oldest = self.queues.iter().filter_map(|(caller, queue)| Some((*caller, *queue.keys().next()?)));
            let rank = |id: u64| (self.groups[&id].running, self.groups[&id].served);
            let allowed = oldest.filter(|(caller, _)| !is_last || self.groups[&caller.0[0]].running == 0);
            let Some((caller, ticket)) = allowed.min_by_key(|(caller, ticket)| (caller.0.map(rank), *ticket)) else {
                return;
            };
            self.running.insert(ticket);
            self.update(caller, |group, now| (group.running, group.served) = (group.running + 1, now));
            if let Some(sender) = self.cancel(caller, ticket) {
                // If the request has just been dropped, its `Turn` is about to end the turn.
                let _ = sender.send(());
            }
        }
    }

    /// Takes a request out of its queue. Dropping the result refuses it.
    fn cancel(&mut self, caller: Caller, ticket: u64) -> Option<oneshot::Sender<()>> {
        let queue = self.queues.get_mut(&caller)?;
        let sender = queue.remove(&ticket)?;
        if queue.is_empty() {
            self.queues.remove(&caller);
        }
        self.waiting -= 1;
        self.update(caller, |group, _| group.waiting -= 1);
        Some(sender)
    }

    /// Advances the clock and changes the groups of a caller. A group without requests is forgotten.
    fn update(&mut self, caller: Caller, change: impl Fn(&mut Group, u64)) {
        self.clock += 1;
        for id in caller.0 {
            let group = self.groups.entry(id).or_insert(Group { running: 0, waiting: 0, served: self.clock });
            change(group, self.clock);
            if group.running + group.waiting == 0 {
                self.groups.remove(&id);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use futures::future::{BoxFuture, MaybeDone, maybe_done};

    use super::*;
    use crate::fair::caller::tests::caller;

    type Asking<'a> = MaybeDone<BoxFuture<'a, Result<Turn, Busy>>>;

    /// Runs steps such as `a` (a request from that address), `a1` (with that header) and `-2` (the third request ends).
    /// Returns the state of each request: running, waiting, busy or ended.
    fn check(running_max: usize, waiting_max: usize, steps: &str) -> String {
        let turns = Turns::new(running_max, waiting_max);
        let mut requests: Vec<Asking<'_>> = Vec::new();
        for step in steps.split(' ') {
            match step.split_at(1) {
                ("-", index) => requests[index.parse::<usize>().unwrap()] = MaybeDone::Gone,
                (host, forged) => {
                    requests.push(maybe_done(turns.take(caller(&format!("{host}:: for 1.1.1.{forged}"))).boxed()));
                }
            }
            // The newest comes first, because it may displace another.
            for request in requests.iter_mut().rev().filter(|request| !matches!(request, MaybeDone::Gone)) {
                request.now_or_never();
            }
        }
        let states = requests.into_iter().map(|request| match request {
            MaybeDone::Done(Ok(_)) => 'r',
            MaybeDone::Future(_) => 'w',
            MaybeDone::Done(Err(_)) => 'b',
            MaybeDone::Gone => '-',
        });
        let states = states.collect();
        let state = turns.0.lock();
        assert!(state.groups.is_empty() && state.queues.is_empty() && state.running.is_empty() && state.waiting == 0);
        states
    }

    #[test]
    fn one_caller_takes_neither_all_turns_nor_the_whole_queue() {
        for (running_max, waiting_max, steps, expected) in [
            (3, 9, "a a a b", "rrwr"),
            (3, 9, "a1 a2 a3 b", "rrwr"),
            (3, 9, "a a a b c -0", "-rwrr"),
            (3, 9, "a1 a1 a1 a2 -0", "-rwr"),
            (1, 9, "a a a b b -0", "-wwrw"),
            (1, 9, "a a a b b -0 -3", "-rw-w"),
            (1, 9, "a a a -1 -0", "--r"),
            (1, 2, "a a a a", "rwwb"),
            (1, 2, "a a1 a2 b", "rwbw"),
            (1, 2, "a a b c", "rwwb"),
        ] {
            assert_eq!(check(running_max, waiting_max, steps), expected, "{steps}");
        }
    }
}
