//! A Kubernetes object, planned or observed: a key and a document.
//!
//! Documents are untyped, so that one comparison, one printer and one apply serve all kinds. `render` builds them from
//! the Kubernetes types, so that no field name is spelled by hand.

use core::fmt;

use serde::Serialize;
use serde_json::Value;

/// The kinds that the operator creates or reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ObjectKind {
    /// The identity of pods.
    ServiceAccount,
    /// Configuration.
    ConfigMap,
    /// Certificates and keys.
    Secret,
    /// A request to cert-manager for a certificate.
    Certificate,
    /// DNS names and addresses.
    Service,
    /// External access to a Service.
    Ingress,
    /// External access on OpenShift.
    Route,
    /// External access through a Gateway.
    TlsRoute,
    /// Limits who may connect.
    NetworkPolicy,
    /// Limits how many nodes may be down.
    PodDisruptionBudget,
    /// Storage. The StatefulSet creates claims, and the operator resizes and labels them.
    PersistentVolumeClaim,
    /// The nodes of a pool.
    StatefulSet,
    /// The servers of a bridge or a registry.
    Deployment,
    /// The user that a registry connects as.
    KafkaUser,
    /// Builds an image with the plugins of Kafka Connect.
    Job,
    /// A node. The StatefulSet creates pods, and the operator deletes them to restart them.
    Pod,
    /// Strimzi's replacement for StatefulSets. Only an adoption writes it.
    StrimziPodSet,
}

/// Identifies an object within the namespace of its resource.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ObjectKey {
    /// Its kind.
    pub kind: ObjectKind,
    /// Its name.
    pub name: String,
}

/// An object with its document. Its `Debug` output hides the contents of Secrets.
#[derive(Clone, PartialEq)]
pub struct Object {
    /// The kind and name.
    pub key: ObjectKey,
    /// The whole document.
    pub body: Value,
}

impl ObjectKind {
    /// All kinds, in the order in which a plan applies them: a pod's dependencies come before its StatefulSet.
    pub const ALL: [ObjectKind; 17] = [
        ObjectKind::ServiceAccount,
        ObjectKind::ConfigMap,
        ObjectKind::Secret,
        ObjectKind::Certificate,
        ObjectKind::Service,
        ObjectKind::Ingress,
        ObjectKind::Route,
        ObjectKind::TlsRoute,
        ObjectKind::NetworkPolicy,
        ObjectKind::PodDisruptionBudget,
        ObjectKind::PersistentVolumeClaim,
        ObjectKind::StatefulSet,
        ObjectKind::Deployment,
        ObjectKind::KafkaUser,
        ObjectKind::Job,
        ObjectKind::Pod,
        ObjectKind::StrimziPodSet,
    ];

