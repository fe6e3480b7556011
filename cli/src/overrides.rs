//! The option `-X KEY=VALUE`: client properties on the command line, with the names of Java, librdkafka or rpk.
//!
//! They are translated to Java's names and laid over the file of `--command-config`. A key without an effect is an
//! error, because it was typed for this very command.

use std::collections::BTreeMap;
use std::ffi::OsStr;

use anyhow::{Context, Result, bail};
use clap::builder::TypedValueParser;
use clap::error::ErrorKind;
use clap::{Arg, Command};
use ottla_config::{Properties, jaas};

const USER: &str = "sasl.username";
const PASSWORD: &str = "sasl.password";
const CA: &str = "ssl.ca.location";
const CERTIFICATE: &str = "ssl.certificate.location";
const TLS: &str = "tls.enabled";

/// The names of rpk and librdkafka, and the names that they have here.
const SYNONYMS: [(&str, &str); 9] = [
    ("brokers", "bootstrap.servers"),
    ("metadata.broker.list", "bootstrap.servers"),
    ("sasl.mechanisms", "sasl.mechanism"),
    ("user", USER),
    ("pass", PASSWORD),
    ("tls.ca", CA),
    ("tls.cert", CERTIFICATE),
    ("tls.key", "ssl.keystore.key.location"),
    ("ssl.key.location", "ssl.keystore.key.location"),
];

/// The prefixes of the keys that concern a connection.
const PREFIXES: [&str; 7] = [
    "bootstrap.servers",
    "client.id",
    "security.protocol",
    "sasl.",
    "ssl.truststore.",
    "ssl.keystore.",
    "ssl.key.password",
];

/// The keys that are options here.
const OPTIONS: [(&str, &str); 8] = [
    ("group.id", "--group"),
    ("group.protocol", "--group-protocol"),
    ("auto.offset.reset", "--from-beginning or --new"),
    ("enable.auto.commit", "--no-commit"),
    ("isolation.level", "--isolation-level"),
    ("transactional.id", "--transactional-id"),
    ("compression.type", "--compression-type"),
    ("compression.codec", "--compression-type"),
];

/// One property from the command line.
#[derive(Clone, Debug)]
pub(crate) struct Override {
    key: String,
    value: String,
}

/// Parses the values of `-X`. Its errors leave the value out, which may be a password; those of clap would quote it.
#[derive(Clone)]
pub(crate) struct Parser;

impl TypedValueParser for Parser {
    type Value = Override;

    fn parse_ref(&self, command: &Command, _: Option<&Arg>, text: &OsStr) -> Result<Override, clap::Error> {
        let parsed = text.to_str().context("the value must be UTF-8").and_then(Override::parse);
        parsed.map_err(|error| clap::Error::raw(ErrorKind::ValueValidation, format!("-X: {error}\n")).with_cmd(command))
    }
}

impl Override {
    /// Parses `KEY=VALUE`.
    fn parse(text: &str) -> Result<Override> {
        let (key, value) = text.split_once('=').context("expected KEY=VALUE, such as security.protocol=SSL")?;
        let key = SYNONYMS.iter().find(|(theirs, _)| *theirs == key).map_or(key, |(_, ours)| ours);
        if let Some((_, option)) = OPTIONS.iter().find(|(known, _)| *known == key) {
            bail!("{key} is an option here; use {option}");
        }
        if key == TLS && value.parse::<bool>().is_err() {
            bail!("{key} must be true or false");
        }
        if ![CA, CERTIFICATE, TLS].contains(&key) && !PREFIXES.iter().any(|prefix| key.starts_with(prefix)) {
            bail!("{key} has no effect here; only addresses, client.id, key stores, trust stores and logins have one");
        }
        Ok(Override { key: key.to_owned(), value: value.to_owned() })
    }

    /// Returns the two properties of a login by password.
    pub(crate) fn login(user: &str, password: &str) -> [Override; 2] {
        [(USER, user), (PASSWORD, password)].map(|(key, value)| Override { key: key.into(), value: value.into() })
    }

