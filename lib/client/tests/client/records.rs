//! Produces and consumes through a real broker: ours, or with `OTTLA_TEST_AGAINST=apache-kafka` Apache Kafka.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, Instant};

use crate::proxy::Proxy;
use ottla_client::admin::quotas::CLIENT_ID;
use ottla_client::{
    Admin, ClientError, Codec, Compression, Consumer, ConsumerSettings, Edge, Effect, Header, MemoryPool, NewRecord,
    NewTopic, Offsets, Producer, ProducerSettings, Record, SharedProducer, Start, Written,
};
use ottla_test_clients::Broker;
use ottla_vocabulary::{Offset, Timestamp};
use ottla_wire::{ApiKey, ErrorCode};
use tokio::sync::Notify;

/// Starts a broker and returns it with its bootstrap address.
fn broker(properties: &[&str]) -> (tempfile::TempDir, Broker, [String; 1]) {
    let folder = tempfile::tempdir().unwrap();
    let properties: Vec<String> = properties.iter().map(|line| (*line).to_owned()).collect();
    let broker = Broker::start_configured(folder.path(), &properties).unwrap();
    let bootstrap = [broker.bootstrap().to_owned()];
    (folder, broker, bootstrap)
}

fn record(key: Option<&str>, value: &str) -> NewRecord {
    NewRecord { key: key.map(Into::into), value: Some(value.into()), ..NewRecord::default() }
}

/// Reads all current records of a topic.
async fn all(bootstrap: &[String], topic: &str) -> Vec<Record> {
    let mut consumer =
        Consumer::read_topic(bootstrap, ConsumerSettings::default(), topic, Edge::Beginning).await.unwrap();
    let ends = consumer.end_offsets().await.unwrap();
    let mut records = Vec::new();
    while !consumer.has_reached(&ends) {
        records.extend(next(&mut consumer).await.unwrap());
    }
    records
}

async fn next(consumer: &mut Consumer) -> Result<Vec<Record>, ClientError> {
    tokio::time::timeout(Duration::from_secs(60), consumer.next()).await.expect("an answer within a minute")
}

#[tokio::test]
async fn records_come_back_as_they_were_sent_with_every_codec() {
    let (_folder, _broker, bootstrap) = broker(&[]);
    let headers = vec![
        Header { name: b"trace".to_vec(), value: Some(b"7".to_vec()) },
        Header { name: b"trace".to_vec(), value: None },
    ];
    let whole = NewRecord { headers, timestamp: Some(Timestamp(1_700_000_000_123)), ..record(Some("key"), "value") };
    let deletion = NewRecord { key: Some(b"key".to_vec()), ..NewRecord::default() };
    let sent = [whole, deletion, record(None, &"long ".repeat(10_000)), record(Some(""), "")];
    for codec in Codec::ALL {
        let topic = format!("in-{}", codec.name());
        let settings = ProducerSettings { compression: Compression::new(codec), ..ProducerSettings::default() };
        let mut producer = Producer::connect(&bootstrap, settings).await.unwrap();
        let written = producer.send(&topic, &sent).await.unwrap();
        let places = |index| Written { partition: 0, offset: Some(Offset(index)) };
        assert_eq!(written, [0, 1, 2, 3].map(places), "{topic}");

        let received = all(&bootstrap, &topic).await;
        assert_eq!(received.len(), sent.len(), "{topic}");
        for (index, (sent, received)) in sent.iter().zip(&received).enumerate() {
            assert_eq!((&*received.topic, received.partition, received.offset), (&*topic, 0, Offset(index as i64)));
            assert_eq!((&received.key, &received.value), (&sent.key, &sent.value), "{topic}");
            assert_eq!(received.headers, sent.headers, "{topic}");
            let is_recent = Timestamp(1_700_000_000_123) < received.timestamp;
            assert!(sent.timestamp.map_or(is_recent, |time| received.timestamp == time), "{received:?}");
        }
    }
}

