//! The main loop of `ottla up`: carries out the operator's plans, with this program in place of Kubernetes.
//!
//! A pass plans each Kafka resource and each resource with workers or servers, carries out the plan, and starts or stops
//! processes accordingly. The next pass begins when a process or a file changes, or at the time that a plan requested.
//! Between passes, the results of the connectors' jobs are recorded.

mod connectors;
mod input;
mod nodes;
mod pending;
mod servers;
mod view;
mod workers;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use ottla_balancing::Cluster;
use ottla_crds::Status;
use ottla_crds::raw::Kafka;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_pki::{CryptoError, KeySize, PrivateKey};
use ottla_plan::platform::{LOOPBACK, Machine, Platform, Socket};
use ottla_plan::question::ROUNDS_MAX;
use ottla_plan::{Action, Answer, Plan, Progress, Question, Settings, World, plan_kafka};
use serde_json::Value;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, sleep_until};

use self::connectors::Group;
pub use self::input::Input;
use self::nodes::refused;
pub(crate) use self::workers::WORKERS;
use crate::connectors::{Jobs, Key};
use crate::folder::{Folder, FolderError};
use crate::manifests::{ManifestError, Manifests, Sources};
use crate::process::{Process, Program, Stop};
use crate::rebalances::{Balancers, FolderStore};
use crate::state::{Namespace, State};
use crate::topics::Topics;
use crate::users::Users;
use crate::{bindings, now, ports, random};

/// How often the manifests are polled for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// How long to wait for the nodes of a killed run to exit.
const LAST_RUN_MAX: Duration = Duration::from_secs(2);
/// The interval between passes while a plan waits for something, in case no event arrives.
const WHILE_WAITING: Duration = Duration::from_millis(500);
/// The interval between passes while there is nothing to do.
const IDLE: Duration = Duration::from_secs(120);
/// The delay after a failed pass, or when every pass has further actions.
const RETRY: Duration = Duration::from_secs(1);
/// The most passes that run back to back without a delay.
const PASSES_MAX: u32 = 20;

/// The inputs of [`run`].
#[derive(Clone, Debug)]
pub struct Options {
    /// The manifest files, and folders of them.
    pub sources: Sources,
    /// The address at which clients reach the nodes.
    pub host: IpAddr,
    /// The racks of nodes, by pod name. Each unlisted node gets a rack of its own.
    pub racks: BTreeMap<String, String>,
    /// The program that runs a node.
    pub program: Program,
}

