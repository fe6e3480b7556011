//! The output of `kubectl explain` for the most commonly used sections.

use ottla_crds::Kind;
use serde_json::Value;

/// Returns the schema at a path of fields, descending through lists.
fn schema(kind: Kind, path: &str) -> Value {
    let mut schema = kind.definition()["spec"]["versions"][0]["schema"]["openAPIV3Schema"].clone();
    for name in path.split('.') {
        let fields = if schema["items"].is_object() { &schema["items"] } else { &schema };
        schema = fields["properties"][name].clone();
        assert!(schema.is_object(), "{path}: there is no {name}");
    }
    schema
}

#[test]
fn the_fields_of_listeners_are_described_although_any_form_is_accepted() {
    let listeners = schema(Kind::Kafka, "spec.kafka.listeners");
    let text = listeners["description"].as_str().expect("it is described");
    for line in [
        "  name <string> -required-: 1 to 11 lower-case letters and digits",
        "  tls <boolean> -required-: whether connections are encrypted",
        "    bootstrap <Object>: the address that clients start with",
        "  plain <Object>",
    ] {
        assert!(text.lines().any(|described| described == line), "{line} is missing:\n{text}");
    }
    assert!(text.len() < 8000, "{} characters are too many to read", text.len());
}

#[test]
fn commonly_used_sections_are_described() {
    for (kind, path) in [
        (Kind::Kafka, "spec.kafka.config"),
        (Kind::Kafka, "spec.kafka.resources.requests"),
        (Kind::Kafka, "spec.kafka.storage.size"),
        (Kind::Kafka, "spec.kafka.template.pod.affinity"),
        (Kind::Kafka, "spec.entityOperator.topicOperator"),
        (Kind::KafkaNodePool, "spec.storage.volumes.size"),
        (Kind::KafkaNodePool, "spec.roles"),
        (Kind::KafkaTopic, "spec.partitions"),
    ] {
        assert!(schema(kind, path)["description"].is_string(), "{} {path} is not described", kind.name());
    }
}
