//! The addresses to which a proxy forwards: a fixed one, or the ready pods of a Service. Like a cloud's load balancer,
//! which first waits for several health checks, a backend adopts each new pod late.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::kubernetes::kubernetes;
use crate::repeater::Repeater;

/// The time from a pod's readiness to its first connection. By default, AWS waits for three checks that are 10 s apart.
const DELAY: Duration = Duration::from_secs(30);
/// The interval at which a Service's pods are read.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// A set of addresses that take connections in turn.
#[derive(Clone, Debug)]
pub struct Backend {
    targets: Arc<Mutex<Targets>>,
    _follower: Option<Arc<Repeater>>,
}

#[derive(Debug, Default)]
struct Targets {
    /// The time from which each address gets connections.
    adoptions: BTreeMap<SocketAddr, Instant>,
    turn: usize,
}

impl Backend {
    /// Returns a backend that always has this address.
    #[must_use]
    pub fn fixed(address: SocketAddr) -> Backend {
        let targets = Targets { adoptions: [(address, Instant::now())].into(), turn: 0 };
        Backend { targets: Arc::new(Mutex::new(targets)), _follower: None }
    }

    /// Returns a backend that follows the pods of a Service with one port.
    #[must_use]
    pub fn following(namespace: &str, service: &str) -> Backend {
        let (namespace, selector) = (namespace.to_owned(), format!("kubernetes.io/service-name={service}"));
        let targets = Arc::<Mutex<Targets>>::default();
        let shared = Arc::clone(&targets);
        let follower = Repeater::start(POLL_INTERVAL, move || {
            let slices = kubernetes().reader().list(&namespace, "endpointslices", &selector)?;
            lock(&shared).observe(slices.iter().flat_map(ready_addresses), Instant::now());
            Ok(())
        });
        Backend { targets, _follower: Some(Arc::new(follower)) }
    }

    /// Returns the address for the next connection, if any has been adopted.
    #[must_use]
    pub fn choose(&self) -> Option<SocketAddr> {
        lock(&self.targets).choose(Instant::now())
    }
}

impl Targets {
    fn observe(&mut self, ready: impl IntoIterator<Item = SocketAddr>, now: Instant) {
        let adoption = |address| (address, self.adoptions.get(&address).copied().unwrap_or(now + DELAY));
        self.adoptions = ready.into_iter().map(adoption).collect();
    }

    fn choose(&mut self, now: Instant) -> Option<SocketAddr> {
        let adopted: Vec<_> = self.adoptions.iter().filter(|(_, from)| **from <= now).collect();
        self.turn += 1;
        Some(*adopted[self.turn.checked_rem(adopted.len())?].0)
    }
}

fn lock(targets: &Mutex<Targets>) -> MutexGuard<'_, Targets> {
    targets.lock().unwrap_or_else(PoisonError::into_inner)
}

fn ready_addresses(slice: &Value) -> impl Iterator<Item = SocketAddr> {
    let endpoints = slice["endpoints"].as_array().into_iter().flatten();
    endpoints.filter(|endpoint| endpoint["conditions"]["ready"] == true).filter_map(|endpoint| {
        let port = slice["ports"][0]["port"].as_u64()?.try_into().ok()?;
        Some(SocketAddr::new(endpoint["addresses"][0].as_str()?.parse().ok()?, port))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_ready_pod_is_adopted_late_and_dropped_at_once() {
        let (mut targets, start) = (Targets::default(), Instant::now());
        let mut check = |seconds, ready: &[&str], expected: &[&str]| {
            let endpoint = |ip| json!({"addresses": [ip], "conditions": {"ready": ready.contains(&ip)}});
            let slice = json!({"ports": [{"port": 9}], "endpoints": [endpoint("10.0.0.1"), endpoint("fd00::2")]});
            let now = start + Duration::from_secs(seconds);
            targets.observe(ready_addresses(&slice), now);
            let mut chosen: Vec<_> = (0..2).filter_map(|_| targets.choose(now)).map(|it| it.to_string()).collect();
            chosen.sort();
            assert_eq!(chosen, expected, "after {seconds} s");
        };
        check(0, &["10.0.0.1"], &[]);
        check(29, &["10.0.0.1", "fd00::2"], &[]);
        check(30, &["10.0.0.1", "fd00::2"], &["10.0.0.1:9", "10.0.0.1:9"]);
        check(59, &["10.0.0.1", "fd00::2"], &["10.0.0.1:9", "[fd00::2]:9"]);
        check(60, &["fd00::2"], &["[fd00::2]:9", "[fd00::2]:9"]);
        check(61, &["10.0.0.1"], &[]);
    }
}
