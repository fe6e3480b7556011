//! Spaces the requests to a registry. Confluent Cloud's has one rate limit for all its clients, and applications fail
//! when a migration uses it up.

use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

/// The pause after a registry has throttled a request. Its limit applies to each second.
const THROTTLED_PAUSE: Duration = Duration::from_secs(1);
/// The bounds of the interval after that, unless the configured one is longer.
const SLOWED_MIN: Duration = Duration::from_millis(100);
const SLOWED_MAX: Duration = Duration::from_secs(1);
/// Each accepted request shortens a slowed interval by this fraction, so that the full rate returns within two minutes.
const RECOVERY_DIVISOR: u32 = 100;

/// The times at which requests may be sent.
#[derive(Debug)]
pub struct Pace {
    interval_min: Duration,
    state: Mutex<State>,
}

#[derive(Debug)]
struct State {
    interval: Duration,
    next: Instant,
}

impl Pace {
    /// Allows this many requests per second.
    pub fn new(rate: u32) -> Pace {
        let interval = Duration::from_secs(1) / rate.max(1);
        Pace { interval_min: interval, state: Mutex::new(State { interval, next: Instant::now() }) }
    }

    /// Waits for the turn of one request. Idle time earns no burst.
    pub async fn wait(&self) {
        loop {
            let next = {
                let (mut state, now) = (self.state.lock(), Instant::now());
                if state.next <= now {
                    state.next = now + state.interval;
                    return;
                }
                state.next
            };
            tokio::time::sleep_until(next).await;
        }
    }

    /// Slows down after a throttled request, and speeds up a little after any other.
    pub fn on_response(&self, is_throttled: bool) {
        let mut state = self.state.lock();
        let interval = if is_throttled {
            state.next = state.next.max(Instant::now() + THROTTLED_PAUSE);
            (2 * state.interval).clamp(SLOWED_MIN, SLOWED_MAX)
        } else {
            state.interval - state.interval / RECOVERY_DIVISOR
        };
        state.interval = interval.max(self.interval_min);
    }
}
