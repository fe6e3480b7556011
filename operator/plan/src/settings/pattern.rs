//! The regular expressions that users bring from Strimzi, for label keys, user names and topics.
//!
//! Most run in linear time. Those with lookaround or backreferences need backtracking, which is bounded, because all
//! clusters share the operator.

use fancy_regex::BytesMode;

/// Strimzi's default label exclusion patterns, from older and newer releases. They are equivalent to having no pattern.
const OF_STRIMZI: [&str; 2] =
    ["^app.kubernetes.io/(?!part-of).*", "(^app.kubernetes.io/(?!part-of).*|^kustomize.toolkit.fluxcd.io.*)"];

/// The most backtracking steps for one name. That is about 40 for each character of the longest topic name.
const BACKTRACKS_MAX: usize = 10_000;
/// The most bytes of each part of a compiled pattern that runs in linear time, and the most instructions of the rest.
const PART_BYTES_MAX: usize = 256 << 10;
const INSTRUCTIONS_MAX: usize = 10_000;

/// A valid regular expression that selects names to leave alone.
#[derive(Clone, Debug)]
pub struct KeyPattern(Engine);

#[derive(Clone, Debug)]
enum Engine {
    Linear(regex_lite::Regex),
    Backtracking(Box<fancy_regex::Regex>),
}

impl KeyPattern {
    /// Parses a pattern. As in Strimzi, it must match a whole name.
    ///
    /// # Errors
    /// If the text is not a regular expression.
    pub fn new(text: &str) -> Result<KeyPattern, String> {
        // The text is checked before it is wrapped in a group, where unbalanced parentheses could become valid.
        let whole = format!("^(?:{text})$");
        if let Ok(linear) = regex_lite::Regex::new(text).and_then(|_| regex_lite::Regex::new(&whole)) {
            return Ok(KeyPattern(Engine::Linear(linear)));
        }
        if text.contains(r"\h") || text.contains(r"\H") {
            // The library would take them for hexadecimal digits.
            return Err(r"the classes \h and \H are not supported".to_owned());
        }
        let build = |text: &str| {
            let mut builder = fancy_regex::RegexBuilder::new(text);
            // As in Java, classes such as `\w` have only ASCII characters.
            builder.bytes_mode(BytesMode::Ascii).backtrack_limit(BACKTRACKS_MAX).max_prog_size(INSTRUCTIONS_MAX);
            builder.delegate_size_limit(PART_BYTES_MAX).delegate_dfa_size_limit(PART_BYTES_MAX);
            builder.build().map_err(|error| error.to_string())
        };
        build(text).and_then(|_| build(&whole)).map(|regex| KeyPattern(Engine::Backtracking(Box::new(regex))))
    }

    /// Like [`KeyPattern::new`], but returns `None` for Strimzi's documented defaults.
    ///
    /// # Errors
    /// If the text is not a regular expression.
    pub fn read(text: &str) -> Result<Option<KeyPattern>, String> {
        (!OF_STRIMZI.contains(&text)).then(|| KeyPattern::new(text)).transpose()
    }

    /// Returns whether the pattern matches the whole name. A name that takes too much backtracking counts as matched,
    /// because leaving something alone is the safe mistake.
    pub fn matches(&self, name: &str) -> bool {
        match &self.0 {
            Engine::Linear(regex) => regex.is_match(name),
            Engine::Backtracking(regex) => regex.is_match(name.as_bytes()).unwrap_or(true),
        }
    }

    fn as_str(&self) -> &str {
        match &self.0 {
            Engine::Linear(regex) => regex.as_str(),
            Engine::Backtracking(regex) => regex.as_str(),
        }
    }
}

impl PartialEq for KeyPattern {
    fn eq(&self, other: &KeyPattern) -> bool {
        self.as_str() == other.as_str()
    }
}

impl Eq for KeyPattern {}
