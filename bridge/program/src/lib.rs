//! The HTTP bridge. It carries out the calls of `ottla-bridge-api` with `ottla-client`, on the server of `ottla-http`.
//!
//! Reading order: `settings`, `handler`; `produce` and `topics`; `consumers`, `consumer`, `websocket`; `replicas`; then `kafka`,
//! `metrics` and `traces`.

mod settings;

mod handler;

mod produce;
mod topics;

mod consumer;
mod consumers;
mod websocket;

mod replicas;

mod kafka;
mod metrics;
mod traces;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use ottla_bridge_api::config::Config;
use ottla_client::Admin;
use ottla_client::backoff::Backoff;
use ottla_config::log4j::Counterparts;
use ottla_http::fair::Turns;
use ottla_http::login::Logins;
pub use ottla_http::program::Arguments;
use ottla_http::{Properties, Stop, bind, management, program};
use parking_lot::Mutex;

use crate::consumers::Consumers;
use crate::kafka::Clients;
use crate::metrics::Metrics;
use crate::produce::Producers;
use crate::replicas::Replicas;
use crate::settings::Settings;
use crate::traces::Tracer;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const LOGGERS: &Counterparts = &[("ottla", &["io.strimzi.kafka.bridge"]), ("ottla_client", &["org.apache.kafka"])];
/// The time for writing queued records and leaving groups. With the time for requests, it fits Kubernetes' default grace period.
const CLOSE_TIME_MAX: Duration = Duration::from_secs(15);

/// What all requests share.
struct Bridge {
    config: Config,
    /// Whether known causes get their own status where Strimzi's bridge answers 500.
    is_precise: bool,
    /// Whether CORS decides which pages may open a WebSocket. With logins, `*` does not: any page could act as the user.
    cors_guards_sockets: bool,
    /// The time after which the server closes a stream of events that its client's TCP has not acknowledged.
    acknowledgement_max: Duration,
    logins: Arc<Logins<Clients>>,
    /// The turns for parsing large bodies.
    parsing: Turns,
    producers: Producers,
    consumers: Consumers,
    replicas: Replicas,
    metrics: Option<Metrics>,
    tracer: Option<Tracer>,
    /// Why no broker has been reached yet.
    unready: Mutex<Option<String>>,
    stop: Stop,
}

/// Runs a bridge until it is told to stop.
#[expect(clippy::needless_pass_by_value, reason = "all programs take their arguments alike")]
pub fn run(arguments: Arguments) -> ExitCode {
    program::run(&arguments, LOGGERS, serve)
}

async fn serve(properties: Properties, stop: Stop) -> Result<()> {
    let Settings { config, server, endpoint, logins, spelling } = Settings::read(properties)?;
    let port = config.port.unwrap_or(if server.tls.is_some() { 8443 } else { 8080 });
    // Java's wildcard address also accepts IPv6.
    let host = |host| Some(host).filter(|host: &&str| !["", "0.0.0.0"].contains(host));
    let socket = bind(host(&config.host), port)?;
    let probes = bind(host(config.management_host.as_ref().unwrap_or(&config.host)), config.management_port)?;
    let address = socket.local_addr()?;
    let bridge = Arc::new(Bridge {
        is_precise: config.is_precise.unwrap_or(logins.is_required()),
        cors_guards_sockets: server.cors.as_ref().is_some_and(|cors| !(logins.is_required() && cors.allows_any())),
        acknowledgement_max: server.limits.write_stall_max,
        producers: Producers::new(&endpoint, config.producer.buffer_bytes),
        parsing: handler::turns(),
        logins: Logins::start(logins, endpoint, |_| Clients::default()),
        consumers: Consumers::new(config.fetched_bytes_max),
        replicas: Replicas::new(address, server.tls.clone()),
        metrics: spelling.map(|spelling| Metrics::new(spelling, Arc::clone(&server.counters))),
        tracer: config.is_traced.then(|| Tracer::start(&config.id)).flatten(),
        unready: Mutex::new(Some("connecting to the brokers".to_owned())),
        stop: stop.clone(),
        config,
    });
    tokio::spawn(management::serve(probes, stop.clone(), Arc::clone(&bridge)));
    bridge.replicas.resolve(&bridge.config.peers).await;
    let background = Arc::clone(&bridge);
    tokio::spawn(async move {
        let Bridge { replicas, consumers, config, .. } = &*background;
        tokio::join!(
            Box::pin(background.await_brokers()),
            replicas.keep_resolving(&config.peers),
            consumers.keep_sweeping(config.idle_max),
            metrics::keep_windows(&background),
        )
    });
    tracing::info!(version = VERSION, %address, "the bridge is listening");
    let handling = Arc::clone(&bridge);
    server.serve(socket, stop, move |request| handler::handle(Arc::clone(&handling), request)).await;
    let closing = async { tokio::join!(bridge.producers.flush(), bridge.consumers.close_all()) };
    if tokio::time::timeout(CLOSE_TIME_MAX, closing).await.is_err() {
        tracing::warn!("the brokers did not take the queued records and the last commits within {CLOSE_TIME_MAX:?}");
    }
    Ok(())
}

impl Bridge {
    /// Becomes ready once a broker has answered, and stays so: during an outage, clients should get errors that explain it.
    async fn await_brokers(&self) {
        let (endpoint, mut backoff) = (&self.logins.own().endpoint, Backoff::new());
        while let Err(error) = Admin::connect(&endpoint.bootstrap, endpoint.settings.clone()).await {
            let why = Some(error.to_string());
            if std::mem::replace(&mut *self.unready.lock(), why.clone()) != why {
                tracing::warn!(%error, "waiting for the brokers");
            }
            backoff.wait().await;
        }
        *self.unready.lock() = None;
    }
}

impl management::Probes for Bridge {
    fn readiness(&self) -> Result<(), String> {
        self.unready.lock().clone().map_or(Ok(()), Err)
    }

    fn metrics(&self) -> Option<String> {
        Some(self.metrics.as_ref()?.render(self))
    }
}

/// Returns random bits from the operating system.
fn random() -> u128 {
    let mut bytes = [0; 16];
    aws_lc_rs::rand::fill(&mut bytes).expect("the operating system has random numbers");
    u128::from_be_bytes(bytes)
}
