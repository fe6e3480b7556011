//! The structures that several kinds use.
//!
//! Kubernetes structures such as `Affinity` are declared here instead of imported from k8s-openapi. That crate requires fields
//! that are optional in Strimzi, and rejects numbers in labels. Its types also grow with each Kubernetes release, and a
//! definition has a size limit.

mod client;
mod process;
mod references;
mod scheduling;
mod security;
mod servers;
mod storage;
mod templates;
mod volumes;
mod workers;

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Number, Value};

pub use self::client::*;
pub use self::process::*;
pub use self::references::*;
pub use self::scheduling::*;
pub use self::security::*;
pub use self::servers::*;
pub use self::storage::*;
pub use self::templates::*;
pub use self::volumes::*;
pub use self::workers::*;

/// The pattern of a Kubernetes quantity.
const QUANTITY: &str = "^([0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$";

/// An object with any contents.
pub type FreeObject = Map<String, Value>;

/// An object with any keys and scalar values.
pub type PlainMap = BTreeMap<String, Scalar>;

/// A value of a [`PlainMap`]. Older releases of Strimzi accepted numbers and booleans where newer ones require strings.
#[derive(JsonSchema, Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(untagged)]
pub enum Scalar {
    String(String),
    Number(Number),
    Bool(bool),
    Null,
}
