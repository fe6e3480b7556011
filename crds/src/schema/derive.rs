//! Converts the JSON Schema that schemars derives from a type to a [`Schema`].
//!
//! Fields keep the order of their declaration, but schemars sorts `properties`, and its feature `preserve_order` would change
//! every JSON object in the program, and with them the fingerprints. So each type is described twice. For serializing,
//! `required` lists all fields in order, provided that `JsonSchema` is derived before `skip_serializing_none`. For
//! deserializing, it lists those that a manifest needs.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::SchemaGenerator;
use schemars::generate::SchemaSettings;
use serde_json::Value;

use super::{Bounds, Field, Object, Schema};

const SHALLOW: &str = "x-ottla-shallow";
const LOOSE: &str = "x-ottla-loose";

/// Marks a field as [shallow](Field::is_shallow).
pub fn shallow(schema: &mut schemars::Schema) {
    schema.insert(SHALLOW.to_owned(), true.into());
}

/// Marks a field as [loose](Schema::Loose). An untagged enum needs no mark.
pub(crate) fn loose(schema: &mut schemars::Schema) {
    schema.insert(LOOSE.to_owned(), true.into());
}

/// Returns the schema of a struct, given its `JsonSchema::json_schema`.
pub fn object(describe: fn(&mut SchemaGenerator) -> schemars::Schema) -> Object {
    let generate = |settings: SchemaSettings| {
        let mut generator = settings.into_generator();
        let mut root = describe(&mut generator).to_value();
        root["$defs"] = generator.take_definitions(false).into();
        root
    };
    let read = generate(SchemaSettings::draft2020_12().for_deserialize());
    let written = generate(SchemaSettings::draft2020_12().for_serialize());
    let root = Node { read: &read, written: &written };
    Converter { definitions: root.at("$defs"), named: BTreeMap::new() }.object(root, None)
}

/// The same position in the schemas for deserializing and for serializing.
#[derive(Clone, Copy)]
struct Node<'a> {
    read: &'a Value,
    written: &'a Value,
}

impl Node<'_> {
    fn at(self, key: impl serde_json::value::Index) -> Self {
        Node { read: &self.read[&key], written: &self.written[&key] }
    }

    /// Returns the doc comment, without its line breaks.
    fn description(self) -> Option<String> {
        self.read["description"].as_str().map(|text| text.replace('\n', " "))
    }
}

struct Converter<'a> {
    definitions: Node<'a>,
    /// The types that are already converted. Their objects are shared.
    named: BTreeMap<&'a str, Schema>,
}

impl<'a> Converter<'a> {
    fn object(&mut self, node: Node<'a>, name: Option<&str>) -> Object {
        let fields = Vec::from_iter(strings(&node.written["required"]).map(|field| self.field(node, field)));
        assert!(
            node.read["properties"].as_object().is_some_and(|properties| properties.len() == fields.len()),
            "derive JsonSchema before skip_serializing_none: {}",
            node.read
        );
        Object { name: name.map(str::to_owned), description: node.description(), fields }
    }

    fn field(&mut self, object: Node<'a>, name: &str) -> Field {
        let node = object.at("properties").at(name);
        let schema = self.schema(node, None);
        Field {
            name: name.to_owned(),
            required: strings(&object.read["required"]).any(|required| required == name),
            is_shallow: node.read[SHALLOW] == true,
            schema: if node.read[LOOSE] == true { Schema::Loose(vec![schema]) } else { schema },
            description: node.description(),
        }
    }

    fn schema(&mut self, node: Node<'a>, name: Option<&str>) -> Schema {
        let json = node.read;
        if let Some(name) = json["$ref"].as_str().and_then(|path| path.strip_prefix("#/$defs/")) {
            return self.named(name);
        }
        if let Some(choices) = json["anyOf"].as_array() {
            let choices = (0..choices.len()).map(|index| node.at("anyOf").at(index));
            let choices = choices.filter(|choice| choice.read["type"] != "null");
            let mut shapes = Vec::from_iter(choices.map(|choice| self.schema(choice, None)));
            return if shapes.len() == 1 { shapes.remove(0) } else { Schema::Loose(shapes) };
        }
        assert!(json["oneOf"].is_null(), "describe the words of an enumeration in the comment of its field: {json}");
        let bounds = Bounds { least: json["minimum"].as_i64(), greatest: json["maximum"].as_i64() };
        // The type of an `Option` is a list that ends in null.
        match json["type"].as_str().or(json["type"][0].as_str()) {
            Some("string") if json["enum"].is_array() => {
                Schema::Word(strings(&json["enum"]).map(str::to_owned).collect())
            }
            Some("string") => {
                json["pattern"].as_str().map_or(Schema::Text, |pattern| Schema::Pattern(pattern.to_owned()))
            }
            Some("integer") => {
                assert_eq!(json["format"], "int64", "a narrower integer could fail to decode");
                Schema::Whole(bounds)
            }
            Some("number") => Schema::Number(bounds),
            Some("boolean") => Schema::Flag,
            Some("array") => Schema::List(Box::new(self.schema(node.at("items"), None))),
            Some("object") if json["additionalProperties"] == true => Schema::Free,
            Some("object") if json["additionalProperties"]["$ref"] == "#/$defs/Scalar" => Schema::PlainMap,
            Some(_) => Schema::Object(Arc::new(self.object(node, name))),
            None => Schema::Any,
        }
    }

    fn named(&mut self, name: &'a str) -> Schema {
        if !self.named.contains_key(name) {
            let schema = self.schema(self.definitions.at(name), Some(name));
            self.named.insert(name, schema);
        }
        self.named[name].clone()
    }
}

fn strings(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}
