//! Limits the rate of new connections (KIP-612): for the broker, for a listener and for an address.
//!
//! Connections are counted in windows of one second. At the limit of the broker or a listener, nothing is accepted until the next
//! window. An address is known only after accepting, so its excess connections are closed; they do not count against the others.

use std::collections::HashMap;
use std::net::IpAddr;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

const WINDOW: Duration = Duration::from_secs(1);

/// The limits that apply to a listener, in connections per second.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RateLimits {
    pub(crate) all: Option<u32>,
    pub(crate) of_listener: Option<u32>,
    pub(crate) of_address: Option<u32>,
}

/// The new connections of a group of listeners.
#[derive(Debug, Default)]
pub(crate) struct ConnectionRate(Mutex<Window>);

#[derive(Debug, Default)]
struct Window {
    end: Option<Instant>,
    all: u32,
    by_listener: HashMap<String, u32>,
    /// Bounded by the number of connections that can be accepted in one window.
    by_address: HashMap<IpAddr, u32>,
}

impl ConnectionRate {
    /// Waits until a listener may accept one more connection. As in Kafka, that takes at most one window, even with a limit of 0.
    pub(crate) async fn wait(&self, listener: &str, limits: RateLimits) {
        let end = {
            let window = self.0.lock();
            let own = window.by_listener.get(listener).copied().unwrap_or(0);
            let is_used_up =
                limits.all.is_some_and(|max| max <= window.all) || limits.of_listener.is_some_and(|max| max <= own);
            window.end.filter(|_| is_used_up)
        };
        if let Some(end) = end {
            tokio::time::sleep_until(end).await;
        }
    }

    /// Counts an accepted connection. Returns whether its address is within its limit.
    pub(crate) fn count(&self, listener: &str, address: IpAddr, limits: RateLimits) -> bool {
        let (mut window, now) = (self.0.lock(), Instant::now());
        if window.end.is_none_or(|end| end <= now) {
            *window = Window { end: Some(now + WINDOW), ..Window::default() };
        }
        if let Some(max) = limits.of_address {
            let count = window.by_address.entry(address.to_canonical()).or_default();
            if max <= *count {
                return false;
            }
            *count += 1;
        }
        window.all += u32::from(limits.all.is_some());
        if limits.of_listener.is_some() {
            *window.by_listener.entry(listener.to_owned()).or_default() += 1;
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes connections such as `A1`, to listener A from address 1. Returns the second in which each is accepted, or `-`.
    async fn accepted(limits: RateLimits, connections: &str) -> String {
        let (rate, start, mut seconds) = (ConnectionRate::default(), Instant::now(), Vec::new());
        for (listener, address) in connections.split(' ').map(|word| word.split_at(1)) {
            rate.wait(listener, limits).await;
            let is_within = rate.count(listener, [10, 0, 0, address.parse().unwrap()].into(), limits);
            seconds.push(if is_within { start.elapsed().as_secs().to_string() } else { "-".to_owned() });
        }
        seconds.join(" ")
    }

    #[tokio::test(start_paused = true)]
    async fn excess_connections_wait_and_those_of_one_address_are_closed() {
        for (all, of_listener, of_address, connections, expected) in [
            (None, None, None, "A1 A1 A1", "0 0 0"),
            (Some(2), None, None, "A1 B2 A3 B4 A5", "0 0 1 1 2"),
            (Some(0), None, None, "A1 A1 A1", "0 1 2"),
            (None, Some(2), None, "A1 A1 B1 B1 A1", "0 0 0 0 1"),
            (Some(2), None, Some(1), "A1 A1 B1 A2 A1", "0 - - 0 1"),
        ] {
            assert_eq!(accepted(RateLimits { all, of_listener, of_address }, connections).await, expected);
        }
    }
}
