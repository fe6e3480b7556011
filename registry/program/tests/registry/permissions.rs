//! Logins by password, token and certificate over TLS, and permissions that follow the ACLs of topics. All requests go to
//! a follower, so each change is also forwarded with its caller's identity.

use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_client::Admin;
use ottla_client::admin::acls::exactly;
use ottla_client::admin::credentials::NewCredential;
use ottla_client::authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::{ScramMechanism, Secret};
use ottla_harness::certificates::Certificates;
use ottla_harness::ports;
use ottla_http::{ClientAuth, Peers, Properties, Tls, TlsSettings};
use ottla_test_provider::{ISSUER, Provider};
use serde_json::json;

use crate::rig::{Client, Registry, Rig, eventually, urls};

fn rule(user: &str, operation: Operation, resource_type: ResourceType, name: &str) -> Rule {
    let pattern = Pattern { resource_type, pattern_type: PatternType::Literal, name: name.to_owned() };
    Rule { pattern, principal: format!("User:{user}"), host: "*".to_owned(), operation, permission: Permission::Allow }
}

/// Starts a broker with a SASL listener, whose address is returned, and creates the users and their ACLs.
async fn secured_broker(provider: &Provider) -> (Rig, String, Admin) {
    let ([port], keys) = (ports::free().unwrap(), provider.url("/keys"));
    let rig = Rig::start(&format!(
        "listeners+=USERS://127.0.0.1:{port}\nsuper.users=User:ANONYMOUS\ndelegation.token.secret.key=secret\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER\n\
         listener.name.users.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;\n\
         listener.name.users.oauthbearer.sasl.jaas.config=\
         org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required \
         oauth.valid.issuer.uri='{ISSUER}' oauth.jwks.endpoint.uri='{keys}';"
    ));
    let mut admin = Admin::connect(&rig.bootstrap(), Default::default()).await.unwrap();
    let mut rules = vec![
        rule("registry", Operation::Read, ResourceType::Group, "schema-registry"),
        rule("registry", Operation::Write, ResourceType::TransactionalId, "schema-registry-_schemas"),
        rule("registry", Operation::CreateTokens, ResourceType::User, "User:CN=client"),
        rule("writer", Operation::Write, ResourceType::Topic, "orders"),
        rule("reader", Operation::Read, ResourceType::Topic, "orders"),
        rule("CN=client", Operation::Write, ResourceType::Topic, "payments"),
        rule("owner", Operation::Alter, ResourceType::Cluster, "kafka-cluster"),
    ];
    let on_topic = [Operation::Read, Operation::Write, Operation::Create, Operation::DescribeConfigs];
    rules.extend(on_topic.map(|operation| rule("registry", operation, ResourceType::Topic, "_schemas")));
    admin.create_acls(&rules).await.unwrap().into_iter().for_each(Result::unwrap);
    let credentials = ["writer", "reader", "owner", "registry"]
        .map(|user| NewCredential::new(user, ScramMechanism::Sha512, &Secret::new("right"), vec![7; 16]));
    admin.alter_scram_credentials(&credentials, &[]).await.unwrap().into_values().for_each(Result::unwrap);
    (rig, format!("127.0.0.1:{port}"), admin)
}

fn stores(certificates: &Certificates, own: &std::path::Path) -> String {
    let (own, authority) = (own.display(), certificates.authority.display());
    format!(
        "ssl.keystore.type=PEM\nssl.keystore.location={own}\nssl.truststore.type=PEM\nssl.truststore.location={authority}"
    )
}

/// Starts a leader and a follower. The follower's client trusts it, and has no credentials.
async fn registries(rig: &Rig, listener: &str, certificates: &Certificates) -> [Registry; 2] {
    let settings = format!(
        "kafkastore.bootstrap.servers={listener}\nkafkastore.security.protocol=SASL_PLAINTEXT\n\
         kafkastore.sasl.mechanism=SCRAM-SHA-512\n\
         kafkastore.sasl.jaas.config=a.ScramLoginModule required username=\"registry\" password=\"right\";\n\
         authentication.method=basic,bearer,mtls\nottla.admin.token=operator\nottla.permissions.cache.ms=100\n{}",
        stores(certificates, &certificates.broker)
    );
    let [leader, mut follower] = urls("https").map(|url| rig.spawn(&url, &settings));
    follower.client.peers = Arc::new(Peers::pinned(&std::fs::read(&certificates.broker).unwrap()).unwrap());
    follower.client.await_leader(&leader.client.origin).await;
    [leader, follower]
}

