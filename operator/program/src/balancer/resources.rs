//! Watches KafkaRebalances: wakes the balancers that they concern, and reports on those that have no cluster.
//!
//! The kind is optional. Until its definition is installed and may be listed, balancers only assess their clusters.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use futures::{StreamExt, future};
use kube::runtime::reflector::{Store, store::Writer};
use kube::runtime::watcher;
use ottla_crds::Kind;
use ottla_crds::raw::KafkaRebalance;
use ottla_model::names;
use tokio::sync::{Notify, watch};

use super::{lock, store};
use crate::compact::CompactAny;
use crate::context::{Context, now};
use crate::error::Error;
use crate::metrics::Present;
use crate::watched::Failures;
use crate::{discovery, kubernetes, observe, owner, report, wake};

const KIND: Kind = Kind::KafkaRebalance;

/// The watched KafkaRebalances of one namespace, or of all.
pub(super) struct Resources {
    cache: Store<CompactAny>,
    /// Becomes true once the cache is filled, or the kind has turned out to be unavailable.
    is_known: watch::Receiver<bool>,
}

impl Resources {
    /// Waits until the cache shows which resources exist.
    pub(super) async fn wait_until_known(&self) {
        // An error means that the watch has ended, and the process with it.
        let _ = self.is_known.clone().wait_for(|is_known| *is_known).await;
    }

    /// Returns whether the cache has a resource for a cluster.
    pub(super) fn has_any(&self, namespace: &str, cluster: &str) -> bool {
        let is_meant = |one: &CompactAny| {
            one.0.namespace() == namespace && one.label(names::CLUSTER).is_none_or(|name| name == cluster)
        };
        self.cache.find(is_meant).is_some()
    }
}

/// Returns the resources, and the future that keeps them up to date.
pub(super) fn watch<'a>(
    context: &'a Context,
    namespace: Option<&'a str>,
) -> (Resources, impl Future<Output = ()> + 'a) {
    let writer = Writer::<CompactAny>::new(KIND);
    let (cache, (known, is_known)) = (writer.as_reader(), watch::channel(false));
    let resources = Resources { cache: cache.clone(), is_known };
    let watching = async move {
        discovery::optional(&context.client, namespace, KIND, || _ = known.send_replace(true)).await;
        context.metrics.count(KIND, {
            let cache = cache.clone();
            move || cache.state().iter().map(|one| Present::of(&one.0)).collect()
        });
        let events = watcher(kubernetes::of_kind(&context.watch_client, namespace, KIND), watcher::Config::default());
        let changed = Notify::new();
        let waking = wake::cached(events, writer, Failures::default()).for_each(|resource| {
            resource.iter().for_each(|resource| wake_balancers(context, resource));
            changed.notify_one();
            future::ready(())
        });
        let reporting = async {
            let _ = cache.wait_until_ready().await;
            known.send_replace(true);
            report_unserved(context, &cache, &changed).await;
        };
        future::join(waking, reporting).await;
    };
    (resources, watching)
}

/// Wakes the balancer of a resource's cluster, and the one that had it before its label changed. Any cluster of the
/// namespace may use a template.
fn wake_balancers(context: &Context, resource: &CompactAny) {
    let cluster = resource.label(names::CLUSTER).filter(|_| !ottla_balancing::is_template(&resource.typed()));
    let mut slots = context.balancers.slots(|(home, _)| home == resource.0.namespace());
    slots.retain(|slot| {
        cluster.is_none_or(|name| slot.cluster().is_some_and(|known| known.name == name))
            || lock(&slot.used).contains(resource.0.name())
    });
    for slot in slots {
        slot.is_stale.store(true, Ordering::Relaxed);
        slot.wake.notify_one();
    }
}

/// Keeps the statuses of the resources without a cluster up to date, forever.
async fn report_unserved(context: &Context, cache: &Store<CompactAny>, changed: &Notify) {
    let mut clusters = context.balancers.changes.subscribe();
    loop {
        let (mut delay, mut existing) = (context.settings.full_interval, BTreeMap::new());
        for resource in cache.state() {
            let resource: KafkaRebalance = resource.typed();
            let key = (resource.namespace().to_owned(), resource.label(names::CLUSTER).unwrap_or_default().to_owned());
            let has_work =
                ottla_balancing::awaits_release(&resource) || ottla_balancing::unserved(&resource, now()).is_some();
            if has_work && context.balancers.slots(|served| *served == key).is_empty() {
                let work = report_one(context, &resource, existing.entry(key).or_default());
                let done = context.timed(KIND, resource.namespace(), resource.name(), work).await;
                delay = delay.min(done.err().unwrap_or(delay));
            }
        }
        tokio::select! {
            () = changed.notified() => {}
            _ = clusters.changed() => {}
            () = tokio::time::sleep(delay) => {}
        }
    }
}

/// Reports on a resource that no balancer serves. `exists` caches whether its Kafka resource does, in which case that
/// belongs to another operator, or has not been reconciled yet.
async fn report_one(context: &Context, resource: &KafkaRebalance, exists: &mut Option<bool>) -> Result<(), Error> {
    if let (None, Some(cluster)) = (*exists, resource.label(names::CLUSTER).filter(|name| names::is_valid(name))) {
        let kafka =
            observe::any(&context.client, &owner::reference(Kind::Kafka, resource.namespace(), cluster)).await?;
        *exists = Some(kafka.is_some_and(|kafka| kube::Resource::meta(&kafka).deletion_timestamp.is_none()));
    }
    if *exists == Some(true) {
        return Ok(());
    }
    if ottla_balancing::awaits_release(resource) {
        return store::delete(context, resource).await;
    }
    match ottla_balancing::unserved(resource, now()) {
        Some(status) => report::status(&context.client, resource.into(), &status).await,
        None => Ok(()),
    }
}
