//! A multi-node cluster on a real Kubernetes with one zone per machine: racks, restarts, a drain, a replaced disk, a lost
//! volume. A producer runs throughout, and every acknowledged record is read afterwards.

use std::collections::BTreeSet;

use ottla_test_clients::Record;
use ottla_test_end_to_end::Namespace;
use ottla_test_end_to_end::kubernetes::{feed, kubernetes, run};
use ottla_test_end_to_end::load::{TOPIC, check_all_there, kafka, pods, uids, writing};
use ottla_test_end_to_end::namespace::{CLUSTER, condition};
use serde_json::{Value, json};

/// The setting of a topic that lists its throttled leaders.
const THROTTLED: &str = "leader.replication.throttled.replicas";

#[test]
fn each_rack_has_a_broker_and_restarts_drained_machines_and_new_disks_lose_nothing() {
    let namespace = Namespace::new("racks");
    namespace.apply_example("kafka-three-brokers.yaml").unwrap();
    // The pods inherit this label, which limits the drain to this cluster.
    namespace.patch(&kafka(), &json!({"metadata": {"labels": {"drained": "racks"}}})).unwrap();
    namespace.apply(TOPIC).unwrap();
    let ready = namespace.wait_ready(&kafka()).unwrap();
    namespace.wait_ready("kafkatopic/my-topic").unwrap();
    let bootstrap = ready["status"]["listeners"][0]["bootstrapServers"].as_str().unwrap();
    let machines: BTreeSet<String> =
        pods(&namespace).values().map(|pod| pod["spec"]["nodeName"].as_str().unwrap().to_owned()).collect();
    assert_eq!(machines.len(), 3, "{machines:?}");
    let described = namespace
        .kafka_tool("org.apache.kafka.tools.BrokerApiVersionsCommand", &["--bootstrap-server", bootstrap])
        .unwrap();
    for zone in 1..=3 {
        assert!(described.contains(&format!("rack: zone-{zone}")), "{described}");
    }

    let before = uids(&namespace);
    let acknowledged = writing(&namespace, bootstrap, || {
        // This setting requires a restart.
        namespace.patch(&kafka(), &json!({"spec": {"kafka": {"config": {"num.partitions": 4}}}})).unwrap();
        let is_rolled = |found: &Value| {
            uids(&namespace).is_disjoint(&before)
                && found["status"]["phase"] == "Ready"
                && found["status"]["observedGeneration"] == found["metadata"]["generation"]
        };
        namespace.wait(&kafka(), "restarted as a whole", is_rolled).unwrap();

        let machine = machines.first().unwrap();
        let machine_command = |words: &[&str]| run(kubernetes().command("kubectl").args(words)).unwrap();
        let drain = ["drain", machine, "--pod-selector=drained=racks", "--timeout=170s"];
        machine_command(&[&drain[..], &["--ignore-daemonsets", "--delete-emptydir-data"]].concat());
        machine_command(&["uncordon", machine]);
        namespace.wait(&kafka(), "whole again", |found| found["status"]["readyBrokers"] == "3/3").unwrap();
        namespace.wait_ready(&kafka()).unwrap();

        // The first node bootstrapped the cluster, and now has to rejoin it with an empty disk.
        let first = format!("{CLUSTER}-dual-role-0");
        let claim = format!("pvc/data-{first}");
        let disk = namespace.get(&claim).unwrap()["metadata"]["uid"].clone();
        let before = uids(&namespace);
        throttle_catching_up(&namespace, bootstrap);
        namespace.ask(&["annotate", "pod", &first, "strimzi.io/delete-pod-and-pvc=true"]).unwrap();
        let is_another = |pod: &Value| {
            !before.contains(&pod["metadata"]["uid"].to_string())
                && condition(pod, "Ready").is_some_and(|ready| ready["status"] == "True")
        };
        namespace.wait(&format!("pod/{first}"), "another and ready", is_another).unwrap();
        check_evictions_wait(&namespace, bootstrap, &format!("{CLUSTER}-dual-role-1"));
        namespace.wait_ready(&kafka()).unwrap();
        assert_ne!(namespace.get(&claim).unwrap()["metadata"]["uid"], disk);

        lose_volume(&namespace, &format!("{CLUSTER}-dual-role-1"));
    });
    check_all_there(&namespace, bootstrap, &acknowledged);
    namespace.discard().unwrap();
}

