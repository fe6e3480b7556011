//! The controller of Kafka Connect and MirrorMaker: KafkaConnect, KafkaConnectS2I, KafkaMirrorMaker2, KafkaMirrorMaker
//! and KafkaConnector resources.
//!
//! The pods of a cluster of workers, its REST API, and each of its connectors are separate items of one [`crate::queue`], so a
//! call that hangs delays only the item that made it. Items share no lock. They exchange their latest results through a
//! [`Cluster`], and wake each other when a result changes.
//!
//! Reading order: [`workers`] reconciles the pods, [`connectors`] the
//! connectors of a KafkaConnect, and [`mirror`] those of a mirror. [`outcome`] writes the results of the last two.

mod connectors;
mod grants;
mod link;
mod mirror;
mod outcome;
#[cfg(test)]
mod tests;
mod workers;

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::BoxStream;
use kube::ResourceExt;
use ottla_administration::connectors::MirrorPasses;
use ottla_crds::Kind;
use ottla_model::names;
use serde_json::Value;
use tokio::time::Instant;

use self::link::Link;
use crate::compact::CompactAny;
use crate::context::{Context, lock};
use crate::error::Error;
use crate::observe;
use crate::owner::{Reference, reference};
use crate::queue::{Item, Part, Queue};
use crate::resources::{self, Change, Resources};
use crate::watched::Caches;

/// The state of the controller. No borrow is held across an await.
struct Connect<'a> {
    context: &'a Context,
    caches: Caches,
    /// The metrics read them too.
    resources: Arc<Mutex<Resources>>,
    queue: RefCell<Queue>,
    clusters: RefCell<BTreeMap<Reference, Cluster>>,
    /// The resources that a pass over connectors has patched, until the cache is known to show that.
    patched: RefCell<BTreeSet<Reference>>,
    /// The annotations whose requests were carried out, but which could not be removed yet.
    unremoved: RefCell<BTreeMap<Reference, names::Keys>>,
}

/// The latest results of the passes over one cluster of workers.
#[derive(Default)]
struct Cluster {
    /// The result of the pass over its pods. `None` from a change of the resource until the next pass.
    link: Option<Rc<Link>>,
    /// The connector plugins that its workers have listed.
    plugins: Option<Vec<Value>>,
    /// The connectors that have failed while Strimzi serves them, or why that is unknown. `None` at other times.
    failed: Option<Result<Vec<String>, String>>,
    /// The status of a mirror's connectors.
    mirrored: Option<mirror::Mirrored>,
    /// The passes over a mirror's connectors, which may outlast the item that started them.
    passes: MirrorPasses,
}

/// Reconciles the resources in the namespaces of `caches` until `stop` completes. `woken` yields the resources whose
/// objects have changed.
pub(crate) async fn run(
    context: &Context,
    caches: Caches,
    woken: BoxStream<'static, Reference>,
    stop: impl Future<Output = ()>,
) {
    let kinds = [&Kind::WORKERS[..], &[Kind::KafkaConnector]].concat();
    let connect = Connect::new(context, caches);
    let woken = woken.map(|cluster| connect.on_object(&cluster));
    let (on_change, pass) = (|change: &Change| connect.on_change(change), async |item: &Item| connect.pass(item).await);
    let state = (&connect.resources, &connect.queue);
    resources::run((context, &connect.caches), state, &kinds, woken, on_change, pass, stop).await;
}

