//! The LZ4 frame format. The libraries compress its blocks, and `block` decodes them.
//!
//! Frames are parsed here because the library's frame reader cannot reuse its buffers for the next batch, allocates
//! whatever the frame claims, and does not report whether blocks are linked. Java's reader rejects linked blocks, so a
//! broker must not store them, although reading them is harmless. Like Java, we write independent blocks of 64 KiB
//! without checksums.

mod block;

use core::hash::Hasher;
use core::ops::Range;
use std::io;

use lz4::block::{CompressionMode, compress_to_buffer};
use lz4_flex::block::{compress_into, get_maximum_output_size};
use twox_hash::XxHash32;

use super::memory::Reservation;
use super::{Codec, Cost, DecompressError, grow};

/// Kafka's default, which selects the fast compressor. Every other level selects LZ4 HC at that level.
pub const LEVEL_DEFAULT: i32 = 9;
/// The highest level of LZ4 HC. Kafka accepts up to 17, which its library treats as this one too.
const LEVEL_MAX: i32 = 12;

const MAGIC: [u8; 4] = 0x184d_2204_u32.to_le_bytes();
const VERSION: u8 = 0b0100_0000;
const VERSION_BITS: u8 = 0b1100_0000;
const INDEPENDENT: u8 = 1 << 5;
const BLOCK_SUM: u8 = 1 << 4;
const CONTENT_SIZE: u8 = 1 << 3;
const CONTENT_SUM: u8 = 1 << 2;
const FLAGS_UNKNOWN: u8 = 0b11; // a reserved bit, and the dictionary id, which Kafka does not support
const BLOCK_64_KIB: u8 = 4;
const BLOCK_BYTES: usize = 64 * 1024;
const STORED: u32 = 1 << 31;
const END_MARK: [u8; 4] = [0; 4];
/// How far back a linked block may reach.
const HISTORY_BYTES: usize = 64 * 1024;
/// The maximum expansion of a block: one length byte extends a match by at most 255.
const EXPANSION_MAX: usize = 256;

/// Appends the header of a frame.
pub(super) fn begin(out: &mut Vec<u8>) {
    let descriptor = [VERSION | INDEPENDENT, BLOCK_64_KIB << 4];
    out.extend_from_slice(&MAGIC);
    out.extend_from_slice(&descriptor);
    out.push(descriptor_sum(&descriptor));
}

/// Corrects the checksum of a frame's descriptor, which message format 0 computes over the wrong bytes (KIP-57). Returns
/// `None` if the frame is too short.
pub(crate) fn repair_descriptor(frame: &mut [u8]) -> Option<()> {
    let end = MAGIC.len() + if frame.get(MAGIC.len())? & CONTENT_SIZE == 0 { 2 } else { 10 };
    *frame.get_mut(end)? = descriptor_sum(frame.get(MAGIC.len()..end)?);
    Some(())
}

/// Appends `bytes` as independent blocks.
pub(super) fn append(bytes: &[u8], level: i32, out: &mut Vec<u8>) -> io::Result<()> {
    for block in bytes.chunks(BLOCK_BYTES) {
        let length_at = out.len();
        let start = length_at + 4;
        out.resize(start + get_maximum_output_size(block.len()), 0);
        let written = compress_block(block, level, &mut out[start..])?;
        let length = if written < block.len() {
            out.truncate(start + written);
            written as u32
        } else {
            out.truncate(start);
            out.extend_from_slice(block);
            block.len() as u32 | STORED
        };
        out[length_at..start].copy_from_slice(&length.to_le_bytes());
    }
    Ok(())
}

/// Appends the end of a frame.
pub(super) fn end(out: &mut Vec<u8>) {
    out.extend_from_slice(&END_MARK);
}

/// Compresses one independent block, and returns its length.
fn compress_block(block: &[u8], level: i32, out: &mut [u8]) -> io::Result<usize> {
    if level == LEVEL_DEFAULT {
        return compress_into(block, out).map_err(io::Error::other);
    }
    compress_to_buffer(block, Some(CompressionMode::HIGHCOMPRESSION(level.clamp(1, LEVEL_MAX))), false, out)
}

