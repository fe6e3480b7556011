//! Chooses the windows to read, and merges the hits of all partitions by time.
//!
//! A hit is released once every other partition has been read up to its time. Within a partition hits keep the order
//! of their offsets, whatever their timestamps, so that one range of offsets says exactly what is left of it.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use ottla_vocabulary::Timestamp;

use crate::scan::{Hit, Scan, Tally, Window};

/// The offsets of a window. The first is small, so that the first hit comes soon; the largest bounds the time between
/// two reports of progress.
const WINDOW_OFFSETS: Range<i64> = 16..32_768;
/// The size of a window. At each of its ends a part of one batch is fetched in vain.
const WINDOW_BYTES_MAX: u64 = 8 << 20;
/// The hits that wait in all partitions together, each a row of about 500 bytes.
const WAITING_HITS_MAX: usize = 10_000;

/// The direction of a search.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Order {
    /// The newest message first.
    #[default]
    Newest,
    /// The oldest message first.
    Oldest,
}

/// The offsets of each partition.
pub type Ranges = BTreeMap<i32, Range<i64>>;

/// A search through several partitions.
#[derive(Debug)]
pub struct Merge<T> {
    order: Order,
    lanes: BTreeMap<i32, Lane<T>>,
    /// The partition that is read before all others.
    preferred: Option<i32>,
    hits_left: usize,
    /// The messages outside of [`Merge::remaining`].
    pub tally: Tally,
    /// The bytes that were fetched.
    pub bytes: u64,
    /// The first message that could not be checked, and why.
    pub first_failure: Option<String>,
}

#[derive(Debug)]
struct Lane<T> {
    unread: Range<i64>,
    waiting: VecDeque<Hit<T>>,
    /// The time up to which it has been read.
    reached: Option<Timestamp>,
    window_offsets: i64,
    offset_bytes: u64,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Idle,
    Reading,
    Failed,
}

impl<T> Merge<T> {
    /// Begins a search that releases at most `hits_max` hits. `preferred` is the partition of the wanted key.
    pub fn new(ranges: Ranges, order: Order, hits_max: usize, preferred: Option<i32>) -> Merge<T> {
        // Enough for all hits if all messages match, and the partitions take turns.
        let window_offsets = (2 * hits_max.min(500) / ranges.len().max(1)) as i64 + WINDOW_OFFSETS.start;
        let lane = |unread| {
            let waiting = VecDeque::new();
            Lane { unread, waiting, reached: None, window_offsets, offset_bytes: 0, state: State::Idle }
        };
        let lanes = ranges.into_iter().map(|(partition, unread)| (partition, lane(unread))).collect();
        Merge { order, lanes, preferred, hits_left: hits_max, tally: Tally::default(), bytes: 0, first_failure: None }
    }

    /// Returns the window that is needed most, among the partitions that no worker reads.
    pub fn next_window(&mut self) -> Option<Window> {
        let hits_max = self.hits_left.min((WAITING_HITS_MAX / self.lanes.len().max(1)).max(1));
        let partition = self.first_lane(|lane| lane.state == State::Idle && lane.waiting.is_empty())?;
        let lane = self.lanes.get_mut(&partition).filter(|_| 0 < hits_max)?;
        lane.state = State::Reading;
        let (Range { start, end }, count) = (lane.unread.clone(), lane.window_offsets);
        let offsets = match self.order {
            Order::Newest => start.max(end - count)..end,
            Order::Oldest => start..end.min(start.saturating_add(count)),
        };
        Some(Window { partition, order: self.order, offsets, floor: start, hits_max, offset_bytes: lane.offset_bytes })
    }

