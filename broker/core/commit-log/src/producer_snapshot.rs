//! The `.snapshot` files: the producer state of a partition at an offset, so that recovery does not have to read the
//! whole log. The format is Kafka's version 1: version, CRC-32C of the rest, count, and 46 bytes per entry.
//!
//! An entry has one batch, and a producer may resend five. So a producer gets an entry for each, the oldest first.
//! Kafka and older releases write only the last one, and when they load a snapshot, it replaces the earlier ones.
//!
//! A snapshot is named after the offset up to which it covers the log. One is taken at the base offset of each segment,
//! and one at the log end on a clean shutdown.

use ottla_records::crc::crc32c;
use ottla_vocabulary::{Offset, ProducerEpoch, ProducerId, Sequence, Timestamp};

use crate::producer_state::{BATCHES_REMEMBERED, ProducerEntry, ProducerState, RememberedBatch};

const VERSION: i16 = 1;
const CRC_AT: usize = 2;
const COUNT_AT: usize = 6;
const ENTRIES_AT: usize = 10;
const ENTRY_BYTES: usize = 46;

/// Enough for five million entries. The allocation follows the file's real length, not the count that it claims.
pub(crate) const BYTES_MAX: u64 = 230 << 20;

/// Why a snapshot cannot be used. The log then falls back to an older one and replays more batches.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SnapshotError {
    /// The length does not match the number of producers.
    #[error("a producer snapshot of {count} producers cannot have {bytes} bytes")]
    Length {
        /// The claimed count.
        count: i32,
        /// The length.
        bytes: usize,
    },
    /// The version is unknown.
    #[error("producer snapshot of unknown version {0}")]
    Version(i16),
    /// The checksum does not match.
    #[error("producer snapshot is corrupt: stored crc {stored:#010x}, computed crc {computed:#010x}")]
    Crc {
        /// The stored checksum.
        stored: u32,
        /// The computed checksum.
        computed: u32,
    },
}

/// Serializes a snapshot.
pub fn render(state: &ProducerState) -> Vec<u8> {
    let batch_count: usize = state.producers().map(|(_, entry)| entry.batches.len().max(1)).sum();
    // A larger file would keep the log from opening.
    let has_room = (ENTRIES_AT + batch_count * ENTRY_BYTES) as u64 <= BYTES_MAX;
    let count = if has_room { batch_count } else { state.producers().len() };
    let mut bytes = Vec::with_capacity(ENTRIES_AT + count * ENTRY_BYTES);
    bytes.extend(VERSION.to_be_bytes());
    bytes.extend(0u32.to_be_bytes());
    bytes.extend((count as u32).to_be_bytes());
    for (producer, entry) in state.producers() {
        for batch in entry.earlier_batches().iter().filter(|_| has_room) {
            // Kafka skips expired entries, and must not be left with an earlier one alone.
            render_entry(&mut bytes, producer, entry, Some(batch), batch.timestamp.min(entry.last_timestamp));
        }
        render_entry(&mut bytes, producer, entry, entry.last_batch(), entry.last_timestamp);
    }
    let crc = crc32c(&bytes[COUNT_AT..]);
    bytes[CRC_AT..COUNT_AT].copy_from_slice(&crc.to_be_bytes());
    bytes
}

/// Parses a snapshot of the log up to `end`.
///
/// # Errors
/// If the snapshot is truncated, corrupt or of an unknown version.
pub fn parse(end: Offset, bytes: &[u8]) -> Result<ProducerState, SnapshotError> {
    let Some((head, entries)) = bytes.split_first_chunk::<ENTRIES_AT>() else {
        return Err(SnapshotError::Length { count: 0, bytes: bytes.len() });
    };
    let [v, w, c0, c1, c2, c3, n0, n1, n2, n3] = *head;
    let version = i16::from_be_bytes([v, w]);
    if version != VERSION {
        return Err(SnapshotError::Version(version));
    }
    let stored = u32::from_be_bytes([c0, c1, c2, c3]);
    let computed = crc32c(&bytes[COUNT_AT..]);
    if stored != computed {
        return Err(SnapshotError::Crc { stored, computed });
    }
    let count = i32::from_be_bytes([n0, n1, n2, n3]);
    let (entries, rest) = entries.as_chunks::<ENTRY_BYTES>();
    if usize::try_from(count) != Ok(entries.len()) || !rest.is_empty() {
        return Err(SnapshotError::Length { count, bytes: bytes.len() });
    }
    let producers = entries.chunk_by(|one, next| i64_at(one, 0) == i64_at(next, 0));
    Ok(ProducerState::from_entries(end, producers.filter_map(merge)))
}

