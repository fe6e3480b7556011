//! A produce through a stand-in has the outcome and the order that it would have at the leader.

use ottla_records::{BatchOptions, Codec, batches};
use ottla_simulation::cluster::Client;
use ottla_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_wire::{
    AlterClientQuotasRequest, ErrorCode, FindCoordinatorRequest, InitProducerIdRequest, InitProducerIdResponse,
    ProduceRequest, ProduceResponse, Records,
};

use super::APART;
use super::calls::{LEADER, OK, STAND_IN, batch, batch_with, from, idempotent, near, offsets, produce, results};
use super::zones::{ANY_PARCEL, BROKERS, Zones};

#[test]
fn produces_overlap_in_order_and_only_acks_all_outwaits_a_frozen_follower() {
    for (acks, responses) in [(0, 0), (1, 20), (-1, 20)] {
        let mut zones = Zones::start(APART, 1, ANY_PARCEL);
        let (mut connection, began) = (zones.cluster.connect(&near(), STAND_IN), zones.cluster.now().instant);
        for letter in 'a'..='t' {
            connection.send(&zones.cluster, (), &produce(acks, &[("diskless", 0, &batch(&letter.to_string()))]), 12);
            zones.cluster.pass(30).unwrap();
        }
        assert_eq!(zones.drain(&mut connection), Vec::from_iter((0..responses).map(|offset| (OK, offset))));
        assert!(zones.cluster.now().instant.since(began).as_millis() < 2000, "with acks={acks}");
        assert_eq!(zones.values(0), String::from_iter('a'..='t'));
        let changes = zones.changes();
        zones.cluster.freeze(3, true);
        connection.send(&zones.cluster, (), &produce(acks, &[("diskless", 0, &batch("u"))]), 12);
        assert_eq!(zones.drain(&mut connection), Vec::from_iter((acks != 0).then_some((OK, 20))));
        assert_eq!((changes < zones.changes(), connection.is_closed()), (acks == -1, false), "with acks={acks}");
    }
}

#[test]
fn a_refusal_with_acks_0_closes_the_connection() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    let mut connection = zones.cluster.connect(&near(), STAND_IN);
    connection.send(&zones.cluster, (), &produce(0, &[("diskless", 0, b"no batch")]), 12);
    assert!(zones.drain(&mut connection).is_empty() && connection.is_closed());
}

#[test]
fn a_refusal_for_another_topic_with_acks_0_closes_the_connection_and_keeps_the_held_batches() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    let (mut connection, [a, b, c]) = (zones.cluster.connect(&near(), STAND_IN), ["a", "b", "c"].map(batch));
    connection.send(&zones.cluster, (), &produce(0, &[("diskless", 0, &a)]), 12);
    connection.send(&zones.cluster, (), &produce(0, &[("ordinary", 0, &c), ("diskless", 0, &b)]), 12);
    assert!(zones.drain(&mut connection).is_empty() && connection.is_closed());
    assert_eq!(zones.values(0), "ab");
}

#[test]
fn switching_off_lets_no_batch_overtake_a_held_one() {
    let mut zones = Zones::start(APART, 2, "ottla.diskless.window.ms=1000");
    let mut connection = zones.cluster.connect(&near(), STAND_IN);
    for value in ["a", "b", "c"] {
        let batch = batch(value);
        connection.send(&zones.cluster, (), &produce(-1, &[("diskless", 0, &batch), ("diskless", 1, &batch)]), 12);
        if value == "a" {
            zones.set("diskless.enable", "false");
            assert_eq!(zones.named(&near(), STAND_IN, "diskless"), [1, 2]);
            assert_eq!(zones.cluster.stored(STAND_IN, "diskless-1"), []);
        }
    }
    let refused = (ErrorCode::NotLeaderOrFollower, -1);
    assert_eq!(zones.drain(&mut connection), [(OK, 0), (OK, 0), refused, (OK, 1), refused, (OK, 2)]);
    assert_eq!([zones.values(0), zones.values(1)], ["a", "abc"]);
}

