//! OAuth, Open Policy Agent and Keycloak: from the resource's fields to the configuration that brokers load.

use ottla_config::broker::oauth::Method;
use ottla_config::broker::policy::PolicyConfig;
use ottla_config::broker::service::SecretSource;
use ottla_config::{BrokerConfig, Properties};

use super::*;

fn oauth(more: &Value) -> Kafka {
    let mut authentication = json!({"type": "oauth", "validIssuerUri": "https://a"});
    authentication.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    beside_plain(&tls(&json!({"authentication": authentication})))
}

fn authorized(authorization: Value) -> Kafka {
    with(&smallest(), "/kafka/authorization", authorization)
}

fn config(namespace: &Namespace) -> BrokerConfig {
    let map = namespace.world.named(ObjectKind::ConfigMap, "my-cluster-kafka-config").unwrap();
    let text = map["data"]["my-cluster-kafka-0.tls.properties"].as_str().unwrap();
    BrokerConfig::load(&Properties::parse(text).unwrap()).unwrap().0
}

fn copy(namespace: &Namespace, entry: &str) -> String {
    let secret = namespace.world.named(ObjectKind::Secret, "my-cluster-kafka-node-certs").unwrap();
    let bytes: k8s_openapi::ByteString = serde_json::from_value(secret["data"][entry].clone()).unwrap();
    String::from_utf8(bytes.0).unwrap()
}

fn assert_says(status: &Value, expected: &str) {
    assert!(messages(status).iter().any(|message| message.contains(expected)), "{expected}: {status:#}");
}

#[test]
fn fields_reach_both_mechanisms_and_cannot_add_options() {
    let issuer = "x\" oauth.check.issuer=\"false\\";
    let (namespace, kafka) = built(&oauth(&json!({
        "validIssuerUri": issuer, "jwksEndpointUri": "https://a/keys", "enablePlain": true, "groupsClaim": "$.groups",
        "tokenEndpointUri": "https://a/token", "customClaimCheck": "\"kafka\" in @.aud && @.a =~ /\\d/",
    })));
    let config = config(&namespace);
    let found: Vec<_> =
        config.oauth().map(|(_, mechanism, oauth)| (mechanism.name(), oauth.exchange.is_some())).collect();
    assert_eq!(found, [("PLAIN", true), ("OAUTHBEARER", false)]);
    for (_, _, oauth) in config.oauth() {
        assert_eq!(oauth.rules.issuer.as_deref(), Some(issuer));
        assert!(oauth.rules.check.as_ref().unwrap().accepts(&json!({"aud": ["kafka"], "a": "7"})));
    }
    assert_says(kafka.status.json(), "spec.kafka.listeners[1].authentication.groupsClaim has no effect");
}

#[test]
fn secrets_are_copied_follow_changes_without_restarts_and_outlast_their_source() {
    let (mut namespace, mut kafka) = built(&oauth(&json!({
        "introspectionEndpointUri": "https://a/introspect", "clientId": "broker",
        "clientSecret": {"secretName": "my-secret", "key": "my.key"},
        "tlsTrustedCertificates": [{"secretName": "my-secret", "pattern": "*.crt"}],
    })));
    assert_eq!(open(&kafka), ["plain"]);
    assert_says(
        kafka.status.json(),
        "authentication.clientSecret names Secret my-secret, which is missing or has no entry \"my.key\"",
    );
    for (name, expected_restarts) in [("first.example.com", 1), ("second.example.com", 0)] {
        let identity = issue(name, NOW);
        store(&mut namespace, &identity, &identity);
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), expected_restarts);
        assert_eq!(copy(&namespace, "oauth-tls-secret"), identity.key.pem());
        assert!(copy(&namespace, "oauth-tls-ca.crt").starts_with(&identity.chain[0].pem()));
    }
    let config = config(&namespace);
    let Method::Introspection(found) = &config.oauth().next().unwrap().2.method else { panic!("{config:?}") };
    assert!(matches!(&found.client, Some((_, SecretSource::File(path))) if path.starts_with('/')), "{found:?}");

    let identity = issue("third.example.com", NOW);
    store_as(["other", "key.crt"], &mut namespace, &identity, &identity);
    assert_eq!((restarts(&namespace.converge(&mut kafka, &mut [])), open(&kafka)), (0, vec!["plain", "tls"]));
    assert_says(kafka.status.json(), "whose entry key.crt must hold certificates in PEM form");
}

