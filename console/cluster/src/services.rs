//! The HTTP services beside a cluster: its schema registry, and its groups of Connect workers.
//!
//! The console calls them with its own credentials, because neither accepts a visitor's delegation token. So every caller
//! must ask the brokers for the visitor's matching right first; docs/reference/console.md lists those rights.

mod inspect;
mod registry;

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail, ensure};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
pub use ottla_administration::connectors::{Call as ConnectCall, Redaction, RestApi, instances, trace_summary};
use ottla_administration::rest::{RestClient, split_url};
pub use ottla_administration::rest::{RestError, escaped};
use ottla_client::Secret;
use ottla_http::{Endpoint, Peers, Properties, StatusCode};

pub use self::inspect::connector_facts;
pub use self::registry::{Reference, Registry, Resolved, Version, if_offered, subject_segment};
use crate::Problem;

/// The keys of one service, besides those of its stores.
const KEYS: [&str; 5] = ["url", "username", "password", "token", "certificate"];
/// The prefix of the registry's keys in the properties of Confluent's clients.
const CONFLUENT: &str = "schema.";
/// The key of those clients for `USER:PASSWORD`.
const USER_INFO: &str = "basic.auth.user.info";
/// The wait for an answer of a group of workers, so that a dead one does not hold up the others.
const READ_MAX: Duration = Duration::from_secs(5);

/// The services of one cluster.
#[derive(Clone, Debug, Default)]
pub struct Services {
    /// The schema registry.
    pub registry: Option<Arc<Registry>>,
    /// The groups of Connect workers, including those of mirrors.
    pub connects: Vec<Connect>,
}

/// A group of Connect workers.
#[derive(Clone, Debug)]
pub struct Connect {
    /// Its name: that of its KafkaConnect or KafkaMirrorMaker2, if it has one.
    pub name: String,
    /// Its REST API.
    pub api: RestApi,
}

impl Services {
    /// Reads the keys `registry.*`, `connect` and `connect.NAME.*` of a cluster. Nothing is contacted yet.
    ///
    /// # Errors
    /// If a value is invalid, or a key has no effect.
    pub fn read(properties: &Properties) -> Result<Services> {
        let mut registry = below(properties, "schema.registry.");
        if let Some((user, password)) = properties.get(USER_INFO).map(|text| text.split_once(':').unwrap_or((text, "")))
        {
            registry.set("username", user);
            registry.set("password", password);
        }
        below(properties, "registry.").iter().for_each(|(key, value)| registry.set(key, value));
        let registry = (!registry.is_empty()).then(|| client(&registry, "registry")).transpose()?;
        let names = properties.get("connect").unwrap_or_default().split(',').map(str::trim);
        let names: Vec<&str> = names.filter(|name| !name.is_empty()).collect();
        for (key, _) in below(properties, "connect.").iter() {
            let is_listed = names.iter().any(|name| key.strip_prefix(name).is_some_and(|rest| rest.starts_with('.')));
            ensure!(is_listed, "connect.{key}: its group of workers must be listed in the key connect; add it there");
        }
        let connect = |name: &&str| {
            let client = client(&below(properties, &format!("connect.{name}.")), &format!("connect.{name}"))?;
            Ok(Connect { name: (*name).to_owned(), api: RestApi::from(client).reading_within(READ_MAX) })
        };
        let connects = names.iter().map(connect).collect::<Result<_>>()?;
        Ok(Services { registry: registry.map(|client| Arc::new(Registry::new(client))), connects })
    }

    /// Returns whether [`Services::read`] reads a key.
    pub fn honors(key: &str) -> bool {
        let is_own = |rest: &str| KEYS.contains(&rest) || (rest.starts_with("ssl.") && Endpoint::honors(rest, ""));
        let of_registry = key.strip_prefix(CONFLUENT).unwrap_or(key).strip_prefix("registry.").is_some_and(is_own);
        // The name of a group may contain dots.
        let of_connect = |rest: &str| rest.match_indices('.').any(|(place, _)| is_own(&rest[place + 1..]));
        of_registry || key == USER_INFO || key == "connect" || key.strip_prefix("connect.").is_some_and(of_connect)
    }
}

