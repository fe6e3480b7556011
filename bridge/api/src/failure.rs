//! Why a request failed, and its error body.

use serde_json::{Value, json};

/// The most characters of untrusted text that a message quotes.
const EXCERPT_CHARS_MAX: usize = 60;

/// A failed request, or a record that was not written.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The status that fits the cause.
    pub status: u16,
    /// True if Strimzi's bridge answers 500 in this case. Its clients may rely on that.
    pub is_500_in_strimzi: bool,
    /// The error message, with its remedy.
    pub message: String,
    /// The violations of the body's schema.
    pub violations: Vec<String>,
}

impl Failure {
    /// Returns a failure with this status.
    pub fn new(status: u16, message: impl Into<String>) -> Failure {
        Failure { status, is_500_in_strimzi: false, message: message.into(), violations: Vec::new() }
    }

    /// Returns the failure of a parameter that does not match its schema.
    pub(crate) fn invalid_parameter(message: String) -> Failure {
        Failure { violations: vec![message.clone()], ..Failure::new(400, message) }
    }

    /// Returns a failure that has this status only with precise errors, and otherwise 500.
    pub fn imprecise(status: u16, message: impl Into<String>) -> Failure {
        Failure { is_500_in_strimzi: true, ..Failure::new(status, message) }
    }

    /// Returns the failure of any request for a consumer that does not exist.
    pub fn unknown_consumer() -> Failure {
        Failure::new(404, "the consumer instance was not found; create it again")
    }

    /// Returns the failure of a consumer whose name is in use.
    pub fn name_taken() -> Failure {
        Failure::new(409, "name: the group already has a consumer instance of this name; delete it, or choose another")
    }

    /// Returns the failure of a request that mixes the ways of choosing partitions.
    pub fn mixed_subscription() -> Failure {
        Failure::new(409, "topics, a topic_pattern and assigned partitions are mutually exclusive")
    }

    /// Returns the status that is sent.
    pub fn status(&self, is_precise: bool) -> u16 {
        if self.is_500_in_strimzi && !is_precise { 500 } else { self.status }
    }

    /// Returns the error body.
    pub fn body(&self, is_precise: bool) -> Value {
        let mut body = json!({ "error_code": self.status(is_precise), "message": self.message });
        if !self.violations.is_empty() {
            body["validation_errors"] = json!(self.violations);
        }
        body
    }
}

/// Shortens untrusted text for a message.
pub(crate) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(EXCERPT_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}
