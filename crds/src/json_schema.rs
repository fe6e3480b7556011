//! The JSON Schema of a kind, for editors and kubeconform. Unlike the definition, it covers loose and shallow fields.
//!
//! It uses draft 7, which most tools support. A shared object has no `type`: each use states its own, with or without null.
//! An `anyOf` would do the same, but tools report an error for each of its branches.

use serde_json::{Map, Value, json};

use crate::Kind;
use crate::schema::{Object, Schema};

/// The fields of `metadata` whose values are left to the API server. Exported manifests have them.
const OTHER_METADATA: [&str; 11] = [
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "finalizers",
    "generateName",
    "generation",
    "managedFields",
    "ownerReferences",
    "resourceVersion",
    "selfLink",
    "uid",
];

impl Kind {
    /// Returns the JSON Schema of a manifest in any served version.
    pub fn json_schema(self) -> Value {
        let mut definitions = Map::new();
        let mut root = render(self.schema(), false, &mut definitions);
        let versions = self.versions().iter().map(|version| format!("{}/{version}", self.group()));
        root["$schema"] = json!("http://json-schema.org/draft-07/schema#");
        root["$comment"] = json!("Generated from crds/src by `cargo xtask crds`; do not edit.");
        root["title"] = json!(self.name());
        root["required"] = json!(["apiVersion", "kind", "metadata"]);
        root["properties"]["apiVersion"] = json!({"enum": Vec::from_iter(versions)});
        root["properties"]["kind"] = json!({"enum": [self.name()]});
        root["properties"]["metadata"] = metadata();
        root["definitions"] = Value::Object(definitions);
        root
    }

    /// Returns the path of the schema in `json-schema/`. It has the group, because other projects have kinds of the same name.
    pub fn json_schema_path(self) -> String {
        format!("{}/{}.json", self.group(), self.name().to_lowercase())
    }
}

fn render(schema: &Schema, is_nullable: bool, definitions: &mut Map<String, Value>) -> Value {
    let mut json = match schema {
        Schema::Any => return if is_nullable { json!({}) } else { json!({"not": {"type": "null"}}) },
        Schema::Text | Schema::Pattern(_) | Schema::Word(_) | Schema::Whole(_) | Schema::Number(_) | Schema::Flag => {
            schema.to_open_api()
        }
        Schema::PlainMap => {
            json!({"type": "object", "additionalProperties": {"type": ["string", "number", "boolean", "null"]}})
        }
        Schema::Free => json!({"type": "object"}),
        Schema::Loose(shapes) => render_loose(shapes, definitions),
        Schema::List(item) => json!({"type": "array", "items": render(item, **item == Schema::Any, definitions)}),
        Schema::Object(object) => render_object(object, definitions),
    };
    if is_nullable {
        match &mut json["type"] {
            Value::Array(types) => types.push(json!("null")),
            only => *only = Value::Array(vec![only.take(), json!("null")]),
        }
        if let Some(Value::Array(words)) = json.get_mut("enum") {
            words.push(Value::Null);
        }
    }
    json
}

/// Merges a list and an object into one schema. The keywords for one type have no effect on values of the other.
fn render_loose(shapes: &[Schema], definitions: &mut Map<String, Value>) -> Value {
    let mut keywords = Map::new();
    let mut types = Vec::new();
    for shape in shapes {
        let mut json = render(shape, false, definitions);
        assert!(!types.contains(&json["type"]), "the forms of a loose field have different types");
        types.push(json["type"].take());
        keywords.append(json.as_object_mut().expect("a schema is an object"));
    }
    keywords.insert("type".to_owned(), Value::Array(types));
    Value::Object(keywords)
}

fn render_object(object: &Object, definitions: &mut Map<String, Value>) -> Value {
    let mut json = json!({"properties": {}, "additionalProperties": false});
    for field in &object.fields {
        // A null counts as absent.
        let mut property = render(&field.schema, !field.required, definitions);
        if let Some(description) = &field.description {
            property["description"] = json!(description);
        }
        json["properties"][&field.name] = property;
    }
    let required = Vec::from_iter(object.fields.iter().filter(|field| field.required).map(|field| &field.name));
    if !required.is_empty() {
        json["required"] = json!(required);
    }
    if let Some(name) = &object.name {
        assert!(definitions.get(name).is_none_or(|known| *known == json), "two types are named {name}");
        definitions.insert(name.clone(), json);
        // Draft 7 ignores the keywords beside a `$ref`.
        json = json!({"allOf": [{"$ref": format!("#/definitions/{name}")}]});
    }
    json["type"] = json!("object");
    json
}

fn metadata() -> Value {
    let text = json!({"type": ["string", "null"]});
    let texts = json!({"type": ["object", "null"], "additionalProperties": text});
    let mut properties = json!({"name": text, "namespace": text, "labels": texts, "annotations": texts});
    for name in OTHER_METADATA {
        properties[name] = json!({});
    }
    json!({"type": "object", "properties": properties, "additionalProperties": false})
}