impl Problem {
    /// Explains a failed call to the registry or to Connect. `attempt` completes "Could not ...".
    pub fn of_service(attempt: impl std::fmt::Display, error: &RestError) -> Problem {
        let (status, remedy) = match error {
            RestError::Unanswered(_) => {
                (StatusCode::BAD_GATEWAY, "Check that the service runs, and that the console can reach its address.")
            }
            // The page takes 401 to mean that the visitor's session has ended.
            RestError::Refused { status: 401 | 403, .. } => {
                (StatusCode::BAD_GATEWAY, "Check the credentials that the console has for this service.")
            }
            RestError::Refused { status: 404, .. } => {
                (StatusCode::NOT_FOUND, "Check the name. It may have been deleted meanwhile.")
            }
            RestError::Refused { status: 400..500, .. } => {
                (StatusCode::UNPROCESSABLE_ENTITY, "Correct what the service objects to, and try again.")
            }
            RestError::Refused { .. } => (StatusCode::BAD_GATEWAY, "Try again. If it lasts, read the service's log."),
        };
        Problem::new(status, attempt, crate::problem::sentence(&error.to_string()), remedy)
    }
}

fn below(properties: &Properties, prefix: &str) -> Properties {
    properties.iter().filter_map(|(key, value)| Some((key.strip_prefix(prefix)?, value))).collect()
}

fn client(keys: &Properties, prefix: &str) -> Result<RestClient> {
    let text = |key| keys.get(key).map(str::trim).filter(|value| !value.is_empty());
    // Confluent's clients take a list, and any replica will do.
    let url = text("url").and_then(|urls| urls.split(',').next()).unwrap_or_default().trim();
    let (origin, _) = split_url(url).with_context(|| {
        format!("{prefix}.url: must be http://HOST:PORT or https://HOST:PORT; a login goes into {prefix}.username")
    })?;
    let peers = match text("certificate") {
        Some(pem) => Peers::pinned(pem.as_bytes()).map_err(|why| anyhow!("{prefix}.certificate: {why}"))?,
        None if origin.is_tls => Peers::trusting(&ottla_endpoint::tls(keys).map_err(|why| anyhow!("{prefix}.{why}"))?),
        None => Peers::default(),
    };
    let authorization = match (text("username"), keys.get("password"), text("token")) {
        (None, None, None) => None,
        (Some(user), Some(password), None) => Some(format!("Basic {}", STANDARD.encode(format!("{user}:{password}")))),
        (None, None, Some(token)) => Some(format!("Bearer {token}")),
        _ => bail!("{prefix}.username: must be set together with {prefix}.password, and without {prefix}.token"),
    };
    Ok(RestClient::new(url, peers, authorization.map(Secret::new)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Services, String> {
        let properties = Properties::parse(text).unwrap();
        assert!(properties.iter().all(|(key, _)| Services::honors(key)), "{text}");
        Services::read(&properties).map_err(|error| error.to_string())
    }

    #[test]
    fn the_keys_of_confluents_clients_are_read_and_no_secret_is_shown() {
        let text = "schema.registry.url=http://a:1,http://b:1\nbasic.auth.user.info=me:hunter2\nconnect=x.y\nconnect.x.y.url=http://c";
        let services = read(text).unwrap();
        assert_eq!(services.registry.as_ref().unwrap().url(), "http://a:1");
        assert_eq!((&*services.connects[0].name, services.connects[0].api.url()), ("x.y", "http://c"));
        assert!(!format!("{services:?}").contains(&STANDARD.encode("me:hunter2")));
        assert!(!Services::honors("registry.uri") && !Services::honors("connect.url"));
    }

    #[test]
    fn a_wrong_key_is_named() {
        for (text, key) in [
            ("registry.token=t", "registry.url"),
            ("registry.url=http://me:hunter2@a", "registry.url"),
            ("registry.url=http://a\nregistry.username=me", "registry.username"),
            ("connect=x", "connect.x.url"),
            ("connect.x.url=http://a", "connect.x.url"),
        ] {
            let error = read(text).unwrap_err();
            assert!(error.starts_with(key) && !error.contains("hunter2"), "{error}");
        }
    }
}
