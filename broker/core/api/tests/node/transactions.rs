//! Transactions of both protocols on one node, from the requests to the logs and back.

pub(crate) mod client;
mod trash;

use std::path::Path;

use ottla_vocabulary::{PartitionIndex, Timestamp, TopicId};
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use ottla_wire::frame::request_frame;
use ottla_wire::{
    AddPartitionsToTxnRequest, DescribeTransactionsRequest, DescribeTransactionsResponse, ErrorCode,
    ListTransactionsRequest, ListTransactionsResponse, WriteTxnMarkersResponse,
};

use self::client::*;
use crate::configs;
use crate::world::{World, read, reply};

const CONFIG: &str = "offsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1\n";
const OK: ErrorCode = ErrorCode::None;

fn begin(folder: &Path, more: &str) -> World {
    let mut world = World::new(folder, &format!("{CONFIG}{more}"));
    assert_eq!(world.create(TOPIC, 1), 0);
    create_coordinators(&mut world);
    world
}

/// Runs a test for a producer of each protocol.
fn in_both_protocols(test: impl Fn(World, Producer, &Path)) {
    for bumps_epoch in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let mut world = begin(folder.path(), "");
        let producer = Producer::init(&mut world, "copier", bumps_epoch, 60_000);
        test(world, producer, folder.path());
    }
}

fn write(world: &mut World, producer: &mut Producer, value: &str, offset: i64) {
    producer.begin(world);
    assert_eq!((producer.produce(world, value), producer.commit_offset(world, offset)), (OK, OK));
}

fn abort_in_partition(world: &mut World, producer: &Producer, coordinator_epoch: i32) -> ErrorCode {
    let bytes = world.ask(&producer.abort_request(&[TOPIC], coordinator_epoch), 2);
    let marker = read::<WriteTxnMarkersResponse<'_>>(&bytes, 2).markers.iter().next().unwrap();
    ErrorCode::from_code(marker.topics.iter().next().unwrap().partitions.iter().next().unwrap().error_code)
}

#[test]
fn a_new_cluster_begins_with_transaction_version_2() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(World::new(folder.path(), "").node.image().features.level("transaction.version"), 2);
}

#[test]
fn a_produce_overlaps_with_the_next_once_its_partitions_are_in_the_transaction() {
    in_both_protocols(|mut world, mut producer, _| {
        let apis = ottla_api::Apis::new(std::sync::Arc::clone(&world.node), ottla_api::Hooks::default());
        for _ in 0..2 {
            producer.begin(&mut world);
            for (value, overlaps) in [("a", false), ("b", true), ("c", true)] {
                let batch = producer.batch(&world, value);
                let version = producer.produce_version();
                let frame = request_frame(&producer.produce_request(&batch), version, 5, None).unwrap().into_bytes();
                let handled = apis.handle_pipelined(world.now, &world.peer, &frame[4..]);
                assert_eq!(handled.overlap.is_allowed(), overlaps, "{value}");
                let answer = world.runtime.start(handled.answer.get());
                world.pass(100);
                assert!(answer.take().is_some() && handled.overlap.is_allowed());
                producer.sequence += 1;
            }
            assert_eq!(producer.end(&mut world, true), OK);
        }
        assert_eq!(committed(&mut world), "a b c a b c");
    });
}

#[test]
fn records_and_offsets_take_effect_together_also_across_a_crash() {
    in_both_protocols(|mut world, mut producer, folder| {
        for (value, offset, commits) in [("a", 1, true), ("b", 2, false)] {
            write(&mut world, &mut producer, value, offset);
            assert_eq!(producer.end(&mut world, commits), OK);
            assert_eq!((committed(&mut world).as_str(), stable_offset(&mut world)), ("a", Ok(1)));
        }
        write(&mut world, &mut producer, "c", 3);
        drop(world);
        let mut world = World::new(folder, CONFIG);
        assert_eq!((committed(&mut world).as_str(), ends(&mut world)), ("a", [4, 5]));
        assert_eq!(stable_offset(&mut world), Err(ErrorCode::UnstableOffsetCommit));
        assert_eq!(producer.end(&mut world, true), OK);
        assert_eq!((committed(&mut world).as_str(), ends(&mut world)), ("a c", [6, 6]));
        assert_eq!(stable_offset(&mut world), Ok(3));
    });
}

