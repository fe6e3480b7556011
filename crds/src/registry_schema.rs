//! Schema: one schema in a SchemaRegistry.

use kube_derive::CustomResource;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with_macros::skip_serializing_none;

use crate::Condition;
use crate::registry::Compatibility;
use crate::shared::FromConfigMap;

/// A schema to register; deleting this resource leaves it in the registry.
#[derive(CustomResource, JsonSchema, Clone, Debug, Default, PartialEq)]
#[kube(group = "ottla.io", version = "v1alpha1", kind = "Schema", shortname = "ksc", namespaced)]
#[kube(doc = "A schema in a registry.", status = "SchemaStatus", root = "SchemaResource")]
#[kube(derive = "Default", derive = "PartialEq", attr = "cfg_attr(true, serde(default))")]
#[kube(schema = "disabled", crates(kube_core = "kube_core"))]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaSpec {
    /// name of a SchemaRegistry in this namespace
    #[schemars(required)]
    pub registry: Option<String>,
    /// the subject, such as orders-value; the resource's own name when absent
    pub subject: Option<String>,
    /// avro by default
    pub type_: Option<SchemaType>,
    /// the text of the schema
    pub schema: Option<String>,
    /// the entry of a ConfigMap with the text
    pub value_from: Option<FromConfigMap>,
    /// the schemas that the text refers to
    pub references: Option<Vec<SchemaReference>>,
    /// the level of the subject; the registry's by default
    pub compatibility: Option<Compatibility>,
}

/// The value of [`SchemaSpec::type_`].
#[derive(JsonSchema, Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum SchemaType {
    Avro,
    Json,
    Protobuf,
}

/// An element of [`SchemaSpec::references`].
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaReference {
    /// the type name, $ref or import path in the text
    #[schemars(required)]
    pub name: Option<String>,
    /// the subject of the other schema
    #[schemars(required)]
    pub subject: Option<String>,
    /// its version
    #[schemars(required, range(min = 1))]
    pub version: Option<i64>,
}

/// The observed state of the schema.
#[derive(JsonSchema, Clone, Debug, Default, PartialEq)]
#[skip_serializing_none]
#[derive(Deserialize, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct SchemaStatus {
    /// the state and any warnings, as in Kubernetes
    pub conditions: Option<Vec<Condition>>,
    /// the generation of the spec that this status describes
    pub observed_generation: Option<i64>,
    /// the subject under which a schema was last registered
    pub subject: Option<String>,
    /// the id of that schema
    pub id: Option<i64>,
    /// its version in the subject
    pub version: Option<i64>,
    /// the level that the operator has set on the subject
    pub compatibility: Option<String>,
}
