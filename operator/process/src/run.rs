//! The lifecycle of the process: connect, serve HTTP, wait to be elected, reconcile, and stop on a signal.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, bail};
use futures::future::{self, FutureExt};
use kube::Client;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

use crate::context::Context;
use crate::http::{self, Readiness};
use crate::leader::Candidate;
use crate::metrics::Metrics;
use crate::settings::{Scope, Settings};
use crate::{binding, discovery, kafka, topic, user};

/// The read timeout for requests to the API server, which detects dead connections.
const READ_PATIENCE: Duration = Duration::from_secs(30);
/// The read timeout for watches, which may be silent until the API server ends them after 290 seconds.
const WATCH_PATIENCE: Duration = Duration::from_secs(300);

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
        tracing::info!("told to stop");
        let _ = stop.send(true);
    });

    let (metrics, readiness) = (Arc::new(Metrics::new()), Readiness::default());
    let address = http::serve(settings.http_address, Arc::clone(&metrics), readiness.clone()).await?;
    let mut config = kube::Config::infer().await.context("find the way to a Kubernetes")?;
    config.reset_reader_on_write = true;
    config.read_timeout = Some(WATCH_PATIENCE);
    let patient = Client::try_from(config.clone()).context("make a client of Kubernetes")?;
    config.read_timeout = Some(READ_PATIENCE);
    let client = Client::try_from(config).context("make a client of Kubernetes")?;
    tracing::info!(version = env!("CARGO_PKG_VERSION"), %address, scope = ?settings.scope, "the operator is there");

    tokio::select! {
        () = discovery::definitions(&client) => {}
        () = told(&stopped) => return Ok(()),
    }
    settings.plan.assigned_users = discovery::assigns_users(&client).await.context("ask which platform this is")?;

    let Some(election) = settings.election.clone() else {
        readiness.set(true);
        let context = Context::new(client, patient, settings, metrics);
        context.keys.start().context("start the thread that makes keys")?;
        work(context, &stopped).await;
        return Ok(());
    };
    let mut candidate = tokio::select! {
        candidate = Candidate::stand(&client, &election) => candidate?,
        () = told(&stopped) => return Ok(()),
    };
    // A standby is ready too.
    readiness.set(true);
    let is_elected = tokio::select! {
        () = candidate.elected() => true,
        () = told(&stopped) => false,
    };
    let mut is_lost = false;
    if is_elected {
        tracing::info!(lease = %election.lease, identity = %election.identity, "leads");
        let mut context = Context::new(client, patient, settings, metrics);
        context.keys.start().context("start the thread that makes keys")?;
        context.predecessor = candidate.predecessor().map(str::to_owned);
        tokio::select! {
            () = work(context, &stopped) => {}
            () = candidate.lost() => is_lost = true,
        }
    }
    if is_lost {
        bail!("the lease {} went to another", election.lease);
    }
    candidate.resign().await;
    Ok(())
}

/// Runs the controllers for every namespace in scope. After a stop signal, returns once running reconciliations have
/// finished.
async fn work(context: Context, stopped: &watch::Receiver<bool>) {
    let own = context.client.default_namespace().to_owned();
    let namespaces: Vec<Option<String>> = match &context.settings.scope {
        Scope::All => vec![None],
        Scope::Some(namespaces) if namespaces.is_empty() => vec![Some(own)],
        Scope::Some(namespaces) => namespaces.iter().cloned().map(Some).collect(),
    };
    let context = Arc::new(context);
    let each = namespaces.into_iter().map(|namespace| {
        let clusters = kafka::run(Arc::clone(&context), namespace.clone(), told(stopped));
        let topics = topic::run(Arc::clone(&context), namespace.clone(), told(stopped));
        let users = user::run(Arc::clone(&context), namespace.clone(), told(stopped));
        let bindings = binding::run(Arc::clone(&context), namespace, told(stopped));
        future::join4(clusters, topics, users, bindings)
    });
    future::join_all(each).await;
}

/// Returns a future that completes on a stop signal.
fn told(stopped: &watch::Receiver<bool>) -> impl Future<Output = ()> + Send + Sync + use<> {
    let mut stopped = stopped.clone();
    async move {
        // An error means that the sender is gone, which also means stop.
        let _ = stopped.wait_for(|stopped| *stopped).await;
    }
    .map(|()| ())
}