fn render_entry(
    bytes: &mut Vec<u8>,
    producer: ProducerId,
    entry: &ProducerEntry,
    batch: Option<&RememberedBatch>,
    timestamp: Timestamp,
) {
    bytes.extend(producer.0.to_be_bytes());
    bytes.extend(entry.epoch.0.to_be_bytes());
    bytes.extend(batch.map_or(Sequence::NONE, |batch| batch.last_sequence).0.to_be_bytes());
    bytes.extend(batch.map_or(Offset::NONE, |batch| batch.last_offset).0.to_be_bytes());
    bytes.extend(batch.map_or(0, |batch| batch.offset_delta).to_be_bytes());
    bytes.extend(timestamp.0.to_be_bytes());
    bytes.extend(entry.coordinator_epoch.to_be_bytes());
    bytes.extend(entry.transaction_start.unwrap_or(Offset::NONE).0.to_be_bytes());
}

/// Combines the entries of one producer.
fn merge(entries: &[[u8; ENTRY_BYTES]]) -> Option<(ProducerId, ProducerEntry)> {
    let (last, earlier) = entries.rchunks(BATCHES_REMEMBERED).next()?.split_last()?;
    let (producer, mut merged) = entry(last);
    merged.batches.reserve_exact(earlier.len());
    merged.batches.splice(..0, earlier.iter().flat_map(|bytes| entry(bytes).1.batches));
    Some((producer, merged))
}

fn entry(bytes: &[u8; ENTRY_BYTES]) -> (ProducerId, ProducerEntry) {
    let timestamp = Timestamp(i64_at(bytes, 26));
    let last_offset = Offset(i64_at(bytes, 14));
    let batch = RememberedBatch {
        last_sequence: Sequence(i32_at(bytes, 10)),
        last_offset,
        offset_delta: i32_at(bytes, 22),
        timestamp,
    };
    let transaction_start = Offset(i64_at(bytes, 38));
    let entry = ProducerEntry {
        epoch: ProducerEpoch(i16::from_be_bytes(array_at(bytes, 8))),
        coordinator_epoch: i32_at(bytes, 34),
        last_timestamp: timestamp,
        arrived: None,
        transaction_start: (transaction_start >= Offset::ZERO).then_some(transaction_start),
        batches: if last_offset >= Offset::ZERO { vec![batch] } else { Vec::new() },
    };
    (ProducerId(i64_at(bytes, 0)), entry)
}

fn i32_at(bytes: &[u8; ENTRY_BYTES], at: usize) -> i32 {
    i32::from_be_bytes(array_at(bytes, at))
}

fn i64_at(bytes: &[u8; ENTRY_BYTES], at: usize) -> i64 {
    i64::from_be_bytes(array_at(bytes, at))
}

fn array_at<const N: usize>(bytes: &[u8; ENTRY_BYTES], at: usize) -> [u8; N] {
    *bytes[at..].first_chunk().expect("the fields lie within an entry")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn producer(epoch: i16, coordinator_epoch: i32, time: i64, batches: Vec<RememberedBatch>) -> ProducerEntry {
        let (epoch, last_timestamp) = (ProducerEpoch(epoch), Timestamp(time));
        ProducerEntry { epoch, coordinator_epoch, last_timestamp, arrived: None, transaction_start: None, batches }
    }

    #[test]
    fn earlier_batches_precede_the_entry_that_kafka_writes_and_never_outlive_it() {
        let snapshot = |times: &[i64]| {
            let batches = (5 - times.len() as i32..).zip(times).map(|(number, time)| RememberedBatch {
                last_sequence: Sequence(number),
                last_offset: Offset(number.into()),
                offset_delta: 0,
                timestamp: Timestamp(*time),
            });
            ProducerState::from_entries(Offset(5), [(ProducerId(3), producer(2, 5, 7, batches.collect()))])
        };
        let bytes = render(&snapshot(&[1, 9, 3, 8, 7]));
        assert!(bytes.ends_with(&render(&snapshot(&[7]))[ENTRIES_AT..]));
        assert_eq!(parse(Offset(5), &bytes), Ok(snapshot(&[1, 7, 3, 7, 7])));
    }

    #[test]
    fn a_snapshot_round_trips_and_corruption_is_detected() {
        let batch = RememberedBatch {
            last_sequence: Sequence(9),
            last_offset: Offset(109),
            offset_delta: 4,
            timestamp: Timestamp(7),
        };
        let open = Some(Offset(90));
        let entries = [
            (ProducerId(3), ProducerEntry { transaction_start: open, ..producer(2, 5, 7, vec![batch]) }),
            (ProducerId(4), producer(0, -1, 8, Vec::new())),
        ];
        let state = ProducerState::from_entries(Offset(110), entries);
        let bytes = render(&state);
        assert_eq!(bytes.len(), 102);
        assert_eq!(parse(Offset(110), &bytes), Ok(state));
        for at in 0..bytes.len() {
            let mut damaged = bytes.clone();
            damaged[at] ^= 1;
            assert!(parse(Offset(110), &damaged).is_err(), "byte {at}");
            assert!(parse(Offset(110), &bytes[..at]).is_err(), "cut at {at}");
        }
    }
}