#[test]
fn later_batches_on_other_ways_do_not_overtake_a_held_first_batch() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    let batches = [0, 1].map(|sequence| batch_with(idempotent(7, sequence), &sequence.to_string()));
    let [first, second] = [0, 1].map(|sequence| produce(-1, &[("diskless", 0, &batches[sequence])]));
    let mut held = zones.cluster.connect(&near(), STAND_IN);
    held.send(&zones.cluster, (), &first, 12);
    assert!(offsets(&zones.call(&Client::named("far"), LEADER, &second, 12))[0].0.is_retriable());
    assert_eq!(zones.drain(&mut held), [(OK, 0)]);
    for place in BROKERS {
        assert_eq!(offsets(&zones.call(&near(), place, &second, 12)), [(OK, 1)], "a retry anywhere is a duplicate");
    }
    assert_eq!(zones.values(0), "01");
    let gap = batch_with(idempotent(7, 3), "3");
    for code in [ErrorCode::NotEnoughReplicas, ErrorCode::OutOfOrderSequenceNumber] {
        assert_eq!(offsets(&zones.relay(&gap)), [(code, -1)], "the missing batch gets one chance to arrive");
    }
}

#[test]
fn followers_store_the_append_time_and_the_compression_of_the_leader() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    zones.relay(&batch("-")); // the first batch of a leader epoch travels as bytes
    zones.set("message.timestamp.type", "LogAppendTime");
    let (before, time) = (zones.cluster.now().wall.0, results(&zones.relay(&batch("a")))[0].log_append_time_ms);
    assert_eq!(zones.metrics().map(|one| (one.uploads, one.downloads)), [(0, 2), (2, 0), (0, 2)]);
    zones.set("compression.type", "lz4");
    assert_eq!(offsets(&zones.relay(&batch("b"))), [(OK, 2)]);
    assert_eq!(zones.values(0), "-ab");
    let Some(Records::Bytes(records)) = zones.fetch(&near(), STAND_IN, from(1), 12).records else {
        panic!("no records")
    };
    let headers = Vec::from_iter(batches(records).map(|one| *one.unwrap().header()));
    assert!(before < time && headers[0].max_timestamp.0 == time);
    assert!(matches!(headers[1].attributes.codec(), Ok(Codec::Lz4)));
}

#[test]
fn each_batch_of_a_mixed_request_gets_its_own_outcome() {
    let mut zones = Zones::start(APART, 3, ANY_PARCEL);
    let cases = [
        ("diskless", 0, batch("a"), (OK, 0)),
        ("ordinary", 1, batch("b"), (OK, 0)),
        ("diskless", 9, batch("c"), (ErrorCode::UnknownTopicOrPartition, -1)),
        ("ordinary", 0, batch("e"), (ErrorCode::NotLeaderOrFollower, -1)),
        ("diskless", 1, batch("f"), (OK, 0)),
        ("diskless", 2, batch("g"), (OK, 0)),
    ];
    let request = produce(-1, &cases.each_ref().map(|(topic, index, batch, _)| (*topic, *index, &batch[..])));
    assert_eq!(offsets(&zones.call(&near(), STAND_IN, &request, 12)), cases.each_ref().map(|case| case.3));
    assert_eq!([0, 1, 2].map(|index| zones.values(index)), ["a", "f", "g"]);
    // As at a leader, two batches for one partition have no order.
    let (x, y) = (batch("x"), batch("y"));
    let twice = offsets(&zones.call(&near(), STAND_IN, &produce(-1, &[("diskless", 0, &x), ("diskless", 0, &y)]), 12));
    let values = zones.values(0);
    assert_eq!((twice, values.len()), (['x', 'y'].map(|value| (OK, values.find(value).unwrap() as i64)).to_vec(), 3));
}

#[test]
fn a_bad_batch_gets_the_response_that_the_leader_gives() {
    let mut zones = Zones::start(APART, 1, ANY_PARCEL);
    let check = |zones: &mut Zones, batch: &[u8], record_errors: usize| {
        let direct: ProduceResponse<'_> =
            zones.call(&Client::named("far"), LEADER, &produce(-1, &[("diskless", 0, batch)]), 12);
        let (relayed, direct) = (results(&zones.relay(batch)), results(&direct));
        assert_eq!(relayed, direct);
        assert!(direct[0].error_code != 0 && direct[0].record_errors.len() == record_errors, "{direct:?}");
    };
    let (whole, mut flipped) = (batch("value"), batch("value"));
    flipped[68] ^= 1;
    zones.set("max.message.bytes", "500");
    for bad in [&[], &whole[..30], &whole[..65], &flipped, &whole.repeat(2)] {
        check(&mut zones, bad, 0);
    }
    assert_eq!(offsets(&zones.relay(&batch(&"x".repeat(500)))), [(ErrorCode::MessageTooLarge, -1)]);
    zones.set("confluent.value.schema.validation", "true");
    check(&mut zones, &whole, 1);
    zones.set("confluent.value.schema.validation", "false");
    zones.set("cleanup.policy", "compact");
    check(&mut zones, &whole, 1);
    assert_eq!(zones.values(0), "");
}

