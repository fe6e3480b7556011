//! The [`Schema`] of a resource, and its three uses: it becomes an OpenAPI schema for the API server, it validates
//! documents without a server, and tests walk its leaves to prove that the operator silently ignores none of them.
//!
//! Schemas are derived from the Rust types. The meaning of values is defined in `ottla-plan`.

mod check;
mod decodable;
pub mod derive;

use core::fmt;
use std::sync::Arc;

use serde_json::{Map, Value, json};

pub use self::check::{Fault, Problem};

/// The allowed values at one position of a document.
#[derive(Clone, Debug, PartialEq)]
pub enum Schema {
    /// A string.
    Text,
    /// A string that matches this regular expression.
    Pattern(String),
    /// One of these words.
    Word(Vec<String>),
    /// An integer within inclusive bounds.
    Whole(Bounds),
    /// A number within inclusive bounds.
    Number(Bounds),
    /// A boolean.
    Flag,
    /// An object with any keys and scalar values.
    PlainMap,
    /// An object with any contents.
    Free,
    /// Anything.
    Any,
    /// One of these schemas. The API server accepts any type here, and only the operator validates all of it. Where
    /// the choice is between a list and an object, the API server checks the first levels of the list's elements.
    Loose(Vec<Schema>),
    /// A list.
    List(Box<Schema>),
    /// An object with known fields.
    Object(Arc<Object>),
}

/// The schema of a struct.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Object {
    /// The struct's name. It is unknown for a spec, a status and the value of a required field.
    pub name: Option<String>,
    /// The struct's doc comment.
    pub description: Option<String>,
    /// The fields, in the order of their declaration.
    pub fields: Vec<Field>,
}

/// The minimum and maximum of a number; `None` means unbounded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bounds {
    /// The minimum.
    pub least: Option<i64>,
    /// The maximum.
    pub greatest: Option<i64>,
}

/// A field of an object.
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// Its name.
    pub name: String,
    /// Whether it is required. This is set only if every Strimzi version required it.
    pub required: bool,
    /// True if the API server validates only the first level of its fields. [`Schema::check`] validates all levels.
    pub is_shallow: bool,
    /// Its allowed values.
    pub schema: Schema,
    /// Its description in `kubectl explain`.
    pub description: Option<String>,
}

/// The path to a position in a document.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Path(Vec<Step>);

/// One segment of a path.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// A field of an object.
    Field(String),
    /// An element of a list.
    Element(usize),
}

/// A position that holds a scalar or an opaque value, with sample values for it.
#[derive(Clone, Debug, PartialEq)]
pub struct Leaf {
    /// The position.
    pub path: Path,
    /// Values that the schema allows: all words of an enumeration, and otherwise two.
    pub samples: Vec<Value>,
}

impl Path {
    /// Returns the empty path.
    pub fn root() -> Path {
        Path::default()
    }

    /// Returns the path of a field under this one.
    pub fn field(&self, name: &str) -> Path {
        let mut steps = self.0.clone();
        steps.push(Step::Field(name.to_owned()));
        Path(steps)
    }

    /// Returns the path of a list element under this one.
    pub fn element(&self, index: usize) -> Path {
        let mut steps = self.0.clone();
        steps.push(Step::Element(index));
        Path(steps)
    }

    /// Returns the segments, starting at the root.
    pub fn steps(&self) -> &[Step] {
        &self.0
    }

    /// Returns whether `other` is this path or is nested under it.
    pub fn contains(&self, other: &Path) -> bool {
        other.0.starts_with(&self.0)
    }

    /// Sets the value at this path, and creates the objects and list elements on the way. They replace values of
    /// another type.
    pub fn set(&self, document: &mut Value, value: Value) {
        let mut place = document;
        for step in &self.0 {
            place = match step {
                Step::Field(name) => {
                    if !place.is_object() {
                        *place = json!({});
                    }
                    &mut place[name]
                }
                Step::Element(index) => {
                    let mut elements = place.as_array_mut().map(core::mem::take).unwrap_or_default();
                    elements.resize(elements.len().max(index + 1), Value::Null);
                    *place = Value::Array(elements);
                    &mut place[*index]
                }
            };
        }
        *place = value;
    }
}

