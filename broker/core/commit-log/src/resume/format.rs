//! The file of a resume point: big-endian 64-bit integers, followed by their CRC-32C. Each list starts with its length.
//!
//! ```text
//! version, offset, segment base, largest timestamp, its offset, 4 lengths, 4 tail checksums
//! producers:    id, epoch, coordinator epoch, timestamp, transaction start or −1,
//!               batches: last sequence, last offset, offset delta, timestamp
//! unreplicated: transaction start, marker offset
//! ```

use ottla_records::crc::crc32c;
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use super::ResumePoint;
use crate::producer_state::{BATCHES_REMEMBERED, ProducerEntry, ProducerState, RememberedBatch};
use crate::time_index::TimestampOffset;

const VERSION: i64 = 0;

/// The size of a producer with one batch.
pub(super) const PRODUCER_BYTES_MIN: usize = 80;

/// Enough for a million producers.
pub(super) const BYTES_MAX: u64 = 256 << 20;

pub(super) fn render(point: &ResumePoint) -> Vec<u8> {
    let ResumePoint { base, lengths, tails, largest, producers } = point;
    let mut bytes = Vec::new();
    let mut put = |numbers: &[i64]| bytes.extend(numbers.iter().flat_map(|number| number.to_be_bytes()));
    put(&[VERSION, producers.end().0, base.0, largest.timestamp.0, largest.offset.0]);
    put(&lengths.map(i64::from));
    put(&tails.map(i64::from));
    put(&[producers.producers().len() as i64]);
    for (id, entry) in producers.producers() {
        put(&[id.0, entry.epoch.0.into(), entry.coordinator_epoch.into(), entry.last_timestamp.0]);
        put(&[entry.transaction_start.unwrap_or(Offset::NONE).0, entry.batches.len() as i64]);
        for batch in &entry.batches {
            put(&[batch.last_sequence.0.into(), batch.last_offset.0, batch.offset_delta.into(), batch.timestamp.0]);
        }
    }
    put(&[producers.unreplicated.len() as i64]);
    producers.unreplicated.iter().for_each(|(start, marker)| put(&[start.0, marker.0]));
    let crc = crc32c(&bytes);
    bytes.extend(crc.to_be_bytes());
    bytes
}

/// Returns `None` if the file is torn or has another version.
pub(super) fn parse(bytes: &[u8]) -> Option<ResumePoint> {
    let (bytes, _) = bytes.split_last_chunk().filter(|(bytes, crc)| crc32c(bytes) == u32::from_be_bytes(**crc))?;
    let numbers = &mut Numbers(bytes.as_chunks().0);
    let [VERSION, end, base, timestamp, offset] = numbers.take()? else { return None };
    let [lengths, tails] = [numbers.take()?, numbers.take()?].map(|four| four.map(|number| number as u32));
    let mut producers = ProducerState::from_entries(Offset(end), numbers.list(producer)?);
    producers.unreplicated.extend(numbers.list(|numbers| Some(<(Offset, Offset)>::from(numbers.take()?.map(Offset))))?);
    let largest = TimestampOffset { timestamp: Timestamp(timestamp), offset: Offset(offset) };
    Some(ResumePoint { base: Offset(base), lengths, tails, largest, producers })
}

fn producer(numbers: &mut Numbers<'_>) -> Option<(ProducerId, ProducerEntry)> {
    let [id, epoch, coordinator_epoch, timestamp, start] = numbers.take()?;
    let entry = ProducerEntry {
        epoch: ProducerEpoch(epoch as i16),
        coordinator_epoch: coordinator_epoch as i32,
        last_timestamp: Timestamp(timestamp),
        arrived: None,
        transaction_start: (0 <= start).then_some(Offset(start)),
        batches: numbers.list(batch).filter(|batches| batches.len() <= BATCHES_REMEMBERED)?,
    };
    Some((ProducerId(id), entry))
}

fn batch(numbers: &mut Numbers<'_>) -> Option<RememberedBatch> {
    let [sequence, offset, delta, timestamp] = numbers.take()?;
    Some(RememberedBatch {
        last_sequence: Sequence(sequence as i32),
        last_offset: Offset(offset),
        offset_delta: delta as i32,
        timestamp: Timestamp(timestamp),
    })
}

/// The unread part of a file.
struct Numbers<'a>(&'a [[u8; 8]]);

impl Numbers<'_> {
    fn take<const N: usize>(&mut self) -> Option<[i64; N]> {
        let (first, rest) = self.0.split_first_chunk::<N>()?;
        self.0 = rest;
        Some(first.map(i64::from_be_bytes))
    }

    fn list<T>(&mut self, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let [count] = self.take()?;
        (0..count).map(|_| item(self)).collect()
    }
}
