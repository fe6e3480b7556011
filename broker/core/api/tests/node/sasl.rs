//! Legitimate and hostile login sequences, and their results.

use ottla_api::{PendingLogin, Session, Step};
use ottla_sasl::{plain, salted_password, scram};
use ottla_vocabulary::{Instant, Login, SaslMechanism, ScramMechanism, Secret};
use ottla_wire::alter_user_scram_credentials_request::{ScramCredentialDeletion, ScramCredentialUpsertion};
use ottla_wire::frame::request_frame;
use ottla_wire::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ApiVersionsRequest, Message, MetadataRequest,
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};

use crate::world::{World, read, whole};

/// alice has a password for PLAIN and none for SCRAM; carol has it the other way round.
pub(crate) const CONFIG: &str = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
  username=broker password=secret user_broker=secret user_alice=pencil;
listener.name.plaintext.plain.connections.max.reauth.ms=10000";

const MECHANISM: ScramMechanism = ScramMechanism::Sha512;

fn world(folder: &std::path::Path) -> World {
    let mut world = World::new(folder, CONFIG);
    set_password(&mut world, "carol", "pencil");
    world
}

pub(crate) fn set_password(world: &mut World, name: &'static str, password: &str) {
    let (iterations, salt) = (4096, b"salt");
    let salted_password = salted_password(MECHANISM, password, salt, iterations).into();
    let (mechanism, iterations) = (MECHANISM.code(), iterations as i32);
    let upsertion = ScramCredentialUpsertion {
        name: name.into(),
        mechanism,
        iterations,
        salt: salt.into(),
        salted_password,
        ..Default::default()
    };
    alter(world, &AlterUserScramCredentialsRequest { upsertions: vec![upsertion].into(), ..Default::default() });
}

pub(crate) fn delete_password(world: &mut World, name: &'static str) {
    let deletion = ScramCredentialDeletion { name: name.into(), mechanism: MECHANISM.code() };
    alter(world, &AlterUserScramCredentialsRequest { deletions: vec![deletion].into(), ..Default::default() });
}

pub(crate) fn is_revoked(world: &World, session: &Session) -> bool {
    world.apis.is_revoked(world.now, session.basis().unwrap())
}

fn alter(world: &mut World, request: &AlterUserScramCredentialsRequest<'_>) {
    let answer = world.ask(request, 0);
    let response: AlterUserScramCredentialsResponse<'_> = read(&answer, 0);
    assert!(response.results.iter().all(|result| result.error_code == 0), "{response:?}");
}

/// The client side of a login.
struct Client<'w> {
    world: &'w World,
    login: PendingLogin,
    /// The selected mechanism, and whether its messages are sent without request headers.
    chosen: Option<(SaslMechanism, bool)>,
}

/// The result of a login: the session, or the error that the client sees.
type End = Result<Session, String>;

