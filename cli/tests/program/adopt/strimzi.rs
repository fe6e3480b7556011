//! The check of a Strimzi cluster, with a kubectl that answers from files, and the guide's way to run Kafka's scripts.

use std::fs;

use ottla_harness::pages;
use serde_json::{Value, json};

use super::assert_blocked;
use crate::shell::Shell;

const CHECK: &str = "PATH=$PWD:$PATH ottla adopt c --namespace kafka --check";
const KUBECTL: &str = r#"#!/bin/bash
[[ $3 == api-versions ]] && exec echo access.strimzi.io/v1alpha1
case $6 in *,*) cat objects ;; *) cat "${6%%.*}" 2>/dev/null || true ;; esac"#;

fn write(shell: &Shell, file: &str, text: &dyn ToString) {
    let path = shell.folder.path().join(file);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(path, text.to_string()).unwrap();
}

/// Describes a cluster of one broker. It is too incomplete to be adopted, which does not hide the other rows.
fn cluster(spec: &Value, version: &str, properties: &str) -> Shell {
    let shell = Shell::new("127.0.0.1:1");
    // A file that this process has open for writing cannot be executed.
    write(&shell, "script", &KUBECTL);
    shell.run("install script kubectl");
    let labels = json!({"strimzi.io/cluster": "c", "strimzi.io/kind": "Kafka", "strimzi.io/broker-role": "true"});
    let annotations = json!({"strimzi.io/kafka-version": version});
    let named = |name| json!({"name": name, "namespace": "kafka", "labels": labels, "annotations": annotations});
    let kafka = json!({"apiVersion": "kafka.strimzi.io/v1", "kind": "Kafka", "metadata": named("c"), "spec": spec});
    let objects = json!({"items": [
        {"kind": "StrimziPodSet", "metadata": named("c-b"), "spec": {"pods": [{"metadata": named("c-b-0")}]}},
        {"kind": "ConfigMap", "metadata": named("c-b-0"), "data": {"server.config": properties}},
    ]});
    write(&shell, "kafkas", &kafka);
    write(&shell, "objects", &objects);
    shell
}

/// Returns a column of the rows of one kind.
fn column(shell: &Shell, line: &str, kind: &str, column: &str) -> Vec<String> {
    let output = shell.command(&format!("{line} --output json")).output().unwrap();
    let rows: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    rows.iter().filter(|row| row["kind"] == kind).map(|row| row[column].as_str().unwrap().to_owned()).collect()
}

#[test]
fn only_the_differences_that_apply_are_named() {
    let subjects = |shell: &Shell| column(shell, CHECK, "difference", "subject");
    let general = [
        "scripts",
        "pods",
        "metrics",
        "logs",
        "scaling down",
        "healing",
        "drains",
        "pools",
        "replicas",
        "deleted topics",
    ];
    let expect = |shell: &Shell, more: &[&str]| assert_eq!(subjects(shell), [&general, more].concat());
    expect(&cluster(&json!({}), "4.4.0", ""), &[]);
    expect(&cluster(&json!({}), "3.9.1", ""), &["version", "old clients"]);
    expect(&cluster(&json!({"kafka": {"authorization": {"type": "opa", "expireAfterMs": 1000}}}), "4.4.0", ""), &[]);
    for (spec, subject) in [
        (json!({"kafka": {"jmxOptions": {}}}), "JMX"),
        (json!({"jmxTrans": {}}), "JMX"),
        (json!({"kafka": {"authorization": {"type": "opa"}}}), "OPA"),
        (json!({"kafka": {"authorization": {"type": "custom", "authorizerClass": "a.OpaAuthorizer"}}}), "OPA"),
        (json!({"kafka": {"authorization": {"type": "keycloak"}}}), "Keycloak"),
        (json!({"entityOperator": {"topicOperator": {}}}), "topics and users"),
        (json!({"cruiseControl": {}}), "Cruise Control"),
        (json!({"kafkaExporter": {}}), "Kafka Exporter"),
        (json!({"kafka": {"tieredStorage": {"type": "custom"}}}), "tiered storage"),
        (json!({"clusterCa": {"certManager": {}}}), "cert-manager"),
        (json!({"clientsCa": {"certManager": {}}}), "cert-manager"),
    ] {
        expect(&cluster(&spec, "4.4.0", ""), &[subject]);
    }
    let address = json!({"alias": "a", "bootstrapServers": "c-kafka-bootstrap.kafka:9092"});
    for (file, spec, more) in [
        ("kafkaconnects", address.clone(), &["Connect"][..]),
        ("kafkabridges", address.clone(), &["bridges"]),
        ("kafkamirrormaker2s", json!({"target": address}), &["Connect", "mirrors"]),
        ("kafkaaccesses", json!({"kafka": {"name": "c", "namespace": "kafka"}}), &["KafkaAccess"]),
        ("kafkaaccesses", json!({"kafka": {"name": "c"}}), &[]),
    ] {
        let shell = cluster(&json!({}), "4.4.0", "");
        write(&shell, file, &json!({"items": [{"metadata": {"name": "a", "namespace": "shop"}, "spec": spec}]}));
        expect(&shell, more);
    }
    let unlisted = cluster(&json!({}), "4.4.0", "");
    write(&unlisted, "kafkaconnects", &"unreadable");
    expect(&unlisted, &["bridges", "Connect", "mirrors"]);
}

