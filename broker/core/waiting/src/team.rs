//! Spreads work on many logs over a limited number of a disk's threads.

use std::collections::VecDeque;
use std::fmt;
use std::future::pending;
use std::sync::Arc;

use futures_channel::oneshot;
use parking_lot::Mutex;

use crate::runtime::{Disk, Disks, Job, Work};

/// A queue of jobs for [`Work::Sweep`], of which a fixed number run at once.
pub struct Team {
    disks: Disks,
    disk: Disk,
    size: usize,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    running: usize,
    waiting: VecDeque<Job>,
}

impl fmt::Debug for Team {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Team").field("disk", &self.disk).field("size", &self.size).finish_non_exhaustive()
    }
}

impl Team {
    /// Creates a team of `size` threads. They exist only while there are jobs.
    pub fn new(disks: &Disks, disk: Disk, size: usize) -> Arc<Team> {
        Arc::new(Team { disks: disks.clone(), disk, size: size.max(1), state: Mutex::default() })
    }

    /// Returns the number of threads that have a job.
    pub fn running(&self) -> usize {
        self.state.lock().running
    }

    /// Queues a job, without waiting for it.
    pub fn queue(self: &Arc<Self>, job: Job) {
        let mut state = self.state.lock();
        state.waiting.push_back(job);
        if state.running < self.size {
            state.running += 1;
            drop(state);
            let this = Arc::clone(self);
            self.disks.queue(self.disk, Work::Sweep, move || std::iter::from_fn(|| this.next()).for_each(|job| job()));
        }
    }

    /// Calls `act` for each item, and returns the results in no particular order.
    pub async fn map<T: Send + 'static, R: Send + 'static>(
        self: Arc<Self>,
        items: Vec<T>,
        act: impl Fn(T) -> R + Send + Sync + 'static,
    ) -> Vec<R> {
        let ((done, is_done), count) = (oneshot::channel::<()>(), items.len());
        let results = Arc::new(Mutex::new(Vec::with_capacity(count)));
        // The last job to end drops the sender.
        let shared = Arc::new((act, Arc::clone(&results), done));
        for (item, shared) in items.into_iter().zip(std::iter::repeat(shared)) {
            self.queue(Box::new(move || {
                let (act, results, _done) = &*shared;
                let result = act(item);
                results.lock().push(result);
            }));
        }
        let _dropped = is_done.await;
        let results = std::mem::take(&mut *results.lock());
        // A job that was dropped or has panicked must not pass for one that has ended.
        if results.len() < count { pending().await } else { results }
    }

    fn next(&self) -> Option<Job> {
        let mut state = self.state.lock();
        let job = state.waiting.pop_front();
        if job.is_none() {
            state.running -= 1;
            state.waiting.shrink_to_fit();
        }
        job
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::simulation::Simulated;

    #[test]
    fn a_team_takes_no_more_threads_than_its_size_and_does_every_job() {
        let runtime = Simulated::new(1);
        let team = Team::new(&Disks::new(Arc::new(runtime.clone())), Disk(1), 3);
        for (jobs, threads) in [(0, 0), (2, 2), (10, 3)] {
            runtime.hang(Disk(1), Work::Sweep, true);
            let doubled = runtime.start(Arc::clone(&team).map((0..jobs).collect(), |job: u32| 2 * job));
            runtime.run();
            assert_eq!(runtime.queued(Disk(1), Work::Sweep), threads);
            runtime.resume_all();
            runtime.run();
            assert_eq!(doubled.take(), Some((0..jobs).map(|job| 2 * job).collect()));
        }
    }
}
