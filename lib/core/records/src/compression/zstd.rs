//! Zstandard: one or more concatenated frames.
//!
//! A frame declares its window size, and the library allocates that much memory (untouched until output fills it).
//! Java's writers use up to 128 MiB at level 22, so that is our limit. The library reuses that buffer for later frames, and
//! fills all of it even if their windows are smaller.

use core::ops::Range;
use std::io;

use zstd::zstd_safe::{self, CParameter, DCtx, DParameter, InBuffer, OutBuffer, ResetDirective};

use super::{Codec, Cost, DecompressError, PIECE_BYTES, grow, memory};

/// The default of both Zstandard and Kafka.
pub const LEVEL_DEFAULT: i32 = 3;
const LEVEL_MIN: i32 = -131_072;
const LEVEL_MAX: i32 = 22;
/// 2^27 bytes, the largest window that Java's reader accepts.
const WINDOW_LOG_MAX: u32 = 27;
/// The window of the default level.
pub(super) const WINDOW_BYTES_DEFAULT: u64 = 2 << 20;
/// The two search tables of the default level fit into this.
const TABLE_BYTES_DEFAULT: u64 = 1 << 20;
const BLOCK_BYTES_MAX: u64 = 128 << 10;
const MAGIC: u64 = 0xfd2f_b528;

pub(super) type Writer<'o> = zstd::stream::write::Encoder<'static, &'o mut Vec<u8>>;

/// Returns a writer that appends one frame for exactly `plain_bytes` of input. The known size lets the library use a
/// smaller window.
pub(super) fn writer(level: i32, plain_bytes: u64, out: &mut Vec<u8>) -> io::Result<Writer<'_>> {
    let mut writer = Writer::new(out, level.clamp(LEVEL_MIN, LEVEL_MAX))?;
    writer.set_pledged_src_size(Some(plain_bytes))?;
    if let Some(bytes) = table_bytes_max(level).filter(|bytes| *bytes < table_bytes(plain_bytes)) {
        writer.window_log(WINDOW_BYTES_DEFAULT.ilog2())?;
        writer.set_parameter(CParameter::HashLog((bytes / 8).ilog2()))?;
        writer.set_parameter(CParameter::ChainLog((bytes / 8).ilog2()))?;
    }
    Ok(writer)
}

/// Returns about the memory of a [`writer`] in a process with a budget.
pub(super) fn writer_bytes(level: i32, plain_bytes: u64) -> u64 {
    let tables = table_bytes(plain_bytes).min(table_bytes_max(level).unwrap_or(TABLE_BYTES_DEFAULT));
    tables + plain_bytes.min(WINDOW_BYTES_DEFAULT)
}

/// Returns the most that any level spends on search tables for an input.
fn table_bytes(plain_bytes: u64) -> u64 {
    16 * plain_bytes.next_power_of_two()
}

/// Returns the limit for the search tables of a high level, which would otherwise take up to 640 MiB.
fn table_bytes_max(level: i32) -> Option<u64> {
    memory::budget().filter(|_| LEVEL_DEFAULT < level).map(|bytes| (bytes / 4).clamp(TABLE_BYTES_DEFAULT, 16 << 20))
}

pub(super) fn cost(mut input: &[u8]) -> Cost {
    let mut cost = Cost::default();
    while add_frame(&mut input, &mut cost).is_some() {}
    Cost { memory_bytes: cost.memory_bytes.min(cost.output_bytes), ..cost }
}

