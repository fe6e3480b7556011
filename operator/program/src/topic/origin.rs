//! The context that a cluster's KafkaTopics depend on: the Kafka resource, the KafkaTopic CRD, and the namespace that
//! the cluster watches.
//!
//! If one of the first two is deleted, or the cluster switches to another namespace, KafkaTopics disappear although
//! nobody asked to delete a topic. So a topic is deleted only if all three are the same as when the operator began to
//! manage it. For a tenant, its namespace must also be the same object: one that was deleted and created again is
//! empty.

use core::fmt;

use k8s_openapi::api::core::v1::Namespace;
use k8s_openapi::apiextensions_apiserver::pkg::apis::apiextensions::v1::CustomResourceDefinition;
use kube::api::Api;
use kube::{Resource, ResourceExt};
use ottla_crds::{GROUP, Kind};

use crate::clusters::{Key, tenant_of};
use crate::compact::CompactKafka;
use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes;

/// The identity of the context in which KafkaTopics exist.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Origin {
    /// The uid of the Kafka resource.
    pub(super) kafka: String,
    /// The uid of the KafkaTopic CRD; empty if the operator may not read it.
    definition: String,
    /// The namespace of the KafkaTopics, unless it is that of the Kafka resource.
    elsewhere: Option<String>,
    /// The tenant, if the KafkaTopics are a tenant's.
    pub(super) tenant: Option<Tenant>,
}

/// The namespace of a tenant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Tenant {
    pub(super) namespace: String,
    /// Empty if the namespace is missing or being deleted.
    uid: String,
}

impl Tenant {
    /// Reads the namespace of a key, if it is a tenant's.
    pub(super) async fn read(context: &Context, key: &Key) -> Result<Option<Tenant>, Error> {
        let Some(namespace) = tenant_of(key) else { return Ok(None) };
        let uid = namespace_uid(context, namespace).await.attempt(|| format!("read the namespace {namespace}"))?;
        Ok(Some(Tenant { namespace: namespace.to_owned(), uid: uid.unwrap_or_default() }))
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.kafka, self.definition)?;
        self.elsewhere.iter().try_for_each(|namespace| write!(f, " {namespace}"))?;
        self.tenant.iter().try_for_each(|tenant| write!(f, " {}", tenant.uid))
    }
}

impl Origin {
    /// Reads the current origin of a cluster's KafkaTopics in a namespace. Returns `None` if the Kafka resource or the
    /// CRD is gone or being deleted.
    pub(super) async fn read(
        context: &Context,
        cluster: &Key,
        namespace: &str,
        tenant: Option<Tenant>,
    ) -> Result<Option<Origin>, Error> {
        let kafkas: Api<CompactKafka> = Api::namespaced(context.client.clone(), &cluster.0);
        let kafka =
            live_uid(kafkas.get(&cluster.1).await).attempt(|| format!("read Kafka {}/{}", cluster.0, cluster.1))?;
        let definitions: Api<CustomResourceDefinition> = Api::all(context.client.clone());
        let name = format!("{}.{GROUP}", Kind::KafkaTopic.plural());
        let definition = match live_uid(definitions.get_metadata(&name).await) {
            // Not every installation grants this permission.
            Err(error) if is_forbidden(&error) => Some(String::new()),
            definition => definition.attempt(|| format!("read the definition {name}"))?,
        };
        let elsewhere = (namespace != cluster.0).then(|| namespace.to_owned());
        Ok(kafka.zip(definition).map(|(kafka, definition)| Origin { kafka, definition, elsewhere, tenant }))
    }
}

/// Returns whether a namespace exists and is not being deleted. A 403 counts as being deleted, because a terminating
/// namespace loses its RoleBindings along with everything else.
pub(super) async fn is_staying(context: &Context, namespace: &str) -> Result<bool, Error> {
    match namespace_uid(context, namespace).await {
        Err(error) if is_forbidden(&error) => Ok(false),
        found => Ok(found.attempt(|| format!("read the namespace {namespace}"))?.is_some()),
    }
}

async fn namespace_uid(context: &Context, namespace: &str) -> kube::Result<Option<String>> {
    live_uid(Api::<Namespace>::all(context.client.clone()).get_metadata(namespace).await)
}

/// Returns the uid of an object if it exists and is not being deleted.
fn live_uid<K: Resource>(found: kube::Result<K>) -> kube::Result<Option<String>> {
    match found {
        Ok(object) if object.meta().deletion_timestamp.is_some() => Ok(None),
        Ok(object) => Ok(Some(object.uid().unwrap_or_default())),
        Err(error) if kubernetes::is_absent(&error) => Ok(None),
        Err(error) => Err(error),
    }
}

fn is_forbidden(error: &kube::Error) -> bool {
    matches!(error, kube::Error::Api(status) if status.code == 403)
}
