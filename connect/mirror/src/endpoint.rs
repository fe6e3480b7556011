//! Reads the connection settings of a connector's clients, and refuses those that only Java's clients can honor.

pub mod iam;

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
