//! Selects topics, groups and configuration keys by lists of Java regular expressions.
//!
//! An expression that would match differently here is rejected, which selects the Java runtime.

use regex_lite::Regex;

use crate::settings::list;

/// A list of regular expressions, each of which must match a whole name. The empty list matches nothing.
#[derive(Clone, Debug, Default)]
pub struct Patterns(Option<Regex>);

/// Names to include, and exceptions.
#[derive(Clone, Debug)]
pub struct Filter {
    /// The names that are selected.
    pub include: Patterns,
    /// The names that are not selected, even if they are included.
    pub exclude: Patterns,
}

impl Patterns {
    /// Parses a comma-separated list.
    ///
    /// # Errors
    /// If an expression is invalid, or uses syntax that only Java has, such as look-around.
    pub fn parse(text: &str) -> Result<Patterns, String> {
        let joined = list(text).collect::<Vec<_>>().join("|");
        if joined.is_empty() {
            return Ok(Patterns(None));
        }
        let rejected = |why: &str| format!("the native mirror cannot use the regular expression \"{text}\": {why}");
        if let Some(syntax) = differing_syntax(&joined) {
            return Err(rejected(&format!("{syntax} are not supported")));
        }
        // The first attempt rejects unbalanced parentheses, which the anchoring group could complete.
        let whole = Regex::new(&joined).and_then(|_| Regex::new(&format!("^(?:{joined})$")));
        whole.map(|regex| Patterns(Some(regex))).map_err(|error| rejected(&error.to_string()))
    }

    /// Returns whether an expression matches the whole name.
    pub fn matches(&self, name: &str) -> bool {
        self.0.as_ref().is_some_and(|regex| regex.is_match(name))
    }
}

impl Filter {
    /// Returns whether a name is included and not excluded.
    pub fn selects(&self, name: &str) -> bool {
        self.include.matches(name) && !self.exclude.matches(name)
    }
}

/// Finds syntax that both engines accept with different meanings.
fn differing_syntax(pattern: &str) -> Option<&'static str> {
    let mut previous = ' ';
    for character in pattern.chars() {
        previous = match (previous, character) {
            ('\\', '<' | '>') => return Some("escaped angle brackets"),
            ('\\', _) => ' ',
            ('*' | '+' | '?' | '}', '+') => return Some("possessive quantifiers"),
            ('[', ':') => return Some("classes that begin with a colon"),
            _ => character,
        };
    }
    None
}
