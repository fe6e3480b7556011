//! Checks that Flux and Argo CD read the status of a cluster correctly. Flux follows the rules of kstatus, and Argo CD runs the script in
//! docs/gitops.md.

use std::path::Path;

use mlua::{Lua, LuaSerdeExt as _};
use ottla_crds::Kafka;
use serde_json::{Value, json};

use crate::support::{Namespace, smallest, with};

/// Returns the verdict of kstatus on a resource of an unknown kind.
fn kstatus(resource: &Value) -> &'static str {
    if resource["status"]["observedGeneration"] != resource["metadata"]["generation"] {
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
    let page = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/gitops.md")).unwrap();
    let manifest = page.split("```yaml\n").nth(2).unwrap().split("```").next().unwrap();
    let manifest: Value = serde_yaml::from_str(manifest).unwrap();
    let customizations = manifest["data"]["resource.customizations"].as_str().unwrap();
    let customizations: Value = serde_yaml::from_str(customizations).unwrap();
    let script = customizations["kafka.strimzi.io/*"]["health.lua"].as_str().unwrap();
    let lua = Lua::new();
    lua.globals().set("obj", lua.to_value(resource).unwrap()).unwrap();
    let health: mlua::Table = lua.load(script).eval().unwrap();
    (health.get("status").unwrap(), health.get("message").unwrap())
}

fn seen(kafka: &Kafka) -> (&'static str, String) {
    let resource = json!({"metadata": {"generation": kafka.metadata.generation}, "status": kafka.status});
    let (status, message) = argo(&resource);
    assert_eq!(status == "Healthy", message.is_empty(), "{message}");
    (kstatus(&resource), status)
}

#[test]
fn flux_and_argo_cd_read_the_health_of_a_cluster() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    namespace.is_without_image = true;
    namespace.reconcile(&mut kafka, &mut []);
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(seen(&kafka), ("InProgress", "Progressing".to_owned()), "{:#}", kafka.status);

    let (mut namespace, mut kafka) = crate::support::built(&smallest());
    assert_eq!(seen(&kafka), ("Current", "Healthy".to_owned()), "{:#}", kafka.status);
    kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    assert_eq!(seen(&kafka), ("InProgress", "Progressing".to_owned()), "before the operator has seen the change");
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(seen(&kafka), ("Current", "Healthy".to_owned()));

    kafka = with(&kafka, "/kafka/replicas", json!("many"));
    namespace.reconcile(&mut kafka, &mut []);
    assert_eq!(seen(&kafka), ("Failed", "Degraded".to_owned()), "{:#}", kafka.status);
    for annotation in ["strimzi.io/pause-reconciliation", "ottla.io/hibernate"] {
        kafka.metadata.annotations = Some([(annotation.to_owned(), "true".to_owned())].into());
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(seen(&kafka), ("Current", "Suspended".to_owned()), "{:#}", kafka.status);
    }
}
