//! Translates a group's committed offset from the source to the target.
//!
//! The translation of an offset is the target offset after the last record that was mirrored from before it. Records
//! are mirrored in order, so any known record gives a translation that skips nothing. If the last such record is known,
//! the translation repeats nothing either. Missing or stale knowledge therefore repeats records and never skips them.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use ottla_vocabulary::{Offset, ProducerId, TopicId};

use crate::failback::Claim;
use crate::formats::{Checkpoint, Fields, OffsetSync};
use crate::kind::PartitionName;
use crate::runs::{Page, RECENT_PAGES, Run, TopicIds, is_same_topic};
use crate::sharing::Foreign;

/// The number of offset syncs at which a partition's older ones are thinned out. Java keeps half as many.
const SYNCS_MAX: usize = 128;

/// A pair of positions: every record from `source` on is mirrored at `target` or later.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Translation {
    /// The committed offset, or the nearest known position before it if the history in between is missing.
    pub source: Offset,
    /// The offset at which the group continues on the target.
    pub target: Offset,
}

/// The contents of the runs topic.
#[derive(Debug, Default)]
pub struct Pages {
    /// The pages of each target partition, in the order in which they were written.
    pages: BTreeMap<PartitionName, Vec<StoredPage>>,
    /// The records of other writers in each target partition, by their first offset.
    foreign: BTreeMap<PartitionName, BTreeMap<Offset, Foreign>>,
    /// The claims for each target partition, by their slots.
    claims: BTreeMap<PartitionName, BTreeMap<ProducerId, Claim>>,
}

/// The contents of the offset syncs topic: for each source partition, the positions after some records, ascending.
#[derive(Debug, Default)]
pub struct Syncs(BTreeMap<PartitionName, Vec<Translation>>);

/// A page that is kept encoded, which takes a sixth of the memory.
#[derive(Debug)]
struct StoredPage {
    slot: u8,
    number: i64,
    ids: TopicIds,
    first: Run,
    last: Run,
    /// The target offsets from the first to the last that its runs leave out.
    holes: Option<Range<Offset>>,
    value: Box<[u8]>,
}

