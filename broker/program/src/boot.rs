//! The startup sequence of a broker, with the duration of each step, and its shutdown sequence.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use ottla_api::{Apis, Hooks, Listener, ListenerRole};
use ottla_commit_log::Files;
use ottla_config::BrokerConfig;
use ottla_config::broker::tiered::TieredConfig;
use ottla_config::memory::Part;
use ottla_disk::Disk;
use ottla_external::Services;
use ottla_node::{Node, Setup, Stage, format_if_new};
use ottla_objects::Monitored;
use ottla_peers::network::Network;
use ottla_replicas::Volumes;
use ottla_waiting::Runtime;
use tokio::net::TcpListener;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::audit::AuditLog;
use crate::config_file;
use crate::connection::Limits;
use crate::connection_set::ConnectionSet;
use crate::container;
use crate::dynamic_listeners::DynamicListeners;
use crate::environment::Environment;
use crate::host;
use crate::http::Health;
use crate::kerberos::Kerberos;
use crate::key_files;
use crate::listener::{Bound, Served, begin_accepting, bind, reject_during_slow_start, resolve};
use crate::logging::Levels;
use crate::memory;
use crate::metrics::Exposition;
use crate::options::Serve;
use crate::peers::TcpNetwork;
use crate::preflight::Trials;
use crate::random::seed;
use crate::request_trace::keep_tracing;
use crate::revocation::keep_revoking;
use crate::security::Security;
use crate::settings;
use crate::shell::{Clocks, Reporters, Shell, keep_validators};
use crate::threads::{Threads, processors, workers};
use crate::tls::Stores;

/// File descriptors reserved for everything but log files and connections: listeners, locks, timers, briefly opened
/// directories and small files, and metrics scrapers.
const OTHER_DESCRIPTORS: usize = 96;
/// How long a stopping broker waits for the controller to approve its controlled shutdown.
const LEAVE_MAX: Duration = Duration::from_secs(10);
/// The time limit for shutting down after a disk failure. The disks may hang, while other brokers wait to take over the
/// leaderships.
const GIVE_UP_MAX: Duration = Duration::from_secs(20);

/// A running broker.
#[derive(Debug)]
pub struct Running {
    shell: Arc<Shell>,
    accepting: JoinSet<()>,
    beside: JoinSet<()>,
    health: Health,
}

/// How the process's file descriptors are divided, so that partitions and clients cannot starve each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Descriptors {
    files: usize,
    clients: usize,
    controllers: usize,
}

impl Descriptors {
    fn of(limit: u64) -> Descriptors {
        let files = ottla_disk::budget_of_process(limit);
        let left = usize::try_from(limit).unwrap_or(usize::MAX).saturating_sub(files);
        let connections = left.saturating_sub(OTHER_DESCRIPTORS).max(2);
        // Only nodes and administrators connect to the controller, but they must always get through.
        let controllers = connections.div_ceil(8);
        Descriptors { files, clients: connections - controllers, controllers }
    }
}

