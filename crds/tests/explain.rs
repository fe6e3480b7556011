//! The output of `kubectl explain` describes every field.

use ottla_crds::{Kind, Schema};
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
fn the_fields_of_listeners_are_described_although_either_form_is_accepted() {
    let listeners = schema(Kind::Kafka, "spec.kafka.listeners");
    let text = listeners["description"].as_str().expect("it is described");
    assert!(text.lines().any(|line| line == "  plain <Object>: port 9092, without TLS"), "{text}");
    assert!(listeners["type"].is_null(), "the object of older manifests is accepted too");
    let bootstrap = schema(Kind::Kafka, "spec.kafka.listeners.configuration.bootstrap");
    assert_eq!(bootstrap["description"], "the address that clients start with");
}

#[test]
fn the_api_server_checks_the_types_in_a_listener_and_drops_no_misspelled_field() {
    assert_eq!(schema(Kind::Kafka, "spec.kafka.listeners.port")["type"], "integer");
    let listener = &schema(Kind::Kafka, "spec.kafka.listeners")["items"];
    let fields = &listener["properties"];
    for object in [listener, &fields["authentication"], &fields["networkPolicyPeers"]["items"]] {
        assert_eq!(object["x-kubernetes-preserve-unknown-fields"], true, "{object}");
    }
}

/// Collects the paths of the fields that lack a description. Kubernetes describes its own structures.
fn undescribed(schema: &Schema, path: &str, found: &mut Vec<String>) {
    match schema {
        Schema::List(item) => undescribed(item, path, found),
        Schema::Loose(shapes) => shapes.iter().for_each(|shape| undescribed(shape, path, found)),
        Schema::Object(object) => {
            for field in &object.fields {
                let path = format!("{path}.{}", field.name);
                match field.description.as_deref() {
                    None => found.push(path),
                    Some(text) if text.starts_with("no effect") || text.contains("as in Kubernetes") => {}
                    Some(_) => undescribed(&field.schema, &path, found),
                }
            }
        }
        _ => {}
    }
}

#[test]
fn every_field_is_described() {
    let mut found = Vec::new();
    for kind in Kind::ALL {
        undescribed(kind.schema(), kind.name(), &mut found);
    }
    assert!(found.is_empty(), "give these fields a doc comment: {found:#?}");
}
