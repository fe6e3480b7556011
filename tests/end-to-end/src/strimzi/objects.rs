//! Fills in the templates of this folder, and writes the objects with Strimzi's labels, owners and field managers.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::{IDS, PODS};
use crate::kubernetes::{feed, kubernetes};
use crate::namespace::{CLUSTER, Namespace};

/// The label that names an object's component. Without it, an object belongs to the nodes.
pub(super) const COMPONENT: &str = "strimzi.io/component-type";
/// The kinds that Strimzi writes with server-side apply.
const APPLIED: [&str; 4] = ["ConfigMap", "PersistentVolumeClaim", "Service", "ServiceAccount"];
/// The field manager of its other writes.
const MANAGER: &str = "--field-manager=strimzi-cluster-operator";

/// Writes the objects of one cluster.
pub(super) struct Writer<'a> {
    pub(super) namespace: &'a Namespace,
    /// The values for each `<NAME>` in a template.
    variables: Vec<(&'static str, String)>,
    /// The references to the user's resources, by kind.
    owners: BTreeMap<String, Value>,
}

impl<'a> Writer<'a> {
    pub(super) fn new(namespace: &'a Namespace, variables: Vec<(&'static str, String)>) -> Self {
        Writer { namespace, variables, owners: BTreeMap::new() }
    }

    pub(super) fn parse(&self, template: &str) -> Result<Vec<Value>> {
        let mut text = template.to_owned();
        for (name, value) in &self.variables {
            text = text.replace(&format!("<{name}>"), value);
        }
        text.split("\n---\n").map(|one| serde_yaml::from_str(one).with_context(|| format!("parse {one}"))).collect()
    }

    /// Parses a template once for each node, with its `<POD>` and `<ID>`.
    pub(super) fn parse_for_nodes(&self, template: &str) -> Result<Vec<Value>> {
        let mut objects = Vec::new();
        for (id, pod) in IDS.into_iter().zip(PODS) {
            objects.extend(self.parse(&template.replace("<POD>", pod).replace("<ID>", &id.to_string()))?);
        }
        Ok(objects)
    }

    /// Creates objects as they are, and remembers them as owners.
    pub(super) fn create_as_user(&mut self, template: &str) -> Result<()> {
        let apply = ["apply", "--output=json", "--filename=-"];
        let created: Value = serde_json::from_str(&kubectl(self.namespace.name(), &apply, &self.parse(template)?)?)?;
        for object in created["items"].as_array().context("a list has items")? {
            self.owners.insert(object["kind"].as_str().unwrap_or_default().to_owned(), references_to(object));
        }
        Ok(())
    }

    pub(super) fn create_as_strimzi(&self, mut objects: Vec<Value>) -> Result<()> {
        for object in &mut objects {
            add_labels(object);
            let is_of_pool = object["metadata"]["labels"]["strimzi.io/pool-name"].is_string();
            let owner = self.owners.get(if is_of_pool { "KafkaNodePool" } else { "Kafka" });
            if let Some(owner) = owner.filter(|_| object["kind"] != "PersistentVolumeClaim") {
                object["metadata"]["ownerReferences"] = owner.clone();
            }
        }
        let (applied, created): (Vec<Value>, _) =
            objects.into_iter().partition(|object| APPLIED.iter().any(|kind| object["kind"] == *kind));
        if !applied.is_empty() {
            apply(self.namespace.name(), &applied)?;
        }
        create(self.namespace.name(), &created)
    }

    pub(super) fn set_owner(&self, resource: &str, kind: &str) -> Result<()> {
        self.namespace.patch(resource, &json!({"metadata": {"ownerReferences": self.owners[kind]}}))
    }
}

/// Adds the labels that all objects of the cluster operator have, also to a template for pods.
pub(super) fn add_labels(object: &mut Value) {
    let labels = &mut object["metadata"]["labels"];
    let component = labels[COMPONENT].as_str().unwrap_or("kafka").to_owned();
    let has_pods = matches!(component.as_str(), "kafka" | "entity-operator");
    labels["app.kubernetes.io/instance"] = CLUSTER.into();
    labels["app.kubernetes.io/managed-by"] = "strimzi-cluster-operator".into();
    labels["app.kubernetes.io/name"] = component.as_str().into();
    labels["app.kubernetes.io/part-of"] = format!("strimzi-{CLUSTER}").into();
    labels["strimzi.io/cluster"] = CLUSTER.into();
    labels["strimzi.io/kind"] = "Kafka".into();
    labels["strimzi.io/name"] = if has_pods { format!("{CLUSTER}-{component}").into() } else { "strimzi".into() };
    labels[COMPONENT] = component.into();
    if let Some(template) = object.pointer_mut("/spec/template") {
        add_labels(template);
    }
}

/// Returns the `ownerReferences` of an object that belongs to `owner`.
pub(super) fn references_to(owner: &Value) -> Value {
    json!([{
        "apiVersion": owner["apiVersion"], "kind": owner["kind"],
        "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"],
        "blockOwnerDeletion": true, "controller": owner["kind"] == "StrimziPodSet",
    }])
}

/// Returns an object's name for kubectl.
pub(super) fn name_of(object: &Value) -> String {
    [&object["kind"], &object["metadata"]["name"]].map(|part| part.as_str().unwrap_or_default()).join("/")
}

/// Completes the status of a new resource that is ready.
pub(super) fn ready_status(mut status: Value) -> Value {
    status["conditions"] = json!([{"type": "Ready", "status": "True"}]);
    status["observedGeneration"] = 1.into();
    status
}

/// Replaces the whole status of a resource.
pub(super) fn set_status(namespace: &str, resource: &str, status: &Value) -> Result<()> {
    let patch = json!([{"op": "add", "path": "/status", "value": status}]).to_string();
    kubectl(namespace, &["patch", resource, MANAGER, "--subresource=status", "--type=json", "--patch", &patch], &[])
        .map(drop)
}

pub(super) fn apply(namespace: &str, objects: &[Value]) -> Result<()> {
    let manager = "--field-manager=strimzi-kafka-operator";
    kubectl(namespace, &["apply", "--server-side", "--force-conflicts", manager, "--filename=-"], objects).map(drop)
}

pub(super) fn create(namespace: &str, objects: &[Value]) -> Result<()> {
    kubectl(namespace, &["create", MANAGER, "--validate=false", "--filename=-"], objects).map(drop)
}

/// Runs kubectl with objects on its standard input.
pub(super) fn kubectl(namespace: &str, arguments: &[&str], objects: &[Value]) -> Result<String> {
    let input: String = objects.iter().map(Value::to_string).collect();
    feed(kubernetes().command("kubectl").args(["--namespace", namespace]).args(arguments), &input)
}