impl Client<'_> {
    fn ask<'a, Request: Message<'a>>(&mut self, request: &Request, version: i16) -> Result<Vec<u8>, End> {
        let frame = request_frame(request, version, 5, Some("test")).unwrap().into_bytes();
        self.send(&frame[4..], version)
    }

    /// Sends a frame, and returns the response if the login continues.
    fn send(&mut self, frame: &[u8], version: i16) -> Result<Vec<u8>, End> {
        match self.world.apis.log_in(self.world.now, &self.world.peer, &mut self.login, frame, [7; 17]) {
            Step::Next(reply) => Ok(reply.bytes),
            Step::Done(_, session) => Err(Ok(session)),
            Step::Validate(_) => unreachable!("this node has no identity provider"),
            Step::AwaitToken(id) => {
                let (apis, runtime) = (std::sync::Arc::clone(&self.world.apis), &self.world.runtime);
                let waited = runtime.start(async move { apis.await_token(&id).await });
                runtime.pass(self.world.node.runtime().now().instant + ottla_vocabulary::Duration::from_secs(2));
                waited.take().unwrap();
                self.send(frame, version)
            }
            Step::Refused(None, why) => Err(Err(format!("closed: {why}"))),
            Step::Refused(Some(reply), _) => Err(Err(told(&whole(&reply), frame, version))),
        }
    }

    /// Sends a message of the mechanism, and returns the mechanism's answer.
    fn say(&mut self, message: &[u8]) -> Result<Vec<u8>, End> {
        if let Some((_, true)) = self.chosen {
            return self.send(message, 0).map(|answer| answer[4..].to_vec());
        }
        let answer = self.ask(&SaslAuthenticateRequest { auth_bytes: message.into() }, 2)?;
        Ok(read::<SaslAuthenticateResponse<'_>>(&answer, 2).auth_bytes.to_vec())
    }

    /// Performs one step: `versions`, `metadata`, a mechanism (prefixed with `0:` for handshake version 0), credentials
    /// such as `alice/pencil` or `token:id/hmac`, or a raw mechanism message such as `=text`.
    fn act(&mut self, word: &str) -> Result<(), End> {
        if let Some(message) = word.strip_prefix('=') {
            return self.say(message.as_bytes()).map(drop);
        }
        match (word, word.split_once('/')) {
            ("versions", _) => self.ask(&ApiVersionsRequest::default(), 0).map(drop),
            ("metadata", _) => self.ask(&MetadataRequest::default(), 12).map(drop),
            (_, Some((user, password))) => self.log_in(user, password),
            (mechanism, None) => {
                let name = mechanism.trim_start_matches("0:");
                let is_bare = name != mechanism;
                self.ask(&SaslHandshakeRequest { mechanism: name.into() }, i16::from(!is_bare))?;
                self.chosen = SaslMechanism::named(name).map(|mechanism| (mechanism, is_bare));
                Ok(())
            }
        }
    }

    fn log_in(&mut self, user: &str, password: &str) -> Result<(), End> {
        let mechanism = self.chosen.unwrap().0;
        let begin = if user.starts_with("token:") { scram::client::begin_with_token } else { scram::client::begin };
        let user = user.trim_start_matches("token:");
        let login = Login { mechanism, user: user.to_owned(), password: Secret::new(password) };
        let SaslMechanism::Scram(scram) = mechanism else { return self.say(&plain::message(&login)).map(drop) };
        let (first, client) = begin(scram, &login, "nonce");
        let (proof, _) = client.prove(&self.say(&first)?).unwrap();
        self.say(&proof).map(drop)
    }
}

/// Returns the error code and text of the response to the request in `frame`.
fn told(answer: &[u8], frame: &[u8], version: i16) -> String {
    if frame[1] == 17 {
        let response: SaslHandshakeResponse<'_> = read(answer, version);
        let enabled: Vec<_> = response.mechanisms.iter().collect();
        return format!("{} {}", response.error_code, enabled.join(",")).trim_end().to_owned();
    }
    let response: SaslAuthenticateResponse<'_> = read(answer, version);
    format!("{} {}", response.error_code, response.error_message.unwrap())
}

pub(crate) fn converse(world: &World, login: PendingLogin, words: &[&str]) -> End {
    let mut client = Client { world, login, chosen: None };
    let end = words.iter().find_map(|word| client.act(word).err());
    end.unwrap_or_else(|| Err("it goes on".to_owned()))
}

