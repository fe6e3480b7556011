//! Opens the controller of a node from the directory of its metadata log.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::files::read_whole;
use ottla_commit_log::layout::stray_folder;
use ottla_commit_log::{FileError, Files, LogDirectory, LogSettings};
use ottla_config::BrokerConfig;
use ottla_config::ottla::ACCEPT_METADATA_LOSS;
use ottla_metadata::decide::Record;
use ottla_peers::{ClusterView, Peers};
use ottla_quorum::ReplicaKey;
use ottla_vocabulary::Uuid;
use ottla_waiting::{Disks, Entropy};

use crate::evidence::has_diverged;
use crate::metadata_log::{MetadataLog, metadata_partition};
use crate::{Controller, ControllerThread, MetadataLogError};

impl ControllerThread {
    /// Opens the metadata log in a formatted directory, and joins the quorum. May block on the disk.
    ///
    /// # Errors
    /// When the log or a snapshot cannot be read.
    pub fn open(
        files: &Arc<dyn Files>,
        directory: &mut LogDirectory,
        view: Arc<ClusterView>,
        peers: Arc<Peers>,
        entropy: Arc<Entropy>,
        disks: Disks,
    ) -> Result<Arc<ControllerThread>, MetadataLogError> {
        let (config, now) = (view.config(), disks.runtime().now());
        let directory_id = directory.meta().and_then(|meta| meta.directory_id).unwrap_or(Uuid::ZERO);
        if config.ottla.accepts_metadata_loss {
            tracing::warn!(
                "{ACCEPT_METADATA_LOSS} lets an emptied controller erase topics; remove it once this node runs"
            );
            set_diverged_log_aside(files.as_ref(), directory.path(), entropy.uuid())?;
        }
        let key = ReplicaKey::new(view.identity.node_id, directory_id);
        let log = MetadataLog::open(files, directory, metadata_settings(&config), now)?;
        let bootstrap = older_bootstrap(files.as_ref(), directory.path())?;
        let controller = Controller::open(key, log, bootstrap, Arc::clone(&view), entropy, now)?;
        Ok(ControllerThread::new(controller, view, peers, disks))
    }
}

/// Renames a log that has diverged from its leader's as a stray. The bootstrap snapshot goes with it: if that names
/// only this node as a voter, the node would found a second quorum instead of finding the leader.
fn set_diverged_log_aside(files: &dyn Files, directory: &Path, unique: Uuid) -> Result<(), FileError> {
    let partition = metadata_partition();
    let (folder, stray) = (directory.join(partition.to_string()), directory.join(stray_folder(&partition, unique)));
    if !has_diverged(files, &folder)? {
        return Ok(());
    }
    tracing::warn!(to = %stray.display(), "renaming the metadata log, whose committed records the controllers have lost");
    files.rename(&folder, &stray)?;
    files.create_folder(&folder)?;
    files.sync_folder(directory)
}

/// The bootstrap file that Kafka before 4.4 wrote next to the metadata log, and a sanity limit for its size.
const BOOTSTRAP: &str = "bootstrap.checkpoint";
const BOOTSTRAP_BYTES_MAX: u64 = 16 << 20;

fn older_bootstrap(files: &dyn Files, directory: &Path) -> Result<Vec<Record>, MetadataLogError> {
    let path = directory.join(BOOTSTRAP);
    let Some(bytes) = read_whole(files, &path, BOOTSTRAP_BYTES_MAX)? else { return Ok(Vec::new()) };
    match ottla_metadata::bootstrap::read_bootstrap(&bytes) {
        Ok((records, _)) => Ok(records),
        Err(error) => Err(MetadataLogError::Damaged(path, error.to_string())),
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
