//! Checks the contents of partitions against the acknowledgements that writers received.

use anyhow::{Context, Result, ensure};
use ottla_records::{BatchError, Decompressor, batches};

use crate::leader::Leader;
use crate::writers::{BATCH_RECORDS, STRAY, Written};
use crate::{questions, until};

/// Reads a partition from its beginning, and returns the number of records. Every acknowledged record must be there
/// once, in order and at its acknowledged offset, and there must be no record that nobody wrote.
///
/// # Errors
/// At the first wrong record.
pub fn check(leader: &mut Leader, topic: &str, partition: usize, written: &[Written]) -> Result<usize> {
    let mine = written.iter().filter(|written| written.partition == partition);
    let last = mine.filter_map(|written| written.batches.last()).max();
    let end = last.map_or(0, |last| last + BATCH_RECORDS as i64);
    let mut reader = Reader { partition, written, numbers: vec![0; written.len()], offset: 0 };
    while let Some(bytes) = records(leader, topic, partition, reader.offset, end)? {
        reader.read(&bytes).with_context(|| format!("read partition {partition} at offset {}", reader.offset))?;
    }
    for (writer, written) in written.iter().enumerate().filter(|(_, written)| written.partition == partition) {
        let (found, acknowledged) = (reader.numbers[writer], written.batches.len() * BATCH_RECORDS);
        ensure!(acknowledged <= found, "of {acknowledged} acknowledged records of writer {writer} {found} are there");
    }
    Ok(reader.offset as usize)
}

/// Returns the committed records from an offset on, or `None` after the last one, which is at `end` or later.
fn records(leader: &mut Leader, topic: &str, partition: usize, offset: i64, end: i64) -> Result<Option<Vec<u8>>> {
    let what = format!("partition {partition} gives what was acknowledged of it: {offset} to {end}");
    until(&what, || {
        let fetched = leader.ask(|peer| questions::fetch(peer, topic, partition, offset))?;
        if !fetched.bytes.is_empty() {
            return Ok(Some(Some(fetched.bytes)));
        }
        ensure!(end <= offset && fetched.high_watermark == offset, "it is committed up to {}", fetched.high_watermark);
        Ok(Some(None))
    })
}

/// How far a partition was read.
struct Reader<'w> {
    partition: usize,
    written: &'w [Written],
    /// The number of records found for each writer.
    numbers: Vec<usize>,
    offset: i64,
}

impl Reader<'_> {
    fn read(&mut self, bytes: &[u8]) -> Result<()> {
        let mut decompressor = Decompressor::new();
        for batch in batches(bytes) {
            let batch = match batch {
                Err(BatchError::Partial { .. }) => break,
                batch => batch?,
            };
            batch.check_crc()?;
            for record in batch.records(&mut decompressor, 0)? {
                let record = record?;
                ensure!(record.offset.0 == self.offset, "offset {} follows", record.offset.0);
                self.take(std::str::from_utf8(record.value.unwrap_or_default())?)?;
                self.offset += 1;
            }
        }
        Ok(())
    }

    fn take(&mut self, value: &str) -> Result<()> {
        if value == STRAY {
            return Ok(());
        }
        let (writer, number) = value.split_once('/').with_context(|| format!("nobody wrote `{value}`"))?;
        let (writer, number): (usize, usize) = (writer.parse()?, number.parse()?);
        let written = self.written.get(writer).filter(|written| written.partition == self.partition);
        let written = written.with_context(|| format!("writer {writer} did not write here"))?;
        let next = self.numbers[writer];
        ensure!(number == next, "record {number} of writer {writer} is here, where {next} should be");
        let batch = written.batches.get(number / BATCH_RECORDS);
        let acknowledged = batch.map(|first| first + (number % BATCH_RECORDS) as i64);
        ensure!(
            acknowledged.is_none_or(|offset| offset == self.offset),
            "record {number} of writer {writer} is here, and was acknowledged at {acknowledged:?}"
        );
        self.numbers[writer] += 1;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, BatchOptions};
    use ottla_vocabulary::{Offset, Timestamp};

    use super::*;
    use crate::writers::value;

    /// Checks one writer's records, given by number, whose first two batches were acknowledged at these offsets.
    fn read(batches: [i64; 2], numbers: &[usize]) -> Result<usize, String> {
        let written = [Written { partition: 0, batches: batches.to_vec() }];
        let mut reader = Reader { partition: 0, written: &written, numbers: vec![0], offset: 0 };
        for (offset, &number) in numbers.iter().enumerate() {
            let base_offset = Offset(offset as i64);
            let mut builder = BatchBuilder::new(BatchOptions { base_offset, ..BatchOptions::default() });
            builder.push(Timestamp(0), None, Some(value(0, number).as_bytes()), &[]);
            reader.read(&builder.finish().unwrap()).map_err(|error| error.to_string())?;
        }
        Ok(reader.numbers[0])
    }

    #[test]
    fn records_in_their_places_pass_and_all_others_are_found() {
        let all: Vec<usize> = (0..15).collect();
        assert_eq!(read([0, 5], &all), Ok(15), "nothing was heard of the third batch");
        for (batches, numbers, why) in [
            ([0, 5], [&all[..5], &all[..5]].concat(), "record 0 of writer 0 is here, where 5 should be"),
            ([0, 5], [&all[..4], &all[5..]].concat(), "record 5 of writer 0 is here, where 4 should be"),
            ([0, 6], all.clone(), "record 5 of writer 0 is here, and was acknowledged at Some(6)"),
        ] {
            assert_eq!(read(batches, &numbers), Err(why.to_owned()));
        }
    }
}
