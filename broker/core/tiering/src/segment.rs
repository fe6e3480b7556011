//! Remote segments and the names of their objects.

use std::fmt;

use ottla_commit_log::Log;
use ottla_vocabulary::{LeaderEpoch, NodeId, Offset, Timestamp};

use crate::index::Chunk;

/// Consecutive offsets that were written in one leader epoch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Run {
    /// The epoch.
    pub epoch: LeaderEpoch,
    /// The offset after the last one.
    pub end: Offset,
    /// The first offset.
    pub base: Offset,
}

/// A completely stored run. All fields are in the name of its index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Segment {
    /// Set if it may lack tombstones or markers. It then continues only segments with the same stamp.
    pub stamp: Option<Stamp>,
    /// Its offsets.
    pub run: Run,
    /// The size of its batches.
    pub bytes: u64,
    /// Its highest timestamp, or the time of the last write if it has none.
    pub latest: Timestamp,
    /// Whether its index has a producer snapshot, so that a follower can continue after it.
    pub has_producers: bool,
}

/// Identifies the tombstones and markers that compaction has removed from a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stamp(i64);

/// A leader's notice that it deletes the records before an offset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Deletion {
    /// The leader's epoch. After an unclean election, later epochs may use the same offsets again.
    pub epoch: LeaderEpoch,
    /// The start of the partition.
    pub before: Offset,
}

/// The folder of a partition.
#[derive(Clone, Debug)]
pub struct Folder(pub String);

impl Run {
    /// Parses the name of a folder of chunks.
    pub fn parse(name: &str) -> Option<Run> {
        let [base, end, epoch] = numbers(name)?;
        Run::of(base, end, epoch)
    }

    fn of(base: i64, end: i64, epoch: i64) -> Option<Run> {
        let epoch = LeaderEpoch(epoch.try_into().ok()?);
        (0..end).contains(&base).then_some(Run { epoch, end: Offset(end), base: Offset(base) })
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:020}_{:020}_{}", self.base.0, self.end.0, self.epoch.0)
    }
}

impl Segment {
    /// The size in the name of an alias. No batch is that small.
    pub(crate) const ALIAS_BYTES: u64 = 1;

    /// Returns the second name of a stamped segment's index. Only builds that know no stamps read it.
    pub fn alias(self) -> Option<Segment> {
        self.stamp.map(|_| Segment { stamp: None, bytes: Segment::ALIAS_BYTES, ..self })
    }

    pub(crate) fn parse(name: &str) -> Option<Segment> {
        let (name, stamp) = match name.split_once("_s") {
            Some((name, stamp)) => (name, Some(Stamp(stamp.parse().ok()?))),
            None => (name, None),
        };
        let [base, end, epoch, bytes, latest, producers] = numbers(name)?;
        let run = Run::of(base, end, epoch)?;
        let bytes = u64::try_from(bytes).ok().filter(|bytes| *bytes != Segment::ALIAS_BYTES)?;
        Some(Segment { stamp, run, bytes, latest: Timestamp(latest), has_producers: producers == 1 })
    }
}

impl Stamp {
    /// Returns the stamp for a copy of a node's log from an offset on, if it needs one.
    pub fn of(log: &Log, node: NodeId, from: Offset) -> Option<Stamp> {
        let removals = log.removals();
        // Copies of a leader that reports no removals all have the stamp 0, but may differ.
        let stamp =
            if removals.stamp == 0 { removals.end.0.rotate_left(32) ^ i64::from(node.0) } else { removals.stamp };
        // The part with removals is offloaded as a whole, so what is left has none.
        (from < removals.end && !log.has_offloaded()).then_some(Stamp(stamp))
    }
}

impl Deletion {
    /// Returns whether all records of a run are deleted.
    pub fn covers(self, run: Run) -> bool {
        run.epoch <= self.epoch && run.end <= self.before
    }

    pub(crate) fn parse(name: &str) -> Option<Deletion> {
        let [epoch, before] = numbers(name.strip_prefix("deleted_")?)?;
        Some(Deletion { epoch: LeaderEpoch(epoch.try_into().ok()?), before: Offset(before) })
    }
}

impl Folder {
    /// Returns the folder whose listing is the partition's catalog.
    pub fn segments(&self) -> String {
        format!("{}/segments", self.0)
    }

    /// Returns the key of a segment's index.
    pub fn index(&self, Segment { stamp, run, bytes, latest, has_producers }: &Segment) -> String {
        let stamp = stamp.map(|stamp| format!("_s{}", stamp.0)).unwrap_or_default();
        format!("{}/{run}_{bytes}_{}_{}{stamp}", self.segments(), latest.0, u8::from(*has_producers))
    }

    /// Returns the key of a notice.
    pub fn deletion(&self, deletion: Deletion) -> String {
        format!("{}/deleted_{}_{}", self.segments(), deletion.epoch.0, deletion.before.0)
    }

    /// Returns the folder that has a folder of chunks for each run.
    pub fn runs(&self) -> String {
        format!("{}/chunks", self.0)
    }

    /// Returns the key of a leader's state at the start of its local log. It is deleted like a chunk of the record before.
    pub fn state(&self, epoch: LeaderEpoch, end: Offset) -> String {
        format!("{}/{}/state", self.runs(), Run { epoch, base: Offset(end.0.saturating_sub(1)), end })
    }

    /// Returns the key of a chunk. With the checksum in it, a broker with another chunk size overwrites nothing.
    pub fn chunk(&self, run: Run, chunk: &Chunk) -> String {
        format!("{}/{run}/{:020}_{:08x}.log", self.runs(), chunk.end.0, chunk.crc)
    }
}

fn numbers<const N: usize>(name: &str) -> Option<[i64; N]> {
    name.split('_').map(|part| part.parse().ok()).collect::<Option<Vec<i64>>>()?.try_into().ok()
}
