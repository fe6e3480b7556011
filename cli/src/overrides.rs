//! The option `-X KEY=VALUE`: client properties on the command line, with the names of Java, librdkafka or rpk.
//!
//! They take the same keys as the file of `--command-config`, and are laid over it. A key without an effect is an error,
//! because it was typed for this very command.

use std::ffi::OsStr;

use anyhow::{Context, Result, bail};
use clap::builder::TypedValueParser;
use clap::error::ErrorKind;
use clap::{Arg, Command};
use ottla_config::Properties;
use ottla_endpoint::spellings::{self, PASSWORD, USER};

/// The keys that are options here. Where a key means exactly the same as its option, `habits` rewrites it.
const OPTIONS: [(&str, &str); 9] = [
    ("partitioner", "--partitioner"),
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
        // In an application's file, rpk's short names may mean something else.
        let key = match key {
            "user" => USER,
            "pass" => PASSWORD,
            other => spellings::usual_name(other),
        };
        if let Some((_, option)) = OPTIONS.iter().find(|(known, _)| *known == key) {
            bail!("{key} is an option here; use {option}");
        }
        if !spellings::concerns_connection(key, value) {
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

/// Returns Java's properties for the settings of a file with the overrides laid over them.
///
/// # Errors
/// See [`spellings::translate`].
pub(crate) fn apply(overrides: &[Override], file: &Properties) -> Result<Properties> {
    spellings::translate(file, &overrides.iter().map(|one| (&*one.key, &*one.value)).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn applied(file: &str, line: &str) -> Result<Properties> {
        let overrides = line.split(' ').map(Override::parse).collect::<Result<Vec<_>>>()?;
        apply(&overrides, &Properties::parse(file).unwrap())
    }

    #[test]
    fn the_names_of_kcat_and_rpk_become_those_of_java() {
        let kcat =
            "security.protocol=SASL_SSL sasl.mechanisms=PLAIN sasl.username=u sasl.password=p=\" ssl.ca.location=ca";
        let properties = applied("client.id=c", kcat).unwrap();
        assert_eq!(properties, applied("client.id=c", "sasl.mechanism=PLAIN user=u pass=p=\" tls.ca=ca").unwrap());
        let module = ottla_config::jaas::LoginModule::parse(properties.get("sasl.jaas.config").unwrap()).unwrap();
        assert_eq!(module.options["password"].reveal(), "p=\"");
        assert_eq!([properties.get("ssl.truststore.type"), properties.get("client.id")], [Some("PEM"), Some("c")]);
    }

    #[test]
    fn the_timeout_of_librdkafka_stands_in_for_that_of_java() {
        for (file, line, expected) in [
            ("socket.timeout.ms=1", "client.id=c", Some("1")),
            ("socket.timeout.ms=", "client.id=c", None),
            ("socket.timeout.ms=1\nrequest.timeout.ms=2", "client.id=c", Some("2")),
            ("request.timeout.ms=2", "socket.timeout.ms=3", Some("3")),
        ] {
            let properties = applied(file, line).unwrap();
            assert_eq!(properties.get("request.timeout.ms"), expected, "{file} with {line}");
            assert!(!properties.contains("socket.timeout.ms"));
        }
    }

    #[test]
    fn a_property_without_an_effect_is_refused() {
        for (file, line, words) in [
            ("", "linger.ms=5", "linger.ms has no effect"),
            ("", "user=u", "must be given together"),
            ("", "user=u pass=p", "sasl.mechanism is missing"),
            ("security.protocol=PLAINTEXT", "tls.enabled=true", "for TLS has no effect"),
        ] {
            let error = applied(file, line).unwrap_err().to_string();
            assert!(error.contains(words), "{error}");
        }
    }
}
