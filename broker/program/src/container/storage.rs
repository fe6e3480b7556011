//! Chooses the log directory of a container, and formats it before the first start.
//!
//! Only empty directories are formatted, and only if the node's other directories belong to the same cluster.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Result, bail, ensure};
use ottla_commit_log::layout::META_PROPERTIES;
use ottla_commit_log::{Files, meta_properties};
use ottla_config::BrokerConfig;
use ottla_disk::Disk;
use ottla_node::format::{only_voter, was_never_formatted};
use ottla_node::{Format, InitialVoters};
use rustix::fs::{Access, access};
use rustix::io::Errno;

use super::{credentials, topology};
use crate::environment::Environment;
use crate::format::{random_uuid, voter};
use crate::random::seed;
use crate::settings;
use crate::shell::Clocks;

/// The default of confluentinc/cp-kafka, which is a volume of our image.
const DIRECTORY: &str = "/var/lib/kafka/data";
const BITNAMI_DIRECTORY: &str = "/bitnami/kafka/data";
/// The defaults of apache/kafka. Our image lacks them, so they exist only if they are mounted.
const APACHE_DIRECTORIES: [&str; 2] = ["/tmp/kraft-combined-logs", "/tmp/kafka-logs"];
/// The id that apache/kafka uses without `CLUSTER_ID`. The nodes of many compose files agree only through it.
const SHARED_CLUSTER_ID: &str = "5L6g3nShT-eMCtK--X86sw";

/// Returns the one of the images' log directories that is formatted, or else the one that is mounted.
pub(super) fn default_directory(environment: &Environment) -> PathBuf {
    let (own, bitnami) = (environment.path(DIRECTORY), environment.path(BITNAMI_DIRECTORY));
    let apache = APACHE_DIRECTORIES.map(|path| environment.path(path));
    let device = |path: &Path| path.metadata().ok().map(|found| found.dev());
    let is_mounted = device(nearest_existing(&bitnami)) != device(&environment.root);
    let formatted = [&own, &bitnami].into_iter().chain(&apache).find(|path| path.join(META_PROPERTIES).exists());
    let mounted = is_mounted.then_some(&bitnami).or_else(|| apache.iter().find(|path| path.is_dir()));
    formatted.or(mounted).unwrap_or(&own).clone()
}

/// Formats the node's empty directories, and returns them.
///
/// # Errors
/// If a directory has files but no `meta.properties`, belongs to another node or cluster, or cannot be written.
pub(crate) fn format(environment: &Environment, config: &BrokerConfig) -> Result<Vec<PathBuf>> {
    let skipped = environment.get("KAFKA_SKIP_KRAFT_STORAGE_INIT").unwrap_or_default().to_lowercase();
    if ["true", "yes", "1"].contains(&skipped.as_str()) {
        return Ok(Vec::new());
    }
    let (disk, metadata) = (Disk::new(64), Path::new(&config.quorum.metadata_log_dir));
    let (mut stored, mut empty) = (None, Vec::new());
    for path in [metadata].into_iter().chain(config.log.dirs.iter().map(Path::new)) {
        check_writable(path)?;
        match meta_properties::read(&disk, path) {
            Ok(Some(meta)) => {
                check_not_zookeepers(path)?;
                stored = stored.or(Some((path, meta.cluster_id)));
            }
            Ok(None) if !path.exists() || was_never_formatted(&disk, path)? => empty.push(path),
            Ok(None) => bail!(
                "log directory {} has files but no {META_PROPERTIES}, so it is not formatted; empty it, or name another one \
                 in KAFKA_LOG_DIRS",
                path.display()
            ),
            Err(error) if path == metadata => return Err(error.into()),
            // The node serves its other disks, and reports this one.
            Err(_) => {}
        }
    }
    if let Some((path, _)) = &stored {
        // A controller with a new metadata log would know none of the topics on the other disks.
        ensure!(
            !config.roles.controller || !empty.contains(&metadata),
            "the metadata directory {} is empty, but {} is formatted; mount the missing volume, or empty both",
            metadata.display(),
            path.display()
        );
    }
    let cluster_id = cluster_id(environment, config, stored)?;
    if empty.is_empty() {
        return Ok(Vec::new());
    }
    if !config.roles.broker && only_voter(config).is_ok() {
        tracing::warn!("founding a cluster; brokers with the data of an earlier one of this id will refuse to join it");
    }
    let (voters, users) = (voters(environment, config)?, credentials::scram_users(environment, config)?);
    let how = Format { cluster_id, voters, features: Vec::new(), users, ignore_formatted: true };
    let files: Arc<dyn Files> = Arc::new(disk);
    Ok(ottla_node::format(&files, config, &how, seed()?, Clocks::start().now())?)
}