    /// Takes a window that was read to its end.
    pub fn on_scanned(&mut self, mut scan: Scan<T>) {
        scan.finish();
        let lane = self.lanes.get_mut(&scan.window.partition).expect("the window is one of this search");
        match self.order {
            Order::Newest => lane.unread.end = scan.window.offsets.start,
            Order::Oldest => lane.unread.start = scan.window.offsets.end,
        }
        lane.offset_bytes = scan.offset_bytes();
        let growth = if scan.hits.len() < scan.window.hits_max { 4 } else { 1 };
        let offsets_max = (WINDOW_BYTES_MAX / lane.offset_bytes.max(1)).max(1).cast_signed();
        // A stretch without batches, as compaction leaves it, costs one fetch however long it is.
        let offsets_max = if scan.fetched.1 == 0 { i64::MAX / 8 } else { offsets_max.min(WINDOW_OFFSETS.end) };
        lane.window_offsets = (lane.window_offsets * growth).min(offsets_max);
        (lane.waiting, lane.reached, lane.state) = (scan.hits, scan.reached.or(lane.reached), State::Idle);
        (self.tally, self.bytes) = (self.tally + scan.tally, self.bytes + scan.fetched.0);
        self.first_failure = self.first_failure.take().or(scan.first_failure);
    }

    /// Gives up a partition. Its unread offsets stay in [`Merge::remaining`].
    pub fn on_failed(&mut self, partition: i32) {
        self.lanes.entry(partition).and_modify(|lane| lane.state = State::Failed);
    }

    /// Releases the next hit, unless a partition that may have an earlier one has to be read first.
    pub fn next_hit(&mut self) -> Option<T> {
        let partition = self.first_lane(|_| 0 < self.hits_left)?;
        let hit = self.lanes.get_mut(&partition)?.waiting.pop_front()?;
        (self.tally, self.hits_left) = (self.tally + hit.tally, self.hits_left - 1);
        Some(hit.kept)
    }

    /// Returns whether no further hit will be released.
    pub fn is_over(&self) -> bool {
        self.hits_left == 0 || !self.lanes.values().any(Lane::is_open)
    }

    /// Returns whether it has released as many hits as were asked for.
    pub fn has_enough(&self) -> bool {
        self.hits_left == 0
    }

    /// Returns the offsets from which no hit has been released yet. Another search continues with them.
    pub fn remaining(&self) -> Ranges {
        let remaining = self.lanes.iter().map(|(partition, lane)| match (lane.waiting.front(), self.order) {
            (None, _) => (*partition, lane.unread.clone()),
            (Some(hit), Order::Newest) => (*partition, lane.unread.start..hit.offset + 1),
            (Some(hit), Order::Oldest) => (*partition, hit.offset..lane.unread.end),
        });
        remaining.filter(|(_, offsets)| !offsets.is_empty()).collect()
    }

    /// Returns the time up to which all partitions have been searched.
    pub fn reached(&self) -> Option<Timestamp> {
        let open = self.lanes.values().filter(|lane| lane.is_open());
        open.min_by_key(|lane| lane.rank(self.order))?.head()
    }

    /// Returns the partition whose next message comes first, among those that fit.
    fn first_lane(&self, fits: impl Fn(&Lane<T>) -> bool) -> Option<i32> {
        if let Some(preferred) = self.preferred
            && let Some(lane) = self.lanes.get(&preferred).filter(|lane| lane.is_open())
        {
            return fits(lane).then_some(preferred);
        }
        let lanes = self.lanes.iter().filter(|(_, lane)| lane.is_open() && fits(lane));
        lanes.min_by_key(|(_, lane)| lane.rank(self.order)).map(|(partition, _)| *partition)
    }
}

impl<T> Lane<T> {
    fn is_open(&self) -> bool {
        self.state != State::Failed && !(self.unread.is_empty() && self.waiting.is_empty())
    }

    fn head(&self) -> Option<Timestamp> {
        self.waiting.front().map(|hit| hit.time).or(self.reached)
    }

    /// Ranks a partition that was not read yet first, and of two with the same time the one that has a hit.
    fn rank(&self, order: Order) -> (Option<i64>, bool) {
        (self.head().map(|time| if order == Order::Newest { !time.0 } else { time.0 }), self.waiting.is_empty())
    }
}