#[test]
fn an_api_that_would_be_closed_to_other_namespaces_gets_a_warning() {
    let shell = cluster(&json!({}), "4.4.0", "");
    let spec = json!({"bootstrapServers": "c-kafka-bootstrap.kafka:9092"});
    write(&shell, "kafkaconnects", &json!({"items": [{"metadata": {"name": "a", "namespace": "shop"}, "spec": spec}]}));
    let warnings = column(&shell, CHECK, "warning", "detail").concat();
    assert!(
        warnings.contains("only the namespace shop") && warnings.contains("ottla.io/caller-namespaces"),
        "{warnings}"
    );
}

#[test]
fn reading_the_store_of_a_cluster_without_one_gets_a_warning() {
    let shell = cluster(&json!({}), "4.4.0", "");
    let warns = |line: &str| column(&shell, line, "warning", "subject").concat().contains("--read-store");
    assert!(warns(&format!("{CHECK} --read-store")));
    assert!(!warns(CHECK));
}

#[test]
fn the_consent_for_a_tiered_cluster_is_printed_only_if_every_segment_is_readable() {
    let properties = "remote.log.storage.system.enable=true\nrsm.config.key.prefix=a/b-\n\
                      rsm.config.storage.backend.class=FileSystemStorage\nrsm.config.storage.root=${strimzienv:ROOT}";
    let shell = cluster(&json!({}), "4.3.1", properties);
    let check = format!("{CHECK} --read-store --store-setting storage.root=store");
    let refuses = |line: &str, why: &str| {
        assert_blocked(&shell, line, why);
        assert!(!column(&shell, line, "confirm", "detail").concat().contains("adopt-tiered"));
    };
    refuses(CHECK, "add --read-store");
    refuses(&format!("{CHECK} --read-store"), "add --store-setting storage.root=VALUE");
    refuses(&format!("{check} --store-setting storage.rot=a"), "--store-setting storage.rot");
    refuses(&check, "ottla-store does not exist");

    let mut manifest = json!({
        "version": "1",
        "compression": false,
        "chunkIndex": {"originalChunkSize": 1, "originalFileSize": 1},
        "segmentIndexes": {},
        "remoteLogSegmentMetadata": {"startOffset": 0, "endOffset": 0, "maxTimestampMs": 1, "segmentLeaderEpochs": {}},
    });
    let object = |name: &str| format!("store/a/b-orders-bxwsHnxVTA6dDy9vCjybEQ/0/{name}");
    write(&shell, "store/ottla-store", &"");
    write(&shell, "store/a/b-notes.txt", &"");
    for name in ["0-a.rsm-manifest", "1-a.rsm-manifest", "1-a.log", "1-a.indexes", "2-a.rsm-manifest", "2-a.indexes"] {
        write(&shell, &object(name), &manifest);
    }
    refuses(&check, "2-a.rsm-manifest cannot be taken over: the segment's records or indexes are missing");
    write(&shell, &object("2-a.log"), &"");
    let said = column(&shell, &check, "confirm", "detail").concat();
    assert!(said.contains("has 2 segments") && said.contains("ottla.io/adopt-tiered=stop-all-brokers-"), "{said}");
    manifest["encryption"] = json!({});
    write(&shell, &object("1-a.rsm-manifest"), &manifest);
    refuses(&check, "1-a.rsm-manifest cannot be taken over: the segment is encrypted");

    write(&shell, "server.properties", &properties.replace("${strimzienv:ROOT}", "store"));
    assert_blocked(&shell, &format!("unset OTTLA_BOOTSTRAP_SERVER; {} --read-store", super::CHECK), "is encrypted");
}

#[test]
fn the_command_of_the_guides_debug_container_describes_the_log_directories() {
    let blocks = pages::blocks().unwrap();
    let block = blocks.iter().find(|one| one.place.contains("/strimzi.md") && one.text.starts_with("kubectl debug"));
    let command = block.unwrap().text.split_once(" -- ").unwrap().1;
    let (shell, _broker) = Shell::with_broker(&[]);
    let scripts = concat!(env!("CARGO_MANIFEST_DIR"), "/../images/kafka/scripts.sh");
    shell.run(&format!("install -D {scripts} bin/kafka-log-dirs.sh"));
    let output =
        shell.run(&format!("unset OTTLA_BOOTSTRAP_SERVER; {}", command.replace("localhost:9092", &shell.bootstrap)));
    assert!(output.contains(shell.folder.path().join("data").to_str().unwrap()), "{output}");
}
