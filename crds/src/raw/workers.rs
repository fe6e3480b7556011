//! One type for the resources of all kinds that [run clients](Kind::runs_clients), so that the code that plans and runs
//! their pods is not generic. A reader [decodes](crate::Part::decode) the spec or status as the type that its kinds share.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use crate::kind::Kind;

/// A KafkaBridge or a SchemaRegistry.
pub type ServerResource = WorkerResource;

/// A KafkaConnect, KafkaMirrorMaker2, KafkaMirrorMaker or KafkaConnectS2I, in whatever version it was read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WorkerResource {
    /// Group and version.
    #[serde(default)]
    pub api_version: String,
    /// One of [`Kind::WORKERS`], or of [`Kind::SERVERS`] in a [`ServerResource`].
    #[serde(serialize_with = "write_kind", deserialize_with = "read_kind")]
    pub kind: Kind,
    /// The standard Kubernetes metadata.
    #[serde(default)]
    pub metadata: ObjectMeta,
    /// The desired state.
    #[serde(default)]
    pub spec: Value,
    /// The last reported state.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub status: Value,
}

impl WorkerResource {
    /// Creates a resource with this name and spec, for tests and command-line tools.
    pub fn new(kind: Kind, namespace: &str, name: &str, spec: Value) -> WorkerResource {
        let metadata =
            ObjectMeta { name: Some(name.into()), namespace: Some(namespace.into()), ..ObjectMeta::default() };
        WorkerResource { api_version: kind.api_version().to_owned(), kind, metadata, spec, status: Value::Null }
    }

    /// Returns its name. It is empty only for a document that no API server has seen.
    pub fn name(&self) -> &str {
        self.metadata.name.as_deref().unwrap_or_default()
    }

    /// Returns its namespace. It is empty only for a document that no API server has seen.
    pub fn namespace(&self) -> &str {
        self.metadata.namespace.as_deref().unwrap_or_default()
    }

    /// Returns the value of a label.
    pub fn label(&self, key: &str) -> Option<&str> {
        self.metadata.labels.as_ref()?.get(key).map(String::as_str)
    }

    /// Returns the value of an annotation.
    pub fn annotation(&self, key: &str) -> Option<&str> {
        self.metadata.annotations.as_ref()?.get(key).map(String::as_str)
    }
}

fn write_kind<S: Serializer>(kind: &Kind, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(kind.name())
}

fn read_kind<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Kind, D::Error> {
    let name = String::deserialize(deserializer)?;
    let kind = Kind::from_name(&name).filter(|kind| kind.runs_clients());
    kind.ok_or_else(|| D::Error::custom(format!("the kind {name} runs no workers or servers")))
}
