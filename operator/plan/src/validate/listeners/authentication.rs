//! Validates a listener's `authentication`. Unsupported custom settings keep a new listener closed, and are refused for an open one.

use std::collections::BTreeMap;

use ottla_config::key::Support;
use ottla_config::{Warnings, catalogue, layers};
use ottla_model::document::{Place, setting_text};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;

use super::{Asked, oauth, secrets};
use crate::model::{Authentication, Listener};
use crate::validate::{configured, services};
use crate::world::World;

/// The prefix of a listener's keystore settings, which the operator sets itself.
const KEYSTORE: &str = "ssl.keystore.";

/// Reads how clients authenticate, or returns why the listener cannot be opened.
pub(super) fn read(asked: &Asked<'_>, world: &World, findings: &mut Findings) -> Result<Authentication, String> {
    let place = asked.place.field("authentication");
    let kind = place.field("type");
    match kind.text() {
        None => Ok(Authentication::None),
        Some("tls") => {
            if !asked.has_tls {
                let why = format!(
                    "is tls, and without TLS clients cannot show certificates: set {} to true, or choose scram-sha-512",
                    asked.place.field("tls").path()
                );
                findings.refuse(&Subject::Kafka, kind.path(), why);
            }
            Ok(Authentication::Tls)
        }
        Some("scram-sha-512") => Ok(Authentication::ScramSha512),
        Some("oauth") => oauth::read(asked, &place, findings).inspect_err(|why| {
            // Refuse the resource, so that a mistake does not close a running listener.
            findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, why.clone());
        }),
        Some(_) => read_custom(asked, &place, world, findings).inspect_err(|why| {
            if configured::has_listener(world, &names::listener(&asked.name, asked.port)) {
                findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, why.clone());
            }
        }),
    }
}

fn read_custom(
    asked: &Asked<'_>,
    place: &Place<'_>,
    world: &World,
    findings: &mut Findings,
) -> Result<Authentication, String> {
    let field = place.field("secrets");
    let secrets = secrets::read(&field);
    if !secrets.is_empty() && world.platform.machine().is_some() {
        return Err(format!(
            "{} needs pods to mount Secrets: name files of this machine in listenerConfig, and remove it",
            field.path()
        ));
    }
    let is_sasl = place.field("sasl").flag().unwrap_or(false);
    let config = place.field("listenerConfig");
    let mut settings = BTreeMap::new();
    for (key, value) in config.fields() {
        let path = value.path().clone();
        if key.starts_with(KEYSTORE) {
            let remedy = asked.place.field("configuration").field("brokerCertChainAndKey");
            let why = format!("is reserved for the operator: name a certificate of your own in {}", remedy.path());
            findings.refuse(&Subject::Kafka, &path, why);
            continue;
        }
        match value.take().and_then(setting_text) {
            Some(text) => drop(settings.insert(key.to_owned(), text)),
            None => findings.refuse(&Subject::Kafka, &path, "must be a plain value or a list of such"),
        }
    }
    config.enter();
    let authentication = Authentication::Custom { is_sasl, settings, secrets };
    match find_fault(asked, &authentication) {
        None => Ok(authentication),
        // The error may be about a key that the operator sets for this kind of listener.
        Some((key, why)) if !config.field(&key).is_present() => Err(format!("brokers refuse {}: {why}", place.path())),
        Some((key, why)) => Err(format!("brokers refuse {}: {why}", config.field(&key).path())),
    }
}

/// Checks a listener's settings with the brokers' own code. An unknown or unsupported setting is an error, because it
/// may have been meant to restrict access. Returns the first offending key and the reason.
fn find_fault(asked: &Asked<'_>, authentication: &Authentication) -> Option<(String, String)> {
    let Authentication::Custom { settings, .. } = authentication else { return None };
    for key in settings.keys() {
        // Some keys begin with the name of a mechanism.
        let full = format!("listener.name.a.{key}");
        let base = layers::synonyms(&full, true).last().copied().unwrap_or(key);
        match catalogue::broker_key(base).map(|row| row.support) {
            None => return Some((key.clone(), "they have no such setting".to_owned())),
            Some(Support::NotYet(what)) => return Some((key.clone(), format!("{what} is not built yet"))),
            Some(Support::By(_) | Support::NoEffect(_)) => {}
        }
    }
    trial_load(asked, authentication).err()
}

/// Loads a listener's settings as a broker would. Returns the warnings, or the first refused key and the reason.
pub(super) fn trial_load(asked: &Asked<'_>, authentication: &Authentication) -> Result<Warnings, (String, String)> {
    let (Authentication::Custom { settings, .. } | Authentication::OAuth { settings, .. }) = authentication else {
        return Ok(Warnings::new());
    };
    let listener = Listener {
        name: asked.name.clone(),
        port: asked.port,
        has_tls: asked.has_tls,
        authentication: authentication.clone(),
        ..Listener::default()
    };
    let (name, prefix) = (listener.identifier(), listener.prefix());
    let protocols = format!("CONTROLLERS:PLAINTEXT,BROKERS:PLAINTEXT,{name}:{}", listener.protocol());
    let sockets = [
        ("listeners".to_owned(), format!("BROKERS://broker:1,{name}://broker:2")),
        ("listener.security.protocol.map".to_owned(), protocols),
    ];
    let keystore = [("ssl.keystore.type", "PEM"), ("ssl.keystore.location", "/keystore")];
    let given = settings.iter().map(|(key, value)| (key.as_str(), value.as_str()));
    let own = keystore.into_iter().filter(|_| asked.has_tls).chain(given);
    let own = own.map(|(key, value)| (format!("{prefix}{key}"), value.to_owned()));
    services::trial_load(own.chain(sockets))
        .map_err(|problem| (problem.key.strip_prefix(&prefix).unwrap_or(&problem.key).to_owned(), problem.to_string()))
}
