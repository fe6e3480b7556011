//! Opens a node (directories, controller and logs, in dependency order) and closes it.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use arc_swap::ArcSwap;
use ottla_commit_log::files::read_whole;
use ottla_commit_log::{DirectoryError, FileError, Files, LogSettings};
use ottla_config::BrokerConfig;
use ottla_metadata::Image;
use ottla_metadata::decide::Record;
use ottla_quorum::ReplicaKey;
use ottla_vocabulary::{BrokerEpoch, Duration, NodeId, Offset};
use ottla_waiting::{Disks, Runtime, Work, before};

use crate::broker::{Broker, Life, Parts, Stage};
use crate::client_usage::ClientUsage;
use crate::controller::{ActiveController, Controller, ControllerSetup, ControllerThread, METADATA_DISK, Term};
use crate::coordinator::{Coordinators, GroupsShared};
use crate::directories::{FoundDirectory, open_directories};
use crate::directory::directory_id;
use crate::entropy::Entropy;
use crate::fetch_sessions::FetchSessions;
use crate::metadata_log::MetadataLog;
use crate::network::Network;
use crate::node::{Identity, Node, Volumes};
use crate::peers::Peers;
use crate::replicas::Replicas;
use crate::transactions::Transactions;
use crate::upkeep::keep_up;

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

/// The dependencies and configuration of a node.
pub struct Setup<F: Files> {
    /// The file system.
    pub files: F,
    /// The configuration.
    pub config: BrokerConfig,
    /// The seed for random ids and timeouts.
    pub seed: u64,
    /// Measures the size of volumes, if the shell supports that.
    pub volumes: Option<Volumes>,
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

impl<F: Files> Node<F> {
    /// Opens a node on formatted directories. It can then answer other controllers, which may be necessary to elect a
    /// leader. Call [`Node::enter_service`] next.
    ///
    /// # Errors
    /// When a directory cannot be used.
    pub async fn open(setup: Setup<F>) -> Result<Arc<Node<F>>, BootError> {
        let disks = Disks::new(Arc::clone(&setup.runtime));
        let (directories, identity) = open_directories(&setup.files, &setup.config, &disks).await?;
        let assembling = disks.clone();
        let assembled = move || assemble(setup, assembling, directories, identity);
        let node = disks.later(METADATA_DISK, Work::Arrange, assembled).await?;
        let (broker, controller) = (&node.broker, &node.controller);
        disks.runtime().spawn(Box::pin(Arc::clone(controller).keep_time()));
        disks.runtime().spawn(Box::pin(Arc::clone(controller).keep_fetching()));
        disks.runtime().spawn(Box::pin(Arc::clone(broker).follow()));
        disks.runtime().spawn(Box::pin(Arc::clone(broker).keep_snapshots()));
        if broker.config.load().roles.controller {
            disks.runtime().spawn(Box::pin(Arc::clone(broker).keep_voting()));
        }
        for place in 0..node.replicas.directories.len() {
            disks.runtime().spawn(Box::pin(Arc::clone(broker).report_failure(place)));
        }
        for place in node.replicas.opened_directories() {
            disks.runtime().spawn(Box::pin(Arc::clone(broker).watch_disk(place)));
            let config = Arc::clone(&broker.config);
            disks.runtime().spawn(Box::pin(keep_up(Arc::clone(&node.replicas), config, place)));
        }
        // Runs the work that the controller queued while it was opened: syncing its appends and sending its requests.
        controller.ask(|_, _, _| ()).await;
        Ok(node)
    }

    /// Opens a node and brings it into service.
    ///
    /// # Errors
    /// As [`Node::open`] and [`Node::enter_service`].
    pub async fn start(setup: Setup<F>) -> Result<Arc<Node<F>>, BootError> {
        let node = Node::open(setup).await?;
        node.enter_service().await?;
        Ok(node)
    }

    /// Waits until the node is in service: its broker is unfenced or, on a controller-only node, a leader is known.
    ///
    /// # Errors
    /// When the broker is not unfenced in time, or the metadata log fails.
    pub async fn enter_service(self: &Arc<Self>) -> Result<(), BootError> {
        let fails = self.controller.term.until(Offset::ZERO, |term, _| term.failure.is_some().then_some(()));
        match before(fails, self.join_cluster()).await {
            Some(entered) => entered,
            None => {
                let failure = self.controller.term.look(|term| term.failure.clone());
                Err(BootError::MetadataLog(failure.unwrap_or_default()))
            }
        }
    }

