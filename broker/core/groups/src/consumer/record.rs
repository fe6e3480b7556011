//! The records of consumer groups, to and from Kafka's keys and values (types 3 to 8 and 16).

use std::borrow::Cow;
use std::collections::BTreeSet;

use ottla_vocabulary::{GroupId, MemberId, PartitionIndex, Timestamp, TopicId, Uuid};
use ottla_wire::consumer_group_current_member_assignment_value::TopicPartitions;
use ottla_wire::consumer_group_member_metadata_value::{ClassicMemberMetadata, ClassicProtocol};
use ottla_wire::consumer_group_target_assignment_member_value::TopicPartition;
use ottla_wire::{
    Array, ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue,
    ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey,
    ConsumerGroupMetadataValue, ConsumerGroupPartitionMetadataKey, ConsumerGroupRegularExpressionKey,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberKey,
    ConsumerGroupTargetAssignmentMemberValue, ConsumerGroupTargetAssignmentMetadataKey,
    ConsumerGroupTargetAssignmentMetadataValue, GroupRecordKey, GroupRecordValue, Message, Reader, WireError,
};

use super::change::{
    Change, ClassicProfile, Current, GroupEpoch, Held, Matches, MemberState, Partitions, Profile, TargetEpoch, by_topic,
};
use crate::record::Record;
use crate::request::Protocol;

/// The only version of these values. Later additions are tagged fields.
const VERSION: i16 = 0;

/// Returns the key and the value of a change.
pub(crate) fn write(group: &GroupId, change: &Change) -> Result<(Vec<u8>, Option<Vec<u8>>), WireError> {
    let group_id = Cow::Borrowed(group.as_str());
    let (key, value): (GroupRecordKey<'_>, Option<GroupRecordValue<'_>>) = match change {
        Change::Epoch(value) => {
            let value =
                value.map(|one| ConsumerGroupMetadataValue { epoch: one.epoch, metadata_hash: one.topics_hash });
            (ConsumerGroupMetadataKey { group_id }.into(), value.map(Into::into))
        }
        Change::LegacyTopics(value) => {
            let key = GroupRecordKey::from(ConsumerGroupPartitionMetadataKey { group_id });
            return Ok((key.to_bytes()?, value.clone()));
        }
        Change::Member(member, value) => {
            let key = ConsumerGroupMemberMetadataKey { group_id, member_id: member.as_str().into() };
            (key.into(), value.as_deref().map(|profile| profile_value(profile).into()))
        }
        Change::TargetEpoch(value) => {
            let value = value.map(|one| ConsumerGroupTargetAssignmentMetadataValue {
                assignment_epoch: one.epoch,
                assignment_timestamp: one.at.0,
            });
            (ConsumerGroupTargetAssignmentMetadataKey { group_id }.into(), value.map(Into::into))
        }
        Change::Target(member, value) => {
            let key = ConsumerGroupTargetAssignmentMemberKey { group_id, member_id: member.as_str().into() };
            let value = value.as_ref().map(|target| ConsumerGroupTargetAssignmentMemberValue {
                topic_partitions: list(target, |topic_id, partitions| TopicPartition { topic_id, partitions }),
            });
            (key.into(), value.map(Into::into))
        }
        Change::Current(member, value) => {
            let key = ConsumerGroupCurrentMemberAssignmentKey { group_id, member_id: member.as_str().into() };
            (key.into(), value.as_ref().map(|current| current_value(current).into()))
        }
        Change::Pattern(pattern, value) => {
            let key = ConsumerGroupRegularExpressionKey { group_id, regular_expression: pattern.as_str().into() };
            let value = value.as_ref().map(|one| ConsumerGroupRegularExpressionValue {
                topics: names_value(&one.topics),
                version: one.version,
                timestamp: one.at.0,
            });
            (key.into(), value.map(Into::into))
        }
    };
    Ok((key.to_bytes()?, value.map(|value| value.to_bytes(VERSION)).transpose()?))
}

