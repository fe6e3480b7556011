//! A client of several brokers, of which one dies.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::{Consumer, ConsumerSettings, Edge, GroupConsumer, NewRecord, Producer, ProducerSettings, Settings};
use ottla_test_cluster::{Cluster, Shape};

const TOPIC: &str = "flights";
/// The timeout of every wait.
const DEADLINE: Duration = Duration::from_secs(60);

/// Sends one record to each partition, all with this value.
async fn send(producer: &mut Producer, value: u8) {
    let record = |partition| NewRecord { partition: Some(partition), value: Some(vec![value]), ..NewRecord::default() };
    producer.send(TOPIC, &[0, 1, 2].map(record)).await.unwrap();
}

#[tokio::test]
async fn producers_and_consumers_follow_the_leaders_and_every_record_is_there_once() {
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    cluster.create(TOPIC, 3, 3, 2).unwrap();
    let bootstrap: Vec<String> = cluster.brokers().into_values().collect();
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    let mut consumer =
        Consumer::read_topic(&bootstrap, ConsumerSettings::default(), TOPIC, Edge::Beginning).await.unwrap();
    let mut member = GroupConsumer::join(&bootstrap, Default::default(), "readers", &[TOPIC]);
    let mut values: BTreeMap<i32, Vec<u8>> = BTreeMap::new();
    let mut shared = values.clone();
    for value in 0..20 {
        if value == 10 {
            let leader = cluster.partitions(TOPIC).unwrap()[0].leader;
            cluster.kill_node(leader).unwrap();
        }
        send(&mut producer, value).await;
        let is_read = |values: &BTreeMap<i32, Vec<u8>>| {
            values.len() == 3 && values.values().all(|values| values.last() == Some(&value))
        };
        while !is_read(&values) {
            let records = tokio::time::timeout(DEADLINE, consumer.next()).await.expect("records in time").unwrap();
            for record in records {
                values.entry(record.partition).or_default().extend(record.value.unwrap());
            }
        }
        while !is_read(&shared) {
            let records = tokio::time::timeout(DEADLINE, member.next()).await.expect("records in time").unwrap();
            for record in records {
                shared.entry(record.partition).or_default().extend(record.value.unwrap());
            }
        }
    }
    let sent: Vec<u8> = (0..20).collect();
    let sent = BTreeMap::from([0, 1, 2].map(|partition| (partition, sent.clone())));
    assert_eq!(values, sent);
    // A group rereads records whose offsets could not be committed.
    shared.values_mut().for_each(|values| {
        values.sort_unstable();
        values.dedup();
    });
    assert_eq!(shared, sent);
    member.leave().await.unwrap();
}

#[tokio::test]
async fn a_leader_that_hangs_is_left_for_the_next_one_before_it_answers() {
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    cluster.create(TOPIC, 3, 3, 2).unwrap();
    let bootstrap: Vec<String> = cluster.brokers().into_values().collect();
    // With this timeout, a client that waits for the paused broker fails the test.
    let patient = || Settings { timeout: 10 * DEADLINE, ..Settings::default() };
    let settings = ProducerSettings { connection: patient(), ..ProducerSettings::default() };
    let mut producer = Producer::connect(&bootstrap, settings).await.unwrap();
    let settings = ConsumerSettings { connection: patient(), ..ConsumerSettings::default() };
    let mut consumer = Consumer::read_topic(&bootstrap, settings, TOPIC, Edge::Beginning).await.unwrap();
    for value in 0..2 {
        tokio::time::timeout(DEADLINE, send(&mut producer, value)).await.expect("acknowledgement in time");
        let mut count = 0;
        while count < 3 {
            let records = tokio::time::timeout(DEADLINE, consumer.next()).await.expect("records in time").unwrap();
            count += records.iter().filter(|record| record.value == Some(vec![value])).count();
        }
        if value == 0 {
            let leader = cluster.partitions(TOPIC).unwrap()[0].leader;
            // A client with a shorter timeout retries.
            let connection = Settings { timeout: Duration::from_secs(3), ..Settings::default() };
            let settings = ConsumerSettings { connection, retry_timeout: DEADLINE, ..ConsumerSettings::default() };
            let mut other = Consumer::read_topic(&bootstrap, settings, TOPIC, Edge::End).await.unwrap();
            let ends = other.end_offsets().await.unwrap();
            cluster.pause_node(leader).unwrap();
            assert_eq!(other.end_offsets().await.unwrap(), ends);
        }
    }
}

#[tokio::test]
async fn a_consumer_reads_from_the_replica_in_its_rack_and_returns_to_the_leader_when_that_hangs() {
    const SELECTOR: &str = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
    const BYTES_OUT: &str = "kafka_server_brokertopicmetrics_bytesout_total{topic=\"flights\"}";
    let racks = |id| vec![format!("broker.rack=rack-{id}"), SELECTOR.to_owned()];
    let mut cluster = Cluster::start_with(Shape::Combined(3), racks).unwrap();
    cluster.create(TOPIC, 1, 3, 2).unwrap();
    let leader = cluster.partitions(TOPIC).unwrap()[0].leader;
    let near = cluster.ids().into_iter().find(|id| *id != leader).unwrap();
    let bootstrap = [cluster.brokers()[&leader].clone()];
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    let settings = ConsumerSettings { rack: Some(format!("rack-{near}")), ..ConsumerSettings::default() };
    let mut consumer = Consumer::read_topic(&bootstrap, settings, TOPIC, Edge::Beginning).await.unwrap();
    let mut offsets = 0..;
    let mut pass_one = async || {
        producer.send(TOPIC, &[NewRecord { value: Some(vec![1]), ..NewRecord::default() }]).await.unwrap();
        let records = tokio::time::timeout(DEADLINE, consumer.next()).await.expect("records in time").unwrap();
        assert_eq!(records.iter().map(|record| record.offset.0).collect::<Vec<_>>(), [offsets.next().unwrap()]);
    };
    let served = async {
        while cluster.metric(near, BYTES_OUT).unwrap_or(0.0) == 0.0 {
            pass_one().await;
        }
    };
    tokio::time::timeout(DEADLINE, served).await.expect("the follower serves records");
    cluster.pause_node(near).unwrap();
    pass_one().await;
    pass_one().await;
}
