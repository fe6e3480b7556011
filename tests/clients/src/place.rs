//! A cluster's fixed directories, properties and ports, on which Ottla and Apache Kafka are started in turn.
//! `ottla_harness` picks new ports at every start, so a client could not reconnect.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use ottla_harness::apache_kafka::{CLUSTER_ID, Setup, render_properties};
use ottla_harness::java::{self, Jars};
use ottla_harness::process::Process;
use ottla_harness::separate::{self, Node};
use ottla_harness::{OttlaBroker, ports};

use crate::broker::{NO_REBALANCE_DELAY, await_metadata};

/// How long a start may take; the machine may be busy.
const START_MAX: Duration = Duration::from_secs(120);

/// The configuration of a cluster with one broker; nothing runs there until it is started.
#[derive(Debug)]
pub struct Place {
    broker: Node,
    /// The controller, unless the broker has that role too.
    controller: Option<Node>,
    quorum: Quorum,
}

/// [`Place::new`] or [`Place::separate`], for a scenario that runs on both.
pub type Layout = fn(&Path, &[&str]) -> Result<Place>;

/// The processes that run on a [`Place`]. Dropping this kills them.
#[derive(Debug)]
pub struct Running {
    broker: Process,
    controller: Option<Process>,
}

/// How the configuration names the voters of the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Quorum {
    /// `controller.quorum.bootstrap.servers`; the voters are in the log, as Kafka formats by default now.
    InTheLog,
    /// `controller.quorum.voters`, as before KIP-853. The log has no voters, and kraft.version is 0.
    Static,
}

impl Place {
    /// Writes the configuration of a combined node with its data in `folder/data`.
    ///
    /// # Errors
    /// When the folder cannot be written or no ports are free.
    pub fn new(folder: &Path, properties: &[&str]) -> Result<Place> {
        Place::over(folder, &folder.join("data"), properties)
    }

    /// Like [`Place::new`], with a [separate] controller. Both nodes must be formatted before they start.
    ///
    /// # Errors
    /// When the folder cannot be written or no ports are free.
    pub fn separate(folder: &Path, properties: &[&str]) -> Result<Place> {
        let [broker, controller] = separate::configure(folder, &without_rebalance_delay(properties))?;
        Ok(Place { broker, controller: Some(controller), quorum: Quorum::InTheLog })
    }

    /// Changes the configuration to a static quorum.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn with_static_voters(self) -> Result<Place> {
        let voter = if self.controller.is_some() { separate::CONTROLLER_ID } else { 1 };
        for Node { file, .. } in self.nodes() {
            let text = std::fs::read_to_string(file).with_context(|| format!("read {}", file.display()))?;
            let text = text.replace("quorum.bootstrap.servers=", &format!("quorum.voters={voter}@"));
            std::fs::write(file, text).with_context(|| format!("write {}", file.display()))?;
        }
        Ok(Place { quorum: Quorum::Static, ..self })
    }

    /// Like [`Place::new`], on another node's data directory, to test that both cannot run at once.
    ///
    /// # Errors
    /// When the folder cannot be written or no ports are free.
    pub fn over(folder: &Path, data: &Path, properties: &[&str]) -> Result<Place> {
        let [port, controller] = ports::free()?;
        std::fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))?;
        let setup = Setup { properties: without_rebalance_delay(properties), ..Setup::default() };
        let file = folder.join("server.properties");
        std::fs::write(&file, render_properties(port, controller, data, &setup))
            .with_context(|| format!("write {}", file.display()))?;
        let broker = Node { file, data: data.to_owned(), port, is_controller: true };
        Ok(Place { broker, controller: None, quorum: Quorum::InTheLog })
    }

    /// Where clients bootstrap.
    pub fn bootstrap(&self) -> String {
        self.broker.address()
    }

    /// Waits until the broker knows all committed metadata. Needs a plaintext listener.
    ///
    /// # Errors
    /// When it does not catch up.
    pub fn await_metadata(&self) -> Result<()> {
        await_metadata(&self.bootstrap())
    }

    /// The data directory of the broker.
    pub fn data(&self) -> PathBuf {
        self.broker.data.clone()
    }

    /// Returns the broker, and its controller if that is separate.
    pub fn nodes(&self) -> impl Iterator<Item = &Node> {
        std::iter::once(&self.broker).chain(&self.controller)
    }

    /// Starts ours; it serves when this returns.
    ///
    /// # Errors
    /// When it does not; with the end of its log.
    pub fn start_ottla(&self) -> Result<Running> {
        self.start(|node| {
            let (mut command, http) = ottla(node)?;
            let mut process = Process::start("ottla-broker", &mut command, &node.file.with_extension("ottla.log"))?;
            process.wait_for_port(node.port, START_MAX)?;
            if self.controller.is_some() {
                separate::wait_until_ready(&mut process, &http)?;
            }
            Ok(process)
        })
    }

    /// Starts Apache Kafka 4.4; it serves when this returns.
    ///
    /// # Errors
    /// When it does not; with the end of its log.
    pub fn start_kafka(&self) -> Result<Running> {
        self.start(|node| {
            let mut process =
                Process::start("Apache Kafka", &mut kafka(node)?, &node.file.with_extension("kafka.log"))?;
            process.wait_for_port(node.port, START_MAX)?;
            Ok(process)
        })
    }

    fn start(&self, start: impl Fn(&Node) -> Result<Process>) -> Result<Running> {
        let controller = self.controller.as_ref().map(&start).transpose()?;
        Ok(Running { broker: start(&self.broker)?, controller })
    }

    /// Runs Ottla where it must refuse to start, and returns its output.
    ///
    /// # Errors
    /// When it cannot be started, or starts.
    pub fn refused_ottla(&self) -> Result<Output> {
        refused(&mut ottla(&self.broker)?.0)
    }

    /// Runs Apache Kafka where it must refuse to start, and returns its output.
    ///
    /// # Errors
    /// When it cannot be started, or starts.
    pub fn refused_kafka(&self) -> Result<Output> {
        refused(&mut kafka(&self.broker)?)
    }

    /// Formats the directories by Kafka's storage tool, with further arguments.
    ///
    /// # Errors
    /// When the tool fails. The error includes its output.
    pub fn format_by_kafka(&self, arguments: &[&str]) -> Result<()> {
        self.nodes().try_for_each(|node| {
            let mut tool = java::java(Jars::Kafka)?;
            self.format(node, tool.args(["kafka.tools.StorageTool", "format"]).args(arguments), CLUSTER_ID)
        })
    }

    /// Formats the directories by `ottla-broker`, with a cluster id that it generates.
    ///
    /// # Errors
    /// When it fails. The error includes its output.
    pub fn format_by_ottla(&self) -> Result<()> {
        let program = OttlaBroker::binary()?;
        let id = said(Command::new(&program).arg("random-uuid"))?;
        self.nodes().try_for_each(|node| self.format(node, Command::new(&program).arg("format"), id.trim()))
    }

    fn format(&self, node: &Node, tool: &mut Command, cluster_id: &str) -> Result<()> {
        if node.is_controller && self.quorum == Quorum::InTheLog {
            tool.arg("--standalone");
        }
        said(tool.args(["--cluster-id", cluster_id, "--config"]).arg(&node.file)).map(drop)
    }
}

