//! Decides how many workers may rest under a steady, light load.
//!
//! tokio wakes another worker whenever two tasks are ready. For small requests, the wake-up and the cold caches cost more
//! than the second worker saves.

use std::time::Duration;

use rustix::time::{ClockId, clock_gettime};
use tokio::runtime::Handle;

use super::WATCH_INTERVAL;

/// The number of checks over which the CPU time is averaged.
const WINDOW_CHECKS: u32 = 10;
/// The share of a processor that one worker is meant to use. Beyond it, requests would queue noticeably.
const UTILIZATION_MAX: f64 = 0.5;

#[derive(Debug)]
pub(super) struct Demand {
    processors: usize,
    resting: usize,
    /// The process's CPU time at the start of the window.
    cpu_time: Duration,
    checks: u32,
    /// The number of times that workers had fallen idle or left that state, at the last check.
    transitions: u64,
}

impl Demand {
    pub(super) fn new(processors: usize) -> Demand {
        Demand { processors, resting: 0, cpu_time: Duration::ZERO, checks: 0, transitions: 0 }
    }

    /// Returns the number of workers that may rest until the next check. None may unless the load `is_steady`.
    pub(super) fn check(&mut self, runtime: &Handle, is_steady: bool) -> usize {
        let keeps_up = self.has_been_idle(runtime);
        self.decide(is_steady && keeps_up, || clock_gettime(ClockId::ProcessCPUTime).try_into().unwrap_or_default())
    }

    /// Returns whether any worker has been without a task since the last check.
    fn has_been_idle(&mut self, runtime: &Handle) -> bool {
        let metrics = runtime.metrics();
        let counts = || (0..metrics.num_workers()).map(|worker| metrics.worker_park_unpark_count(worker));
        let before = std::mem::replace(&mut self.transitions, counts().sum());
        before != self.transitions || counts().any(|count| count % 2 == 1)
    }

    fn decide(&mut self, is_calm: bool, cpu_time: impl Fn() -> Duration) -> usize {
        if !is_calm {
            self.resting = 0;
            self.checks = 0;
            return 0;
        }
        if self.checks == 0 {
            self.cpu_time = cpu_time();
        } else if self.checks == WINDOW_CHECKS {
            let before = std::mem::replace(&mut self.cpu_time, cpu_time());
            let cores = self.cpu_time.saturating_sub(before).div_duration_f64(WATCH_INTERVAL * WINDOW_CHECKS);
            let needed = 1 + (cores / UTILIZATION_MAX) as usize;
            self.resting = self.processors.saturating_sub(needed);
            self.checks = 0;
        }
        self.checks += 1;
        self.resting
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workers_rest_by_the_load_and_all_return_at_the_first_trouble() {
        let mut demand = Demand::new(8);
        let mut cpu_time = Duration::ZERO;
        assert_eq!(demand.decide(true, || cpu_time), 0);
        for (cores, resting) in [(0.3, 7), (1.2, 5), (6.0, 0), (0.0, 7)] {
            for _ in 0..WINDOW_CHECKS {
                cpu_time += WATCH_INTERVAL.mul_f64(cores);
                demand.decide(true, || cpu_time);
            }
            assert_eq!(demand.resting, resting, "{cores} cores");
        }
        assert_eq!(demand.decide(false, || cpu_time), 0);
        for _ in 0..WINDOW_CHECKS {
            assert_eq!(demand.decide(true, || cpu_time), 0);
        }
    }

    #[test]
    fn a_long_task_on_the_only_worker_is_noticed() {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(1).build().unwrap();
        let (step, steps) = std::sync::mpsc::sync_channel(0);
        runtime.spawn(async move { steps.iter().count() });
        step.send(()).unwrap();
        let mut demand = Demand::new(1);
        demand.has_been_idle(runtime.handle());
        assert!(!demand.has_been_idle(runtime.handle()));
    }
}
