//! The records that a source has deleted before the mirror copied them.
//!
//! They are noted in the partition's [`Cursor`], which is saved together with the position after them. The note stays until
//! the user names exactly these offsets in [`ACCEPT_MISSED`](crate::settings::ACCEPT_MISSED).
//!
//! [`Cursor`]: crate::progress::Cursor

use std::fmt;

use ottla_vocabulary::Offset;

use crate::kind::PartitionName;

/// The source offsets from the first to the last missed record of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Missed {
    /// The first offset.
    pub first: Offset,
    /// The last offset.
    pub last: Offset,
}

impl Missed {
    /// Returns the entry with which a user accepts this loss, such as `orders:0:10-19`.
    pub fn entry(self, (topic, partition): &PartitionName) -> String {
        format!("{topic}:{partition}:{self}")
    }

    /// Parses the form in which it is displayed and stored.
    pub(crate) fn parse(text: &str) -> Option<Missed> {
        let (first, last) = text.split_once('-')?;
        Some(Missed { first: Offset(first.parse().ok()?), last: Offset(last.parse().ok()?) })
    }

    /// Returns the range that covers both.
    pub(crate) fn merged(self, other: Missed) -> Missed {
        Missed { first: self.first.min(other.first), last: self.last.max(other.last) }
    }
}

impl fmt::Display for Missed {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}-{}", self.first, self.last)
    }
}
