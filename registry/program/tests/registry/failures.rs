//! Several replicas, of which one is killed or paused at any moment: no schema is lost, and no id is assigned twice.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use ottla_client::{Admin, ErrorCode, ExclusiveProducer, NewRecord, NewTopic, Producer};
use ottla_schema_log::Record;
use serde_json::{Value, json};

use crate::rig::{Client, Rig, eventually, schema, urls};

const SHORT_SESSION: &str = "kafkagroup.session.timeout.ms=1500";

/// Registers new schemas through one replica until `is_done`, and reads each one back through another.
async fn register(
    client: &Client,
    other: &Client,
    next: &Cell<usize>,
    acknowledged: &RefCell<Vec<(i64, usize)>>,
    is_done: &Cell<bool>,
) {
    while !is_done.get() {
        let number = next.replace(next.get() + 1);
        let (status, body) = client.register(&format!("s{}-value", number % 5), number).await;
        assert!([0, 200, 500].contains(&status), "{body}");
        let Some(id) = body["id"].as_i64() else {
            tokio::time::sleep(Duration::from_millis(20)).await;
            continue;
        };
        acknowledged.borrow_mut().push((id, number));
        let (status, body) = other.get(&format!("/schemas/ids/{id}")).await;
        assert!([0, 500].contains(&status) || body["schema"] == schema(number), "{body}");
    }
}

#[tokio::test]
async fn no_schema_is_lost_and_no_id_is_assigned_twice() {
    let (rig, urls) = (Rig::start(""), urls::<3>("http"));
    let mut replicas = urls.each_ref().map(|url| rig.spawn(url, SHORT_SESSION));
    let [a, b, c] = replicas.each_ref().map(|replica| replica.client.clone());
    let (next, acknowledged, is_done) = (Cell::new(0), RefCell::new(Vec::new()), Cell::new(false));
    let progress = async || {
        let goal = acknowledged.borrow().len() + 10;
        eventually(async || acknowledged.borrow().len(), |count| goal <= *count).await;
    };
    let disturbing = async {
        for (victim, signal) in [(0, "KILL"), (0, "STOP"), (1, "KILL"), (0, "TERM")] {
            c.await_leader(&a.origin).await;
            progress().await;
            replicas[victim].process.signal(signal).unwrap();
            c.await_leader(if victim == 0 { &b.origin } else { &a.origin }).await;
            if signal == "STOP" {
                // The old leader wakes up with requests in progress, after its successor has written.
                c.id("paused-value", 1_000_000).await;
                replicas[victim].process.signal("CONT").unwrap();
                continue;
            }
            eventually(async || replicas[victim].process.ended().unwrap(), Option::is_some).await;
            replicas[victim] = rig.spawn(&urls[victim], SHORT_SESSION);
        }
        progress().await;
        is_done.set(true);
    };
    let writing = |client, other| Box::pin(register(client, other, &next, &acknowledged, &is_done));
    tokio::join!(Box::pin(disturbing), writing(&a, &b), writing(&a, &c), writing(&b, &c), writing(&c, &a));

    let (mut ids, mut versions) = (BTreeMap::new(), BTreeMap::new());
    for record in rig.records().await.0 {
        let Some(value) = record.value else { continue };
        let value: Value = serde_json::from_slice(&value).unwrap();
        assert_eq!(ids.insert(value["id"].as_i64().unwrap(), value["schema"].clone()), None, "{value}");
        assert_eq!(versions.insert(record.key, ()), None, "{value}");
    }
    let acknowledged = acknowledged.take();
    for replica in &replicas {
        replica.await_ready().await;
        for &(id, number) in &acknowledged {
            assert_eq!(ids[&id], schema(number));
            assert_eq!(replica.client.get(&format!("/schemas/ids/{id}")).await.1["schema"], schema(number));
        }
    }
}