#[tokio::test]
async fn records_go_where_java_puts_their_keys_and_where_their_sender_says() {
    let (_folder, _broker, bootstrap) = broker(&["num.partitions=4"]);
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    // Kafka's hash of each key, without its sign, modulo 4.
    let keys = [("21", 0), ("foobar", 2), ("a-little-bit-longer-string", 3), ("abc", 3)];
    let mut sent = keys.map(|(key, _)| record(Some(key), "value")).to_vec();
    sent.push(NewRecord { partition: Some(1), ..record(Some("abc"), "value") });
    let written: Vec<i32> = producer.send("flights", &sent).await.unwrap().iter().map(|one| one.partition).collect();
    assert_eq!(written, [0, 2, 3, 3, 1]);

    for partition in [4, -1] {
        let nowhere = NewRecord { partition: Some(partition), ..record(None, "value") };
        let refused = producer.send("flights", &[nowhere]).await.unwrap_err();
        assert!(refused.to_string().contains(&format!("no partition {partition}")), "{refused}");
    }
}

#[tokio::test]
async fn many_records_are_sent_in_batches_that_the_broker_takes_and_in_order() {
    let (_folder, _broker, bootstrap) = broker(&["num.partitions=3"]);
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    let padding = "x".repeat(1000);
    let sent: Vec<NewRecord> = (0..5000).map(|number| record(None, &format!("{number:04}{padding}"))).collect();
    producer.send("flights", &sent).await.unwrap();
    producer.send("flights", &sent).await.unwrap();

    let mut values: BTreeMap<i32, Vec<Vec<u8>>> = BTreeMap::new();
    for record in all(&bootstrap, "flights").await {
        values.entry(record.partition).or_default().push(record.value.unwrap());
    }
    assert_eq!(values.len(), 3, "batches without keys take turns");
    assert_eq!(values.values().map(Vec::len).sum::<usize>(), 10_000);
    for values in values.values() {
        let falls = values.windows(2).filter(|pair| pair[1] < pair[0]).count();
        assert!(falls <= 1, "each send keeps its order, and the second comes after the first");
    }
}

#[tokio::test]
async fn batches_are_as_small_as_their_topic_wants_them() {
    let (_folder, _broker, bootstrap) = broker(&["message.max.bytes=2000"]);
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    let sent: Vec<NewRecord> = (0..1000).map(|number| record(None, &format!("{number:0100}"))).collect();
    producer.send("flights", &sent).await.unwrap();
    producer.send("flights", &sent).await.unwrap();
    let received = all(&bootstrap, "flights").await;
    assert!(received.iter().map(|record| &record.value).eq(sent.iter().chain(&sent).map(|record| &record.value)));
}

#[tokio::test]
async fn clients_over_their_quotas_are_throttled_and_get_all_records_through() {
    // The first three records are 8000 bytes over the burst, so the fourth has to wait for 800 ms.
    const DELAY_MIN: Duration = Duration::from_millis(700);
    // The burst is one second's worth, which is less than two of the records.
    let (_folder, _broker, bootstrap) = broker(&["quota.window.num=2"]);
    let everybody = BTreeMap::from([(CLIENT_ID.to_owned(), None)]);
    let rates = ["producer_byte_rate", "consumer_byte_rate"].map(|key| (key.to_owned(), Some(10_000.0)));
    let quotas = BTreeMap::from([(everybody, BTreeMap::from(rates))]);
    let mut admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
    assert!(admin.alter_quotas(&quotas, Effect::Apply).await.unwrap().is_empty());

    let settings = ProducerSettings { batch_bytes_max: 7000, ..ProducerSettings::default() };
    let mut producer = Producer::connect(&bootstrap, settings).await.unwrap();
    let sent = ["a", "b", "c", "d"].map(|letter| record(None, &letter.repeat(6000)));
    let began = Instant::now();
    producer.send("flights", &sent).await.unwrap();
    assert!(DELAY_MIN <= began.elapsed(), "the producer took only {:?}", began.elapsed());
    let began = Instant::now();
    let received = all(&bootstrap, "flights").await;
    assert!(DELAY_MIN <= began.elapsed(), "the consumer took only {:?}", began.elapsed());
    assert!(received.iter().map(|record| &record.value).eq(sent.iter().map(|record| &record.value)));
}

