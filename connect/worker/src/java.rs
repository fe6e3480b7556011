//! The requests that the launcher makes before it starts Apache's worker. Each starts its own runtime.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow};
use ottla_client::Admin;
use ottla_config::Properties;
use ottla_config::providers::Providers;
use ottla_coordination::Config;
use ottla_http::program;
use ottla_mirror::{Endpoint, read_endpoint, replication_factor};
use ottla_mirroring::concealment::Concealment;
use ottla_mirroring::worker::START_LIST_FILE;

use crate::internal_topic::Log;
use crate::properties::to_config;
use crate::start_list::pause_unlisted;

/// The longest delay of Apache's worker by one request. It has no health endpoint meanwhile, and reports unreachable
/// brokers itself.
const DELAY_MAX: Duration = Duration::from_secs(15);
/// The prefixes of the settings that lead to the config topic. Others may have placeholders that only Java can resolve.
const CONNECTION_KEYS: [&str; 5] = ["bootstrap.servers", "config.", "sasl.", "security.protocol", "ssl."];

/// Applies the start list beside a worker's properties, if there is one.
///
/// # Errors
/// If the list is malformed, the connection needs Java, or the config topic is unavailable.
pub fn apply_start_list(file: &Path) -> Result<()> {
    if !file.with_file_name(START_LIST_FILE).exists() {
        return Ok(());
    }
    ask_brokers(file, async |admin, endpoint, config| {
        let topic = config.get("config.storage.topic").context("config.storage.topic: must be set")?.trim();
        if admin.topic(topic).await?.is_none() {
            return Ok(());
        }
        let configs = Log::open(endpoint, topic).await?;
        configs.read_to_end().await?;
        pause_unlisted(file, &configs).await
    })
}

/// Returns the replication factor that takes the place of -1 in a worker's cluster; `None` for the brokers' default.
///
/// # Errors
/// If the connection needs Java, or the brokers are unavailable.
pub fn find_replication_factor(file: &Path) -> Result<Option<i16>> {
    ask_brokers(file, async |admin, _, _| Ok(replication_factor(admin, None).await?))
}

fn ask_brokers<T>(file: &Path, ask: impl AsyncFnOnce(&mut Admin, &Endpoint, &Config) -> Result<T>) -> Result<T> {
    let all = Properties::parse(&ottla_text::read_properties(file, ottla_text::FILE_BYTES_MAX)?)?;
    let written: Properties =
        all.iter().filter(|(key, _)| CONNECTION_KEYS.iter().any(|start| key.starts_with(start))).collect();
    let config = to_config(&Providers::read(&written)?.resolve(&written, program::read_source)?);
    let asking = Box::pin(async {
        let endpoint = read_endpoint(&config, "ottla-connect")?;
        let mut admin = Admin::connect(&endpoint.bootstrap, endpoint.settings.clone()).await?;
        ask(&mut admin, &endpoint, &config).await
    });
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let result =
        runtime.block_on(async { tokio::time::timeout(DELAY_MAX, asking).await.context("wait for the brokers")? });
    // Do not wait for a name lookup that hangs.
    runtime.shutdown_background();
    let concealment = Concealment::default().with(&to_config(&written), &config);
    result.map_err(|error| anyhow!(concealment.apply(&format!("{error:#}"))))
}
