//! Clusters whose manifests name an identity provider that also authorizes.

use ottla_client::{Admin, ClientError, Login, NewTopic, SaslMechanism, Secret, Settings};
use ottla_harness::certificates::Certificates;
use ottla_test_local::Local;
use ottla_test_local::example::KAFKA;
use ottla_test_provider::{CLIENT_SECRET, ISSUER, Provider, claims, now, with};
use ottla_test_scenarios::Driver;
use serde_json::{Value, json};

pub(crate) fn resource(kind: &str, name: &str, spec: &Value) -> Value {
    let metadata = json!({"name": name, "labels": {"strimzi.io/cluster": "my-cluster"}});
    json!({"apiVersion": "kafka.strimzi.io/v1beta2", "kind": kind, "metadata": metadata, "spec": spec})
}

pub(crate) fn secret(name: &str, entries: &Value) -> Value {
    json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": entries})
}

/// Starts a broker and a separate controller, so that requests are forwarded. Returns the address of each listener.
pub(crate) fn start(local: &Local, kafka: &Value, others: &[Value]) -> Vec<String> {
    let pool = |role| {
        resource("KafkaNodePool", role, &json!({"replicas": 1, "roles": [role], "storage": {"type": "ephemeral"}}))
    };
    let kafka = resource("Kafka", "my-cluster", &json!({"kafka": kafka, "entityOperator": {"userOperator": {}}}));
    let documents = [&[kafka, pool("broker"), pool("controller")], others].concat();
    local
        .write("all.yaml", &documents.iter().map(|document| format!("---\n{document}\n")).collect::<Vec<_>>().concat())
        .unwrap();
    local.up().unwrap();
    let kafka = local.await_condition(KAFKA, "Ready", "").unwrap();
    let listeners = kafka["status"]["listeners"].as_array().unwrap().iter();
    listeners.map(|listener| listener["bootstrapServers"].as_str().unwrap().to_owned()).collect()
}

pub(crate) fn listener(port: u16, authentication: &Value) -> Value {
    json!({"name": format!("at{port}"), "port": port, "type": "internal", "tls": false, "authentication": authentication})
}

pub(crate) fn login(mechanism: SaslMechanism, user: &str, password: &str) -> Settings {
    let login = Login { mechanism, user: user.to_owned(), password: Secret::new(password) };
    Settings { login: Some(login), timeout: ottla_test_local::local::TIMEOUT, ..Settings::default() }
}

pub(crate) async fn create(admin: &mut Admin, topic: &str) -> Result<(), ClientError> {
    admin.create_topic(&NewTopic { name: topic.to_owned(), ..NewTopic::default() }).await
}

pub(crate) fn is_denied(result: Result<(), ClientError>) -> bool {
    result.is_err_and(|error| error.to_string().contains("uthorization failed"))
}

#[tokio::test]
async fn keycloak_authenticates_and_authorizes_and_its_outage_is_a_warning() {
    let (local, folder) = (Local::new(), tempfile::tempdir().unwrap());
    let certificates = Certificates::create(folder.path()).unwrap();
    let provider = Provider::start(Some(&certificates.broker));
    let token = provider.token("alice");
    let of_alice = format!("Bearer {token}");
    provider.serve("/grants", move |request| {
        let name =
            if request.authorization == of_alice { "kafka-cluster:my-cluster,Topic:alice-*" } else { "Topic:shop" };
        (200, json!([{"rsname": name, "scopes": ["Create", "Describe"]}]))
    });
    let trusted = json!([{"secretName": "provider", "certificate": "ca.crt"}]);
    let untrusting = json!({"type": "oauth", "validIssuerUri": ISSUER, "jwksEndpointUri": provider.url("/keys")});
    let more =
        json!({"enablePlain": true, "tokenEndpointUri": provider.url("/token"), "tlsTrustedCertificates": trusted});
    let kafka = json!({
        "listeners": [listener(9092, &with(untrusting.clone(), &more)), listener(9093, &untrusting)],
        "authorization": {"type": "keycloak", "clientId": "kafka", "tokenEndpointUri": provider.url("/grants"), "tlsTrustedCertificates": trusted},
    });
    let authority = std::fs::read_to_string(&certificates.authority).unwrap();
    let addresses = start(&local, &kafka, &[secret("provider", &json!({"ca.crt": authority}))]);

    let mut alice = Admin::connect(&addresses[..1], login(SaslMechanism::OAuthBearer, "", &token)).await.unwrap();
    let mut shop = Admin::connect(&addresses[..1], login(SaslMechanism::Plain, "shop", CLIENT_SECRET)).await.unwrap();
    assert!(is_denied(create(&mut alice, "shop").await) && is_denied(create(&mut shop, "alice-1").await));
    create(&mut alice, "alice-1").await.unwrap();
    create(&mut shop, "shop").await.unwrap();
    let expired = provider.key.sign(&with(claims("alice"), &json!({"exp": now() - 1})));
    let refusal = Admin::connect(&addresses[..1], login(SaslMechanism::OAuthBearer, "", &expired)).await.unwrap_err();
    assert!(refusal.to_string().contains("invalid_token") && !refusal.is_retriable(), "{refusal}");
    let impostor = login(SaslMechanism::OAuthBearer, "", &provider.token("CN=cluster-operator,O=io.strimzi"));
    assert!(async { Admin::connect(&addresses[..1], impostor).await?.topics().await }.await.is_err());

    // The second listener does not trust the provider's certificate.
    let outage = Admin::connect(&addresses[1..], login(SaslMechanism::OAuthBearer, "", &token)).await.unwrap_err();
    assert!(outage.is_retriable(), "{outage}");
    let warning =
        "spec.kafka.listeners[1].authentication: pod my-cluster-broker-0 reports that oauth.jwks.endpoint.uri";
    local.await_condition(KAFKA, "Warning", warning).unwrap();
    assert!(Driver::nodes(&local).unwrap().values().all(|node| node.is_ready));
    let visible: Vec<String> = alice.topics().await.unwrap().into_iter().map(|topic| topic.name).collect();
    assert!(!visible.contains(&"shop".to_owned()), "{visible:?}");
    local.end().unwrap();
}
