//! Producers that behave as librdkafka does. It sends one partition in each request, has at most five requests in flight on
//! a connection if it is idempotent, and aborts a transaction even if it could add no partition.

use std::collections::{BTreeMap, VecDeque};

use ottla_records::BatchOptions;
use ottla_simulation::cluster::Client;
use ottla_wire::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use ottla_wire::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, ApiVersionsRequest, EndTxnRequest, EndTxnResponse,
    ErrorCode, FindCoordinatorRequest, InitProducerIdRequest, InitProducerIdResponse, ProduceRequest,
};

use super::calls::{LEADER, OK, STAND_IN, batch, batch_with, from, idempotent, near, offsets, produce};
use super::zones::{ANY_PARCEL, BROKERS, Flow, Zones};
use super::{APART, LIGHT};
use crate::configs::{BROKER, set};

const PARTITIONS: i32 = 30;
/// The defaults of the brokers.
const WINDOW_MS: u64 = 200;
const PARCEL_BYTES_MIN: u64 = 128 << 10;
/// The fetches and deliveries for a backlog, without their records.
const PROTOCOL_BYTES_MAX: u64 = 240_000;

/// A producer that has 120 batches to send, and takes the partitions in turn.
#[derive(Clone, Copy, Debug)]
struct Backlog {
    zone: Option<&'static str>,
    in_flight_max: usize,
    batch_bytes: usize,
}

/// What a backlog and its neighbours have cost.
#[derive(Debug)]
struct Cost {
    millis: u64,
    crossed_bytes: u64,
    puts: u64,
    gets: u64,
}

const ROUTED: Backlog = Backlog { zone: Some("b"), in_flight_max: 5, batch_bytes: 10 };
const UNROUTED: Backlog = Backlog { zone: None, ..ROUTED };

fn start() -> Zones {
    let mut zones = Zones::start(APART, PARTITIONS, "");
    zones.produce(&[LIGHT], 1); // the first batch of a leader epoch does not wait
    zones.outcome("diskless");
    zones
}

/// Sends a backlog beside other producers, and checks that the batches of each partition keep their order.
fn send(zones: &mut Zones, backlog: Backlog, neighbours: &[Flow]) -> Cost {
    let client = backlog.zone.map_or(Client::named("far"), Client::in_zone);
    let mut connections = BTreeMap::new();
    for (index, place) in (0..).zip(zones.named(&client, 1, "diskless")).cycle().take(120) {
        let connect = || (zones.cluster.connect::<i32>(&client, place), VecDeque::new(), 0);
        connections.entry(place).or_insert_with(connect).1.push_back(index);
    }
    let batch = batch(&"x".repeat(backlog.batch_bytes));
    let crossed_before = zones.bytes_between_brokers();
    let before = zones.store.bucket().parcel_requests;
    let mut last_offsets = BTreeMap::new();
    let mut millis = 0;
    while !connections.is_empty() {
        connections.retain(|_, (connection, unsent, in_flight)| {
            while let Some((index, response)) = connection.receive(&zones.cluster).unwrap() {
                let (code, offset) = offsets(&zones.cluster.read(&response.unwrap(), 10).unwrap())[0];
                assert!(code == OK && last_offsets.insert(index, offset) < Some(offset), "{code:?} at {offset}");
                *in_flight -= 1;
            }
            while let Some(index) = unsent.pop_front_if(|_| *in_flight < backlog.in_flight_max) {
                connection.send(&zones.cluster, index, &produce(-1, &[("diskless", index, &batch)]), 10);
                *in_flight += 1;
            }
            0 < *in_flight
        });
        zones.produce(&Vec::from_iter(neighbours.iter().copied().filter(|flow| millis % flow.interval_ms == 0)), 1);
        millis += 1;
    }
    assert_eq!(zones.outcome("diskless").failed, 0);
    let after = zones.store.bucket().parcel_requests;
    let crossed_bytes = zones.bytes_between_brokers() - crossed_before;
    let cost = Cost { millis, crossed_bytes, puts: after.puts - before.puts, gets: after.gets - before.gets };
    println!("{backlog:?}: {cost:?}");
    zones.cluster.pass(3000).unwrap();
    cost
}

fn slow_down(zones: &Zones) {
    let bucket = &mut *zones.store.bucket();
    bucket.is_like_s3 = false;
    bucket.delay_ms_max = 400;
}

#[test]
fn small_batches_for_many_partitions_do_not_wait_for_a_window_in_each_round() {
    let mut zones = start();
    let mut costs = Vec::new();
    for neighbours in [&[][..], &[Flow { interval_ms: 97, ..LIGHT }]] {
        for (backlog, in_flight_max) in [(ROUTED, 5), (UNROUTED, 5), (UNROUTED, 1)] {
            costs.push(send(&mut zones, Backlog { in_flight_max, ..backlog }, neighbours));
        }
    }
    assert!(costs.iter().all(|cost| cost.millis < 5 * WINDOW_MS && cost.puts == 0));
}

