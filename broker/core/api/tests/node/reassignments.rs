//! Reassignments, leader elections and unregistration, with a second broker that the tests simulate.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_api::authorizer::{AuthorizerState, Operation, Requester, Resource, Verdict};
use ottla_api::{Authorizer, Listener, ListenerRole};
use ottla_metadata::image::Partition;
use ottla_vocabulary::{NodeId, PartitionIndex, Uuid};
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::elect_leaders_request::TopicPartitions;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_wire::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, CreateTopicsRequest, ElectLeadersRequest,
    ElectLeadersResponse, ErrorCode, FetchRequest, FetchResponse, ListPartitionReassignmentsRequest,
    ListPartitionReassignmentsResponse, UnregisterBrokerRequest, UnregisterBrokerResponse, UnregisterControllerRequest,
    UnregisterControllerResponse,
};

use crate::controller::{Other, listener};
use crate::nearest::Racks;
use crate::world::{World, batch, read, reply, values};

/// Sends all further requests to the listener with this role.
fn speak_to(world: &mut World, role: ListenerRole) {
    let name = if role == ListenerRole::Broker { "PLAINTEXT" } else { "CONTROLLER" };
    world.peer.listener = Arc::new(Listener { name: name.to_owned(), role });
}

/// Registers and unfences broker 2, and returns it with its epoch.
fn join(world: &mut World) -> (Other, i64) {
    let other = Other::begin(world, 2);
    let (code, epoch) = other.register(world, vec![listener("PLAINTEXT".to_owned(), "h".to_owned())]);
    assert_eq!(code, ErrorCode::None);
    assert!(!other.beat(world, epoch));
    speak_to(world, ListenerRole::Broker);
    (other, epoch)
}

fn partition(world: &World, topic: &str) -> Partition {
    let image = world.node.image();
    image.topics.by_text(topic).unwrap().partition(PartitionIndex(0)).unwrap().as_ref().clone()
}

pub(crate) fn reassign(
    world: &mut World,
    topic: &'static str,
    to: Option<Vec<i32>>,
    allows_factor_change: bool,
) -> ErrorCode {
    let partition = ReassignablePartition { partition_index: 0, replicas: to.map(Into::into) };
    let topic = ReassignableTopic { name: topic.into(), partitions: vec![partition].into() };
    let request = AlterPartitionReassignmentsRequest {
        timeout_ms: 1000,
        allow_replication_factor_change: allows_factor_change,
        topics: vec![topic].into(),
        ..Default::default()
    };
    let bytes = world.ask(&request, 1);
    let response = read::<AlterPartitionReassignmentsResponse<'_>>(&bytes, 1);
    assert_eq!(response.error_code, 0);
    let topic = response.responses.iter().next().unwrap();
    ErrorCode::from_code(topic.partitions.iter().next().unwrap().error_code)
}

/// Returns the ongoing reassignments: the topic, and the replicas being added and removed.
fn ongoing(world: &mut World) -> Vec<(String, Vec<i32>, Vec<i32>)> {
    let bytes = world.ask(&ListPartitionReassignmentsRequest::default(), 0);
    let response = read::<ListPartitionReassignmentsResponse<'_>>(&bytes, 0);
    let mut all = Vec::new();
    for topic in &response.topics {
        for one in &topic.partitions {
            let (adding, removing) = (one.adding_replicas.iter().collect(), one.removing_replicas.iter().collect());
            all.push((topic.name.clone().into_owned(), adding, removing));
        }
    }
    all
}

/// Fetches as broker 2 does.
fn copy(world: &mut World, epoch: i64, topic: &str, fetch_offset: i64) -> Result<Vec<String>, ErrorCode> {
    let current_leader_epoch = partition(world, topic).leader_epoch.0;
    let partition =
        FetchPartition { fetch_offset, current_leader_epoch, partition_max_bytes: 1 << 20, ..Default::default() };
    let topic_id = world.topic_id(topic);
    let request = FetchRequest {
        replica_state: ReplicaState { replica_id: 2, replica_epoch: epoch },
        max_bytes: 1 << 20,
        session_epoch: -1,
        topics: vec![FetchTopic { topic_id, partitions: vec![partition].into(), ..Default::default() }].into(),
        ..Default::default()
    };
    values(&reply(world.send(&request, 17)))
}

