//! The lifecycle of the process: connect, serve HTTP, wait to be elected, reconcile, and stop on a signal.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use futures::channel::mpsc;
use futures::future::{self, FutureExt};
use futures::stream::{BoxStream, StreamExt};
use kube::Client;
use ottla_crds::Kind;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::context::Context;
use crate::http::{self, Readiness};
use crate::leader::Candidate;
use crate::metrics::Metrics;
use crate::owner::Reference;
use crate::settings::Settings;
use crate::{balancer, binding, connect, discovery, kafka, servers, topic, unserved, user, wake};

/// The read timeout for requests to the API server, which detects dead connections.
const READ_TIMEOUT: Duration = Duration::from_secs(30);
/// The read timeout for watches, which may be silent until the API server ends them after 290 seconds.
const WATCH_TIMEOUT: Duration = Duration::from_secs(300);

/// Runs until SIGTERM or SIGINT.
///
/// # Errors
/// When the operator cannot start, or loses its lease.
pub(crate) async fn run(mut settings: Settings) -> Result<()> {
    let mut terminate = signal(SignalKind::terminate()).context("listen for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("listen for SIGINT")?;
    let (stop, stopped) = watch::channel(false);
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        tracing::info!("shutting down");
        let _ = stop.send(true);
    });

    let (metrics, readiness) = (Arc::new(Metrics::new()), Readiness::default());
    let address = http::serve(settings.http_address, Arc::clone(&metrics), readiness.clone()).await?;
    let mut config = kube::Config::infer().await.context("load the Kubernetes client configuration")?;
    // A write that names no field manager is attributed to the start of this header, which must differ from `FIELD_MANAGER`.
    config.headers.push((hyper::header::USER_AGENT, concat!("ottla/", env!("CARGO_PKG_VERSION")).parse()?));
    config.reset_reader_on_write = true;
    config.read_timeout = Some(WATCH_TIMEOUT);
    let watch_client = Client::try_from(config.clone()).context("create the Kubernetes client")?;
    config.read_timeout = Some(READ_TIMEOUT);
    let client = Client::try_from(config).context("create the Kubernetes client")?;
    tracing::info!(version = env!("CARGO_PKG_VERSION"), %address, scope = ?settings.scope, "the operator has started");

    tokio::select! {
        () = discovery::definitions(&client) => {}
        () = stop_signal(&stopped) => return Ok(()),
    }
    settings.plan.assigned_users = discovery::assigns_users(&client).await.context("detect the platform")?;

    let Some(election) = settings.election.clone() else {
        readiness.set(true);
        let context = Context::new(client, watch_client, settings, metrics);
        context.keys.start(context.settings.prepares_keys).context("start the thread that generates keys")?;
        work(context, &stopped).await;
        return Ok(());
    };
    let mut candidate = tokio::select! {
        candidate = Candidate::stand(&client, &election) => candidate?,
        () = stop_signal(&stopped) => return Ok(()),
    };
    // A standby is ready too.
    readiness.set(true);
    let is_elected = tokio::select! {
        () = candidate.elected() => true,
        () = stop_signal(&stopped) => false,
    };
    let mut is_lost = false;
    if is_elected {
        tracing::info!(lease = %election.lease, identity = %election.identity, "elected as leader");
        let mut context = Context::new(client, watch_client, settings, metrics);
        context.keys.start(context.settings.prepares_keys).context("start the thread that generates keys")?;
        context.predecessor = candidate.predecessor().map(str::to_owned);
        tokio::select! {
            () = work(context, &stopped) => {}
            () = candidate.lost() => is_lost = true,
        }
    }
    if is_lost {
        bail!("lost the lease {}", election.lease);
    }
    candidate.resign().await;
    Ok(())
}

/// Runs the controllers for every namespace in scope. After a stop signal, returns once running reconciliations have
/// finished.
async fn work(context: Context, stopped: &watch::Receiver<bool>) {
    let context = Arc::new(context);
    balancer::register(&context);
    let (wake_workers, woken_workers) = mpsc::unbounded();
    let (wake_servers, woken_servers) = mpsc::unbounded();
    let (mut each, mut caches) = (Vec::new(), BTreeMap::new());
    for namespace in context.namespaces() {
        let (watched, owners) = wake::objects(&context, namespace.as_deref());
        let (watched, woken) = (Arc::new(watched), divert(owners, wake_workers.clone(), wake_servers.clone()));
        caches.insert(namespace.clone(), Arc::clone(&watched));
        let pools = Box::pin(unserved::pools::run(Arc::clone(&context), Arc::clone(&watched), stop_signal(stopped)));
        let clusters = kafka::run(Arc::clone(&context), namespace.clone(), watched, woken, stop_signal(stopped));
        let topics = topic::run(Arc::clone(&context), namespace.clone(), stop_signal(stopped));
        let users = user::run(Arc::clone(&context), namespace.clone(), stop_signal(stopped));
        let balancers = Box::pin(balancer::run(Arc::clone(&context), namespace.clone(), stop_signal(stopped)));
        let bindings = binding::run(Arc::clone(&context), namespace, stop_signal(stopped));
        each.push(future::join5(future::join(clusters, pools), topics, users, bindings, balancers));
    }
    // Workers of different namespaces can conflict, so one controller serves them all.
    let workers = connect::run(&context, caches.clone(), woken_workers.boxed(), stop_signal(stopped));
    let servers = servers::run(&context, caches, woken_servers.boxed(), stop_signal(stopped));
    future::join3(future::join_all(each), Box::pin(workers), Box::pin(servers)).await;
}

/// Keeps the Kafka resources in a stream, and sends all others to the controller of workers or of servers. These
/// never block, so a channel holds at most the events of one turn of the runtime.
fn divert(
    owners: BoxStream<'static, Reference>,
    workers: mpsc::UnboundedSender<Reference>,
    servers: mpsc::UnboundedSender<Reference>,
) -> BoxStream<'static, Reference> {
    let is_kept = move |owner: &Reference| {
        if owner.kind != Kind::Kafka {
            let controller = if Kind::SERVERS.contains(&owner.kind) { &servers } else { &workers };
            // Sending fails only after the controller has stopped.
            let _ = controller.unbounded_send(owner.clone());
        }
        future::ready(owner.kind == Kind::Kafka)
    };
    owners.filter(is_kept).boxed()
}

/// Returns a future that completes on a stop signal.
fn stop_signal(stopped: &watch::Receiver<bool>) -> impl Future<Output = ()> + Send + Sync + use<> {
    let mut stopped = stopped.clone();
    async move {
        // An error means that the sender is gone, which also means stop.
        let _ = stopped.wait_for(|stopped| *stopped).await;
    }
    .map(|()| ())
}
