//! Which remote segments belong to a log.
//!
//! Segments may overlap, because replicas roll at different offsets. After an unclean election, they may also hold
//! records that the log has lost. A segment counts for exactly those offsets that have its epoch in the log.
//!
//! Replicas also compact at different times, so one may have a value whose tombstone another has removed. Segments that
//! may lack tombstones have their log's [`Stamp`]. A partition is read from a *chain* of segments with one stamp, which
//! begins at its start and has no hole, and then from segments without a stamp. Whichever chain that is, and wherever it
//! ends, every deleted value is followed by its tombstone.

use std::ops::Range;

use ottla_commit_log::{EpochHistory, Log};
use ottla_vocabulary::{Offset, Timestamp};

use crate::segment::{Deletion, Run, Segment, Stamp};

/// The stored segments of a partition, as far as they are known.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// Sorted by stamp, epoch and end.
    segments: Vec<Segment>,
    deletions: Vec<Deletion>,
}

/// The leader epochs of a partition from its start up to some offset.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage {
    /// The epochs.
    pub epochs: EpochHistory,
    /// The end of the last one.
    pub end: Offset,
}

/// The part of a segment that belongs to a lineage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// The segment.
    pub segment: Segment,
    /// The offsets.
    pub offsets: Range<Offset>,
}

/// Limits of age and size. A negative one does not apply.
#[derive(Clone, Copy, Debug)]
pub struct Retention {
    /// The age in milliseconds.
    pub ms: i64,
    /// The size.
    pub bytes: i64,
}

impl Retention {
    /// Returns whether a segment is beyond a limit. Without a trusted clock, only the size counts.
    pub fn is_exceeded(self, latest: Timestamp, bytes_after: u64, wall: Option<Timestamp>) -> bool {
        wall.is_some_and(|wall| (0..wall.0.saturating_sub(latest.0)).contains(&self.ms))
            || u64::try_from(self.bytes).is_ok_and(|bytes| bytes <= bytes_after)
    }
}

impl Lineage {
    /// Returns the lineage of a log up to an offset.
    pub fn of(log: &Log, end: Offset) -> Lineage {
        Lineage { epochs: log.epochs_before(end), end }
    }

    /// Returns the first offset.
    pub fn start(&self) -> Offset {
        self.epochs.entries().first().map_or(self.end, |first| first.start)
    }

    /// Returns the offsets from this one to the end of its epoch.
    pub fn run_from(&self, base: Offset) -> Option<Run> {
        let (epoch, end) = self.epochs.end_of(self.epochs.epoch_of(base)?, self.end)?;
        (base < self.end).then_some(Run { epoch, base, end: end.min(self.end) })
    }
}

impl Piece {
    /// Estimates the size from its share of the segment's offsets.
    fn bytes(&self) -> u64 {
        let (run, own) = (self.segment.run, self.offsets.end.0.abs_diff(self.offsets.start.0));
        (u128::from(self.segment.bytes) * u128::from(own) / u128::from(run.end.0.abs_diff(run.base.0))) as u64
    }
}

impl Catalog {
    /// Parses a listing. Unknown names are left out.
    pub fn parse(names: &[String]) -> Catalog {
        let mut segments: Vec<Segment> = names.iter().filter_map(|name| Segment::parse(name)).collect();
        segments.sort_unstable();
        let deletions = names.iter().filter_map(|name| Deletion::parse(name)).collect();
        Catalog { segments, deletions }
    }

    /// Returns the segments of all lineages.
    pub fn segments(&self) -> &[Segment] {
        &self.segments
    }

    /// Returns the notices of deletions.
    pub fn deletions(&self) -> &[Deletion] {
        &self.deletions
    }

    /// Adds a segment.
    pub fn insert(&mut self, segment: Segment) {
        if let Err(place) = self.segments.binary_search(&segment) {
            self.segments.insert(place, segment);
        }
    }