#[test]
fn a_reassigned_partition_is_copied_first_and_then_deleted_here() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let world = &mut world;
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!(world.produce("flights", &batch(&["a", "b"], None), -1), Some((ErrorCode::None, 0)));
    let (_other, epoch) = join(world);

    assert_eq!(reassign(world, "nowhere", Some(vec![2]), true), ErrorCode::UnknownTopicOrPartition);
    assert_eq!(reassign(world, "flights", Some(vec![2, 7]), true), ErrorCode::InvalidReplicaAssignment);
    assert_eq!(reassign(world, "flights", Some(vec![1, 2]), false), ErrorCode::InvalidReplicationFactor);
    assert_eq!(reassign(world, "flights", None, true), ErrorCode::NoReassignmentInProgress);
    assert_eq!(ongoing(world), []);

    assert_eq!(reassign(world, "flights", Some(vec![2]), false), ErrorCode::None);
    assert_eq!(ongoing(world), [("flights".to_owned(), vec![2], vec![1])]);
    assert_eq!(copy(world, epoch, "flights", 0).unwrap(), ["a", "b"]);
    world.pass(1000);
    assert_eq!(partition(world, "flights").leader, Some(NodeId(1)), "broker 2 has not said that it has the records");
    assert!(folder.path().join("flights-0").exists());

    assert_eq!(copy(world, epoch, "flights", 2).unwrap(), [""; 0]);
    world.pass(1000);
    let moved = partition(world, "flights");
    assert_eq!((moved.leader, moved.replicas, moved.isr), (Some(NodeId(2)), vec![NodeId(2)], vec![NodeId(2)]));
    assert_eq!(ongoing(world), []);
    let refused = world.produce("flights", &batch(&["c"], None), -1);
    assert_eq!(refused.map(|(code, _)| code), Some(ErrorCode::NotLeaderOrFollower));
    assert!(!folder.path().join("flights-0").exists());
}

#[test]
fn a_cancelled_reassignment_leaves_everything_where_it_was() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let world = &mut world;
    assert_eq!(world.create("flights", 1), 0);
    let (_other, epoch) = join(world);
    assert_eq!(reassign(world, "flights", Some(vec![2, 1]), true), ErrorCode::None);
    assert_eq!(copy(world, epoch, "flights", 0).unwrap(), [""; 0]);
    assert_eq!(reassign(world, "flights", None, true), ErrorCode::None);
    assert_eq!(copy(world, epoch, "flights", 0), Err(ErrorCode::UnknownTopicOrPartition));
    world.pass(1000);
    assert_eq!(world.produce("flights", &batch(&["a"], None), -1), Some((ErrorCode::None, 0)));
    let stayed = partition(world, "flights");
    assert_eq!((stayed.leader, stayed.replicas, stayed.isr), (Some(NodeId(1)), vec![NodeId(1)], vec![NodeId(1)]));
}

/// Elects the leaders of a topic's first partition, or of all partitions. Returns the error of the request, and those
/// of partitions.
fn elect(world: &mut World, election_type: i8, topic: Option<&'static str>) -> (ErrorCode, Vec<ErrorCode>) {
    let named = topic.map(|topic| vec![TopicPartitions { topic: topic.into(), partitions: vec![0].into() }].into());
    let bytes = world.ask(&ElectLeadersRequest { election_type, topic_partitions: named, timeout_ms: 1000 }, 2);
    let response = read::<ElectLeadersResponse<'_>>(&bytes, 2);
    let mut results = Vec::new();
    for topic in &response.replica_election_results {
        results.extend(topic.partition_result.iter().map(|one| ErrorCode::from_code(one.error_code)));
    }
    (ErrorCode::from_code(response.error_code), results)
}

