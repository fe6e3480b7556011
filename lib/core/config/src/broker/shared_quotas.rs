//! The quotas that all clients of a broker share, under the keys of Strimzi's quota plug-in.

use std::collections::BTreeSet;

use ottla_vocabulary::Duration;

use super::delivery::duration;
use crate::error::{ConfigError, Warning, Warnings};
use crate::properties::Properties;
use crate::unlisted::Keys;

/// Kafka's key for a quota plug-in.
pub const CLASS: &str = "client.quota.callback.class";
/// The class of Strimzi's plug-in.
pub const PLUGIN: &str = "io.strimzi.kafka.quotas.StaticQuotaCallback";
/// The key that turns the quotas on without naming [`PLUGIN`].
pub const ENABLE: &str = "ottla.shared.quotas.enable";
/// The key of [`SharedQuotaConfig::produce_rate`].
pub const PRODUCE: &str = "client.quota.callback.static.produce";
/// The key of [`SharedQuotaConfig::fetch_rate`].
pub const FETCH: &str = "client.quota.callback.static.fetch";
/// The key of [`SharedQuotaConfig::excluded_users`].
pub const EXCLUDED: &str = "client.quota.callback.static.excluded.principal.name.list";
/// The key of the free bytes at which a volume is low.
pub const AVAILABLE_BYTES: &str = "client.quota.callback.static.storage.per.volume.limit.min.available.bytes";
/// The key of the free share at which a volume is low.
pub const AVAILABLE_RATIO: &str = "client.quota.callback.static.storage.per.volume.limit.min.available.ratio";

const REQUEST: &str = "client.quota.callback.static.request";
const INTERVAL: &str = "client.quota.callback.static.storage.check-interval";
const VALIDITY: &str = "client.quota.callback.static.throttle.factor.validity.duration";
const FALLBACK: &str = "client.quota.callback.static.throttle.factor.fallback";
/// The prefix of the settings for the plug-in's own Kafka client.
const CLIENT: &str = "client.quota.callback.static.kafka.";

const RATE: &str = "a number, at least 0";
const SHARE: &str = "0 to 1";
const BYTES: &str = "an integer, at least 0";
const PRINCIPALS: &str = "User:name entries, separated by semicolons";
const DURATION: &str = "an ISO 8601 duration";

/// Each key with its allowed values, its default and its documentation.
pub const KEYS: &[(&str, &str, &str, &str)] = &[
    (
        ENABLE,
        "true, false",
        "false",
        "Turns the other keys on, as the plug-in's class in `client.quota.callback.class` does.",
    ),
    (PRODUCE, RATE, "no limit", "The bytes per second that all clients together may write to this broker."),
    (FETCH, RATE, "no limit", "The bytes per second that all clients together may read from this broker."),
    (REQUEST, RATE, "no limit", "The time for the requests of all clients together, in percent of one thread."),
    (EXCLUDED, PRINCIPALS, "empty", "The principals that these keys neither limit nor count."),
    (
        AVAILABLE_BYTES,
        BYTES,
        "unset",
        "Producers are stopped while any volume in the cluster has at most this many free bytes.",
    ),
    (AVAILABLE_RATIO, SHARE, "unset", "The same, as a share of the volume's size."),
    (INTERVAL, "seconds; 0 for never", "60", "The time between two checks of the volumes."),
    (VALIDITY, DURATION, "PT5M", "How long the last report of a broker's volumes counts."),
    (
        FALLBACK,
        SHARE,
        "1",
        "The factor for the produce rate once no check has reached all live brokers for that long; 0 stops producers.",
    ),
];

/// The shared quotas. The default limits nothing.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SharedQuotaConfig {
    /// The bytes of Produce requests per second.
    pub produce_rate: Option<f64>,
    /// The bytes of Fetch responses per second.
    pub fetch_rate: Option<f64>,
    /// The time for requests, in percent of one thread.
    pub request_percentage: Option<f64>,
    /// The names of the users that are neither limited nor counted.
    pub excluded_users: BTreeSet<String>,
    /// The free space that producers must leave; `None` if volumes are not checked.
    pub free_space: Option<FreeSpaceConfig>,
}

