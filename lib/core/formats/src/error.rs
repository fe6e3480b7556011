//! Why a schema was rejected, or a comparison was not finished. An incompatibility is no error: see `reason.rs`.

use crate::limits::Limit;

/// A failure to parse, convert or compare a schema.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The text is not a schema of its format. The message says where and why.
    #[error("{0}")]
    Invalid(String),
    /// The input is larger, deeper or more expensive than the limits allow.
    #[error("{} exceeds the limit of {max} {}; {}", .limit.subject(), .limit.unit(), .limit.remedy())]
    Limit {
        /// The limit that was exceeded.
        limit: Limit,
        /// Its value.
        max: usize,
    },
}

impl Error {
    /// Returns an [`Error::Invalid`].
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::Invalid(message.into())
    }

    /// Returns a syntax error at a byte offset of a text.
    pub(crate) fn expected(text: &str, offset: usize, what: &str) -> Self {
        let (before, rest) = text.split_at(offset);
        let line = before.matches('\n').count() + 1;
        let column = before.chars().rev().take_while(|character| *character != '\n').count() + 1;
        let found: String = rest.chars().take(20).collect();
        let found = if found.is_empty() { "the end of the text".to_owned() } else { format!("{found:?}") };
        Self::Invalid(format!("line {line}, column {column}: expected {what}, found {found}"))
    }

    /// Puts the place in which the error was found before its message.
    pub(crate) fn within(self, place: impl std::fmt::Display) -> Self {
        match self {
            Self::Invalid(message) => Self::Invalid(format!("{place}: {message}")),
            limit @ Self::Limit { .. } => limit,
        }
    }
}

/// Returns the start of a text from the input, short enough for a message.
pub fn excerpt(text: &str) -> String {
    const CHARACTERS_MAX: usize = 200;
    match text.char_indices().nth(CHARACTERS_MAX) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