/// Fills a topic that a broker with a new disk cannot copy while it is throttled.
fn throttle_catching_up(namespace: &Namespace, bootstrap: &str) {
    let topic = json!({
        "apiVersion": "kafka.strimzi.io/v1", "kind": "KafkaTopic",
        "metadata": {"name": "bulk", "labels": {"strimzi.io/cluster": CLUSTER}},
        "spec": {"partitions": 1, "replicas": 3, "config": {"min.insync.replicas": 2}},
    });
    namespace.apply(&topic.to_string()).unwrap();
    namespace.wait_ready("kafkatopic/bulk").unwrap();
    let record = Record { value: Some("x".repeat(500_000)), ..Record::default() };
    namespace.produce(bootstrap, "bulk", &vec![record; 12]).unwrap();
    configure(namespace, bootstrap, "brokers --entity-default --add-config leader.replication.throttled.rate=1");
    configure(namespace, bootstrap, &format!("topics --entity-name bulk --add-config {THROTTLED}=*"));
}

/// Changes the settings of an entity type. The operator leaves throttles to Kafka's tools.
fn configure(namespace: &Namespace, bootstrap: &str, change: &str) {
    let start = ["--bootstrap-server", bootstrap, "--alter", "--entity-type"];
    let arguments: Vec<&str> = start.into_iter().chain(change.split(' ')).collect();
    namespace.kafka_tool("kafka.admin.ConfigCommand", &arguments).unwrap();
}

/// Checks that a pod cannot be evicted until the throttle is lifted, and that the status says why.
fn check_evictions_wait(namespace: &Namespace, bootstrap: &str, pod: &str) {
    let evict = || {
        let path = format!("/api/v1/namespaces/{}/pods/{pod}/eviction?dryRun=All", namespace.name());
        let eviction = json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}});
        feed(kubernetes().command("kubectl").args(["create", "--raw", &path, "--filename=-"]), &eviction.to_string())
    };
    let is_refused = || evict().is_err_and(|error| format!("{error:#}").contains("TooManyRequests"));
    assert!(is_refused(), "{:?}", evict());
    let names_topic = |found: &Value| {
        condition(found, "EvictionsBlocked").is_some_and(|blocked| blocked.to_string().contains("bulk-0 has 2 of 3"))
    };
    namespace.wait(&kafka(), "blocking evictions", names_topic).unwrap();
    assert!(is_refused(), "{:?}", evict());
    configure(namespace, bootstrap, &format!("topics --entity-name bulk --delete-config {THROTTLED}"));
    namespace.wait(&format!("pod/{pod}"), "evictable", |_| evict().is_ok()).unwrap();
}

/// Deletes a pod and its PersistentVolume, and waits until the operator has given the node a new one.
pub(crate) fn lose_volume(namespace: &Namespace, pod: &str) {
    namespace.ask(&["annotate", &kafka(), "ottla.io/healing-graces=volume=1s"]).unwrap();
    let claim = format!("pvc/data-{pod}");
    let before = namespace.get(&claim).unwrap();
    namespace.lose_volume(pod).unwrap();
    let is_new =
        |found: &Value| found["metadata"]["uid"] != before["metadata"]["uid"] && found["status"]["phase"] == "Bound";
    namespace.wait(&claim, "another and bound", is_new).unwrap();
    let is_whole = |found: &Value| found["status"]["readyBrokers"] == "3/3" && found["status"]["phase"] == "Ready";
    namespace.wait(&kafka(), "whole again", is_whole).unwrap();
    let reasons = namespace.ask(&["get", "events", "--output=jsonpath={.items[*].reason}"]).unwrap();
    assert!(reasons.contains("VolumeLost"), "{reasons}");
}
