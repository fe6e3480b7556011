//! The group APIs in every version.

use ottla_wire::join_group_request::JoinGroupRequestProtocol;
use ottla_wire::leave_group_request::MemberIdentity;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic};
use ottla_wire::offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics};
use ottla_wire::sync_group_request::SyncGroupRequestAssignment;

use super::*;

pub(super) fn groups(law: &mut Law) {
    membership(law);
    offsets(law);
    streams(law);
    administration(law);
}

fn membership(law: &mut Law) {
    law.holds(is!(FindCoordinatorResponse), |_, version| {
        let ask = |key_type: i8, key: &'static str| FindCoordinatorRequest {
            key: if version < 4 { key.into() } else { "".into() },
            key_type,
            coordinator_keys: if version < 4 { Vec::new() } else { vec![key.into(), "other".into()] }.into(),
        };
        let types = if version < 1 { 0..1 } else { 0..4 };
        types.map(|key_type| ask(key_type, "readers")).collect()
    });
    let join = |group: &'static str, member: &'static str| JoinGroupRequest {
        group_id: group.into(),
        session_timeout_ms: 30_000,
        rebalance_timeout_ms: 1000,
        member_id: member.into(),
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), metadata: b"me"[..].into() }].into(),
        ..JoinGroupRequest::default()
    };
    law.holds(is!(JoinGroupResponse), |_, version| {
        let group: &'static str = Box::leak(format!("joined-{version}").into_boxed_str());
        vec![join(group, ""), join(group, "nobody"), join("", "")]
    });
    law.holds(is!(SyncGroupResponse), |_, _| {
        let ask = |group: &'static str, generation_id: i32| SyncGroupRequest {
            group_id: group.into(),
            generation_id,
            member_id: "nobody".into(),
            assignments: vec![SyncGroupRequestAssignment { member_id: "nobody".into(), assignment: b"all"[..].into() }]
                .into(),
            ..SyncGroupRequest::default()
        };
        vec![ask("joined-0", 1), ask("none", 1), ask("", 1)]
    });
    law.holds(is!(HeartbeatResponse), |_, _| {
        let ask = |group: &'static str| HeartbeatRequest {
            group_id: group.into(),
            generation_id: 1,
            member_id: "nobody".into(),
            ..HeartbeatRequest::default()
        };
        vec![ask("joined-0"), ask("none"), ask("")]
    });
}

fn offsets(law: &mut Law) {
    law.holds(is!(OffsetCommitResponse), |law, _| {
        let ask = |group: &'static str, place: usize, generation: i32, metadata: Option<&'static str>| {
            let partition = OffsetCommitRequestPartition {
                partition_index: 0,
                committed_offset: 1,
                committed_leader_epoch: 0,
                committed_metadata: metadata.map(Into::into),
            };
            let topic = OffsetCommitRequestTopic {
                name: NAMES[place].into(),
                topic_id: law.ids[place],
                partitions: vec![partition].into(),
            };
            OffsetCommitRequest {
                group_id: group.into(),
                generation_id_or_member_epoch: generation,
                topics: vec![topic].into(),
                ..OffsetCommitRequest::default()
            }
        };
        vec![
            ask("readers", 0, -1, Some("here")),
            ask("readers", 0, -1, None),
            ask("readers", 1, -1, None),
            ask("readers", 0, 9, None),
        ]
    });
    law.holds(is!(OffsetFetchResponse), |law, version| {
        let ask = |group: &'static str, place: Option<usize>| {
            let indexes = vec![0, 1, 9];
            let topics = |place: usize| {
                vec![OffsetFetchRequestTopic { name: NAMES[place].into(), partition_indexes: indexes.clone().into() }]
            };
            let grouped = |place: usize| {
                vec![OffsetFetchRequestTopics {
                    name: NAMES[place].into(),
                    topic_id: law.ids[place],
                    partition_indexes: indexes.clone().into(),
                }]
            };
            if version < 8 {
                OffsetFetchRequest {
                    group_id: group.into(),
                    topics: if version < 2 {
                        Some(topics(place.unwrap_or(0)).into())
                    } else {
                        place.map(|place| topics(place).into())
                    },
                    ..OffsetFetchRequest::default()
                }
            } else {
                let topics = place.map(|place| grouped(place).into());
                let group = OffsetFetchRequestGroup { group_id: group.into(), topics, ..Default::default() };
                OffsetFetchRequest { groups: vec![group].into(), topics: Some(Array::default()), ..Default::default() }
            }
        };
        vec![
            ask("readers", Some(0)),
            ask("readers", Some(1)),
            ask("readers", None),
            ask("none", Some(0)),
            ask("", Some(0)),
        ]
    });
}

