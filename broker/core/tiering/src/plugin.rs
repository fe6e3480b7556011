//! The segments that Kafka wrote with Aiven's plug-in. They stay where they are, and get an [`Index`](crate::Index)
//! whose chunks are ranges of their bytes (docs/internals/design/storage.md#segments-that-kafka-has-tiered).
//!
//! ```text
//! <key prefix><topic>-<topic id>/<partition>/<base offset>-<id>.log           the segment, plain or in zstd frames
//!                                                              .indexes       Kafka's index files, concatenated
//!                                                              .rsm-manifest  JSON, written last
//! ```

mod indexes;
mod manifest;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::Range;

use ottla_records::stored_batches;
use ottla_vocabulary::Offset;

pub use self::indexes::Indexes;
pub use self::manifest::Manifest;

/// The suffix of a segment's batches.
pub const LOG: &str = ".log";
/// The suffix of its indexes.
pub const INDEXES: &str = ".indexes";
/// The suffix of its manifest.
pub const MANIFEST: &str = ".rsm-manifest";

/// A segment in a listing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its first offset.
    pub base: Offset,
    /// The name of its objects, without their suffixes.
    pub name: String,
    /// Whether it has all objects. An interrupted deletion leaves some.
    pub is_complete: bool,
}

/// Returns the segments with a manifest, ordered by their first offsets.
pub fn parse_listing(names: &[String]) -> Vec<Listed> {
    let names: BTreeSet<&String> = names.iter().collect();
    let listed = names.iter().filter_map(|name| {
        let name = name.strip_suffix(MANIFEST)?;
        let is_complete = [LOG, INDEXES].iter().all(|suffix| names.contains(&format!("{name}{suffix}")));
        Some(Listed { base: Offset(name.split_once('-')?.0.parse().ok()?), name: name.to_owned(), is_complete })
    });
    listed.collect()
}

/// The place of an index's chunks in a segment of the plug-in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Source {
    /// The name of the segment's objects.
    pub name: String,
    /// How its batches are stored.
    pub framing: Framing,
    /// The position of each chunk in the uncompressed segment.
    pub positions: Vec<u32>,
}

/// How the batches of a segment are stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Framing {
    /// The uncompressed size of the segment.
    pub(crate) bytes: u32,
    /// The uncompressed size of each frame but the last. Never zero.
    pub(crate) frame_bytes: u32,
    /// The compressed size of each frame. Empty without compression.
    pub(crate) frames: Vec<u32>,
}

impl Source {
    /// Encodes two sizes, the counted frames and the counted positions as big-endian 32-bit numbers, and then the name.
    pub(crate) fn render(&self) -> Vec<u8> {
        let Framing { bytes, frame_bytes, frames } = &self.framing;
        let header = [*bytes, *frame_bytes, frames.len() as u32, self.positions.len() as u32];
        let numbers = header.iter().chain(frames).chain(&self.positions);
        numbers.flat_map(|number| number.to_be_bytes()).chain(self.name.bytes()).collect()
    }

    pub(crate) fn parse(mut rest: &[u8]) -> Option<Source> {
        let mut numbers = |count: u32| (0..count).map(|_| take_number(&mut rest, 4)).collect::<Option<Vec<u32>>>();
        let [bytes, frame_bytes @ 1..=u32::MAX, frames, positions] = numbers(4)?[..] else { return None };
        let (framing, positions) = (Framing { bytes, frame_bytes, frames: numbers(frames)? }, numbers(positions)?);
        Some(Source { name: str::from_utf8(rest).ok()?.to_owned(), framing, positions })
    }
}

impl Framing {
    /// Returns the bytes of the object that hold a span of the segment.
    pub fn stored(&self, span: &Range<u32>) -> Range<u64> {
        if self.frames.is_empty() {
            return span.start.into()..span.end.into();
        }
        let position = |frame: u32| self.frames.iter().take(frame as usize).map(|size| u64::from(*size)).sum();
        position(span.start / self.frame_bytes)..position(span.end.div_ceil(self.frame_bytes))
    }

    /// Returns the batches with some offsets from the [stored](Framing::stored) bytes of a span, and the offset after them.
    ///
    /// Neither the object nor its indexes have a checksum. So this returns `None` if a batch is corrupt, or if the
    /// segment could have more such batches outside the span.
    pub fn extract(&self, stored: &[u8], span: &Range<u32>, offsets: &Range<Offset>) -> Option<(Vec<u8>, Offset)> {
        let decompressed;
        let mut rest = stored;
        if !self.frames.is_empty() {
            let skipped = (span.start % self.frame_bytes) as usize;
            let capacity = (skipped + span.len()).next_multiple_of(self.frame_bytes as usize);
            decompressed = zstd::bulk::decompress(stored, capacity.min(self.bytes as usize)).ok()?;
            rest = decompressed.get(skipped..)?;
        }
        rest = rest.get(..span.len())?;
        let (mut found, mut found_end) = (Vec::with_capacity(rest.len()), offsets.start);
        let (mut has_start, mut next) = (span.start == 0, Offset::ZERO);
        while !rest.is_empty() {
            let batch = stored_batches(rest).next()?.ok().filter(|batch| batch.check_crc().is_ok())?;
            let header = batch.header();
            let bytes = rest.split_off(..header.batch_bytes()).filter(|_| next <= header.base_offset)?;
            has_start |= header.base_offset <= offsets.start;
            next = header.next_offset();
            if offsets.start < next && header.base_offset < offsets.end {
                found.extend_from_slice(bytes);
                found_end = next;
            }
        }
        (has_start && (offsets.end <= next || span.end == self.bytes)).then_some((found, found_end))
    }
}

/// Takes a big-endian number of at most four bytes.
fn take_number(rest: &mut &[u8], width: usize) -> Option<u32> {
    Some(rest.split_off(..width)?.iter().fold(0, |number, byte| number << 8 | u32::from(*byte)))
}
