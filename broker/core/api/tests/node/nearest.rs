//! Consumers read from the replica in their rack (KIP-392). The tests simulate the other brokers.

use std::path::Path;

use ottla_waiting::{Disk, Work};
use ottla_wire::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::{
    AlterPartitionReassignmentsRequest, BrokerHeartbeatRequest, CreateTopicsRequest, CreateTopicsResponse, ErrorCode,
    FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse,
};

use crate::controller::{Other, listener};
use crate::world::{Came, World, batch, later, read, reply, values};

const RACKS: &str =
    "broker.rack=rack-1\nreplica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";

/// The node with two other brokers, and a partition on all three.
pub(crate) struct Racks {
    pub(crate) world: World,
    /// The broker epochs of the other two.
    epochs: [i64; 2],
}

impl Racks {
    pub(crate) fn new(folder: &Path, more: &str) -> Racks {
        let mut world = World::new(folder, more);
        let listener_of_clients = std::sync::Arc::clone(&world.peer.listener);
        let epochs = [2, 3].map(|id| {
            let other = Other::begin(&mut world, id);
            let (code, epoch) =
                other.register(&mut world, vec![listener("PLAINTEXT".to_owned(), format!("host-{id}"))]);
            assert_eq!((code, other.beat(&mut world, epoch)), (ErrorCode::None, false));
            epoch
        });
        world.peer.listener = listener_of_clients;
        let replicas = CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1, 2, 3].into() };
        let topic = CreatableTopic {
            name: "flights".into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: vec![replicas].into(),
            ..CreatableTopic::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false };
        let bytes = world.ask(&request, 7);
        assert_eq!(read::<CreateTopicsResponse<'_>>(&bytes, 7).topics.iter().next().unwrap().error_code, 0);
        Racks { world, epochs }
    }

    /// Fetches with these epochs: the current leader epoch, and that of the last record before the offset.
    fn fetch(&mut self, offset: i64, epochs: (i32, i32), request: FetchRequest<'_>, version: i16) -> Came {
        let partition = FetchPartition {
            partition: 0,
            current_leader_epoch: epochs.0,
            last_fetched_epoch: epochs.1,
            fetch_offset: offset,
            log_start_offset: 0,
            partition_max_bytes: 1 << 20,
            ..FetchPartition::default()
        };
        let (topic_id, topic) = match version {
            13.. => (self.world.topic_id("flights"), "".into()),
            _ => (ottla_vocabulary::Uuid::ZERO, "flights".into()),
        };
        let topic = FetchTopic { topic_id, topic, partitions: vec![partition].into() };
        let request = FetchRequest { min_bytes: 1, topics: vec![topic].into(), ..request };
        self.world.send(&request, version)
    }

    /// Fetches as a consumer in this rack, waiting for up to two seconds.
    fn consume(&mut self, offset: i64, rack: &str) -> Came {
        let request = FetchRequest { max_wait_ms: 2000, rack_id: rack.to_owned().into(), ..FetchRequest::default() };
        self.fetch(offset, (-1, -1), request, 17)
    }

    /// Fetches as a consumer that does not wait.
    fn consume_now(&mut self, offset: i64) -> Came {
        self.fetch(offset, (-1, -1), FetchRequest::default(), 17)
    }

    /// Fetches as another broker's replica, in its own session.
    pub(crate) fn replicate(&mut self, id: i32, offset: i64, session: (i32, i32)) -> Came {
        self.replicate_in(id, offset, (0, -1), session)
    }

    pub(crate) fn replicate_in(
        &mut self,
        id: i32,
        offset: i64,
        epochs: (i32, i32),
        (session_id, session_epoch): (i32, i32),
    ) -> Came {
        let replica_state = ReplicaState { replica_id: id, replica_epoch: self.epochs[id as usize - 2] };
        let request =
            FetchRequest { max_wait_ms: 500, replica_state, session_id, session_epoch, ..FetchRequest::default() };
        self.fetch(offset, epochs, request, 17)
    }

    /// Reduces the partition to two replicas, which starts a new leader epoch.
    fn remove_replica_3(&mut self) {
        let partition = ReassignablePartition { partition_index: 0, replicas: Some(vec![1, 2].into()) };
        let topic = ReassignableTopic { name: "flights".into(), partitions: vec![partition].into() };
        let request =
            AlterPartitionReassignmentsRequest { timeout_ms: 1000, topics: vec![topic].into(), ..Default::default() };
        drop(self.world.ask(&request, 1));
    }

    /// Writes a record, and lets all replicas copy it and learn that it is committed.
    fn commit(&mut self, value: &str) {
        assert!(matches!(self.world.send_batch("flights", &batch(&[value], None), 1), Came::Reply(_)));
        for id in [2, 3, 2, 3] {
            drop(self.replicate(id, 1, (0, -1)));
        }
    }
}

