//! Reads the connection settings of a connector's clients, and refuses those that only Java's clients can honor.

mod iam;

use ottla_client::{Admin, ClientError};
pub use ottla_endpoint::Endpoint;
use ottla_mirroring::{Config, SettingError, client};
use ottla_objects::AwsIdentity;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// An admin client that connects when it is first used.
#[derive(Debug)]
pub(crate) struct LazyAdmin {
    endpoint: Endpoint,
    admin: Option<Admin>,
}

/// Reads a Java client's settings, given without a prefix. `client_id` applies unless they have one.
///
/// # Errors
/// If a setting is missing, invalid or unsupported, or a file cannot be read. Messages never quote a secret.
pub fn read_endpoint(config: &Config, client_id: &str) -> Result<Endpoint, SettingError> {
    if config.get("security.protocol").is_some_and(|protocol| protocol.trim().to_ascii_uppercase().ends_with("SSL")) {
        let mut keys = config.iter().filter(|(key, _)| key.starts_with("ssl."));
        let unsupported =
            keys.find_map(|(key, value)| Some(SettingError::new(key, ottla_endpoint::unsupported(key, value)?)));
        if let Some(error) = unsupported {
            return Err(error);
        }
    }
    if client::uses_iam(config) {
        return iam::endpoint(config, client_id, AwsIdentity::from_env);
    }
    Endpoint::read(&config.iter().collect(), client_id).map_err(|error| SettingError::new(error.key, error.message))
}

/// Escapes a part of a URL. AWS's signatures need exactly the unreserved characters of RFC 3986 to stay.
pub(crate) fn escape(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_key_of_a_store_is_supported() {
        for key in ottla_keystores::STORE_KEYS {
            assert_eq!(client::unsupported(key, "PKCS12"), None, "{key}");
        }
    }

    #[test]
    fn no_key_of_another_client_is_ignored() {
        for key in ottla_endpoint::spellings::foreign_keys() {
            assert_eq!(ottla_mirroring::worker::unsupported(key, "x"), Some(client::OTHER_CLIENT), "{key}");
            for prefix in ["source.cluster.", "target.admin.", "producer.override."] {
                let error = ottla_mirroring::unsupported(&[(format!("{prefix}{key}"), "x".to_owned())].into());
                assert!(error.is_some_and(|error| error.to_string().ends_with(client::OTHER_CLIENT)), "{prefix}{key}");
            }
        }
    }

    #[test]
    fn the_choice_of_a_runtime_knows_the_versions_of_tls() {
        for key in ["ssl.protocol", "ssl.enabled.protocols"] {
            for value in ["TLS", "TLSv1.1", "TLSv1.2", "TLSv1.3", "TLSv1.3, TLSv1.2"] {
                let is_read = ottla_endpoint::unsupported(key, value).is_none();
                assert_eq!(client::unsupported(key, value).is_none(), is_read, "{key}={value}");
            }
        }
    }

    #[test]
    fn a_setting_that_needs_java_is_named() {
        for (entry, expected) in [
            (("ssl.truststore.type", "BKS"), "ssl.*: ssl.truststore.type: must be PEM"),
            (("ssl.truststore.location", "/missing.jks"), "ssl.*: ssl.truststore.location=/missing.jks: the file"),
            (("ssl.cipher.suites", "X"), "ssl.cipher.suites: is not supported"),
            (("bootstrap.servers", " "), "bootstrap.servers: must list"),
        ] {
            let store = ("ssl.truststore.location", "/missing.jks");
            let entries = [("security.protocol", "SSL"), ("bootstrap.servers", "a:1"), store, entry];
            let config = entries.into_iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
            let error = read_endpoint(&config, "mirror").unwrap_err().to_string();
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
