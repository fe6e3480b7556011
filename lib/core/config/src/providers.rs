//! `config.providers` (KIP-421): placeholders such as `${file:/etc/secrets.properties:password}` in the values of `server.properties`.
//!
//! Kafka's three providers are built in. This module decides what a placeholder stands for and whether it may be read; the shell
//! reads it.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};
use std::sync::LazyLock;

use regex_lite::Regex;

use crate::error::{ConfigError, ConfigErrors, Warning, Warnings};
use crate::layers::Layers;
use crate::properties::Properties;

const KEY: &str = "config.providers";
const FILE: &str = "org.apache.kafka.common.config.provider.FileConfigProvider";
const DIRECTORY: &str = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
const ENVIRONMENT: &str = "org.apache.kafka.common.config.provider.EnvVarConfigProvider";
const BUILT_IN: [&str; 3] = [FILE, DIRECTORY, ENVIRONMENT];

/// `${provider:key}` or `${provider:path:key}`.
static PLACEHOLDER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"\$\{([^}:]*):(?:([^}:]*):)?([^}]*)\}").expect("the pattern is valid"));

/// The providers that a file declares, by name.
#[derive(Clone, Debug, Default)]
pub struct Providers(BTreeMap<String, Provider>);

/// The source of a placeholder's value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source<'a> {
    /// An environment variable.
    Variable(&'a str),
    /// A key in a properties file.
    Property(&'a Path, &'a str),
    /// The whole content of a file.
    File(PathBuf),
}

/// A provider with its allowlist. An absent or empty list allows everything.
#[derive(Clone, Debug)]
enum Provider {
    File(Vec<PathBuf>),
    Directory(Vec<PathBuf>),
    Environment(Option<Regex>),
}

/// Returns whether a key declares or configures providers. Such keys are read only when a node starts.
pub fn is_declaration(key: &str) -> bool {
    key.strip_prefix(KEY).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl Providers {
    /// Reads the declarations. As in Kafka, a provider without a class is ignored.
    ///
    /// # Errors
    /// If a placeholder needs a class that is not built in, or an allowlist is invalid.
    pub fn read(file: &Properties) -> Result<Providers, ConfigError> {
        let declared = names(file).filter_map(|name| {
            let class = class(file, name).filter(|class| BUILT_IN.contains(class) || is_used(file, name))?;
            Some(Provider::read(file, name, class).map(|provider| (name.to_owned(), provider)))
        });
        declared.collect::<Result<_, _>>().map(Providers)
    }

    /// Returns whether a value has a placeholder of one of these providers.
    pub fn is_used_in(&self, value: &str) -> bool {
        PLACEHOLDER.captures_iter(value).any(|found| self.0.contains_key(&found[1]))
    }

    /// Replaces the placeholders of these providers with the results of `read`, and leaves all others unchanged.
    ///
    /// # Errors
    /// If a placeholder has no value or is not allowed. Kafka keeps the placeholder's text in that case, which would
    /// make it a guessable password.
    pub fn resolve(
        &self,
        file: &Properties,
        read: impl Fn(Source<'_>) -> Result<String, String>,
    ) -> Result<Properties, ConfigErrors> {
        let (mut resolved, mut problems) = (file.clone(), Vec::new());
        for (key, value) in file.iter().filter(|(key, _)| !is_declaration(key)) {
            let value = PLACEHOLDER.replace_all(value, |found: &regex_lite::Captures<'_>| {
                let Some(provider) = self.0.get(&found[1]) else { return found[0].to_owned() };
                let path = found.get(2).map_or("", |path| path.as_str());
                provider.source(path, &found[3]).and_then(&read).unwrap_or_else(|why| {
                    problems.push(ConfigError::new(key, format!("{key}: cannot resolve {}: {why}", &found[0])));
                    String::new()
                })
            });
            resolved.set(key, value);
        }
        if problems.is_empty() { Ok(resolved) } else { Err(ConfigErrors(problems)) }
    }
}

/// Returns warnings about declarations that have no effect.
pub fn warnings(layers: &Layers) -> Warnings {
    let warning = |name| match class(&layers.file, name) {
        None => Some(Warning::new(KEY, format!("names {name}, which has no effect without {KEY}.{name}.class"))),
        Some(class) if BUILT_IN.contains(&class) => None,
        Some(_) => Some(Warning::new(KEY, format!("names {name}, which has no effect: Java classes cannot be loaded"))),
    };
    let mut warnings: Warnings = names(&layers.file).filter_map(warning).collect();
    if layers.cluster.contains(KEY) || layers.broker.contains(KEY) {
        warnings
            .push(Warning::new(KEY, "has no effect as a dynamic value: placeholders are resolved only in the file"));
    }
    warnings
}

fn names(file: &Properties) -> impl Iterator<Item = &str> {
    file.get(KEY).unwrap_or_default().split(',').map(str::trim).filter(|name| !name.is_empty())
}

fn class<'a>(file: &'a Properties, name: &str) -> Option<&'a str> {
    file.get(&format!("{KEY}.{name}.class")).map(str::trim)
}

