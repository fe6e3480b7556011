//! Tests the unsigned tokens of Kafka's set-up for development.

use ottla_test_provider::{encode, now};
use serde_json::json;

use crate::{log_in, start};

/// Converts Base64 for URLs to the standard alphabet, with padding.
fn standard(text: &str) -> String {
    text.replace('-', "+").replace('_', "/") + &"=".repeat(text.len().next_multiple_of(4) - text.len())
}

#[tokio::test]
async fn an_unsigned_token_needs_a_user_an_expiry_and_the_required_scopes() {
    let settings = "sasl.enabled.mechanisms=OAUTHBEARER\nlistener.name.clients.oauthbearer.sasl.jaas.config=\
        org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
        unsecuredValidatorPrincipalClaimName=user unsecuredValidatorRequiredScope=read;";
    let (services, exp) = (start(settings).await.unwrap(), now() + 3600);
    let valid = json!({"user": "alice?>", "exp": exp, "scope": ["write", "read"]});
    for (algorithm, claims, signature, is_accepted) in [
        ("none", valid.clone(), "", true),
        ("none", json!({"user": "alice?>", "exp": exp, "scope": "read"}), "", true),
        ("none", json!({"user": "alice?>", "exp": exp, "scope": "write"}), "", false),
        ("none", json!({"user": "alice?>", "exp": 1, "scope": "read"}), "", false),
        ("none", json!({"user": "alice?>", "scope": "read"}), "", false),
        ("none", json!({"sub": "alice?>", "exp": exp, "scope": "read"}), "", false),
        ("none", valid.clone(), "AAAA", false),
        ("RS256", valid.clone(), "", false),
    ] {
        for spell in [str::to_owned, standard] {
            let [header, payload] = [&json!({"alg": algorithm}), &claims].map(|part| spell(&encode(part.to_string())));
            let user = log_in(&services, &format!("{header}.{payload}.{signature}")).await.ok();
            assert_eq!(user.as_deref(), is_accepted.then_some("alice?>"), "{algorithm} {claims} {signature}");
        }
    }
}
