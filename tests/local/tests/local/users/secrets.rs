//! Puts a marked secret into every place that can hold one, and checks that none appears in trace logs, metrics,
//! responses, statuses, or the dump of all objects.

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ottla_client::{Admin, ConfigChange, NewRecord, Producer, ProducerSettings, SaslMechanism, ScramMechanism};
use ottla_test_local::Local;
use ottla_test_provider::{CLIENT_SECRET, ISSUER, Provider, claims, with};
use serde::Deserialize;
use serde_json::{Value, json};

use super::external::{create, listener, login, resource, secret, start};

const MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
/// The prefix of places in the Kafka resource itself. Anyone who can read its ConfigMaps can also read the resource.
const INLINE: &str = "inline-";

/// The secrets by their places.
#[derive(Default)]
struct Marks(BTreeMap<String, String>);

impl Marks {
    fn at(&mut self, place: &str) -> String {
        self.keep(place, &format!("marked-{place}-secret"))
    }

    fn keep(&mut self, place: &str, secret: &str) -> String {
        self.0.insert(place.to_owned(), secret.to_owned());
        secret.to_owned()
    }

    /// Adds the keys and passwords that the operator has generated.
    fn of_state(&mut self, state: &Value) {
        match state {
            _ if state["kind"] == "Secret" && state["data"].is_object() => self.of_secret(state),
            Value::Object(fields) => fields.values().for_each(|part| self.of_state(part)),
            Value::Array(parts) => parts.iter().for_each(|part| self.of_state(part)),
            _ => {}
        }
    }

    fn of_secret(&mut self, secret: &Value) {
        for (entry, encoded) in secret["data"].as_object().into_iter().flatten() {
            let text =
                String::from_utf8_lossy(&BASE64_STANDARD.decode(encoded.as_str().unwrap()).unwrap()).into_owned();
            let key = text.split_once("PRIVATE KEY-----\n").and_then(|(_, rest)| rest.lines().nth(1));
            if let Some(found) = key.or(entry.ends_with("password").then_some(&text)) {
                self.keep(&format!("{}/{entry}", secret["metadata"]["name"]), found);
            }
        }
    }

    /// Returns the places whose secrets occur in a text: verbatim, as a list of bytes, or inside base64.
    fn found_in(&self, text: &str) -> Vec<&str> {
        let is_in = |secret: &str| {
            let encoded =
                |skipped: usize| BASE64_STANDARD.encode(&secret[skipped..][..(secret.len() - skipped) / 3 * 3]);
            let bytes = format!("{:?}", secret.as_bytes()).replace(['[', ']'], "");
            [secret.to_owned(), bytes, encoded(0), encoded(1), encoded(2)].iter().any(|form| text.contains(form))
        };
        self.0.iter().filter(|(_, secret)| is_in(secret)).map(|(place, _)| place.as_str()).collect()
    }
}

/// Returns `spec.kafka` and the other resources. The last three listeners cannot be opened.
fn manifests(marks: &mut Marks, provider: &Provider) -> (Value, Vec<Value>) {
    let passwords = |jaas: String| {
        let config = json!({"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512", "plain.sasl.jaas.config": jaas});
        json!({"type": "custom", "sasl": true, "listenerConfig": config})
    };
    let oauth = |more: Value| with(json!({"type": "oauth", "validIssuerUri": ISSUER}), &more);
    let introspection = provider.url(&format!("/introspect?key={}", marks.at("inline-url")));
    let own = json!({"brokerCertChainAndKey": {"secretName": "own", "certificate": "crt", "key": "key"}});
    let keys = provider.url("/keys");
    let kafka = json!({
        "listeners": [
            listener(9092, &passwords(format!("{MODULE} user_admin=\"{}\";", marks.at("inline-plain")))),
            listener(9093, &oauth(json!({"jwksEndpointUri": keys, "enablePlain": true, "tokenEndpointUri": provider.url("/token")}))),
            listener(9094, &oauth(json!({
                "introspectionEndpointUri": introspection, "clientId": "kafka", "clientSecret": {"secretName": "own", "key": "client"},
            }))),
            listener(9095, &passwords(format!("{MODULE} user_admin=a {};", marks.at("inline-malformed")))),
            listener(9096, &oauth(json!({"jwksEndpointUri": keys, "tlsTrustedCertificates": [{"secretName": "own", "certificate": "ca"}]}))),
            {"name": "own", "port": 9097, "type": "internal", "tls": true, "configuration": own},
        ],
        "authorization": {"type": "simple", "superUsers": ["admin"]},
        "config": {
            "delegation.token.secret.key": marks.at("inline-token-key"),
            "ssl.keystore.password": marks.at("inline-forbidden"),
            "plugin.api.key": marks.at("inline-unknown"),
        },
        "template": {"kafkaContainer": {"env": [
            {"name": "OTTLA_LOG", "value": "trace"}, {"name": "API_KEY", "value": marks.at("inline-variable")},
        ]}},
    });
    let entries: BTreeMap<_, _> =
        ["user", "client", "crt", "key", "ca", "unused"].map(|entry| (entry, marks.at(entry))).into();
    let given = json!({"valueFrom": {"secretKeyRef": {"name": "own", "key": "user"}}});
    let user = |name, authentication: Value| resource("KafkaUser", name, &json!({"authentication": authentication}));
    let others = vec![
        secret("own", &json!(entries)),
        user("given", json!({"type": "scram-sha-512", "password": given})),
        user("generated", json!({"type": "scram-sha-512"})),
        user("certified", json!({"type": "tls"})),
    ];
    (kafka, others)
}