    /// Removes the segments that meet a condition.
    pub fn remove(&mut self, is_gone: impl Fn(&Segment) -> bool) {
        self.segments.retain(|segment| !is_gone(segment));
    }

    /// Returns the segments with a stamp, or those without any.
    pub fn with_stamp(&self, stamp: Option<Stamp>) -> &[Segment] {
        let first = self.segments.partition_point(|one| one.stamp < stamp);
        &self.segments[first..self.segments.partition_point(|one| one.stamp <= stamp)]
    }

    fn stamps(&self) -> impl Iterator<Item = Stamp> {
        let after = |stamp| self.segments.get(self.segments.partition_point(|one| one.stamp <= stamp))?.stamp;
        std::iter::successors(after(None), move |stamp| after(Some(*stamp)))
    }

    /// Returns the end of the chain with a stamp.
    pub fn chain_end(&self, lineage: &Lineage, stamp: Stamp) -> Offset {
        let last = walk(self.with_stamp(Some(stamp)), lineage, lineage.start()).last();
        last.map_or(lineage.start(), |piece| piece.offsets.end)
    }

    /// Returns the end and the stamp of the longest chain, unless readers need none. An older build that has copied the
    /// same offsets has stamped nothing, so its segments must not follow a chain.
    pub fn chain(&self, lineage: &Lineage) -> Option<(Offset, Stamp)> {
        let (end, stamp) = self.stamps().map(|stamp| (self.chain_end(lineage, stamp), stamp)).max()?;
        let mut unstamped = walk(self.with_stamp(None), lineage, lineage.start());
        (lineage.start() < end && unstamped.all(|piece| piece.offsets.end < end)).then_some((end, stamp))
    }

    /// Returns consecutive pieces from an offset on, up to the first offset that is not stored.
    pub fn pieces<'a>(&'a self, lineage: &'a Lineage, from: Offset) -> impl Iterator<Item = Piece> + 'a {
        let chain = self.chain(lineage).filter(|(end, _)| from < *end);
        let stamped = chain.map(|(_, stamp)| self.with_stamp(Some(stamp))).unwrap_or_default();
        walk(stamped, lineage, from).chain(walk(self.with_stamp(None), lineage, chain.map_or(from, |(end, _)| end)))
    }

    /// Returns the first offset from this one on that is not stored.
    pub fn stored_end(&self, lineage: &Lineage, from: Offset) -> Offset {
        self.pieces(lineage, from).last().map_or(from, |piece| piece.offsets.end)
    }

    /// Returns the first offset from this one on that any segment has.
    pub fn next_stored(&self, lineage: &Lineage, from: Offset) -> Option<Offset> {
        let epochs = lineage.epochs.entries();
        let starts = self.segments.iter().filter(|one| from < one.run.end).filter_map(|Segment { run, .. }| {
            let epoch = epochs[epochs.binary_search_by_key(&run.epoch, |entry| entry.epoch).ok()?];
            let start = from.max(run.base).max(epoch.start);
            (start < run.end && lineage.run_from(start)?.epoch == run.epoch).then_some(start)
        });
        starts.min()
    }

    /// Returns all pieces of a lineage, also those after a hole. They give sizes and times, and must not be read.
    pub fn all_pieces<'a>(&'a self, lineage: &'a Lineage) -> impl Iterator<Item = Piece> + 'a {
        let preferred = self.chain(lineage).map(|(_, stamp)| stamp);
        let at = move |from| {
            let mut stamps = [preferred, None].into_iter().chain(self.stamps().map(Some));
            stamps.find_map(|stamp| walk(self.with_stamp(stamp), lineage, from).next())
        };
        let next = move |from| at(from).or_else(|| at(self.next_stored(lineage, from)?));
        std::iter::successors(next(lineage.start()), move |piece| next(piece.offsets.end))
    }

    /// Returns an upper bound of the timestamps of a lineage, if all of it is stored.
    pub fn latest(&self, lineage: &Lineage) -> Option<Timestamp> {
        let latest = self.pieces(lineage, lineage.start()).map(|piece| piece.segment.latest).max();
        latest.filter(|_| self.stored_end(lineage, lineage.start()) == lineage.end)
    }

