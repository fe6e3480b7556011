//! Invalid login attempts. Each is rejected, and is logged in the audit log with the expected reason and without the
//! secret.

mod certificates;
mod passwords;
mod tokens;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use ottla_test_hostile::requests::{authenticate, frame, handshake};
use ottla_wire::{ApiKey, MetadataRequest, SaslAuthenticateResponse};

use crate::broker::{Broker, Connection, TIMEOUT, read};

/// A broker, and the attempts that it has rejected.
struct Gate {
    broker: Broker,
    rejected: BTreeSet<String>,
    secrets: Vec<String>,
}

impl Gate {
    fn start(protocol: &str, more: &str) -> Gate {
        let broker = Broker::start(protocol, &format!("connection.failed.authentication.delay.ms=0\n{more}"));
        Gate { broker, rejected: BTreeSet::new(), secrets: Vec::new() }
    }

    /// Asserts that the valid attempt, from which the invalid ones are derived, succeeds.
    fn admits(&self, attempt: impl FnOnce(&mut Connection) -> Option<String>) {
        let mut connection = self.broker.connect();
        attempt(&mut connection);
        assert!(is_in(&mut connection), "{}", self.broker.server.process.output());
    }

    fn rejects(&mut self, name: &str, reason: &str, attempt: impl FnOnce(&mut Connection) -> Option<String>) {
        let log = || self.broker.server.process.output();
        let (before, mut connection) = (log().len(), self.broker.connect());
        let peer = format!("peer={} ", connection.socket.local_addr().unwrap());
        attempt(&mut connection);
        assert!(!is_in(&mut connection), "{name} gets in");
        let deadline = Instant::now() + TIMEOUT;
        let line = loop {
            if let Some(line) = log()[before..].lines().find(|line| line.contains(&peer)) {
                break line.to_owned();
            }
            assert!(Instant::now() < deadline, "{name} is not logged");
            std::thread::sleep(Duration::from_millis(2));
        };
        assert!(
            line.contains("Connection is Refused from host = 127.0.0.1") && line.contains(reason),
            "{name}: {line}"
        );
        assert!(self.rejected.insert(name.to_owned()), "{name} is tried twice");
    }

    /// Returns the number of rejected attempts.
    fn close(self) -> usize {
        self.broker.assert_no_panic();
        let log = self.broker.server.process.output();
        self.secrets.iter().for_each(|secret| assert!(!log.contains(secret), "{secret} is in the log"));
        self.rejected.len()
    }
}

fn is_in(connection: &mut Connection) -> bool {
    connection.ask(&frame(&MetadataRequest::default(), 9)).is_ok()
}

/// Sends a message of a mechanism, and returns the broker's unless it is an error.
fn say(connection: &mut Connection, message: &str) -> Option<String> {
    let answer = connection.ask(&authenticate(message, 2)).ok()?;
    let response: SaslAuthenticateResponse<'_> = read(&answer, 2);
    (response.error_code == 0).then(|| String::from_utf8_lossy(&response.auth_bytes).into_owned())
}

/// Chooses a mechanism and sends its first message.
fn by<'a>(mechanism: &'a str, message: &'a str) -> impl FnOnce(&mut Connection) -> Option<String> + 'a {
    move |connection| connection.ask(&handshake(mechanism, 1)).ok().and_then(|_| say(connection, message))
}

/// Skips the login, or a step of it.
fn out_of_order() -> usize {
    let mut gate = Gate::start("SASL_PLAINTEXT", "");
    let right = "\0alice\0pencil";
    gate.admits(by("PLAIN", right));
    gate.rejects("a message without a handshake", "out of order", |connection| say(connection, right));
    gate.rejects("a second handshake", "out of order", |connection| {
        connection.ask(&handshake("SCRAM-SHA-256", 1)).unwrap();
        by("PLAIN", right)(connection)
    });
    gate.rejects("a second guess", "wrong password", |connection| {
        by("PLAIN", "\0alice\0guess")(connection).or_else(|| say(connection, right))
    });
    gate.rejects("a handshake alone", "before it has logged in", |connection| {
        connection.ask(&handshake("PLAIN", 1)).ok().and(None)
    });
    gate.rejects("half of SCRAM", "before it has logged in", by("SCRAM-SHA-256", "n,,n=alice,r=abc"));
    gate.rejects("a wrong password without framing", "wrong password", |connection| {
        connection.ask(&handshake("PLAIN", 0)).and_then(|_| connection.ask(b"\0alice\0guess")).ok().and(None)
    });
    gate.rejects("a huge message", "a request must have", by("PLAIN", &"a".repeat(600_000)));
    for mechanism in ["", "plain", "PLAIN ", "ANONYMOUS", "EXTERNAL", "SCRAM-SHA-1", "OAUTHBEARER", "GSSAPI"] {
        gate.rejects(&format!("the mechanism {mechanism:?}"), "the listener supports only", by(mechanism, right));
    }
    gate.close()
}

#[test]
fn at_least_150_wrong_ways_in_are_rejected_and_audited() {
    let counts = [out_of_order(), passwords::try_all(), tokens::signed(), tokens::opaque(), certificates::try_all()];
    assert!(150 <= counts.iter().sum::<usize>(), "{counts:?}");
    eprintln!("rejected: {counts:?}");
}

#[test]
fn no_api_is_served_before_the_login() {
    let mut gate = Gate::start("SASL_PLAINTEXT", "");
    let for_logins = [ApiKey::ApiVersions, ApiKey::SaslHandshake, ApiKey::SaslAuthenticate];
    let requests = ottla_test_hostile::requests::Requests::new([1; 16]);
    let all = requests.one_of_each(&mut ottla_wire_oracle::random::Random::new(1));
    for api in (0..100).filter_map(ApiKey::from_key).filter(|api| !for_logins.contains(api)) {
        let Some(request) = all.iter().rfind(|request| request[..2] == api.key().to_be_bytes()) else { continue };
        gate.rejects(api.name(), "", |connection| connection.ask(request).map(|_| panic!("{api:?} is answered")).ok());
    }
    assert!(40 < gate.close());
}