#[tokio::test]
async fn a_batch_whose_answer_was_lost_is_in_the_log_once() {
    let proxy = Proxy::bind().await;
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", proxy.address());
    let (_folder, broker, direct) = broker(&[&advertised]);
    proxy.forward_to(broker.bootstrap());
    let mut producer = Producer::connect(&[proxy.address().to_owned()], ProducerSettings::default()).await.unwrap();
    producer.send("flights", &[record(None, "first")]).await.unwrap();

    proxy.lose_next_answer(ApiKey::Produce);
    let written = producer.send("flights", &[record(None, "second")]).await.unwrap();
    assert!(proxy.has_lost_it());
    assert_eq!(written, [Written { partition: 0, offset: Some(Offset(1)) }]);
    producer.send("flights", &[record(None, "third")]).await.unwrap();

    let values: Vec<_> = all(&direct, "flights").await.into_iter().map(|record| record.value.unwrap()).collect();
    assert_eq!(values, [b"first".to_vec(), b"second".to_vec(), b"third".to_vec()]);
}

#[tokio::test]
async fn a_shared_producer_fails_only_the_bad_records_and_writes_the_others_once_and_in_order() {
    let proxy = Proxy::bind().await;
    let advertised = format!("advertised.listeners=PLAINTEXT://{}", proxy.address());
    let (_folder, broker, direct) = broker(&[&advertised, "log.cleanup.policy=compact", "message.max.bytes=10000"]);
    proxy.forward_to(broker.bootstrap());
    let producer = SharedProducer::start(&[proxy.address().to_owned()], ProducerSettings::default(), 100_000);
    proxy.lose_next_answer(ApiKey::Produce);
    let sent = |number: usize| match number {
        7 => record(None, "a compacted topic needs a key"),
        8 => record(Some("large"), &"x".repeat(20_000)),
        9 => NewRecord { partition: Some(5), ..record(Some("lost"), "") },
        _ => record(Some(&number.to_string()), ""),
    };
    // On this runtime, all are queued before the producer's task runs.
    let receipts: Vec<_> = (0..40).map(|number| producer.send("flights", vec![sent(number)]).unwrap()).collect();
    assert!(producer.send("flights", vec![record(None, &"x".repeat(90_000))]).is_err(), "the buffer is full");
    drop(producer);
    let (mut offsets, mut codes) = (Vec::new(), Vec::new());
    for receipt in receipts {
        match receipt.outcomes().await.remove(0) {
            Ok(written) => offsets.push(written.offset.unwrap().0),
            Err(error) => codes.push(error.code().unwrap()),
        }
    }
    assert!(proxy.has_lost_it());
    assert_eq!(codes, [ErrorCode::InvalidRecord, ErrorCode::MessageTooLarge, ErrorCode::UnknownTopicOrPartition]);
    assert_eq!(offsets, Vec::from_iter(0..37));
    let keys: Vec<_> = all(&direct, "flights").await.into_iter().map(|record| record.key).collect();
    assert_eq!(keys, Vec::from_iter((0..7).chain(10..40).map(|number| sent(number).key)));
}

#[tokio::test]
async fn a_shared_producer_does_not_need_a_request_for_each_bad_record() {
    let (_folder, _broker, bootstrap) = broker(&["log.cleanup.policy=compact"]);
    let settings = ProducerSettings::default();
    let traffic = Arc::clone(&settings.connection.traffic);
    let producer = SharedProducer::start(&bootstrap, settings, 1 << 20);
    let records = (0..600).map(|number| record((number % 2 == 0).then_some("key"), "needs a key"));
    let outcomes = producer.send("flights", records.collect()).unwrap().outcomes().await;
    let offsets = outcomes.iter().map(|outcome| outcome.as_ref().ok().map(|written| written.offset.unwrap().0));
    assert!(offsets.eq((0..600).map(|number| (number % 2 == 0).then_some(number / 2))), "{outcomes:?}");
    let requests = traffic.produces.count.load(Relaxed);
    assert!((2..100).contains(&requests), "{requests}");
}