/// Adds the cost of the next frame (RFC 8878, section 3.1). Returns `None` at the end of the input.
fn add_frame(input: &mut &[u8], cost: &mut Cost) -> Option<()> {
    if take(input, 4)? != MAGIC {
        let skipped = take(input, 4)?;
        return input.split_off(..skipped as usize).map(drop);
    }
    let flags = take(input, 1)? as usize;
    let is_single_segment = flags & 0x20 != 0;
    let window =
        if is_single_segment { u64::MAX } else { take(input, 1).map(|byte| (8 + (byte & 7)) << (7 + (byte >> 3)))? };
    let _dictionary = take(input, [0, 1, 2, 4][flags & 3])?;
    let content = match [usize::from(is_single_segment), 2, 4, 8][flags >> 6] {
        0 => u64::MAX,
        2 => take(input, 2)? + 256,
        length => take(input, length)?,
    };
    cost.memory_bytes = cost.memory_bytes.max(window.min(content));
    let mut output = 0;
    loop {
        let header = take(input, 3)?;
        let kind = header >> 1 & 3; // raw, one repeated byte, or compressed
        let bytes = if kind < 2 { header >> 3 } else { BLOCK_BYTES_MAX }.min(content - output);
        output += bytes;
        cost.output_bytes += bytes;
        input.split_off(..if kind == 1 { 1 } else { header as usize >> 3 })?;
        if header & 1 == 1 {
            let checksum_bytes = flags & 4;
            return take(input, checksum_bytes).map(drop);
        }
    }
}

/// Reads a little-endian number.
fn take(input: &mut &[u8], length: usize) -> Option<u64> {
    Some(input.split_off(..length)?.iter().rfold(0, |number, byte| number << 8 | u64::from(*byte)))
}

/// The library's context, allocated on first use.
pub(super) struct Context {
    decoder: Option<DCtx<'static>>,
}

impl Context {
    pub(super) const UNUSED: Context = Context { decoder: None };

    pub(super) fn open<'d>(&'d mut self, bytes: &'d [u8], cost: Cost) -> Frames<'d> {
        // The stream could fill a larger buffer than it has reserved.
        if cost.memory_bytes.max(BLOCK_BYTES_MAX) < cost.output_bytes {
            self.decoder = None;
        }
        Frames { context: self, input: bytes, at: 0, started: false, frame_ended: true, bytes_left: cost.output_bytes }
    }

    /// Creates the context, or resets it for a new stream.
    fn restart(&mut self) -> Result<(), zstd_safe::ErrorCode> {
        if let Some(decoder) = &mut self.decoder {
            return decoder.reset(ResetDirective::SessionOnly).map(|_| ());
        }
        let mut decoder = DCtx::create();
        decoder.init()?;
        decoder.set_parameter(DParameter::WindowLogMax(WINDOW_LOG_MAX))?;
        self.decoder = Some(decoder);
        Ok(())
    }
}

/// The frames of a stream.
pub(super) struct Frames<'d> {
    context: &'d mut Context,
    input: &'d [u8],
    at: usize,
    started: bool,
    frame_ended: bool,
    /// The most output that the framing still allows. The library checks a frame's declared size only at its end.
    bytes_left: u64,
}

impl Frames<'_> {
    /// Decompresses the next piece. It is empty at the end.
    pub(super) fn next(&mut self, buffer: &mut Vec<u8>) -> Result<Range<usize>, DecompressError> {
        if !self.started {
            self.context.restart().map_err(|_| corrupt("no context"))?;
            self.started = true;
        }
        let decoder = self.context.decoder.as_mut().ok_or(corrupt("no context"))?;
        grow(buffer, PIECE_BYTES);
        let mut output = OutBuffer::around(&mut buffer[..PIECE_BYTES]);
        // The decoder may still buffer output at the end of the input, so continue until it reports the end of the
        // frame.
        while output.pos() < PIECE_BYTES && !(self.frame_ended && self.at == self.input.len()) {
            let before = (self.at, output.pos());
            let mut input = InBuffer { src: self.input, pos: self.at };
            let hint = decoder.decompress_stream(&mut output, &mut input).map_err(|_| corrupt("invalid frame"))?;
            self.at = input.pos;
            self.frame_ended = hint == 0;
            if before == (self.at, output.pos()) {
                return Err(corrupt("the frame ends early"));
            }
        }
        self.bytes_left = self.bytes_left.checked_sub(output.pos() as u64).ok_or(corrupt("invalid frame"))?;
        Ok(0..output.pos())
    }

    pub(super) fn free_window(&mut self) {
        self.context.decoder = None;
    }
}

fn corrupt(what: &'static str) -> DecompressError {
    DecompressError::Corrupt { codec: Codec::Zstd, what }
}
