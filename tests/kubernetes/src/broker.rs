//! Real brokers for clusters on a control plane without nodes, so that the operator can serve topics and users.
//!
//! Each broker is a process with the certificate that the operator issued. It needs its own loopback address, because
//! the operator always connects to port 9091.

use std::path::PathBuf;

use ottla_harness::ottla_broker::OttlaBroker;
use ottla_harness::process::Process;
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::operator::eventually;
use crate::{Kubectl, own_address};

/// The brokers of a test. Dropping this stops them.
#[derive(Debug)]
pub struct Brokers {
    processes: Vec<Process>,
    folder: TempDir,
    namespace: String,
    /// Each cluster with the address of its broker.
    clusters: Vec<(String, String)>,
}

/// Returns a single-node Kafka resource that manages topics and users.
#[must_use]
pub fn kafka(namespace: &str, name: &str) -> Value {
    let listener = json!({"name": "scram", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "scram-sha-512"}});
    json!({
        "apiVersion": "kafka.strimzi.io/v1",
        "kind": "Kafka",
        "metadata": {"name": name, "namespace": namespace},
        "spec": {
            "kafka": {"replicas": 1, "storage": {"type": "ephemeral"}, "listeners": [listener], "authorization": {"type": "simple"}},
            "entityOperator": {"topicOperator": {}, "userOperator": {}},
        },
    })
}

impl Brokers {
    /// Assigns addresses to the brokers of clusters that [`kafka`] describes. Nothing runs yet.
    ///
    /// # Panics
    /// When temporary files cannot be written.
    #[must_use]
    pub fn new(namespace: &str, clusters: &[String]) -> Brokers {
        let clusters: Vec<_> = clusters.iter().map(|name| (name.clone(), own_address())).collect();
        let lines: Vec<_> = clusters
            .iter()
            .map(|(name, address)| format!("{address} {name}-kafka-bootstrap.{namespace}.svc\n"))
            .collect();
        let folder = tempfile::tempdir().expect("there is room");
        let brokers = Brokers { processes: Vec::new(), folder, namespace: namespace.to_owned(), clusters };
        std::fs::write(brokers.hosts(), lines.concat()).expect("there is room");
        brokers
    }

    /// Returns the hosts file through which an operator finds the brokers.
    #[must_use]
    pub fn hosts(&self) -> PathBuf {
        self.folder.path().join("hosts")
    }

    /// Starts the brokers as soon as an operator has issued their certificates.
    ///
    /// # Panics
    /// When one does not start.
    pub fn start(&mut self, server: &Kubectl) {
        for (cluster, address) in &self.clusters {
            let path = self.folder.path().join(cluster);
            let mut keystore = None;
            eventually("the node has a certificate", || {
                keystore = server.secret_entry(
                    &self.namespace,
                    &format!("{cluster}-kafka-node-certs"),
                    &format!("{cluster}-kafka-0.pem"),
                );
                keystore.is_some()
            });
            std::fs::write(path.with_extension("pem"), keystore.unwrap_or_default()).expect("there is room");
            let own = format!("PLAINTEXT://{address}:19092,CONTROLLER://{address}:19090");
            let mut command = std::process::Command::new(OttlaBroker::binary().expect("the broker is built"));
            command.args([
                "--dev",
                "--metrics",
                &format!("{address}:19404"),
                "--controller-listen",
                &format!("{address}:19090"),
            ]);
            command.arg("--data-dir").arg(&path);
            for setting in [
                &format!("listeners={own},SSL://{address}:9091"),
                &format!("advertised.listeners={own},SSL://{cluster}-kafka-bootstrap.{}.svc:9091", self.namespace),
                "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
                "ssl.keystore.type=PEM",
                &format!("ssl.keystore.location={}.pem", path.display()),
                "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                "super.users=User:ANONYMOUS",
            ] {
                command.args(["--override", setting]);
            }
            let mut process =
                Process::start("ottla-broker", &mut command, &path.with_extension("log")).expect("it starts");
            eventually("the broker listens", || {
                assert!(process.ended().expect("it is our child").is_none(), "{}", process.output());
                std::net::TcpStream::connect((address.as_str(), 9091)).is_ok()
            });
            self.processes.push(process);
        }
    }
}
