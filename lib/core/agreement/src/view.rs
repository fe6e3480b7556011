//! The records that a `read_committed` reader sees of one partition.

use std::collections::BTreeMap;
use std::ops::Range;

use ottla_records::owned::{Header, NewRecord, Record};
use ottla_records::{AbortedFilter, BatchError, Decompressor, stored_batches};
use ottla_vocabulary::{Offset, ProducerId};

/// The most that one batch may expand to, which bounds the memory for reading it.
const BATCH_BYTES_MAX: usize = 256 << 20;

/// The committed records of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// The offsets that the law covers: from the start that retention keeps to the last stable offset.
    pub range: Range<Offset>,
    /// The records, also any that are known outside the range. A record without a timestamp matches every timestamp.
    pub records: BTreeMap<Offset, NewRecord>,
}

impl View {
    /// Creates a view without records.
    pub fn new(range: Range<Offset>) -> View {
        View { range, records: BTreeMap::new() }
    }

    /// Creates a view of the records that a `read_committed` consumer has received from one partition.
    pub fn of_consumed<'a>(range: Range<Offset>, consumed: impl IntoIterator<Item = &'a Record>) -> View {
        let records = consumed.into_iter().cloned().map(|Record { offset, timestamp, key, value, headers, .. }| {
            (offset, NewRecord { key, value, headers, timestamp: Some(timestamp), partition: None })
        });
        View { range, records: records.collect() }
    }

    /// Adds the committed records of one fetch, given the producer and first offset of its aborted transactions. Returns
    /// the offset to fetch next, or `None` if there is no whole batch.
    ///
    /// # Errors
    /// If a batch is corrupt.
    pub fn on_fetched(
        &mut self,
        batches: &[u8],
        aborted: Vec<(ProducerId, Offset)>,
    ) -> Result<Option<Offset>, BatchError> {
        visit(batches, aborted, |record| _ = self.records.insert(record.offset, owned(record)))
    }
}

/// Visits the committed records of one fetch, and returns the offset after its last whole batch.
pub(crate) fn visit(
    batches: &[u8],
    aborted: Vec<(ProducerId, Offset)>,
    mut on_record: impl FnMut(&ottla_records::Record<'_>),
) -> Result<Option<Offset>, BatchError> {
    let mut filter = AbortedFilter::new(aborted);
    let mut decompressor = Decompressor::new();
    let mut next = None;
    for batch in stored_batches(batches).take_while(|batch| !matches!(batch, Err(BatchError::Partial { .. }))) {
        let batch = batch?;
        next = Some(batch.header().next_offset());
        if filter.shows(&batch, &mut decompressor)? {
            for record in batch.records(&mut decompressor, BATCH_BYTES_MAX)? {
                on_record(&record?);
            }
        }
    }
    Ok(next)
}

fn owned(record: &ottla_records::Record<'_>) -> NewRecord {
    let headers =
        record.headers.iter().map(|header| Header { name: header.key.into(), value: header.value.map(Vec::from) });
    NewRecord {
        key: record.key.map(Vec::from),
        value: record.value.map(Vec::from),
        headers: headers.collect(),
        timestamp: Some(record.timestamp),
        partition: None,
    }
}
