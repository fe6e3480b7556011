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
pub(super) struct Pace {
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
    pub(super) fn new(rate: u32) -> Pace {
        let interval = Duration::from_secs(1) / rate.max(1);
        Pace { interval_min: interval, state: Mutex::new(State { interval, next: Instant::now() }) }
    }

    /// Waits for the turn of one request. Idle time earns no burst.
    pub(super) async fn wait(&self) {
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
    pub(super) fn on_response(&self, is_throttled: bool) {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn requests_are_spaced_and_slow_down_after_throttling() {
        let pace = Pace::new(20);
        let millis = async |requests: usize| {
            let began = Instant::now();
            futures::future::join_all((0..requests).map(|_| pace.wait())).await;
            began.elapsed().as_millis()
        };
        tokio::time::sleep(Duration::from_secs(60)).await;
        assert_eq!(millis(21).await, 1000);
        pace.on_response(true);
        assert_eq!(millis(11).await, 2000);
        (0..100).for_each(|_| pace.on_response(false));
        pace.wait().await;
        assert_eq!(millis(20).await, 1000);
    }
}
