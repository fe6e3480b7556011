//! Reads the connection properties of Kafka clients into the settings of `ottla-client`. [`spellings`] turns the keys of
//! other clients into Java's, [`check`] refuses those that would be ignored at a risk, and [`Endpoint`] reads the rest.
//!
//! It is a crate of its own, so that the client does not depend on the broker's configuration and on Java's store formats.

mod oauth;
pub mod spellings;
mod stores;
mod support;

use std::time::Duration;

use ottla_client::{Login, SaslMechanism, Settings};
use ottla_config::Properties;
use ottla_config::broker::oauth_client;
use ottla_config::jaas::LoginModule;
use ottla_keystores::STORE_KEYS;

pub use self::stores::tls;
pub use self::support::{IDENTIFICATION, check, unread_address, unsupported};

/// The default of Java's `request.timeout.ms`.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The keys that are read besides those of the stores.
const KEYS: [&str; 6] =
    ["bootstrap.servers", "client.id", "request.timeout.ms", "security.protocol", "sasl.mechanism", "sasl.jaas.config"];

/// Where a cluster is, and how to authenticate to it.
#[derive(Clone, Debug)]
pub struct Endpoint {
    /// The bootstrap addresses.
    pub bootstrap: Vec<String>,
    /// The connection settings.
    pub settings: Settings,
}

/// A property that cannot be used. The message never quotes a secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {message}")]
pub struct PropertyError {
    /// The key, without a prefix.
    pub key: &'static str,
    /// The rule, the value found and the remedy.
    pub message: String,
}

impl Endpoint {
    /// Reads a Java client's properties, given without a prefix. `client_id` applies unless they have one. Keys that do
    /// not concern the connection are not checked here.
    ///
    /// # Errors
    /// If a property is missing, invalid or unsupported, or a store cannot be read.
    pub fn read(properties: &Properties, client_id: &str) -> Result<Endpoint, PropertyError> {
        Endpoint::without_login(properties, client_id)?.with_login(properties)
    }

    /// Like [`Endpoint::read`], for a caller that supplies the SASL credentials itself.
    ///
    /// # Errors
    /// See [`Endpoint::read`].
    pub fn without_login(properties: &Properties, client_id: &str) -> Result<Endpoint, PropertyError> {
        if addresses(properties).is_empty() {
            return Err(invalid("bootstrap.servers", "must list at least one HOST:PORT"));
        }
        Endpoint::transport(properties, client_id)
    }

    /// Like [`Endpoint::read`], for a caller that can find the brokers in another way. The addresses may be empty.
    ///
    /// # Errors
    /// See [`Endpoint::read`].
    pub fn with_optional_addresses(properties: &Properties, client_id: &str) -> Result<Endpoint, PropertyError> {
        Endpoint::transport(properties, client_id)?.with_login(properties)
    }

    fn transport(properties: &Properties, client_id: &str) -> Result<Endpoint, PropertyError> {
        let settings = Settings {
            client_id: value(properties, "client.id").unwrap_or(client_id).to_owned(),
            timeout: timeout(properties)?,
            tls: protocol(properties)?.ends_with("SSL").then(|| tls(properties)).transpose()?,
            ..Settings::default()
        };
        Ok(Endpoint { bootstrap: addresses(properties), settings })
    }

    fn with_login(mut self, properties: &Properties) -> Result<Endpoint, PropertyError> {
        if protocol(properties)?.starts_with("SASL") {
            add_login(properties, &mut self.settings)?;
        }
        Ok(self)
    }

    /// Returns whether a property is honored. Host names are always verified, whatever the properties say.
    pub fn honors(key: &str, value: &str) -> bool {
        let verifies = key == "ssl.endpoint.identification.algorithm" && value.trim().eq_ignore_ascii_case("https");
        verifies || KEYS.contains(&key) || oauth_client::KEYS.contains(&key) || STORE_KEYS.contains(&key)
    }
}

fn addresses(properties: &Properties) -> Vec<String> {
    let listed = value(properties, "bootstrap.servers").unwrap_or_default().split(',').map(str::trim);
    // Java accepts and ignores a listener name in front of an address.
    listed.filter_map(|one| one.rsplit("://").next()).filter(|one| !one.is_empty()).map(str::to_owned).collect()
}

fn value<'a>(properties: &'a Properties, key: &str) -> Option<&'a str> {
    properties.get(key).map(str::trim).filter(|value| !value.is_empty())
}

fn invalid(key: &'static str, message: impl Into<String>) -> PropertyError {
    PropertyError { key, message: message.into() }
}