#[test]
fn offsets_of_a_transaction_do_not_apply_to_the_successor_of_their_topic() {
    in_both_protocols(|mut world, mut producer, folder| {
        write(&mut world, &mut producer, "a", 1);
        assert_eq!((producer.end(&mut world, true), stable_offset(&mut world)), (OK, Ok(1)));
        let mut world = crate::offsets::recreate_unnoticed(world, folder, TOPIC);
        assert_eq!(stable_offset(&mut world), Ok(-1));
    });
}

#[test]
fn a_new_producer_fences_the_old_one_on_every_path() {
    in_both_protocols(|mut world, mut zombie, _| {
        write(&mut world, &mut zombie, "old", 1);
        let mut producer = Producer::init(&mut world, "copier", zombie.bumps_epoch, 60_000);
        assert_eq!(zombie.produce(&mut world, "late"), ErrorCode::InvalidProducerEpoch);
        assert_eq!(zombie.commit_offset(&mut world, 2), ErrorCode::InvalidProducerEpoch);
        assert_eq!(zombie.end(&mut world, true), ErrorCode::ProducerFenced);
        assert_eq!(stable_offset(&mut world), Ok(-1));
        write(&mut world, &mut producer, "new", 3);
        assert_eq!(producer.end(&mut world, true), OK);
        assert_eq!((committed(&mut world).as_str(), stable_offset(&mut world)), ("new", Ok(3)));
    });
}

#[test]
fn a_write_after_the_end_of_its_transaction_opens_no_other() {
    in_both_protocols(|mut world, mut producer, _| {
        write(&mut world, &mut producer, "a", 1);
        let mut delayed = producer.clone();
        assert_eq!(producer.end(&mut world, false), OK);
        let refusal = if producer.bumps_epoch { ErrorCode::InvalidProducerEpoch } else { ErrorCode::InvalidTxnState };
        assert_eq!((delayed.produce(&mut world, "b"), delayed.commit_offset(&mut world, 2)), (refusal, refusal));
        assert_eq!((ends(&mut world), stable_offset(&mut world)), ([2, 2], Ok(-1)));
    });
}

#[test]
fn a_transaction_ends_even_if_its_last_records_exceed_the_size_limit() {
    in_both_protocols(|mut world, mut producer, _| {
        write(&mut world, &mut producer, "a", 1);
        let limit = [("max.message.bytes", configs::SET, "70")];
        assert_eq!(configs::alter(&mut world, configs::TOPIC, "__transaction_state", &limit).0, OK);
        assert_eq!(producer.end(&mut world, true), OK);
        assert_eq!((committed(&mut world).as_str(), world.node.metrics().transactions.prepared), ("a", 0));
    });
}

#[test]
fn a_delayed_marker_does_not_end_the_next_transaction() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path(), "");
    let mut producer = Producer::init(&mut world, "copier", true, 60_000);
    assert_eq!((producer.produce(&mut world, "a"), producer.end(&mut world, false)), (OK, OK));
    assert_eq!(abort_in_partition(&mut world, &producer, 0), OK, "a repeated marker");
    assert_eq!(producer.produce(&mut world, "b"), OK);
    assert_eq!(abort_in_partition(&mut world, &producer, 0), ErrorCode::InvalidProducerEpoch);
    assert_eq!(producer.end(&mut world, true), OK);
    assert_eq!(committed(&mut world), "b");
}

#[test]
fn an_administrator_aborts_a_transaction_that_hangs_for_lack_of_verification() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path(), "transaction.partition.verification.enable=false");
    let mut producer = Producer::init(&mut world, "copier", false, 1000);
    assert_eq!(producer.produce(&mut world, "never added"), OK);
    world.pass(1_201_000);
    assert_eq!((ends(&mut world), world.node.metrics().late_transactions), ([0, 1], 1));
    assert_eq!(abort_in_partition(&mut world, &producer, 3), OK);
    assert_eq!((ends(&mut world), world.node.metrics().late_transactions), ([2, 2], 0));
    assert_eq!(abort_in_partition(&mut world, &producer, 2), ErrorCode::TransactionCoordinatorFenced);
}

