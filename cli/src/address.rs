//! A broker's address, as people write it for Java's clients and for kcat, and the choice between those
//! of an option and of a file.

use std::convert::Infallible;
use std::ffi::OsStr;

use anyhow::{Result, bail, ensure};
use clap::builder::{StringValueParser, TypedValueParser};
use clap::parser::ValueSource;
use clap::{Arg, Command, Error};
use ottla_config::Properties;

/// A host and a port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    host_and_port: String,
    /// Set if a name such as `SASL_SSL://` stood before the host.
    expects_tls: bool,
    /// Set if a variable gave the address, which the user may have forgotten.
    is_inherited: bool,
}

/// Parses the values of an option that also reads a variable.
#[derive(Clone)]
pub(crate) struct Parser;

impl TypedValueParser for Parser {
    type Value = Address;

    fn parse_ref(&self, command: &Command, option: Option<&Arg>, text: &OsStr) -> Result<Address, Error> {
        let Ok(address) = Address::parse(&StringValueParser::new().parse_ref(command, option, text)?);
        Ok(address)
    }

    fn parse_ref_(
        &self,
        command: &Command,
        option: Option<&Arg>,
        text: &OsStr,
        source: ValueSource,
    ) -> Result<Address, Error> {
        Ok(Address { is_inherited: source == ValueSource::EnvVariable, ..self.parse_ref(command, option, text)? })
    }
}

impl Address {
    /// Parses an address. As in Java, a listener's name may stand before it; as in kcat, the port defaults to 9092.
    ///
    /// # Errors
    /// Never.
    pub(crate) fn parse(text: &str) -> Result<Address, Infallible> {
        let (listener, text) = text.trim().split_once("://").unwrap_or(("", text.trim()));
        let text = text.trim_end_matches('/');
        let lacks_port = !text.is_empty() && (text.ends_with(']') || !text.contains(':'));
        let host_and_port = if lacks_port { format!("{text}:9092") } else { text.to_owned() };
        Ok(Address { host_and_port, expects_tls: names_tls(listener), is_inherited: false })
    }

    /// Returns the host and the port for a connection with or without TLS.
    ///
    /// # Errors
    /// If the address promises TLS and the connection has none. A password would be sent in the clear.
    pub(crate) fn with(&self, has_tls: bool) -> Result<String> {
        let address = &self.host_and_port;
        ensure!(
            has_tls || !self.expects_tls,
            "the address {address} is marked as SSL, but the settings have no TLS\n\
             hint: add -X tls.enabled=true, or -X tls.ca=FILE for a private CA"
        );
        Ok(address.clone())
    }
}

/// Returns the addresses of `--bootstrap-server`, or else those of the properties. Only an option that was typed for this
/// command replaces the brokers of a file, and nothing replaces those of `-X`.
///
/// # Errors
/// If the command might reach another cluster than the properties name.
pub(crate) fn choose(option: &[Address], properties: &Properties, is_overridden: bool) -> Result<Vec<String>> {
    let named = list(properties.get("bootstrap.servers").unwrap_or_default());
    let (given, own) = (hosts(option), hosts(&named));
    ensure!(
        !is_overridden || given.is_empty() || given == own,
        "-X names other brokers than --bootstrap-server\nhint: OTTLA_BOOTSTRAP_SERVER sets that option too"
    );
    let is_typed = option.iter().any(|one| !one.is_inherited);
    if !is_typed {
        if let Some(key) = ottla_endpoint::unread_address(properties).filter(|_| own.is_empty()) {
            bail!(
                "bootstrap.servers must list at least one HOST:PORT, because the settings seem to name a cluster in {key:?}; \
                 set it, or add --bootstrap-server"
            );
        }
        ensure!(
            own.is_empty() || given.is_empty() || given.iter().any(|host| own.contains(host)),
            "the client's file names the brokers {}, but OTTLA_BOOTSTRAP_SERVER names {}; unset the variable, or choose with \
             --bootstrap-server",
            own.join(","),
            given.join(",")
        );
    }
    let has_tls = properties.get("security.protocol").is_some_and(names_tls);
    if is_typed || named.is_empty() { option } else { &named }.iter().map(|address| address.with(has_tls)).collect()
}

/// Parses addresses that are separated by commas.
pub(crate) fn list(text: &str) -> Vec<Address> {
    text.split(',').filter(|one| !one.trim().is_empty()).flat_map(Address::parse).collect()
}

/// Returns the host and the port of each address.
pub(crate) fn hosts(all: &[Address]) -> Vec<String> {
    all.iter().map(|one| one.host_and_port.clone()).collect()
}

/// Returns whether a security protocol, or the name of a listener, stands for TLS.
fn names_tls(protocol: &str) -> bool {
    ["SSL", "SASL_SSL"].iter().any(|name| protocol.trim().eq_ignore_ascii_case(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_variable_adds_no_broker_to_those_of_a_file() {
        let inherited = Vec::from_iter(list("a,b").into_iter().map(|one| Address { is_inherited: true, ..one }));
        let file = [("bootstrap.servers", "a")].into_iter().collect();
        assert_eq!(choose(&inherited, &file, false).unwrap(), ["a:9092"]);
    }

    #[test]
    fn an_address_that_promises_tls_is_not_used_without_it() {
        let used = |text, has_tls| Address::parse(text).unwrap().with(has_tls).ok();
        assert_eq!(used(" PLAINTEXT://k/", false).as_deref(), Some("k:9092"));
        assert_eq!(used("sasl_ssl://k:1", true).as_deref(), Some("k:1"));
        assert_eq!(used("SSL://k:1", false), None);
    }
}
