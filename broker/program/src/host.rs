//! Reads the broker's rack and its listeners' advertised hosts from files that may be filled in after the broker starts.

use std::net::Ipv6Addr;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use crate::options::Serve;
use crate::settings;

/// The key that holds the advertised hosts.
const KEY: &str = "advertised.listeners";
/// How long to wait for the file. After that its writer is presumably down, and a fallback host is better than no
/// broker.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The polling interval while a file is empty.
const INTERVAL: Duration = Duration::from_millis(100);

/// Returns the options with the content of `--rack-file` as `broker.rack`, and with the hosts from `--host-file` filled
/// into the entries of `advertised.listeners` that have no host.
///
/// # Errors
/// If a file cannot be read.
pub(crate) async fn settle(options: &Serve) -> Result<Serve> {
    let mut options = options.clone();
    // A broker must not register without its rack, or replicas would be placed as if it had none.
    if let Some(file) = &options.rack_file {
        let rack = read(file, "the rack of this broker").await?;
        tracing::info!(%rack, "read the rack of this broker");
        options.overrides.push(("broker.rack".to_owned(), rack));
    }
    if options.host_files.is_empty() {
        return Ok(options);
    }
    let properties = settings::properties(&options)?;
    let Some(advertised) = properties.get(KEY) else { return Ok(options) };
    let mut entries = Vec::new();
    for entry in advertised.split(',') {
        let (name, address) = entry.trim().split_once("://").unwrap_or((entry, ""));
        let file = options.host_files.iter().find(|(listener, _)| listener.eq_ignore_ascii_case(name));
        entries.push(match file.filter(|_| address.starts_with(':')) {
            None => entry.to_owned(),
            Some((_, file)) => {
                let host = find(file, options.host_default.as_deref()).await?;
                tracing::info!(listener = name, %host, "read the advertised host");
                format!("{name}://{host}{address}")
            }
        });
    }
    options.overrides.push((KEY.to_owned(), entries.join(",")));
    Ok(options)
}

async fn find(file: &str, default: Option<&str>) -> Result<String> {
    let reading = read(file.as_ref(), "the advertised host");
    let host = match default {
        None => reading.await?,
        Some(default) => match tokio::time::timeout(TIMEOUT, reading).await {
            Ok(host) => host?,
            Err(_) => {
                tracing::warn!(file, "the host file is still empty; advertising {default}");
                default.to_owned()
            }
        },
    };
    Ok(if host.parse::<Ipv6Addr>().is_ok() { format!("[{host}]") } else { host })
}

/// Waits until a file is not empty and returns its content. Logs once that it is waiting for `what`.
async fn read(file: &Path, what: &str) -> Result<String> {
    let mut is_logged = false;
    loop {
        let text = settings::read_text(file)?;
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

/// Returns whether the process runs in a Kubernetes pod.
pub(crate) fn is_pod() -> bool {
    std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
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
        let (config, _) = settings::load(&settled.unwrap()).unwrap();
        assert_eq!(config.rack.as_deref(), Some("zone-a"));
    }

    #[tokio::test(start_paused = true)]
    async fn a_host_is_awaited_for_a_while_and_only_where_none_is_given() {
        let folder = tempfile::tempdir().unwrap();
        let (known, silent) = (folder.path().join("known"), folder.path().join("silent"));
        std::fs::write(&known, "2001:db8::7\n").unwrap();
        std::fs::write(&silent, "").unwrap();
        let listeners = "PLAINTEXT://inner:9092,OUTSIDE://:31000,OTHER://:31001,NAMED://a.example:31002";
        let map = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,OUTSIDE:PLAINTEXT,OTHER:PLAINTEXT,NAMED:PLAINTEXT";
        let open = "PLAINTEXT://:9092,CONTROLLER://:9093,OUTSIDE://:9094,OTHER://:9095,NAMED://:9096";
        let arguments = [
            "--override".to_owned(),
            format!("listeners={open}"),
            "--override".to_owned(),
            format!("listener.security.protocol.map={map}"),
            "--override".to_owned(),
            format!("advertised.listeners={listeners}"),
            "--host-file".to_owned(),
            format!("OUTSIDE={}", known.display()),
            "--host-file".to_owned(),
            format!("OTHER={}", silent.display()),
            "--host-file".to_owned(),
            format!("NAMED={}", known.display()),
            "--host-default".to_owned(),
            "10.0.0.1".to_owned(),
        ];
        let arguments = ["ottla-broker".to_owned(), "--dev".to_owned()].into_iter().chain(arguments);
        let options = crate::options::Options::try_parse_from(arguments).unwrap().serve;
        let (config, _) = settings::load(&settle(&options).await.unwrap()).unwrap();
        let told = config.listeners.advertised_broker.iter().map(|listener| listener.endpoint.host.clone());
        assert_eq!(told.collect::<Vec<_>>(), ["inner", "2001:db8::7", "10.0.0.1", "a.example"]);
    }
}