impl Pages {
    /// Applies a record of the runs topic. Malformed records are ignored.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        let Some(partition) = Fields(key).partition() else { return };
        if let Some(foreign) = Foreign::decode(value) {
            self.foreign.entry(partition).or_default().insert(foreign.offsets.start, foreign);
            return;
        }
        if let Some(claim) = Claim::decode(value) {
            self.claims.entry(partition).or_default().insert(claim.slot(), claim);
            return;
        }
        let Some(page) = Page::decode(value) else { return };
        let (slot, first, last) = (page.slot(), page.runs[0], page.runs[page.runs.len() - 1]);
        let pages = self.pages.entry(partition).or_default();
        pages.retain(|stored| stored.slot != slot);
        let holes =
            page.runs.windows(2).map(|pair| pair[0].target_end()..pair[1].target).filter(|hole| !hole.is_empty());
        let holes = holes.reduce(|all, hole| all.start..hole.end);
        pages.push(StoredPage { slot, number: page.number, ids: page.ids, first, last, holes, value: value.into() });
    }

    /// Returns a source offset before which everything was mirrored into the target's offsets before `end`, if any is
    /// known. Missing pages make it earlier.
    pub fn mirrored_before(&self, partition: &PartitionName, ids: TopicIds, end: Offset) -> Option<Offset> {
        let pages = self.pages.get(partition)?.iter().rev().filter(|page| page.ids.agree(ids));
        // A lost run may have gone back on the source.
        let mut first_lost = Offset(i64::MAX);
        for run in pages.filter_map(|page| Page::decode(&page.value)).flat_map(|page| page.runs.into_iter().rev()) {
            if run.target <= end {
                return Some(Offset(run.source.0 + run.count.min(end.0 - run.target.0)).min(first_lost));
            }
            first_lost = first_lost.min(run.source);
        }
        None
    }

    /// Returns the highest target offset up to `limit` that a page ends at, or else 0.
    pub fn target_end(&self, partition: &PartitionName, ids: TopicIds, limit: Offset) -> Offset {
        let pages = self.pages.get(partition).into_iter().flatten().filter(|page| page.ids.agree(ids));
        pages.map(|page| page.last.target_end()).filter(|end| *end <= limit).max().unwrap_or(Offset::ZERO)
    }

    /// Returns the target offsets in which source tasks have found the records of other writers.
    pub fn foreign(&self, partition: &PartitionName, ids: TopicIds) -> impl Iterator<Item = Range<Offset>> {
        // A restored topic has a new id but keeps its records, so ranges noted under the old id apply before its first run.
        let restored_end = self.of_target(partition, ids).map(|page| page.first.target).min().unwrap_or(Offset::ZERO);
        let all = self.foreign.get(partition).into_iter().flat_map(BTreeMap::values);
        all.map(move |Foreign { topic, offsets }| match is_same_topic(*topic, ids.target) {
            true => offsets.clone(),
            false => offsets.start..offsets.end.min(restored_end),
        })
        .filter(|offsets| !offsets.is_empty())
    }

    /// Returns the first target offset from `start` on that no stored run covers.
    pub fn first_uncovered(&self, partition: &PartitionName, ids: TopicIds, start: Offset) -> Offset {
        end_of_runs(self.of_target(partition, ids), start)
    }

    /// Like [`Pages::first_uncovered`], but passes only the copies of this source topic.
    pub(crate) fn end_of_copies(&self, partition: &PartitionName, ids: TopicIds, start: Offset) -> Offset {
        end_of_runs(self.of_target(partition, ids).filter(|page| page.ids.agree(ids)), start)
    }

    /// Returns the end of the records that another source with the same alias has written among those of this source. The
    /// records of a source topic that was deleted all precede them.
    pub fn foreign_end(&self, partition: &PartitionName, ids: TopicIds) -> Option<Offset> {
        let pages = self.of_target(partition, ids);
        let start = pages.clone().filter(|page| page.ids.agree(ids)).map(|page| page.first.target).min()?;
        let foreign = pages.filter(|page| !page.ids.agree(ids) && page.first.target < page.last.target_end());
        foreign.map(|page| page.last.target_end()).max().filter(|end| start < *end)
    }

    /// Returns the stored runs of a target partition.
    pub(crate) fn runs(&self, partition: &PartitionName, ids: TopicIds) -> impl Iterator<Item = Run> {
        let pages = self.of_target(partition, ids).filter(move |page| page.ids.agree(ids));
        pages.filter_map(|page| Page::decode(&page.value)).flat_map(|page| page.runs)
    }

    /// Returns the last record before these ends for each pair of topics that a target partition has had, the latest first.
    pub fn last_records(
        &self,
        partition: &PartitionName,
        source_end: Offset,
        target_end: Offset,
    ) -> Vec<(TopicIds, Run)> {
        let mut found: Vec<(TopicIds, Run)> = Vec::new();
        for page in self.pages.get(partition).into_iter().flatten().rev() {
            if found.iter().all(|(ids, _)| *ids != page.ids)
                && let Some(Page { ids, runs, .. }) = Page::decode(&page.value)
                && let Some(record) = runs.iter().rev().find_map(|run| run.last_before(source_end, target_end))
            {
                found.push((ids, record));
            }
        }
        found
    }

    /// Returns whether newer pages of a target partition may have replaced older ones.
    pub(crate) fn is_thinned(&self, partition: &PartitionName, ids: TopicIds) -> bool {
        RECENT_PAGES as usize <= self.of_target(partition, ids).count()
    }

    /// Returns whether a source topic was ever mirrored into a partition of this name.
    pub fn has_source(&self, partition: &PartitionName, source: TopicId) -> bool {
        self.pages.get(partition).is_some_and(|pages| pages.iter().any(|page| page.ids.source == source))
    }

    /// Returns the first target offset of the stored runs, and the run that was saved last.
    pub fn extent(&self, partition: &PartitionName, ids: TopicIds) -> Option<(Offset, Run)> {
        let mut pages = self.pages.get(partition)?.iter().filter(|page| page.ids.agree(ids));
        Some((pages.clone().map(|page| page.first.target).min()?, pages.next_back()?.last))
    }

    /// Returns the target offsets before the last run that may have other records than copies of this source topic. They
    /// include the copies of an earlier source topic, such as that of a cluster that was lost and set up again.
    pub fn mixed(&self, partition: &PartitionName, ids: TopicIds) -> Vec<Range<Offset>> {
        let inherited =
            self.predecessor_end(partition, ids).max(self.foreign_end(partition, ids)).map(|end| Offset::ZERO..end);
        self.foreign(partition, ids).chain(inherited).collect()
    }

    /// Returns the first target offset of the stored runs, if another source topic was copied into the partition too.
    pub(crate) fn predecessor_end(&self, partition: &PartitionName, ids: TopicIds) -> Option<Offset> {
        let claimed = self.claims(partition).map(|claim| claim.ids);
        let mut writers = self.of_target(partition, ids).map(|page| page.ids).chain(claimed);
        let has_predecessor = writers.any(|other| is_same_topic(other.target, ids.target) && !other.agree(ids));
        self.extent(partition, ids).filter(|_| has_predecessor).map(|(start, _)| start)
    }

    /// Returns whether a record from the offset `target` on was copied from before the offset `source`.
    pub fn has_copy_from_before(
        &self,
        partition: &PartitionName,
        ids: TopicIds,
        target: Offset,
        source: Offset,
    ) -> bool {
        let pages = self.of_target(partition, ids).filter(|page| page.ids.agree(ids));
        let pages = pages.filter(|page| page.first.source < source && target < page.last.target_end());
        pages.filter_map(|page| Page::decode(&page.value)).flat_map(|page| page.runs).any(|run| {
            let passed = (target.0 - run.target.0).max(0);
            passed < run.count && run.source.0 + passed < source.0
        })
    }

    /// Returns the target offsets that consecutive runs leave out, whether or not a task has inspected them.
    pub(crate) fn holes(&self, partition: &PartitionName, ids: TopicIds) -> impl Iterator<Item = Range<Offset>> {
        let pages = self.of_target(partition, ids);
        let neighbors = pages.clone().zip(pages.clone().skip(1)).filter(|(page, next)| page.number == next.number - 1);
        let between = neighbors.map(|(page, next)| page.last.target_end()..next.first.target);
        pages.filter_map(|page| page.holes.clone()).chain(between.filter(|hole| !hole.is_empty()))
    }

    /// Returns the claims for a target partition, whichever topics they are for.
    pub(crate) fn claims(&self, partition: &PartitionName) -> impl Iterator<Item = &Claim> {
        self.claims.get(partition).into_iter().flat_map(BTreeMap::values)
    }

    /// Returns the pages of a target partition, whichever source topic they are from.
    fn of_target(&self, partition: &PartitionName, ids: TopicIds) -> impl Iterator<Item = &StoredPage> + Clone {
        self.pages.get(partition).into_iter().flatten().filter(move |page| is_same_topic(page.ids.target, ids.target))
    }
}

