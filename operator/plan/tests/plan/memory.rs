//! Warnings about memory limits, and how a new limit reaches the nodes.

use serde_json::{Value, json};

use crate::support::{Namespace, built, pool, pooled, reasons, restarted, smallest, with};

/// Checks the only warning about two pools of brokers and one of controllers. The first inherits its limit.
#[track_caller]
fn check(limits: [&str; 3], config: Value, expected: &str) {
    let [inherited, second, third] = limits.map(|limit| json!({"limits": {"memory": limit}}));
    let mut kafka = with(&with(&pooled(), "/kafka/config", config), "/kafka/resources", inherited);
    let mut pools =
        [("a", "broker"), ("b", "broker"), ("c", "controller")].map(|(name, role)| pool(name, 1, &json!([role])));
    pools[1].spec.json_mut()["resources"] = second;
    pools[2].spec.json_mut()["resources"] = third;
    Namespace::default().converge(&mut kafka, &mut pools);
    let mut said = reasons(kafka.status.json(), "Warning");
    said.retain(|warning| warning.contains("MemoryLimit"));
    assert!(said.len() == usize::from(!expected.is_empty()) && said.concat().contains(expected), "{said:?}");
}

#[test]
fn a_limit_must_suit_the_roles() {
    check(["256Mi", "512Mi", "128Mi"], json!({}), "");
    let low = "MemoryLimitTooLow: spec.kafka.resources.limits.memory should be at least 256Mi for brokers (got 200M); raise it";
    check(["200M", "256Mi", "128Mi"], json!({}), low);
    check(["0", "0", "64Mi"], json!({}), "memory of the pool c should be at least 128Mi for controllers (got 64Mi)");
    check(
        ["1Gi"; 3],
        json!({"ottla.memory.limit.bytes": 128 << 20}),
        "ottla.memory.limit.bytes should be at least 256Mi",
    );
}

#[test]
fn a_limit_must_hold_the_settings() {
    check(
        ["1Gi", "1Gi", "128Mi"],
        json!({"ottla.memory.limit.bytes": 1 << 30}),
        "pool c should be at least 1024Mi for ottla.",
    );
    let limits = ["256Mi", "512Mi", "128Mi"];
    check(limits, json!({"queued.max.request.bytes": -1, "log.cleaner.dedupe.buffer.size": 64 << 20}), "");
    let both = json!({"queued.max.request.bytes": 16 << 20, "log.cleaner.dedupe.buffer.size": 64 << 20});
    check(limits, both, "at least 448Mi so that the budgets from queued.max.request.bytes=16777216 and log.");
}

#[test]
fn brokers_must_have_similar_limits() {
    check(["1Gi", "256Mi", "8Gi"], json!({}), "UnevenMemoryLimits: spec.resources.limits.memory of the pool b");
    check(["1Gi", "0", "1Gi"], json!({}), "(got 1Gi and no limit)");
    check(["1Gi", "256Mi", "8Gi"], json!({"ottla.memory.limit.bytes": 256 << 20}), "");
}

#[test]
fn a_changed_limit_restarts_the_node() {
    let (mut namespace, mut kafka) = built(&smallest());
    for (path, value) in [
        ("/kafka/resources", json!({"limits": {"memory": "1Gi"}})),
        ("/kafka/resources", json!({"limits": {"memory": "2Gi"}})),
        ("/kafka/config", json!({"ottla.memory.limit.bytes": 512 << 20})),
        ("/kafka/config", json!({"ottla.memory.limit.bytes": 256 << 20})),
        ("/kafka/config/ottla.max.connection.creation.rate.per.ip", json!(50)),
        ("/kafka/config/ottla.journal.bytes", json!(1 << 20)),
    ] {
        kafka = with(&kafka, path, value);
        assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), ["my-cluster-kafka-0"], "{path}");
    }
}
