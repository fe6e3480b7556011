//! The API server as the store of a balancer.

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use k8s_openapi::apimachinery::pkg::apis::meta::v1::ObjectMeta;
use kube::api::{Api, ApiResource, DeleteParams, DynamicObject, GroupVersionKind, ListParams, Patch, PatchParams};
use kube::api::{PostParams, Preconditions};
use kube::runtime::events::EventType;
use ottla_administration::balancer::{Store, Write};
use ottla_balancing::automatic::FINALIZER;
use ottla_balancing::{Cluster, Event};
use ottla_crds::Kind;
use ottla_crds::raw::KafkaRebalance;
use ottla_model::ObjectKind;
use serde_json::{Value, json};

use super::resources::Resources;
use super::{Slot, lock};
use crate::compact::CompactAny;
use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::owner::Owner;
use crate::{finalizer, kubernetes, observe, report};

const KIND: Kind = Kind::KafkaRebalance;
/// How long a list of resources is used although the watch has reported no change. A watch can miss changes.
const LIST_AGE_MAX: Duration = Duration::from_secs(600);

/// The store for one pass.
pub(super) struct ApiStore<'a> {
    pub(super) context: &'a Context,
    pub(super) cluster: &'a Cluster,
    pub(super) resources: &'a Resources,
    pub(super) slot: &'a Slot,
    /// The resources that the cluster uses, and when they were listed.
    pub(super) listed: &'a mut Option<(Instant, Vec<KafkaRebalance>)>,
}

impl Store for ApiStore<'_> {
    type Error = Error;

    /// The watch only says when to list, because it may not show this balancer's own writes yet.
    async fn rebalances(&mut self) -> Result<Vec<KafkaRebalance>, Error> {
        let Cluster { namespace, name, .. } = self.cluster;
        let is_old = self.listed.as_ref().is_none_or(|(at, _)| LIST_AGE_MAX <= at.elapsed());
        let may_have_any =
            || self.resources.has_any(namespace, name) || self.has_resources() || self.cluster.has_memory;
        if self.slot.is_stale.swap(false, Ordering::Relaxed) || (is_old && may_have_any()) {
            let api = kubernetes::of_kind(&self.context.client, Some(namespace), KIND);
            let found = match api.list(&ListParams::default()).await {
                Err(error) if kubernetes::is_absent(&error) => Ok(Vec::new()),
                found => found.map(|found| found.items),
            };
            self.slot.is_stale.fetch_or(found.is_err(), Ordering::Relaxed);
            let found = found.attempt(|| format!("list the KafkaRebalances in {namespace}"))?;
            let used = found.iter().map(CompactAny::typed).filter(|one| self.cluster.uses(one));
            let used: Vec<KafkaRebalance> = used.collect();
            *lock(&self.slot.used) = used.iter().map(|one| one.name().to_owned()).collect();
            *self.listed = Some((Instant::now(), used));
        }
        Ok(self.listed.iter().flat_map(|(_, listed)| listed).cloned().collect())
    }

    async fn config_map(&mut self, name: &str) -> Result<Option<Value>, Error> {
        let found =
            observe::get(&self.context.client, &self.cluster.namespace, &ObjectKind::ConfigMap.named(name)).await;
        Ok(found?.map(|object| object.body))
    }

    async fn write(&mut self, write: Write<'_>) -> Result<(), Error> {
        let (client, namespace) = (&self.context.client, &self.cluster.namespace);
        if !matches!(write, Write::ConfigMap(_) | Write::Event(..)) {
            self.slot.is_stale.store(true, Ordering::Relaxed);
        }
        match write {
            Write::ConfigMap(object) => {
                let (api, params) = (
                    kubernetes::objects(client, namespace, object.key.kind),
                    PatchParams::apply(kubernetes::FIELD_MANAGER),
                );
                let done = api.patch(&object.key.name, &params.force(), &Patch::Apply(&object.body)).await;
                done.map(drop).attempt(|| format!("apply {}", object.key))
            }
            Write::Create(resource) => create(self.context, resource).await,
            Write::Delete(resource) => delete(self.context, resource).await,
            Write::Status(resource, status) => report::status(client, resource.into(), status).await,
            Write::Answer(resource, answered) => report::answered(client, resource.into(), answered).await,
            Write::Event(resource, event) => {
                self.publish(resource, event).await;
                Ok(())
            }
        }
    }
}

impl ApiStore<'_> {
    /// Returns whether the cluster had any KafkaRebalance at the last listing.
    pub(super) fn has_resources(&self) -> bool {
        self.listed.as_ref().is_some_and(|(_, listed)| !listed.is_empty())
    }

    /// Publishes an error that lasts until someone installs the definition or grants a permission. A scale-down would
    /// otherwise wait without a visible reason.
    pub(super) async fn report_denial(&self, error: Option<&Error>) {
        if let Some(why) = error.and_then(Error::denial) {
            let note = format!(
                "{why}; no replicas move meanwhile. Check that the definitions and roles of this release are installed"
            );
            self.publish(None, &Event { is_warning: true, reason: "RebalanceDenied", note }).await;
        }
    }

    async fn publish(&self, resource: Option<&KafkaRebalance>, event: &Event) {
        let Cluster { name, namespace, owner, .. } = self.cluster;
        let (name, namespace, uid) = (Some(name.clone()), Some(namespace.clone()), Some(owner.uid.clone()));
        let metadata = ObjectMeta { name, namespace, uid, ..ObjectMeta::default() };
        let subject =
            resource.map_or(Owner { kind: Kind::Kafka, metadata: &metadata, status: &Value::Null }, Owner::from);
        tracing::info!(resource = %subject, reason = event.reason, "{}", event.note);
        let type_ = if event.is_warning { EventType::Warning } else { EventType::Normal };
        report::event(self.context, subject, type_, event.reason, "Rebalance", event.note.clone(), None).await;
    }
}

async fn create(context: &Context, resource: &KafkaRebalance) -> Result<(), Error> {
    let version = GroupVersionKind::gvk(KIND.group(), KIND.stored_version(), KIND.name());
    let of_kind = ApiResource::from_gvk_with_plural(&version, KIND.plural());
    let api = Api::<DynamicObject>::namespaced_with(context.client.clone(), resource.namespace(), &of_kind);
    let object = serde_json::from_value(json!(resource)).expect("a resource is an object with metadata");
    let params = PostParams { field_manager: Some(kubernetes::FIELD_MANAGER.to_owned()), ..PostParams::default() };
    api.create(&params, &object).await.map(drop).attempt(|| format!("create {}", Owner::from(resource)))
}

/// Deletes a generated resource, together with its finalizer.
pub(super) async fn delete(context: &Context, resource: &KafkaRebalance) -> Result<(), Error> {
    finalizer::remove(context, resource.into(), FINALIZER).await?;
    let preconditions = Preconditions { uid: resource.metadata.uid.clone(), resource_version: None };
    let api = kubernetes::of_kind(&context.client, Some(resource.namespace()), KIND);
    match api.delete(resource.name(), &DeleteParams::background().preconditions(preconditions)).await {
        Err(error) if kubernetes::is_absent(&error) => Ok(()),
        done => done.map(drop).attempt(|| format!("delete {}", Owner::from(resource))),
    }
}
