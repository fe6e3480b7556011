//! `plugins fetch` and `plugins push`: the command line of `ottla-plugins`.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use ottla_plugins::{Credentials, FetchOptions, Plugin, PushOptions, Reference};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Download, verify and unpack plugins into a directory
    Fetch(FetchArguments),
    /// Fetch plugins, append them to an image as one layer, push it, and print its digest
    Push(Box<PushArguments>),
}

#[derive(Debug, clap::Args)]
pub(crate) struct FetchArguments {
    /// The list of spec.build.plugins as JSON [default: the text of the variable OTTLA_PLUGINS]
    #[arg(long, value_name = "FILE")]
    plugins_file: Option<PathBuf>,
    /// The directory that gets a folder for each plugin. Artifacts that it already has are not fetched again
    #[arg(long)]
    directory: PathBuf,
    /// Keep Maven's downloads, and artifacts that have a checksum, in this directory
    #[arg(long, value_name = "DIRECTORY")]
    cache: Option<PathBuf>,
    /// Logins for registries and servers, as a .dockerconfigjson. May be repeated; the first login for a host wins.
    /// The file in the variable OTTLA_CREDENTIALS is read last
    #[arg(long, value_name = "FILE")]
    credentials: Vec<PathBuf>,
    /// Also trust the CA certificates in this PEM file. May be repeated
    #[arg(long, env = "OTTLA_CA", value_name = "FILE")]
    ca: Vec<PathBuf>,
    /// The Java distribution, whose Maven is preferred to the one on the path
    #[arg(long, env = "KAFKA_HOME", value_name = "DIRECTORY")]
    home: Option<PathBuf>,
}

#[derive(Debug, clap::Args)]
pub(crate) struct PushArguments {
    /// The image to extend
    #[arg(long, value_name = "IMAGE")]
    base: Reference,
    /// The name and tag of the new image
    #[arg(long)]
    image: Reference,
    /// Allow registries with plain HTTP or untrusted certificates
    #[arg(long)]
    insecure: bool,
    #[command(flatten)]
    fetch: FetchArguments,
}

pub(crate) fn fetch(arguments: &FetchArguments) -> Result<()> {
    ottla_plugins::fetch(&arguments.plugins()?, &arguments.options()?)
}

pub(crate) fn push(PushArguments { base, image, insecure, fetch }: PushArguments) -> Result<Reference> {
    ottla_plugins::push(&fetch.plugins()?, &fetch.options()?, &PushOptions { base, image, is_insecure: insecure })
}

impl FetchArguments {
    fn plugins(&self) -> Result<Vec<Plugin>> {
        let text = match (&self.plugins_file, std::env::var("OTTLA_PLUGINS")) {
            (Some(file), _) => ottla_text::read(file).with_context(|| format!("read {}", file.display()))?,
            (None, Ok(text)) => text,
            (None, Err(_)) => bail!("no plugins were given. Pass --plugins-file, or set OTTLA_PLUGINS"),
        };
        serde_json::from_str(&text).context("the plugins must be a JSON list like spec.build.plugins")
    }

    fn options(&self) -> Result<FetchOptions> {
        let maven = self.home.as_ref().and_then(|home| fs::canonicalize(home.join("maven/bin/mvn")).ok());
        let named = std::env::var_os("OTTLA_CREDENTIALS").map(PathBuf::from);
        let credentials: Vec<PathBuf> = self.credentials.iter().cloned().chain(named).collect();
        Ok(FetchOptions {
            directory: self.directory.clone(),
            cache: self.cache.clone(),
            credentials: Credentials::read(&credentials)?,
            ca_files: self.ca.clone(),
            maven,
        })
    }
}