#[test]
fn a_fetch_lists_only_the_aborted_transactions_among_its_records() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path(), "");
    let mut producer = Producer::init(&mut world, "copier", true, 60_000);
    for number in 0..400 {
        assert_eq!((producer.produce(&mut world, "x"), producer.end(&mut world, number % 4 == 0)), (OK, OK));
    }
    for number in 0..400 {
        let expected = if number % 4 == 0 { ("x".to_owned(), 0) } else { (String::new(), 1) };
        assert_eq!(fetch_committed(&mut world, 2 * number, 1), expected, "transaction {number}");
    }
    assert_eq!(fetch_committed(&mut world, 0, 1 << 20).1, 300);
}

#[test]
fn transactions_are_described_and_listed_by_filters() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path(), "");
    let idle = Producer::init(&mut world, "idle", true, 60_000);
    assert_eq!(Producer::init(&mut world, "open", true, 60_000).produce(&mut world, "a"), OK);
    let transactional_ids = ["open", "none", ""].map(Into::into).to_vec().into();
    let bytes = world.ask(&DescribeTransactionsRequest { transactional_ids }, 0);
    let states = read::<DescribeTransactionsResponse<'_>>(&bytes, 0).transaction_states;
    let states =
        states.iter().map(|one| (ErrorCode::from_code(one.error_code), one.transaction_state, one.topics.len()));
    let refused = |code| (code, "".into(), 0);
    let expected =
        [(OK, "Ongoing".into(), 1), refused(ErrorCode::TransactionalIdNotFound), refused(ErrorCode::InvalidRequest)];
    assert_eq!(states.collect::<Vec<_>>(), expected);
    world.pass(500);
    let mut list = |change: &dyn Fn(&mut ListTransactionsRequest<'_>)| {
        let mut request = ListTransactionsRequest::default();
        change(&mut request);
        let bytes = world.ask(&request, 2);
        let response = read::<ListTransactionsResponse<'_>>(&bytes, 2);
        let ids = response.transaction_states.iter().map(|one| one.transactional_id);
        let words: Vec<_> = ids.chain(response.unknown_state_filters.iter()).collect();
        if response.error_code == 0 {
            words.join(" ")
        } else {
            ErrorCode::from_code(response.error_code).name().to_owned()
        }
    };
    assert_eq!(list(&|_| ()), "idle open");
    assert_eq!(list(&|it| it.state_filters = ["Ongoing", "Dead", "Odd"].map(Into::into).to_vec().into()), "open Odd");
    assert_eq!(list(&|it| it.producer_id_filters = vec![idle.id].into()), "idle");
    assert_eq!(list(&|it| it.duration_filter = 500), "idle", "as in Kafka, an id without a start passes");
    assert_eq!(list(&|it| it.transactional_id_pattern = Some("op.n|dle".into())), "open");
    assert_eq!(list(&|it| it.transactional_id_pattern = Some("a)(b".into())), "INVALID_REGULAR_EXPRESSION");
}

#[test]
fn a_pattern_that_takes_too_long_for_the_ids_is_refused() {
    for letter in ["a", "ä"] {
        let folder = tempfile::tempdir().unwrap();
        let mut world = begin(folder.path(), "");
        let list = |world: &mut World, pattern: &str| {
            let transactional_id_pattern = Some(pattern.into());
            let bytes = world.ask(&ListTransactionsRequest { transactional_id_pattern, ..Default::default() }, 2);
            let response = read::<ListTransactionsResponse<'_>>(&bytes, 2);
            (ErrorCode::from_code(response.error_code), response.transaction_states.len())
        };
        // Non-periodic digits, so that the fast matcher keeps reaching new states.
        let digits: String = (0..2500u32).map(|number| format!("{number:b}")).collect();
        for number in 0..16 {
            Producer::init(&mut world, &format!("{letter}{number}{digits}"), true, 60_000);
        }
        assert_eq!(list(&mut world, &format!("{letter}7.*")), (OK, 1));
        assert_eq!(list(&mut world, ".*1.{20}|b{200}"), (ErrorCode::InvalidRegularExpression, 0));
    }
}