pub(super) fn cost(mut input: &[u8]) -> Cost {
    let mut cost = Cost::default();
    let Ok(blocks) = read_header(&mut input) else { return cost };
    let sum_bytes = if blocks.flags & BLOCK_SUM == 0 { 0 } else { 4 };
    while let Ok(length @ 1..) = take(&mut input).map(u32::from_le_bytes) {
        let length = (length & !STORED) as usize;
        cost.add_block(blocks.block_bytes_max.min(length.saturating_mul(EXPANSION_MAX)));
        input = input.get(length + sum_bytes..).unwrap_or_default();
    }
    cost
}

/// A frame that is being read.
pub(super) struct Frame<'d> {
    input: &'d [u8],
    state: State,
    is_linked: bool,
}

enum State {
    Header,
    Blocks(Blocks),
    Ended,
}

/// The block parameters from the frame header, and the state carried between blocks.
struct Blocks {
    flags: u8,
    block_bytes_max: usize,
    content_bytes: Option<u64>,
    content_sum: XxHash32,
    written: u64,
    /// The output at the front of the buffer that the next linked block may refer to.
    previous: Range<usize>,
}

impl Frame<'_> {
    pub(super) fn open(bytes: &[u8]) -> Frame<'_> {
        Frame { input: bytes, state: State::Header, is_linked: false }
    }

    /// Decompresses the next block. The result is empty at the end.
    pub(super) fn next(
        &mut self,
        buffer: &mut Vec<u8>,
        memory: &mut Reservation<'_>,
    ) -> Result<Range<usize>, DecompressError> {
        let mut follows_empty_block = false;
        loop {
            match &mut self.state {
                State::Header => {
                    let blocks = read_header(&mut self.input)?;
                    self.is_linked = blocks.flags & INDEPENDENT == 0;
                    self.state = State::Blocks(blocks);
                }
                State::Ended => return Ok(0..0),
                State::Blocks(blocks) => match blocks.next(&mut self.input, buffer, memory)? {
                    Some(output) if output.is_empty() => follows_empty_block = true,
                    // Java's reader stops at an empty block, so its consumers could never get past such a batch.
                    Some(_) if follows_empty_block => return Err(corrupt("data after an empty block")),
                    Some(output) => return Ok(output),
                    None if self.input.is_empty() => self.state = State::Ended,
                    None => return Err(corrupt("bytes after the frame")),
                },
            }
        }
    }

    /// Returns whether blocks may refer to earlier blocks.
    pub(super) fn is_linked(&self) -> bool {
        self.is_linked
    }
}

impl Blocks {
    /// Decompresses the next block. Returns `None` at the end mark.
    fn next(
        &mut self,
        input: &mut &[u8],
        buffer: &mut Vec<u8>,
        memory: &mut Reservation<'_>,
    ) -> Result<Option<Range<usize>>, DecompressError> {
        let length = u32::from_le_bytes(take(input)?);
        if length == 0 {
            self.end(input)?;
            return Ok(None);
        }
        let (stored, length) = (length & STORED != 0, (length & !STORED) as usize);
        if length > self.block_bytes_max {
            return Err(corrupt("a block is larger than the frame's largest"));
        }
        let (block, rest) = input.split_at_checked(length).ok_or(corrupt("the frame ends early"))?;
        *input = rest;
        if self.flags & BLOCK_SUM != 0 && u32::from_le_bytes(take(input)?) != XxHash32::oneshot(0, block) {
            return Err(corrupt("block sum mismatch"));
        }
        let output = self.decompress(block, stored, buffer, memory)?;
        self.written += output.len() as u64;
        if self.flags & CONTENT_SUM != 0 {
            self.content_sum.write(&buffer[output.clone()]);
        }
        Ok(Some(output))
    }