/// Returns the first target offset from `start` on that no run of these pages covers.
fn end_of_runs<'a>(pages: impl Iterator<Item = &'a StoredPage>, start: Offset) -> Offset {
    let mut pages: Vec<_> = pages.filter(|page| start < page.last.target_end()).collect();
    pages.sort_by_key(|page| page.first.target);
    let mut next = start;
    for run in pages.into_iter().filter_map(|page| Page::decode(&page.value)).flat_map(|page| page.runs) {
        if next < run.target {
            break;
        }
        next = next.max(run.target_end());
    }
    next
}

impl Syncs {
    /// Applies a record of the offset syncs topic. Malformed records are ignored.
    pub fn replay(&mut self, key: &[u8], value: &[u8]) {
        let is_valid = |sync: &OffsetSync| [sync.source, sync.target].iter().all(|one| (0..i64::MAX).contains(&one.0));
        let Some(sync) = OffsetSync::decode(key, value).filter(is_valid) else { return };
        let after = Translation { source: sync.source.next(), target: sync.target.next() };
        let syncs = self.0.entry(sync.partition).or_default();
        // Syncs have no topic ids. Offsets that go back are the only sign that a topic was recreated.
        if syncs.last().is_some_and(|last| after.target < last.target) {
            syncs.clear();
        }
        syncs.retain(|earlier| earlier.source < after.source);
        syncs.push(after);
        if SYNCS_MAX <= syncs.len() {
            let kept = syncs.iter().enumerate().filter(|(index, _)| index % 2 == 0 || SYNCS_MAX / 2 <= *index);
            *syncs = kept.map(|(_, sync)| *sync).collect();
        }
    }
}

