//! How a follower spreads and sizes its fetches.

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_simulation::cluster::records::Ledger;
use ottla_simulation::cluster::{Cluster, Death};
use ottla_vocabulary::{NodeId, Timestamp, Uuid};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ApiKey, CreateTopicsRequest, ErrorCode, ProduceRequest, Records};

use crate::configs::{BROKER, set};
use crate::directories::partition;
use crate::moves::Moving;

fn is_in_sync(cluster: &Cluster) -> bool {
    partition(&cluster.image(0).unwrap(), 0).isr.contains(&NodeId(3))
}

/// Returns the seconds that a distant broker with these settings needs to catch up with 24 MB.
fn catching_up(settings: &str) -> f64 {
    let mut moving = Moving::begin(0);
    moving.0.end(2, Death::Kill);
    assert!(moving.0.until(15_000, |cluster| !is_in_sync(cluster)).unwrap());
    (0..24).for_each(|_| _ = moving.produce(0, 1_000_000));
    let cluster = &mut moving.0;
    cluster.configure(2, settings);
    cluster.hold(ApiKey::Fetch, 300);
    cluster.start(2);
    assert!(cluster.until(30_000, |cluster| cluster.serves(2)).unwrap());
    let began = cluster.now().instant;
    assert!(cluster.until(30_000, is_in_sync).unwrap());
    cluster.now().instant.since(began).as_secs_f64()
}

#[test]
fn fetches_grow_with_the_distance_unless_their_size_is_set() {
    let (grown, fixed) = (catching_up(""), catching_up("replica.fetch.max.bytes=1048576\n"));
    assert!(2.0 * grown < fixed, "{grown} s against {fixed} s");
}

#[test]
fn the_number_of_fetchers_changes_without_holding_producers_up() {
    let mut moving = Moving::begin(1);
    let sessions = |moving: &Moving| moving.0.node(0).unwrap().fetch_sessions.metrics().0;
    let (calm, before) = (moving.produce(0, 100), sessions(&moving));
    for count in ["4", "8", "16", "1"] {
        assert_eq!(set(&mut moving.0, 0, &[(BROKER, "", "num.replica.fetchers", count)]), [ErrorCode::None]);
        for round in 0..20 {
            let latency = moving.produce(round % 2, 100);
            assert!(latency <= 2 * calm + 10, "{latency} ms instead of {calm} ms, with {count} fetchers");
            moving.0.pass(70).unwrap();
        }
    }
    assert!(before < sessions(&moving), "each new lane has its own session");
}

#[test]
fn a_follower_of_a_long_idle_partition_gets_the_full_lag_time_and_no_more() {
    let mut moving = Moving::begin(1);
    moving.0.pass(100_000).unwrap();
    moving.0.hang_directory(2, 0, true);
    moving.0.hang_directory(2, 1, true);
    assert!(!Ledger::default().produce(&mut moving.0, 0, 0, 1000).unwrap());
    assert!(!moving.0.until(25_000, |cluster| !is_in_sync(cluster)).unwrap());
    assert!(moving.0.until(10_000, |cluster| !is_in_sync(cluster)).unwrap());
}

/// Creates a topic whose partitions broker 1 leads, with broker 2 as its follower.
pub(crate) fn create(cluster: &mut Cluster, partitions: i32, configs: Vec<CreatableTopicConfig<'static>>) -> Uuid {
    let assignment = |partition_index| CreatableReplicaAssignment { partition_index, broker_ids: vec![1, 2].into() };
    let (assignments, configs) = ((0..partitions).map(assignment).collect(), configs.into());
    let topic =
        CreatableTopic { name: "wide".into(), num_partitions: -1, replication_factor: -1, assignments, configs };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
    cluster.ask(0, &request, 7, 6000).unwrap().unwrap();
    cluster.pass(3000).unwrap();
    cluster.image(0).unwrap().topics.by_text("wide").unwrap().id.0
}

/// Writes a record to each partition in one request. Returns the milliseconds until the response, if it came in time.
pub(crate) fn produce_to_all(cluster: &mut Cluster, topic_id: Uuid, partitions: i32, millis_max: u64) -> Option<u128> {
    produce_bytes_to_all(cluster, topic_id, partitions, 1, millis_max)
}

fn produce_bytes_to_all(
    cluster: &mut Cluster,
    topic_id: Uuid,
    partitions: i32,
    bytes: usize,
    millis_max: u64,
) -> Option<u128> {
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1_700_000_000_000), None, Some(&vec![7; bytes]), &[]);
    let (batch, began) = (builder.finish().unwrap(), cluster.now().instant);
    let data = |index| PartitionProduceData { index, records: Some(Records::Bytes(&batch)) };
    let topic =
        TopicProduceData { topic_id, partition_data: (0..partitions).map(data).collect(), ..Default::default() };
    let request = ProduceRequest { acks: -1, timeout_ms: 9000, topic_data: vec![topic].into(), ..Default::default() };
    cluster.ask(0, &request, 13, millis_max).unwrap().map(|_| cluster.now().instant.since(began).as_millis())
}

#[test]
fn one_response_to_a_follower_has_the_records_of_hundreds_of_partitions() {
    let Moving(mut cluster) = Moving::begin(0);
    assert_eq!(set(&mut cluster, 0, &[(BROKER, "", "num.replica.fetchers", "1")]), [ErrorCode::None]);
    let topic = create(&mut cluster, 800, Vec::new());
    cluster.hold(ApiKey::Fetch, 400);
    // A busy disk can split the records over two fetches, and a third acknowledges them.
    let latency = produce_to_all(&mut cluster, topic, 800, 9000).unwrap();
    assert!(latency < 4 * 400, "{latency} ms");
}

#[test]
fn a_follower_opens_more_lanes_only_under_load_and_loses_no_partition_between_them() {
    let Moving(mut cluster) = Moving::begin(0);
    let topic = create(&mut cluster, 16, Vec::new());
    let sessions = |cluster: &Cluster| cluster.node(0).unwrap().fetch_sessions.metrics().0;
    let before = sessions(&cluster);
    for (bytes, more) in [(1000, 0), (40_000, 1), (1000, 1)] {
        for _ in 0..12 {
            assert!(produce_bytes_to_all(&mut cluster, topic, 16, bytes, 200).is_some());
        }
        assert_eq!(sessions(&cluster), before + more, "with {bytes} bytes");
    }
    // The second lane closes in this time.
    for _ in 0..70 {
        cluster.pass(1000).unwrap();
        assert!(produce_to_all(&mut cluster, topic, 16, 200).is_some());
    }
}

#[test]
fn a_topic_whose_followers_wait_for_syncs_holds_no_other_up() {
    let mut moving = Moving::begin(1);
    assert_eq!(set(&mut moving.0, 0, &[(BROKER, "", "num.replica.fetchers", "1")]), [ErrorCode::None]);
    let syncs = CreatableTopicConfig { name: "flush.messages".into(), value: Some("1".into()) };
    let topic = create(&mut moving.0, 4, vec![syncs]);
    let calm = moving.produce(0, 100);
    moving.0.hang_syncs(1, true);
    assert_eq!(produce_to_all(&mut moving.0, topic, 4, calm), None);
    let latency = moving.produce(0, 100);
    assert!(latency <= calm + 10, "{latency} ms instead of {calm} ms");
}