#[tokio::test]
#[ignore = "needs openssl"]
async fn permissions_follow_the_topic_with_every_kind_of_login() {
    let provider = Provider::start(None);
    let (rig, listener, mut admin) = secured_broker(&provider).await;
    let certificates = Certificates::create(rig.folder.path()).unwrap();
    let [_leader, follower] = registries(&rig, &listener, &certificates).await;
    let nobody = &follower.client;
    let with = |authorization: String| Client { authorization: Some(authorization), ..nobody.clone() };
    let basic = |credentials: &str| with(format!("Basic {}", STANDARD.encode(credentials)));
    let [writer, reader, owner] = ["writer:right", "reader:right", "owner:right"].map(basic);
    let own = Properties::parse(&stores(&certificates, &certificates.client)).unwrap();
    let tls = Tls::load(TlsSettings::read(&own, ClientAuth::Required).unwrap()).unwrap();
    let certified = Client { peers: Arc::new(Peers::new(Some(tls))), ..nobody.clone() };
    let bearer = with(format!("Bearer {}", provider.token("reader")));

    assert_eq!(nobody.get("/").await.0, 200);
    assert_eq!([writer.id("orders-value", 1).await, certified.id("payments-value", 2).await], [1, 2]);
    // A token is valid only for its own user, whatever a forwarded request claims.
    let token = delegation_token(&listener).await;
    let impostor = with(format!("Delegation {}", STANDARD.encode(format!("{token}:owner"))));
    for stranger in [nobody, &basic("writer:wrong"), &with("Bearer forged".to_owned()), &impostor] {
        assert_eq!(stranger.get("/schemas/ids/1").await.0, 401, "{:?}", stranger.authorization);
    }
    // Each client registers a new schema, because a known one needs only permission to read.
    let mut schemas = 3..;
    for (client, subjects, reads, writes, configures) in [
        (&writer, json!(["orders-value"]), [200, 403], 200, 403),
        (&reader, json!(["orders-value"]), [200, 403], 403, 403),
        (&bearer, json!(["orders-value"]), [200, 403], 403, 403),
        (&certified, json!(["payments-value"]), [403, 200], 403, 403),
        (&owner, json!(["orders-value", "payments-value"]), [200, 200], 200, 200),
        (&with("Bearer operator".to_owned()), json!(["orders-value", "payments-value"]), [200, 200], 200, 200),
    ] {
        let found = (
            client.get("/subjects").await.1,
            [client.get("/schemas/ids/1").await.0, client.get("/schemas/ids/2").await.0],
            client.register("orders-value", schemas.next().unwrap()).await.0,
            client.call("PUT /config", &json!({ "compatibility": "FULL" })).await.0,
        );
        assert_eq!(found, (subjects, reads, writes, configures), "{:?}", client.authorization);
    }

    admin.delete_acls(&[exactly(&rule("reader", Operation::Read, ResourceType::Topic, "orders"))]).await.unwrap();
    eventually(async || reader.get("/schemas/ids/1").await.0, |status| *status == 403).await;
}

/// Returns the id and the password of the one token that the registries have requested.
async fn delegation_token(listener: &str) -> String {
    let mechanism = ottla_client::SaslMechanism::Scram(ScramMechanism::Sha512);
    let login = Some(ottla_client::Login { mechanism, user: "registry".to_owned(), password: Secret::new("right") });
    let mut admin =
        Admin::connect(&[listener.to_owned()], ottla_client::Settings { login, ..Default::default() }).await.unwrap();
    let tokens = admin.delegation_tokens("CN=client").await.unwrap();
    assert_eq!(tokens.len(), 1);
    format!("{}:{}", tokens[0].id, tokens[0].password.reveal())
}
