//! `ottla console`: serves the web console on loopback, and opens it in the browser.
//!
//! The console acts with the credentials that every other command would use. Other users of the machine can reach loopback
//! too, so a browser needs a key.

mod forward;

use std::net::{IpAddr, Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, Result, ensure};
use clap::Args;
use ottla_console::{Console, KeyUse, Mode};
use ottla_console_cluster::services::Services;
use ottla_console_kubernetes::{Found, local};
use ottla_http::{Keys, Properties, program};
use tracing_subscriber::filter::LevelFilter;

use crate::clusters::{self, Target};
use crate::help::Examples;
use crate::print::{print_error, print_line};
use crate::{plugin, services};

pub(crate) const EXAMPLES: Examples = &[
    ("Open the console of the clusters that `ottla up` runs here", "ottla console"),
    ("Open the console that the chart has installed on Kubernetes", "ottla console --kubernetes"),
    ("Look at any other cluster, and change nothing", "ottla console --command-config client.properties --read-only"),
];

/// The port that is tried first. The browser keeps the theme and the time zone for each port.
const PORT: u16 = 9080;

/// Options of `ottla console`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// The port on loopback; 0 for any [default: 9080, if it is free].
    #[arg(long)]
    port: Option<u16>,
    /// Only print the address.
    #[arg(long)]
    no_browser: bool,
    /// Refuse all changes.
    #[arg(long)]
    read_only: bool,
    /// Allow changes to the settings of connectors, which run code in Connect's workers.
    #[arg(long, conflicts_with_all = ["read_only", "kubernetes"])]
    edit_connectors: bool,
    /// The schema registry of another cluster [default: schema.registry.url in the properties file].
    #[arg(long, value_name = "URL")]
    registry: Option<String>,
    /// The REST API of Kafka Connect for another cluster.
    #[arg(long, value_name = "URL")]
    connect: Option<String>,
    /// Forward a port to the console on Kubernetes, with kubectl [default: in any namespace].
    #[arg(long, value_name = "NAMESPACE", conflicts_with_all = ["read_only", "registry", "connect", "cluster"])]
    #[arg(conflicts_with = "context")]
    kubernetes: Option<Option<String>>,
    #[command(flatten)]
    target: Target,
}

/// Serves the console until Ctrl-C.
///
/// # Errors
/// If no cluster is given and none runs in the folder, the properties are invalid, or the port is taken.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    if let Some(namespace) = &arguments.kubernetes {
        let open = |address: &str| {
            if !arguments.no_browser {
                open_browser(address);
            }
        };
        return forward::run(
            namespace.as_deref().or(plugin::namespace()),
            arguments.port.unwrap_or_else(usual_port),
            open,
        );
    }
    let is_local = !arguments.target.is_explicit();
    let names = if is_local { local_names(state, arguments)? } else { Vec::new() };
    let tunneled = arguments.target.route()?.map(|_| arguments.target.connection(state, "")).transpose()?;
    let (brokers, resolver) = tunneled.map(|(brokers, settings)| (brokers.join(","), settings.resolver)).unzip();
    let keys = Keys::new(properties(state, arguments, brokers)?);
    let log = tracing_subscriber::fmt().with_max_level(LevelFilter::WARN).with_writer(std::io::stderr);
    log.with_ansi(false).with_target(false).without_time().init();
    program::raise_file_limit();
    let runtime = program::runtime().context("start the runtime")?;
    let served = runtime.block_on(Box::pin(async {
        let mode = Mode { finds_clusters: is_local, needs_key: true, resolver: resolver.flatten() };
        let (console, socket) = Console::open(&keys, mode, program::stop_on_signal(false)?)?;
        print_line(&console.address_with_key(KeyUse::Always));
        print_error(
            "The console runs at this address until you press Ctrl-C. Its key lets anybody on this machine act as you.",
        );
        if !arguments.no_browser {
            open_browser(&console.address_with_key(KeyUse::Once));
        }
        let is_chosen = |found: &Found| names.is_empty() || names.contains(&found.name);
        let finding =
            local::watch(PathBuf::from(state), |all| console.set_found(all.into_iter().filter(is_chosen).collect()));
        tokio::select! {
            served = console.serve(socket) => served,
            ended = Box::pin(finding), if is_local => ended,
        }
    }));
    // Do not wait for a name lookup that hangs.
    runtime.shutdown_background();
    served
}