#[test]
fn only_valid_credentials_log_in() {
    const WRONG_PLAIN: &str = "58 Authentication failed: Invalid username or password";
    const WRONG_SCRAM: &str = "58 Authentication failed during authentication due to invalid credentials with SASL \
                               mechanism SCRAM-SHA-512";
    const OTHER_IDENTITY: &str =
        "58 Authentication failed: Client requested an authorization id that is different from username";
    let folder = tempfile::tempdir().unwrap();
    let world = world(folder.path());
    for (words, expected) in [
        (&["versions", "PLAIN", "alice/pencil"][..], Ok("User:alice")),
        (&["SCRAM-SHA-512", "carol/pencil"], Ok("User:carol")),
        (&["versions", "versions", "0:PLAIN", "alice/pencil"], Ok("User:alice")),
        (&["0:SCRAM-SHA-512", "carol/pencil"], Ok("User:carol")),
        // An unknown user and a wrong password get the same message.
        (&["PLAIN", "alice/Pencil"], Err(WRONG_PLAIN)),
        (&["PLAIN", "nobody/pencil"], Err(WRONG_PLAIN)),
        (&["PLAIN", "carol/pencil"], Err(WRONG_PLAIN)),
        (&["PLAIN", "=alice"], Err(WRONG_PLAIN)),
        (&["SCRAM-SHA-512", "carol/Pencil"], Err(WRONG_SCRAM)),
        (&["SCRAM-SHA-512", "nobody/pencil"], Err(WRONG_SCRAM)),
        (&["SCRAM-SHA-512", "alice/pencil"], Err(WRONG_SCRAM)),
        (&["SCRAM-SHA-512", "=nonsense"], Err(WRONG_SCRAM)),
        (&["SCRAM-SHA-512", "=n,,n=carol,r=x,tokenauth=true"], Err(WRONG_SCRAM)),
        (&["SCRAM-SHA-512", "=n,,n=carol,r=x", "=c=biws,r=x,p=AAAA"], Err(WRONG_SCRAM)),
        (
            &["0:PLAIN", "alice/Pencil"],
            Err("closed: the login as alice by PLAIN failed: unknown user or wrong password"),
        ),
        // Impersonation is refused.
        (&["PLAIN", "=carol\0alice\0pencil"], Err(OTHER_IDENTITY)),
        (&["SCRAM-SHA-512", "=n,a=alice,n=carol,r=x"], Err(OTHER_IDENTITY)),
        // A mechanism that is disabled or unknown.
        (&["SCRAM-SHA-256"], Err("33 PLAIN,SCRAM-SHA-512")),
        (&["GSSAPI"], Err("33 PLAIN,SCRAM-SHA-512")),
        (&["0:OAUTHBEARER"], Err("33 PLAIN,SCRAM-SHA-512")),
        // Messages out of order, and requests before the login.
        (&["metadata"], Err("closed: the client asks for Metadata before it has logged in")),
        (&["versions", "metadata"], Err("closed: the client asks for Metadata before it has logged in")),
        (&["PLAIN", "metadata"], Err("closed: the client asks for Metadata before it has logged in")),
        (&["PLAIN", "versions"], Err("closed: the client asks for ApiVersions before it has logged in")),
        (&["=alice"], Err("34 SaslAuthenticate request received before SaslHandshake")),
        (&["PLAIN", "PLAIN"], Err("34")),
        (&["SCRAM-SHA-512", "=n,,n=carol,r=x", "PLAIN"], Err("34")),
        (&["versions"; 9], Err("closed: the client asks for ApiVersions before it has logged in")),
    ] {
        let found = converse(&world, PendingLogin::default(), words).map(|session| session.principal().to_string());
        assert_eq!(found.as_deref().map_err(String::as_str), expected, "{words:?}");
    }
}

#[test]
fn bytes_that_are_no_request_end_the_connection() {
    let folder = tempfile::tempdir().unwrap();
    let world = world(folder.path());
    let handshake =
        request_frame(&SaslHandshakeRequest { mechanism: "PLAIN".into() }, 1, 5, None).unwrap().into_bytes();
    for frame in [&b""[..], b"\0", b"\x60\x82\x02\x2a", &[0xff; 40], &handshake[4..handshake.len() - 1]] {
        let mut login = PendingLogin::default();
        let step = world.apis.log_in(world.now, &world.peer, &mut login, frame, [7; 17]);
        assert!(matches!(step, Step::Refused(None, _)), "{frame:?}: {step:?}");
    }
}

#[test]
fn a_new_password_counts_at_once() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path());
    let lets_in = |world: &World, words: &[&str]| converse(world, PendingLogin::default(), words).is_ok();
    set_password(&mut world, "carol", "new");
    assert!(!lets_in(&world, &["SCRAM-SHA-512", "carol/pencil"]) && lets_in(&world, &["SCRAM-SHA-512", "carol/new"]));
    delete_password(&mut world, "carol");
    assert!(!lets_in(&world, &["SCRAM-SHA-512", "carol/new"]));
}