impl fmt::Display for Path {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, step) in self.0.iter().enumerate() {
            match step {
                // A key that contains dots, such as a label, would otherwise look like several fields.
                Step::Field(name) if name.contains('.') => write!(f, "[\"{name}\"]")?,
                Step::Field(name) if place == 0 => write!(f, "{name}")?,
                Step::Field(name) => write!(f, ".{name}")?,
                Step::Element(index) => write!(f, "[{index}]")?,
            }
        }
        Ok(())
    }
}

impl Schema {
    /// Converts the schema to OpenAPI, for the API server.
    pub fn to_open_api(&self) -> Value {
        self.render(true, usize::MAX)
    }

    /// Converts the schema to OpenAPI without descriptions.
    pub fn to_bare_open_api(&self) -> Value {
        self.render(false, usize::MAX)
    }

    /// Returns all leaves. Each list is represented by its first element.
    pub fn leaves(&self) -> Vec<Leaf> {
        let mut leaves = Vec::new();
        self.leaves_at(&Path::root(), &mut leaves);
        leaves
    }

    /// Returns the schema of a field, if this is an object that has it.
    pub fn field(&self, name: &str) -> Option<&Schema> {
        match self {
            Schema::Object(object) => object.field(name).map(|field| &field.schema),
            _ => None,
        }
    }

    /// Renders `levels` levels of fields. The API server keeps the contents of deeper objects unchecked.
    fn render(&self, is_described: bool, levels: usize) -> Value {
        match self {
            Schema::Text => json!({"type": "string"}),
            Schema::Pattern(expression) => json!({"type": "string", "pattern": expression}),
            Schema::Word(words) => json!({"type": "string", "enum": words}),
            Schema::Whole(bounds) => bounds.to_open_api("integer"),
            Schema::Number(bounds) => bounds.to_open_api("number"),
            Schema::Flag => json!({"type": "boolean"}),
            Schema::Object(object) if 0 < levels => render_object(&object.fields, is_described, levels),
            Schema::Object(_) | Schema::PlainMap | Schema::Free => {
                json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true})
            }
            Schema::Any => json!({"x-kubernetes-preserve-unknown-fields": true}),
            Schema::Loose(shapes) => {
                let mut schema = json!({"x-kubernetes-preserve-unknown-fields": true});
                // Without a `type`, this applies to lists and leaves other values alone.
                if let [Schema::List(item), _] = shapes.as_slice() {
                    schema["items"] = item.render(is_described, levels.min(LOOSE_LEVELS));
                    keep_unknown_fields(&mut schema["items"]);
                }
                schema
            }
            Schema::List(item) => json!({"type": "array", "items": item.render(is_described, levels)}),
        }
    }

    /// Lists the fields, one per line, in the format of `kubectl explain`.
    fn outline(&self, depth: usize, text: &mut String) {
        match self {
            Schema::List(item) => item.outline(depth, text),
            Schema::Object(object) if depth <= OUTLINE_DEPTH_MAX => {
                for field in &object.fields {
                    let required = if field.required { " -required-" } else { "" };
                    let about = field.description.as_ref().map_or_else(String::new, |about| format!(": {about}"));
                    let indent = "  ".repeat(depth);
                    *text += &format!("{indent}{} <{}>{required}{about}\n", field.name, field.schema.type_name());
                    field.schema.outline(depth + 1, text);
                }
            }
            _ => {}
        }
    }

    fn type_name(&self) -> String {
        match self {
            Schema::Text | Schema::Pattern(_) => "string".to_owned(),
            Schema::Word(words) => words.join(" | "),
            Schema::Whole(_) => "integer".to_owned(),
            Schema::Number(_) => "number".to_owned(),
            Schema::Flag => "boolean".to_owned(),
            Schema::PlainMap | Schema::Free | Schema::Object(_) => "Object".to_owned(),
            Schema::Any | Schema::Loose(_) => "any".to_owned(),
            Schema::List(item) => format!("[]{}", item.type_name()),
        }
    }

    fn leaves_at(&self, path: &Path, leaves: &mut Vec<Leaf>) {
        let mut leaf = |samples: Vec<Value>| leaves.push(Leaf { path: path.clone(), samples });
        match self {
            Schema::Text => leaf(vec![json!("sample"), json!("other")]),
            // The patterns in use describe quantities, byte rates and listener names.
            Schema::Pattern(expression) => {
                let candidates = ["7", "70", "7m", "7KB/s", "70KB/s", "sample", "other"];
                leaf(
                    candidates
                        .iter()
                        .filter(|text| matches(expression, text))
                        .take(2)
                        .map(|text| json!(text))
                        .collect(),
                );
            }
            Schema::Word(words) => leaf(words.iter().map(|word| json!(word)).collect()),
            Schema::Whole(bounds) => leaf(bounds.samples().into_iter().map(|number| json!(number)).collect()),
            Schema::Number(bounds) => leaf(bounds.samples().into_iter().map(|number| json!(number)).collect()),
            Schema::Flag => leaf(vec![json!(true), json!(false)]),
            Schema::PlainMap | Schema::Free => leaf(vec![json!({"sample": "7"}), json!({"other": "8"})]),
            Schema::Any => leaf(vec![json!("7"), json!("8")]),
            Schema::Loose(shapes) => shapes.iter().for_each(|shape| shape.leaves_at(path, leaves)),
            Schema::List(item) => item.leaves_at(&path.element(0), leaves),
            Schema::Object(object) => {
                object.fields.iter().for_each(|field| field.schema.leaves_at(&path.field(&field.name), leaves));
            }
        }
    }
}

