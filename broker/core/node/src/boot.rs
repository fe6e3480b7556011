//! Opens a node (directories, controller and logs, in dependency order) and closes it.

use std::path::PathBuf;
use std::sync::Arc;

use ottla_commit_log::past_incarnations::PastIncarnations;
use ottla_commit_log::{DirectoryError, FileError, Files};
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_controller::{ActiveController, ControllerThread, METADATA_DISK, MetadataLogError};
use ottla_coordinators::Coordinators;
use ottla_metadata::Metadata;
use ottla_peers::network::Network;
use ottla_peers::{CLIENT_ID_PREFIX, ClusterView, Identity, Peers};
use ottla_replicas::directory::FoundDirectory;
use ottla_replicas::fetch_sessions::FetchSessions;
use ottla_replicas::{Env, Replicas, Volumes};
use ottla_store::ObjectStore;
use ottla_vocabulary::{BrokerEpoch, Duration, NodeId, Offset, Uuid};
use ottla_waiting::{BoxFuture, Disks, Entropy, Lock, Runtime, Watched, Work, before, ranks};

use crate::audit::marker::Marker;
use crate::broker::{Broker, Life, Stage};
use crate::directories::open_directories;
use crate::node::Node;
use crate::telemetry::Telemetry;

/// Why a node cannot start or continue.
#[derive(Debug, thiserror::Error)]
pub enum BootError {
    /// A log directory cannot be used.
    #[error(transparent)]
    Directory(#[from] DirectoryError),
    /// A file operation failed.
    #[error(transparent)]
    File(#[from] FileError),
    /// A directory was never formatted.
    #[error("log directory {} is not formatted: `ottla-broker format` does it", .0.display())]
    Unformatted(PathBuf),
    /// A directory belongs to another node or cluster.
    #[error("log directory {} belongs to node {node} of cluster {cluster}", path.display())]
    Foreign {
        /// The directory.
        path: PathBuf,
        /// The cluster id in its `meta.properties`.
        cluster: String,
        /// The node id in its `meta.properties`.
        node: NodeId,
    },
    /// No directory of `log.dirs` can be opened.
    #[error("none of the log directories can be opened: {0}")]
    NoDirectory(String),
    /// Kafka has offloaded records of the partition in this folder, and the broker has no store.
    #[error(
        "remote.log.storage.system.enable: must be true, because Kafka has moved records of {0} to tiered storage (got false); \
         keep Kafka's settings for tiered storage"
    )]
    TieredByKafka(String),
    /// Formatting was refused.
    #[error("{0}")]
    Format(String),
    /// A file of the metadata log is damaged.
    #[error("{} is damaged: {}", .0.display(), .1)]
    Damaged(PathBuf, String),
    /// Committed records of the metadata log cannot be read.
    #[error("cannot read the committed records in {}", .0.display())]
    Unreadable(PathBuf),
    /// The metadata log cannot be written, so nothing can be decided.
    #[error("the metadata log cannot be written: {0}")]
    MetadataLog(String),
    /// The broker was not registered and unfenced in time.
    #[error(
        "the broker was not registered and unfenced within initial.broker.registration.timeout.ms: check that most \
         controllers run, and that one of them is found at controller.quorum.bootstrap.servers"
    )]
    NotTakenIn,
    /// The node was stopped during startup.
    #[error("the node was stopped before it was in service")]
    Stopped,
}

impl From<MetadataLogError> for BootError {
    fn from(error: MetadataLogError) -> BootError {
        match error {
            MetadataLogError::File(error) => BootError::File(error),
            MetadataLogError::Damaged(path, why) => BootError::Damaged(path, why),
            MetadataLogError::Unreadable(path) => BootError::Unreadable(path),
            MetadataLogError::Diverged(_) => BootError::MetadataLog(error.to_string()),
        }
    }
}

