//! Tests the services against a mock provider on loopback, and compares them with the Java libraries whose settings
//! they accept.

#![expect(clippy::unwrap_used, reason = "a test may fail by it")]

mod java;
mod keycloak;
mod oauth;
mod opa;
mod policies;
mod unsigned;

use ottla_config::{BrokerConfig, Properties};
use ottla_external::Services;
use ottla_oauth::Rejection;
use ottla_test_provider::{ISSUER, now};
use ottla_vocabulary::{SaslMechanism, Secret, Timestamp};

const NODE: &str =
    "process.roles=broker\nnode.id=1\nlisteners=NODES://a:1,CLIENTS://a:2\ninter.broker.listener.name=NODES
listener.security.protocol.map=NODES:PLAINTEXT,CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=a:3\nsasl.enabled.mechanisms=SCRAM-SHA-512\n";

fn config(more: &str) -> Result<BrokerConfig, String> {
    let loaded = BrokerConfig::load(&Properties::parse(&format!("{NODE}{more}")).unwrap());
    loaded.map(|(config, _)| config).map_err(|errors| errors.to_string())
}

async fn start(more: &str) -> Result<Services, String> {
    Services::start(&config(more)?).await.map_err(|error| format!("{error:#}"))
}

/// Returns the properties of OAUTHBEARER with Strimzi's options.
fn strimzi(options: &str) -> String {
    format!(
        "sasl.enabled.mechanisms=OAUTHBEARER\nlistener.name.clients.oauthbearer.sasl.jaas.config=\
         org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required oauth.valid.issuer.uri='{ISSUER}' {options};\n"
    )
}

/// Returns the properties of OAUTHBEARER with Kafka's keys, at all three levels of prefixes.
fn kafka(url: &str) -> String {
    format!(
        "sasl.enabled.mechanisms=OAUTHBEARER\nlistener.name.clients.oauthbearer.sasl.oauthbearer.jwks.endpoint.url={url}\n\
         listener.name.clients.sasl.oauthbearer.expected.issuer={ISSUER}\nsasl.oauthbearer.expected.audience=kafka\n"
    )
}

/// Logs in by OAUTHBEARER, and returns the user.
async fn log_in(services: &Services, token: &str) -> Result<String, Rejection> {
    let (token, now) = (Secret::new(token), Timestamp(now() * 1000));
    services
        .authenticate("CLIENTS", SaslMechanism::OAuthBearer, (None, &token), now)
        .await
        .map(|identity| identity.user)
}

/// Waits until a condition holds.
async fn eventually(mut holds: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !holds().await {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(std::time::Duration::from_secs(60), waiting).await.expect("it happens within a minute");
}
