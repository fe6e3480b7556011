//! Callers' own credentials and rights, and TLS.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_authorization::{Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::admin::credentials::NewCredential;
use ottla_client::{Admin, Login, SaslMechanism, ScramMechanism, Secret, Settings};
use ottla_harness::certificates::Certificates;
use ottla_harness::ports;
use ottla_http::{Bytes, ClientAuth, Origin, Peers, Properties, Tls, TlsSettings};
use ottla_test_provider::{CLIENT_SECRET, ISSUER, Key, Provider, claims, now, with};

use crate::rig::{Bridge, DEADLINE, Rig, TEXT, offsets, position, read_head, until};
use crate::streams::UPGRADE;

const BROKER: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:alice;User:ANONYMOUS
listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=\"alice\" password=\"a\" user_alice=\"a\" user_bob=\"b\";";
const BRIDGE: &str = "bridge.http.authentication=basic
bridge.http.authentication.allow.plaintext=true
kafka.security.protocol=SASL_PLAINTEXT
kafka.sasl.mechanism=PLAIN
http.cors.enabled=true";

fn log_in(bridge: &mut Bridge, credentials: &str) {
    bridge.headers = format!("authorization: Basic {}\r\n", STANDARD.encode(credentials));
}

#[tokio::main(flavor = "current_thread")]
async fn allow_bob_to_write(bootstrap: &str, topic: &str) {
    let login = Login { mechanism: SaslMechanism::Plain, user: "alice".to_owned(), password: Secret::new("a") };
    let settings = Settings { login: Some(login), ..Settings::default() };
    let pattern =
        Pattern { resource_type: ResourceType::Topic, pattern_type: PatternType::Literal, name: topic.into() };
    let (principal, host) = ("User:bob".to_owned(), "*".to_owned());
    let rule = Rule { pattern, principal, host, operation: Operation::Write, permission: Permission::Allow };
    Admin::connect(&[bootstrap.to_owned()], settings).await.unwrap().create_acls(&[rule]).await.unwrap();
}