    /// Returns the name of the kind.
    pub const fn name(self) -> &'static str {
        match self {
            ObjectKind::ServiceAccount => "ServiceAccount",
            ObjectKind::ConfigMap => "ConfigMap",
            ObjectKind::Secret => "Secret",
            ObjectKind::Certificate => "Certificate",
            ObjectKind::Service => "Service",
            ObjectKind::Ingress => "Ingress",
            ObjectKind::Route => "Route",
            ObjectKind::TlsRoute => "TLSRoute",
            ObjectKind::NetworkPolicy => "NetworkPolicy",
            ObjectKind::PodDisruptionBudget => "PodDisruptionBudget",
            ObjectKind::PersistentVolumeClaim => "PersistentVolumeClaim",
            ObjectKind::StatefulSet => "StatefulSet",
            ObjectKind::Deployment => "Deployment",
            ObjectKind::KafkaUser => "KafkaUser",
            ObjectKind::Job => "Job",
            ObjectKind::Pod => "Pod",
            ObjectKind::StrimziPodSet => "StrimziPodSet",
        }
    }

    /// Returns the API group and version in which the kind is read and written.
    pub const fn api_version(self) -> &'static str {
        match self {
            ObjectKind::NetworkPolicy | ObjectKind::Ingress => "networking.k8s.io/v1",
            ObjectKind::Route => "route.openshift.io/v1",
            ObjectKind::TlsRoute => "gateway.networking.k8s.io/v1",
            ObjectKind::PodDisruptionBudget => "policy/v1",
            ObjectKind::StatefulSet | ObjectKind::Deployment => "apps/v1",
            ObjectKind::KafkaUser => ottla_crds::Kind::KafkaUser.api_version(),
            ObjectKind::Job => "batch/v1",
            ObjectKind::Certificate => "cert-manager.io/v1",
            // Strimzi before 0.49 serves only v1beta2, which the shell falls back to.
            ObjectKind::StrimziPodSet => "core.strimzi.io/v1",
            _ => "v1",
        }
    }

    /// Returns the plural used in URLs.
    pub const fn plural(self) -> &'static str {
        match self {
            ObjectKind::ServiceAccount => "serviceaccounts",
            ObjectKind::ConfigMap => "configmaps",
            ObjectKind::Secret => "secrets",
            ObjectKind::Certificate => "certificates",
            ObjectKind::Service => "services",
            ObjectKind::Ingress => "ingresses",
            ObjectKind::Route => "routes",
            ObjectKind::TlsRoute => "tlsroutes",
            ObjectKind::NetworkPolicy => "networkpolicies",
            ObjectKind::PodDisruptionBudget => "poddisruptionbudgets",
            ObjectKind::PersistentVolumeClaim => "persistentvolumeclaims",
            ObjectKind::StatefulSet => "statefulsets",
            ObjectKind::Deployment => "deployments",
            ObjectKind::KafkaUser => "kafkausers",
            ObjectKind::Job => "jobs",
            ObjectKind::Pod => "pods",
            ObjectKind::StrimziPodSet => "strimzipodsets",
        }
    }

    /// Parses the name of a kind.
    pub fn from_name(name: &str) -> Option<ObjectKind> {
        ObjectKind::ALL.into_iter().find(|kind| kind.name() == name)
    }

    /// Returns whether a cluster can serve clients while a change to such an object is still pending.
    pub const fn is_optional(self) -> bool {
        matches!(self, ObjectKind::PersistentVolumeClaim | ObjectKind::PodDisruptionBudget) || self.is_route()
    }

    /// Returns whether objects of the kind keep pods running.
    pub const fn has_pods(self) -> bool {
        matches!(self, ObjectKind::StatefulSet | ObjectKind::Deployment)
    }

    /// Returns whether the kind routes external traffic to a Service. Not every Kubernetes cluster has all of these
    /// kinds.
    pub const fn is_route(self) -> bool {
        matches!(self, ObjectKind::Ingress | ObjectKind::Route | ObjectKind::TlsRoute)
    }

    /// Returns whether the kind may be missing from the Kubernetes cluster, or forbidden to the operator.
    pub const fn may_be_unavailable(self) -> bool {
        matches!(self, ObjectKind::Certificate) || self.is_route()
    }

    /// Returns whether objects of the kind are only fetched by name, and never listed or watched. The right to list
    /// Secrets is the right to read them all, and few clusters have routes, use cert-manager, build images or run HTTP servers.
    pub const fn is_asked_for(self) -> bool {
        matches!(self, ObjectKind::Secret | ObjectKind::Job | ObjectKind::Deployment | ObjectKind::KafkaUser)
            || self.may_be_unavailable()
    }

    /// Returns the key of an object of this kind.
    pub fn named(self, name: impl Into<String>) -> ObjectKey {
        ObjectKey { kind: self, name: name.into() }
    }
}

impl ObjectKey {
    /// Parses the `Display` form of a key.
    pub fn from_text(text: &str) -> Option<ObjectKey> {
        let (kind, name) = text.split_once(' ')?;
        Some(ObjectKind::from_name(kind)?.named(name))
    }
}

impl fmt::Display for ObjectKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kind.name(), self.name)
    }
}

impl Object {
    /// Creates an object from a typed Kubernetes resource.
    pub fn new(kind: ObjectKind, typed: &impl Serialize) -> Object {
        let mut body = serde_json::to_value(typed).expect("Kubernetes' types are trees of plain values");
        body["apiVersion"] = kind.api_version().into();
        body["kind"] = kind.name().into();
        let name = body["metadata"]["name"].as_str().expect("whoever renders an object names it").to_owned();
        Object { key: kind.named(name), body }
    }

    /// Returns the document with the values of a Secret hidden.
    pub fn shown(&self) -> Value {
        let mut body = self.body.clone();
        if self.key.kind == ObjectKind::Secret {
            // kubectl writes the whole manifest there.
            let annotations = body["metadata"]["annotations"].as_object_mut();
            annotations.map(|all| all.remove("kubectl.kubernetes.io/last-applied-configuration"));
            let data = body["data"].as_object_mut().into_iter().flatten();
            data.for_each(|(_, value)| *value = Value::from("(hidden)"));
        }
        body
    }

    /// Wraps a document from the API server. Returns `None` unless it has a name and a known `kind`; items of a list
    /// lack the kind, so the caller must add it.
    pub fn observed(body: Value) -> Option<Object> {
        let kind = ObjectKind::from_name(body["kind"].as_str()?)?;
        let name = body["metadata"]["name"].as_str()?.to_owned();
        Some(Object { key: kind.named(name), body })
    }
}

impl fmt::Debug for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Object").field("key", &self.key).field("body", &self.shown()).finish()
    }
}
