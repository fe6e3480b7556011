//! The records of streams groups, to and from Kafka's keys and values (types 17 and 19 to 23).

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::{GroupId, MemberId, Timestamp};
use ottla_wire::streams_group_metadata_value::LastAssignmentConfig;
use ottla_wire::streams_group_topology_value::{self as topology_value, CopartitionGroup, TopicConfig, TopicInfo};
use ottla_wire::{
    GroupRecordKey, GroupRecordValue, StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue,
    StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue, StreamsGroupMetadataKey, StreamsGroupMetadataValue,
    StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberValue,
    StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue, StreamsGroupTopologyKey,
    StreamsGroupTopologyValue, WireError, streams_group_current_member_assignment_value as current_value,
    streams_group_member_metadata_value as member_value, streams_group_target_assignment_member_value as target_value,
};

use super::change::{
    Change, Current, Endpoint, GroupEpoch, MemberState, Profile, Role, TargetEpoch, Tasks, add_tasks, by_subtopology,
};
use super::topology::{Copartition, InternalTopic, Subtopology, Topology};
use crate::consumer::decode;
use crate::record::Record;

/// The only version of these values. Later additions are tagged fields.
const VERSION: i16 = 0;

/// The codes of member states. They differ from those of consumer groups.
const STATES: [(MemberState, i8); 3] =
    [(MemberState::Stable, 1), (MemberState::Unrevoked, 2), (MemberState::Unreleased, 3)];
const UNKNOWN_STATE: i8 = 127;

/// Returns the key and the value of a change.
pub(crate) fn write(group: &GroupId, change: &Change) -> Result<(Vec<u8>, Option<Vec<u8>>), WireError> {
    let group_id = Cow::Borrowed(group.as_str());
    let (key, value): (GroupRecordKey<'_>, Option<GroupRecordValue<'_>>) = match change {
        Change::Epoch(value) => (StreamsGroupMetadataKey { group_id }.into(), value.as_ref().map(write_epoch)),
        Change::Topology(value) => (StreamsGroupTopologyKey { group_id }.into(), value.as_deref().map(write_topology)),
        Change::Member(member, value) => {
            let key = StreamsGroupMemberMetadataKey { group_id, member_id: member.as_str().into() };
            (key.into(), value.as_deref().map(write_profile))
        }
        Change::TargetEpoch(value) => {
            let value = value.map(|one| StreamsGroupTargetAssignmentMetadataValue {
                assignment_epoch: one.epoch,
                assignment_timestamp: one.at.0,
            });
            (StreamsGroupTargetAssignmentMetadataKey { group_id }.into(), value.map(Into::into))
        }
        Change::Target(member, value) => {
            let key = StreamsGroupTargetAssignmentMemberKey { group_id, member_id: member.as_str().into() };
            (key.into(), value.as_ref().map(write_target))
        }
        Change::Current(member, value) => {
            let key = StreamsGroupCurrentMemberAssignmentKey { group_id, member_id: member.as_str().into() };
            (key.into(), value.as_ref().map(write_current))
        }
    };
    Ok((key.to_bytes()?, value.map(|value| value.to_bytes(VERSION)).transpose()?))
}

/// Reads a record of a streams group. Returns `None` for a key of another kind.
pub(crate) fn read(key: &GroupRecordKey<'_>, value: Option<&[u8]>) -> Result<Option<Record>, WireError> {
    let (group, change) = match key {
        GroupRecordKey::StreamsGroupMetadata(key) => {
            (&key.group_id, Change::Epoch(decode(value)?.as_ref().map(read_epoch)))
        }
        GroupRecordKey::StreamsGroupTopology(key) => {
            (&key.group_id, Change::Topology(decode(value)?.as_ref().map(read_topology).map(Arc::new)))
        }
        GroupRecordKey::StreamsGroupMemberMetadata(key) => {
            let profile = decode(value)?.map(read_profile).map(Box::new);
            (&key.group_id, Change::Member(MemberId::new(&key.member_id), profile))
        }
        GroupRecordKey::StreamsGroupTargetAssignmentMetadata(key) => {
            let read = |one: StreamsGroupTargetAssignmentMetadataValue| TargetEpoch {
                epoch: one.assignment_epoch,
                at: Timestamp(one.assignment_timestamp),
            };
            (&key.group_id, Change::TargetEpoch(decode(value)?.map(read)))
        }
        GroupRecordKey::StreamsGroupTargetAssignmentMember(key) => {
            (&key.group_id, Change::Target(MemberId::new(&key.member_id), decode(value)?.map(read_target)))
        }
        GroupRecordKey::StreamsGroupCurrentMemberAssignment(key) => {
            (&key.group_id, Change::Current(MemberId::new(&key.member_id), decode(value)?.map(read_current)))
        }
        _ => return Ok(None),
    };
    Ok(Some(Record::Streams { group: GroupId::new(group), change }))
}

