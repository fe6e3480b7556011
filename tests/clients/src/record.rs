//! A record as the client programs read and write it: one line of JSON.

use serde::{Deserialize, Serialize};

/// A record to produce, or a consumed one with its position.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Record {
    /// The key, none for a record without one.
    pub key: Option<String>,
    /// The value, none for a tombstone.
    pub value: Option<String>,
    /// Headers in their order.
    #[serde(default)]
    pub headers: Vec<(String, String)>,
    /// The partition that it was read from.
    #[serde(default, skip_serializing)]
    pub partition: i32,
    /// The offset that it was read at.
    #[serde(default, skip_serializing)]
    pub offset: i64,
    /// Its time, in milliseconds since 1970.
    #[serde(default, skip_serializing)]
    pub timestamp: i64,
}

impl Record {
    /// Reads a line of a program's output. Returns `None` unless it is a whole record.
    pub fn parse(line: &str) -> Option<Record> {
        serde_json::from_str(line).ok()
    }

    /// Returns the key, value and headers.
    pub fn content(&self) -> (Option<&str>, Option<&str>, &[(String, String)]) {
        (self.key.as_deref(), self.value.as_deref(), &self.headers)
    }
}
