//! Turns bytes into text. Windows editors and spreadsheets begin UTF-8 with a byte order mark, and PowerShell writes
//! UTF-16 with one. No other encoding is guessed. No error quotes the input, which may be a secret.

use std::borrow::Cow;
use std::io::{Error, ErrorKind, Result};

use encoding_rs::mem::decode_latin1;
use encoding_rs::{Encoding, UTF_8};

/// The byte order mark.
pub(crate) const MARK: &str = "\u{feff}";

/// Returns the text in the bytes of a file: UTF-8, or UTF-16 with a mark. Marks are dropped at the start of every line,
/// because files get concatenated. Line ends are kept.
///
/// # Errors
/// If the bytes are in another encoding, or no text.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    let line_of = |letter: char| text.find(letter).map(|place| text[..place].matches('\n').count() + 1);
    // PowerShell's `>>` appends UTF-16 to a file of any encoding. Such a line would be an unknown key, and have no effect.
    if let Some(line) = line_of('\0') {
        return Err(zero_byte(line));
    }
    if is_malformed {
        return Err(malformed(line_of(char::REPLACEMENT_CHARACTER).unwrap_or(1), encoding));
    }
    if !text.contains(MARK) {
        return Ok(text);
    }
    Ok(Cow::Owned(text.split_inclusive('\n').map(|line| line.trim_start_matches(MARK)).collect()))
}

/// Like [`decode`], for Java's properties, whose own encoding is Latin-1. That applies to each line that is not UTF-8, so
/// that a comment in one encoding cannot change a password in the other.
///
/// # Errors
/// See [`decode`].
pub fn decode_properties(bytes: &[u8]) -> Result<Cow<'_, str>> {
    if Encoding::for_bom(bytes).is_some() {
        return decode(bytes);
    }
    let lines = bytes.split_inclusive(|byte| *byte == b'\n');
    let text: String = lines.map(|line| str::from_utf8(line).map_or_else(|_| decode_latin1(line), Cow::from)).collect();
    Ok(decode(text.as_bytes())?.into_owned().into())
}

/// Like [`decode`], for a password or a key. Valid UTF-8 stays as it is, even with a mark, because the other side of the
/// login may read the same bytes.
///
/// # Errors
/// See [`decode`].
pub fn decode_secret(bytes: &[u8]) -> Result<Cow<'_, str>> {
    str::from_utf8(bytes).map(Cow::from).or_else(|_| decode(bytes))
}

/// Returns bytes that begin with a byte order mark as UTF-8 without it, and all others unchanged.
///
/// # Errors
/// If the bytes are damaged UTF-16.
pub fn unmarked(bytes: &[u8]) -> Result<Cow<'_, [u8]>> {
    match Encoding::for_bom(bytes) {
        Some((encoding, _)) if encoding != UTF_8 => Ok(decode(bytes)?.into_owned().into_bytes().into()),
        found => Ok(bytes[found.map_or(0, |(_, mark_bytes)| mark_bytes)..].into()),
    }
}

pub(crate) fn zero_byte(line: usize) -> Error {
    invalid(format!(
        "line {line} has a zero byte, as in UTF-16 without a byte order mark, UTF-32 or binary data; save it as UTF-8"
    ))
}

pub(crate) fn malformed(line: usize, encoding: &'static Encoding) -> Error {
    invalid(format!("line {line} is not valid {}; save it as UTF-8", encoding.name()))
}

pub(crate) fn invalid(message: String) -> Error {
    Error::new(ErrorKind::InvalidData, message)
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns a text in each encoding, with its mark.
    pub(crate) fn marked(text: &str) -> [Vec<u8>; 3] {
        let text = format!("{MARK}{text}");
        [
            text.bytes().collect(),
            text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ]
    }

    #[test]
    fn utf_8_and_marked_utf_16_give_the_same_text() {
        let text = "city=Plzeň\r\nmood=🦀\u{fffd}\n";
        assert_eq!(decode(text.as_bytes()).unwrap(), text);
        for bytes in marked(text) {
            assert_eq!(decode(&bytes).unwrap(), text);
            assert_eq!(decode_properties(&bytes).unwrap(), text);
            assert_eq!(unmarked(&bytes).unwrap(), text.as_bytes());
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn only_properties_may_have_lines_in_latin_1() {
        let bytes = b"password=s\xc3\xa9same\n# caf\xe9 \x80\n";
        assert_eq!(decode_properties(bytes).unwrap(), "password=sésame\n# café \u{80}\n");
        assert_eq!(decode(bytes).unwrap_err().to_string(), "line 2 is not valid UTF-8; save it as UTF-8");
    }

    #[test]
    fn the_marks_of_concatenated_files_are_dropped() {
        assert_eq!(decode("\u{feff}a=1\n\u{feff}b=x\u{feff}".as_bytes()).unwrap(), "a=1\nb=x\u{feff}");
        assert_eq!(decode_properties(b"a=\xe9\n\xef\xbb\xbfb=1").unwrap(), "a=é\nb=1");
    }

    #[test]
    fn other_encodings_and_damaged_text_are_refused() {
        for (bytes, start) in [
            (&b"a=1\r\nb\0=\x002\0"[..], "line 2 has a zero byte"),
            (b"a\0=\0\xe9\0", "line 1 has a zero byte"),
            (b"\0a\0=", "line 1 has a zero byte"),
            (b"\xff\xfe\0\0a\0\0\0", "line 1 has a zero byte"),
            (b"\0\0\xfe\xff\0\0\0a", "line 1 has a zero byte"),
            (b"\xef\xbb\xbfa\n\xe9", "line 2 is not valid UTF-8"),
            (b"\xff\xfea\0\n\0b", "line 2 is not valid UTF-16"),
            (b"\xff\xfe\0\xd8a\0", "line 1 is not valid UTF-16"),
        ] {
            for error in [decode(bytes), decode_properties(bytes)].map(|text| text.unwrap_err().to_string()) {
                assert!(error.starts_with(start), "{error}");
            }
        }
    }

    #[test]
    fn a_secret_in_utf_8_keeps_every_byte() {
        for secret in ["\u{feff}sésame", " open \r\n", "a\0b\0", ""] {
            assert_eq!(decode_secret(secret.as_bytes()).unwrap(), secret);
        }
        assert_eq!(decode_secret(&marked("sésame")[1]).unwrap(), "sésame");
        assert!(decode_secret(b"\x30\x82\xe9").is_err() && decode_secret(b"\xff\xfe\0\0a\0\0\0").is_err());
    }

    #[test]
    fn bytes_without_a_mark_are_left_alone() {
        for bytes in [&b"a\0b\0"[..], b"\xfe\xed\xfe\xed", b"\xff", b"caf\xe9"] {
            assert_eq!(unmarked(bytes).unwrap(), bytes);
        }
    }
}
