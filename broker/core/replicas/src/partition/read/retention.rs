//! Tells a client what other limits of retention would remove from a partition.

use ottla_commit_log::retain::RetentionPreview;
use ottla_vocabulary::{LeaderEpoch, Timestamp};
use ottla_wire::ErrorCode;

use super::{Partition, read_code};

impl Partition {
    /// Returns the effect of a retention check with these values of `retention.ms` and `retention.bytes`, or `None` if
    /// records are in tiered storage.
    ///
    /// # Errors
    /// When the partition is not led here, or its log cannot be read.
    pub fn preview_retention(
        &self,
        limits: (i64, i64),
        wall: Timestamp,
    ) -> Result<Option<RetentionPreview>, ErrorCode> {
        self.serve(LeaderEpoch::NONE, |state, _| {
            // Retention stops at the high watermark, which is too low at first after an election.
            if !self.status().knows_end(state.found_end, state.log.high_watermark()) {
                return Err(ErrorCode::OffsetNotAvailable);
            }
            state.log.preview_retention(limits, wall).map_err(|error| read_code(&error.into(), &self.name))
        })
    }
}