/// Why clusters cannot be run.
#[derive(Debug, thiserror::Error)]
pub enum LocalError {
    /// The manifests are invalid.
    #[error(transparent)]
    Manifest(#[from] ManifestError),
    /// The folder cannot be used.
    #[error(transparent)]
    Folder(#[from] FolderError),
    /// An I/O error, with the path.
    #[error("{0}: {1}")]
    Refused(String, std::io::Error),
    /// The system's random source failed.
    #[error(transparent)]
    Random(#[from] random::Unavailable),
    /// A private key could not be generated.
    #[error(transparent)]
    Keys(#[from] CryptoError),
    /// A plan keeps asking questions, which is a bug.
    #[error("the plan for {0} still has questions after {ROUNDS_MAX} rounds; please report this")]
    Questions(String),
}

/// The namespace and pod name of a node.
type NodeKey = (String, String);

struct Supervisor {
    folder: Folder,
    options: Options,
    settings: Settings,
    state: State,
    /// The sources of the options, with the changes since.
    sources: Sources,
    /// Their fingerprint when they were last read.
    fingerprint: String,
    manifests: Manifests,
    processes: BTreeMap<NodeKey, Process>,
    topics: Topics,
    users: Users,
    balancers: Balancers,
    groups: BTreeMap<Key, Group>,
    jobs: Jobs,
    schemas_due: servers::SchemasDue,
    changed: Arc<Notify>,
    /// Why the current files cannot be used.
    complaint: Option<String>,
    /// The errors of the last pass.
    failures: Vec<String>,
    /// The steps that the plans of the last pass have left to do.
    steps: Vec<String>,
}

/// Runs the clusters until `stop` completes, and then stops their nodes.
///
/// # Errors
/// When the folder cannot be used. If the manifests become unusable, the clusters keep running unchanged.
pub fn run<'a>(
    folder: Folder,
    options: Options,
    input: Input,
    stop: Pin<Box<dyn Future<Output = ()> + 'a>>,
) -> Pin<Box<dyn Future<Output = Result<(), LocalError>> + 'a>> {
    // Without the boxes, the supervisor would be compiled in the caller's crate, at that crate's level of optimization.
    Box::pin(supervise(folder, options, input, stop))
}

/// Returns the settings for plans. There is no pod network to protect, and nothing drains machines.
pub fn settings() -> Settings {
    Settings { network_policies: false, disruption_budgets: false, ..Settings::default() }
}

async fn supervise(
    folder: Folder,
    options: Options,
    input: Input,
    stop: impl Future<Output = ()>,
) -> Result<(), LocalError> {
    let Input { fingerprint, manifests } = input;
    let state = folder.load()?;
    let mut supervisor = Supervisor {
        folder,
        sources: options.sources.clone(),
        fingerprint,
        options,
        settings: settings(),
        state,
        manifests: Manifests::default(),
        processes: BTreeMap::new(),
        topics: Topics::default(),
        users: Users::default(),
        balancers: Balancers::default(),
        groups: BTreeMap::new(),
        jobs: Jobs::default(),
        schemas_due: BTreeMap::new(),
        changed: Arc::new(Notify::new()),
        complaint: None,
        failures: Vec::new(),
        steps: Vec::new(),
    };
    supervisor.begin().await;
    supervisor.take(manifests)?;
    supervisor.work(stop).await;
    match supervisor.folder.exists() {
        true => supervisor.end().await,
        // The folder is gone, so there is nowhere to save the state. Dropping the processes stops them.
        false => Ok(()),
    }
}

impl Supervisor {
    /// Prepares the state of the previous run, before any node starts. Pods with only persistent volumes are recreated,
    /// as after a machine failure. Other pods are kept and restarted, so that they keep their data.
    async fn begin(&mut self) {
        let (mut given, host) = (BTreeSet::new(), self.options.host);
        // If the previous run was killed, its nodes may still be shutting down.
        let deadline = Instant::now() + LAST_RUN_MAX;
        let is_busy = |namespace: &Namespace| namespace.ports().into_values().any(|port| !is_free(host, port));
        while self.state.namespaces.values().any(is_busy) && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
        }
        for namespace in self.state.namespaces.values_mut() {
            for object in namespace.objects.of_kind(ObjectKind::Pod) {
                let node = namespace.nodes.get(&object.key.name);
                let is_lost_with_pod =
                    node.is_some_and(|node| node.volumes.iter().any(|volume| volume.claim.is_none()));
                match is_lost_with_pod && !Meta::of(&object.body).is_terminating() {
                    true => namespace.objects.update(&object.key, |body| body["status"] = Value::Null),
                    false => namespace.objects.remove(&object.key),
                }
            }
            namespace.keep_ports(|socket, port| {
                let is_free = socket.is_remembered() || is_free(host, port);
                if !is_free {
                    tracing::warn!("port {port} of {} is in use by another program: it gets another one", socket.pod);
                }
                is_free && given.insert(port)
            });
        }
    }

    async fn work(&mut self, stop: impl Future<Output = ()>) {
        let mut stop = std::pin::pin!(stop);
        let (mut last, mut passes) = (self.fingerprint.clone(), 0);
        loop {
            let next = tokio::select! {
                // Do not wait for the pass to finish: each hung broker would delay the shutdown.
                () = &mut stop => return,
                next = self.pass() => next,
            };
            passes = if next.is_zero() { passes + 1 } else { 0 };
            let deadline = Instant::now() + if PASSES_MAX < passes { RETRY } else { next };
            self.show();
            let mut next_poll = Instant::now() + POLL_INTERVAL;
            loop {
                tokio::select! {
                    () = &mut stop => return,
                    () = self.changed.notified() => break,
                    () = sleep_until(deadline) => break,
                    finished = self.jobs.finished(&self.manifests) => {
                        self.record_jobs(finished);
                        if self.folder.save(&self.state).is_err() {
                            // The next pass reports the error.
                            break;
                        }
                        self.show();
                    }
                    () = sleep_until(next_poll) => {
                        next_poll = Instant::now() + POLL_INTERVAL;
                        if !self.folder.exists() {
                            return tracing::error!("the folder {} was removed; stopping all nodes", self.folder.path().display());
                        }
                        let sources = self.wanted_sources();
                        let present = sources.fingerprint();
                        // A file that is still changing may be half written.
                        let is_settled = present == last;
                        last = present;
                        if is_settled && last != self.fingerprint {
                            self.sources = sources;
                            self.fingerprint.clone_from(&last);
                            self.reread();
                            break;
                        }
                    }
                }
            }
        }
    }

    /// Reconciles all clusters, and returns the longest delay until the next pass. A failure of one cluster is logged
    /// and does not affect the others.
    async fn pass(&mut self) -> Duration {
        let before = std::mem::take(&mut self.failures);
        self.steps.clear();
        let mut failures: Vec<LocalError> = self.observe().err().into_iter().collect();
        let mut next = IDLE;
        for place in 0..self.manifests.kafkas.len() {
            match self.reconcile(place).await {
                Ok(again) => next = next.min(again),
                Err(error) => failures.push(error),
            }
        }
        self.stop_removed_clusters();
        next = next.min(self.pass_workers(&mut failures).await);
        next = next.min(self.pass_servers(&mut failures).await);
        next = next.min(if self.stopping().is_empty() { IDLE } else { WHILE_WAITING });
        let path = self.folder.path();
        failures.extend(bindings::pass(&mut self.manifests, &mut self.state, path).map_err(refused(path)).err());
        failures.extend(self.folder.save(&self.state).err().map(LocalError::from));
        let failures: Vec<String> = failures.iter().map(ToString::to_string).collect();
        failures.iter().filter(|failure| !before.contains(failure)).for_each(|failure| tracing::error!("{failure}"));
        self.failures.extend(failures);
        if self.failures.is_empty() { next } else { RETRY }
    }

    async fn reconcile(&mut self, place: usize) -> Result<Duration, LocalError> {
        let kafka = self.manifests.kafkas[place].clone();
        let home = kafka.namespace().to_owned();
        let mut plan = self.plan(&kafka).await?;
        let progress = self.execute_plan(&home, kafka.name(), &plan).await?;
        plan.conclude(&kafka, &self.manifests.pools, &progress, now());
        self.state.report(&mut self.manifests.kafkas[place], plan.status.clone());
        for pool in self.manifests.pools.iter_mut().filter(|pool| pool.namespace() == home) {
            if let Some(status) = plan.pool_statuses.get(pool.name()) {
                self.state.report(pool, status.clone());
            }
        }
        self.settle_nodes(&kafka, &plan)?;
        let status = &self.manifests.kafkas[place].status;
        let can_serve = status.has_been_ready() && !plan.is_dormant;
        if !kafka.status.holds("Ready") && status.holds("Ready") {
            // Topics and users that found no broker need not wait for their retry.
            if self.topics.are_behind() {
                self.topics.make_due();
            }
            if self.users.are_behind() {
                self.users.make_due();
            }
        }
        if kafka.status.phase() != "Ready" && status.phase() == "Ready" {
            // The finished change may have added the brokers that a topic was refused for.
            self.topics.retry_unready(&self.manifests.topics);
        }
        let cluster = Cluster::of(&kafka, &plan, &self.world(&home));
        let of_topics = match (&plan.access, &plan.topics) {
            // A new cluster may not have enough brokers yet for a topic's replicas.
            (Some(access), Some(controller)) if can_serve => {
                let topics = &mut self.manifests.topics;
                self.topics.pass(&cluster, (access, controller), topics, &mut self.state, &self.folder).await
            }
            _ => IDLE,
        };
        let of_users = match (&plan.access, &plan.users) {
            (Some(access), Some(controller)) if can_serve => {
                // Use the status just written: the client files name the listeners that are open.
                let (kafka, path) = (&self.manifests.kafkas[place], self.folder.path());
                let users = &mut self.manifests.users;
                let done = self.users.pass(kafka, (access, controller), users, &mut self.state, path).await;
                done.map_err(refused(path))?
            }
            _ => IDLE,
        };
        let (rebalances, state, folder) = (&mut self.manifests.rebalances, &mut self.state, &self.folder);
        let store = FolderStore { namespace: &home, rebalances, state, folder, has_written: false };
        let of_balancer = self.balancers.pass(cluster, store).await?;
        Ok(requeue_delay(&plan, &progress).min(of_topics).min(of_users).min(of_balancer))
    }

    /// Plans until no question is open.
    async fn plan(&mut self, kafka: &Kafka) -> Result<Plan, LocalError> {
        let home = kafka.namespace();
        let mut world = self.world(home);
        for _ in 0..ROUNDS_MAX {
            let plan = plan_kafka(kafka, &self.manifests.pools, &world, &self.settings, now());
            if plan.questions.is_empty() {
                return Ok(plan);
            }
            self.answer_all(home, plan.questions, &mut world, constrains_key_algorithm(kafka), Socket::is_internal)
                .await?;
        }
        Err(LocalError::Questions(format!("Kafka {home}/{}", kafka.name())))
    }

    /// Returns the objects and ports of a namespace.
    fn world(&mut self, home: &str) -> World {
        let namespace = self.state.namespaces.entry(home.to_owned()).or_default();
        let folder = self.folder.path().join(home).display().to_string();
        let mut world = namespace.world();
        world.platform = Platform::Machine(Machine { host: self.options.host, folder, ports: namespace.ports() });
        world
    }

    /// Answers the questions of a plan. `is_internal` tells which sockets need not have their usual port.
    async fn answer_all(
        &mut self,
        home: &str,
        questions: Vec<Question>,
        world: &mut World,
        needs_rsa: bool,
        is_internal: impl Fn(&Socket) -> bool,
    ) -> Result<(), LocalError> {
        for question in questions {
            let answer = match &question {
                Question::Ports(sockets) => self.assign_ports(home, sockets, &is_internal),
                _ => self.answer(&question, needs_rsa).await?,
            };
            world.learn(question, answer);
        }
        Ok(())
    }

    async fn answer(&mut self, question: &Question, needs_rsa: bool) -> Result<Answer, LocalError> {
        if let Some(answer) = ottla_administration::answer(question).await {
            return Ok(answer);
        }
        Ok(match question {
            Question::PrivateKey { size: KeySize::Authority | KeySize::Node, .. } if needs_rsa => {
                let making = tokio::task::spawn_blocking(|| PrivateKey::generate(KeySize::Node));
                Answer::PrivateKey(making.await.expect("making a key does not panic")?)
            }
            // EC keys are generated instantly, and all local clients support them.
            Question::PrivateKey { .. } => Answer::PrivateKey(PrivateKey::sample()?),
            Question::MachineLabel { machine, .. } => {
                Answer::MachineLabel(Ok(Some(self.options.racks.get(machine).unwrap_or(machine).clone())))
            }
            Question::MetricsRules(text) => Answer::MetricsRules(ottla_plan::rules::metrics::check_rules(text)),
            Question::PodRefusals(_) => Answer::PodRefusals(BTreeMap::new()),
            asked => unreachable!("the world has all objects, and brokers answer the rest: {asked}"),
        })
    }

    fn assign_ports(
        &mut self,
        home: &str,
        sockets: &BTreeSet<Socket>,
        is_internal: impl Fn(&Socket) -> bool,
    ) -> Answer {
        let host = self.options.host;
        let taken = self.state.namespaces.values().flat_map(|namespace| namespace.ports().into_values());
        let ports =
            ports::assign(sockets, &taken.collect(), self.folder.path(), is_internal, |port| is_free(host, port));
        self.state.namespaces.entry(home.to_owned()).or_default().record_ports(&ports);
        Answer::Ports(ports)
    }

    /// Carries out the actions of a plan, except those that depend on a failed one.
    async fn execute_plan(&mut self, home: &str, cluster: &str, plan: &Plan) -> Result<Progress, LocalError> {
        self.steps.extend(pending::steps(cluster, plan));
        let mut progress = Progress::default();
        plan.issued.iter().for_each(|issued| tracing::debug!("{issued}"));
        plan.events.iter().for_each(|event| tracing::info!(cluster, "{}", event.note));
        for action in &plan.actions {
            if !progress.may(&plan.objects, action) {
                continue;
            }
            tracing::debug!(cluster, "{action}");
            if let Err(why) = self.execute(home, action).await? {
                tracing::warn!(cluster, "{action}: {why}");
                progress.failed(action, Some(why));
            }
        }
        Ok(progress)
    }

    /// Carries out one action. The inner error is a rejection by the brokers.
    async fn execute(&mut self, home: &str, action: &Action) -> Result<Result<(), String>, LocalError> {
        if let Some(done) = ottla_administration::execute(action).await {
            return Ok(done.map_err(|error| error.to_string()));
        }
        let namespace = self.state.namespaces.entry(home.to_owned()).or_default();
        namespace.objects.execute(action)?;
        let target = action.target();
        if let Action::RestartPod { pod, reasons, .. } = action {
            let reasons: Vec<String> = reasons.iter().map(ToString::to_string).collect();
            tracing::info!("{pod} restarts: {}", reasons.join("; "));
        }
        if matches!(action, Action::RestartPod { .. } | Action::Delete { .. })
            && let Some(process) = self.processes.get_mut(&(home.to_owned(), target.name))
            && target.kind == ObjectKind::Pod
        {
            process.stop(Stop::Alone);
        }
        Ok(Ok(()))
    }

    /// Stops all nodes and saves the state.
    async fn end(mut self) -> Result<(), LocalError> {
        let mut last = self.view();
        last.process = 0;
        last.nodes.iter_mut().for_each(|node| node.is_ready = false);
        // Workers need the brokers to commit their offsets and to leave their groups.
        let (workers, nodes): (Vec<_>, Vec<_>) =
            std::mem::take(&mut self.processes).into_values().partition(Process::is_worker);
        for (mut processes, how) in [(workers, Stop::Alone), (nodes, Stop::WithAll)] {
            processes.iter_mut().for_each(|process| process.stop(how));
            for process in processes {
                process.end().await;
            }
        }
        self.folder.save(&self.state)?;
        self.folder.show(&last)?;
        Ok(())
    }
}

/// Returns whether a port is free both on the clients' address and on loopback, which nodes use among themselves.
fn is_free(host: IpAddr, port: u16) -> bool {
    ports::is_free(host, port) && (host == LOOPBACK || ports::is_free(LOOPBACK, port))
}

/// Returns whether a resource sets the key algorithm or the cipher suites, some of which need RSA.
fn constrains_key_algorithm(kafka: &Kafka) -> bool {
    kafka.annotation(names::KEY_ALGORITHM).is_some() || kafka.spec.cluster().setting("ssl.cipher.suites").is_some()
}

fn requeue_delay(plan: &Plan, progress: &Progress) -> Duration {
    let usual = match (plan.actions.is_empty(), plan.waits.is_empty()) {
        _ if !progress.failures.is_empty() => RETRY,
        (false, _) => Duration::ZERO,
        (true, false) => WHILE_WAITING,
        (true, true) => pending::delay_at_rest(plan),
    };
    let asked = plan.again_at.map(|time| Duration::from_millis(u64::try_from(time.0 - now().0).unwrap_or(0)));
    asked.map_or(usual, |asked| usual.min(asked.max(RETRY)))
}
