//! Compression and decompression with Kafka's four codecs.
//!
//! Decompression is streaming: a codec produces the next piece of output, at most one block, and the caller continues
//! or stops. It is also bounded: it fails when the output exceeds the caller's limit, and a length in the input never
//! causes a larger allocation than that input could really expand to. A [`Decompressor`] reuses contexts and buffers
//! between batches, so that a busy thread allocates only once.
//!
//! The codec of a batch is in its header (`batch`).

mod encoder;
pub mod gzip;
pub mod lz4;
pub mod memory;
pub mod snappy;
pub mod zstd;

use core::ops::Range;

use thiserror::Error;

pub(crate) use encoder::Encoder;
use memory::{Footprint, Reservation};

/// The size of one piece of a streaming codec's output: large enough to amortize the call, and small enough to stay in
/// the CPU cache until it is parsed.
pub(crate) const PIECE_BYTES: usize = 64 * 1024;
/// Larger buffers are shrunk before the next batch, so that one unusual batch does not pin memory forever. Common
/// clients write blocks of 32 or 64 KiB.
const KEPT_BYTES_MAX: usize = 1024 * 1024;

/// The compression codec of a batch. The discriminants are the ids in the attributes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Codec {
    /// No compression.
    #[default]
    None,
    /// Gzip.
    Gzip,
    /// Snappy blocks in the framing of xerial's Java library.
    Snappy,
    /// The LZ4 frame format.
    Lz4,
    /// Zstandard frames.
    Zstd,
}

impl Codec {
    /// All codecs, in the order of their ids.
    pub const ALL: [Codec; 5] = [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd];

    /// Returns the id used in the attributes.
    pub const fn id(self) -> u8 {
        self as u8
    }

    /// Returns the codec with this id.
    pub fn from_id(id: u8) -> Option<Codec> {
        Codec::ALL.get(usize::from(id)).copied()
    }

    /// Returns Kafka's name of the codec. `compression.type` uses the same names, except that `none` is `uncompressed`.
    pub const fn name(self) -> &'static str {
        match self {
            Codec::None => "none",
            Codec::Gzip => "gzip",
            Codec::Snappy => "snappy",
            Codec::Lz4 => "lz4",
            Codec::Zstd => "zstd",
        }
    }
}

/// The cost of decompressing some bytes, judged by their framing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// An estimate of the output. Gzip's may be too low.
    pub output_bytes: u64,
    /// An upper bound for the window or block that must be in memory.
    pub memory_bytes: u64,
}

impl Cost {
    /// Returns the cost of `bytes`. If they are malformed, it covers the part before the error.
    pub fn of(codec: Codec, bytes: &[u8]) -> Cost {
        let streamed = |output_bytes| Cost { output_bytes, memory_bytes: PIECE_BYTES as u64 };
        match codec {
            Codec::None => streamed(bytes.len() as u64),
            Codec::Gzip => streamed(bytes.last_chunk().map_or(0, |size| u32::from_le_bytes(*size).into())),
            Codec::Snappy => snappy::cost(bytes),
            Codec::Lz4 => lz4::cost(bytes),
            Codec::Zstd => zstd::cost(bytes),
        }
    }

    fn add_block(&mut self, bytes: usize) {
        self.output_bytes += bytes as u64;
        self.memory_bytes = self.memory_bytes.max(bytes as u64);
    }
}

/// A codec and its compression level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Compression {
    /// The codec.
    pub codec: Codec,
    /// The level on the codec's own scale. Gzip: 1 to 9, or −1 for its default. Zstandard: −131072 to 22. LZ4: 1 to 17,
    /// where 9 selects the fast compressor and every other level LZ4 HC, as in Kafka. Snappy has no levels. Values out
    /// of range are clamped; the configuration already rejects them.
    pub level: i32,
}

impl Default for Compression {
    fn default() -> Compression {
        Compression::new(Codec::None)
    }
}

impl Compression {
    /// Returns the codec with Kafka's default level.
    pub const fn new(codec: Codec) -> Compression {
        let level = match codec {
            Codec::None | Codec::Snappy => 0,
            Codec::Gzip => gzip::LEVEL_DEFAULT,
            Codec::Lz4 => lz4::LEVEL_DEFAULT,
            Codec::Zstd => zstd::LEVEL_DEFAULT,
        };
        Compression { codec, level }
    }

    /// Returns the codec with this level.
    pub const fn with_level(codec: Codec, level: i32) -> Compression {
        Compression { codec, level }
    }

    /// Compresses `bytes` and appends the result to `out`.
    pub fn compress(&self, bytes: &[u8], out: &mut Vec<u8>) -> Result<(), CompressError> {
        let mut encoder = Encoder::new(*self, bytes.len() as u64, out)?;
        encoder.write(bytes)?;
        encoder.finish()
    }
}