impl<'a> Connect<'a> {
    fn new(context: &'a Context, caches: Caches) -> Connect<'a> {
        Connect {
            context,
            caches,
            resources: Arc::default(),
            queue: RefCell::default(),
            clusters: RefCell::default(),
            patched: RefCell::default(),
            unremoved: RefCell::default(),
        }
    }

    fn on_change(&self, Change { id, versions }: &Change) {
        if id.kind == Kind::KafkaConnector {
            // If the label has changed, one cluster loses the connector and another gets it.
            for version in versions {
                self.wake(&connectors::cluster_of(version), Part::Connector(id.name.clone()));
            }
            // Workers that are down learn of the change from their start list.
            for (host, cluster) in &*self.clusters.borrow() {
                if host.namespace == id.namespace && cluster.link.as_ref().is_some_and(|link| link.ready == 0) {
                    self.wake(host, Part::Workers);
                }
            }
            // Without a label, only a survey finds the cluster that still runs the connector.
            if versions.first().is_some_and(|old| connectors::cluster_of(old).name.is_empty()) {
                let clusters = self.clusters.borrow();
                let hosts = clusters.keys().filter(|host| host.namespace == id.namespace && !host.kind.is_mirror());
                hosts.for_each(|host| self.wake(host, Part::Api));
            }
            return;
        }
        self.wake(id, Part::Workers);
        for (other, cluster) in &mut *self.clusters.borrow_mut() {
            if other == id {
                // The change may forbid further calls, for example by pausing the resource.
                cluster.link = None;
            } else if other.kind.is_mirror() || cluster.link.as_ref().is_some_and(|link| link.is_conflicting) {
                // A mirror must stop writing to a topic that has become a storage topic.
                self.wake(other, Part::Workers);
            }
        }
    }

    fn on_object(&self, cluster: &Reference) {
        if self.resources().get(cluster).is_some() {
            self.wake(cluster, Part::Workers);
        }
    }

    /// Runs one item. Returns the delay until its next run, if it asks for one or fails.
    async fn pass(&self, item: &Item) -> Option<Duration> {
        let (context, cluster) = (self.context, &item.cluster);
        let Reference { kind, namespace, name } = cluster;
        let again = match &item.part {
            Part::Workers => context.timed(*kind, namespace, name, Box::pin(self.reconcile_workers(cluster))).await,
            Part::Api if kind.is_mirror() => {
                // The name keeps its backoff apart from that of the pods.
                let name = format!("{name} (connectors)");
                context.timed(*kind, namespace, &name, Box::pin(self.reconcile_mirror(cluster))).await
            }
            Part::Api => Ok(Box::pin(self.survey(cluster)).await),
            Part::Connector(name) => {
                let work = Box::pin(self.reconcile_connector(cluster, name));
                context.timed(Kind::KafkaConnector, namespace, name, work).await
            }
        };
        again.unwrap_or_else(Some)
    }

    fn wake(&self, cluster: &Reference, part: Part) {
        self.queue.borrow_mut().schedule(Item { cluster: cluster.clone(), part }, Instant::now());
    }

    /// Wakes the KafkaConnectors that name a cluster.
    fn wake_connectors(&self, cluster: &Reference) {
        if cluster.kind.is_mirror() {
            return;
        }
        let named = reference(Kind::KafkaConnect, &cluster.namespace, &cluster.name);
        for (id, resource) in self.resources().of_kind(Kind::KafkaConnector) {
            if connectors::cluster_of(resource) == named {
                self.wake(&named, Part::Connector(id.name.clone()));
            }
        }
    }

    /// Returns a resource with everything that passes over its connectors have written. A stale status or annotation
    /// would make a pass repeat a restart. Most passes write nothing, and are followed by no request.
    async fn latest(&self, id: &Reference) -> Result<Option<Arc<CompactAny>>, Error> {
        if !self.patched.borrow().contains(id) {
            return Ok(self.resources().get(id));
        }
        let _permit = self.context.writes.acquire().await;
        let fresh = observe::any(&self.context.client, id).await?.map(Arc::new);
        let version = |resource: &Option<Arc<CompactAny>>| resource.as_ref().map(|found| found.resource_version());
        if version(&fresh) == version(&self.resources().get(id)) {
            self.patched.borrow_mut().remove(id);
        }
        Ok(fresh)
    }

    fn link(&self, cluster: &Reference) -> Option<Rc<Link>> {
        self.clusters.borrow().get(cluster)?.link.clone()
    }

    fn resources(&self) -> MutexGuard<'_, Resources> {
        lock(&self.resources)
    }
}
