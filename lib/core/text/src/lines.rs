//! Splits a stream into lines as its bytes arrive.
//!
//! A stream that begins with a byte order mark is text: its marks are dropped, and UTF-16 becomes UTF-8. Any other may
//! be binary, so only its line ends are removed.

use std::io::Result;

use crate::encoding::{MARK, invalid};
use crate::stream::Stream;

/// The bytes of a stream that have not been returned as lines yet.
#[derive(Debug, Default)]
pub struct Lines {
    stream: Stream,
    bytes: Vec<u8>,
    /// The start of the next line in `bytes`.
    start: usize,
    /// The length of that line's part that has no line feed. Searching it again would take quadratic time.
    searched: usize,
    /// Marks and carriage returns are data.
    is_raw: bool,
    has_ended: bool,
    number: usize,
    line_bytes_max: usize,
}

impl Lines {
    /// Returns a splitter that refuses lines with more bytes than the limit.
    pub fn new(line_bytes_max: usize) -> Lines {
        Lines { line_bytes_max, ..Lines::default() }
    }

    /// Like [`Lines::new`], for a splitter that removes nothing but line feeds.
    pub fn raw(line_bytes_max: usize) -> Lines {
        Lines { stream: Stream::raw(), is_raw: true, ..Lines::new(line_bytes_max) }
    }

    /// Adds the next bytes of the stream.
    pub fn push(&mut self, bytes: &[u8]) {
        self.bytes.drain(..std::mem::take(&mut self.start));
        self.stream.push(bytes, false, &mut self.bytes);
    }

    /// Marks the end of the stream, which also ends its last line.
    pub fn end(&mut self) {
        if !std::mem::replace(&mut self.has_ended, true) {
            self.stream.push(&[], true, &mut self.bytes);
        }
    }

    /// Returns the number of the latest line, counted from 1.
    pub fn number(&self) -> usize {
        self.number
    }

    /// Returns whether the lines are converted from UTF-16.
    pub fn is_utf16(&self) -> bool {
        self.stream.is_utf16()
    }

    /// Returns the next complete line without its end, or `None` if there is none yet.
    ///
    /// # Errors
    /// If the line is too long, even if its end has not arrived, or if it follows a mark and is no text.
    pub fn next_line(&mut self) -> Result<Option<Vec<u8>>> {
        let (rest, number) = (&self.bytes[self.start..], self.number + 1);
        let end = memchr::memchr(b'\n', &rest[self.searched..]).map(|place| self.searched + place);
        let length = end.unwrap_or(rest.len());
        if self.line_bytes_max < length {
            return Err(invalid(format!("line {number} is longer than the limit of {} bytes", self.line_bytes_max)));
        }
        if end.is_none() {
            self.stream.check(|| number)?;
            if !self.has_ended || rest.is_empty() {
                self.searched = length;
                return Ok(None);
            }
        }
        let mut line = rest[..length].to_vec();
        if !self.is_raw {
            line.pop_if(|last| *last == b'\r');
        }
        if self.stream.is_marked() && line.starts_with(MARK.as_bytes()) {
            line.drain(..MARK.len());
        }
        self.start += end.map_or(length, |end| end + 1);
        (self.searched, self.number) = (0, number);
        Ok(Some(line))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::encoding::tests::marked;

    /// Returns the lines of an input that arrives in pieces of one size, followed by the error.
    fn split(mut lines: Lines, input: &[u8], size: usize) -> Vec<Vec<u8>> {
        let mut found = Vec::new();
        for piece in input.chunks(size).map(Some).chain([None]) {
            match piece {
                Some(piece) => lines.push(piece),
                None => lines.end(),
            }
            while let Some(line) = lines.next_line().transpose() {
                match line {
                    Ok(line) => found.push(line),
                    Err(error) => return [found, vec![error.to_string().into_bytes()]].concat(),
                }
            }
        }
        found
    }

    #[track_caller]
    fn check(input: &[u8], expected: &[&[u8]]) {
        for size in 1..=input.len().max(1) {
            assert_eq!(split(Lines::new(40), input, size), expected, "in pieces of {size}");
        }
    }

    #[test]
    fn marked_text_becomes_utf_8_however_it_is_cut() {
        // In UTF-16, the second line has the bytes of a line feed across two characters, in both byte orders.
        let expected = ["fig", "\u{a05}\u{100}\u{a05}Ċ", "", "🦀"].map(str::as_bytes);
        for input in marked("fig\r\n\u{a05}\u{100}\u{a05}Ċ\n\r\n\u{feff}🦀") {
            check(&input, &expected);
        }
        for input in marked("") {
            check(&input, &[]);
        }
    }

    #[test]
    fn unmarked_bytes_lose_only_their_line_ends() {
        check(b"", &[]);
        check(b"\xef\xbb", &[b"\xef\xbb"]);
        check(b"a\0b\0\r\n\xff\xfe\xe9 \n\xef\xbb\xbfc\r", &[b"a\0b\0", b"\xff\xfe\xe9 ", b"\xef\xbb\xbfc"]);
    }

    #[test]
    fn raw_lines_keep_marks_and_carriage_returns() {
        assert_eq!(split(Lines::raw(40), b"\xff\xfea\r\nb", 1), [&b"\xff\xfea\r"[..], b"b"]);
    }

    #[test]
    fn a_line_comes_before_the_input_ends() {
        let mut lines = Lines::new(40);
        lines.push(b"\nb");
        assert_eq!([lines.next_line().unwrap(), lines.next_line().unwrap()], [Some(Vec::new()), None]);
    }

    #[test]
    fn a_long_line_is_refused_before_it_ends() {
        let mut lines = Lines::new(3);
        lines.push(b"abc\nabcd");
        assert_eq!(lines.next_line().unwrap().unwrap(), b"abc");
        assert_eq!(lines.next_line().unwrap_err().to_string(), "line 2 is longer than the limit of 3 bytes");
    }

    #[test]
    fn a_damaged_line_is_named() {
        check(b"\xff\xfea\0\n\0b", &[b"a", b"line 2 is not valid UTF-16LE; save it as UTF-8"]);
        let zero = |line| crate::encoding::zero_byte(line).to_string().into_bytes();
        check(b"\xef\xbb\xbf\xe9\nb\0\n\0", &[b"\xe9", &zero(2)]);
        check(b"\xff\xfe\0\0a\0\0\0\n\0\0\0", &[&zero(1)]);
    }
}
