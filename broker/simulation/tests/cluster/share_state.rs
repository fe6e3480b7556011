//! A share group whose coordinator, share coordinator and partition leader are three different brokers.

use std::sync::{Arc, OnceLock};

use ottla_share_state::{ShareKey, ShareState, StateBatch};
use ottla_simulation::cluster::{Cluster, Death, Layout, Voting};
use ottla_vocabulary::{Duration, GroupId, LeaderEpoch, Offset, PartitionIndex};
use ottla_wire::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use ottla_wire::*;

use crate::interruptions::{self, create, produce, started};

const GROUP: &str = "workers";
/// More partitions than connections, so that requests share messages.
const PARTITIONS: i32 = 8;
/// The places of the three brokers. Their ids are higher by one.
const GROUP_COORDINATOR: usize = 1;
const SHARE_COORDINATOR: usize = 2;
const LEADER: usize = 3;

fn topic(name: &'static str, partitions: i32, brokers: &[i32]) -> CreatableTopic<'static> {
    let assign = |partition_index| CreatableReplicaAssignment { partition_index, broker_ids: brokers.to_vec().into() };
    let assignments = (0..partitions).map(assign).collect();
    CreatableTopic { name: name.into(), num_partitions: -1, replication_factor: -1, assignments, ..Default::default() }
}

/// Sends a heartbeat, and returns the number of assigned partitions.
fn beat(cluster: &mut Cluster, member_epoch: i32) -> usize {
    let (group_id, member_id, subscribed_topic_names) = (GROUP.into(), "a".into(), Some(vec!["jobs".into()].into()));
    let request =
        ShareGroupHeartbeatRequest { group_id, member_id, member_epoch, rack_id: None, subscribed_topic_names };
    let bytes = cluster.ask(GROUP_COORDINATOR, &request, 1, 5000).unwrap().unwrap();
    let response: ShareGroupHeartbeatResponse<'_> = cluster.read(&bytes, 1).unwrap();
    assert_eq!(response.error_code, 0);
    response.assignment.iter().flat_map(|one| &one.topic_partitions).map(|topic| topic.partitions.len()).sum()
}

/// Returns the batch that says that a record is acknowledged.
fn acknowledged(offset: i64) -> StateBatch {
    StateBatch { first: Offset(offset), last: Offset(offset), state: 2, delivery_count: 1 }
}

/// Acts as the leader of all partitions at once: reads the state of partition *n*, and then stores the start offset *n*
/// and that the record *n* + `ahead` is acknowledged. Returns the batches that were read.
fn acknowledge(cluster: &mut Cluster, leader_epoch: i32, ahead: i64) -> Vec<Result<Vec<StateBatch>, ErrorCode>> {
    let node = cluster.node(LEADER).unwrap();
    let topic_id = node.image().topics.by_text("jobs").unwrap().id;
    let deadline = node.runtime().now().instant + Duration::from_secs(20);
    let results = Vec::from_iter((0..PARTITIONS).map(|_| Arc::new(OnceLock::new())));
    for (index, result) in (0..).zip(results.clone()) {
        let key = ShareKey { group: GroupId::new(GROUP), topic_id, partition: PartitionIndex(index) };
        let (states, start_offset) = (node.share_states.clone(), Offset(index.into()));
        let work = async move {
            let read = states.read(&key, LeaderEpoch(leader_epoch), deadline).await?;
            let batches = vec![acknowledged(start_offset.0 + ahead)];
            states
                .write(&key, ShareState { start_offset, delivery_complete_count: 1, batches, ..read }, deadline)
                .await?;
            Ok(read.batches)
        };
        node.runtime().spawn(Box::pin(async move { result.set(work.await).unwrap() }));
    }
    assert!(cluster.until(30_000, |_| results.iter().all(|result| result.get().is_some())).unwrap());
    results.iter().map(|result| result.get().unwrap().clone()).collect()
}

fn each<T>(of: impl Fn(i64) -> T) -> Vec<T> {
    (0..PARTITIONS.into()).map(of).collect()
}

#[test]
fn share_state_crosses_brokers_and_survives_its_coordinator() {
    let cluster =
        &mut Cluster::new(Layout { controllers: 1, brokers: 4, is_combined: false, voting: Voting::Named }, 7);
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..5).all(|place| cluster.serves(place))).unwrap());
    let topics = vec![
        topic("__consumer_offsets", 1, &[2]),
        topic("__share_group_state", 2, &[3, 5, 2]),
        topic("jobs", PARTITIONS, &[4]),
    ];
    let create = CreateTopicsRequest { topics: topics.into(), timeout_ms: 5000, validate_only: false };
    cluster.ask(LEADER, &create, 7, 6000).unwrap().unwrap();
    cluster.pass(1000).unwrap();
    assert_eq!(beat(cluster, 0), 0);
    cluster.pass(1000).unwrap();
    assert_eq!(beat(cluster, 2), PARTITIONS as usize);
    assert_eq!(acknowledge(cluster, 1, 2), each(|_| Ok(vec![])));

    cluster.end(SHARE_COORDINATOR, Death::Kill);
    assert_eq!(acknowledge(cluster, 0, 4), each(|_| Err(ErrorCode::FencedLeaderEpoch)));
    assert_eq!(acknowledge(cluster, 1, 4), each(|index| Ok(vec![acknowledged(index + 2)])));

    let groups = vec![DescribeShareGroupOffsetsRequestGroup { group_id: GROUP.into(), topics: None }].into();
    let bytes = cluster.ask(GROUP_COORDINATOR, &DescribeShareGroupOffsetsRequest { groups }, 1, 5000).unwrap().unwrap();
    let group = cluster.read::<DescribeShareGroupOffsetsResponse<'_>>(&bytes, 1).unwrap().groups.iter().next().unwrap();
    let partitions = group.topics.iter().next().unwrap().partitions;
    let described = Vec::from_iter(partitions.iter().map(|one| (one.start_offset, one.leader_epoch, one.lag)));
    assert_eq!(described, each(|index| (index, 1, 0)));

    beat(cluster, -1);
    let delete = DeleteGroupsRequest { groups_names: vec![GROUP.into()].into() };
    cluster.ask(GROUP_COORDINATOR, &delete, 2, 5000).unwrap().unwrap();
    assert_eq!(acknowledge(cluster, 1, 6), each(|_| Err(ErrorCode::InvalidRequest)));
}

