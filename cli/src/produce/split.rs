//! Splits the input of `ottla produce` into records as its bytes arrive: at line ends, at a delimiter, or not at all.

use anyhow::{Result, ensure};
use ottla_text::{Lines, Stream};

use crate::print::print_error;

/// The longest record. By default, a broker closes the connection on a request above 100 MiB, which looks like an outage.
const RECORD_BYTES_MAX: usize = 99 << 20;
const CONVERTED: &str = "the input is UTF-16, and is sent as UTF-8; --raw sends its bytes";

/// The input that has not been returned as records yet.
pub(super) enum Splitter {
    Lines(Lines),
    Pieces(Pieces),
}

/// An input whose records may have several lines.
#[derive(Default)]
pub(super) struct Pieces {
    delimiter: Option<Vec<u8>>,
    is_raw: bool,
    stream: Stream,
    bytes: Vec<u8>,
    /// The start of the next record in `bytes`.
    start: usize,
    /// The length of that record's part in which no delimiter begins. Searching it again would take quadratic time.
    searched: usize,
    /// The number of line feeds before `start`.
    feeds: usize,
    has_begun: bool,
    has_ended: bool,
    is_exhausted: bool,
}

impl Splitter {
    /// Without a delimiter, the whole input is one record. A raw input keeps its byte order mark and its line ends.
    pub(super) fn new(delimiter: Option<&[u8]>, is_raw: bool) -> Splitter {
        match delimiter {
            Some(b"\n") if is_raw => Splitter::Lines(Lines::raw(RECORD_BYTES_MAX)),
            Some(b"\n") => Splitter::Lines(Lines::new(RECORD_BYTES_MAX)),
            _ => Splitter::Pieces(Pieces {
                delimiter: delimiter.map(<[u8]>::to_vec),
                is_raw,
                stream: if is_raw { Stream::raw() } else { Stream::default() },
                ..Pieces::default()
            }),
        }
    }

    pub(super) fn push(&mut self, bytes: &[u8]) {
        match self {
            Splitter::Lines(lines) => lines.push(bytes),
            Splitter::Pieces(pieces) => {
                pieces.bytes.drain(..std::mem::take(&mut pieces.start));
                pieces.stream.push(bytes, false, &mut pieces.bytes);
            }
        }
    }

    /// Marks the end of the input, which also ends its last record.
    pub(super) fn end(&mut self) {
        match self {
            Splitter::Lines(lines) => lines.end(),
            Splitter::Pieces(pieces) => {
                if !std::mem::replace(&mut pieces.has_ended, true) {
                    pieces.stream.push(&[], true, &mut pieces.bytes);
                }
            }
        }
    }

    /// Returns the next complete record, and the number of the line in which it begins.
    pub(super) fn next_record(&mut self) -> Result<Option<(Vec<u8>, usize)>> {
        let lines = match self {
            Splitter::Lines(lines) => lines,
            Splitter::Pieces(pieces) => return pieces.next_record(),
        };
        let Some(line) = lines.next_line()? else { return Ok(None) };
        if lines.number() == 1 && lines.is_utf16() {
            print_error(CONVERTED);
        }
        Ok(Some((line, lines.number())))
    }
}

impl Pieces {
    fn next_record(&mut self) -> Result<Option<(Vec<u8>, usize)>> {
        if self.is_exhausted {
            return Ok(None);
        }
        let rest = &self.bytes[self.start..];
        let found = self.delimiter.as_deref().and_then(|delimiter| {
            (self.searched..rest.len())
                .find_map(|place| Some((place, match_length(&rest[place..], delimiter, self.is_raw)?)))
        });
        let (length, width) = found.unwrap_or((rest.len(), 0));
        ensure!(
            length <= RECORD_BYTES_MAX,
            "the record at line {} is longer than the limit of {RECORD_BYTES_MAX} bytes",
            self.feeds + 1
        );
        let feeds = |bytes: &[u8]| bytes.iter().filter(|byte| **byte == b'\n').count();
        if found.is_none() {
            self.stream.check(|| self.feeds + 1 + feeds(rest))?;
        }
        if found.is_none() && !self.has_ended {
            self.searched = length.saturating_sub(2 * self.delimiter.as_ref().map_or(0, Vec::len));
            return Ok(None);
        }
        if !std::mem::replace(&mut self.has_begun, true) && self.stream.is_utf16() {
            print_error(CONVERTED);
        }
        let mut record = rest[..length].to_vec();
        let line = self.feeds + 1 + feeds(&record[..length - record.trim_ascii_start().len()]);
        self.feeds += feeds(&rest[..length + width]);
        self.start += length + width;
        self.searched = 0;
        self.is_exhausted = found.is_none();
        // Editors and `echo` add the last line end.
        if self.is_exhausted && !self.is_raw && record.pop_if(|last| *last == b'\n').is_some() {
            record.pop_if(|last| *last == b'\r');
        }
        let is_absent = self.is_exhausted && record.is_empty() && self.delimiter.is_some();
        Ok((!is_absent).then_some((record, line)))
    }
}

/// Returns the length of the delimiter if the bytes begin with it. In a text, its line feeds also match CRLF.
fn match_length(bytes: &[u8], delimiter: &[u8], is_raw: bool) -> Option<usize> {
    delimiter.iter().try_fold(0, |length: usize, wanted| match &bytes[length..] {
        [b'\r', b'\n', ..] if *wanted == b'\n' && !is_raw => Some(length + 2),
        [byte, ..] if byte == wanted => Some(length + 1),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(input: &[u8], delimiter: Option<&str>, is_raw: bool, expected: &str) {
        for size in 1..=input.len().max(1) {
            let mut splitter = Splitter::new(delimiter.map(str::as_bytes), is_raw);
            let mut records = Vec::new();
            for chunk in input.chunks(size).map(Some).chain([None]) {
                match chunk {
                    Some(bytes) => splitter.push(bytes),
                    None => splitter.end(),
                }
                while let Some((record, line)) = splitter.next_record().unwrap() {
                    records.push(format!("{line}={}", record.escape_ascii()));
                }
            }
            assert_eq!(records.join(" "), expected, "in chunks of {size}");
        }
    }

    #[test]
    fn records_do_not_depend_on_how_the_bytes_arrive() {
        check(b"a;;b\nc;d\n", Some(";"), false, r"1=a 1= 1=b\nc 2=d");
        check(b"a;\n", Some(";"), false, "1=a");
        check(b"a;\n", Some(";"), true, r"1=a 2=\n");
        check(b"\xef\xbb\xbfa\r\n\r\nb\r\n", Some("\n\n"), false, "1=a 3=b");
        check(b"\xff\xfea\0;\0b\0", Some(";"), false, "1=a 1=b");
        check(b"\xff\xfea\r\n", None, true, r"1=\xff\xfea\r\n");
        check(b"", Some(";"), false, "");
        check(b"", None, true, "1=");
    }
}
