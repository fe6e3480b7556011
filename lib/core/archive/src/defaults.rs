//! Decides which settings a restored topic needs, so that other defaults do not change which records it keeps.

use crate::manifest::{Config, Topic};

pub(crate) const POLICY: &str = "cleanup.policy";
const TOMBSTONE_MS: &str = "delete.retention.ms";
pub(crate) const RETENTION_BYTES: &str = "retention.bytes";
pub(crate) const RETENTION_MS: &str = "retention.ms";

/// The keys that decide which records a topic keeps.
pub const KEYS: [&str; 7] = [
    POLICY,
    TOMBSTONE_MS,
    "max.compaction.lag.ms",
    "message.timestamp.type",
    "min.compaction.lag.ms",
    RETENTION_BYTES,
    RETENTION_MS,
];

impl Topic {
    /// Returns the settings that the topic needs besides its own, in a cluster with these defaults. A default that is
    /// missing may have any value.
    pub fn overrides(&self, defaults: &Config, now: i64) -> Config {
        let mut wanted = if self.effective.is_empty() { self.infer(defaults, now) } else { self.effective.clone() };
        wanted.retain(|key, value| !self.config.contains_key(key) && defaults.get(key) != Some(value));
        wanted
    }

    /// Derives settings from a backup that has only recorded whether the topic was compacted. A limit is lifted if it
    /// would delete restored records at once.
    fn infer(&self, defaults: &Config, now: i64) -> Config {
        let policy = if self.tombstone_ms.is_some() { "compact" } else { "delete" };
        let mut wanted = Config::from([(POLICY.to_owned(), policy.to_owned())]);
        wanted.extend(self.tombstone_ms.map(|lifetime| (TOMBSTONE_MS.to_owned(), lifetime.to_string())));
        if !self.config.get(POLICY).map_or(policy, String::as_str).contains("delete") {
            return wanted;
        }
        let times = self.logs.iter().flat_map(|log| &log.chunks).filter_map(|chunk| chunk.first_time);
        let age = times.min().map(|oldest| now.saturating_sub(oldest));
        let bytes = self.logs.iter().map(|log| log.bytes() as i64).max();
        for (key, needed) in [(RETENTION_MS, age), (RETENTION_BYTES, bytes)] {
            let limit = defaults.get(key).and_then(|limit| limit.parse().ok()).unwrap_or(0);
            if (0..needed.unwrap_or(0)).contains(&limit) {
                wanted.insert(key.to_owned(), "-1".to_owned());
            }
        }
        wanted
    }
}
