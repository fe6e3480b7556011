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
fn the_fields_of_listeners_are_described_although_any_form_is_accepted() {
    let listeners = schema(Kind::Kafka, "spec.kafka.listeners");
    let text = listeners["description"].as_str().expect("it is described");
    for line in [
        "  name <string> -required-: 1 to 11 lower-case letters and digits",
        "  tls <boolean> -required-: whether connections are encrypted",
        "    bootstrap <Object>: the address that clients start with",
        "  plain <Object>: port 9092, without TLS",
    ] {
        assert!(text.lines().any(|described| described == line), "{line} is missing:\n{text}");
    }
    assert!(text.len() < 8000, "{} characters are too many to read", text.len());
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
