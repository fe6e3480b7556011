//! Reads the broker's rack from a file that may be filled in after the broker starts.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::options::Serve;

/// The polling interval while the file is empty.
const INTERVAL: Duration = Duration::from_millis(100);

/// Waits for `--rack-file` and returns the options with its content as `broker.rack`. A broker must not register before
/// that, or replicas would be placed as if it had no rack.
///
/// # Errors
/// If the file cannot be read.
pub(crate) async fn settle(options: &Serve) -> Result<Serve> {
    let mut options = options.clone();
    if let Some(file) = &options.rack_file {
        let rack = read(file, "the rack of this broker").await?;
        tracing::info!(%rack, "read the rack of this broker");
        options.overrides.push(("broker.rack".to_owned(), rack));
    }
    Ok(options)
}

/// Waits until a file is not empty and returns its content. Logs once that it is waiting for `what`.
///
/// # Errors
/// If the file cannot be read.
pub(crate) async fn read(file: &Path, what: &str) -> Result<String> {
    let mut is_logged = false;
    loop {
        let text = ottla_text::read(file).with_context(|| format!("read {}", file.display()))?;
        if !text.trim().is_empty() {
            return Ok(text.trim().to_owned());
        }
        if !is_logged {
            tracing::info!(file = %file.display(), "waiting for {what}");
            is_logged = true;
        }
        tokio::time::sleep(INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[tokio::test(start_paused = true)]
    async fn a_rack_is_awaited_and_wins_over_the_settings() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("rack");
        std::fs::write(&file, "").unwrap();
        let arguments = ["ottla-broker", "--dev", "--override", "broker.rack=other", "--rack-file"];
        let arguments = arguments.iter().map(std::ffi::OsStr::new).chain([file.as_os_str()]);
        let options = crate::options::Options::try_parse_from(arguments).unwrap().serve;
        let written = async {
            tokio::time::sleep(INTERVAL * 5).await;
            std::fs::write(&file, "zone-a\n").unwrap();
        };
        let (settled, ()) = tokio::join!(settle(&options), written);
        let (config, _) = crate::settings::load(&settled.unwrap()).unwrap();
        assert_eq!(config.rack.as_deref(), Some("zone-a"));
    }
}