/// A codec failed to compress. The cause is a bug or a lack of memory, never the input.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("compress with {}: {what}", codec.name())]
pub struct CompressError {
    /// The codec.
    pub codec: Codec,
    /// The codec's error message.
    pub what: String,
}

/// Why compressed records cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum DecompressError {
    /// The input is malformed or truncated, or has trailing bytes.
    #[error("{} data is corrupt: {what}", codec.name())]
    Corrupt {
        /// The codec.
        codec: Codec,
        /// A description of the problem.
        what: &'static str,
    },
    /// The output exceeds the caller's limit, so decompression was stopped.
    #[error("{} data decompresses to more than {bytes_max} bytes", codec.name())]
    TooLarge {
        /// The codec.
        codec: Codec,
        /// The limit.
        bytes_max: u64,
    },
}

/// Contexts and buffers for decompression, reused between batches. Nothing is allocated before the first use.
pub struct Decompressor {
    gzip: gzip::Context,
    zstd: zstd::Context,
    piece: Vec<u8>,
    whole: Vec<u8>,
    output_bytes: u64,
    footprint: Footprint,
    cutoff: u64,
    is_cut_off: bool,
}

impl Default for Decompressor {
    fn default() -> Decompressor {
        Decompressor::new()
    }
}

impl core::fmt::Debug for Decompressor {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Decompressor").field("kept_bytes", &self.kept_bytes()).finish_non_exhaustive()
    }
}

impl Decompressor {
    /// Creates a decompressor without allocating.
    pub const fn new() -> Decompressor {
        Decompressor {
            gzip: gzip::Context::UNUSED,
            zstd: zstd::Context::UNUSED,
            piece: Vec::new(),
            whole: Vec::new(),
            output_bytes: 0,
            footprint: Footprint::NONE,
            cutoff: u64::MAX,
            is_cut_off: false,
        }
    }

    /// Returns the size of the buffers kept for the next batch, excluding the codecs' own contexts.
    pub fn kept_bytes(&self) -> usize {
        self.piece.capacity() + self.whole.capacity()
    }

    /// Returns the total number of bytes decompressed so far.
    pub fn output_bytes(&self) -> u64 {
        self.output_bytes
    }

    /// Makes streams fail beyond this much output, so that the caller can repeat them on another thread.
    pub fn set_cutoff(&mut self, bytes: u64) {
        self.cutoff = bytes;
        self.is_cut_off = false;
    }

    /// Returns whether a stream has exceeded the cutoff since that was set.
    pub fn is_cut_off(&self) -> bool {
        self.is_cut_off
    }

    /// Decompresses all of `bytes` into a buffer that the next call reuses. The output is limited to `bytes_max`.
    pub fn decompress(&mut self, codec: Codec, bytes: &[u8], bytes_max: usize) -> Result<&[u8], DecompressError> {
        // Move the buffer out, because `pieces` borrows `self`. On an error it is dropped.
        let mut whole = core::mem::take(&mut self.whole);
        whole.clear();
        whole.shrink_to(KEPT_BYTES_MAX);
        {
            let mut pieces = self.pieces(codec, bytes, bytes_max as u64);
            while pieces.advance()? {
                whole.extend_from_slice(pieces.piece());
            }
        }
        self.whole = whole;
        Ok(&self.whole)
    }

    /// Stores records in the buffer of [`Decompressor::decompress`], and lends them.
    pub(crate) fn hold(&mut self, records: Vec<u8>) -> &[u8] {
        self.whole = records;
        &self.whole
    }

    /// Decompresses `bytes` piece by piece. The total output is limited to `bytes_max`. May wait for [`memory`], so a
    /// thread must run one stream at a time.
    pub fn pieces<'d>(&'d mut self, codec: Codec, bytes: &'d [u8], bytes_max: u64) -> Pieces<'d> {
        self.pieces_with(codec, bytes, bytes_max, 0)
    }

