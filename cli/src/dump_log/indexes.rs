//! Compares the three indexes of a segment with its batches. An index may lack entries, or be missing: brokers rebuild it. It must not
//! have an entry that would mislead a reader.
//!
//! The entries are read here and not by `commit-log`, which skips what it cannot use instead of reporting it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::PathBuf;

use ottla_commit_log::layout::{OFFSET_INDEX, TIME_INDEX, TRANSACTION_INDEX};
use ottla_records::BatchHeader;
use ottla_vocabulary::Offset;

/// The entries of a segment's indexes that no batch has confirmed yet.
#[derive(Debug, Default)]
pub(super) struct Indexes {
    /// The offset of each position.
    positions: BTreeMap<u64, i64>,
    /// The greatest offset in the offset index.
    offset_max: Option<i64>,
    /// Timestamps with their offsets, in reverse order.
    times: Vec<(i64, i64)>,
    /// The greatest timestamp of the batches so far.
    time_max: Option<i64>,
    /// The producer id and the marker's offset of each aborted transaction.
    aborted: BTreeSet<(i64, i64)>,
    /// The first problem of each index, by its suffix.
    problems: BTreeMap<&'static str, String>,
}

impl Indexes {
    /// Reads the indexes of the segment that begins at `base`. `path` returns the file with a suffix.
    pub(super) fn read(base: Offset, path: impl Fn(&'static str) -> PathBuf) -> std::io::Result<Indexes> {
        let absolute = |relative: &[u8]| base.0.saturating_add(number(relative));
        let offsets = entries::<8>(path(OFFSET_INDEX))?;
        let offsets: Vec<(i64, i64)> =
            offsets.iter().map(|entry| (absolute(&entry[..4]), number(&entry[4..]))).collect();
        let times = entries::<12>(path(TIME_INDEX))?;
        let times: Vec<(i64, i64)> = times.iter().map(|entry| (number(&entry[..8]), absolute(&entry[8..]))).collect();
        let aborted = entries::<34>(path(TRANSACTION_INDEX))?;
        let mut problems = BTreeMap::new();
        for (suffix, pairs) in [(OFFSET_INDEX, &offsets), (TIME_INDEX, &times)] {
            if let Some(index) = pairs.windows(2).position(|two| two[1].0 <= two[0].0 || two[1].1 < two[0].1) {
                problems.insert(suffix, format!("entry {} is out of order", index + 1));
            }
        }
        Ok(Indexes {
            offset_max: offsets.iter().map(|(offset, _)| *offset).max(),
            positions: offsets.into_iter().map(|(offset, position)| (position as u64, offset)).collect(),
            times: times.into_iter().rev().collect(),
            time_max: None,
            aborted: aborted.iter().map(|entry| (number(&entry[2..10]), number(&entry[18..26]))).collect(),
            problems,
        })
    }

    /// Confirms the entries for the batch at a position, which ends with the offset `last`.
    pub(super) fn see(&mut self, position: u64, header: &BatchHeader, last: Offset, is_abort: bool) {
        if self.positions.get(&position).is_some_and(|offset| header.base_offset.0 <= *offset) {
            self.positions.remove(&position);
        }
        self.time_max = self.time_max.max(Some(header.max_timestamp.0));
        while let Some((time, offset)) = self.times.pop_if(|(_, offset)| *offset <= last.0) {
            if Some(time) != self.time_max {
                let problem = format!("{time} is not the greatest timestamp up to offset {offset}");
                self.problems.entry(TIME_INDEX).or_insert(problem);
            }
        }
        if is_abort {
            self.aborted.remove(&(header.producer_id.0, last.0));
        }
    }

    /// Returns the problems, once all batches before the offset `end` were seen.
    pub(super) fn problems(mut self, end: Offset) -> Vec<String> {
        let beyond = |offset: i64| format!("offset {offset} is beyond the end of the segment");
        let unconfirmed = [
            (
                OFFSET_INDEX,
                self.positions
                    .first_key_value()
                    .map(|(at, offset)| format!("no batch for offset {offset} begins at position {at}")),
            ),
            (OFFSET_INDEX, self.offset_max.filter(|offset| end.0 <= *offset).map(beyond)),
            (TIME_INDEX, self.times.last().map(|(_, offset)| beyond(*offset))),
            (
                TRANSACTION_INDEX,
                self.aborted
                    .first()
                    .map(|(id, offset)| format!("producer {id} has no abort marker at offset {offset}")),
            ),
        ];
        for (suffix, problem) in unconfirmed.into_iter().filter_map(|(suffix, problem)| Some((suffix, problem?))) {
            self.problems.entry(suffix).or_insert(problem);
        }
        self.problems.into_iter().map(|(suffix, problem)| format!("its {suffix} file is wrong: {problem}")).collect()
    }
}

/// Returns the entries of an index, without the zeros that Kafka preallocates.
fn entries<const BYTES: usize>(path: PathBuf) -> std::io::Result<Vec<[u8; BYTES]>> {
    let bytes = match std::fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
        read => read?,
    };
    let mut entries = bytes.as_chunks::<BYTES>().0.to_vec();
    while entries.pop_if(|entry| *entry == [0; BYTES]).is_some() {}
    Ok(entries)
}

/// Reads a big-endian number of at most 8 bytes.
fn number(bytes: &[u8]) -> i64 {
    bytes.iter().fold(0, |number, byte| number << 8 | i64::from(*byte))
}
