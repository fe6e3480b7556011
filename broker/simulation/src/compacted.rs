//! The invariants of a compacted log. They compare all written records with the batches and aborted transactions that a
//! reader gets now:
//!
//! - Offsets, order and contents never change.
//! - The last committed value of each key is present, and no value outlives its tombstone.
//! - A `read_committed` consumer gets exactly the records that were not aborted.
//! - The records of an ended transaction are followed by its marker.

use std::collections::{BTreeMap, BTreeSet};

use ottla_records::{BatchHeader, ControlRecordType, Decompressor, batches};

use crate::broken;
use crate::model::{Kept, Violation};

/// A record as it was written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Written {
    /// Its key.
    pub key: Vec<u8>,
    /// Its value; `None` for a tombstone.
    pub value: Option<Vec<u8>>,
    /// Its timestamp.
    pub timestamp: i64,
}

/// The outcome of a record's transaction. A non-transactional record counts as committed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Open { producer: i64 },
    Committed,
    Aborted,
}

/// Everything that was written to a partition.
#[derive(Clone, Debug, Default)]
pub struct History {
    records: BTreeMap<i64, (Written, Outcome)>,
}

/// The result of reading a log.
#[derive(Clone, Debug, Default)]
pub struct Reading {
    /// The offset from which it read.
    pub start: i64,
    /// Whole batches up to the log's end.
    pub batches: Vec<u8>,
    /// The producer and first offset of each aborted transaction, as a fetch of committed records lists them.
    pub aborted: BTreeSet<(i64, i64)>,
}

impl History {
    /// Adds a record, with its producer id if it is transactional.
    pub fn on_written(&mut self, offset: i64, record: Written, transaction: Option<i64>) {
        let outcome = transaction.map_or(Outcome::Committed, |producer| Outcome::Open { producer });
        self.records.insert(offset, (record, outcome));
    }

    /// Records the end of a producer's transaction.
    pub fn on_ended(&mut self, producer: i64, commits: bool) {
        for (_, outcome) in self.records.values_mut().filter(|(_, outcome)| *outcome == Outcome::Open { producer }) {
            *outcome = if commits { Outcome::Committed } else { Outcome::Aborted };
        }
    }

    /// Returns how many keys have a value.
    pub fn live_keys(&self) -> usize {
        self.last_committed(0).values().filter(|(_, record)| record.value.is_some()).count()
    }

    /// Checks the invariants. Returns the number of records read, excluding markers.
    ///
    /// # Errors
    /// If an invariant is violated.
    pub fn check(&self, reading: &Reading) -> Kept<usize> {
        let found = self.check_batches(reading)?;
        let last = self.last_committed(reading.start);
        let mut shown: BTreeMap<&[u8], i64> = BTreeMap::new();
        for (offset, (record, outcome)) in found.iter().map(|offset| (*offset, &self.records[offset])) {
            shown.extend((*outcome == Outcome::Committed).then_some((&record.key[..], offset)));
        }
        for (key, (offset, record)) in last {
            match shown.get(key) {
                Some(shown) if *shown == offset => {}
                None if record.value.is_none() => {}
                other => broken!("the last record of key {key:?} is at {offset}, and a reader ends with {other:?}"),
            }
        }
        Ok(found.len())
    }

    fn last_committed(&self, start: i64) -> BTreeMap<&[u8], (i64, &Written)> {
        let committed = self.records.range(start..).filter(|(_, (_, outcome))| *outcome == Outcome::Committed);
        committed.map(|(offset, (record, _))| (&record.key[..], (*offset, record))).collect()
    }

    /// Walks the batches as Kafka's consumer does. Returns the offsets of all records.
    fn check_batches(&self, reading: &Reading) -> Kept<Vec<i64>> {
        let unsound = |error| Violation(format!("a compacted log has a corrupt batch: {error}"));
        let (mut found, mut next, mut decompressor) = (Vec::new(), 0, Decompressor::new());
        let (mut listed, mut aborting) = (reading.aborted.clone(), BTreeSet::new());
        // For each producer, the first record that has no marker yet, and whether the marker must be a commit.
        let mut unmarked: BTreeMap<i64, (i64, bool)> = BTreeMap::new();
        for batch in batches(&reading.batches) {
            let batch = batch.map_err(unsound)?;
            batch.check_crc().map_err(unsound)?;
            let (header, producer) = (batch.header(), batch.header().producer_id.0);
            if header.base_offset.0 < std::mem::replace(&mut next, header.next_offset().0) {
                broken!("the batch at {} overlaps the one before it", header.base_offset);
            }
            aborting.extend(listed.extract_if(.., |(_, first)| *first < next).map(|(producer, _)| producer));
            for record in batch.records(&mut decompressor, 1 << 20).map_err(unsound)? {
                let record = record.map_err(unsound)?;
                let offset = record.offset.0;
                if header.attributes.is_control() {
                    let commits = ControlRecordType::of(&record) == Some(ControlRecordType::Commit);
                    if let Some((first, _)) = unmarked.remove(&producer).filter(|(_, expected)| *expected != commits) {
                        broken!(
                            "the record at {first} has lost its marker: the next one, at {offset}, says the opposite"
                        );
                    }
                    aborting.retain(|other| commits || *other != producer);
                } else if reading.start <= offset {
                    let is_hidden = header.attributes.is_transactional() && aborting.contains(&producer);
                    let outcome = self.check_record(header, &record, is_hidden)?;
                    if header.attributes.is_transactional() && !matches!(outcome, Outcome::Open { .. }) {
                        unmarked.entry(producer).or_insert((offset, outcome == Outcome::Committed));
                    }
                    found.push(offset);
                }
            }
        }
        if let Some((offset, _)) = unmarked.values().next() {
            broken!("the record at {offset} has lost its marker");
        }
        if !found.is_sorted_by(|one, other| one < other) {
            broken!("records are out of order: {found:?}");
        }
        Ok(found)
    }

    fn check_record(&self, header: &BatchHeader, record: &ottla_records::Record<'_>, is_hidden: bool) -> Kept<Outcome> {
        let offset = record.offset.0;
        let Some((written, outcome)) = self.records.get(&offset) else { broken!("nobody wrote offset {offset}") };
        let is_same = (Some(&written.key[..]), written.value.as_deref(), written.timestamp)
            == (record.key, record.value, record.timestamp.0);
        if !is_same || !(header.base_offset..header.next_offset()).contains(&record.offset) {
            broken!("{written:?} was written at {offset}, and {record:?} is there in {header:?}");
        }
        if is_hidden != (*outcome == Outcome::Aborted) {
            broken!(
                "the record at {offset} is {outcome:?}, and a reader of committed records takes it for the opposite"
            );
        }
        Ok(*outcome)
    }
}
