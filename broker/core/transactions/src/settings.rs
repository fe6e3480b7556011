//! The configuration of a shard.

use ottla_vocabulary::Duration;

/// The settings of a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Settings {
    /// `transaction.abort.timed.out.transaction.cleanup.interval.ms`.
    pub timeout_check_interval: Duration,
    /// `transactional.id.expiration.ms`.
    pub id_expiration: Duration,
    /// `transaction.remove.expired.transaction.cleanup.interval.ms`.
    pub id_expiration_check_interval: Duration,
    /// `add.partitions.to.txn.retry.backoff.max.ms`: how long a request waits for the markers of the previous transaction.
    pub marker_wait: Duration,
    /// The memory limit for transactional ids. Beyond it, idle ids of the principal that uses the most memory expire
    /// early.
    pub bytes_max: usize,
}