/// Reads a record of a consumer group. Returns `None` for a key of another kind.
pub(crate) fn read(key: &GroupRecordKey<'_>, value: Option<&[u8]>) -> Result<Option<Record>, WireError> {
    let (group, change) = match key {
        GroupRecordKey::ConsumerGroupMetadata(key) => {
            let read =
                |one: ConsumerGroupMetadataValue| GroupEpoch { epoch: one.epoch, topics_hash: one.metadata_hash };
            (&key.group_id, Change::Epoch(decode(value)?.map(read)))
        }
        GroupRecordKey::ConsumerGroupPartitionMetadata(key) => {
            (&key.group_id, Change::LegacyTopics(value.map(<[u8]>::to_vec)))
        }
        GroupRecordKey::ConsumerGroupMemberMetadata(key) => {
            let profile = decode(value)?.map(read_profile).map(Box::new);
            (&key.group_id, Change::Member(MemberId::new(&key.member_id), profile))
        }
        GroupRecordKey::ConsumerGroupTargetAssignmentMetadata(key) => {
            let read = |one: ConsumerGroupTargetAssignmentMetadataValue| TargetEpoch {
                epoch: one.assignment_epoch,
                at: Timestamp(one.assignment_timestamp),
            };
            (&key.group_id, Change::TargetEpoch(decode(value)?.map(read)))
        }
        GroupRecordKey::ConsumerGroupTargetAssignmentMember(key) => {
            let read = |one: ConsumerGroupTargetAssignmentMemberValue<'_>| {
                gather(one.topic_partitions.iter().map(|topic| (topic.topic_id, topic.partitions)))
            };
            (&key.group_id, Change::Target(MemberId::new(&key.member_id), decode(value)?.map(read)))
        }
        GroupRecordKey::ConsumerGroupCurrentMemberAssignment(key) => {
            (&key.group_id, Change::Current(MemberId::new(&key.member_id), decode(value)?.as_ref().map(read_current)))
        }
        GroupRecordKey::ConsumerGroupRegularExpression(key) => {
            let read = |one: ConsumerGroupRegularExpressionValue<'_>| Matches {
                topics: one.topics.iter().map(Cow::into_owned).collect(),
                version: one.version,
                at: Timestamp(one.timestamp),
            };
            (&key.group_id, Change::Pattern(key.regular_expression.to_string(), decode(value)?.map(read)))
        }
        _ => return Ok(None),
    };
    Ok(Some(Record::Consumer { group: GroupId::new(group), change }))
}

/// Decodes a value, which starts with its version.
pub(crate) fn decode<'a, M: Message<'a>>(value: Option<&'a [u8]>) -> Result<Option<M>, WireError> {
    let Some(bytes) = value else { return Ok(None) };
    let mut reader = Reader::new(bytes);
    let version = reader.int16()?;
    M::read(&mut reader, version).map(Some)
}

fn names_value(names: &BTreeSet<String>) -> Array<'_, Cow<'_, str>> {
    names.iter().map(|name| name.as_str().into()).collect()
}

fn profile_value(profile: &Profile) -> ConsumerGroupMemberMetadataValue<'_> {
    let classic = profile.classic.as_ref().map(|classic| {
        let protocols = classic.protocols.iter();
        let protocols =
            protocols.map(|one| ClassicProtocol { name: (&one.name).into(), metadata: (&one.metadata).into() });
        ClassicMemberMetadata {
            session_timeout_ms: classic.session_timeout_ms,
            supported_protocols: protocols.collect(),
        }
    });
    ConsumerGroupMemberMetadataValue {
        instance_id: profile.instance.as_deref().map(Into::into),
        rack_id: profile.rack.as_deref().map(Into::into),
        client_id: profile.client_id.as_str().into(),
        client_host: profile.client_host.as_str().into(),
        subscribed_topic_names: names_value(&profile.topics),
        subscribed_topic_regex: Some(profile.pattern.as_str().into()),
        rebalance_timeout_ms: profile.rebalance_timeout_ms,
        server_assignor: profile.assignor.as_deref().map(Into::into),
        classic_member_metadata: classic,
    }
}

