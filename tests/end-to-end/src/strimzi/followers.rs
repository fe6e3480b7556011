//! Plays Strimzi's controllers for a KafkaConnect, a mirror and a bridge. They acknowledge a pause. After it, they write all
//! objects again, replace outdated pods one at a time, and only then report a new status.

use std::collections::BTreeSet;

use anyhow::Result;
use serde_json::{Value, json};

use super::objects::{Writer, apply, kubectl, name_of, references_to, set_status};
use super::{PAUSE, connect, is_ready};

/// The mirror's name for kubectl. It copies `my-topic` to `own.my-topic`.
pub const MIRROR: &str = "kafkamirrormaker2/my";
/// The bridge's name for kubectl.
pub const BRIDGE: &str = "kafkabridge/my";

/// The state of the controllers.
#[derive(Clone)]
pub(super) struct Followers {
    /// Strimzi's objects for all resources.
    objects: Vec<Value>,
    /// The resources whose objects have been written since their last pause.
    written: BTreeSet<String>,
}

impl Followers {
    pub(super) fn new(writer: &Writer<'_>) -> Result<Followers> {
        let mut objects = connect::objects(writer)?;
        for (kind, name, service, workload) in [
            ("KafkaMirrorMaker2", "my-mirrormaker2", "my-mirrormaker2-api", "StrimziPodSet"),
            ("KafkaBridge", "my-bridge", "my-bridge-service", "Deployment"),
        ] {
            let text = include_str!("follower.yaml").replace("<KIND>", kind).replace("<NAME>", name);
            let parts = writer.parse(&text.replace("<SERVICE>", service))?.remove(0);
            objects.extend(["ServiceAccount", "ConfigMap", "Service", workload].map(|kind| parts[kind].clone()));
        }
        Ok(Followers { objects, written: BTreeSet::new() })
    }

    /// Creates the resources and their objects.
    pub(super) fn create(&self, writer: &mut Writer<'_>) -> Result<()> {
        // The objects precede their owners, because without them Ottla's operator would create its own.
        apply(writer.namespace.name(), &self.objects)?;
        writer.create_as_user(include_str!("followers.yaml"))
    }

    /// Reconciles one of the resources.
    pub(super) fn reconcile(&mut self, namespace: &str, resource: &Value, pods: &[&Value]) -> Result<()> {
        let is_paused = resource["metadata"]["annotations"][PAUSE] == "true";
        let condition = json!({"type": if is_paused { "ReconciliationPaused" } else { "Ready" }, "status": "True"});
        if resource["status"]["conditions"] == json!([condition]) {
            return Ok(());
        }
        if is_paused {
            self.written.remove(&name_of(resource));
        } else if !self.deploy(namespace, resource, pods)? {
            return Ok(());
        }
        let replicas = if is_paused { &json!(0) } else { &resource["spec"]["replicas"] };
        let status = json!({"conditions": [condition], "observedGeneration": 1, "replicas": replicas});
        set_status(namespace, &name_of(resource), &status)
    }

    /// Takes the next step towards Strimzi's objects and pods. Returns whether none is left.
    fn deploy(&mut self, namespace: &str, resource: &Value, pods: &[&Value]) -> Result<bool> {
        let mut own = self.objects.clone();
        own.retain(|object| object["metadata"]["labels"]["strimzi.io/kind"] == resource["kind"]);
        if !self.written.contains(&name_of(resource)) {
            own.iter_mut().for_each(|object| object["metadata"]["ownerReferences"] = references_to(resource));
            apply(namespace, &own)?;
            self.written.insert(name_of(resource));
        }
        for entry in own.iter().filter_map(|object| object["spec"]["pods"].as_array()).flatten() {
            let Some(pod) = pods.iter().find(|pod| name_of(pod) == name_of(entry) && is_ready(pod)) else {
                return Ok(false);
            };
            if revision(pod) != revision(entry) {
                return kubectl(namespace, &["delete", &name_of(pod), "--wait=false"], &[]).map(|_| false);
            }
        }
        Ok(true)
    }
}

fn revision(pod: &Value) -> &Value {
    &pod["metadata"]["annotations"]["strimzi.io/revision"]
}
