//! The credentials that a request presents. Nothing here has been verified, except for a certificate's subject.

use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::digest::{Context, SHA256, SHA256_OUTPUT_LEN};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_PAD_INDIFFERENT, URL_SAFE_NO_PAD};
use hyper::header::{AUTHORIZATION, HeaderValue};
use ottla_client::Secret;
use serde_json::Value;

use super::LoginFailure;
use super::settings::LoginSettings;
use crate::message::Request;

/// The scheme with which a replica passes on the delegation token of a caller who has presented a certificate.
const DELEGATION: &str = "delegation";

/// A hash of credentials, which can be compared in variable time.
pub(super) type Fingerprint = [u8; SHA256_OUTPUT_LEN];

/// What a caller presents.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Credentials {
    Password { user: String, password: Secret },
    Bearer(Secret),
    Certificate { user: String },
    Delegation { user: String, id: String, password: Secret },
}

impl Credentials {
    /// Returns a request's credentials, or `None` if it acts as the server itself. A header takes precedence over a
    /// certificate, which may be that of a replica or a proxy.
    pub(super) fn of(request: &Request, settings: &LoginSettings) -> Result<Option<Credentials>, LoginFailure> {
        let (scheme, value) = request.header(AUTHORIZATION).and_then(|text| text.split_once(' ')).unwrap_or_default();
        let (scheme, value) = (scheme.to_ascii_lowercase(), value.trim());
        if !settings.is_required()
            || settings.admin_token.as_ref().is_some_and(|token| has_token(&scheme, value, token))
        {
            return Ok(None);
        }
        let Some(callers) = &settings.callers else {
            let why = "this server accepts only its admin token; ask its owner to set up a method of login";
            return Err(LoginFailure::Refused(why.to_owned()));
        };
        let refused = |why: &str| {
            let methods = [
                (callers.has_basic, "a Kafka user's name and password (Basic)"),
                (callers.has_bearer, "an access token (Bearer)"),
                (callers.has_certificates, "a client certificate"),
            ];
            let methods: Vec<&str> =
                methods.iter().filter(|(is_enabled, _)| *is_enabled).map(|(_, text)| *text).collect();
            LoginFailure::Refused(format!("{why}; send {}", methods.join(" or ")))
        };
        if !request.headers.contains_key(AUTHORIZATION) {
            let subject = request.subject.as_ref().filter(|_| callers.has_certificates);
            let subject = subject.ok_or_else(|| refused("the request has no credentials"))?;
            let user = callers.principal_rules.apply(subject).filter(|user| !user.is_empty());
            let user = user.ok_or_else(|| refused("no mapping rule matches the subject of the certificate"))?;
            return Ok(Some(Credentials::Certificate { user }));
        }
        let credentials = match scheme.as_str() {
            "bearer" if callers.has_bearer => Some(Credentials::Bearer(Secret::new(value))),
            "basic" if callers.has_basic => {
                decode(value).map(|[user, password]| Credentials::Password { user, password: Secret::new(password) })
            }
            DELEGATION if callers.has_certificates => decode(value)
                .map(|[id, password, user]| Credentials::Delegation { user, id, password: Secret::new(password) }),
            _ => return Err(refused("Authorization: the scheme is not enabled")),
        };
        credentials.map(Some).ok_or_else(|| refused("Authorization: the credentials are malformed"))
    }

    pub(super) fn fingerprint(&self) -> Fingerprint {
        let parts: [&str; 4] = match self {
            Credentials::Password { user, password } => ["password", user, password.reveal(), ""],
            Credentials::Bearer(token) => ["bearer", token.reveal(), "", ""],
            Credentials::Certificate { user } => ["certificate", user, "", ""],
            Credentials::Delegation { user, id, password } => [DELEGATION, user, id, password.reveal()],
        };
        let mut hash = Context::new(&SHA256);
        for part in parts {
            hash.update(&part.len().to_be_bytes());
            hash.update(part.as_bytes());
        }
        hash.finish().as_ref().try_into().expect("the length is that of SHA-256")
    }

    /// Returns who the caller is, provided that the brokers accept the credentials.
    pub(super) fn principal(&self) -> String {
        match self {
            Credentials::Password { user, .. }
            | Credentials::Certificate { user }
            | Credentials::Delegation { user, .. } => format!("User:{user}"),
            // An opaque token has no identity beyond itself.
            Credentials::Bearer(token) => {
                format!("Token:{}", subject(token).unwrap_or_else(|| URL_SAFE_NO_PAD.encode(self.fingerprint())))
            }
        }
    }
}

/// Returns the header that is read as [`Credentials::Delegation`].
pub(super) fn delegation_header(user: &str, id: &str, password: &Secret) -> HeaderValue {
    let encoded = STANDARD.encode(format!("{id}:{}:{user}", password.reveal()));
    let mut header = HeaderValue::try_from(format!("{DELEGATION} {encoded}")).expect("base64 is valid in a header");
    header.set_sensitive(true);
    header
}

/// Returns whether a header has a token. Clients that know only passwords send it as one, with any name.
fn has_token(scheme: &str, value: &str, token: &Secret) -> bool {
    let is_token = |text: &str| verify_slices_are_equal(token.reveal().as_bytes(), text.as_bytes()).is_ok();
    match scheme {
        "bearer" => is_token(value),
        "basic" => decode(value).is_some_and(|[_, password]| is_token(&password)),
        _ => false,
    }
}

/// Decodes fields that are separated by colons. Control characters are refused, because they separate the fields of SASL.
fn decode<const COUNT: usize>(value: &str) -> Option<[String; COUNT]> {
    let text = String::from_utf8(STANDARD_PAD_INDIFFERENT.decode(value).ok()?).ok()?;
    let fields: Vec<String> = text.splitn(COUNT, ':').map(str::to_owned).collect();
    let are_valid = fields.iter().all(|field| !field.is_empty() && !field.contains(char::is_control));
    fields.try_into().ok().filter(|_| are_valid)
}

/// Returns the issuer and the subject of a JSON Web Token.
fn subject(token: &Secret) -> Option<String> {
    let claims = URL_SAFE_NO_PAD.decode(token.reveal().split('.').nth(1)?).ok()?;
    let claims: Value = serde_json::from_slice(&claims).ok()?;
    Some(format!("{} {}", claims["iss"], claims["sub"].as_str()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renewed_token_is_another_session_of_the_same_principal() {
        let token =
            |claims: &str| Credentials::Bearer(Secret::new(format!("e30.{}.c2ln", URL_SAFE_NO_PAD.encode(claims))));
        let [old, new] = [1, 2].map(|expiry| token(&format!(r#"{{"iss":"a","sub":"alice","exp":{expiry}}}"#)));
        assert_eq!(old.principal(), new.principal());
        assert_ne!(old.fingerprint(), new.fingerprint());
        assert_ne!(old.principal(), token(r#"{"iss":"b","sub":"alice"}"#).principal());
        assert_ne!(token(r#"{"exp":1}"#).principal(), token(r#"{"exp":2}"#).principal());
    }

    #[test]
    fn a_password_may_have_colons_and_no_field_may_have_a_separator_of_sasl() {
        let decoded = |text: &str| decode::<2>(&STANDARD.encode(text));
        assert_eq!(decoded("alice:a:b"), Some(["alice".to_owned(), "a:b".to_owned()]));
        for malformed in ["alice", "alice:", ":a", "admin\0alice:a"] {
            assert_eq!(decoded(malformed), None, "{malformed:?}");
        }
    }
}
