//! The options that choose a schema registry or a group of Connect workers, and their clients, which are the console's.
//!
//! A URL on the command line comes first, then the settings of the chosen cluster, then the servers of `ottla up`. A
//! stored login never goes to a URL from the command line.

pub(crate) mod kubernetes;
pub(crate) mod local;
pub(crate) mod owners;

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result, anyhow, bail, ensure};
use clap::Args;
use ottla_administration::rest::split_url;
use ottla_config::Properties;
use ottla_console_cluster::services::{Registry, RestApi, RestError, Services};

use crate::clusters::Target;
use crate::contexts::route::Route;

const REGISTRY: &str = "Schema registry";
const CONNECT: &str = "Kafka Connect";

/// The options that select a schema registry.
#[derive(Debug, Args)]
pub(crate) struct RegistryOptions {
    /// The registry's URL, or the name of a local one [default: that of the context, or of `ottla up`].
    #[arg(long, global = true, value_name = "URL", help_heading = REGISTRY)]
    #[arg(aliases = ["schema-registry", "schema-registry-url"])]
    registry: Option<String>,
    /// The login at the registry.
    #[arg(long, global = true, value_name = "USER:PASSWORD", help_heading = REGISTRY)]
    registry_user: Option<String>,
    /// A bearer token for the registry.
    #[arg(long, global = true, value_name = "TOKEN", help_heading = REGISTRY)]
    registry_token: Option<String>,
    /// A PEM file with the registry's CA [default: the system's CAs].
    #[arg(long, global = true, value_name = "FILE", help_heading = REGISTRY)]
    registry_ca: Option<String>,
    /// A PEM file with a client certificate for the registry.
    #[arg(long, global = true, value_name = "FILE", help_heading = REGISTRY)]
    registry_cert: Option<String>,
    /// A PEM file with the key of that certificate.
    #[arg(long, global = true, value_name = "FILE", help_heading = REGISTRY)]
    registry_key: Option<String>,
}

/// The options that select a group of Connect workers.
#[derive(Debug, Args)]
pub(crate) struct ConnectOptions {
    /// The URL of Connect's REST API, or the name of the workers [default: that of the context, or of `ottla up`].
    #[arg(long, global = true, value_name = "URL", help_heading = CONNECT)]
    connect: Option<String>,
    /// The login at Connect.
    #[arg(long, global = true, value_name = "USER:PASSWORD", help_heading = CONNECT)]
    connect_user: Option<String>,
    /// A bearer token for Connect.
    #[arg(long, global = true, value_name = "TOKEN", help_heading = CONNECT)]
    connect_token: Option<String>,
    /// A PEM file with Connect's CA [default: the system's CAs].
    #[arg(long, global = true, value_name = "FILE", help_heading = CONNECT)]
    connect_ca: Option<String>,
    /// A PEM file with a client certificate for Connect.
    #[arg(long, global = true, value_name = "FILE", help_heading = CONNECT)]
    connect_cert: Option<String>,
    /// A PEM file with the key of that certificate.
    #[arg(long, global = true, value_name = "FILE", help_heading = CONNECT)]
    connect_key: Option<String>,
}

/// The options of either service.
#[derive(Default)]
struct Given<'o> {
    /// The option that takes the URL. The names of the others begin with it.
    option: &'static str,
    place: Option<&'o str>,
    user: Option<&'o str>,
    token: Option<&'o str>,
    ca: Option<&'o str>,
    cert: Option<&'o str>,
    key: Option<&'o str>,
}

/// The name of each known service, and its keys without a prefix: `url`, `username` and so on.
type Known = Vec<(String, Properties)>;

impl RegistryOptions {
    /// Returns a client of the registry. Nothing is contacted yet.
    ///
    /// # Errors
    /// If no registry is known, several are possible, or a setting is invalid.
    pub(crate) fn client(&self, state: &Path, target: &Target) -> Result<Arc<Registry>> {
        let given = Given {
            option: "--registry",
            place: self.registry.as_deref(),
            user: self.registry_user.as_deref(),
            token: self.registry_token.as_deref(),
            ca: self.registry_ca.as_deref(),
            cert: self.registry_cert.as_deref(),
            key: self.registry_key.as_deref(),
        };
        let keys = given.reachable("schema registry", target, |route| registries(state, target, route))?;
        let properties: Properties = keys.iter().map(|(key, value)| (format!("registry.{key}"), value)).collect();
        Ok(Services::read(&properties)?.registry.expect("the keys have a URL"))
    }
}

