//! When the records of one partition were written: a short table of where the partition ended at which time.
//!
//! Each round adds the current end, by the broker's own clock. For records that are older than the table, or that lie in
//! a wide gap of it, the timeline asks for the offset at a time in the middle of the gap. A few such searches find any
//! age, so there is no warm-up. They rely on the records' timestamps, and never override what the broker has seen itself.

use ottla_vocabulary::{Duration, Offset, Timestamp};

/// Keeps a timeline within 1 KiB. That is enough to know the ages for 19 groups at different offsets precisely.
pub const POINTS_MAX: usize = 40;

/// A gap is searched while it is wider than a fifth of its age. Smaller values cost more searches, which read from disk.
const GAP_RATIO_MAX: f64 = 1.2;

/// The partition ended at `end` from `from` to `until`.
#[derive(Clone, Copy, Debug)]
struct Point {
    end: Offset,
    from: i64,
    until: i64,
}

/// The history of a partition's end. Offsets rise strictly from point to point, and times never fall.
#[derive(Debug, Default)]
pub struct Timeline {
    points: Vec<Point>,
}

impl Timeline {
    /// Records the current end. Points beyond it belong to records that were truncated.
    pub fn on_end(&mut self, end: Offset, now: Timestamp) {
        self.points.truncate(self.after(end));
        // The wall clock may have been set back.
        for point in &mut self.points {
            (point.from, point.until) = (point.from.min(now.0), point.until.min(now.0));
        }
        self.insert(end, now.0);
    }

    /// Returns the time to search for, and the offset whose age that narrows down. `slack` is the precision that needs
    /// no search.
    pub fn next_search(&self, commits: &[Offset], now: Timestamp, slack: Duration) -> Option<(Timestamp, Offset)> {
        let (oldest, first) = (*commits.first()?, self.points.first()?);
        if oldest < first.end {
            return Some((Timestamp(0), oldest));
        }
        // Further points would only replace others that are needed as much.
        if POINTS_MAX - 2 <= (0..self.points.len()).filter(|place| self.is_needed(*place, commits)).count() {
            return None;
        }
        let slack = slack.as_millis() as f64;
        let age = |time: i64| now.0.saturating_sub(time).max(0) as f64 + slack;
        let gaps = commits.iter().filter_map(|commit| {
            let (before, after) = self.around(*commit)?;
            Some((age(before.until), age(after.from), *commit))
        });
        let wide = gaps.filter(|(old, young, _)| young * GAP_RATIO_MAX + slack < *old);
        let (old, young, commit) = wide.max_by(|a, b| (a.0 / a.1).total_cmp(&(b.0 / b.1)))?;
        Some((Timestamp(now.0 - ((old * young).sqrt() - slack) as i64), commit))
    }

    /// Records the result of a search for `time`: the first record at or after it, if there is one.
    pub fn on_found(&mut self, (time, commit): (Timestamp, Offset), found: Option<(Offset, Timestamp)>) {
        let place = self.after(commit);
        let Some(after) = self.points.get(place).copied() else { return };
        let found = found.filter(|(offset, _)| *offset < after.end);
        match (place.checked_sub(1).map(|before| self.points[before]), found) {
            // Anything before the first record is deleted, so a group that points there reads this one next.
            (None, Some((offset, written))) => {
                self.insert(offset.next(), written.0);
                self.insert(Offset::ZERO, written.0);
            }
            (None, None) => self.insert(Offset::ZERO, after.from),
            (Some(_), None) => self.insert(after.end, time.0),
            // Timestamps need not rise with the offsets.
            (Some(before), Some((offset, _))) if offset < before.end => self.insert(before.end, time.0),
            (Some(_), Some((offset, written))) => {
                self.insert(offset, time.0);
                self.insert(offset, written.0);
                self.insert(offset.next(), written.0);
            }
        }
    }

    /// Returns how long the record at an offset has waited: zero if there is none yet, and `None` if that is unknown.
    pub fn age(&self, offset: Offset, now: Timestamp) -> Option<Duration> {
        if self.points.last()?.end <= offset {
            return Some(Duration::ZERO);
        }
        let (before, after) = self.around(offset)?;
        let share = (offset.0 + 1 - before.end.0) as f64 / (after.end.0 - before.end.0) as f64;
        let written = before.until + ((after.from - before.until) as f64 * share) as i64;
        Some(Duration::from_millis(now.0.saturating_sub(written).max(0) as u64))
    }

    /// Drops the points that all groups have passed, and thins out the rest. `commits` must be sorted.
    pub fn thin(&mut self, commits: &[Offset], now: Timestamp) {
        let passed = commits.first().map_or(0, |oldest| self.after(*oldest).saturating_sub(1));
        self.points.drain(..passed);
        let age = |time: i64| now.0.saturating_sub(time).max(1) as f64;
        while POINTS_MAX < self.points.len() {
            // The gap that a removal leaves is measured against its age, so the relative error stays even.
            let loss = |place: usize| {
                let ratio = age(self.points[place - 1].until) / age(self.points[place + 1].from);
                (self.is_needed(place, commits), (ratio * 1e3) as u64)
            };
            let least = (1..self.points.len() - 1).min_by_key(|place| loss(*place));
            self.points.remove(least.expect("a full timeline has inner points"));
        }
        self.points.shrink_to(self.points.len() + 1);
    }

    /// Returns the number of points, which is at most [`POINTS_MAX`] after [`Timeline::thin`].
    pub fn point_count(&self) -> usize {
        self.points.len()
    }

    /// Returns the place of the first point beyond an offset.
    fn after(&self, offset: Offset) -> usize {
        self.points.partition_point(|point| point.end <= offset)
    }

    /// Returns the points between which the record at an offset was written.
    fn around(&self, offset: Offset) -> Option<(Point, Point)> {
        let place = self.after(offset);
        Some((*self.points.get(place.checked_sub(1)?)?, *self.points.get(place)?))
    }

    /// Returns whether a committed offset lies next to a point.
    fn is_needed(&self, place: usize, commits: &[Offset]) -> bool {
        let from = self.points[place.saturating_sub(1)].end;
        let until = self.points.get(place + 1).map_or(Offset(i64::MAX), |point| point.end);
        commits.get(commits.partition_point(|commit| *commit < from)).is_some_and(|commit| *commit < until)
    }

    /// Records that the partition ended at `end` at a time, which is moved between the neighbors' times.
    fn insert(&mut self, end: Offset, time: i64) {
        let place = self.points.partition_point(|point| point.end < end);
        let earliest = place.checked_sub(1).map_or(0, |before| self.points[before].until);
        let latest = self.points.get(self.after(end)).map_or(i64::MAX, |point| point.from);
        let time = time.max(earliest).min(latest);
        match self.points.get_mut(place).filter(|point| point.end == end) {
            Some(point) => (point.from, point.until) = (point.from.min(time), point.until.max(time)),
            None => self.points.insert(place, Point { end, from: time, until: time }),
        }
    }
}