/// The dependencies and configuration of a node.
pub struct Setup {
    /// The file system.
    pub files: Arc<dyn Files>,
    /// The configuration.
    pub config: BrokerConfig,
    /// The seed for random ids and timeouts.
    pub seed: u64,
    /// Measures the size of volumes, if the shell supports that.
    pub volumes: Option<Volumes>,
    /// The object store, if the configuration enables tiered storage.
    pub store: Option<Arc<dyn ObjectStore>>,
    /// The clock, the task executor and the disk threads.
    pub runtime: Arc<dyn Runtime>,
    /// Connects to other nodes.
    pub network: Arc<dyn Network>,
}

/// Returns the directory of the metadata log.
pub(crate) fn metadata_directory(config: &BrokerConfig) -> PathBuf {
    match config.quorum.metadata_log_dir.as_str() {
        "" => PathBuf::from(config.log.dirs.first().map_or("", String::as_str)),
        path => PathBuf::from(path),
    }
}

impl Node {
    /// Opens a node on formatted directories. It can then answer other controllers, which may be necessary to elect a
    /// leader. Call [`Node::enter_service`] next.
    ///
    /// # Errors
    /// When a directory cannot be used.
    pub fn open(setup: Setup) -> BoxFuture<Result<Arc<Node>, BootError>> {
        // A future is compiled in each crate that polls it, with all tasks that it spawns. Boxing keeps them in this crate.
        Box::pin(Node::open_and_spawn(setup))
    }

    async fn open_and_spawn(setup: Setup) -> Result<Arc<Node>, BootError> {
        let disks = Disks::new(Arc::clone(&setup.runtime));
        let (directories, identity) = open_directories(&setup.files, &setup.config, &disks).await?;
        let assembling = disks.clone();
        let assembled = move || assemble(setup, assembling, directories, identity);
        let node = disks.later(METADATA_DISK, Work::Arrange, assembled).await?;
        let (broker, controller) = (&node.broker, &node.controller);
        disks.runtime().spawn(Box::pin(Arc::clone(controller).keep_time()));
        disks.runtime().spawn(Box::pin(Arc::clone(controller).keep_fetching()));
        disks.runtime().spawn(Box::pin(Arc::clone(broker).follow()));
        disks.runtime().spawn(Box::pin(Arc::clone(controller).keep_snapshots()));
        if broker.view.config().roles.controller {
            disks.runtime().spawn(Box::pin(Arc::clone(controller).keep_voting()));
        }
        for place in 0..node.replicas.directories().len() {
            disks.runtime().spawn(Box::pin(Arc::clone(broker).report_failure(place)));
        }
        for place in node.replicas.opened_directories() {
            disks.runtime().spawn(Box::pin(Arc::clone(broker).watch_disk(place)));

            disks.runtime().spawn(Box::pin(Arc::clone(&node.replicas).maintain(place)));
        }
        node.replicas.start_tiering();
        // Runs the work that the controller queued while it was opened: syncing its appends and sending its requests.
        controller.submit(|_, _, _| ()).await;
        Ok(node)
    }

    /// Opens a node and brings it into service.
    ///
    /// # Errors
    /// As [`Node::open`] and [`Node::enter_service`].
    pub async fn start(setup: Setup) -> Result<Arc<Node>, BootError> {
        let node = Node::open(setup).await?;
        node.enter_service().await?;
        Ok(node)
    }

    /// Waits until the node is in service: its broker is unfenced or, on a controller-only node, a leader is known.
    ///
    /// # Errors
    /// When the broker is not unfenced in time, or the metadata log fails.
    pub fn enter_service(self: &Arc<Self>) -> BoxFuture<Result<(), BootError>> {
        let node = Arc::clone(self);
        Box::pin(async move {
            let entered = before(async { drop(node.controller.fails().await) }, node.join_cluster()).await;
            entered.unwrap_or_else(|| Err(BootError::MetadataLog(node.controller.failure().unwrap_or_default())))
        })
    }

