//! The offsets that a consumer's task has looked up for partitions that start at an edge.
//!
//! An offset reaches the consumer only after the records that were queued before it, and a seek discards that queue. A second
//! lookup of the end would skip the records that were written meanwhile, so the task also notes each offset here.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use ottla_vocabulary::{Offset, TopicId};

use super::offsets::Answers;
use crate::admin::members::PartitionName;

/// An offset, and the topic to which it belongs.
type Place = (Offset, Option<TopicId>);

/// The first offset that was found for each partition, shared by its clones.
#[derive(Clone, Debug, Default)]
pub(super) struct FoundEdges(Arc<Mutex<BTreeMap<PartitionName, Place>>>);

impl FoundEdges {
    /// Notes a leader's answers about these partitions, each with the id that its topic had when the request was sent.
    pub(super) fn note(&self, asked: Vec<(PartitionName, Option<TopicId>)>, answers: &Answers) {
        let mut found = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for (name, topic_id) in asked {
            if let Some(Ok(offset)) = answers.get(&name) {
                found.entry(name).or_insert((*offset, topic_id));
            }
        }
    }

    pub(super) fn get(&self, name: &PartitionName) -> Option<Place> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).get(name).copied()
    }
}