#[test]
fn leaders_are_elected_by_hand_where_that_is_needed_and_possible() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let world = &mut world;
    let (other, epoch) = join(world);
    let topic = |name: &'static str, replicas: Vec<i32>| {
        let assignment = CreatableReplicaAssignment { partition_index: 0, broker_ids: replicas.into() };
        let assignments = vec![assignment].into();
        CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments,
            ..Default::default()
        }
    };
    let topics = vec![topic("flights", vec![2, 1]), topic("theirs", vec![2])];
    world.ask(&CreateTopicsRequest { topics: topics.into(), timeout_ms: 1000, validate_only: false }, 7);
    assert_eq!(elect(world, 0, Some("flights")), (ErrorCode::None, vec![ErrorCode::ElectionNotNeeded]));
    assert_eq!(elect(world, 0, None), (ErrorCode::None, vec![]), "what needs no election is not told of");
    assert_eq!(elect(world, 0, Some("nowhere")).1, [ErrorCode::UnknownTopicOrPartition]);
    assert_eq!(elect(world, 7, Some("flights")), (ErrorCode::InvalidRequest, vec![ErrorCode::InvalidRequest]));

    // Broker 2 misses its heartbeats and then returns. Another broker leads in the meantime.
    world.pass(20_000);
    assert_eq!((partition(world, "flights").leader, partition(world, "theirs").leader), (Some(NodeId(1)), None));
    assert_eq!(elect(world, 0, Some("flights")).1, [ErrorCode::PreferredLeaderNotAvailable]);
    assert_eq!(elect(world, 1, Some("flights")).1, [ErrorCode::ElectionNotNeeded]);
    assert_eq!(elect(world, 1, Some("theirs")).1, [ErrorCode::EligibleLeadersNotAvailable]);
    speak_to(world, ListenerRole::Controller);
    assert!(!other.beat(world, epoch));
    speak_to(world, ListenerRole::Broker);
    assert_eq!(copy(world, epoch, "flights", 0).unwrap(), [""; 0]);
    world.pass(1000);
    assert_eq!(elect(world, 0, None), (ErrorCode::None, vec![ErrorCode::None]));
    assert_eq!(partition(world, "flights").leader, Some(NodeId(2)));
}

#[test]
fn unregistered_nodes_are_forgotten_unless_they_live() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let world = &mut world;
    join(world);
    let unregister = |world: &mut World, broker_id: i32| {
        let bytes = world.ask(&UnregisterBrokerRequest { broker_id }, 0);
        ErrorCode::from_code(read::<UnregisterBrokerResponse<'_>>(&bytes, 0).error_code)
    };
    assert_eq!(unregister(world, 2), ErrorCode::None);
    assert_eq!(unregister(world, 2), ErrorCode::BrokerIdNotRegistered);
    assert!(world.node.image().cluster.broker(NodeId(2)).is_none());
    let before = world.node.image().cluster.broker(NodeId(1)).unwrap().epoch;
    assert_eq!(unregister(world, 1), ErrorCode::None);

    let unregister = |world: &mut World, controller_id: i32| {
        let bytes = world.ask(&UnregisterControllerRequest { controller_id }, 0);
        ErrorCode::from_code(read::<UnregisterControllerResponse<'_>>(&bytes, 0).error_code)
    };
    assert_eq!(unregister(world, 9), ErrorCode::ControllerIdNotRegistered);
    assert_eq!(unregister(world, 1), ErrorCode::None);
    world.pass(10_000);
    let image = world.node.image();
    let own = image.cluster.broker(NodeId(1)).unwrap();
    assert!(before < own.epoch && !own.fenced);
    assert!(image.cluster.controllers.contains_key(&NodeId(1)));
}

/// Denies Alter to everyone.
struct NobodyAlters;

impl Authorizer for NobodyAlters {
    fn judge<'g>(
        &self,
        _: AuthorizerState<'g>,
        _: &Requester<'_>,
        operation: Operation,
        _: Resource<'_>,
    ) -> Verdict<'g> {
        Verdict::Default { allows: operation != Operation::Alter }
    }

    fn judge_any_topic<'g>(&self, _: AuthorizerState<'g>, _: &Requester<'_>, _: Operation) -> Verdict<'g> {
        Verdict::Open
    }
}