#[tokio::test]
async fn a_topic_is_created_only_where_brokers_do_that() {
    let (_folder, _broker, bootstrap) = broker(&["auto.create.topics.enable=false"]);
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    let refused = producer.send("flihgts", &[record(None, "value")]).await.unwrap_err();
    assert!(refused.is_unknown_topic() && refused.to_string().contains("flihgts does not exist"), "{refused}");
    let settings = ConsumerSettings::default();
    let refused = Consumer::read_topic(&bootstrap, settings, "flihgts", Edge::End).await.unwrap_err();
    assert!(refused.is_unknown_topic(), "{refused}");
}

#[tokio::test]
async fn a_delivery_error_names_the_partition_and_the_reason() {
    let (_folder, broker, bootstrap) = broker(&[]);
    let settings = ProducerSettings { delivery_max: Duration::from_millis(300), ..ProducerSettings::default() };
    let mut producer = Producer::connect(&bootstrap, settings).await.unwrap();
    let large = record(None, &"x".repeat(2_000_000));
    let refused = producer.send("flights", &[large]).await.unwrap_err();
    let ClientError::Partition { partition: 0, reason, .. } = &refused else { panic!("{refused}") };
    assert!(matches!(**reason, ClientError::Refused { code: ErrorCode::MessageTooLarge, .. }), "{refused}");

    producer.send("flights", &[record(None, "value")]).await.unwrap();
    drop(broker);
    let late = producer.send("flights", &[record(None, "value")]).await.unwrap_err();
    assert!(late.to_string().starts_with("cannot write to partition 0 of topic flights after"), "{late}");
    assert!(late.is_retriable(), "{late}");
}

#[tokio::test]
async fn a_consumer_begins_at_the_end_and_loses_nothing_when_it_is_interrupted() {
    let (_folder, _broker, bootstrap) = broker(&["num.partitions=2"]);
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    let sent: Vec<NewRecord> = (0..200).map(|number| record(Some(&number.to_string()), "before")).collect();
    producer.send("flights", &sent).await.unwrap();
    let settings = ConsumerSettings::default();
    let mut consumer = Consumer::read_topic(&bootstrap, settings, "flights", Edge::End).await.unwrap();

    let mut received = Vec::new();
    for number in 0..100 {
        producer.send("flights", &[record(Some(&number.to_string()), "after")]).await.unwrap();
        tokio::select! {
            biased;
            records = consumer.next() => received.extend(records.unwrap()),
            () = tokio::task::yield_now() => {}
        }
    }
    let ends = consumer.end_offsets().await.unwrap();
    while !consumer.has_reached(&ends) {
        received.extend(next(&mut consumer).await.unwrap());
    }
    assert!(received.iter().all(|record| record.value.as_deref() == Some(b"after")));
    let mut keys: Vec<i32> =
        received.into_iter().map(|record| String::from_utf8(record.key.unwrap()).unwrap().parse().unwrap()).collect();
    keys.sort_unstable();
    assert_eq!(keys, (0..100).collect::<Vec<_>>());
}

#[tokio::test]
async fn an_offset_out_of_range_is_reset_or_reported() {
    let (_folder, _broker, bootstrap) = broker(&[]);
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    producer.send("flights", &["one", "two"].map(|value| record(None, value))).await.unwrap();
    let start = |offset| BTreeMap::from([(("flights".to_owned(), 0), Start::At(Offset(offset)))]);

    let mut consumer = Consumer::read(&bootstrap, ConsumerSettings::default(), start(1)).await.unwrap();
    assert_eq!(next(&mut consumer).await.unwrap()[0].value.as_deref(), Some(&b"two"[..]));

    let mut consumer = Consumer::read(&bootstrap, ConsumerSettings::default(), start(99)).await.unwrap();
    assert_eq!(next(&mut consumer).await.unwrap(), [], "the position moves");
    assert_eq!(next(&mut consumer).await.unwrap()[0].value.as_deref(), Some(&b"one"[..]));

    let settings = ConsumerSettings { reset: None, ..ConsumerSettings::default() };
    let mut consumer = Consumer::read(&bootstrap, settings, start(99)).await.unwrap();
    let error = next(&mut consumer).await.unwrap_err();
    let ClientError::Partition { reason, .. } = &error else { panic!("{error}") };
    assert!(matches!(**reason, ClientError::Refused { code: ErrorCode::OffsetOutOfRange, .. }), "{error}");
}