    async fn join_cluster(self: &Arc<Self>) -> Result<(), BootError> {
        let (broker, config) = (&self.broker, self.config());
        if config.roles.controller {
            self.runtime().spawn(Box::pin(Arc::clone(&self.controller).keep_registered()));
        }
        if !config.roles.broker {
            // Waits for a majority of controllers without a timeout.
            self.controller.is_led().await;
            self.runtime().spawn(Box::pin(Arc::clone(&self.controller).register()));
            broker.change(|life| life.stage = Stage::Running);
            return Ok(());
        }
        let timeout = config.session.initial_registration_timeout;
        let knows_metadata = broker.life.until(Offset::ZERO, |_, end| (Offset::ZERO < end).then_some(()));
        before(broker.disks.sleep(timeout), knows_metadata).await.ok_or(BootError::NotTakenIn)?;
        // Register only after recovery, so that no client is sent to a broker that is still recovering. There is no
        // timeout: an aborted start would repeat the same recovery and never finish.
        self.replicas.opened().await;
        // This must happen before new topics can reuse the names of folders on disk.
        self.replicas.set_strays_aside();
        self.replicas.relocations.resume();
        if config.roles.controller {
            let registering = Arc::clone(&self.controller).register();
            match self.controller.active() {
                ActiveController::Here => {
                    before(broker.disks.sleep(timeout), registering).await.ok_or(BootError::NotTakenIn)?;
                }
                _ => self.runtime().spawn(Box::pin(registering)),
            }
        }
        self.runtime().spawn(Box::pin(Arc::clone(broker).live()));
        self.runtime().spawn(Box::pin(Arc::clone(&self.replicas).keep_in_sync(Arc::clone(&self.controller))));
        self.runtime().spawn(Box::pin(Arc::clone(&self.replicas).measure()));
        self.runtime()
            .spawn(Box::pin(Arc::clone(&self.replicas.assignments).keep_reporting(Arc::clone(&self.controller))));
        let has_entered = |life: &mut Life, _| (Stage::Running <= life.stage).then_some(life.stage == Stage::Running);
        let enters = broker.life.until(Offset::ZERO, has_entered);
        match before(broker.disks.sleep(timeout), enters).await {
            Some(true) => {
                broker.start_audit();
                if let Some(free_space) = config.shared_quotas.free_space {
                    self.runtime().spawn(Box::pin(Arc::clone(self).watch_free_space(free_space)));
                }
                Ok(())
            }
            Some(false) => Err(BootError::Stopped),
            None => Err(BootError::NotTakenIn),
        }
    }

    /// Stops the node cleanly: waits at most `leave_max` for the controlled shutdown, then syncs and closes all logs.
    /// Later requests are refused.
    ///
    /// # Errors
    /// When something could not be written, which makes the stop unclean.
    pub fn stop(self: &Arc<Self>, leave_max: Duration) -> BoxFuture<Result<(), FileError>> {
        Box::pin(Arc::clone(self).leave_and_close(leave_max))
    }

    async fn leave_and_close(self: Arc<Self>, leave_max: Duration) -> Result<(), FileError> {
        let config = self.config();
        if config.roles.broker && config.session.controlled_shutdown {
            if let Some(stand_ins) = &self.stand_ins {
                stand_ins.finish_deliveries().await;
            }
            self.broker.change(|life| life.stage = life.stage.max(Stage::PendingControlledShutdown));
            let leave = self.broker.life.until(Offset::ZERO, |life, _| life.may_stop.then_some(()));
            // A controller that cannot write its log can neither approve the shutdown nor learn of its successor.
            let cut_off = self.controller.is_cut_off();
            let deadline = async { before(self.broker.disks.sleep(leave_max), cut_off).await.unwrap_or_default() };
            if before(deadline, leave).await.is_none() {
                tracing::warn!("the controlled shutdown did not complete; stopping anyway");
            }
        }
        let epoch = self.broker.view.broker_epoch().unwrap_or(BrokerEpoch(-1));
        self.broker.change(|life| life.stage = Stage::ShuttingDown);
        self.controller.resign().await;
        let metadata = self.controller.close().await;
        if let Err(error) = &metadata {
            tracing::error!("close the metadata log: {error}");
        }
        // An image that is being published may still open logs, which must be closed too. None is opened after this.
        self.replicas.refuse_more();
        let (disks, broker) = (self.broker.disks.clone(), Arc::clone(&self.broker));
        let finish = move || {
            broker.replayed.with(|_| ());
            if let Some(marker) = &broker.audit_marker {
                marker.close(&broker.view.audit);
            }
        };
        disks.later(METADATA_DISK, Work::Arrange, finish).await;
        self.replicas.close(epoch, metadata.is_ok()).await.and(metadata)
    }