    /// Returns the segments after which a follower can continue, without skipping a record from `from` on
    /// that is not stored.
    pub fn continuations<'a>(&'a self, lineage: &'a Lineage, from: Offset) -> impl Iterator<Item = &'a Segment> {
        let ends = from..=self.stored_end(lineage, from);
        self.segments.iter().filter(move |Segment { run, has_producers, .. }| {
            *has_producers
                && ends.contains(&run.end)
                && lineage.epochs.epoch_of(Offset(run.end.0 - 1)) == Some(run.epoch)
        })
    }

    /// Returns the offset before which some leader has deleted the records of a lineage.
    pub fn deleted_end(&self, lineage: &Lineage) -> Offset {
        let ends = self.deletions.iter().map(|deletion| {
            let later = lineage.epochs.entries().iter().find(|entry| deletion.epoch < entry.epoch);
            deletion.before.min(later.map_or(lineage.end, |later| later.start))
        });
        ends.max().unwrap_or(Offset::ZERO)
    }

    /// Returns where a partition starts after retention, given its offloaded part and the size of the rest. A hole
    /// counts as empty. If the catalog is complete, a hole's records are lost, and expire with the next ones.
    pub fn decide_start(
        &self,
        offloaded: &Lineage,
        local_bytes: u64,
        retention: Retention,
        wall: Option<Timestamp>,
        is_complete: bool,
    ) -> Offset {
        let mut left = self.all_pieces(offloaded).fold(local_bytes, |sum, piece| sum.saturating_add(piece.bytes()));
        let mut start = offloaded.start();
        for piece in self.all_pieces(offloaded) {
            let latest = piece.segment.latest;
            if retention.is_exceeded(latest, left, None) {
                start = piece.offsets.start;
            }
            left = left.saturating_sub(piece.bytes());
            if !retention.is_exceeded(latest, left, wall) {
                break;
            }
            // A segment without records counts as ancient, which says nothing about a hole before it.
            if start == piece.offsets.start || (is_complete && Timestamp(0) < latest) {
                start = piece.offsets.end;
            }
        }
        start
    }
}

/// Returns the consecutive pieces of some sorted segments from an offset on.
fn walk<'a>(segments: &'a [Segment], lineage: &'a Lineage, mut from: Offset) -> impl Iterator<Item = Piece> + 'a {
    std::iter::from_fn(move || {
        let run = lineage.run_from(from)?;
        let segment = find(segments, run)?;
        from = segment.run.end.min(run.end);
        Some(Piece { segment, offsets: run.base..from })
    })
}

