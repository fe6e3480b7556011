//! A resource as the operator reads it: typed metadata, and the spec and status as plain JSON.
//!
//! Spec and status are deliberately untyped. One invalid value would make a typed spec fail to parse, and the operator
//! could not even report which. This way every document can be read, and validation in `ottla-plan` reports each error
//! with its path.

use core::marker::PhantomData;

use k8s_openapi::NamespaceResourceScope;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::kind::Kind;

/// A cluster.
pub type Kafka = CustomResource<OfKafka>;
/// A group of similar nodes in a cluster.
pub type KafkaNodePool = CustomResource<OfKafkaNodePool>;
/// A topic.
pub type KafkaTopic = CustomResource<OfKafkaTopic>;
/// A user.
pub type KafkaUser = CustomResource<OfKafkaUser>;
/// The connection details of an application.
pub type KafkaAccess = CustomResource<OfKafkaAccess>;
/// A connector that runs on the workers of a KafkaConnect.
pub type KafkaConnector = CustomResource<OfKafkaConnector>;
/// A request to move replicas and leaders.
pub type KafkaRebalance = CustomResource<OfKafkaRebalance>;
/// A schema in a SchemaRegistry. [`crate::Schema`] is the schema of a kind.
pub type SchemaResource = CustomResource<OfSchema>;

/// A resource of one kind, in whatever version it was read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", bound = "")]
pub struct CustomResource<K: Marker> {
    /// Group and version.
    #[serde(default = "stored_api_version::<K>")]
    pub api_version: String,
    /// The kind's name.
    #[serde(default = "K::name")]
    pub kind: String,
    /// The standard Kubernetes metadata.
    #[serde(default)]
    pub metadata: ObjectMeta,
    /// The desired state.
    #[serde(default)]
    pub spec: Value,
    /// The last reported state.
    #[serde(default, skip_serializing_if = "Value::is_null")]
    pub status: Value,
    #[serde(skip)]
    marker: PhantomData<K>,
}

/// Associates a resource type with its kind.
pub trait Marker: Clone + core::fmt::Debug + PartialEq + Default + Send + Sync + 'static {
    /// The kind.
    const KIND: Kind;
    /// Its name, as the constant that `k8s_openapi::Resource` needs.
    const NAME: &'static str = Self::KIND.name();
    /// Its plural, for the same purpose.
    const PLURAL: &'static str = Self::KIND.plural();

    /// Returns its name.
    fn name() -> String {
        Self::NAME.to_owned()
    }
}

macro_rules! marker {
    ($name:ident, $kind:expr, $document:literal) => {
        #[doc = $document]
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        pub struct $name;

        impl Marker for $name {
            const KIND: Kind = $kind;
        }
    };
}
marker!(OfKafka, Kind::Kafka, "Marks [`Kafka`].");
marker!(OfKafkaNodePool, Kind::KafkaNodePool, "Marks [`KafkaNodePool`].");
marker!(OfKafkaTopic, Kind::KafkaTopic, "Marks [`KafkaTopic`].");
marker!(OfKafkaUser, Kind::KafkaUser, "Marks [`KafkaUser`].");
marker!(OfKafkaAccess, Kind::KafkaAccess, "Marks [`KafkaAccess`].");
marker!(OfKafkaConnector, Kind::KafkaConnector, "Marks [`KafkaConnector`].");
marker!(OfKafkaRebalance, Kind::KafkaRebalance, "Marks [`KafkaRebalance`].");
marker!(OfSchema, Kind::Schema, "Marks [`SchemaResource`].");

impl<K: Marker> CustomResource<K> {
    /// Creates a resource with this name and spec, for tests and command-line tools.
    pub fn new(namespace: &str, name: &str, spec: Value) -> CustomResource<K> {
        let metadata =
            ObjectMeta { name: Some(name.into()), namespace: Some(namespace.into()), ..ObjectMeta::default() };
        CustomResource {
            api_version: stored_api_version::<K>(),
            kind: K::name(),
            metadata,
            spec,
            status: Value::Null,
            marker: PhantomData,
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

impl<K: Marker> Default for CustomResource<K> {
    fn default() -> Self {
        CustomResource::new("", "", Value::Null)
    }
}

impl<K: Marker> k8s_openapi::Resource for CustomResource<K> {
    const API_VERSION: &'static str = K::KIND.api_version();
    const GROUP: &'static str = K::KIND.group();
    const KIND: &'static str = K::NAME;
    const VERSION: &'static str = K::KIND.stored_version();
    const URL_PATH_SEGMENT: &'static str = K::PLURAL;
    type Scope = NamespaceResourceScope;
}

impl<K: Marker> k8s_openapi::Metadata for CustomResource<K> {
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

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn any_document_can_be_read() {
        let odd =
            json!({"kind": "Kafka", "metadata": {"name": "a"}, "spec": {"kafka": {"replicas": "three", "new": [1]}}});
        let kafka: Kafka = serde_json::from_value(odd).unwrap();
        assert_eq!(kafka.name(), "a");
        assert_eq!(kafka.spec["kafka"]["replicas"], "three");
        assert_eq!(serde_json::to_value(&kafka).unwrap()["spec"]["kafka"]["new"], json!([1]));
    }

    #[test]
    fn the_types_constants_are_those_of_the_definition() {
        use k8s_openapi::Resource;
        for kind in Kind::ALL {
            assert_eq!(kind.api_version(), format!("{}/{}", kind.group(), kind.stored_version()));
        }
        assert_eq!(KafkaTopic::URL_PATH_SEGMENT, Kind::KafkaTopic.plural());
    }
}
