//! Our client logs in to a broker of ours, or with `OTTLA_TEST_AGAINST=apache-kafka` to Apache Kafka, and stays logged in.

use std::time::Duration;

use ottla_client::{Admin, ClientError, Login, SaslMechanism, ScramMechanism, Secret, Settings};
use ottla_test_clients::Broker;

/// Sessions of three seconds, so that a client has to renew its login within the test.
const PROPERTIES: &str = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=\"admin\" password=\"admin-secret\" user_admin=\"admin-secret\";
listener.name.plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
connections.max.reauth.ms=3000";

fn settings(mechanism: SaslMechanism, password: &str) -> Settings {
    let login = Login { mechanism, user: "admin".to_owned(), password: Secret::new(password) };
    Settings { login: Some(login), ..Settings::default() }
}

#[tokio::test]
async fn a_client_logs_in_and_renews_its_login() {
    let folder = tempfile::tempdir().unwrap();
    let properties: Vec<String> = PROPERTIES.lines().map(str::to_owned).collect();
    let broker = Broker::start_configured(folder.path(), &properties).unwrap();
    let bootstrap = [broker.bootstrap().to_owned()];

    let mut admin = Admin::connect(&bootstrap, settings(SaslMechanism::Plain, "admin-secret")).await.unwrap();
    // The session ends meanwhile. Operations are not retried, so this fails unless the client renews its login first.
    tokio::time::sleep(Duration::from_millis(3100)).await;
    assert_eq!(admin.cluster().await.unwrap().brokers.len(), 1);

    for (mechanism, expected) in [
        (SaslMechanism::Plain, "Authentication failed: Invalid username or password"),
        (SaslMechanism::Scram(ScramMechanism::Sha256), "invalid credentials with SASL mechanism SCRAM-SHA-256"),
        (SaslMechanism::Scram(ScramMechanism::Sha512), "does not have SCRAM-SHA-512 enabled, only PLAIN"),
    ] {
        let refusal = Admin::connect(&bootstrap, settings(mechanism, "guess")).await.unwrap_err();
        assert!(matches!(refusal, ClientError::Login { .. }) && !refusal.is_retriable(), "{refusal}");
        let said = refusal.to_string();
        assert!(said.contains(expected) && !said.contains("guess"), "{said}");
    }
    // A silent broker hides neither the others nor their refusal.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let both = [silent.local_addr().unwrap().to_string(), bootstrap[0].clone()];
    let patient = Settings { timeout: Duration::from_secs(3600), ..settings(SaslMechanism::Plain, "guess") };
    let refusal = tokio::time::timeout(Duration::from_secs(60), Admin::connect(&both, patient)).await.unwrap();
    assert!(matches!(refusal, Err(ClientError::Login { .. })));

    let mut anonymous = Admin::connect(&bootstrap, Settings::default()).await.unwrap();
    assert!(anonymous.cluster().await.is_err(), "only the versions are told to everybody");
}