/// Translates an offset that is committed for a source partition, whose copy is in `target_topic`. Returns `None`
/// if no mirrored record is known from before the offset.
pub fn translate(
    (pages, syncs): (&Pages, &Syncs),
    partition: &PartitionName,
    (target_topic, ids): (&str, TopicIds),
    committed: Offset,
) -> Option<Translation> {
    let all_pages = pages.pages.get(&(target_topic.to_owned(), partition.1)).map_or(&[][..], Vec::as_slice);
    let pages = || all_pages.iter().filter(|page| page.ids.agree(ids));
    let mut candidates = Vec::new();
    // If a later page begins at an earlier target offset, the target may have lost what the earlier page describes.
    let mut target_max = Offset(i64::MAX);
    for page in pages().rev() {
        candidates.extend(page.translate(committed).filter(|found| found.target <= target_max));
        target_max = target_max.min(page.first.target);
    }
    // Syncs cover what Java has mirrored. One that no page follows may belong to a deleted topic.
    let precedes_a_page =
        |sync: &Translation| pages().any(|page| sync.source <= page.first.source && sync.target <= page.first.target);
    let syncs = syncs.0.get(partition).into_iter().flatten();
    let sync = syncs.rev().find(|sync| sync.source <= committed);
    candidates.extend(sync.filter(|sync| all_pages.is_empty() || precedes_a_page(sync)));
    // The earliest of several copies: a later copy may be incomplete, or follow records of other producers.
    let found = candidates.into_iter().max_by_key(|found| (found.source, Reverse(found.target)))?;
    // Thinning removes whole pages. Within a page and after the last one, no record lies between the two positions.
    let is_within = pages().any(|page| (page.first.source..=page.last.source_end()).contains(&committed));
    let is_after = pages().next_back().is_some_and(|last| last.first.source <= committed);
    Some(if is_within || is_after { Translation { source: committed, ..found } } else { found })
}

impl StoredPage {
    fn translate(&self, committed: Offset) -> Option<Translation> {
        let run = match committed {
            _ if committed < self.first.source => return None,
            _ if self.last.source < committed => self.last,
            _ => Page::decode(&self.value)?.runs.into_iter().rfind(|run| run.source < committed).unwrap_or(self.first),
        };
        let count = run.count.min(committed.0 - run.source.0);
        Some(Translation { source: Offset(run.source.0 + count), target: Offset(run.target.0 + count) })
    }
}

/// Returns whether a checkpoint should replace the previous one of its group and partition. It should not if it is
/// equal, or if it goes back only because the history has been thinned out.
pub fn supersedes(new: &Checkpoint, found: Translation, previous: &Checkpoint) -> bool {
    let is_less_precise = found.source < new.source && previous.source <= new.source && new.target < previous.target;
    new != previous && !is_less_precise
}