fn nearest_existing(path: &Path) -> &Path {
    path.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."))
}

/// Refuses a directory of another user. The images run as different users, so a volume may come with another owner.
fn check_writable(directory: &Path) -> Result<()> {
    let meta = directory.join(META_PROPERTIES);
    let needs = [(nearest_existing(directory), Access::WRITE_OK), (meta.as_path(), Access::READ_OK)];
    if let Some((existing, _)) = needs.into_iter().find(|(path, need)| access(*path, *need) == Err(Errno::ACCESS)) {
        let (owner, user) = (existing.metadata()?.uid(), rustix::process::getuid().as_raw());
        bail!(
            "log directory {}: user {user} may not use {}, which belongs to user {owner}; change its owner, or run the \
             container with `user: \"{owner}\"`",
            directory.display(),
            existing.display()
        );
    }
    Ok(())
}

/// Refuses a directory whose topics only ZooKeeper knows. A new controller would take its partitions for strays.
fn check_not_zookeepers(directory: &Path) -> Result<()> {
    ensure!(
        settings::read(&directory.join(META_PROPERTIES))?.get("version") != Some("0"),
        "log directory {} was written by a broker with ZooKeeper, and is left as it is; use an empty volume, or migrate the \
         cluster to KRaft with Kafka 3.9 first",
        directory.display()
    );
    Ok(())
}

/// Returns the cluster's id. As in the images, a stored id must equal `CLUSTER_ID`, and wins over Bitnami's variables.
fn cluster_id(environment: &Environment, config: &BrokerConfig, stored: Option<(&Path, String)>) -> Result<String> {
    let demanded = environment.get("CLUSTER_ID");
    let suggested = environment.secret("KAFKA_CLUSTER_ID")?.or(environment.secret("KAFKA_KRAFT_CLUSTER_ID")?);
    let given = super::read(environment, &mut Vec::new())?;
    if let Some((path, stored)) = stored {
        let path = path.display();
        match (demanded, suggested) {
            (Some(id), _) if id != stored => bail!(
                "CLUSTER_ID is {id}, but log directory {path} belongs to cluster {stored}; use that id, or another volume"
            ),
            (None, Some(id)) if id != stored => {
                tracing::warn!("the cluster id {id} has no effect: log directory {path} belongs to cluster {stored}");
            }
            (None, None) if stored != SHARED_CLUSTER_ID && topology::has_quorum(&given) => tracing::warn!(
                "log directory {path} belongs to cluster {stored}, which nodes that are formatted without CLUSTER_ID never \
                 join; start them on empty volumes with CLUSTER_ID={stored}"
            ),
            _ => {}
        }
        return Ok(stored);
    }
    // A broker that was written for ZooKeeper may be the first of several, which join it once they are given the voters.
    let is_alone = only_voter(config).is_ok() && !topology::has_quorum(&given) && !given.contains("zookeeper.connect");
    match demanded.map(str::to_owned).or(suggested) {
        Some(id) => Ok(id),
        None if is_alone => random_uuid(),
        None => Ok(SHARED_CLUSTER_ID.to_owned()),
    }
}

fn voters(environment: &Environment, config: &BrokerConfig) -> Result<InitialVoters> {
    if !config.quorum.voters.is_empty() || !config.roles.controller {
        return Ok(InitialVoters::Unknown);
    }
    if let Some(named) = environment.get("KAFKA_INITIAL_CONTROLLERS") {
        tracing::warn!(
            "founding the quorum; remove KAFKA_INITIAL_CONTROLLERS before you change the voters, because a controller that \
             loses its disk would consult only those that it names"
        );
        return Ok(InitialVoters::Named(named.split(',').map(voter).collect::<Result<_>>()?));
    }
    if only_voter(config).is_ok() {
        return Ok(InitialVoters::Standalone);
    }
    tracing::warn!(
        "this controller waits for a running quorum; to found one, set KAFKA_CONTROLLER_QUORUM_VOTERS or \
         KAFKA_INITIAL_CONTROLLERS, and start with empty directories"
    );
    Ok(InitialVoters::Unknown)
}