#[test]
fn an_unavailable_share_coordinator_hides_only_the_lag_of_its_own_partitions() {
    const TOPICS: [&str; 2] = ["jobs", "tasks"];
    let cluster =
        &mut Cluster::new(Layout { controllers: 1, brokers: 3, is_combined: false, voting: Voting::Named }, 7);
    cluster.configure(GROUP_COORDINATOR, "ottla.lag.enable=true\nottla.lag.show.all.offsets=true");
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
    let assign = |index| CreatableReplicaAssignment { partition_index: index, broker_ids: vec![3 + index].into() };
    let states = CreatableTopic { assignments: (0..2).map(assign).collect(), ..topic("__share_group_state", 0, &[]) };
    let mut topics = vec![topic("__consumer_offsets", 1, &[2]), states];
    topics.extend(TOPICS.map(|name| topic(name, PARTITIONS, &[4])));
    let create = CreateTopicsRequest { topics: topics.into(), timeout_ms: 5000, validate_only: false };
    cluster.ask(LEADER, &create, 7, 6000).unwrap().unwrap();
    cluster.pass(1000).unwrap();
    let start = |partition_index| AlterShareGroupOffsetsRequestPartition { partition_index, start_offset: 0 };
    let topics = TOPICS.into_iter().map(|name| AlterShareGroupOffsetsRequestTopic {
        topic_name: name.into(),
        partitions: (0..PARTITIONS).map(start).collect(),
    });
    let alter = AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics: topics.collect() };
    cluster.ask(GROUP_COORDINATOR, &alter, 0, 5000).unwrap().unwrap();

    cluster.end(SHARE_COORDINATOR, Death::Kill);
    let (node, report) = (cluster.node(GROUP_COORDINATOR).unwrap(), Arc::new(OnceLock::new()));
    let (measuring, first, config) = (Arc::clone(node), Arc::clone(&report), node.config().ottla.lag.clone().unwrap());
    node.runtime().spawn(Box::pin(async move { measuring.measure_lag(config, |one| drop(first.set(one))).await }));
    assert!(cluster.until(30_000, |_| report.get().is_some()).unwrap());
    let topics = report.get().unwrap().groups[0].topics.iter();
    let known = topics.map(|topic| topic.partitions.iter().filter(|one| one.records.is_some()).count());
    assert_eq!(known.collect::<Vec<_>>(), [4, 4], "consecutive partitions alternate between the two coordinators");
}

