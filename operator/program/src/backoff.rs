//! The delay before a failed watch starts again.

use std::time::Duration;

use kube::runtime::utils::Backoff;
use kube::runtime::watcher::DefaultBackoff;
use tokio::time::Instant;

/// A watch that has run this long without an error counts as healthy, and its next delay is the shortest again.
const HEALTHY: Duration = Duration::from_secs(30);

/// kube's default backoff, reset by time instead of by events. A watch emits an event before every list, even one that
/// fails, so the default never grows.
#[derive(Default)]
pub(crate) struct Growing {
    delays: DefaultBackoff,
    resumed_at: Option<Instant>,
}

impl Iterator for Growing {
    type Item = Duration;

    fn next(&mut self) -> Option<Duration> {
        if self.resumed_at.is_some_and(|at| HEALTHY <= at.elapsed()) {
            self.delays.reset();
        }
        let delay = self.delays.next()?;
        self.resumed_at = Some(Instant::now() + delay);
        Some(delay)
    }
}

impl Backoff for Growing {
    fn reset(&mut self) {}
}
