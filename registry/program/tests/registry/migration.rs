//! The connector of a migration copies the schemas of one registry to another.

use ottla_client::{Admin, NewTopic};
use ottla_mirror::{Config, Kind, Report, run_connector, schemas};
use serde_json::{Value, json};

use crate::rig::{Registry, Rig, eventually, schema};

struct Side {
    registry: Registry,
    api: schemas::Registry,
    rig: Rig,
}

impl Side {
    async fn start() -> Side {
        let rig = Rig::start("");
        let registry = rig.registry("").await;
        let api = schemas::Registry::new(&registry.client.origin.to_string(), None, None).unwrap();
        Side { registry, api, rig }
    }

    async fn change(&self, line: &str, body: Value) {
        let call = async || self.registry.client.call(line, &body).await;
        let (status, answer) = eventually(call, |(status, _)| *status != 500).await;
        assert_eq!(status, 200, "{line}: {answer}");
    }
}

/// Runs the connector until the target is read-only and lacks nothing. Returns the conflicts.
async fn migrate(old: &Side, new: &Side) -> Vec<String> {
    let entries = [("ottla.migration", "true"), ("topics", "sales"), ("groups", "none")];
    let mut config = Config::from(entries.map(|(key, value)| (key.to_owned(), value.to_owned())));
    for (name, side) in [("source", old), ("target", new)] {
        config.insert(format!("{name}.cluster.alias"), name.to_owned());
        config.insert(format!("{name}.cluster.bootstrap.servers"), side.rig.broker.bootstrap().to_owned());
        config.insert(format!("ottla.migration.{name}.registry.url"), side.registry.client.origin.to_string());
    }
    let worker = Config::from([("bootstrap.servers".to_owned(), new.rig.broker.bootstrap().to_owned())]);
    let copied = async {
        let topics = ["sales-value".to_owned()];
        let source = old.api.read(&topics).await.unwrap();
        let compare = async || source.compare(&new.api.read(&topics).await.unwrap());
        let found = eventually(compare, |found| found.missing.is_empty()).await;
        eventually(async || new.registry.client.get("/mode").await.1, |found| found["mode"] == "READONLY").await;
        found.conflicts
    };
    let tasks = tokio::sync::watch::Sender::new(None);
    tokio::select! {
        ended = Box::pin(run_connector(Kind::Source, &config, &worker, tasks, Report::default())) => panic!("{ended:?}"),
        conflicts = Box::pin(copied) => conflicts,
    }
}

#[tokio::test]
async fn schemas_arrive_under_their_ids_and_overwrite_nothing() {
    let old = Side::start().await;
    let new = Side::start().await;
    let client = &new.registry.client;
    old.change("PUT /mode", json!({"mode": "IMPORT"})).await;
    let references = json!([{"name": "A", "subject": "shared/a b", "version": 3}]);
    let rules = json!({"domainRules": [{"name": "r", "type": "CEL"}]});
    for (subject, body) in [
        ("shared%2Fa%20b", json!({"id": 20, "version": 3, "schema": schema(0)})),
        ("list", json!({"id": 5, "schema": r#"{ "items": "A", "type": "array" }"#, "references": references})),
        ("orders", json!({"id": 6, "schema": schema(1)})),
        ("orders", json!({"id": 7, "schema": schema(2), "metadata": {"properties": {"a": "b"}}, "ruleSet": rules})),
        (":.team:events", json!({"schemaType": "PROTOBUF", "schema": "syntax = \"proto3\"; message A {}"})),
    ] {
        old.change(&format!("POST /subjects/{subject}/versions?verbatim=true"), body).await;
    }
    old.change("DELETE /subjects/orders/versions/1", Value::Null).await;
    old.change("PUT /config", json!({"compatibility": "FULL"})).await;
    old.change("PUT /config/orders", json!({"compatibility": "NONE"})).await;
    // An alias has no versions, so only the name of its topic leads to it.
    let mut admin = Admin::connect(&old.rig.bootstrap(), Default::default()).await.unwrap();
    admin.create_topic(&NewTopic { name: "sales".to_owned(), ..NewTopic::default() }).await.unwrap();
    eventually(async || admin.topic("sales").await.unwrap(), Option::is_some).await;
    old.change("PUT /config/sales-value", json!({"alias": "orders"})).await;
    let written = old.rig.records().await.0.len();

    assert_eq!(migrate(&old, &new).await, Vec::<String>::new());
    for path in ["/schemas?deleted=true&subjectPrefix=:*:", "/config", "/config/orders"] {
        assert_eq!(client.get(path).await, old.registry.client.get(path).await, "{path}");
    }
    assert_eq!(old.rig.records().await.0.len(), written);
    assert_eq!(client.id("orders", 2).await, 7);
    assert_eq!(client.id("sales-value", 2).await, 7);
    for subject in ["orders", ":.team:other", ":.later:other"] {
        assert_eq!(client.register(subject, 3).await.0, 422, "{subject}");
    }

    // A connector that is killed while it writes leaves this mode.
    new.change("PUT /mode/:.__GLOBAL:?force=true", json!({"mode": "IMPORT"})).await;
    new.change("POST /subjects/own/versions", json!({"id": 30, "schema": schema(4)})).await;
    old.change("POST /subjects/rival/versions", json!({"id": 30, "schema": schema(5)})).await;
    old.change("POST /subjects/orders/versions", json!({"id": 31, "schema": schema(6)})).await;
    old.change("DELETE /subjects/list", Value::Null).await;
    old.change("DELETE /config/orders", Value::Null).await;
    old.change("DELETE /config/sales-value", Value::Null).await;
    let conflicts = migrate(&old, &new).await;
    assert!(matches!(&conflicts[..], [one] if one.contains("id 30")), "{conflicts:?}");
    assert_eq!(client.get("/schemas/ids/30").await.1["schema"], schema(4));
    for path in ["/subjects/list/versions", "/config/orders", "/config/sales-value"] {
        assert_eq!(client.get(path).await.0, 404, "{path}");
    }

    new.change("PUT /mode/orders?force=true", json!({"mode": "IMPORT"})).await;
    new.api.open().await.unwrap();
    assert_eq!(client.id("orders", 7).await, 32);
}