/// Logs in with right and wrong credentials, and returns the answers.
async fn log_in(marks: &mut Marks, provider: &Provider, addresses: &[String]) -> String {
    use SaslMechanism::{OAuthBearer, Plain};
    let scram = SaslMechanism::Scram(ScramMechanism::Sha512);
    let expired = provider.key.sign(&with(claims("alice"), &json!({"exp": 1, "note": marks.at("claim")})));
    let mut answers = String::new();
    for (listener, mechanism, user, secret, is_right) in [
        (0, Plain, "admin", marks.at("wrong-plain"), false),
        (0, scram, "given", marks.at("wrong-scram"), false),
        (1, OAuthBearer, "", marks.keep("token", &provider.token("alice")), true),
        (1, OAuthBearer, "", marks.keep("expired", &expired), false),
        (1, Plain, "shop", marks.keep("client-secret", CLIENT_SECRET), true),
        (1, Plain, "shop", marks.at("wrong-client"), false),
        (1, Plain, "shop", format!("$accessToken:{}", marks.at("token-as-password")), false),
        (2, OAuthBearer, "", marks.at("opaque"), false),
        (0, scram, "given", marks.at("user"), true),
    ] {
        let mut admin = Admin::connect(&addresses[listener..=listener], login(mechanism, user, &secret)).await;
        assert_eq!(admin.is_ok(), is_right, "{mechanism} {user}: {admin:?}");
        if let Ok(admin) = &mut admin {
            answers += &create(admin, "denied").await.unwrap_err().to_string();
        }
        answers += &format!("{:?}", admin.err());
    }
    answers
}

/// Writes a record, changes and describes settings, and returns the answers.
async fn administer(marks: &mut Marks, address: &[String]) -> String {
    let connection = login(SaslMechanism::Plain, "admin", &marks.at("inline-plain"));
    let mut admin = Admin::connect(address, connection.clone()).await.unwrap();
    create(&mut admin, "records").await.unwrap();
    let record = NewRecord {
        key: Some(marks.at("record-key").into()),
        value: Some(marks.at("record").into()),
        ..Default::default()
    };
    let mut producer = Producer::connect(address, ProducerSettings { connection, ..Default::default() }).await.unwrap();
    producer.send("records", &[record]).await.unwrap();

    let (broker, jaas) =
        (admin.cluster().await.unwrap().brokers[0], "listener.name.at9092-9092.plain.sasl.jaas.config");
    let changes = [
        (jaas, format!("{MODULE} user_a=\"{}", marks.at("dynamic-malformed"))),
        // Without its own user, the broker would close this connection within a second.
        (jaas, format!("{MODULE} user_a=\"{}\" user_admin=\"{}\";", marks.at("dynamic"), marks.at("inline-plain"))),
        ("ssl.key.password", marks.at("dynamic-without-listener")),
        ("listener.name.at9092-9092.ssl.keystore.key", marks.at("dynamic-key")),
        ("delegation.token.secret.key", marks.at("dynamic-read-only")),
        ("other.plugin.key", marks.at("dynamic-unknown")),
    ];
    let mut answers = String::new();
    for (key, value) in &changes {
        let change = [((*key).to_owned(), ConfigChange::Set(value.clone()))].into();
        answers += &format!("{:?}", admin.alter_broker_config(Some(broker), &change).await);
    }
    let others = ["plugin.api.key", "listener.name.at9094-9094.ottla.service.failures"];
    let named = admin.broker_config(broker, changes.iter().map(|(key, _)| *key).chain(others)).await.unwrap();
    assert!(named.contains_key(jaas) && others.iter().all(|key| named.contains_key(*key)), "{named:?}");
    format!("{answers}{named:?}{:?}", admin.broker_config(broker, []).await)
}

#[tokio::test]
async fn no_marked_secret_shows_anywhere() {
    let (local, provider, mut marks) = (Local::new(), Provider::start(None), Marks::default());
    let (kafka, others) = manifests(&mut marks, &provider);
    let addresses = start(&local, &kafka, &others);
    for user in ["given", "generated", "certified"] {
        local.await_condition(&format!("kafkauser/{user}"), "Ready", "").unwrap();
    }
    let mut shown = log_in(&mut marks, &provider, &addresses).await + &administer(&mut marks, &addresses[..1]).await;
    shown += &format!("{}{}{:?}", local.log_of_up(), local.said(&["status"]).unwrap(), local.processes().unwrap());
    for (node, (_, health)) in local.nodes().unwrap() {
        shown += &local.said(&["logs", &node, "-n", "1000000"]).unwrap();
        shown += &ottla_harness::http::get(&health, "/metrics").unwrap();
    }
    let mut dump = String::new();
    for document in serde_yaml::Deserializer::from_str(&local.said(&["get"]).unwrap()) {
        let document = Value::deserialize(document).unwrap();
        shown += &document["status"].to_string();
        dump += &document.to_string();
    }
    marks.of_state(&serde_json::from_slice(&std::fs::read(local.state().join("state.json")).unwrap()).unwrap());
    let metrics =
        ["ottla_service_failures_total{", "oauth_http_requests_count_total{", "oauth_validation_requests_count"];
    for expected in [" TRACE ", "Connection is Refused", "listener own is not opened"].into_iter().chain(metrics) {
        assert!(shown.contains(expected), "{expected}");
    }
    assert!(30 <= marks.0.len() && marks.0.keys().any(|place| place.ends_with("/ca.key")), "{:?}", marks.0.keys());
    assert_eq!(marks.found_in(&shown), [""; 0]);
    let dumped = marks.found_in(&dump);
    assert!(!dumped.is_empty() && dumped.iter().all(|place| place.starts_with(INLINE)), "{dumped:?}");
    eprintln!("{} secrets", marks.0.len());
    local.end().unwrap();
}
