//! Reads the configuration file again when it changes, for the settings of logs, traces and metrics, and for the
//! zones of client addresses.
//!
//! They cannot travel through the metadata log like Kafka's dynamic settings. The zones are too large for that. The others
//! matter most while the quorum is in trouble, and a controller must get them too.
//!
//! All other keys of the file take effect at the next start.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_config::address_zones::AddressZones;
use ottla_config::client_zones::{ADDRESS_ZONES, ADDRESS_ZONES_FILE};
use ottla_config::ottla::{METRICS_ALLOW_LIST, METRICS_RULES_FILE, OttlaConfig};
use ottla_config::{BrokerConfig, Properties};
use ottla_logging::FollowedFile;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::options::Serve;
use crate::settings;
use crate::shell::Shell;

/// The prefixes of the keys that take effect without a restart.
const LIVE: [&str; 6] =
    ["ottla.lag.", "ottla.log.", "ottla.tracing.", METRICS_ALLOW_LIST, METRICS_RULES_FILE, ADDRESS_ZONES];
/// How soon a file that could not be loaded is tried again. The cause may be elsewhere, such as a placeholder's file.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Returns our own settings as the file currently has them. An invalid file is logged, and changes nothing.
pub(crate) fn follow(options: &Serve, first: &BrokerConfig, tasks: &mut JoinSet<()>) -> watch::Receiver<OttlaConfig> {
    let (sender, receiver) = watch::channel(first.ottla.clone());
    let (options, mut known) = (options.clone(), first.layers.file.clone());
    let mut zones_path = address_zones_path(&options, first);
    tasks.spawn(async move {
        let mut file = options.config.clone().map(FollowedFile::new);
        let mut zones_file = zones_path.clone().map(FollowedFile::new);
        let mut fault = None;
        loop {
            tokio::select! {
                () = changed(file.as_mut()) => {}
                () = changed(zones_file.as_mut()) => {}
                () = tokio::time::sleep(RETRY_INTERVAL), if fault.is_some() => {}
            }
            let owned = options.clone();
            let loaded = tokio::task::spawn_blocking(move || settings::load(&owned)).await;
            match loaded.unwrap_or_else(|error| Err(error.into())) {
                Ok((config, _)) => {
                    apply(&known, &config, &sender);
                    let path = address_zones_path(&options, &config);
                    if path != zones_path {
                        (zones_file, zones_path) = (path.clone().map(FollowedFile::new), path);
                    }
                    (known, fault) = (config.layers.file, None);
                }
                Err(error) => {
                    let why = format!("{error:#}");
                    if fault.as_ref() != Some(&why) {
                        tracing::warn!("the changed configuration file is not applied, and is tried again: {why}");
                    }
                    fault = Some(why);
                }
            }
        }
    });
    receiver
}

/// Adds the entries of [`ADDRESS_ZONES_FILE`] to those of [`ADDRESS_ZONES`], which win for the same subnet.
pub(crate) fn add_address_zones(options: &Serve, config: &mut BrokerConfig) -> Result<()> {
    let Some(path) = address_zones_path(options, config) else { return Ok(()) };
    let attempt = || format!("{ADDRESS_ZONES_FILE}: read {}", path.display());
    let text = ottla_text::read(&path).with_context(attempt)?;
    let mut all: AddressZones = text.parse().map_err(anyhow::Error::msg).with_context(attempt)?;
    for (subnet, zone) in config.ottla.client_zones.addresses.entries() {
        all.insert(subnet, zone);
    }
    config.ottla.client_zones.addresses = Arc::new(all);
    Ok(())
}

/// Hands each change of the zones of addresses to the node, until the task is dropped.
pub(crate) async fn keep_address_zones(shell: Arc<Shell>, mut live: watch::Receiver<OttlaConfig>) {
    live.mark_changed();
    while live.changed().await.is_ok() {
        let addresses = Arc::clone(&live.borrow_and_update().client_zones.addresses);
        if addresses != shell.node.config().ottla.client_zones.addresses {
            let subnets = addresses.entries().count();
            shell.node.set_address_zones(addresses).await;
            tracing::info!("applied the changed zones of client addresses: {subnets} subnets");
        }
    }
}

fn address_zones_path(options: &Serve, config: &BrokerConfig) -> Option<PathBuf> {
    let file = config.ottla.client_zones.addresses_file.as_ref().filter(|_| config.roles.broker)?;
    Some(options.config.as_deref().and_then(Path::parent).unwrap_or(Path::new("")).join(file))
}

