//! Zstandard: one or more concatenated frames.
//!
//! A frame declares its window size, and the library allocates that much memory (untouched until output fills it).
//! Java's writers use up to 128 MiB at level 22, so that is our limit. Frames that need more than the usual 8 MiB are
//! read one at a time in the whole process, and their context is dropped afterwards. Unusual producers therefore cost
//! one large window at most, and only temporarily.

use core::ops::Range;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};

use zstd::zstd_safe::{self, DCtx, DParameter, InBuffer, OutBuffer, ResetDirective};

use super::{Codec, DecompressError, PIECE_BYTES, grow};

/// The default of both Zstandard and Kafka.
pub const LEVEL_DEFAULT: i32 = 3;
const LEVEL_MIN: i32 = -131_072;
const LEVEL_MAX: i32 = 22;
/// 2^27 bytes, the largest window that Java's reader accepts.
const WINDOW_LOG_MAX: u32 = 27;
/// 2^23 bytes, the largest window that writers use up to level 19.
const WINDOW_LOG_USUAL: u32 = 23;
/// The library's error text for a window above the limit.
const WINDOW_TOO_LARGE: &str = "Frame requires too much memory for decoding";

/// Held while reading a frame with an unusually large window. A thread that waits for it can delay other work, like a
/// slow disk.
static LARGE_WINDOW: Mutex<()> = Mutex::new(());

pub(super) type Writer<'o> = zstd::stream::write::Encoder<'static, &'o mut Vec<u8>>;

/// Returns a writer that appends one frame for exactly `plain_bytes` of input. The known size lets the library use a
/// smaller window.
pub(super) fn writer(level: i32, plain_bytes: u64, out: &mut Vec<u8>) -> io::Result<Writer<'_>> {
    let mut writer = Writer::new(out, level.clamp(LEVEL_MIN, LEVEL_MAX))?;
    writer.set_pledged_src_size(Some(plain_bytes))?;
    Ok(writer)
}

/// The library's context, allocated on first use.
pub(super) struct Context {
    decoder: Option<DCtx<'static>>,
}

impl Context {
    pub(super) const UNUSED: Context = Context { decoder: None };

    pub(super) fn open<'d>(&'d mut self, bytes: &'d [u8]) -> Frames<'d> {
        Frames { context: self, input: bytes, at: 0, started: false, frame_ended: true, large_window: None }
    }

    /// Creates the context, or resets it for a new stream.
    fn restart(&mut self) -> Result<(), zstd_safe::ErrorCode> {
        if let Some(decoder) = &mut self.decoder {
            return decoder.reset(ResetDirective::SessionOnly).map(|_| ());
        }
        let mut decoder = DCtx::create();
        decoder.init()?;
        decoder.set_parameter(DParameter::WindowLogMax(WINDOW_LOG_USUAL))?;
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
    large_window: Option<MutexGuard<'static, ()>>,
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
            let hint = match decoder.decompress_stream(&mut output, &mut input) {
                Ok(hint) => hint,
                Err(error) if self.large_window.is_none() && zstd_safe::get_error_name(error) == WINDOW_TOO_LARGE => {
                    self.large_window = Some(LARGE_WINDOW.lock().unwrap_or_else(PoisonError::into_inner));
                    // Only the frame header was read so far, so start the frame again.
                    let again = decoder.reset(ResetDirective::SessionOnly);
                    again
                        .and_then(|_| decoder.set_parameter(DParameter::WindowLogMax(WINDOW_LOG_MAX)))
                        .map_err(|_| corrupt("no context"))?;
                    continue;
                }
                Err(_) => return Err(corrupt("invalid frame")),
            };
            self.at = input.pos;
            self.frame_ended = hint == 0;
            if before == (self.at, output.pos()) {
                return Err(corrupt("the frame ends early"));
            }
        }
        Ok(0..output.pos())
    }
}

impl Drop for Frames<'_> {
    fn drop(&mut self) {
        if self.large_window.is_some() {
            self.context.decoder = None; // free the window before the lock is released
        }
    }
}

fn corrupt(what: &'static str) -> DecompressError {
    DecompressError::Corrupt { codec: Codec::Zstd, what }
}
