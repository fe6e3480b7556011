//! Stands in for a broker while a tiered cluster is adopted. It opens no log, so Kafka can still return, and it answers
//! the pod's startup probe only after the store has accepted the pod's credentials.

use anyhow::{Context, Result, ensure};
use hyper::{StatusCode, Uri};
use ottla_config::broker::tiered::StoreConfig;
use ottla_probes::line;
use tokio::net::TcpListener;

use crate::options::Serve;
use crate::{host, http, settings};

/// The name and the contents of the trial object.
const TRIAL: &str = "trial";

/// Tries the store, and then serves the probes until the process is killed.
pub(crate) async fn run(options: &Serve) -> Result<()> {
    // A broker that never learns its rack or address would hang after the point of no return.
    let options = &host::settle(options).await?;
    let (config, _) = settings::load(options)?;
    let store = &config.tiered.as_ref().context("--placeholder needs a broker with tiered storage")?.store;
    let folder = format!("{}ottla-trial-{}", store.key_prefix, config.node_id);
    try_store(store, &folder).await.context("try the store of tiered topics")?;
    let address = settings::metrics_address(options, &config).await?;
    let socket = TcpListener::bind(address).await.with_context(|| format!("listen on {address}"))?;
    let respond = |_, uri: Uri| {
        let status = if uri.path() == "/healthz" { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        std::future::ready(line(status, "this is a placeholder"))
    };
    http::SERVER.serve(socket, respond).await;
    Ok(())
}

/// Makes each kind of request that a broker needs.
async fn try_store(config: &StoreConfig, folder: &str) -> Result<()> {
    let store = ottla_objects::open(config)
        .map_err(|error| anyhow::Error::msg(ottla_objects::redact(&format!("{error:#}"))))?;
    let key = format!("{folder}/{TRIAL}");
    store.put(&key, TRIAL.as_bytes().to_vec()).await?;
    ensure!(store.get(&key).await?.as_deref() == Some(TRIAL.as_bytes()), "{key} was written, and cannot be read");
    ensure!(store.list(folder).await?.iter().any(|name| name == TRIAL), "{key} was written, and is not listed");
    Ok(store.delete_folder(folder).await?)
}

#[cfg(test)]
mod tests {
    use ottla_config::{Properties, Warnings};

    use super::*;

    #[tokio::test]
    async fn the_trial_fails_with_the_error_of_the_store_or_leaves_nothing_behind() {
        let root = tempfile::tempdir().unwrap();
        let text = format!("storage.backend.class=FileSystemStorage\nstorage.root={}", root.path().display());
        let config = StoreConfig::read(&Properties::parse(&text).unwrap(), "", &mut Warnings::new()).unwrap();
        let error = try_store(&config, "a").await.unwrap_err().to_string();
        assert!(error.contains("ottla-store does not exist"), "{error}");
        std::fs::write(root.path().join(ottla_objects::DIRECTORY_MARKER), "").unwrap();
        try_store(&config, "a").await.unwrap();
        assert_eq!(std::fs::read_dir(root.path()).unwrap().count(), 1);
    }
}