#[test]
fn a_thousand_abandoned_transactions_a_second_leave_bounded_state() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(
        folder.path(),
        "transaction.abort.timed.out.transaction.cleanup.interval.ms=500\ntransactional.id.expiration.ms=500\n\
         transaction.remove.expired.transaction.cleanup.interval.ms=500\nproducer.id.expiration.ms=500\n\
         producer.id.expiration.check.interval.ms=500",
    );
    let state = |world: &mut World| {
        let (measures, [last_stable, end]) = (world.node.metrics(), ends(world));
        let producers: usize = measures.partitions.iter().map(|partition| partition.producers).sum();
        (measures.transactions.ids, producers, end - last_stable)
    };
    for number in 0..8000 {
        let mut producer = Producer::init(&mut world, &format!("gone-{number}"), number % 2 == 0, 500);
        producer.begin(&mut world);
        assert_eq!(producer.produce(&mut world, "x"), OK);
        world.pass(1);
        if number % 100 == 0 {
            // A transaction lasts at most a second, and its id one more. Partitions expire idle producers once a
            // second.
            let (ids, producers, unstable) = state(&mut world);
            assert!(ids <= 2000 && producers <= 4000 && unstable <= 2000, "{:?}", (ids, producers, unstable));
        }
    }
    world.pass(4000);
    assert_eq!(state(&mut world), (0, 0, 0));
    assert_eq!(world.node.metrics().transactions.bytes, 0);
}

#[test]
fn producers_do_not_expire_for_an_hour_after_the_wall_clock_jumps() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(
        folder.path(),
        "transaction.remove.expired.transaction.cleanup.interval.ms=10000\n\
         producer.id.expiration.check.interval.ms=10000\nlog.retention.ms=-1",
    );
    let state = |world: &World| {
        let metrics = world.node.metrics();
        (metrics.transactions.ids, metrics.partitions.iter().any(|partition| 0 < partition.producers))
    };
    let mut producer = Producer::init(&mut world, "idle", false, 60_000);
    producer.begin(&mut world);
    assert_eq!(producer.produce(&mut world, "x"), OK);
    assert_eq!(producer.end(&mut world, true), OK);
    world.pass(2000);
    world.runtime.set_wall(Timestamp(world.now.wall.0 + 365 * 24 * 3_600_000));
    world.pass(60_000);
    assert_eq!(state(&world), (1, true));
    world.pass(3_600_000);
    assert_eq!(state(&world), (0, false));
}

/// Only a broker's request implies epoch bumps, with which adding a partition again writes no record.
#[test]
fn brokers_are_recognized_by_their_client_ids() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = begin(folder.path(), "");
    let producer = Producer::init(&mut world, "copier", true, 60_000);
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: "copier".into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        verify_only: false,
        topics: producer.add_request(&[TOPIC]).v3_and_below_topics,
    };
    let request = AddPartitionsToTxnRequest { transactions: vec![transaction].into(), ..Default::default() };
    world.ask(&request, 4);
    let topic = TopicId(world.topic_id("__transaction_state"));
    let log = world.node.replicas.get(topic, PartitionIndex(0)).unwrap();
    let mut is_broker = |client_id| {
        let end = log.log_end();
        reply(world.send_frame(&request_frame(&request, 4, 5, Some(client_id)).unwrap().into_bytes()[4..]));
        log.log_end() == end
    };
    assert_eq!(["ottla-0", "AddPartitionsManager-client-12"].map(&mut is_broker), [true; 2]);
    assert_eq!(["ottla-", "ottla-bridge", "producer-1"].map(is_broker), [false; 3]);
}
