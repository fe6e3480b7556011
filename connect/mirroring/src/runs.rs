//! Runs, and the pages in which they are stored.
//!
//! A run is a range of records whose offsets are consecutive on both clusters. A gap on either side starts a new run.
//! Runs are written in pages to a compacted topic. A page's key is one of a fixed number of slots, so the history of a
//! partition is bounded without deleting anything: recent pages are all kept, and older ones ever more sparsely.

use ottla_records::varint::{read_varlong, write_varlong};
use ottla_vocabulary::{Offset, TopicId, Uuid};

use crate::formats::{self, Fields, KeyValue};
use crate::kind::PartitionName;

/// The number of runs at which a page is closed. The open page is rewritten on every save, so this bounds that write to
/// about a kilobyte.
pub const PAGE_RUNS_MAX: usize = 256;
/// The number of consecutive pages that are kept. Changing it changes the meaning of stored keys.
pub(crate) const RECENT_PAGES: i64 = 64;
/// The first byte of a page.
const VERSION: u8 = 0;

/// Records with consecutive offsets on both clusters. An empty run says that the records from `source` on are written at
/// `target` or later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Run {
    /// The first offset on the source.
    pub source: Offset,
    /// The first offset on the target.
    pub target: Offset,
    /// The number of records.
    pub count: i64,
}

/// The ids of a source topic and its copy. Offsets of a deleted topic say nothing about a new one with the same name.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TopicIds {
    /// The id on the source; zero before Kafka 2.8.
    pub source: TopicId,
    /// The id on the target; zero before Kafka 2.8.
    pub target: TopicId,
}

/// Runs of one partition that ascend on both clusters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page {
    /// The topics that the runs belong to.
    pub ids: TopicIds,
    /// One more than the number of the previous page.
    pub number: i64,
    /// At least one run.
    pub runs: Vec<Run>,
}

impl Run {
    /// Returns the source offset after the last record.
    pub fn source_end(&self) -> Offset {
        Offset(self.source.0 + self.count)
    }

    /// Returns the target offset after the last record.
    pub fn target_end(&self) -> Offset {
        Offset(self.target.0 + self.count)
    }

    /// Returns the last record that precedes the ends of both logs.
    pub(crate) fn last_before(&self, source_end: Offset, target_end: Offset) -> Option<Run> {
        let last = self.count.min(source_end.0 - self.source.0).min(target_end.0 - self.target.0) - 1;
        (0 <= last).then(|| Run {
            source: Offset(self.source.0 + last),
            target: Offset(self.target.0 + last),
            count: 1,
        })
    }

    /// Extends this run by another that directly follows it on both clusters. Returns whether it did.
    pub fn absorb(&mut self, next: Run) -> bool {
        let follows = (self.source_end(), self.target_end()) == (next.source, next.target);
        if follows {
            self.count += next.count;
        }
        follows
    }
}

impl TopicIds {
    /// Returns the ids as the opposite mirror has them.
    pub fn reversed(self) -> TopicIds {
        TopicIds { source: self.target, target: self.source }
    }

    /// Returns whether both topics are the same as those of `other`, as far as their ids are known.
    pub fn agree(self, other: TopicIds) -> bool {
        is_same_topic(self.source, other.source) && is_same_topic(self.target, other.target)
    }
}

/// Returns whether two ids may belong to one topic.
pub(crate) fn is_same_topic(one: TopicId, other: TopicId) -> bool {
    one == other || one.0.is_zero() || other.0.is_zero()
}

impl Page {
    /// Encodes the page of a partition, which is given by its name on the target.
    pub fn encode(&self, partition: &PartitionName) -> KeyValue {
        let mut value = [&[VERSION][..], &self.ids.source.0.0, &self.ids.target.0.0].concat();
        write_varlong(&mut value, self.number);
        let mut end = (Offset::ZERO, Offset::ZERO);
        for run in &self.runs {
            for number in [run.source.0 - end.0.0, run.target.0 - end.1.0, run.count] {
                write_varlong(&mut value, number);
            }
            end = (run.source_end(), run.target_end());
        }
        ([formats::partition(partition), vec![self.slot()]].concat(), value)
    }

    /// Decodes the value of a record. Returns `None` if it is malformed or has an unknown version.
    pub fn decode(value: &[u8]) -> Option<Page> {
        let mut fields = Fields(value.strip_prefix(&[VERSION])?);
        let ids = TopicIds { source: TopicId(Uuid(fields.array()?)), target: TopicId(Uuid(fields.array()?)) };
        let mut rest = fields.0;
        let number = next_number(&mut rest)?;
        let (mut runs, mut end) = (Vec::new(), (0_i64, 0_i64));
        while !rest.is_empty() && runs.len() < PAGE_RUNS_MAX {
            let source = end.0.checked_add(next_number(&mut rest)?)?;
            let target = end.1.checked_add(next_number(&mut rest)?)?;
            let count = next_number(&mut rest)?;
            end = (source.checked_add(count)?, target.checked_add(count)?);
            runs.push(Run { source: Offset(source), target: Offset(target), count });
        }
        (rest.is_empty() && !runs.is_empty()).then_some(Page { ids, number, runs })
    }

    /// Returns the slot of this page, which replaces the earlier page in the same slot. Every 64th page goes to a slot
    /// that is chosen by the number of trailing zeros, so each of those slots is replaced half as often as the previous.
    pub(crate) fn slot(&self) -> u8 {
        match (self.number / RECENT_PAGES, self.number % RECENT_PAGES) {
            (0, 0) => 0,
            (round, 0) => RECENT_PAGES as u8 + round.trailing_zeros() as u8,
            (_, recent) => recent as u8,
        }
    }
}

fn next_number(bytes: &mut &[u8]) -> Option<i64> {
    let (number, length) = read_varlong(bytes)?;
    *bytes = &bytes[length..];
    (0 <= number).then_some(number)
}
