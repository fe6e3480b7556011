//! Our client logs in to a broker of ours, or with `OTTLA_TEST_AGAINST=apache-kafka` to Apache Kafka, and stays logged in.

use std::cell::Cell;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ottla_client::socket::Socket;
use ottla_client::{Admin, ClientError, Login, SaslMechanism, ScramMechanism, Secret, Settings};
use ottla_test_clients::Broker;
use ottla_wire::{
    ApiKey, ErrorCode, MetadataRequest, MetadataResponse, SaslAuthenticateResponse, SaslHandshakeResponse,
};

use crate::scripted::broker;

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

/// Starts a broker that never renews a login. Each new connection gets the next refusal, where an empty one accepts it.
async fn refusing(refusals: &'static [&'static str]) -> String {
    let (connections, is_logged_in) = (Arc::new(AtomicUsize::new(0)), Cell::new(false));
    let port = broker(move |asked| match asked.api {
        ApiKey::SaslHandshake => asked.answer(&SaslHandshakeResponse::default()),
        ApiKey::SaslAuthenticate => {
            let refusal = match is_logged_in.replace(true) {
                true => "Cannot change principals during re-authentication",
                false => refusals[connections.fetch_add(1, Ordering::Relaxed).min(refusals.len() - 1)],
            };
            let code = if refusal.is_empty() { ErrorCode::None } else { ErrorCode::SaslAuthenticationFailed };
            asked.answer(&SaslAuthenticateResponse {
                error_code: code.code(),
                error_message: Some(refusal.into()),
                session_lifetime_ms: 1,
                ..Default::default()
            })
        }
        _ => asked.answer(&MetadataResponse::default()),
    });
    format!("127.0.0.1:{}", port.await)
}

#[tokio::test]
async fn only_the_login_of_a_new_connection_decides_whether_credentials_are_wrong() {
    const BUSY: &str = "[4c1f]: Too many connects";
    let call = async |refusals, seconds| {
        let settings = Settings { timeout: Duration::from_secs(seconds), ..settings(SaslMechanism::Plain, "secret") };
        let mut socket = Socket::connect(&refusing(refusals).await, &settings).await?;
        // The session has ended after this time at the latest.
        tokio::time::sleep(Duration::from_millis(2)).await;
        socket.call(&MetadataRequest::default()).await.map(drop)
    };
    call(&[""], 600).await.unwrap();
    call(&[BUSY, BUSY, "", BUSY, ""], 600).await.unwrap();
    let error = call(&["", "Access denied"], 600).await.unwrap_err();
    assert!(matches!(error, ClientError::Login { .. }) && error.to_string().contains("Access denied"), "{error}");
    let error = call(&[BUSY], 1).await.unwrap_err();
    assert!(error.is_retriable(), "{error}");
}