impl Object {
    /// Returns a field.
    pub fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
    }
}

impl Bounds {
    fn holds(self, number: f64) -> bool {
        self.least.is_none_or(|least| least as f64 <= number)
            && self.greatest.is_none_or(|greatest| number <= greatest as f64)
    }

    fn samples(self) -> [i64; 2] {
        match (self.least, self.greatest) {
            (least, Some(greatest)) => [greatest, least.unwrap_or(greatest - 1)],
            (Some(least), None) => [least, least + 8],
            (None, None) => [7, 8],
        }
    }

    fn to_open_api(self, name: &str) -> Value {
        let mut schema = json!({"type": name});
        if let Some(least) = self.least {
            schema["minimum"] = json!(least);
        }
        if let Some(greatest) = self.greatest {
            schema["maximum"] = json!(greatest);
        }
        schema
    }
}

impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.least, self.greatest) {
            (Some(least), Some(greatest)) => write!(f, " from {least} to {greatest}"),
            (Some(least), None) => write!(f, " of at least {least}"),
            (None, Some(greatest)) => write!(f, " of at most {greatest}"),
            (None, None) => Ok(()),
        }
    }
}

impl Field {
    /// Returns the description for `kubectl explain`. That shows only fields that the API server validates, so the
    /// other fields of a loose schema are listed in the description.
    fn describe(&self) -> Option<String> {
        let mut text = self.description.clone().unwrap_or_default();
        if let Schema::Loose(shapes) = &self.schema {
            for shape in shapes {
                text += match shape {
                    Schema::List(_) if shapes.len() == 2 => continue,
                    Schema::List(_) => "\n\nFields of each element of a list:\n",
                    _ => "\n\nFields of an object:\n",
                };
                shape.outline(1, &mut text);
            }
        }
        Some(text).filter(|text| !text.is_empty())
    }
}

/// Fields are listed down to this depth. Deeper ones would only hide the others.
const OUTLINE_DEPTH_MAX: usize = 2;

/// The levels of a loose list's elements that the API server checks. More would not fit a client-side apply.
const LOOSE_LEVELS: usize = 2;

/// Makes the API server keep the fields that a schema lacks. It would drop a misspelled `authentication` in silence unless
/// the client asks for strict validation, and the operator could not refuse it.
fn keep_unknown_fields(schema: &mut Value) {
    if let Some(item) = schema.get_mut("items") {
        keep_unknown_fields(item);
    }
    if let Some(Value::Object(fields)) = schema.get_mut("properties") {
        fields.values_mut().for_each(keep_unknown_fields);
        schema["x-kubernetes-preserve-unknown-fields"] = json!(true);
    }
}

fn render_object(fields: &[Field], is_described: bool, levels: usize) -> Value {
    let mut properties = Map::new();
    for field in fields {
        let below = if field.is_shallow { (levels - 1).min(1) } else { levels - 1 };
        let mut schema = field.schema.render(is_described, below);
        if let Some(description) = field.describe().filter(|_| is_described) {
            schema["description"] = json!(description);
        }
        properties.insert(field.name.clone(), schema);
    }
    let required: Vec<&str> = fields.iter().filter(|field| field.required).map(|field| field.name.as_str()).collect();
    let mut schema = json!({"type": "object", "properties": properties});
    if !required.is_empty() {
        schema["required"] = json!(required);
    }
    schema
}

fn matches(expression: &str, text: &str) -> bool {
    regex_lite::Regex::new(expression).is_ok_and(|expression| expression.is_match(text))
}
