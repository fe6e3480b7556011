//! The records of share groups, to and from Kafka's keys and values (types 10 to 15).

use std::borrow::Cow;
use std::sync::Arc;

use ottla_vocabulary::{GroupId, MemberId, PartitionIndex, Timestamp, TopicId, Uuid};
use ottla_wire::share_group_current_member_assignment_value::TopicPartitions;
use ottla_wire::share_group_state_partition_metadata_value::{TopicInfo, TopicPartitionsInfo};
use ottla_wire::share_group_target_assignment_member_value::TopicPartition;
use ottla_wire::{
    Array, GroupRecordKey, GroupRecordValue, ShareGroupCurrentMemberAssignmentKey,
    ShareGroupCurrentMemberAssignmentValue, ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue,
    ShareGroupMetadataKey, ShareGroupMetadataValue, ShareGroupStatePartitionMetadataKey,
    ShareGroupStatePartitionMetadataValue, ShareGroupTargetAssignmentMemberKey, ShareGroupTargetAssignmentMemberValue,
    ShareGroupTargetAssignmentMetadataKey, ShareGroupTargetAssignmentMetadataValue, Union, WireError,
};

use super::change::{Change, Current, Inventory, Profile};
use crate::consumer::change::{GroupEpoch, Partitions, TargetEpoch, by_topic};
use crate::record::{Record, RecordError};

/// The only version of these values.
const VERSION: i16 = 0;

/// The state of every member.
const STABLE: i8 = 0;

/// Returns the key and the value of a change.
pub(crate) fn write(group: &GroupId, change: &Change) -> Result<(Vec<u8>, Option<Vec<u8>>), WireError> {
    let group_id = Cow::Borrowed(group.as_str());
    let (key, value): (GroupRecordKey<'_>, Option<GroupRecordValue<'_>>) = match change {
        Change::Epoch(value) => {
            let value = value.map(|one| ShareGroupMetadataValue { epoch: one.epoch, metadata_hash: one.topics_hash });
            (ShareGroupMetadataKey { group_id }.into(), value.map(Into::into))
        }
        Change::Member(member, value) => {
            let value = value.as_deref().map(|profile| ShareGroupMemberMetadataValue {
                rack_id: profile.rack.as_deref().map(Into::into),
                client_id: profile.client_id.as_str().into(),
                client_host: profile.client_host.as_str().into(),
                subscribed_topic_names: profile.topics.iter().map(Into::into).collect(),
            });
            (ShareGroupMemberMetadataKey { group_id, member_id: member.as_str().into() }.into(), value.map(Into::into))
        }
        Change::TargetEpoch(value) => {
            let value = value.map(|one| ShareGroupTargetAssignmentMetadataValue {
                assignment_epoch: one.epoch,
                assignment_timestamp: one.at.0,
            });
            (ShareGroupTargetAssignmentMetadataKey { group_id }.into(), value.map(Into::into))
        }
        Change::Target(member, value) => {
            let key = ShareGroupTargetAssignmentMemberKey { group_id, member_id: member.as_str().into() };
            let value = value.as_deref().map(|target| ShareGroupTargetAssignmentMemberValue {
                topic_partitions: list(target, |topic_id, partitions| TopicPartition { topic_id, partitions }),
            });
            (key.into(), value.map(Into::into))
        }
        Change::Current(member, value) => {
            let key = ShareGroupCurrentMemberAssignmentKey { group_id, member_id: member.as_str().into() };
            let value = value.as_ref().map(|current| ShareGroupCurrentMemberAssignmentValue {
                member_epoch: current.epoch,
                previous_member_epoch: current.previous_epoch,
                state: STABLE,
                assigned_partitions: list(&current.assigned, |topic_id, partitions| TopicPartitions {
                    topic_id,
                    partitions,
                }),
            });
            (key.into(), value.map(Into::into))
        }
        Change::Inventory(value) => {
            (ShareGroupStatePartitionMetadataKey { group_id }.into(), value.as_deref().map(inventory_value))
        }
    };
    Ok((key.to_bytes()?, value.map(|value| value.to_bytes(VERSION)).transpose()?))
}

