//! Tests logins over real sockets, and the limits on unauthenticated peers.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ottla_config::{BrokerConfig, Properties};
use ottla_peers::network::{Address, Network};
use ottla_sasl::{salted_password, scram};
use ottla_server::peers::TcpNetwork;
use ottla_server::tls::Stores;
use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};
use ottla_wire::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::frame::request_frame;
use ottla_wire::{
    AlterUserScramCredentialsRequest, CreateTopicsRequest, ErrorCode, MetadataRequest, MetadataResponse,
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::watch;

use crate::{Broker, Logging, ask, broker, exchange, get, hear, read};

const DELAY: Duration = Duration::from_millis(300);
const SETTINGS: [&str; 6] = [
    "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
     username=broker password=secret user_broker=secret user_alice=pencil;",
    "connection.failed.authentication.delay.ms=300",
    "sasl.server.max.receive.size=1000",
];

async fn guarded(folder: &Path, more: &[&str]) -> Broker {
    let settings = SETTINGS.iter().chain(more).flat_map(|setting| ["--override", setting]);
    broker(folder, &settings.collect::<Vec<_>>()).await
}

/// Connects and selects PLAIN.
async fn begin(broker: &Broker) -> TcpStream {
    let mut stream = TcpStream::connect(broker.address).await.unwrap();
    ask(&mut stream, &SaslHandshakeRequest { mechanism: "PLAIN".into() }, 1, 1).await;
    hear(&mut stream).await;
    stream
}

fn password(password: &str) -> SaslAuthenticateRequest<'static> {
    SaslAuthenticateRequest { auth_bytes: format!("\0alice\0{password}").into_bytes().into() }
}

