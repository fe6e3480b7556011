//! Runs one balancer for each cluster, which carries out its KafkaRebalances, its scaling and its healing.
//!
//! The reconciliation of a Kafka resource hands its facts to the balancer. A pass is triggered by a change of these
//! facts or of a KafkaRebalance, and periodically. While nothing happens, a pass sends no request to the API server and
//! keeps no connection to the brokers. `ottla_administration::balancer` is the pass itself.

mod metrics;
mod resources;
mod store;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use ottla_administration::balancer::{Balancer, Figures};
use ottla_balancing::Cluster;
use ottla_crds::Kind;
use ottla_plan::rules::logging::OperatorLevels;
use tokio::sync::{Notify, Semaphore, watch};

pub(crate) use self::metrics::register;
use self::resources::Resources;
use self::store::ApiStore;
use crate::clusters::Key;
use crate::context::{Context, lock, now};
use crate::error::Error;

/// How many balancers run a pass at the same time. Each holds all replicas of its cluster in memory meanwhile.
const PASSES_MAX: usize = 8;
/// The least time between two passes of one balancer, however often it is woken.
const PASSES_APART: Duration = Duration::from_millis(100);

/// The clusters that have a balancer.
pub(crate) struct Balancers {
    slots: Mutex<BTreeMap<Key, Arc<Slot>>>,
    /// Signals that a cluster has come or gone.
    changes: watch::Sender<()>,
    passes: Semaphore,
    /// The permits for clusters whose brokers did not respond, so that their timeouts delay only each other.
    retries: Semaphore,
}

/// What a cluster's balancer shares with the rest of the process.
struct Slot {
    /// The latest facts. `None` once the cluster is gone.
    facts: Mutex<Option<(Arc<Cluster>, OperatorLevels)>>,
    wake: Notify,
    /// Whether a balancer has been started for it.
    is_started: AtomicBool,
    /// Whether its KafkaRebalances may have changed since they were listed.
    is_stale: AtomicBool,
    /// The names of those that were listed.
    used: Mutex<BTreeSet<String>>,
    figures: Mutex<Figures>,
}

impl Default for Balancers {
    fn default() -> Balancers {
        let (passes, retries) = (Semaphore::new(PASSES_MAX), Semaphore::new(PASSES_MAX));
        Balancers { slots: Mutex::default(), changes: watch::channel(()).0, passes, retries }
    }
}

impl Balancers {
    /// Records the facts about a cluster, and wakes its balancer if they have changed.
    pub(crate) fn learn(&self, cluster: Cluster, levels: OperatorLevels) {
        let key = (cluster.namespace.clone(), cluster.name.clone());
        let known = lock(&self.slots).get(&key).cloned();
        let is_same = |slot: &Arc<Slot>| slot.cluster().is_some_and(|known| known.owner.uid == cluster.owner.uid);
        if let Some(slot) = known.filter(is_same) {
            let facts = Some((Arc::new(cluster), levels));
            if std::mem::replace(&mut *lock(&slot.facts), facts.clone()) != facts {
                slot.wake.notify_one();
            }
            return;
        }
        // A new cluster of the same name starts with an empty memory.
        self.forget(&key.0, &key.1);
        let slot = Slot {
            facts: Mutex::new(Some((Arc::new(cluster), levels))),
            wake: Notify::new(),
            is_started: false.into(),
            is_stale: false.into(),
            used: Mutex::default(),
            figures: Mutex::default(),
        };
        lock(&self.slots).insert(key, Arc::new(slot));
        self.changes.send_replace(());
    }

    /// Ends the balancer of a cluster.
    pub(crate) fn forget(&self, namespace: &str, name: &str) {
        let Some(slot) = lock(&self.slots).remove(&(namespace.to_owned(), name.to_owned())) else { return };
        *lock(&slot.facts) = None;
        slot.wake.notify_one();
        self.changes.send_replace(());
    }

    /// Returns the latest facts about a cluster.
    pub(crate) fn cluster(&self, namespace: &str, name: &str) -> Option<Arc<Cluster>> {
        lock(&self.slots).get(&(namespace.to_owned(), name.to_owned()))?.cluster()
    }

    /// Returns the slots whose namespace and cluster are accepted by `is_meant`.
    fn slots(&self, is_meant: impl Fn(&Key) -> bool) -> Vec<Arc<Slot>> {
        lock(&self.slots).iter().filter(|(key, _)| is_meant(key)).map(|(_, slot)| Arc::clone(slot)).collect()
    }
}

impl Slot {
    fn cluster(&self) -> Option<Arc<Cluster>> {
        lock(&self.facts).as_ref().map(|(cluster, _)| Arc::clone(cluster))
    }
}

/// Runs the balancers of one namespace, or of all, until `stop` completes. Passes are interrupted then, which is safe.
pub(crate) async fn run(context: Arc<Context>, namespace: Option<String>, stop: impl Future<Output = ()>) {
    let (context, namespace) = (&*context, namespace.as_deref());
    let (resources, watching) = resources::watch(context, namespace);
    let (mut stop, mut watching) = (std::pin::pin!(stop), std::pin::pin!(watching));
    let mut changes = context.balancers.changes.subscribe();
    let mut running = FuturesUnordered::new();
    loop {
        let slots = context.balancers.slots(|(home, _)| namespace.is_none_or(|namespace| namespace == home));
        for slot in slots.into_iter().filter(|slot| !slot.is_started.swap(true, Ordering::Relaxed)) {
            running.push(balance(context, &resources, slot).boxed_local());
        }
        tokio::select! {
            () = &mut stop => return,
            () = &mut watching => return,
            _ = changes.changed() => {}
            Some(()) = running.next() => {}
        }
    }
}

/// Runs the passes of one balancer until its cluster is gone.
async fn balance(context: &Context, resources: &Resources, slot: Arc<Slot>) {
    let (mut balancer, mut listed) = (Balancer::default(), None);
    // Before that, a job would take its resource for deleted.
    resources.wait_until_known().await;
    loop {
        let Balancers { passes, retries, .. } = &context.balancers;
        let permit = if balancer.is_unanswered() { retries } else { passes }.acquire().await;
        let Some((cluster, levels)) = lock(&slot.facts).clone() else { return };
        let mut store = ApiStore { context, cluster: &cluster, resources, slot: &slot, listed: &mut listed };
        let (began, timeout) = (Instant::now(), context.settings.operation_timeout);
        let pass = ottla_logging::at_level(levels.balancing, balancer.pass(&cluster, &mut store, now));
        let done = tokio::time::timeout(timeout, pass).await.unwrap_or(Err(Error::TimedOut(timeout)));
        drop(permit);
        lock(&slot.figures).clone_from(balancer.figures());
        let delay = match done {
            // A pass that only watches the balance is no reconciliation of a KafkaRebalance.
            Ok(delay) if !store.has_resources() => delay,
            done => {
                store.report_denial(done.as_ref().err()).await;
                let (namespace, name) = (&cluster.namespace, format!("of Kafka {}", cluster.name));
                context
                    .settled(Kind::KafkaRebalance, namespace, &name, began.elapsed(), done)
                    .unwrap_or_else(|wait| wait)
            }
        };
        tokio::time::sleep(PASSES_APART).await;
        let _ = tokio::time::timeout(delay.saturating_sub(PASSES_APART), slot.wake.notified()).await;
    }
}
