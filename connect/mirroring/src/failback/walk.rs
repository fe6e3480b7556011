//! Translates a group's offset between two logs that may have the same records in different orders.
//!
//! The result is the first record of the target that the group has not consumed. The walk starts after the original of the
//! last copy that the group has consumed. Every earlier record of the target was in the source before that copy: an
//! original because copies keep their order, and a copy because its own original is older still.
//!
//! From there it passes this mirror's copies, up to the ordinary [translation](crate::translation). It stops at any other
//! record, which the group has yet to read or which was never mirrored. Only the log shows whether an offset has a record.

use std::ops::Range;

use ottla_vocabulary::Offset;

use crate::kind::PartitionName;
use crate::runs::TopicIds;
use crate::sharing::first_retained;
use crate::translation::Pages;

/// A translation in progress. It can be abandoned at any point, at the cost of repeated records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Walk {
    /// The group has consumed all records of the target before this offset.
    reached: Offset,
    /// The offset that the walk does not pass.
    limit: Offset,
    /// The offsets of the target that may have other records than this mirror's copies.
    mixed: Vec<Range<Offset>>,
}

impl Walk {
    /// Starts at `back`, which is [`Pages::mirrored_before`] of the opposite mirror, and heads for the translation `forward`.
    /// The result is never before the `log_start` of the target, where `auto.offset.reset` could send a group to the end.
    pub fn new(log_start: Offset, back: Option<Offset>, forward: Option<Offset>, mixed: Vec<Range<Offset>>) -> Walk {
        let reached = back.map_or(log_start, |back| back.max(log_start));
        Walk { reached, limit: forward.map_or(reached, |forward| forward.max(reached)), mixed }
    }

    /// Passes the copies in this mirror's `pages`. Returns the offsets of the target whose first committed record
    /// [`Walk::on_record`] needs, or `None` if the walk has ended.
    pub fn advance(&mut self, pages: &Pages, partition: &PartitionName, ids: TopicIds) -> Option<Range<Offset>> {
        loop {
            self.reached = first_retained(&self.mixed, self.reached).map_or(self.limit, |first| first.min(self.limit));
            if self.reached == self.limit {
                return None;
            }
            match pages.end_of_copies(partition, ids, self.reached) {
                uncovered if uncovered == self.reached => return Some(self.reached..self.limit),
                uncovered => self.reached = uncovered,
            }
        }
    }

    /// Takes the offset of that record. Without one the walk ends, because an open transaction may still commit.
    pub fn on_record(&mut self, first: Option<Offset>) {
        match first.filter(|first| self.reached < *first) {
            Some(first) => self.reached = first.min(self.limit),
            None => self.limit = self.reached,
        }
    }

    /// Returns the offset at which the group can continue on the target.
    pub fn reached(&self) -> Offset {
        self.reached
    }
}
