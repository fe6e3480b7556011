//! `cargo xtask long keycloak`: verifies against a real Keycloak what the other tests assume of their mock provider.

use std::process::Command;

use ottla_authorization::policy::Ruling;
use ottla_config::broker::policy::KEYCLOAK;
use ottla_external::Services;
use ottla_harness::keycloak::{Keycloak, VERSION};
use ottla_oauth::Rejection;
use ottla_test_provider::{ISSUER, now, with};
use ottla_vocabulary::{SaslMechanism, Secret, Timestamp};
use serde_json::{Value, json};

use crate::policies::reads;
use crate::{eventually, kafka, log_in, start, strimzi};

/// The secret of every client and user.
const SECRET: &str = "a+b";
/// Keycloak URL-decodes the secret in a Basic header. Like Strimzi, we send it as it is given.
const ENCODED: &str = "a%2Bb";

/// Alice may read `ord*` and do anything with `notes`; bob has no permission. Tokens of the client `brief` expire at once.
fn realm() -> Value {
    let audience = json!({"name": "audience", "protocol": "openid-connect", "protocolMapper": "oidc-audience-mapper",
        "config": {"included.client.audience": "kafka", "access.token.claim": "true", "introspection.token.claim": "true"}});
    let client = json!({"secret": SECRET, "serviceAccountsEnabled": true, "directAccessGrantsEnabled": true, "protocolMappers": [audience]});
    let scopes = json!([{"name": "Read"}, {"name": "Write"}]);
    let permission = |resource: &str, scope: &str| {
        json!({"name": resource, "type": "scope", "config":
            {"resources": json!([resource]).to_string(), "scopes": json!([scope]).to_string(), "applyPolicies": r#"["alice"]"#}})
    };
    let permissions = json!({
        "decisionStrategy": "AFFIRMATIVE",
        "scopes": scopes,
        "resources": [
            {"name": "kafka-cluster:prod,Topic:ord*", "scopes": scopes},
            {"name": "kafka-cluster:test,Topic:*", "scopes": scopes},
            {"name": "Topic:wages", "scopes": scopes},
            {"name": "Topic:notes"},
        ],
        "policies": [
            {"name": "alice", "type": "user", "config": {"users": r#"["alice"]"#}},
            permission("kafka-cluster:prod,Topic:ord*", "Read"),
            permission("kafka-cluster:test,Topic:*", "Read"),
            permission("Topic:wages", "Write"),
            {"name": "notes", "type": "resource", "config": {"resources": r#"["Topic:notes"]"#, "applyPolicies": r#"["alice"]"#}},
        ],
    });
    let clients = [
        json!({"clientId": "kafka", "authorizationServicesEnabled": true, "authorizationSettings": permissions}),
        json!({"clientId": "app"}),
        json!({"clientId": "brief", "attributes": {"access.token.lifespan": "1"}}),
    ];
    let users = ["alice", "bob"].map(|name| {
        json!({"id": name, "username": name, "enabled": true, "firstName": name, "lastName": name,
            "email": format!("{name}@example.com"), "credentials": [{"type": "password", "value": SECRET}]})
    });
    json!({"realm": "shop", "enabled": true, "users": users, "clients": clients.map(|own| with(client.clone(), &own))})
}

struct Realm(Keycloak);

impl Realm {
    fn endpoint(&self, name: &str) -> String {
        self.0.url(&format!("realms/shop/protocol/openid-connect/{name}"))
    }

    fn post(&self, endpoint: &str, client: &str, form: &[(&str, &str)]) -> Value {
        let mut body = form_urlencoded::Serializer::new(String::new());
        let body = body.extend_pairs(form).extend_pairs([("client_id", client), ("client_secret", SECRET)]).finish();
        let arguments = ["--silent", "--fail-with-body", "--data", &body, &self.endpoint(endpoint)];
        let output = Command::new("curl").args(arguments).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    /// Returns the access, refresh and id tokens of a new session.
    fn tokens(&self, client: &str, user: &str) -> [String; 3] {
        let form = [("grant_type", "password"), ("scope", "openid"), ("username", user), ("password", SECRET)];
        let tokens = self.post("token", client, &form);
        ["access_token", "refresh_token", "id_token"].map(|name| tokens[name].as_str().unwrap().to_owned())
    }

    async fn services(&self, properties: &str) -> Services {
        start(&properties.replace(ISSUER, &self.0.url("realms/shop"))).await.unwrap()
    }
}

#[tokio::test]
#[ignore = "a long run: Keycloak takes a minute to start"]
async fn a_real_keycloak_authenticates_and_authorizes() {
    let realm = Realm(Keycloak::start(&realm().to_string()).unwrap());
    check_permissions(&realm).await;
    check_tokens(&realm).await;
    check_client_secrets(&realm).await;
    println!("Keycloak {VERSION}: signatures, introspection, PLAIN, permissions, and three ways for a token to end");
}

async fn check_tokens(realm: &Realm) {
    let [access, refresh, id] = realm.tokens("app", "alice");
    assert_eq!(log_in(&realm.services(&kafka(&realm.endpoint("certs"))).await, &access).await.unwrap(), "alice");
    let common = "oauth.client.id=kafka oauth.check.audience=true oauth.username.claim=preferred_username";
    let keys = format!("oauth.jwks.endpoint.uri='{}'", realm.endpoint("certs"));
    let introspection = format!(
        "oauth.introspection.endpoint.uri='{}' oauth.client.secret='{ENCODED}'",
        realm.endpoint("token/introspect")
    );
    for method in [keys, introspection] {
        let services = realm.services(&strimzi(&format!("{common} {method}"))).await;
        assert_eq!(log_in(&services, &access).await.unwrap(), "alice");
        for wrong in [&refresh, &id, &access[..access.len() - 4], "nonsense"] {
            let result = log_in(&services, wrong).await;
            assert!(matches!(result, Err(Rejection::Invalid(_))), "{method}: {result:?}");
        }
    }
}

async fn check_client_secrets(realm: &Realm) {
    let properties = format!(
        "sasl.enabled.mechanisms=PLAIN\nlistener.name.clients.plain.sasl.server.callback.handler.class=\
         io.strimzi.kafka.oauth.server.plain.JaasServerOauthOverPlainValidatorCallbackHandler\n\
         listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         oauth.valid.issuer.uri='{ISSUER}' oauth.jwks.endpoint.uri='{}' oauth.token.endpoint.uri='{}' \
         oauth.username.claim=preferred_username;\n",
        realm.endpoint("certs"),
        realm.endpoint("token"),
    );
    let services = realm.services(&properties).await;
    let log_in = async |client: &str, secret: &str| {
        let credentials = (Some(client), &Secret::new(secret));
        services.authenticate("CLIENTS", SaslMechanism::Plain, credentials, Timestamp(now() * 1000)).await
    };
    assert_eq!(log_in("app", ENCODED).await.unwrap().user, "service-account-app");
    for (client, secret) in [("app", "wrong"), ("nobody", ENCODED), ("app", "100%")] {
        let result = log_in(client, secret).await;
        assert!(matches!(result, Err(Rejection::Invalid(_))), "{client} {secret}: {result:?}");
    }
}

async fn check_permissions(realm: &Realm) {
    let url = format!("token.endpoint.uri={}", realm.endpoint("token"));
    let keys = [&url, "client.id=kafka", "kafka.cluster.name=prod", "grants.refresh.period.seconds=1"];
    let keys = keys.map(|key| format!("strimzi.authorization.{key}\n")).concat();
    let services = realm.services(&format!("authorizer.class.name={KEYCLOAK}\n{keys}")).await;
    let ([alice, refresh, _], [bob, ..]) = (realm.tokens("app", "alice"), realm.tokens("app", "bob"));
    let ([revoked, ..], [expired, ..]) = (realm.tokens("app", "alice"), realm.tokens("brief", "alice"));
    for (token, topic) in [(&alice, "orders"), (&alice, "notes"), (&revoked, "orders")] {
        assert_eq!(reads(&services, token, topic).await, Ruling::Allow("KeycloakGrant"), "{topic}");
    }
    for (token, topic) in [(&alice, "wages"), (&alice, "other"), (&bob, "orders")] {
        assert_eq!(reads(&services, token, topic).await, Ruling::Deny("NoKeycloakGrant"), "{topic}");
    }
    realm.post("logout", "app", &[("refresh_token", &refresh)]);
    realm.post("revoke", "app", &[("token", &revoked)]);
    for token in [alice, revoked, expired] {
        eventually(async || {
            assert!(services.health().values().all(|health| health.failures == 0), "{services:?}");
            reads(&services, &token, "orders").await == Ruling::Deny("KeycloakTokenRevoked")
        })
        .await;
    }
}
