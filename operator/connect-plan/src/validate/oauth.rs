//! Reads client authentication of the type `oauth` into the options of Strimzi's login handler.

use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason};

use super::{WORKERS, connection};
use crate::model::OAuth;

/// The fields with strings, and their options.
const TEXTS: [(&str, &str); 9] = [
    ("tokenEndpointUri", "oauth.token.endpoint.uri"),
    ("clientId", "oauth.client.id"),
    ("username", "oauth.password.grant.username"),
    ("grantType", "oauth.client.credentials.grant.type"),
    ("scope", "oauth.scope"),
    ("audience", "oauth.audience"),
    ("accessTokenLocation", "oauth.access.token.location"),
    ("clientAssertionLocation", "oauth.client.assertion.location"),
    ("clientAssertionType", "oauth.client.assertion.type"),
];

/// The fields with numbers, their options and their minimums. Zero selects the handler's default.
const NUMBERS: [(&str, &str, i64); 5] = [
    ("maxTokenExpirySeconds", "oauth.max.token.expiry.seconds", 0),
    ("connectTimeoutSeconds", "oauth.connect.timeout.seconds", 1),
    ("readTimeoutSeconds", "oauth.read.timeout.seconds", 1),
    ("httpRetries", "oauth.http.retries", 0),
    ("httpRetryPauseMs", "oauth.http.retry.pause.millis", 0),
];

/// The fields with booleans, and their options.
const FLAGS: [(&str, &str); 3] = [
    ("accessTokenIsJwt", "oauth.access.token.is.jwt"),
    ("includeAcceptHeader", "oauth.include.accept.header"),
    ("enableMetrics", "oauth.enable.metrics"),
];

/// The fields that refer to Secrets, the field with the entry's key, and their options.
const SECRETS: [(&str, &str, &str); 5] = [
    ("clientSecret", "key", "oauth.client.secret"),
    ("clientAssertion", "key", "oauth.client.assertion"),
    ("accessToken", "key", "oauth.access.token"),
    ("refreshToken", "key", "oauth.refresh.token"),
    ("passwordSecret", "password", "oauth.password.grant.password"),
];

/// Reads the section.
pub(super) fn read(place: &Place<'_>, findings: &mut Findings) -> OAuth {
    check_grant(place, findings);
    let mut oauth = OAuth::default();
    let mut set =
        |option: &str, value: Option<String>| oauth.options.extend(value.map(|value| (option.to_owned(), value)));
    for (field, option) in TEXTS {
        set(option, super::optional(&place.field(field)));
    }
    for (field, option, least) in NUMBERS {
        let number = place.field(field).whole();
        if let Some(number) = number.filter(|number| *number < least) {
            let message =
                format!("{} must be at least {least} (got {number}); the default is used", place.field(field).path());
            findings.warn(WORKERS, Reason::Configuration, message);
        }
        set(option, number.filter(|number| 0 < *number).map(|number| number.to_string()));
    }
    for (field, option) in FLAGS {
        set(option, place.field(field).flag().map(|flag| flag.to_string()));
    }
    if place.field("disableTlsHostnameVerification").flag() == Some(true) {
        set("oauth.ssl.endpoint.identification.algorithm", Some(String::new()));
    }
    for (name, value) in place.field("saslExtensions").keys() {
        // KIP-342 allows only letters, and anything else could break the JAAS entry.
        if name.is_empty() || !name.chars().all(|letter| letter.is_ascii_alphabetic()) {
            findings.refuse(
                WORKERS,
                place.field("saslExtensions").field(&name).path(),
                "must have a name of letters only",
            );
        }
        set(&format!("oauth.sasl.extension.{name}"), Some(value));
    }
    for (field, key, option) in SECRETS {
        let reference = place.field(field);
        if reference.is_present() {
            oauth.secrets.push((option, connection::entry(&reference, key, findings)));
        }
    }
    oauth.trusted = connection::trusted(&place.field("tlsTrustedCertificates"), findings);
    oauth
}

/// Refuses a section that gives neither a token nor a complete way to get one.
fn check_grant(place: &Place<'_>, findings: &mut Findings) {
    let has = |field: &str| place.field(field).is_present();
    let has_credentials =
        ["clientSecret", "refreshToken", "clientAssertion", "clientAssertionLocation"].into_iter().any(has)
            || (has("username") && has("passwordSecret"));
    if !(has("accessToken")
        || has("accessTokenLocation")
        || (has("tokenEndpointUri") && has("clientId") && has_credentials))
    {
        let rule = "must have accessToken or accessTokenLocation, or else tokenEndpointUri and clientId with one of \
                    clientSecret, refreshToken, clientAssertion, clientAssertionLocation, or username and passwordSecret";
        findings.refuse(WORKERS, place.path(), rule);
    }
}
