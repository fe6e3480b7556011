//! Batches that keep their offsets, in a cluster whose leader dies.

use std::collections::BTreeMap;
use std::time::Instant;

use ottla_client::relay::{Relay, import};
use ottla_client::{
    Admin, Codec, Compression, ConfigChange, Consumer, Edge, ErrorCode, NewRecord, NewTopic, Offset, Producer,
    Timestamp, TransactionalProducer,
};
use ottla_records::{BatchBuilder, BatchOptions, BatchView};
use ottla_test_clients::{Client, Place};
use ottla_test_cluster::{Cluster, Shape, TIMEOUT};

const TOPIC: &str = "flights";
const FAR: i64 = 1 << 40;

/// Encodes an import whose timestamps are its offsets.
fn batch(follows: i64, offsets: &[i64]) -> Vec<u8> {
    let (base_offset, compression) = (Offset(offsets[0]), Compression::new(Codec::Gzip));
    let mut builder = BatchBuilder::new(BatchOptions { base_offset, compression, ..BatchOptions::default() });
    for offset in offsets {
        builder.push_at(Offset(*offset), Timestamp(*offset), None, Some(b"LH 400"), &[]).unwrap();
    }
    let bytes = builder.finish().unwrap();
    let batch = BatchView::parse(&bytes).unwrap();
    import::encode(batch.header(), batch.records_bytes(), Offset(follows))
}

#[tokio::test]
#[ignore = "needs java, python"]
async fn imports_keep_their_offsets_and_producers_continue_after_them() {
    let properties =
        ["transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1", "broker.session.timeout.ms=9000"];
    let mut cluster = Cluster::start_with(Shape::Combined(3), |_| properties.map(str::to_owned).to_vec()).unwrap();
    let bootstrap: Vec<String> = cluster.brokers().into_values().collect();
    let config = [("ottla.import", "true"), ("message.timestamp.type", "LogAppendTime"), ("retention.ms", "-1")];
    let config = config.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
    cluster.create("ordinary", 1, 3, 2).unwrap();
    let topic = NewTopic { name: TOPIC.to_owned(), partitions: Some(1), replication_factor: Some(3), config };
    Admin::connect(&bootstrap, Default::default()).await.unwrap().create_topic(&topic).await.unwrap();
    let (mut relay, partition) = (Relay::new(&bootstrap, Default::default()), (TOPIC.to_owned(), 0));
    let refused = relay.import(&("ordinary".to_owned(), 0), batch(0, &[0])).await.unwrap_err();
    assert_eq!(refused.code(), Some(ErrorCode::PolicyViolation));
    let mut send = async |batch| relay.import(&partition, batch).await.map_err(|error| error.code().unwrap());
    send(batch(0, &[7, 9])).await.unwrap();

    let record = [NewRecord { value: Some(b"LH 401".to_vec()), ..NewRecord::default() }];
    let mut early = TransactionalProducer::connect(&bootstrap, Default::default(), "early").await.unwrap();
    let refused = early.send(TOPIC, &record).await.unwrap_err();
    assert!(refused.to_string().contains("ottla.import=true"), "{refused}");
    // The successor starts only after the markers of the aborted transaction are written.
    TransactionalProducer::connect(&bootstrap, Default::default(), "early").await.unwrap();
    send(batch(10, &[10])).await.unwrap();

    let leader = cluster.partitions(TOPIC).unwrap()[0].leader;
    cluster.kill_node(leader).unwrap();
    send(batch(10, &[10])).await.unwrap();
    assert_eq!(send(batch(12, &[20])).await, Err(ErrorCode::OutOfOrderSequenceNumber));
    for hostile in [i64::MAX, import::END_MAX.0, -1, i64::MIN] {
        assert_eq!(send(batch(0, &[hostile])).await, Err(ErrorCode::InvalidRecord));
    }
    send(batch(11, &[FAR, FAR + 5])).await.unwrap();
    send(import::encode_end(Offset(FAR + 9), Offset(FAR + 6))).await.unwrap();
    cluster.start_node(leader).unwrap();
    cluster.wait_until_in_sync(TOPIC).unwrap();

    let changes = BTreeMap::from([("ottla.import".to_owned(), ConfigChange::Delete)]);
    let mut admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
    admin.alter_topic_configs(&[(TOPIC, &changes)]).await.unwrap().remove(TOPIC).unwrap().unwrap();
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    // The leader learns of the change a moment later.
    let deadline = Instant::now() + TIMEOUT;
    while let Err(error) = producer.send(TOPIC, &record).await {
        assert!(error.to_string().contains("ottla.import=true") && Instant::now() < deadline, "{error}");
    }

    let offsets = [7, 9, 10, FAR, FAR + 5, FAR + 9];
    let mut consumer = Consumer::read_topic(&bootstrap, Default::default(), TOPIC, Edge::Beginning).await.unwrap();
    let (ends, mut records) = (consumer.end_offsets().await.unwrap(), Vec::new());
    while !consumer.has_reached(&ends) {
        records.extend(consumer.next().await.unwrap());
    }
    assert_eq!(Vec::from_iter(records.iter().map(|record| record.offset.0)), offsets);
    assert!(records[..5].iter().all(|record| record.timestamp.0 == record.offset.0));
    for client in [Client::Java, Client::Librdkafka] {
        let records = client.consume(&bootstrap[0], TOPIC, &format!("{client:?}"), offsets.len()).unwrap();
        assert_eq!(Vec::from_iter(records.iter().map(|record| record.offset)), offsets, "{client:?}");
    }
}

#[tokio::test]
#[ignore = "needs java, python"]
async fn apache_kafka_recovers_and_serves_an_imported_log() {
    let folder = tempfile::tempdir().unwrap();
    let place = Place::new(folder.path(), &["log.retention.ms=-1", "offsets.topic.num.partitions=1"]).unwrap();
    let (mut ottla, bootstrap) = (place.start_ottla().unwrap(), [place.bootstrap()]);
    let config = [("ottla.import".to_owned(), "true".to_owned())].into();
    let topic = NewTopic { name: TOPIC.to_owned(), partitions: Some(1), replication_factor: Some(1), config };
    Admin::connect(&bootstrap, Default::default()).await.unwrap().create_topic(&topic).await.unwrap();
    let mut relay = Relay::new(&bootstrap, Default::default());
    for batch in [batch(0, &[7, 9]), import::encode_end(Offset(20), Offset(10)), batch(20, &[FAR, FAR + 5])] {
        relay.import(&(TOPIC.to_owned(), 0), batch).await.unwrap();
    }
    ottla.kill().unwrap();
    let _kafka = place.start_kafka().unwrap();
    let records = Client::Librdkafka.consume(&bootstrap[0], TOPIC, "readers", 4).unwrap();
    assert_eq!(Vec::from_iter(records.iter().map(|record| record.offset)), [7, 9, FAR, FAR + 5]);
}
