//! `ottla up`: runs clusters in the foreground or in a background process, and reports their progress.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::Args;
use ottla_crds::WorkerResource;
use ottla_local::folder::LOG;
use ottla_local::{Folder, Options, Program, View};
use ottla_plan::hibernation::{HIBERNATED, HIBERNATING, WAKING};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use crate::clusters::{self, addresses, readiness};
use crate::print::{print_error, print_line};

/// How often the state of the clusters is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How long a node must be failing before it is reported.
const FAILING_MIN: Duration = Duration::from_secs(2);
/// How long there may be no output before the pending steps are reported.
const SILENCE: Duration = Duration::from_secs(10);

/// The states of connectors and Schemas that wait for their workers or registry, which report their own problems.
const WAITING: [&str; 2] = ["WorkersNotReady", "RegistryNotReady"];

/// Options of `ottla up`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Manifests, or folders of them. Changes to them are applied while the clusters run.
    #[arg(long = "filename", short = 'f', required = true, num_args = 1.., value_name = "FILE")]
    files: Vec<PathBuf>,
    /// Return once everything is ready, and keep it running until `ottla down`.
    #[arg(long, short)]
    detach: bool,
    /// The address at which clients reach the nodes. A non-loopback address exposes them to other machines.
    #[arg(long, value_name = "ADDRESS", default_value_t = IpAddr::V4(Ipv4Addr::LOCALHOST))]
    host: IpAddr,
    /// The rack of a node, as `my-cluster-kafka-0=a`. In a rack-aware cluster, each other node gets its own rack.
    #[arg(long = "rack", value_name = "NODE=RACK", value_parser = node_and_rack)]
    racks: Vec<(String, String)>,
    /// Marks the background process of `--detach`, whose parent reports the progress.
    #[arg(long, hide = true)]
    behind: bool,
}

fn node_and_rack(text: &str) -> Result<(String, String), String> {
    let (node, rack) = text.split_once('=').ok_or_else(|| format!("`{text}` is not NODE=RACK"))?;
    Ok((node.to_owned(), rack.to_owned()))
}

