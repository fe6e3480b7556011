//! `ottla up`: runs clusters in the foreground or in a background process. `sources` chooses their manifests, `change`
//! has `ottla apply` and `ottla delete`, and `reporter` prints the progress.

pub(crate) mod change;
mod reporter;
mod sources;

use std::collections::BTreeMap;
use std::io::Read;
use std::net::IpAddr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::Args;
use ottla_local::folder::{self, LOG};
use ottla_local::manifests::{Scope, Sources, parse_namespace};
use ottla_local::{Folder, Input, Options, Program, View};
use ottla_plan::platform::LOOPBACK;
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use self::reporter::{Reporter, Watch};
use crate::print::print_error;
use crate::{clusters, values};

/// How often the state of the clusters is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Options of `ottla up`.
#[derive(Debug, Args)]
pub(crate) struct Arguments {
    /// Manifests, or folders of them. Changes to them are applied while the clusters run. The default is those of the
    /// last run, or else `kafka.yaml`, or else a cluster of one node.
    #[arg(long = "filename", short = 'f', num_args = 1.., value_name = "FILE")]
    files: Vec<PathBuf>,
    /// The namespace of the resources that name none. The default is that of the last run.
    #[arg(long, short, value_parser = parse_namespace)]
    namespace: Option<String>,
    /// Return once everything is ready, and keep it running until `ottla down`.
    #[arg(long, short)]
    detach: bool,
    /// Stop waiting after this time, such as `90s`, and say what is missing. The clusters keep running.
    #[arg(long, value_name = "DURATION", value_parser = values::duration, requires = "detach")]
    timeout: Option<Duration>,
    /// The address at which clients reach the nodes. A non-loopback address exposes them to other machines.
    #[arg(long, value_name = "ADDRESS", default_value_t = LOOPBACK)]
    host: IpAddr,
    /// The rack of a node, as `my-cluster-kafka-0=a`. In a rack-aware cluster, each other node gets its own rack.
    #[arg(long = "rack", value_name = "NODE=RACK", value_parser = node_and_rack)]
    racks: Vec<(String, String)>,
    /// Marks the background process of `--detach`, whose parent reports the progress.
    #[arg(long, hide = true)]
    behind: bool,
    /// The scope that the parent has chosen for the files, as JSON.
    #[arg(long, hide = true, value_parser = parse_scope)]
    scope: Option<Scope>,
}

fn parse_scope(text: &str) -> Result<Scope, serde_json::Error> {
    serde_json::from_str(text)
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
    if arguments.host.is_unspecified() {
        bail!("--host {}: clients need to be told one address of this machine", arguments.host);
    }
    // A damaged view must not prevent a start, which writes a new one.
    let mut last = folder::view::<View>(state).ok().flatten().unwrap_or_default();
    let sources = match &arguments.scope {
        Some(scope) => Sources { paths: arguments.files.clone(), scope: scope.clone() },
        None => sources::choose(state, last.sources(), &arguments.files, arguments.namespace.as_deref())?,
    };
    let mut racks = if arguments.files.is_empty() { std::mem::take(&mut last.racks) } else { BTreeMap::new() };
    racks.extend(arguments.racks.iter().cloned());
    // The view may have thousands of topics, and this function lasts as long as the clusters.
    drop(last);
    if arguments.detach && !arguments.behind {
        return detach(state, &sources, arguments.host, &racks, arguments.timeout);
    }
    supervise(state, arguments, sources, racks)
}

/// Runs the clusters in this process, until a signal stops it.
fn supervise(state: &Path, arguments: &Arguments, sources: Sources, racks: BTreeMap<String, String>) -> Result<()> {
    let mut reporter = Reporter::new();
    // Report errors in the manifests before anything is written.
    let input = Input::read(&sources)?;
    let folder = Folder::open(state)?;
    log(folder.path(), arguments.behind)?;
    let options = Options {
        sources,
        host: arguments.host,
        racks,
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
        let mut watch = Watch::after(folder.path(), std::process::id(), folder::view_stamp(folder.path()));
        let reporting = async {
            if arguments.behind {
                return std::future::pending().await;
            }
            loop {
                reporter.follow(&mut watch);
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        };
        tokio::select! {
            done = ottla_local::run(folder, options, input, Box::pin(stop)) => Ok(done?),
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

/// Runs the clusters in a background process, and waits until everything is ready.
fn detach(
    state: &Path,
    sources: &Sources,
    host: IpAddr,
    racks: &BTreeMap<String, String>,
    timeout: Option<Duration>,
) -> Result<()> {
    let reporter = Reporter::new();
    let mut command = Command::new(std::env::current_exe().context("find this program")?);
    command.arg("up").arg("--behind").arg("--state").arg(state).arg(format!("--host={host}"));
    command
        .args(racks.iter().map(|(node, rack)| format!("--rack={node}={rack}")))
        .arg("--filename")
        .args(&sources.paths);
    command.arg(format!("--scope={}", serde_json::to_string(&sources.scope)?));
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let earlier = folder::view_stamp(state);
    let mut child = command.process_group(0).spawn().context("start the process behind this one")?;
    await_ready(reporter, Watch::after(state, child.id(), earlier), timeout, || match child.try_wait()? {
        Some(_) => bail!("{}", error_output(&mut child)),
        None => Ok(()),
    })
}

/// Reports the progress until everything has become ready or failed. `check_alive` fails if the supervisor has ended.
fn await_ready(
    mut reporter: Reporter,
    mut watch: Watch,
    timeout: Option<Duration>,
    mut check_alive: impl FnMut() -> Result<()>,
) -> Result<()> {
    loop {
        check_alive()?;
        match reporter.follow(&mut watch) {
            None => match reporter.reason_to_give_up(&watch, timeout) {
                Some(reason) => bail!("{reason}; it runs on, and `ottla down` ends it"),
                None => std::thread::sleep(POLL_INTERVAL),
            },
            Some(true) => return Ok(()),
            Some(false) => bail!("not everything is ready; it runs on, and `ottla down` ends it"),
        }
    }
}

fn error_output(child: &mut Child) -> String {
    let mut text = String::new();
    if let Some(mut error) = child.stderr.take() {
        let _ = error.read_to_string(&mut text);
    }
    text.trim().trim_start_matches("ottla: ").to_owned()
}
