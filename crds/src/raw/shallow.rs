//! Reads a value of any depth. A resource that is nested too deeply for the parser would break the list that contains it,
//! and with it the watch of all others.

use core::cell::Cell;
use core::fmt;

use serde::de::{DeserializeSeed, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::{Map, Value};

/// Values nested more deeply than this are dropped. No real field is half as deep, and the
/// JSON parser gives up at 128.
pub const DEPTH_MAX: usize = 64;

/// A value truncated at [`DEPTH_MAX`].
#[derive(Debug, Default)]
pub struct Content {
    /// The value, with null in place of anything deeper.
    pub value: Value,
    /// True if something was dropped.
    pub is_cut: bool,
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Content, D::Error> {
        let is_cut = Cell::new(false);
        let value = Shallow { depth: DEPTH_MAX, is_cut: &is_cut }.deserialize(deserializer)?;
        Ok(Content { value, is_cut: is_cut.get() })
    }
}

/// Deserializes a value down to `depth`, and replaces anything deeper with null.
#[derive(Clone, Copy)]
struct Shallow<'a> {
    depth: usize,
    is_cut: &'a Cell<bool>,
}

impl Shallow<'_> {
    fn below(self) -> Self {
        Shallow { depth: self.depth - 1, ..self }
    }
}

impl<'de> DeserializeSeed<'de> for Shallow<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        if self.depth == 0 {
            self.is_cut.set(true);
            return IgnoredAny::deserialize(deserializer).map(|_| Value::Null);
        }
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Shallow<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Value, A::Error> {
        let mut values = Vec::new();
        while let Some(value) = elements.next_element_seed(self.below())? {
            values.push(value);
        }
        Ok(values.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut values = Map::new();
        while let Some(name) = fields.next_key::<String>()? {
            values.insert(name, fields.next_value_seed(self.below())?);
        }
        Ok(values.into())
    }
}
