//! Fields that configure a service outside the cluster: an identity provider or a policy engine.
//!
//! Each field becomes one setting of the brokers. The brokers' own code checks the settings, and its messages are translated back
//! to the fields.

use std::collections::BTreeMap;

use ottla_config::{BrokerConfig, ConfigError, Properties, Warnings};
use ottla_model::document::{Place, plain_text};

use crate::model::{CopiedFile, FileKind};

/// Pairs of a field and the setting that it becomes, without the settings' common prefix.
pub(super) type Fields = [(&'static str, &'static str)];

/// The fields that OAuth and Keycloak share.
pub(super) const HTTP: &Fields = &[
    ("clientId", "client.id"),
    ("connectTimeoutSeconds", "connect.timeout.seconds"),
    ("readTimeoutSeconds", "read.timeout.seconds"),
    ("httpRetries", "http.retries"),
    ("includeAcceptHeader", "include.accept.header"),
    ("enableMetrics", "enable.metrics"),
];

/// The settings of one service.
#[derive(Clone)]
pub(super) struct Service<'a> {
    place: Place<'a>,
    prefix: &'static str,
    /// The field behind each setting.
    origins: BTreeMap<String, String>,
    pub(super) settings: BTreeMap<String, String>,
    pub(super) files: Vec<CopiedFile>,
}

impl<'a> Service<'a> {
    pub(super) fn new(place: &Place<'a>, prefix: &'static str) -> Service<'a> {
        Service { place: place.clone(), prefix, origins: BTreeMap::new(), settings: BTreeMap::new(), files: Vec::new() }
    }

    /// Reads fields whose values are those of their settings.
    pub(super) fn read(&mut self, fields: &Fields) {
        for (field, setting) in fields {
            self.set(field, setting, self.place.field(field).take().and_then(plain_text));
        }
    }

    pub(super) fn set(&mut self, field: &str, setting: &str, value: Option<impl ToString>) {
        let name = format!("{}{setting}", self.prefix);
        self.origins.insert(name.clone(), self.place.field(field).path().to_string());
        self.settings.extend(value.map(|value| (name, value.to_string())));
    }

    pub(super) fn read_host_verification(&mut self) {
        const FIELD: &str = "disableTlsHostnameVerification";
        let is_off = self.place.field(FIELD).flag() == Some(true);
        self.set(FIELD, "ssl.endpoint.identification.algorithm", is_off.then_some(""));
    }

    /// Reads `tlsTrustedCertificates` into the settings `<store>.<location>` and `<store>.type`.
    pub(super) fn read_truststore(&mut self, store: &str, location: &str, entry: String) {
        const FIELD: &str = "tlsTrustedCertificates";
        let source = |one: &Place<'_>| {
            source(one, if one.field("certificate").is_present() { "certificate" } else { "pattern" })
        };
        let sources: Vec<_> = self.place.field(FIELD).elements().iter().map(source).collect();
        if !sources.is_empty() {
            self.set(FIELD, &format!("{store}.type"), Some("PEM"));
            self.copy(FIELD, &format!("{store}.{location}"), entry, FileKind::Certificates, sources);
        }
    }

    /// Reads `clientSecret`. Brokers get it as a file, which keeps it out of their ConfigMap.
    pub(super) fn read_client_secret(&mut self, entry: String) {
        let place = self.place.field("clientSecret");
        if place.is_present() {
            self.copy("clientSecret", "client.secret.location", entry, FileKind::Password, vec![source(&place, "key")]);
        }
    }

    fn copy(&mut self, field: &str, setting: &str, entry: String, kind: FileKind, sources: Vec<(String, String)>) {
        self.set(field, setting, Some(format!("{}/{entry}", CopiedFile::FOLDER)));
        self.files.push(CopiedFile {
            path: self.place.field(field).path().clone(),
            entry,
            kind,
            sources,
            content: None,
        });
    }

    /// Rewrites a broker message to name fields instead of settings, starting at the first setting. Returns `None` if
    /// it names none.
    pub(super) fn translate(&self, message: &str) -> Option<String> {
        let start = self.origins.keys().filter_map(|setting| message.find(setting)).min()?;
        // In reverse order, each name is replaced before any name that is its prefix.
        let origins = self.origins.iter().rev();
        Some(origins.fold(message[start..].to_owned(), |text, (setting, field)| text.replace(setting, field)))
    }
}

fn source(place: &Place<'_>, entry: &str) -> (String, String) {
    let text = |field: &str| place.field(field).text().unwrap_or_default().to_owned();
    (text("secretName"), text(entry))
}

/// Loads settings as a minimal broker would, and returns its first complaint or its warnings.
pub(super) fn trial_load(settings: impl IntoIterator<Item = (String, String)>) -> Result<Warnings, ConfigError> {
    let mut properties: Properties = [
        ("node.id", "0"),
        ("process.roles", "broker"),
        ("log.dirs", "/data"),
        ("controller.quorum.bootstrap.servers", "controller:1"),
        ("controller.listener.names", "CONTROLLERS"),
        ("inter.broker.listener.name", "BROKERS"),
        ("listeners", "BROKERS://broker:1"),
        ("listener.security.protocol.map", "CONTROLLERS:PLAINTEXT,BROKERS:PLAINTEXT"),
    ]
    .into_iter()
    .collect();
    settings.into_iter().for_each(|(key, value)| properties.set(key, value));
    BrokerConfig::load(&properties).map(|(_, warnings)| warnings).map_err(|mut errors| errors.0.remove(0))
}