#[tokio::test]
async fn of_two_that_believe_to_lead_only_the_later_one_can_write() {
    let rig = Rig::start("");
    let registry = rig.registry("").await;
    assert_eq!(registry.client.id("a-value", 1).await, 1);
    let record = |subject: &str, id: usize| {
        let key = json!({ "keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1 });
        let value = json!({ "subject": subject, "version": 1, "id": id, "schema": schema(id) });
        [NewRecord { key: Some(key.to_string().into()), value: Some(value.to_string().into()), ..NewRecord::default() }]
    };
    let (bootstrap, partition) = (rig.bootstrap(), ("_schemas".to_owned(), 0));
    let rival = ExclusiveProducer::connect(&bootstrap, Default::default(), "schema-registry-_schemas", partition);
    let mut rival = Box::pin(rival).await.unwrap();
    rival.send(&record("b-value", 2)).await.unwrap();

    assert_eq!(registry.client.register("c-value", 3).await.1["error_code"], 50004);
    assert_eq!(registry.client.id("c-value", 3).await, 3);
    assert_eq!(rival.send(&record("d-value", 3)).await.unwrap_err().code(), Some(ErrorCode::InvalidProducerEpoch));
    assert_eq!(registry.client.get("/subjects").await.1, json!(["a-value", "b-value", "c-value"]));
}

/// Replaces `_schemas` by an empty topic.
async fn lose_all_schemas(rig: &Rig) {
    let mut admin = Admin::connect(&rig.bootstrap(), Default::default()).await.unwrap();
    admin.delete_topic("_schemas").await.unwrap();
    let config = BTreeMap::from([("cleanup.policy".to_owned(), "compact".to_owned())]);
    let topic = NewTopic { name: "_schemas".into(), partitions: Some(1), replication_factor: Some(1), config };
    eventually(async || admin.create_topic(&topic).await, Result::is_ok).await.unwrap();
}

#[tokio::test]
async fn a_running_replica_writes_lost_schemas_again() {
    let rig = Rig::start("");
    let registry = rig.registry("").await;
    assert_eq!([registry.client.id("a-value", 1).await, registry.client.id("b-value", 2).await], [1, 2]);
    lose_all_schemas(&rig).await;
    eventually(async || registry.process.output(), |log| log.contains("records to mend the topic")).await;
    registry.stop();

    let restarted = rig.registry("").await;
    assert_eq!(restarted.client.id("c-value", 3).await, 3);
    assert_eq!(restarted.client.get("/schemas/ids/1").await.1["schema"], schema(1));
}

#[tokio::test]
async fn a_replica_whose_lost_id_was_assigned_again_stops_and_keeps_its_schema() {
    let rig = Rig::start("");
    let old = rig.registry(SHORT_SESSION).await;
    // A shorter topic shows the loss at once, even to a replica that has missed the deletion.
    for number in [1, 11, 12, 13] {
        old.client.id(&format!("a{number}-value"), number).await;
    }
    old.process.signal("STOP").unwrap();
    lose_all_schemas(&rig).await;
    let new = rig.registry(SHORT_SESSION).await;
    assert_eq!(new.client.id("b-value", 2).await, 1);
    old.process.signal("CONT").unwrap();

    let probe = eventually(async || old.probe("/ready"), |text| text.starts_with("HTTP/1.1 500")).await;
    assert!(probe.contains(r#"id 1 (version 1 of "a1-value")"#), "{probe}");
    assert_eq!(old.client.get("/schemas/ids/1").await.1["schema"], schema(1));
    assert_eq!(new.client.get("/schemas/ids/1").await.1["schema"], schema(2));
    assert_eq!(new.client.id("c-value", 3).await, 5, "the other lost ids are restored");
}

#[tokio::test]
async fn a_replica_that_has_missed_a_tombstone_forgets_the_schema() {
    let rig = Rig::start(
        "log.roll.ms=1\nlog.initial.task.delay.ms=0\nlog.cleaner.backoff.ms=100\nlog.cleaner.delete.retention.ms=1\n\
         log.cleaner.min.cleanable.ratio=0",
    );
    let registry = rig.registry("").await;
    assert_eq!([registry.client.id("a-value", 1).await, registry.client.id("b-value", 2).await], [1, 2]);
    let key = rig.records().await.0.into_iter().find(|record| record.value.is_some()).unwrap().key;
    let noop = [NewRecord { key: Some(Record::Noop.encode().key), ..NewRecord::default() }];
    let mut producer = Producer::connect(&rig.bootstrap(), Default::default()).await.unwrap();

    registry.process.signal("STOP").unwrap();
    // This answers the fetch that is still in flight.
    producer.send("_schemas", &noop).await.unwrap();
    producer.send("_schemas", &[NewRecord { key: key.clone(), ..NewRecord::default() }]).await.unwrap();
    let roll = async || {
        producer.send("_schemas", &noop).await.unwrap();
        rig.records().await.0
    };
    Box::pin(eventually(roll, |records| records.iter().all(|record| record.key != key))).await;
    registry.process.signal("CONT").unwrap();

    assert_eq!(registry.client.id("c-value", 3).await, 3);
    assert_eq!(registry.client.get("/subjects").await.1, json!(["b-value", "c-value"]));
}
