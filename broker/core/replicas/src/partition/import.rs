//! The rules for topics with `ottla.import=true`, whose offsets belong to the program that imports them.

use ottla_commit_log::{Appended, Log, Origin};
use ottla_records::BatchHeader;
use ottla_vocabulary::{Offset, Timestamp};
use ottla_wire::ErrorCode;

use super::{Partition, PartitionStatus, Phase};
use crate::admission::{NotWritten, Reason};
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

    /// Fails for an import to an ordinary topic, and for an ordinary batch to a topic that imports.
    pub(crate) fn check_origin(&self, origin: Origin, settings: &TopicSettings) -> Result<(), NotWritten> {
        let reason = match origin {
            Origin::Client if settings.is_held => Reason::Held,
            Origin::Client if settings.imports => Reason::Importing,
            Origin::Import { .. } if !settings.imports => Reason::NotImporting,
            _ => return Ok(()),
        };
        self.status().role.check_leads()?;
        Err(reason.with(&self.name.topic))
    }
}

/// Returns whether a batch is a marker that ends no transaction in this log. A transactional producer whose batch was
/// refused still aborts, and its marker would take the offset of the next imported record.
pub(super) fn ends_no_transaction(log: &Log, header: &BatchHeader) -> bool {
    header.attributes.is_control()
        && log.producers().get(header.producer_id).is_none_or(|entry| entry.transaction_start.is_none())
}

/// Returns the result for a marker that is not written. If it is a repetition, it must still wait until the original is committed.
pub(super) fn skipped_marker(log: &Log) -> Appended {
    let last_offset = Offset(log.log_end().0 - 1);
    Appended { base_offset: last_offset, last_offset, duplicate_of: Some(Timestamp::NONE), rolled: false }
}
