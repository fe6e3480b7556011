//! The queue of one kind of work on one disk. Callers take turns, and the node's own work, such as replication, gets every second turn.

use std::collections::VecDeque;

use ottla_waiting::Job;
use parking_lot::Mutex;

use crate::memory::Caller;

pub(super) struct Lane {
    threads_max: usize,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The jobs of each caller that has any, in the order of their turns.
    turns: VecDeque<(Option<Caller>, VecDeque<Job>)>,
    threads: usize,
}

impl std::fmt::Debug for Lane {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Lane").field("threads_max", &self.threads_max).finish_non_exhaustive()
    }
}

impl Lane {
    pub(super) fn new(threads_max: usize) -> Lane {
        Lane { threads_max, state: Mutex::default() }
    }

    /// Adds a job. Returns whether a thread must be started for it.
    pub(super) fn push(&self, caller: Option<Caller>, job: Job) -> bool {
        // A single thread promises to keep the order.
        let caller = caller.filter(|_| 1 < self.threads_max);
        let mut state = self.state.lock();
        match state.turns.iter_mut().find(|(waiting, _)| *waiting == caller) {
            Some((_, jobs)) => jobs.push_back(job),
            None => state.line_up(caller, VecDeque::from([job])),
        }
        let must_start = state.threads < self.threads_max;
        state.threads += usize::from(must_start);
        must_start
    }

    /// Runs jobs until the queue is empty.
    pub(super) fn work(&self) {
        while let Some(job) = self.pop() {
            // If a job panics, its caller sees the result dropped. The remaining jobs still run.
            if std::panic::catch_unwind(std::panic::AssertUnwindSafe(job)).is_err() {
                tracing::error!("work on a disk broke an invariant");
            }
        }
    }

    /// Takes the next job, or else counts this thread out.
    fn pop(&self) -> Option<Job> {
        let mut state = self.state.lock();
        let Some((caller, mut jobs)) = state.turns.pop_front() else {
            state.threads -= 1;
            return None;
        };
        let job = jobs.pop_front();
        if !jobs.is_empty() {
            state.line_up(caller, jobs);
        }
        job
    }
}

impl State {
    fn line_up(&mut self, caller: Option<Caller>, jobs: VecDeque<Job>) {
        let place = if caller.is_some() { self.turns.len() } else { self.turns.len().min(1) };
        self.turns.insert(place, (caller, jobs));
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Principal;

    use super::*;

    /// Returns the order in which jobs run. Each letter stands for a caller, and a dot for the node.
    fn served(threads_max: usize, jobs: &str) -> String {
        let lane = Lane::new(threads_max);
        let (tell, told) = std::sync::mpsc::channel();
        for name in jobs.chars() {
            let caller = (name != '.').then(|| Caller::of(&Principal::new("User", &name.to_string())));
            let tell = tell.clone();
            lane.push(caller, Box::new(move || tell.send(name).unwrap()));
        }
        lane.work();
        told.try_iter().collect()
    }

    #[test]
    fn the_node_and_other_callers_pass_a_backlog_unless_the_lane_is_ordered() {
        assert_eq!(served(4, "aaaaabbc..."), "a.b.c.abaaa");
        assert_eq!(served(1, "aaaaabbc..."), "aaaaabbc...");
    }
}
