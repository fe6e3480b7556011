//! Runs a node, a Connect worker or an HTTP server as a process: writes its files, prepares it, starts it, probes it, and restarts it
//! until it is stopped.
//!
//! A node stops when its standard input closes, so it never outlives this program, even if this program is killed.

mod worker;

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use ottla_connect_plan::WantedWorker;
use ottla_plan::{Liveness, NodeState, WantedNode};
use rustix::process::{Pid, Signal, kill_process};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::process::Command;
use tokio::sync::{Notify, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::{files, now};

/// The interval between readiness probes of a node that is not ready.
const WHILE_STARTING: Duration = Duration::from_millis(20);
/// The interval between readiness probes of a ready node. It stays ready until `FAILURES_MAX` of them fail in a row.
const WHILE_READY: Duration = Duration::from_secs(1);
const FAILURES_MAX: u32 = 3;
/// The time that a stopping node has to hand over its partitions before it is killed.
const STOP_MAX: Duration = Duration::from_secs(30);
/// The initial restart delay. It doubles with each restart, and is reset once the node has been ready.
const PAUSE_MIN: Duration = Duration::from_millis(100);
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// Apache's worker takes up to 10 seconds to report on its health, and reports none while its brokers restart.
const WORKER_LIVENESS: Liveness = Liveness { period_s: 10, timeout_s: 15, failures_max: 6 };
/// The interval between readiness probes of a worker that is not ready. Each costs a starting JVM some time.
const WHILE_WORKER_STARTS: Duration = Duration::from_millis(100);
/// The name of a node's log file.
const LOG: &str = "log";
/// A larger log is rotated at the next start.
const LOG_BYTES_MAX: u64 = 64 << 20;

/// The program that runs a node.
#[derive(Clone, Debug)]
pub struct Program {
    /// The executable.
    pub path: PathBuf,
    /// The arguments that make it run as a broker.
    pub arguments: Vec<String>,
    /// The arguments that make it run as `ottla-connect`.
    pub worker_arguments: Vec<String>,
}

/// The inputs of a process, which may change while it runs.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Recipe {
    Node {
        node: Box<WantedNode>,
        /// The node's rack, which may be empty at first; `None` if the node needs no rack.
        rack: Option<String>,
    },
    Worker(Box<WantedWorker>),
}

/// How a process is probed.
struct Probes {
    address: String,
    readiness_path: &'static str,
    readiness_timeout: Duration,
    /// The interval between readiness probes while the process is not ready.
    while_starting: Duration,
    liveness_path: &'static str,
    liveness: Liveness,
}

impl Recipe {
    fn probes(&self) -> Probes {
        match self {
            Recipe::Node { node, .. } => Probes {
                address: node.health.clone(),
                readiness_path: "/readyz",
                readiness_timeout: WHILE_READY,
                while_starting: WHILE_STARTING,
                liveness_path: "/healthz",
                liveness: node.liveness,
            },
            Recipe::Worker(worker) => Probes {
                address: worker.address.clone(),
                readiness_path: if worker.is_server() { "/ready" } else { "/health" },
                readiness_timeout: Duration::from_secs(WORKER_LIVENESS.timeout_s),
                while_starting: WHILE_WORKER_STARTS,
                liveness_path: if worker.is_server() { "/healthy" } else { "/health" },
                liveness: WORKER_LIVENESS,
            },
        }
    }

    /// Writes the files that the process reads.
    fn write_files(&self, folder: &Path, previous: Option<&Recipe>) -> std::io::Result<()> {
        match (self, previous) {
            (Recipe::Node { node, rack }, _) => write_node_files(folder, node, rack.as_deref()),
            (Recipe::Worker(worker), Some(Recipe::Worker(previous))) => {
                worker::write_files(folder, worker, Some(previous))
            }
            (Recipe::Worker(worker), _) => worker::write_files(folder, worker, None),
        }
    }
}

/// A node's process, from its start until it has stopped.
#[derive(Debug)]
pub(crate) struct Process {
    recipe: watch::Sender<Recipe>,
    folder: PathBuf,
    node_state: watch::Receiver<NodeState>,
    phase: watch::Receiver<Phase>,
    stop: Option<oneshot::Sender<Stop>>,
    task: JoinHandle<()>,
}

