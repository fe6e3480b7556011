//! The old cluster: Apache Kafka, with logins for the applications and the mirror, and an open listener for the test.

use std::path::Path;

use anyhow::Result;
use ottla_harness::apache_kafka::{ApacheKafka, Setup};
use ottla_harness::java::{Jars, java};
use ottla_harness::ports;
use ottla_harness::process::Process;
use ottla_test_local::local::TIMEOUT;
use ottla_test_provider::{CLIENT_SECRET, ISSUER, Provider};
use tempfile::TempDir;

/// The password of every user.
pub(crate) const PASSWORD: &str = "the-password-of-every-user";
const SCRAM: &str = "org.apache.kafka.common.security.scram.ScramLoginModule required";
const OAUTH: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearer";

/// A running cluster. Dropping it kills it.
pub(crate) struct Source {
    /// The controller's listener without logins.
    pub(crate) open: String,
    pub(crate) secured: String,
    provider: Option<Provider>,
    pub(crate) processes: Vec<Process>,
    _folder: TempDir,
}

impl Source {
    /// Starts two brokers of Kafka 2.8, which learn of a fence at different times.
    pub(crate) fn with_zookeeper() -> Result<Source> {
        let folder = tempfile::tempdir()?;
        let path = folder.path();
        let [port, open, secured, second_open, second_secured] = ports::free()?;
        let text = format!("dataDir={}/zookeeper\nclientPort={port}\nclientPortAddress=127.0.0.1\n", path.display());
        let main = ["-Dzookeeper.admin.enableServer=false", "org.apache.zookeeper.server.ZooKeeperServerMain"];
        let mut processes = vec![launch(Jars::Kafka2_8, &main, &path.join("zookeeper.properties"), &text)?];
        processes[0].wait_for_port(port, TIMEOUT)?;
        for (id, open, secured) in [(1, open, secured), (2, second_open, second_secured)] {
            let text = format!(
                "{}\nbroker.id={id}\nlog.dirs={}/data-{id}\nzookeeper.connect=127.0.0.1:{port}
                 listeners=PLAINTEXT://127.0.0.1:{open},CLIENT://127.0.0.1:{secured}
                 default.replication.factor=2\nsasl.enabled.mechanisms=SCRAM-SHA-512
                 authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
                shared_properties(),
                path.display()
            );
            let main = ["-Dorg.slf4j.simpleLogger.log.kafka.server.KafkaServer=info", "kafka.Kafka"];
            let mut broker = launch(Jars::Kafka2_8, &main, &path.join(format!("broker-{id}.properties")), &text)?;
            // The first broker thus becomes the controller.
            broker.wait_for_output("] started", TIMEOUT)?;
            processes.push(broker);
        }
        Ok(Source { open: address(open), secured: address(secured), provider: None, processes, _folder: folder })
    }

    /// Starts one node of Kafka 4.3 that accepts tokens and passwords.
    pub(crate) fn with_oauth() -> Result<Source> {
        let folder = tempfile::tempdir()?;
        let provider = Provider::start(None);
        let keys = provider.url("/keys");
        let [open, secured, controller] = ports::free()?;
        let own = format!(
            "listeners=PLAINTEXT://127.0.0.1:{open},CLIENT://127.0.0.1:{secured},CONTROLLER://127.0.0.1:{controller}
             controller.quorum.bootstrap.servers=127.0.0.1:{controller}
             authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
             sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-512\nsasl.oauthbearer.jwks.endpoint.url={keys}
             sasl.oauthbearer.expected.issuer={ISSUER}\nsasl.oauthbearer.expected.audience=kafka
             listener.name.client.oauthbearer.sasl.jaas.config={OAUTH}LoginModule required;
             listener.name.client.oauthbearer.sasl.server.callback.handler.class={OAUTH}ValidatorCallbackHandler"
        );
        let setup = Setup { properties: vec![shared_properties(), own], jars: Jars::Tools, ..Setup::default() };
        ApacheKafka::format(folder.path(), &setup)?;
        let file = folder.path().join("server.properties");
        let allowed = format!("-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={keys}");
        let mut node = launch(Jars::Tools, &[&allowed, "kafka.Kafka"], &file, &std::fs::read_to_string(&file)?)?;
        node.wait_for_port(secured, TIMEOUT)?;
        let provider = Some(provider);
        Ok(Source { open: address(open), secured: address(secured), provider, processes: vec![node], _folder: folder })
    }

    /// Returns a user's value of `CLIENT_LOGIN`.
    pub(crate) fn login(&self, user: &str) -> String {
        match &self.provider {
            Some(provider) => format!("OAUTHBEARER unused {}", provider.token(user)),
            None => format!("SCRAM-SHA-512 {user} {PASSWORD}"),
        }
    }

    /// Returns the mirror's `sasl.jaas.config`.
    pub(crate) fn jaas(&self) -> String {
        match self.provider {
            Some(_) => format!(r#"{OAUTH}LoginModule required clientId="mirror" clientSecret="{CLIENT_SECRET}";"#),
            None => format!(r#"{SCRAM} username="mirror" password="{PASSWORD}";"#),
        }
    }

    /// Returns the file for `--from`.
    pub(crate) fn client_properties(&self) -> String {
        let mechanism = match &self.provider {
            Some(provider) => format!(
                "OAUTHBEARER\nsasl.login.callback.handler.class={OAUTH}LoginCallbackHandler
                 sasl.oauthbearer.token.endpoint.url={}",
                provider.url("/token")
            ),
            None => "SCRAM-SHA-512".to_owned(),
        };
        format!(
            "bootstrap.servers={}\nsecurity.protocol=SASL_PLAINTEXT\nsasl.jaas.config={}\nsasl.mechanism={mechanism}\n",
            self.secured,
            self.jaas()
        )
    }
}

fn shared_properties() -> String {
    format!(
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT
         listener.name.client.scram-sha-512.sasl.jaas.config={SCRAM};
         super.users=User:ANONYMOUS;User:mirror\ngroup.initial.rebalance.delay.ms=0
         offsets.topic.num.partitions=3\noffsets.topic.replication.factor=1\ntransaction.state.log.num.partitions=3
         transaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1"
    )
}

fn launch(jars: Jars, main: &[&str], file: &Path, text: &str) -> Result<Process> {
    std::fs::write(file, text)?;
    Process::start("the old cluster", java(jars)?.arg("-Xmx1g").args(main).arg(file), &file.with_extension("log"))
}

fn address(port: u16) -> String {
    format!("127.0.0.1:{port}")
}