    /// Like [`Decompressor::pieces`], and also reserves the memory of an encoder.
    pub(crate) fn pieces_with<'d>(
        &'d mut self,
        codec: Codec,
        bytes: &'d [u8],
        bytes_max: u64,
        encoder_bytes: u64,
    ) -> Pieces<'d> {
        let is_cut_off = (self.cutoff < bytes_max).then_some(&mut self.is_cut_off);
        let bytes_max = bytes_max.min(self.cutoff);
        let cost = Cost::of(codec, bytes);
        // LZ4 decodes a whole block before the limit applies. It reserves memory as it goes, because some clients declare
        // blocks of 4 MiB for every batch.
        let memory_bytes = if codec == Codec::Lz4 { cost.memory_bytes } else { cost.memory_bytes.min(bytes_max) };
        let mut memory = self.footprint.reservation(memory_bytes + encoder_bytes, bytes_max);
        memory.grow(encoder_bytes + if codec == Codec::Lz4 { 0 } else { memory_bytes });
        self.piece.truncate(KEPT_BYTES_MAX);
        self.piece.shrink_to(KEPT_BYTES_MAX);
        let source = match codec {
            Codec::None => Source::None(bytes),
            Codec::Gzip => Source::Gzip(self.gzip.open(bytes)),
            Codec::Snappy => Source::Snappy(snappy::Blocks::open(bytes)),
            Codec::Lz4 => Source::Lz4(lz4::Frame::open(bytes)),
            Codec::Zstd => Source::Zstd(self.zstd.open(bytes, cost)),
        };
        let (buffer, output_bytes) = (&mut self.piece, &mut self.output_bytes);
        Pieces {
            codec,
            source,
            buffer,
            piece: 0..0,
            bytes_max,
            bytes_left: bytes_max,
            output_bytes,
            is_cut_off,
            memory,
        }
    }
}

/// A running decompression; see [`Decompressor::pieces`].
pub struct Pieces<'d> {
    codec: Codec,
    source: Source<'d>,
    buffer: &'d mut Vec<u8>,
    piece: Range<usize>,
    bytes_max: u64,
    bytes_left: u64,
    output_bytes: &'d mut u64,
    /// Set if `bytes_max` is the cutoff.
    is_cut_off: Option<&'d mut bool>,
    memory: Reservation<'d>,
}

impl Drop for Pieces<'_> {
    /// Frees the memory of a turn before the next stream gets it.
    fn drop(&mut self) {
        if !self.memory.has_turn() {
            return;
        }
        if let Source::Zstd(frames) = &mut self.source {
            frames.free_window();
        }
        *self.buffer = Vec::new();
    }
}

enum Source<'d> {
    None(&'d [u8]),
    Gzip(gzip::Members<'d>),
    Snappy(snappy::Blocks<'d>),
    Lz4(lz4::Frame<'d>),
    Zstd(zstd::Frames<'d>),
}

impl Pieces<'_> {
    /// Returns the piece from the last [`advance`](Pieces::advance). It is empty before the first piece and after the
    /// last.
    #[inline]
    pub fn piece(&self) -> &[u8] {
        &self.buffer[self.piece.clone()]
    }

    /// Decompresses the next piece, which is never empty. Returns `false` at the end.
    pub fn advance(&mut self) -> Result<bool, DecompressError> {
        self.decode().inspect_err(|error| {
            if let Some(is_cut_off) = &mut self.is_cut_off {
                **is_cut_off = matches!(error, DecompressError::TooLarge { .. });
            }
        })
    }

    fn decode(&mut self) -> Result<bool, DecompressError> {
        self.piece = 0..0;
        let piece = match &mut self.source {
            Source::None(bytes) => copy_piece(bytes, self.buffer),
            Source::Gzip(members) => members.next(self.buffer)?,
            Source::Snappy(blocks) => blocks.next(self.buffer, self.bytes_max, self.bytes_left)?,
            Source::Lz4(frame) => frame.next(self.buffer, &mut self.memory)?,
            Source::Zstd(frames) => frames.next(self.buffer)?,
        };
        *self.output_bytes += piece.len() as u64;
        if piece.len() as u64 > self.bytes_left {
            return Err(DecompressError::TooLarge { codec: self.codec, bytes_max: self.bytes_max });
        }
        self.bytes_left -= piece.len() as u64;
        self.piece = piece;
        Ok(!self.piece.is_empty())
    }

    /// Returns whether every client can read the input so far. The Java client rejects LZ4 frames with linked blocks.
    pub fn readable_by_all(&self) -> bool {
        !matches!(&self.source, Source::Lz4(frame) if frame.is_linked())
    }
}

/// Copies the next piece of uncompressed input, so that callers can treat it like any other codec.
fn copy_piece(bytes: &mut &[u8], buffer: &mut Vec<u8>) -> Range<usize> {
    let (piece, rest) = bytes.split_at(bytes.len().min(PIECE_BYTES));
    *bytes = rest;
    buffer.clear();
    buffer.extend_from_slice(piece);
    0..piece.len()
}

/// Grows `buffer` to at least this length, keeping its content.
fn grow(buffer: &mut Vec<u8>, bytes: usize) {
    if buffer.len() < bytes {
        buffer.resize(bytes, 0);
    }
}
