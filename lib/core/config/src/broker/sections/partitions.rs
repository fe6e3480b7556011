//! The settings of partitions: their logs, their creation and their replication.

use ottla_vocabulary::Duration;

use crate::values::Values;

/// Directories and background work of the log.
#[derive(Clone, Debug, PartialEq)]
pub struct LogConfig {
    /// `log.dirs`, or `log.dir`.
    pub dirs: Vec<String>,
    /// `cordoned.log.dirs`: `*` for all.
    pub cordoned_dirs: Vec<String>,
    /// `log.dir.failure.timeout.ms`.
    pub dir_failure_timeout: Duration,
    /// `log.retention.check.interval.ms`.
    pub retention_check_interval: Duration,
    /// `log.flush.offset.checkpoint.interval.ms`.
    pub recovery_point_interval: Duration,
    /// `log.flush.start.offset.checkpoint.interval.ms`.
    pub start_offset_interval: Duration,
    /// `log.initial.task.delay.ms`.
    pub initial_task_delay: Duration,
    /// `num.recovery.threads.per.data.dir`.
    pub recovery_threads: usize,
    /// `log.cleaner.enable`.
    pub cleaner: bool,
    /// `log.cleaner.threads`.
    pub cleaner_threads: u32,
    /// `log.cleaner.dedupe.buffer.size`.
    pub cleaner_dedupe_bytes: u64,
    /// `log.cleaner.io.buffer.load.factor`.
    pub cleaner_load_factor: f64,
    /// `log.cleaner.io.buffer.size`.
    pub cleaner_io_bytes: u32,
    /// `log.cleaner.io.max.bytes.per.second`.
    pub cleaner_bytes_per_second_max: f64,
    /// `log.cleaner.backoff.ms`.
    pub cleaner_backoff: Duration,
}

impl LogConfig {
    pub(crate) fn read(values: &Values) -> LogConfig {
        let threads = "num.recovery.threads.per.data.dir";
        LogConfig {
            dirs: LogConfig::read_dirs(values),
            cordoned_dirs: values.list("cordoned.log.dirs"),
            dir_failure_timeout: values.millis("log.dir.failure.timeout.ms"),
            retention_check_interval: values.millis("log.retention.check.interval.ms"),
            recovery_point_interval: values.millis("log.flush.offset.checkpoint.interval.ms"),
            start_offset_interval: values.millis("log.flush.start.offset.checkpoint.interval.ms"),
            initial_task_delay: values.millis("log.initial.task.delay.ms"),
            recovery_threads: if values.is_set(threads) { values.size(threads) as usize } else { 16 },
            cleaner: values.boolean("log.cleaner.enable"),
            cleaner_threads: values.size("log.cleaner.threads"),
            cleaner_dedupe_bytes: values.long("log.cleaner.dedupe.buffer.size").unsigned_abs(),
            cleaner_load_factor: values.decimal("log.cleaner.io.buffer.load.factor"),
            cleaner_io_bytes: values.size("log.cleaner.io.buffer.size"),
            cleaner_bytes_per_second_max: values.decimal("log.cleaner.io.max.bytes.per.second"),
            cleaner_backoff: values.millis("log.cleaner.backoff.ms"),
        }
    }

    pub(super) fn read_dirs(values: &Values) -> Vec<String> {
        let dirs = values.list("log.dirs");
        if dirs.is_empty() { values.list("log.dir") } else { dirs }
    }
}

/// Creation and deletion of topics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TopicCreation {
    /// `auto.create.topics.enable`.
    pub auto_create: bool,
    /// `delete.topic.enable`.
    pub deletion: bool,
    /// `num.partitions`.
    pub partitions: u32,
    /// `default.replication.factor`, if it is set.
    pub replication_factor: Option<i16>,
}

impl TopicCreation {
    pub(crate) fn read(values: &Values) -> TopicCreation {
        const FACTOR: &str = "default.replication.factor";
        TopicCreation {
            auto_create: values.boolean("auto.create.topics.enable"),
            deletion: values.boolean("delete.topic.enable"),
            partitions: values.size("num.partitions"),
            replication_factor: values.is_set(FACTOR).then(|| values.short(FACTOR)),
        }
    }
}

/// Replication between brokers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReplicationConfig {
    /// `num.replica.fetchers`, if it is set.
    pub fetchers: Option<u32>,
    /// True if neither fetch size is configured, so that fetches may grow.
    pub fetches_grow: bool,
    /// `replica.fetch.min.bytes`.
    pub fetch_bytes_min: u32,
    /// `replica.fetch.max.bytes`, of one partition.
    pub fetch_bytes_max: u32,
    /// `replica.fetch.response.max.bytes`.
    pub fetch_response_bytes_max: u32,
    /// `replica.fetch.wait.max.ms`.
    pub fetch_wait_max: Duration,
    /// `replica.fetch.backoff.ms`.
    pub fetch_backoff: Duration,
    /// `replica.lag.time.max.ms`.
    pub lag_max: Duration,
    /// `replica.socket.timeout.ms`.
    pub socket_timeout: Duration,
    /// `replica.high.watermark.checkpoint.interval.ms`.
    pub high_watermark_interval: Duration,
    /// `replica.selector.class`: whether consumers are sent to a replica in their rack.
    pub rack_aware: bool,
    /// `auto.leader.rebalance.enable`.
    pub leader_rebalance: bool,
    /// `leader.imbalance.check.interval.seconds`.
    pub leader_rebalance_interval: Duration,
    /// `unclean.leader.election.interval.ms`.
    pub unclean_election_interval: Duration,
    /// `leader.replication.throttled.rate`, in bytes per second.
    pub leader_rate_max: u64,
    /// `follower.replication.throttled.rate`, in bytes per second.
    pub follower_rate_max: u64,
    /// `replica.alter.log.dirs.io.max.bytes.per.second`.
    pub relocation_rate_max: u64,
}

impl ReplicationConfig {
    pub(crate) fn read(values: &Values) -> ReplicationConfig {
        ReplicationConfig {
            fetchers: values.is_set("num.replica.fetchers").then(|| values.size("num.replica.fetchers")),
            fetches_grow: !values.is_set("replica.fetch.max.bytes")
                && !values.is_set("replica.fetch.response.max.bytes"),
            fetch_bytes_min: values.size("replica.fetch.min.bytes"),
            fetch_bytes_max: values.size("replica.fetch.max.bytes"),
            fetch_response_bytes_max: values.size("replica.fetch.response.max.bytes"),
            fetch_wait_max: values.millis("replica.fetch.wait.max.ms"),
            fetch_backoff: values.millis("replica.fetch.backoff.ms"),
            lag_max: values.millis("replica.lag.time.max.ms"),
            socket_timeout: values.millis("replica.socket.timeout.ms"),
            high_watermark_interval: values.millis("replica.high.watermark.checkpoint.interval.ms"),
            rack_aware: values.text("replica.selector.class").is_some(),
            leader_rebalance: values.boolean("auto.leader.rebalance.enable"),
            leader_rebalance_interval: values.seconds("leader.imbalance.check.interval.seconds"),
            unclean_election_interval: values.millis("unclean.leader.election.interval.ms"),
            leader_rate_max: values.long("leader.replication.throttled.rate").unsigned_abs(),
            follower_rate_max: values.long("follower.replication.throttled.rate").unsigned_abs(),
            relocation_rate_max: values.long("replica.alter.log.dirs.io.max.bytes.per.second").unsigned_abs(),
        }
    }
}