impl ConnectOptions {
    /// Returns a client of the workers. Nothing is contacted yet.
    ///
    /// # Errors
    /// If no workers are known, several groups are possible, or a setting is invalid.
    pub(crate) fn client(&self, state: &Path, target: &Target) -> Result<RestApi> {
        let given = Given {
            option: "--connect",
            place: self.connect.as_deref(),
            user: self.connect_user.as_deref(),
            token: self.connect_token.as_deref(),
            ca: self.connect_ca.as_deref(),
            cert: self.connect_cert.as_deref(),
            key: self.connect_key.as_deref(),
        };
        let keys = given.reachable("Connect cluster", target, |route| match (stored(target)?, route) {
            (Some(client), Some(route)) if connects_in(&client).is_empty() => kubernetes::connects(route),
            (Some(client), _) => Ok(connects_in(&client)),
            (None, _) => local::connects(state, target),
        })?;
        let mut properties: Properties = keys.iter().map(|(key, value)| (format!("connect.*.{key}"), value)).collect();
        properties.set("connect", "*");
        Ok(Services::read(&properties)?.connects.pop().expect("one group is listed").api)
    }
}

/// Returns the URL of the cluster's registry of this name. Without a name, it returns that of its only registry, if any.
///
/// # Errors
/// If no registry has the name, or several are possible.
pub(crate) fn registry_url(state: &Path, target: &Target, name: Option<&str>) -> Result<Option<String>> {
    let known = registries(state, target, target.route()?.as_ref())?;
    if known.is_empty() && name.is_none() {
        return Ok(None);
    }
    let keys = Given { option: "--registry", place: name, ..Given::default() }.choose("schema registry", &known)?;
    Ok(keys.get("url").and_then(|urls| urls.split(',').next()).map(|url| url.trim().to_owned()))
}

/// Returns the registry and the workers that the context or `--command-config` names, or those of its Kafka on
/// Kubernetes. The errors say why some of the latter could not be found or reached.
///
/// # Errors
/// If a setting is invalid.
pub(crate) fn stored_services(target: &Target) -> Result<(Services, Vec<anyhow::Error>)> {
    let Some(mut client) = stored(target)? else { return Ok(Default::default()) };
    let errors = target.route()?.map(|route| kubernetes::add_services(&route, &mut client)).unwrap_or_default();
    let (connects, mut properties) = (connects_in(&client), Properties::default());
    properties.set("connect", Vec::from_iter(connects.iter().map(|(name, _)| name.as_str())).join(","));
    let connects = connects.into_iter().map(|(name, keys)| (format!("connect.{name}"), keys));
    for (prefix, keys) in
        registry_in(&client).into_iter().map(|(_, keys)| ("registry".to_owned(), keys)).chain(connects)
    {
        keys.iter().for_each(|(key, value)| properties.set(format!("{prefix}.{key}"), value));
    }
    Ok((Services::read(&properties)?, errors))
}

/// Adds the next step to the error of a call, if there is a usual one. `option` is the one that takes the service's URL.
pub(crate) fn with_hint(error: anyhow::Error, option: &str) -> anyhow::Error {
    let hint = match error.downcast_ref::<RestError>() {
        Some(RestError::Refused { status: 401, .. }) => {
            format!("log in with {option}-user or {option}-token; a stored login never goes to a URL in {option}")
        }
        Some(RestError::Unanswered(_)) => {
            format!("check the URL and that the server runs; {option}-ca names a private CA")
        }
        _ => return error,
    };
    anyhow!("{error:#}\nhint: {hint}")
}

/// Reads a file, or standard input for `-`.
pub(crate) fn read_input(file: &Path) -> Result<String> {
    read_input_at_most(file, ottla_text::FILE_BYTES_MAX)
}

