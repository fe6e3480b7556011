//! A registry joins a running Karapace, takes over from it, and is removed again. `KARAPACE` names a program that takes the
//! brokers' address and a port, and runs Karapace's registry there on 127.0.0.1.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::Arc;

use ottla_harness::process::Process;
use ottla_http::Origin;
use serde_json::{Value, json};

use crate::rig::{Client, PATIENCE, Rig, eventually, schema, urls};
use crate::suites::path;

/// What was registered so far, by anybody: the subject, the request and its id.
#[derive(Default)]
struct History(Vec<(String, Value, Value)>);

#[tokio::test]
#[ignore = "run it with `cargo xtask long takeover`"]
async fn a_registry_takes_over_from_karapace_and_is_removed_again() {
    let (rig, mut history) = (Rig::start(""), History::default());
    let [our_url, their_url] = urls("http");
    let (mut karapace, theirs) = start_karapace(&rig, &their_url).await;
    history.extend(&theirs).await;

    // Karapace leads, and gets the changes that arrive here.
    let ours = rig.spawn(&our_url, "leader.eligibility=false");
    ours.client.await_leader(&theirs.origin).await;
    history.extend(&ours.client).await;
    history.check(&[&ours.client, &theirs]).await;
    ours.stop();

    // The lower URL leads, and Karapace forwards changes to it.
    let ours = rig.spawn(&our_url, "");
    ours.client.await_leader(&ours.client.origin).await;
    history.extend(&ours.client).await;
    history.extend(&theirs).await;
    history.check(&[&ours.client, &theirs]).await;

    karapace.terminate(PATIENCE).unwrap();
    history.extend(&ours.client).await;
    history.check(&[&ours.client]).await;

    // A new Karapace reads everything from the topic, and leads again.
    let (_karapace, theirs) = start_karapace(&rig, &their_url).await;
    ours.stop();
    history.extend(&theirs).await;
    history.check(&[&theirs]).await;
    println!("result: {} schemas kept their ids while the leader changed to Ottla and back", history.0.len());
}

async fn start_karapace(rig: &Rig, url: &str) -> (Process, Client) {
    let client = Client { origin: Origin::parse(url).unwrap(), peers: Arc::default(), authorization: None };
    let mut command = Command::new(path("KARAPACE"));
    command.args([rig.broker.bootstrap(), &client.origin.port.to_string()]);
    let mut process = Process::start("Karapace", &mut command, &rig.folder.path().join("karapace.log")).unwrap();
    process.wait_for_port(client.origin.port, PATIENCE).unwrap();
    eventually(async || client.get("/subjects").await, |(status, _)| *status == 200).await;
    (process, client)
}

/// Repeats a request until it succeeds. Karapace refuses changes for some seconds after each change of the group.
async fn succeed(client: &Client, line: &str, body: &Value) -> Value {
    eventually(async || client.call(line, body).await, |(status, _)| *status == 200).await.1
}

impl History {
    /// Adds a version in each format and one with a reference, and a subject that is configured and then deleted.
    async fn extend(&mut self, client: &Client) {
        let number = self.0.len() + 1;
        // Karapace stores these keys in another order.
        let json = format!(r#"{{"type":"string","maxLength":{number}}}"#);
        let protobuf = format!("syntax = \"proto3\";\n\nmessage A {{\n  int32 f{number} = {number};\n}}\n");
        let outer = json!({ "type": "record", "name": "B", "fields": [{ "name": format!("f{number}"), "type": "A" }] });
        let references = json!([{ "name": "A", "subject": "avro-value", "version": 1 }]);
        for (subject, body) in [
            ("avro-value".to_owned(), json!({ "schema": schema(number) })),
            ("json-value".to_owned(), json!({ "schemaType": "JSON", "schema": json })),
            ("protobuf-value".to_owned(), json!({ "schemaType": "PROTOBUF", "schema": protobuf })),
            (format!("outer-{number}"), json!({ "schema": outer.to_string(), "references": references })),
        ] {
            let id = succeed(client, &format!("POST /subjects/{subject}/versions"), &body).await["id"].take();
            assert!(self.0.iter().all(|(_, _, earlier)| *earlier != id), "the id {id} was assigned twice");
            self.0.push((subject, body, id));
        }
        succeed(client, &format!("PUT /config/outer-{number}"), &json!({ "compatibility": "FULL" })).await;
        succeed(client, &format!("POST /subjects/gone-{number}/versions"), &json!({ "schema": schema(number) })).await;
        succeed(client, &format!("DELETE /subjects/gone-{number}"), &Value::Null).await;
    }

    /// Checks that each registry finds every schema by its text and by its id, and has the same settings and subjects.
    async fn check(&self, clients: &[&Client]) {
        let mut subjects: Vec<_> = self.0.iter().map(|(subject, ..)| subject.clone()).collect();
        subjects.sort();
        subjects.dedup();
        for client in clients {
            for (subject, body, id) in &self.0 {
                let found = succeed(client, &format!("POST /subjects/{subject}"), body).await;
                assert_eq!(found["id"], *id, "{body} at {}", client.origin);
                let stored = succeed(client, &format!("GET /schemas/ids/{id}"), &Value::Null).await;
                assert_eq!(stored["schema"], found["schema"]);
                if subject.starts_with("outer") {
                    let config = succeed(client, &format!("GET /config/{subject}"), &Value::Null).await;
                    assert_eq!(config["compatibilityLevel"], "FULL");
                }
            }
            let list = async || serde_json::from_value(client.get("/subjects").await.1).unwrap_or_default();
            eventually(list, |listed: &BTreeSet<String>| listed.iter().eq(&subjects)).await;
        }
    }
}