#[tokio::test]
async fn a_batch_that_decompresses_to_too_much_can_be_read_with_a_higher_bound() {
    let (_folder, _broker, bootstrap) = broker(&[]);
    let settings = ProducerSettings { compression: Compression::new(Codec::Gzip), ..ProducerSettings::default() };
    let mut producer = Producer::connect(&bootstrap, settings).await.unwrap();
    let value = "x".repeat(100_000);
    producer.send("flights", &[record(None, &value)]).await.unwrap();
    for (batch_bytes_max, is_read) in [(100_000, false), (200_000, true)] {
        let settings = ConsumerSettings { batch_bytes_max, ..ConsumerSettings::default() };
        let mut consumer = Consumer::read_topic(&bootstrap, settings, "flights", Edge::Beginning).await.unwrap();
        let read = next(&mut consumer).await;
        assert_eq!(read.is_ok_and(|records| records[0].value.as_deref() == Some(value.as_bytes())), is_read);
    }
}

#[tokio::test]
async fn a_producer_follows_its_topic_when_it_grows_or_is_made_anew() {
    let (_folder, _broker, bootstrap) = broker(&[]);
    let mut admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
    let topic = NewTopic { name: "flights".to_owned(), partitions: Some(1), ..NewTopic::default() };
    admin.create_topic(&topic).await.unwrap();
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    producer.send("flights", &[record(None, "value")]).await.unwrap();
    admin.create_partitions("flights", 3).await.unwrap();
    let third = NewRecord { partition: Some(2), ..record(None, "value") };
    assert_eq!(producer.send("flights", &[third]).await.unwrap()[0].partition, 2);

    // The recreated topic has no record of the old topic's sequence numbers.
    admin.delete_topic("flights").await.unwrap();
    admin.create_topic(&topic).await.unwrap();
    let written = producer.send("flights", &[NewRecord { partition: Some(0), ..record(None, "value") }]).await.unwrap();
    assert_eq!(written, [Written { partition: 0, offset: Some(Offset(0)) }]);
}

#[tokio::test]
async fn a_recreated_topic_is_read_from_its_beginning() {
    let (_folder, _broker, bootstrap) = broker(&[]);
    let send = async |value: &str, count: usize| {
        let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
        for _ in 0..count {
            producer.send("flights", &[record(None, value)]).await.unwrap();
        }
    };
    send("old", 20).await;
    let settings = ConsumerSettings { reset: Some(Edge::Beginning), ..ConsumerSettings::default() };
    let mut consumer = Consumer::read_topic(&bootstrap, settings, "flights", Edge::Beginning).await.unwrap();
    // The consumer fetches nothing more until the other batches have been taken.
    while next(&mut consumer).await.unwrap().is_empty() {}
    Admin::connect(&bootstrap, Default::default()).await.unwrap().delete_topic("flights").await.unwrap();
    send("new", 1).await;
    while !next(&mut consumer).await.unwrap().iter().any(|record| record.value.as_deref() == Some(b"new")) {}
}

#[tokio::test]
async fn a_connection_that_the_broker_has_closed_is_opened_again() {
    let (_folder, _broker, [address]) = broker(&[]);
    let relay = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let serve = async || {
        let (mut near, mut far) =
            (relay.accept().await.unwrap().0, tokio::net::TcpStream::connect(&address).await.unwrap());
        tokio::io::copy_bidirectional(&mut near, &mut far).await
    };
    let bootstrap = [relay.local_addr().unwrap().to_string()];
    let mut admin = tokio::select! {
        admin = Admin::connect(&bootstrap, Default::default()) => admin.unwrap(),
        ended = serve() => panic!("{ended:?}"),
    };
    // A round trip, during which the runtime learns that the relay has closed the connection.
    Admin::connect(std::slice::from_ref(&address), Default::default()).await.unwrap();
    tokio::select! {
        cluster = admin.cluster() => assert_eq!(cluster.unwrap().brokers.len(), 1),
        ended = serve() => panic!("{ended:?}"),
    }
}

