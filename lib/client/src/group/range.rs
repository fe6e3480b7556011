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
pub(super) fn assign(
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
pub(super) fn write_subscription(topics: &BTreeSet<String>) -> Result<Vec<u8>, WireError> {
    let topics = topics.iter().map(Into::into).collect();
    write(&ConsumerProtocolSubscription { topics, ..ConsumerProtocolSubscription::default() })
}

/// Decodes a member's subscribed topics.
pub(super) fn read_subscription(bytes: &[u8]) -> Result<BTreeSet<String>, WireError> {
    let subscription: ConsumerProtocolSubscription<'_> = read(bytes)?;
    Ok(subscription.topics.iter().map(|topic| topic.into_owned()).collect())
}

/// Encodes a member's assignment.
pub(super) fn write_assignment(partitions: &BTreeSet<PartitionName>) -> Result<Vec<u8>, WireError> {
    let topics = numbers_by_topic(partitions).into_iter();
    let topics = topics.map(|(topic, numbers)| TopicPartition { topic: topic.into(), partitions: numbers.into() });
    write(&ConsumerProtocolAssignment { assigned_partitions: topics.collect(), user_data: None })
}

/// Decodes a member's assignment. Empty input is an empty assignment.
pub(crate) fn read_assignment(bytes: &[u8]) -> Result<BTreeSet<PartitionName>, WireError> {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn topics(names: &str) -> BTreeSet<String> {
        names.split(' ').map(str::to_owned).collect()
    }

    /// Returns the partitions of each member, as `member: topic-partition …`.
    fn assigned(members: &[(&str, &str)]) -> Vec<String> {
        let members = members.iter().map(|(member, names)| ((*member).to_owned(), topics(names))).collect();
        let counts = BTreeMap::from([("five", 5), ("two", 2)]);
        let assigned = assign(&members, |topic| counts.get(topic).copied().unwrap_or(0));
        let line = |(member, partitions): (String, BTreeSet<PartitionName>)| {
            let names: Vec<_> = partitions.iter().map(|(topic, partition)| format!("{topic}-{partition}")).collect();
            format!("{member}: {}", names.join(" "))
        };
        assigned.into_iter().map(line).collect()
    }

    #[test]
    fn members_get_ranges_of_each_topic() {
        assert_eq!(
            assigned(&[("b", "five two"), ("a", "five two absent"), ("c", "five")]),
            ["a: five-0 five-1 two-0", "b: five-2 five-3 two-1", "c: five-4"]
        );
        assert_eq!(assigned(&[("a", "two"), ("b", "two"), ("c", "two")]), ["a: two-0", "b: two-1", "c: "]);
    }

    #[test]
    fn the_bytes_are_those_of_javas_consumer_protocol() {
        let subscription = [&[0, 0, 0, 0, 0, 1, 0, 1][..], b"t", &[255; 4]].concat();
        assert_eq!(write_subscription(&topics("t")).unwrap(), subscription);
        assert_eq!(read_subscription(&subscription).unwrap(), topics("t"));
        let newer = [&[0, 99][..], &subscription[2..], &[0, 0, 0, 0, 255, 255, 255, 255, 255, 255, 7]].concat();
        assert_eq!(read_subscription(&newer).unwrap(), topics("t"));

        let partitions = BTreeSet::from([("t".to_owned(), 3)]);
        let assignment = [&[0, 0, 0, 0, 0, 1, 0, 1][..], b"t", &[0, 0, 0, 1, 0, 0, 0, 3], &[255; 4]].concat();
        assert_eq!(write_assignment(&partitions).unwrap(), assignment);
        assert_eq!(read_assignment(&assignment).unwrap(), partitions);
        assert_eq!(read_assignment(&[]).unwrap(), BTreeSet::new());
    }
}
