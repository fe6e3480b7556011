//! Warns about Kubernetes-only fields when nodes run as local processes. One warning per resource lists them all.

use ottla_crds::Path;
use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::finding::{Findings, Reason, Subject};
use serde_json::Value;

use super::listeners::OF_BROKER;

/// The Kubernetes-only fields of `spec.kafka` and of a pool.
const FIELDS: [&str; 6] = ["image", "resources", "affinity", "tolerations", "readinessProbe", "template"];
/// The Kubernetes-only fields of storage.
const OF_STORAGE: [&str; 6] = ["size", "sizeLimit", "class", "selector", "overrides", "volumeAttributesClass"];

/// Warns about fields that have no effect.
pub(super) fn warn(kafka: &Kafka, pools: &[&KafkaNodePool], findings: &mut Findings) {
    let part = &kafka.spec.json()["kafka"];
    let path = super::field(&["spec", "kafka"]);
    let mut paths = of_nodes(part, &path);
    for (place, listener) in part["listeners"].as_array().into_iter().flatten().enumerate() {
        let path = path.field("listeners").element(place);
        if listener["type"] != "internal" {
            paths.push(path.field("type"));
        }
        paths.extend(listener.get("networkPolicyPeers").map(|_| path.field("networkPolicyPeers")));
        let configuration = listener["configuration"].as_object().into_iter().flatten();
        let is_of_broker = |key: &String| OF_BROKER.iter().any(|field| field == key);
        let others = configuration.filter(|(key, _)| !is_of_broker(key));
        paths.extend(others.map(|(key, _)| path.field("configuration").field(key)));
    }
    report_paths(&Subject::Kafka, &paths, findings);
    for pool in pools {
        let paths = of_nodes(pool.spec.json(), &super::field(&["spec"]));
        report_paths(&Subject::Pool(pool.name().to_owned()), &paths, findings);
    }
}

fn report_paths(subject: &Subject, paths: &[Path], findings: &mut Findings) {
    if paths.is_empty() {
        return;
    }
    let paths: Vec<String> = paths.iter().map(Path::to_string).collect();
    let message = format!(
        "{}: without effect, because the nodes are processes that share the CPU, memory, disk and address of this machine",
        paths.join(", ")
    );
    findings.warn(subject, Reason::UnsupportedFields, message);
}

fn of_nodes(part: &Value, path: &Path) -> Vec<Path> {
    let mut paths = Vec::new();
    for field in FIELDS.into_iter().filter(|field| !part[*field].is_null()) {
        match field {
            "template" => paths.extend(of_template(&part[field], &path.field(field))),
            _ => paths.push(path.field(field)),
        }
    }
    let storage = path.field("storage");
    paths.extend(of_storage(&part["storage"], &storage));
    for (place, volume) in part["storage"]["volumes"].as_array().into_iter().flatten().enumerate() {
        paths.extend(of_storage(volume, &storage.field("volumes").element(place)));
    }
    paths
}

fn of_storage(storage: &Value, path: &Path) -> Vec<Path> {
    // A claim must have a size, so no edit could end that warning.
    let is_required = |field: &str| field == "size" && storage["type"] == "persistent-claim";
    let fields = OF_STORAGE.into_iter().filter(|field| !storage[*field].is_null() && !is_required(field));
    fields.map(|field| path.field(field)).collect()
}

/// Returns the template fields without effect. Only the broker's environment variables with literal values are used.
fn of_template(template: &Value, path: &Path) -> Vec<Path> {
    let mut paths = Vec::new();
    for (part, value) in template.as_object().into_iter().flatten() {
        if part != "kafkaContainer" {
            paths.push(path.field(part));
            continue;
        }
        for (field, value) in value.as_object().into_iter().flatten() {
            let path = path.field(part).field(field);
            if field != "env" {
                paths.push(path);
                continue;
            }
            let variables = value.as_array().into_iter().flatten().enumerate();
            let referring = variables.filter(|(_, variable)| !variable["valueFrom"].is_null());
            paths.extend(referring.map(|(place, _)| path.element(place).field("valueFrom")));
        }
    }
    paths
}
