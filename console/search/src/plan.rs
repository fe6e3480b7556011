//! The cheapest cut: which offsets of a partition a search has to read at all.

use std::ops::Range;

use crate::line::Line;

/// The offsets after the wanted times that are read anyway, for the messages among them that arrived late.
const LATE_OFFSETS: i64 = 2000;

/// The offsets that a partition's leader has reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Extent {
    /// From the log's start to its end.
    pub log: Range<i64>,
    /// From the first message at or after the beginning of the wanted times to the first at or after their end. Where
    /// there is no such message, the log's end stands for it.
    pub times: Range<i64>,
}

/// Returns the offsets to read, and the number of later ones that are not read although their times may be wanted.
///
/// No message before `times.start` can be wanted. The other end is a guess, because producers choose timestamps.
pub fn plan_offsets(line: &Line, extent: &Extent) -> (Range<i64>, u64) {
    let asked = line.offsets.clone().unwrap_or(0..i64::MAX);
    let start = extent.log.start.max(extent.times.start).max(asked.start);
    let end = extent.log.end.min(asked.end).max(start);
    let cut = if line.includes_late { end } else { extent.times.end.saturating_add(LATE_OFFSETS).clamp(start, end) };
    (start..cut, end.abs_diff(cut))
}
