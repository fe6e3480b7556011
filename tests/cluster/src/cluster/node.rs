//! One node of a test cluster: its program, roles, addresses and configuration.

use std::path::PathBuf;
use std::process::Command;

use anyhow::Result;
use ottla_harness::apache_kafka::as_its_script_does;
use ottla_harness::java::{self, Jars};
use ottla_harness::process::Process;
use ottla_harness::{OttlaBroker, ports};

/// What runs on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Program {
    /// `ottla-broker`.
    Ottla,
    /// Apache Kafka 4.4.
    ApacheKafka,
    /// The release of Apache Kafka that these jars hold.
    ApacheKafkaOf(Jars),
    /// With the JVM's settings of its start script.
    MeasuredApacheKafka,
}

/// A node's roles.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Roles {
    pub(super) broker: bool,
    pub(super) controller: bool,
}

/// Where a node listens.
#[derive(Clone, Debug)]
pub(super) struct Addresses {
    /// For clients, if it is a broker.
    pub(super) clients: String,
    /// For other brokers, if it is one.
    pub(super) brokers: String,
    /// For other nodes, if it is a controller.
    pub(super) controllers: String,
    /// For probes.
    pub(super) http: String,
}

#[derive(Debug)]
pub(super) struct Node {
    pub(super) program: Program,
    pub(super) roles: Roles,
    pub(super) addresses: Addresses,
    pub(super) folder: PathBuf,
    pub(super) process: Option<Process>,
    pub(super) is_paused: bool,
}

impl Program {
    /// Returns the command without its arguments. For Kafka, `class` is the main class.
    pub(super) fn command(self, class: &str) -> Result<Command> {
        match self {
            Program::Ottla => Ok(Command::new(OttlaBroker::binary()?)),
            Program::ApacheKafka => Program::ApacheKafkaOf(Jars::Kafka).command(class),
            Program::ApacheKafkaOf(jars) => {
                let mut command = java::java(jars)?;
                command.args(["-Xmx512m", class]);
                Ok(command)
            }
            Program::MeasuredApacheKafka => {
                let mut command = as_its_script_does(Jars::Kafka, "1G")?;
                command.arg(class);
                Ok(command)
            }
        }
    }
}

impl Roles {
    pub(super) fn name(self) -> &'static str {
        match (self.broker, self.controller) {
            (true, false) => "broker",
            (false, true) => "controller",
            _ => "broker,controller",
        }
    }
}

impl Addresses {
    pub(super) fn free(id: i32) -> Result<Addresses> {
        let host = host(id);
        let [clients, brokers, controllers, http] = ports::free_on(&host)?.map(|port| format!("{host}:{port}"));
        Ok(Addresses { clients, brokers, controllers, http })
    }
}

impl Node {
    pub(super) fn configuration(&self) -> PathBuf {
        self.folder.join("server.properties")
    }

    /// Returns the command that formats the node's directory. Both programs take the same arguments.
    pub(super) fn format_command(&self, cluster_id: &str) -> Result<Command> {
        let mut command = self.program.command("kafka.tools.StorageTool")?;
        command.args(["format", "--cluster-id", cluster_id, "--config"]).arg(self.configuration());
        Ok(command)
    }

    /// Returns the node's own properties, with `added` listeners after its own.
    pub(super) fn properties(&self, id: i32, protocol: &str, added: Vec<String>) -> Vec<String> {
        let Addresses { clients, brokers, controllers, .. } = &self.addresses;
        let mut listeners = Vec::new();
        let mut lines = Vec::new();
        if self.roles.broker {
            listeners.extend([format!("CLIENTS://{clients}"), format!("BROKERS://{brokers}")]);
            lines.push("inter.broker.listener.name=BROKERS".to_owned());
        }
        if self.roles.controller {
            listeners.push(format!("CONTROLLERS://{controllers}"));
        }
        listeners.extend(added);
        lines.extend([
            format!("process.roles={}", self.roles.name()),
            format!("node.id={id}"),
            format!("listeners={}", listeners.join(",")),
            "controller.listener.names=CONTROLLERS".to_owned(),
            format!("listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:{protocol},CONTROLLERS:{protocol}"),
            format!("log.dirs={}", self.folder.join("data").display()),
        ]);
        lines
    }
}

/// Returns the node's loopback address.
pub(super) fn host(id: i32) -> String {
    format!("127.0.0.{}", id + 1)
}
