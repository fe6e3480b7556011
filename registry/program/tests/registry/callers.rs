//! The turns that callers take. `ottla-http` tests their fairness, and `ottla-registry-api` the quota of a topic.

use serde_json::json;

use crate::rig::{Rig, eventually};

#[tokio::test]
async fn schemas_that_references_make_large_take_turns_and_are_all_registered() {
    let rig = Rig::start("");
    let registry = rig.registry("").await;
    let register = async |name: &str, padding: usize, referred: &[&str]| {
        let schema = json!({ "type": "fixed", "name": name, "size": 1, "doc": "x".repeat(padding) }).to_string();
        let references = referred.iter().map(|name| json!({ "name": name, "subject": name, "version": 1 }));
        let body = json!({ "schema": schema, "references": references.collect::<Vec<_>>() });
        let line = format!("POST /subjects/{name}/versions");
        let (status, body) =
            eventually(async || registry.client.call(&line, &body).await, |(status, _)| *status != 500).await;
        assert_eq!(status, 200, "{name}: {body}");
    };
    tokio::join!(register("A", 600_000, &[]), register("B", 600_000, &[]));
    tokio::join!(register("C", 0, &["A", "B"]), register("D", 0, &["A", "B"]), register("E", 0, &[]));
    assert_eq!(registry.client.get("/subjects").await.1, json!(["A", "B", "C", "D", "E"]));
}
