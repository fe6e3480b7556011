//! Which remote segments belong to a log.
//!
//! Segments may overlap, because replicas roll at different offsets. After an unclean election, they may also hold
//! records that the log has lost. A segment counts for exactly those offsets that have its epoch in the log.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_commit_log::{EpochHistory, Log};
use ottla_vocabulary::{Offset, Timestamp};

use crate::segment::{Deletion, Run, Segment};

/// The stored segments of a partition, as far as they are known.
#[derive(Clone, Debug, Default)]
pub struct Catalog {
    /// Sorted by epoch and end.
    segments: Vec<Segment>,
    /// Those with a [rank](Catalog::rank) again, in the same order.
    ranked: BTreeMap<Offset, Vec<Segment>>,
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
        let mut catalog = Catalog { segments, ranked: BTreeMap::new(), deletions };
        for (segment, rank) in names.iter().filter_map(|name| name.split_once('.')) {
            if let Some((segment, rank)) = Segment::parse(segment).zip(rank.parse().ok()) {
                catalog.rank(segment, Offset(rank));
            }
        }
        catalog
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
        insert_sorted(&mut self.segments, segment);
    }

    /// Notes that a segment comes from a log that has removed tombstones before an offset, which is its rank.
    ///
    /// Copies of a lower rank may have the values that those tombstones deleted. So such a log copies all its records
    /// before that offset, in order, and readers prefer the highest rank.
    pub fn rank(&mut self, segment: Segment, rank: Offset) {
        if self.segments.binary_search(&segment).is_ok() {
            insert_sorted(self.ranked.entry(rank).or_default(), segment);
        }
    }

    /// Returns the ranks of a segment, from the lowest.
    pub fn ranks(&self, segment: &Segment) -> Vec<Offset> {
        self.ranked.iter().filter(|(_, all)| all.binary_search(segment).is_ok()).map(|(rank, _)| *rank).collect()
    }

    /// Returns whether the copies of a rank reach back to the start of a lineage. Those of a replica that starts later lack
    /// the tombstones of values that the lineage still has.
    fn applies(&self, rank: Offset, lineage: &Lineage) -> bool {
        rank <= lineage.start()
            || self.ranked.get(&rank).into_iter().flatten().any(|one| one.run.base <= lineage.start())
    }

    /// Returns the segments of each rank that applies, from the highest.
    fn preferred<'a>(&'a self, lineage: &'a Lineage) -> impl Iterator<Item = &'a [Segment]> {
        self.ranked.iter().rev().filter(|(rank, _)| self.applies(**rank, lineage)).map(|(_, all)| all.as_slice())
    }

    /// Removes deleted segments.
    pub fn remove(&mut self, deletion: Deletion) {
        for segments in self.ranked.values_mut().chain([&mut self.segments]) {
            segments.retain(|segment| !deletion.covers(segment.run));
        }
    }

    /// Returns consecutive pieces from an offset on, up to the first offset that is not stored.
    pub fn pieces<'a>(&'a self, lineage: &'a Lineage, mut from: Offset) -> impl Iterator<Item = Piece> + 'a {
        std::iter::from_fn(move || {
            let run = lineage.run_from(from)?;
            let segment = self
                .preferred(lineage)
                .find_map(|all| find(all, run, |_| true))
                .or_else(|| find(&self.segments, run, |one| self.ranks(one).is_empty()))
                .or_else(|| find(&self.segments, run, |_| true))?;
            from = segment.run.end.min(run.end);
            Some(Piece { segment, offsets: run.base..from })
        })
    }

    /// Returns the piece from which a reader gets an offset.
    ///
    /// A log that has copied a gap counts all of it to the epoch before. Another log's records must not fill that gap,
    /// because their tombstones may be gone. Those are stored nevertheless, for builds that know no ranks.
    pub fn piece_to_read(&self, lineage: &Lineage, from: Offset) -> Option<Piece> {
        let run = lineage.run_from(from)?;
        let has_epoch = |epoch| lineage.epochs.entries().binary_search_by_key(&epoch, |entry| entry.epoch).is_ok();
        let mut higher = self.preferred(lineage).take_while(|all| find(all, run, |_| true).is_none());
        let gap = higher.find_map(|all| {
            let (earlier, later) = all.split_at(all.partition_point(|one| one.run.epoch < run.epoch));
            let segment = *earlier.iter().rfind(|one| (one.run.base..one.run.end).contains(&from))?;
            // Logs that share an epoch share all before it, so no unclean election has lost this segment.
            let is_shared = later.iter().any(|one| segment.run.end <= one.run.base && has_epoch(one.run.epoch));
            is_shared.then(|| Piece { segment, offsets: from..segment.run.end.min(run.end) })
        });
        gap.or_else(|| self.pieces(lineage, from).next())
    }

    /// Returns the first offset from this one on that is not stored.
    pub fn stored_end(&self, lineage: &Lineage, from: Offset) -> Offset {
        self.pieces(lineage, from).last().map_or(from, |piece| piece.offsets.end)
    }

    /// Returns the first offset of a local log that is not stored, or only with a lower rank than the log's.
    pub fn copied_end(&self, log: &Log) -> Offset {
        self.current_end(&Lineage::of(log, log.high_watermark()), log.log_start(), log.removals().end)
    }

    fn current_end(&self, lineage: &Lineage, local_start: Offset, rank: Offset) -> Offset {
        let applies = self.applies(rank, lineage);
        // A log makes its rank apply by copying its first records, unless they have left the disk.
        let can_apply = applies || local_start <= lineage.start();
        let is_current = |piece: &Piece| {
            let ranks = self.ranks(&piece.segment);
            let highest = ranks.iter().copied().rfind(|one| self.applies(*one, lineage));
            match piece.offsets.start < rank {
                true => Some(rank) <= highest || !can_apply,
                false => highest.is_some() || ranks.is_empty(),
            }
        };
        let end = self.pieces(lineage, local_start).take_while(is_current).last().map(|piece| piece.offsets.end);
        end.filter(|end| rank <= *end || applies || !can_apply).unwrap_or(local_start)
    }

    /// Returns whether the copies of a rank above this one have lost the index with an offset.
    pub fn has_hole_above(&self, rank: Offset, lineage: &Lineage, offset: Offset) -> bool {
        let mut higher = self.ranked.iter().filter(|(other, _)| rank < **other && self.applies(**other, lineage));
        higher
            .any(|(_, all)| Some(offset) < all.iter().filter(|one| offset < one.run.end).map(|one| one.run.base).min())
    }

    /// Returns the first offset from this one on that is stored.
    pub fn next_stored(&self, lineage: &Lineage, from: Offset) -> Option<Offset> {
        let epochs = lineage.epochs.entries();
        let starts = self.segments.iter().filter(|one| from < one.run.end).filter_map(|Segment { run, .. }| {
            let epoch = epochs[epochs.binary_search_by_key(&run.epoch, |entry| entry.epoch).ok()?];
            let start = from.max(run.base).max(epoch.start);
            (start < run.end && lineage.run_from(start)?.epoch == run.epoch).then_some(start)
        });
        starts.min()
    }

    /// Returns all pieces of a lineage, also those after a hole.
    pub fn all_pieces<'a>(&'a self, lineage: &'a Lineage) -> impl Iterator<Item = Piece> + 'a {
        let at = |from| self.pieces(lineage, from).next();
        let next = move |from| at(from).or_else(|| at(self.next_stored(lineage, from)?));
        std::iter::successors(next(lineage.start()), move |piece| next(piece.offsets.end))
    }

    /// Returns an upper bound of the timestamps of a lineage, if all of it is stored.
    pub fn latest(&self, lineage: &Lineage) -> Option<Timestamp> {
        let latest = self.pieces(lineage, lineage.start()).map(|piece| piece.segment.latest).max();
        latest.filter(|_| self.stored_end(lineage, lineage.start()) == lineage.end)
    }

    /// Returns the segments after which a follower can continue, in order, without skipping a record from `from` on
    /// that is not stored.
    pub fn continuations<'a>(
        &'a self,
        lineage: &'a Lineage,
        from: Offset,
    ) -> impl DoubleEndedIterator<Item = &'a Segment> {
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

