//! Snappy as Kafka uses it: blocks in the framing of xerial's Java library (magic, two version words, then
//! length-prefixed blocks). Some clients send a single unframed block, which Java's reader also accepts.
//!
//! A block starts with its decompressed length. Before any memory is allocated, that length is checked against the
//! maximum expansion of the block and against the caller's limit.

use core::ops::Range;

use super::{Codec, Cost, DecompressError, grow};

const MAGIC: [u8; 8] = [0x82, b'S', b'N', b'A', b'P', b'P', b'Y', 0];
const HEADER_BYTES: usize = MAGIC.len() + 8;
/// The framing version that we write, both as the version and as the oldest compatible version.
const VERSION: i32 = 1;
/// The block size of Java's writer.
const BLOCK_BYTES: usize = 32 * 1024;
/// The maximum expansion of a block: at best, three bytes encode a copy of 64.
const EXPANSION_MAX: usize = 22;

/// Appends the header of the framing, which has no end mark.
pub(super) fn begin(out: &mut Vec<u8>) {
    out.extend_from_slice(&MAGIC);
    out.extend_from_slice(&VERSION.to_be_bytes());
    out.extend_from_slice(&VERSION.to_be_bytes());
}

/// Appends `bytes` as blocks.
pub(super) fn append(bytes: &[u8], out: &mut Vec<u8>) -> Result<(), snap::Error> {
    let mut encoder = snap::raw::Encoder::new();
    for block in bytes.chunks(BLOCK_BYTES) {
        let length_at = out.len();
        let start = length_at + 4;
        out.resize(start + snap::raw::max_compress_len(block.len()), 0);
        let written = encoder.compress(block, &mut out[start..])?;
        out.truncate(start + written);
        out[length_at..start].copy_from_slice(&(written as i32).to_be_bytes());
    }
    Ok(())
}

pub(super) fn cost(bytes: &[u8]) -> Cost {
    let mut blocks = Blocks::open(bytes);
    let mut cost = Cost::default();
    while !blocks.input.is_empty()
        && let Ok(block) = blocks.block()
    {
        cost.add_block(snap::raw::decompress_len(block).unwrap_or(0).min(block.len() * EXPANSION_MAX));
    }
    cost
}

/// The blocks of a stream.
pub(super) struct Blocks<'d> {
    input: &'d [u8],
    framed: bool,
}

impl<'d> Blocks<'d> {
    pub(super) fn open(bytes: &'d [u8]) -> Blocks<'d> {
        Blocks { input: bytes, framed: bytes.starts_with(&MAGIC) }
    }

    /// Decompresses the next block. The result is empty at the end.
    pub(super) fn next(
        &mut self,
        buffer: &mut Vec<u8>,
        bytes_max: u64,
        bytes_left: u64,
    ) -> Result<Range<usize>, DecompressError> {
        while !self.input.is_empty() {
            let block = self.block()?;
            let Some(block) = block.split_first().map(|_| block) else { continue };
            let claimed = snap::raw::decompress_len(block).map_err(|_| corrupt("invalid block length"))?;
            if claimed > block.len().saturating_mul(EXPANSION_MAX) {
                return Err(corrupt("a block claims more than its bytes can hold"));
            }
            if claimed as u64 > bytes_left {
                return Err(DecompressError::TooLarge { codec: Codec::Snappy, bytes_max });
            }
            grow(buffer, claimed);
            let written = snap::raw::Decoder::new()
                .decompress(block, &mut buffer[..claimed])
                .map_err(|_| corrupt("invalid block"))?;
            if written > 0 {
                return Ok(0..written);
            }
        }
        Ok(0..0)
    }

    /// Returns the compressed bytes of the next block. They are empty at a header, which can recur in concatenated
    /// streams.
    fn block(&mut self) -> Result<&'d [u8], DecompressError> {
        if !self.framed {
            return Ok(core::mem::take(&mut self.input));
        }
        if self.input.starts_with(&MAGIC) {
            let (header, rest) = self.input.split_at_checked(HEADER_BYTES).ok_or(corrupt("the stream ends early"))?;
            let [.., v0, v1, v2, v3] = *header else { return Err(corrupt("the stream ends early")) };
            if i32::from_be_bytes([v0, v1, v2, v3]) > VERSION {
                return Err(corrupt("a framing of a later version"));
            }
            self.input = rest;
            return Ok(&[]);
        }
        let (length, rest) = self.input.split_first_chunk::<4>().ok_or(corrupt("the stream ends early"))?;
        let length = usize::try_from(i32::from_be_bytes(*length)).map_err(|_| corrupt("negative block length"))?;
        // Java's reader fails on it, so its consumers could never get past such a batch.
        if length == 0 {
            return Err(corrupt("a block without bytes"));
        }
        let (block, rest) = rest.split_at_checked(length).ok_or(corrupt("the stream ends early"))?;
        self.input = rest;
        Ok(block)
    }
}

fn corrupt(what: &'static str) -> DecompressError {
    DecompressError::Corrupt { codec: Codec::Snappy, what }
}
