//! The one way to standard output and standard error. Names, values and messages come from other people, so control
//! characters are escaped here. A reader that has closed the pipe, such as `head`, is no error.

use std::borrow::Cow;
use std::fmt::Write as _;
use std::io::{ErrorKind, IsTerminal, Write};
use std::sync::OnceLock;

use anyhow::{Context, Result, bail};

use crate::plugin::respell;

/// The first error of a write to standard output, as on a full disk.
static WRITE_ERROR: OnceLock<String> = OnceLock::new();

/// Prints lines to standard output.
pub(crate) fn print_line(text: &str) {
    let _ = try_print_line(text);
}

/// Prints lines to standard output, and returns whether the write succeeded.
pub(crate) fn try_print_line(text: &str) -> bool {
    let Err(error) = writeln!(std::io::stdout(), "{}", escaped(text)) else { return true };
    if error.kind() != ErrorKind::BrokenPipe {
        WRITE_ERROR.get_or_init(|| error.to_string());
    }
    false
}

/// Fails if some output was lost, so that a script does not continue with a truncated file.
pub(crate) fn check_written() -> Result<()> {
    match WRITE_ERROR.get() {
        Some(error) => bail!("cannot write the output: {error}"),
        None => Ok(()),
    }
}

/// Prints an error or a progress message to standard error.
pub(crate) fn print_error(text: &str) {
    let _ = writeln!(std::io::stderr(), "{}", escaped(&respell(text)));
}

/// Prints a text that may recommend commands to standard output.
pub(crate) fn print_advice(text: &str) {
    print_line(&respell(text));
}

/// Asks a question that defaults to no. Returns `None` if there is no person to ask.
pub(crate) fn confirm(question: &str) -> Result<Option<bool>> {
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
        return Ok(None);
    }
    write!(std::io::stderr(), "{} [y/N] ", escaped(question)).context("cannot ask for approval")?;
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer).context("cannot read the answer")?;
    Ok(Some(["y", "yes"].contains(&answer.trim().to_lowercase().as_str())))
}

/// Escapes all control characters but line breaks and tabs. Valid JSON stays valid, and keeps its meaning.
pub(crate) fn escaped(text: &str) -> Cow<'_, str> {
    escape(text, |character| character.is_control() && !['\n', '\t'].contains(&character))
}

/// Escapes all control characters, so that a name or a value cannot pose as a further line or column.
pub(crate) fn one_line(text: &str) -> Cow<'_, str> {
    escape(text, char::is_control)
}

/// Like [`escaped`], and shows bytes that are not UTF-8 as `\xff`.
pub(crate) fn escaped_bytes(bytes: &[u8]) -> String {
    let chunks = bytes.utf8_chunks();
    chunks.fold(String::new(), |shown, chunk| {
        shown + &escaped(chunk.valid()) + &chunk.invalid().escape_ascii().to_string()
    })
}

fn escape(text: &str, is_unsafe: impl Fn(char) -> bool) -> Cow<'_, str> {
    if !text.contains(&is_unsafe) {
        return Cow::Borrowed(text);
    }
    let mut shown = String::new();
    for character in text.chars() {
        let _ = match character {
            _ if !is_unsafe(character) => shown.write_char(character),
            // JSON allows these in strings, so they get JSON's notation.
            '\u{7f}'.. => write!(shown, "\\u{:04x}", u32::from(character)),
            _ => write!(shown, "{}", character.escape_default()),
        };
    }
    Cow::Owned(shown)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn no_control_character_survives_and_json_keeps_its_meaning() {
        let all: String = ('\0'..='\u{ff}').collect();
        assert!(!one_line(&all).contains(char::is_control));
        assert_eq!(escaped(&all).matches(char::is_control).collect::<String>(), "\t\n");
        let document = json!({"key": [all, "\\\u{9b}"]});
        assert_eq!(serde_json::from_str::<Value>(&escaped(&format!("{document:#}"))).unwrap(), document);
        assert_eq!(escaped_bytes(b"gr\xc3\xbcn\x9b2J\x1b[m\r\n"), "grün\\x9b2J\\u{1b}[m\\r\n");
    }
}
