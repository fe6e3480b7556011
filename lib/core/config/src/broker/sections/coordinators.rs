//! The settings of the group and transaction coordinators, and of producer state.

use ottla_vocabulary::Duration;

use crate::values::Values;

/// Classic groups.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct GroupConfig {
    /// `group.min.session.timeout.ms`.
    pub session_timeout_min: Duration,
    /// `group.max.session.timeout.ms`.
    pub session_timeout_max: Duration,
    /// `group.initial.rebalance.delay.ms`.
    pub initial_rebalance_delay: Duration,
    /// `group.max.size`.
    pub size_max: u32,
}

impl GroupConfig {
    pub(crate) fn read(values: &Values) -> GroupConfig {
        GroupConfig {
            session_timeout_min: values.millis("group.min.session.timeout.ms"),
            session_timeout_max: values.millis("group.max.session.timeout.ms"),
            initial_rebalance_delay: values.millis("group.initial.rebalance.delay.ms"),
            size_max: values.size("group.max.size"),
        }
    }
}

/// The offsets topic and its retention.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OffsetsConfig {
    /// `offsets.topic.num.partitions`.
    pub partitions: u32,
    /// `offsets.topic.replication.factor`.
    pub replication_factor: i16,
    /// `offsets.topic.segment.bytes`.
    pub segment_bytes: u32,
    /// `offset.metadata.max.bytes`.
    pub metadata_bytes_max: u32,
    /// `offsets.retention.minutes`.
    pub retention: Duration,
    /// `offsets.retention.check.interval.ms`.
    pub retention_check_interval: Duration,
    /// `offsets.commit.timeout.ms`.
    pub commit_timeout: Duration,
    /// `offsets.load.buffer.size`.
    pub load_buffer_bytes: u32,
}

impl OffsetsConfig {
    pub(crate) fn read(values: &Values) -> OffsetsConfig {
        OffsetsConfig {
            partitions: values.size("offsets.topic.num.partitions"),
            replication_factor: values.short("offsets.topic.replication.factor"),
            segment_bytes: values.size("offsets.topic.segment.bytes"),
            metadata_bytes_max: values.size("offset.metadata.max.bytes"),
            retention: values.seconds("offsets.retention.minutes") * 60,
            retention_check_interval: values.millis("offsets.retention.check.interval.ms"),
            commit_timeout: values.millis("offsets.commit.timeout.ms"),
            load_buffer_bytes: values.size("offsets.load.buffer.size"),
        }
    }
}

/// Transactions and their topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionConfig {
    /// `transaction.state.log.num.partitions`.
    pub partitions: u32,
    /// `transaction.state.log.replication.factor`.
    pub replication_factor: i16,
    /// `transaction.state.log.segment.bytes`.
    pub segment_bytes: u32,
    /// `transaction.state.log.min.isr`.
    pub in_sync_replicas_min: u32,
    /// `transaction.max.timeout.ms`.
    pub timeout_max: Duration,
    /// `transactional.id.expiration.ms`.
    pub id_expiration: Duration,
    /// `transaction.partition.verification.enable`.
    pub partition_verification: bool,
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub timeout_check_interval: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub id_expiration_check_interval: Duration,
    /// `transaction.state.log.load.buffer.size`.
    pub load_buffer_bytes: u32,
    /// `add.partitions.to.txn.retry.backoff.ms`.
    pub add_backoff: Duration,
    /// `add.partitions.to.txn.retry.backoff.max.ms`.
    pub add_wait_max: Duration,
}

impl TransactionConfig {
    pub(crate) fn read(values: &Values) -> TransactionConfig {
        TransactionConfig {
            partitions: values.size("transaction.state.log.num.partitions"),
            replication_factor: values.short("transaction.state.log.replication.factor"),
            segment_bytes: values.size("transaction.state.log.segment.bytes"),
            in_sync_replicas_min: values.size("transaction.state.log.min.isr"),
            timeout_max: values.millis("transaction.max.timeout.ms"),
            id_expiration: values.millis("transactional.id.expiration.ms"),
            partition_verification: values.boolean("transaction.partition.verification.enable"),
            timeout_check_interval: values.millis("transaction.abort.timed.out.transaction.cleanup.interval.ms"),
            id_expiration_check_interval: values.millis("transaction.remove.expired.transaction.cleanup.interval.ms"),
            load_buffer_bytes: values.size("transaction.state.log.load.buffer.size"),
            add_backoff: values.millis("add.partitions.to.txn.retry.backoff.ms"),
            add_wait_max: values.millis("add.partitions.to.txn.retry.backoff.max.ms"),
        }
    }
}

/// Producer ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProducerConfig {
    /// `producer.id.expiration.ms`.
    pub id_expiration: Duration,
    /// `producer.id.expiration.check.interval.ms`.
    pub id_expiration_check_interval: Duration,
}

impl ProducerConfig {
    pub(crate) fn read(values: &Values) -> ProducerConfig {
        ProducerConfig {
            id_expiration: values.millis("producer.id.expiration.ms"),
            id_expiration_check_interval: values.millis("producer.id.expiration.check.interval.ms"),
        }
    }
}