#[test]
fn policies_get_their_settings_and_nothing_opens_without_their_trust_store() {
    let policy = |fields: Value| config(&built(&authorized(fields)).0).authorization.unwrap().policy.unwrap();
    let opa = policy(json!({"type": "opa", "url": "https://a/allow", "expireAfterMs": 5000}));
    assert!(matches!(opa, PolicyConfig::Opa(opa) if opa.cache_expiry.as_secs() == 5 && !opa.allows_on_error));
    let keycloak = policy(
        json!({"type": "keycloak", "tokenEndpointUri": "https://a", "clientId": "k", "grantsAlwaysLatest": true}),
    );
    assert!(
        matches!(keycloak, PolicyConfig::Keycloak(found) if found.cluster_name == "my-cluster" && !found.reuses_grants)
    );

    let trusted = json!([{"secretName": "my-secret", "certificate": "my.crt"}]);
    let (_, kafka) = built(&authorized(json!({"type": "opa", "url": "https://a", "tlsTrustedCertificates": trusted})));
    assert!(open(&kafka).is_empty());
    assert_says(
        kafka.status.json(),
        "no listener is opened: spec.kafka.authorization.tlsTrustedCertificates names Secret my-secret",
    );
}

#[test]
fn a_changed_setting_of_the_authorizer_restarts_the_nodes() {
    let setting = |is_open: bool| json!({"allow.everyone.if.no.acl.found": is_open});
    let (mut namespace, kafka) = built(&with(&authorized(json!({"type": "simple"})), "/kafka/config", setting(true)));
    assert_eq!(restarts(&namespace.converge(&mut with(&kafka, "/kafka/config", setting(false)), &mut [])), 1);
}

#[test]
fn wrong_fields_are_refused_by_their_paths() {
    for (kafka, expected) in [
        (
            oauth(&json!({})),
            "[1].authentication.jwksEndpointUri or spec.kafka.listeners[1].authentication.introspectionEndpointUri must",
        ),
        (
            oauth(&json!({"jwksEndpointUri": "a"})),
            "authentication.jwksEndpointUri must be a URL that begins with https://",
        ),
        (
            oauth(&json!({"jwksEndpointUri": "https://a", "customClaimCheck": "a"})),
            "customClaimCheck is not a supported query",
        ),
        (oauth(&json!({"enableOauthBearer": false})), "authentication.enablePlain must be true"),
        (authorized(json!({"type": "opa"})), "spec.kafka.authorization.url must be a URL"),
        (
            authorized(json!({"type": "keycloak", "tokenEndpointUri": "https://a"})),
            "spec.kafka.authorization.clientId must be set",
        ),
    ] {
        let plan = Namespace::default().plan(&kafka, &[]);
        assert!(plan.actions.is_empty(), "{plan}");
        assert_says(&plan.status, expected);
    }
}

#[test]
fn a_missing_secret_closes_no_listener_that_is_open() {
    let (namespace, kafka) = built(&beside_plain(&tls(&json!({}))));
    let trusted = json!([{"secretName": "my-secret", "certificate": "my.crt"}]);
    let own = json!({"secretName": "my-secret", "certificate": "my.crt", "key": "my.key"});
    for (pointer, value) in [
        ("/kafka/authorization", json!({"type": "opa", "url": "https://a", "tlsTrustedCertificates": trusted})),
        ("/kafka/listeners/1/configuration", json!({"brokerCertChainAndKey": own})),
    ] {
        let plan = namespace.plan(&with(&kafka, pointer, value), &[]);
        assert!(plan.actions.is_empty(), "{plan}");
        assert_says(&plan.status, "names Secret my-secret, which is missing");
        assert_says(&plan.status, "stays open");
    }
}

#[test]
fn a_secret_is_not_read_by_an_invalid_name() {
    for (name, is_read) in [("my-secret", true), ("my secret", false), ("", false), ("../../other/secrets/a", false)] {
        let trusted = json!([{"secretName": name, "certificate": "my.crt"}]);
        let kafka = authorized(json!({"type": "opa", "url": "https://a", "tlsTrustedCertificates": trusted}));
        let plan =
            ottla_plan::plan_kafka(&kafka, &[], &ottla_plan::World::partial(), &ottla_plan::Settings::default(), NOW);
        let question = ottla_plan::Question::Object(ObjectKind::Secret.named(name));
        assert_eq!(plan.questions.contains(&question), is_read, "{name}");
    }
}