#[test]
fn small_batches_pass_the_parcels_of_other_producers_which_keep_their_saving() {
    let mut zones = start();
    let heavy = Flow { zone: Some("b"), batch_bytes: 16 << 10, interval_ms: 173, ..LIGHT };
    let usual = [ROUTED, UNROUTED].map(|backlog| (send(&mut zones, backlog, &[heavy]), 1500));
    slow_down(&zones);
    let slow = [ROUTED, UNROUTED].map(|backlog| (send(&mut zones, backlog, &[heavy]), 5000));
    for (cost, millis_max) in usual.into_iter().chain(slow) {
        let copied_bytes = 2 * cost.millis.div_ceil(heavy.interval_ms) * PARTITIONS as u64 * heavy.batch_bytes as u64;
        assert!(cost.millis < millis_max && cost.crossed_bytes < PROTOCOL_BYTES_MAX + copied_bytes / 50, "{cost:?}");
        assert!(cost.puts <= cost.millis / WINDOW_MS + 2 && cost.gets <= 2 * cost.puts, "{cost:?}");
    }
}

#[test]
fn large_batches_keep_to_the_store_with_at_most_one_upload_in_a_window() {
    let mut zones = start();
    for (backlog, uploaders) in [(ROUTED, 1), (UNROUTED, 3)] {
        let cost = send(&mut zones, Backlog { batch_bytes: PARCEL_BYTES_MIN as usize, ..backlog }, &[]);
        assert!(cost.crossed_bytes < PROTOCOL_BYTES_MAX && cost.puts <= uploaders * (cost.millis / WINDOW_MS + 1));
    }
}

#[test]
fn large_batches_for_many_partitions_are_bound_by_the_requests_in_flight() {
    let mut zones = Zones::start(APART, 120, "");
    zones.produce(&[LIGHT], 1); // the first batch of a leader epoch does not wait
    zones.outcome("diskless");
    let large = Backlog { batch_bytes: PARCEL_BYTES_MIN as usize, ..ROUTED };
    let unlimited = send(&mut zones, Backlog { in_flight_max: 120, ..large }, &[]);
    assert!(unlimited.puts == 2 && unlimited.millis < 5 * WINDOW_MS, "{unlimited:?}");
    let blocked = send(&mut zones, large, &[]);
    assert_eq!(set(&mut zones.cluster, 1, &[(BROKER, "", "ottla.diskless.window.ms", "5")]), [OK]);
    zones.cluster.pass(1000).unwrap();
    let without_window = send(&mut zones, large, &[]);
    assert!(blocked.millis < without_window.millis * 3 / 2, "{blocked:?} and {without_window:?}");
}

#[test]
fn a_small_batch_between_two_parcels_takes_neither_across_zones() {
    let mut zones = Zones::start(APART, 1, "");
    zones.relay(&batch("-")); // the first batch of a leader epoch travels as bytes
    zones.cluster.pass(1000).unwrap();
    let before = zones.bytes_between_brokers();
    let large = Flow { batch_bytes: PARCEL_BYTES_MIN as usize, interval_ms: 1000, ..LIGHT };
    zones.produce(&[large], 20);
    zones.produce(&[Flow { zone: Some("b"), batch_bytes: 10, ..large }], WINDOW_MS + 20);
    zones.produce(&[large], 1);
    assert_eq!(zones.outcome("diskless").failed, 0);
    assert!(zones.bytes_between_brokers() - before < PARCEL_BYTES_MIN);
}

#[test]
fn the_bytes_that_skip_their_window_are_bounded() {
    let cost = send(&mut start(), Backlog { batch_bytes: 20 << 10, ..ROUTED }, &[]);
    // Each window has its allowance and a rest below the minimum, and five more allowances may have been saved up.
    assert!(120 * (20 << 10) <= (2 * cost.millis.div_ceil(WINDOW_MS) + 5) * PARCEL_BYTES_MIN);
}

/// A producer of the original transaction protocol, which writes to partition 0 at `place`.
struct Transactional {
    zones: Zones,
    client: Client,
    place: usize,
    producer_id: i64,
}

/// The name and version of a client's software.
type Software = (&'static str, &'static str);
const UNKNOWN: Software = ("other", "2.0.0");

impl Transactional {
    fn start(client: Client, place: usize) -> Transactional {
        let mut zones = Zones::start(APART, 1, ANY_PARCEL);
        let find = FindCoordinatorRequest { key: "id".into(), key_type: 1, ..Default::default() };
        zones.cluster.ask(1, &find, 3, 5000).unwrap();
        zones.produce(&[LIGHT], 2000);
        slow_down(&zones);
        let transactional_id = Some("id".into());
        let init = InitProducerIdRequest { transactional_id, transaction_timeout_ms: 60_000, ..Default::default() };
        let found = BROKERS.repeat(10).into_iter().find_map(|asked| {
            let answer: InitProducerIdResponse = zones.call(&client, asked, &init, 4);
            (answer.error_code == 0).then_some(answer.producer_id)
        });
        Transactional { zones, client, place, producer_id: found.unwrap() }
    }

