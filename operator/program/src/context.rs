//! The state shared by all reconciliations, and the wrapper around each: a timeout, metrics, and logging of failures.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use futures::Future;
use kube::Client;
use kube::runtime::controller::Action;
use ottla_crds::Kind;
pub(crate) use ottla_local::now;
use tokio::sync::Semaphore;

use crate::balancer::Balancers;
use crate::clusters::Clusters;
use crate::dependents::Dependents;
use crate::error::{Error, Retries, Rewrites};
use crate::keys::Keys;
use crate::metrics::Metrics;
use crate::recorders::Recorders;
use crate::settings::{Scope, Settings};
use crate::topic::TopicCaches;

/// How many topics, users and connectors are written at a time: enough to keep an API server busy without being throttled by it.
pub(crate) const WRITES_MAX: usize = 16;

/// The limit on users being processed at once, across all clusters. Each needs tens of kilobytes for its Secret and plan.
/// This is four full batches, so that a cluster with unresponsive brokers does not hold up the others.
pub(crate) const USERS_MAX: u32 = 800;

/// The state shared by all reconciliations.
pub(crate) struct Context {
    /// The client for ordinary requests to the API server.
    pub(crate) client: Client,
    /// The client for watches, which has a longer read timeout.
    pub(crate) watch_client: Client,
    /// The operator's settings.
    pub(crate) settings: Settings,
    /// The clusters, as the topic and user controllers see them.
    pub(crate) clusters: Clusters,
    /// The KafkaTopics of all watched namespaces.
    pub(crate) topic_caches: TopicCaches,
    /// The balancers of the clusters.
    pub(crate) balancers: Balancers,
    /// The KafkaAccess resources to wake when a cluster or a user changes.
    pub(crate) dependents: Dependents,
    /// The operator's metrics.
    pub(crate) metrics: Arc<Metrics>,
    /// Publishes events.
    pub(crate) recorders: Recorders,
    /// Objects that were mutated when they were written.
    pub(crate) rewrites: Rewrites,
    /// The resource version at which the previous leader was last seen.
    pub(crate) predecessor: Option<String>,
    /// The source of new private keys.
    pub(crate) keys: Arc<Keys>,
    /// Permits for writing topics, users and connectors.
    pub(crate) writes: Semaphore,
    /// Permits for holding the Secrets and plans of users in memory.
    pub(crate) users: Semaphore,
    /// The permit for polling the Secret of a user, so that all namespaces share one rate.
    pub(crate) polls: Semaphore,
    retries: Retries,
    start: Instant,
}

impl Context {
    /// Creates the context at startup.
    pub(crate) fn new(client: Client, watch_client: Client, settings: Settings, metrics: Arc<Metrics>) -> Context {
        let recorders = Recorders::new(client.clone(), &settings.instance);
        let (clusters, rewrites, retries) = (Clusters::default(), Rewrites::default(), Retries::default());
        let writes = Semaphore::new(WRITES_MAX);
        let start = Instant::now();
        let predecessor = None;
        Context {
            client,
            watch_client,
            settings,
            clusters,
            topic_caches: TopicCaches::default(),
            balancers: Balancers::default(),
            dependents: Dependents::default(),
            metrics,
            recorders,
            rewrites,
            predecessor,
            keys: Arc::default(),
            writes,
            users: Semaphore::new(USERS_MAX as usize),
            polls: Semaphore::new(1),
            retries,
            start,
        }
    }

    /// Returns the watched namespaces. `None` stands for all.
    pub(crate) fn namespaces(&self) -> Vec<Option<String>> {
        match &self.settings.scope {
            Scope::All => vec![None],
            Scope::Some(namespaces) if namespaces.is_empty() => vec![Some(self.client.default_namespace().to_owned())],
            Scope::Some(namespaces) => namespaces.iter().cloned().map(Some).collect(),
        }
    }

    /// Returns how long this process has been reconciling.
    pub(crate) fn since_start(&self) -> Duration {
        self.start.elapsed()
    }

    /// Runs one reconciliation with a timeout. A failure is logged and requeued with backoff.
    pub(crate) async fn reconcile(
        &self,
        kind: Kind,
        namespace: &str,
        name: &str,
        work: impl Future<Output = Result<Action, Error>>,
    ) -> Action {
        self.timed(kind, namespace, name, work).await.unwrap_or_else(Action::requeue)
    }

    /// Runs one reconciliation with a timeout. A failure is logged, and converted into the delay before the retry.
    pub(crate) async fn timed<T>(
        &self,
        kind: Kind,
        namespace: &str,
        name: &str,
        work: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Duration> {
        let start = Instant::now();
        let timeout = self.settings.operation_timeout;
        let done = tokio::time::timeout(timeout, work).await.unwrap_or(Err(Error::TimedOut(timeout)));
        self.settled(kind, namespace, name, start.elapsed(), done)
    }

    /// Counts and logs the result of a reconciliation. Converts a failure into the delay before the retry.
    pub(crate) fn settled<T>(
        &self,
        kind: Kind,
        namespace: &str,
        name: &str,
        took: Duration,
        done: Result<T, Error>,
    ) -> Result<T, Duration> {
        let resource = format!("{} {namespace}/{name}", kind.name());
        self.metrics.reconciled((kind, namespace, name), took, done.is_ok(), self.settings.full_interval);
        done.inspect(|_| {
            self.retries.settled(&resource);
            tracing::debug!(%resource, "reconciled");
        })
        .map_err(|error| {
            let wait = self.retries.failed(&resource);
            if error.is_conflict() {
                tracing::info!(%resource, %error, "write conflict; retrying");
            } else if error.is_namespace_terminating() {
                tracing::info!(%resource, "its namespace is being removed");
            } else {
                tracing::warn!(%resource, %error, ?wait, "reconciliation failed");
            }
            wait
        })
    }

    /// Drops the backoff state of a deleted resource.
    pub(crate) fn gone(&self, kind: Kind, namespace: &str, name: &str) {
        self.retries.settled(&format!("{} {namespace}/{name}", kind.name()));
    }
}

/// Locks a mutex, even if a thread has panicked while it held the lock.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
