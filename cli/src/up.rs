//! `ottla up` and `ottla apply`: run clusters in the foreground or in a background process. `reporter` prints their
//! progress.

mod reporter;

use std::io::Read;
use std::net::IpAddr;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use clap::Args;
use ottla_local::folder::{self, LOG};
use ottla_local::{Folder, Input, Options, Program, View, manifests};
use ottla_plan::platform::LOOPBACK;
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::prelude::*;

use self::reporter::{Reporter, Watch};
use crate::clusters;
use crate::print::print_error;

/// How often the state of the clusters is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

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
    #[arg(long, value_name = "ADDRESS", default_value_t = LOOPBACK)]
    host: IpAddr,
    /// The rack of a node, as `my-cluster-kafka-0=a`. In a rack-aware cluster, each other node gets its own rack.
    #[arg(long = "rack", value_name = "NODE=RACK", value_parser = node_and_rack)]
    racks: Vec<(String, String)>,
    /// Marks the background process of `--detach`, whose parent reports the progress.
    #[arg(long, hide = true)]
    behind: bool,
}

/// Options of `ottla apply`.
#[derive(Debug, Args)]
pub(crate) struct ApplyArguments {
    /// Manifests, or folders of them. Later changes to them are applied too.
    #[arg(long = "filename", short = 'f', required = true, num_args = 1.., value_name = "FILE")]
    files: Vec<PathBuf>,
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
        return detach(state, arguments);
    }
    if arguments.host.is_unspecified() {
        bail!("--host {}: clients need to be told one address of this machine", arguments.host);
    }
    // Report errors in the manifests before anything is written.
    let (mut reporter, input) = (Reporter::new(), Input::read(&arguments.files)?);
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
fn detach(state: &Path, Arguments { files, host, racks, .. }: &Arguments) -> Result<()> {
    let reporter = Reporter::new();
    let mut command = Command::new(std::env::current_exe().context("find this program")?);
    command.arg("up").arg("--behind").arg("--state").arg(state).arg(format!("--host={host}"));
    command.args(racks.iter().map(|(node, rack)| format!("--rack={node}={rack}"))).arg("--filename").args(files);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped());
    let earlier = folder::view_stamp(state);
    let mut child = command.process_group(0).spawn().context("start the process behind this one")?;
    await_ready(reporter, Watch::after(state, child.id(), earlier), || match child.try_wait()? {
        Some(_) => bail!("{}", error_output(&mut child)),
        None => Ok(()),
    })
}

/// Reports the progress until everything has become ready or failed. `check_alive` fails if the supervisor has ended.
fn await_ready(mut reporter: Reporter, mut watch: Watch, mut check_alive: impl FnMut() -> Result<()>) -> Result<()> {
    loop {
        check_alive()?;
        match reporter.follow(&mut watch) {
            None => std::thread::sleep(POLL_INTERVAL),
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

/// Adds manifests to those of the running clusters, or starts them together with those of the last run. Like
/// `kubectl apply`, it never removes the resources of other files.
///
/// # Errors
/// When the manifests cannot be used together, or not everything becomes ready.
pub(crate) fn apply(state: &Path, ApplyArguments { files: given }: &ApplyArguments) -> Result<()> {
    let (reporter, last, process) = (Reporter::new(), folder::view::<View>(state)?, clusters::process(state)?);
    let is_current =
        |view: &View| !view.files.is_empty() && process.is_none_or(|id| id.cast_unsigned() == view.process);
    if !last.as_ref().map_or(process.is_none(), is_current) {
        bail!(
            "the manifests of {} are not known yet: start `ottla up` with all files, or wait for it",
            state.display()
        );
    }
    let last = last.unwrap_or_default();
    let mut files: Vec<PathBuf> = last.files.iter().map(PathBuf::from).collect();
    if let Some(gone) = files.iter().find(|file| !file.exists()) {
        bail!(
            "{} is followed, but gone: restore it, or run `ottla down`, and `ottla up` with the files to keep",
            gone.display()
        );
    }
    manifests::read(&[&files[..], given].concat())?;
    let added: Vec<PathBuf> = manifests::absolute(given).into_iter().filter(|file| !files.contains(file)).collect();
    files.extend(added);
    if process.is_none() {
        let (host, racks) = (last.host.unwrap_or(LOOPBACK), last.racks.into_iter().collect());
        return detach(state, &Arguments { files, detach: true, host, racks, behind: false });
    }
    folder::add_manifests(state, &files)?;
    let check_alive = || (clusters::process(state)? == process).then_some(()).context("`ottla up` has ended");
    let mut watch = Watch::new(state, last.process);
    // The statuses are those of the new files once the supervisor has read them as they are now.
    let is_read = |view: &View| {
        let followed: Vec<PathBuf> = view.files.iter().map(PathBuf::from).collect();
        files.iter().all(|file| followed.contains(file)) && view.fingerprint == manifests::fingerprint(&followed)
    };
    while !watch.poll().is_some_and(|(view, _)| is_read(view)) {
        check_alive()?;
        std::thread::sleep(POLL_INTERVAL);
    }
    await_ready(reporter, Watch::new(state, last.process), check_alive)
}
