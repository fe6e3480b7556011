//! A fetch costs reads and lookups only for the records that it returns.

use std::cell::Cell;
use std::sync::Arc;

use ottla_api::{Answer, Listener, ListenerRole, Peer};
use ottla_config::memory::Part;
use ottla_replicas::fetch_sessions::Limits;
use ottla_replicas::partition::{Isolation, PartitionRequest, Place, Scope, TopicKey};
use ottla_simulation::SimulatedDisk;
use ottla_vocabulary::{LeaderEpoch, Offset, PartitionIndex, Principal, TopicId};
use ottla_waiting::Runtime;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::frame::request_frame;
use ottla_wire::{ErrorCode, FetchRequest};

use crate::world::{Coming, World, batch, produced};

const TOPICS: [&str; 10] = ["a", "b", "c", "d", "e", "f", "g", "h", "i", "j"];

fn open() -> World {
    let world = World::open(SimulatedDisk::new(1));
    for topic in TOPICS {
        world.create(topic, &[]).take().unwrap();
    }
    world
}

fn write(world: &World, topic: &str, sequence: i32) {
    assert_eq!(produced(&world.produce(topic, &batch(sequence, b"value"))), ErrorCode::None);
}

fn request(topics: &[&'static str], fetch_offset: i64) -> FetchRequest<'static> {
    let topics = topics.iter().map(|&name| {
        let partition = FetchPartition { fetch_offset, partition_max_bytes: 1 << 20, ..FetchPartition::default() };
        FetchTopic { topic: name.into(), partitions: vec![partition].into(), ..FetchTopic::default() }
    });
    FetchRequest { max_bytes: 1 << 20, session_epoch: -1, topics: topics.collect(), ..FetchRequest::default() }
}

/// Reads the records of a response as its connection would.
fn records(coming: &Coming) -> Vec<u8> {
    let Some(Answer::Reply(reply)) = coming.take() else { panic!("the fetch has no response") };
    let spans = reply.splices.iter().flat_map(|splice| {
        let mut bytes = vec![0; splice.length as usize];
        assert_eq!(splice.descriptor.read_cached(splice.position, &mut bytes), Ok(Some(splice.length as usize)));
        bytes
    });
    spans.collect()
}

fn held_bytes(world: &World) -> u64 {
    world.apis.node().view().usage(Part::FetchSessions).bytes()
}

#[test]
fn a_fetch_reads_nothing_until_its_minimum_is_there() {
    for isolation_level in [0, 1] {
        let world = open();
        let length = 31 * batch(0, b"value").len();
        let fetch = FetchRequest { min_bytes: length as i32, max_wait_ms: 500, isolation_level, ..request(&TOPICS, 0) };
        let coming = world.send(&fetch, 12);
        let before = world.disk.bytes_read();
        (0..3).for_each(|sequence| TOPICS.iter().for_each(|topic| write(&world, topic, sequence)));
        assert!(coming.take().is_none());
        assert_eq!(world.disk.bytes_read(), before);
        write(&world, "a", 3);
        assert_eq!(records(&coming).len(), length);
    }
}

#[test]
fn a_fetch_below_its_minimum_gets_all_records_when_its_time_is_up() {
    let world = open();
    write(&world, "a", 0);
    let coming = world.send(&FetchRequest { min_bytes: 100_000, max_wait_ms: 500, ..request(&TOPICS, 0) }, 12);
    write(&world, "a", 1);
    write(&world, "b", 0);
    world.pass(501);
    assert_eq!(records(&coming).len(), 3 * batch(0, b"value").len());
}

#[test]
fn readers_at_the_end_read_no_file_and_leave_no_memory_behind() {
    let world = open();
    write(&world, "a", 0);
    assert_eq!(held_bytes(&world), 0, "nobody reads yet");
    records(&world.send(&request(&["a"], 0), 12));
    let before = world.disk.bytes_read();
    for sequence in 1..40 {
        write(&world, "a", sequence);
        for isolation_level in [0, 1] {
            let fetch = FetchRequest { isolation_level, ..request(&["a"], sequence.into()) };
            assert_eq!(records(&world.send(&fetch, 12))[16..], batch(sequence, b"value")[16..]);
        }
    }
    assert_eq!(world.disk.bytes_read(), before);
    assert_ne!(held_bytes(&world), 0);
    world.pass(15_000);
    assert_eq!(held_bytes(&world), 0);
}

#[test]
fn a_connection_without_a_session_gets_the_responses_of_a_new_one() {
    let world = open();
    let listener = Arc::new(Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker });
    let peer = Peer::new(Principal::anonymous(), ([127, 0, 0, 1], 40_000).into(), listener);
    let send = |fetch: &FetchRequest<'_>| {
        let frame = request_frame(fetch, 12, 5, None).unwrap().into_bytes();
        let coming = world.runtime.start(world.apis.handle(world.runtime.now(), &peer, &frame[4..]).get());
        world.runtime.run();
        coming
    };
    let encoded = |coming: Coming| match coming.take() {
        Some(Answer::Reply(reply)) => reply.bytes,
        other => panic!("no reply: {other:?}"),
    };
    encoded(send(&request(&TOPICS, 0)));
    let waiting = send(&FetchRequest { min_bytes: 1, max_wait_ms: 500, ..request(&TOPICS, 0) });
    write(&world, "j", 0);
    assert!(!records(&waiting).is_empty(), "the watch of the first request wakes the second");

    let mut topics = TOPICS;
    for round in 0..24_usize {
        topics.rotate_left(3);
        if round % 4 == 3 {
            write(&world, TOPICS[round / 4], 0);
        }
        // Only one batch fits, so the order matters.
        let listed = request(&topics[round % 3..], i64::from(round % 7 == 6));
        let fetch = FetchRequest { max_bytes: 100, isolation_level: i8::from(12 < round), ..listed };
        assert_eq!(encoded(send(&fetch)), encoded(world.send(&fetch, 12)), "round {round}");
    }
    world.pass(15_000);
    assert_ne!(held_bytes(&world), 0);
    drop(peer);
    assert_eq!(held_bytes(&world), 0);
}