    fn decompress(
        &mut self,
        block: &[u8],
        stored: bool,
        buffer: &mut Vec<u8>,
        memory: &mut Reservation<'_>,
    ) -> Result<Range<usize>, DecompressError> {
        let history = self.move_history(buffer);
        let end = if stored {
            let end = history + block.len();
            memory.grow(block.len() as u64);
            grow(buffer, end);
            buffer[history..end].copy_from_slice(block);
            end
        } else {
            self.decode(block, buffer, history, memory).ok_or(corrupt("invalid block"))?
        };
        self.previous = 0..end;
        Ok(history..end)
    }

    /// Decodes a block after the history, and returns the end of the output.
    ///
    /// A block does not declare its size, and a frame may allow 4 MiB however small the batch is. A buffer of that size
    /// would be cleared and shrunk for every batch, so the buffer doubles only while the block fails to decode.
    fn decode(
        &self,
        block: &[u8],
        buffer: &mut Vec<u8>,
        history: usize,
        memory: &mut Reservation<'_>,
    ) -> Option<usize> {
        let room_max = self.block_bytes_max.min(block.len() * EXPANSION_MAX);
        let mut room = (buffer.len() - history).max(BLOCK_BYTES).max(block.len().next_power_of_two());
        loop {
            room = room.min(room_max);
            memory.grow(room as u64);
            grow(buffer, history + room);
            let end = block::decode(block, &mut buffer[..history + room], history);
            if end.is_some() || room == room_max {
                return end;
            }
            room *= 2;
        }
    }

    /// Moves the history that a linked block may refer to to the front of the buffer, and returns its length.
    fn move_history(&self, buffer: &mut [u8]) -> usize {
        if self.flags & INDEPENDENT != 0 {
            return 0;
        }
        let length = self.previous.len().min(HISTORY_BYTES);
        buffer.copy_within(self.previous.end - length..self.previous.end, 0);
        length
    }

    fn end(&self, input: &mut &[u8]) -> Result<(), DecompressError> {
        if self.flags & CONTENT_SUM != 0 && u32::from_le_bytes(take(input)?) != self.content_sum.finish_32() {
            return Err(corrupt("content sum mismatch"));
        }
        if self.content_bytes.is_some_and(|claimed| claimed != self.written) {
            return Err(corrupt("content size mismatch"));
        }
        Ok(())
    }
}

fn read_header(input: &mut &[u8]) -> Result<Blocks, DecompressError> {
    if take::<4>(input)? != MAGIC {
        return Err(corrupt("not an lz4 frame"));
    }
    let descriptor = *input;
    let [flags, block_size] = take(input)?;
    if flags & VERSION_BITS != VERSION || flags & FLAGS_UNKNOWN != 0 || block_size & 0b1000_1111 != 0 {
        return Err(corrupt("unknown frame flags"));
    }
    let block_size = block_size >> 4;
    if block_size < BLOCK_64_KIB {
        return Err(corrupt("unknown block size"));
    }
    let content_bytes = if flags & CONTENT_SIZE != 0 { Some(u64::from_le_bytes(take(input)?)) } else { None };
    let descriptor = &descriptor[..descriptor.len() - input.len()];
    if take(input)? != [descriptor_sum(descriptor)] {
        return Err(corrupt("frame header sum mismatch"));
    }
    Ok(Blocks {
        flags,
        block_bytes_max: BLOCK_BYTES << (2 * (block_size - BLOCK_64_KIB)),
        content_bytes,
        content_sum: XxHash32::with_seed(0),
        written: 0,
        previous: 0..0,
    })
}

fn descriptor_sum(descriptor: &[u8]) -> u8 {
    (XxHash32::oneshot(0, descriptor) >> 8) as u8
}

fn take<const N: usize>(input: &mut &[u8]) -> Result<[u8; N], DecompressError> {
    let (taken, rest) = input.split_first_chunk::<N>().ok_or(corrupt("the frame ends early"))?;
    *input = rest;
    Ok(*taken)
}

fn corrupt(what: &'static str) -> DecompressError {
    DecompressError::Corrupt { codec: Codec::Lz4, what }
}
