//! Parses and writes Java's properties format, as used by `server.properties`.
//!
//! Takes the whole text and returns an ordered map; the shell reads the file. Follows Java in all details: escapes,
//! continued lines, `=`, `:` or whitespace between key and value, comments with `#` or `!`, and the last of duplicate
//! keys wins. Unlike Java, it drops a byte order mark before a key or a comment, as in a ConfigMap made from a Windows file.

use core::fmt;
use std::collections::BTreeMap;

use crate::catalogue;
use crate::layers::{listener_key, synonyms};

/// Keys and values, ordered by key.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Properties(BTreeMap<String, String>);

/// A `\u` that is not followed by four hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadEscape {
    /// The line, counted from 1.
    pub line: usize,
}

impl fmt::Display for BadEscape {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}: \\u must be followed by four hexadecimal digits", self.line)
    }
}

impl core::error::Error for BadEscape {}

impl Properties {
    /// Returns an empty set of properties.
    pub fn new() -> Properties {
        Properties::default()
    }

    /// Parses a text.
    ///
    /// # Errors
    /// If a Unicode escape is malformed. The format has no other errors.
    pub fn parse(text: &str) -> Result<Properties, BadEscape> {
        let mut properties = Properties::new();
        for (line, entry) in logical_lines(text) {
            let (key, value) = split(&entry);
            let broken = BadEscape { line };
            properties.set(unescape(key).ok_or(broken)?, unescape(value).ok_or(broken)?);
        }
        Ok(properties)
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Returns whether a key is set.
    pub fn contains(&self, key: &str) -> bool {
        self.0.contains_key(key)
    }

    /// Sets a key.
    pub fn set(&mut self, key: impl Into<String>, value: impl Into<String>) {
        self.0.insert(key.into(), value.into());
    }

    /// Unsets a key.
    pub fn remove(&mut self, key: &str) -> Option<String> {
        self.0.remove(key)
    }

    /// Returns all entries, ordered by key.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// Returns the number of entries.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns whether there are no entries.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl<K: Into<String>, V: Into<String>> FromIterator<(K, V)> for Properties {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Properties {
        Properties(entries.into_iter().map(|(key, value)| (key.into(), value.into())).collect())
    }
}

/// Shows the entries, hiding values that are or look sensitive.
impl fmt::Debug for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = self.iter().map(|(key, value)| (key, if is_secret(key) { "[hidden]" } else { value }));
        f.debug_map().entries(shown).finish()
    }
}

fn is_secret(name: &str) -> bool {
    let base = listener_key(name).map_or(name, |(_, base)| base);
    match synonyms(name, true).into_iter().chain([base]).find_map(catalogue::broker_key) {
        Some(key) => key.is_sensitive(),
        // The key is unknown, so go by its name.
        None => ["password", "secret", "credential", "token", "jaas", "account.key", "connection.string"]
            .iter()
            .any(|word| name.contains(word)),
    }
}

/// Writes one line per entry, in a form that parses to the same properties.
impl fmt::Display for Properties {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (key, value) in self.iter() {
            writeln!(f, "{}={}", escape(key, true), escape(value, false))?;
        }
        Ok(())
    }
}

/// Returns the entries with their starting line numbers. Drops comments and blank lines, and joins continued lines.
fn logical_lines(text: &str) -> Vec<(usize, String)> {
    let mut entries: Vec<(usize, String)> = Vec::new();
    let mut continues = false;
    for (i, natural) in natural_lines(text).into_iter().enumerate() {
        let line = natural.trim_start_matches(BLANKS);
        // A line that continues an empty entry starts a new one, and may be a comment.
        continues &= entries.last().is_some_and(|(_, entry)| !entry.is_empty());
        let line = if continues { line } else { line.trim_start_matches(MARK).trim_start_matches(BLANKS) };
        if !continues && (line.is_empty() || line.starts_with(['#', '!'])) {
            continue;
        }
        if !continues {
            drop_empty(&mut entries);
            entries.push((i + 1, String::new()));
        }
        let slashes = line.bytes().rev().take_while(|b| *b == b'\\').count();
        continues = slashes % 2 == 1;
        let kept = if continues { &line[..line.len() - 1] } else { line };
        if let Some((_, entry)) = entries.last_mut() {
            entry.push_str(kept);
        }
    }
    drop_empty(&mut entries);
    entries
}

/// Removes the last entry if it is empty.
fn drop_empty(entries: &mut Vec<(usize, String)>) {
    if entries.last().is_some_and(|(_, entry)| entry.is_empty()) {
        entries.pop();
    }
}

const MARK: char = '\u{feff}';
const BLANKS: [char; 3] = [' ', '\t', '\x0C'];

fn natural_lines(text: &str) -> Vec<&str> {
    let mut lines = Vec::new();
    let mut rest = text;
    while let Some(end) = rest.find(['\n', '\r']) {
        lines.push(&rest[..end]);
        let both = rest[end..].starts_with("\r\n");
        rest = &rest[end + if both { 2 } else { 1 }..];
    }
    lines.push(rest);
    lines
}

/// Splits an entry into key and value, both still escaped. The key ends at the first unescaped `=`, `:` or whitespace.
fn split(entry: &str) -> (&str, &str) {
    let mut escaped = false;
    let mut end = entry.len();
    for (i, c) in entry.char_indices() {
        if !escaped && (c == '=' || c == ':' || BLANKS.contains(&c)) {
            end = i;
            break;
        }
        escaped = c == '\\' && !escaped;
    }
    let after = entry[end..].trim_start_matches(BLANKS);
    let value = after.strip_prefix(['=', ':']).unwrap_or(after).trim_start_matches(BLANKS);
    (&entry[..end], value)
}

fn unescape(text: &str) -> Option<String> {
    let mut units: Vec<u16> = Vec::with_capacity(text.len());
    let mut chars = text.chars();
    let mut buffer = [0; 2];
    while let Some(c) = chars.next() {
        let plain = match c {
            '\\' => match chars.next() {
                Some('u') => {
                    let digits: String = chars.by_ref().take(4).collect();
                    let all = digits.len() == 4 && digits.bytes().all(|b| b.is_ascii_hexdigit());
                    units.push(u16::from_str_radix(&digits, 16).ok().filter(|_| all)?);
                    continue;
                }
                Some('t') => '\t',
                Some('n') => '\n',
                Some('r') => '\r',
                Some('f') => '\x0C',
                Some(other) => other,
                None => continue,
            },
            other => other,
        };
        units.extend_from_slice(plain.encode_utf16(&mut buffer));
    }
    Some(String::from_utf16_lossy(&units))
}

fn escape(text: &str, is_key: bool) -> String {
    let mut out = String::with_capacity(text.len());
    for (i, c) in text.chars().enumerate() {
        match c {
            '\\' => out.push_str("\\\\"),
            '\t' => out.push_str("\\t"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\x0C' => out.push_str("\\f"),
            ' ' if is_key || i == 0 => out.push_str("\\ "),
            '=' | ':' if is_key => out.extend(['\\', c]),
            '#' | '!' if is_key && i == 0 => out.extend(['\\', c]),
            MARK if is_key && i == 0 => out.push_str("\\ufeff"),
            _ => out.push(c),
        }
    }
    out
}
