//! Tests the rulings of a policy file and of Keycloak, including during an outage.

use ottla_authorization::policy::{Action, Caller, Ruling};
use ottla_authorization::{Operation, ResourceType};
use ottla_config::broker::policy::{KEYCLOAK, OPA};
use ottla_external::Services;
use ottla_test_provider::Provider;
use ottla_vocabulary::{Principal, Secret};
use serde_json::{Value, json};

use crate::{eventually, start};

/// Returns the ruling for a user that reads a topic. The user's name doubles as its token.
pub(crate) async fn reads(services: &Services, user: &str, topic: &str) -> Ruling {
    let (policy, token) = (services.policy().unwrap(), Secret::new(user));
    let caller = Caller {
        principal: &Principal::new("User", user),
        token: (user != "tokenless").then_some(&token),
        address: ([10, 0, 0, 1], 4000).into(),
        listener: "CLIENTS",
        protocol: "SASL_SSL",
        client_id: Some("app"),
        api: (1, 12),
    };
    let action = Action { operation: Operation::Read, kind: ResourceType::Topic, name: Some(topic.to_owned()) };
    match policy.cached(&caller, &action) {
        Some(ruling) => ruling,
        None => policy.ask(&caller, &action).await.unwrap_or_else(|fallback| fallback),
    }
}

pub(crate) fn opa(url: &str) -> String {
    format!("authorizer.class.name={OPA}\nopa.authorizer.url={url}\n")
}

#[tokio::test]
async fn a_policy_file_is_evaluated_in_process_and_reloaded() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let write = |user: &str| {
        let conditions = format!(
            "input.requestContext.principal.name == \"{user}\"\nregex.match(`^ord\\w+$`, input.action.resourcePattern.name)"
        );
        std::fs::write(&file, format!("package kafka.authz\nallow if {{\n{conditions}\n}}\n")).unwrap();
    };
    let url = |rule: &str| opa(&format!("file://{}#kafka/authz/{rule}", file.path().display()));
    write("alice");
    assert!(start(&url("alow")).await.unwrap_err().contains("with the rule data.kafka.authz.alow"));
    let services = start(&url("allow")).await.unwrap();
    for (user, topic, allows) in [("alice", "orders", true), ("alice", "wages", false), ("bob", "orders", false)] {
        assert_eq!(reads(&services, user, topic).await, Ruling::of(allows, "OpaPolicy"));
    }
    write("bob");
    eventually(async || reads(&services, "bob", "orders").await == Ruling::Allow("OpaPolicy")).await;
    assert_eq!(reads(&services, "alice", "orders").await, Ruling::Deny("OpaPolicy"));
    std::fs::write(&file, "not a policy").unwrap();
    eventually(async || !services.failures().is_empty()).await;
    assert_eq!(reads(&services, "bob", "ordinals").await, Ruling::Allow("OpaPolicy"));
    assert!(services.failures().values().any(|error| error.contains("the previous policy stays")));
    write("alice");
    eventually(async || services.failures().is_empty()).await;
}

#[tokio::test]
async fn keycloak_grants_follow_changes_and_outlast_an_outage() {
    let provider = Provider::start(None);
    let alice_gets = |status: u16, body: Value| {
        provider.serve("/token", move |request| {
            let form = ["grant_type", "audience", "response_mode"].map(|name| request.field(name));
            assert_eq!(form, ["urn:ietf:params:oauth:grant-type:uma-ticket", "kafka", "permissions"]);
            if request.authorization == "Bearer alice" { (status, body.clone()) } else { (403, json!({})) }
        });
    };
    let properties = |delegates: bool| {
        let url = format!("token.endpoint.uri={}", provider.url("/token"));
        let keys =
            [&url, "client.id=kafka", "grants.refresh.period.seconds=1", &format!("delegate.to.kafka.acl={delegates}")];
        format!(
            "authorizer.class.name={KEYCLOAK}\n{}",
            keys.map(|key| format!("strimzi.authorization.{key}\n")).concat()
        )
    };
    alice_gets(200, json!([{"rsname": "Topic:ord*", "scopes": ["Read"]}]));
    let (alone, delegating) = (start(&properties(false)).await.unwrap(), start(&properties(true)).await.unwrap());
    for (services, otherwise) in [(&alone, Ruling::Deny("NoKeycloakGrant")), (&delegating, Ruling::Abstain)] {
        assert_eq!(reads(services, "alice", "orders").await, Ruling::Allow("KeycloakGrant"));
        for (user, topic) in [("alice", "wages"), ("bob", "orders"), ("tokenless", "orders")] {
            assert_eq!(reads(services, user, topic).await, otherwise);
        }
    }
    alice_gets(503, json!({}));
    eventually(async || alone.health().values().any(|health| 0 < health.failures)).await;
    assert_eq!(reads(&alone, "alice", "orders").await, Ruling::Allow("KeycloakGrant"));
    let cold = start(&properties(false)).await.unwrap();
    assert_eq!(reads(&cold, "alice", "orders").await, Ruling::Deny("KeycloakUnavailable"));
    alice_gets(200, json!([]));
    eventually(async || reads(&alone, "alice", "orders").await == Ruling::Deny("NoKeycloakGrant")).await;
    alice_gets(401, json!({}));
    eventually(async || reads(&delegating, "alice", "orders").await == Ruling::Deny("KeycloakTokenRevoked")).await;
    // Keycloak 26 has the same status for a wrong client id and for a revoked token.
    for (error, reason) in [("invalid_request", "KeycloakUnavailable"), ("invalid_grant", "KeycloakTokenRevoked")] {
        alice_gets(400, json!({"error": error}));
        assert_eq!(reads(&cold, "alice", "orders").await, Ruling::Deny(reason));
    }
}
