//! The processes of one cluster. Each has its own `server.properties`, is formatted like a real installation, and can
//! be signalled and restarted on the same addresses.
//!
//! Every node has its own loopback address.

mod distance;
mod node;
mod replace;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use ottla_harness::process::Process;
use ottla_harness::{OttlaBroker, http};
use ottla_test_clients::Peer;
use ottla_test_clients::place::said;
use tempfile::TempDir;

pub use self::node::Program;
use self::node::{Addresses, Node, Roles, host};
use crate::certificates::Authority;
use crate::leader::connect;
use crate::questions::{self, Partition};
use crate::{TIMEOUT, until};

/// Short sessions, so that tests do not wait long for a dead broker to be fenced. Benchmarks use the defaults.
const SESSIONS: [&str; 2] = ["broker.heartbeat.interval.ms=300", "broker.session.timeout.ms=3000"];

/// The property for tests that kill no broker. A broker that stalls then keeps its leaderships and stays in sync.
pub const LONG_SESSIONS: &str = "broker.session.timeout.ms=60000";

/// The prefix of a property that adds listeners to those of the node.
const ADDED_LISTENERS: &str = "listeners+=";

/// The nodes of a cluster and the protocol between them. Clients always connect in plaintext.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Shape {
    /// This many combined nodes, in plaintext.
    Combined(i32),
    /// Separate controllers and brokers, with mutual TLS.
    Separate {
        /// Their ids begin at 1.
        controllers: i32,
        /// Their ids follow.
        brokers: i32,
    },
    /// Three nodes that are controllers and brokers, in plaintext; the second is Apache Kafka.
    Mixed,
    /// This many combined nodes of Apache Kafka, in plaintext.
    Apache(i32),
    /// Three brokers and three controllers as Strimzi runs them: a static quorum, mutual TLS and default timeouts.
    Static {
        /// The program of all nodes at first.
        program: Program,
        /// Three nodes instead of six.
        is_combined: bool,
        /// The storage tool's arguments for feature levels other than its defaults.
        levels: &'static [&'static str],
    },
    /// Three combined nodes in plaintext with default settings, for benchmarks.
    Measured {
        /// Apache Kafka instead of ours.
        is_apache: bool,
    },
    /// Any number of combined nodes with default settings, for benchmarks.
    Uniform {
        /// The program of all nodes.
        program: Program,
        /// The number of nodes.
        count: i32,
        /// Mutual TLS between the nodes instead of plaintext.
        has_tls: bool,
    },
}

/// A cluster. Dropping it kills its processes; after a failed test its folder stays, with the logs of all of them.
#[derive(Debug)]
pub struct Cluster {
    id: String,
    is_static: bool,
    folder: TempDir,
    nodes: BTreeMap<i32, Node>,
}

impl Shape {
    fn roles(self) -> Vec<Roles> {
        let many = |count: i32, broker, controller| (0..count).map(move |_| Roles { broker, controller });
        match self {
            Shape::Combined(count) | Shape::Apache(count) | Shape::Uniform { count, .. } => {
                many(count, true, true).collect()
            }
            Shape::Mixed | Shape::Measured { .. } | Shape::Static { is_combined: true, .. } => {
                many(3, true, true).collect()
            }
            Shape::Static { is_combined: false, .. } => Shape::Separate { controllers: 3, brokers: 3 }.roles(),
            Shape::Separate { controllers, brokers } => {
                many(controllers, false, true).chain(many(brokers, true, false)).collect()
            }
        }
    }