async fn log_in(broker: &Broker) -> TcpStream {
    let mut stream = begin(broker).await;
    ask(&mut stream, &password("pencil"), 2, 2).await;
    let answer = hear(&mut stream).await;
    assert_eq!(read::<SaslAuthenticateResponse<'_>>(&answer, 2).1.error_code, 0);
    stream
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_comes_before_the_login_is_over_is_not_executed() {
    let folder = tempfile::tempdir().unwrap();
    let broker = guarded(folder.path(), &[]).await;
    let topic = CreatableTopic { name: "early".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let create = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 1000, validate_only: false };
    let mut stream = begin(&broker).await;
    let login = request_frame(&password("pencil"), 2, 2, None).unwrap().into_bytes();
    let create = request_frame(&create, 7, 3, None).unwrap().into_bytes();
    stream.write_all(&[login, create].concat()).await.unwrap();
    let mut received = Vec::new();
    // The broker leaves bytes unread, so the connection may end with a reset.
    let _ = stream.read_to_end(&mut received).await;
    assert_eq!(received, b"");

    let mut stream = log_in(&broker).await;
    ask(&mut stream, &MetadataRequest { topics: None, ..Default::default() }, 12, 3).await;
    let answer = hear(&mut stream).await;
    assert_eq!(read::<MetadataResponse<'_>>(&answer, 12).1.topics.len(), 0);
    broker.running.stop().await.unwrap();
}

const SCRAM: ScramMechanism = ScramMechanism::Sha256;

fn upsertion(user: &'static str, password: &str) -> ScramCredentialUpsertion<'static> {
    ScramCredentialUpsertion {
        name: user.into(),
        mechanism: SCRAM.code(),
        iterations: 4096,
        salt: b"salt".into(),
        salted_password: salted_password(SCRAM, password, b"salt", 4096).into(),
        ..Default::default()
    }
}

/// Logs in with the password `pencil`, once the broker has learned it from the controller.
async fn log_in_by_scram(broker: &Broker, user: &str) -> TcpStream {
    let login =
        Login { mechanism: SaslMechanism::Scram(SCRAM), user: user.to_owned(), password: Secret::new("pencil") };
    for _ in 0..100 {
        let mut stream = TcpStream::connect(broker.address).await.unwrap();
        ask(&mut stream, &SaslHandshakeRequest { mechanism: SCRAM.name().into() }, 1, 1).await;
        hear(&mut stream).await;
        let mut say = async |message: Vec<u8>| {
            ask(&mut stream, &SaslAuthenticateRequest { auth_bytes: message.into() }, 2, 2).await;
            let answer = hear(&mut stream).await;
            let (_, response) = read::<SaslAuthenticateResponse<'_>>(&answer, 2);
            (response.error_code == 0).then(|| response.auth_bytes.to_vec())
        };
        let (first, begun) = scram::client::begin(SCRAM, &login, "nonce");
        let (proof, _) = begun.prove(&say(first).await.unwrap()).unwrap();
        if say(proof).await.is_some() {
            return stream;
        }
    }
    panic!("{user} cannot log in");
}

#[tokio::test(flavor = "multi_thread")]
async fn deleting_a_user_closes_its_idle_connection_and_a_new_password_does_not() {
    let folder = tempfile::tempdir().unwrap();
    let broker = guarded(folder.path(), &["sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256"]).await;
    let mut admin = log_in(&broker).await;
    let upsertions = vec![upsertion("carol", "pencil"), upsertion("dave", "pencil")].into();
    ask(&mut admin, &AlterUserScramCredentialsRequest { upsertions, ..Default::default() }, 0, 3).await;
    hear(&mut admin).await;
    let (mut carol, mut dave) = (log_in_by_scram(&broker, "carol").await, log_in_by_scram(&broker, "dave").await);

    let change = AlterUserScramCredentialsRequest {
        upsertions: vec![upsertion("carol", "new")].into(),
        deletions: vec![ScramCredentialDeletion { name: "dave".into(), mechanism: SCRAM.code() }].into(),
    };
    ask(&mut admin, &change, 0, 4).await;
    let ended = tokio::time::timeout(Duration::from_secs(30), dave.read(&mut [0])).await;
    assert_eq!(ended.expect("the connection is closed").unwrap(), 0);
    ask(&mut carol, &MetadataRequest::default(), 12, 3).await;
    hear(&mut carol).await;
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_password_is_answered_late_and_ends_the_connection() {
    let folder = tempfile::tempdir().unwrap();
    let broker = guarded(folder.path(), &[]).await;
    let mut stream = begin(&broker).await;
    let asked = Instant::now();
    ask(&mut stream, &password("guess"), 2, 2).await;
    let answer = hear(&mut stream).await;
    assert!(DELAY <= asked.elapsed());
    let code = read::<SaslAuthenticateResponse<'_>>(&answer, 2).1.error_code;
    assert_eq!(ErrorCode::from_code(code), ErrorCode::SaslAuthenticationFailed);
    assert_eq!(stream.read(&mut [0]).await.unwrap(), 0);
    drop(log_in(&broker).await);
    let page = get(broker.http, "/metrics");
    assert!(page.contains("ottla_failed_logins_total 1\n") && page.contains("ottla_logins_total 1\n"), "{page}");
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn unauthenticated_peers_are_limited_in_size_and_time() {
    let folder = tempfile::tempdir().unwrap();
    let broker = guarded(folder.path(), &[]).await;
    let mut silent = TcpStream::connect(broker.address).await.unwrap();
    let (received, ended) = exchange(broker.address, &1001u32.to_be_bytes()).await;
    assert!(ended && received.is_empty(), "a large request is not waited for");
    let ended = tokio::time::timeout(Duration::from_secs(30), silent.read(&mut [0])).await;
    assert_eq!(ended.expect("it is sent away").unwrap(), 0);
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_that_has_ended_ends_the_connection() {
    let folder = tempfile::tempdir().unwrap();
    let broker = guarded(folder.path(), &["connections.max.reauth.ms=50"]).await;
    let mut stream = log_in(&broker).await;
    let answered = async {
        loop {
            ask(&mut stream, &MetadataRequest::default(), 12, 3).await;
            if stream.read_u32().await.is_err() {
                return;
            }
            let mut answer = [0; 4096];
            assert!(0 < stream.read(&mut answer).await.unwrap());
        }
    };
    tokio::time::timeout(Duration::from_secs(30), answered).await.expect("it ends");
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_logins_and_re_authentications_are_in_the_audit_log_without_the_password() {
    let folder = tempfile::tempdir().unwrap();
    let settings = SETTINGS.iter().chain(&["connections.max.reauth.ms=600000"]);
    let arguments: Vec<&str> = settings.flat_map(|setting| ["--override", setting]).collect();
    let (broker, _) = Logging::start(folder.path(), &arguments).await;
    for (sequence, passwords, occasion) in
        [(1, &["guessed"][..], ""), (2, &["pencil", "guessed"], "re-authentication of User:alice: ")]
    {
        let mut stream = TcpStream::connect(broker.listen).await.unwrap();
        let peer = stream.local_addr().unwrap();
        for attempt in passwords {
            // A session cannot be renewed in its first second.
            loop {
                ask(&mut stream, &SaslHandshakeRequest { mechanism: "PLAIN".into() }, 1, 1).await;
                if read::<ottla_wire::SaslHandshakeResponse<'_>>(&hear(&mut stream).await, 1).1.error_code == 0 {
                    break;
                }
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
            ask(&mut stream, &password(attempt), 2, 2).await;
            hear(&mut stream).await;
        }
        let line = format!(
            "INFO kafka.authorizer.logger: Connection is Refused from host = 127.0.0.1: {occasion}the login as alice by PLAIN \
             failed: unknown user or wrong password listener=\"PLAINTEXT\" peer={peer} sequence={sequence}\n"
        );
        broker.wait_for(&line).await;
    }
    assert!(!broker.lines().contains("guessed") && !broker.lines().contains("pencil"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_that_waits_for_the_identity_provider_makes_room_in_memory() {
    let folder = tempfile::tempdir().unwrap();
    let provider = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let oauth = format!(
        "listener.name.plaintext.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule \
         required oauth.check.issuer=false oauth.introspection.endpoint.uri='http://{}/';",
        provider.local_addr().unwrap()
    );
    let more = [oauth.as_str(), "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER", "sasl.server.max.receive.size=20000000"];
    let arguments: Vec<&str> = SETTINGS.iter().chain(&more).flat_map(|setting| ["--override", setting]).collect();
    let (broker, mut waiting) = Logging::start(folder.path(), &arguments).await;
    let peer = waiting.local_addr().unwrap();
    ask(&mut waiting, &SaslHandshakeRequest { mechanism: "OAUTHBEARER".into() }, 1, 1).await;
    hear(&mut waiting).await;
    let message = format!("n,,\x01auth=Bearer {}\x01\x01", "a".repeat(10_000));
    ask(&mut waiting, &SaslAuthenticateRequest { auth_bytes: message.into_bytes().into() }, 2, 2).await;
    let _unanswered = tokio::time::timeout(Duration::from_secs(30), provider.accept()).await.unwrap().unwrap();

    // The first four bytes announce a little more than the budget of 16 MiB.
    exchange(broker.listen, &vec![1; 17 << 20]).await;
    broker.wait_for(&format!("this one was the oldest listener=\"PLAINTEXT\" peer={peer} ")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_logs_in_with_the_account_that_is_in_force() {
    let folder = tempfile::tempdir().unwrap();
    let broker = guarded(folder.path(), &[]).await;
    let config = |password: &str| {
        let settings = SETTINGS.join("\n").replace("password=secret", &format!("password={password}"));
        let text = format!(
            "process.roles=broker\nnode.id=2\nlisteners=PLAINTEXT://h:1\ninter.broker.listener.name=PLAINTEXT\n\
             controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=h:3\n{settings}"
        );
        Arc::new(BrokerConfig::load(&Properties::parse(&text).unwrap()).unwrap().0)
    };
    let (configs, in_force) = watch::channel(config("outdated"));
    let network = TcpNetwork::new(in_force, Stores::default());
    let to = Address { listener: "PLAINTEXT".to_owned(), host: "127.0.0.1".to_owned(), port: broker.address.port() };
    assert!(network.connect(&to).await.is_err());
    configs.send_replace(config("secret"));
    assert!(network.connect(&to).await.is_ok());
    broker.running.stop().await.unwrap();
}
