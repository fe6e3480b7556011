//! The chart's values and the fields of the custom resources. A line is an object, and its facts are its fields.
//!
//! A field's type and its constraints are a single fact, so a field that becomes stricter loses that fact.

use ottla_crds::{Kind, Schema};
use ottla_harness::pages;
use serde_json::{Map, Value, json};

use super::list::List;
use crate::sources;

/// The keywords that restrict values, other than `type`, `enum` and `required`.
const CONSTRAINTS: [&str; 8] =
    ["minimum", "maximum", "minLength", "maxLength", "minItems", "maxItems", "uniqueItems", "pattern"];

#[test]
fn no_value_of_the_chart_is_lost() {
    let (mut list, file) = (List::default(), pages::files(&["charts/ottla/values.schema.json"]).unwrap());
    let schema: Value = serde_json::from_str(&file[0].1).unwrap();
    add_object(&mut list, &schema, "values", &schema);
    let defaults = pages::files(&["charts/ottla/values.yaml"]).unwrap();
    add_defaults(&mut list, "values", &ottla_yaml::java_configuration(&defaults[0].1).unwrap());
    for name in sources::find(&["charts/ottla/templates"], ".Values.", r"\.Values\.(\w+)").keys() {
        list.fact(&format!("values.{name}"), "has an effect");
    }
    list.check("chart");
}

#[test]
fn no_field_of_a_resource_is_lost() {
    let mut list = List::default();
    for kind in Kind::ALL {
        let name = kind.name();
        kind.versions().iter().for_each(|version| list.fact(name, format!("in {}/{version}", kind.group())));
        for other in [kind.plural(), kind.short_name()] {
            list.fact(name, format!("also {other}"));
        }
        let schema = complete(kind.schema());
        add_object(&mut list, &schema, name, &schema);
    }
    list.check("resources");
}

fn add_defaults(list: &mut List, path: &str, value: &Value) {
    match value.as_object() {
        Some(fields) => fields.iter().for_each(|(name, field)| add_defaults(list, &format!("{path}.{name}"), field)),
        None => list.fact(path, format!("defaults to {value}")),
    }
}

/// Converts a schema to JSON, including the parts that only the operator validates.
fn complete(schema: &Schema) -> Value {
    match schema {
        Schema::Object(object) => json!({
            "type": "object",
            "required": Vec::from_iter(object.fields.iter().filter(|field| field.required).map(|field| &field.name)),
            "properties": Map::from_iter(object.fields.iter().map(|field| (field.name.clone(), complete(&field.schema)))),
        }),
        Schema::List(item) => json!({"type": "array", "items": complete(item)}),
        Schema::Loose(choices) => json!({"anyOf": Vec::from_iter(choices.iter().map(complete))}),
        plain => plain.to_bare_open_api(),
    }
}

fn add_object(list: &mut List, root: &Value, path: &str, object: &Value) {
    let mut required: Vec<&str> = elements(&object["required"]).iter().filter_map(Value::as_str).collect();
    required.sort_unstable();
    list.requires(path, &required);
    for (name, field) in object["properties"].as_object().unwrap() {
        add_field(list, root, path, name, field);
    }
}

fn add_field(list: &mut List, root: &Value, path: &str, name: &str, field: &Value) {
    let field = field["$ref"].as_str().map_or(field, |pointer| root.pointer(&pointer[1..]).unwrap());
    if field["properties"].is_object() {
        add_object(list, root, &format!("{path}.{name}"), field);
    } else if let Some(item) = field.get("items") {
        add_field(list, root, path, &format!("{name}[]"), item);
    } else if let Some(choices) = field.get("anyOf") {
        elements(choices).iter().for_each(|choice| add_field(list, root, path, name, choice));
    } else if let Some(values) = field.get("enum") {
        elements(values).iter().for_each(|value| list.fact(path, format!("{name} = {value}")));
    } else {
        let constraints: String =
            CONSTRAINTS.iter().filter_map(|key| Some(format!(", {key} {}", field.get(key)?))).collect();
        for kind in elements(&field["type"]) {
            list.fact(path, format!("{name}: {}{constraints}", kind.as_str().unwrap_or("any")));
        }
    }
}

/// Returns the elements of an array, or else the value alone.
fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}
