//! The SASL listener on which the brokers check a server's callers, and the logins that are possible there.

use anyhow::{Result, anyhow, ensure};
use ottla_client::backoff::Backoff;
use ottla_client::{Login, SaslMechanism, ScramMechanism, Secret};
use ottla_config::Properties;
use ottla_endpoint::Endpoint;

use super::LoginFailure;
use super::verify::check_login;
use crate::keys::Keys;

const MECHANISMS: &str = "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512";
/// How often a login with a delegation token is tried. A new token takes a moment to reach every broker.
const TOKEN_ATTEMPTS: usize = 5;

/// A listener of the brokers that uses SASL. Each login returns an endpoint that acts as the caller, with the client id and
/// the counters of the server's `own` endpoint.
#[derive(Clone, Debug)]
pub struct SaslListener {
    /// The listener, without credentials.
    endpoint: Endpoint,
    /// The mechanism for passwords.
    pub(super) mechanism: SaslMechanism,
}

impl SaslListener {
    /// Reads the keys after `prefix`, which override the server's own client properties `kafka`.
    ///
    /// # Errors
    /// If a value is invalid, or the listener does not use SASL.
    pub fn read(keys: &Keys, prefix: &str, kafka: &Properties) -> Result<SaslListener> {
        let overrides = keys.under(prefix, Endpoint::honors);
        // Callers must not present the server's own certificate.
        let inherited = kafka.iter().filter(|(key, _)| !key.starts_with("ssl.key"));
        // A server that logs in with a token says nothing about how passwords are checked.
        let inherited = inherited.filter(|(key, value)| (*key, value.trim()) != ("sasl.mechanism", "OAUTHBEARER"));
        let properties: Properties = inherited.chain(overrides.iter()).collect();
        let protocol = properties.get("security.protocol").unwrap_or("PLAINTEXT").trim();
        ensure!(
            protocol.to_ascii_uppercase().starts_with("SASL"),
            "{prefix}security.protocol: must be SASL_SSL or SASL_PLAINTEXT, because the brokers check the callers' \
             credentials (got {protocol:?}); also set {prefix}bootstrap.servers to such a listener"
        );
        let endpoint = Endpoint::without_login(&properties, "ottla-http").map_err(|why| anyhow!("{prefix}{why}"))?;
        let mechanism = match properties.get("sasl.mechanism").map(str::trim) {
            Some(name) => SaslMechanism::named(name)
                .filter(|mechanism| mechanism.uses_password())
                .ok_or_else(|| anyhow!("{prefix}sasl.mechanism: must be {MECHANISMS} (got {name:?})"))?,
            None => SaslMechanism::Scram(ScramMechanism::Sha512),
        };
        Ok(SaslListener { endpoint, mechanism })
    }

    /// Logs in with a Kafka user's password.
    ///
    /// # Errors
    /// See [`LoginFailure`].
    pub async fn by_password(&self, own: &Endpoint, user: String, password: Secret) -> Result<Endpoint, LoginFailure> {
        let endpoint = self.endpoint(own, Login { mechanism: self.mechanism, user, password });
        check_login(&endpoint).await.map(|()| endpoint)
    }

    /// Logs in with an OAuth access token.
    ///
    /// # Errors
    /// See [`LoginFailure`].
    pub async fn by_bearer(&self, own: &Endpoint, token: Secret) -> Result<Endpoint, LoginFailure> {
        let login = Login { mechanism: SaslMechanism::OAuthBearer, user: String::new(), password: token };
        let endpoint = self.endpoint(own, login);
        check_login(&endpoint).await.map(|()| endpoint)
    }

    /// Logs in with a delegation token.
    ///
    /// # Errors
    /// See [`LoginFailure`].
    pub async fn by_token(&self, own: &Endpoint, id: String, password: Secret) -> Result<Endpoint, LoginFailure> {
        let scram = if let SaslMechanism::Scram(scram) = self.mechanism { scram } else { ScramMechanism::Sha512 };
        let mut endpoint = self.endpoint(own, Login { mechanism: SaslMechanism::Scram(scram), user: id, password });
        endpoint.settings.is_token_login = true;
        let mut backoff = Backoff::new();
        for _ in 1..TOKEN_ATTEMPTS {
            match check_login(&endpoint).await {
                Err(LoginFailure::Refused(_)) => backoff.wait().await,
                settled => return settled.map(|()| endpoint),
            }
        }
        check_login(&endpoint).await.map(|()| endpoint)
    }

    pub(super) fn without_login(&self, own: &Endpoint) -> Endpoint {
        let mut endpoint = self.endpoint.clone();
        endpoint.settings.client_id.clone_from(&own.settings.client_id);
        endpoint.settings.traffic = std::sync::Arc::clone(&own.settings.traffic);
        endpoint
    }

    fn endpoint(&self, own: &Endpoint, login: Login) -> Endpoint {
        let mut endpoint = self.without_login(own);
        endpoint.settings.login = Some(login);
        endpoint
    }
}
