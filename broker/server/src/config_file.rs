//! Reads the configuration file again when it changes, for the settings of logs, traces and metrics.
//!
//! They cannot travel through the metadata log like Kafka's dynamic settings: they matter most while the quorum is in
//! trouble, and a controller must get them too. All other keys of the file take effect at the next start.

use ottla_config::ottla::OttlaConfig;
use ottla_logging::FollowedFile;
use tokio::sync::watch;
use tokio::task::JoinSet;

use crate::options::Serve;
use crate::settings;

/// Returns our own settings as the file currently has them. An invalid file is logged, and changes nothing.
pub(crate) fn follow(options: &Serve, first: &OttlaConfig, tasks: &mut JoinSet<()>) -> watch::Receiver<OttlaConfig> {
    let (sender, receiver) = watch::channel(first.clone());
    let options = options.clone();
    tasks.spawn(async move {
        // The sender stays open even without a file, so that receivers need not tell the two cases apart.
        let Some(mut file) = options.config.clone().map(FollowedFile::new) else { return sender.closed().await };
        loop {
            file.next().await;
            let options = options.clone();
            match tokio::task::spawn_blocking(move || settings::load(&options)).await {
                Ok(Ok((config, _))) if config.ottla != *sender.borrow() => {
                    sender.send_replace(config.ottla);
                    tracing::info!("applied the settings of logs, traces and metrics from the configuration file");
                }
                Ok(Err(error)) => tracing::warn!("the changed configuration file is not applied: {error:#}"),
                Ok(Ok(_)) | Err(_) => {}
            }
        }
    });
    receiver
}