/// Runs the clusters of manifests.
///
/// # Errors
/// When the manifests or the folder cannot be used.
pub(crate) fn run(state: &Path, arguments: &Arguments) -> Result<()> {
    if arguments.detach && !arguments.behind {
        return detach(state);
    }
    if arguments.host.is_unspecified() {
        bail!("--host {}: clients need to be told one address of this machine", arguments.host);
    }
    // Report errors in the manifests before anything is written.
    ottla_local::manifests::read(&arguments.files)?;
    let folder = Folder::open(state)?;
    log(folder.path(), arguments.behind)?;
    let options = Options {
        files: arguments.files.clone(),
        host: arguments.host,
        racks: arguments.racks.iter().cloned().collect(),
        program: Program {
            path: std::env::current_exe().context("find this program")?,
            arguments: vec!["broker".to_owned()],
            worker_arguments: vec!["connect".to_owned()],
        },
    };
    let runtime = clusters::runtime()?;
    runtime.block_on(async {
        let (mut interrupt, mut terminate) = (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?);
        // The terminal was closed.
        let mut hangup = signal(SignalKind::hangup())?;
        let stop = async {
            tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
                Some(()) = hangup.recv(), if !arguments.behind => {}
            }
            if !arguments.behind {
                print_error("ending the nodes; their data stays");
            }
        };
        let (path, began) = (folder.path().to_owned(), Instant::now());
        let reporting = async {
            if arguments.behind {
                return std::future::pending().await;
            }
            let mut reporter = Reporter::new(began);
            loop {
                if let Ok(view) = clusters::view(&path)
                    && view.process == std::process::id()
                {
                    reporter.report(&view);
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        tokio::select! {
            done = ottla_local::run(folder, options, stop) => Ok(done?),
            () = reporting => Ok(()),
        }
    })
}

/// Sets up the supervisor's log: plain lines on standard error, or timestamped lines in a file for a background
/// process.
fn log(folder: &Path, is_behind: bool) -> Result<()> {
    // In the foreground, the reported statuses already cover the debug messages.
    let level = if is_behind { LevelFilter::DEBUG } else { LevelFilter::INFO };
    let levels = Targets::new().with_target("ottla_local", level).with_default(LevelFilter::WARN);
    if is_behind {
        let file = std::fs::File::options().create(true).append(true).open(folder.join(LOG));
        let file = std::sync::Mutex::new(file.context("open the log")?);
        let lines = tracing_subscriber::fmt::layer().with_writer(file).with_ansi(false);
        tracing_subscriber::registry().with(lines.with_filter(levels)).init();
    } else {
        let lines = tracing_subscriber::fmt::layer()
            .with_writer(std::io::stderr)
            .with_ansi(false)
            .without_time()
            .with_target(false);
        tracing_subscriber::registry().with(lines.with_level(false).with_filter(levels)).init();
    }
    Ok(())
}

/// Runs the same command in a background process, and waits until everything is ready.
fn detach(state: &Path) -> Result<()> {
    let began = Instant::now();
    let arguments = std::env::args_os().skip(1);
    let mut command = Command::new(std::env::current_exe().context("find this program")?);
    command.args(arguments).arg("--behind").stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.process_group(0).spawn().context("start the process behind this one")?;
    let mut reporter = Reporter::new(began);
    while !reporter.is_over {
        std::thread::sleep(POLL_INTERVAL);
        if child.try_wait()?.is_some() {
            bail!("{}", error_output(&mut child));
        }
        if let Ok(view) = clusters::view(state)
            && view.process == child.id()
        {
            reporter.report(&view);
            let is_as_asked = view.kafkas.iter().all(|kafka| ["Ready", HIBERNATED].contains(&&*readiness(kafka).0));
            if reporter.is_over && !(is_as_asked && are_clients_ready(&view)) {
                bail!("not everything is ready; it runs on, and `ottla down` ends it");
            }
        }
    }
    Ok(())
}

fn error_output(child: &mut Child) -> String {
    let mut text = String::new();
    if let Some(mut error) = child.stderr.take() {
        let _ = error.read_to_string(&mut text);
    }
    text.trim().trim_start_matches("ottla: ").to_owned()
}

/// Reports the progress of the clusters, printing each line once.
struct Reporter {
    began: Instant,
    last_output: Instant,
    /// The lines that were already reported or are suppressed.
    lines: BTreeSet<String>,
    /// When each node began to fail, and whether that was reported. A node that restarts immediately is not reported.
    failing_since: BTreeMap<String, (Instant, bool)>,
    /// Whether the start is over: everything became ready or failed.
    is_over: bool,
}

impl Reporter {
    fn new(began: Instant) -> Reporter {
        Reporter { began, last_output: began, lines: BTreeSet::new(), failing_since: BTreeMap::new(), is_over: false }
    }

    fn report(&mut self, view: &View) {
        self.failing_since.retain(|name, _| view.nodes.iter().any(|node| node.name == *name && !node.is_ready));
        for (name, trouble) in view.nodes.iter().filter_map(|node| Some((&node.name, node.trouble.as_ref()?))) {
            let (since, is_reported) =
                self.failing_since.entry(name.clone()).or_insert_with(|| (Instant::now(), false));
            if FAILING_MIN < since.elapsed() && !std::mem::replace(is_reported, true) {
                print_error(&format!("  ✗ {name}: {trouble}"));
            }
        }
        for (name, activity) in view.nodes.iter().filter_map(|node| Some((&node.name, node.activity.as_ref()?))) {
            self.once(&activity_line(name, activity), &activity_line(name, activity));
        }
        match self.is_over {
            false => self.report_start(view),
            true => self.report_changes(view),
        }
    }

    fn report_start(&mut self, view: &View) {
        let seconds = self.began.elapsed().as_secs_f64();
        for node in view.nodes.iter().filter(|node| node.is_ready) {
            self.once(&node.name, &format!("  ✓ {} is ready ({seconds:.1} s)", node.name));
        }
        let (words, awaited): (Vec<String>, Vec<Option<String>>) = view.kafkas.iter().map(readiness).unzip();
        // Topics and users are served once their cluster is ready.
        let mut served = view.topics.iter().map(readiness).chain(view.users.iter().map(readiness));
        let is_served = !is_ready(view) || served.all(|(word, _)| word != "Pending");
        if words.iter().all(|word| is_settled(word)) && is_served && (!is_ready(view) || self.are_clients_settled(view))
        {
            self.is_over = true;
            return self.conclude(view, seconds);
        }
        if SILENCE < self.last_output.elapsed() {
            let of_clients = hosts(view).map(readiness).chain(hosted(view).map(|(_, state)| state));
            let of_clients = of_clients.filter(|(word, _)| !WAITING.contains(&word.as_str())).map(|(_, why)| why);
            let awaited: Vec<String> = awaited.into_iter().chain(of_clients).flatten().collect();
            self.last_output = Instant::now();
            print_error(&format!("  … {}", awaited.join("; ")));
        }
    }

    /// Returns whether all workers, servers, connectors and Schemas have become ready or failed.
    fn are_clients_settled(&self, view: &View) -> bool {
        let is_failing = |name: &String| self.failing_since.get(name).is_some_and(|(_, is_reported)| *is_reported);
        let are_ready = hosts(view).all(|host| readiness(host).0 == "Ready");
        let are_hosts_settled = hosts(view).all(|host| is_settled(&readiness(host).0));
        let are_hosted_settled = hosted(view).all(|(_, (word, _))| is_settled(&word));
        view.nodes.iter().any(|node| (node.roles == ["worker"] || node.roles == ["server"]) && is_failing(&node.name))
            || (are_hosts_settled && (!are_ready || are_hosted_settled))
    }

    /// Reports the failures and warnings that result from edits to the manifests.
    fn report_changes(&mut self, view: &View) {
        let present = [failures(view), clusters::warnings(view)].concat();
        // Forget resolved problems, so that they are reported if they recur.
        let activities = view.nodes.iter().filter_map(|node| Some(activity_line(&node.name, node.activity.as_ref()?)));
        let activities: Vec<String> = activities.collect();
        self.lines.retain(|line| present.contains(line) || activities.contains(line));
        present.iter().for_each(|line| self.once(line, line));
    }

    fn once(&mut self, key: &str, text: &str) {
        if self.lines.insert(key.to_owned()) {
            self.last_output = Instant::now();
            print_error(text);
        }
    }

    fn conclude(&mut self, view: &View, seconds: f64) {
        for kafka in view.kafkas.iter().filter(|kafka| readiness(*kafka).0 == "Ready") {
            print_line(&format!("{} is ready after {seconds:.1} s", kafka.name()));
            addresses(kafka).iter().for_each(|address| print_line(&format!("  {address}")));
        }
        for workers in hosts(view).filter(|workers| readiness(*workers).0 == "Ready") {
            print_line(&format!("{} is ready after {seconds:.1} s", workers.name()));
            workers.status["url"].as_str().into_iter().for_each(|url| print_line(&format!("  {url}")));
        }
        let warnings = clusters::warnings(view);
        let count = warnings.len() + view.complaints.len();
        self.lines = warnings.into_iter().collect();
        failures(view).iter().for_each(|line| self.once(line, line));
        if 0 < count {
            let noun = if count == 1 { "warning" } else { "warnings" };
            print_line(&format!("  {count} {noun} about the manifests: `ottla status` shows them"));
        }
        if is_ready(view) && !view.kafkas.is_empty() {
            let topic = view.topics.first().map_or("TOPIC", |topic| topic.name());
            print_line(&format!(
                "\nTry next:\n  ottla produce {topic}     type lines, end with Ctrl-D\n  ottla consume {topic}     read them\n  \
                 ottla status\n  ottla down"
            ));
        }
    }
}

/// Returns whether a state is final rather than transitional.
fn is_settled(word: &str) -> bool {
    !["Pending", "Creating", "Updating", HIBERNATING, WAKING].contains(&word) && !WAITING.contains(&word)
}

fn is_ready(view: &View) -> bool {
    view.kafkas.iter().all(|kafka| readiness(kafka).0 == "Ready")
}

fn are_clients_ready(view: &View) -> bool {
    hosts(view).map(readiness).chain(hosted(view).map(|(_, state)| state)).all(|(word, _)| word == "Ready")
}

/// Returns the resources that run workers or servers.
fn hosts(view: &View) -> impl Iterator<Item = &WorkerResource> {
    view.workers.iter().chain(&view.servers)
}

/// Returns the names and states of the connectors and Schemas.
fn hosted(view: &View) -> impl Iterator<Item = (&str, (String, Option<String>))> {
    let connectors = view.connectors.iter().map(|connector| (connector.name(), readiness(connector)));
    connectors.chain(view.schemas.iter().map(|schema| (schema.name(), readiness(schema))))
}

fn activity_line(node: &str, activity: &str) -> String {
    format!("  … {node}: {activity}")
}

/// Returns the problems that do not resolve by themselves.
fn failures(view: &View) -> Vec<String> {
    let of_kafkas = view.kafkas.iter().map(|kafka| (kafka.name(), readiness(kafka)));
    let of_topics = view.topics.iter().map(|topic| (topic.name(), readiness(topic)));
    let of_users = view.users.iter().map(|user| (user.name(), readiness(user)));
    // A binding that waits for its cluster or its user has not failed.
    let are_sources_ready = is_ready(view) && view.users.iter().all(|user| readiness(user).0 == "Ready");
    let of_accesses =
        view.accesses.iter().filter(|_| are_sources_ready).map(|access| (access.name(), readiness(access)));
    let of_hosts = hosts(view).map(|host| (host.name(), readiness(host)));
    let all = of_kafkas.chain(of_topics).chain(of_users).chain(of_accesses).chain(of_hosts).chain(hosted(view));
    let unready = all.filter(|(_, (word, _))| is_settled(word));
    let unready = unready.filter_map(|(name, (word, why))| Some(format!("{name} is not ready ({word}): {}", why?)));
    unready.chain(view.complaints.iter().cloned()).collect()
}
