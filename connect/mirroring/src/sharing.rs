//! Finds the target partitions that also have the records of other writers: producers, or mirrors of other sources.
//!
//! A group has one offset in such a partition. Its offset on one source does not say which of the other records it has
//! consumed, so the only translation that skips nothing ends at the first of them.
//!
//! Other writers leave a [`Gap`] between a mirror's runs. The source task inspects it, and stores the result as [`Foreign`]
//! in the runs topic, where it outlasts the thinning of pages. [`Extents`] has what other native mirrors say of themselves.
//!
//! The writer of inherited records, such as those of Java's MirrorMaker, is unknown. They count as copies unless the
//! partition is known to have another writer. Then only the records in stored runs are trusted.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_vocabulary::{Offset, ProducerId, TopicId, Uuid};

use crate::formats::{self, Fields, KeyValue};
use crate::kind::PartitionName;
use crate::runs::{Page, TopicIds, is_same_topic};

/// Marks a [`Foreign`] in its key and its value. No page has this slot or this version.
const FOREIGN: u8 = u8::MAX;

/// Target offsets that include all those which a task's latest runs have left out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gap {
    /// The topics that the runs belong to.
    pub ids: TopicIds,
    /// The producer id of the mirror's own records.
    pub producer: ProducerId,
    /// The producer id that the mirror had before, if the task has replaced it.
    pub former_producer: Option<ProducerId>,
    /// The offsets.
    pub offsets: Range<Offset>,
}

/// Target offsets that may have the records of other writers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Foreign {
    /// The id of the target topic.
    pub topic: TopicId,
    /// The offsets.
    pub offsets: Range<Offset>,
}

impl Foreign {
    /// Encodes a record of the runs topic. A task extends its range under one key, so a partition gains at most one key with
    /// each start of a task.
    pub fn encode(&self, partition: &PartitionName) -> KeyValue {
        let [start, end] = [self.offsets.start, self.offsets.end].map(|offset| offset.0.to_be_bytes());
        let key = [&formats::partition(partition)[..], &[FOREIGN], &start].concat();
        (key, [&[FOREIGN][..], &self.topic.0.0, &start, &end].concat())
    }

    /// Decodes the value of a record. Returns `None` if it is malformed or a page.
    pub(crate) fn decode(value: &[u8]) -> Option<Foreign> {
        let mut fields = Fields(value.strip_prefix(&[FOREIGN])?);
        Some(Foreign { topic: TopicId(Uuid(fields.array()?)), offsets: fields.offset()?..fields.offset()? })
    }
}

/// Returns the first offset of some ranges that a log still has.
pub fn first_retained(ranges: &[Range<Offset>], log_start: Offset) -> Option<Offset> {
    ranges.iter().filter(|range| log_start < range.end).map(|range| range.start.max(log_start)).min()
}

/// A summary of another mirror's runs topic: where its records end in each target partition.
#[derive(Debug, Default)]
pub struct Extents(BTreeMap<PartitionName, Vec<(TopicIds, Offset)>>);

impl Extents {
    /// Applies a record of the runs topic. Malformed records are ignored.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        let (Some(partition), Some(page)) = (Fields(key).partition(), Page::decode(value)) else { return };
        let Some(end) = page.runs.iter().rfind(|run| 0 < run.count).map(|run| run.target_end()) else { return };
        let ends = self.0.entry(partition).or_default();
        match ends.iter_mut().find(|(ids, _)| *ids == page.ids) {
            Some((_, known)) => *known = end.max(*known),
            None => ends.push((page.ids, end)),
        }
    }

    /// Returns the end of the records in a target partition that do not come from the source topic of `ids`.
    pub fn foreign_end(&self, partition: &PartitionName, ids: TopicIds) -> Option<Offset> {
        // The same source under another alias is no other source. Without ids, that cannot be known.
        let is_foreign = |other: TopicIds| other.source != ids.source || ids.source.0.is_zero();
        let ends = self.0.get(partition)?.iter();
        ends.filter(|(other, _)| is_same_topic(other.target, ids.target) && is_foreign(*other))
            .map(|(_, end)| *end)
            .max()
    }
}
