//! Decides whether a topic would delete the records that a restore or a copy writes. Retention counts from their timestamps.
//!
//! Brokers delete whole segments, whose bounds are unknown beforehand. So every record beyond a limit counts as lost.

use crate::defaults::{POLICY, RETENTION_BYTES, RETENTION_MS};
use crate::manifest::{Config, Topic};
use crate::verdict::Loss;

/// The brokers' keys for the retention time in the order of their precedence, each with its unit in milliseconds.
const BROKER_TIMES: [(&str, i64); 3] =
    [("log.retention.ms", 1), ("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)];
/// Kafka's default of seven days.
const DEFAULT_MS: i64 = 604_800_000;

/// The limits beyond which a topic deletes records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// The age of a record.
    pub ms: Option<i64>,
    /// The size of a partition.
    pub bytes: Option<i64>,
}

impl Retention {
    /// Reads the settings of a topic, and of a broker for the keys that the topic lacks. Kafka's defaults apply to the rest.
    pub fn new(topic: &Config, broker: &Config) -> Retention {
        let policy = topic.get(POLICY).or(broker.get("log.cleanup.policy"));
        if policy.is_some_and(|policy| !policy.contains("delete")) {
            return Retention::default();
        }
        let number = |config: &Config, key: &str| config.get(key)?.trim().parse::<i64>().ok();
        let inherited_ms = BROKER_TIMES.iter().find_map(|(key, unit)| Some(number(broker, key)?.saturating_mul(*unit)));
        let ms = number(topic, RETENTION_MS).or(inherited_ms).unwrap_or(DEFAULT_MS);
        let bytes = number(topic, RETENTION_BYTES).or(number(broker, "log.retention.bytes"));
        Retention { ms: (0 <= ms).then_some(ms), bytes: bytes.filter(|bytes| 0 <= *bytes) }
    }

    /// Returns whether a record with this timestamp is too old. One without a timestamp ages with its file.
    pub fn has_expired(&self, time: i64, now: i64) -> bool {
        0 <= time && self.ms.is_some_and(|ms| ms < now.saturating_sub(time))
    }

    /// Returns a loss for each limit that a restored topic exceeds. `bytes` is the size of its largest partition, and `chosen`
    /// has the settings that the user gave for the restore.
    pub fn losses(&self, has_expired_record: bool, bytes: u64, chosen: &Config) -> Vec<Loss> {
        let exceeded = [
            (RETENTION_MS, self.ms.filter(|_| has_expired_record)),
            (RETENTION_BYTES, self.bytes.filter(|limit| limit.unsigned_abs() < bytes)),
        ];
        let loss = |(key, limit): (&'static str, Option<i64>)| {
            Some(Loss::Expired { key, limit: limit?, is_chosen: chosen.contains_key(key) })
        };
        exceeded.into_iter().filter_map(loss).collect()
    }
}

impl Topic {
    /// Returns the losses that retention causes if this topic is restored from its backup now.
    pub fn expiry(&self, chosen: &Config, now: i64) -> Vec<Loss> {
        let mut config = self.overrides(&Config::new(), now);
        config.extend(self.config.clone());
        let retention = Retention::new(&config, &Config::new());
        // Retention removes a log from its start, so a recent first record protects older ones behind it.
        let mut firsts = self.logs.iter().filter_map(|log| log.chunks.iter().chain(&log.tail).next()?.first_time);
        let bytes = self.logs.iter().map(|log| log.bytes()).max().unwrap_or(0);
        retention.losses(firsts.any(|time| retention.has_expired(time, now)), bytes, chosen)
    }
}
