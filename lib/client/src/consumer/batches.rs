//! Turns the fetched bytes of one partition into records, one batch at a time.
//!
//! Control batches yield no records. Under `read_committed`, neither do the batches of aborted transactions.

use std::sync::Arc;

use ottla_records::{AbortedFilter, BatchError, BatchView, DecompressError, Decompressor, Records, batches};
use ottla_vocabulary::{NodeId, Offset, ProducerId};

use super::fetch::Position;
use crate::record::{Header, Record};

/// The bytes of one partition, and which of its transactions were aborted.
#[derive(Debug, Default)]
pub struct Fetched {
    /// The batches. The last one may be truncated.
    pub(super) bytes: Vec<u8>,
    /// The producer and first offset of each aborted transaction. Empty under `read_uncommitted`.
    pub(super) aborted: Vec<(ProducerId, Offset)>,
    /// The end of the partition at the fetch's isolation level, if the broker has said.
    pub end: Option<Offset>,
    /// The offset below which tombstones may have been removed, and a stamp that changes with every removal. Only Ottla
    /// reports them, to [`crate::relay::Link::fetch_with_removals`].
    pub removals: Option<(Offset, i64)>,
    /// The replica in the client's rack, which the leader has named instead of sending batches (KIP-392).
    pub preferred_replica: Option<NodeId>,
}

/// The batches of a fetch that applications see.
#[derive(Debug)]
pub struct Visible<'a> {
    /// The batches, with verified checksums. The first may begin before the offset that was fetched.
    pub batches: Vec<BatchView<'a>>,
    /// The position after the last batch, visible or not; `None` if the fetch has no batch.
    pub next: Option<Position>,
}

impl Fetched {
    pub(crate) fn empty(end: Option<Offset>) -> Fetched {
        Fetched { end, ..Fetched::default() }
    }

    /// Returns the batches that applications see, without decoding their records.
    ///
    /// # Errors
    /// If the first batch cannot be read. A later one ends the result, and is the first of the next fetch.
    pub fn visible(&self, decompressor: &mut Decompressor) -> Result<Visible<'_>, BatchError> {
        let mut transactions = AbortedFilter::new(self.aborted.clone());
        let mut visible = Visible { batches: Vec::new(), next: None };
        for batch in batches(&self.bytes) {
            match batch.and_then(|batch| Ok((batch, transactions.shows(&batch, decompressor)?))) {
                Ok((batch, is_visible)) => {
                    let header = batch.header();
                    visible.next =
                        Some(Position { offset: header.next_offset(), last_epoch: header.partition_leader_epoch });
                    visible.batches.extend(is_visible.then_some(batch));
                }
                Err(error) if visible.next.is_none() => return Err(error),
                Err(_) => break,
            }
        }
        Ok(visible)
    }

    /// Returns all whole batches, including aborted and empty ones.
    pub fn batches(&self) -> impl Iterator<Item = BatchView<'_>> {
        batches(&self.bytes).map_while(Result::ok)
    }

    /// Returns the control batches, which end transactions.
    pub fn markers(&self) -> impl Iterator<Item = BatchView<'_>> {
        self.batches().filter(|batch| batch.header().attributes.is_control())
    }
}

/// Reads the batches of one fetch in order.
#[derive(Debug)]
pub struct BatchReader {
    topic: Arc<str>,
    partition: i32,
    /// The maximum decompressed size of a batch.
    batch_bytes_max: usize,
    transactions: AbortedFilter,
}

/// Consecutive records of one batch.
#[derive(Debug, Default)]
pub struct Part {
    /// The records.
    pub records: Vec<Record>,
    /// Their size in memory.
    pub(super) bytes: usize,
    /// The offset after them, if the batch may have more.
    pub(super) next: Option<Offset>,
    /// See [`has_gap`].
    pub(super) has_gap: bool,
}

impl BatchReader {
    /// Creates a reader for one fetch of a partition.
    pub fn new(
        topic: Arc<str>,
        partition: i32,
        batch_bytes_max: usize,
        aborted: Vec<(ProducerId, Offset)>,
    ) -> BatchReader {
        BatchReader { topic, partition, batch_bytes_max, transactions: AbortedFilter::new(aborted) }
    }

    /// Decompresses a batch, unless applications do not see it.
    pub fn open<'s>(
        &mut self,
        batch: &BatchView<'s>,
        decompressor: &'s mut Decompressor,
    ) -> Result<Option<Records<'s>>, BatchError> {
        if !self.transactions.shows(batch, decompressor)? {
            return Ok(None);
        }
        batch.records(decompressor, self.batch_bytes_max).map(Some)
    }

    /// Returns the next records of an open batch from offset `from` on: all, or up to the one that reaches `bytes_max`.
    pub fn take(
        &self,
        batch: &BatchView<'_>,
        rest: &mut Records<'_>,
        from: Offset,
        bytes_max: Option<usize>,
    ) -> Result<Part, BatchError> {
        let mut part = Part::default();
        for record in rest {
            let record = record?;
            if record.offset < from {
                continue;
            }
            if let Some(bytes_max) = bytes_max {
                // An empty header has two bytes in a batch, and takes 48 in memory.
                let header_bytes = record.headers.len() * size_of::<Header>();
                if self.batch_bytes_max < header_bytes {
                    let (codec, bytes_max) = (batch.header().attributes.codec()?, self.batch_bytes_max as u64);
                    return Err(DecompressError::TooLarge { codec, bytes_max }.into());
                }
                part.bytes += size_of::<Record>() + header_bytes + encoded_bytes(&record);
                part.next = (bytes_max <= part.bytes).then(|| Offset(record.offset.0.saturating_add(1)));
            }
            part.records.push(self.owned(&record));
            if part.next.is_some() {
                break;
            }
        }
        Ok(part)
    }

    fn owned(&self, record: &ottla_records::Record<'_>) -> Record {
        let headers = record.headers.iter();
        Record {
            topic: Arc::clone(&self.topic),
            partition: self.partition,
            offset: record.offset,
            timestamp: record.timestamp,
            key: record.key.map(<[u8]>::to_vec),
            value: record.value.map(<[u8]>::to_vec),
            headers: headers
                .map(|header| Header { name: header.key.to_vec(), value: header.value.map(<[u8]>::to_vec) })
                .collect(),
        }
    }
}

/// Returns the least size of a record in a decompressed batch.
pub(super) fn encoded_bytes(record: &ottla_records::Record<'_>) -> usize {
    let length = |field: Option<&[u8]>| 1 + field.map_or(0, <[u8]>::len);
    let headers = record.headers.iter().map(|header| length(Some(header.key)) + length(header.value));
    // The length, the attributes, two deltas and the number of headers take at least a byte each.
    5 + length(record.key) + length(record.value) + headers.sum::<usize>()
}

/// Returns whether records are missing between `from` and a batch, or within the batch.
pub(super) fn has_gap(batch: &BatchView<'_>, from: Offset) -> bool {
    let header = batch.header();
    from < header.base_offset || header.records_count <= header.last_offset_delta
}
