//! Checks that the access rules and passwords that we send have the same effect on our broker and on Apache Kafka 4.4.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use ottla_authorization::{Filter, Operation, Pattern, PatternType, Permission, ResourceType, Rule};
use ottla_client::admin::acls::{ALL, exactly};
use ottla_client::admin::credentials::NewCredential;
use ottla_client::{Admin, ClientError, Login, NewTopic, SaslMechanism, ScramMechanism, Secret, Settings};
use ottla_harness::apache_kafka::Setup;
use ottla_harness::{ApacheKafka, OttlaBroker};
use ottla_wire::ErrorCode;

/// Clients log in as `admin`, who may do everything, or by SCRAM.
const PROPERTIES: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:ANONYMOUS
listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=\"admin\" password=\"admin-secret\" user_admin=\"admin-secret\";
listener.name.plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;";
const MECHANISM: ScramMechanism = ScramMechanism::Sha512;

fn rule(principal: &str, operation: Operation, name: &str) -> Rule {
    let pattern =
        Pattern { resource_type: ResourceType::Topic, pattern_type: PatternType::Prefixed, name: name.to_owned() };
    let (principal, host) = (principal.to_owned(), "*".to_owned());
    Rule { pattern, principal, host, operation, permission: Permission::Allow }
}

async fn log_in(bootstrap: &str, mechanism: SaslMechanism, user: &str, password: &str) -> Result<Admin, ClientError> {
    let login = Login { mechanism, user: user.to_owned(), password: Secret::new(password) };
    Admin::connect(&[bootstrap.to_owned()], Settings { login: Some(login), ..Settings::default() }).await
}

/// Polls until the result is the expected one, because a broker applies the controller's changes with a delay.
async fn expect<T: PartialEq + std::fmt::Debug>(expected: T, mut call: impl AsyncFnMut() -> T) {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let answer = call().await;
        if answer == expected {
            return;
        }
        assert!(Instant::now() < deadline, "{answer:?} instead of {expected:?}");
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

async fn rules(admin: &mut Admin, filter: &Filter) -> Vec<Rule> {
    let mut found = admin.acls(filter).await.unwrap();
    found.sort();
    found
}

async fn rules_and_passwords_count(bootstrap: &str) {
    let mut admin = log_in(bootstrap, SaslMechanism::Plain, "admin", "admin-secret").await.unwrap();
    for name in ["flights", "secrets"] {
        admin.create_topic(&NewTopic { name: name.to_owned(), ..NewTopic::default() }).await.unwrap();
    }

    assert_eq!(admin.acls(&ALL).await.unwrap(), []);
    let of_alice = [rule("User:alice", Operation::Read, "fli"), rule("User:alice", Operation::Write, "fli")];
    let all = [of_alice.to_vec(), vec![rule("User:bob", Operation::All, "fli")]].concat();
    let created = admin.create_acls(&[all.clone(), vec![rule("nobody", Operation::Read, "x")]].concat()).await.unwrap();
    assert_eq!(created.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, true, true, false], "{created:?}");
    expect(all.clone(), async || rules(&mut admin, &ALL).await).await;
    let filter = Filter { principal: Some("User:alice".to_owned()), ..ALL };
    assert_eq!(rules(&mut admin, &filter).await, of_alice);

    let salt = || b"a salt of many letters".to_vec();
    let new = |user: &str, password: &str| NewCredential::new(user, MECHANISM, &Secret::new(password), salt());
    let set = admin.alter_scram_credentials(&[new("alice", "pencil"), new("bob", "pen")], &[]).await.unwrap();
    assert!(set.len() == 2 && set.values().all(Result::is_ok), "{set:?}");
    let both = BTreeMap::from(["alice", "bob"].map(|user| (user.to_owned(), [MECHANISM].into())));
    expect(both, async || admin.scram_credentials().await.unwrap()).await;
    expect(vec!["flights".to_owned()], async || {
        let alice = log_in(bootstrap, SaslMechanism::Scram(MECHANISM), "alice", "pencil").await;
        let topics = match alice {
            Ok(mut alice) => alice.topics().await.unwrap(),
            Err(_) => Vec::new(),
        };
        topics.into_iter().map(|topic| topic.name).collect()
    })
    .await;
    let refused = log_in(bootstrap, SaslMechanism::Scram(MECHANISM), "alice", "pen").await.map(drop);
    assert!(matches!(refused, Err(ClientError::Login { .. })), "{refused:?}");

    let deleted = admin.delete_acls(&[exactly(&all[2]), exactly(&rule("User:x", Operation::Read, "x"))]).await.unwrap();
    assert!(deleted.len() == 2 && deleted.iter().all(Result::is_ok), "{deleted:?}");
    expect(of_alice.to_vec(), async || rules(&mut admin, &ALL).await).await;
    let gone = admin.alter_scram_credentials(&[], &[("bob", MECHANISM), ("carol", MECHANISM)]).await.unwrap();
    let code = |user: &str| match &gone[user] {
        Err(ClientError::Refused { code, .. }) => Some(*code),
        _ => None,
    };
    assert_eq!((code("bob"), code("carol")), (None, Some(ErrorCode::ResourceNotFound)), "{gone:?}");
    expect(vec!["alice".to_owned()], async || admin.scram_credentials().await.unwrap().into_keys().collect()).await;
}

async fn a_broker_without_an_authorizer_says_so(bootstrap: &str) {
    let mut admin = Admin::connect(&[bootstrap.to_owned()], Settings::default()).await.unwrap();
    let refused = admin.acls(&ALL).await.unwrap_err();
    assert!(matches!(refused, ClientError::Refused { code: ErrorCode::SecurityDisabled, .. }), "{refused}");
}

#[tokio::test]
async fn on_a_broker_of_ours() {
    let folder = tempfile::tempdir().unwrap();
    let properties: Vec<String> = PROPERTIES.lines().map(str::to_owned).collect();
    let broker = OttlaBroker::start_configured(&folder.path().join("a"), &properties).unwrap();
    rules_and_passwords_count(&broker.bootstrap).await;
    let open = OttlaBroker::start_configured(&folder.path().join("b"), &[]).unwrap();
    a_broker_without_an_authorizer_says_so(&open.bootstrap).await;
}

#[tokio::test]
#[ignore = "needs java"]
async fn on_apache_kafka() {
    let folder = tempfile::tempdir().unwrap();
    let setup = Setup { properties: PROPERTIES.lines().map(str::to_owned).collect(), ..Setup::default() };
    let kafka = ApacheKafka::start(&folder.path().join("a"), &setup).unwrap();
    rules_and_passwords_count(&kafka.bootstrap).await;
    drop(kafka);
    let open = ApacheKafka::start(&folder.path().join("b"), &Setup::default()).unwrap();
    a_broker_without_an_authorizer_says_so(&open.bootstrap).await;
}
