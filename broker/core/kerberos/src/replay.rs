//! Remembers recent authenticators, so that a recorded login cannot be sent again (RFC 4120, section 3.2.3).

use std::collections::{BTreeMap, BTreeSet};

use aws_lc_rs::digest::{SHA256, digest};
use ottla_vocabulary::Timestamp;
use parking_lot::Mutex;

/// How far the clocks of client, KDC and server may differ. Five minutes is the default of all implementations.
pub(crate) const SKEW_MS_MAX: i64 = 300_000;
/// About 12 MiB. Above 800 logins per second, the tolerance for slow clocks shrinks so that memory stays bounded.
const ENTRIES_MAX: usize = 250_000;

/// The authenticators that a process has accepted, sharded by a hash of the client's name. Eviction takes from the
/// largest shard, so a client that fills the cache with post-dated authenticators locks out only its own shard.
#[derive(Debug, Default)]
pub struct ReplayCache(Mutex<BTreeMap<u8, Seen>>);

#[derive(Debug, Default)]
struct Seen {
    /// The client's time and a hash of each authenticator.
    entries: BTreeSet<(i64, [u8; 16])>,
    /// Authenticators up to this time may have been forgotten, so all of them count as seen.
    forgotten: i64,
}

impl ReplayCache {
    /// Records an authenticator, and returns whether it is new.
    pub(crate) fn insert(&self, client: &str, authenticator: &[u8], time: Timestamp, now: Timestamp) -> bool {
        let hash = *digest(&SHA256, authenticator).as_ref().first_chunk().expect("a hash is longer");
        let shard = digest(&SHA256, client.as_bytes()).as_ref()[0];
        let mut shards = self.0.lock();
        for seen in shards.values_mut() {
            while seen.entries.first().is_some_and(|(oldest, _)| *oldest < now.0 - SKEW_MS_MAX) {
                seen.forget_oldest();
            }
        }
        let count: usize = shards.values().map(|seen| seen.entries.len()).sum();
        if ENTRIES_MAX <= count
            && let Some(largest) = shards.values_mut().max_by_key(|seen| seen.entries.len())
        {
            largest.forget_oldest();
        }
        let seen = shards.entry(shard).or_default();
        seen.forgotten < time.0 && seen.entries.insert((time.0, hash))
    }
}

impl Seen {
    fn forget_oldest(&mut self) {
        if let Some((oldest, _)) = self.entries.pop_first() {
            self.forgotten = oldest;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_authenticator_that_was_evicted_is_still_refused() {
        let cache = ReplayCache::default();
        let count = || cache.0.lock().values().map(|seen| seen.entries.len()).sum::<usize>();
        assert!((1..=ENTRIES_MAX as i64 + 5).all(|time| cache.insert("mallory", b"a", Timestamp(time), Timestamp(0))));
        assert_eq!(count(), ENTRIES_MAX);
        assert!(!cache.insert("mallory", b"a", Timestamp(5), Timestamp(0)));
        assert!(cache.insert("alice", b"b", Timestamp(1), Timestamp(1)), "other clients are not locked out");
        assert!(cache.insert("mallory", b"a", Timestamp(900_000), Timestamp(900_000)));
        assert_eq!(count(), 1);
    }
}
