//! The settings of the metadata quorum, and of a broker's session with the controller.

use ottla_vocabulary::Duration;

use super::LogConfig;
use crate::endpoint::{HostPort, Voter};
use crate::values::Values;

/// The metadata quorum, its log and its snapshots.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumConfig {
    /// `controller.quorum.voters`: set on a static quorum only.
    pub voters: Vec<Voter>,
    /// `controller.quorum.bootstrap.servers`.
    pub bootstrap_servers: Vec<HostPort>,
    /// `controller.quorum.auto.join.enable`.
    pub auto_join: bool,
    /// `controller.quorum.election.timeout.ms`.
    pub election_timeout: Duration,
    /// `controller.quorum.election.backoff.max.ms`.
    pub election_backoff_max: Duration,
    /// `controller.quorum.fetch.timeout.ms`.
    pub fetch_timeout: Duration,
    /// `controller.quorum.request.timeout.ms`.
    pub request_timeout: Duration,
    /// `controller.quorum.retry.backoff.ms`.
    pub retry_backoff: Duration,
    /// `controller.quorum.fetch.max.bytes`.
    pub fetch_bytes_max: u32,
    /// `controller.quorum.fetch.snapshot.max.bytes`.
    pub fetch_snapshot_bytes_max: u32,
    /// `metadata.log.dir`, or the first of `log.dirs`.
    pub metadata_log_dir: String,
    /// `metadata.log.segment.bytes`, or `internal.metadata.log.segment.bytes` where that is set.
    pub segment_bytes: u32,
    /// `metadata.log.segment.ms`.
    pub segment_age: Duration,
    /// `metadata.log.max.record.bytes.between.snapshots`.
    pub snapshot_bytes: u64,
    /// `metadata.log.max.snapshot.interval.ms`; `None` for zero, which disables time-based snapshots.
    pub snapshot_interval: Option<Duration>,
}

impl QuorumConfig {
    pub(crate) fn read(values: &Values) -> QuorumConfig {
        let dirs = LogConfig::read_dirs(values);
        let interval = |name| Some(values.millis(name)).filter(|interval| !interval.is_zero());
        QuorumConfig {
            voters: values.list("controller.quorum.voters").iter().filter_map(|text| Voter::parse(text).ok()).collect(),
            bootstrap_servers: values
                .list("controller.quorum.bootstrap.servers")
                .iter()
                .filter_map(|text| HostPort::parse(text))
                .collect(),
            auto_join: values.boolean("controller.quorum.auto.join.enable"),
            election_timeout: values.millis("controller.quorum.election.timeout.ms"),
            election_backoff_max: values.millis("controller.quorum.election.backoff.max.ms"),
            fetch_timeout: values.millis("controller.quorum.fetch.timeout.ms"),
            request_timeout: values.millis("controller.quorum.request.timeout.ms"),
            retry_backoff: values.millis("controller.quorum.retry.backoff.ms"),
            fetch_bytes_max: values.size("controller.quorum.fetch.max.bytes"),
            fetch_snapshot_bytes_max: values.size("controller.quorum.fetch.snapshot.max.bytes"),
            metadata_log_dir: values.text("metadata.log.dir").or_else(|| dirs.first().cloned()).unwrap_or_default(),
            segment_bytes: if values.is_set("internal.metadata.log.segment.bytes") {
                values.size("internal.metadata.log.segment.bytes")
            } else {
                values.size("metadata.log.segment.bytes")
            },
            segment_age: values.millis("metadata.log.segment.ms"),
            snapshot_bytes: values.long("metadata.log.max.record.bytes.between.snapshots").unsigned_abs(),
            snapshot_interval: interval("metadata.log.max.snapshot.interval.ms"),
        }
    }
}

/// Registration and heartbeats with the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionConfig {
    /// `broker.heartbeat.interval.ms`.
    pub heartbeat_interval: Duration,
    /// `broker.session.timeout.ms`.
    pub session_timeout: Duration,
    /// `initial.broker.registration.timeout.ms`.
    pub initial_registration_timeout: Duration,
    /// `controlled.shutdown.enable`.
    pub controlled_shutdown: bool,
}

impl SessionConfig {
    pub(crate) fn read(values: &Values) -> SessionConfig {
        SessionConfig {
            heartbeat_interval: values.millis("broker.heartbeat.interval.ms"),
            session_timeout: values.millis("broker.session.timeout.ms"),
            initial_registration_timeout: values.millis("initial.broker.registration.timeout.ms"),
            controlled_shutdown: values.boolean("controlled.shutdown.enable"),
        }
    }
}
