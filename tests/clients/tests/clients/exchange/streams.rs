//! A streams group in the middle of a rebalance, whose members stay while the brokers change.

use std::time::{Duration, Instant};

use ottla_test_clients::{Peer, Place};
use ottla_wire::streams_group_heartbeat_request::{Endpoint, KeyValue, Subtopology, TaskIds, Topology};
use ottla_wire::{StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse};

/// Creates a group whose first member is told to give a task to the second.
pub(crate) fn begin(place: &Place, group: &str, topic: &str) {
    let subtopology =
        Subtopology { subtopology_id: "0".into(), source_topics: vec![topic.into()].into(), ..Default::default() };
    for member in ["a", "b"] {
        let join = StreamsGroupHeartbeatRequest {
            rebalance_timeout_ms: 3_600_000,
            topology: Some(Topology { epoch: 0, subtopologies: vec![subtopology.clone()].into() }),
            process_id: Some(member.into()),
            user_endpoint: Some(Endpoint { host: member.into(), port: 80 }),
            client_tags: Some(vec![KeyValue { key: "zone".into(), value: member.into() }].into()),
            ..report(group, member, 0, &[])
        };
        send(place, &join);
    }
    assert_eq!(send(place, &report(group, "a", 2, &[0, 1])), (2, vec![0]));
}

/// Completes the rebalance. The epochs show that the new broker saw no reason for another one.
pub(crate) fn finish(place: &Place, group: &str) {
    assert_eq!(send(place, &report(group, "b", 3, &[])), (3, vec![]));
    assert_eq!(send(place, &report(group, "a", 2, &[0])).0, 3);
    assert_eq!(send(place, &report(group, "b", 3, &[])), (3, vec![1]));
}

fn report<'a>(group: &'a str, member: &'a str, member_epoch: i32, tasks: &[i32]) -> StreamsGroupHeartbeatRequest<'a> {
    let active = (!tasks.is_empty()).then(|| TaskIds { subtopology_id: "0".into(), partitions: tasks.to_vec().into() });
    StreamsGroupHeartbeatRequest {
        group_id: group.into(),
        member_id: member.into(),
        member_epoch,
        active_tasks: Some(active.into_iter().collect()),
        standby_tasks: Some(Vec::new().into()),
        warmup_tasks: Some(Vec::new().into()),
        ..Default::default()
    }
}

/// Returns the member epoch and the active tasks of the response, once the coordinator has loaded.
fn send(place: &Place, request: &StreamsGroupHeartbeatRequest<'_>) -> (i32, Vec<i32>) {
    let (mut peer, deadline) = (Peer::connect(&place.bootstrap()).unwrap(), Instant::now() + Duration::from_secs(60));
    loop {
        let answer = peer.ask(request, 1).unwrap();
        let response: StreamsGroupHeartbeatResponse<'_> = peer.read(&answer);
        if response.error_code == 0 {
            let active = response.active_tasks.iter().flatten().next().unwrap_or_default();
            return (response.member_epoch, active.partitions.iter().collect());
        }
        assert!(Instant::now() < deadline, "{response:?}");
        std::thread::sleep(Duration::from_millis(100));
    }
}
