//! Removes from a value whatever its Rust type could not hold.

use serde_json::Value;

use super::{Object, Schema};

impl Object {
    /// Returns an object with the fields of `value` that are known and have the right type, at all levels.
    pub(crate) fn decodable(&self, value: &Value) -> Value {
        let fields = value.as_object().into_iter().flatten();
        fields.filter_map(|(name, value)| Some((name, self.field(name)?.schema.decodable(value)?))).collect()
    }
}

impl Schema {
    fn decodable(&self, value: &Value) -> Option<Value> {
        match (self, value) {
            (Schema::Object(object), Value::Object(_)) => Some(object.decodable(value)),
            (Schema::List(item), Value::Array(all)) => Some(all.iter().filter_map(|one| item.decodable(one)).collect()),
            (Schema::Loose(shapes), _) => shapes.iter().find_map(|shape| shape.decodable(value)),
            (Schema::PlainMap, Value::Object(entries)) => {
                let scalars = entries.iter().filter(|(_, value)| !value.is_object() && !value.is_array());
                Some(scalars.map(|(key, value)| (key, value.clone())).collect())
            }
            (Schema::Word(words), Value::String(word)) => words.contains(word).then(|| value.clone()),
            (Schema::Whole(_), _) => value.as_i64().map(Value::from),
            (Schema::Text | Schema::Pattern(_), Value::String(_))
            | (Schema::Number(_), Value::Number(_))
            | (Schema::Flag, Value::Bool(_))
            | (Schema::Free, Value::Object(_))
            | (Schema::Any, _) => Some(value.clone()),
            _ => None,
        }
    }
}
