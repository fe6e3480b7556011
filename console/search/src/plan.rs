//! The cheapest cut: which offsets of a partition a search has to read at all.

use std::ops::Range;

use crate::line::Line;

/// The offsets after the wanted times that are read anyway, for the messages among them that arrived late.
const LATE_OFFSETS: i64 = 2000;

/// Returns the offsets to read, and the number of later ones that are not read although their times may be wanted.
///
/// `times` reaches from the first message at or after the beginning of the wanted times to the first at or after their end.
/// No message before it can be wanted. Its end is a guess, because producers choose timestamps.
pub fn plan_offsets(line: &Line, log: Range<i64>, times: Range<i64>) -> (Range<i64>, u64) {
    let asked = line.offsets.clone().unwrap_or(0..i64::MAX);
    let start = log.start.max(times.start).max(asked.start);
    let end = log.end.min(asked.end).max(start);
    let cut = if line.includes_late { end } else { times.end.saturating_add(LATE_OFFSETS).clamp(start, end) };
    (start..cut, end.abs_diff(cut))
}
