//! The controller of the operator's own NetworkPolicy, which keeps tenants from its metrics.
//!
//! An operator that needs no policy looks once for a leftover one, and then makes no requests.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::time::Duration;

use futures::StreamExt;
use k8s_openapi::api::networking::v1::NetworkPolicySpec;
use kube::ResourceExt;
use kube::api::{DynamicObject, ListParams};
use kube::core::{Selector, SelectorExt};
use ottla_crds::Kind;
use ottla_model::names::Keys;
use ottla_model::{ObjectKind, tenancy};
use ottla_plan::scrapers::{OPERATOR_POLICY, OperatorPolicy, TenantsByCluster};
use serde::Deserialize;
use tokio::sync::Notify;

use crate::clusters::Key;
use crate::context::{Context, lock};
use crate::error::{Attempt, Error, Retries};
use crate::{apply, kubernetes, observe, owner, wake};

/// The least time between two passes. After a restart, every cluster triggers one.
const PASSES_APART: Duration = Duration::from_secs(1);

/// The grants for which this process has seen a KafkaTopic or a KafkaUser.
#[derive(Default)]
pub(crate) struct UsedGrants {
    keys: Mutex<BTreeSet<Key>>,
    added: Notify,
}

impl UsedGrants {
    /// Records a grant, and wakes the controller if it is new.
    pub(crate) fn insert(&self, key: &Key) {
        if lock(&self.keys).insert(key.clone()) {
            self.added.notify_one();
        }
    }
}

/// Keeps the policy up to date until `stop` completes.
pub(crate) async fn run(context: &Context, stop: impl Future<Output = ()>) {
    tokio::select! {
        () = stop => {}
        () = follow(context) => {}
    }
}

async fn follow(context: &Context) {
    let settings = &context.settings.plan;
    let watch = || wake::changes(&context.watch_client, &settings.operator_namespace, ObjectKind::NetworkPolicy);
    let (mut clusters, mut policies) = (std::pin::pin!(context.clusters.changes()), None);
    let (retries, mut is_active, mut reported) = (Retries::default(), true, None);
    loop {
        let mut wait = context.settings.full_interval;
        let known = context.clusters.tenants_by_cluster();
        lock(&context.used_grants.keys)
            .retain(|(tenant, cluster)| known.get(cluster).is_some_and(|tenants| tenants.contains(tenant)));
        if is_active || known.values().any(|tenants| !tenants.is_empty()) {
            match reconcile(context, known).await {
                Ok(policy) => {
                    retries.settled(OPERATOR_POLICY);
                    is_active = policy.is_needed(settings);
                    policies = is_active.then(|| policies.take().unwrap_or_else(watch));
                    if let Some(other) = policy.other.as_ref().filter(|_| policy.other != reported) {
                        tracing::info!(
                            "NetworkPolicy {other} selects the operator, so it must protect the operator's metrics"
                        );
                    }
                    reported = policy.other;
                }
                Err(error) => {
                    (is_active, wait) = (true, retries.failed(OPERATOR_POLICY));
                    tracing::warn!(%error, ?wait, "failed to update the NetworkPolicy that protects the operator's metrics");
                }
            }
        }
        tokio::time::sleep(PASSES_APART).await;
        tokio::select! {
            Some(()) = clusters.next() => {}
            () = context.used_grants.added.notified() => {}
            Some(()) = async { policies.as_mut()?.next().await } => {}
            () = tokio::time::sleep(wait) => {}
        }
    }
}

/// Makes one pass, and returns what it has found. `known` has every cluster that the operator runs, with or without tenants.
async fn reconcile(context: &Context, known: TenantsByCluster) -> Result<OperatorPolicy, Error> {
    let (client, settings) = (&context.client, &context.settings.plan);
    let namespace = &settings.operator_namespace;
    let mut policy = OperatorPolicy { tenants: known, ..OperatorPolicy::default() };
    policy.present = match observe::get(client, namespace, &ObjectKind::NetworkPolicy.named(OPERATOR_POLICY)).await {
        // An operator without tenants needs no rights in its own namespace.
        Err(error) if error.denial().is_some() && !policy.is_needed(settings) => None,
        read => read?,
    };
    for (cluster, tenants) in policy.recorded_tenants() {
        if !policy.tenants.contains_key(&cluster) && !is_gone(context, &cluster).await {
            policy.tenants.insert(cluster, tenants);
        }
    }
    policy.retain_used_grants(&lock(&context.used_grants.keys));
    if policy.is_needed(settings) {
        observe_surroundings(context, &mut policy).await?;
    }
    if let Some(action) = policy.plan(settings) {
        tracing::info!(namespace, "{action}");
        apply::single(context, namespace, &action, policy.present.as_ref()).await?;
    }
    Ok(policy)
}

/// Returns whether a Kafka resource is known to be deleted, or its namespace is no longer watched.
async fn is_gone(context: &Context, cluster: &str) -> bool {
    let (Some(namespace), name) = tenancy::split(cluster) else { return true };
    let is_watched = context.namespaces().iter().any(|watched| watched.as_ref().is_none_or(|one| one == namespace));
    !is_watched
        || matches!(observe::any(&context.client, &owner::reference(Kind::Kafka, namespace, name)).await, Ok(None))
}

/// Reads the account of the operator's pod, and the other policies that select it.
async fn observe_surroundings(context: &Context, policy: &mut OperatorPolicy) -> Result<(), Error> {
    let (client, settings) = (&context.client, &context.settings.plan);
    let (namespace, mut labels) = (&settings.operator_namespace, settings.operator_labels.clone());
    // An operator outside Kubernetes has no pod.
    if let Some(pod) = observe::get(client, namespace, &ObjectKind::Pod.named(&context.settings.instance)).await? {
        labels.extend(Keys::deserialize(&pod.body["metadata"]["labels"]).unwrap_or_default());
        let account =
            ObjectKind::ServiceAccount.named(pod.body["spec"]["serviceAccountName"].as_str().unwrap_or("default"));
        policy.account = observe::get(client, namespace, &account).await?;
    }
    let all = kubernetes::objects(client, namespace, ObjectKind::NetworkPolicy).list(&ListParams::default()).await;
    let all = all.attempt(|| format!("list the NetworkPolicies in {namespace}"))?;
    let selecting = all.iter().filter(|other| selects_for_ingress(other, &labels));
    policy.other = selecting.map(ResourceExt::name_any).find(|name| name != OPERATOR_POLICY);
    Ok(())
}

/// Returns whether a policy governs the connections to a pod with these labels.
fn selects_for_ingress(policy: &DynamicObject, labels: &Keys) -> bool {
    let spec = NetworkPolicySpec::deserialize(&policy.data["spec"]).unwrap_or_default();
    spec.policy_types.iter().flatten().any(|direction| direction == "Ingress")
        && Selector::try_from(spec.pod_selector.unwrap_or_default()).is_ok_and(|selector| selector.matches(labels))
}
