//! Brokers check schema ids against `_schemas`, wherever that topic is led. The test plays the registry.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::Result;
use ottla_client::admin::configs::ResourceType;
use ottla_client::{Admin, ConfigChange, Effect, NewRecord, Producer, TransactionalProducer};
use ottla_records::{BatchBuilder, BatchOptions, Codec, Compression};
use ottla_schema_log::{Record, Registration, Schema, TOPIC as SCHEMAS};
use ottla_test_clients::Peer;
use ottla_test_cluster::{Cluster, Shape, TIMEOUT, until};
use ottla_vocabulary::Timestamp;
use ottla_wire::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, ErrorCode, ProduceRequest, ProduceResponse, Records};
use tokio::runtime::Runtime;

const ORDERS: &str = "orders";
const SUBJECT: &str = "orders-value";
const SWITCH: &str = "confluent.value.schema.validation";

/// The brokers by their relation to `_schemas`. Each leads one partition of [`ORDERS`], in this order.
const LEADER: i32 = 2;
const FOLLOWER: i32 = 3;
const OTHER: i32 = 4;

/// The error code, the message, and the indexes of the records that it blames.
type Answer = (ErrorCode, String, Vec<i32>);

struct Fixture {
    cluster: Cluster,
    runtime: Runtime,
}

impl Fixture {
    fn bootstrap(&self) -> [String; 1] {
        [self.cluster.brokers()[&OTHER].clone()]
    }

    fn connect(&self, broker: i32) -> Result<Peer> {
        Ok(Peer::connect_within(&self.cluster.brokers()[&broker], TIMEOUT)?)
    }

    fn create(&self, name: &str, partitions: &[&[i32]]) {
        let assignments = (0..).zip(partitions).map(|(partition_index, brokers)| CreatableReplicaAssignment {
            partition_index,
            broker_ids: brokers.to_vec().into(),
        });
        let topic = CreatableTopic {
            name: name.into(),
            num_partitions: -1,
            replication_factor: -1,
            assignments: assignments.collect(),
            ..Default::default()
        };
        let request = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 5000, ..Default::default() };
        let exists = || {
            let mut peer = self.connect(OTHER)?;
            peer.ask(&request, 5)?;
            Ok(ottla_test_cluster::questions::partitions(&mut peer, name)?.pop())
        };
        until("the topic exists", exists).unwrap();
    }

    fn administer<T>(&self, act: impl AsyncFnOnce(Admin) -> T) -> T {
        self.runtime.block_on(async { act(Admin::connect(&self.bootstrap(), Default::default()).await.unwrap()).await })
    }

    fn set(&self, resource: (ResourceType, &str), key: &str, value: &str) {
        let changes = BTreeMap::from([(key.to_owned(), ConfigChange::Set(value.to_owned()))]);
        self.administer(async |mut admin| admin.alter_config(resource, &changes, Effect::Apply).await.unwrap());
    }

    fn write(&self, records: &[NewRecord]) {
        self.runtime.block_on(Box::pin(async {
            let mut producer = Producer::connect(&self.bootstrap(), Default::default()).await.unwrap();
            producer.send(SCHEMAS, records).await.unwrap();
        }));
    }

    fn produce(&self, broker: i32, values: &[Option<Vec<u8>>]) -> Result<Answer> {
        let mut builder =
            BatchBuilder::new(BatchOptions { compression: Compression::new(Codec::Zstd), ..Default::default() });
        for value in values {
            builder.push(Timestamp::NONE, Some(b"not checked"), value.as_deref(), &[]);
        }
        let batch = builder.finish()?;
        let partition = PartitionProduceData { index: broker - LEADER, records: Some(Records::Bytes(&batch)) };
        let topic =
            TopicProduceData { name: ORDERS.into(), partition_data: vec![partition].into(), ..Default::default() };
        let request =
            ProduceRequest { acks: -1, timeout_ms: 60_000, topic_data: vec![topic].into(), ..Default::default() };
        let mut peer = self.connect(broker)?;
        let answer = peer.ask(&request, 9)?;
        let response: ProduceResponse<'_> = peer.read(&answer);
        let done = response.responses.iter().next().unwrap().partition_responses.iter().next().unwrap();
        let blamed = done.record_errors.iter().map(|error| error.batch_index).collect();
        Ok((
            ErrorCode::from_code(done.error_code),
            done.error_message.as_deref().unwrap_or_default().to_owned(),
            blamed,
        ))
    }

    /// Returns the first answer that a producer would not retry.
    fn settled(&self, broker: i32, values: &[Option<Vec<u8>>]) -> Answer {
        let is_final = |answer: &Answer| matches!(answer.0, ErrorCode::None | ErrorCode::InvalidRecord);
        until("the broker decides", || Ok(Some(self.produce(broker, values)?).filter(is_final))).unwrap()
    }

    fn accepts(&self, broker: i32, id: i32) -> bool {
        self.settled(broker, &[with_id(id)]).0 == ErrorCode::None
    }

    fn wait_for(&self, broker: i32, value: Option<Vec<u8>>, code: ErrorCode) -> String {
        let values = [value];
        let attempt = || Ok(Some(self.produce(broker, &values)?).filter(|answer| answer.0 == code));
        until(&format!("broker {broker} answers {code}"), attempt).unwrap().1
    }
}

