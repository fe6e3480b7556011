//! Which logins a server accepts, and the listener of the brokers on which they are checked.

use anyhow::{Result, anyhow, ensure};
use ottla_client::{SaslMechanism, ScramMechanism, Secret};
use ottla_config::{PrincipalRules, Properties};
use ottla_endpoint::Endpoint;

use crate::keys::Keys;

const METHODS: &str = "none, or a list of basic, bearer and mtls";
const MECHANISMS: &str = "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512";

/// The login settings of a server. The default accepts every request as the server's own.
#[derive(Clone, Debug, Default)]
pub struct LoginSettings {
    /// A bearer token with which a caller acts as the server itself.
    pub admin_token: Option<Secret>,
    pub(super) callers: Option<Callers>,
}

/// The settings of a server that demands a login.
#[derive(Clone, Debug)]
pub(super) struct Callers {
    pub(super) has_basic: bool,
    pub(super) has_bearer: bool,
    pub(super) has_certificates: bool,
    /// The SASL listener, without credentials.
    pub(super) endpoint: Endpoint,
    /// The mechanism for passwords.
    pub(super) mechanism: SaslMechanism,
    pub(super) principal_rules: PrincipalRules,
}

impl LoginSettings {
    /// Reads `key`, which lists the methods, and the keys below it: `.allow.plaintext`, `.principal.mapping.rules`, and
    /// `.kafka.*`, which override the server's own client properties `kafka` for the connections of callers.
    ///
    /// # Errors
    /// If a value is invalid, credentials would arrive without TLS, or the brokers' listener does not use SASL.
    pub fn read(keys: &Keys, key: &str, kafka: &Properties, is_tls: bool) -> Result<LoginSettings> {
        let methods = keys.convert(key, METHODS, |text| {
            let methods: Vec<String> = text.split(',').map(|method| method.trim().to_ascii_lowercase()).collect();
            let are_known = methods.iter().all(|method| ["basic", "bearer", "mtls"].contains(&method.as_str()));
            (are_known || methods == ["none"]).then_some(methods)
        })?;
        let Some(methods) = methods.filter(|methods| methods[0] != "none") else { return Ok(LoginSettings::default()) };
        let [has_basic, has_bearer, has_certificates] =
            ["basic", "bearer", "mtls"].map(|method| methods.iter().any(|listed| listed == method));
        ensure!(is_tls || !has_certificates, "{key}: mtls needs a listener with TLS");
        let allows_plaintext = keys.flag(&format!("{key}.allow.plaintext"))?.unwrap_or(false);
        ensure!(
            is_tls || allows_plaintext,
            "{key}: credentials must not be sent in plaintext; enable TLS, or set {key}.allow.plaintext=true"
        );

        let overrides = keys.under(&format!("{key}.kafka."), Endpoint::honors);
        // Callers must not present the server's own certificate.
        let inherited = kafka.iter().filter(|(key, _)| !key.starts_with("ssl.key"));
        let properties: Properties = inherited.chain(overrides.iter()).collect();
        let protocol = properties.get("security.protocol").unwrap_or("PLAINTEXT").trim();
        ensure!(
            protocol.to_ascii_uppercase().starts_with("SASL"),
            "{key}.kafka.security.protocol: must be SASL_SSL or SASL_PLAINTEXT, because the brokers check the callers' \
             credentials (got {protocol:?}); also set {key}.kafka.bootstrap.servers to such a listener"
        );
        let endpoint =
            Endpoint::without_login(&properties, "ottla-http").map_err(|why| anyhow!("{key}.kafka.{why}"))?;
        let mechanism = match properties.get("sasl.mechanism").map(str::trim) {
            Some(name) => SaslMechanism::named(name)
                .filter(|mechanism| mechanism.uses_password())
                .ok_or_else(|| anyhow!("{key}.kafka.sasl.mechanism: must be {MECHANISMS} (got {name:?})"))?,
            None => SaslMechanism::Scram(ScramMechanism::Sha512),
        };
        let rules = keys.text(&format!("{key}.principal.mapping.rules")).map(PrincipalRules::parse).transpose();
        let principal_rules = rules.map_err(|why| anyhow!("{key}.principal.mapping.rules: {why}"))?.unwrap_or_default();
        let callers = Callers { has_basic, has_bearer, has_certificates, endpoint, mechanism, principal_rules };
        Ok(LoginSettings { admin_token: None, callers: Some(callers) })
    }

    /// Returns whether callers must log in.
    pub fn is_required(&self) -> bool {
        self.callers.is_some()
    }

    /// Returns whether the listener must ask for client certificates. They should be optional in the handshake, because
    /// forwarded requests and other methods come without one.
    pub fn wants_certificates(&self) -> bool {
        self.callers.as_ref().is_some_and(|callers| callers.has_certificates)
    }

    /// Returns the values of `WWW-Authenticate`.
    pub(super) fn challenges(&self) -> impl Iterator<Item = &'static str> {
        let schemes = self.callers.iter().flat_map(|callers| {
            [
                (callers.has_basic, "Basic realm=\"kafka\", charset=\"UTF-8\""),
                (callers.has_bearer, "Bearer realm=\"kafka\""),
            ]
        });
        schemes.filter_map(|(is_enabled, challenge)| is_enabled.then_some(challenge))
    }
}
