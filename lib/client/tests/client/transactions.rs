//! Transactions of both protocols with a real broker: ours, or with `OTTLA_TEST_AGAINST=apache-kafka` Apache Kafka.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::proxy::Proxy;
use ottla_client::{
    Admin, ClientError, Consumer, ConsumerSettings, Edge, ErrorCode, GroupConsumer, GroupProtocol, GroupSettings,
    Isolation, NewRecord, NewTopic, Producer, Record, TransactionProtocol, TransactionSettings, TransactionalProducer,
};
use ottla_test_clients::Broker;
use ottla_wire::ApiKey;
use tokio::time::timeout;

/// The timeout of every wait.
const DEADLINE: Duration = Duration::from_secs(60);
const PROTOCOLS: [TransactionProtocol; 2] = [TransactionProtocol::V1, TransactionProtocol::V2];

/// A broker behind a proxy that can lose answers.
struct Cluster {
    bootstrap: Vec<String>,
    proxy: Proxy,
    admin: Admin,
    _broker: (Broker, tempfile::TempDir),
}

impl Cluster {
    async fn start() -> Cluster {
        let (proxy, folder) = (Proxy::bind().await, tempfile::tempdir().unwrap());
        let properties = [
            format!("advertised.listeners=PLAINTEXT://{}", proxy.address()),
            "group.consumer.min.heartbeat.interval.ms=100".to_owned(),
            "group.consumer.heartbeat.interval.ms=100".to_owned(),
        ];
        let broker = Broker::start_configured(folder.path(), &properties).unwrap();
        proxy.forward_to(broker.bootstrap());
        let bootstrap = vec![proxy.address().to_owned()];
        let admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
        Cluster { bootstrap, proxy, admin, _broker: (broker, folder) }
    }

    /// Creates a topic that refuses records of more than 1000 bytes, and returns its name.
    async fn topic(&mut self, name: String, partitions: i32) -> String {
        let config = BTreeMap::from([("max.message.bytes".to_owned(), "1000".to_owned())]);
        let topic = NewTopic { name, partitions: Some(partitions), config, ..NewTopic::default() };
        self.admin.create_topic(&topic).await.unwrap();
        topic.name
    }

    async fn producer(&self, transactional_id: &str, protocol_max: TransactionProtocol) -> TransactionalProducer {
        let settings = TransactionSettings { protocol_max, ..TransactionSettings::default() };
        let producer = TransactionalProducer::connect(&self.bootstrap, settings, transactional_id).await.unwrap();
        assert_eq!(producer.protocol(), protocol_max);
        producer
    }

    /// Returns the values of a topic up to the value `last`. A commit returns before its markers are written.
    async fn values(&self, topic: &str, isolation: Isolation, last: &str) -> Vec<String> {
        let settings = ConsumerSettings { isolation, ..ConsumerSettings::default() };
        let mut consumer = Consumer::read_topic(&self.bootstrap, settings, topic, Edge::Beginning).await.unwrap();
        let mut values = Vec::new();
        while values.last().is_none_or(|value| value != last) {
            let records = timeout(DEADLINE, consumer.next()).await.unwrap_or_else(|_| panic!("only {values:?}"));
            values.extend(records.unwrap().iter().map(value));
        }
        values
    }
}

fn records(values: &[&str]) -> Vec<NewRecord> {
    values.iter().map(|value| NewRecord { value: Some(value.as_bytes().to_vec()), ..NewRecord::default() }).collect()
}

fn value(record: &Record) -> String {
    String::from_utf8(record.value.clone().unwrap()).unwrap()
}

#[tokio::test]
async fn only_committed_records_are_read_committed_even_when_answers_are_lost() {
    let mut cluster = Cluster::start().await;
    for protocol in PROTOCOLS {
        let topic = cluster.topic(format!("ends-{protocol:?}"), 1).await;
        let mut producer = cluster.producer(&topic, protocol).await;
        let first = producer.identity();
        producer.commit().await.unwrap();
        for (lost, kept, dropped) in [(ApiKey::Produce, "a", "x"), (ApiKey::EndTxn, "b", "y")] {
            cluster.proxy.lose_next_answer(lost);
            producer.send(&topic, &records(&[dropped])).await.unwrap();
            producer.abort().await.unwrap();
            cluster.proxy.lose_next_answer(lost);
            producer.send(&topic, &records(&[kept])).await.unwrap();
            producer.commit().await.unwrap();
            assert!(cluster.proxy.has_lost_it());
        }
        assert_eq!(producer.identity() == first, protocol == TransactionProtocol::V1, "only protocol 2 bumps epochs");
        assert_eq!(cluster.values(&topic, Isolation::ReadCommitted, "b").await, ["a", "b"]);
        assert_eq!(cluster.values(&topic, Isolation::ReadUncommitted, "b").await, ["x", "a", "y", "b"]);
    }
}