/// Returns the preferred read replica and the high watermark of a response.
fn told(bytes: &[u8]) -> Option<(i32, i64)> {
    let response = read::<FetchResponse<'_>>(bytes, 17);
    let topic = response.responses.iter().next()?;
    let partition = topic.partitions.iter().next()?;
    assert_eq!(partition.error_code, 0);
    Some((partition.preferred_read_replica, partition.high_watermark))
}

#[test]
fn a_leader_sends_consumers_to_the_replica_in_their_rack() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), RACKS);
    racks.commit("a");
    assert_eq!(told(&reply(racks.consume(0, "rack-2"))), Some((2, 1)));
    assert_eq!(told(&reply(racks.consume(1, "rack-3"))), Some((3, 1)), "it has everything up to there");
    for rack in ["rack-1", "rack-4", ""] {
        assert_eq!(values(&reply(racks.consume(0, rack))), Ok(vec!["a".to_owned()]), "the leader serves {rack:?}");
    }
    assert_eq!(values(&reply(racks.consume(2, "rack-2"))), Err(ErrorCode::OffsetOutOfRange));
}

#[test]
fn without_a_selector_leaders_serve_all_consumers() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "");
    racks.commit("a");
    assert_eq!(values(&reply(racks.consume(0, "rack-2"))), Ok(vec!["a".to_owned()]));
}

#[test]
fn replicas_fetch_again_soon_after_their_leader_gets_another_partition() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "broker.session.timeout.ms=3600000");
    racks.world.pass(2000);
    let is_answered_within = |racks: &mut Racks, millis| {
        let waiting = later(&racks.replicate(2, 0, (0, -1)));
        racks.world.pass(millis);
        racks.world.late(waiting).is_some()
    };
    let (replica, consumer) = (later(&racks.replicate(2, 0, (0, -1))), later(&racks.consume(0, "")));
    racks.world.pass(100);
    assert!(racks.world.late(replica).is_none());
    let assignments = vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![1, 2].into() }].into();
    let topic = CreatableTopic {
        name: "quakes".into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments,
        ..Default::default()
    };
    racks.world.ask(&CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false }, 7);
    assert!(racks.world.late(replica).is_some());
    assert!(racks.world.late(consumer).is_none());
    assert!(is_answered_within(&mut racks, 50), "the replica may not know the partition yet");
    racks.world.pass(1000);
    assert!(!is_answered_within(&mut racks, 499));
}

#[test]
fn a_replica_that_waits_for_records_is_told_what_is_committed() {
    for (more, at_once) in [(RACKS, true), ("", false)] {
        let folder = tempfile::tempdir().unwrap();
        let mut racks = Racks::new(folder.path(), more);
        assert!(matches!(racks.world.send_batch("flights", &batch(&["a"], None), 1), Came::Reply(_)));
        let first = reply(racks.replicate(2, 0, (0, 0)));
        assert_eq!(told(&first), Some((-1, 0)));
        let session = read::<FetchResponse<'_>>(&first, 17).session_id;
        let waiting = later(&racks.replicate(2, 1, (session, 1)));
        drop(racks.replicate(3, 1, (0, -1))); // now everybody has it
        let answer = racks.world.late(waiting);
        assert_eq!(answer.is_some(), at_once, "only where consumers may read from the replica");
        let answer = answer.or_else(|| {
            racks.world.pass(600);
            racks.world.late(waiting)
        });
        assert_eq!(told(&answer.unwrap()), Some((-1, 1)));
        let request = FetchRequest {
            max_wait_ms: 500,
            min_bytes: 1,
            replica_state: ReplicaState { replica_id: 2, replica_epoch: racks.epochs[0] },
            session_id: session,
            session_epoch: 2,
            ..FetchRequest::default()
        };
        let waiting = later(&racks.world.send(&request, 17));
        racks.world.pass(600);
        assert_eq!(told(&racks.world.late(waiting).unwrap()), None, "there is no news");
    }
}

