//! Kafka's index files of a segment, from which its chunks follow without reading a batch.

use ottla_commit_log::{AbortedTransaction, producer_snapshot, transaction_index};
use ottla_vocabulary::{Offset, Timestamp};

use super::{Manifest, take_number};
use crate::index::Chunk;
use crate::segment::Run;

/// The indexes of a segment.
#[derive(Debug)]
pub struct Indexes {
    /// The offset after some batch, and a position at or before that batch. The next entry's position is after it.
    offsets: Vec<(Offset, u32)>,
    /// An offset, and the highest timestamp before it.
    times: Vec<(Offset, Timestamp)>,
    /// The transactions whose abort markers are in the segment.
    pub aborted: Vec<AbortedTransaction>,
    /// The producer snapshot at its end.
    pub producers: Vec<u8>,
    /// Whether a transaction continues after its end.
    pub has_open_transaction: bool,
}

impl Indexes {
    /// Parses the object with a segment's indexes, unless it is corrupt.
    pub fn parse(manifest: &Manifest, bytes: &[u8]) -> Option<Indexes> {
        let file = |name: &str| bytes.get(manifest.indexes.get(name).cloned().unwrap_or_default());
        let after = |rest: &mut &[u8]| manifest.offsets.start.0.checked_add(1 + i64::from(take_number(rest, 4)?));
        // A file that was not trimmed ends with zeros.
        let entries = |name, width| Some(file(name)?.chunks(width).filter(|entry| entry.iter().any(|byte| *byte != 0)));
        let offsets =
            entries("offset", 8)?.map(|mut rest| Some((Offset(after(&mut rest)?), take_number(&mut rest, 4)?)));
        let times = entries("timestamp", 12)?.map(|entry| {
            let (time, mut rest) = entry.split_first_chunk()?;
            Some((Offset(after(&mut rest)?), Timestamp(i64::from_be_bytes(*time))))
        });
        let (offsets, times): (Vec<_>, Vec<_>) = (offsets.collect::<Option<_>>()?, times.collect::<Option<_>>()?);
        let positions = offsets.iter().map(|(_, position)| *position).chain([manifest.framing.bytes]);
        if !(offsets.is_sorted() && positions.is_sorted() && times.is_sorted()) {
            return None;
        }
        let producers = file("producerSnapshot")?.to_vec();
        let has_open_transaction =
            producer_snapshot::parse(manifest.offsets.end, &producers).ok()?.oldest_open().is_some();
        let aborted = transaction_index::parse_all(file("transaction")?)?;
        Some(Indexes { offsets, times, aborted, producers, has_open_transaction })
    }

    /// Divides a run into chunks of about a size, and returns them with their positions. The indexes are sparse, so the
    /// bytes of a chunk include some batches of its neighbors, and its timestamp is an upper bound.
    pub fn chunks(&self, manifest: &Manifest, run: Run, chunk_bytes: u32) -> (Vec<Chunk>, Vec<u32>) {
        let (mut chunks, mut positions, mut base) = (Vec::new(), Vec::new(), run.base);
        while base < run.end {
            let (earlier, later) = self.offsets.split_at(self.offsets.partition_point(|(end, _)| *end <= base));
            let from = earlier.last().map_or(0, |(_, position)| *position);
            let last = later.partition_point(|(end, position)| *end < run.end && position - from < chunk_bytes);
            let end = later.get(last).map_or(run.end, |(end, _)| run.end.min(*end));
            let to = later.get(last + 1).map_or(manifest.framing.bytes, |(_, position)| *position);
            let bound = self.times.get(self.times.partition_point(|(after, _)| *after < end));
            chunks.push(Chunk {
                end,
                bytes: to - from,
                latest: bound.map_or(manifest.latest, |(_, time)| *time),
                crc: end.0.abs_diff(base.0) as u32,
            });
            positions.push(from);
            base = end;
        }
        (chunks, positions)
    }
}
