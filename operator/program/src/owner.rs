//! A custom resource of any kind, as the owner of objects, a status and events. The code that reads and writes those
//! takes an [`Owner`], so that it is compiled once for all kinds.

use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use ottla_crds::raw::{RawResource, WorkerResource};
use ottla_crds::{Kind, Marker};
pub(crate) use ottla_plan::binding::Reference;
use serde_json::Value;

/// A custom resource without its spec.
#[derive(Clone, Copy)]
pub(crate) struct Owner<'a> {
    /// Its kind.
    pub(crate) kind: Kind,
    /// Its metadata.
    pub(crate) metadata: &'a ObjectMeta,
    /// Its status when it was read.
    pub(crate) status: &'a Value,
}

impl<'a> Owner<'a> {
    /// Returns the resource's name.
    pub(crate) fn name(self) -> &'a str {
        self.metadata.name.as_deref().unwrap_or_default()
    }

    /// Returns the resource's namespace.
    pub(crate) fn namespace(self) -> &'a str {
        self.metadata.namespace.as_deref().unwrap_or_default()
    }

    /// Returns the reference that events carry.
    pub(crate) fn object_reference(self) -> ObjectReference {
        ObjectReference {
            api_version: Some(self.kind.api_version().to_owned()),
            kind: Some(self.kind.name().to_owned()),
            name: self.metadata.name.clone(),
            namespace: self.metadata.namespace.clone(),
            uid: self.metadata.uid.clone(),
            ..ObjectReference::default()
        }
    }
}

impl<'a, K: Marker> From<&'a RawResource<K>> for Owner<'a> {
    fn from(resource: &'a RawResource<K>) -> Owner<'a> {
        Owner { kind: K::KIND, metadata: &resource.metadata, status: resource.status.json() }
    }
}

impl<'a> From<&'a WorkerResource> for Owner<'a> {
    fn from(resource: &'a WorkerResource) -> Owner<'a> {
        Owner { kind: resource.kind, metadata: &resource.metadata, status: &resource.status }
    }
}

impl std::fmt::Display for Owner<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}/{}", self.kind.name(), self.namespace(), self.name())
    }
}

/// Returns the reference to a resource.
pub(crate) fn reference(kind: Kind, namespace: &str, name: &str) -> Reference {
    Reference { kind, namespace: namespace.to_owned(), name: name.to_owned() }
}

/// Returns the kind of resource that an object was created for, given its label `strimzi.io/kind`. The label
/// `strimzi.io/cluster` is not enough, because a Kafka and a KafkaConnect may have the same name.
pub(crate) fn kind_of(label: Option<&str>) -> Kind {
    label.and_then(Kind::from_name).filter(|kind| kind.runs_clients()).unwrap_or(Kind::Kafka)
}