fn write_epoch(epoch: &GroupEpoch) -> GroupRecordValue<'_> {
    let configs =
        epoch.configs.iter().map(|(key, value)| LastAssignmentConfig { key: key.into(), value: value.into() });
    GroupRecordValue::from(StreamsGroupMetadataValue {
        epoch: epoch.epoch,
        metadata_hash: epoch.topics_hash,
        validated_topology_epoch: epoch.validated_topology,
        last_assignment_configs: Some(configs.collect()),
        stored_description_topology_epoch: epoch.descriptions.0,
        failed_description_topology_epoch: epoch.descriptions.1,
    })
}

fn read_epoch(value: &StreamsGroupMetadataValue<'_>) -> GroupEpoch {
    GroupEpoch {
        epoch: value.epoch,
        topics_hash: value.metadata_hash,
        validated_topology: value.validated_topology_epoch,
        configs: value.last_assignment_configs.iter().flatten().map(|one| (one.key.into(), one.value.into())).collect(),
        descriptions: (value.stored_description_topology_epoch, value.failed_description_topology_epoch),
    }
}

fn write_topology<'a>(topology: &'a Topology) -> GroupRecordValue<'a> {
    let config = |(key, value): &'a (String, String)| TopicConfig { key: key.into(), value: value.into() };
    let topic = |topic: &'a InternalTopic| TopicInfo {
        name: topic.name.as_str().into(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        topic_configs: topic.configs.iter().map(config).collect(),
    };
    let joined = |joined: &Copartition| CopartitionGroup {
        source_topics: joined.sources.clone().into(),
        repartition_source_topics: joined.repartition_sources.clone().into(),
        ..Default::default()
    };
    let subtopologies = topology.subtopologies.iter().map(|(id, one)| topology_value::Subtopology {
        subtopology_id: Cow::Borrowed(id),
        source_topics: one.sources.iter().map(Into::into).collect(),
        state_changelog_topics: one.changelogs.iter().map(topic).collect(),
        repartition_sink_topics: one.repartition_sinks.iter().map(Into::into).collect(),
        repartition_source_topics: one.repartition_sources.iter().map(topic).collect(),
        copartition_groups: one.copartitions.iter().map(joined).collect(),
        ..Default::default()
    });
    StreamsGroupTopologyValue { epoch: topology.epoch, subtopologies: subtopologies.collect() }.into()
}

/// Skips the fields for regular expressions, which Kafka 4.4 never fills.
fn read_topology(value: &StreamsGroupTopologyValue<'_>) -> Topology {
    let topic = |topic: TopicInfo<'_>| InternalTopic {
        name: topic.name.into(),
        partitions: topic.partitions,
        replication_factor: topic.replication_factor,
        configs: topic.topic_configs.iter().map(|one| (one.key.into(), one.value.into())).collect(),
    };
    let joined = |joined: CopartitionGroup<'_>| Copartition {
        sources: joined.source_topics.iter().collect(),
        repartition_sources: joined.repartition_source_topics.iter().collect(),
    };
    let subtopologies = value.subtopologies.iter().map(|one| {
        let subtopology = Subtopology {
            sources: one.source_topics.iter().map(Into::into).collect(),
            repartition_sources: one.repartition_source_topics.iter().map(topic).collect(),
            repartition_sinks: one.repartition_sink_topics.iter().map(Into::into).collect(),
            changelogs: one.state_changelog_topics.iter().map(topic).collect(),
            copartitions: one.copartition_groups.iter().map(joined).collect(),
        };
        (one.subtopology_id.into(), subtopology)
    });
    Topology { epoch: value.epoch, subtopologies: subtopologies.collect() }
}

fn write_profile(profile: &Profile) -> GroupRecordValue<'_> {
    let tags = profile.tags.iter().map(|(key, value)| member_value::KeyValue { key: key.into(), value: value.into() });
    let endpoint = profile.endpoint.as_ref();
    GroupRecordValue::from(StreamsGroupMemberMetadataValue {
        instance_id: profile.instance.as_ref().map(Into::into),
        rack_id: profile.rack.as_ref().map(Into::into),
        client_id: profile.client_id.as_str().into(),
        client_host: profile.client_host.as_str().into(),
        rebalance_timeout_ms: profile.rebalance_timeout_ms,
        topology_epoch: profile.topology_epoch,
        process_id: profile.process.as_str().into(),
        user_endpoint: endpoint.map(|one| member_value::Endpoint { host: one.host.as_str().into(), port: one.port }),
        client_tags: tags.collect(),
    })
}

