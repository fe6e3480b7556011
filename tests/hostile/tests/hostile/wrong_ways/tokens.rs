//! Invalid attempts with OAuth.

use aws_lc_rs::hmac;
use ottla_config::broker::oauth::PLAIN_HANDLER;
use ottla_config::broker::sasl::module_of;
use ottla_test_provider::{CLIENT_SECRET, ISSUER, Key, Provider, claims, encode, now, with};
use ottla_vocabulary::SaslMechanism;
use serde_json::{Value, json};

use super::{Duration, Gate, SaslAuthenticateResponse, authenticate, by, handshake, read};

const SIGNATURE: &str = "signature is not valid";
const ALGORITHM: &str = "is not allowed";
const NO_JWT: &str = "not a signed JWT";

/// Starts a broker that takes tokens by OAUTHBEARER and by PLAIN.
fn start(options: &str) -> Gate {
    let options = format!(
        "{options} oauth.valid.issuer.uri='{ISSUER}' oauth.client.id=kafka oauth.check.audience=true \
         oauth.custom.claim.check='!@.banned' username=node password=unused"
    );
    let jaas = [SaslMechanism::OAuthBearer, SaslMechanism::Plain].map(|mechanism| {
        let name = mechanism.name().to_lowercase();
        format!("listener.name.plaintext.{name}.sasl.jaas.config={} required {options};\n", module_of(mechanism))
    });
    let handler = format!("listener.name.plaintext.plain.sasl.server.callback.handler.class={PLAIN_HANDLER}");
    Gate::start("SASL_PLAINTEXT", &format!("sasl.enabled.mechanisms=OAUTHBEARER,PLAIN\n{}{handler}", jaas.concat()))
}

fn message(token: &str) -> String {
    format!("n,,\x01auth=Bearer {token}\x01\x01")
}

fn try_token(gate: &mut Gate, name: &str, reason: &str, token: &str) {
    gate.rejects(name, reason, by("OAUTHBEARER", &message(token)));
    gate.secrets.extend(token.split('.').filter(|part| 12 < part.len()).map(str::to_owned));
}

/// Returns changes that make the claims of a genuine token unacceptable, each with the reason.
fn wrong_claims() -> Vec<(Value, &'static str)> {
    vec![
        (json!({"exp": now() - 1}), "expired"),
        (json!({"exp": -1e300}), "expired"),
        (json!({"exp": null}), "exp must be a number"),
        (json!({"exp": "never"}), "exp must be a number"),
        (json!({"nbf": now() + 3000}), "not valid yet"),
        (json!({"iss": format!("{ISSUER}.evil.example")}), "issuer"),
        (json!({"iss": [ISSUER]}), "issuer"),
        (json!({"iss": null}), "issuer"),
        (json!({"aud": "kafka-connect"}), "audience"),
        (json!({"aud": []}), "audience"),
        (json!({"aud": null}), "audience"),
        (json!({"banned": true}), "custom claim check"),
        (json!({"sub": null}), "user name"),
        (json!({"sub": " "}), "user name"),
    ]
}

pub(super) fn signed() -> usize {
    let provider = Provider::start(None);
    let mut gate = start(&format!(
        "oauth.jwks.endpoint.uri='{}' oauth.jwks.refresh.min.pause.seconds=0 oauth.allowed.algorithms='ES256,ES384,RS256'",
        provider.url("/keys")
    ));
    let valid = provider.token("alice");
    gate.admits(by("OAUTHBEARER", &message(&valid)));
    gate.admits(by("PLAIN", &format!("\0alice\0{valid}")));
    let types = [json!({"typ": "ID"}), json!({"typ": "Refresh"}), json!({"typ": null})].map(|change| (change, "type"));
    for (change, reason) in wrong_claims().into_iter().chain(types) {
        try_token(&mut gate, &change.to_string(), reason, &provider.key.sign(&with(claims("alice"), &change)));
    }
    for (name, reason, token) in forgeries(&provider) {
        try_token(&mut gate, name, reason, &token);
    }
    for (name, reason, message) in [
        ("another identity", "another user", message(&valid).replacen("n,,", "n,a=root,", 1)),
        ("another scheme", "bearer token", message(&valid).replace("Bearer", "Basic")),
        ("no token", "bearer token", message("")),
        ("two tokens", "bearer token", message(&format!("{valid}\x01auth=Bearer {valid}"))),
        ("a bare token", "RFC 7628", valid.clone()),
        ("the acknowledgement of an error", "RFC 7628", "\x01".to_owned()),
    ] {
        gate.rejects(name, reason, by("OAUTHBEARER", &message));
    }
    gate.rejects("another's token by PLAIN", "another user", by("PLAIN", &format!("\0root\0$accessToken:{valid}")));
    gate.rejects("an empty token by PLAIN", "empty", by("PLAIN", "\0alice\0$accessToken:"));
    gate.rejects("the node's own password", NO_JWT, by("PLAIN", "\0node\0unused"));
    gate.secrets.push(valid);
    gate.close()
}

