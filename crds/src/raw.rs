//! Resources as they were written, valid or not. The operator, the command line and the console read these.
//!
//! Decoding a list of strictly typed resources fails at the first wrong value, so one resource would stop the watch of all
//! others, and only its first fault could be reported. Here a spec or status keeps its JSON for validation, and is decoded
//! leniently for all other readers.

mod resource;
pub mod shallow;
mod workers;

use core::fmt;
use core::ops::Deref;
use std::sync::{Arc, OnceLock};

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

pub use self::resource::*;
pub use self::workers::{ServerResource, WorkerResource};
use crate::Part;

/// The namespace of resources that specify none.
pub const DEFAULT_NAMESPACE: &str = "default";

/// A spec or status as JSON. It dereferences to its [decoded](Part::decode) form, but is compared and serialized as it was written.
#[derive(Clone, Default)]
pub struct Raw<T> {
    json: Value,
    decoded: OnceLock<Arc<T>>,
}

impl<T> Raw<T> {
    /// Returns the JSON, to validate, fingerprint or copy it.
    pub fn json(&self) -> &Value {
        &self.json
    }

    /// Returns the JSON, to change it.
    pub fn json_mut(&mut self) -> &mut Value {
        self.decoded.take();
        &mut self.json
    }

    /// Returns the JSON.
    pub fn into_json(self) -> Value {
        self.json
    }

    /// Returns whether the resource lacks this part.
    pub fn is_null(&self) -> bool {
        self.json.is_null()
    }
}

impl<T: Part> Deref for Raw<T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.decoded.get_or_init(|| Arc::new(T::decode(&self.json)))
    }
}

impl<T> From<Value> for Raw<T> {
    fn from(json: Value) -> Raw<T> {
        Raw { json, decoded: OnceLock::new() }
    }
}

impl<T> PartialEq for Raw<T> {
    fn eq(&self, other: &Raw<T>) -> bool {
        self.json == other.json
    }
}

impl<T> fmt::Debug for Raw<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.json.fmt(f)
    }
}

impl<T> Serialize for Raw<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json.serialize(serializer)
    }
}

impl<'de, T> Deserialize<'de> for Raw<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Raw<T>, D::Error> {
        Value::deserialize(deserializer).map(Raw::from)
    }
}