fn read_profile(value: StreamsGroupMemberMetadataValue<'_>) -> Profile {
    Profile {
        instance: value.instance_id.map(Into::into),
        rack: value.rack_id.map(Into::into),
        client_id: value.client_id.into(),
        client_host: value.client_host.into(),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        topology_epoch: value.topology_epoch,
        process: value.process_id.into(),
        endpoint: value.user_endpoint.map(|one| Endpoint { host: one.host.into(), port: one.port }),
        tags: value.client_tags.iter().map(|one| (one.key.into(), one.value.into())).collect(),
    }
}

fn write_target(target: &Tasks) -> GroupRecordValue<'_> {
    let [active_tasks, standby_tasks, warmup_tasks] = Role::ALL.map(|role| {
        by_subtopology(target, role)
            .map(|(id, indexes)| target_value::TaskIds {
                subtopology_id: Cow::Borrowed(id),
                partitions: indexes.into(),
            })
            .collect()
    });
    StreamsGroupTargetAssignmentMemberValue { active_tasks, standby_tasks, warmup_tasks }.into()
}

fn read_target(value: StreamsGroupTargetAssignmentMemberValue<'_>) -> Tasks {
    let mut tasks = Tasks::new();
    for (role, list) in Role::ALL.into_iter().zip([value.active_tasks, value.standby_tasks, value.warmup_tasks]) {
        list.iter().for_each(|one| add_tasks(&mut tasks, role, &one.subtopology_id, one.partitions.iter()));
    }
    tasks
}

fn write_current<'a>(current: &'a Current) -> GroupRecordValue<'a> {
    let list = |tasks: &'a Tasks, role| {
        let lists = by_subtopology(tasks, role).map(|(id, indexes)| {
            let active = indexes.iter().filter(|_| role == Role::Active);
            let epochs = active.filter_map(|index| current.active_since.get(&(Arc::clone(id), *index)).copied());
            let assignment_epochs = Some(epochs.collect());
            current_value::TaskIds { subtopology_id: Cow::Borrowed(id), partitions: indexes.into(), assignment_epochs }
        });
        lists.collect()
    };
    GroupRecordValue::from(StreamsGroupCurrentMemberAssignmentValue {
        member_epoch: current.epoch,
        previous_member_epoch: current.previous_epoch,
        state: STATES.iter().find(|(state, _)| *state == current.state).map_or(UNKNOWN_STATE, |(_, code)| *code),
        active_tasks: list(&current.assigned, Role::Active),
        standby_tasks: list(&current.assigned, Role::Standby),
        warmup_tasks: list(&current.assigned, Role::Warmup),
        active_tasks_pending_revocation: list(&current.revoking, Role::Active),
        standby_tasks_pending_revocation: list(&current.revoking, Role::Standby),
        warmup_tasks_pending_revocation: list(&current.revoking, Role::Warmup),
    })
}

fn read_current(value: StreamsGroupCurrentMemberAssignmentValue<'_>) -> Current {
    let mut active_since = BTreeMap::new();
    for one in value.active_tasks.iter().chain(&value.active_tasks_pending_revocation) {
        // Kafka 4.1 wrote no assignment epochs.
        let epochs = one.assignment_epochs.iter().flatten().chain(std::iter::repeat(value.member_epoch));
        let id: Arc<str> = one.subtopology_id.into();
        active_since.extend(one.partitions.iter().map(|index| (Arc::clone(&id), index)).zip(epochs));
    }
    let assigned = [value.active_tasks, value.standby_tasks, value.warmup_tasks];
    let revoking = [
        value.active_tasks_pending_revocation,
        value.standby_tasks_pending_revocation,
        value.warmup_tasks_pending_revocation,
    ];
    let [assigned, revoking] = [assigned, revoking].map(|lists| {
        let mut tasks = Tasks::new();
        for (role, list) in Role::ALL.into_iter().zip(lists) {
            list.iter().for_each(|one| add_tasks(&mut tasks, role, &one.subtopology_id, one.partitions.iter()));
        }
        tasks
    });
    let state = STATES.iter().find(|(_, code)| *code == value.state).map_or(MemberState::Unknown, |(state, _)| *state);
    let (epoch, previous_epoch) = (value.member_epoch, value.previous_member_epoch);
    Current { epoch, previous_epoch, state, assigned, revoking, active_since }
}