impl Running {
    /// Kills all nodes.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn kill(&mut self) -> Result<()> {
        self.broker.kill()?;
        self.controller.iter_mut().try_for_each(Process::kill)
    }

    /// Stops the broker and then the controller, which its shutdown needs. Returns the broker's exit status.
    ///
    /// # Errors
    /// When a node has not ended after `timeout`; with the end of its log.
    pub fn terminate(&mut self, timeout: Duration) -> Result<ExitStatus> {
        let status = self.broker.terminate(timeout)?;
        if let Some(controller) = &mut self.controller {
            controller.terminate(timeout)?;
        }
        Ok(status)
    }

    /// Returns whether all nodes still run.
    pub fn is_alive(&mut self) -> bool {
        self.controller.iter_mut().chain([&mut self.broker]).all(|process| matches!(process.ended(), Ok(None)))
    }

    /// Returns the logs of all nodes.
    pub fn output(&self) -> String {
        self.controller.iter().chain([&self.broker]).map(Process::output).collect()
    }
}

fn without_rebalance_delay(properties: &[&str]) -> Vec<String> {
    properties.iter().copied().chain([NO_REBALANCE_DELAY]).map(str::to_owned).collect()
}

/// Returns the command that starts our node, and its address for health and metrics.
fn ottla(node: &Node) -> Result<(Command, String)> {
    let [port] = ports::free()?;
    let http = format!("127.0.0.1:{port}");
    let mut command = Command::new(OttlaBroker::binary()?);
    command.arg("--config").arg(&node.file).args(["--metrics", &http]);
    Ok((command, http))
}

fn kafka(node: &Node) -> Result<Command> {
    let mut command = java::java(Jars::Kafka)?;
    command.args(["-Xmx512m", "kafka.Kafka"]).arg(&node.file);
    Ok(command)
}

/// Runs a program to completion and returns its standard output.
///
/// # Errors
/// When it fails. The error includes all its output.
pub fn said(command: &mut Command) -> Result<String> {
    let output = command.stdin(Stdio::null()).output().with_context(|| format!("run {command:?}"))?;
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    if !output.status.success() {
        bail!("{command:?} ended with {}:\n{text}{}", output.status, String::from_utf8_lossy(&output.stderr));
    }
    Ok(text)
}

fn refused(command: &mut Command) -> Result<Output> {
    // If it starts after all, `timeout` stops it with status 124, so that the test does not hang.
    let mut limited = Command::new("timeout");
    limited.arg(START_MAX.as_secs().to_string()).arg(command.get_program()).args(command.get_args());
    let output = limited.stdin(Stdio::null()).output().with_context(|| format!("run {limited:?}"))?;
    if output.status.success() || output.status.code() == Some(124) {
        bail!("{command:?} was to refuse to start, and ended with {}", output.status);
    }
    Ok(output)
}