/// Parses a record, or returns `None` if it is not one of a share group.
pub(crate) fn read(key: &GroupRecordKey<'_>, value: Option<&[u8]>) -> Result<Option<Record>, RecordError> {
    use {GroupRecordKey as Key, GroupRecordValue as Value};

    let (group, tombstone) = match key {
        Key::ShareGroupMetadata(key) => (&key.group_id, Change::Epoch(None)),
        Key::ShareGroupMemberMetadata(key) => (&key.group_id, Change::Member(MemberId::new(&key.member_id), None)),
        Key::ShareGroupTargetAssignmentMetadata(key) => (&key.group_id, Change::TargetEpoch(None)),
        Key::ShareGroupTargetAssignmentMember(key) => {
            (&key.group_id, Change::Target(MemberId::new(&key.member_id), None))
        }
        Key::ShareGroupCurrentMemberAssignment(key) => {
            (&key.group_id, Change::Current(MemberId::new(&key.member_id), None))
        }
        Key::ShareGroupStatePartitionMetadata(key) => (&key.group_id, Change::Inventory(None)),
        _ => return Ok(None),
    };
    let change = match (value.map(|bytes| Value::from_bytes(key.kind(), bytes)).transpose()?, tombstone) {
        (None, tombstone) => tombstone,
        (Some(Value::ShareGroupMetadata(value)), _) => {
            Change::Epoch(Some(GroupEpoch { epoch: value.epoch, topics_hash: value.metadata_hash }))
        }
        (Some(Value::ShareGroupMemberMetadata(value)), Change::Member(member, _)) => {
            let profile = Profile {
                rack: value.rack_id.map(Cow::into_owned),
                client_id: value.client_id.into_owned(),
                client_host: value.client_host.into_owned(),
                topics: value.subscribed_topic_names.iter().map(Cow::into_owned).collect(),
            };
            Change::Member(member, Some(Arc::new(profile)))
        }
        (Some(Value::ShareGroupTargetAssignmentMetadata(value)), _) => {
            let at = Timestamp(value.assignment_timestamp);
            Change::TargetEpoch(Some(TargetEpoch { epoch: value.assignment_epoch, at }))
        }
        (Some(Value::ShareGroupTargetAssignmentMember(value)), Change::Target(member, _)) => {
            let target = gather(value.topic_partitions.iter().map(|one| (one.topic_id, one.partitions)));
            Change::Target(member, Some(Arc::new(target)))
        }
        (Some(Value::ShareGroupCurrentMemberAssignment(value)), Change::Current(member, _)) => {
            let assigned = Arc::new(gather(value.assigned_partitions.iter().map(|one| (one.topic_id, one.partitions))));
            let current = Current { epoch: value.member_epoch, previous_epoch: value.previous_member_epoch, assigned };
            Change::Current(member, Some(current))
        }
        (Some(Value::ShareGroupStatePartitionMetadata(value)), _) => {
            Change::Inventory(Some(Arc::new(read_inventory(&value))))
        }
        (Some(other), _) => return Err(RecordError::Mismatch { key: key.kind(), value: other.kind() }),
    };
    Ok(Some(Record::Share { group: GroupId::new(group), change }))
}

fn inventory_value(inventory: &Inventory) -> GroupRecordValue<'_> {
    let name = |id| Cow::Borrowed(inventory.names.get(&TopicId(id)).map_or("", String::as_str));
    let named = |topic_id, partitions| TopicPartitionsInfo { topic_id, topic_name: name(topic_id), partitions };
    let deleting = inventory.deleting.iter().map(|id| TopicInfo { topic_id: id.0, topic_name: name(id.0) });
    GroupRecordValue::from(ShareGroupStatePartitionMetadataValue {
        initializing_topics: list(&inventory.initializing, named),
        initialized_topics: list(&inventory.initialized, named),
        deleting_topics: deleting.collect(),
    })
}

fn read_inventory(value: &ShareGroupStatePartitionMetadataValue<'_>) -> Inventory {
    let lists = [&value.initializing_topics, &value.initialized_topics];
    let [initializing, initialized] = lists.map(|list| gather(list.iter().map(|one| (one.topic_id, one.partitions))));
    let names = lists.into_iter().flatten().map(|one| (one.topic_id, one.topic_name));
    let names = names.chain(value.deleting_topics.iter().map(|one| (one.topic_id, one.topic_name)));
    Inventory {
        initializing,
        initialized,
        deleting: value.deleting_topics.iter().map(|one| TopicId(one.topic_id)).collect(),
        names: names.map(|(id, name)| (TopicId(id), name.into_owned())).collect(),
    }
}

fn list<'a, T>(partitions: &Partitions, entry: impl Fn(Uuid, Array<'a, i32>) -> T) -> Array<'a, T> {
    by_topic(partitions.iter().copied()).into_iter().map(|(topic, indexes)| entry(topic.0, indexes.into())).collect()
}

fn gather<'a>(topics: impl Iterator<Item = (Uuid, Array<'a, i32>)>) -> Partitions {
    let mut partitions = Partitions::new();
    for (topic, indexes) in topics {
        partitions.extend(indexes.iter().map(|index| (TopicId(topic), PartitionIndex(index))));
    }
    partitions
}
