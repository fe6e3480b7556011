//! Drops the byte order mark of a stream as its bytes arrive, and converts UTF-16 to UTF-8. A stream without a mark may be
//! binary, so it passes unchanged.

use std::io::Result;

use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_8};

use crate::encoding::{MARK, malformed, zero_byte};

/// The conversion of one stream.
#[derive(Debug, Default)]
pub struct Stream {
    /// The first bytes, while they could be the start of a mark.
    start: Vec<u8>,
    state: State,
}

#[derive(Debug, Default)]
enum State {
    #[default]
    Undecided,
    Unmarked,
    Utf8,
    Utf16(Decoder),
    /// Nothing more is returned after invalid UTF-16.
    Malformed(&'static Encoding),
    /// Nor after a zero in marked text, which means UTF-32 or a mix of encodings.
    Zero,
}

impl Stream {
    /// Returns a stream whose mark is data.
    pub fn raw() -> Stream {
        Stream { start: Vec::new(), state: State::Unmarked }
    }

    /// Converts the next bytes, and appends the result to `output`.
    pub fn push(&mut self, bytes: &[u8], is_last: bool, output: &mut Vec<u8>) {
        let mut converted = String::new();
        let text = match &mut self.state {
            State::Undecided => return self.begin(bytes, is_last, output),
            State::Unmarked => return output.extend_from_slice(bytes),
            State::Malformed(_) | State::Zero => return,
            State::Utf8 => bytes,
            State::Utf16(decoder) => {
                let length_max = decoder.max_utf8_buffer_length_without_replacement(bytes.len());
                converted.reserve(length_max.expect("bytes in memory are far too few to overflow"));
                let (result, _) = decoder.decode_to_string_without_replacement(bytes, &mut converted, is_last);
                if result != DecoderResult::InputEmpty {
                    self.state = State::Malformed(decoder.encoding());
                }
                converted.as_bytes()
            }
        };
        let zero = memchr::memchr(0, text);
        output.extend_from_slice(&text[..zero.unwrap_or(text.len())]);
        if zero.is_some() {
            self.state = State::Zero;
        }
    }

    /// Checks that the output is complete so far. `line` is the number of the line in which it ends.
    ///
    /// # Errors
    /// If the output has stopped at bytes that are no text.
    pub fn check(&self, line: impl FnOnce() -> usize) -> Result<()> {
        match self.state {
            State::Malformed(encoding) => Err(malformed(line(), encoding)),
            State::Zero => Err(zero_byte(line())),
            _ => Ok(()),
        }
    }

    /// Returns whether the stream began with a mark.
    pub fn is_marked(&self) -> bool {
        !matches!(self.state, State::Undecided | State::Unmarked)
    }

    /// Returns whether the stream is being converted from UTF-16.
    pub fn is_utf16(&self) -> bool {
        matches!(self.state, State::Utf16(_))
    }

    /// Reads the mark. No mark contains ASCII, so this never delays a line.
    fn begin(&mut self, bytes: &[u8], is_last: bool, output: &mut Vec<u8>) {
        self.start.extend_from_slice(bytes);
        if !is_last && self.start.len() < MARK.len() && !self.start.iter().any(u8::is_ascii) {
            return;
        }
        let start = std::mem::take(&mut self.start);
        let (state, mark_bytes) = match Encoding::for_bom(&start) {
            None => (State::Unmarked, 0),
            Some((encoding, length)) if encoding == UTF_8 => (State::Utf8, length),
            Some((encoding, length)) => (State::Utf16(encoding.new_decoder_without_bom_handling()), length),
        };
        self.state = state;
        self.push(&start[mark_bytes..], is_last, output);
    }
}