fn is_used(file: &Properties, name: &str) -> bool {
    file.iter().any(|(_, value)| PLACEHOLDER.captures_iter(value).any(|found| &found[1] == name))
}

impl Provider {
    fn read(file: &Properties, name: &str, class: &str) -> Result<Provider, ConfigError> {
        let refuse = |key: &str, why: String| ConfigError::new(key, format!("{key}: {why}"));
        let paths = || {
            let key = format!("{KEY}.{name}.param.allowed.paths");
            let list = file.get(&key).filter(|list| !list.is_empty());
            let paths = list.into_iter().flat_map(|list| list.split(',')).map(str::trim);
            let absolute = |path: &str| match Path::new(path).is_absolute() {
                true => Ok(PathBuf::from(path)),
                false => Err(refuse(&key, format!("paths must be absolute (got {path:?})"))),
            };
            paths.map(absolute).collect::<Result<Vec<_>, _>>()
        };
        match class {
            FILE => paths().map(Provider::File),
            DIRECTORY => paths().map(Provider::Directory),
            ENVIRONMENT => {
                let key = format!("{KEY}.{name}.param.allowlist.pattern");
                let whole = |text| Regex::new(text).and_then(|_| Regex::new(&format!("^(?:{text})$")));
                let pattern = file.get(&key).map(whole).transpose();
                pattern.map(Provider::Environment).map_err(|why| refuse(&key, format!("is not a valid pattern: {why}")))
            }
            _ => {
                let why =
                    format!("must be {FILE}, {DIRECTORY} or {ENVIRONMENT}, because Java classes cannot be loaded");
                Err(refuse(&format!("{KEY}.{name}.class"), format!("{why} (got {class})")))
            }
        }
    }

    fn source<'a>(&self, path: &'a str, key: &'a str) -> Result<Source<'a>, String> {
        let is_allowed = |allowed: &[PathBuf]| {
            let climbs = Path::new(path).components().any(|part| part == Component::ParentDir);
            allowed.is_empty() || (!climbs && allowed.iter().any(|allowed| Path::new(path).starts_with(allowed)))
        };
        let why = match self {
            Provider::Environment(_) if !path.is_empty() => "this provider takes no path",
            Provider::Environment(Some(allowed)) if !allowed.is_match(key) => "allowlist.pattern does not match it",
            Provider::Environment(_) => return Ok(Source::Variable(key)),
            _ if path.is_empty() => "this provider needs a path",
            Provider::File(allowed) | Provider::Directory(allowed) if !is_allowed(allowed) => {
                "allowed.paths does not include it"
            }
            Provider::File(_) => return Ok(Source::Property(Path::new(path), key)),
            Provider::Directory(_) if key.contains('/') => "the key must be the name of a file in that directory",
            Provider::Directory(_) => return Ok(Source::File(Path::new(path).join(key))),
        };
        Err(why.to_owned())
    }
}
