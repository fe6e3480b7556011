//! The records of share groups, to and from Kafka's keys and values (types 10 to 15).

use std::borrow::Cow;
use std::sync::Arc;

use ottla_vocabulary::{GroupId, MemberId, Timestamp, TopicId};
use ottla_wire::share_group_current_member_assignment_value::TopicPartitions;
use ottla_wire::share_group_state_partition_metadata_value::{TopicInfo, TopicPartitionsInfo};
use ottla_wire::share_group_target_assignment_member_value::TopicPartition;
use ottla_wire::{
    GroupRecordKey, GroupRecordValue, ShareGroupCurrentMemberAssignmentKey, ShareGroupCurrentMemberAssignmentValue,
    ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue, ShareGroupMetadataKey, ShareGroupMetadataValue,
    ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue, ShareGroupTargetAssignmentMemberKey,
    ShareGroupTargetAssignmentMemberValue, ShareGroupTargetAssignmentMetadataKey,
    ShareGroupTargetAssignmentMetadataValue, WireError,
};

use super::change::{Change, Current, Inventory, Profile};
use crate::consumer::change::{GroupEpoch, TargetEpoch};
use crate::consumer::{decode, gather, list};
use crate::record::Record;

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
pub(crate) fn read(key: &GroupRecordKey<'_>, value: Option<&[u8]>) -> Result<Option<Record>, WireError> {
    let (group, change) = match key {
        GroupRecordKey::ShareGroupMetadata(key) => {
            let read = |one: ShareGroupMetadataValue| GroupEpoch { epoch: one.epoch, topics_hash: one.metadata_hash };
            (&key.group_id, Change::Epoch(decode(value)?.map(read)))
        }
        GroupRecordKey::ShareGroupMemberMetadata(key) => {
            let read = |one: ShareGroupMemberMetadataValue<'_>| Profile {
                rack: one.rack_id.map(Cow::into_owned),
                client_id: one.client_id.into_owned(),
                client_host: one.client_host.into_owned(),
                topics: one.subscribed_topic_names.iter().map(Cow::into_owned).collect(),
            };
            (&key.group_id, Change::Member(MemberId::new(&key.member_id), decode(value)?.map(read).map(Arc::new)))
        }
        GroupRecordKey::ShareGroupTargetAssignmentMetadata(key) => {
            let read = |one: ShareGroupTargetAssignmentMetadataValue| TargetEpoch {
                epoch: one.assignment_epoch,
                at: Timestamp(one.assignment_timestamp),
            };
            (&key.group_id, Change::TargetEpoch(decode(value)?.map(read)))
        }
        GroupRecordKey::ShareGroupTargetAssignmentMember(key) => {
            let read = |one: ShareGroupTargetAssignmentMemberValue<'_>| {
                Arc::new(gather(one.topic_partitions.iter().map(|topic| (topic.topic_id, topic.partitions))))
            };
            (&key.group_id, Change::Target(MemberId::new(&key.member_id), decode(value)?.map(read)))
        }
        GroupRecordKey::ShareGroupCurrentMemberAssignment(key) => {
            let read = |one: ShareGroupCurrentMemberAssignmentValue<'_>| Current {
                epoch: one.member_epoch,
                previous_epoch: one.previous_member_epoch,
                assigned: Arc::new(gather(one.assigned_partitions.iter().map(|one| (one.topic_id, one.partitions)))),
            };
            (&key.group_id, Change::Current(MemberId::new(&key.member_id), decode(value)?.map(read)))
        }
        GroupRecordKey::ShareGroupStatePartitionMetadata(key) => {
            (&key.group_id, Change::Inventory(decode(value)?.as_ref().map(read_inventory).map(Arc::new)))
        }
        _ => return Ok(None),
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
