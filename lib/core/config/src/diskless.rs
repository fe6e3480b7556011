//! The keys `ottla.diskless.*`, which control how a broker moves the records of diskless topics through the object store.
//!
//! The key of a topic is in [`crate::catalogue`], and the store's keys are in [`crate::broker::tiered`].

use core::ops::RangeInclusive;

use ottla_vocabulary::Duration;

use crate::error::ConfigError;
use crate::properties::Properties;
use crate::unlisted::Keys;

/// The key of [`DisklessConfig::parcel_bytes_min`].
pub const PARCEL_MIN_BYTES: &str = "ottla.diskless.parcel.min.bytes";
/// The key of [`DisklessConfig::timeout`].
pub const TIMEOUT_MS: &str = "ottla.diskless.timeout.ms";
/// The key of [`DisklessConfig::window`].
pub const WINDOW_MS: &str = "ottla.diskless.window.ms";

/// All keys, sorted by name. Each can be changed dynamically.
pub const KEYS: [&str; 3] = [PARCEL_MIN_BYTES, TIMEOUT_MS, WINDOW_MS];

/// A broker's settings for diskless topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DisklessConfig {
    /// How long a leader collects records before it uploads them.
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
        let mut keys = Keys { properties, problems };
        let mut number = |key, allowed: RangeInclusive<u32>| {
            keys.parse(key, |text| {
                let number = text.trim().parse().ok().filter(|number| allowed.contains(number));
                number.ok_or_else(|| format!("{} to {}", allowed.start(), allowed.end()))
            })
        };
        DisklessConfig {
            window: Duration::from_millis(number(WINDOW_MS, 1..=2000).unwrap_or(250).into()),
            parcel_bytes_min: number(PARCEL_MIN_BYTES, 0..=8 << 20).unwrap_or(128 << 10),
            timeout: Duration::from_millis(number(TIMEOUT_MS, 1..=10_000).unwrap_or(1000).into()),
        }
    }
}

/// Validates the value of one of [`KEYS`]. Any other key is accepted.
///
/// # Errors
/// If the value is not a number within the key's bounds.
pub fn check(name: &str, text: &str) -> Result<(), ConfigError> {
    let mut problems = Vec::new();
    DisklessConfig::read(&[(name, text)].into_iter().collect(), &mut problems);
    let Some(problem) = problems.pop() else { return Ok(()) };
    // A response carries only the message.
    let message = format!("{}: Value must be from {}", problem.message, problem.allowed.as_deref().unwrap_or_default());
    Err(ConfigError::new(name, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_key_sets_its_own_field() {
        let read = |text| DisklessConfig::read(&Properties::parse(text).unwrap(), &mut Vec::new());
        let config = |window, parcel_bytes_min, timeout| DisklessConfig {
            window: Duration::from_millis(window),
            parcel_bytes_min,
            timeout: Duration::from_millis(timeout),
        };
        assert_eq!(read(""), config(250, 131_072, 1000));
        assert_eq!(read("ottla.diskless.window.ms=7"), config(7, 131_072, 1000));
        assert_eq!(read("ottla.diskless.parcel.min.bytes=7"), config(250, 7, 1000));
        assert_eq!(read("ottla.diskless.timeout.ms=7"), config(250, 131_072, 7));
    }

    #[test]
    fn values_beyond_the_bounds_are_refused() {
        for (key, least, most) in [(WINDOW_MS, 1, 2000), (PARCEL_MIN_BYTES, 0, 8_388_608), (TIMEOUT_MS, 1, 10_000)] {
            let is_valid = |number: i64| check(key, &number.to_string()).is_ok();
            assert_eq!([least - 1, least, most, most + 1].map(is_valid), [false, true, true, false], "{key}");
        }
        assert_eq!(
            check(WINDOW_MS, "1s").unwrap_err().message,
            "Invalid value 1s for configuration ottla.diskless.window.ms: Value must be from 1 to 2000"
        );
    }
}
