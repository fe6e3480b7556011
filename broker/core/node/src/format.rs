//! Formats the log directories of a new node: assigns their ids and writes the bootstrap snapshot, in the same files as
//! Kafka's storage tool.
//!
//! The module `bootstrap` of `metadata` chooses the initial records, and the shell parses the command line.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use ottla_commit_log::files::{Durability, replace_whole};
use ottla_commit_log::layout::{LOCK, META_PROPERTIES};
use ottla_commit_log::{DirectoryError, Files, LogDirectory, MetaProperties, meta_properties};
use ottla_config::broker::listeners::Listener;
use ottla_config::{BrokerConfig, HostPort};
use ottla_controller::{metadata_partition, own_voter, voters_record};
use ottla_metadata::SnapshotId;
use ottla_metadata::bootstrap::{LevelError, bootstrap_records, bootstrap_snapshot, user_records};
use ottla_quorum::{Endpoint, ReplicaKey, Voter, Voters};
use ottla_sasl::NewUser;
use ottla_vocabulary::{NodeId, Now, Offset, Uuid};
use ottla_waiting::Entropy;

use crate::boot::{BootError, metadata_directory};
use crate::directories::{directory_paths, is_fault_of_disk};

/// The initial voter set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum InitialVoters {
    /// This node alone.
    Standalone,
    /// These nodes, each with the id of its metadata directory.
    Named(Vec<InitialVoter>),
    /// The voters are not known yet: this node will join a running quorum, or is not a controller.
    Unknown,
}

/// One of the initial voters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InitialVoter {
    /// Its id.
    pub node: NodeId,
    /// Its host.
    pub host: String,
    /// Its controller's port.
    pub port: u16,
    /// The id that its metadata directory has or gets.
    pub directory: Uuid,
}

/// The options for formatting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Format {
    /// The cluster's id.
    pub cluster_id: String,
    /// The initial voters.
    pub voters: InitialVoters,
    /// Initial feature levels that override the defaults.
    pub features: Vec<(String, i16)>,
    /// The initial SCRAM users.
    pub users: Vec<NewUser>,
    /// Skip directories that are already formatted instead of failing.
    pub ignore_formatted: bool,
}

/// A log directory before formatting.
enum Found {
    Formatted(MetaProperties),
    New(Box<LogDirectory>),
}

/// Formats all log directories of a node. Returns those that it formatted.
///
/// # Errors
/// When a directory is already formatted or belongs to another node or cluster, or on an I/O error.
pub fn format(
    files: &Arc<dyn Files>,
    config: &BrokerConfig,
    format: &Format,
    seed: u64,
    now: Now,
) -> Result<Vec<PathBuf>, BootError> {
    let entropy = Entropy::new(seed);
    let refuse = |error: LevelError| BootError::Format(error.to_string());
    let mut records = bootstrap_records(&format.features).map_err(refuse)?;
    records.extend(user_records(&format.users, &records).map_err(refuse)?);
    let metadata = metadata_directory(config);
    let mut directories = Vec::new();
    for path in directory_paths(config) {
        let found = match open_if_new(files, &path) {
            // A container formats before each start. One bad disk must not keep down a broker that could serve its
            // other disks.
            Err(error) if format.ignore_formatted && path != metadata && is_fault_of_disk(&error) => {
                tracing::error!(directory = %path.display(), "skipped a log directory that cannot be opened: {error}");
                continue;
            }
            found => found?,
        };
        match found {
            Found::New(directory) => directories.push((path, directory)),
            Found::Formatted(meta) if meta.cluster_id != format.cluster_id || meta.node_id != config.node_id => {
                return Err(BootError::Foreign { path, cluster: meta.cluster_id, node: meta.node_id });
            }
            Found::Formatted(_) if format.ignore_formatted => {}
            Found::Formatted(_) => {
                return Err(BootError::Format(format!("log directory {} is already formatted", path.display())));
            }
        }
    }
    let mut formatted = Vec::new();
    for (path, mut directory) in directories {
        let is_metadata = path == metadata;
        let id = directory_id(config, format, is_metadata, &entropy)?;
        if is_metadata {
            let voters = voters(config, format, id);
            let bytes = bootstrap_snapshot(records.clone(), voters.map(|voters| voters_record(&voters)), now.wall)
                .map_err(|error| BootError::Format(error.to_string()))?;
            let folder = path.join(metadata_partition().to_string());
            files.create_folder(&folder)?;
            replace_whole(files.as_ref(), &folder.join(SnapshotId::BOOTSTRAP.file_name()), &bytes, Durability::Synced)?;
        }
        // Written last, because this file marks the directory as formatted.
        let meta =
            MetaProperties { cluster_id: format.cluster_id.clone(), node_id: config.node_id, directory_id: Some(id) };
        directory.write_meta(meta)?;
        formatted.push(path);
    }
    Ok(formatted)
}