/// Returns the names of the local clusters that `--cluster` selects, or none for all present and future ones.
fn local_names(state: &Path, Arguments { target, registry, connect, .. }: &Arguments) -> Result<Vec<String>> {
    let hint = "hint: for any other cluster, give --bootstrap-server HOST:PORT or --command-config FILE";
    ensure!(
        clusters::process(state)?.is_some(),
        "nothing runs in {}: `ottla up` starts a cluster\n{hint}",
        state.display()
    );
    ensure!(
        registry.is_none() && connect.is_none(),
        "--registry and --connect need --bootstrap-server or --command-config; those of `ottla up` are found without them"
    );
    let view = clusters::view(state)?;
    let named = target.named(&view)?.into_iter().filter(|_| target.is_named());
    Ok(named.map(|kafka| clusters::full_name(&view, kafka).replace('/', "_")).collect())
}

/// Returns the configuration that `ottla-console` would need. `brokers` replaces the bootstrap addresses.
fn properties(state: &Path, arguments: &Arguments, brokers: Option<String>) -> Result<Properties> {
    let Arguments { port, read_only, registry, connect, target, .. } = arguments;
    let mut all = Properties::new();
    all.set("connectors.editable", arguments.edit_connectors.to_string());
    all.set("listener", format!("http://127.0.0.1:{}", port.unwrap_or_else(usual_port)));
    all.set("read.only", read_only.to_string());
    if !target.is_explicit() {
        return Ok(all);
    }
    let mut client = target.client_properties(state)?;
    if let Some(route) = target.route()? {
        services::kubernetes::add_to_console(&route, &mut client);
    }
    if target.context()?.is_some() {
        // The logins of a context go only to its own URLs.
        let is_replaced = |key: &str| {
            let option = if key.starts_with("connect") { connect } else { registry };
            Services::honors(key) && option.is_some()
        };
        client = client.iter().filter(|(key, _)| !is_replaced(key)).collect();
    }
    let name = name_of(client.get("bootstrap.servers").unwrap_or_default());
    all.set("clusters", &name);
    if let Some(brokers) = brokers {
        client.set("bootstrap.servers", brokers);
    }
    let mut set = |key: &str, value: &str| all.set(format!("cluster.{name}.{key}"), value);
    for (key, value) in client.iter().filter(|(key, _)| !ottla_config::providers::is_declaration(key)) {
        set(&format!("{}{key}", if Services::honors(key) { "" } else { "kafka." }), value);
    }
    if let Some(url) = registry {
        set("registry.url", url);
    }
    if let Some(url) = connect {
        set("connect", "connect");
        set("connect.connect.url", url);
    }
    Ok(all)
}

fn usual_port() -> u16 {
    TcpListener::bind((Ipv4Addr::LOCALHOST, PORT)).map_or(0, |_| PORT)
}

/// Names a cluster after the first label of its first broker's host.
fn name_of(bootstrap: &str) -> String {
    let first = bootstrap.split(',').next().and_then(|address| address.rsplit("://").next()).unwrap_or_default().trim();
    let host = first.rsplit_once(':').map_or(first, |(host, _)| host).trim_matches(['[', ']']);
    let label: String = host.chars().take_while(|one| one.is_ascii_alphanumeric() || *one == '-').collect();
    if label.is_empty() || label == "localhost" || host.parse::<IpAddr>().is_ok() { "kafka".to_owned() } else { label }
}

/// Starts the user's browser. Without one, as over SSH, the printed address is enough.
fn open_browser(address: &str) {
    let variable = |name| std::env::var_os(name).filter(|value| !value.is_empty());
    let program = match variable("BROWSER") {
        Some(browser) => browser,
        None if cfg!(target_os = "macos") => "open".into(),
        None if variable("DISPLAY").or_else(|| variable("WAYLAND_DISPLAY")).is_some() => "xdg-open".into(),
        None => return,
    };
    let mut command = Command::new(&program);
    // In a process group of its own, the browser survives Ctrl-C.
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    match command.arg(address).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn() {
        Ok(mut browser) => drop(std::thread::spawn(move || browser.wait())),
        Err(error) => print_error(&format!("cannot run {}: {error}; open the address yourself", program.display())),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_cluster_is_named_after_its_host() {
        let bootstraps =
            ["SSL://orders-prod.example.com:9093,b:1", "10.0.0.1:9092", "[fe80::1]:9092", "localhost:1", ""];
        assert_eq!(bootstraps.map(super::name_of), ["orders-prod", "kafka", "kafka", "kafka", "kafka"]);
    }
}
