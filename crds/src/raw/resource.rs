//! A resource of one kind, with typed metadata and a [`Raw`] spec and status.

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Raw;
use crate::Marker;

/// A cluster.
pub type Kafka = RawResource<crate::Kafka>;
/// A group of similar nodes in a cluster.
pub type KafkaNodePool = RawResource<crate::KafkaNodePool>;
/// A topic.
pub type KafkaTopic = RawResource<crate::KafkaTopic>;
/// A user.
pub type KafkaUser = RawResource<crate::KafkaUser>;
/// The connection details of an application.
pub type KafkaAccess = RawResource<crate::KafkaAccess>;
/// A connector that runs on the workers of a KafkaConnect.
pub type KafkaConnector = RawResource<crate::KafkaConnector>;
/// A request to move replicas and leaders.
pub type KafkaRebalance = RawResource<crate::KafkaRebalance>;
/// A schema in a SchemaRegistry. [`crate::Schema`] is the schema of a kind.
pub type SchemaResource = RawResource<crate::SchemaResource>;

/// A resource of one kind, in whatever version it was read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", bound = "")]
pub struct RawResource<K: Marker> {
    /// Group and version.
    #[serde(default = "stored_api_version::<K>")]
    pub api_version: String,
    /// The kind's name.
    #[serde(default = "kind_name::<K>")]
    pub kind: String,
    /// The standard Kubernetes metadata.
    #[serde(default)]
    pub metadata: ObjectMeta,
    /// The desired state.
    #[serde(default)]
    pub spec: Raw<K::Spec>,
    /// The last reported state.
    #[serde(default, skip_serializing_if = "Raw::is_null")]
    pub status: Raw<K::Status>,
}

impl<K: Marker> RawResource<K> {
    /// Creates a resource with this name and spec, for tests and command-line tools.
    pub fn new(namespace: &str, name: &str, spec: Value) -> RawResource<K> {
        let metadata =
            ObjectMeta { name: Some(name.into()), namespace: Some(namespace.into()), ..ObjectMeta::default() };
        RawResource {
            api_version: stored_api_version::<K>(),
            kind: kind_name::<K>(),
            metadata,
            spec: spec.into(),
            status: Raw::default(),
        }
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

impl<K: Marker> Default for RawResource<K> {
    fn default() -> Self {
        RawResource::new("", "", Value::Null)
    }
}

impl<K: Marker> k8s_openapi::Resource for RawResource<K> {
    const API_VERSION: &'static str = K::KIND.api_version();
    const GROUP: &'static str = K::KIND.group();
    const KIND: &'static str = K::NAME;
    const VERSION: &'static str = K::KIND.stored_version();
    const URL_PATH_SEGMENT: &'static str = K::KIND.plural();
    type Scope = NamespaceResourceScope;
}

impl<K: Marker> k8s_openapi::Metadata for RawResource<K> {
    type Ty = ObjectMeta;

    fn metadata(&self) -> &ObjectMeta {
        &self.metadata
    }

    fn metadata_mut(&mut self) -> &mut ObjectMeta {
        &mut self.metadata
    }
}

fn stored_api_version<K: Marker>() -> String {
    K::KIND.api_version().to_owned()
}

fn kind_name<K: Marker>() -> String {
    K::NAME.to_owned()
}
