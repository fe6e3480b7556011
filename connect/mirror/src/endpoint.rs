//! Translates the connection settings of Java's clients into those of `ottla-client`.

use std::time::Duration;

use ottla_client::{Admin, ClientError, Login, SaslMechanism, Settings, Tls};
use ottla_config::jaas::LoginModule;
use ottla_mirroring::settings::list;
use ottla_mirroring::{Config, SettingError, client};

/// The default of Java's `request.timeout.ms`.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Where a cluster is, and how to authenticate to it.
#[derive(Clone, Debug)]
pub struct Endpoint {
    /// The bootstrap addresses.
    pub bootstrap: Vec<String>,
    /// The connection settings.
    pub settings: Settings,
}

/// An admin client that connects when it is first used.
#[derive(Debug)]
pub(crate) struct LazyAdmin {
    endpoint: Endpoint,
    admin: Option<Admin>,
}

impl Endpoint {
    /// Reads a Java client's settings, given without a prefix. `client_id` applies unless they have one. Keys that do
    /// not concern the connection are not checked here.
    ///
    /// # Errors
    /// If a setting is missing, invalid or unsupported, or a file cannot be read. Messages never quote a secret.
    pub fn new(config: &Config, client_id: &str) -> Result<Endpoint, SettingError> {
        let bootstrap = list(value(config, "bootstrap.servers").unwrap_or_default());
        // Java accepts and ignores a listener name in front of an address.
        let bootstrap: Vec<_> = bootstrap.map(|one| one.rsplit("://").next().unwrap_or(one).to_owned()).collect();
        if bootstrap.is_empty() {
            return Err(SettingError::new("bootstrap.servers", "must list at least one HOST:PORT"));
        }
        let protocol = value(config, "security.protocol").unwrap_or("PLAINTEXT").to_ascii_uppercase();
        if !["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"].contains(&protocol.as_str()) {
            let message = format!("must be PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL; got \"{protocol}\"");
            return Err(SettingError::new("security.protocol", message));
        }
        let settings = Settings {
            client_id: value(config, "client.id").unwrap_or(client_id).to_owned(),
            timeout: timeout(config)?,
            tls: protocol.ends_with("SSL").then(|| tls(config)).transpose()?,
            login: protocol.starts_with("SASL").then(|| login(config)).transpose()?,
            ..Settings::default()
        };
        Ok(Endpoint { bootstrap, settings })
    }
}

impl LazyAdmin {
    pub(crate) fn new(endpoint: Endpoint) -> LazyAdmin {
        LazyAdmin { endpoint, admin: None }
    }

    pub(crate) async fn get(&mut self) -> Result<&mut Admin, ClientError> {
        let admin = match self.admin.take() {
            Some(admin) => admin,
            None => Admin::connect(&self.endpoint.bootstrap, self.endpoint.settings.clone()).await?,
        };
        Ok(self.admin.insert(admin))
    }
}

fn value<'a>(config: &'a Config, key: &str) -> Option<&'a str> {
    config.get(key).map(|value| value.trim()).filter(|value| !value.is_empty())
}

fn timeout(config: &Config) -> Result<Duration, SettingError> {
    const KEY: &str = "request.timeout.ms";
    let Some(text) = value(config, KEY) else { return Ok(TIMEOUT) };
    let millis = text.parse::<u32>().ok().filter(|millis| 0 < *millis);
    let millis = millis.ok_or_else(|| SettingError::new(KEY, format!("must be a positive number; got \"{text}\"")))?;
    Ok(Duration::from_millis(millis.into()))
}

fn tls(config: &Config) -> Result<Tls, SettingError> {
    let mut keys = config.iter().filter(|(key, _)| key.starts_with("ssl."));
    let unsupported = keys.find_map(|(key, value)| Some(SettingError::new(key, client::unsupported(key, value)?)));
    if let Some(error) = unsupported.or_else(|| client::unsupported_store(config)) {
        return Err(error);
    }
    let identity = pem(config, "ssl.keystore.location", &["ssl.keystore.certificate.chain", "ssl.keystore.key"])?;
    let identity = identity.as_ref().map(String::as_bytes);
    let tls = match pem(config, "ssl.truststore.location", &["ssl.truststore.certificates"])? {
        Some(authorities) => Tls::new(authorities.as_bytes(), identity),
        None => {
            let mut authorities = rustls_native_certs::load_native_certs().certs;
            if authorities.is_empty() {
                authorities = webpki_root_certs::TLS_SERVER_ROOT_CERTS.to_vec();
            }
            Tls::with_public_authorities(authorities, identity)
        }
    };
    tls.map_err(|error| SettingError::new("ssl.*", error.to_string()))
}

