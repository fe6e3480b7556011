//! Records that own their bytes, as producers send them and consumers receive them.

use std::sync::Arc;

use ottla_vocabulary::{Offset, Timestamp};

/// A record header.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Header {
    /// Its name, by convention UTF-8 but not validated. A record may have several headers with the same name.
    pub name: Vec<u8>,
    /// Its value, or null.
    pub value: Option<Vec<u8>>,
}

/// A record to be sent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NewRecord {
    /// The key, or null. Records with the same key go to the same partition.
    pub key: Option<Vec<u8>>,
    /// The value, or null, which is a tombstone on a compacted topic.
    pub value: Option<Vec<u8>>,
    /// Its headers, in order.
    pub headers: Vec<Header>,
    /// Its timestamp; `None` for the time of sending.
    pub timestamp: Option<Timestamp>,
    /// The partition; `None` lets the partitioner choose.
    pub partition: Option<i32>,
}

/// A record that was received.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition.
    pub partition: i32,
    /// The offset.
    pub offset: Offset,
    /// The create time or the log append time, depending on the topic's configuration.
    pub timestamp: Timestamp,
    /// The key, or null.
    pub key: Option<Vec<u8>>,
    /// The value, or null.
    pub value: Option<Vec<u8>>,
    /// Its headers, in order.
    pub headers: Vec<Header>,
}

impl NewRecord {
    /// Returns the size of its key, value and headers.
    pub fn payload_bytes(&self) -> usize {
        payload_bytes([&self.key, &self.value], &self.headers)
    }
}

impl Record {
    /// Returns the size of its key, value and headers.
    pub fn payload_bytes(&self) -> usize {
        payload_bytes([&self.key, &self.value], &self.headers)
    }
}

fn payload_bytes(fields: [&Option<Vec<u8>>; 2], headers: &[Header]) -> usize {
    let values = fields.into_iter().chain(headers.iter().map(|header| &header.value)).flatten();
    values.chain(headers.iter().map(|header| &header.name)).map(Vec::len).sum()
}