fn streams(law: &mut Law) {
    law.holds(is!(StreamsGroupHeartbeatResponse), |_, _| {
        ["m", ""].map(|member| crate::streams_groups::join(member, Vec::new())).to_vec()
    });
    law.holds(is!(StreamsGroupDescribeResponse), |_, version| {
        let group_ids = ["app", "readers", "none", ""].map(Into::into).to_vec().into();
        vec![StreamsGroupDescribeRequest {
            group_ids,
            include_authorized_operations: true,
            include_topology_description: 1 <= version,
        }]
    });
    law.holds(is!(StreamsGroupTopologyDescriptionUpdateResponse), |_, _| {
        vec![StreamsGroupTopologyDescriptionUpdateRequest::default()]
    });
}

fn administration(law: &mut Law) {
    law.holds(is!(DescribeGroupsResponse), |_, version| {
        let groups = ["readers", "joined-3", "none", ""].map(Into::into).to_vec();
        vec![DescribeGroupsRequest {
            groups: groups.into(),
            include_authorized_operations: 3 <= version,
            ..Default::default()
        }]
    });
    law.holds(is!(ConsumerGroupHeartbeatResponse), |_, version| {
        let ask = |group: &'static str, member_epoch| ConsumerGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: if version == 0 && member_epoch == 0 { "" } else { "m" }.into(),
            member_epoch,
            rebalance_timeout_ms: 60_000,
            subscribed_topic_names: Some(vec!["flights".into()].into()),
            subscribed_topic_regex: (1 <= version).then(|| "f.*".into()),
            topic_partitions: Some(Vec::new().into()),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        vec![ask("modern", 0), ask("modern", 9), ask("none", -1), ask("", 0)]
    });
    law.holds(is!(ConsumerGroupDescribeResponse), |_, _| {
        let group_ids = ["modern", "readers", "none", ""].map(Into::into).to_vec().into();
        vec![ConsumerGroupDescribeRequest { group_ids, include_authorized_operations: true }]
    });
    law.holds(is!(ListGroupsResponse), |_, version| {
        let filter = |since: i16, word: &'static str| if since <= version { vec![word.into()] } else { Vec::new() };
        vec![
            ListGroupsRequest::default(),
            ListGroupsRequest { states_filter: filter(4, "Stable").into(), types_filter: filter(5, "Classic").into() },
        ]
    });
    law.holds(is!(LeaveGroupResponse), |_, version| {
        let ask = |group: &'static str| {
            let member = MemberIdentity { member_id: "nobody".into(), ..MemberIdentity::default() };
            LeaveGroupRequest {
                group_id: group.into(),
                member_id: if version < 3 { "nobody".into() } else { "".into() },
                members: if version < 3 { Vec::new() } else { vec![member] }.into(),
            }
        };
        vec![ask("joined-1"), ask("none"), ask("")]
    });
    law.holds(is!(OffsetDeleteResponse), |_, _| {
        let ask = |group: &'static str| {
            let topics = NAMES.map(|name| OffsetDeleteRequestTopic {
                name: name.into(),
                partitions: vec![OffsetDeleteRequestPartition { partition_index: 0 }].into(),
            });
            OffsetDeleteRequest { group_id: group.into(), topics: topics.to_vec().into() }
        };
        vec![ask("readers"), ask("none")]
    });
    law.holds(is!(DeleteGroupsResponse), |_, _| {
        vec![DeleteGroupsRequest { groups_names: ["none", "joined-9", "readers", ""].map(Into::into).to_vec().into() }]
    });
}
