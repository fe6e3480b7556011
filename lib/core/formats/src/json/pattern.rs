//! The regular expressions of `pattern` and `patternProperties`.
//!
//! They are compared as texts, so Java's whole syntax may be registered. One is run only when a property is added or
//! removed next to `patternProperties`, by an engine that needs linear time. That time is charged in advance.

use std::collections::BTreeMap;

use regex_lite::{Regex, RegexBuilder};
use regex_syntax::ast::ErrorKind;
use regex_syntax::ast::parse::Parser;

use crate::error::{Error, excerpt};
use crate::limits::Budget;

/// A longer pattern is neither checked nor run. Its syntax tree would take a hundred times its size.
const PATTERN_BYTES_MAX: usize = 16 << 10;

/// The sizes in bytes with which a pattern is compiled until it fits. The size bounds the cost of each character.
const PROGRAM_BYTES: [usize; 5] = [1 << 10, 4 << 10, 16 << 10, 64 << 10, 256 << 10];

/// Returns a mistake that is one in Java's syntax too.
pub(super) fn mistake(pattern: &str, budget: &mut Budget) -> Result<Option<String>, Error> {
    if PATTERN_BYTES_MAX < pattern.len() {
        return Ok(None);
    }
    budget.spend(pattern.len() / 2)?;
    let is_certain = |kind: &ErrorKind| {
        matches!(
            kind,
            ErrorKind::ClassRangeInvalid
                | ErrorKind::ClassUnclosed
                | ErrorKind::EscapeUnexpectedEof
                | ErrorKind::GroupUnclosed
                | ErrorKind::GroupUnopened
                | ErrorKind::RepetitionCountInvalid
                | ErrorKind::RepetitionMissing
        )
    };
    let error = Parser::new().parse(pattern).err();
    Ok(error.filter(|error| is_certain(error.kind())).map(|error| error.kind().to_string()))
}

/// The patterns that one comparison has compiled, each with its size.
#[derive(Default)]
pub(super) struct Patterns<'s>(BTreeMap<&'s str, (Regex, usize)>);

impl<'s> Patterns<'s> {
    /// Returns whether a pattern matches anywhere in a name.
    pub(super) fn matches(&mut self, pattern: &'s str, name: &str, budget: &mut Budget) -> Result<bool, Error> {
        budget.spend_on(pattern)?;
        if !self.0.contains_key(pattern) {
            self.0.insert(pattern, build(pattern, budget)?);
        }
        let (regex, bytes) = &self.0[pattern];
        budget.spend((name.len() + 1) * (bytes >> 8))?;
        Ok(regex.is_match(name))
    }
}

fn build(pattern: &str, budget: &mut Budget) -> Result<(Regex, usize), Error> {
    let mut why = format!("it is longer than {PATTERN_BYTES_MAX} bytes");
    for bytes in PROGRAM_BYTES.into_iter().filter(|_| pattern.len() <= PATTERN_BYTES_MAX) {
        budget.spend(pattern.len() + bytes / 8)?;
        match RegexBuilder::new(pattern).size_limit(bytes).build() {
            Ok(regex) => return Ok((regex, bytes)),
            Err(error) => why = error.to_string(),
        }
    }
    Err(Error::invalid(format!(
        "patternProperties: a property was added or removed, but {:?} cannot be matched against its name: {why}; use a \
         small pattern without look-around, back-references and Unicode classes",
        excerpt(pattern)
    )))
}
