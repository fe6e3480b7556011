//! Selects the records that had been committed at a point in time.
//!
//! Outside transactions, a partition ends before its first record with a later timestamp. A transaction counts by its
//! markers instead, and in all partitions alike, although they receive their markers at slightly different times:
//!
//! - Since KIP-890, a marker has a higher producer epoch than the transaction's batches. One marker in time, in any
//!   partition, therefore proves that all batches of lower epochs had ended.
//! - Older producers keep their epoch, so nothing links the markers of one transaction. Their cut moves forward to the
//!   next pause between their markers.

use std::collections::BTreeMap;

use ottla_records::{
    BatchBuilder, BatchError, BatchHeader, BatchOptions, BatchView, BuildError, Compression, Decompressor, Record,
    TimestampType, import,
};
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId};

use crate::manifest::Log;

/// How far the cut of an older producer may move. A backup copies this much beyond its own time.
pub const WINDOW_MS: i64 = 1000;
/// Markers that are this far apart are taken to end different transactions. They are sent to all leaders at once.
const PAUSE_MS: i64 = 100;
/// Bounds the memory for the first and the last batch of a partition, which are decompressed.
const RECORDS_BYTES_MAX: usize = 256 << 20;

/// The transaction markers around a point in time. The caller numbers the logs.
#[derive(Debug)]
pub struct Markers {
    time: i64,
    producers: BTreeMap<ProducerId, Producer>,
}

#[derive(Debug, Default)]
struct Producer {
    /// The epoch and the time of the last marker in time.
    last: Option<(ProducerEpoch, i64)>,
    /// The offset of the last marker in time, by log.
    ended: BTreeMap<usize, Offset>,
    /// The markers within the window, with their logs.
    late: Vec<(usize, BatchHeader)>,
}

/// The transactions that had ended at a point in time.
#[derive(Debug)]
pub struct Transactions(Markers);

/// Turns the batches of one log into imports.
#[derive(Debug)]
pub struct Cut<'a> {
    transactions: &'a Transactions,
    index: usize,
    start: Offset,
    settled: Offset,
    decided: Offset,
    /// The offset after the last batch that was seen.
    read: Offset,
    /// The offset after the last import.
    written: Offset,
    /// Set once a record outside a transaction is newer than the point in time.
    is_past: bool,
}

/// Why a batch cannot be shortened.
#[derive(Debug, thiserror::Error)]
pub enum CutError {
    /// Its records cannot be read.
    #[error(transparent)]
    Read(#[from] BatchError),
    /// They cannot be encoded again.
    #[error(transparent)]
    Build(#[from] BuildError),
}

impl Markers {
    /// Starts without markers.
    pub fn new(time: i64) -> Markers {
        Markers { time, producers: BTreeMap::new() }
    }

    /// Notes a batch if it is a marker. Aborts count like commits, because no aborted batch is in a backup.
    pub fn on_batch(&mut self, index: usize, log: &Log, header: &BatchHeader) {
        let time = if header.base_offset.0 < log.decided { self.time } else { header.max_timestamp.0 };
        if !header.attributes.is_control() || self.time + WINDOW_MS < time {
            return;
        }
        let producer = self.producers.entry(header.producer_id).or_default();
        if time <= self.time { producer.accept(index, header) } else { producer.late.push((index, *header)) }
    }

    /// Decides which late markers belong to a transaction that ended in time.
    pub fn decide(mut self) -> Transactions {
        for producer in self.producers.values_mut() {
            let mut late = std::mem::take(&mut producer.late);
            let Some((epoch, last)) = producer.last else { continue };
            late.retain(|(_, marker)| marker.producer_epoch == epoch);
            late.sort_by_key(|(_, marker)| marker.max_timestamp);
            let times = late.iter().map(|(_, marker)| marker.max_timestamp.0);
            let times: Vec<i64> = [last].into_iter().chain(times).chain([self.time + WINDOW_MS]).collect();
            // The first pause that is long enough, or else the longest.
            let count = (0..=late.len()).rev().max_by_key(|place| (times[place + 1] - times[*place]).min(PAUSE_MS));
            late.iter().take(count.unwrap_or(0)).for_each(|(index, marker)| producer.accept(*index, marker));
        }
        Transactions(self)
    }
}

impl Producer {
    fn accept(&mut self, index: usize, marker: &BatchHeader) {
        self.last = self.last.max(Some((marker.producer_epoch, marker.max_timestamp.0)));
        let ended = self.ended.entry(index).or_default();
        *ended = marker.base_offset.max(*ended);
    }
}

impl Transactions {
    /// Starts to cut the log with this number.
    pub fn cut(&self, index: usize, log: &Log) -> Cut<'_> {
        let settled = Offset(log.settled.max(log.start));
        let start = Offset(log.start);
        let decided = Offset(log.decided);
        Cut { transactions: self, index, start, settled, decided, read: start, written: Offset::ZERO, is_past: false }
    }

    /// Returns whether the batches of this batch's producer epoch are restored in all logs, wherever their markers are.
    pub(crate) fn include_epoch(&self, batch: &BatchHeader) -> bool {
        let last = self.0.producers.get(&batch.producer_id).and_then(|producer| producer.last);
        last.is_some_and(|(epoch, _)| batch.producer_epoch < epoch)
    }

    pub(crate) fn include(&self, index: usize, batch: &BatchHeader) -> bool {
        let marker = self.0.producers.get(&batch.producer_id).and_then(|producer| producer.ended.get(&index));
        self.include_epoch(batch) || marker.is_some_and(|marker| batch.base_offset < *marker)
    }
}

impl Cut<'_> {
    /// Continues a restore whose partition has reached `end`. Returns the offset up to which no chunk is needed. Later
    /// batches are offered again, because any of them may be the first that is too late.
    pub fn resume(&mut self, end: Offset) -> Offset {
        self.written = end;
        end.min(self.settled)
    }

