//! Clients with three implementations of Kerberos log in with tickets of MIT's KDC: Java's, MIT's own (librdkafka, kafka-python,
//! aiokafka) and gokrb5 (sarama, franz-go).

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use ottla_harness::kdc::{Kdc, REALM};
use ottla_harness::process::Process;
use ottla_harness::{OttlaBroker, ports, separate};
use ottla_test_clients::place::said;
use ottla_test_clients::{Client, Record, client};

const SERVICE: &str = "kafka/localhost";
const TIMEOUT: Duration = Duration::from_secs(60);

/// A broker on which only `User:alice` may do anything. Her Kerberos name is `Alice/laptop`.
struct Stage {
    kdc: Kdc,
    broker: OttlaBroker,
    bootstrap: String,
    alice: PathBuf,
    folder: tempfile::TempDir,
}

fn jaas(keytab: &Path, principal: &str) -> String {
    format!(
        "sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true serviceName=kafka \
         keyTab=\"{}\" principal=\"{principal}@{REALM}\";",
        keytab.display()
    )
}

/// Runs a Python client with Debian's interpreter, which has the module `gssapi`. From PyPI it would have to be compiled.
fn with_debian_python(client: &Command) -> Command {
    let print_libraries = ["-c", "import sysconfig; print(sysconfig.get_path('purelib'))"];
    let libraries = said(Command::new(client.get_program()).args(print_libraries)).unwrap();
    let mut command = Command::new("/usr/bin/python3");
    command.args(client.get_args()).env("PYTHONPATH", libraries.trim());
    command
}

impl Stage {
    fn start() -> Stage {
        let folder = tempfile::tempdir().unwrap();
        let kdc = Kdc::start(folder.path()).unwrap();
        kdc.add("http/localhost", "broker.keytab").unwrap();
        let (keytab, alice) =
            (kdc.add(SERVICE, "broker.keytab").unwrap(), kdc.add("Alice/laptop", "alice.keytab").unwrap());
        let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
        let [broker, controller] = separate::configure(folder.path(), &[authorizer.to_owned()]).unwrap();
        // The broker does not log in to its controller.
        controller.set("super.users=User:alice;User:ANONYMOUS").unwrap();
        let port = broker.port;
        let [replication] = ports::free().unwrap();
        let properties = format!(
            "listeners=CLIENTS://127.0.0.1:{port},REPLICATION://127.0.0.1:{replication}
            advertised.listeners=CLIENTS://localhost:{port},REPLICATION://127.0.0.1:{replication}
            listener.security.protocol.map=CLIENTS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT,REPLICATION:PLAINTEXT
            super.users=User:alice
            sasl.kerberos.principal.to.local.rules=RULE:[2:$1@$0](.*@{REALM})s/@.*///L
            listener.name.clients.gssapi.{}",
            jaas(&keytab, SERVICE)
        );
        broker.set(&properties).unwrap();
        let broker = separate::start_ottla(&[broker, controller]).unwrap();
        Stage { kdc, broker, bootstrap: format!("localhost:{port}"), alice, folder }
    }

    fn produce(&self, who: Client) {
        let (settings, krb5) = (self.folder.path().join("client.properties"), self.kdc.configuration());
        let mut command = who.command().unwrap();
        if matches!(who, Client::KafkaPython | Client::Aiokafka) {
            command = with_debian_python(&command);
            command.env("KRB5_CLIENT_KTNAME", &self.alice).env("KRB5CCNAME", "MEMORY:python");
        }
        if matches!(who, Client::Java) {
            std::fs::write(
                &settings,
                format!("security.protocol=SASL_PLAINTEXT\n{}", jaas(&self.alice, "Alice/laptop")),
            )
            .unwrap();
            let options = format!("-Djava.security.krb5.conf={}", krb5.display());
            command.env("CLIENT_SETTINGS", settings).env("JDK_JAVA_OPTIONS", options);
        } else {
            command
                .env("CLIENT_LOGIN", format!("GSSAPI Alice/laptop@{REALM} {}", self.alice.display()))
                .env("KRB5_CONFIG", krb5);
        }
        let records = [Record { value: Some(format!("{who:?}")), ..Record::default() }];
        let produced = client::produce(command, &self.bootstrap, "flights", "none", &records);
        produced.unwrap_or_else(|error| panic!("{who:?}: {error:#}\n{}", self.broker.logs()));
    }

    fn consumer(&self, keytab: &Path, service: &str) -> Command {
        let mut kcat = self.kdc.kcat(keytab, service);
        kcat.args(["-b", &self.bootstrap, "-m", "60", "-C", "-t", "flights", "-e", "-q"]);
        kcat
    }

    fn consume(&self) -> String {
        said(&mut self.consumer(&self.alice, "kafka"))
            .unwrap_or_else(|error| panic!("{error:#}\n{}", self.broker.logs()))
    }

    fn refuses(&mut self, keytab: &Path, service: &str, reason: &str) {
        let _kcat =
            Process::start("kcat", &mut self.consumer(keytab, service), &self.folder.path().join("kcat.log")).unwrap();
        self.broker.process.wait_for_output(reason, TIMEOUT).unwrap();
    }
}

#[test]
fn clients_log_in_with_kerberos_while_the_service_key_changes() {
    let mut stage = Stage::start();
    let clients = [Client::Java, Client::Sarama, Client::KafkaPython, Client::Aiokafka, Client::Franz];
    clients.into_iter().for_each(|client| stage.produce(client));
    let written = clients.map(|client| format!("{client:?}\n")).concat();
    assert_eq!(stage.consume(), written);
    for (changes, encryption) in ["aes128-sha1", "aes128-sha2", "aes256-sha2"].into_iter().enumerate() {
        stage.kdc.change_key(SERVICE, "broker.keytab", encryption).unwrap();
        let deadline = Instant::now() + TIMEOUT;
        while stage.broker.logs().matches("loaded a changed keytab").count() <= changes {
            assert!(Instant::now() < deadline, "{}", stage.broker.logs());
            std::thread::sleep(Duration::from_millis(50));
        }
        assert_eq!(stage.consume(), written, "{encryption}");
    }
    std::fs::write(stage.folder.path().join("broker.keytab"), "damaged").unwrap();
    stage.broker.process.wait_for_output("the previous keys stay in use", TIMEOUT).unwrap();
    stage.produce(Client::Java);
}

#[test]
fn a_ticket_needs_the_right_service_key_and_name() {
    let mut stage = Stage::start();
    let (alice, bob) = (stage.alice.clone(), stage.kdc.add("bob", "bob.keytab").unwrap());
    let eve = stage.kdc.add("Eve/laptop", "eve.keytab").unwrap();
    stage.refuses(
        &alice,
        "http",
        "the ticket is for http/localhost@OTTLA.TEST, which is not a principal of this listener",
    );
    stage.refuses(&bob, "kafka", "gives no short name for bob@OTTLA.TEST");
    stage.refuses(&eve, "kafka", "User:eve is Denied");
    stage.kdc.change_key(SERVICE, "lost.keytab", "aes256-sha1").unwrap();
    stage.refuses(&alice, "kafka", "the keytab may be out of date");
}
