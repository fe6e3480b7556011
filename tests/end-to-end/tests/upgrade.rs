//! `cargo xtask long upgrade`: upgrades chart, operator and brokers from an earlier version, and downgrades them again,
//! while records are produced. Finally enables and uses features that the earlier version lacked.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::path::PathBuf;

use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{checkout, kubernetes};
use ottla_test_end_to_end::load::{TOPIC, check_all_there, kafka, pods, writing};
use serde_json::json;

#[test]
#[ignore = "a long run: the earlier version has to be compiled; OTTLA_UPGRADE_FROM is a checkout of it"]
fn a_cluster_changes_its_version_and_back_under_load() {
    let earlier = PathBuf::from(std::env::var("OTTLA_UPGRADE_FROM").unwrap());
    kubernetes().install(&earlier).unwrap();
    let namespace = Namespace::new("upgrade");
    // Use the earlier version's example, because the current one may have fields that it does not know.
    let manifest = std::fs::read_to_string(earlier.join("deploy/examples/kafka-three-brokers.yaml")).unwrap();
    namespace.apply(&manifest).unwrap();
    namespace.apply(TOPIC).unwrap();
    let ready = namespace.wait_ready(&kafka()).unwrap();
    namespace.wait_ready("kafkatopic/my-topic").unwrap();
    let bootstrap = ready["status"]["listeners"][0]["bootstrapServers"].as_str().unwrap();

    let acknowledged = writing(&namespace, bootstrap, || {
        for version in [checkout(), &earlier, checkout()] {
            let image = kubernetes().install(version).unwrap();
            println!("the operator of {image} is installed");
            // Otherwise the operator staggers the rollout of a new image over ten minutes.
            namespace.ask(&["annotate", "statefulset", "--all", "strimzi.io/manual-rolling-update=true"]).unwrap();
            let is_changed = |found: &serde_json::Value| {
                pods(&namespace).values().all(|pod| pod["spec"]["containers"][0]["image"] == image)
                    && found["status"]["readyBrokers"] == json!("3/3")
            };
            namespace.wait(&kafka(), &format!("of {image}"), is_changed).unwrap();
            namespace.wait_ready(&kafka()).unwrap();
        }
    });
    check_all_there(&namespace, bootstrap, &acknowledged);
    raise_and_use_features(&namespace, bootstrap, acknowledged.len());
    println!("three changes of the version: {} records are where they were acknowledged", acknowledged.len());
    namespace.remove().unwrap();
}

/// Commits a transaction with protocol version 2, and reads it and the `earlier` records in a KIP-848 group. Kafka's
/// Java client uses that transaction protocol whenever the cluster supports it, and does not fall back to the classic
/// group protocol.
fn raise_and_use_features(namespace: &Namespace, bootstrap: &str, earlier: usize) {
    let tool = |main: &str, arguments: &str| {
        let arguments: Vec<&str> = ["--bootstrap-server", bootstrap].into_iter().chain(arguments.split(' ')).collect();
        namespace.kafka_tool(&format!("org.apache.kafka.tools.{main}"), &arguments).unwrap()
    };
    tool("FeatureCommand", "upgrade --feature group.version=1 --feature transaction.version=2");
    let records = "--num-records 10 --record-size 8 --throughput -1";
    tool("ProducerPerformance", &format!("--topic my-topic {records} --transactional-id upgraded"));
    let total = earlier + 10;
    let member = "--command-property group.protocol=consumer --isolation-level read_committed";
    let all = format!("--from-beginning --max-messages {total} --timeout-ms 60000");
    let read = tool("consumer.ConsoleConsumer", &format!("--topic my-topic {member} {all}"));
    assert_eq!(read.lines().count(), total);
}
