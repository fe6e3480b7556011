//! Loads the worker's properties file, and resolves placeholders in it and in the settings of connectors.

use std::io::Read;
use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use ottla_config::providers::{Providers, Source, is_declaration};
use ottla_config::{ConfigErrors, Properties};
use ottla_coordination::Config;
use ottla_coordination::settings::WorkerSettings;
use ottla_mirror::Endpoint;
use ottla_mirroring::worker::{UNKNOWN, unsupported};

/// The largest file that a placeholder may stand for, which is also the limit of a Kubernetes Secret.
const FILE_BYTES_MAX: u64 = 1024 * 1024;
/// The settings that a connector inherits from its worker.
const CONVERTERS: [&str; 3] = ["key.converter", "value.converter", "header.converter"];

/// The contents of the properties file.
#[derive(Debug)]
pub(crate) struct WorkerProperties {
    /// All properties, with placeholders resolved.
    pub(crate) all: Config,
    pub(crate) settings: WorkerSettings,
    /// The cluster that holds the group and the internal topics.
    pub(crate) endpoint: Endpoint,
    /// The file itself.
    pub(crate) path: std::path::PathBuf,
}

impl WorkerProperties {
    /// Reads and checks the file.
    pub(crate) fn load(path: &Path) -> Result<WorkerProperties> {
        let text = std::fs::read_to_string(path).with_context(|| format!("read {}", path.display()))?;
        let file = Properties::parse(&text).with_context(|| format!("parse {}", path.display()))?;
        let file = Providers::read(&file)?.resolve(&file, read)?;
        // `Providers` has refused the foreign providers that are used. Converters are checked with each connector.
        for (key, value) in file.iter().filter(|(key, _)| !is_declaration(key) && !CONVERTERS.contains(key)) {
            match unsupported(key, value) {
                Some(UNKNOWN) => tracing::warn!("{key}: {UNKNOWN}, so it has no effect"),
                Some(why) => bail!("{key}: {why}; remove the setting, or run Apache's worker"),
                None => {}
            }
        }
        let settings = WorkerSettings::read(&file).map_err(|why| anyhow!(why))?;
        let all = to_config(&file);
        let client_id = all.get("client.id").cloned().unwrap_or_else(|| format!("connect-{}", settings.group_id));
        let endpoint = Endpoint::new(&all, &client_id).map_err(|why| anyhow!("{why}"))?;
        Ok(WorkerProperties { all, settings, endpoint, path: path.to_owned() })
    }

    /// Resolves the placeholders of a connector or a task with the worker's providers, and adds inherited settings.
    pub(crate) async fn resolve(&self, config: &Config) -> Result<Config, ConfigErrors> {
        // A connector must not declare providers, which would get around the worker's allowlists.
        let declarations = self.all.iter().filter(|(key, _)| is_declaration(key));
        let inherited = self.all.iter().filter(|(key, _)| CONVERTERS.contains(&key.as_str()));
        let mut file = Properties::new();
        for (key, value) in inherited.chain(config).filter(|(key, _)| !is_declaration(key)).chain(declarations) {
            file.set(key, value);
        }
        let resolving = tokio::task::spawn_blocking(move || {
            let providers = Providers::read(&file).map_err(|error| ConfigErrors(vec![error]))?;
            providers.resolve(&file, read)
        });
        let mut resolved = to_config(&resolving.await.expect("resolving does not panic")?);
        resolved.retain(|key, _| !is_declaration(key));
        Ok(resolved)
    }
}

fn to_config(file: &Properties) -> Config {
    file.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}

fn read(source: Source<'_>) -> Result<String, String> {
    match source {
        Source::Variable(name) => {
            std::env::var(name).map_err(|_secret| "the variable is not set or not UTF-8".to_owned())
        }
        Source::File(path) => read_file(&path),
        Source::Property(path, key) => {
            let mut properties = Properties::parse(&read_file(path)?).map_err(|why| why.to_string())?;
            properties.remove(key).ok_or_else(|| "the file does not have this key".to_owned())
        }
    }
}

fn read_file(path: &Path) -> Result<String, String> {
    let mut text = String::new();
    match std::fs::File::open(path).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_string(&mut text)) {
        Ok(bytes) if bytes as u64 <= FILE_BYTES_MAX => Ok(text),
        Ok(_) => Err(format!("{} is larger than {FILE_BYTES_MAX} bytes", path.display())),
        Err(why) => Err(format!("read {}: {why}", path.display())),
    }
}