fn with_id(id: i32) -> Option<Vec<u8>> {
    Some([&[0][..], &id.to_be_bytes(), b"payload"].concat())
}

fn entry(record: &Record) -> NewRecord {
    let entry = record.encode();
    NewRecord { key: Some(entry.key), value: entry.value, ..NewRecord::default() }
}

/// Returns the record that registers a large schema, so that a few of them need several fetches.
fn registration(subject: &str, id: i32) -> NewRecord {
    let text = format!(r#"{{"type":"string","doc":"{id}{}"}}"#, " ".repeat(100_000));
    let schema =
        Schema { schema_type: "AVRO".to_owned(), text, references: Vec::new(), metadata: None, rule_set: None };
    let registration = Some(Registration { id, guid: schema.guid(), schema, deleted: false }.into());
    entry(&Record::Version { subject: subject.to_owned(), version: id, registration })
}

#[test]
fn every_broker_accepts_exactly_the_registered_ids() {
    let properties = ["transaction.state.log.num.partitions=1", "auto.create.topics.enable=false"].map(str::to_owned);
    let cluster = Cluster::start_with(Shape::Separate { controllers: 1, brokers: 3 }, |_| properties.to_vec()).unwrap();
    let mut fixture = Fixture { cluster, runtime: Runtime::new().unwrap() };
    fixture.create(ORDERS, &[&[LEADER], &[FOLLOWER], &[OTHER]]);
    without_a_registry(&fixture);
    fixture.create(SCHEMAS, &[&[LEADER, FOLLOWER]]);
    with_a_registry(&fixture);
    in_transactions(&fixture);
    after_deletes(&fixture);

    fixture.cluster.wait_until_in_sync(SCHEMAS).unwrap();
    fixture.cluster.kill_node(LEADER).unwrap();
    fixture.write(&[registration(SUBJECT, 6)]);
    assert!(fixture.accepts(OTHER, 6) && fixture.accepts(FOLLOWER, 6));
    fixture.cluster.kill_node(FOLLOWER).unwrap();
    let (code, message, _) = fixture.produce(OTHER, &[with_id(7)]).unwrap();
    assert_eq!(code, ErrorCode::NotEnoughReplicas, "{message}");
    assert!(fixture.accepts(OTHER, 6), "known ids do not depend on the topic's leader");

    for (resource, key, value, code) in [
        ((ResourceType::Broker, ""), "enable_schema_id_validation", "none", ErrorCode::None),
        ((ResourceType::Broker, ""), "enable_schema_id_validation", "compat", ErrorCode::InvalidRecord),
        ((ResourceType::Topic, ORDERS), SWITCH, "false", ErrorCode::None),
    ] {
        fixture.set(resource, key, value);
        fixture.wait_for(OTHER, Some(b"text".to_vec()), code);
    }
}

fn without_a_registry(fixture: &Fixture) {
    assert!(fixture.accepts(OTHER, 1), "the topic has not asked yet");
    fixture.set((ResourceType::Topic, ORDERS), SWITCH, "true");
    for broker in [LEADER, FOLLOWER, OTHER] {
        fixture.wait_for(broker, Some(b"text".to_vec()), ErrorCode::InvalidRecord);
    }
    assert_eq!(fixture.settled(OTHER, &[None]).0, ErrorCode::None);
    let (code, message, _) = fixture.produce(OTHER, &[with_id(1)]).unwrap();
    assert!(
        code == ErrorCode::NotEnoughReplicas && message.contains("_schemas cannot be read: it does not exist"),
        "{message}"
    );
}

fn with_a_registry(fixture: &Fixture) {
    fixture.write(&(100..130).map(|id| registration("other-value", id)).collect::<Vec<_>>());
    for (id, broker) in (1..).zip([LEADER, FOLLOWER, OTHER]) {
        assert!(!fixture.accepts(broker, id));
        fixture.write(&[registration(SUBJECT, id)]);
        assert!(fixture.accepts(broker, id), "a schema counts as soon as it is written");
        let before = fixture.cluster.files_of(broker, ORDERS, (broker - LEADER) as usize).unwrap();
        let (code, message, blamed) =
            fixture.settled(broker, &[with_id(id), with_id(129), None, Some(vec![0]), with_id(1)]);
        assert_eq!((code, blamed), (ErrorCode::InvalidRecord, vec![1, 3]));
        assert!(
            message.contains("record 1 has schema id 129, which is not registered under the subject orders-value"),
            "{message}"
        );
        assert_eq!(fixture.cluster.files_of(broker, ORDERS, (broker - LEADER) as usize).unwrap(), before);
    }
    // Each of these needs its own read, and reads are 50 ms apart.
    let began = Instant::now();
    assert!((1000..1011).all(|id| !fixture.accepts(OTHER, id)));
    assert!(Duration::from_millis(490) <= began.elapsed());
}

/// Only committed records count, and transactional produces are checked too.
fn in_transactions(fixture: &Fixture) {
    fixture.runtime.block_on(Box::pin(async {
        let mut producer =
            TransactionalProducer::connect(&fixture.bootstrap(), Default::default(), "registry").await.unwrap();
        producer.send(SCHEMAS, &[registration(SUBJECT, 4)]).await.unwrap();
        assert!(!fixture.accepts(OTHER, 4), "its transaction is open");
        producer.abort().await.unwrap();
        producer.send(SCHEMAS, &[registration(SUBJECT, 5)]).await.unwrap();
        producer.commit().await.unwrap();
        for broker in [LEADER, OTHER] {
            fixture.wait_for(broker, with_id(5), ErrorCode::None);
            assert!(!fixture.accepts(broker, 4), "its transaction was aborted");
        }
        let order = |id| [NewRecord { value: with_id(id), partition: Some(FOLLOWER - LEADER), ..NewRecord::default() }];
        producer.send(ORDERS, &order(5)).await.unwrap();
        let refusal = producer.send(ORDERS, &order(4)).await.unwrap_err().to_string();
        assert!(refusal.contains("schema id 4"), "{refusal}");
    }));
}

fn after_deletes(fixture: &Fixture) {
    fixture.write(&[entry(&Record::Version { subject: SUBJECT.to_owned(), version: 1, registration: None })]);
    fixture.wait_for(OTHER, with_id(1), ErrorCode::InvalidRecord);

    fixture.administer(async |mut admin| admin.delete_topic(SCHEMAS).await.unwrap());
    fixture.wait_for(OTHER, with_id(1), ErrorCode::NotEnoughReplicas);
    fixture.create(SCHEMAS, &[&[LEADER, FOLLOWER]]);
    fixture.write(&[registration(SUBJECT, 1)]);
    assert!(fixture.accepts(OTHER, 1) && !fixture.accepts(OTHER, 2), "a new topic replaces all schemas");
}
