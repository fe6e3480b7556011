//! Which logins a server accepts, and the listener of the brokers on which they are checked.

use anyhow::{Result, anyhow, ensure};
use ottla_client::Secret;
use ottla_config::{PrincipalRules, Properties};

use super::listener::SaslListener;
use crate::keys::Keys;

const METHODS: &str = "none, or a list of basic, bearer and mtls";

/// The login settings of a server. The default accepts every request as the server's own.
#[derive(Clone, Debug, Default)]
pub struct LoginSettings {
    /// A token with which a caller acts as the server itself. Without a method of login, all others are refused.
    pub admin_token: Option<Secret>,
    pub(super) callers: Option<Callers>,
}

/// The settings of a server that demands a login.
#[derive(Clone, Debug)]
pub(super) struct Callers {
    pub(super) has_basic: bool,
    pub(super) has_bearer: bool,
    pub(super) has_certificates: bool,
    pub(super) listener: SaslListener,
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

        let listener = SaslListener::read(keys, &format!("{key}.kafka."), kafka)?;
        let rules = keys.text(&format!("{key}.principal.mapping.rules")).map(PrincipalRules::parse).transpose();
        let principal_rules = rules.map_err(|why| anyhow!("{key}.principal.mapping.rules: {why}"))?.unwrap_or_default();
        let callers = Callers { has_basic, has_bearer, has_certificates, listener, principal_rules };
        Ok(LoginSettings { admin_token: None, callers: Some(callers) })
    }

    /// Returns whether callers must log in.
    pub fn is_required(&self) -> bool {
        self.callers.is_some() || self.admin_token.is_some()
    }

    /// Returns whether every caller would act with a login of the server, whose client properties are `kafka`.
    pub fn lends_login(&self, kafka: &Properties) -> bool {
        let protocol = kafka.get("security.protocol").unwrap_or_default().trim().to_ascii_uppercase();
        let has_certificate = protocol == "SSL" && kafka.iter().any(|(key, _)| key.starts_with("ssl.keystore."));
        !self.is_required() && (protocol.starts_with("SASL") || has_certificate)
    }

    /// Returns whether the listener must ask for client certificates. They should be optional in the handshake, because
    /// forwarded requests and other methods come without one.
    pub fn wants_certificates(&self) -> bool {
        self.callers.as_ref().is_some_and(|callers| callers.has_certificates)
    }

    /// Returns the values of `WWW-Authenticate`.
    pub(super) fn challenges(&self) -> impl Iterator<Item = &'static str> {
        let has_basic = self.callers.as_ref().is_some_and(|callers| callers.has_basic);
        let has_bearer = self.callers.as_ref().is_none_or(|callers| callers.has_bearer);
        let schemes = [(has_basic, "Basic realm=\"kafka\", charset=\"UTF-8\""), (has_bearer, "Bearer realm=\"kafka\"")];
        schemes.into_iter().filter_map(|(is_enabled, challenge)| is_enabled.then_some(challenge))
    }
}