    /// Returns the import for the next batch, unless none of its records is restored.
    pub fn on_batch(&mut self, batch: &BatchView<'_>) -> Result<Option<Vec<u8>>, CutError> {
        let (header, time) = (batch.header(), self.transactions.0.time);
        if header.next_offset() <= self.read || header.attributes.is_control() {
            return Ok(None);
        }
        self.read = header.next_offset();
        // A compacted topic refuses DeleteRecords, so the new log's start cannot hide these records.
        if header.base_offset < self.start {
            let start = self.start;
            return self.import_part(batch, |record| start <= record.offset);
        }
        let is_restored = if header.base_offset < self.settled {
            true
        } else if header.attributes.is_transactional() {
            self.transactions.include(self.index, header)
        } else if header.base_offset < self.decided {
            true
        } else if !self.is_past && time < header.max_timestamp.0 {
            self.is_past = true;
            let mut is_in_time = true;
            return self.import_part(batch, |record| {
                is_in_time &= record.timestamp.0 <= time;
                is_in_time
            });
        } else {
            !self.is_past
        };
        Ok(if is_restored { self.import(batch) } else { None })
    }

    /// Returns the import that moves the log's end past trailing gaps, which groups may have passed.
    pub fn finish(self) -> Option<Vec<u8>> {
        (self.written < self.settled).then(|| import::encode_end(self.settled, self.written))
    }

    pub(crate) fn written(&self) -> Offset {
        self.written
    }

    fn import(&mut self, batch: &BatchView<'_>) -> Option<Vec<u8>> {
        let follows = self.written;
        self.written = follows.max(batch.header().next_offset());
        (follows < self.written).then(|| import::encode(batch.header(), batch.records_bytes(), follows))
    }

    fn import_part(
        &mut self,
        batch: &BatchView<'_>,
        mut is_restored: impl FnMut(&Record<'_>) -> bool,
    ) -> Result<Option<Vec<u8>>, CutError> {
        let BatchHeader { base_offset, attributes, max_timestamp, .. } = *batch.header();
        let mut builder = BatchBuilder::new(BatchOptions {
            base_offset,
            compression: Compression::new(attributes.codec()?),
            append_time: (attributes.timestamp_type() == TimestampType::LogAppendTime).then_some(max_timestamp),
            ..BatchOptions::default()
        });
        for record in batch.records(&mut Decompressor::new(), RECORDS_BYTES_MAX)? {
            let record = record?;
            if is_restored(&record) {
                builder.push_record(&record)?;
            }
        }
        Ok(if builder.is_empty() { None } else { self.import(&BatchView::parse(&builder.finish()?)?) })
    }
}
