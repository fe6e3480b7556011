//! Reads the words, numbers, strings and option values of a `.proto` file. The statements are in `parse.rs`.

use indexmap::IndexMap;

use super::syntax::{Constant, Setting};
use crate::error::Error;
use crate::limits::{Limit, Limits};

/// The letters of the escape sequences, each with its character.
pub(super) const ESCAPES: [(char, char); 10] = [
    ('a', '\u{7}'),
    ('b', '\u{8}'),
    ('f', '\u{c}'),
    ('n', '\n'),
    ('r', '\r'),
    ('t', '\t'),
    ('v', '\u{b}'),
    ('\\', '\\'),
    ('\'', '\''),
    ('"', '"'),
];

/// A position in a text. It always stands after whitespace and comments.
pub(super) struct Scanner<'t> {
    text: &'t str,
    rest: &'t str,
    depth: usize,
    depth_max: usize,
}

impl<'t> Scanner<'t> {
    pub(super) fn new(text: &'t str, limits: &Limits) -> Self {
        let mut scanner =
            Self { text, rest: text.trim_start_matches('\u{feff}'), depth: 0, depth_max: limits.depth_max };
        scanner.advance(0);
        scanner
    }

    pub(super) fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    /// Returns the next word, which may be empty.
    pub(super) fn peek_word(&self) -> &'t str {
        &self.rest[..self.rest.bytes().position(|byte| !is_word_byte(byte)).unwrap_or(self.rest.len())]
    }

    pub(super) fn take(&mut self, symbol: char) -> bool {
        let is_next = self.rest.starts_with(symbol);
        if is_next {
            self.advance(1);
        }
        is_next
    }

    pub(super) fn take_word(&mut self, keyword: &str) -> bool {
        let is_next = self.peek_word() == keyword;
        if is_next {
            self.advance(keyword.len());
        }
        is_next
    }

    pub(super) fn require(&mut self, symbol: char) -> Result<(), Error> {
        if self.take(symbol) { Ok(()) } else { Err(self.expected(&format!("'{symbol}'"))) }
    }

    /// Reads an opening bracket, and fails if that is too deep.
    pub(super) fn open(&mut self, bracket: char) -> Result<(), Error> {
        self.require(bracket)?;
        self.depth += 1;
        self.check_depth(0)
    }

    /// Reads a closing bracket, if it is next.
    pub(super) fn close(&mut self, bracket: char) -> bool {
        let is_next = self.take(bracket);
        self.depth -= usize::from(is_next);
        is_next
    }

    /// Fails if there is no room for more levels.
    pub(super) fn check_depth(&self, levels: usize) -> Result<(), Error> {
        Limit::Depth.check(self.depth + levels, self.depth_max)
    }

    /// Reads a name, which may contain dots, or a number.
    pub(super) fn word(&mut self, what: &str) -> Result<String, Error> {
        let word = self.peek_word();
        if word.is_empty() {
            return Err(self.expected(what));
        }
        self.advance(word.len());
        Ok(word.to_owned())
    }

    /// Reads a decimal or hexadecimal integer. As in Confluent, a leading zero does not make it octal.
    pub(super) fn integer(&mut self) -> Result<i32, Error> {
        let word = self.peek_word();
        let hexadecimal = word.strip_prefix("0x").or_else(|| word.strip_prefix("0X"));
        let value = hexadecimal.map_or_else(|| word.parse(), |digits| i32::from_str_radix(digits, 16));
        let value = value.map_err(|_| self.expected("an integer of 32 bits"))?;
        self.advance(word.len());
        Ok(value)
    }

    pub(super) fn is_at_string(&self) -> bool {
        self.rest.starts_with(['"', '\''])
    }

    /// Reads a string, joined with those that follow it directly.
    pub(super) fn string(&mut self) -> Result<String, Error> {
        if !self.is_at_string() {
            return Err(self.expected("a string in quotes"));
        }
        let mut text = String::new();
        while let Some(quote) = self.peek().filter(|_| self.is_at_string()) {
            let mut is_escaped = false;
            let length = self.rest[1..].find(|next: char| {
                let ends = next == quote && !is_escaped;
                is_escaped = next == '\\' && !is_escaped;
                ends
            });
            let length = length.ok_or_else(|| self.expected("a string with a closing quote"))?;
            text.push_str(&unescape(&self.rest[1..=length]));
            self.advance(length + 2);
        }
        Ok(text)
    }

    /// Reads `name = value`.
    pub(super) fn setting(&mut self) -> Result<Setting, Error> {
        let is_custom = self.take('(');
        let name = self.word("an option's name")?;
        let mut path = Vec::new();
        if is_custom {
            self.require(')')?;
            while self.take('.') {
                path.push(self.path_part()?);
                // Normalizing turns each part into a level.
                self.check_depth(path.len())?;
            }
        }
        self.require('=')?;
        self.depth += path.len();
        let value = self.constant()?;
        self.depth -= path.len();
        Ok(Setting { name, is_custom, path, value })
    }

    /// Reads `[name = value, ...]`, if it is next.
    pub(super) fn settings(&mut self) -> Result<Vec<Setting>, Error> {
        let mut settings = Vec::new();
        if self.take('[') {
            settings.push(self.setting()?);
            while self.take(',') {
                settings.push(self.setting()?);
            }
            self.require(']')?;
        }
        Ok(settings)
    }

    pub(super) fn expected(&self, what: &str) -> Error {
        Error::expected(self.text, self.text.len() - self.rest.len(), what)
    }

    fn path_part(&mut self) -> Result<String, Error> {
        if self.take('(') {
            let name = self.word("an extension's name")?;
            return self.require(')').map(|()| format!("({name})"));
        }
        let length = self.rest.bytes().position(|byte| byte == b'.' || !is_word_byte(byte));
        let name = &self.rest[..length.filter(|length| 0 < *length).ok_or_else(|| self.expected("a field's name"))?];
        self.advance(name.len());
        Ok(name.to_owned())
    }

    fn constant(&mut self) -> Result<Constant, Error> {
        match self.peek() {
            Some('{') => self.map(),
            Some('[') => self.list(),
            Some('"' | '\'') => self.string().map(Constant::Text),
            _ => {
                let mut word = self.word("a value")?;
                if word.ends_with(['e', 'E']) && self.take('+') {
                    word += &self.word("an exponent")?;
                }
                Ok(Constant::Word(word))
            }
        }
    }

    fn map(&mut self) -> Result<Constant, Error> {
        self.open('{')?;
        let mut entries: IndexMap<String, Constant> = IndexMap::new();
        while !self.close('}') {
            let is_extension = self.take('[');
            let mut key = self.word("a field's name or '}'")?;
            if is_extension {
                self.require(']')?;
                key = format!("[{key}]");
            }
            if !self.rest.starts_with(['{', '[']) {
                self.require(':')?;
            }
            let value = self.constant()?;
            if let Some(earlier) = entries.get_mut(&key) {
                let mut items = std::mem::replace(earlier, Constant::List(Vec::new())).into_items();
                items.extend(value.into_items());
                *earlier = Constant::List(items);
            } else {
                entries.insert(key, value);
            }
            if !self.take(',') {
                self.take(';');
            }
        }
        Ok(Constant::Map(entries.into()))
    }

    fn list(&mut self) -> Result<Constant, Error> {
        self.open('[')?;
        let mut items = Vec::new();
        while !self.close(']') {
            items.push(self.constant()?);
            if !self.take(',') && self.peek() != Some(']') {
                return Err(self.expected("',' or ']'"));
            }
        }
        Ok(Constant::List(items))
    }

    /// Skips some bytes, and the whitespace and comments after them.
    fn advance(&mut self, bytes: usize) {
        self.rest = &self.rest[bytes..];
        loop {
            self.rest = self.rest.trim_ascii_start();
            if let Some(comment) = self.rest.strip_prefix("//") {
                self.rest = comment.split_once('\n').map_or("", |(_, rest)| rest);
            } else if let Some((_, rest)) = self.rest.strip_prefix("/*").and_then(|comment| comment.split_once("*/")) {
                self.rest = rest;
            } else {
                return;
            }
        }
    }
}

pub(super) fn is_word_byte(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || matches!(byte, b'_' | b'-' | b'.')
}

/// Replaces the escape sequences in a string. As in Confluent, a numeric one is a character, not a byte of UTF-8.
pub(super) fn unescape(text: &str) -> String {
    let (mut plain, mut characters) = (String::new(), text.chars().peekable());
    while let Some(character) = characters.next() {
        if character != '\\' {
            plain.push(character);
            continue;
        }
        let Some(letter) = characters.next() else { break };
        let (radix, start) = if matches!(letter, 'x' | 'X') { (16, Some(0)) } else { (8, letter.to_digit(8)) };
        let digits = std::iter::from_fn(|| characters.next_if(|next| next.is_digit(radix))?.to_digit(radix)).take(2);
        let numeric = start.and_then(|start| char::from_u32(digits.fold(start, |code, digit| code * radix + digit)));
        let named = ESCAPES.iter().find(|(known, _)| *known == letter).map(|(_, character)| *character);
        plain.push(numeric.or(named).unwrap_or(letter));
    }
    plain
}
