//! Validates a document against a [`Schema`] without an API server, and reports every violation with its path.

use core::fmt;

use serde_json::Value;

use super::{Field, Path, Schema, matches};

/// A schema violation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Its position.
    pub path: Path,
    /// Its kind.
    pub fault: Fault,
}

/// The kinds of schema violations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fault {
    /// No version of the resource has this field.
    Unknown {
        /// A field with a similar name, which was probably meant.
        nearest: Option<String>,
    },
    /// A required field is absent.
    Missing,
    /// The value has the wrong type or is out of range.
    Wrong {
        /// A description of the allowed values.
        expected: String,
        /// A description of the actual value.
        found: String,
    },
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let path = &self.path;
        match &self.fault {
            Fault::Unknown { nearest: None } => write!(f, "{path} is not a field of this resource"),
            Fault::Unknown { nearest: Some(name) } => {
                write!(f, "{path} is not a field of this resource: did you mean {name}?")
            }
            Fault::Missing => write!(f, "{path} is missing"),
            Fault::Wrong { expected, found } => write!(f, "{path} must be {expected}, and is {found}"),
        }
    }
}

impl Schema {
    /// Returns all violations in a document, in document order. An explicit null counts as absent, as it does for the
    /// API server.
    pub fn check(&self, document: &Value) -> Vec<Problem> {
        let mut problems = Vec::new();
        self.check_at(&Path::root(), document, &mut problems);
        problems
    }

    fn check_at(&self, path: &Path, value: &Value, problems: &mut Vec<Problem>) {
        let mut wrong = |expected: String| {
            problems.push(Problem { path: path.clone(), fault: Fault::Wrong { expected, found: describe(value) } });
        };
        match (self, value) {
            (Schema::Any, _) | (Schema::Text, Value::String(_)) | (Schema::Flag, Value::Bool(_)) => {}
            (Schema::Free, Value::Object(_)) => {}
            (Schema::Text, _) => wrong("a string".into()),
            (Schema::Flag, _) => wrong("true or false".into()),
            (Schema::Free | Schema::PlainMap | Schema::Object(_), value) if !value.is_object() => {
                wrong("an object".into());
            }
            (Schema::Pattern(expression), Value::String(text)) if matches(expression, text) => {}
            (Schema::Pattern(expression), _) => wrong(format!("a string that {expression} matches")),
            (Schema::Word(words), Value::String(text)) if words.contains(text) => {}
            (Schema::Word(words), _) => wrong(format!("one of {}", words.join(", "))),
            (Schema::Whole(bounds), value) if value.as_i64().is_some_and(|number| bounds.holds(number as f64)) => {}
            (Schema::Whole(bounds), _) => wrong(format!("a whole number{bounds}")),
            (Schema::Number(bounds), value) if value.as_f64().is_some_and(|number| bounds.holds(number)) => {}
            (Schema::Number(bounds), _) => wrong(format!("a number{bounds}")),
            (Schema::PlainMap, value) => check_plain_map(path, value, problems),
            (Schema::Free, _) => unreachable!("an object is right, anything else was refused above"),
            (Schema::Loose(shapes), value) => check_loose(shapes, path, value, problems),
            (Schema::List(item), Value::Array(elements)) => {
                for (index, element) in elements.iter().enumerate() {
                    item.check_at(&path.element(index), element, problems);
                }
            }
            (Schema::List(_), _) => wrong("a list".into()),
            (Schema::Object(object), value) => check_object(&object.fields, path, value, problems),
        }
    }
}

fn check_plain_map(path: &Path, value: &Value, problems: &mut Vec<Problem>) {
    for (key, value) in value.as_object().into_iter().flatten() {
        if value.is_object() || value.is_array() {
            let fault = Fault::Wrong { expected: "a plain value".into(), found: describe(value) };
            problems.push(Problem { path: path.field(key), fault });
        }
    }
}

/// Checks a value against the schema of the same JSON type. If none fits, the error names all forms.
fn check_loose(shapes: &[Schema], path: &Path, value: &Value, problems: &mut Vec<Problem>) {
    let fits = |shape: &&Schema| match shape {
        Schema::List(_) => value.is_array(),
        Schema::Object(_) => value.is_object(),
        _ => false,
    };
    match shapes.iter().find(fits) {
        Some(shape) => shape.check_at(path, value, problems),
        None => {
            let fault = Fault::Wrong { expected: "a list or an object".into(), found: describe(value) };
            problems.push(Problem { path: path.clone(), fault });
        }
    }
}

fn check_object(fields: &[Field], path: &Path, value: &Value, problems: &mut Vec<Problem>) {
    let object = value.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null());
    for (name, value) in object {
        match fields.iter().find(|field| field.name == *name) {
            Some(field) => field.schema.check_at(&path.field(name), value, problems),
            None => {
                problems
                    .push(Problem { path: path.field(name), fault: Fault::Unknown { nearest: nearest(fields, name) } });
            }
        }
    }
    for field in fields.iter().filter(|field| field.required) {
        if value.get(&field.name).is_none_or(Value::is_null) {
            problems.push(Problem { path: path.field(&field.name), fault: Fault::Missing });
        }
    }
}

/// Returns the field with the most similar name, if the edit distance is at most a third of that name's length.
fn nearest(fields: &[Field], name: &str) -> Option<String> {
    /// Longer than any field name. It bounds the cost of the comparison.
    const LENGTH_MAX: usize = 64;
    if LENGTH_MAX < name.len() {
        return None;
    }
    let name = name.to_lowercase();
    let near = fields.iter().map(|field| (strsim::levenshtein(&field.name.to_lowercase(), &name), &field.name));
    let (apart, found) = near.min_by_key(|(apart, _)| *apart)?;
    (apart * 3 <= found.len()).then(|| found.clone())
}

/// Describes a value for an error message: the value itself if it is short, and otherwise its type.
fn describe(value: &Value) -> String {
    match value {
        Value::Object(_) => "an object".into(),
        Value::Array(_) => "a list".into(),
        Value::String(text) if 60 < text.chars().count() => "a longer string".into(),
        Value::String(text) => format!("\"{text}\""),
        plain => plain.to_string(),
    }
}
