//! The schema registry as a process. Its decisions are in `ottla-registry-api`, and its state in `ottla-schema-log`.
//!
//! Every replica replays the topic and answers from memory. Changes are forwarded to the leader, which writes them and
//! responds once it has replayed them. The group only says who should write; the topic's partition enforces that one
//! replica does.
//!
//! Reading order: `config`, `topic`, `log`, `writer`, `group`, `permissions`, `replica`, `mend`, `respond`, `status`.

mod config;
mod group;
mod log;
mod mend;
mod permissions;
mod replica;
mod respond;
mod status;
mod topic;
mod writer;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
pub use ottla_http::program::Arguments;
use ottla_http::{Keys, Origin, Properties, Server, Stop, Tls, bind, management, program};
use tokio::task::JoinSet;

use crate::config::Config;
use crate::group::Member;
use crate::replica::Replica;
use crate::respond::Front;

/// The Java loggers that each crate stands for.
const LOGGERS: &[(&str, &[&str])] = &[
    ("ottla_registry", &["io.confluent.kafka.schemaregistry", "io.confluent"]),
    ("ottla_http", &["org.eclipse.jetty", "io.confluent.rest"]),
    ("ottla_client", &["org.apache.kafka", "org.apache.kafka.clients"]),
];
/// The time limit for leaving the group. If the brokers are gone, waiting longer helps nobody.
const LEAVE_TIME_MAX: Duration = Duration::from_secs(2);

/// Runs a registry until SIGTERM or SIGINT. It starts its own log and runtime, and waits for brokers that are unreachable.
#[expect(clippy::needless_pass_by_value, reason = "every program's `run` takes its parsed arguments")]
pub fn run(arguments: Arguments) -> ExitCode {
    program::run(&arguments, LOGGERS, async |properties, stop| Box::pin(serve(properties, stop)).await)
}

/// Runs a registry on the current runtime until `stop` is requested.
///
/// # Errors
/// If a setting is invalid, a listener cannot be opened, or the topic would lose schemas.
pub async fn serve(properties: Properties, stop: Stop) -> Result<()> {
    let keys = Keys::new(properties);
    let config = Config::read(&keys)?;
    for key in keys.unused() {
        tracing::warn!("{key}: this registry does not have this setting, so it has no effect");
    }
    let tls = config.tls.clone().map(Tls::load).transpose()?;
    let front = Arc::new(Front::new(config, tls.clone()));
    let config = &front.config;
    let open = |listener: &Origin| bind(Some(listener.host.as_str()).filter(|host| !host.is_empty()), listener.port);
    let (mut listeners, mut background) = (JoinSet::new(), JoinSet::new());
    for listener in &config.listeners {
        let server = Server {
            tls: tls.clone().filter(|_| listener.is_tls),
            cors: config.cors.clone(),
            error_type: respond::JSON,
            counters: Arc::clone(&front.counters),
            ..Server::default()
        };
        let front = Arc::clone(&front);
        listeners
            .spawn(server.serve(open(listener)?, stop.clone(), move |request| Arc::clone(&front).respond(request)));
    }
    if let Some(listener) = &config.management {
        background.spawn(management::serve(open(listener)?, stop.clone(), Arc::clone(&front)));
    }
    tracing::info!(version = env!("CARGO_PKG_VERSION"), "starting a schema registry at {}", config.identity.url());

    let replica = tokio::select! {
        replica = Box::pin(Replica::start(config, &front.waiting_for)) => Arc::new(replica?),
        () = stop.requested() => return Ok(()),
    };
    front.replica.get_or_init(|| Arc::clone(&replica));
    let mut member = Box::new(Member::new(config));
    let mut listening = Box::pin(listeners.join_all());
    // Requests in progress need the group until they have ended.
    let has_conflict = tokio::select! {
        () = Box::pin(member.run(&replica.leader)) => false,
        () = Box::pin(mend::run(&replica, config)) => true,
        _ = &mut listening => false,
    };
    if !matches!(tokio::time::timeout(LEAVE_TIME_MAX, Box::pin(member.leave())).await, Ok(Ok(()))) {
        tracing::warn!("cannot leave the group; the other replicas notice that when this one's session has expired");
    }
    if has_conflict {
        // Another replica leads, and this one serves its schemas until somebody has saved them.
        replica.leader.send_replace(None);
        listening.await;
    }
    tracing::info!("the registry has stopped");
    Ok(())
}