#[test]
fn commits_are_reported_at_once_only_if_the_leader_or_the_follower_has_consumers_with_a_rack() {
    for (rack, wants_commits, at_once) in [("", false, false), ("rack-2", false, true), ("", true, true)] {
        let folder = tempfile::tempdir().unwrap();
        let mut racks = Racks::new(folder.path(), RACKS);
        drop(racks.consume(0, rack));
        assert!(matches!(racks.world.send_batch("flights", &batch(&["a"], None), 1), Came::Reply(_)));
        let replica_state = ReplicaState { replica_id: 2, replica_epoch: racks.epochs[0] };
        let request = FetchRequest {
            max_wait_ms: 500,
            replica_state,
            include_removals: true,
            wants_commits,
            ..FetchRequest::default()
        };
        let waiting = later(&racks.fetch(1, (0, -1), request, 17));
        drop(racks.replicate(3, 1, (0, -1))); // now everybody has it
        assert_eq!(racks.world.late(waiting).is_some(), at_once, "{rack:?}, {wants_commits}");
    }
}

#[test]
fn a_replica_takes_the_session_of_a_consumer_when_the_cache_is_full() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "max.incremental.fetch.session.cache.slots=1");
    racks.commit("a");
    let session = |came| read::<FetchResponse<'_>>(&reply(came), 17).session_id;
    assert_ne!(session(racks.world.fetch("flights", 0, (0, 0), 0)), 0);
    assert_ne!(session(racks.replicate(2, 0, (0, 0))), 0);
    assert_eq!(session(racks.world.fetch("flights", 0, (0, 0), 0)), 0);
}

#[test]
fn a_replica_without_a_session_is_told_at_once_too() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), RACKS);
    assert!(matches!(racks.world.send_batch("flights", &batch(&["a"], None), 1), Came::Reply(_)));
    let waiting = later(&racks.replicate(2, 1, (0, -1)));
    drop(racks.replicate(3, 1, (0, -1))); // now everybody has it
    let answer = racks.world.late(waiting).expect("more is committed than when it asked");
    assert_eq!(told(&answer), Some((-1, 1)));
    later(&racks.replicate(2, 1, (0, -1))); // the follower already knows that
}

#[test]
fn a_replica_that_could_not_take_an_answer_is_told_again_what_is_committed() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), RACKS);
    racks.commit("a");
    let told_next = |racks: &mut Racks, first: Vec<u8>, epochs: (i32, i32)| {
        let session = read::<FetchResponse<'_>>(&first, 17).session_id;
        let waiting = later(&racks.replicate_in(2, 1, epochs, (session, 1)));
        racks.world.pass(600);
        told(&racks.world.late(waiting).unwrap())
    };
    // The follower's log extends to offset 5, beyond the leader's. It truncates its log and ignores the rest of the
    // response.
    let diverging = reply(racks.replicate_in(2, 5, (0, 0), (0, 0)));
    assert_eq!(told_next(&mut racks, diverging, (0, 0)), Some((-1, 1)));
    // The follower learns of a new leader epoch before the response arrives.
    let outdated = later(&racks.replicate(2, 1, (0, 0)));
    racks.world.pass(600);
    let outdated = racks.world.late(outdated).unwrap();
    racks.remove_replica_3();
    assert_eq!(told_next(&mut racks, outdated, (1, 0)), Some((-1, 1)));
}

#[test]
fn a_new_broker_epoch_in_a_session_reaches_the_partitions_that_the_request_does_not_list() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "");
    assert!(matches!(racks.world.send_batch("flights", &batch(&["a"], None), 1), Came::Reply(_)));
    drop(racks.replicate(2, 0, (0, -1)));
    drop(racks.replicate(3, 1, (0, -1)));
    // The leader ignores the progress of a follower that has no broker epoch yet.
    let replica_epoch = std::mem::replace(&mut racks.epochs[0], -1);
    let first = later(&racks.replicate(2, 1, (0, 0)));
    racks.world.pass(600);
    let session_id = read::<FetchResponse<'_>>(&racks.world.late(first).unwrap(), 17).session_id;
    assert_eq!(told(&reply(racks.consume_now(0))), Some((-1, 0)));

    let replica_state = ReplicaState { replica_id: 2, replica_epoch };
    let request = FetchRequest { replica_state, session_id, session_epoch: 1, ..FetchRequest::default() };
    drop(racks.world.send(&request, 17));
    assert_eq!(told(&reply(racks.consume_now(0))), Some((-1, 1)));
}

