//! Pauses the connectors that were deleted, paused or stopped while no worker could be told, before a worker starts them.
//!
//! The operator names the other connectors in the *start list*. That file may be out of date, so nothing is deleted: the
//! operator finishes the change, or undoes it, through the REST API. Any worker may write a pause, not only the leader.

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use ottla_client::Admin;
use ottla_config::Properties;
use ottla_config::providers::Providers;
use ottla_coordination::configs::{Configs, TargetState, write_target_state};
use ottla_http::program;
use ottla_mirror::read_endpoint;
use ottla_mirroring::settings::conceal;
use ottla_mirroring::worker::START_LIST_FILE;

use crate::internal_topic::Log;
use crate::properties::to_config;

/// The longest delay of Apache's worker. It has no health endpoint meanwhile, and reports unreachable brokers itself.
const DELAY_MAX: Duration = Duration::from_secs(15);
/// The prefixes of the settings that lead to the config topic. Others may have placeholders that only Java can resolve.
const CONNECTION_KEYS: [&str; 5] = ["bootstrap.servers", "config.", "sasl.", "security.protocol", "ssl."];

/// Applies the start list beside the properties of Apache's worker, if there is one. It starts its own runtime.
///
/// # Errors
/// If the list is malformed, the connection needs Java, or the config topic is unavailable.
pub fn apply_start_list(file: &Path) -> Result<()> {
    if !file.with_file_name(START_LIST_FILE).exists() {
        return Ok(());
    }
    let all = Properties::parse(&ottla_text::read(file)?)?;
    let written: Properties =
        all.iter().filter(|(key, _)| CONNECTION_KEYS.iter().any(|start| key.starts_with(start))).collect();
    let config = to_config(&Providers::read(&written)?.resolve(&written, program::read_source)?);
    let pausing = Box::pin(async {
        let topic = config.get("config.storage.topic").context("config.storage.topic: must be set")?.trim();
        let endpoint = read_endpoint(&config, "ottla-connect")?;
        if Admin::connect(&endpoint.bootstrap, endpoint.settings.clone()).await?.topic(topic).await?.is_none() {
            return Ok(());
        }
        let configs = Log::open(&endpoint, topic).await?;
        configs.read_to_end().await?;
        pause_unlisted(file, &configs).await
    });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result =
        runtime.block_on(async { tokio::time::timeout(DELAY_MAX, pausing).await.context("wait for the brokers")? });
    // Do not wait for a name lookup that hangs.
    runtime.shutdown_background();
    result.map_err(|error| anyhow!(conceal(&format!("{error:#}"), &to_config(&written), &config)))
}

/// Pauses the running connectors that the start list beside a properties file does not name, if there is a list.
pub(crate) async fn pause_unlisted(file: &Path, configs: &Log<Configs>) -> Result<()> {
    let path = file.with_file_name(START_LIST_FILE);
    let bytes = match std::fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        read => read.with_context(|| format!("read {}", path.display()))?,
    };
    let listed: BTreeSet<String> =
        serde_json::from_slice(&bytes).with_context(|| format!("{}: must be an array of names", path.display()))?;
    let pauses = {
        let state = configs.state.borrow();
        let running = state.connectors.keys().filter(|name| state.target_state(name) == TargetState::Started);
        running
            .filter(|name| !listed.contains(*name))
            .map(|name| write_target_state(name, TargetState::Paused))
            .collect()
    };
    configs.apply(pauses).await
}