/// The free space that producers must leave on every volume of the cluster.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FreeSpaceConfig {
    bytes: Option<u64>,
    ratio: Option<f64>,
    /// The time between two checks.
    pub interval: Duration,
    /// How long the last report of a broker counts.
    pub validity: Duration,
    /// The factor for the produce rate while the free space is unknown.
    pub fallback_factor: f64,
}

impl FreeSpaceConfig {
    /// Returns whether a volume has reached a limit.
    pub fn is_low(&self, total_bytes: u64, free_bytes: u64) -> bool {
        self.bytes.is_some_and(|limit| free_bytes <= limit)
            || self.ratio.is_some_and(|limit| free_bytes as f64 / total_bytes as f64 <= limit)
    }
}

/// Returns whether a key belongs to the shared quotas.
pub fn is_known(name: &str) -> bool {
    name.starts_with(CLIENT) || KEYS.iter().any(|(key, ..)| *key == name)
}

/// Returns the user's name in an entry of [`EXCLUDED`], or `None` if the entry is invalid.
pub fn excluded_user(entry: &str) -> Option<&str> {
    entry.trim().strip_prefix("User:").filter(|name| !name.is_empty())
}

/// Reads the settings. Invalid values are added to `problems`, and keys without effect to `warnings`.
pub fn read(file: &Properties, problems: &mut Vec<ConfigError>, warnings: &mut Warnings) -> SharedQuotaConfig {
    let mut keys = Keys { properties: file, problems };
    let is_on = keys.flag(ENABLE) == Some(true) || file.get(CLASS).is_some_and(|class| class.trim() == PLUGIN);
    for (name, _) in file.iter().filter(|(name, _)| is_known(name) && *name != ENABLE) {
        if !is_on {
            warnings.push(Warning::new(name, "has no effect: shared quotas are not turned on"));
        } else if name.starts_with(CLIENT) {
            warnings.push(Warning::new(name, "has no effect: volumes are checked over the listener between brokers"));
        }
    }
    if !is_on {
        return SharedQuotaConfig::default();
    }
    let users = |text: &str| {
        let entries = text.split(';').filter(|entry| !entry.trim().is_empty());
        entries.map(|entry| excluded_user(entry).map(str::to_owned).ok_or_else(|| PRINCIPALS.to_owned())).collect()
    };
    SharedQuotaConfig {
        produce_rate: decimal(&mut keys, PRODUCE, f64::MAX, RATE),
        fetch_rate: decimal(&mut keys, FETCH, f64::MAX, RATE),
        request_percentage: decimal(&mut keys, REQUEST, f64::MAX, RATE),
        excluded_users: keys.parse(EXCLUDED, users).unwrap_or_default(),
        free_space: read_free_space(&mut keys),
    }
}

fn read_free_space(keys: &mut Keys<'_>) -> Option<FreeSpaceConfig> {
    let validity = keys.parse(VALIDITY, |text| duration(text.trim()).ok_or_else(|| DURATION.to_owned()));
    let config = FreeSpaceConfig {
        bytes: keys.parse(AVAILABLE_BYTES, |text| text.trim().parse().map_err(|_| BYTES.to_owned())),
        ratio: decimal(keys, AVAILABLE_RATIO, 1.0, SHARE),
        interval: Duration::from_secs(keys.number(INTERVAL, 0).unwrap_or(60).into()),
        validity: validity.unwrap_or(Duration::from_secs(300)),
        fallback_factor: decimal(keys, FALLBACK, 1.0, SHARE).unwrap_or(1.0),
    };
    let has_limit = config.bytes.is_some() || config.ratio.is_some();
    (has_limit && !config.interval.is_zero()).then_some(config)
}

fn decimal(keys: &mut Keys<'_>, key: &str, max: f64, allowed: &str) -> Option<f64> {
    let parse = |text: &str| text.trim().parse().ok().filter(|number| (0.0..=max).contains(number));
    keys.parse(key, |text| parse(text).ok_or_else(|| allowed.to_owned()))
}