    fn protocol(self) -> &'static str {
        match self {
            Shape::Combined(_) | Shape::Apache(_) | Shape::Mixed | Shape::Measured { .. } => "PLAINTEXT",
            Shape::Separate { .. } | Shape::Static { .. } | Shape::Uniform { has_tls: true, .. } => "SSL",
            Shape::Uniform { has_tls: false, .. } => "PLAINTEXT",
        }
    }

    fn program(self, id: i32) -> Program {
        match self {
            Shape::Mixed if id == 2 => Program::ApacheKafka,
            Shape::Apache(_) => Program::ApacheKafka,
            Shape::Measured { is_apache: true } => Program::MeasuredApacheKafka,
            Shape::Static { program, .. } | Shape::Uniform { program, .. } => program,
            _ => Program::Ottla,
        }
    }

    /// Returns the settings that override either program's defaults.
    fn settings(self) -> Vec<String> {
        match self {
            Shape::Measured { .. } | Shape::Static { .. } | Shape::Uniform { .. } => Vec::new(),
            _ => SESSIONS.map(str::to_owned).to_vec(),
        }
    }
}

impl Cluster {
    /// Writes the configurations, formats all directories and starts all nodes.
    ///
    /// # Errors
    /// When the binary is missing or refuses a configuration.
    pub fn start(shape: Shape) -> Result<Cluster> {
        Cluster::start_with(shape, |_| Vec::new())
    }

