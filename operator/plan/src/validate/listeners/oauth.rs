//! Translates a listener's `authentication` of type `oauth` into the options of Strimzi's login handlers, which our
//! brokers implement.

use std::collections::BTreeMap;

use ottla_config::broker::oauth::{HANDLER, PLAIN_HANDLER, STRIMZI_HANDLER};
use ottla_config::broker::sasl::module_of;
use ottla_config::jaas;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_vocabulary::SaslMechanism;

use super::{Asked, authentication};
use crate::model::Authentication;
use crate::validate::services::{Fields, HTTP, Service};

const VALIDATION: &Fields = &[
    ("accessTokenIsJwt", "access.token.is.jwt"),
    ("checkAccessTokenType", "check.access.token.type"),
    ("checkAudience", "check.audience"),
    ("checkIssuer", "check.issuer"),
    ("customClaimCheck", "custom.claim.check"),
    ("fallbackUserNameClaim", "fallback.username.claim"),
    ("fallbackUserNamePrefix", "fallback.username.prefix"),
    ("groupsClaim", "groups.claim"),
    ("groupsClaimDelimiter", "groups.claim.delimiter"),
    ("httpRetryPauseMs", "http.retry.pause.millis"),
    ("introspectionEndpointUri", "introspection.endpoint.uri"),
    ("jwksEndpointUri", "jwks.endpoint.uri"),
    ("jwksExpirySeconds", "jwks.expiry.seconds"),
    ("jwksIgnoreKeyUse", "jwks.ignore.key.use"),
    ("jwksMinRefreshPauseSeconds", "jwks.refresh.min.pause.seconds"),
    ("jwksRefreshSeconds", "jwks.refresh.seconds"),
    ("serverBearerTokenLocation", "server.bearer.token.location"),
    ("userInfoEndpointUri", "userinfo.endpoint.uri"),
    ("userNameClaim", "username.claim"),
    ("userNamePrefix", "username.prefix"),
    ("validIssuerUri", "valid.issuer.uri"),
    ("validTokenType", "valid.token.type"),
];

/// The fields for requesting tokens on behalf of PLAIN clients.
const EXCHANGE: &Fields = &[
    ("tokenEndpointUri", "token.endpoint.uri"),
    ("clientAudience", "audience"),
    ("clientGrantType", "client.credentials.grant.type"),
    ("clientScope", "scope"),
];

/// Reads the authentication, or returns why the listener cannot be opened.
pub(super) fn read(asked: &Asked<'_>, place: &Place<'_>, findings: &mut Findings) -> Result<Authentication, String> {
    let mut bearer = Service::new(place, "oauth.");
    bearer.read(HTTP);
    bearer.read(VALIDATION);
    bearer.read_host_verification();
    bearer.read_truststore("ssl.truststore", "location", names::oauth_file(&asked.name, "ca.crt"));
    bearer.read_client_secret(names::oauth_file(&asked.name, "secret"));
    // Unlike in Strimzi, a broker starts while its provider is down: its other listeners and its replicas are still needed.
    bearer.set("failFast", "fail.fast", Some(place.field("failFast").flag().unwrap_or(false)));
    let mut all = bearer.clone();
    all.read(EXCHANGE);
    if place.field("enableECDSA").take().is_some() {
        findings.note(
            &Subject::Kafka,
            format!("{} is not needed: ECDSA is always enabled", place.field("enableECDSA").path()),
        );
    }

    let (with_bearer, with_plain) = (place.field("enableOauthBearer"), place.field("enablePlain"));
    let plain = (SaslMechanism::Plain, PLAIN_HANDLER, &all);
    let mut settings = match (with_bearer.flag().unwrap_or(true), with_plain.flag().unwrap_or(false)) {
        (true, true) => settings(&[(SaslMechanism::OAuthBearer, STRIMZI_HANDLER, &bearer), plain]),
        (true, false) => settings(&[(SaslMechanism::OAuthBearer, STRIMZI_HANDLER, &all)]),
        (false, true) => settings(&[plain]),
        (false, false) => return Err(format!("{} or {} must be true", with_bearer.path(), with_plain.path())),
    };
    if let Some(seconds) = place.field("maxSecondsWithoutReauthentication").whole() {
        settings.insert("connections.max.reauth.ms".to_owned(), seconds.saturating_mul(1000).to_string());
    }

    let found = Authentication::OAuth { settings, files: all.files.clone() };
    let warnings = authentication::trial_load(asked, &found).map_err(|(_, why)| all.translate(&why).unwrap_or(why))?;
    let mut messages: Vec<String> = warnings.iter().filter_map(|warning| all.translate(&warning.message)).collect();
    messages.sort();
    messages.dedup();
    messages.into_iter().for_each(|message| findings.warn(&Subject::Kafka, Reason::Configuration, message));
    Ok(found)
}

fn settings(mechanisms: &[(SaslMechanism, &str, &Service<'_>)]) -> BTreeMap<String, String> {
    let names: Vec<&str> = mechanisms.iter().map(|(mechanism, ..)| mechanism.name()).collect();
    let mut settings = BTreeMap::from([("sasl.enabled.mechanisms".to_owned(), names.join(","))]);
    for (mechanism, handler, service) in mechanisms {
        let name = mechanism.name().to_lowercase();
        settings.insert(format!("{name}.{HANDLER}"), (*handler).to_owned());
        settings.insert(format!("{name}.sasl.jaas.config"), jaas::write(module_of(*mechanism), &service.settings));
    }
    settings
}
