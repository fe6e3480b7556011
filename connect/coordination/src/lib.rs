//! The decisions of the native Connect worker, without I/O. `ottla-worker` is its shell.
//!
//! [`configs`], [`statuses`] and [`offsets`] replay and encode Connect's three internal topics, in the formats of Apache's
//! worker. [`assignment`] spreads tasks over the members of a group, [`lease`] bounds how long a member may run them, and
//! [`jobs`] decides what one worker starts and stops.
//!
//! Reading order: [`settings`], [`job`], [`configs`], [`assignment`], [`lease`], [`jobs`], [`statuses`], [`offsets`].

pub mod assignment;
pub mod configs;
pub mod job;
pub mod jobs;
pub mod lease;
pub mod offsets;
pub mod settings;
pub mod statuses;

use std::collections::BTreeMap;

use serde_json::Value;

pub use job::Job;

/// The settings of a worker, a connector or a task.
pub type Config = BTreeMap<String, String>;

/// A record of an internal topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The key. Compaction and Apache's worker compare keys as bytes.
    pub key: Vec<u8>,
    /// The value as JSON, or `None` for a tombstone.
    pub value: Option<Vec<u8>>,
}

/// Why a record was skipped. Apache's worker also skips records that it cannot read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Malformed(pub &'static str);

/// The state that results from reading an internal topic.
pub trait Replay: Default {
    /// Applies the record at this offset of its partition.
    ///
    /// # Errors
    /// If the record is malformed. It then has no effect.
    fn replay(&mut self, offset: i64, entry: &Entry) -> Result<(), Malformed>;
}

impl Entry {
    fn new(key: String, value: Option<&Value>) -> Entry {
        Entry { key: key.into_bytes(), value: value.map(|value| value.to_string().into_bytes()) }
    }

    fn text_key(&self) -> Result<&str, Malformed> {
        std::str::from_utf8(&self.key).map_err(|_| Malformed("the key is not UTF-8"))
    }

    /// Returns the value. JSON's `null` counts as a tombstone, as it does for Apache's converter.
    fn json(&self) -> Result<Option<Value>, Malformed> {
        let value = self.value.as_deref().map(serde_json::from_slice::<Value>).transpose();
        Ok(value.map_err(|_| Malformed("the value is not JSON"))?.filter(|value| !value.is_null()))
    }
}

/// Replays records that are written as `key value` lines. A line without a value is a tombstone.
#[cfg(test)]
fn replayed<State: Replay>(lines: &str) -> State {
    let mut state = State::default();
    for (offset, line) in (0..).zip(lines.lines().map(str::trim).filter(|line| !line.is_empty())) {
        let (key, value) = line.split_once(' ').map_or((line, None), |(key, value)| (key, Some(value.into())));
        let _malformed = state.replay(offset, &Entry { key: key.into(), value });
    }
    state
}

/// Formats records as `replayed` reads them.
#[cfg(test)]
fn lines(entries: &[Entry]) -> Vec<String> {
    let line = |entry: &Entry| [Some(&entry.key), entry.value.as_ref()].map(|part| part.cloned().unwrap_or_default());
    entries.iter().map(|entry| String::from_utf8(line(entry).join(&b' ')).unwrap().trim().to_owned()).collect()
}
