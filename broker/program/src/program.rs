//! The program `ottla-broker`: reads its options, starts the runtime and waits for a signal to stop. Other programs can
//! embed it under their own name.

use std::os::unix::process::CommandExt;
use std::process::{Command, ExitCode};
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_logging::termination;
use rustix::fs::Mode;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit, umask};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::oneshot;

use crate::boot::start;
use crate::options::{self, Options, Serve};
use crate::threads::{BLOCKING_MAX, processors, workers};
use crate::{format, logging, placeholder, settings, volume};

/// How long a broker tries to hand over its partitions when the whole cluster is stopping.
const HAND_OVER_MAX: Duration = Duration::from_millis(500);

/// Runs the program to completion.
pub fn run(options: &Options) -> ExitCode {
    hide_new_files();
    let done = match &options.command {
        Some(options::Command::Format(how)) => format::run(how).map(|lines| print(&lines)),
        Some(options::Command::RandomUuid) => format::random_uuid().map(|id| print(&[id])),
        Some(options::Command::Volume(which)) => volume::describe(which).map(|lines| print(&lines)),
        None => serve(&options.serve).inspect_err(|error| termination::write(&format!("{error:#}"))),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(&error);
            ExitCode::FAILURE
        }
    }
}

#[expect(clippy::print_stdout, reason = "a command's answer")]
fn print(lines: &[String]) {
    for line in lines {
        println!("{line}");
    }
}

/// Prints an error for the user at the terminal.
#[expect(clippy::print_stderr, reason = "a command's complaint")]
fn print_error(error: &anyhow::Error) {
    eprintln!("ottla-broker: {error:#}");
}

/// Limits the number of malloc arenas to that of the processors, and to one for each 256 MiB of a container.
///
/// By default glibc gives each thread its own arena, and every arena retains the memory of the largest request ever
/// handled on it. glibc reads the variable before `main`, so the program re-executes itself, which takes a millisecond.
/// If that fails, it continues and merely uses more memory.
fn share_heaps() {
    const HEAPS: &str = "MALLOC_ARENA_MAX";
    if std::env::var_os(HEAPS).is_none()
        && let Ok(program) = std::env::current_exe()
    {
        let mut arguments = std::env::args_os();
        let name = arguments.next().unwrap_or_else(|| program.clone().into());
        let affordable = ottla_cgroup::memory_limit().map_or(usize::MAX, |bytes| (bytes >> 28) as usize);
        let heaps = processors().min(affordable).max(2);
        // In a small container, blocks as large as a window of decompression go back to the system at once.
        let thresholds = [("MALLOC_MMAP_THRESHOLD_", "2000000"), ("MALLOC_TRIM_THRESHOLD_", "4000000")];
        let thresholds = thresholds.into_iter().filter(|_| affordable < 2);
        let _failed =
            Command::new(program).arg0(name).args(arguments).env(HEAPS, heaps.to_string()).envs(thresholds).exec();
    }
}

/// Denies other users access to the files that this process creates. The group keeps its access, because Kubernetes hands
/// volumes from one user id to the next by their group.
fn hide_new_files() {
    let inherited = umask(Mode::RWXO);
    umask(inherited | Mode::RWXO);
}

/// Disables core dumps, which would contain keys, passwords and records. `prlimit` can enable them for a running broker.
fn disable_core_dumps() -> Result<()> {
    setrlimit(Resource::Core, Rlimit { current: Some(0), ..getrlimit(Resource::Core) }).context("disable core dumps")
}

fn serve(options: &Serve) -> Result<()> {
    share_heaps();
    disable_core_dumps()?;
    // The settings may choose the log format, so errors in them are reported before logging starts.
    let levels = logging::start(&options.log, settings::log_format(options)?)?;
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(workers(processors()))
        .max_blocking_threads(BLOCKING_MAX)
        .thread_keep_alive(Duration::from_secs(2))
        .enable_all()
        .build()
        .context("start the runtime")?;
    let ended = runtime.block_on(async {
        if options.placeholder {
            return placeholder::run(options).await;
        }
        let mut terminate = signal(SignalKind::terminate()).context("listen for SIGTERM")?;
        let mut interrupt = signal(SignalKind::interrupt()).context("listen for SIGINT")?;
        let mut input = std::pin::pin!(input_ends(options.stop_with_stdin));
        let running = tokio::select! {
            started = start(options, &levels) => started?,
            _ = terminate.recv() => return abandon("SIGTERM"),
            _ = interrupt.recv() => return abandon("SIGINT"),
            () = &mut input => return abandon("the end of its input"),
        };
        let mut is_orphan = false;
        tokio::select! {
            _ = terminate.recv() => tracing::info!("told to stop by SIGTERM"),
            _ = interrupt.recv() => tracing::info!("told to stop by SIGINT"),
            () = &mut input => {
                tracing::info!("told to stop by the end of its input");
                is_orphan = true;
            }
            why = running.fails() => return running.give_up(&why).await,
        }
        let (expedite, mut stopping) = (running.expedite(), std::pin::pin!(running.stop()));
        loop {
            tokio::select! {
                stopped = &mut stopping => return stopped,
                _ = terminate.recv() => {}
                _ = interrupt.recv() => {}
                // The parent process also started the other nodes, so they are all stopping now.
                () = tokio::time::sleep(HAND_OVER_MAX), if is_orphan => is_orphan = false,
            }
            tracing::info!("no longer waiting for other nodes");
            expedite();
        }
    });
    // An abandoned startup may still be reading logs. Do not wait for it.
    runtime.shutdown_background();
    ended
}

/// Completes when standard input is closed, which means that the parent process is gone. Never completes unless
/// `is_awaited`.
async fn input_ends(is_awaited: bool) {
    let (sender, ended) = oneshot::channel();
    let watch = move || {
        let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
        let _ = sender.send(());
    };
    let watcher = is_awaited.then(|| std::thread::Builder::new().name("input".to_owned()).spawn(watch));
    match watcher {
        Some(Ok(_)) => drop(ended.await),
        _ => std::future::pending().await,
    }
}

/// Abandons the startup. Logs under recovery are left as after a crash, and the next start recovers them.
fn abandon(signal: &str) -> Result<()> {
    tracing::info!("told to stop by {signal} during startup");
    Ok(())
}
