//! Turns bytes into text. Windows editors and spreadsheets begin UTF-8 with a byte order mark, PowerShell writes UTF-16,
//! and Java reads properties as Latin-1. No error quotes the input, which may be a secret.

use std::borrow::Cow;
use std::io::{Error, ErrorKind, Result};

/// The byte order mark.
pub(crate) const MARK: &str = "\u{feff}";

/// The marks of all encodings. The mark of UTF-32LE begins with that of UTF-16LE, so it comes first.
pub(crate) const MARKS: [(&[u8], Encoding); 5] = [
    (MARK.as_bytes(), Encoding::Utf8),
    (b"\xff\xfe\0\0", Encoding::Utf32Le),
    (b"\0\0\xfe\xff", Encoding::Utf32Be),
    (b"\xff\xfe", Encoding::Utf16Le),
    (b"\xfe\xff", Encoding::Utf16Be),
];

/// An encoding that a byte order mark can announce.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Encoding {
    Utf8,
    Utf16Le,
    Utf16Be,
    Utf32Le,
    Utf32Be,
}

/// Returns the text in the bytes of a file.
///
/// UTF-16 is recognized by its mark or by its first character. Otherwise each line is UTF-8, or Latin-1 if it is not
/// valid UTF-8, so that a comment in one encoding cannot change a password in the other. Marks are dropped at the start
/// of every line, because files get concatenated. Line ends are kept.
///
/// # Errors
/// If the bytes are damaged UTF-16, or no text.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>> {
    let text = match (Encoding::announced(bytes), bytes) {
        (Some((Encoding::Utf8, rest)), _) => utf8_or_latin1(rest),
        (Some((encoding, rest)), _) => encoding.decode(rest)?.into(),
        (None, [1..=0x7f, 0, ..]) => Encoding::Utf16Le.decode(bytes)?.into(),
        (None, [0, 1..=0x7f, ..]) => Encoding::Utf16Be.decode(bytes)?.into(),
        (None, _) => utf8_or_latin1(bytes),
    };
    // PowerShell's `>>` appends UTF-16 to a file of any encoding. Such a line would be an unknown key, and have no effect.
    if let Some(place) = text.find('\0') {
        let line = text[..place].matches('\n').count() + 1;
        return Err(invalid(format!(
            "line {line} has a zero byte, so it is binary or partly UTF-16; save it as UTF-8"
        )));
    }
    if !text.contains(MARK) {
        return Ok(text);
    }
    Ok(Cow::Owned(text.split_inclusive('\n').map(|line| line.trim_start_matches(MARK)).collect()))
}

/// Returns the text of a password or a key. Valid UTF-8 stays as it is, even with a mark, because the other side of the
/// login may read the same bytes. Latin-1 is not tried, because any binary key would pass for it.
///
/// # Errors
/// If the bytes are neither UTF-8, nor UTF-16 with a mark.
pub fn decode_secret(bytes: &[u8]) -> Result<Cow<'_, str>> {
    match (str::from_utf8(bytes), Encoding::announced(bytes)) {
        (Ok(text), _) => Ok(text.into()),
        (Err(_), Some((encoding, rest))) => encoding.decode(rest).map(Cow::Owned),
        (Err(_), None) => Err(invalid("it is not UTF-8 text; save it as UTF-8".to_owned())),
    }
}

/// Returns bytes that begin with a byte order mark as UTF-8 without it, and all others unchanged.
///
/// # Errors
/// If the bytes are damaged UTF-16.
pub fn unmarked(bytes: &[u8]) -> Result<Cow<'_, [u8]>> {
    match Encoding::announced(bytes) {
        None => Ok(bytes.into()),
        Some((Encoding::Utf8, rest)) => Ok(rest.into()),
        Some((encoding, rest)) => Ok(encoding.decode(rest)?.into_bytes().into()),
    }
}

