//! Brokers that lose a connection, learn of a partition at different times, or cannot read their metadata.

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_simulation::cluster::{Cluster, Death, Layout, NetworkFaults, Voting};
use ottla_vocabulary::{NodeId, Timestamp};
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ApiKey, CreateTopicsRequest, ProduceRequest, ProduceResponse, Records};

/// The places of two brokers. Their ids are higher by one.
pub(crate) const LEADER: usize = 1;
pub(crate) const FOLLOWER: usize = 2;

/// Starts one controller and three brokers.
pub(crate) fn started(seed: u64) -> Cluster {
    let layout = Layout { controllers: 1, brokers: 3, is_combined: false, voting: Voting::Named };
    let mut cluster = Cluster::new(layout, seed);
    cluster.set_network_faults(NetworkFaults { is_steady: true, ..NetworkFaults::default() });
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..4).all(|place| cluster.serves(place))).unwrap());
    cluster
}

/// Creates a topic through the third broker.
pub(crate) fn create(cluster: &mut Cluster, name: &str, partitions: i32, brokers: &[i32]) {
    let assign = |partition_index| CreatableReplicaAssignment { partition_index, broker_ids: brokers.to_vec().into() };
    let (name, assignments) = (name.into(), (0..partitions).map(assign).collect());
    let topic = CreatableTopic { name, num_partitions: -1, replication_factor: -1, assignments, ..Default::default() };
    let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, validate_only: false };
    cluster.ask(3, &request, 7, 6000).unwrap().unwrap();
}

/// Writes a record to partition 0 with acks=all, and returns how many milliseconds that took.
pub(crate) fn produce(cluster: &mut Cluster, place: usize, topic: &str) -> u128 {
    assert!(cluster.until(5000, |cluster| cluster.image(place).unwrap().topics.by_text(topic).is_some()).unwrap());
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1_700_000_000_000), None, None, &[]);
    let (batch, began) = (builder.finish().unwrap(), cluster.now().instant);
    let partition_data = vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) }].into();
    let topic_data = vec![TopicProduceData { name: topic.into(), partition_data, ..Default::default() }].into();
    let request = ProduceRequest { acks: -1, timeout_ms: 5000, topic_data, ..Default::default() };
    let bytes = cluster.ask(place, &request, 12, 6000).unwrap().unwrap();
    let response: ProduceResponse<'_> = cluster.read(&bytes, 12).unwrap();
    assert_eq!(response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap().error_code, 0);
    cluster.now().instant.since(began).as_millis()
}

fn is_fenced(cluster: &Cluster) -> bool {
    cluster.image(0).unwrap().cluster.broker(NodeId(2)).unwrap().fenced
}

#[test]
fn a_live_broker_whose_connection_to_the_controller_is_closed_is_not_fenced() {
    let cluster = &mut started(0);
    cluster.pass(1000).unwrap();
    for _ in 0..10 {
        cluster.disconnect_from_controllers(LEADER);
        assert!(!cluster.until(2700, is_fenced).unwrap());
    }
}

/// Delays the heartbeats of a period, of which one is sent every two seconds. A session lasts for nine.
fn delay_heartbeats(cluster: &mut Cluster, delay: u64, period: u64) {
    cluster.hold(ApiKey::BrokerHeartbeat, delay);
    assert!(!cluster.until(period, is_fenced).unwrap(), "fenced during a delay of {delay} ms");
}

#[test]
fn a_broker_whose_heartbeats_take_longer_than_their_interval_is_not_fenced() {
    let cluster = &mut started(0);
    delay_heartbeats(cluster, 0, 3000);
    delay_heartbeats(cluster, 3000, 40_000);
    delay_heartbeats(cluster, 0, 10_000);
}

#[test]
fn a_heartbeat_that_was_overtaken_neither_fences_its_broker_nor_hides_a_kill() {
    let cluster = &mut started(0);
    delay_heartbeats(cluster, 0, 3000);
    delay_heartbeats(cluster, 4500, 2000);
    delay_heartbeats(cluster, 0, 6000);
    cluster.end(LEADER, Death::Kill);
    assert!(cluster.until(1000, is_fenced).unwrap());
}

#[test]
fn one_late_heartbeat_does_not_fence_a_broker_that_is_slow_to_connect() {
    let cluster = &mut started(0);
    delay_heartbeats(cluster, 0, 3000);
    delay_heartbeats(cluster, 3000, 2000);
    cluster.hold(ApiKey::ApiVersions, 20_000);
    assert!(!cluster.until(40_000, is_fenced).unwrap());
}

#[test]
fn a_broker_starts_although_every_heartbeat_is_late() {
    for delay in [3000, 7000] {
        let cluster = &mut started(0);
        cluster.end(LEADER, Death::Kill);
        cluster.hold(ApiKey::BrokerHeartbeat, delay);
        cluster.start(LEADER);
        assert!(cluster.until(40_000, |cluster| cluster.serves(LEADER)).unwrap(), "with a delay of {delay} ms");
    }
}

#[test]
fn a_broker_that_cannot_read_its_metadata_log_terminates() {
    let cluster = &mut started(0);
    cluster.disk(LEADER).set_reads_fail(true);
    create(cluster, "news", 1, &[4]);
    assert!(cluster.until(120_000, |cluster| cluster.node(LEADER).is_none()).unwrap());
}

#[test]
fn the_first_write_does_not_wait_for_a_follower_that_has_asked_too_early() {
    for seed in 0..8 {
        let cluster = &mut started(seed);
        cluster.hang_replay(LEADER, true);
        create(cluster, "news", 1, &[2, 3]);
        cluster.pass(20).unwrap();
        cluster.hang_replay(LEADER, false);
        let latency = produce(cluster, LEADER, "news");
        assert!(latency < 120, "seed {seed}: {latency} ms");
    }
}

#[test]
fn the_first_write_waits_only_until_a_slow_follower_has_opened_its_log() {
    let cluster = &mut started(0);
    create(cluster, "idle", 16, &[2, 3]);
    cluster.pass(2000).unwrap();
    for (topic, opening_ms) in [("a", 1200), ("b", 1350), ("c", 1500)] {
        (0..2).for_each(|directory| cluster.hang_arranging(FOLLOWER, directory, true));
        create(cluster, topic, 1, &[2, 3]);
        cluster.pass(opening_ms).unwrap();
        (0..2).for_each(|directory| cluster.hang_arranging(FOLLOWER, directory, false));
        let latency = produce(cluster, LEADER, topic);
        assert!(latency < 120, "{topic}: {latency} ms");
    }
}
