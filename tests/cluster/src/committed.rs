//! A read_committed reader of a partition whose values must be the numbers 0, 1, 2 and so on. It uses no client library, so it also
//! checks what libraries rely on: the last stable offset and the lists of aborted transactions.

use std::collections::BTreeSet;

use anyhow::{Context, Result, ensure};
use ottla_records::control::ControlRecordType;
use ottla_records::{BatchError, Decompressor, batches};

use crate::questions::Fetched;

/// The most that one batch may expand to; the batches of these tests are far smaller.
const BATCH_BYTES_MAX: usize = 16 << 20;

/// How far a partition has been read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    /// The next offset to fetch.
    pub offset: i64,
    /// The number of committed records so far, which is also the value of the next one.
    pub committed: usize,
    /// The number of aborted records so far.
    pub aborted: usize,
}

impl Position {
    /// Reads the answer to a fetch from this position.
    ///
    /// # Errors
    /// At the first committed record that is not the next number.
    pub fn read(&mut self, fetched: &Fetched) -> Result<()> {
        let mut decompressor = Decompressor::new();
        let mut ahead = fetched.aborted.clone();
        let mut aborting = BTreeSet::new();
        for batch in batches(&fetched.bytes) {
            let batch = match batch {
                Err(BatchError::Partial { .. }) => break,
                batch => batch?,
            };
            let header = batch.header();
            let begun = ahead.extract_if(.., |(_, first_offset)| *first_offset <= header.last_offset().0);
            aborting.extend(begun.map(|(producer, _)| producer));
            for record in batch.records(&mut decompressor, BATCH_BYTES_MAX)? {
                let record = record?;
                if header.attributes.is_control() {
                    if ControlRecordType::of(&record) == Some(ControlRecordType::Abort) {
                        aborting.remove(&header.producer_id.0);
                    }
                } else if aborting.contains(&header.producer_id.0) {
                    self.aborted += 1;
                } else {
                    let value = std::str::from_utf8(record.value.context("a record has no value")?)?;
                    let (offset, next) = (record.offset.0, self.committed);
                    ensure!(value == next.to_string(), "offset {offset} has `{value}` where {next} should be");
                    self.committed += 1;
                }
            }
            self.offset = header.next_offset().0;
        }
        Ok(())
    }
}
