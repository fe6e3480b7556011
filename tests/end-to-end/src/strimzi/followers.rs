//! Plays Strimzi's controllers for a mirror and a bridge. They acknowledge a pause, and write all objects again after it.

use anyhow::Result;
use serde_json::{Value, json};

use super::PAUSE;
use super::objects::{Writer, apply, name_of, references_to, set_status};

/// The mirror's name for kubectl. It copies `my-topic` to `own.my-topic`.
pub const MIRROR: &str = "kafkamirrormaker2/my";
/// The bridge's name for kubectl.
pub const BRIDGE: &str = "kafkabridge/my";

/// Creates both resources, and returns Strimzi's objects for them.
pub(super) fn create(writer: &mut Writer<'_>) -> Result<Vec<Value>> {
    let mut objects = Vec::new();
    for (kind, name, service, workload) in [
        ("KafkaMirrorMaker2", "my-mirrormaker2", "my-mirrormaker2-api", "StrimziPodSet"),
        ("KafkaBridge", "my-bridge", "my-bridge-service", "Deployment"),
    ] {
        let text = include_str!("follower.yaml").replace("<KIND>", kind).replace("<NAME>", name);
        let parts = writer.parse(&text.replace("<SERVICE>", service))?.remove(0);
        objects.extend(["ServiceAccount", "ConfigMap", "Service", workload].map(|kind| parts[kind].clone()));
    }
    // The objects precede their owners, because without them Ottla's operator would create its own.
    apply(writer.namespace.name(), &objects)?;
    writer.create_as_user(include_str!("followers.yaml"))?;
    Ok(objects)
}

/// Reconciles one of the resources.
pub(super) fn reconcile(namespace: &str, resource: &Value, objects: &[Value]) -> Result<()> {
    let is_paused = resource["metadata"]["annotations"][PAUSE] == "true";
    let condition = json!({"type": if is_paused { "ReconciliationPaused" } else { "Ready" }, "status": "True"});
    if resource["status"]["conditions"] == json!([condition]) {
        return Ok(());
    }
    if !is_paused {
        let mut own = objects.to_vec();
        own.retain(|object| object["metadata"]["labels"]["strimzi.io/kind"] == resource["kind"]);
        own.iter_mut().for_each(|object| object["metadata"]["ownerReferences"] = references_to(resource));
        apply(namespace, &own)?;
    }
    let status = json!({"conditions": [condition], "observedGeneration": 1, "replicas": u8::from(!is_paused)});
    set_status(namespace, &name_of(resource), &status)
}