    async fn join_cluster(self: &Arc<Self>) -> Result<(), BootError> {
        let (broker, config) = (&self.broker, self.config());
        if config.roles.controller {
            self.runtime().spawn(Box::pin(Arc::clone(broker).keep_controller_registered()));
        }
        if !config.roles.broker {
            // Waits for a majority of controllers without a timeout.
            self.controller.is_led().await;
            self.runtime().spawn(Box::pin(Arc::clone(broker).register_controller()));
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
        broker.resume_relocations();
        if config.roles.controller {
            let registering = Arc::clone(broker).register_controller();
            match self.controller.active() {
                ActiveController::Here => {
                    before(broker.disks.sleep(timeout), registering).await.ok_or(BootError::NotTakenIn)?;
                }
                _ => self.runtime().spawn(Box::pin(registering)),
            }
        }
        self.runtime().spawn(Box::pin(Arc::clone(broker).live()));
        self.runtime().spawn(Box::pin(Arc::clone(broker).keep_in_sync()));
        self.runtime().spawn(Box::pin(Arc::clone(broker).keep_assigned()));
        let has_entered = |life: &mut Life, _| (Stage::Running <= life.stage).then_some(life.stage == Stage::Running);
        let enters = broker.life.until(Offset::ZERO, has_entered);
        match before(broker.disks.sleep(timeout), enters).await {
            Some(true) => Ok(()),
            Some(false) => Err(BootError::Stopped),
            None => Err(BootError::NotTakenIn),
        }
    }

    /// Stops the node cleanly: waits at most `leave_max` for the controlled shutdown, then syncs and closes all logs.
    /// Later requests are refused.
    ///
    /// # Errors
    /// When something could not be written, which makes the stop unclean.
    pub async fn stop(self: &Arc<Self>, leave_max: Duration) -> Result<(), FileError> {
        let config = self.config();
        if config.roles.broker && config.session.controlled_shutdown {
            self.broker.change(|life| life.stage = life.stage.max(Stage::PendingControlledShutdown));
            let leave = self.broker.life.until(Offset::ZERO, |life, _| life.may_stop.then_some(()));
            // A controller that cannot write its log can neither approve the shutdown nor learn of its successor.
            let is_hopeless = |term: &mut Term, _| {
                let is_alone = !matches!(term.active, ActiveController::At(_));
                (term.failure.is_some() && is_alone).then_some(())
            };
            let hopeless = self.controller.term.until(Offset::ZERO, is_hopeless);
            let deadline = async { before(self.replicas.disks.sleep(leave_max), hopeless).await.unwrap_or_default() };
            if before(deadline, leave).await.is_none() {
                tracing::warn!("the controlled shutdown did not complete; stopping anyway");
            }
        }
        let epoch = self.broker.life.look(|life| life.epoch).unwrap_or(BrokerEpoch(-1));
        self.broker.change(|life| life.stage = Stage::ShuttingDown);
        self.controller.resign().await;
        let metadata = self.controller.close().await;
        if let Err(error) = &metadata {
            tracing::error!("close the metadata log: {error}");
        }
        // An image that is being published may still open logs, which must be closed too. None is opened after this.
        self.replicas.refuse_more();
        let (disks, broker) = (self.replicas.disks.clone(), Arc::clone(&self.broker));
        disks.later(METADATA_DISK, Work::Arrange, move || broker.replayed.with(|_| ())).await;
        self.replicas.close(epoch, metadata.is_ok()).await.and(metadata)
    }

    /// Makes a stop in progress skip the controlled shutdown, because the other nodes are stopping too.
    pub fn stop_without_leave(&self) {
        self.broker.change(|life| life.may_stop = true);
    }
}

/// Opens the metadata log and assembles the node. May block on the disk.
fn assemble<F: Files>(
    setup: Setup<F>,
    disks: Disks,
    mut directories: Vec<FoundDirectory<F>>,
    identity: Identity,
) -> Result<Arc<Node<F>>, BootError> {
    let Setup { files, config, seed, volumes, network, .. } = setup;
    let now = disks.runtime().now();
    // If a directory could not be opened, it is unknown how the previous process ended.
    let entropy = Arc::new(Entropy::new(seed));
    let incarnation = entropy.uuid();
    let begin_life = |directory: &FoundDirectory<F>| {
        let opened = directory.opened.as_ref().ok()?;
        if let Err(error) = opened.begin_life(incarnation) {
            tracing::warn!("cannot record this process; a kill will be treated as a power failure: {error}");
        }
        Some(opened.past_lives().clone())
    };
    let past_lives = directories.iter().map(begin_life).collect();
    let metadata_path = metadata_directory(&config);
    let directory = directories.iter_mut().find(|directory| directory.path == metadata_path);
    let directory = directory.and_then(|directory| directory.opened.as_mut().ok());
    let directory = directory.ok_or_else(|| BootError::Unformatted(metadata_path.clone()))?;
    let log = MetadataLog::open(&files, directory, metadata_settings(&config), now)?;
    let image = Arc::new(ArcSwap::from_pointee(Image::default()));
    let controller = ControllerSetup {
        config: &config,
        cluster_id: identity.cluster_id.clone(),
        key: ReplicaKey::new(identity.node_id, directory_id(directory)),
        log,
        replayed: Arc::clone(&image),
        entropy: Arc::clone(&entropy),
        older_bootstrap: older_bootstrap(&files, &metadata_path)?,
    };
    let controller = Controller::open(controller, now)?;
    let (first_session, slots) = ((entropy.draw() >> 33) as i32, config.network.fetch_session_slots as usize);
    let (settings, load_bytes) = (group_settings(&config), config.offsets.load_buffer_bytes);
    let config = Arc::new(ArcSwap::from_pointee(config));
    let shared =
        GroupsShared { settings, config: Arc::clone(&config), image: Arc::clone(&image), meters: Arc::default() };
    let groups = Arc::new(Coordinators::new(shared, load_bytes, disks.clone(), Arc::clone(&entropy)));
    let replicas = Replicas::new(files, volumes, disks.clone(), identity.node_id, Arc::clone(&entropy), directories);
    let replicas = Arc::new(replicas);
    let peers = Arc::new(Peers::new(network, disks.clone(), format!("ottla-{}", identity.node_id)));
    let controller = ControllerThread::new(controller, Arc::clone(&config), peers, disks);
    let broker = Broker::new(Parts {
        identity,
        config,
        image,
        incarnation,
        past_lives,
        controller: Arc::clone(&controller),
        replicas: Arc::clone(&replicas),
        groups: Arc::clone(&groups),
    });
    Ok(Arc::new(Node {
        usage: ClientUsage::new(&broker.config.load()),
        transactions: Transactions::of(Arc::clone(&broker)),
        broker,
        controller,
        replicas,
        groups,
        fetch_sessions: Arc::new(FetchSessions::new(slots, first_session)),
        requests: AtomicU64::new(0),
    }))
}

/// Returns the settings of the group coordinators.
fn group_settings(config: &BrokerConfig) -> ottla_groups::Settings {
    ottla_groups::Settings {
        session_timeout_min: config.groups.session_timeout_min,
        session_timeout_max: config.groups.session_timeout_max,
        initial_rebalance_delay: config.groups.initial_rebalance_delay,
        size_max: config.groups.size_max as usize,
        record_bytes_max: config.topic_defaults.message_bytes_max as usize,
        offset_metadata_bytes_max: config.offsets.metadata_bytes_max as usize,
        commit_timeout: config.offsets.commit_timeout,
        offsets_retention: config.offsets.retention,
        offsets_retention_check_interval: config.offsets.retention_check_interval,
        consumer: config.consumer_groups.clone(),
    }
}

/// The bootstrap file that Kafka before 4.4 wrote next to the metadata log, and a sanity limit for its size.
const BOOTSTRAP: &str = "bootstrap.checkpoint";
const BOOTSTRAP_BYTES_MAX: u64 = 16 << 20;

fn older_bootstrap<F: Files>(files: &F, directory: &Path) -> Result<Option<Vec<Record>>, BootError> {
    let path = directory.join(BOOTSTRAP);
    let Some(bytes) = read_whole(files, &path, BOOTSTRAP_BYTES_MAX)? else { return Ok(None) };
    match ottla_metadata::bootstrap::read_bootstrap(&bytes) {
        Ok((records, _)) => Ok(Some(records)),
        Err(error) => Err(BootError::Damaged(path, error.to_string())),
    }
}

fn metadata_settings(config: &BrokerConfig) -> LogSettings {
    LogSettings {
        segment_bytes: config.quorum.segment_bytes,
        segment_ms: i64::try_from(config.quorum.segment_age.as_millis()).unwrap_or(i64::MAX),
        // Segments are deleted only when a snapshot covers them, not by retention.
        cleanup_deletes: false,
        retention_ms: -1,
        retention_bytes: -1,
        ..LogSettings::default()
    }
}
