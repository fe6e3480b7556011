//! Kafka's own `kafka-delegation-tokens` tool and Java client get the same answers from Apache Kafka and from Ottla. Both brokers run
//! on the same data directories in turn, so each also has to accept a token that the other one issued.

use std::path::Path;
use std::time::{Duration, Instant};

use ottla_test_clients::Place;
use ottla_test_clients::tool::{Ran, Tools};

const PROPERTIES: &str = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=admin password=secret user_admin=secret user_alice=secret user_bob=secret user_eve=secret user_scheduler=secret \
user_auditor=secret;
listener.name.plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin;User:ANONYMOUS
delegation.token.secret.key=the key of the cluster";

const CREATE: &str = "--create --max-life-time-period -1";
const DESCRIBE: &str = "--describe --owner-principal User:alice";
const RENEW: &str = "--renew --renew-time-period -1 --hmac HMAC";
const REVOKE: &str = "--expire --expiry-time-period -1 --hmac HMAC";
const NOT_ALLOWED: &str = "UnsupportedByAuthenticationException";
const NOT_A_RENEWER: &str = "DelegationTokenOwnerMismatchException";
const SHOWN: &str = "ID HMAC User:alice User:scheduler [User:bob]";
const NONE: &str = "Total number of tokens : 0";

/// The user, the tool's arguments and part of the expected output. The token belongs to alice; scheduler requested it,
/// and bob renews it. A mechanism's name in place of the user means a login with the token.
const SCRIPT: &[(&str, &str, &str)] = &[
    ("alice", DESCRIBE, SHOWN),
    ("bob", DESCRIBE, SHOWN),
    ("scheduler", DESCRIBE, SHOWN),
    ("auditor", DESCRIBE, SHOWN),
    ("eve", DESCRIBE, NONE),
    // The tool sends an empty list of owners, which matches nothing.
    ("alice", "--describe", NONE),
    ("alice", "--describe --owner-principal User:bob", SHOWN),
    ("alice", "--describe --owner-principal User:eve", NONE),
    ("eve", "--create --max-life-time-period -1 --owner-principal User:alice", "DelegationTokenAuthorizationException"),
    (
        "scheduler",
        "--create --max-life-time-period -1 --owner-principal User:bob",
        "DelegationTokenAuthorizationException",
    ),
    ("eve", "--create --max-life-time-period -1 --renewer-principal Group:all", "InvalidPrincipalTypeException"),
    ("SCRAM-SHA-256", CREATE, NOT_ALLOWED),
    ("SCRAM-SHA-512", RENEW, NOT_ALLOWED),
    ("SCRAM-SHA-512", REVOKE, NOT_ALLOWED),
    ("SCRAM-SHA-512", DESCRIBE, NOT_ALLOWED),
    ("eve", RENEW, NOT_A_RENEWER),
    ("scheduler", RENEW, NOT_A_RENEWER),
    ("admin", REVOKE, NOT_A_RENEWER),
    ("alice", "--renew --renew-time-period -1 --hmac AAAA", "DelegationTokenNotFoundException"),
    ("alice", RENEW, "Completed renew operation"),
    ("bob", RENEW, "Completed renew operation"),
];

struct Stage<'a> {
    tools: Tools,
    folder: &'a Path,
    bootstrap: String,
    /// Id and HMAC of the token that was issued last.
    token: (String, String),
}

impl Stage<'_> {
    /// Runs a tool, and returns its output with single spaces between the words.
    fn run(&mut self, tool: &str, who: &str, arguments: &str) -> String {
        let (id, hmac) = &self.token;
        let (mechanism, module) = match who.starts_with("SCRAM") {
            true => {
                (who, format!("scram.ScramLoginModule required username=\"{id}\" password=\"{hmac}\" tokenauth=true"))
            }
            false => ("PLAIN", format!("plain.PlainLoginModule required username={who} password=secret")),
        };
        let settings = self.folder.join("client.properties");
        let jaas = format!("sasl.jaas.config=org.apache.kafka.common.security.{module};");
        std::fs::write(&settings, format!("security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n{jaas}"))
            .unwrap();
        let mut words = vec!["--bootstrap-server", &self.bootstrap, "--command-config", settings.to_str().unwrap()];
        words.extend(arguments.split(' ').map(|word| if word == "HMAC" { hmac } else { word }));
        let Ran { output, errors, .. } = self.tools.run(tool, &words, None).unwrap();
        output.split_whitespace().chain(errors.split_whitespace()).collect::<Vec<_>>().join(" ")
    }

    /// Repeats a command until its output has a text: a broker learns of a change after the controller has answered.
    fn expect(&mut self, tool: &str, who: &str, arguments: &str, expected: &str) -> String {
        let expected = expected.replace("ID HMAC", &format!("{} {}", self.token.0, self.token.1));
        let deadline = Instant::now() + Duration::from_secs(30);
        loop {
            let output = self.run(tool, who, arguments);
            if output.contains(&expected) {
                return output;
            }
            assert!(Instant::now() < deadline, "{who} {arguments}: expected {expected:?} in {output}");
        }
    }

    fn issue(&mut self) {
        let arguments = format!("{CREATE} --owner-principal User:alice --renewer-principal User:bob");
        let output = self.expect("delegation-tokens", "scheduler", &arguments, "MAXDATE");
        let mut row = output.split(' ').skip_while(|word| *word != "MAXDATE").skip(1).map(str::to_owned);
        self.token = (row.next().unwrap(), row.next().unwrap());
    }

    fn play(&mut self) {
        assert_eq!(
            self.expect("topics", "SCRAM-SHA-512", "--list", "of-alice"),
            "of-alice",
            "a token has its owner's rights"
        );
        for (who, arguments, expected) in SCRIPT {
            self.expect("delegation-tokens", who, arguments, expected);
        }
        self.allow(&format!("User:eve --operation Describe --delegation-token {}", self.token.0));
        self.expect("delegation-tokens", "eve", DESCRIBE, SHOWN);
        self.expect("delegation-tokens", "bob", REVOKE, "Completed expire operation");
        self.expect("delegation-tokens", "alice", DESCRIBE, NONE);
        self.expect("topics", "SCRAM-SHA-512", "--list", "Authentication failed");
    }

    fn allow(&mut self, rule: &str) {
        self.expect("acls", "admin", &format!("--add --allow-principal {rule}"), "Adding ACLs");
    }
}

#[test]
fn tokens_behave_as_in_apache_kafka_and_each_broker_accepts_those_of_the_other() {
    let folder = tempfile::tempdir().unwrap();
    let place = Place::separate(folder.path(), &PROPERTIES.lines().collect::<Vec<_>>()).unwrap();
    place.format_by_ottla().unwrap();
    let tools = Tools::start().unwrap();
    let mut stage = Stage { tools, folder: folder.path(), bootstrap: place.bootstrap(), token: Default::default() };
    let timeout = Duration::from_secs(60);

    let mut ours = place.start_ottla().unwrap();
    for topic in ["of-alice", "of-nobody"] {
        stage.expect("topics", "admin", &format!("--create --topic {topic}"), "Created");
    }
    stage.allow("User:alice --operation Describe --topic of-alice");
    stage.allow("User:scheduler --operation CreateTokens --user-principal User:alice");
    stage.allow("User:auditor --operation DescribeTokens --user-principal User:alice");
    stage.issue();
    ours.terminate(timeout).unwrap();

    let mut kafka = place.start_kafka().unwrap();
    stage.play();
    stage.issue();
    kafka.terminate(timeout).unwrap();

    let _ours = place.start_ottla().unwrap();
    stage.play();
}
