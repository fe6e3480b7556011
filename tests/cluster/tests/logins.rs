//! Three nodes that authenticate each other, controllers by PLAIN and brokers by SCRAM, replicate and recover from
//! faults.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_sasl::{TokenKey, salted_password, scram};
use ottla_test_clients::Peer;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, Shape, Trouble, Writers, ledger, until};
use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};
use ottla_wire::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use ottla_wire::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, CreateDelegationTokenRequest,
    CreateDelegationTokenResponse, ErrorCode, ExpireDelegationTokenRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
};

const TOPIC: &str = "ledger";
const MECHANISM: ScramMechanism = ScramMechanism::Sha512;

/// Sessions are short, so that nodes renew their logins all the time.
const PROPERTIES: &str =
    "listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:SASL_PLAINTEXT,CONTROLLERS:SASL_PLAINTEXT
listener.name.controllers.sasl.enabled.mechanisms=PLAIN
sasl.mechanism.controller.protocol=PLAIN
listener.name.controllers.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=node password=secret user_node=secret;
listener.name.brokers.sasl.enabled.mechanisms=SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512
listener.name.brokers.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
username=broker password=secret;
connections.max.reauth.ms=2000";

#[test]
fn nodes_that_log_in_to_each_other_get_over_trouble() {
    let properties = |_| PROPERTIES.lines().map(str::to_owned).collect();
    let mut cluster = Cluster::start_with(Shape::Combined(3), properties).unwrap();
    cluster.active_controller().unwrap();
    // Replication cannot start until the brokers' user exists.
    let salt = b"salt";
    let upsertion = ScramCredentialUpsertion {
        name: "broker".into(),
        mechanism: MECHANISM.code(),
        iterations: 4096,
        salt: salt.into(),
        salted_password: salted_password(MECHANISM, "secret", salt, 4096).into(),
        ..Default::default()
    };
    let request = AlterUserScramCredentialsRequest { upsertions: vec![upsertion].into(), ..Default::default() };
    // The other two nodes can elect a controller before this one listens.
    let mut peer = until("broker 1 answers", || Ok(Some(Peer::connect(&cluster.brokers()[&1])?))).unwrap();
    let answer = peer.ask(&request, 0).unwrap();
    let response: AlterUserScramCredentialsResponse<'_> = peer.read(&answer);
    assert!(response.results.iter().all(|result| result.error_code == 0), "{response:?}");

    cluster.create(TOPIC, 1, 3, 2).unwrap();
    let writers = Writers::start(&cluster.brokers(), TOPIC, &[0]);
    for trouble in [Trouble::KilledLeader, Trouble::KilledController] {
        trouble.befall(&mut cluster, &writers, TOPIC, 0).unwrap();
    }
    let written = writers.end().unwrap();
    let mut leader = Leader::of(cluster.brokers(), TOPIC, 0);
    assert!(0 < ledger::check(&mut leader, TOPIC, 0, &written).unwrap());
    assert_eq!(cluster.complaints(), [""; 0]);
}

const WITH_TOKENS: &str =
    "listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:SASL_PLAINTEXT,CONTROLLERS:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.brokers.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=node password=secret user_node=secret user_alice=pencil;
delegation.token.secret.key=key";

fn begin_login(address: &str, mechanism: &str) -> anyhow::Result<Peer> {
    let mut peer = Peer::connect(address)?;
    peer.ask(&SaslHandshakeRequest { mechanism: mechanism.into() }, 1)?;
    Ok(peer)
}

fn say(peer: &mut Peer, message: &[u8]) -> anyhow::Result<Vec<u8>> {
    let answer = peer.ask(&SaslAuthenticateRequest { auth_bytes: message.into() }, 2)?;
    let response: SaslAuthenticateResponse<'_> = peer.read(&answer);
    anyhow::ensure!(response.error_code == 0, "{response:?}");
    Ok(response.auth_bytes.to_vec())
}

fn create_token(peer: &mut Peer) -> anyhow::Result<(ErrorCode, String)> {
    let answer = peer.ask(&CreateDelegationTokenRequest::default(), 3)?;
    let response: CreateDelegationTokenResponse<'_> = peer.read(&answer);
    Ok((ErrorCode::from_code(response.error_code), response.token_id.into_owned()))
}

/// Two of the three brokers have to forward the requests.
#[test]
fn a_token_of_one_broker_logs_in_at_the_next_until_it_is_revoked() {
    let cluster =
        Cluster::start_with(Shape::Combined(3), |_| WITH_TOKENS.lines().map(str::to_owned).collect()).unwrap();
    let key = TokenKey::new(&Secret::new("key"));
    for (issuer, next) in [(1, 2), (2, 3), (3, 1)] {
        let issue = || {
            let mut owner = begin_login(cluster.replication_address(issuer), "PLAIN")?;
            say(&mut owner, b"\0alice\0pencil")?;
            let (code, id) = create_token(&mut owner)?;
            Ok((code == ErrorCode::None).then_some((owner, id)))
        };
        let (mut owner, id) = until("a token is issued", issue).unwrap();
        let login = Login { mechanism: SaslMechanism::Scram(MECHANISM), user: id.clone(), password: key.password(&id) };
        let log_in = || {
            let mut worker = begin_login(cluster.replication_address(next), MECHANISM.name())?;
            let (first, begun) = scram::client::begin_with_token(MECHANISM, &login, "nonce");
            let (proof, _) = begun.prove(&say(&mut worker, &first)?)?;
            say(&mut worker, &proof).map(|_| Some(worker))
        };
        let mut worker = until("the next broker knows the token", log_in).unwrap();
        assert_eq!(create_token(&mut worker).unwrap().0, ErrorCode::DelegationTokenRequestNotAllowed);
        let revoke = || {
            owner.ask(&ExpireDelegationTokenRequest { hmac: key.hmac(&id).into(), expiry_time_period_ms: -1 }, 2)?;
            Ok(create_token(&mut worker).err())
        };
        until("the worker's connection is closed", revoke).unwrap();
    }
}