impl Process {
    /// Starts a node whose files are in `folder`. Notifies `changed` whenever the node's standing changes.
    pub(crate) fn start(program: Program, folder: PathBuf, recipe: Recipe, changed: Arc<Notify>) -> Process {
        let (recipe, recipes) = watch::channel(recipe);
        let (node_states, node_state) = watch::channel(NodeState { since: now(), ..NodeState::default() });
        let (phases, phase) = watch::channel(Phase::Running);
        let (stop, stopped) = oneshot::channel();
        let runner =
            NodeRunner { program, folder: folder.clone(), recipes, node_states, phases, changed: Arc::clone(&changed) };
        let task = tokio::spawn(async move {
            runner.keep(stopped).await;
            // Wake the supervisor, so that it cleans up after the node.
            changed.notify_one();
        });
        Process { recipe, folder, node_state, phase, stop: Some(stop), task }
    }

    /// Updates the files of a running node. The node reloads certificates by itself, and reads everything else at its
    /// next start.
    pub(crate) fn update(&self, recipe: Recipe) -> std::io::Result<()> {
        if *self.recipe.borrow() != recipe {
            recipe.write_files(&self.folder, Some(&self.recipe.borrow()))?;
            self.recipe.send_replace(recipe);
        }
        Ok(())
    }

    /// Asks the node to stop.
    pub(crate) fn stop(&mut self, how: Stop) {
        if let Some(stop) = self.stop.take() {
            let _ = stop.send(how);
        }
    }

    /// Returns whether the node has stopped.
    pub(crate) fn has_stopped(&self) -> bool {
        self.task.is_finished()
    }

    /// Waits until the node has stopped.
    pub(crate) async fn end(self) {
        // A task that panicked has ended, too.
        let _ = self.task.await;
    }

    /// Returns the path of the node's log.
    pub(crate) fn log(&self) -> PathBuf {
        self.folder.join(LOG)
    }

    /// Returns the node's observed state.
    pub(crate) fn node_state(&self) -> NodeState {
        self.node_state.borrow().clone()
    }

    /// Returns the phase of the current attempt to run the process.
    pub(crate) fn phase(&self) -> Phase {
        *self.phase.borrow()
    }

    /// Returns the address at which the process is probed.
    pub(crate) fn health(&self) -> String {
        self.recipe.borrow().probes().address
    }

    /// Returns whether the process is a Connect worker or an HTTP server.
    pub(crate) fn is_worker(&self) -> bool {
        matches!(*self.recipe.borrow(), Recipe::Worker(_))
    }
}

/// The phase of an attempt to run a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// This lengthy step precedes the start.
    Preparing(&'static str),
    Running,
    /// The process has ended, and the next attempt begins after a delay.
    BackingOff,
}

/// How a node stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The node hands over its leaderships to the other nodes.
    Alone,
    /// All nodes stop together, so there is no handover.
    WithAll,
}

/// Keeps one node running.
struct NodeRunner {
    program: Program,
    folder: PathBuf,
    recipes: watch::Receiver<Recipe>,
    node_states: watch::Sender<NodeState>,
    phases: watch::Sender<Phase>,
    changed: Arc<Notify>,
}

/// Why a node's process ended.
enum End {
    Stopped,
    Trouble(String),
}

impl NodeRunner {
    async fn keep(self, mut stopped: oneshot::Receiver<Stop>) {
        let mut pause = PAUSE_MIN;
        loop {
            let trouble = match self.run(&mut stopped).await {
                Ok(End::Stopped) => return,
                Ok(End::Trouble(trouble)) => trouble,
                Err(error) => error.to_string(),
            };
            if self.node_states.borrow().is_ready {
                pause = PAUSE_MIN;
            }
            tracing::debug!("{}: {trouble}", self.folder.file_name().unwrap_or_default().display());
            self.enter(Phase::BackingOff);
            self.show(|node_state| (node_state.is_ready, node_state.trouble) = (false, Some(trouble)));
            tokio::select! {
                _ = &mut stopped => return,
                () = sleep(pause) => pause = (pause * 2).min(PAUSE_MAX),
            }
        }
    }

