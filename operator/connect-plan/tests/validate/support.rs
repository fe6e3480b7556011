//! Minimal resources, and validation with text as its result.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use ottla_connect_plan::model::Workers;
use ottla_connect_plan::validate;
use ottla_crds::Kind;
use ottla_crds::raw::WorkerResource;
use ottla_model::finding::Findings;
use ottla_plan::Settings;
use ottla_plan::platform::{LOOPBACK, Machine, Platform};
use serde_json::{Value, json};

/// Returns the documents of each file in `tests/manifests/connect`, by the file's stem.
pub(crate) fn manifests() -> BTreeMap<String, Vec<Value>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/manifests/connect");
    let read = |file: PathBuf| {
        let mut documents = ottla_yaml::values(&std::fs::read_to_string(&file).unwrap()).unwrap();
        documents.iter_mut().for_each(|document| document["metadata"]["namespace"] = json!("streams"));
        (file.file_stem().unwrap().to_string_lossy().into_owned(), documents)
    };
    std::fs::read_dir(folder).unwrap().map(|entry| read(entry.unwrap().path())).collect()
}

/// Returns a minimal resource of a kind, with a YAML fragment merged into it.
pub(crate) fn minimal(kind: Kind, fragment: &str) -> Value {
    let spec = match kind {
        Kind::KafkaConnector => json!({"class": "FileStreamSink"}),
        Kind::KafkaMirrorMaker2 => json!({
            "target": {
                "alias": "west",
                "bootstrapServers": "west-kafka-bootstrap:9092",
                "groupId": "mirror",
                "configStorageTopic": "mirror-configs",
                "offsetStorageTopic": "mirror-offsets",
                "statusStorageTopic": "mirror-status",
            },
            "mirrors": [{
                "source": {"alias": "east", "bootstrapServers": "east-kafka-bootstrap:9092"},
                "sourceConnector": {},
            }],
        }),
        Kind::KafkaMirrorMaker => json!({
            "consumer": {"bootstrapServers": "east-kafka-bootstrap:9092", "groupId": "mirror"},
            "producer": {"bootstrapServers": "west-kafka-bootstrap:9092"},
            "include": ".*",
        }),
        _ => json!({"bootstrapServers": "west-kafka-bootstrap:9092"}),
    };
    let metadata = json!({"name": "first", "namespace": "streams"});
    let mut resource =
        json!({"apiVersion": kind.api_version(), "kind": kind.name(), "metadata": metadata, "spec": spec});
    ottla_yaml::values(fragment).unwrap().iter().for_each(|fragment| merge(&mut resource, fragment));
    resource
}

/// Merges objects by their fields, and lists by their positions.
pub(crate) fn merge(target: &mut Value, fragment: &Value) {
    match (target, fragment) {
        (Value::Object(target), Value::Object(fields)) => {
            fields.iter().for_each(|(name, value)| merge(target.entry(name).or_insert(Value::Null), value));
        }
        (Value::Array(target), Value::Array(elements)) => {
            target.resize(target.len().max(elements.len()), Value::Null);
            target.iter_mut().zip(elements).for_each(|(target, element)| merge(target, element));
        }
        (target, _) => *target = fragment.clone(),
    }
}

pub(crate) fn resource(document: &Value) -> WorkerResource {
    serde_json::from_value(document.clone()).unwrap()
}

pub(crate) fn machine() -> Platform {
    Platform::Machine(Machine { host: LOOPBACK, folder: "/data".to_owned(), ports: BTreeMap::new() })
}

/// Validates a resource that runs workers, alone and on Kubernetes.
pub(crate) fn workers(document: &Value) -> (Option<Workers>, Findings) {
    validate::workers(&resource(document), &[], &Platform::Kubernetes, &Settings::default())
}

/// Validates a resource of any of the five kinds. Returns its model in debug format.
pub(crate) fn any(document: &Value, platform: &Platform) -> (Option<String>, Findings) {
    if document["kind"] == Kind::KafkaConnector.name() {
        let (connector, findings) = validate::connector(&serde_json::from_value(document.clone()).unwrap());
        return (connector.map(|connector| format!("{connector:?}")), findings);
    }
    let (workers, findings) = validate::workers(&resource(document), &[], platform, &Settings::default());
    (workers.map(|workers| format!("{workers:?}")), findings)
}

/// Formats findings, one on each line.
pub(crate) fn lines(findings: &Findings) -> String {
    let mut text = String::new();
    for (severity, findings) in
        [("refused", &findings.refusals), ("warning", &findings.warnings), ("note", &findings.notes)]
    {
        for finding in findings {
            text += &format!("{severity} {}: {}\n", finding.reason.name(), finding.message);
        }
    }
    text
}
