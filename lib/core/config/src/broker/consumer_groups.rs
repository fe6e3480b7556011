//! The broker's settings for consumer groups (KIP-848), and the bounds within which a group may override them.

use std::ops::RangeInclusive;

use ottla_vocabulary::Duration;

use crate::properties::Properties;
use crate::values::Values;

/// Consumer groups. All keys but the first start with `group.consumer.`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerGroupConfig {
    /// Whether `group.coordinator.rebalance.protocols` includes `consumer`.
    pub is_enabled: bool,
    /// `assignors`; the first is the default.
    pub assignors: Vec<String>,
    /// `max.size`.
    pub size_max: usize,
    /// `migration.policy`.
    pub migration_policy: MigrationPolicy,
    /// `regex.refresh.interval.ms`.
    pub regex_refresh_interval: Duration,
    /// `session.timeout.ms`.
    pub session_timeout: Overridable,
    /// `heartbeat.interval.ms`.
    pub heartbeat_interval: Overridable,
    /// `assignment.interval.ms`.
    pub assignment_interval: Overridable,
}

/// A duration that a group may override.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overridable {
    /// The value for groups that do not override it.
    pub default: Duration,
    /// The `min.` and `max.` keys.
    pub bounds: RangeInclusive<Duration>,
}

/// The directions in which a group with members may change its protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MigrationPolicy {
    /// Neither.
    Disabled,
    /// From classic to consumer.
    Upgrade,
    /// From consumer to classic.
    Downgrade,
    /// Both.
    Bidirectional,
}

impl MigrationPolicy {
    /// Returns whether a classic group may become a consumer group.
    pub fn allows_upgrade(self) -> bool {
        matches!(self, MigrationPolicy::Upgrade | MigrationPolicy::Bidirectional)
    }

    /// Returns whether a consumer group may become a classic group.
    pub fn allows_downgrade(self) -> bool {
        matches!(self, MigrationPolicy::Downgrade | MigrationPolicy::Bidirectional)
    }
}

impl Overridable {
    /// Returns the effective duration for a group that has set `millis`. Clamps it, because the bounds may have changed
    /// since.
    pub fn with(&self, millis: Option<&str>) -> Duration {
        let set = millis.and_then(|millis| millis.trim().parse().ok()).map(Duration::from_millis);
        set.map_or(self.default, |set| set.max(*self.bounds.start()).min(*self.bounds.end()))
    }
}

impl ConsumerGroupConfig {
    pub(super) fn read(values: &Values) -> ConsumerGroupConfig {
        let millis = |bound: &str, name: &str| values.millis(&format!("group.consumer.{bound}{name}"));
        let overridable =
            |name| Overridable { default: millis("", name), bounds: millis("min.", name)..=millis("max.", name) };
        let policy = values.text("group.consumer.migration.policy").unwrap_or_default().to_ascii_lowercase();
        ConsumerGroupConfig {
            is_enabled: values.list("group.coordinator.rebalance.protocols").iter().any(|one| one == "consumer"),
            assignors: values.list("group.consumer.assignors"),
            size_max: values.size("group.consumer.max.size") as usize,
            migration_policy: match policy.as_str() {
                "disabled" => MigrationPolicy::Disabled,
                "upgrade" => MigrationPolicy::Upgrade,
                "downgrade" => MigrationPolicy::Downgrade,
                _ => MigrationPolicy::Bidirectional,
            },
            regex_refresh_interval: values.millis("group.consumer.regex.refresh.interval.ms"),
            session_timeout: overridable("session.timeout.ms"),
            heartbeat_interval: overridable("heartbeat.interval.ms"),
            assignment_interval: overridable("assignment.interval.ms"),
        }
    }
}

impl Default for ConsumerGroupConfig {
    /// Returns Kafka's defaults.
    fn default() -> ConsumerGroupConfig {
        ConsumerGroupConfig::read(&Values::parse(&Properties::default()).0)
    }
}
