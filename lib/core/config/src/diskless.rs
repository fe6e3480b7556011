//! The keys `ottla.diskless.*`, which control how a broker moves the records of diskless topics through the object store.
//!
//! The key of a topic is in [`crate::catalogue`], and the store's keys are in [`crate::broker::tiered`].

use ottla_vocabulary::Duration;

use crate::error::ConfigError;
use crate::key::{Key, int};
use crate::properties::Properties;
use crate::value::Value;

/// The key of [`DisklessConfig::parcel_bytes_min`].
pub const PARCEL_MIN_BYTES: &str = "ottla.diskless.parcel.min.bytes";
/// The key of [`DisklessConfig::timeout`].
pub const TIMEOUT_MS: &str = "ottla.diskless.timeout.ms";
/// The key of [`DisklessConfig::window`].
pub const WINDOW_MS: &str = "ottla.diskless.window.ms";

/// The keys, sorted by name. Kafka does not have them, so they are described only where they are set.
pub const KEYS: &[Key] = &[PARCEL_MIN, TIMEOUT, WINDOW];

const PARCEL_MIN: Key = dynamic(PARCEL_MIN_BYTES, "131072").between(0, 8 << 20).doc(
    "The fewest bytes of diskless topics in one window that a broker uploads. It sends less than that to other brokers \
     directly. It can be changed dynamically.",
);
const TIMEOUT: Key = dynamic(TIMEOUT_MS, "900").between(1, 10_000).doc(
    "The time limit of each upload and download for diskless topics. After it, the broker sends the records directly. It \
     can be changed dynamically.",
);
const WINDOW: Key = dynamic(WINDOW_MS, "200").between(1, 2000).doc(
    "How long a broker collects the records of diskless topics before it uploads them. A longer window means fewer \
     requests to the store, and more latency. It can be changed dynamically.",
);

/// A broker's settings for diskless topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DisklessConfig {
    /// How long a broker collects records before it uploads them.
    pub window: Duration,
    /// The fewest bytes in a window that are worth an upload.
    pub parcel_bytes_min: u32,
    /// The time limit of each request to the store.
    pub timeout: Duration,
}

impl Default for DisklessConfig {
    fn default() -> DisklessConfig {
        DisklessConfig::read(&Properties::new(), &mut Vec::new())
    }
}

impl DisklessConfig {
    /// Reads the keys. Invalid values are added to `problems`.
    pub fn read(properties: &Properties, problems: &mut Vec<ConfigError>) -> DisklessConfig {
        let mut number = |key: Key| {
            let set = properties.get(key.name).and_then(|text| key.parse(text).map_err(|bad| problems.push(bad)).ok());
            match set.unwrap_or_else(|| key.default_value()) {
                Value::Integer(number) => u32::try_from(number).expect("the bounds are within u32"),
                _ => unreachable!("{} is an integer with a default", key.name),
            }
        };
        DisklessConfig {
            window: Duration::from_millis(number(WINDOW).into()),
            parcel_bytes_min: number(PARCEL_MIN),
            timeout: Duration::from_millis(number(TIMEOUT).into()),
        }
    }
}

/// Looks up one of [`KEYS`].
pub fn key(name: &str) -> Option<&'static Key> {
    KEYS.iter().find(|key| key.name == name)
}

const fn dynamic(name: &'static str, default: &'static str) -> Key {
    int(name, default).cluster_wide().internal().by("replication")
}
