//! Any bytes as an OAUTHBEARER message, a JWT, a key set and a claim check: no token verifies without a signature of the key.

use ottla_config::broker::oauth::ALGORITHMS;
use ottla_config::claims::ClaimCheck;
use ottla_oauth::jwt::{Jwt, KeySet};
use ottla_sasl::bearer::Bearer;
use ottla_test_provider::{Key, claims, encode};
use serde_json::json;

use super::{Check, Target};

pub(super) const TARGET: Target = Target { name: "oauth", seeds, prepare, short_runs: 5000 };

const HEADER: &str = r#"{"alg":"ES256","kid":"first"}"#;

fn prepare() -> Check {
    let keys = KeySet::read(&json!({"keys": [Key::new("first").jwk()]}), false).expect("a key set");
    let claims = claims("alice");
    Box::new(move |input| {
        let text = String::from_utf8_lossy(input);
        let bearer = Bearer::read(input).ok();
        // Mutations of base64 seldom yield JSON, so the input also serves as a header.
        let token = bearer.as_ref().map_or_else(|| forged(&text), |bearer| bearer.token.reveal().to_owned());
        let jwt = Jwt::parse(&token, &ALGORITHMS);
        assert!(!jwt.as_ref().is_ok_and(|jwt| keys.verify(jwt).is_ok()), "a forged token is accepted");
        let is_key_set = serde_json::from_slice(input).is_ok_and(|document| KeySet::read(&document, true).is_some());
        ClaimCheck::parse(&text).map(|check| check.accepts(&claims)).is_ok()
            || is_key_set
            || jwt.is_ok()
            || bearer.is_some()
    })
}

fn forged(header: &str) -> String {
    format!("{}.e30.{}", encode(header), encode([7; 64]))
}

fn seeds() -> Vec<Vec<u8>> {
    let message = format!("n,a=alice,\x01auth=Bearer {}\x01a=b\x01\x01", forged(HEADER));
    let keys = r#"{"keys":[{"kty":"RSA","n":"AAEC","e":"AQAB"},{"kty":"EC","crv":"P-521","x":"AQ","y":"Ag"}]}"#;
    [&message, HEADER, keys, r"!(@.aud[0] in ['ü\'', 1] || @.['sub'] =~ /a\/.+/i) && @.exp >= -1.5"]
        .map(Vec::from)
        .into()
}