    /// Returns whether this property names the brokers.
    pub(crate) fn is_address(&self) -> bool {
        self.key == "bootstrap.servers"
    }
}

/// Lays the overrides over Java's properties. Without `security.protocol`, a login or a certificate implies it, as in rpk.
///
/// # Errors
/// If only one of user and password is given.
pub(crate) fn apply(overrides: &[Override], properties: &mut Properties) -> Result<()> {
    let mut given: BTreeMap<&str, &str> = overrides.iter().map(|one| (&*one.key, &*one.value)).collect();
    let has_store = given.keys().any(|key| key.starts_with("ssl."));
    let is_encrypted = given.remove(TLS).map_or(has_store, |value| value == "true");
    match (given.remove(USER), given.remove(PASSWORD)) {
        (Some(user), Some(password)) => {
            let options = [("username", user), ("password", password)].map(|(key, value)| (key.into(), value.into()));
            let module = "org.apache.kafka.common.security.scram.ScramLoginModule";
            properties.set("sasl.jaas.config", jaas::write(module, &options.into()));
            if !properties.contains("sasl.mechanism") && !given.contains_key("sasl.mechanism") {
                bail!("-X sasl.mechanism is missing; it is PLAIN, SCRAM-SHA-256 or, for a KafkaUser, SCRAM-SHA-512");
            }
        }
        (None, None) => {}
        _ => bail!("-X {USER} (or user) and -X {PASSWORD} (or pass) must be given together"),
    }
    for (key, store) in [(CA, "ssl.truststore"), (CERTIFICATE, "ssl.keystore")] {
        if let Some(path) = given.remove(key) {
            properties.set(format!("{store}.location"), path);
            properties.set(format!("{store}.type"), "PEM");
        }
    }
    let is_login = overrides.iter().any(|one| one.key.starts_with("sasl."));
    given.into_iter().for_each(|(key, value)| properties.set(key, value));
    let implied = match (is_login, is_encrypted) {
        (true, true) => Some("SASL_SSL"),
        (true, false) => Some("SASL_PLAINTEXT"),
        (false, true) => Some("SSL"),
        (false, false) => None,
    };
    match (implied, properties.get("security.protocol").map(|set| set.trim().to_ascii_uppercase())) {
        (Some(implied), None) => properties.set("security.protocol", implied),
        (_, Some(set)) if is_encrypted && !set.ends_with("SSL") => {
            bail!("security.protocol is {set}, so the -X for TLS has no effect")
        }
        (_, Some(set)) if is_login && !set.starts_with("SASL") => {
            bail!("security.protocol is {set}, so the -X for SASL has no effect")
        }
        _ => {}
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applied(file: &str, line: &str) -> Result<Properties> {
        let overrides = line.split(' ').map(Override::parse).collect::<Result<Vec<_>>>()?;
        let mut properties = Properties::parse(file).unwrap();
        apply(&overrides, &mut properties).map(|()| properties)
    }

    #[test]
    fn the_names_of_kcat_and_rpk_become_those_of_java() {
        let kcat =
            "security.protocol=SASL_SSL sasl.mechanisms=PLAIN sasl.username=u sasl.password=p=\" ssl.ca.location=ca";
        let properties = applied("client.id=c", kcat).unwrap();
        assert_eq!(properties, applied("client.id=c", "sasl.mechanism=PLAIN user=u pass=p=\" tls.ca=ca").unwrap());
        let module = jaas::LoginModule::parse(properties.get("sasl.jaas.config").unwrap()).unwrap();
        assert_eq!(module.options["password"].reveal(), "p=\"");
        assert_eq!([properties.get("ssl.truststore.type"), properties.get("client.id")], [Some("PEM"), Some("c")]);
    }

    #[test]
    fn a_property_without_an_effect_is_refused() {
        for (file, line, words) in [
            ("", "linger.ms=5", "linger.ms has no effect"),
            ("", "user=u", "must be given together"),
            ("", "user=u pass=p", "sasl.mechanism is missing"),
            ("security.protocol=PLAINTEXT", "tls.enabled=true", "the -X for TLS has no effect"),
        ] {
            let error = applied(file, line).unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
        }
    }
}