    /// Lets queued audit events and the produces that wait for the object store finish. Call it before the listeners close, because their followers
    /// must still fetch, and their clients hear the result.
    pub async fn prepare_stop(&self) {
        if let Some(stand_ins) = &self.stand_ins {
            stand_ins.settle().await;
        }
        self.broker.settle_audit().await;
    }

    /// Makes a stop in progress skip the controlled shutdown, because the other nodes are stopping too.
    pub fn stop_without_leave(&self) {
        self.broker.change(|life| life.may_stop = true);
    }
}

/// Opens the metadata log and assembles the node. May block on the disk.
fn assemble(
    setup: Setup,
    disks: Disks,
    mut directories: Vec<FoundDirectory>,
    identity: Identity,
) -> Result<Arc<Node>, BootError> {
    let Setup { files, config, seed, volumes, store, network, .. } = setup;
    let entropy = Arc::new(Entropy::new(seed));
    let incarnation = entropy.uuid();
    let past_incarnations = directories.iter().map(|directory| begin_incarnation(directory, incarnation)).collect();
    let metadata_path = metadata_directory(&config);
    let directory = directories.iter_mut().find(|directory| directory.path == metadata_path);
    let directory = directory.and_then(|directory| directory.opened.as_mut().ok());
    let directory = directory.ok_or_else(|| BootError::Unformatted(metadata_path.clone()))?;
    let peers = Arc::new(Peers::new(network, disks.clone(), format!("{CLIENT_ID_PREFIX}{}", identity.node_id)));
    let view = Arc::new(ClusterView::new(identity, incarnation, config));
    let config = view.config();
    let controller = ControllerThread::open(
        &files,
        directory,
        Arc::clone(&view),
        Arc::clone(&peers),
        Arc::clone(&entropy),
        disks.clone(),
    )?;
    let has_trail = config.ottla.audit.has_topic() && config.roles.broker;
    let audit_marker = has_trail.then(|| Marker::open(&files, &metadata_path, &view.audit, disks.runtime().now()));
    let first_session = (entropy.draw() >> 33) as i32;
    let slots = config.network.fetch_session_slots as usize;
    let env = Env {
        files,
        volumes,
        disks: disks.clone(),
        view: Arc::clone(&view),
        peers: Arc::clone(&peers),
        entropy: Arc::clone(&entropy),
        wall_clock: Arc::default(),
    };
    let replicas = Arc::new(Replicas::new(env, store, directories));
    let coordinators = Coordinators::new(
        Arc::clone(&view),
        Arc::clone(&replicas),
        Arc::clone(&controller),
        &peers,
        Arc::clone(&entropy),
        disks.clone(),
    );
    let broker = Arc::new(Broker {
        view,
        replayed: Lock::new(ranks::REPLAYED, Metadata::default()),
        life: Watched::new(ranks::PUBLISHED_STATE, Life::default(), Offset::ZERO),
        past_incarnations,
        controller,
        replicas,
        coordinators,
        telemetry: Telemetry::new(entropy),
        heartbeat_peers: peers.another(),
        audit_peers: peers.another(),
        audit_marker,
        disks,
    });
    let budget = broker.view.config().memory_budget(Part::FetchSessions);
    let sessions = FetchSessions::new(slots, broker.view.usage(Part::FetchSessions), budget, first_session);
    Ok(Arc::new(Node::around(broker, sessions, &peers)))
}

/// Records this process in a directory, and returns the earlier ones. They are unknown if it could not be opened.
fn begin_incarnation(directory: &FoundDirectory, incarnation: Uuid) -> Option<PastIncarnations> {
    let opened = directory.opened.as_ref().ok()?;
    if let Err(error) = opened.begin_incarnation(incarnation) {
        tracing::warn!("cannot record this process; a kill will be treated as a power failure: {error}");
    }
    Some(opened.past_incarnations().clone())
}
