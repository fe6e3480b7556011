//! KafkaTopics do not undo the retention that a topic has, or that `ottla restore` has set.

use std::sync::Arc;

use ottla_administration::topics::{Task, reconcile};
use ottla_client::Timestamp;
use ottla_crds::raw::KafkaTopic;
use ottla_plan::model::TopicController;
use serde_json::json;

use super::complete::{connect, start};
use super::*;

const SETTINGS: &str = "ottla configs describe --topic ledger";
const DEFAULTS: &str = "ottla configs describe --broker-defaults";

/// Reconciles the KafkaTopic `ledger`, and returns its status.
fn apply(shell: &Shell, config: &Value) -> String {
    let resource = Arc::new(KafkaTopic::new("kafka", "ledger", json!({"config": config})));
    let mut open = vec![Task { resource, siblings: Vec::new() }];
    let mut settled = Vec::new();
    Runtime::new().unwrap().block_on(async {
        let mut admin = Admin::connect(std::slice::from_ref(&shell.bootstrap), Settings::default()).await.unwrap();
        let controller = TopicController::default();
        reconcile(&mut admin, &mut None, None, &controller, &mut open, &mut settled, || Timestamp(0)).await.unwrap();
    });
    settled.remove(0).status.unwrap_or_default().to_string()
}

#[test]
fn a_topic_keeps_the_restored_retention_that_its_resource_omits() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &["log.retention.hours=-1"]);
    old.run(&format!("seq 100 | ottla produce ledger --timestamp 30d && {BACKUP}"));
    // The second round restores a backup of the restored cluster.
    for _ in 0..2 {
        let (new, _new) = start(&store, &[]);
        let (cluster, opened) = connect(&new);
        let meanwhile =
            |_, _| drop(std::thread::scope(|scope| scope.spawn(|| apply(&new, &json!({}))).join().unwrap()));
        Runtime::new().unwrap().block_on(restore::restore(&cluster, &opened, &Default::default(), &meanwhile)).unwrap();
        let status = apply(&new, &json!({}));
        assert_eq!(new.cells(SETTINGS, "key value"), "retention.ms -1");
        assert!(status.contains("omits retention.ms=-1"), "{status}");
        assert_eq!(records(&new, "ledger"), records(&old, "ledger"));
        assert_eq!(outcome(&new, &format!("rm -r store/backups && {BACKUP}"))["warnings"].to_string(), "[]");
        assert!(!apply(&new, &json!({"retention.ms": 5})).contains("Warning"));
        new.await_cells(SETTINGS, "key value", "retention.ms 5");
        // A short retention that has purged the topic is removed, because the brokers' default keeps more.
        assert!(!apply(&new, &json!({"retention.bytes": 7})).contains("Warning"));
        new.await_cells(SETTINGS, "key value", "retention.bytes 7");
    }
}

#[test]
fn the_retention_for_all_topics_overrides_their_resources_until_it_is_released() {
    let store = tempfile::tempdir().unwrap();
    let (old, _old) = start(&store, &[]);
    old.run(&format!("echo key:1 | ottla produce ledger -K : && {BACKUP}"));
    let (new, _new) = start(&store, &[]);
    let defaults = new.cells(DEFAULTS, "key");
    new.run(&format!("{RESTORE} --topic-config retention.ms=900000 --topic-config cleanup.policy=compact,delete"));
    let config = json!({"retention.ms": 5, "cleanup.policy": "delete"});
    let status = apply(&new, &config);
    assert_eq!(new.cells(SETTINGS, "key value"), "cleanup.policy compact,delete; retention.ms 900000");
    apply(&new, &json!({"retention.ms": -1}));
    new.await_cells(SETTINGS, "key value", "cleanup.policy compact,delete; retention.ms -1");
    new.run(status.split('`').nth(1).unwrap());
    new.await_cells(DEFAULTS, "key", &defaults);
    apply(&new, &config);
    new.await_cells(SETTINGS, "key value", "cleanup.policy delete; retention.ms 5");
}
