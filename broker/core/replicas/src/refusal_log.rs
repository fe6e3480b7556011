//! Logs why batches were rejected, at a bounded rate: a producer can send bad batches faster than the lines can be
//! written, and a full disk rejects every retry of every partition.

use ottla_vocabulary::{Instant, TopicPartition};
use ottla_waiting::LogLimit;

/// The log of rejected batches, shared by all partitions of a node or of a log directory. Its limit is enough to show
/// several faulty producers. The metrics count every rejection by topic.
pub(crate) type RefusalLog = LogLimit<50>;

pub(crate) fn log_refusal(log: &RefusalLog, partition: &TopicPartition, message: &str, now: Instant) {
    log.write(now, |omitted_before| tracing::info!(%partition, omitted_before, "refused a batch: {message}"));
}