impl Encoding {
    /// Returns the encoding whose mark the bytes begin with, and the bytes after the mark.
    pub(crate) fn announced(bytes: &[u8]) -> Option<(Encoding, &[u8])> {
        MARKS.iter().find_map(|(mark, encoding)| Some((*encoding, bytes.strip_prefix(*mark)?)))
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Encoding::Utf8 => "UTF-8",
            Encoding::Utf16Le | Encoding::Utf16Be => "UTF-16",
            Encoding::Utf32Le | Encoding::Utf32Be => "UTF-32",
        }
    }

    /// Returns the bytes of a line feed, which is one code unit.
    pub(crate) fn line_feed(self) -> &'static [u8] {
        match self {
            Encoding::Utf8 => b"\n",
            Encoding::Utf16Le => b"\n\0",
            Encoding::Utf16Be => b"\0\n",
            Encoding::Utf32Le => b"\n\0\0\0",
            Encoding::Utf32Be => b"\0\0\0\n",
        }
    }

    /// Decodes bytes without replacing any.
    pub(crate) fn decode(self, bytes: &[u8]) -> Result<String> {
        let utf16 = |unit: fn([u8; 2]) -> u16| -> Option<String> {
            char::decode_utf16(bytes.as_chunks().0.iter().copied().map(unit)).map(|letter| letter.ok()).collect()
        };
        let utf32 = |unit: fn([u8; 4]) -> u32| -> Option<String> {
            bytes.as_chunks().0.iter().copied().map(unit).map(char::from_u32).collect()
        };
        let text = match self {
            Encoding::Utf8 => str::from_utf8(bytes).ok().map(str::to_owned),
            Encoding::Utf16Le => utf16(u16::from_le_bytes),
            Encoding::Utf16Be => utf16(u16::from_be_bytes),
            Encoding::Utf32Le => utf32(u32::from_le_bytes),
            Encoding::Utf32Be => utf32(u32::from_be_bytes),
        };
        let text = text.filter(|_| bytes.len().is_multiple_of(self.line_feed().len()));
        text.ok_or_else(|| invalid(format!("it begins as {0}, but is not valid {0}; save it as UTF-8", self.name())))
    }
}

pub(crate) fn invalid(message: String) -> Error {
    Error::new(ErrorKind::InvalidData, message)
}

fn utf8_or_latin1(bytes: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.into();
    }
    let mut text = String::with_capacity(bytes.len());
    for line in bytes.split_inclusive(|byte| *byte == b'\n') {
        let line = line.strip_prefix(MARK.as_bytes()).unwrap_or(line);
        match str::from_utf8(line) {
            Ok(line) => text.push_str(line),
            Err(_) => text.extend(line.iter().copied().map(char::from)),
        }
    }
    text.into()
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// Returns a text in each encoding, with its mark.
    pub(crate) fn marked(text: &str) -> [Vec<u8>; 5] {
        let text = format!("{MARK}{text}");
        [
            text.bytes().collect(),
            text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            text.chars().map(u32::from).flat_map(u32::to_le_bytes).collect(),
            text.chars().map(u32::from).flat_map(u32::to_be_bytes).collect(),
        ]
    }

    #[test]
    fn every_encoding_gives_the_same_text() {
        let text = "city=Plzeň\r\nmood=🦀\n";
        assert_eq!(decode(text.as_bytes()).unwrap(), text);
        for bytes in marked(text) {
            assert_eq!(decode(&bytes).unwrap(), text);
            assert_eq!(unmarked(&bytes).unwrap(), text.as_bytes());
        }
        for utf16 in &marked(text)[1..3] {
            assert_eq!(decode(&utf16[2..]).unwrap(), text, "without a mark");
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn a_line_in_latin_1_does_not_change_the_others() {
        assert_eq!(decode(b"# caf\xe9\npassword=s\xc3\xa9same\n").unwrap(), "# café\npassword=sésame\n");
    }

    #[test]
    fn the_marks_of_concatenated_files_are_dropped() {
        assert_eq!(decode("\u{feff}a=1\n\u{feff}b=x\u{feff}".as_bytes()).unwrap(), "a=1\nb=x\u{feff}");
        assert_eq!(decode(b"a=1\n\xef\xbb\xbfb=\xe9").unwrap(), "a=1\nb=é");
    }

    #[test]
    fn damaged_and_mixed_text_is_refused() {
        let refusal = |bytes: &[u8]| decode(bytes).unwrap_err().to_string();
        assert!(refusal(b"a=1\r\nb\0=\x002\0").starts_with("line 2 has a zero byte"));
        assert!(refusal(b"\xff\xfea\0b").contains("not valid UTF-16"));
        assert!(refusal(b"\xff\xfe\0\xd8a\0").contains("not valid UTF-16"));
    }

    #[test]
    fn a_secret_in_utf_8_keeps_every_byte() {
        for secret in ["\u{feff}sésame", " open \r\n", "a\0b\0", ""] {
            assert_eq!(decode_secret(secret.as_bytes()).unwrap(), secret);
        }
        assert_eq!(decode_secret(&marked("sésame")[1]).unwrap(), "sésame");
        assert!(decode_secret(b"\x30\x82\xe9").is_err());
    }

    #[test]
    fn bytes_without_a_mark_are_left_alone() {
        for bytes in [&b"a\0b\0"[..], b"\xfe\xed\xfe\xed", b"\xff", b"caf\xe9"] {
            assert_eq!(unmarked(bytes).unwrap(), bytes);
        }
    }
}