/// Waits for a change, or forever if there is no file.
async fn changed(file: Option<&mut FollowedFile>) {
    match file {
        Some(file) => drop(file.next().await),
        None => std::future::pending().await,
    }
}

/// Publishes the settings if a key has changed that needs no restart. Logs names only, because values may be secret.
fn apply(known: &Properties, config: &BrokerConfig, sender: &watch::Sender<OttlaConfig>) {
    let file = &config.layers.file;
    let keys: BTreeSet<&str> = known.iter().chain(file.iter()).map(|(key, _)| key).collect();
    let changed = keys.into_iter().filter(|key| known.get(key) != file.get(key));
    let (live, others): (Vec<&str>, Vec<&str>) = changed.partition(|key| LIVE.iter().any(|one| key.starts_with(one)));
    if !live.is_empty() || sender.borrow().client_zones.addresses != config.ottla.client_zones.addresses {
        sender.send_replace(config.ottla.clone());
    }
    if !live.is_empty() {
        tracing::info!("applied changes of the configuration file: {}", live.join(", "));
    }
    if !others.is_empty() {
        tracing::info!("these changes of the configuration file take effect at the next start: {}", others.join(", "));
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use ottla_config::ottla::LogFormat;

    use super::*;
    use crate::options::Options;

    const NODE: &str = "process.roles=broker
        node.id=1
        listeners=PLAINTEXT://127.0.0.1:9092
        controller.listener.names=CONTROLLER
        controller.quorum.bootstrap.servers=127.0.0.1:9093
        config.providers=dir
        config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider";

    /// The paused clock advances only while no file is being read.
    #[tokio::test(start_paused = true)]
    async fn only_live_keys_are_applied_and_a_failed_load_is_tried_again() {
        let (folder, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
        let write = async |name: &str, text: &str| {
            std::fs::write(folder.path().join(name), text).unwrap();
            tokio::time::sleep(2 * RETRY_INTERVAL).await;
        };
        write("node", NODE).await;
        let options = Options::parse_from(["broker", "--config", folder.path().join("node").to_str().unwrap()]).serve;
        let live = follow(&options, &settings::load(&options).unwrap().0, &mut tasks);

        write("node", &format!("{NODE}\nottla.reserved.principals=User:node")).await;
        assert!(!live.has_changed().unwrap(), "that key needs a restart");
        write("node", &format!("{NODE}\nottla.log.format=${{dir:{}:format}}", folder.path().display())).await;
        assert!(!live.has_changed().unwrap(), "the placeholder's file is missing");
        write("format", "json").await;
        assert_eq!(live.borrow().log_format, LogFormat::Json);
    }

    #[tokio::test(start_paused = true)]
    async fn the_zones_of_addresses_follow_both_files_and_outlast_an_invalid_one() {
        let (folder, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
        let write = async |name: &str, text: &str| {
            std::fs::write(folder.path().join(name), text).unwrap();
            tokio::time::sleep(2 * RETRY_INTERVAL).await;
        };
        write("node", &format!("{NODE}\n{ADDRESS_ZONES_FILE}=zones")).await;
        let options = Options::parse_from(["broker", "--config", folder.path().join("node").to_str().unwrap()]).serve;
        assert!(settings::load(&options).unwrap_err().to_string().starts_with(ADDRESS_ZONES_FILE));
        write("zones", "10.0.0.1=a").await;
        let live = follow(&options, &settings::load(&options).unwrap().0, &mut tasks);
        let with_both = format!("{NODE}\n{ADDRESS_ZONES_FILE}=other\n{ADDRESS_ZONES}=10.0.0.3=d");
        for (file, text, expected) in [
            ("other", "10.0.0.3=c", "10.0.0.1=a"),
            ("zones", "10.0.0.1=a\n10.0.0.2=b\n", "10.0.0.1=a,10.0.0.2=b"),
            ("zones", "10.0.0=a", "10.0.0.1=a,10.0.0.2=b"),
            ("node", &with_both, "10.0.0.3=d"),
            ("other", "10.0.0.4=c", "10.0.0.4=c,10.0.0.3=d"),
            ("node", NODE, ""),
        ] {
            write(file, text).await;
            assert_eq!(live.borrow().client_zones.addresses.to_string(), expected, "{file}: {text}");
        }
    }
}