#[tokio::test]
async fn a_new_producer_fences_the_old_one_and_aborts_its_transaction() {
    let mut cluster = Cluster::start().await;
    for protocol in PROTOCOLS {
        let topic = cluster.topic(format!("fenced-{protocol:?}"), 1).await;
        let mut old = cluster.producer(&topic, protocol).await;
        old.send(&topic, &records(&["old"])).await.unwrap();
        let mut new = cluster.producer(&topic, protocol).await;
        assert!(matches!(old.commit().await, Err(ClientError::Fenced { .. })));
        assert!(matches!(old.send(&topic, &records(&["late"])).await, Err(ClientError::Fenced { .. })));
        new.send(&topic, &records(&["new"])).await.unwrap();
        new.commit().await.unwrap();
        assert_eq!(cluster.values(&topic, Isolation::ReadCommitted, "new").await, ["new"]);
    }
}

#[tokio::test]
async fn after_a_failed_send_a_transaction_can_only_be_aborted() {
    let mut cluster = Cluster::start().await;
    for protocol in PROTOCOLS {
        let topic = cluster.topic(format!("failed-{protocol:?}"), 1).await;
        let mut producer = cluster.producer(&topic, protocol).await;
        // This fails before the coordinator knows of a transaction.
        assert!(matches!(producer.send("no such topic", &records(&["a"])).await, Err(ClientError::MustAbort(_))));
        producer.abort().await.unwrap();

        producer.send(&topic, &records(&["half"])).await.unwrap();
        let refused = producer.send(&topic, &records(&[&"x".repeat(2000)])).await.unwrap_err();
        assert_eq!(refused.code(), Some(ErrorCode::MessageTooLarge), "{refused}");
        assert!(matches!(producer.commit().await, Err(ClientError::MustAbort(_))));
        producer.abort().await.unwrap();
        producer.send(&topic, &records(&["whole"])).await.unwrap();
        producer.commit().await.unwrap();
        assert_eq!(cluster.values(&topic, Isolation::ReadCommitted, "whole").await, ["whole"]);
    }
}

#[tokio::test]
async fn a_copier_that_aborts_and_rebalances_writes_each_record_once() {
    let mut cluster = Cluster::start().await;
    for (protocol, of_group) in PROTOCOLS.into_iter().zip([GroupProtocol::Classic, GroupProtocol::Consumer]) {
        let from = cluster.topic(format!("from-{protocol:?}"), 2).await;
        let to = cluster.topic(format!("to-{protocol:?}"), 1).await;
        let numbers: Vec<String> = (100..200).map(|number| number.to_string()).collect();
        let keyed =
            numbers.iter().map(|number| NewRecord { key: Some(number.clone().into()), ..records(&[number]).remove(0) });
        let mut source = Producer::connect(&cluster.bootstrap, Default::default()).await.unwrap();
        source.send(&from, &keyed.collect::<Vec<_>>()).await.unwrap();

        let heartbeat = Duration::from_millis(100);
        let settings = GroupSettings { protocol: of_group, auto_commit: false, heartbeat, ..GroupSettings::default() };
        let join = || GroupConsumer::join(&cluster.bootstrap, settings.clone(), &from, &[&from]);
        let (mut member, mut producer) = (join(), cluster.producer(&to, protocol).await);
        let mut copied = 0;
        let mut transactions = 0;
        while copied < numbers.len() {
            let read = timeout(DEADLINE, member.next()).await.expect("records in time").unwrap();
            let values: Vec<String> = read.iter().map(value).collect();
            producer.send(&to, &records(&values.iter().map(String::as_str).collect::<Vec<_>>())).await.unwrap();
            producer.send_offsets(&member.membership(), &member.positions()).await.unwrap();
            transactions += usize::from(!read.is_empty());
            if transactions == 2 && !read.is_empty() {
                producer.abort().await.unwrap();
                member.rewind().await;
            } else {
                producer.commit().await.unwrap();
                copied += read.len();
            }
        }

        // A second member: the first is warned before it loses a partition, and its old identity is refused after it has left.
        let second = join();
        let warned = async { while member.next().await.map(|read| assert!(read.is_empty())).is_ok() {} };
        timeout(DEADLINE, warned).await.expect("a rebalance in time");
        let (identity, positions) = (member.membership(), member.positions());
        member.leave().await.unwrap();
        producer.send(&to, &records(&["zombie"])).await.unwrap();
        assert!(matches!(producer.send_offsets(&identity, &positions).await, Err(ClientError::MustAbort(_))));
        producer.abort().await.unwrap();
        drop(second);

        producer.send(&to, &records(&["end"])).await.unwrap();
        producer.commit().await.unwrap();
        let mut values = cluster.values(&to, Isolation::ReadCommitted, "end").await;
        values.pop();
        values.sort();
        assert_eq!(values, numbers);
        assert_eq!(cluster.admin.group_offsets(&from).await.unwrap(), positions);
    }
}
