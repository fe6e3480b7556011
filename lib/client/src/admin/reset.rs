//! Computes where a group's offsets go when they are reset. The command line and the console share it.

use std::collections::BTreeSet;

use ottla_vocabulary::{Offset, Timestamp};

use super::Admin;
use super::members::PartitionName;
use crate::consumer::{Edge, OffsetQuery, Offsets};
use crate::error::ClientError;

/// Where offsets are moved. An offset outside of its partition becomes the nearer end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Destination {
    /// One of the ends.
    Edge(Edge),
    /// The same offset in every partition.
    Offset(Offset),
    /// An offset for each partition. A partition that has none here moves to its end.
    Each(Offsets),
    /// Forward by this many offsets, or back if negative.
    Shift(i64),
    /// The first record at or after this time, or the end if there is none.
    Time(Timestamp),
}

/// The reset of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reset {
    /// The partition.
    pub partition: PartitionName,
    /// The committed offset.
    pub old: Option<Offset>,
    /// The offset to commit.
    pub new: Offset,
    /// The log start offset.
    pub start: Offset,
    /// The high watermark.
    pub end: Offset,
    /// True if the requested offset was out of range, and the nearest valid one was taken.
    pub is_clamped: bool,
}

/// Why a reset cannot be computed.
#[derive(Debug, thiserror::Error)]
pub enum ResetError {
    /// A shift needs a committed offset.
    #[error("the group has no offset to shift in {}-{}; name an offset, or other partitions", .0.0, .0.1)]
    NothingToShift(PartitionName),
    /// The ends of a partition are not known.
    #[error("the leader of {}-{} does not report its offsets", .0.0, .0.1)]
    NoEnds(PartitionName),
    /// A request failed.
    #[error(transparent)]
    Client(#[from] ClientError),
}

impl Admin {
    /// Returns the new offset of each partition, given a group's current ones. It changes nothing.
    ///
    /// # Errors
    /// See [`ResetError`].
    pub async fn plan_reset(
        &mut self,
        current: &Offsets,
        partitions: &BTreeSet<PartitionName>,
        to: &Destination,
    ) -> Result<Vec<Reset>, ResetError> {
        let starts = self.offsets(partitions, OffsetQuery::Edge(Edge::Beginning)).await?;
        // The ends come before the search by time, so that a record that arrives in between is not skipped.
        let ends = self.offsets(partitions, OffsetQuery::Edge(Edge::End)).await?;
        let at_time = match to {
            Destination::Time(time) => self.offsets(partitions, OffsetQuery::Time(*time)).await?,
            _ => Offsets::new(),
        };
        let resets = partitions.iter().map(|name| {
            let (&start, &end) =
                starts.get(name).zip(ends.get(name)).ok_or_else(|| ResetError::NoEnds(name.clone()))?;
            let old = current.get(name).copied();
            let asked = match to {
                Destination::Edge(Edge::Beginning) => start,
                Destination::Edge(Edge::End) => end,
                Destination::Offset(offset) => *offset,
                Destination::Each(offsets) => offsets.get(name).copied().unwrap_or(end),
                Destination::Shift(shift) => {
                    Offset(old.ok_or_else(|| ResetError::NothingToShift(name.clone()))?.0.saturating_add(*shift))
                }
                Destination::Time(_) => at_time.get(name).map_or(end, |found| end.min(*found)),
            };
            let new = asked.max(start).min(end);
            Ok(Reset { partition: name.clone(), old, new, start, end, is_clamped: new != asked })
        });
        resets.collect()
    }
}
