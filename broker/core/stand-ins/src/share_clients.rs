//! Remembers the members of share groups. Their locks are at the real leader, and a Metadata request does not tell them
//! from other clients.

use std::collections::BTreeMap;
use std::net::IpAddr;

use ottla_records::crc::crc32c;
use ottla_vocabulary::{Duration, Instant};
use ottla_waiting::{Lock, ranks};

/// How long a client is remembered: twice the default of `metadata.max.age.ms`.
const REMEMBERED: Duration = Duration::from_secs(600);

/// The most clients that are remembered, in under a megabyte. One that is forgotten returns with its next request.
const CLIENTS_MAX: usize = 16_384;

/// When each address and checksum of a client id last sent a request of a share group. A collision costs only traffic.
#[derive(Debug)]
pub struct ShareClients(Lock<BTreeMap<(IpAddr, u32), Instant>>);

impl ShareClients {
    pub(crate) fn new() -> ShareClients {
        ShareClients(Lock::new(ranks::TABLE, BTreeMap::new()))
    }

    /// Notes a request of a share group.
    pub fn insert(&self, address: IpAddr, client_id: &str, now: Instant) {
        let key = (address, crc32c(client_id.as_bytes()));
        self.0.with(|clients| {
            if CLIENTS_MAX <= clients.len() {
                clients.clear();
            }
            clients.insert(key, now);
        });
    }

    /// Returns whether a client has recently sent one.
    pub fn contains(&self, address: IpAddr, client_id: &str, now: Instant) -> bool {
        let key = (address, crc32c(client_id.as_bytes()));
        self.0.with(|clients| clients.get(&key).is_some_and(|at| now < *at + REMEMBERED))
    }
}