/// Java clients treat a partition that is missing from the response as a server error, or as elected.
#[test]
fn a_request_that_is_refused_as_a_whole_is_refused_for_each_partition() {
    let folder = tempfile::tempdir().unwrap();
    let refused = ErrorCode::ClusterAuthorizationFailed;
    {
        let mut world = World::guarded(folder.path(), "", Box::new(NobodyAlters));
        assert_eq!(reassign_many(&mut world, 2), (refused, vec![refused; 2]));
        for version in 0..3 {
            let whole = if version == 0 { ErrorCode::None } else { refused };
            assert_eq!(elect_many(&mut world, 2, version), (whole, vec![refused; 2]), "version {version}");
        }
    }
    let mut world = World::new(folder.path(), "");
    let refused = ErrorCode::PolicyViolation;
    assert_eq!(reassign_many(&mut world, 10_001), (refused, vec![refused; 10_001]));
    let unknown = ErrorCode::UnknownTopicOrPartition;
    assert_eq!(elect_many(&mut world, 20_001, 0), (ErrorCode::None, vec![unknown; 20_001]));
}

/// Reassigns `count` partitions of a topic. Returns the top-level error and those of the partitions.
fn reassign_many(world: &mut World, count: i32) -> (ErrorCode, Vec<ErrorCode>) {
    let partitions = (0..count).map(|index| ReassignablePartition { partition_index: index, replicas: None });
    let topic = ReassignableTopic { name: "flights".into(), partitions: partitions.collect::<Vec<_>>().into() };
    let request = AlterPartitionReassignmentsRequest { topics: vec![topic].into(), ..Default::default() };
    let bytes = world.ask(&request, 1);
    let response = read::<AlterPartitionReassignmentsResponse<'_>>(&bytes, 1);
    let partitions = response.responses.iter().flat_map(|topic| topic.partitions.iter().collect::<Vec<_>>());
    let codes = partitions.map(|one| ErrorCode::from_code(one.error_code)).collect();
    (ErrorCode::from_code(response.error_code), codes)
}

/// Elects the leaders of `count` partitions of a topic. Returns the top-level error and those of the partitions.
fn elect_many(world: &mut World, count: i32, version: i16) -> (ErrorCode, Vec<ErrorCode>) {
    let topic = TopicPartitions { topic: "flights".into(), partitions: (0..count).collect::<Vec<_>>().into() };
    let request =
        ElectLeadersRequest { election_type: 0, topic_partitions: Some(vec![topic].into()), timeout_ms: 1000 };
    let bytes = world.ask(&request, version);
    let response = read::<ElectLeadersResponse<'_>>(&bytes, version);
    let results = response.replica_election_results.iter();
    let results = results.flat_map(|topic| topic.partition_result.iter().collect::<Vec<_>>());
    let codes = results.map(|one| ErrorCode::from_code(one.error_code)).collect();
    (ErrorCode::from_code(response.error_code), codes)
}

#[test]
fn a_reassigned_replica_is_deleted_even_if_its_log_cannot_be_opened() {
    let folder = tempfile::tempdir().unwrap();
    {
        let mut world = World::new(folder.path(), "");
        let world = &mut world;
        assert_eq!(world.create("flights", 1), 0);
        let (_other, epoch) = join(world);
        assert_eq!(reassign(world, "flights", Some(vec![1, 2]), true), ErrorCode::None);
        assert_eq!(copy(world, epoch, "flights", 0).unwrap(), [""; 0]);
        world.pass(1000);
        assert_eq!(partition(world, "flights").isr.len(), 2);
    }
    // No valid segment is this long.
    let segment = folder.path().join("flights-0/00000000000000000000.log");
    std::fs::OpenOptions::new().write(true).open(segment).unwrap().set_len(3 << 30).unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(reassign(&mut world, "flights", Some(vec![2]), true), ErrorCode::None);
    world.pass(1000);
    assert_eq!(partition(&world, "flights").replicas, [NodeId(2)]);
    assert!(!folder.path().join("flights-0").exists(), "a later start would take it for the replica");
}