/// Starts a broker and returns once it is serving.
///
/// # Errors
/// If the configuration is invalid, an address is in use, or the log directories are unusable.
pub async fn start(options: &Serve, levels: &Levels) -> Result<Running> {
    let started = Instant::now();
    let mut log_step = step_logger(started);
    let clocks = Clocks::start();
    // 1. Read the configuration.
    let options = &host::settle(options).await?;
    let config = load_config(options)?;
    levels.configure(&config.ottla.log_levels);
    let stores = Stores::load(&config)?;
    let kerberos = Kerberos::load(&config)?;
    let addresses = addresses(&config, &stores).await?;
    let metrics = settings::metrics_address(options, &config).await?;
    log_step("read the configuration");
    let descriptors = Descriptors::of(ottla_disk::raise_descriptor_limit());
    tracing::info!(files = descriptors.files, connections = descriptors.clients, "divided the file descriptors");
    // 2. Bind the addresses, so that a port conflict is detected before anything is written.
    let (sockets, http_socket) = bind_all(options, &config, addresses, metrics)?;
    log_step("bound the listeners");
    // 3. Serve health checks from now on: log recovery may take longer than a Kubernetes probe waits.
    let mut beside = JoinSet::new();
    let live = config_file::follow(options, &config, &mut beside);
    let exposition =
        Arc::new(Exposition::new(Handle::current(), live.clone(), options.config.as_deref(), config.roles.broker));
    let health = Health::start(http_socket, exposition.clone())?;
    // Certificates may also change during recovery.
    let (configs, in_force) = watch::channel(Arc::new(config.clone()));
    beside.spawn(stores.clone().keep_refreshing(in_force.clone()));
    beside.spawn(levels.clone().follow(live.clone(), options.log_format.is_some()));
    let services = Arc::new(Services::start(&config).await?);
    // 4. Open the log directories, the metadata log and the partitions.
    let threads = Threads::new(clocks, config.log.dirs.len() + 1)?;
    let network = Arc::new(TcpNetwork::new(in_force.clone(), stores.clone()));
    let may_format = prepare_directories(options, &config, network.clone()).await?;
    let store = config.tiered.as_ref().map(open_store);
    let node = Box::pin(open(config.clone(), threads.clone(), network, store.clone(), descriptors.files, may_format));
    let node = node.await?;
    let audit = AuditLog::default();
    let hooks = Hooks {
        loggers: Box::new(levels.clone()),
        audit: Box::new(audit.clone()),
        kerberos: kerberos.acceptor(),
        policy: services.policy(),
        reports: Some(Box::new(Reporters(stores.clone(), Arc::clone(&services), store, Arc::downgrade(&exposition)))),
        preflight: Some(Box::new(Trials::new(stores.clone()))),
        ..Hooks::default()
    };
    let shell = Shell::new(Apis::new(node, hooks), threads, clocks, audit.clone(), services);
    let shown = watch::Sender::new(sockets.iter().map(|(served, _)| Arc::clone(served)).collect::<Vec<_>>());
    exposition.on_open(Arc::clone(&shell), shown.subscribe());
    log_step("opened the node");
    // 5. Start the background tasks.
    beside.spawn(memory::keep_up(Arc::clone(&shell)));
    beside.spawn(Arc::clone(&exposition).keep_measuring_lag());
    beside.spawn(exposition.keep_measuring());
    beside.spawn(audit.summarize_periodically());
    beside.spawn(announce_configs(Arc::clone(&shell.node), configs));
    beside.spawn(kerberos.keep_refreshing(in_force));
    beside.spawn(keep_validators(Arc::clone(&shell)));
    beside.spawn(keep_revoking(Arc::clone(&shell)));
    beside.spawn(config_file::keep_address_zones(Arc::clone(&shell), live.clone()));
    beside.spawn(keep_tracing(Arc::clone(&shell), live));
    if let Some(source) = options.keep.clone() {
        beside.spawn(crate::volume::keep(source, config.quorum.metadata_log_dir.clone().into()));
    }
    // 6. Accept connections.
    let accepting = serve_listeners(&shell, &config, (sockets, shown), stores, descriptors, &mut beside).await?;
    log_step("entered service");
    announce_service(options, &shell.node, started.elapsed());
    Ok(Running { shell, accepting, beside, health })
}

/// Returns a function that logs the duration of the step that has just ended.
fn step_logger(mut last: Instant) -> impl FnMut(&str) {
    move |what| {
        tracing::debug!(micros = last.elapsed().as_micros() as u64, "{what}");
        last = Instant::now();
    }
}

fn announce_service(options: &Serve, node: &Node, startup: Duration) {
    let (identity, millis) = (node.identity(), startup.as_millis() as u64);
    tracing::info!(cluster_id = %identity.cluster_id, node_id = identity.node_id.0, millis, "serving");
    if settings::uses_variables(options) {
        container::announce(identity.node_id);
    }
}

/// Formats the directories of a node that runs from variables. Returns whether any other node may format its own.
async fn prepare_directories(options: &Serve, config: &BrokerConfig, network: Arc<dyn Network>) -> Result<bool> {
    // In the operator's pods only the init container formats, because the operator decides who may found a cluster.
    let may_format = options.keep.is_none() || std::env::var_os("POD_NAME").is_none();
    if !may_format || !settings::uses_variables(options) {
        return Ok(may_format);
    }
    let environment = Environment::of_process();
    container::super_users::check(&environment, config, network).await?;
    let config = config.clone();
    let format = move || container::storage::format(&environment, &config);
    for directory in tokio::task::spawn_blocking(format).await.context("format the log directories")?? {
        tracing::info!(directory = %directory.display(), "formatted an empty log directory");
    }
    Ok(false)
}