    /// Starts the node once and supervises it until it ends.
    async fn run(&self, stopped: &mut oneshot::Receiver<Stop>) -> std::io::Result<End> {
        self.enter(Phase::Running);
        let recipe = self.recipes.borrow().clone();
        // A worker may take a minute to fail again, so the error of its previous attempt stays until it is ready.
        if matches!(recipe, Recipe::Node { .. }) {
            self.show(|node_state| node_state.trouble = None);
        }
        recipe.write_files(&self.folder, None)?;
        let (log, probes) = (self.folder.join(LOG), recipe.probes());
        let prepared = match &recipe {
            Recipe::Node { node, rack } => self.prepare_node(node, rack.is_some(), &log).await?,
            // Unlike the formatting of a disk, a download may take minutes and can be interrupted.
            Recipe::Worker(worker) => tokio::select! {
                _ = &mut *stopped => return Ok(End::Stopped),
                prepared = self.prepare_worker(worker, &log) => prepared?,
            },
        };
        let mut child = match prepared {
            Ok(mut command) => command.stdin(Stdio::piped()).spawn()?,
            Err(trouble) => return Ok(End::Trouble(trouble)),
        };
        // `Child::wait` would close standard input, which stops the node.
        let input = child.stdin.take();
        tokio::select! {
            told = stopped => {
                let pid = child.id().and_then(|id| Pid::from_raw(id.cast_signed()));
                match pid.filter(|_| told == Ok(Stop::Alone)) {
                    Some(pid) => kill_process(pid, Signal::TERM)?,
                    None => drop(input),
                }
                if timeout(STOP_MAX, child.wait()).await.is_err() {
                    child.kill().await?;
                }
                Ok(End::Stopped)
            }
            ended = child.wait() => {
                let ended = ended?;
                let what = format!("it exited with {ended}");
                Ok(End::Trouble(match &recipe {
                    Recipe::Node { .. } => self.describe(&what, &log),
                    // After a signal, the end of the log would pass for the cause.
                    Recipe::Worker(_) if ended.code().is_none() => what,
                    Recipe::Worker(_) => self.describe_worker(&what, &log),
                }))
            }
            never = self.report_if_stuck(&recipe, &log) => match never {},
            () = self.watch(&probes) => {
                child.kill().await?;
                Ok(End::Trouble("it failed its liveness probe and was killed".to_owned()))
            }
        }
    }

    /// Formats the disks of a node. Returns the command that runs it, or why it cannot run.
    async fn prepare_node(
        &self,
        node: &WantedNode,
        has_rack: bool,
        log: &Path,
    ) -> std::io::Result<Result<Command, String>> {
        for volume in &node.volumes {
            files::create_folder(Path::new(&volume.folder))?;
        }
        let config = self.folder.join("server.properties");
        let mut format = self.command(&self.program.arguments, log)?;
        format.arg("format").arg("--config").arg(&config).args(&node.format).stdin(Stdio::null());
        let formatted = format.status().await?;
        if !formatted.success() {
            return Ok(Err(self.describe("its disks could not be formatted", log)));
        }
        self.show(|node_state| node_state.is_formatted = true);
        let mut command = self.command(&self.program.arguments, log)?;
        command.arg("--config").arg(&config).args(["--metrics", &node.health, "--stop-with-stdin"]);
        if has_rack {
            command.arg("--rack-file").arg(self.folder.join("rack"));
        }
        command.args(&node.options).envs(&node.environment);
        Ok(Ok(command))
    }

    fn command(&self, arguments: &[String], log: &Path) -> std::io::Result<Command> {
        let mut command = Command::new(&self.program.path);
        let output = files::append(log, LOG_BYTES_MAX)?;
        command.args(arguments).stdout(output.try_clone()?).stderr(output).kill_on_drop(true);
        // Keep signals from the terminal, such as Ctrl-C, away from the node.
        command.process_group(0);
        Ok(command)
    }

    /// Probes the node's readiness and liveness. Returns once the node is considered dead.
    async fn watch(&self, probes: &Probes) {
        let (health, liveness) = (probes.address.as_str(), probes.liveness);
        let (mut refusals, mut is_alive, mut silences) = (0, false, 0);
        let mut next_liveness_probe = Instant::now();
        loop {
            let is_ready = is_healthy(health, probes.readiness_path, probes.readiness_timeout).await;
            refusals = if is_ready { 0 } else { refusals + 1 };
            let was_ready = self.node_states.borrow().is_ready;
            let is_ready = is_ready || (was_ready && refusals < FAILURES_MAX);
            if is_ready != was_ready {
                self.show(|node_state| (node_state.is_ready, node_state.trouble) = (is_ready, None));
            }
            if next_liveness_probe <= Instant::now() {
                next_liveness_probe = Instant::now() + Duration::from_secs(liveness.period_s);
                let is_healthy =
                    is_healthy(health, probes.liveness_path, Duration::from_secs(liveness.timeout_s)).await;
                // Until its first successful probe, the node may still be loading its logs.
                is_alive |= is_healthy;
                silences = if is_healthy || !is_alive { 0 } else { silences + 1 };
                if liveness.failures_max <= silences {
                    return;
                }
            }
            sleep(if is_ready { WHILE_READY } else { probes.while_starting }).await;
        }
    }

