//! Runs logins between Kafka's own classes and ours, with each as client and as server.

// This is all test code, but clippy exempts only functions marked `#[test]`.
#![allow(clippy::unwrap_used)]

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, ChildStdin, ChildStdout, Stdio};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use ottla_harness::java::{self, Jars};
use ottla_sasl::{Credential, plain, random_text, scram};
use ottla_vocabulary::{Login, SaslMechanism, ScramMechanism, Secret};

/// Kafka's side of logins.
struct Kafka {
    machine: Child,
    questions: ChildStdin,
    answers: BufReader<ChildStdout>,
}

impl Drop for Kafka {
    fn drop(&mut self) {
        self.machine.kill().unwrap();
        self.machine.wait().unwrap();
    }
}

impl Kafka {
    fn start() -> Kafka {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/apache_kafka/SaslOracle.java");
        let mut command = java::compiled(Jars::Kafka, &[source], "SaslOracle").unwrap();
        let mut machine = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let (questions, answers) = (machine.stdin.take().unwrap(), machine.stdout.take().unwrap());
        Kafka { machine, questions, answers: BufReader::new(answers) }
    }

    /// Sends a line and returns the response, or the reason for a failure.
    fn ask(&mut self, question: &str) -> Result<Vec<u8>, String> {
        writeln!(self.questions, "{question}").unwrap();
        let mut answer = String::new();
        self.answers.read_line(&mut answer).unwrap();
        match answer.trim_end().strip_prefix('-') {
            Some(why) => Err(why.to_owned()),
            None => Ok(STANDARD.decode(answer.trim_end()).unwrap()),
        }
    }

    fn begin(&mut self, side: &str, login: &Login) -> Vec<u8> {
        let (user, password) = (STANDARD.encode(&login.user), STANDARD.encode(login.password.reveal()));
        self.ask(&format!("{side} {} {user} {password}", login.mechanism)).unwrap()
    }

    fn say(&mut self, message: &[u8]) -> Result<Vec<u8>, String> {
        self.ask(&format!("say {}", STANDARD.encode(message)))
    }
}

const ACCOUNTS: [(&str, &str); 3] = [("alice", "pencil"), ("a,b=c", "p,=n \\cil"), ("CN=x", "pässwörd ✓")];

fn login(mechanism: SaslMechanism, (user, password): (&str, &str)) -> Login {
    Login { mechanism, user: user.to_owned(), password: Secret::new(password) }
}

#[test]
#[ignore = "needs java"]
fn scram_works_between_kafka_and_us_in_both_directions() {
    let mut kafka = Kafka::start();
    for (mechanism, account) in ScramMechanism::ALL.into_iter().flat_map(|one| ACCOUNTS.map(|account| (one, account))) {
        let login = login(SaslMechanism::Scram(mechanism), account);
        // Kafka's server.
        kafka.begin("server", &login);
        let (first, client) = scram::client::begin(mechanism, &login, &random_text([5; 17]));
        let challenge = kafka.say(&first).unwrap();
        let (proof, client) = client.prove(&challenge).unwrap();
        let signature = kafka.say(&proof).unwrap();
        assert_eq!(client.verify(&signature), Ok(()), "{login:?}");

        // Kafka's client.
        let first = scram::server::First::read(&kafka.begin("client", &login)).unwrap();
        assert_eq!(first.user(), login.user);
        let credential = Credential::of_password(mechanism, account.1, random_text([6; 17]).into(), 4096);
        let (challenge, server) = first.challenge(mechanism, &credential, &random_text([7; 17]));
        let proof = kafka.say(&challenge).unwrap();
        let signature = server.verify(&proof).unwrap();
        assert_eq!(kafka.say(&signature), Ok(Vec::new()), "{login:?}");
    }
}

#[test]
#[ignore = "needs java"]
fn kafka_accepts_and_refuses_our_passwords_in_plain() {
    let mut kafka = Kafka::start();
    for account in ACCOUNTS {
        let login = login(SaslMechanism::Plain, account);
        kafka.begin("server", &login);
        assert_eq!(kafka.say(&plain::message(&login)), Ok(Vec::new()), "{login:?}");
        let wrong = Login { password: Secret::new("other"), ..login.clone() };
        kafka.begin("server", &login);
        let refusal = kafka.say(&plain::message(&wrong)).unwrap_err();
        assert_eq!(refusal, "Authentication failed: Invalid username or password");
    }
}