/// Accepts other controllers first, because the quorum may need them to elect a leader. Accepts clients once the broker
/// is in service, and returns the tasks that do so.
async fn serve_listeners(
    shell: &Arc<Shell>,
    config: &BrokerConfig,
    (sockets, shown): (Vec<Bound>, watch::Sender<Vec<Arc<Served>>>),
    stores: Stores,
    descriptors: Descriptors,
    beside: &mut JoinSet<()>,
) -> Result<JoinSet<()>> {
    for _ in 0..Handle::current().metrics().num_workers() {
        beside.spawn(Arc::clone(&shell.scheduler).dispatch());
    }
    let mut accepting = JoinSet::new();
    let (for_clients, for_nodes): (Vec<_>, Vec<_>) =
        sockets.into_iter().partition(|(served, _)| served.listener.role == ListenerRole::Broker);
    let connection_set = Arc::new(ConnectionSet::new(descriptors.controllers));
    for_nodes.into_iter().for_each(|bound| begin_accepting(shell, bound, &connection_set, beside));
    tokio::select! {
        entered = shell.node.enter_service() => entered?,
        never = reject_during_slow_start(&for_clients) => match never {},
    }
    let connection_set = Arc::new(ConnectionSet::new(descriptors.clients));
    let (fixed, others): (Vec<_>, Vec<_>) =
        for_clients.into_iter().partition(|(served, _)| config.listeners.is_fixed(&served.listener.name));
    fixed.into_iter().for_each(|bound| begin_accepting(shell, bound, &connection_set, &mut accepting));
    let dynamic = DynamicListeners::take_over(Arc::clone(shell), stores, connection_set, others, shown, config);
    accepting.spawn(dynamic.follow());
    Ok(accepting)
}

/// Forwards each configuration change to the parts of the shell that are created before the node.
async fn announce_configs(node: Arc<Node>, configs: watch::Sender<Arc<BrokerConfig>>) {
    loop {
        let known = Arc::clone(&configs.borrow());
        configs.send_replace(node.next_config(&known).await);
    }
}

/// Reads the configuration, finds the memory limit and logs the warnings.
fn load_config(options: &Serve) -> Result<BrokerConfig> {
    let (mut config, warnings) = settings::load(options)?;
    config.ottla.memory_limit = config.ottla.memory_limit.or_else(ottla_cgroup::memory_limit);
    ottla_records::compression::memory::set_budget(config.memory_budget(Part::Decompression), workers(processors()));
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    let (Limits { frame_bytes_max, frame_key, .. }, message_bytes_max) =
        (Limits::of(&config), config.topic_defaults.message_bytes_max);
    if frame_bytes_max < message_bytes_max as usize {
        tracing::warn!(
            "message.max.bytes is {message_bytes_max}, but a request may have only {frame_bytes_max} bytes; raise {frame_key}"
        );
    }
    if config.authorization.as_ref().is_some_and(|authorization| authorization.allows_unmentioned) {
        tracing::warn!("allow.everyone.if.no.acl.found is true: resources without an ACL are open to every client");
    }
    // Kubernetes mounts Secrets world-readable by default, and a pod has no other users.
    if !host::is_pod() {
        for path in key_files::world_readable(&config) {
            tracing::warn!("the key file {} is world-readable; restrict it with `chmod o-r`", path.display());
        }
    }
    Ok(config)
}

/// Binds the listeners and the metrics port.
fn bind_all(
    options: &Serve,
    config: &BrokerConfig,
    addresses: Vec<(Arc<Served>, SocketAddr)>,
    metrics: SocketAddr,
) -> Result<(Vec<Bound>, TcpListener)> {
    let (mut sockets, mut refusals) = (Vec::new(), Vec::new());
    for (served, address) in addresses {
        let Listener { name, role } = &*served.listener;
        match bind(name, address, settings::listener_setting(options, *role), Some(&config.network)) {
            Ok(socket) => sockets.push((served, socket)),
            Err(refusal) => refusals.push(refusal.to_string()),
        }
    }
    let http_socket = bind("metrics", metrics, settings::METRICS_SETTING, None);
    // Report all port conflicts together: a second broker on the same machine has to change every port.
    refusals.extend(http_socket.as_ref().err().map(ToString::to_string));
    ensure!(refusals.is_empty(), "{}", refusals.join("\n"));
    Ok((sockets, http_socket?))
}

fn open_store(config: &TieredConfig) -> Arc<Monitored> {
    let store = Monitored::open(config);
    if let Some(failure) = store.failure() {
        tracing::error!("{failure}");
    }
    Arc::new(store)
}

