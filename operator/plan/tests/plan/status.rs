//! The status of a cluster: columns and conditions, without warnings that need no action.

mod outages;
mod restart_reasons;

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use serde_json::{Value, json};

use crate::support::{Namespace, built, built_of, messages, pool, smallest, state, with, write};

fn columns(kafka: &Kafka) -> (&str, &str) {
    (kafka.status.json()["phase"].as_str().unwrap(), kafka.status.json()["readyBrokers"].as_str().unwrap())
}

#[test]
fn columns_say_in_words_what_the_cluster_is_doing() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(columns(&kafka), ("Creating", "0/1"));
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(columns(&kafka), ("Ready", "1/1"));

    write(&mut kafka, &with(&smallest(), "/kafka/config", json!({"num.partitions": 3})));
    let mut phases = Vec::new();
    while phases.last() != Some(&"Ready".to_owned()) {
        namespace.reconcile(&mut kafka, &mut []);
        phases.push(columns(&kafka).0.to_owned());
    }
    assert_eq!(phases, ["Updating", "Restarting", "Ready"]);

    let good = kafka.clone();
    write(&mut kafka, &with(&smallest(), "/kafka/replicas", json!(-1)));
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(columns(&kafka), ("Rejected", "1/1"));
    write(&mut kafka, &good);
    namespace.converge(&mut kafka, &mut []);
    namespace.world.remove(&ObjectKind::Pod.named("my-cluster-kafka-0")).unwrap();
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(columns(&kafka), ("Recovering", "0/1"));
    let key = ObjectKind::Service.named("my-cluster-kafka-bootstrap");
    namespace.world.remove(&key).unwrap();
    namespace.refused.insert(key, "denied".to_owned());
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(columns(&kafka), ("Blocked", "1/1"));
    kafka.metadata.annotations = Some([("strimzi.io/pause-reconciliation".to_owned(), "true".to_owned())].into());
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(columns(&kafka).0, "Paused");
}

#[test]
fn a_cluster_is_ready_again_when_its_pod_is_back_although_a_scale_down_goes_on() {
    let (mut namespace, kafka) = built(&with(&smallest(), "/kafka/replicas", json!(3)));
    let mut kafka = with(&kafka, "/kafka/replicas", json!(2));
    // Nothing moves, so the node never leaves.
    namespace.silence = Some("they sleep".to_owned());
    namespace.reconcile(&mut kafka, &mut []);
    namespace.world.remove(&ObjectKind::Pod.named("my-cluster-kafka-0")).unwrap();
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(columns(&kafka), ("Recovering", "2/3"));
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(
        (state(kafka.status.json()).as_str(), &kafka.status.json()["conditions"][1]["type"]),
        ("Ready", &json!("Scaling"))
    );
    assert_ne!(kafka.status.json()["observedGeneration"], json!(kafka.metadata.generation), "not done yet");
}

#[test]
fn a_scaled_pool_is_ready_at_its_generation_only_when_the_scaling_is_done() {
    let mut pools = [pool("a", 3, &json!(["controller", "broker"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    pools[0].spec.json_mut()["replicas"] = json!(2);
    pools[0].metadata.generation = Some(2);
    for plan in namespace.converge(&mut kafka, &mut pools) {
        let status = &plan.pool_statuses["a"];
        assert_eq!(state(status) == "Ready" && status["observedGeneration"] == 2, plan.is_settled(), "{plan}");
    }
}

#[test]
fn the_restart_of_a_broken_pod_does_not_make_its_cluster_ready() {
    let (mut namespace, kafka) = built(&smallest());
    namespace.unsettle_with("my-cluster-kafka-0", &json!([{"state": {"waiting": {"reason": "CrashLoopBackOff"}}}]));
    namespace.is_without_image = true;
    let mut kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    for _ in 0..4 {
        namespace.reconcile(&mut kafka, &mut []);
        assert_eq!(columns(&kafka), ("Recovering", "0/1"));
    }
}

/// The status of a paused resource has observed its generation, so scripts wait for `Ready` alone.
#[test]
fn a_cluster_that_was_paused_is_ready_once_its_changes_are_done() {
    let (mut namespace, kafka) = built(&smallest());
    let mut kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    kafka.metadata.annotations = Some([("strimzi.io/pause-reconciliation".to_owned(), "true".to_owned())].into());
    namespace.reconcile(&mut kafka, &mut []);
    kafka.metadata.annotations = None;
    for plan in namespace.converge(&mut kafka, &mut []) {
        // The new pod is labelled in the pass that reports it as ready.
        assert_eq!(state(&plan.status) == "Ready", plan.are_brokers_at_rest(), "{plan}");
    }
}

#[test]
fn each_warning_is_a_condition_and_what_is_not_needed_is_none() {
    let mut kafka = smallest();
    kafka.spec.json_mut()["kafka"]["jvmOptions"] = json!({"-Xmx": "4g"});
    kafka.spec.json_mut()["kafka"]["metricsConfig"] = json!({"type": "strimziMetricsReporter"});
    kafka.spec.json_mut()["kafka"]["config"] = json!({"num.network.threads": 9});
    kafka.spec.json_mut()["zookeeper"] = json!({"replicas": 3, "storage": {"type": "ephemeral"}});
    kafka.spec.json_mut()["entityOperator"] = json!({"topicOperator": {"resources": {"limits": {"cpu": 1}}}});
    let (namespace, kafka) = built(&kafka);
    assert_eq!(messages(kafka.status.json()), [""; 0]);
    let plan = namespace.plan(&kafka, &[]);
    for path in ["spec.kafka.jvmOptions", "spec.zookeeper", "spec.kafka.config[\"num.network.threads\"]"] {
        assert!(plan.notes.iter().any(|note| note.starts_with(path)), "{path}: {:#?}", plan.notes);
    }

    let mut warned = smallest();
    warned.spec.json_mut()["kafka"]["tieredStorage"] = json!({"type": "custom"});
    warned.spec.json_mut()["cruiseControl"] = json!({"config": {"a": 1}});
    let (_, warned) = built(&warned);
    let conditions = warned.status.json()["conditions"].as_array().unwrap().iter();
    let warnings: Vec<&Value> =
        conditions.filter(|condition| condition["type"] == "Warning").map(|condition| &condition["message"]).collect();
    assert_eq!(
        warnings,
        [
            "spec.kafka.tieredStorage has no effect: remoteStorageManager.config must name a store",
            "spec.cruiseControl.config.a has no effect: the operator's balancer has no such setting, and serves no REST API"
        ]
    );
}

#[test]
fn the_metadata_version_follows_a_change_by_hand() {
    let (mut namespace, mut kafka) = built(&smallest());
    for (reported, shown) in [("4.4-IV2", "4.4"), ("4.3-IV0", "4.3-IV0"), ("4.4-IV2", "4.4-IV2")] {
        namespace.metadata_version = Some(reported);
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(kafka.status.json()["kafkaMetadataVersion"], shown);
    }
}
