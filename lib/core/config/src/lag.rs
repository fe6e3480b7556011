//! The keys `ottla.lag.*`, which control the metrics of topics and consumer lag.

use ottla_vocabulary::Duration;
use regex_lite::Regex;

use crate::error::ConfigError;
use crate::properties::Properties;
use crate::unlisted::Keys;

/// The key that turns the metrics on.
pub const ENABLE: &str = "ottla.lag.enable";
/// The key of the topics to report.
pub const TOPIC_REGEX: &str = "ottla.lag.topic.regex";
/// The key of the topics to leave out.
pub const TOPIC_EXCLUDE_REGEX: &str = "ottla.lag.topic.exclude.regex";
/// The key of the groups to report.
pub const GROUP_REGEX: &str = "ottla.lag.group.regex";
/// The key of the groups to leave out.
pub const GROUP_EXCLUDE_REGEX: &str = "ottla.lag.group.exclude.regex";
/// The key of [`LagConfig::shows_all_offsets`].
pub const SHOW_ALL_OFFSETS: &str = "ottla.lag.show.all.offsets";
/// The key of [`LagConfig::interval`].
pub const INTERVAL_MS: &str = "ottla.lag.interval.ms";
/// The key of [`LagConfig::offsets_max`].
pub const OFFSETS_MAX: &str = "ottla.lag.offsets.max";

/// The settings of the lag metrics, while they are on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LagConfig {
    /// The topics to report.
    pub topics: NameFilter,
    /// The groups to report.
    pub groups: NameFilter,
    /// Whether to report partitions that are assigned to no member.
    pub shows_all_offsets: bool,
    /// The time between two measurements.
    pub interval: Duration,
    /// The maximum number of pairs of a group and a partition that one broker reports.
    pub offsets_max: usize,
}

/// Selects names as kafka_exporter does: its regular expressions match anywhere in a name.
#[derive(Clone, Debug, Default)]
pub struct NameFilter {
    include: Option<Regex>,
    exclude: Option<Regex>,
}

impl NameFilter {
    /// Returns whether a name is included and not excluded.
    pub fn admits(&self, name: &str) -> bool {
        self.include.as_ref().is_none_or(|regex| regex.is_match(name))
            && self.exclude.as_ref().is_none_or(|regex| !regex.is_match(name))
    }

    fn texts(&self) -> [Option<&str>; 2] {
        [&self.include, &self.exclude].map(|regex| regex.as_ref().map(Regex::as_str))
    }
}

impl PartialEq for NameFilter {
    fn eq(&self, other: &NameFilter) -> bool {
        self.texts() == other.texts()
    }
}

impl Eq for NameFilter {}

/// Compiles the value of a key that selects names. An empty value counts as unset, as in Strimzi.
///
/// # Errors
/// If the value is not a regular expression.
pub fn compile(text: &str) -> Result<Option<Regex>, regex_lite::Error> {
    (!text.is_empty()).then(|| Regex::new(text)).transpose()
}

impl LagConfig {
    /// Reads the keys. Returns `None` if the metrics are off. Invalid values are added to `problems`.
    pub fn read(properties: &Properties, problems: &mut Vec<ConfigError>) -> Option<LagConfig> {
        let mut keys = Keys { properties, problems };
        let config = LagConfig {
            topics: NameFilter {
                include: regex(&mut keys, TOPIC_REGEX),
                exclude: regex(&mut keys, TOPIC_EXCLUDE_REGEX),
            },
            groups: NameFilter {
                include: regex(&mut keys, GROUP_REGEX),
                exclude: regex(&mut keys, GROUP_EXCLUDE_REGEX),
            },
            shows_all_offsets: keys.flag(SHOW_ALL_OFFSETS).unwrap_or(true),
            interval: Duration::from_millis(keys.number(INTERVAL_MS, 100).unwrap_or(10_000).into()),
            offsets_max: keys.number(OFFSETS_MAX, 1).unwrap_or(100_000) as usize,
        };
        (keys.flag(ENABLE) == Some(true)).then_some(config)
    }
}

fn regex(keys: &mut Keys<'_>, key: &str) -> Option<Regex> {
    keys.parse(key, |text| compile(text).map_err(|error| format!("a regular expression ({error})")))?
}
