//! The rules for topics with `ottla.import=true`, whose offsets belong to the program that imports them.

use ottla_commit_log::{Appended, Log};
use ottla_config::catalogue::IMPORT_KEY;
use ottla_records::BatchHeader;
use ottla_vocabulary::{Offset, Timestamp, TopicName};
use ottla_wire::ErrorCode;

use super::{NotWritten, Partition, PartitionStatus, Phase};
use crate::settings::TopicSettings;

impl Partition {
    /// Returns whether this leader can take a batch only after the end of a hold.
    pub(crate) fn is_held_for(&self, batch: &[u8]) -> bool {
        self.settings.load().is_held
            && self.is_leader()
            && BatchHeader::parse(batch).is_ok_and(|header| ottla_records::import::follows(&header).is_none())
    }

    /// Waits until the hold ends. Fails if this broker stops leading first.
    pub(crate) async fn released(&self) -> Result<(), ErrorCode> {
        let is_decided = |status: &mut PartitionStatus, _| {
            if !status.role.is_leader || status.phase == Phase::Closed {
                return Some(Err(ErrorCode::NotLeaderOrFollower));
            }
            (!self.settings.load().is_held).then_some(Ok(()))
        };
        self.status.until(Offset(i64::MAX), is_decided).await
    }
}

/// Returns the error for an import to an ordinary topic, or for an ordinary batch to a topic that imports.
pub(super) fn mismatch(topic: &TopicName, settings: &TopicSettings) -> NotWritten {
    if settings.is_held {
        let message = format!(
            "Topic {topic} is still copied from another cluster. It accepts producers after `ottla migrate release`."
        );
        // Every client retries this code, without asking for metadata.
        return NotWritten { message: Some(message), ..ErrorCode::NotEnoughReplicas.into() };
    }
    let message = if settings.imports {
        format!(
            "Topic {topic} has {IMPORT_KEY}=true, so only a mirror or a restore may write to it. Remove the setting \
             when that has finished."
        )
    } else {
        format!("Topic {topic} does not have {IMPORT_KEY}=true, so it accepts no batches with their own offsets.")
    };
    NotWritten { message: Some(message), ..ErrorCode::PolicyViolation.into() }
}

/// Returns the result for a marker that ends no transaction in this log, and is not written. A transactional producer
/// whose batch was rejected still aborts, and its marker would take the offset of the next imported record.
pub(super) fn skip_marker(log: &Log, header: &BatchHeader) -> Option<Appended> {
    let is_open = log.producers().get(header.producer_id).is_some_and(|entry| entry.transaction_start.is_some());
    // A repeated marker must still wait until the original is committed.
    let last_offset = Offset(log.log_end().0 - 1);
    let skipped =
        Appended { base_offset: last_offset, last_offset, duplicate_of: Some(Timestamp::NONE), rolled: false };
    (header.attributes.is_control() && !is_open).then_some(skipped)
}
