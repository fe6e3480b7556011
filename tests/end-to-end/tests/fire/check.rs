//! Compares what was read with what was acknowledged, and names the first difference.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

pub(crate) const PARTITIONS: usize = 3;

/// The records of each partition, in the order in which a client reported them.
pub(crate) type Log = [Vec<Entry>; PARTITIONS];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Entry {
    pub(crate) offset: i64,
    pub(crate) key: usize,
    /// A number that no other record has, or `None` for a tombstone.
    pub(crate) value: Option<usize>,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Anomaly {
    /// An acknowledged record was not read at its offset.
    Lost(Entry),
    /// A record was read that was not acknowledged there, or was read twice.
    Surplus(Entry),
    Reordered(Entry),
}

/// Checks that exactly the acknowledged records were read, at their offsets.
pub(crate) fn same(acknowledged: &Log, read: &Log) -> Result<(), Anomaly> {
    acknowledged.iter().zip(read).try_for_each(|(acknowledged, read)| compare(acknowledged, acknowledged, read))
}

/// Checks a copy, whose offsets may differ.
pub(crate) fn copied(original: &Log, copy: &Log) -> Result<(), Anomaly> {
    let without_offsets =
        |log: &Log| log.each_ref().map(|entries| entries.iter().map(|it| Entry { offset: 0, ..*it }).collect());
    same(&without_offsets(original), &without_offsets(copy))
}

/// Checks a compacted topic, which may lack all but the last record of each key. Its tombstones have not expired.
pub(crate) fn compacted(acknowledged: &Log, read: &Log) -> Result<(), Anomaly> {
    acknowledged.iter().zip(read).try_for_each(|(acknowledged, read)| {
        let latest: BTreeMap<usize, Entry> = acknowledged.iter().map(|entry| (entry.key, *entry)).collect();
        compare(acknowledged, &latest.into_values().collect::<Vec<_>>(), read)
    })
}

fn compare(allowed: &[Entry], required: &[Entry], read: &[Entry]) -> Result<(), Anomaly> {
    let found: BTreeSet<&Entry> = read.iter().collect();
    if let Some(entry) = required.iter().find(|entry| !found.contains(entry)) {
        return Err(Anomaly::Lost(*entry));
    }
    let mut unread: BTreeSet<&Entry> = allowed.iter().collect();
    if let Some(entry) = read.iter().find(|entry| !unread.remove(entry)) {
        return Err(Anomaly::Surplus(*entry));
    }
    // A writer's numbers rise, so this also finds batches that overtook each other on their way in.
    let mut before = (i64::MIN, None);
    for entry in read {
        if entry.offset < before.0 || (entry.value.is_some() && entry.value < before.1) {
            return Err(Anomaly::Reordered(*entry));
        }
        before = (entry.offset, entry.value.or(before.1));
    }
    Ok(())
}

impl fmt::Display for Anomaly {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Entry { offset, key, .. }, problem) = match self {
            Anomaly::Lost(entry) => (entry, "is lost"),
            Anomaly::Surplus(entry) => (entry, "is repeated, or was never acknowledged there"),
            Anomaly::Reordered(entry) => (entry, "is out of order"),
        };
        write!(out, "the record with key {key} at offset {offset} {problem}")
    }
}

impl std::error::Error for Anomaly {}

#[test]
fn each_anomaly_is_named() {
    let entry = |offset, key, value| Entry { offset, key, value };
    let [a, b, c, gone] = [entry(0, 7, Some(0)), entry(1, 8, Some(3)), entry(2, 7, Some(6)), entry(3, 8, None)];
    let log = |entries: &[Entry]| [Vec::new(), entries.to_vec(), Vec::new()];
    let (all, again) = (log(&[a, b, c, gone]), Entry { offset: 4, ..c });
    assert_eq!(same(&all, &all), Ok(()));
    assert_eq!(same(&all, &log(&[a, c, gone])), Err(Anomaly::Lost(b)));
    assert_eq!(same(&all, &log(&[a, b, gone, again])), Err(Anomaly::Lost(c)));
    assert_eq!(same(&all, &log(&[a, b, c, gone, again])), Err(Anomaly::Surplus(again)));
    assert_eq!(same(&all, &log(&[a, b, b, c, gone])), Err(Anomaly::Surplus(b)));
    assert_eq!(same(&all, &log(&[b, a, c, gone])), Err(Anomaly::Reordered(a)));

    assert_eq!(copied(&log(&[a, c]), &log(&[a, again])), Ok(()));
    assert_eq!(copied(&log(&[a, c]), &log(&[a, c, again])), Err(Anomaly::Surplus(Entry { offset: 0, ..c })));
    assert_eq!(copied(&log(&[a, c]), &log(&[c, a])), Err(Anomaly::Reordered(a)));

    assert_eq!(compacted(&all, &log(&[c, gone])), Ok(()));
    assert_eq!(compacted(&all, &log(&[a, gone])), Err(Anomaly::Lost(c)));
    assert_eq!(compacted(&all, &log(&[b, c])), Err(Anomaly::Lost(gone)));
}
