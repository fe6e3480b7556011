//! The notation of values in cases: words, quoted text, `[lists]`, `{Field=value}` and `calls(name=value)`.
//!
//! Terms have no types. The schema gives them one when a request is built (`request`).

use anyhow::{Context, Result, bail, ensure};

/// A value as it is written.
#[derive(Clone, Debug, PartialEq)]
pub enum Term {
    /// A number, a name, `null` or a `$variable`.
    Word(String),
    /// Text in double quotes, in which `\0` stands for a zero byte.
    Quoted(String),
    /// `[a b c]`.
    List(Vec<Term>),
    /// `{Name=a Count=1}`.
    Struct(Fields),
    /// `batch(count=3)`.
    Call(String, Fields),
}

/// Named terms, in the order in which they are written.
pub type Fields = Vec<(String, Term)>;

/// Parses `Name=value` pairs that are separated by blanks.
///
/// # Errors
/// When the text is not in the notation.
pub fn parse_fields(text: &str) -> Result<Fields> {
    Parser { rest: text }.fields(None)
}

/// Returns the last term with this name.
pub fn named<'f>(fields: &'f Fields, name: &str) -> Option<&'f Term> {
    fields.iter().rev().find(|(own, _)| own == name).map(|(_, term)| term)
}

struct Parser<'t> {
    rest: &'t str,
}

impl<'t> Parser<'t> {
    fn fields(&mut self, end: Option<char>) -> Result<Fields> {
        let mut fields = Vec::new();
        while !self.is_at(end) {
            let name = self.word()?;
            ensure!(self.take('='), "expected `=` after `{name}`");
            fields.push((name.to_owned(), self.term()?));
        }
        Ok(fields)
    }

    fn term(&mut self) -> Result<Term> {
        if self.take('{') {
            return self.fields(Some('}')).map(Term::Struct);
        }
        if self.take('[') {
            let mut elements = Vec::new();
            while !self.is_at(Some(']')) {
                elements.push(self.term()?);
            }
            return Ok(Term::List(elements));
        }
        if self.take('"') {
            let (text, rest) = self.rest.split_once('"').context("a quote is not closed")?;
            self.rest = rest;
            return Ok(Term::Quoted(text.replace("\\0", "\0")));
        }
        let word = self.word()?.to_owned();
        Ok(if self.take('(') { Term::Call(word, self.fields(Some(')'))?) } else { Term::Word(word) })
    }

    fn word(&mut self) -> Result<&'t str> {
        let length = self.rest.find(|letter| " =[]{}()\"".contains(letter)).unwrap_or(self.rest.len());
        if length == 0 {
            bail!("expected a word at `{}`", self.rest);
        }
        let (word, rest) = self.rest.split_at(length);
        self.rest = rest;
        Ok(word)
    }

    /// Skips blanks, and then the closing bracket if it is next. `None` stands for the end of the text.
    fn is_at(&mut self, end: Option<char>) -> bool {
        self.rest = self.rest.trim_start();
        end.map_or(self.rest.is_empty(), |end| self.take(end))
    }

    fn take(&mut self, letter: char) -> bool {
        self.rest.strip_prefix(letter).map(|rest| self.rest = rest).is_some()
    }
}
