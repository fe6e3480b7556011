//! Reads a resource so that no field is silently ignored: every read is recorded, and the unread fields are reported
//! with their paths.
//!
//! A [`Document`] is a spec that has passed its schema check, and a [`Place`] is a cursor into it. Taking a place marks
//! everything below it as read.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use ottla_crds::{Path, Step};
use serde_json::Value;

use crate::names::Keys;

/// A document that tracks which of its fields were read.
#[derive(Clone, Debug)]
pub struct Document<'a> {
    root: &'a Value,
    field: &'static str,
    marks: Rc<RefCell<Marks>>,
}

/// The places that were visited.
#[derive(Clone, Debug, Default)]
struct Marks {
    /// Places that were read, including everything below them.
    read: BTreeSet<Path>,
    /// Sections that were entered. The section itself counts as read, and its fields are tracked individually.
    entered: BTreeSet<Path>,
}

/// A position in a document, which may or may not have a value.
#[derive(Clone, Debug)]
pub struct Place<'a> {
    path: Path,
    value: Option<&'a Value>,
    marks: Rc<RefCell<Marks>>,
}

impl<'a> Document<'a> {
    /// Creates a document for a top-level field of a resource, such as `spec`.
    pub fn new(field: &'static str, root: &'a Value) -> Document<'a> {
        Document { root, field, marks: Rc::default() }
    }

    /// Returns the root.
    pub fn place(&self) -> Place<'a> {
        let path = Path::root().field(self.field);
        Place { path, value: Some(self.root).filter(|value| !value.is_null()), marks: Rc::clone(&self.marks) }
    }

    /// Returns the unread places. An entirely unread section is reported once, by its own path.
    pub fn unread(&self) -> Vec<Path> {
        let mut unread = Vec::new();
        let path = Path::root().field(self.field);
        self.marks.borrow_mut().entered.insert(path.clone());
        collect_unread(&path, self.root, &self.marks.borrow(), &mut unread);
        unread
    }

    /// Returns whether the value at a path has only empty objects and lists, and so asks for nothing.
    pub fn is_empty_at(&self, path: &Path) -> bool {
        let value = path.steps().iter().skip(1).fold(self.root, |value, step| match step {
            Step::Field(name) => &value[name.as_str()],
            Step::Element(index) => &value[*index],
        });
        is_empty(value)
    }
}

impl<'a> Place<'a> {
    /// Returns the path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns whether there is a value.
    pub fn is_present(&self) -> bool {
        self.value.is_some()
    }

    /// Returns the place of a field. An explicit null counts as absent.
    pub fn field(&self, name: &str) -> Place<'a> {
        let value = self.value.and_then(|value| value.get(name)).filter(|value| !value.is_null());
        Place { path: self.path.field(name), value, marks: Rc::clone(&self.marks) }
    }

    /// Returns the places of a list's elements.
    pub fn elements(&self) -> Vec<Place<'a>> {
        let elements = self.value.and_then(Value::as_array).into_iter().flatten().enumerate();
        elements
            .map(|(index, element)| Place {
                path: self.path.element(index),
                value: Some(element),
                marks: Rc::clone(&self.marks),
            })
            .collect()
    }

    /// Returns the places of an object's fields.
    pub fn fields(&self) -> Vec<(&'a str, Place<'a>)> {
        let fields = self.value.and_then(Value::as_object).into_iter().flatten();
        fields.filter(|(_, value)| !value.is_null()).map(|(name, _)| (name.as_str(), self.field(name))).collect()
    }

    /// Returns the value without marking it as read.
    pub fn peek(&self) -> Option<&'a Value> {
        self.value
    }

    /// Marks a section as read, but not its fields. Unread fields are then reported individually.
    pub fn enter(&self) -> Place<'a> {
        self.marks.borrow_mut().entered.insert(self.path.clone());
        self.clone()
    }

    /// Returns the value, and marks it and everything below it as read.
    pub fn take(&self) -> Option<&'a Value> {
        self.marks.borrow_mut().read.insert(self.path.clone());
        self.value
    }

    /// Takes a string.
    pub fn text(&self) -> Option<&'a str> {
        self.take().and_then(Value::as_str)
    }

    /// Takes an integer.
    pub fn whole(&self) -> Option<i64> {
        self.take().and_then(Value::as_i64)
    }

    /// Takes a boolean.
    pub fn flag(&self) -> Option<bool> {
        self.take().and_then(Value::as_bool)
    }

    /// Takes a map of labels or annotations. Numbers and booleans, which older API versions allowed, become strings.
    pub fn keys(&self) -> Keys {
        let entries = self.take().and_then(Value::as_object).into_iter().flatten();
        entries.filter_map(|(key, value)| Some((key.clone(), plain_text(value)?))).collect()
    }
}