#[test]
fn the_brokers_apply_each_callers_rights_and_a_consumer_belongs_to_its_creator() {
    let (rig, ports) = (Rig::start(BROKER), ports::free::<2>().unwrap());
    let properties = format!("{BRIDGE}\nbridge.peers=127.0.0.1:{},127.0.0.1:{}", ports[0], ports[1]);
    let [mut owner, mut other] = ports.map(|port| rig.bridge_with(port, &properties, &[]));
    owner.expect(401, "GET /topics", "");
    log_in(&mut owner, "alice:wrong");
    owner.expect(401, "GET /topics", "");
    log_in(&mut owner, "alice:a");
    owner.send("t", ["alice"]);
    owner.send("secrets", ["alice"]);
    let path = owner.consumer(r#"{"name":"c","format":"text"}"#, "t");

    log_in(&mut other, "bob:b");
    assert_eq!(other.send("t", ["bob"])[0]["error_code"], 403);
    allow_bob_to_write(&rig.broker.bootstrap, "t");
    until("bob may write", || other.send("t", ["bob"])[0]["offset"] == 1);
    assert_eq!(other.send("secrets", ["bob"])[0]["error_code"], 403);
    assert_eq!(other.expect(200, "GET /topics", ""), serde_json::json!(["t"]));
    other.expect(404, &format!("DELETE {path}"), "");
    other.expect(409, "POST /consumers/g", r#"{"name":"c"}"#);
    let own = other.consumer(r#"{"format":"text"}"#, "t");
    until("bob is refused", || other.call_as(TEXT, &format!("GET {own}/records"), "").0 == 403);

    // Bob pretends to be a replica, and so gets a consumer of the same name on the one that does not have Alice's.
    let as_replica = "content-type: application/vnd.kafka.v2+json\r\nottla-forwarded: true\r\n";
    for bridge in [&mut owner, &mut other] {
        log_in(bridge, "bob:b");
        read_head(&mut bridge.open("POST /consumers/g", as_replica, r#"{"name":"c"}"#));
        log_in(bridge, "alice:a");
        bridge.expect(200, &format!("GET {path}/subscription"), "");
    }
    assert_eq!(offsets(&other.read(TEXT, &path, "", 2)), [0, 1]);

    let foreign = format!("{UPGRADE}origin: https://elsewhere.example\r\n");
    let (status, _) = read_head(&mut other.open(&format!("GET {path}/records"), &foreign, ""));
    assert_eq!(status, 403, "the origin * does not let any page use the browser's credentials");
}

#[tokio::main(flavor = "current_thread")]
async fn call_with_tls(peers: &Peers, port: u16, method: &str, path: &str) -> (u16, serde_json::Value) {
    let mut request = hyper::Request::new(Bytes::new());
    (*request.method_mut(), *request.uri_mut()) = (method.parse().unwrap(), path.parse().unwrap());
    let origin = Origin { host: "127.0.0.1".to_owned(), port, is_tls: true };
    let response = peers.send(&origin, request, DEADLINE).await.unwrap();
    let status = response.status().as_u16();
    (status, serde_json::from_slice(&response.into_body().collect(1000).await.unwrap()).unwrap_or_default())
}

#[test]
#[ignore = "needs openssl"]
fn replicas_with_tls_forward_to_each_other() {
    let (rig, ports) = (Rig::start(""), ports::free::<2>().unwrap());
    let file = Certificates::create(rig.folder.path()).unwrap().broker;
    let (pem, [first, second], file) = (std::fs::read(&file).unwrap(), ports, file.display());
    let properties = format!(
        "http.ssl.enable=true\nhttp.ssl.certificate.location={file}\nhttp.ssl.key.location={file}\n\
         bridge.peers=127.0.0.1:{first},127.0.0.1:{second}"
    );
    let _bridges = ports.map(|port| rig.bridge_with(port, &properties, &[]));
    let (_, created) = call_with_tls(&Peers::pinned(&pem).unwrap(), first, "POST", "/consumers/g");
    let path = created["base_uri"].as_str().unwrap().strip_prefix(&format!("https://127.0.0.1:{first}")).unwrap();
    assert_eq!(call_with_tls(&Peers::pinned(&pem).unwrap(), second, "DELETE", path).0, 204);
}

/// Starts a broker with a further listener for tokens of both kinds. Returns the properties that lead a bridge to it.
fn broker_for_tokens(provider: &Provider) -> (Rig, String) {
    const MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
    let ([port], keys, token) = (ports::free().unwrap(), provider.url("/keys"), provider.url("/token"));
    let rig = Rig::start(&format!(
        "listeners+=USERS://127.0.0.1:{port}\nsuper.users=User:ANONYMOUS;User:bridge\ndelegation.token.secret.key=secret\n\
         authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT\n\
         sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER\nconnections.max.reauth.ms=3000\n\
         listener.name.users.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;\n\
         listener.name.users.oauthbearer.sasl.jaas.config={MODULE} oauth.valid.issuer.uri='{ISSUER}' oauth.jwks.endpoint.uri='{keys}';"
    ));
    let properties = format!(
        "kafka.bootstrap.servers=127.0.0.1:{port}\nkafka.security.protocol=SASL_PLAINTEXT\nkafka.sasl.mechanism=OAUTHBEARER\n\
         kafka.sasl.login.callback.handler.class=io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler\n\
         kafka.sasl.jaas.config={MODULE} oauth.token.endpoint.uri='{token}' oauth.client.id='bridge' \
         oauth.client.secret='{CLIENT_SECRET}';"
    );
    (rig, properties)
}

#[test]
fn a_bridge_logs_in_with_tokens_from_its_provider() {
    let provider = Provider::start(None);
    let (rig, properties) = broker_for_tokens(&provider);
    let bridge = rig.bridge(&properties);
    assert_eq!(bridge.send("t", ["first"])[0]["offset"], 0);
    let path = bridge.consumer(r#"{"format":"text"}"#, "t");
    assert_eq!(offsets(&bridge.read(TEXT, &path, "", 1)), [0]);
}

#[test]
#[ignore = "needs openssl"]
fn callers_log_in_with_their_own_tokens_and_certificates() {
    let provider = Provider::start(None);
    let (rig, own) = broker_for_tokens(&provider);
    let with_logins =
        |more: &str| rig.bridge(&format!("{own}\nbridge.http.authentication.allow.plaintext=true\n{more}"));
    let mut bridge = with_logins("bridge.http.authentication=bearer");
    for (token, status) in [("forged".to_owned(), 401), (provider.token("bridge"), 200)] {
        bridge.headers = format!("authorization: Bearer {token}\r\n");
        bridge.expect(status, "GET /topics", "");
    }
    assert_eq!(bridge.send("t", ["allowed"])[0]["offset"], 0);
    bridge.headers = format!("authorization: Bearer {}\r\n", provider.token("bob"));
    assert_eq!(bridge.send("t", ["refused"])[0]["error_code"], 403, "bob does not get the bridge's rights");

    let certificates = Certificates::create(rig.folder.path()).unwrap();
    let [server, client, authority] =
        [&certificates.broker, &certificates.client, &certificates.authority].map(|path| path.display());
    let bridge = with_logins(&format!(
        "bridge.http.authentication=mtls\nhttp.ssl.enable=true\nhttp.ssl.certificate.location={server}\n\
         http.ssl.key.location={server}\nhttp.ssl.truststore.location={authority}"
    ));
    let stores = format!(
        "ssl.keystore.type=PEM\nssl.keystore.location={client}\nssl.truststore.type=PEM\nssl.truststore.location={authority}"
    );
    let tls =
        Tls::load(TlsSettings::read(&Properties::parse(&stores).unwrap(), ClientAuth::Required).unwrap()).unwrap();
    let stranger = Peers::pinned(&std::fs::read(&certificates.broker).unwrap()).unwrap();
    assert_eq!(call_with_tls(&stranger, bridge.port, "GET", "/topics").0, 401);
    let seen = call_with_tls(&Peers::new(Some(tls)), bridge.port, "GET", "/topics");
    assert_eq!(seen, (200, serde_json::json!([])), "the certificate's owner may not see the topic");
}

#[test]
fn a_consumer_uses_the_latest_token_of_its_owner() {
    let (provider, key) = (Provider::start(None), Key::new("short"));
    provider.publish(&key);
    let own_token = key.sign(&claims("bridge"));
    provider.serve("/token", move |_| (200, serde_json::json!({"access_token": own_token, "expires_in": 3600})));
    let (rig, own) = broker_for_tokens(&provider);
    let mut bridge = rig
        .bridge(&format!("{own}\nbridge.http.authentication.allow.plaintext=true\nbridge.http.authentication=bearer"));
    let header = |expiry: i64| {
        format!("authorization: Bearer {}\r\n", key.sign(&with(claims("bridge"), &serde_json::json!({"exp": expiry}))))
    };
    bridge.headers = header(now() + 3600);
    bridge.send("t", ["first"]);
    let consumer = bridge.consumer(r#"{"format":"text"}"#, "t");
    // This poll starts the client. On a very slow machine the token has already expired, and the next poll does.
    let expiry = now() + 4;
    bridge.headers = header(expiry);
    bridge.call_as(TEXT, &format!("GET {consumer}/records?timeout=100"), "");
    bridge.headers = header(now() + 3600);
    bridge.send("t", ["second"]);
    until("the consumer reads", || !bridge.poll(TEXT, &consumer, "").is_empty());
    until("the first token has expired", || expiry + 1 < now());
    bridge.expect(204, &format!("POST {consumer}/offsets"), &position(1));
}

#[tokio::main(flavor = "current_thread")]
async fn set_password(bootstrap: &str, password: &str) {
    let credential = NewCredential::new("alice", ScramMechanism::Sha512, &Secret::new(password), vec![7; 16]);
    let mut admin = Admin::connect(&[bootstrap.to_owned()], Settings::default()).await.unwrap();
    admin.alter_scram_credentials(&[credential], &[]).await.unwrap().into_values().for_each(Result::unwrap);
}

#[test]
fn a_running_consumer_uses_the_latest_password_of_its_owner() {
    let [port] = ports::free().unwrap();
    let rig = Rig::start(&format!(
        "listeners+=USERS://127.0.0.1:{port}\nsasl.enabled.mechanisms=SCRAM-SHA-512\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,USERS:SASL_PLAINTEXT\n\
         listener.name.users.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;"
    ));
    let mut bridge = rig.bridge(&format!(
        "bridge.http.authentication=basic\nbridge.http.authentication.allow.plaintext=true\n\
         bridge.http.authentication.kafka.bootstrap.servers=127.0.0.1:{port}\n\
         bridge.http.authentication.kafka.security.protocol=SASL_PLAINTEXT"
    ));
    let change_password = |bridge: &mut Bridge, password: &str| {
        set_password(&rig.broker.bootstrap, password);
        log_in(bridge, &format!("alice:{password}"));
        until("the broker has the password", || bridge.call_as(TEXT, "GET /topics", "").0 == 200);
    };
    change_password(&mut bridge, "old");
    bridge.send("t", 0..3);
    let consumer = bridge.consumer(r#"{"format":"text","enable.auto.commit":false}"#, "t");
    assert_eq!(offsets(&bridge.read(TEXT, &consumer, "", 3)), [0, 1, 2]);
    change_password(&mut bridge, "new");
    // A seek makes the client connect again. A consumer that rejoined its group would begin at 0.
    bridge.expect(204, &format!("POST {consumer}/positions"), &position(2));
    assert_eq!(offsets(&bridge.read(TEXT, &consumer, "", 1)), [2]);
}
