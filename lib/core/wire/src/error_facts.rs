//! The properties of Kafka's errors. The codes themselves are generated ([`ErrorCode`]).

use core::fmt;

use crate::generated::error_code::ErrorCode;

/// The properties of one of Kafka's errors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ErrorInfo {
    /// The name in upper case, as tools print it.
    pub name: &'static str,
    /// Kafka's default message, used when a response has none.
    pub message: &'static str,
    /// Whether a Java client retries automatically.
    pub retriable: bool,
    /// Whether the client refreshes its metadata before retrying.
    pub refreshes_metadata: bool,
}

impl ErrorCode {
    /// Returns the numeric code.
    pub const fn code(self) -> i16 {
        self as i16
    }

    /// Returns the name in upper case, as tools print it.
    pub const fn name(self) -> &'static str {
        self.facts().name
    }

    /// Returns Kafka's default message; empty for [`ErrorCode::None`].
    pub const fn message(self) -> &'static str {
        self.facts().message
    }

    /// Returns whether a client retries automatically.
    pub const fn is_retriable(self) -> bool {
        self.facts().retriable
    }

    /// Returns whether this code means success.
    pub const fn is_none(self) -> bool {
        matches!(self, ErrorCode::None)
    }
}

impl From<ErrorCode> for i16 {
    fn from(error: ErrorCode) -> i16 {
        error.code()
    }
}

impl From<i16> for ErrorCode {
    fn from(code: i16) -> ErrorCode {
        ErrorCode::from_code(code)
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
