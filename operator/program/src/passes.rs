//! The event loop for KafkaTopics and KafkaUsers. Runs one pass at a time per cluster and namespace, and all clusters
//! concurrently, so an unresponsive cluster delays only its own resources.
//!
//! It feeds watch events and cluster changes into [`Members`], and hands the due batches to a [`Reconciler`].

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::stream::FuturesUnordered;
use futures::{FutureExt, Stream, StreamExt, TryStreamExt};
use kube::runtime::watcher::Event;
use kube::runtime::{WatchStreamExt, watcher};
use ottla_crds::{Kind, Marker};
use ottla_watch::Growing;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep_until};

use crate::clusters::{Clusters, Key, Link, tenant_of};
use crate::compact::CompactResource;
use crate::context::{Context, lock};
use crate::members::{Batch, Done, Members};
use crate::metrics::Present;
use crate::session::TENANT_PASSES_MAX;
use crate::{kubernetes, wake};

/// How long to sleep when nothing is due. Any event ends the sleep early.
const IDLE: Duration = Duration::from_secs(3600);

/// The reconciler for one kind of resource.
pub(crate) trait Reconciler {
    /// The kind.
    type Kind: Marker;
    /// The per-cluster state that is kept between passes.
    type Memory: Default;

    /// Returns the clusters, by the namespace of their resources of this kind.
    fn links(&self, clusters: &Clusters) -> BTreeMap<Key, Arc<Link>>;

    /// Returns the namespaces and names of resources that become due for a reason that their watch does not report.
    fn woken(&self) -> impl Stream<Item = Key> {
        futures::stream::pending()
    }

    /// Reconciles a batch. Never fails: failed resources are scheduled for a later batch.
    fn pass(&self, batch: Batch<Self::Kind, Self::Memory>) -> impl Future<Output = Done<Self::Kind, Self::Memory>>;
}

/// The resources of a kind, also read by the metrics.
pub(crate) type Shared<K, M> = Arc<Mutex<Members<K, M>>>;

/// Registers the resources that name a cluster with the metrics.
pub(crate) fn count<K: Marker, M: Default + Send + 'static>(context: &Context, members: &Shared<K, M>) {
    let members = Arc::clone(members);
    context.metrics.count(K::KIND, move || {
        let members = lock(&members);
        let ours = members.iter().filter(|resource| resource.cluster().is_some());
        ours.map(Present::of).collect()
    });
}

/// Reconciles the resources of one namespace, or of all, until `stop` completes. Running passes are allowed to finish.
pub(crate) async fn run<C: Reconciler>(
    context: &Context,
    namespace: Option<&str>,
    members: &Shared<C::Kind, C::Memory>,
    reconciler: &C,
    stop: impl Future<Output = ()>,
) {
    let api = kubernetes::resources::<CompactResource<C::Kind>>(&context.watch_client, namespace);
    // Watch unlabelled resources too, so that removing the label is not mistaken for a deletion.
    let events = wake::log_errors(watcher(api, watcher::Config::default()).backoff(Growing::default()));
    let events = events.inspect_ok(|event| {
        if let Event::Apply(resource) | Event::InitApply(resource) | Event::Delete(resource) = event {
            context.metrics.on_watched(C::Kind::KIND, resource);
            context.dependents.wake(C::Kind::KIND, resource.namespace(), resource.name());
        }
    });
    let (mut events, mut stop) = (std::pin::pin!(events), std::pin::pin!(stop));
    let mut changes = std::pin::pin!(context.clusters.changes());
    let mut woken = std::pin::pin!(reconciler.woken());
    let links = || {
        let mut links = reconciler.links(&context.clusters);
        links.retain(|(home, _), _| namespace.is_none_or(|namespace| namespace == home));
        links
    };
    lock(members).follow(&links(), Instant::now());
    let turns = Turns { ungranted: Semaphore::new(TENANT_PASSES_MAX), is_stopping: false.into() };
    let mut passes = FuturesUnordered::new();
    loop {
        while let Some(batch) = { lock(members).take(Instant::now()) } {
            for gone in &batch.gone {
                context.gone(C::Kind::KIND, gone.namespace(), gone.name());
            }
            let served = if batch.link.is_some() { batch.members.len() } else { 0 };
            let levels = batch.link.as_ref().map(|link| link.log_levels).unwrap_or_default();
            let level = if C::Kind::KIND == Kind::KafkaUser { levels.users } else { levels.topics };
            let pass = turns.pass(reconciler, batch).inspect(move |done| {
                tracing::debug!(
                    kind = C::Kind::NAME,
                    namespace = done.key.0,
                    cluster = done.key.1,
                    served,
                    "finished a batch"
                );
            });
            passes.push(ottla_logging::at_level(level, pass));
        }
        let next = { lock(members).next() };
        tokio::select! {
            () = &mut stop => break,
            Some(Ok(event)) = events.next() => lock(members).on_event(event, Instant::now()),
            Some(()) = changes.next() => lock(members).follow(&links(), Instant::now()),
            Some(key) = woken.next() => lock(members).make_due(&key, Instant::now()),
            Some(done) = passes.next() => lock(members).settle(done, Instant::now()),
            () = sleep_until(next.unwrap_or_else(|| Instant::now() + IDLE)) => {}
        }
    }
    turns.is_stopping.store(true, Ordering::Relaxed);
    while passes.next().await.is_some() {}
}

/// Makes the passes of tenants take turns. A waiting one takes no memory but its batch.
struct Turns {
    /// Permits for the namespaces that have no grant. Each cluster has permits for its own tenants.
    ungranted: Semaphore,
    is_stopping: AtomicBool,
}

impl Turns {
    async fn pass<C: Reconciler>(&self, reconciler: &C, batch: Batch<C::Kind, C::Memory>) -> Done<C::Kind, C::Memory> {
        let link = batch.link.clone();
        let permits = link.as_ref().map_or(&self.ungranted, |link| &link.sessions.turns);
        let turn = if tenant_of(&batch.key).is_some() { permits.acquire().await.ok() } else { None };
        // Hundreds of waiting tenants would delay the next leader, or the passes that follow the new link. Only this
        // process knows the last state of `gone`.
        let is_moot = self.is_stopping.load(Ordering::Relaxed) || link.as_ref().is_some_and(|link| link.is_replaced());
        if turn.is_some() && is_moot && batch.gone.is_empty() {
            return Done { key: batch.key, memory: batch.memory, next: Vec::new(), gone: Vec::new(), again: None };
        }
        Box::pin(reconciler.pass(batch)).await
    }
}
