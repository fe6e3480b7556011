//! The keys `ottla.trash.*`, which control how long the files of deleted topics are kept.

use crate::error::ConfigError;
use crate::properties::Properties;
use crate::unlisted::Keys;

/// The key of [`TrashConfig::retention_ms`]. A topic can override it under the same name.
pub const RETENTION: &str = "ottla.trash.retention.ms";
/// The key of [`TrashConfig::used_percent_max`].
pub const USED_PERCENT_MAX: &str = "ottla.trash.disk.used.percent.max";
/// The default of [`TrashConfig::retention_ms`]: one day.
pub const RETENTION_MS_DEFAULT: i64 = 86_400_000;

/// The settings of the trash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrashConfig {
    /// The time for which a deleted topic is kept; 0 erases it at once.
    pub retention_ms: i64,
    /// The use of a volume above which its trash is erased early.
    pub used_percent_max: u8,
}

impl Default for TrashConfig {
    fn default() -> TrashConfig {
        TrashConfig { retention_ms: RETENTION_MS_DEFAULT, used_percent_max: 80 }
    }
}

impl TrashConfig {
    /// Returns the retention of a topic, given its own value of [`RETENTION`].
    pub fn retention_ms_of(&self, own: Option<&str>) -> i64 {
        own.and_then(parse_retention).unwrap_or(self.retention_ms)
    }

    pub(crate) fn read(properties: &Properties, problems: &mut Vec<ConfigError>) -> TrashConfig {
        let mut keys = Keys { properties, problems };
        let retention = |text: &str| parse_retention(text).ok_or_else(|| "0 or more".to_owned());
        let percent = |text: &str| match text.trim().parse::<u8>() {
            Ok(percent @ 1..=100) => Ok(percent),
            _ => Err("1 to 100".to_owned()),
        };
        let default = TrashConfig::default();
        TrashConfig {
            retention_ms: keys.parse(RETENTION, retention).unwrap_or(default.retention_ms),
            used_percent_max: keys.parse(USED_PERCENT_MAX, percent).unwrap_or(default.used_percent_max),
        }
    }
}

fn parse_retention(text: &str) -> Option<i64> {
    text.trim().parse::<i64>().ok().filter(|millis| 0 <= *millis)
}