fn protocol(properties: &Properties) -> Result<String, PropertyError> {
    let protocol = value(properties, "security.protocol").unwrap_or("PLAINTEXT").to_ascii_uppercase();
    if !["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"].contains(&protocol.as_str()) {
        let message = format!("must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL; got \"{protocol}\"");
        return Err(invalid("security.protocol", message));
    }
    Ok(protocol)
}

fn timeout(properties: &Properties) -> Result<Duration, PropertyError> {
    const KEY: &str = "request.timeout.ms";
    let Some(text) = value(properties, KEY) else { return Ok(TIMEOUT) };
    let millis = text.parse::<u32>().ok().filter(|millis| 0 < *millis);
    let millis = millis.ok_or_else(|| invalid(KEY, format!("must be a positive number; got \"{text}\"")))?;
    Ok(Duration::from_millis(millis.into()))
}

fn add_login(properties: &Properties, settings: &mut Settings) -> Result<(), PropertyError> {
    let name = value(properties, "sasl.mechanism").unwrap_or("GSSAPI");
    let mechanism =
        SaslMechanism::named(name).filter(|mechanism| *mechanism != SaslMechanism::Gssapi).ok_or_else(|| {
            invalid(
                "sasl.mechanism",
                format!("must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER; got \"{name}\""),
            )
        })?;
    let refuse = |message: String| invalid("sasl.jaas.config", message);
    let module = LoginModule::parse(value(properties, "sasl.jaas.config").unwrap_or_default()).map_err(refuse)?;
    if mechanism == SaslMechanism::OAuthBearer {
        settings.tokens = Some(oauth::source(properties, &module)?);
        return Ok(());
    }
    // Java's login modules ignore other options too, such as the `serviceName` of a file that once was for Kerberos.
    let uses_token = module.options.get("tokenauth").is_some_and(|one| one.reveal().eq_ignore_ascii_case("true"));
    settings.is_token_login = uses_token && mechanism != SaslMechanism::Plain;
    let option = |name: &str| module.options.get(name).ok_or_else(|| refuse(format!("has no {name}")));
    let (user, password) = (option("username")?.reveal().to_owned(), option("password")?.clone());
    settings.login = Some(Login { mechanism, user, password });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(entries: &[(&str, &str)]) -> Result<Endpoint, PropertyError> {
        let entries = [("bootstrap.servers", "SSL://a:1, b:2")].iter().chain(entries);
        Endpoint::read(&entries.copied().collect(), "id")
    }

    #[test]
    fn a_login_over_tls_is_read_as_java_reads_it() {
        let jaas = "x.ScramLoginModule required username=\"alice\" password=\"a b\";";
        let entries =
            [("security.protocol", "SASL_SSL"), ("sasl.mechanism", "SCRAM-SHA-512"), ("sasl.jaas.config", jaas)];
        let Endpoint { bootstrap, settings } = read(&entries).unwrap();
        let login = settings.login.unwrap();
        assert_eq!(bootstrap, ["a:1", "b:2"]);
        assert_eq!((login.user.as_str(), login.password.reveal(), settings.tls.is_some()), ("alice", "a b", true));
    }

    #[test]
    fn a_delegation_token_is_a_login_and_other_options_are_ignored() {
        let is_token_login = |options: &str| {
            let jaas = format!("M required username=a password=b {options};");
            let sasl = [("security.protocol", "SASL_PLAINTEXT"), ("sasl.mechanism", "SCRAM-SHA-256")];
            read(&[sasl[0], sasl[1], ("sasl.jaas.config", &jaas)]).unwrap().settings.is_token_login
        };
        assert!(is_token_login("tokenauth=true") && !is_token_login("serviceName=kafka"));
    }

    #[test]
    fn an_unusable_property_is_named() {
        let tls = ("security.protocol", "SSL");
        let missing = ("ssl.truststore.location", "/missing.jks");
        for (entries, expected) in [
            (&[("bootstrap.servers", " ")][..], "bootstrap.servers: must list"),
            (&[("security.protocol", "TLS")], "security.protocol: must be"),
            (&[("security.protocol", "SASL_PLAINTEXT")], "sasl.mechanism: must be PLAIN"),
            (&[tls, missing], "ssl.*: ssl.truststore.location=/missing.jks: the file cannot be read"),
            (&[tls, missing, ("ssl.truststore.type", "BKS")], "ssl.*: ssl.truststore.type: must be PEM"),
            (&[tls, ("ssl.truststore.certificates", "text")], "ssl.*: the inline PEM of ssl.truststore: it has no"),
        ] {
            let error = read(entries).unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
