//! Kafka's own consumer reads from the replica in its rack (KIP-392), as the brokers' metrics show.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_test_clients::client::{Client, consume, produce};
use ottla_test_clients::record::Record;
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape};

const TOPIC: &str = "flights";

#[test]
fn a_consumer_reads_from_the_follower_in_its_rack() {
    let selector = "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector";
    let racks = |id: i32| vec![format!("broker.rack=rack-{id}"), selector.to_owned(), LONG_SESSIONS.to_owned()];
    let mut cluster = Cluster::start_with(Shape::Combined(3), racks).unwrap();
    cluster.create(TOPIC, 1, 3, 3).unwrap();
    let bootstrap = cluster.brokers().into_values().collect::<Vec<String>>().join(",");
    let records: Vec<Record> =
        (0..100).map(|number| Record { value: Some(format!("{number:0200}")), ..Record::default() }).collect();
    produce(Client::Java.command().unwrap(), &bootstrap, TOPIC, "none", &records).unwrap();

    let partition = cluster.partitions(TOPIC).unwrap().remove(0);
    let follower = partition.replicas.iter().copied().find(|id| *id != partition.leader).unwrap();
    let settings = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(settings.path(), format!("client.rack=rack-{follower}\n")).unwrap();
    let mut consumer = Client::Java.command().unwrap();
    consumer.env("CLIENT_SETTINGS", settings.path());
    let read = consume(consumer, &bootstrap, TOPIC, "near", records.len()).unwrap();
    assert!(read.iter().map(Record::content).eq(records.iter().map(Record::content)));

    let name = format!("kafka_server_brokertopicmetrics_bytesout_total{{topic=\"{TOPIC}\"}}");
    for id in cluster.ids() {
        let bytes_out = cluster.metric(id, &name).unwrap();
        assert_eq!(
            20_000.0 < bytes_out,
            id == follower,
            "node {id} sent {bytes_out} bytes; the follower is {follower}"
        );
        assert!(id == follower || bytes_out == 0.0, "node {id} sent {bytes_out} bytes");
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}
