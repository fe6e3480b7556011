//! A broker and a controller in separate processes, as a manifest creates them.
//!
//! Clients do not share the listener between brokers, their changes are forwarded, and the broker learns of each change
//! after the controller has answered. A combined node with one listener hides all three.

use std::fs::File;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};

use crate::apache_kafka::{self, CLUSTER_ID, Setup, render_properties};
use crate::process::Process;
use crate::{ApacheKafka, OttlaBroker, http, java, ports};

/// The node id of the controller. That of the broker is 1.
pub const CONTROLLER_ID: i32 = 9;

const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Starts our broker and its controller in a new folder, with the [properties](Setup::properties) of both. Returns once the
/// broker is ready.
///
/// # Errors
/// When a node does not start; with the end of its log.
pub fn ottla(folder: &Path, properties: &[String]) -> Result<OttlaBroker> {
    start_ottla(&configure(folder, properties)?)
}

/// Like [`ottla`], with the nodes of [`configure`].
///
/// # Errors
/// When a node does not start; with the end of its log.
pub fn start_ottla([broker, controller]: &[Node; 2]) -> Result<OttlaBroker> {
    let start = |node: &Node| -> Result<(Process, String)> {
        node.format(Command::new(OttlaBroker::binary()?))?;
        let [port] = ports::free()?;
        let http = format!("127.0.0.1:{port}");
        let mut command = Command::new(OttlaBroker::binary()?);
        command.arg("--config").arg(&node.file).args(["--metrics", &http]);
        let mut process = Process::start("ottla-broker", &mut command, &node.file.with_extension("log"))?;
        wait_until_ready(&mut process, &http)?;
        Ok((process, http))
    };
    let controller_process = Some(start(controller)?.0);
    let (process, http) = start(broker)?;
    Ok(OttlaBroker {
        bootstrap: broker.address(),
        controller: controller.address(),
        http,
        data: broker.data.clone(),
        process,
        controller_process,
    })
}

/// Waits until our node reports at its HTTP address that it is ready.
///
/// # Errors
/// When it ends or takes too long; with the end of its log.
pub fn wait_until_ready(process: &mut Process, http: &str) -> Result<()> {
    let deadline = Instant::now() + START_TIMEOUT;
    while !http::get(http, "/readyz").is_ok_and(|response| response.starts_with("HTTP/1.1 200")) {
        let is_starting = process.ended()?.is_none() && Instant::now() < deadline;
        ensure!(is_starting, "the node did not become ready:\n{}", process.last_lines());
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

/// Like [`ottla`], with Apache Kafka.
///
/// # Errors
/// When Java or a jar is missing, or a node does not start; with the end of its log.
pub fn apache_kafka(folder: &Path, properties: &[String]) -> Result<ApacheKafka> {
    let [broker, controller] = configure(folder, properties)?;
    let setup = Setup::default();
    let start = |node: &Node| {
        let mut tool = java::java(setup.jars)?;
        tool.arg("kafka.tools.StorageTool");
        node.format(tool)?;
        let mut command = apache_kafka::server(&setup)?;
        Process::start("Apache Kafka", command.arg("kafka.Kafka").arg(&node.file), &node.file.with_extension("log"))
    };
    let mut controller_process = start(&controller)?;
    let mut process = start(&broker)?;
    controller_process.wait_for_port(controller.port, START_TIMEOUT)?;
    process.wait_for_port(broker.port, START_TIMEOUT)?;
    Ok(ApacheKafka {
        bootstrap: broker.address(),
        controller: controller.address(),
        data: broker.data,
        process,
        controller_process: Some(controller_process),
    })
}

/// A node that is configured, and need not run.
#[derive(Debug)]
pub struct Node {
    /// The file with its properties.
    pub file: PathBuf,
    /// Its data directory.
    pub data: PathBuf,
    /// The port for clients, or that of the controller listener on a node that is no broker.
    pub port: u16,
    /// True if it has the controller role.
    pub is_controller: bool,
}

impl Node {
    /// Adds properties for this node alone. They override earlier ones.
    ///
    /// # Errors
    /// When its file cannot be written.
    pub fn set(&self, lines: &str) -> Result<()> {
        let file = File::options().append(true).open(&self.file);
        file.and_then(|mut file| writeln!(file, "{lines}")).with_context(|| format!("write {}", self.file.display()))
    }

    /// Returns the address of its port.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    fn format(&self, mut tool: Command) -> Result<()> {
        tool.args(["format", "--ignore-formatted", "--cluster-id", CLUSTER_ID, "--config"]).arg(&self.file);
        tool.args(self.is_controller.then_some("--standalone"));
        let output = tool.output().with_context(|| format!("run {tool:?}"))?;
        ensure!(output.status.success(), "{} cannot be formatted: {output:?}", self.file.display());
        Ok(())
    }
}

/// Writes the files of the broker and the controller. Each is that of a combined node, followed by lines that override it.
///
/// # Errors
/// When the folder cannot be written or no ports are free.
pub fn configure(folder: &Path, properties: &[String]) -> Result<[Node; 2]> {
    let [clients, controller, replication] = ports::free()?;
    let setup = Setup { properties: properties.to_vec(), ..Setup::default() };
    let combined = render_properties(clients, controller, &folder.join("data"), &setup);
    let line = |key: &str| combined.lines().rfind(|line| line.starts_with(key)).with_context(|| format!("find {key}"));
    let protocols = line("listener.security.protocol.map=")?;
    let between_nodes = protocols.split([',', '=']).find_map(|entry| entry.strip_prefix("CONTROLLER:"));
    let between_nodes = between_nodes.context("find the protocol of the controller")?;
    let shared = format!("{combined}{protocols},REPLICATION:{between_nodes}\ninter.broker.listener.name=REPLICATION\n");
    let control_plane = format!("CONTROLLER://127.0.0.1:{controller}");
    let listeners = line("listeners=")?.replace(&control_plane, &format!("REPLICATION://127.0.0.1:{replication}"));
    let data = folder.join("data-of-controller");
    let of_controller = format!(
        "{shared}process.roles=controller\nnode.id={CONTROLLER_ID}\nlisteners={control_plane}\nlog.dirs={}\n",
        data.display()
    );
    let broker =
        Node { file: folder.join("server.properties"), data: folder.join("data"), port: clients, is_controller: false };
    let controller = Node { file: folder.join("controller.properties"), data, port: controller, is_controller: true };
    std::fs::create_dir_all(folder).with_context(|| format!("make {}", folder.display()))?;
    std::fs::write(&broker.file, format!("{shared}process.roles=broker\n{listeners}\n"))?;
    std::fs::write(&controller.file, of_controller)?;
    Ok([broker, controller])
}
