//! The laws of a mirror, for one partition:
//!
//! - The target has the committed records of the source, unchanged and in order, and no others.
//! - A consumer that continues at a translated offset skips no record.
//! - If the translation is exact, that consumer also reads no record again.
//!
//! On a compacted topic, only the last record of each key must arrive, because the others may be gone before the mirror reads them.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, ensure};
use ottla_client::{Header, NewRecord, Record};
use ottla_vocabulary::Timestamp;

/// The header with a record's unique number.
pub const ID: &[u8] = b"id";

/// The committed records of a source partition.
#[derive(Debug)]
pub struct Committed {
    /// Whether the topic is compacted.
    pub is_compacted: bool,
    /// The source offset and the content, by id.
    records: BTreeMap<u64, (i64, NewRecord)>,
}

/// The records of a target partition.
#[derive(Debug)]
pub struct Copies {
    /// The source offset of the record at each target offset.
    sources: BTreeMap<i64, i64>,
    /// The source offsets of the records that must arrive.
    required: BTreeSet<i64>,
    /// The number of records that arrived more than once.
    pub repeated: usize,
}

impl Committed {
    /// Creates an empty partition.
    pub fn new(is_compacted: bool) -> Committed {
        Committed { is_compacted, records: BTreeMap::new() }
    }

    /// Adds a committed record.
    ///
    /// # Errors
    /// When it has no id.
    pub fn add(&mut self, offset: i64, record: NewRecord) -> Result<()> {
        self.records.insert(id_of(&record.headers)?, (offset, record));
        Ok(())
    }

    /// Replaces a record's timestamp.
    pub(super) fn stamp(&mut self, id: u64, timestamp: Timestamp) -> Result<()> {
        self.records.get_mut(&id).context("the record was not committed")?.1.timestamp = Some(timestamp);
        Ok(())
    }

    /// Returns the number of records.
    pub(crate) fn len(&self) -> usize {
        self.records.len()
    }

    /// Matches the records of the target partition, which may still be incomplete.
    ///
    /// # Errors
    /// When a record was not committed, has changed, or is out of order.
    pub fn check<'a>(&self, target: impl IntoIterator<Item = &'a Record>) -> Result<Copies> {
        let (mut sources, mut seen, mut repeated) = (BTreeMap::new(), BTreeSet::new(), 0);
        for copy in target {
            let (at, id) = (copy.offset.0, id_of(&copy.headers)?);
            let (offset, original) = self
                .records
                .get(&id)
                .with_context(|| format!("target offset {at} has record {id}, which was not committed here"))?;
            let is_same =
                (&copy.key, &copy.value, &copy.headers) == (&original.key, &original.value, &original.headers);
            ensure!(is_same && Some(copy.timestamp) == original.timestamp, "{original:?} became {copy:?}");
            if seen.insert(*offset) {
                // After a change of the leader, a repetition may bring a record that the former leader had compacted away.
                let is_late = seen.last() != Some(offset) && !(self.is_compacted && 0 < repeated);
                ensure!(!is_late, "target offset {at} has source offset {offset}, after {:?}", seen.last());
            } else {
                repeated += 1;
            }
            sources.insert(at, *offset);
        }
        let required = if self.is_compacted {
            let last: BTreeMap<_, _> = self.records.values().map(|(offset, record)| (&record.key, *offset)).collect();
            last.into_values().collect()
        } else {
            self.records.values().map(|(offset, _)| *offset).collect()
        };
        Ok(Copies { sources, required, repeated })
    }
}

impl Copies {
    /// Returns the first source offset that a consumer misses if it has read the source up to `committed`, and continues on the target at
    /// `translated`. With zeros, that is the first record that the target lacks.
    pub fn skipped(&self, committed: i64, translated: i64) -> Option<i64> {
        let read: BTreeSet<i64> = self.sources.range(translated..).map(|(_, source)| *source).collect();
        self.required.range(committed..).find(|offset| !read.contains(offset)).copied()
    }

    /// Returns the number of records that such a consumer reads again.
    pub fn reread(&self, committed: i64, translated: i64) -> usize {
        self.sources.range(translated..).filter(|(_, source)| **source < committed).count()
    }

    /// Returns the source offset of the record at a target offset.
    pub fn source_of(&self, target: i64) -> Option<i64> {
        self.sources.get(&target).copied()
    }

    /// Returns the offset after the last record.
    pub fn end(&self) -> i64 {
        self.sources.last_key_value().map_or(0, |(last, _)| last + 1)
    }
}

/// Returns the id in a record's headers.
pub(super) fn id_of(headers: &[Header]) -> Result<u64> {
    let id = headers.iter().find(|header| header.name == ID).and_then(|header| header.value.as_deref());
    Ok(std::str::from_utf8(id.context("a record has no id")?)?.parse()?)
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Offset;

    use super::*;

    fn record(id: i64) -> NewRecord {
        let headers = vec![Header { name: ID.into(), value: Some(id.to_string().into()) }];
        NewRecord { key: Some(vec![id as u8 % 5]), headers, timestamp: Some(Timestamp(id)), ..Default::default() }
    }

    /// Checks a target with these records of a source whose offsets are 0, 1, 5 and 6. The first two have the keys of the last two.
    fn check(is_compacted: bool, target: &[i64]) -> Result<Copies> {
        let mut committed = Committed::new(is_compacted);
        [0, 1, 5, 6].into_iter().try_for_each(|offset| committed.add(offset, record(offset)))?;
        let copy = |(offset, id): (i64, &i64)| {
            let NewRecord { key, value, headers, .. } = record(*id);
            Record {
                topic: "t".into(),
                partition: 0,
                offset: Offset(offset),
                timestamp: Timestamp(*id),
                key,
                value,
                headers,
            }
        };
        committed.check(&(0..).zip(target).map(copy).collect::<Vec<_>>())
    }

    #[test]
    fn aborted_reordered_repeated_and_missing_records_are_noticed() {
        assert!(check(false, &[0, 1, 3]).is_err());
        assert!(check(false, &[0, 5, 1]).is_err());
        assert_eq!(check(false, &[0, 1, 5, 1, 5, 6]).unwrap().repeated, 2);
        assert_eq!(check(false, &[0, 5, 6]).unwrap().skipped(0, 0), Some(1));
        assert_eq!(check(true, &[5, 6]).unwrap().skipped(0, 0), None);
        assert_eq!(check(true, &[0, 1, 6]).unwrap().skipped(0, 0), Some(5));
    }

    #[test]
    fn only_one_translation_of_an_offset_in_a_gap_is_exact() {
        let copies = check(false, &[0, 1, 5, 6]).unwrap();
        let verdicts = [1, 2, 3].map(|translated| (copies.skipped(3, translated), copies.reread(3, translated)));
        assert_eq!(verdicts, [(None, 1), (None, 0), (Some(5), 0)]);
    }
}