/// A pool without a limit, which reports that its consumer is about to fetch.
#[derive(Debug, Default)]
struct Fetching(Notify);

impl MemoryPool for Fetching {
    fn has_room(&self, _: usize) -> bool {
        true
    }

    fn room(&self) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(async { self.0.notify_one() })
    }

    fn hold(&self, _: usize) {}

    fn release(&self, _: usize) {}
}

#[tokio::test]
async fn a_refetch_keeps_an_end_that_was_looked_up_but_not_returned_yet() {
    let (_folder, _broker, bootstrap) = broker(&[]);
    let mut producer = Producer::connect(&bootstrap, ProducerSettings::default()).await.unwrap();
    producer.send("t", &[record(None, "before")]).await.unwrap();
    let (pool, name) = (Arc::new(Fetching::default()), ("t".to_owned(), 0));
    let starts = [(name.clone(), Start::Edge(Edge::End))].into();
    let mut consumer =
        Consumer::start_in_pool(&bootstrap, &ConsumerSettings::default(), starts, Arc::clone(&pool) as _);
    pool.0.notified().await;
    producer.send("t", &[record(None, "meanwhile")]).await.unwrap();
    consumer.refetch(&Offsets::new());
    let mut records = Vec::new();
    while !consumer.has_reached(&[(name.clone(), Offset(2))].into()) {
        records.extend(next(&mut consumer).await.unwrap());
    }
    assert_eq!(Vec::from_iter(records.iter().map(|record| record.offset)), [Offset(1)]);
}

#[tokio::test]
async fn a_consumer_that_catches_up_serves_all_partitions_and_does_not_name_them_in_each_fetch() {
    const PARTITIONS: i32 = 2_000;
    /// The size of a request that names them all.
    const WHOLE_BYTES: u64 = 33 * PARTITIONS as u64;
    let (_folder, _broker, bootstrap) = broker(&[]);
    let topic = NewTopic { name: "wide".to_owned(), partitions: Some(PARTITIONS), ..NewTopic::default() };
    Admin::connect(&bootstrap, Default::default()).await.unwrap().create_topic(&topic).await.unwrap();
    let sent = Vec::from_iter((0..PARTITIONS).map(|index| NewRecord { partition: Some(index), ..record(None, "x") }));
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    producer.send("wide", &sent).await.unwrap();

    // With a shorter wait, a slow disk could cause an empty response, which ends the catching up.
    let fetch_wait_max = Duration::from_secs(20);
    let settings = ConsumerSettings { fetch_bytes_max: 8 << 10, fetch_wait_max, ..ConsumerSettings::default() };
    let traffic = Arc::clone(&settings.connection.traffic);
    let ends: Offsets = (0..PARTITIONS).map(|index| (("wide".to_owned(), index), Offset(1))).collect();
    let starts = ends.keys().map(|name| (name.clone(), Start::At(Offset::ZERO))).collect();
    let (mut consumer, mut read) = (Consumer::start(&bootstrap, &settings, starts), Vec::new());
    while !consumer.has_reached(&ends) {
        let partitions = Vec::from_iter(next(&mut consumer).await.unwrap().iter().map(|record| record.partition));
        // The first partition gets another record, which must not overtake the first record of any other.
        if read.is_empty() {
            producer.send("wide", &[NewRecord { partition: Some(partitions[0]), ..record(None, "y") }]).await.unwrap();
        }
        read.extend(partitions);
    }
    read.sort_unstable();
    assert_eq!(read, Vec::from_iter(0..PARTITIONS));
    let [fetches, bytes] = [&traffic.fetches.count, &traffic.sent_bytes].map(|count| count.load(Relaxed));
    assert!(bytes < fetches * WHOLE_BYTES, "{fetches} fetches had {bytes} bytes");
}