/// Returns the one of some sorted segments that has the first offset of a run.
fn find(segments: &[Segment], run: Run) -> Option<Segment> {
    let first = segments.partition_point(|one| (one.run.epoch, one.run.end) <= (run.epoch, run.base));
    let mut later = segments[first..].iter().take_while(|one| one.run.epoch == run.epoch);
    let found = later.find(|one| one.run.base <= run.base)?;
    // A shorter segment with the same end may replace a damaged one.
    later.take_while(|one| one.run.end == found.run.end && one.run.base <= run.base).last().or(Some(found)).copied()
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::LeaderEpoch;

    use super::*;

    fn catalog(names: &str) -> Catalog {
        Catalog::parse(&names.split(' ').map(str::to_owned).collect::<Vec<_>>())
    }

    /// Epoch 0 has the offsets before 15, and epoch 2 those from there to 40.
    fn lineage() -> Lineage {
        let mut epochs = EpochHistory::default();
        epochs.assign(LeaderEpoch(0), Offset(0));
        epochs.assign(LeaderEpoch(2), Offset(15));
        Lineage { epochs, end: Offset(40) }
    }

    #[test]
    fn a_segment_counts_only_where_the_log_has_its_epoch() {
        let catalog =
            catalog("0_10_0_9_1_1 5_20_0_9_1_1 15_30_1_9_1_1 15_25_2_9_1_1 25_28_2_9_1_0 30_40_2_9_1_1 other");
        let lineage = lineage();
        let pieces = catalog.pieces(&lineage, Offset(0)).map(|piece| (piece.segment.run.epoch.0, piece.offsets.end.0));
        assert_eq!(pieces.collect::<Vec<_>>(), [(0, 10), (0, 15), (2, 25), (2, 28)]);
        assert_eq!(catalog.continuations(&lineage, Offset(0)).map(|one| one.run.end.0).collect::<Vec<_>>(), [10, 25]);
    }

    #[test]
    fn a_stamped_segment_is_read_only_in_a_chain_from_the_start() {
        for (names, start, sizes) in [
            ("0_5_0_2_1_1_s7 5_10_0_3_1_1_s7 0_8_0_4_1_1_s9 8_15_0_5_1_1", 0, vec![2, 3, 5]),
            ("0_5_0_2_1_1_s7 5_10_0_3_1_1_s-8", 0, vec![2]),
            ("0_5_0_2_1_1_s7 5_10_0_3_1_1_s-8", 5, vec![3]),
            ("0_5_0_2_1_1_s7 5_10_0_3_1_1 10_15_0_4_1_1_s7", 0, vec![2, 3]),
            ("0_5_0_2_1_1_s7 0_5_0_3_1_1 5_10_0_4_1_1", 0, vec![3, 4]),
            ("0_20_0_2_1_1_s7 15_20_2_3_1_1 20_40_2_4_1_1_s7", 0, vec![2, 3]),
            ("0_5_0_2_1_1 5_10_0_1_1_1", 0, vec![2]),
        ] {
            let mut lineage = lineage();
            lineage.epochs.truncate_from_start(Offset(start));
            let read: Vec<_> = catalog(names).pieces(&lineage, Offset(start)).map(|one| one.segment.bytes).collect();
            assert_eq!(read, sizes, "{names}");
        }
    }

    #[test]
    fn a_deposed_leader_deletes_nothing_of_later_epochs() {
        let catalog = catalog("deleted_1_30 0_15_0_9_1_1 15_25_2_9_1_1");
        assert_eq!(catalog.deleted_end(&lineage()), Offset(15));
        let covered = catalog.segments.iter().map(|segment| catalog.deletions[0].covers(segment.run));
        assert_eq!(covered.collect::<Vec<_>>(), [true, false]);
    }

    #[test]
    fn a_hole_expires_only_if_it_is_certain_and_later_records_have_expired() {
        let catalog = catalog("5_10_0_100_0_1 10_30_0_400_2000_1 20_40_2_100_3000_1");
        let start = |ms, bytes, is_complete| {
            catalog.decide_start(&lineage(), 0, Retention { ms, bytes }, Some(Timestamp(3001)), is_complete).0
        };
        assert_eq!([2000, 1000, 0].map(|ms| start(ms, -1, true)), [0, 15, 40]);
        assert_eq!([-1, 300, 100].map(|bytes| start(5000, bytes, false)), [0, 5, 20]);
        assert_eq!(start(0, -1, false), 0);
    }

    #[test]
    fn retention_counts_every_offset_once() {
        let catalog = catalog("0_10_0_100_1000_1 5_15_0_100_2000_1 15_50_2_350_3000_1");
        let start = |ms, bytes, wall| catalog.decide_start(&lineage(), 100, Retention { ms, bytes }, wall, true).0;
        assert_eq!([-1, 401, 400, 350, 101, 100].map(|bytes| start(-1, bytes, None)), [0, 0, 10, 15, 15, 40]);
        assert_eq!([-1, 2000, 1999, 0].map(|ms| start(ms, -1, Some(Timestamp(3000)))), [0, 0, 10, 15]);
        assert_eq!(start(0, -1, None), 0);
    }
}