/// Acquires and accepts all available records of the first partition, and returns their offsets.
fn work_off(cluster: &mut Cluster, leader: usize) -> Vec<i64> {
    let topic_id = cluster.image(leader).unwrap().topics.by_text("jobs").unwrap().id.0;
    let partitions = vec![share_fetch_request::FetchPartition::default()].into();
    let topics = vec![share_fetch_request::FetchTopic { topic_id, partitions }].into();
    let (group_id, member_id) = (Some(GROUP.into()), Some("a".into()));
    let fetch =
        ShareFetchRequest { group_id, member_id, max_wait_ms: 2000, max_records: 99, topics, ..Default::default() };
    let bytes = cluster.ask(leader, &fetch, 2, 9000).unwrap().unwrap();
    let response: ShareFetchResponse<'_> = cluster.read(&bytes, 2).unwrap();
    let data = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
    let offsets = Vec::from_iter(data.acquired_records.iter().flat_map(|one| one.first_offset..=one.last_offset));
    let acknowledgement_batches = offsets.iter().map(|offset| share_acknowledge_request::AcknowledgementBatch {
        first_offset: *offset,
        last_offset: *offset,
        acknowledge_types: vec![1].into(),
    });
    let acknowledgement_batches = acknowledgement_batches.collect();
    let partitions =
        vec![share_acknowledge_request::AcknowledgePartition { partition_index: 0, acknowledgement_batches }].into();
    let topics = vec![share_acknowledge_request::AcknowledgeTopic { topic_id, partitions }].into();
    let (group_id, member_id) = (fetch.group_id, fetch.member_id);
    let accept = ShareAcknowledgeRequest { group_id, member_id, share_session_epoch: -1, is_renew_ack: false, topics };
    cluster.ask(leader, &accept, 2, 9000).unwrap().unwrap();
    offsets
}

#[test]
fn a_share_group_gets_the_records_that_replace_those_lost_in_an_unclean_election() {
    let (cluster, old, new) = (&mut started(7), interruptions::LEADER, interruptions::FOLLOWER);
    create(cluster, "__consumer_offsets", 1, &[4]);
    create(cluster, "__share_group_state", 1, &[4]);
    create(cluster, "jobs", 1, &[2, 3]);
    cluster.pass(1000).unwrap();
    let partitions = vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 0 }].into();
    let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: "jobs".into(), partitions }].into();
    cluster.ask(3, &AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics }, 0, 5000).unwrap().unwrap();
    let write = |cluster: &mut Cluster, leader, count| (0..count).for_each(|_| _ = produce(cluster, leader, "jobs"));
    write(cluster, old, 2);
    cluster.end(new, Death::Kill);
    cluster.pass(12_000).unwrap();
    write(cluster, old, 2);
    assert_eq!(work_off(cluster, old), [0, 1, 2, 3]);

    cluster.end(old, Death::Kill);
    cluster.start(new);
    cluster.pass(12_000).unwrap();
    let elect = ElectLeadersRequest { election_type: 1, topic_partitions: None, timeout_ms: 5000 };
    cluster.ask(3, &elect, 2, 6000).unwrap().unwrap();
    cluster.pass(1000).unwrap();
    write(cluster, new, 3);
    assert_eq!(work_off(cluster, new), [2, 3, 4], "the log has already grown beyond the group's position");

    cluster.start(old);
    cluster.pass(12_000).unwrap();
    cluster.end(new, Death::Kill);
    cluster.pass(12_000).unwrap();
    write(cluster, old, 1);
    assert_eq!(work_off(cluster, old), [5], "a clean election repeats nothing");
}