/// Converts a scalar to a string. Returns `None` for null, lists and objects.
pub fn plain_text(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) => Some(number.to_string()),
        Value::Bool(flag) => Some(flag.to_string()),
        Value::Null | Value::Array(_) | Value::Object(_) => None,
    }
}

/// Converts a scalar to a string, and a list of scalars to a comma-separated string, as brokers read settings.
pub fn setting_text(value: &Value) -> Option<String> {
    match value {
        Value::Array(elements) => Some(elements.iter().map(plain_text).collect::<Option<Vec<_>>>()?.join(",")),
        scalar => plain_text(scalar),
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Object(fields) => fields.values().all(is_empty),
        Value::Array(elements) => elements.is_empty(),
        other => other.is_null(),
    }
}

/// Collects the topmost unread places. Returns whether anything at or below `path` was read.
fn collect_unread(path: &Path, value: &Value, marks: &Marks, unread: &mut Vec<Path>) -> bool {
    if marks.read.contains(path) {
        return true;
    }
    let below: Vec<(Path, &Value)> = match value {
        Value::Null => return true,
        Value::Object(fields) => fields.iter().map(|(name, value)| (path.field(name), value)).collect(),
        Value::Array(elements) => {
            elements.iter().enumerate().map(|(index, value)| (path.element(index), value)).collect()
        }
        _ => Vec::new(),
    };
    let mut parts = Vec::new();
    let mut any_read = marks.entered.contains(path);
    for (path, value) in &below {
        any_read |= collect_unread(path, value, marks, &mut parts);
    }
    if any_read {
        unread.append(&mut parts);
    } else {
        unread.push(path.clone());
    }
    any_read
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_unread_section_is_reported_once_by_its_own_path() {
        let spec = json!({
            "kafka": {"replicas": 1, "rack": {"topologyKey": "zone"}, "config": {"a.b": 1, "c": {}}},
            "zookeeper": {"replicas": 3, "storage": {"type": "ephemeral"}},
            "kafkaExporter": {},
            "entityOperator": {"topicOperator": {"image": "x"}, "userOperator": {}},
            "list": [{"a": 1, "b": 2}, {"a": 3}],
            "nothing": null,
        });
        let document = Document::new("spec", &spec);
        let place = document.place();
        assert_eq!(place.field("kafka").field("replicas").whole(), Some(1));
        assert_eq!(place.field("kafka").field("config").field("a.b").whole(), Some(1));
        assert_eq!(place.field("list").elements()[0].field("a").whole(), Some(1));
        assert_eq!(place.field("absent").field("deeper").text(), None);
        assert!(place.field("entityOperator").field("topicOperator").enter().is_present());
        let unread: Vec<String> = document.unread().iter().map(ToString::to_string).collect();
        assert_eq!(
            unread,
            [
                "spec.entityOperator.topicOperator.image",
                "spec.entityOperator.userOperator",
                "spec.kafka.config.c",
                "spec.kafka.rack",
                "spec.kafkaExporter",
                "spec.list[0].b",
                "spec.list[1]",
                "spec.zookeeper"
            ]
        );
    }
}