#[test]
fn a_quota_throttles_the_client_of_a_stand_in_and_not_the_delivery() {
    let mut zones = Zones::start(APART, 1, "ottla.diskless.parcel.min.bytes=1000000");
    let entity = vec![EntityData { entity_type: "client-id".into(), entity_name: None }].into();
    let ops = vec![OpData { key: "producer_byte_rate".into(), value: 1000.0, remove: false }].into();
    let quota = AlterClientQuotasRequest { entries: vec![EntryData { entity, ops }].into(), validate_only: false };
    zones.cluster.ask(1, &quota, 1, 10_000).unwrap().unwrap();
    zones.cluster.pass(1000).unwrap();
    let heavy = zones.relay(&batch(&"x".repeat(20_000)));
    assert!(offsets(&heavy) == [(OK, 0)] && 5000 < heavy.throttle_time_ms, "{heavy:?}");
    let light =
        zones.call(&Client::named("other,diskless_az=b"), STAND_IN, &produce(-1, &[("diskless", 0, &batch("y"))]), 12);
    assert_eq!((offsets(&light), light.throttle_time_ms), (vec![(OK, 1)], 0));
}

#[test]
fn the_batches_of_a_window_arrive_although_they_exceed_one_request() {
    let mut zones = Zones::start(APART, 1, "socket.request.max.bytes=20000\nottla.diskless.parcel.min.bytes=1000000");
    let (mut connection, large) = (zones.cluster.connect(&near(), STAND_IN), batch(&"x".repeat(6000)));
    (0..10).for_each(|_| connection.send(&zones.cluster, (), &produce(-1, &[("diskless", 0, &large)]), 12));
    let mut sent = zones.cluster.bytes_sent(STAND_IN, LEADER);
    for _ in 0..400 {
        zones.cluster.pass(1).unwrap();
        let before = std::mem::replace(&mut sent, zones.cluster.bytes_sent(STAND_IN, LEADER));
        assert!(sent - before <= 20_000, "{} bytes at once", sent - before);
    }
    assert_eq!(zones.cluster.stored(LEADER, "diskless-0").len(), 10);
    assert_eq!(zones.drain(&mut connection), Vec::from_iter((0..10).map(|offset| (OK, offset))));
}

#[test]
fn a_transaction_does_not_wait_for_a_window_for_each_partition() {
    let mut zones = Zones::start(APART, 30, ANY_PARCEL);
    let find = FindCoordinatorRequest { key: "any".into(), key_type: 1, ..Default::default() };
    zones.cluster.ask(1, &find, 3, 5000).unwrap();
    zones.produce(&[super::LIGHT], 1); // the first batch of a leader epoch does not wait
    zones.cluster.pass(2000).unwrap();
    for (client, place, offset) in [(near(), STAND_IN, 1), (Client::named("far"), LEADER, 2)] {
        let id = || Some(client.id.as_str().into());
        let init =
            InitProducerIdRequest { transactional_id: id(), transaction_timeout_ms: 60_000, ..Default::default() };
        let mut answers =
            BROKERS.repeat(10).into_iter().map(|asked| zones.call::<InitProducerIdResponse>(&client, asked, &init, 5));
        let producer = answers.find(|answer| answer.error_code == 0).unwrap().producer_id;
        let batch = batch_with(BatchOptions { is_transactional: true, ..idempotent(producer, 0) }, "x");
        let (mut connection, began) = (zones.cluster.connect(&client, place), zones.cluster.now().instant);
        for index in (0..30).step_by(3) {
            let request = ProduceRequest { transactional_id: id(), ..produce(-1, &[("diskless", index, &batch)]) };
            connection.send(&zones.cluster, (), &request, 12);
        }
        assert_eq!(zones.drain(&mut connection), [(OK, offset); 10]);
        let elapsed = zones.cluster.now().instant.since(began).as_millis();
        assert!(elapsed < 1200, "{elapsed} ms for {}", client.id);
    }
}
