//! The index of a remote segment: its chunks by offset and time, its aborted transactions, and the log's state at its end.
//!
//! The encoding has rows of four big-endian 64-bit numbers: a header, the chunks and the transactions. The source, if
//! any, the state and a CRC-32C follow.

use ottla_commit_log::AbortedTransaction;
use ottla_commit_log::offload::Offloaded;
use ottla_records::crc::crc32c;
use ottla_vocabulary::{LeaderEpoch, Offset, ProducerId, Timestamp};

use crate::plugin::Source;

const VERSION: i64 = 0;
const VERSION_WITH_SOURCE: i64 = 1;
/// The first offset of a last row that holds the log end. Older builds see a transaction that overlaps no record.
const NO_TRANSACTION: Offset = Offset(i64::MAX);

/// The index of a remote segment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Index {
    /// The chunks, in order.
    pub chunks: Vec<Chunk>,
    /// The aborted transactions that overlap the segment, wherever their markers are.
    pub aborted: Vec<AbortedTransaction>,
    /// The last epoch and the end of the log whose markers decided `aborted`. Older builds do not write it.
    pub log_end: Option<(LeaderEpoch, Offset)>,
    /// Where the chunks are, if they are parts of a segment that Kafka's plug-in wrote.
    pub source: Option<Source>,
    /// The leader epochs and the producers at its end.
    pub state: Offloaded,
}

/// An object with whole batches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Chunk {
    /// The offset after its last batch.
    pub end: Offset,
    /// Its size.
    pub bytes: u32,
    /// Its highest timestamp.
    pub latest: Timestamp,
    /// Its CRC-32C. In an index with a source, its number of offsets, so that its key still determines its content.
    pub crc: u32,
}

impl Chunk {
    /// Returns whether an object has the chunk's size and checksum.
    pub fn matches(&self, bytes: &[u8]) -> bool {
        bytes.len() == self.bytes as usize && crc32c(bytes) == self.crc
    }
}

impl Index {
    /// Returns the chunks from the one with an offset on.
    pub fn chunks_from(&self, offset: Offset) -> &[Chunk] {
        &self.chunks[self.chunks.partition_point(|chunk| chunk.end <= offset)..]
    }

    /// Estimates the memory that it needs without its state.
    pub fn memory_bytes(&self) -> usize {
        let source =
            self.source.as_ref().map_or(0, |one| size_of_val(&*one.positions) + size_of_val(&*one.framing.frames));
        size_of_val(&*self.chunks) + size_of_val(&*self.aborted) + source
    }

    /// Encodes the index.
    pub fn render(&self) -> Vec<u8> {
        let (version, source) =
            self.source.as_ref().map_or((VERSION, Vec::new()), |one| (VERSION_WITH_SOURCE, one.render()));
        let log_end = self.log_end.map(|(epoch, end)| [-1, NO_TRANSACTION.0, end.0, epoch.0.into()]);
        let rows = self.aborted.len() + log_end.iter().len();
        let header = [version, self.chunks.len() as i64, rows as i64, source.len() as i64];
        let chunks = self.chunks.iter().map(|one| [one.end.0, one.bytes.into(), one.latest.0, one.crc.into()]);
        let aborted = self
            .aborted
            .iter()
            .map(|one| [one.producer.0, one.first_offset.0, one.last_offset.0, one.last_stable_offset.0]);
        let mut bytes: Vec<u8> = [header]
            .into_iter()
            .chain(chunks)
            .chain(aborted)
            .chain(log_end)
            .flatten()
            .flat_map(i64::to_be_bytes)
            .collect();
        bytes.extend(source);
        bytes.extend(self.state.render());
        bytes.extend(crc32c(&bytes).to_be_bytes());
        bytes
    }

    /// Decodes an index, unless it is corrupt or of a later version.
    pub fn parse(bytes: &[u8]) -> Option<Index> {
        let (mut rest, _) = bytes.split_last_chunk().filter(|(bytes, sum)| crc32c(bytes).to_be_bytes() == **sum)?;
        let mut row = || -> Option<[i64; 4]> {
            let (numbers, _) = rest.split_off(..32)?.as_chunks();
            Some(std::array::from_fn(|place| i64::from_be_bytes(numbers[place])))
        };
        let [VERSION | VERSION_WITH_SOURCE, chunks, aborted, source] = row()? else { return None };
        let chunk = |[end, bytes, latest, crc]: [i64; 4]| Chunk {
            end: Offset(end),
            bytes: bytes as u32,
            latest: Timestamp(latest),
            crc: crc as u32,
        };
        let transaction = |[producer, first, last, stable]: [i64; 4]| AbortedTransaction {
            producer: ProducerId(producer),
            first_offset: Offset(first),
            last_offset: Offset(last),
            last_stable_offset: Offset(stable),
        };
        let chunks: Vec<Chunk> = (0..chunks).map(|_| row().map(chunk)).collect::<Option<_>>()?;
        let mut aborted: Vec<_> = (0..aborted).map(|_| row().map(transaction)).collect::<Option<_>>()?;
        let log_end = aborted.pop_if(|last| last.first_offset == NO_TRANSACTION);
        let log_end = log_end.map(|row| (LeaderEpoch(row.last_stable_offset.0 as i32), row.last_offset));
        let source = match rest.split_off(..usize::try_from(source).ok()?)? {
            [] => None,
            bytes => Some(Source::parse(bytes).filter(|source| source.positions.len() == chunks.len())?),
        };
        Some(Index { chunks, aborted, log_end, source, state: Offloaded::parse(rest)? })
    }
}