/// Opens a directory unless it is formatted. Opening removes the clean shutdown marker, so the node would then start as
/// after a crash, and its replicas would lose their eligibility to lead.
fn open_if_new(files: &Arc<dyn Files>, path: &Path) -> Result<Found, DirectoryError> {
    if let Some(meta) = meta_properties::read(files.as_ref(), path)? {
        return Ok(Found::Formatted(meta));
    }
    let directory = LogDirectory::open(files.clone(), path)?;
    // Another process may have formatted it before this one took the lock.
    Ok(directory.meta().cloned().map_or_else(|| Found::New(Box::new(directory)), Found::Formatted))
}

fn directory_id(
    config: &BrokerConfig,
    format: &Format,
    is_metadata: bool,
    entropy: &Entropy,
) -> Result<Uuid, BootError> {
    let InitialVoters::Named(voters) = &format.voters else { return Ok(entropy.uuid()) };
    if !is_metadata || !config.roles.controller {
        return Ok(entropy.uuid());
    }
    let own = voters.iter().find(|voter| voter.node == config.node_id);
    own.map(|own| own.directory).ok_or_else(|| {
        BootError::Format(format!("node {} is a controller and not among the initial controllers", config.node_id))
    })
}

fn voters(config: &BrokerConfig, format: &Format, own_directory: Uuid) -> Option<Voters> {
    let own = own_voter(config, ReplicaKey::new(config.node_id, own_directory));
    match &format.voters {
        InitialVoters::Unknown => None,
        InitialVoters::Standalone => Some(Voters::new([own], Offset::NONE)),
        InitialVoters::Named(named) => {
            let listener = config.listeners.controller_names.first().cloned().unwrap_or_default();
            let voter = |named: &InitialVoter| Voter {
                key: ReplicaKey::new(named.node, named.directory),
                endpoints: vec![Endpoint { listener: listener.clone(), host: named.host.clone(), port: named.port }],
                kraft_version_min: own.kraft_version_min,
                kraft_version_max: own.kraft_version_max,
            };
            Some(Voters::new(named.iter().map(voter), Offset::NONE))
        }
    }
}

/// Returns the metadata.version of a release, such as `4.4` or `4.4-IV2`.
pub fn metadata_version_of(release: &str) -> Option<i16> {
    ottla_metadata::image::MetadataVersion::named(release).map(|version| version.0)
}

/// Returns the name of a metadata.version, such as `4.4-IV2`. `None` stands for the default of new clusters.
pub fn release_of(metadata_version: Option<i16>) -> Option<&'static str> {
    use ottla_metadata::image::MetadataVersion;
    metadata_version.map_or(MetadataVersion::LATEST, MetadataVersion).name()
}

/// Formats a new node that can only be a single-node cluster: all its directories are empty, and it is the only voter.
/// Returns the new cluster id, or `None` if a directory is not empty or the node is not a controller.
///
/// Only the configuration decides whether the node is the only voter. In doubt it is not, because a node that wrongly
/// founds a cluster splits the one that it should have joined. It is the only voter if
///
/// - `controller.quorum.voters` lists one voter with this node's id, whatever its address, or
/// - `controller.quorum.bootstrap.servers` lists one server with the port and host of this node's controller. The host
///   may be an advertised one (of a controller listener or of the inter-broker listener), or one that the controller
///   binds to. If it binds to all addresses, `localhost` and the loopback addresses match.
///
/// # Errors
/// When the node is empty but not the only voter, which needs an administrator's decision, or on an I/O error.
pub fn format_if_new(
    files: &Arc<dyn Files>,
    config: &BrokerConfig,
    seed: u64,
    now: Now,
) -> Result<Option<String>, BootError> {
    if !config.roles.controller {
        return Ok(None);
    }
    let metadata = metadata_directory(config);
    // The metadata directory comes first: if it has a log, the other disks, which may be broken, are not touched.
    for path in [metadata.as_path()].into_iter().chain(config.log.dirs.iter().map(Path::new)) {
        if files.facts(path)?.is_some() && !was_never_formatted(files.as_ref(), path)? {
            return Ok(None);
        }
    }
    only_voter(config).map_err(|why| {
        let hint = "a node that may belong to a cluster does not format itself: `ottla-broker format` does it";
        BootError::Format(format!("the log directories are empty, and {why}; {hint}"))
    })?;
    let cluster_id = Entropy::new(seed).uuid().to_string();
    let how = Format {
        cluster_id: cluster_id.clone(),
        voters: InitialVoters::Standalone,
        features: Vec::new(),
        users: Vec::new(),
        ignore_formatted: false,
    };
    format(files, config, &how, seed.wrapping_add(1), now)?;
    Ok(Some(cluster_id))
}

