//! Exponential backoff with jitter. The pause doubles up to one second, so that a restarting broker is not flooded, and
//! is randomized, so that its clients do not all return at once.

use std::hash::{BuildHasher, RandomState};
use std::time::Duration;

use tokio::time::Instant;

/// The first pause, as in the Java client. A leader change often takes no longer.
const PAUSE_MIN: Duration = Duration::from_millis(100);
/// The longest pause, which is the most that a client adds to an outage.
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// The time without a failure after which the pause is reset.
const MEMORY: Duration = Duration::from_secs(5);

/// The pauses between attempts at one operation.
#[derive(Debug)]
pub struct Backoff {
    first: Duration,
    pause: Duration,
    last: Option<Instant>,
}

impl Default for Backoff {
    fn default() -> Backoff {
        Backoff::new()
    }
}

impl Backoff {
    /// Starts with the default pause.
    pub fn new() -> Backoff {
        Backoff::starting_at(PAUSE_MIN)
    }

    /// Starts with the given pause.
    pub(crate) fn starting_at(first: Duration) -> Backoff {
        Backoff { first, pause: first, last: None }
    }

    /// Returns the length of the next pause.
    pub(crate) fn next(&mut self) -> Duration {
        let now = Instant::now();
        if self.last.is_none_or(|last| last + MEMORY < now) {
            self.pause = self.first;
        }
        self.last = Some(now);
        let pause = self.pause;
        self.pause = (pause * 2).min(PAUSE_MAX);
        // The standard library's random hash keys avoid a dependency on a random number generator.
        let percent = 80 + RandomState::new().hash_one(()) % 21;
        pause * percent as u32 / 100
    }

    /// Waits for the length of the next pause.
    pub async fn wait(&mut self) {
        let pause = self.next();
        tokio::time::sleep(pause).await;
    }
}
