//! Standalone mode: one Java worker that reads its connectors from files, as with Apache's `connect-standalone.sh`.

use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::jvm::Environment;
use super::{Arguments, Launch, NO_JAVA, create_scratch, read_for_java};
use crate::distribution;

const MAIN_CLASS: &str = "org.apache.kafka.connect.cli.ConnectStandalone";
/// Apache's default would let the whole network create connectors, which can read this user's files.
const DEFAULTS: &str = "listeners=http://127.0.0.1:8083\n";
const OFFSETS_FILE: &str = "offset.storage.file.filename";

/// The command line of a standalone worker.
#[derive(Debug, clap::Args)]
pub struct Standalone {
    /// The worker's properties
    worker: PathBuf,
    /// A file for each connector, with properties or JSON
    #[arg(value_name = "CONNECTOR")]
    connectors: Vec<PathBuf>,
    /// An installed distribution [default: the one in the user's cache, which Maven downloads once]
    #[arg(long, value_name = "DIRECTORY")]
    home: Option<PathBuf>,
}

impl Standalone {
    /// Replaces this process with the worker's JVM. Returns only if that fails.
    ///
    /// # Errors
    /// If a file cannot be used, or Java or the distribution is missing.
    pub fn run(&self) -> Result<()> {
        // The files are checked first, because the download takes a while.
        let worker = read(&self.worker)?;
        check_worker(&worker).with_context(|| self.worker.display().to_string())?;
        let connectors = self.connectors.iter().map(|file| read(file)).collect::<Result<Vec<_>>>()?;
        let home = std::path::absolute(self.home.clone().map_or_else(distribution::default_directory, Ok)?)?;
        if self.home.is_none() {
            distribution::install(&home)?;
        }
        let file = std::path::absolute(&self.worker)?;
        let scratch = create_scratch(None, &file)?;
        let arguments = Arguments { metrics: "9404".to_owned(), ..Arguments::default() };
        let launch = Launch { arguments: &arguments, environment: Environment::current(), home, file, scratch };
        // In a properties file, the last value of a key wins.
        let mut java = launch.command(MAIN_CLASS, [DEFAULTS.as_bytes(), worker.as_slice()].concat())?;
        for (index, (file, text)) in self.connectors.iter().zip(&connectors).enumerate() {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            java.arg(launch.write(&format!("{index}-{name}"), text)?);
        }
        Err(java.exec()).context(NO_JAVA)
    }
}

fn read(file: &Path) -> Result<Vec<u8>> {
    read_for_java(file).with_context(|| format!("read {}", file.display()))
}

/// Refuses the two usual mix-ups, which Java reports only with a stack trace, after it has scanned the plugins.
fn check_worker(text: &[u8]) -> Result<()> {
    let properties = java_properties::read(text)?;
    ensure!(!properties.contains_key("connector.class"), "this is a connector's file; name the worker's file first");
    ensure!(
        properties.contains_key(OFFSETS_FILE),
        "{OFFSETS_FILE}: must be set in standalone mode; name a file in which the worker can keep its offsets"
    );
    Ok(())
}
