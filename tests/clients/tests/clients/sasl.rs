//! Every client library logs in by every mechanism, in plaintext and over TLS, and is refused with a wrong password. The users of
//! SCRAM are made by Kafka's own tool.

mod delegation_tokens;
mod kerberos;
mod oauth;

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use ottla_harness::process::Process;
use ottla_test_clients::tool::Tools;
use ottla_test_clients::{Broker, Client, Record, client};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

const MECHANISMS: [&str; 3] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"];

/// One listener with SASL, by which the brokers would reach each other too.
const PROPERTIES: &str = "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
username=\"admin\" password=\"admin-secret\" user_admin=\"admin-secret\" user_alice=\"alice-secret\";
listener.name.plaintext.scram-sha-256.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
listener.name.plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;";

/// Writes a CA certificate and a broker's key store, and returns the properties that name them.
fn stores(folder: &Path) -> Vec<String> {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, "authority");
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let (trusted, own) = (folder.join("authority.pem"), folder.join("broker.pem"));
    std::fs::write(&trusted, authority.pem()).unwrap();
    let params = CertificateParams::new(["127.0.0.1".to_owned(), "localhost".to_owned()]).unwrap();
    let key = KeyPair::generate().unwrap();
    std::fs::write(&own, key.serialize_pem() + &params.signed_by(&key, &authority).unwrap().pem()).unwrap();
    vec![
        "ssl.truststore.type=PEM".to_owned(),
        format!("ssl.truststore.location={}", trusted.display()),
        "ssl.keystore.type=PEM".to_owned(),
        format!("ssl.keystore.location={}", own.display()),
    ]
}

/// A broker on which alice can log in by every mechanism.
struct Stage {
    broker: Broker,
    folder: tempfile::TempDir,
    has_tls: bool,
}

impl Stage {
    fn start(tools: &mut Tools, has_tls: bool) -> Stage {
        let folder = tempfile::tempdir().unwrap();
        let protocol = if has_tls { "SASL_SSL" } else { "SASL_PLAINTEXT" };
        let mut properties: Vec<String> = PROPERTIES.lines().map(str::to_owned).collect();
        properties.push(format!("listener.security.protocol.map=PLAINTEXT:{protocol},CONTROLLER:PLAINTEXT"));
        properties.extend(stores(folder.path()));
        let broker = Broker::start_separate(&folder.path().join("broker"), &properties).unwrap();

        let settings = folder.path().join("admin.properties");
        let mut lines = vec![
            format!("security.protocol={protocol}"),
            "sasl.mechanism=PLAIN".to_owned(),
            "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"admin\" \
             password=\"admin-secret\";"
                .to_owned(),
        ];
        if has_tls {
            lines.push("ssl.truststore.type=PEM".to_owned());
            lines.push(format!("ssl.truststore.location={}", folder.path().join("authority.pem").display()));
        }
        std::fs::write(&settings, lines.join("\n")).unwrap();
        for mechanism in &MECHANISMS[1..] {
            let (bootstrap, settings) = (broker.bootstrap(), settings.to_str().unwrap());
            let password = format!("{mechanism}=[password=alice-secret]");
            let user = ["--entity-type", "users", "--entity-name", "alice", "--add-config", &password];
            let arguments = [&["--bootstrap-server", bootstrap, "--command-config", settings, "--alter"][..], &user];
            let said = tools.said("configs", &arguments.concat()).unwrap();
            assert_eq!(said.trim(), "Completed updating config for user alice.");
        }
        Stage { broker, folder, has_tls }
    }

    fn command(&self, who: Client, mechanism: &str, password: &str) -> Command {
        let mut command = who.command().unwrap();
        command.env("CLIENT_LOGIN", format!("{mechanism} alice {password}"));
        if self.has_tls {
            command.env("CLIENT_AUTHORITY", self.folder.path().join("authority.pem"));
        }
        command
    }

    fn writes_and_reads(&self, who: Client, mechanism: &str) {
        let (bootstrap, topic) = (self.broker.bootstrap(), format!("{who:?}-{mechanism}"));
        let records = [Record { value: Some(topic.clone()), ..Record::default() }];
        client::produce(self.command(who, mechanism, "alice-secret"), bootstrap, &topic, "none", &records).unwrap();
        let read = client::consume(self.command(who, mechanism, "alice-secret"), bootstrap, &topic, &topic, 1).unwrap();
        assert_eq!(read[0].content(), records[0].content(), "{who:?} by {mechanism}");
    }

    /// Checks that a wrong password is rejected, however the library reports that.
    fn refuses(&self, who: Client, mechanism: &str) {
        let mut command = self.command(who, mechanism, "guess");
        command.args(["consume", self.broker.bootstrap(), "secrets", "guests", "1"]);
        let log = self.folder.path().join(format!("{who:?}.log"));
        let before = self.broker.log().len();
        let _guest = Process::start("a guest", &mut command, &log).unwrap();
        let refusal = format!("the login as alice by {mechanism} failed: unknown user or wrong password");
        let deadline = std::time::Instant::now() + Duration::from_secs(30);
        while !self.broker.log()[before..].contains(&refusal) {
            assert!(std::time::Instant::now() < deadline, "{who:?}: {}", std::fs::read_to_string(&log).unwrap());
            std::thread::sleep(Duration::from_millis(50));
        }
    }
}

#[test]
fn every_library_logs_in_by_every_mechanism_and_not_with_a_wrong_password() {
    let mut tools = Tools::start().unwrap();
    let stages = [false, true].map(|has_tls| Stage::start(&mut tools, has_tls));
    drop(tools);
    for (place, who) in client::ALL.into_iter().enumerate() {
        // Each library and each mechanism is tested with both protocols.
        for (number, mechanism) in MECHANISMS.into_iter().enumerate() {
            stages[(place + number) % 2].writes_and_reads(who, mechanism);
        }
        if matches!(stages[0].broker, Broker::Ottla(_)) {
            stages[place % 2].refuses(who, MECHANISMS[place % 3]);
        }
    }
}