    /// Like [`Cluster::start`], with additional properties for each node id. `listeners+=…` adds listeners.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn start_with(shape: Shape, more: impl Fn(i32) -> Vec<String>) -> Result<Cluster> {
        let mut cluster = Cluster::formatted(shape, more)?;
        for id in cluster.ids() {
            cluster.start_node(id)?;
        }
        Ok(cluster)
    }

    /// Like [`Cluster::start_with`], but starts no node.
    ///
    /// # Errors
    /// As [`Cluster::start`].
    pub fn formatted(shape: Shape, more: impl Fn(i32) -> Vec<String>) -> Result<Cluster> {
        let folder = tempfile::tempdir().context("make a folder for the cluster")?;
        let is_static = matches!(shape, Shape::Static { .. });
        let mut cluster = Cluster { id: new_id()?, is_static, folder, nodes: BTreeMap::new() };
        for (id, roles) in (1..).zip(shape.roles()) {
            let folder = cluster.folder.path().join(format!("node-{id}"));
            std::fs::create_dir_all(&folder).with_context(|| format!("make {}", folder.display()))?;
            let (program, addresses) = (shape.program(id), Addresses::free(id)?);
            let node = Node { program, roles, addresses, folder, process: None, is_paused: false };
            cluster.nodes.insert(id, node);
        }
        cluster.format(shape, more)?;
        Ok(cluster)
    }

    /// Writes the configurations and formats the directories, those of controllers with all voters.
    fn format(&self, shape: Shape, more: impl Fn(i32) -> Vec<String>) -> Result<()> {
        let protocol = shape.protocol();
        let authority = Authority::new(self.folder.path())?;
        let controllers = || self.nodes.iter().filter(|(_, node)| node.roles.controller);
        let quorum: Vec<&str> = controllers().map(|(_, node)| node.addresses.controllers.as_str()).collect();
        let voters = controllers().map(|(id, node)| Ok(format!("{id}@{}:{}", node.addresses.controllers, new_id()?)));
        let voters = voters.collect::<Result<Vec<String>>>()?.join(",");
        for (&id, node) in &self.nodes {
            let mut more = more(id);
            let added = more.extract_if(.., |line| line.starts_with(ADDED_LISTENERS));
            let added = added.map(|line| line[ADDED_LISTENERS.len()..].to_owned()).collect();
            let mut lines = node.properties(id, protocol, added);
            lines.extend(shape.settings());
            lines.extend(more);
            lines.push(format!("controller.quorum.bootstrap.servers={}", quorum.join(",")));
            if protocol == "SSL" {
                lines.extend(authority.properties(id, &host(id))?);
            }
            if self.is_static {
                lines = self.as_with_strimzi(lines);
            }
            let file = node.configuration();
            std::fs::write(&file, lines.join("\n") + "\n").with_context(|| format!("write {}", file.display()))?;
            let mut command = node.format_command(&self.id)?;
            if let Shape::Static { levels, .. } = shape {
                command.args(levels);
            } else if node.roles.controller {
                command.args(["--initial-controllers", &voters]);
            }
            said(&mut command)?;
        }
        Ok(())
    }

    /// Returns the folder that is kept when a test fails.
    pub fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// Keeps the folder, with the logs of all nodes, after the cluster is dropped.
    pub fn keep_folder(&mut self) {
        self.folder.disable_cleanup(true);
    }

    /// The ids of all nodes.
    pub fn ids(&self) -> Vec<i32> {
        self.nodes.keys().copied().collect()
    }

    /// Where clients reach the brokers, by their ids.
    pub fn brokers(&self) -> BTreeMap<i32, String> {
        let brokers = self.nodes.iter().filter(|(_, node)| node.roles.broker);
        brokers.map(|(&id, node)| (id, node.addresses.clients.clone())).collect()
    }

    /// Where other nodes reach a controller.
    pub fn controller_address(&self, id: i32) -> &str {
        &self.nodes[&id].addresses.controllers
    }

    /// Returns the address of a broker's listener for other brokers.
    pub fn replication_address(&self, id: i32) -> &str {
        &self.nodes[&id].addresses.brokers
    }

    /// Returns the address of a node's probes and metrics.
    pub fn metrics_address(&self, id: i32) -> &str {
        &self.nodes[&id].addresses.http
    }

    /// The processes that run.
    pub fn process_ids(&self) -> Vec<u32> {
        self.nodes.values().filter_map(|node| Some(node.process.as_ref()?.id())).collect()
    }

    /// Starts a stopped node, without waiting until it serves.
    ///
    /// # Errors
    /// When the binary is missing.
    pub fn start_node(&mut self, id: i32) -> Result<()> {
        self.start_node_through(id, |command| command)
    }

    /// Like [`Cluster::start_node`], with the command that `wrap` returns. Its process must become the node.
    ///
    /// # Errors
    /// When the command cannot be started.
    pub fn start_node_through(&mut self, id: i32, wrap: impl FnOnce(Command) -> Command) -> Result<()> {
        let node = self.node(id)?;
        ensure!(node.process.is_none(), "node {id} runs already");
        let mut command = node.program.command("kafka.Kafka")?;
        match node.program {
            Program::Ottla => {
                command.arg("--config").arg(node.configuration()).args(["--metrics", &node.addresses.http]);
            }
            Program::ApacheKafka | Program::ApacheKafkaOf(_) | Program::MeasuredApacheKafka => {
                command.arg(node.configuration());
            }
        }
        node.process = Some(Process::start(&format!("node {id}"), &mut wrap(command), &node.folder.join("log"))?);
        Ok(())
    }

    /// Kills a node (SIGKILL).
    ///
    /// # Errors
    /// When it does not run.
    pub fn kill_node(&mut self, id: i32) -> Result<()> {
        self.take(id)?.kill()
    }

    /// Stops a node with SIGTERM, and expects a clean exit.
    ///
    /// # Errors
    /// When it does not, or takes too long; with the end of its log.
    pub fn end_node(&mut self, id: i32) -> Result<()> {
        self.end_node_within(id, TIMEOUT)
    }

    /// Like [`Cluster::end_node`], with another timeout.
    ///
    /// # Errors
    /// As [`Cluster::end_node`].
    pub fn end_node_within(&mut self, id: i32, timeout: Duration) -> Result<()> {
        let status = self.take(id)?.terminate(timeout)?;
        // A JVM exits with 128 plus the signal after its shutdown hooks have run.
        let clean = if self.node(id)?.program == Program::Ottla { 0 } else { 143 };
        ensure!(status.code() == Some(clean), "node {id} ended with {status}");
        Ok(())
    }

    /// Pauses a node with SIGSTOP. It keeps its connections but does not respond.
    ///
    /// # Errors
    /// When it does not run.
    pub fn pause_node(&mut self, id: i32) -> Result<()> {
        self.signal(id, "STOP")?;
        let node = self.node(id)?;
        node.is_paused = true;
        // The other threads keep running until the thread that receives the signal is scheduled.
        let status = format!("/proc/{}/status", node.process.as_ref().context("find the process")?.id());
        let is_stopped = || Ok(std::fs::read_to_string(&status)?.contains("State:\tT").then_some(()));
        until(&format!("node {id} is paused"), is_stopped)
    }

    /// Resumes a paused node with SIGCONT.
    ///
    /// # Errors
    /// When it does not run.
    pub fn resume_node(&mut self, id: i32) -> Result<()> {
        self.signal(id, "CONT")?;
        self.node(id)?.is_paused = false;
        Ok(())
    }

    /// Creates a topic with this `min.insync.replicas`.
    ///
    /// # Errors
    /// When the topic is not created in time.
    pub fn create(&mut self, topic: &str, partitions: i32, replicas: i16, in_sync_min: usize) -> Result<()> {
        self.ask(&format!("{topic} is made"), |peer| {
            questions::create(peer, topic, partitions, replicas, in_sync_min).map(Some)
        })?;
        self.wait_until_in_sync(topic)
    }

    /// The partitions of a topic.
    ///
    /// # Errors
    /// When no broker knows it in time.
    pub fn partitions(&mut self, topic: &str) -> Result<Vec<Partition>> {
        self.ask(&format!("somebody knows {topic}"), |peer| {
            Ok(Some(questions::partitions(peer, topic)?).filter(|partitions| !partitions.is_empty()))
        })
    }

    /// Returns the active controller, among the running nodes.
    ///
    /// # Errors
    /// When none is elected in time.
    pub fn active_controller(&mut self) -> Result<i32> {
        let running = self.running();
        self.ask("a controller is elected", |peer| {
            let leader = questions::quorum(peer)?.map(|(leader, _)| leader);
            Ok(leader.filter(|leader| running.contains(leader)))
        })
    }

    /// Waits until every node passes its readiness probe and every broker reports all replicas of the topic in sync.
    ///
    /// # Errors
    /// When that does not happen in time.
    pub fn wait_until_in_sync(&mut self, topic: &str) -> Result<()> {
        let brokers = self.brokers();
        let nodes = self.nodes.iter().filter(|(_, node)| node.program == Program::Ottla);
        let probes: Vec<(i32, String)> = nodes.map(|(&id, node)| (id, node.addresses.http.clone())).collect();
        let attempt = || {
            for (id, address) in &probes {
                ensure!(is_ready(address)?, "node {id} is not ready");
            }
            for address in brokers.values() {
                let known = questions::partitions(&mut connect(address)?, topic)?;
                let is_in_sync = |partition: &Partition| partition.in_sync.len() == partition.replicas.len();
                ensure!(!known.is_empty() && known.iter().all(is_in_sync), "{address} knows of {known:?}");
            }
            Ok(Some(()))
        };
        self.or_who_ended(|| until(&format!("all nodes are ready and all replicas of {topic} in sync"), attempt))
    }

    /// Asks the running brokers in turn until one of them has the answer.
    fn ask<T>(&mut self, what: &str, mut question: impl FnMut(&mut Peer) -> Result<Option<T>>) -> Result<T> {
        let (running, brokers) = (self.running(), self.brokers());
        let brokers: Vec<&String> = brokers.iter().filter(|(id, _)| running.contains(id)).map(|(_, at)| at).collect();
        let mut turns = brokers.iter().cycle();
        self.or_who_ended(|| until(what, || question(&mut connect(turns.next().context("find a running broker")?)?)))
    }

    /// Runs `act`. If it fails and a node has exited unexpectedly, reports that as the cause.
    fn or_who_ended<T>(&mut self, act: impl FnOnce() -> Result<T>) -> Result<T> {
        let done = act();
        if done.is_err() {
            self.all_run()?;
        }
        done
    }

    fn running(&self) -> Vec<i32> {
        let running = self.nodes.iter().filter(|(_, node)| node.process.is_some() && !node.is_paused);
        running.map(|(&id, _)| id).collect()
    }

    /// Fails with the end of its log if a node has exited unexpectedly.
    ///
    /// # Errors
    /// When a node has exited.
    pub fn all_run(&mut self) -> Result<()> {
        for (id, node) in &mut self.nodes {
            let Some(process) = &mut node.process else { continue };
            if let Some(status) = process.ended()? {
                let told = process.output();
                let lines: Vec<&str> = told.lines().collect();
                let last = lines[lines.len().saturating_sub(25)..].join("\n");
                bail!("node {id} ended by itself ({status}); the end of its log:\n{last}");
            }
        }
        Ok(())
    }

    /// Returns the value of a node's metric, named with its labels as on the metrics page.
    ///
    /// # Errors
    /// When the node does not answer or has no such metric.
    pub fn metric(&self, id: i32, name: &str) -> Result<f64> {
        let page = http::get(&self.nodes[&id].addresses.http, "/metrics")?;
        let value =
            page.lines().find_map(|line| line.strip_prefix(name)).with_context(|| format!("find {name} in {page}"))?;
        value.trim().parse().with_context(|| format!("read {name}"))
    }

    /// Returns the errors and non-fatal panics that our nodes logged.
    pub fn complaints(&self) -> Vec<String> {
        let ours = self.nodes.values().filter(|node| node.program == Program::Ottla);
        let logs = ours.filter_map(|node| node.process.as_ref()).map(Process::output);
        let is_complaint = |line: &&str| ["ERROR", "panicked"].iter().any(|word| line.contains(word));
        logs.flat_map(|log| log.lines().filter(is_complaint).map(str::to_owned).collect::<Vec<_>>()).collect()
    }

    /// The bytes of a partition's segments, one after the other, in the directory of a broker.
    ///
    /// # Errors
    /// When they cannot be read.
    pub fn files_of(&self, id: i32, topic: &str, partition: usize) -> Result<Vec<u8>> {
        let folder = self.nodes[&id].folder.join("data").join(format!("{topic}-{partition}"));
        let entries = std::fs::read_dir(&folder).with_context(|| format!("list {}", folder.display()))?;
        let mut segments: Vec<PathBuf> = entries.map(|entry| Ok(entry?.path())).collect::<std::io::Result<_>>()?;
        segments.retain(|path| path.extension().is_some_and(|extension| extension == "log"));
        segments.sort();
        let mut bytes = Vec::new();
        for segment in segments {
            bytes.extend(std::fs::read(&segment).with_context(|| format!("read {}", segment.display()))?);
        }
        Ok(bytes)
    }

    fn signal(&mut self, id: i32, signal: &str) -> Result<()> {
        let process = self.node(id)?.process.as_ref();
        process.with_context(|| format!("node {id} does not run"))?.signal(signal)
    }

    fn node(&mut self, id: i32) -> Result<&mut Node> {
        self.nodes.get_mut(&id).with_context(|| format!("find node {id}"))
    }

    fn take(&mut self, id: i32) -> Result<Process> {
        self.node(id)?.process.take().with_context(|| format!("node {id} does not run"))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.folder.disable_cleanup(true);
            eprintln!("the logs and data of the cluster are in {}", self.folder.path().display());
        }
    }
}

/// Returns whether the node at this address passes its readiness probe.
fn is_ready(address: &str) -> Result<bool> {
    Ok(http::get(address, "/readyz")?.starts_with("HTTP/1.1 200"))
}

fn new_id() -> Result<String> {
    Ok(said(Command::new(OttlaBroker::binary()?).arg("random-uuid"))?.trim().to_owned())
}
