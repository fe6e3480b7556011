//! Share groups (KIP-932): every library that has a share consumer plays the same scenarios against our broker and
//! against Apache Kafka. `tests/cluster/tests/queues.rs` adds killed brokers, and `tools/queues.txt` the administration.

mod queue;

use std::time::Duration;

use ottla_harness::separate;
use ottla_records::BatchOptions;
use ottla_test_clients::Client;
use ottla_test_clients::share::{self, Delivery, Mode, Program};

use crate::queues::queue::{Stage, accept, expect, receive, until};

#[test]
fn every_library_works_with_our_queues() {
    let folder = tempfile::tempdir().unwrap();
    let broker = separate::ottla(folder.path(), &properties()).unwrap();
    play_all(&broker.bootstrap);
    let log = broker.logs();
    assert!(!log.contains("ERROR"), "{log}");
}

#[test]
fn apache_kafka_meets_the_same_expectations() {
    let folder = tempfile::tempdir().unwrap();
    let kafka = separate::apache_kafka(folder.path(), &properties()).unwrap();
    play_all(&kafka.bootstrap);
}

fn properties() -> Vec<String> {
    let own = [
        "auto.create.topics.enable=false",
        "errors.deadletterqueue.auto.create.topics.enable=true",
        "group.initial.rebalance.delay.ms=0",
        "transaction.state.log.num.partitions=1",
    ];
    share::PROPERTIES.into_iter().chain(own).map(str::to_owned).collect()
}

fn play_all(bootstrap: &str) {
    std::thread::scope(|scope| {
        for client in share::CLIENTS {
            let run = move || play(&Stage { program: Program::start(client, bootstrap).unwrap(), bootstrap });
            std::thread::Builder::new().name(format!("{client:?}")).spawn_scoped(scope, run).unwrap();
        }
    });
}

fn play(stage: &Stage<'_>) {
    a_poll_accepts_the_records_before_it(stage);
    only_released_records_return_up_to_the_delivery_limit(stage);
    members_share_one_partition(stage);
    a_member_that_leaves_gives_its_records_back(stage);
    an_expired_lock_passes_the_record_on(stage);
    the_group_chooses_its_isolation(stage);
    the_group_chooses_where_it_starts(stage);
    failed_records_become_dead_letters(stage, false);
    failed_records_become_dead_letters(stage, true);
    // librdkafka 2.16 has neither KIP-1206 nor KIP-1222.
    if stage.program.client != Client::Librdkafka {
        a_record_limit_splits_a_batch(stage);
        // A stalled machine can miss a renewal. If renewals had no effect, every duration would fail.
        assert!([2, 8, 32].into_iter().any(|seconds| renewals_outlast_a_lock(stage, seconds)));
    }
}

fn first_deliveries(offsets: impl IntoIterator<Item = i64>) -> Vec<Delivery> {
    offsets.into_iter().map(|offset| (offset, 1)).collect()
}

fn a_poll_accepts_the_records_before_it(stage: &Stage<'_>) {
    let mut queue = stage.queue("implicit", &[]);
    // More than the 2,000 records that may be in flight.
    (0..30).for_each(|_| queue.produce(100));
    let (member, mut all) = (queue.join(Mode::Implicit), Vec::new());
    until("a lag of 0", || {
        all.extend(member.poll().unwrap());
        queue.lag().filter(|lag| *lag == 0)
    });
    assert_eq!(all, first_deliveries(0..3000));
}

fn only_released_records_return_up_to_the_delivery_limit(stage: &Stage<'_>) {
    let mut queue = stage.queue("explicit", &[("share.delivery.count.limit", "3")]);
    queue.produce(5);
    let member = queue.join(Mode::Explicit);
    expect(&member, &[(0, 1), (1, 1), (1, 2), (2, 1), (3, 1), (3, 2), (3, 3), (4, 1)], |delivery| match delivery {
        (1, 1) | (3, _) => "release",
        (2, _) => "reject",
        _ => "accept",
    });
    queue.assert_finished(&member);
}

fn members_share_one_partition(stage: &Stage<'_>) {
    let mut queue = stage.queue("shared", &[]);
    let members = [(); 3].map(|()| queue.join(Mode::Explicit));
    // Each member gets records while the earlier ones still hold theirs.
    let held = members.each_ref().map(|member| {
        until("records for each member", || {
            queue.produce(2);
            Some(member.poll().unwrap()).filter(|held| !held.is_empty())
        })
    });
    members.iter().zip(&held).rev().for_each(|(member, held)| member.acknowledge(held, accept).unwrap());
    let mut all = held.concat();
    until("a lag of 0", || {
        for member in &members {
            let held = member.poll().unwrap();
            member.acknowledge(&held, accept).unwrap();
            all.extend(held);
        }
        queue.lag().filter(|lag| *lag == 0)
    });
    all.sort_unstable();
    assert_eq!(all, first_deliveries(0..queue.end));
}

fn a_member_that_leaves_gives_its_records_back(stage: &Stage<'_>) {
    let mut queue = stage.queue("left", &[]);
    queue.produce(2);
    let leaving = queue.join(Mode::Explicit);
    assert_eq!(receive(&leaving), [(0, 1), (1, 1)]);
    // franz-go may have fetched ahead, and Apache Kafka would give that fetch the released records. No client shows its end.
    std::thread::sleep(Duration::from_secs(3));
    drop(leaving);
    let successor = queue.join(Mode::Explicit);
    expect(&successor, &[(0, 2), (1, 2)], accept);
    queue.assert_finished(&successor);
}