fn read_profile(value: ConsumerGroupMemberMetadataValue<'_>) -> Profile {
    // A record without the tagged field decodes to an empty struct, and a classic member offers at least one protocol.
    let classic = value.classic_member_metadata.filter(|classic| !classic.supported_protocols.is_empty());
    let classic = classic.map(|classic| {
        let protocols = classic.supported_protocols.iter();
        let protocols = protocols.map(|one| Protocol { name: one.name.into(), metadata: one.metadata.into() });
        ClassicProfile { session_timeout_ms: classic.session_timeout_ms, protocols: protocols.collect() }
    });
    Profile {
        instance: value.instance_id.map(Cow::into_owned),
        rack: value.rack_id.map(Cow::into_owned),
        client_id: value.client_id.into_owned(),
        client_host: value.client_host.into_owned(),
        topics: value.subscribed_topic_names.iter().map(Cow::into_owned).collect(),
        pattern: value.subscribed_topic_regex.unwrap_or_default().into_owned(),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        assignor: value.server_assignor.map(Cow::into_owned),
        classic,
    }
}

/// Lists partitions by topic.
pub(crate) fn list<'a, T>(partitions: &Partitions, entry: impl Fn(Uuid, Array<'a, i32>) -> T) -> Array<'a, T> {
    by_topic(partitions.iter().copied()).into_iter().map(|(topic, indexes)| entry(topic.0, indexes.into())).collect()
}

/// The inverse of [`list`].
pub(crate) fn gather<'a>(topics: impl Iterator<Item = (Uuid, Array<'a, i32>)>) -> Partitions {
    let mut partitions = Partitions::new();
    for (topic, indexes) in topics {
        partitions.extend(indexes.iter().map(|index| (TopicId(topic), PartitionIndex(index))));
    }
    partitions
}

fn current_value<'a>(current: &Current) -> ConsumerGroupCurrentMemberAssignmentValue<'a> {
    ConsumerGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: match current.state {
            MemberState::Stable => 0,
            MemberState::Unrevoked => 1,
            MemberState::Unreleased => 2,
            MemberState::Unknown => 127,
        },
        assigned_partitions: held_value(&current.assigned),
        partitions_pending_revocation: held_value(&current.revoking),
    }
}

fn read_current(value: &ConsumerGroupCurrentMemberAssignmentValue<'_>) -> Current {
    Current {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        state: match value.state {
            0 => MemberState::Stable,
            1 => MemberState::Unrevoked,
            2 => MemberState::Unreleased,
            _ => MemberState::Unknown,
        },
        assigned: read_held(&value.assigned_partitions, value.member_epoch),
        revoking: read_held(&value.partitions_pending_revocation, value.member_epoch),
    }
}

fn held_value<'a>(held: &Held) -> Array<'a, TopicPartitions<'a>> {
    let mut epochs = held.values().copied();
    let topics = by_topic(held.keys().copied()).into_iter().map(|(topic, indexes)| TopicPartitions {
        topic_id: topic.0,
        assignment_epochs: Some(epochs.by_ref().take(indexes.len()).collect()),
        partitions: indexes.into(),
    });
    topics.collect()
}

/// Kafka wrote no assignment epochs before 4.3. The member epoch takes their place.
fn read_held<'a>(topics: &Array<'a, TopicPartitions<'a>>, member_epoch: i32) -> Held {
    let mut held = Held::new();
    for topic in topics {
        let epochs = topic.assignment_epochs.filter(|epochs| epochs.len() == topic.partitions.len());
        let epochs = epochs.iter().flatten().chain(std::iter::repeat(member_epoch.max(0)));
        let partitions = topic.partitions.iter().map(|index| (TopicId(topic.topic_id), PartitionIndex(index)));
        held.extend(partitions.zip(epochs));
    }
    held
}
