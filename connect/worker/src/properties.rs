//! Loads the worker's properties file, and resolves placeholders in it and in the settings of connectors.

use std::path::Path;

use anyhow::{Context, Result, anyhow, bail};
use ottla_config::broker::service::SecretSource;
use ottla_config::providers::{Providers, Source, is_declaration};
use ottla_config::{ConfigError, ConfigErrors, Properties};
use ottla_coordination::Config;
use ottla_coordination::settings::WorkerSettings;
use ottla_http::program;
use ottla_mirror::{Endpoint, read_endpoint};
use ottla_mirroring::client::{self, FOREIGN_HANDLER, JAVA_ONLY, OTHER_CLIENT, Role, UNKNOWN};
use ottla_mirroring::concealment::Concealment;
use ottla_mirroring::settings::list;
use ottla_mirroring::worker::unsupported;

/// The settings that a connector inherits from its worker.
const CONVERTERS: [&str; 3] = ["key.converter", "value.converter", "header.converter"];

/// The contents of the properties file.
#[derive(Debug)]
pub(crate) struct WorkerProperties {
    /// All properties, with placeholders resolved.
    pub(crate) all: Config,
    /// The parts of them that no error may quote.
    pub(crate) concealment: Concealment,
    pub(crate) settings: WorkerSettings,
    /// The cluster that holds the group and the internal topics.
    pub(crate) endpoint: Endpoint,
    /// The file itself.
    pub(crate) path: std::path::PathBuf,
}

impl WorkerProperties {
    /// Reads and checks the file.
    pub(crate) fn load(path: &Path) -> Result<WorkerProperties> {
        let file = program::load(path)?;
        // `Providers` has refused the foreign providers that are used. Converters are checked with each connector.
        for (key, value) in file.iter().filter(|(key, _)| !is_declaration(key) && !CONVERTERS.contains(key)) {
            match unsupported(key, value) {
                Some(why @ (UNKNOWN | JAVA_ONLY | FOREIGN_HANDLER)) => {
                    tracing::warn!("{key}: {why}, so it has no effect");
                }
                Some(OTHER_CLIENT) => bail!("{key}: {OTHER_CLIENT}"),
                Some(why) => bail!("{key}: {why}; remove the setting, or run Apache's worker"),
                None => {}
            }
        }
        let text = ottla_text::read_properties(path, ottla_text::FILE_BYTES_MAX);
        let text = text.with_context(|| format!("read {}", path.display()))?;
        let (all, written) = (to_config(&file), to_config(&Properties::parse(&text)?));
        let concealment = Concealment::default().with(&written, &all);
        let invalid = |why: &str| anyhow!(concealment.apply(why));
        let settings = WorkerSettings::read(&file).map_err(|why| invalid(&why))?;
        let client_id = all.get("client.id").cloned().unwrap_or_else(|| format!("connect-{}", settings.group_id));
        let endpoint = read_endpoint(&all, &client_id).map_err(|why| invalid(&why.to_string()))?;
        Ok(WorkerProperties { all, concealment, settings, endpoint, path: path.to_owned() })
    }

    /// Returns the filter for errors about a connector, which also uses settings of its worker.
    pub(crate) fn concealment_of(&self, written: &Config, resolved: &Config) -> Concealment {
        self.concealment.clone().with(written, resolved)
    }

    /// Returns true if an operator has written the file. It always declares this provider, and starts a native worker only for a
    /// mirror's resource.
    pub(crate) fn is_managed(&self) -> bool {
        self.all.contains_key("config.providers.strimzienv.class")
    }

    /// Resolves the placeholders of a connector or a task with the worker's providers, and adds inherited settings.
    /// Fails if a placeholder or a login reaches beyond the providers' allowlists.
    pub(crate) async fn resolve(&self, config: &Config) -> Result<Config, ConfigErrors> {
        // A connector must not declare providers, which would get around the worker's allowlists.
        let declarations = self.all.iter().filter(|(key, _)| is_declaration(key));
        let inherited = self.all.iter().filter(|(key, _)| CONVERTERS.contains(&key.as_str()));
        let mut file = Properties::new();
        for (key, value) in inherited.chain(config).filter(|(key, _)| !is_declaration(key)).chain(declarations) {
            file.set(key, value);
        }
        let providers = Providers::read(&file).map_err(|error| ConfigErrors(vec![error]))?;
        let readers = providers.clone();
        let resolving = tokio::task::spawn_blocking(move || readers.resolve(&file, program::read_source));
        let mut resolved = to_config(&resolving.await.expect("resolving does not panic")?);
        resolved.retain(|key, _| !is_declaration(key));
        self.check_logins(&providers, &resolved)?;
        Ok(resolved)
    }

    /// Refuses a login that would send a file or a variable which the connector could not read with a placeholder.
    fn check_logins(&self, providers: &Providers, connector: &Config) -> Result<(), ConfigErrors> {
        let inherited = client::sent_secrets(&client::config(Role::Writer, &Config::new(), &self.all));
        for role in Role::ALL {
            let sent = client::sent_secrets(&client::config(role, connector, &self.all));
            // Every connector may use the login of the worker's producer.
            if sent == inherited {
                continue;
            }
            // Paths and names are not quoted, because they may come from placeholders.
            let why = match sent.iter().find(|secret| !self.allows(providers, secret)) {
                None => continue,
                Some(SecretSource::File(_)) => "file; add it to allowed.paths of a DirectoryConfigProvider",
                Some(_) => {
                    "variable (for IAM, AWS_ACCESS_KEY_ID); add it to allowlist.pattern of an EnvVarConfigProvider"
                }
            };
            let key = format!("{}sasl.jaas.config", role.prefix());
            let message = format!("{key}: the worker does not allow this login's {why} in its config.providers");
            return Err(ConfigErrors(vec![ConfigError { key, message, value: None, allowed: None }]));
        }
        Ok(())
    }

    /// Returns whether some provider accepts a placeholder for exactly this secret. Nothing is read.
    fn allows(&self, providers: &Providers, secret: &SecretSource) -> bool {
        let (address, wanted) = match secret {
            SecretSource::Text(_) => return true,
            // With an empty key, the allowlist may name the file itself.
            SecretSource::File(path) => (format!("{path}:"), Source::File(path.into())),
            SecretSource::Variable(name) => (name.clone(), Source::Variable(name)),
        };
        list(self.all.get("config.providers").map_or("", String::as_str)).any(|name| {
            let probe = Properties::from_iter([("secret", format!("${{{name}:{address}}}"))]);
            let found = providers.resolve(&probe, |source| Ok((source == wanted).to_string()));
            found.is_ok_and(|found| found.get("secret") == Some("true"))
        })
    }
}

pub(crate) fn to_config(file: &Properties) -> Config {
    file.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
}
