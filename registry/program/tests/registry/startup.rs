//! One replica: its topic, its restart, and what it does without brokers or a leader.

use std::io::{Read, Write};
use std::net::TcpStream;

use ottla_client::{Admin, NewTopic};
use ottla_harness::ottla_broker::resident_bytes;
use ottla_test_cluster::{Cluster, Shape};
use serde_json::{Value, json};

use crate::rig::{Registry, Rig, eventually, schema, urls};

#[tokio::test]
async fn a_restarted_registry_has_everything_and_serves_it_without_brokers() {
    let rig = Rig::start("");
    let first = rig.registry("").await;
    assert_eq!([first.client.id("a-value", 1).await, first.client.id("b-value", 2).await], [1, 2]);
    // Every quote is escaped in the record, which is then larger than the brokers' default limit.
    let large = json!({ "type": "record", "name": "A", "doc": "\"".repeat(500_000), "fields": [] }).to_string();
    for (line, body) in [
        ("POST /subjects/large-value/versions", json!({ "schema": large })),
        ("PUT /config", json!({ "compatibility": "FULL" })),
        ("DELETE /subjects/large-value", Value::Null),
        ("DELETE /subjects/large-value?permanent=true", Value::Null),
    ] {
        let (status, body) = first.client.call(line, &body).await;
        assert_eq!(status, 200, "{line}: {body}");
    }
    first.stop();

    let second = rig.registry("").await;
    assert_eq!(second.client.get("/subjects").await, (200, json!(["a-value", "b-value"])));
    assert_eq!(second.client.get("/config").await.1["compatibilityLevel"], "FULL");
    assert_eq!(second.client.get("/schemas/ids/3").await.1["error_code"], 40403);
    assert_eq!(second.client.id("c-value", 3).await, 4, "the id of a deleted schema does not come back");
    let page = second.probe("/metrics");
    for line in [
        "ottla_registry_schemas 3",
        "ottla_registry_is_leader 1",
        "{code=\"404\",method=\"GET\",path=\"/schemas/ids/{id}\"} 1",
    ] {
        assert!(page.contains(line), "{line} in {page}");
    }
    // Karapace becomes ready only when it has read a record with the last offset.
    let (records, end) = rig.records().await;
    assert!(records.iter().map(|record| record.offset.0).eq(0..end), "the log has no transaction markers");

    let third = rig.registry("kafkastore.timeout.ms=1000").await;
    drop(rig.broker);
    assert_eq!(third.client.get("/schemas/ids/1").await.1["schema"], schema(1));
    assert_eq!(third.client.register("a-value", 1).await.1["id"], 1);
    assert_eq!(third.client.get("/schemas/ids/5").await.0, 500, "it cannot know that there is no such schema");
    assert_eq!(third.client.register("a-value", 5).await.0, 500);
    third.await_ready().await;
}

#[tokio::test]
async fn a_topic_that_would_lose_schemas_is_refused() {
    let rig = Rig::start("");
    let mut admin = Admin::connect(&rig.bootstrap(), Default::default()).await.unwrap();
    for (name, partitions, expected) in [("two", 2, "exactly one partition"), ("expiring", 1, "cleanup.policy=compact")]
    {
        let topic = NewTopic { name: name.to_owned(), partitions: Some(partitions), ..NewTopic::default() };
        admin.create_topic(&topic).await.unwrap();
        let [url] = urls("http");
        let mut registry = rig.spawn(&url, &format!("kafkastore.topic={name}"));
        let status = eventually(async || registry.process.ended().unwrap(), Option::is_some).await.unwrap();
        assert!(!status.success() && registry.process.output().contains(expected));
    }
}

#[tokio::test]
async fn the_topic_is_not_created_while_most_brokers_are_missing() {
    let (rig, [url]) = (Rig::start("default.replication.factor=3"), urls("http"));
    let registry = rig.spawn(&url, "");
    eventually(async || registry.probe("/ready"), |text| text.contains("waiting for more brokers")).await;
    rig.registry("kafkastore.topic.replication.factor=1").await;
}

#[tokio::test]
async fn a_broker_that_is_restarting_gets_a_replica_of_the_topic() {
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    let bootstrap = [cluster.brokers().pop_first().unwrap().1];
    let restarting = cluster.ids()[2];
    let count_running = async || {
        let mut admin = Admin::connect(&bootstrap, Default::default()).await.ok()?;
        Some(admin.cluster().await.ok()?.brokers.len())
    };
    eventually(count_running, |count| *count == Some(3)).await;
    cluster.kill_node(restarting).unwrap();
    eventually(count_running, |count| *count == Some(2)).await;

    let [url] = urls("http");
    let _registry = Registry::spawn(cluster.folder(), &bootstrap[0], &url, "");
    let mut admin = Admin::connect(&bootstrap, Default::default()).await.unwrap();
    let topic = eventually(async || admin.topic("_schemas").await.unwrap(), Option::is_some).await.unwrap();
    assert_eq!(topic.partitions[0].replicas.len(), 3);
}

#[tokio::test]
async fn ten_thousand_idle_connections_need_little_memory() {
    const CONNECTIONS: u64 = 10_000;
    ottla_http::program::raise_file_limit();
    let (folder, [url]) = (tempfile::tempdir().unwrap(), urls("http"));
    let registry = Registry::spawn(folder.path(), "127.0.0.1:1", &url, "");
    eventually(async || registry.probe("/ready"), |text| text.contains("cannot reach the brokers at 127.0.0.1:1"))
        .await;
    assert_eq!(registry.client.get("/schemas/ids/1").await.1["error_code"], 50001);
    assert_eq!(registry.client.get("/_health").await.0, 503);
    let before = resident_bytes(registry.process.id()).unwrap();
    let connect = |number: u64| {
        let mut stream = TcpStream::connect(registry.client.origin.authority()).unwrap();
        // Half of them have been used.
        if number % 2 == 1 {
            stream.write_all(b"GET /_health HTTP/1.1\r\n\r\n").unwrap();
            assert!(0 < stream.read(&mut [0; 1024]).unwrap());
        }
        stream
    };
    let _idle: Vec<TcpStream> = (0..CONNECTIONS).map(connect).collect();
    let each = resident_bytes(registry.process.id()).unwrap().saturating_sub(before) / CONNECTIONS;
    println!("{each} bytes for each idle connection");
    assert!(each < 2048, "{each} bytes for each connection");
    let page = registry.probe("/metrics");
    assert!(page.contains("ottla_registry_http_server_active_connections 1000"), "{page}");
    assert!(page.contains("limit_hits_total{limit=\"connections\"} 0"), "{page}");
    registry.stop();
}

#[tokio::test]
async fn a_change_without_a_transaction_coordinator_names_the_cause() {
    let rig = Rig::start("transaction.state.log.replication.factor=3");
    let registry = rig.registry("kafkastore.timeout.ms=2000").await;
    let change = async || registry.client.call("PUT /config", &json!({ "compatibility": "FULL" })).await.1;
    let cause = "transaction.state.log.replication.factor";
    let failure = eventually(change, |failure| failure["message"].as_str().unwrap().contains(cause)).await;
    assert_eq!(failure["error_code"], 50002);
}