async fn open(
    config: BrokerConfig,
    runtime: Arc<dyn Runtime>,
    network: Arc<dyn Network>,
    store: Option<Arc<Monitored>>,
    files_budget: usize,
    may_format: bool,
) -> Result<Arc<Node>> {
    let (disk, seed) = (Disk::new(files_budget), seed()?);
    let files: Arc<dyn Files> = Arc::new(disk.clone());
    let formatted = config.clone();
    let now = runtime.now();
    let format = move || format_if_new(&files, &formatted, seed, now);
    if may_format
        && let Some(cluster_id) = tokio::task::spawn_blocking(format).await.context("format the log directories")??
    {
        tracing::info!(%cluster_id, "formatted the log directories of a new cluster");
    }
    let (seed, volumes) = (seed.rotate_left(32), Some(Arc::new(volume) as Volumes));
    let store = store.map(|store| store as _);
    let metadata_log =
        Path::new(&config.quorum.metadata_log_dir).join(ottla_controller::metadata_partition().to_string());
    let files = Arc::new(disk.with_reserve_for(metadata_log));
    Ok(Node::open(Setup { files, config, seed, volumes, store, runtime, network }).await?)
}

/// Returns the total size of a directory's volume, and the bytes available to an unprivileged process.
fn volume(directory: &Path) -> Option<(u64, u64)> {
    let stats = rustix::fs::statvfs(directory).ok()?;
    Some((stats.f_frsize * stats.f_blocks, stats.f_frsize * stats.f_bavail))
}

/// Returns every listener with the address to bind.
async fn addresses(config: &BrokerConfig, stores: &Stores) -> Result<Vec<(Arc<Served>, SocketAddr)>> {
    let mut all = Vec::new();
    for listener in &config.listeners.all {
        let security = Security::of(listener, stores)?;
        let name = &listener.endpoint.name;
        let role = if config.listeners.is_controller(name) { ListenerRole::Controller } else { ListenerRole::Broker };
        let address = resolve(&listener.endpoint).await?;
        all.push((Served::new(Listener { name: name.clone(), role }, security), address));
    }
    Ok(all)
}

impl Running {
    /// Shuts the broker down cleanly: stops accepting connections, performs a controlled shutdown and flushes the logs.
    ///
    /// # Errors
    /// If the logs could not be written.
    pub async fn stop(mut self) -> Result<()> {
        let start = Instant::now();
        self.shell.node.prepare_stop().await;
        self.accepting.shutdown().await;
        let stopped = self.shell.node.stop(LEAVE_MAX).await;
        self.beside.shutdown().await;
        self.shell.audit.summarize();
        self.health.stop();
        stopped.context("close the node")?;
        tracing::info!(millis = start.elapsed().as_millis() as u64, "stopped");
        Ok(())
    }

    /// Returns the configuration in force.
    pub fn config(&self) -> Arc<BrokerConfig> {
        self.shell.node.config()
    }

    /// Returns a function that makes a shutdown in progress stop waiting for other nodes.
    pub fn expedite(&self) -> impl Fn() + use<> {
        let shell = Arc::clone(&self.shell);
        move || shell.node.stop_without_leave()
    }

    /// Waits until disk failures prevent the broker from working, and returns the reason.
    pub async fn fails(&self) -> String {
        self.shell.node.fails().await
    }

    /// Shuts down a broker whose disks failed. Hands its leaderships over and closes the logs on healthy disks.
    ///
    /// # Errors
    /// Always, with the reason for the shutdown.
    pub async fn give_up(self, why: &str) -> Result<()> {
        match tokio::time::timeout(GIVE_UP_MAX, self.stop()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!("not everything could be closed: {error:#}"),
            Err(_) => tracing::warn!("gave up waiting for a disk"),
        }
        Err(anyhow!("stopped, because {why}"))
    }

    /// Returns whether the broker is serving.
    pub fn is_serving(&self) -> bool {
        self.shell.node.stage() == Stage::Running
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_and_connections_together_fit_the_process() {
        for limit in [256, 1024, 4096, 65_536, 1 << 20, 1 << 30] {
            let Descriptors { files, clients, controllers } = Descriptors::of(limit);
            assert!((files + clients + controllers + OTHER_DESCRIPTORS) as u64 <= limit, "of {limit}");
            assert!(16 <= files && 16 <= clients + controllers && 0 < controllers, "of {limit}");
        }
    }
}
