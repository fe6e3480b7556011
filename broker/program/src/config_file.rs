//! Reads the configuration file again when it changes, for the settings of logs, traces and metrics.
//!
//! They cannot travel through the metadata log like Kafka's dynamic settings: they matter most while the quorum is in
//! trouble, and a controller must get them too. All other keys of the file take effect at the next start.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_config::ottla::{METRICS_ALLOW_LIST, METRICS_RULES_FILE, OttlaConfig};
use ottla_config::{BrokerConfig, Properties};
use ottla_logging::FollowedFile;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::options::Serve;
use crate::settings;

/// The prefixes of the keys that take effect without a restart.
const LIVE: [&str; 5] = ["ottla.lag.", "ottla.log.", "ottla.tracing.", METRICS_ALLOW_LIST, METRICS_RULES_FILE];
/// How soon a file that could not be loaded is tried again. The cause may be elsewhere, such as a placeholder's file.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);

/// Returns our own settings as the file currently has them. An invalid file is logged, and changes nothing.
pub(crate) fn follow(options: &Serve, first: &BrokerConfig, tasks: &mut JoinSet<()>) -> watch::Receiver<OttlaConfig> {
    let (sender, receiver) = watch::channel(first.ottla.clone());
    let (options, mut known) = (options.clone(), first.layers.file.clone());
    tasks.spawn(async move {
        // The sender stays open even without a file, so that receivers need not tell the two cases apart.
        let Some(mut file) = options.config.clone().map(FollowedFile::new) else { return sender.closed().await };
        let mut fault = None;
        loop {
            tokio::select! {
                _ = file.next() => {}
                () = tokio::time::sleep(RETRY_INTERVAL), if fault.is_some() => {}
            }
            let options = options.clone();
            let loaded = tokio::task::spawn_blocking(move || settings::load(&options)).await;
            match loaded.unwrap_or_else(|error| Err(error.into())) {
                Ok((config, _)) => {
                    apply(&known, &config, &sender);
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

/// Publishes the settings if a key has changed that needs no restart. Logs names only, because values may be secret.
fn apply(known: &Properties, config: &BrokerConfig, sender: &watch::Sender<OttlaConfig>) {
    let file = &config.layers.file;
    let keys: BTreeSet<&str> = known.iter().chain(file.iter()).map(|(key, _)| key).collect();
    let changed = keys.into_iter().filter(|key| known.get(key) != file.get(key));
    let (live, others): (Vec<&str>, Vec<&str>) = changed.partition(|key| LIVE.iter().any(|one| key.starts_with(one)));
    if !live.is_empty() {
        sender.send_replace(config.ottla.clone());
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
}
