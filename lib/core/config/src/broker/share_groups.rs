//! The broker's settings for the membership of share groups (KIP-932), and for the coordinator that stores their state.

use ottla_vocabulary::Duration;

use super::consumer_groups::Overridable;
use crate::properties::Properties;
use crate::values::Values;

/// The membership of share groups. All keys start with `group.share.`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareGroupConfig {
    /// `max.size`.
    pub size_max: usize,
    /// `initialize.retry.interval.ms`.
    pub initialize_retry_interval: Duration,
    /// `session.timeout.ms`.
    pub session_timeout: Overridable,
    /// `heartbeat.interval.ms`.
    pub heartbeat_interval: Overridable,
    /// `assignment.interval.ms`.
    pub assignment_interval: Overridable,
}

/// The share coordinator and its topic. All keys start with `share.coordinator.`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareStateConfig {
    /// `state.topic.num.partitions`.
    pub partitions: u32,
    /// `state.topic.replication.factor`.
    pub replication_factor: i16,
    /// `state.topic.min.isr`.
    pub in_sync_replicas_min: i16,
    /// `state.topic.segment.bytes`.
    pub segment_bytes: u32,
    /// `state.topic.prune.interval.ms`.
    pub prune_interval: Duration,
    /// `cold.partition.snapshot.interval.ms`.
    pub cold_snapshot_interval: Duration,
    /// `snapshot.update.records.per.snapshot`.
    pub updates_per_snapshot: u32,
    /// `load.buffer.size`.
    pub load_buffer_bytes: u32,
    /// `write.timeout.ms`.
    pub write_timeout: Duration,
}

impl ShareGroupConfig {
    pub(super) fn read(values: &Values) -> ShareGroupConfig {
        let millis = |bound: &str, name: &str| values.millis(&format!("group.share.{bound}{name}"));
        let overridable =
            |name| Overridable { default: millis("", name), bounds: millis("min.", name)..=millis("max.", name) };
        ShareGroupConfig {
            size_max: values.size("group.share.max.size") as usize,
            initialize_retry_interval: values.millis("group.share.initialize.retry.interval.ms"),
            session_timeout: overridable("session.timeout.ms"),
            heartbeat_interval: overridable("heartbeat.interval.ms"),
            assignment_interval: overridable("assignment.interval.ms"),
        }
    }
}

impl Default for ShareGroupConfig {
    /// Returns Kafka's defaults.
    fn default() -> ShareGroupConfig {
        ShareGroupConfig::read(&Values::parse(&Properties::default()).0)
    }
}

impl ShareStateConfig {
    pub(super) fn read(values: &Values) -> ShareStateConfig {
        ShareStateConfig {
            partitions: values.size("share.coordinator.state.topic.num.partitions"),
            replication_factor: values.short("share.coordinator.state.topic.replication.factor"),
            in_sync_replicas_min: values.short("share.coordinator.state.topic.min.isr"),
            segment_bytes: values.size("share.coordinator.state.topic.segment.bytes"),
            prune_interval: values.millis("share.coordinator.state.topic.prune.interval.ms"),
            cold_snapshot_interval: values.millis("share.coordinator.cold.partition.snapshot.interval.ms"),
            updates_per_snapshot: values.size("share.coordinator.snapshot.update.records.per.snapshot"),
            load_buffer_bytes: values.size("share.coordinator.load.buffer.size"),
            write_timeout: values.millis("share.coordinator.write.timeout.ms"),
        }
    }
}