/// Like [`read_input`], with another limit.
pub(crate) fn read_input_at_most(file: &Path, bytes_max: u64) -> Result<String> {
    ottla_local::input::read(file, bytes_max).with_context(|| format!("read {}", file.display()))
}

/// Like [`read_input`], for Java's properties, which may be Latin-1. A file in another format may not.
pub(crate) fn read_properties(file: &Path, is_other_format: fn(&str) -> bool) -> Result<String> {
    let read = || {
        let bytes = ottla_local::input::bytes(file, ottla_text::FILE_BYTES_MAX)?;
        let text = ottla_text::decode_properties(&bytes)?;
        if is_other_format(&text) { ottla_text::decode(&bytes) } else { Ok(text) }.map(String::from)
    };
    read().with_context(|| format!("read {}", file.display()))
}

impl Given<'_> {
    /// Like [`Given::keys`], with a tunnel if the cluster needs them. A URL on the command line is used as it is.
    fn reachable(
        &self,
        noun: &str,
        target: &Target,
        known: impl FnOnce(Option<&Route>) -> Result<Known>,
    ) -> Result<Properties> {
        let mut route = None;
        let keys = self.keys(noun, || {
            route = target.route()?;
            known(route.as_ref())
        })?;
        if let Some(route) = &route {
            kubernetes::forward(route, &keys)?;
        }
        Ok(keys)
    }

    /// Returns the keys of the chosen service, with the options laid over them.
    fn keys(&self, noun: &str, known: impl FnOnce() -> Result<Known>) -> Result<Properties> {
        let option = self.option;
        let mut keys: Properties = match self.place.map(str::trim).filter(|place| place.contains(':')) {
            Some(url) => {
                // The message leaves the value out, which may hold a password.
                ensure!(
                    url.split(',').all(|one| split_url(one.trim()).is_some()),
                    "{option} must be http://HOST:PORT or https://HOST:PORT; a login goes into {option}-user"
                );
                [("url", url)].into_iter().collect()
            }
            None => self.choose(noun, &known()?)?,
        };
        self.add_login(&mut keys)?;
        self.add_tls(&mut keys)?;
        Ok(keys)
    }

    fn choose(&self, noun: &str, known: &[(String, Properties)]) -> Result<Properties> {
        let option = self.option;
        let choices: Vec<String> = known.iter().map(|(name, _)| format!("{option} {name}")).collect();
        let choices = choices.join(" or ");
        let named: Vec<_> = known.iter().filter(|(name, _)| self.place.is_none_or(|place| place == name)).collect();
        match named.as_slice() {
            [(_, keys)] if keys.contains("url") => Ok(keys.clone()),
            [(name, _)] => bail!("the {noun} {name} has no URL; its status says why"),
            [] if known.is_empty() => {
                bail!("no {noun} is known for this cluster\nhint: give {option} http://HOST:PORT")
            }
            [] => bail!("there is no {noun} {:?}; give a URL, or {choices}", self.place.unwrap_or_default()),
            _ => bail!("more than one {noun} is possible, so say which one: {choices}"),
        }
    }

    fn add_login(&self, keys: &mut Properties) -> Result<()> {
        let option = self.option;
        let login = match (self.user, self.token) {
            (None, None) => return Ok(()),
            (Some(_), Some(_)) => bail!("{option}-user and {option}-token exclude each other; leave one out"),
            (None, Some(token)) => vec![("token", token)],
            (Some(user), None) => {
                let (name, password) =
                    user.split_once(':').with_context(|| format!("{option}-user must be USER:PASSWORD"))?;
                vec![("username", name), ("password", password)]
            }
        };
        *keys = without(keys, &["username", "password", "token"]);
        login.into_iter().for_each(|(key, value)| keys.set(key, value));
        Ok(())
    }

    fn add_tls(&self, keys: &mut Properties) -> Result<()> {
        let option = self.option;
        let is_tls = keys.get("url").is_some_and(|url| url.trim().starts_with("https:"));
        ensure!(is_tls || self.ca.or(self.cert).is_none(), "{option}-ca and {option}-cert need a URL with https://");
        ensure!(self.cert.is_some() || self.key.is_none(), "{option}-key needs {option}-cert");
        for (store, file) in [("ssl.truststore.", self.ca), ("ssl.keystore.", self.cert)] {
            let Some(file) = file else { continue };
            // A pinned certificate would take precedence over both stores.
            *keys = without(keys, &[store, "certificate"]);
            keys.set(format!("{store}type"), "PEM");
            keys.set(format!("{store}location"), file);
        }
        if let Some(file) = self.key {
            keys.set("ssl.keystore.key.location", file);
        }
        Ok(())
    }
}