/// A follower lists a partition again only after it has received records, so the leader must remember the partitions
/// that it skipped.
#[test]
fn a_replica_gets_each_partition_in_turn_when_an_answer_is_full() {
    const TOPICS: [&str; 4] = ["one", "two", "three", "four"];
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let world = &mut world;
    let large = "x".repeat(1000);
    for topic in TOPICS {
        assert_eq!(world.create(topic, 1), 0);
        (0..2).for_each(|_| assert_eq!(world.produce(topic, &batch(&[&large], None), 1).unwrap().0, ErrorCode::None));
    }
    let (_other, epoch) = join(world);
    let mut asked: Vec<(&str, i64)> = Vec::new();
    for topic in TOPICS {
        assert_eq!(reassign(world, topic, Some(vec![1, 2]), true), ErrorCode::None);
        asked.push((topic, 0));
    }
    let ids: BTreeMap<&str, Uuid> = TOPICS.into_iter().map(|topic| (topic, world.topic_id(topic))).collect();
    let (mut session, mut copied) = ((0, 0), Vec::new());
    for _ in 0..2 * TOPICS.len() {
        let topics = asked.iter().map(|(topic, fetch_offset)| {
            let (fetch_offset, current_leader_epoch) = (*fetch_offset, partition(world, topic).leader_epoch.0);
            let partition =
                FetchPartition { fetch_offset, current_leader_epoch, partition_max_bytes: 1500, ..Default::default() };
            FetchTopic { topic_id: ids[topic], partitions: vec![partition].into(), ..Default::default() }
        });
        let request = FetchRequest {
            replica_state: ReplicaState { replica_id: 2, replica_epoch: epoch },
            max_bytes: 1500,
            session_id: session.0,
            session_epoch: session.1,
            topics: topics.collect::<Vec<_>>().into(),
            ..Default::default()
        };
        let bytes = reply(world.send(&request, 17));
        let response = read::<FetchResponse<'_>>(&bytes, 17);
        session = (response.session_id, session.1 + 1);
        let gave = response.responses.iter().filter(|topic| topic.partitions.iter().any(|one| one.records.is_some()));
        let topic = TOPICS.into_iter().find(|name| gave.clone().any(|one| one.topic_id == ids[name]));
        let topic = topic.expect("each answer has records");
        copied.push(topic);
        asked = vec![(topic, copied.iter().filter(|one| **one == topic).count() as i64)];
    }
    assert_eq!(copied, [TOPICS, TOPICS].concat());
}

#[test]
fn an_election_may_change_more_leaders_than_other_requests_may_write_records() {
    const PARTITIONS: i32 = 5001;
    let folder = tempfile::tempdir().unwrap();
    let world = &mut Racks::new(folder.path(), "").world;
    // Only the simulated brokers have replicas, so no logs are opened.
    for name in ["one", "two"] {
        let assignment =
            |partition_index| CreatableReplicaAssignment { partition_index, broker_ids: vec![2, 3].into() };
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: (0..PARTITIONS).map(assignment).collect(),
            ..Default::default()
        };
        world.ask(&CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false }, 7);
        let reversed = |partition_index| ReassignablePartition { partition_index, replicas: Some(vec![3, 2].into()) };
        let topic = ReassignableTopic { name: name.into(), partitions: (0..PARTITIONS).map(reversed).collect() };
        world.ask(&AlterPartitionReassignmentsRequest { topics: vec![topic].into(), ..Default::default() }, 1);
    }
    let (code, results) = elect(world, 0, None);
    let elected = results.iter().filter(|code| code.is_none()).count();
    assert_eq!((code, elected), (ErrorCode::None, 2 * PARTITIONS as usize));
    assert_eq!(partition(world, "two").leader, Some(NodeId(3)));
}
