//! The APIs between controllers. They run last, because a vote for another node may end this node's leadership.

use ottla_wire::frame::request_frame;
use ottla_wire::{
    AddRaftVoterRequest, AddRaftVoterResponse, AlterPartitionRequest, AlterPartitionResponse, BeginQuorumEpochRequest,
    BeginQuorumEpochResponse, ControllerRegistrationRequest, ControllerRegistrationResponse, EndQuorumEpochRequest,
    EndQuorumEpochResponse, EnvelopeRequest, EnvelopeResponse, FetchSnapshotRequest, FetchSnapshotResponse,
    RemoveRaftVoterRequest, RemoveRaftVoterResponse, UpdateRaftVoterRequest, UpdateRaftVoterResponse, VoteRequest,
    VoteResponse, add_raft_voter_request, alter_partition_request, begin_quorum_epoch_request,
    end_quorum_epoch_request, fetch_snapshot_request, vote_request,
};

use super::*;

const METADATA: &str = "__cluster_metadata";

pub(super) fn voting(law: &mut Law) {
    from_nodes(law);
    quorum(law);
}

fn from_nodes(law: &mut Law) {
    law.holds(is!(AlterPartitionResponse), |law, _| {
        let ask = |broker_id: i32, topic_id: Uuid, partition_epoch: i32| {
            let partition = alter_partition_request::PartitionData { partition_epoch, ..Default::default() };
            let topic = alter_partition_request::TopicData { topic_id, partitions: vec![partition].into() };
            AlterPartitionRequest { broker_id, broker_epoch: 0, topics: vec![topic].into() }
        };
        vec![ask(1, law.ids[0], 0), ask(1, law.ids[1], 0), ask(9, law.ids[0], 7)]
    });
    law.holds(is!(ControllerRegistrationResponse), |_, _| {
        vec![ControllerRegistrationRequest { controller_id: 1, incarnation_id: Uuid([3; 16]), ..Default::default() }]
    });
    law.holds(is!(AddRaftVoterResponse), |_, _| {
        let listener = |name: &'static str| add_raft_voter_request::Listener {
            name: name.into(),
            host: "localhost".into(),
            port: 9093,
        };
        let ask = |voter_id: i32, name: &'static str| AddRaftVoterRequest {
            timeout_ms: 100,
            voter_id,
            listeners: vec![listener(name)].into(),
            ..Default::default()
        };
        let foreign = AddRaftVoterRequest { cluster_id: Some("x".into()), ..ask(9, "CONTROLLER") };
        vec![ask(1, "CONTROLLER"), ask(9, "CONTROLLER"), ask(9, "x"), foreign, Default::default()]
    });
    law.holds(is!(RemoveRaftVoterResponse), |_, _| {
        let ask = |voter_id: i32| RemoveRaftVoterRequest { voter_id, ..Default::default() };
        vec![ask(1), ask(9), RemoveRaftVoterRequest { cluster_id: Some("x".into()), ..ask(9) }]
    });
    law.holds(is!(UpdateRaftVoterResponse), |_, _| {
        let ask = |voter_id: i32| UpdateRaftVoterRequest { voter_id, ..Default::default() };
        vec![ask(1), ask(9), UpdateRaftVoterRequest { cluster_id: Some("x".into()), ..ask(9) }]
    });
    law.holds(is!(EnvelopeResponse), |_, _| {
        let inner = |key: ApiKey| {
            let request = CreateTopicsRequest { timeout_ms: 100, ..Default::default() };
            let mut frame = request_frame(&request, 7, 9, Some("inside")).unwrap().into_bytes().split_off(4);
            frame[..2].copy_from_slice(&key.key().to_be_bytes());
            frame
        };
        let ask = |inner: Vec<u8>, principal: &[u8], host: &[u8]| EnvelopeRequest {
            request_data: inner.into(),
            request_principal: Some(principal.to_vec().into()),
            client_host_address: host.to_vec().into(),
        };
        let alice = [0, 0, 5, b'U', b's', b'e', b'r', 6, b'a', b'l', b'i', b'c', b'e', 0, 0];
        vec![
            ask(inner(ApiKey::CreateTopics), &alice, &[127, 0, 0, 1]),
            ask(inner(ApiKey::CreateTopics), &alice, &[127, 0]),
            ask(inner(ApiKey::CreateTopics), &[0, 0, 9], &[127, 0, 0, 1]),
            ask(inner(ApiKey::Produce), &alice, &[127, 0, 0, 1]),
        ]
    });
}

fn quorum(law: &mut Law) {
    law.holds(is!(FetchSnapshotResponse), |_, _| {
        let ask = |name: &'static str, epoch: i32, position: i64| {
            let partition = fetch_snapshot_request::PartitionSnapshot {
                current_leader_epoch: epoch,
                position,
                ..Default::default()
            };
            let topic = fetch_snapshot_request::TopicSnapshot { name: name.into(), partitions: vec![partition].into() };
            FetchSnapshotRequest { topics: vec![topic].into(), ..Default::default() }
        };
        vec![ask(METADATA, 1, 0), ask(METADATA, 9, 0), ask(METADATA, 1, -7), ask("x", 1, 0), Default::default()]
    });
    law.holds(is!(EndQuorumEpochResponse), |_, _| {
        let ask = |leader_epoch: i32| {
            let partition =
                end_quorum_epoch_request::PartitionData { leader_id: 9, leader_epoch, ..Default::default() };
            let partitions = vec![partition].into();
            let topic = end_quorum_epoch_request::TopicData { topic_name: METADATA.into(), partitions };
            EndQuorumEpochRequest { topics: vec![topic].into(), ..Default::default() }
        };
        vec![ask(0), EndQuorumEpochRequest { cluster_id: Some("x".into()), ..ask(0) }, Default::default()]
    });
    law.holds(is!(BeginQuorumEpochResponse), |_, _| {
        let ask = |leader_epoch: i32| {
            let partition =
                begin_quorum_epoch_request::PartitionData { leader_id: 9, leader_epoch, ..Default::default() };
            let partitions = vec![partition].into();
            let topic = begin_quorum_epoch_request::TopicData { topic_name: METADATA.into(), partitions };
            BeginQuorumEpochRequest { topics: vec![topic].into(), ..Default::default() }
        };
        vec![ask(0), BeginQuorumEpochRequest { cluster_id: Some("x".into()), ..ask(0) }, Default::default()]
    });
    law.holds(is!(VoteResponse), |_, version| {
        let ask = |replica_epoch: i32, last_offset: i64| {
            let partition = vote_request::PartitionData {
                replica_epoch,
                replica_id: 9,
                last_offset,
                pre_vote: 2 <= version,
                ..Default::default()
            };
            let topic = vote_request::TopicData { topic_name: METADATA.into(), partitions: vec![partition].into() };
            VoteRequest { topics: vec![topic].into(), ..Default::default() }
        };
        vec![
            ask(0, 0),
            ask(1, -4),
            VoteRequest { cluster_id: Some("x".into()), ..ask(1, 0) },
            Default::default(),
            ask(i32::MAX, 0),
            ask(8 + i32::from(version), 1 << 40),
        ]
    });
}
