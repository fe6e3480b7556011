//! The bytes between the records of `ottla produce` and `ottla consume`, and the escapes with which they are typed.

use anyhow::{Context, Result, ensure};

/// One or more bytes that end a record.
#[derive(Clone, Debug)]
pub(crate) struct Delimiter(pub(crate) Vec<u8>);

impl Delimiter {
    /// Parses a text with the escapes of [`first_byte`], and with `\0`.
    pub(crate) fn parse(text: &str) -> Result<Delimiter> {
        ensure!(!text.is_empty(), r"a delimiter needs at least one character, such as ; or \0");
        let mut bytes = Vec::new();
        let mut rest = text.as_bytes();
        while !rest.is_empty() {
            let (byte, length) = if rest.starts_with(br"\0") { (0, 2) } else { first_byte(rest)? };
            bytes.push(byte);
            rest = &rest[length..];
        }
        Ok(Delimiter(bytes))
    }
}

/// Returns the first byte that a non-empty text stands for, and the length of its spelling.
pub(crate) fn first_byte(text: &[u8]) -> Result<(u8, usize)> {
    Ok(match text {
        [b'\\', b'n', ..] => (b'\n', 2),
        [b'\\', b'r', ..] => (b'\r', 2),
        [b'\\', b't', ..] => (b'\t', 2),
        [b'\\', b'\\', ..] => (b'\\', 2),
        [b'\\', b'x', after @ ..] => {
            let digits = after.get(..2).and_then(|digits| str::from_utf8(digits).ok());
            let byte = digits.and_then(|digits| u8::from_str_radix(digits, 16).ok());
            (byte.context("\\x must be followed by two hexadecimal digits")?, 4)
        }
        _ => (text[0], 1),
    })
}