/// Returns whether a directory is empty, or holds only the leftovers of a [`format()`] that was killed before it wrote
/// `meta.properties`: the lock file and the bootstrap snapshot. The files that keep an empty folder in Git do not count.
///
/// # Errors
/// On an I/O error.
pub fn was_never_formatted(files: &dyn Files, path: &Path) -> Result<bool, BootError> {
    let metadata = metadata_partition().to_string();
    let beginning = SnapshotId::BOOTSTRAP.file_name();
    for entry in files.list(path)? {
        let is_left_over = match entry.name.as_str() {
            "lost+found" | ".gitkeep" | ".gitignore" | ".DS_Store" | LOCK => true,
            name if name == metadata => {
                let mut inside = files.list(&path.join(name))?.into_iter();
                inside.all(|entry| entry.name.strip_suffix(".tmp").unwrap_or(&entry.name) == beginning)
            }
            name => name.strip_suffix(".tmp") == Some(META_PROPERTIES),
        };
        if !is_left_over {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Checks that the configuration names only this node's controller.
///
/// # Errors
/// The reason why the node may not be the only voter.
pub fn only_voter(config: &BrokerConfig) -> Result<(), String> {
    match (config.quorum.voters.as_slice(), config.quorum.bootstrap_servers.as_slice()) {
        ([only], _) if only.id == config.node_id => Ok(()),
        ([], [only]) if is_own_controller(config, only) => Ok(()),
        ([], [only]) => Err(format!(
            "controller.quorum.bootstrap.servers={}:{} is not known to be this node's own controller: none of its \
             controller listeners listens or is advertised there",
            only.host, only.port
        )),
        ([], servers) => Err(format!("controller.quorum.bootstrap.servers names {} controllers", servers.len())),
        (voters, _) => Err(format!("controller.quorum.voters names {} voters", voters.len())),
    }
}

fn is_own_controller(config: &BrokerConfig, server: &HostPort) -> bool {
    let listeners = &config.listeners;
    let inter_broker = |own: &&Listener| own.endpoint.name == listeners.inter_broker;
    let advertised = listeners.advertised_broker.iter().find(inter_broker).map(|own| own.endpoint.host.as_str());
    let is_advertised = |own: &Listener| {
        let mut hosts = [own.endpoint.host.as_str()].into_iter().chain(advertised);
        own.endpoint.port == server.port && hosts.any(|host| is_same_host(host, &server.host))
    };
    let is_bound = |own: &Listener| {
        let host = own.endpoint.host.as_str();
        let is_everywhere = host.is_empty() || host.parse::<IpAddr>().is_ok_and(|address| address.is_unspecified());
        let here = if is_everywhere { is_loopback(&server.host) } else { is_same_host(host, &server.host) };
        own.endpoint.port == server.port && here
    };
    listeners.advertised_controller.iter().any(is_advertised) || listeners.controller().any(is_bound)
}

/// Returns whether two strings name the same host, without a DNS lookup. An empty string matches nothing.
fn is_same_host(one: &str, other: &str) -> bool {
    let (one, other) = (one.trim_end_matches('.'), other.trim_end_matches('.'));
    let is_localhost = |name: &str, address: &str| {
        let localhost = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)];
        name.eq_ignore_ascii_case("localhost") && address.parse::<IpAddr>().is_ok_and(|ip| localhost.contains(&ip))
    };
    match (one.parse::<IpAddr>(), other.parse::<IpAddr>()) {
        (Ok(one), Ok(other)) => one.to_canonical() == other.to_canonical() && !one.is_unspecified(),
        (Err(_), Err(_)) => !one.is_empty() && one.eq_ignore_ascii_case(other),
        _ => is_localhost(one, other) || is_localhost(other, one),
    }
}

fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback())
}

#[cfg(test)]
mod tests;