#[test]
fn a_fetch_without_a_session_looks_up_only_new_partitions_while_its_rights_hold() {
    let world = open();
    let node = world.apis.node();
    let image = node.image();
    let scope = Scope { isolation: Isolation::ReadUncommitted, any_replica: false };
    let limits = Limits {
        scope,
        bytes_max: 1000,
        bytes_min: 1,
        follower: None,
        reports_committed: false,
        accepts_pointers: false,
        reports_removals: false,
    };
    let last = Arc::default();
    let lookups = |topics: &[&str], metadata_end: i64, may_read: bool| {
        let asked = topics.iter().map(|name| PartitionRequest {
            place: Place {
                topic: TopicKey::Id(image.topics.by_text(name).unwrap().id.0),
                partition: PartitionIndex(0),
            },
            offset: Offset::ZERO,
            log_start: Offset::NONE,
            bytes_max: 1000,
            current_epoch: LeaderEpoch::NONE,
            last_fetched_epoch: LeaderEpoch::NONE,
        });
        let end = Offset(metadata_end);
        let mut session = node.fetch_sessions.begin_after(&last, end, scope, asked.collect(), |_| may_read);
        let count = Cell::new(0);
        session.read(&node.replicas, end, limits, &[], |place| {
            count.set(count.get() + 1);
            let TopicKey::Id(id) = place.topic else { return Err(ErrorCode::UnknownTopicId) };
            Ok(TopicId(id))
        });
        assert_eq!(session.answer(&node.replicas).len(), topics.len());
        count.get()
    };
    assert_eq!([lookups(&TOPICS[1..], 1, true), lookups(&TOPICS, 1, true), lookups(&TOPICS, 1, true)], [9, 1, 0]);
    assert_eq!([lookups(&TOPICS, 1, false), lookups(&TOPICS, 2, true)], [10, 10]);
}