#[test]
fn a_session_survives_a_new_password_but_not_the_deletion_of_its_user() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut world(folder.path());
    let log_in = |world: &World, words: [&str; 2]| converse(world, PendingLogin::default(), &words).unwrap();
    let [carol, alice] = [["SCRAM-SHA-512", "carol/pencil"], ["PLAIN", "alice/pencil"]].map(|how| log_in(world, how));
    set_password(world, "carol", "new");
    assert!(!is_revoked(world, &carol));
    delete_password(world, "carol");
    assert!(is_revoked(world, &carol) && !is_revoked(world, &alice));
    set_password(world, "carol", "pencil");
    assert!(is_revoked(world, &carol), "a check that has missed the gap still notices it");
    assert!(!is_revoked(world, &log_in(world, ["SCRAM-SHA-512", "carol/pencil"])));
}

#[test]
fn a_session_is_renewed_by_the_same_user_and_mechanism_or_ends() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = world(folder.path());
    let handshake = request_frame(&SaslHandshakeRequest::default(), 1, 5, None).unwrap().into_bytes();
    let session = converse(&world, PendingLogin::default(), &["PLAIN", "alice/pencil"]).unwrap();
    let later = |millis: u64| Instant::from_millis(world.now.instant.as_millis() + millis);
    assert!(session.is_limited() && !session.has_ended(later(9_999)) && session.has_ended(later(10_000)));
    assert!(session.renewal(later(999), &handshake[4..]).is_none(), "not so often");
    assert!(session.renewal(later(1000), b"\0\x03").is_none(), "another request renews nothing");
    world.pass(10_000);
    let renewal = session.renewal(world.now.instant, &handshake[4..]).unwrap();
    let refusal = converse(&world, renewal, &["PLAIN", "=".repeat(70_000).as_str()]).unwrap_err();
    assert!(refusal.starts_with("closed: sasl.server.max.receive.size allows 65536 bytes"), "{refusal}");
    for (words, expected) in [
        (&["PLAIN", "alice/pencil"][..], Ok(())),
        (&["PLAIN", "alice/Pencil"], Err("Invalid username or password")),
        (
            &["PLAIN", "broker/secret"],
            Err("58 Cannot change principals during re-authentication from User.alice: User.broker"),
        ),
        (
            &["SCRAM-SHA-512", "carol/pencil"],
            Err(
                "SASL mechanism 'SCRAM-SHA-512' requested by client is not supported for re-authentication of mechanism 'PLAIN'",
            ),
        ),
        (&["metadata"], Err("closed: the client asks for Metadata")),
    ] {
        let renewal = session.renewal(world.now.instant, &handshake[4..]).unwrap();
        match (converse(&world, renewal, words), expected) {
            (Ok(renewed), Ok(())) => assert!(!renewed.has_ended(world.now.instant)),
            (Err(found), Err(expected)) => assert!(found.contains(expected), "{words:?}: {found}"),
            (found, _) => panic!("{words:?}: {found:?}"),
        }
    }
    let endless = converse(&world, PendingLogin::default(), &["SCRAM-SHA-512", "carol/pencil"]).unwrap();
    assert!(!endless.is_limited() && endless.renewal(Instant { nanos: u64::MAX }, &handshake[4..]).is_none());
}

#[test]
fn a_short_session_can_be_renewed_before_it_ends() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path(), &CONFIG.replace("reauth.ms=10000", "reauth.ms=1000"));
    let handshake = request_frame(&SaslHandshakeRequest::default(), 1, 5, None).unwrap().into_bytes();
    let session = converse(&world, PendingLogin::default(), &["PLAIN", "alice/pencil"]).unwrap();
    let later = |millis: u64| Instant::from_millis(world.now.instant.as_millis() + millis);
    assert_eq!([499, 850].map(|millis| session.renewal(later(millis), &handshake[4..]).is_some()), [false, true]);
}
