//! Opens the log directories of a node, each on a thread of its own disk, so that a broken or hanging disk affects only
//! its own partitions.
//!
//! Only the directory of the metadata log is required to open. Errors that are not the disk's fault abort the start: a
//! directory that is locked by another process, belongs to another node, or was never formatted.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::layout::PartitionFolder;
use ottla_commit_log::{DirectoryError, FileError, FileFault, Files, LogDirectory, partition_metadata};
use ottla_config::BrokerConfig;
use ottla_config::ottla::JOURNAL_BYTES;
use ottla_peers::Identity;
use ottla_replicas::directory::{FoundDirectory, SILENCE_MAX, disk_of};
use ottla_waiting::{Disks, Team, Work, before};

use crate::boot::{BootError, metadata_directory};

/// Returns the paths of all log directories, including that of the metadata log.
pub(crate) fn directory_paths(config: &BrokerConfig) -> Vec<PathBuf> {
    let mut paths: Vec<PathBuf> = config.log.dirs.iter().map(PathBuf::from).collect();
    let metadata = metadata_directory(config);
    if !paths.contains(&metadata) {
        paths.push(metadata);
    }
    paths
}

/// Opens all log directories.
pub(crate) async fn open_directories(
    files: &Arc<dyn Files>,
    config: &BrokerConfig,
    disks: &Disks,
) -> Result<(Vec<FoundDirectory>, Identity), BootError> {
    let (paths, metadata) = (directory_paths(config), metadata_directory(config));
    let open = |(place, path): (usize, &PathBuf)| {
        let (files, path) = (files.clone(), path.clone());
        let team = Team::new(disks, disk_of(place), config.log.recovery_threads);
        let keeps_partitions = config.roles.broker && config.log.dirs.iter().any(|dir| Path::new(dir) == path);
        let journal_bytes = config.ottla.journal_bytes.filter(|_| keeps_partitions);
        let node_id = config.node_id;
        disks.later(disk_of(place), Work::Arrange, move || -> Result<_, DirectoryError> {
            read_ahead(&team, &files, &path);
            let mut directory = LogDirectory::open(files, &path)?;
            for kept in directory.damaged_journals() {
                tracing::error!(
                    "{}: the journal was damaged, so partitions without another replica may have lost acknowledged records; check them, and then delete this file",
                    kept.display()
                );
            }
            let is_own = directory.meta().is_some_and(|meta| meta.node_id == node_id);
            if let Some(bytes) = journal_bytes.filter(|_| is_own) {
                create_journal(&mut directory, bytes.get())?;
            }
            for error in directory.damaged_checkpoints() {
                tracing::warn!("{error}; recovering its offsets from the logs");
            }
            Ok(((disk_of(place), directory.find_inheritance()?), directory))
        })
    };
    let opening: Vec<_> = paths.iter().enumerate().map(open).collect();
    let deadline = disks.runtime().now().instant + SILENCE_MAX;
    let (mut directories, mut inheritances, mut identity) = (Vec::new(), Vec::new(), None);
    for (path, opening) in paths.into_iter().zip(opening) {
        let is_metadata = path == metadata;
        let opened = match is_metadata {
            true => Some(opening.await),
            false => before(disks.runtime().sleep_until(deadline), opening).await,
        };
        let opened = match opened {
            Some(Ok((inheritance, directory))) => {
                inheritances.push(inheritance);
                identity = Some(owner(&directory, config, identity.as_ref())?);
                Ok(directory)
            }
            Some(Err(error)) if is_metadata || !is_fault_of_disk(&error) => return Err(error.into()),
            Some(Err(error)) => Err(error.to_string()),
            None => Err(format!("the disk did not answer within {} s", SILENCE_MAX.as_secs())),
        };
        let keeps_partitions = config.log.dirs.iter().any(|dir| Path::new(dir) == path);
        directories.push(FoundDirectory { path, keeps_partitions, opened });
    }
    let identity = identity.ok_or_else(|| BootError::Format("log.dirs names no directory".to_owned()))?;
    let mut kept = directories.iter().filter(|directory| directory.keeps_partitions);
    if config.roles.broker && kept.all(|directory| directory.opened.is_err()) {
        let reasons = directories.iter().filter_map(|directory| directory.opened.as_ref().err());
        return Err(BootError::NoDirectory(reasons.cloned().collect::<Vec<_>>().join("; ")));
    }
    let is_complete = inheritances.len() == directories.len();
    crate::inherit::accept(files, config, disks, inheritances, is_complete).await?;
    Ok((directories, identity))
}

/// Starts to load the topic ids of a directory's partitions into the page cache. Opening the directory reads them one
/// after the other, in the same order, and reports any error.
fn read_ahead(team: &Arc<Team>, files: &Arc<dyn Files>, directory: &Path) {
    let mut entries = files.list(directory).unwrap_or_default();
    entries.retain(|entry| entry.is_folder && PartitionFolder::of(&entry.name) != PartitionFolder::Deleted);
    entries.sort_unstable();
    for entry in entries {
        let (files, folder) = (files.clone(), directory.join(entry.name));
        team.queue(Box::new(move || drop(partition_metadata::read(&*files, &folder))));
    }
}

/// Creates the journal of a directory. A full disk must still open, so it gets none.
fn create_journal(directory: &mut LogDirectory, bytes: u64) -> Result<(), FileError> {
    match directory.create_journal(bytes) {
        Err(error) if error.fault == FileFault::Full => {
            tracing::warn!(
                "{JOURNAL_BYTES}: must fit on the disk (got {bytes}); each partition syncs its own files until the next start: {error}"
            );
            Ok(())
        }
        created => created,
    }
}

/// Returns the identity in a directory's `meta.properties`. It must match this node and the other directories.
fn owner(directory: &LogDirectory, config: &BrokerConfig, of_others: Option<&Identity>) -> Result<Identity, BootError> {
    let path = directory.path().to_owned();
    let Some(meta) = directory.meta() else { return Err(BootError::Unformatted(path)) };
    let found = Identity { cluster_id: meta.cluster_id.clone(), node_id: meta.node_id };
    if found.node_id == config.node_id && of_others.is_none_or(|others| *others == found) {
        return Ok(found);
    }
    Err(BootError::Foreign { path, cluster: found.cluster_id, node: found.node_id })
}

/// Returns whether a directory failed to open because of an I/O error or damaged files. A lock held by another process
/// or a lack of file descriptors is not the disk's fault.
pub(crate) fn is_fault_of_disk(error: &DirectoryError) -> bool {
    let is_environmental = |error: &FileError| matches!(error.fault, FileFault::Locked | FileFault::Descriptors);
    !matches!(error, DirectoryError::File(error) if is_environmental(error))
}