fn registries(state: &Path, target: &Target, route: Option<&Route>) -> Result<Known> {
    match (stored(target)?, route) {
        (Some(client), Some(route)) if registry_in(&client).is_empty() => kubernetes::registries(route, &client),
        (Some(client), _) => Ok(registry_in(&client)),
        (None, _) => local::registries(state, target),
    }
}

/// Returns the settings of the context or of `--command-config`, or `None` for a local cluster.
fn stored(target: &Target) -> Result<Option<Properties>> {
    let (properties, _) = target.properties()?;
    Ok(target.is_explicit().then_some(properties))
}

/// Returns the registry in the settings of a client, with the keys of Confluent's clients or of the console.
pub(crate) fn registry_in(properties: &Properties) -> Known {
    let mut keys = below(properties, "schema.registry.");
    let login = keys.remove("basic.auth.user.info");
    if let Some(login) = login.as_deref().or(properties.get("basic.auth.user.info")) {
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        keys.set("username", user);
        keys.set("password", password);
    }
    below(properties, "registry.").iter().for_each(|(key, value)| keys.set(key, value));
    if keys.contains("url") { vec![("default".to_owned(), keys)] } else { Vec::new() }
}

/// Returns the workers in the settings of a client, which have the console's keys, such as `connect.NAME.url`.
fn connects_in(properties: &Properties) -> Known {
    let all = below(properties, "connect.");
    let names = all.iter().filter_map(|(key, _)| key.strip_suffix(".url"));
    names.map(|name| (name.to_owned(), below(&all, &format!("{name}.")))).collect()
}

fn below(properties: &Properties, prefix: &str) -> Properties {
    properties.iter().filter_map(|(key, value)| Some((key.strip_prefix(prefix)?, value))).collect()
}

fn without(keys: &Properties, prefixes: &[&str]) -> Properties {
    keys.iter().filter(|(key, _)| !prefixes.iter().any(|prefix| key.starts_with(prefix))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOTHING: Given<'static> =
        Given { option: "--registry", place: None, user: None, token: None, ca: None, cert: None, key: None };

    fn check(given: &Given<'_>) -> String {
        let stored = Properties::parse("schema.registry.url=http://a\nbasic.auth.user.info=me:p:w").unwrap();
        match given.keys("registry", || Ok(registry_in(&stored))) {
            Ok(keys) => keys.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(" "),
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn a_stored_login_goes_only_to_the_stored_url() {
        assert_eq!(check(&NOTHING), "password=p:w url=http://a username=me");
        assert_eq!(check(&Given { place: Some("http://b"), ..NOTHING }), "url=http://b");
        assert_eq!(check(&Given { token: Some("t"), ..NOTHING }), "token=t url=http://a");
    }

    #[test]
    fn a_wrong_option_is_named_without_its_secret() {
        for (given, start) in [
            (Given { place: Some("http://me:hunter2@b"), ..NOTHING }, "--registry must be"),
            (Given { place: Some("other"), ..NOTHING }, "there is no registry \"other\""),
            (Given { user: Some("hunter2"), ..NOTHING }, "--registry-user must be"),
            (Given { ca: Some("ca.crt"), ..NOTHING }, "--registry-ca and"),
            (Given { key: Some("user.key"), ..NOTHING }, "--registry-key needs"),
        ] {
            let error = check(&given);
            assert!(error.starts_with(start) && !error.contains("hunter2"), "{error}");
        }
    }
}
