//! The subscriptions and assignments that classic consumers exchange as bytes inside JoinGroup and SyncGroup.

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_vocabulary::PartitionIndex;
use ottla_wire::consumer_protocol_assignment::TopicPartition;
use ottla_wire::{Array, ConsumerProtocolAssignment, ConsumerProtocolSubscription, Message, Reader};

use super::change::{PartitionId, Partitions, by_topic};
use super::topics::Cluster;

/// A classic consumer's subscription.
pub(super) struct Subscription {
    pub(super) topics: BTreeSet<String>,
    pub(super) rack: Option<String>,
    /// The partitions that it still owns while it joins (KIP-429).
    pub(super) owned: Partitions,
}

/// Why a classic assignment cannot be converted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Unusable {
    Malformed,
    /// A custom assignor has added data, which our assignors would lose.
    HasUserData,
}

/// Decodes a subscription. Later versions only add fields, so they are read as the latest known one.
pub(crate) fn read_subscription(bytes: &[u8]) -> Option<ConsumerProtocolSubscription<'_>> {
    let mut reader = Reader::new(bytes);
    let version = reader.int16().ok()?.min(ConsumerProtocolSubscription::VERSION_MAX);
    ConsumerProtocolSubscription::read(&mut reader, version).ok()
}

fn decode_assignment(bytes: &[u8]) -> Option<ConsumerProtocolAssignment<'_>> {
    let mut reader = Reader::new(bytes);
    let version = reader.int16().ok()?.min(ConsumerProtocolAssignment::VERSION_MAX);
    ConsumerProtocolAssignment::read(&mut reader, version).ok()
}

impl Cluster {
    pub(super) fn read_subscription(&self, bytes: &[u8]) -> Option<Subscription> {
        let subscription = read_subscription(bytes)?;
        let owned = subscription.owned_partitions.iter().map(|topic| (topic.topic, topic.partitions));
        Some(Subscription {
            topics: subscription.topics.iter().map(Cow::into_owned).collect(),
            owned: self.existing(owned),
            rack: subscription.rack_id.filter(|rack| !rack.is_empty()).map(Cow::into_owned),
        })
    }

    /// Decodes an assignment. A member that has never synced has an empty one.
    pub(super) fn read_assignment(&self, bytes: &[u8]) -> Result<Partitions, Unusable> {
        if bytes.is_empty() {
            return Ok(Partitions::new());
        }
        let assignment = decode_assignment(bytes).ok_or(Unusable::Malformed)?;
        if assignment.user_data.is_some_and(|data| !data.is_empty()) {
            return Err(Unusable::HasUserData);
        }
        Ok(self.existing(assignment.assigned_partitions.iter().map(|topic| (topic.topic, topic.partitions))))
    }

    /// Returns the partitions of an assignment, whatever else it contains; none if it is malformed.
    pub(crate) fn assigned_partitions(&self, bytes: &[u8]) -> Partitions {
        let Some(assignment) = decode_assignment(bytes) else { return Partitions::new() };
        self.existing(assignment.assigned_partitions.iter().map(|topic| (topic.topic, topic.partitions)))
    }

    /// Encodes sorted partitions as an assignment, in the version of the member's subscription.
    pub(super) fn write_assignment(
        &self,
        partitions: impl Iterator<Item = PartitionId>,
        subscription: &[u8],
    ) -> Vec<u8> {
        let version = Reader::new(subscription).int16().unwrap_or(0).clamp(0, ConsumerProtocolAssignment::VERSION_MAX);
        let topics = by_topic(partitions).into_iter().filter_map(|(id, indexes)| {
            let topic = self.image().topics.get(id)?;
            Some(TopicPartition { topic: topic.name.as_str().into(), partitions: indexes.into() })
        });
        let assignment = ConsumerProtocolAssignment { assigned_partitions: topics.collect(), user_data: None };
        let body = assignment.to_bytes(version).expect("the version is known, and topic names are short");
        [&version.to_be_bytes()[..], &body].concat()
    }

    /// Returns those of the named partitions that exist.
    fn existing<'a>(&self, topics: impl Iterator<Item = (Cow<'a, str>, Array<'a, i32>)>) -> Partitions {
        let mut partitions = Partitions::new();
        for (name, indexes) in topics {
            let Some(topic) = self.topic(&name) else { continue };
            let indexes = indexes.iter().map(PartitionIndex).filter(|index| topic.partition(*index).is_some());
            partitions.extend(indexes.map(|index| (topic.id, index)));
        }
        partitions
    }
}
