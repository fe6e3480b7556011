//! Tells the opposite mirror's copies in a source partition from the originals.
//!
//! A batch is a copy if it has a claimed producer id, or if it precedes the end of the opposite mirror's runs where that
//! mirror has found no other writer. The second rule covers copies without a claim, and saves reading the log.

use std::ops::Range;

use ottla_records::BatchView;
use ottla_vocabulary::{Offset, ProducerId};

use crate::kind::PartitionName;
use crate::runs::{Run, TopicIds};
use crate::sharing::first_retained;
use crate::translation::Pages;

/// The records of a source partition that came from the target.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Copies {
    /// The last saved run of the opposite mirror.
    pub last: Run,
    /// True if the partition was empty when the opposite mirror began.
    pub began_empty: bool,
    /// The first offset from the start of the opposite mirror on that has, or will have, the record of another writer.
    pub(super) first_original: Offset,
    producers: Vec<ProducerId>,
    /// Identifies the latest start of the opposite mirror with identical offsets.
    import: Option<ProducerId>,
    /// The offsets that may have originals, besides those after `last`.
    mixed: Vec<Range<Offset>>,
    /// The end of the copies of an earlier topic of the target, from which the current one may have been restored.
    pub(super) predecessor_end: Option<Offset>,
    /// Whether the opposite mirror is known to copy all records, including this mirror's copies.
    is_unpaired: bool,
}

/// Notices when a fetch outdates the facts from which a partition was recovered.
#[derive(Debug, Default)]
pub struct Lookout {
    has_seen_records: bool,
    import: Option<ProducerId>,
}

impl Copies {
    /// Finds the copies of a source partition, or returns `None` if the `opposite` mirror does not connect these topics.
    /// The result applies to all batches that were fetched before its runs topic was read to the end.
    pub fn find(opposite: &Pages, partition: &PartitionName, ids: TopicIds) -> Option<Copies> {
        let ids = ids.reversed();
        let claims: Vec<_> = opposite.claims(partition).filter(|claim| claim.ids.agree(ids)).collect();
        let none = Run { source: Offset::ZERO, target: Offset::ZERO, count: 0 };
        let (start, last) = opposite.extent(partition, ids).or((!claims.is_empty()).then_some((Offset::ZERO, none)))?;
        let producers: Vec<_> = claims.iter().filter(|claim| !claim.is_import).map(|claim| claim.producer).collect();
        let import = claims.iter().find(|claim| claim.is_import).map(|claim| claim.producer);
        let mut mixed = opposite.mixed(partition, ids);
        // The runs may be from a release that did not look for other writers.
        mixed.extend(opposite.holes(partition, ids));
        let first_original = first_retained(&mixed, start).unwrap_or(last.target_end()).min(last.target_end());
        if 1 < producers.len() && import.is_none() {
            // A mirror whose offsets were altered has started again without looking for other writers.
            mixed.push(start..last.target_end());
        }
        let is_unpaired = !producers.is_empty() && claims.iter().all(|claim| !claim.fails_back);
        Some(Copies {
            last,
            began_empty: start == Offset::ZERO,
            first_original,
            producers,
            import,
            mixed,
            predecessor_end: opposite.predecessor_end(partition, ids),
            is_unpaired,
        })
    }

    /// Returns whether a batch of the source is a copy.
    pub fn contains(&self, batch: &BatchView<'_>) -> bool {
        let header = batch.header();
        self.producers.contains(&header.producer_id) || header.next_offset() <= self.skip(header.base_offset)
    }

    /// Returns the first offset from `position` on that may have an original.
    pub fn skip(&self, position: Offset) -> Offset {
        let end = self.last.target_end().max(position);
        first_retained(&self.mixed, position).map_or(end, |first| first.min(end))
    }

    /// Returns whether there may be copies after the last run that no claim identifies.
    pub fn may_have_imports(&self) -> bool {
        self.import.is_some() || self.producers.is_empty()
    }

    /// Returns whether the opposite mirror has copied records of this mirror's run back, and will go on doing so.
    pub fn echoes(&self, own: Run) -> bool {
        self.is_unpaired && 0 < own.count && own.target < self.last.source_end()
    }

    /// Returns the end of the saved copies, if all of them have kept their offsets.
    pub fn identical_end(&self) -> Option<Offset> {
        ((self.last.source, self.last.target) == (Offset::ZERO, Offset::ZERO)).then(|| self.last.target_end())
    }
}

impl Lookout {
    /// Notes a fetch with records, and returns whether the partition must be recovered before any of them is copied. A
    /// partition `is_new` if its source was empty at its first start, so that nothing could be refused then.
    pub fn on_records(&mut self, copies: Option<&Copies>, is_new: bool) -> bool {
        let is_first = !std::mem::replace(&mut self.has_seen_records, true);
        let import = copies.and_then(|copies| copies.import);
        std::mem::replace(&mut self.import, import) != import || (is_first && is_new && copies.is_none())
    }
}
