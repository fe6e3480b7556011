//! Where a search goes on. The page keeps it as text, so the server keeps nothing between two requests.
//!
//! A forged cursor can only narrow a search, and falsify the counts that its own sender sees.

use std::fmt;
use std::ops::Range;

use crate::merge::Ranges;
use crate::scan::Tally;

/// The state of a search that has stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cursor {
    /// The id of the topic. Offsets mean nothing in another topic of the same name.
    pub topic_id: u128,
    /// The times that the line's phrases stood for at the beginning.
    pub times: Range<i64>,
    /// The hits so far.
    pub found: u64,
    /// The messages so far.
    pub tally: Tally,
    /// The offsets that were searched so far.
    pub offsets_done: u64,
    /// The offsets that are left.
    pub remaining: Ranges,
}

impl Cursor {
    /// Returns a cursor with no counts and no offsets.
    pub fn new(topic_id: u128, times: Range<i64>) -> Cursor {
        Cursor { topic_id, times, found: 0, tally: Tally::default(), offsets_done: 0, remaining: Ranges::new() }
    }

    /// Parses the text that `Display` writes.
    pub fn parse(text: &str) -> Option<Cursor> {
        let mut fields = text.split('_');
        let topic_id = u128::from_str_radix(fields.next()?, 16).ok()?;
        let numbers: Vec<i64> = fields.map(|field| field.parse().ok()).collect::<Option<_>>()?;
        let (&[from, until, found, read, unchecked, offsets_done], ranges) = numbers.split_first_chunk()?;
        let (ranges, []) = ranges.as_chunks() else { return None };
        let range = |&[partition, start, end]: &[i64; 3]| Some((partition.try_into().ok()?, start.max(0)..end.max(0)));
        Some(Cursor {
            topic_id,
            times: from..until,
            found: found.try_into().ok()?,
            tally: Tally { read: read.try_into().ok()?, unchecked: unchecked.try_into().ok()? },
            offsets_done: offsets_done.try_into().ok()?,
            remaining: ranges.iter().map(range).collect::<Option<_>>()?,
        })
    }
}

impl fmt::Display for Cursor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Cursor { topic_id, times, found, tally: Tally { read, unchecked }, offsets_done, remaining } = self;
        write!(formatter, "{topic_id:x}_{}_{}_{found}_{read}_{unchecked}_{offsets_done}", times.start, times.end)?;
        remaining.iter().try_for_each(|(partition, left)| write!(formatter, "_{partition}_{}_{}", left.start, left.end))
    }
}