/// The replica's log may diverge from the leader's, and it would treat its own records as committed.
#[test]
fn a_replica_is_not_told_what_is_committed_before_its_log_is_checked() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "broker.session.timeout.ms=3600000");
    racks.commit("a");
    assert_eq!(told(&reply(racks.consume(0, ""))), Some((-1, 1)));
    racks.world.runtime.hang(Disk(1), Work::Serve, true);
    // The follower's log extends beyond the leader's, but the leader cannot read its own log in time.
    let waiting = later(&racks.replicate_in(2, 5, (0, 0), (0, -1)));
    racks.world.pass(6000);
    assert_eq!(told(&racks.world.late(waiting).unwrap()), Some((-1, 0)));
}

#[test]
fn a_follower_serves_consumers_what_is_committed_and_nobody_else() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), RACKS);
    racks.commit("a");
    // A record that only this node has.
    assert!(matches!(racks.world.send_batch("flights", &batch(&["b"], None), 1), Came::Reply(_)));
    resign(&mut racks.world);
    assert_eq!(values(&reply(racks.consume(0, "rack-1"))), Ok(vec!["a".to_owned()]));
    let waiting = later(&racks.consume(1, "rack-1"));
    let beyond = later(&racks.consume(2, "rack-1"));
    assert_eq!(values(&reply(racks.consume(3, "rack-1"))), Err(ErrorCode::OffsetOutOfRange));
    let code = |came: Came, version: i16| {
        let bytes = reply(came);
        let response = read::<FetchResponse<'_>>(&bytes, version);
        let topic = response.responses.iter().next().unwrap();
        ErrorCode::from_code(topic.partitions.iter().next().unwrap().error_code)
    };
    let of_epoch = |racks: &mut Racks, epoch| code(racks.fetch(0, (epoch, -1), FetchRequest::default(), 17), 17);
    assert_eq!(of_epoch(&mut racks, 0), ErrorCode::FencedLeaderEpoch);
    assert_eq!(of_epoch(&mut racks, 9), ErrorCode::UnknownLeaderEpoch);
    let of_older_client = racks.fetch(0, (-1, -1), FetchRequest::default(), 10);
    assert_eq!(code(of_older_client, 10), ErrorCode::NotLeaderOrFollower, "it knows of no other replicas");
    assert_eq!(code(racks.replicate(3, 1, (0, -1)), 17), ErrorCode::FencedLeaderEpoch);
    racks.world.pass(2100);
    for token in [waiting, beyond] {
        assert_eq!(values(&racks.world.late(token).unwrap()), Ok(vec![]));
    }
}

/// Moves the partition's leadership to another broker.
fn resign(world: &mut World) {
    let epoch = world.node.image().cluster.brokers.values().next().unwrap().epoch;
    let fence = BrokerHeartbeatRequest { broker_id: 1, broker_epoch: epoch.0, want_fence: true, ..Default::default() };
    let of_clients = std::sync::Arc::clone(&world.peer.listener);
    let listener = ottla_api::Listener { name: "CONTROLLER".to_owned(), role: ottla_api::ListenerRole::Controller };
    world.peer.listener = std::sync::Arc::new(listener);
    drop(world.ask(&fence, 1));
    world.peer.listener = of_clients;
    let image = world.node.image();
    let partition = image.topics.by_text("flights").unwrap().partition(ottla_vocabulary::PartitionIndex(0)).unwrap();
    assert_eq!(partition.leader.map(|leader| leader.0), Some(2));
}

#[test]
fn a_leader_that_does_not_know_the_end_yet_finds_committed_records_by_time() {
    let folder = tempfile::tempdir().unwrap();
    let mut racks = Racks::new(folder.path(), "");
    racks.commit("a");
    assert!(matches!(racks.world.send_batch("flights", &batch(&["b"], None), 1), Came::Reply(_)));
    racks.remove_replica_3(); // the new epoch starts above the high watermark
    let mut list = |timestamp| {
        let partition = ListOffsetsPartition { partition_index: 0, current_leader_epoch: -1, timestamp };
        let topics = vec![ListOffsetsTopic { name: "flights".into(), partitions: vec![partition].into() }].into();
        let bytes = racks.world.ask(&ListOffsetsRequest { replica_id: -1, topics, ..Default::default() }, 8);
        let topic = read::<ListOffsetsResponse<'_>>(&bytes, 8).topics.iter().next().unwrap();
        let found = topic.partitions.iter().next().unwrap();
        (ErrorCode::from_code(found.error_code), found.offset)
    };
    assert_eq!(list(-1), (ErrorCode::OffsetNotAvailable, -1));
    assert_eq!(list(i64::MAX), (ErrorCode::OffsetNotAvailable, -1));
    assert_eq!(list(0), (ErrorCode::None, 0));
}
