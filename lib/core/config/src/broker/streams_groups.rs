//! The broker's settings for streams groups (KIP-1071), and the settings that result for one group.

use ottla_vocabulary::Duration;

use super::consumer_groups::Overridable;
use crate::properties::Properties;
use crate::values::Values;

/// Streams groups: the keys that start with `group.streams.`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupConfig {
    /// Whether `group.coordinator.rebalance.protocols` includes `streams`.
    pub is_enabled: bool,
    /// `max.size`.
    pub size_max: usize,
    session_timeout: Overridable,
    heartbeat_interval: Overridable,
    assignment_interval: Overridable,
    initial_delay: Overridable,
    task_offset_interval: Overridable,
    standbys: usize,
    standbys_max: usize,
    warmups: usize,
    warmups_max: usize,
    acceptable_lag: i64,
    rack_tags: Vec<String>,
}

/// The effective settings of one streams group: the keys that start with `streams.`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsSettings {
    /// `session.timeout.ms`.
    pub session_timeout: Duration,
    /// `heartbeat.interval.ms`.
    pub heartbeat_interval: Duration,
    /// `assignment.interval.ms`.
    pub assignment_interval: Duration,
    /// `initial.rebalance.delay.ms`.
    pub initial_delay: Duration,
    /// `task.offset.interval.ms`.
    pub task_offset_interval: Duration,
    /// `num.standby.replicas`.
    pub standbys: usize,
    /// `num.warmup.replicas`.
    pub warmups: usize,
    /// `acceptable.recovery.lag`.
    pub acceptable_lag: i64,
    /// `rack.aware.assignment.tags`.
    pub rack_tags: Vec<String>,
}

impl StreamsGroupConfig {
    /// Returns the settings of a group. `own` looks up a key in the group's configuration. Values are clamped, because
    /// the bounds may have changed since they were set.
    pub fn of_group<'a>(&self, own: impl Fn(&str) -> Option<&'a str>) -> StreamsSettings {
        let count = |name| own(name).and_then(|text| text.trim().parse::<usize>().ok());
        let session_timeout = self.session_timeout.with(own("streams.session.timeout.ms"));
        let interval = self.heartbeat_interval.with(own("streams.heartbeat.interval.ms"));
        let lag = own("streams.acceptable.recovery.lag").and_then(|text| text.trim().parse().ok());
        let split = |tags: &str| tags.split(',').map(str::trim).filter(|tag| !tag.is_empty()).map(Into::into).collect();
        StreamsSettings {
            session_timeout,
            heartbeat_interval: if interval < session_timeout { interval } else { session_timeout / 3 },
            assignment_interval: self.assignment_interval.with(own("streams.assignment.interval.ms")),
            initial_delay: self.initial_delay.with(own("streams.initial.rebalance.delay.ms")),
            task_offset_interval: self.task_offset_interval.with(own("streams.task.offset.interval.ms")),
            standbys: count("streams.num.standby.replicas").unwrap_or(self.standbys).min(self.standbys_max),
            warmups: count("streams.num.warmup.replicas").unwrap_or(self.warmups).min(self.warmups_max),
            acceptable_lag: lag.unwrap_or(self.acceptable_lag),
            rack_tags: own("streams.rack.aware.assignment.tags").map_or_else(|| self.rack_tags.clone(), split),
        }
    }

    pub(super) fn read(values: &Values) -> StreamsGroupConfig {
        let millis = |bound: &str, name: &str| values.millis(&format!("group.streams.{bound}{name}"));
        let count = |name: &str| values.size(&format!("group.streams.{name}")) as usize;
        let bounded =
            |name| Overridable { default: millis("", name), bounds: millis("min.", name)..=millis("max.", name) };
        let at_least = |name, min| Overridable { default: millis("", name), bounds: min..=Duration::MAX };
        StreamsGroupConfig {
            is_enabled: values.list("group.coordinator.rebalance.protocols").iter().any(|one| one == "streams"),
            size_max: count("max.size"),
            session_timeout: bounded("session.timeout.ms"),
            heartbeat_interval: bounded("heartbeat.interval.ms"),
            assignment_interval: bounded("assignment.interval.ms"),
            initial_delay: at_least("initial.rebalance.delay.ms", Duration::ZERO),
            task_offset_interval: at_least("task.offset.interval.ms", millis("min.", "task.offset.interval.ms")),
            standbys: count("num.standby.replicas"),
            standbys_max: count("max.standby.replicas"),
            warmups: count("num.warmup.replicas"),
            warmups_max: count("max.warmup.replicas"),
            acceptable_lag: values.long("group.streams.acceptable.recovery.lag"),
            rack_tags: values.list("group.streams.rack.aware.assignment.tags"),
        }
    }
}

impl Default for StreamsGroupConfig {
    /// Returns Kafka's defaults.
    fn default() -> StreamsGroupConfig {
        StreamsGroupConfig::read(&Values::parse(&Properties::default()).0)
    }
}
