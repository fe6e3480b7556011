//! The web console as a process: it serves the page, logs visitors in, and passes their requests to the screens.
//!
//! The console has no users or roles of its own. It acts as each visitor, so the brokers decide what that person may see
//! and do. Deliberately not here: the screens' routes (`console/screens`) and observing a cluster (`console/cluster`).
//!
//! Reading order: `config`, `clusters`, `respond`, `guard`, `page`; then `login`, `cookie`, `sessions`, `visit`, `grant`;
//! and `status`.

mod clusters;
mod config;
mod cookie;
mod grant;
mod guard;
mod login;
mod page;
mod respond;
mod sessions;
mod status;
mod visit;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

use anyhow::{Context, Result};
use futures::future::LocalBoxFuture;
use ottla_console_kubernetes::Found;
use ottla_http::fair::Turns;
pub use ottla_http::program::Arguments;
use ottla_http::{Counters, Keys, Limits, Origin, Properties, Server, Stop, Tls, bind, management, program};
use ottla_oauth::code_flow::CodeFlow;
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

use crate::clusters::Clusters;
use crate::config::Config;
use crate::login::attempts::Attempts;
use crate::login::keys::EntryKeys;
pub use crate::login::keys::KeyUse;
use crate::page::Page;
use crate::sessions::Sessions;

/// The Java loggers that each crate stands for.
const LOGGERS: &[(&str, &[&str])] = &[("ottla_client", &["org.apache.kafka", "org.apache.kafka.clients"])];
/// A browser opens at most six, so this is enough for as many visitors as there are sessions.
const CONNECTIONS_MAX: usize = 6 * 1024;
/// The logins that are checked at once. A password costs milliseconds of hashing, and connections to a broker.
const CHECKS_MAX: usize = 16;
/// The logins that wait for their check. More people do not log in within a few seconds.
const WAITING_MAX: usize = 256;
/// The time between two searches for expired sessions.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);

/// A console with its clusters and sessions.
pub struct Console {
    config: Config,
    address: SocketAddr,
    stop: Stop,
    clusters: Clusters,
    page: Page,
    sessions: Sessions,
    /// The keys of `ottla console`, which take the place of the other logins.
    keys: Option<EntryKeys>,
    provider: Option<CodeFlow>,
    attempts: Attempts,
    checks: Turns,
    counters: Arc<Counters>,
    /// The number of logins by method and outcome.
    logins: Mutex<BTreeMap<[&'static str; 2], u64>>,
    violations: AtomicU64,
}

/// How a console is run.
#[derive(Clone, Debug, Default)]
pub struct Mode {
    /// True if the caller supplies clusters by [`Console::set_found`], so that the properties need not have any.
    pub finds_clusters: bool,
    /// True if a visitor needs a key from [`Console::address_with_key`].
    pub needs_key: bool,
    /// The way to the brokers, if their addresses cannot be reached from here.
    pub resolver: Option<Arc<dyn ottla_client::Resolver>>,
}

/// Runs a console until SIGTERM or SIGINT. It starts its own log and runtime.
pub fn run(arguments: &Arguments) -> ExitCode {
    program::run(arguments, LOGGERS, async |properties, stop| Box::pin(serve(properties, stop)).await)
}

async fn serve(properties: Properties, stop: Stop) -> Result<()> {
    let keys = Keys::new(properties);
    let kubernetes = ottla_console_kubernetes::Settings::read(&keys)?;
    let (console, socket) =
        Console::open(&keys, Mode { finds_clusters: kubernetes.is_some(), ..Mode::default() }, stop)?;
    let finding = async {
        let Some(settings) = kubernetes else { return std::future::pending().await };
        let console = Arc::clone(&console);
        Box::pin(ottla_console_kubernetes::watch(settings, move |found| console.set_found(found))).await
    };
    tokio::select! {
        served = console.serve(socket) => served,
        ended = finding => ended,
    }
}

impl Console {
    /// Reads the settings, opens the listener's socket, and starts observing the clusters. It needs a Tokio runtime.
    ///
    /// # Errors
    /// If a setting is unknown, invalid or unsafe, or the port is taken.
    pub fn open(keys: &Keys, mode: Mode, stop: Stop) -> Result<(Arc<Console>, TcpListener)> {
        let config = Config { resolver: mode.resolver, ..Config::read(keys, mode.finds_clusters)? };
        let provider = config.methods.provider.clone().map(CodeFlow::new);
        let socket = listen(&config.listener)?;
        let console = Console {
            address: socket.local_addr()?,
            stop,
            clusters: Clusters::start(&config)?,
            page: Page::new(),
            sessions: Sessions::default(),
            keys: mode.needs_key.then(EntryKeys::default),
            provider: provider.transpose().context("login.oidc.ssl.truststore.*")?,
            attempts: Attempts::new(),
            checks: Turns::new(CHECKS_MAX, WAITING_MAX),
            counters: Arc::default(),
            logins: Mutex::default(),
            violations: AtomicU64::default(),
            config,
        };
        Ok((Arc::new(console), socket))
    }

    /// Replaces the clusters that were found before. The keys `cluster.<name>.*` override their properties.
    pub fn set_found(&self, found: Vec<Found>) {
        self.clusters.replace_found(&self.config, found);
    }

    /// Returns an address that lets a browser in. A new key is in its fragment, which no log or proxy sees.
    pub fn address_with_key(&self, usage: KeyUse) -> String {
        let key = self.keys.as_ref().map(|keys| format!("login#key={}", keys.issue(usage).reveal()));
        format!("{}/{}", self.url(), key.unwrap_or_default())
    }

    /// Serves until the stop is requested, and then revokes the tokens of all sessions.
    ///
    /// # Errors
    /// If the certificates cannot be used, or the management port is taken.
    pub fn serve(self: &Arc<Self>, socket: TcpListener) -> LocalBoxFuture<'_, Result<()>> {
        // Without the box, each crate that polls this future would compile all screens again.
        Box::pin(self.serve_until_stopped(socket))
    }

    async fn serve_until_stopped(self: &Arc<Self>, socket: TcpListener) -> Result<()> {
        let limits = Limits::default();
        let server = Server {
            limits: Limits { connections_max: limits.connections_max.min(CONNECTIONS_MAX), ..limits },
            tls: self.config.tls.clone().map(Tls::load).transpose()?,
            counters: Arc::clone(&self.counters),
            ..Server::default()
        };
        let (mut background, console) = (JoinSet::new(), Arc::clone(self));
        if let Some(listener) = &self.config.management {
            background.spawn(management::serve(listen(listener)?, self.stop.clone(), Arc::clone(self)));
        }
        background.spawn(async move {
            loop {
                tokio::time::sleep(SWEEP_INTERVAL).await;
                console.end_sessions(false).await;
            }
        });
        tracing::info!(version = env!("CARGO_PKG_VERSION"), "the console listens at {}", self.url());
        let console = Arc::clone(self);
        server.serve(socket, self.stop.clone(), move |request| Arc::clone(&console).respond(request)).await;
        self.end_sessions(true).await;
        tracing::info!("the console has stopped");
        Ok(())
    }

    fn url(&self) -> String {
        format!("{}://{}", if self.config.listener.is_tls { "https" } else { "http" }, self.address)
    }
}

fn listen(listener: &Origin) -> Result<TcpListener> {
    bind(Some(listener.host.as_str()).filter(|host| !host.is_empty()), listener.port)
}
