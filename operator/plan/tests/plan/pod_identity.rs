//! The labels and annotations of pods that Kubernetes and the tools around Strimzi read.

use ottla_model::{ObjectKind, names};
use serde_json::json;

use crate::support::strimzi::Strimzi;
use crate::support::{Namespace, built, restarted, smallest, with};

const SET: &str = "my-cluster-kafka";
const POD: &str = "my-cluster-kafka-0";
const VERSION: &str = "strimzi.io/kafka-version";

fn identity<'a>(namespace: &'a Namespace, name: &str) -> [Option<&'a str>; 3] {
    let pod = namespace.world.pod(name).unwrap();
    [pod.label("strimzi.io/pod-name"), pod.label("strimzi.io/controller-name"), pod.annotation(VERSION)]
}

#[test]
fn a_new_pod_gets_strimzis_keys_in_any_state_of_its_cluster() {
    let (namespace, running) = built(&smallest());
    let mut paused = running.clone();
    paused.metadata.annotations = Some(names::keys([(names::PAUSE, "true")]));
    let refused = with(&running, "/kafka/listeners", json!("wrong"));
    for mut kafka in [running, paused, refused] {
        let mut namespace = namespace.clone();
        namespace.world.remove(&ObjectKind::Pod.named(POD));
        namespace.settle();
        assert_eq!(identity(&namespace, POD), [None; 3]);
        assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), [""; 0]);
        assert_eq!(identity(&namespace, POD), [Some(POD), Some(SET), Some("v4.4.0")]);
    }
}

#[test]
fn labels_outlast_the_restarts_of_a_confirmed_adoption_and_strimzi_finds_no_version() {
    let mut cluster = Strimzi::new();
    cluster.ask("confirm");
    cluster.namespace.has_static_quorum = false;
    assert!(cluster.ask("confirm").starts_with("Confirmed"));
    for (pod, set) in [("my-cluster-a-0", "my-cluster-a"), ("my-cluster-b-4", "my-cluster-b")] {
        assert_eq!(identity(&cluster.namespace, pod), [Some(pod), Some(set), None]);
    }
}

#[test]
fn a_pod_counts_as_updated_unless_it_waits_for_a_restart() {
    for (path, value, hash) in [
        ("/kafka/config", json!({"log.retention.ms": 1000}), Some("next")),
        ("/kafka/template", json!({"pod": {"metadata": {"labels": {"team": "a"}}}}), Some("next")),
        ("/kafka/image", json!("example.com/own:1"), None),
    ] {
        let (mut namespace, kafka) = built(&smallest());
        let mut kafka = with(&kafka, path, value);
        let mut plans = vec![namespace.reconcile(&mut kafka, &mut [])];
        namespace.edit(ObjectKind::StatefulSet.named(SET), |set| set["status"]["updateRevision"] = json!("next"));
        // The pause holds back the restart.
        kafka.metadata.annotations.get_or_insert_default().insert(names::PAUSE.to_owned(), hash.is_none().to_string());
        plans.extend(namespace.converge(&mut kafka, &mut []));
        assert_eq!(restarted(&plans), [""; 0], "{path}");
        assert_eq!(namespace.world.pod(POD).unwrap().label("controller-revision-hash"), hash, "{path}");
    }
}
