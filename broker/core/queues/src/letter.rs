//! Builds a batch of dead letters, with Kafka's headers (KIP-1191).

use ottla_delivery::{Cause, DeadLetters};
use ottla_records::stream::RecordStart;
use ottla_records::{BatchBuilder, BatchError, BatchOptions, BatchView, Decompressor, Header};
use ottla_vocabulary::{Offset, Timestamp, TopicPartition};

/// A batch that is larger than this when decompressed is not copied.
const DECOMPRESSED_BYTES_MAX: u64 = 128 << 20;

/// More than the lengths and deltas in the encoding of a record and of its six headers.
const FRAMING_BYTES: usize = 64;

/// A batch of dead letters from one partition.
pub(crate) struct Letters<'a> {
    source: &'a TopicPartition,
    group: &'a str,
    now: Timestamp,
    bytes_max: usize,
    pub(crate) builder: BatchBuilder,
    /// All failed offsets before this one are dealt with.
    pub(crate) end: Offset,
}

impl<'a> Letters<'a> {
    pub(crate) fn new(source: &'a TopicPartition, group: &'a str, now: Timestamp, bytes_max: usize) -> Letters<'a> {
        Letters {
            source,
            group,
            now,
            bytes_max,
            builder: BatchBuilder::new(BatchOptions::default()),
            end: Offset::ZERO,
        }
    }

    /// Adds letters without keys and values for the failed offsets before `end`. Returns false once the batch is full.
    pub(crate) fn add_bare(&mut self, failed: &[DeadLetters], end: Offset) -> bool {
        let first = failed.partition_point(|run| run.offsets.end <= self.end.0);
        failed[first..].iter().take_while(|run| run.offsets.start < end.0).all(|run| {
            (run.offsets.start.max(self.end.0)..run.offsets.end.min(end.0))
                .all(|offset| self.add(run, Offset(offset), None, None))
        })
    }

    /// Adds letters up to the end of a source batch. A record that is missing or unreadable gets a bare one. Returns false
    /// once the batch is full.
    pub(crate) fn add_copies(
        &mut self,
        failed: &[DeadLetters],
        batch: &BatchView<'_>,
        decompressor: &mut Decompressor,
    ) -> bool {
        let header = batch.header();
        let has_failed =
            next_run(failed, header.base_offset).is_some_and(|run| run.offsets.start <= header.last_offset().0);
        let is_full = has_failed && self.copy(failed, batch, decompressor) == Ok(false);
        !is_full && self.add_bare(failed, header.next_offset())
    }

    fn copy(
        &mut self,
        failed: &[DeadLetters],
        batch: &BatchView<'_>,
        decompressor: &mut Decompressor,
    ) -> Result<bool, BatchError> {
        batch.check_crc()?;
        let mut records = batch.stream(decompressor, DECOMPRESSED_BYTES_MAX)?;
        while let Some(RecordStart { offset, .. }) = records.next_record()? {
            let run = next_run(failed, offset).filter(|run| run.offsets.contains(&offset.0) && self.end <= offset);
            let Some(run) = run else { continue };
            // A field that is cut short fits no letter.
            let key = records.field_up_to(self.bytes_max)?;
            let value = records.field_up_to(self.bytes_max)?;
            if !(self.add_bare(failed, offset) && self.add(run, offset, key.as_deref(), value.as_deref())) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn add(&mut self, run: &DeadLetters, offset: Offset, mut key: Option<&[u8]>, mut value: Option<&[u8]>) -> bool {
        let message = match run.cause {
            Cause::Rejected => "Offset rejected by client.",
            Cause::Exhausted => "Offset delivery count exceeded the threshold.",
        };
        let (partition, at, count) =
            (self.source.partition.0.to_string(), offset.0.to_string(), run.deliveries.to_string());
        let texts = [
            ("__dlq.errors.topic", self.source.topic.as_str()),
            ("__dlq.errors.partition", &partition),
            ("__dlq.errors.offset", &at),
            ("__dlq.errors.group", self.group),
            ("__dlq.errors.delivery.count", &count),
            ("__dlq.errors.message", message),
        ];
        let header_bytes: usize = texts.iter().map(|(name, text)| name.len() + text.len()).sum();
        let bytes = FRAMING_BYTES + header_bytes + key.map_or(0, <[u8]>::len) + value.map_or(0, <[u8]>::len);
        if self.bytes_max < self.builder.bytes() + bytes {
            if !self.builder.is_empty() {
                return false;
            }
            // It would never fit. The headers still say where the record is.
            (key, value) = (None, None);
        }
        let headers = texts.map(|(name, text)| Header { key: name.as_bytes(), value: Some(text.as_bytes()) });
        self.builder.push(self.now, key, value, &headers);
        self.end = offset.next();
        true
    }
}

/// Returns the first run that ends after an offset.
fn next_run(failed: &[DeadLetters], offset: Offset) -> Option<&DeadLetters> {
    failed.get(failed.partition_point(|run| run.offsets.end <= offset.0))
}