/// Returns the PEM text of a store, which is in the file named by `location` or in the values of `inline`.
fn pem(config: &Config, location: &str, inline: &[&str]) -> Result<Option<String>, SettingError> {
    let text = match value(config, location) {
        Some(path) => std::fs::read_to_string(path)
            .map_err(|error| SettingError::new(location, format!("cannot read {path}: {error}")))?,
        None if inline.iter().all(|key| value(config, key).is_none()) => return Ok(None),
        None => inline.iter().filter_map(|key| value(config, key)).collect::<Vec<_>>().join("\n"),
    };
    // In a properties file, a value that is continued over several lines loses its line breaks. Java does not need them.
    let parts = text.split("-----").map(|part| match part.starts_with("BEGIN ") || part.starts_with("END ") {
        true => format!("-----{part}-----"),
        false => part.split_whitespace().collect::<Vec<_>>().join("\n"),
    });
    Ok(Some(parts.collect::<Vec<_>>().join("\n")))
}

fn login(config: &Config) -> Result<Login, SettingError> {
    let name = value(config, "sasl.mechanism").unwrap_or("GSSAPI");
    let mechanism = SaslMechanism::named(name).filter(|mechanism| mechanism.uses_password()).ok_or_else(|| {
        SettingError::new("sasl.mechanism", format!("must be PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512; got \"{name}\""))
    })?;
    let invalid = |message: String| SettingError::new("sasl.jaas.config", message);
    let module = LoginModule::parse(value(config, "sasl.jaas.config").unwrap_or_default()).map_err(invalid)?;
    if module.options.keys().any(|option| option != "username" && option != "password") {
        return Err(invalid("may have only the options username and password".to_owned()));
    }
    let option = |name: &str| module.options.get(name).ok_or_else(|| invalid(format!("has no {name}")));
    Ok(Login { mechanism, user: option("username")?.reveal().to_owned(), password: option("password")?.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(entries: &[(&str, &str)]) -> Config {
        let entries = [("bootstrap.servers", "SSL://a:1, b:2")].iter().chain(entries);
        entries.map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn a_login_over_tls_is_read_as_java_reads_it() {
        let jaas = "x.ScramLoginModule required username=\"alice\" password=\"a b\";";
        let entries =
            [("security.protocol", "SASL_SSL"), ("sasl.mechanism", "SCRAM-SHA-512"), ("sasl.jaas.config", jaas)];
        let Endpoint { bootstrap, settings } = Endpoint::new(&config(&entries), "mirror").unwrap();
        let login = settings.login.unwrap();
        assert_eq!(bootstrap, ["a:1", "b:2"]);
        assert_eq!((login.user.as_str(), login.password.reveal(), settings.tls.is_some()), ("alice", "a b", true));
    }

    #[test]
    fn pem_text_gets_its_line_breaks_back() {
        let text = pem(&config(&[("key", "-----BEGIN A B----- MII Cxy -----END A B-----")]), "file", &["key"]);
        assert_eq!(text.unwrap().unwrap().trim(), "-----BEGIN A B-----\nMII\nCxy\n-----END A B-----");
    }

    #[test]
    fn an_unusable_setting_is_named() {
        let tls = ("security.protocol", "SSL");
        for (entries, expected) in [
            (&[("bootstrap.servers", " ")][..], "bootstrap.servers: must list"),
            (&[("security.protocol", "TLS")], "security.protocol: must be"),
            (&[("security.protocol", "SASL_PLAINTEXT")], "sasl.mechanism: must be PLAIN"),
            (&[tls, ("ssl.truststore.location", "/trust.jks")], "ssl.truststore.type: is JKS"),
            (&[tls, ("ssl.cipher.suites", "X")], "ssl.cipher.suites: the native mirror"),
            (&[tls, ("ssl.truststore.certificates", "text")], "ssl.*: the authorities have no certificate"),
        ] {
            let error = Endpoint::new(&config(entries), "mirror").unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
