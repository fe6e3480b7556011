//! Finds the target partitions that also have the records of another source.
//!
//! A group has one offset in such a partition. Its offset on one source does not say which records of the other source it
//! has consumed, so the only translation that skips nothing is the start of the log.

use std::collections::BTreeMap;

use ottla_vocabulary::Offset;

use crate::formats::Fields;
use crate::kind::PartitionName;
use crate::runs::{Page, TopicIds, is_same_topic};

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