fn insert_sorted(segments: &mut Vec<Segment>, segment: Segment) {
    if let Err(place) = segments.binary_search(&segment) {
        segments.insert(place, segment);
    }
}

/// Returns the one of some sorted segments that has the first offset of a run.
fn find(segments: &[Segment], run: Run, counts: impl Fn(&Segment) -> bool) -> Option<Segment> {
    let first = segments.partition_point(|one| (one.run.epoch, one.run.end) <= (run.epoch, run.base));
    let mut later = segments[first..].iter().take_while(|one| one.run.epoch == run.epoch).filter(|one| counts(one));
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
            catalog("0_10_0_1_1_1 5_20_0_1_1_1 15_30_1_1_1_1 15_25_2_1_1_1 25_28_2_1_1_0 30_40_2_1_1_1 other");
        let lineage = lineage();
        let pieces = catalog.pieces(&lineage, Offset(0)).map(|piece| (piece.segment.run.epoch.0, piece.offsets.end.0));
        assert_eq!(pieces.collect::<Vec<_>>(), [(0, 10), (0, 15), (2, 25), (2, 28)]);
        assert_eq!(catalog.continuations(&lineage, Offset(0)).map(|one| one.run.end.0).collect::<Vec<_>>(), [10, 25]);
    }

    #[test]
    fn a_rank_is_preferred_only_if_its_copies_reach_back_to_the_start() {
        let catalog = catalog("0_5_0_1_1_1 5_15_0_9_1_1 5_10_0_1_1_1 5_10_0_1_1_1.8");
        let mut lineage = lineage();
        let end = |lineage: &Lineage| catalog.pieces(lineage, Offset(5)).next().unwrap().offsets.end.0;
        assert_eq!(end(&lineage), 15);
        lineage.epochs.truncate_from_start(Offset(5));
        assert_eq!(end(&lineage), 10);
    }

    #[test]
    fn no_copy_is_repeated_because_its_rank_does_not_apply() {
        let end = |names: &str, local_start| catalog(names).current_end(&lineage(), Offset(local_start), Offset(8)).0;
        let abandoned = "0_10_0_9_1_1 0_5_0_1_1_1 0_5_0_1_1_1.9 5_15_0_2_1_1 5_15_0_2_1_1.8";
        assert_eq!(end(abandoned, 0), 0);
        assert_eq!(end(&format!("{abandoned} 0_5_0_1_1_1.8"), 0), 15);
        assert_eq!(end("0_5_0_1_1_1 5_15_0_1_1_1 5_15_0_1_1_1.8 5_10_0_1_1_1 5_10_0_1_1_1.9", 5), 10);
    }

    #[test]
    fn a_ranked_segment_of_an_earlier_epoch_is_a_gap_only_if_a_shared_epoch_follows() {
        for (next, read) in [(2, 0), (1, 2), (3, 2)] {
            let names = format!("15_40_2_1_1_1 0_20_0_1_1_1 0_20_0_1_1_1.25 20_30_{next}_1_1_1 20_30_{next}_1_1_1.25");
            assert_eq!(catalog(&names).piece_to_read(&lineage(), Offset(15)).unwrap().segment.run.epoch.0, read);
        }
    }

    #[test]
    fn a_deposed_leader_deletes_nothing_of_later_epochs() {
        let catalog = catalog("deleted_1_30 0_15_0_1_1_1 15_25_2_1_1_1");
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
