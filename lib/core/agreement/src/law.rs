//! Compares views, and names the first offset or key that differs.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;

use ottla_records::owned::NewRecord;
use ottla_vocabulary::Offset;

use crate::view::View;

/// The part of a partition that all its copies must share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Law {
    /// Every committed record.
    Records,
    /// The last value of each key, for a topic that is or was compacted. A tombstone equals an absent key. Records
    /// without a key may be missing, because the cleaner drops them.
    LastValues,
}

/// The guarantee of a mirror.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivery {
    /// No record is repeated.
    ExactlyOnce,
    /// Records may be repeated.
    AtLeastOnce,
}

/// The first place where a copy breaks the law.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Difference {
    /// The copy lacks the record that the original has at this offset.
    Missing(Offset),
    /// The copy shows a record at this offset that the original does not show.
    Extra(Offset),
    /// The records at this offset differ.
    Changed(Offset),
    /// The mirror's record at this offset is repeated or out of order.
    Repeated(Offset),
    /// The last values of a key differ.
    Key {
        /// The key.
        key: Vec<u8>,
        /// The offset of the original's last value; `None` if the key is absent or deleted.
        expected: Option<Offset>,
        /// The same for the copy.
        found: Option<Offset>,
    },
}

/// The last record of each key, with its offset.
type LastRecords<'a> = BTreeMap<&'a [u8], (Offset, &'a NewRecord)>;

impl View {
    /// Checks a copy against this model, which has every committed record of its range, also the overwritten ones.
    ///
    /// # Errors
    /// At the first difference in the model's range. A copy lacks all records outside its own range.
    pub fn check(&self, copy: &View, law: Law) -> Result<(), Difference> {
        self.differ(copy, &self.range, law, true)
    }

    /// Compares two copies, either of which may be compacted, where their ranges overlap.
    ///
    /// # Errors
    /// At the first difference.
    pub fn compare(&self, copy: &View, law: Law) -> Result<(), Difference> {
        let shared = self.range.start.max(copy.range.start)..self.range.end.min(copy.range.end);
        self.differ(copy, &shared, law, false)
    }

    /// Checks a copy with other offsets against this model, and matches records by their content. The model's records
    /// outside its range may arrive, but need not.
    ///
    /// # Errors
    /// At the first difference.
    pub fn check_mirror(&self, copy: &View, law: Law, delivery: Delivery) -> Result<(), Difference> {
        let mut by_content: BTreeMap<_, Vec<Offset>> = BTreeMap::new();
        for (offset, record) in &self.records {
            by_content.entry((&record.key, &record.value)).or_default().push(*offset);
        }
        let mut required =
            self.within(&self.range).map(|(offset, _)| offset).filter(|_| law == Law::Records).peekable();
        let mut previous = None;
        for (offset, record) in copy.within(&copy.range) {
            let sources = by_content.get(&(&record.key, &record.value)).into_iter().flatten().copied();
            let sources: Vec<Offset> = sources.filter(|source| is_same(&self.records[source], record)).collect();
            let first = *sources.first().ok_or(Difference::Extra(offset))?;
            if let Some(skipped) = required.next_if(|next| *next < first) {
                return Err(Difference::Missing(skipped));
            }
            required.next_if(|next| sources.contains(next));
            previous = sources.into_iter().find(|source| previous < Some(*source));
            if previous.is_none() && delivery == Delivery::ExactlyOnce {
                return Err(Difference::Repeated(offset));
            }
        }
        if law == Law::Records {
            return required.next().map_or(Ok(()), |skipped| Err(Difference::Missing(skipped)));
        }
        let expected = last_records(self.records.iter().map(|(offset, record)| (*offset, record)));
        let is_covered = |key: &[u8]| expected.get(key).is_some_and(|(offset, _)| self.range.contains(offset));
        compare_keys(&expected, &last_records(copy.within(&copy.range)), is_covered)
    }

    /// Finds the first difference in a range. `is_whole` says that no cleaner has removed records from this view.
    fn differ(&self, copy: &View, range: &Range<Offset>, law: Law, is_whole: bool) -> Result<(), Difference> {
        let differences = self.within(range).chain(copy.within(range)).filter_map(|(offset, _)| {
            match (self.records.get(&offset), copy.records.get(&offset).filter(|_| copy.range.contains(&offset))) {
                (Some(expected), Some(found)) if !is_same(expected, found) => {
                    Some((offset, Difference::Changed(offset)))
                }
                (Some(_), None) if law == Law::Records => Some((offset, Difference::Missing(offset))),
                (None, Some(_)) if law == Law::Records || is_whole => Some((offset, Difference::Extra(offset))),
                _ => None,
            }
        });
        if let Some((_, first)) = differences.min_by_key(|(offset, _)| *offset) {
            return Err(first);
        }
        // A cleaner that has seen a later record of a key may have removed the key's last record in the range.
        let seen = range.end..self.range.end.max(copy.range.end);
        let later = self.records.iter().chain(&copy.records).filter(|(offset, _)| seen.contains(*offset));
        let later = last_records(later.map(|(offset, record)| (*offset, record)));
        let is_covered = |key: &[u8]| !later.contains_key(key);
        compare_keys(&last_records(self.within(range)), &last_records(copy.within(range)), is_covered)
    }

    /// Iterates over the records that are both in the given range and in the view's own.
    fn within(&self, range: &Range<Offset>) -> impl Iterator<Item = (Offset, &NewRecord)> {
        let start = range.start.max(self.range.start);
        let end = range.end.min(self.range.end).max(start);
        self.records.range(start..end).map(|(offset, record)| (*offset, record))
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value =
            |last: &Option<Offset>| last.map_or("no value".into(), |offset| format!("the value at offset {offset}"));
        match self {
            Difference::Missing(offset) => write!(formatter, "the copy lacks the original's record at offset {offset}"),
            Difference::Extra(offset) => write!(formatter, "only the copy shows its record at offset {offset}"),
            Difference::Changed(offset) => write!(formatter, "the records at offset {offset} differ"),
            Difference::Repeated(offset) => {
                write!(formatter, "the copy repeats or reorders a record at offset {offset}")
            }
            Difference::Key { key, expected, found } => {
                let key = key.escape_ascii();
                write!(
                    formatter,
                    "key \"{key}\" has {} in the original, but {} in the copy",
                    value(expected),
                    value(found)
                )
            }
        }
    }
}

impl std::error::Error for Difference {}

fn is_same(one: &NewRecord, other: &NewRecord) -> bool {
    (&one.key, &one.value, &one.headers) == (&other.key, &other.value, &other.headers)
        && one.timestamp.zip(other.timestamp).is_none_or(|(one, other)| one == other)
}

fn last_records<'a>(records: impl Iterator<Item = (Offset, &'a NewRecord)>) -> LastRecords<'a> {
    records.filter_map(|(offset, record)| Some((record.key.as_deref()?, (offset, record)))).collect()
}

/// Finds the covered key with the lowest offset whose last values differ.
fn compare_keys(
    original: &LastRecords<'_>,
    copy: &LastRecords<'_>,
    is_covered: impl Fn(&[u8]) -> bool,
) -> Result<(), Difference> {
    let differences =
        original.iter().chain(copy).filter(|(key, _)| is_covered(key)).filter_map(|(key, (offset, _))| {
            let expected = original.get(*key).filter(|(_, record)| record.value.is_some());
            let found = copy.get(*key).filter(|(_, record)| record.value.is_some());
            match (expected, found) {
                (None, None) => None,
                (Some((_, expected)), Some((_, found))) if is_same(expected, found) => None,
                _ => Some((*offset, *key, expected.map(|last| last.0), found.map(|last| last.0))),
            }
        });
    differences
        .min()
        .map_or(Ok(()), |(_, key, expected, found)| Err(Difference::Key { key: key.to_vec(), expected, found }))
}