    fn enter(&self, phase: Phase) {
        self.phases.send_replace(phase);
        self.changed.notify_one();
    }

    fn show(&self, change: impl FnOnce(&mut NodeState)) {
        self.node_states.send_modify(|node_state| {
            let was_ready = node_state.is_ready;
            change(node_state);
            if was_ready != node_state.is_ready {
                node_state.since = now();
            }
        });
        self.changed.notify_one();
    }

    fn describe(&self, what: &str, log: &Path) -> String {
        let lines = files::last_lines(log, 3);
        format!("{what}; the last lines of {}:\n{}", log.display(), lines.join("\n"))
    }
}

fn write_node_files(folder: &Path, node: &WantedNode, rack: Option<&str>) -> std::io::Result<()> {
    let certificates = Path::new(&node.certificates_folder);
    files::create_folder(certificates)?;
    for (name, content) in &node.certificates {
        files::write(&certificates.join(name), &content.0)?;
    }
    if let Some(rack) = rack {
        files::write(&folder.join("rack"), rack.as_bytes())?;
    }
    if let Some(rules) = &node.metrics_rules {
        files::write(&folder.join(ottla_plan::rules::metrics::RULES_FILE), rules.as_bytes())?;
    }
    files::write(&folder.join("server.properties"), node.configuration.as_bytes())
}

/// Returns whether the node's HTTP endpoint responds with 200 OK.
async fn is_healthy(address: &str, path: &str, time_limit: Duration) -> bool {
    let ask = async {
        let mut stream = TcpStream::connect(address).await?;
        let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await?;
        let mut line = [0; "HTTP/1.1 200".len()];
        stream.read_exact(&mut line).await?;
        Ok::<_, std::io::Error>(line.ends_with(b" 200"))
    };
    matches!(timeout(time_limit, ask).await, Ok(Ok(true)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio::io::{AsyncBufReadExt, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    /// Returns the keeper of a node that is only probed and never started.
    fn keeper(health: &str, liveness: Liveness) -> NodeRunner {
        let node = json!({
            "pod": "", "cluster": "", "stateful_set": "", "configuration": "", "certificates": {},
            "certificates_folder": "", "format": [], "options": [], "environment": {}, "volumes": [],
            "health": health, "liveness": liveness, "rack_label": null, "document": {},
        });
        NodeRunner {
            program: Program { path: PathBuf::new(), arguments: Vec::new(), worker_arguments: Vec::new() },
            folder: PathBuf::new(),
            recipes: watch::channel(Recipe::Node { node: serde_json::from_value(node).unwrap(), rack: None }).1,
            node_states: watch::channel(NodeState::default()).0,
            phases: watch::channel(Phase::Running).0,
            changed: Arc::default(),
        }
    }

    /// Answers liveness probes with these statuses, and is never ready. Returns at the first probe after the last status.
    async fn answer_probes(listener: &TcpListener, statuses: &mut impl Iterator<Item = u16>) {
        loop {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut line = String::new();
            stream.read_line(&mut line).await.unwrap();
            let status = if line.contains("/healthz") { statuses.next() } else { Some(503) };
            let Some(status) = status else { return };
            // A readiness probe may have timed out.
            let _ = stream.write_all(format!("HTTP/1.1 {status}\r\n\r\n").as_bytes()).await;
        }
    }

    #[tokio::test]
    async fn a_node_is_dead_after_consecutive_failed_liveness_probes_once_it_has_started() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let health = listener.local_addr().unwrap().to_string();
        let liveness = Liveness { period_s: 0, timeout_s: 60, failures_max: 2 };
        let keeper = keeper(&health, liveness);
        let probes = keeper.recipes.borrow().probes();
        // The node starts slowly, recovers from one failure, and then fails twice.
        let mut statuses = [503, 503, 200, 503, 200, 503, 503].into_iter();
        tokio::select! {
            () = keeper.watch(&probes) => {}
            () = answer_probes(&listener, &mut statuses) => panic!("the node still counts as alive"),
        }
        assert_eq!(statuses.len(), 0, "the node was given up too early");
    }
}
