//! Holds responses to the OpenAPI document. It is stricter than JSON Schema: a field that is not declared is an error.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use serde_json::Value;

use super::{Bench, body_of};
use crate::{Call, Response, openapi};

static DOCUMENT: LazyLock<Value> = LazyLock::new(openapi);

pub(super) fn check(call: &Call, response: &Response) {
    let operation = &DOCUMENT["paths"][call.template()][call.route.method.to_lowercase()];
    let declared = &operation["responses"][response.status.to_string()];
    assert!(declared.is_object(), "{call:?} does not declare the status {}", response.status);
    if response.status != 204 {
        let (schema, body) = (&declared["content"][response.content_type]["schema"], body_of(response));
        assert!(schema.is_object() && conforms(&body, schema), "{call:?}: {body} is not a {schema}");
    }
}

fn resolve(node: &Value) -> &Value {
    match node["$ref"].as_str() {
        Some(target) => DOCUMENT.pointer(&target[1..]).unwrap_or_else(|| panic!("{target} does not exist")),
        None => node,
    }
}

fn conforms(value: &Value, schema: &Value) -> bool {
    let schema = resolve(schema);
    if let Some(choices) = schema["anyOf"].as_array() {
        return choices.iter().any(|choice| conforms(value, choice));
    }
    let has_field = |(name, value): (&String, &Value)| {
        let declared = schema["properties"].get(name).or_else(|| schema.get("additionalProperties"));
        declared.is_some_and(|schema| conforms(value, schema))
    };
    match (schema["type"].as_str(), value) {
        (None, _) | (Some("null"), Value::Null) | (Some("boolean"), Value::Bool(_)) => true,
        (Some("integer"), Value::Number(number)) => number.is_i64(),
        (Some("string"), Value::String(_)) => schema["enum"].as_array().is_none_or(|names| names.contains(value)),
        (Some("array"), Value::Array(items)) => items.iter().all(|item| conforms(item, &schema["items"])),
        (Some("object"), Value::Object(fields)) => {
            let mut required = schema["required"].as_array().into_iter().flatten();
            required.all(|name| fields.contains_key(name.as_str().unwrap())) && fields.iter().all(has_field)
        }
        _ => false,
    }
}

fn collect_references<'a>(node: &'a Value, targets: &mut BTreeSet<&'a str>) {
    targets.extend(node.get("$ref").and_then(Value::as_str));
    let children = node.as_object().into_iter().flat_map(|fields| fields.values());
    children.chain(node.as_array().into_iter().flatten()).for_each(|child| collect_references(child, targets));
}

#[test]
fn the_served_document_has_exactly_the_components_that_it_uses() {
    let served = body_of(&Bench::default().send("GET", "/openapi", ""));
    let mut used = BTreeSet::new();
    collect_references(&served, &mut used);
    let names = |kind: &str| {
        let names = served["components"][kind].as_object().unwrap().keys();
        names.map(|name| format!("#/components/{kind}/{name}")).collect::<Vec<_>>()
    };
    assert_eq!(Vec::from_iter(used), [names("parameters"), names("schemas")].concat());
}

#[test]
fn the_document_has_exactly_the_methods_that_are_routed() {
    for (template, operations) in DOCUMENT["paths"].as_object().unwrap() {
        let path = template.replace(['{', '}'], "");
        for method in ["GET", "POST", "PUT", "DELETE", "PATCH"] {
            let request = crate::Request { method, path: &path, ..crate::Request::default() };
            let routed = crate::route(&request).map(|call| call.template()).map_err(|response| response.status);
            let is_documented = operations.get(method.to_lowercase()).is_some();
            assert_eq!(routed, if is_documented { Ok(template.as_str()) } else { Err(405) }, "{method} {path}");
        }
    }
}
