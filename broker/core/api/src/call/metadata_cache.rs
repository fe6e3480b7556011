//! Keeps the last large Metadata responses. After an election, thousands of clients ask for the same one.

use std::collections::VecDeque;
use std::sync::Arc;

use ottla_vocabulary::{NodeId, Offset, TopicId};
use ottla_waiting::{Lock, ranks};

use super::response::{Encoded, Failure, Head};

/// Enough for a few versions of clients, or for three zones.
const RESPONSES_MAX: usize = 4;

/// Everything that a response depends on, apart from its [`Head`].
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct MetadataKey {
    pub(crate) image_end: Offset,
    pub(crate) listener: String,
    pub(crate) zone: Option<String>,
    pub(crate) silent_leaders: Vec<NodeId>,
    pub(crate) cluster_operations: i32,
    /// The topics in their order. Each request is authorized by itself to find them.
    pub(crate) topics: Vec<TopicId>,
}

#[derive(Debug)]
struct Entry {
    head: Head,
    key: MetadataKey,
    response: Encoded,
}

/// The newest response comes first.
#[derive(Debug)]
pub(crate) struct MetadataCache(Lock<VecDeque<Arc<Entry>>>);

impl MetadataCache {
    pub(crate) fn new() -> MetadataCache {
        MetadataCache(Lock::new(ranks::TABLE, VecDeque::new()))
    }

    /// Returns a copy of an equal response, or builds it.
    pub(crate) fn get(
        &self,
        head: Head,
        key: MetadataKey,
        build: impl FnOnce() -> Result<Encoded, Failure>,
    ) -> Result<Encoded, Failure> {
        let Head { correlation_id, .. } = head;
        let head = Head { correlation_id: 0, ..head };
        let found = self.0.with(|entries| entries.iter().find(|entry| entry.head == head && entry.key == key).cloned());
        if let Some(entry) = found {
            let mut response = entry.response.clone();
            // The correlation id follows the frame's length.
            response.bytes[4..8].copy_from_slice(&correlation_id.to_be_bytes());
            return Ok(response);
        }
        let response = build()?;
        let entry = Arc::new(Entry { head, key, response: response.clone() });
        self.0.with(|entries| {
            entries.retain(|other| entry.key.image_end <= other.key.image_end);
            entries.push_front(entry);
            entries.truncate(RESPONSES_MAX);
        });
        Ok(response)
    }
}