    fn coordinator(&self) -> usize {
        self.zones.leader("__transaction_state", 0).unwrap()
    }

    fn add(&mut self, coordinator: usize) -> ErrorCode {
        let topic = AddPartitionsToTxnTopic { name: "diskless".into(), partitions: vec![0].into() };
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: "id".into(),
            v3_and_below_producer_id: self.producer_id,
            v3_and_below_topics: vec![topic].into(),
            ..Default::default()
        };
        let answer: AddPartitionsToTxnResponse<'_> = self.zones.call(&self.client, coordinator, &request, 0);
        let topic = answer.results_by_topic_v3_and_below.iter().next().unwrap();
        ErrorCode::from_code(topic.results_by_partition.iter().next().unwrap().partition_error_code)
    }

    /// Commits a record, with a marker that waits for the parcel of another producer.
    fn commit(&mut self, sequence: i32) {
        assert_eq!(self.add(self.coordinator()), OK);
        let batch = batch_with(BatchOptions { is_transactional: true, ..idempotent(self.producer_id, sequence) }, "x");
        let request = ProduceRequest { transactional_id: Some("id".into()), ..produce(-1, &[("diskless", 0, &batch)]) };
        assert_eq!(offsets(&self.zones.call(&self.client, self.place, &request, 10))[0].0, OK);
        self.zones.produce(&[LIGHT], 10);
        assert_eq!(self.end(UNKNOWN, true), OK);
    }

    fn end(&mut self, (name, version): Software, committed: bool) -> ErrorCode {
        let mut connection = self.zones.cluster.connect(&self.client, self.coordinator());
        let cluster = &mut self.zones.cluster;
        let versions = ApiVersionsRequest {
            client_software_name: name.into(),
            client_software_version: version.into(),
            ..Default::default()
        };
        let end = EndTxnRequest {
            transactional_id: "id".into(),
            producer_id: self.producer_id,
            producer_epoch: 0,
            committed,
        };
        connection.send(cluster, "versions", &versions, 3);
        connection.send(cluster, "end", &end, 1);
        for _ in 0..10_000 {
            cluster.pass(1).unwrap();
            let Some(("end", response)) = connection.receive(cluster).unwrap() else { continue };
            match ErrorCode::from_code(cluster.read::<EndTxnResponse>(&response.unwrap(), 1).unwrap().error_code) {
                ErrorCode::ConcurrentTransactions => connection.send(cluster, "end", &end, 1),
                code => return code,
            }
        }
        panic!("the transaction does not end");
    }

    fn check_commits_stand(&mut self) {
        let read = self.zones.fetch(&self.client, self.place, from(0), 12);
        assert!(read.last_stable_offset == read.high_watermark && read.aborted_transactions.unwrap().is_empty());
    }
}

#[test]
fn a_transaction_can_be_aborted_while_the_markers_of_the_last_one_wait_for_a_parcel() {
    for (client, place) in [(near(), STAND_IN), (Client::named("far"), LEADER)] {
        let mut producer = Transactional::start(client, place);
        for sequence in 0..2 {
            producer.commit(sequence);
            assert_eq!(producer.add(producer.coordinator()), ErrorCode::ConcurrentTransactions);
            assert_eq!(producer.end(UNKNOWN, false), OK);
        }
        producer.check_commits_stand();
    }
}

#[test]
fn a_new_coordinator_accepts_the_abort_unless_it_may_be_meant_for_the_commit() {
    let mut producer = Transactional::start(near(), STAND_IN);
    let current = [("librdkafka", "2.0.2"), ("confluent-kafka-go", "2.3.0"), ("binding", "1.2.0-librdkafka-v2.8.0")];
    for (sequence, software) in (0..).zip(current) {
        producer.commit(sequence);
        let old = producer.coordinator();
        assert_eq!(producer.add(old), ErrorCode::ConcurrentTransactions);
        producer.zones.cluster.stop(old);
        producer.zones.cluster.pass(10_000).unwrap();
        producer.zones.settle();
        assert_eq!(producer.add(old), ErrorCode::NotCoordinator);
        for other in [UNKNOWN, ("librdkafka", "1.9.2"), ("confluent-kafka-python", "2.0.0-rdkafka-1.9.2")] {
            assert_eq!(producer.end(other, false), ErrorCode::InvalidTxnState, "{other:?}");
        }
        assert_eq!(producer.end(software, false), OK, "{software:?}");
    }
    producer.check_commits_stand();
}
