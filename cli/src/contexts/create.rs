//! `ottla contexts create`: collects the settings of a cluster, checks them, and saves them.
//!
//! Its options read no variables, so that a context never gets the credentials of another cluster from the shell.

use std::path::PathBuf;

use anyhow::{Context as _, Result, bail, ensure};
use clap::Args;
use ottla_config::{Properties, providers};
use ottla_console_cluster::services::Services;
use serde_json::json;

use super::kubernetes;
use super::store::{Context, Store};
use crate::address::Address;
use crate::output::Output;
use crate::overrides::{self, Override};
use crate::{login, users};

/// Options of `ottla contexts create`.
#[derive(Debug, Args)]
pub(super) struct Options {
    /// The name of the context.
    name: String,
    /// The bootstrap brokers.
    #[arg(long, short, value_name = "HOST:PORT,…", value_delimiter = ',', value_parser = Address::parse)]
    #[arg(aliases = ["brokers", "bootstrap-servers"], conflicts_with = "kafka")]
    bootstrap_server: Vec<Address>,
    /// The file of a Java client or of kcat, whose settings are copied.
    #[arg(long, short_alias = 'F', value_name = "FILE", conflicts_with = "kafka")]
    command_config: Option<PathBuf>,
    /// A setting for TLS or SASL, with its name in Java, kcat or rpk; may be repeated.
    #[arg(long = "command-property", short = 'X', value_name = "KEY=VALUE", value_parser = overrides::Parser)]
    #[arg(alias = "set", short_alias = 's')]
    overrides: Vec<Override>,
    /// The user who logs in. With --kafka, a KafkaUser as NAME or NAMESPACE/NAME.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// A file with the user's password, or `-` for the standard input.
    #[arg(long, value_name = "FILE", requires = "user", conflicts_with = "kafka")]
    password_file: Option<PathBuf>,
    /// The URL of the cluster's schema registry.
    #[arg(long, value_name = "URL")]
    registry: Option<String>,
    /// The login at the registry.
    #[arg(long, value_name = "USER:PASSWORD", requires = "registry")]
    registry_user: Option<String>,
    /// A PEM file with the registry's CA [default: the system's CAs].
    #[arg(long, value_name = "FILE", requires = "registry")]
    registry_ca: Option<String>,
    /// The URL of the REST API of the cluster's Kafka Connect.
    #[arg(long, value_name = "URL")]
    connect: Option<String>,
    /// The login at Connect.
    #[arg(long, value_name = "USER:PASSWORD", requires = "connect")]
    connect_user: Option<String>,
    /// A PEM file with Connect's CA [default: the system's CAs].
    #[arg(long, value_name = "FILE", requires = "connect")]
    connect_ca: Option<String>,
    /// Replace a context of this name, with all its settings.
    #[arg(long)]
    replace: bool,
    #[command(flatten)]
    source: kubernetes::Source,
}

/// Saves a context. It does not become current, because that would redirect the commands in other terminals.
pub(super) fn run(store: &Store, options: &Options, output: Output) -> Result<()> {
    let name = &options.name;
    ensure!(!store.path(name)?.exists() || options.replace, "context {name} exists already; --replace replaces it");
    let mut properties = connection(options)?;
    add_services(options, &mut properties)?;
    let context = Context { name: name.clone(), properties: portable(&properties)? };
    store.write(&context)?;
    let brokers = context.brokers();
    output.done(&format!("saved context {name} ({brokers})"), &json!({"context": name, "brokers": brokers}));
    output.remark(&format!("try it with `ottla topics --context {name}`"));
    Ok(())
}

/// Returns the checked properties for the brokers.
fn connection(options: &Options) -> Result<Properties> {
    let mut given = options.overrides.clone();
    let mut properties = match options.source.read(options.user.as_deref())? {
        Some(properties) => overrides::apply(&given, &properties)?,
        None => {
            match (&options.user, &options.password_file) {
                (Some(user), Some(file)) => given.extend(Override::login(user, &users::read_password(file)?)),
                (Some(_), None) => bail!("--user needs --password-file FILE, or --kafka NAME if it is a KafkaUser"),
                (None, _) => {}
            }
            login::load(options.command_config.as_deref(), &given)?
        }
    };
    login::read_pipes(&mut properties)?;
    let (_, settings) = login::read(properties.clone(), &format!("context {}", options.name))?;
    let mut addresses = options.bootstrap_server.clone();
    if addresses.is_empty() {
        addresses.extend(properties.get("bootstrap.servers").unwrap_or_default().split(',').flat_map(Address::parse));
    } else {
        ensure!(!given.iter().any(Override::is_address), "both -X and --bootstrap-server name brokers; leave one out");
    }
    let mut brokers = addresses.iter().map(|one| one.with(settings.tls.is_some())).collect::<Result<Vec<_>>>()?;
    brokers.retain(|broker| !broker.is_empty());
    ensure!(!brokers.is_empty(), "a context needs brokers; give --bootstrap-server HOST:PORT, or --kafka NAME");
    properties.set("bootstrap.servers", brokers.join(","));
    Ok(properties)
}

fn add_services(options: &Options, properties: &mut Properties) -> Result<()> {
    for (option, prefix, url, login, ca) in [
        ("--registry", "registry", &options.registry, &options.registry_user, &options.registry_ca),
        ("--connect", "connect.connect", &options.connect, &options.connect_user, &options.connect_ca),
    ] {
        if let Some(url) = url {
            properties.set(format!("{prefix}.url"), url);
        }
        if let Some(file) = ca {
            let is_tls = url.as_ref().is_some_and(|url| url.trim().starts_with("https:"));
            ensure!(is_tls, "{option}-ca needs a URL with https://");
            // The option replaces a pinned certificate or a trust store from `--command-config`.
            for key in ["certificate", "ssl.truststore.certificates", "ssl.truststore.password"] {
                properties.remove(&format!("{prefix}.{key}"));
                properties.remove(&format!("schema.{prefix}.{key}"));
            }
            properties.set(format!("{prefix}.ssl.truststore.type"), "PEM");
            properties.set(format!("{prefix}.ssl.truststore.location"), file);
        }
        if let Some(login) = login {
            let (user, password) =
                login.split_once(':').with_context(|| format!("{option}-user must be USER:PASSWORD"))?;
            properties.set(format!("{prefix}.username"), user);
            properties.set(format!("{prefix}.password"), password);
        }
    }
    if options.connect.is_some() {
        properties.set("connect", "connect");
    }
    Services::read(properties).map(drop)
}

/// Returns properties that work from any directory. Their placeholders have been resolved, so the providers are dropped.
fn portable(properties: &Properties) -> Result<Properties> {
    let mut kept = Properties::new();
    for (key, value) in properties.iter().filter(|(key, _)| !providers::is_declaration(key)) {
        if key.contains("ssl.") && key.ends_with(".location") && !value.trim().is_empty() {
            let path = std::path::absolute(value.trim()).with_context(|| format!("{key}: find {value}"))?;
            kept.set(key, path.to_str().with_context(|| format!("{key}: the path must be UTF-8"))?);
        } else {
            kept.set(key, value);
        }
    }
    Ok(kept)
}
