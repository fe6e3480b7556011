//! Checks that Flux and Argo CD read the status of resources correctly. Flux follows the rules of kstatus, and Argo CD runs the script in
//! docs/run/gitops.md. `cargo xtask long gitops` does the same for every kind, with the real kstatus and Argo CD's own checks.

use std::path::Path;

use mlua::{Lua, LuaSerdeExt as _};
use ottla_crds::raw::{KafkaAccess, KafkaTopic, KafkaUser, RawResource};
use ottla_crds::{Kind, Marker};
use ottla_plan::{binding, topics, users};
use ottla_vocabulary::Timestamp;
use serde_json::{Value, json};

use crate::support::{Namespace, smallest, with};

/// Returns the verdict of kstatus on a resource of an unknown kind.
fn kstatus(resource: &Value) -> &'static str {
    let observed = &resource["status"]["observedGeneration"];
    if !observed.is_null() && *observed != resource["metadata"]["generation"] {
        return "InProgress";
    }
    let conditions = resource["status"]["conditions"].as_array().cloned().unwrap_or_default();
    for condition in conditions.iter().filter(|condition| condition["status"] == "True") {
        match condition["type"].as_str() {
            Some("Reconciling") => return "InProgress",
            Some("Stalled") => return "Failed",
            _ => {}
        }
    }
    match conditions.iter().find(|condition| condition["type"] == "Ready") {
        Some(ready) if ready["status"] != "True" => "InProgress",
        // This includes a status without any condition that kstatus knows.
        _ => "Current",
    }
}

/// Returns Argo CD's health status and message.
fn argo(resource: &Value) -> (String, String) {
    let page = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/run/gitops.md")).unwrap();
    let manifest = page.split("```").find(|block| block.contains("resource.customizations:")).unwrap();
    let manifest: Value = serde_yaml::from_str(manifest.strip_prefix("yaml").unwrap()).unwrap();
    let customizations = manifest["data"]["resource.customizations"].as_str().unwrap();
    let customizations: Value = serde_yaml::from_str(customizations).unwrap();
    let script = customizations["kafka.strimzi.io/*"]["health.lua"].as_str().unwrap();
    let lua = Lua::new();
    lua.globals().set("obj", lua.to_value(resource).unwrap()).unwrap();
    let health: mlua::Table = lua.load(script).eval().unwrap();
    (health.get("status").unwrap(), health.get("message").unwrap())
}

fn seen<K: Marker>(resource: &RawResource<K>) -> (&'static str, String) {
    let resource = json!({"metadata": {"generation": resource.metadata.generation}, "status": resource.status});
    let (status, message) = argo(&resource);
    assert_eq!(status == "Healthy", message.is_empty(), "{message}");
    (kstatus(&resource), status)
}

#[test]
fn flux_and_argo_cd_read_the_health_of_a_cluster() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    kafka.status = Kind::Kafka.unseen_status().into();
    assert_eq!(seen(&kafka), ("InProgress", "Progressing".to_owned()), "before the operator has seen it");
    namespace.is_without_image = true;
    namespace.reconcile(&mut kafka, &mut []);
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(seen(&kafka), ("InProgress", "Progressing".to_owned()), "{:#}", kafka.status.json());

    let (mut namespace, mut kafka) = crate::support::built(&smallest());
    assert_eq!(seen(&kafka), ("Current", "Healthy".to_owned()), "{:#}", kafka.status.json());
    kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    assert_eq!(seen(&kafka), ("InProgress", "Progressing".to_owned()), "before the operator has seen the change");
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(seen(&kafka), ("Current", "Healthy".to_owned()));

    kafka = with(&kafka, "/kafka/replicas", json!("many"));
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(seen(&kafka), ("Failed", "Degraded".to_owned()), "{:#}", kafka.status.json());
    for annotation in ["strimzi.io/pause-reconciliation", "ottla.io/hibernate"] {
        kafka.metadata.annotations = Some([(annotation.to_owned(), "true".to_owned())].into());
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(seen(&kafka), ("Current", "Suspended".to_owned()), "{:#}", kafka.status.json());
    }
}

/// Returns the verdicts on a new resource with the status that `plan` gives it.
fn planned<K: Marker>(plan: impl Fn(&RawResource<K>) -> Value) -> (&'static str, String) {
    let mut resource = RawResource::new("n", "a", json!({}));
    resource.metadata.generation = Some(1);
    resource.status = K::KIND.unseen_status().into();
    resource.status = plan(&resource).into();
    seen(&resource)
}

#[test]
fn only_what_a_user_must_correct_counts_as_failed() {
    let (waits, fails) = (("InProgress", "Progressing".to_owned()), ("Failed", "Degraded".to_owned()));
    let now = Timestamp(0);
    assert_eq!(planned(|topic: &KafkaTopic| topics::topic_failed(topic, "why", now)), waits);
    assert_eq!(planned(|topic: &KafkaTopic| topics::topic_unserved(topic, "why", now)), waits);
    assert_eq!(planned(|topic: &KafkaTopic| topics::topic_rejected(topic, "why", now)), fails);
    for (reason, expected) in [("MissingKubernetesResource", &waits), ("InvalidResourceException", &fails)] {
        assert_eq!(planned(|access: &KafkaAccess| binding::binding_failed(access, reason, "why", now)), *expected);
    }
    let waiting = |user: &KafkaUser| users::user_waiting(user, "why", now);
    assert_eq!(planned(waiting), waits);
    let first = &waiting(&KafkaUser::default())["conditions"][0];
    assert_eq!(
        (&first["type"], &first["status"]),
        (&json!("NotReady"), &json!("Unknown")),
        "Argo CD's own check would fail"
    );
}

#[test]
fn the_operator_finds_the_typos_that_the_api_server_leaves_to_it() {
    let exporter = json!({"template": {"pod": {"afinity": {}}}});
    let (_, kafka) = crate::support::built(&with(&smallest(), "/kafkaExporter", exporter));
    let message = "spec.kafkaExporter.template.pod.afinity is not a field of Kafka: did you mean affinity?";
    assert!(kafka.status.json().to_string().contains(message), "{:#}", kafka.status.json());
}
