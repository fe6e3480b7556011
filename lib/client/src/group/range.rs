//! Kafka's `range` assignor, and the encodings of subscriptions and assignments.
//!
//! All client libraries share these encodings. They are written in version 0, which every library reads. Later versions
//! only add fields for cooperative assignors.

use std::collections::{BTreeMap, BTreeSet};

use ottla_wire::consumer_protocol_assignment::{ConsumerProtocolAssignment, TopicPartition};
use ottla_wire::{ConsumerProtocolSubscription, Message, Reader, WireError, Writer};

use crate::admin::members::PartitionName;
use crate::consumer::numbers_by_topic;

/// Kafka's name for groups whose members read topics.
pub(crate) const PROTOCOL_TYPE: &str = "consumer";
/// The version that is written.
const VERSION: i16 = 0;

/// Assigns partitions to members. Each topic is split into equal ranges in the order of member ids, and the first
/// members get one extra partition each if there is a remainder.
pub fn assign(
    members: &BTreeMap<String, BTreeSet<String>>,
    partition_count: impl Fn(&str) -> usize,
) -> BTreeMap<String, BTreeSet<PartitionName>> {
    let mut assigned: BTreeMap<String, BTreeSet<PartitionName>> =
        members.keys().map(|member| (member.clone(), BTreeSet::new())).collect();
    let topics: BTreeSet<&String> = members.values().flatten().collect();
    for topic in topics {
        let readers: Vec<&String> =
            members.iter().filter(|(_, topics)| topics.contains(topic)).map(|(member, _)| member).collect();
        let count = partition_count(topic);
        let (each, more) = (count / readers.len(), count % readers.len());
        let mut partitions = 0..count as i32;
        for (index, reader) in readers.into_iter().enumerate() {
            let share = partitions.by_ref().take(each + usize::from(index < more));
            assigned.entry(reader.clone()).or_default().extend(share.map(|partition| (topic.clone(), partition)));
        }
    }
    assigned
}

/// Encodes a member's subscribed topics.
pub fn write_subscription(topics: &BTreeSet<String>) -> Result<Vec<u8>, WireError> {
    let topics = topics.iter().map(Into::into).collect();
    write(&ConsumerProtocolSubscription { topics, ..ConsumerProtocolSubscription::default() })
}

/// Decodes a member's subscribed topics.
pub fn read_subscription(bytes: &[u8]) -> Result<BTreeSet<String>, WireError> {
    let subscription: ConsumerProtocolSubscription<'_> = read(bytes)?;
    Ok(subscription.topics.iter().map(|topic| topic.into_owned()).collect())
}

/// Encodes a member's assignment.
pub fn write_assignment(partitions: &BTreeSet<PartitionName>) -> Result<Vec<u8>, WireError> {
    let topics = numbers_by_topic(partitions).into_iter();
    let topics = topics.map(|(topic, numbers)| TopicPartition { topic: topic.into(), partitions: numbers.into() });
    write(&ConsumerProtocolAssignment { assigned_partitions: topics.collect(), user_data: None })
}

/// Decodes a member's assignment. Empty input is an empty assignment.
pub fn read_assignment(bytes: &[u8]) -> Result<BTreeSet<PartitionName>, WireError> {
    if bytes.is_empty() {
        return Ok(BTreeSet::new());
    }
    let assignment: ConsumerProtocolAssignment<'_> = read(bytes)?;
    let mut partitions = BTreeSet::new();
    for topic in &assignment.assigned_partitions {
        partitions.extend(topic.partitions.iter().map(|partition| (topic.topic.to_string(), partition)));
    }
    Ok(partitions)
}

fn write<'a, Data: Message<'a>>(data: &Data) -> Result<Vec<u8>, WireError> {
    let mut writer = Writer::new();
    writer.int16(VERSION);
    data.write(&mut writer, VERSION)?;
    Ok(writer.into_bytes())
}

/// Decodes any version, including unknown newer ones, since fields are only ever appended.
fn read<'a, Data: Message<'a>>(bytes: &'a [u8]) -> Result<Data, WireError> {
    let mut reader = Reader::new(bytes);
    let version = reader.int16()?.min(Data::VERSION_MAX);
    Data::read(&mut reader, version)
}