fn forgeries(provider: &Provider) -> Vec<(&'static str, &'static str, String)> {
    let (valid, root, own) = (provider.token("alice"), claims("root"), Key::new("first"));
    let [header, payload, signature] = valid.split('.').collect::<Vec<_>>()[..] else {
        panic!("a JWT has three parts")
    };
    let unsigned =
        |algorithm: &str| format!("{}.{payload}", encode(json!({"alg": algorithm, "kid": "first"}).to_string()));
    let public = hmac::Key::new(hmac::HMAC_SHA256, provider.key.jwk().to_string().as_bytes());
    let keys = json!({"keys": [own.jwk()]});
    provider.serve("/forged", move |_| (200, keys.clone()));
    let relabeled = |header: Value| provider.key.sign_with(&header, &root);
    vec![
        ("algorithm none", ALGORITHM, unsigned("none") + "."),
        ("algorithm nOnE", ALGORITHM, unsigned("nOnE") + "."),
        (
            "the public key as a secret",
            ALGORITHM,
            unsigned("HS256") + "." + &encode(hmac::sign(&public, unsigned("HS256").as_bytes())),
        ),
        ("no algorithm", ALGORITHM, relabeled(json!({"alg": null}))),
        ("an algorithm that is not listed", ALGORITHM, relabeled(json!({"alg": "PS256"}))),
        ("an algorithm of another key type", SIGNATURE, relabeled(json!({"alg": "RS256"}))),
        ("an algorithm of another curve", SIGNATURE, relabeled(json!({"alg": "ES384"}))),
        ("a critical header", "critical", relabeled(json!({"crit": ["b64"], "b64": false}))),
        ("an empty signature", SIGNATURE, format!("{header}.{payload}.")),
        ("a signature of zeros", SIGNATURE, format!("{header}.{payload}.{}", encode([0; 64]))),
        ("a truncated signature", SIGNATURE, format!("{header}.{payload}.{}", &signature[..40])),
        ("other claims", SIGNATURE, format!("{header}.{}.{signature}", encode(root.to_string()))),
        ("a fourth part", SIGNATURE, format!("{valid}.{signature}")),
        ("two parts", NO_JWT, format!("{header}.{payload}")),
        ("a header nested deeply", NO_JWT, format!("{}.{payload}.{signature}", encode("[".repeat(20_000)))),
        ("a foreign key", SIGNATURE, own.sign(&root)),
        ("a foreign key without an id", SIGNATURE, own.sign_with(&json!({"kid": null}), &root)),
        ("a key in the header", SIGNATURE, own.sign_with(&json!({"jwk": own.jwk()}), &root)),
        ("a key URL in the header", SIGNATURE, own.sign_with(&json!({"jku": provider.url("/forged")}), &root)),
        ("a path as the key id", "does not publish", own.sign_with(&json!({"kid": "../forged"}), &root)),
        ("claims that are no object", "not a JSON object", provider.key.sign(&json!([root]))),
    ]
}

pub(super) fn opaque() -> usize {
    let provider = Provider::start(None);
    let mut gate = start(&format!(
        "oauth.introspection.endpoint.uri='{}' oauth.token.endpoint.uri='{}' oauth.client.secret={CLIENT_SECRET}",
        provider.url("/introspect"),
        provider.url("/token")
    ));
    gate.secrets.extend([CLIENT_SECRET, "my-guess"].map(str::to_owned));
    let valid = "a-valid-opaque-token";
    provider.register(valid, &claims("alice"));
    gate.admits(by("OAUTHBEARER", &message(valid)));
    let states = [(json!({"active": false}), "not active"), (json!({"active": "true"}), "boolean")];
    for (change, reason) in wrong_claims().into_iter().chain(states) {
        provider.register("another-opaque-token", &with(claims("alice"), &change));
        try_token(&mut gate, &change.to_string(), reason, "another-opaque-token");
    }
    try_token(&mut gate, "an unknown token", "not active", "an-unknown-opaque-token");
    try_token(&mut gate, "a second form field", "not active", &format!("{valid}&x=y"));
    try_token(&mut gate, "a second header", "printable", &format!("{valid}\r\nHost:a"));
    gate.rejects("a wrong client secret", "status 401", by("PLAIN", "\0shop\0my-guess"));
    let right = format!("\0shop\0{CLIENT_SECRET}");
    gate.rejects("a client whose token is not active", "not active", by("PLAIN", &right));
    provider.serve("/token", move |_| (500, json!({"access_token": valid})));
    gate.rejects("a token endpoint that fails", "oauth.token.endpoint.uri", by("PLAIN", &right));
    for status in [302, 401, 500] {
        provider.serve("/introspect", move |_| (status, with(claims("alice"), &json!({"active": true}))));
        try_token(&mut gate, &format!("introspection with status {status}"), "is not usable", valid);
    }
    gate.close()
}

#[test]
fn a_session_lasts_as_long_as_its_token_and_only_its_owner_renews_it() {
    let provider = Provider::start(None);
    let gate = start(&format!("oauth.jwks.endpoint.uri='{}'", provider.url("/keys")));
    let mut connection = gate.broker.connect();
    for (user, hours, expected) in [("alice", 1, (0, 1)), ("alice", 5, (0, 5)), ("bob", 9, (58, 0))] {
        // A session is renewed at most once a second.
        std::thread::sleep(Duration::from_secs(1));
        let token = provider.key.sign(&with(claims(user), &json!({"exp": now() + hours * 3600 + 1800})));
        connection.ask(&handshake("OAUTHBEARER", 1)).unwrap();
        let answer = connection.ask(&authenticate(&message(&token), 2)).unwrap();
        let response: SaslAuthenticateResponse<'_> = read(&answer, 2);
        assert_eq!((response.error_code, response.session_lifetime_ms / 3_600_000), expected, "{user}");
    }
}