fn an_expired_lock_passes_the_record_on(stage: &Stage<'_>) {
    let mut queue = stage.queue("expired", &[("share.record.lock.duration.ms", "1000")]);
    queue.produce(1);
    let slow = queue.join(Mode::Explicit);
    assert_eq!(receive(&slow)[0], (0, 1));
    // The slow member's library may have fetched ahead, which counts as another delivery.
    let held = receive(&queue.join(Mode::Explicit));
    assert!(matches!(held[0], (0, 2..)), "{held:?}");
}

fn the_group_chooses_its_isolation(stage: &Stage<'_>) {
    // The offsets 2 and 5 are markers.
    let mut queue = stage.queue("committed", &[("share.isolation.level", "read_committed")]);
    queue.transact(true, || ());
    let member = queue.join(Mode::Explicit);
    expect(&member, &[(0, 1), (1, 1)], accept);
    queue.transact(false, || assert_eq!(member.poll().unwrap(), []));
    queue.transact(true, || assert_eq!(member.poll().unwrap(), []));
    expect(&member, &[(6, 1), (7, 1)], accept);
    queue.assert_finished(&member);

    let mut queue = stage.queue("uncommitted", &[]);
    queue.transact(false, || ());
    let member = queue.join(Mode::Explicit);
    queue.transact(false, || expect(&member, &first_deliveries([0, 1, 3, 4]), accept));
    queue.assert_finished(&member);
}

fn the_group_chooses_where_it_starts(stage: &Stage<'_>) {
    let mut queue = stage.queue("recent", &[("share.auto.offset.reset", "by_duration:PT2H")]);
    for hours in [3, 1] {
        queue.append(2, Duration::from_secs(hours * 3600), BatchOptions::default());
    }
    expect(&queue.join(Mode::Explicit), &[(2, 1), (3, 1)], accept);

    let mut queue = stage.queue("latest", &[("share.auto.offset.reset", "latest")]);
    queue.produce(5);
    let member = queue.join(Mode::Explicit);
    let (first, _) = until("a new record", || {
        queue.produce(1);
        member.poll().unwrap().first().copied()
    });
    assert!(5 <= first, "{first}");
}

/// With copies, the test creates the topic for dead letters. Without them, the broker does.
fn failed_records_become_dead_letters(stage: &Stage<'_>, copies: bool) {
    let topic = format!("dlq.{:?}-{copies}", stage.program.client);
    if copies {
        stage.create(&topic, &[("errors.deadletterqueue.group.enable", "true")]);
    }
    let settings = [
        ("share.delivery.count.limit", "2"),
        ("errors.deadletterqueue.topic.name", &topic),
        ("errors.deadletterqueue.copy.record.enable", &copies.to_string()),
    ];
    let mut queue = stage.queue(&format!("failing-{copies}"), &settings);
    queue.produce(3);
    let member = queue.join(Mode::Explicit);
    expect(&member, &[(0, 1), (1, 1), (2, 1), (2, 2)], |(offset, _)| ["accept", "reject", "release"][offset as usize]);
    queue.assert_finished(&member);

    let letters = Client::Franz.consume(stage.bootstrap, &topic, &topic, 2).unwrap();
    let mut letters: Vec<_> = letters.into_iter().map(|letter| (letter.headers, letter.key, letter.value)).collect();
    letters.sort();
    let causes = [(1, "1", "Offset rejected by client."), (2, "2", "Offset delivery count exceeded the threshold.")];
    let expected = causes.map(|(offset, count, message): (i64, _, _)| {
        let headers = [
            ("topic", queue.name.as_str()),
            ("partition", "0"),
            ("offset", &offset.to_string()),
            ("group", &queue.name),
            ("delivery.count", count),
            ("message", message),
        ];
        let headers = headers.map(|(name, value)| (format!("__dlq.errors.{name}"), value.to_owned()));
        (headers.to_vec(), copies.then(|| "key".to_owned()), copies.then(|| share::value(offset)))
    });
    assert_eq!(letters, expected);
}

fn a_record_limit_splits_a_batch(stage: &Stage<'_>) {
    let mut queue = stage.queue("limited", &[]);
    queue.produce(8);
    let member = queue.join(Mode::RecordLimit(3));
    for offsets in [0..3, 3..6, 6..8] {
        expect(&member, &first_deliveries(offsets), accept);
    }
    queue.assert_finished(&member);
}

/// Returns whether a member can keep a record for one and a half times the duration of a lock.
fn renewals_outlast_a_lock(stage: &Stage<'_>, seconds: u64) -> bool {
    let settings = [("share.record.lock.duration.ms", &*format!("{seconds}000"))];
    let mut queue = stage.queue(&format!("renewed-{seconds}"), &settings);
    queue.produce(1);
    let member = queue.join(Mode::Explicit);
    ["renew"; 5].into_iter().chain(["accept"]).all(|step| {
        let held = receive(&member);
        std::thread::sleep(Duration::from_secs(seconds) / 4);
        held == [(0, 1)] && member.acknowledge(&held, |_| step).is_ok()
    })
}
