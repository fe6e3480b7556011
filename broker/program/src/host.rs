//! Reads a listener's advertised host from a file that may be filled in after the broker starts.

use std::net::Ipv6Addr;
use std::time::Duration;

use anyhow::Result;

use crate::options::Serve;
use crate::{rack, settings};

/// The key that holds the advertised hosts.
const KEY: &str = "advertised.listeners";
/// How long to wait for the file. After that its writer is presumably down, and a fallback host is better than no
/// broker.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns the options with the hosts from `--host-file` filled into the entries of `advertised.listeners` that have no
/// host.
///
/// # Errors
/// If a file cannot be read.
pub(crate) async fn settle(options: &Serve) -> Result<Serve> {
    let mut options = options.clone();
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
    let reading = rack::read(file.as_ref(), "the advertised host");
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

/// Returns whether the process runs in a Kubernetes pod.
pub(crate) fn is_pod() -> bool {
    std::env::var_os("KUBERNETES_SERVICE_HOST").is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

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
