//! What surrounds a server in a program: its arguments, its properties file, its log, its runtime and its signals.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result};
use ottla_config::Properties;
use ottla_config::log_levels::{Level, LogLevels, ROOT};
use ottla_config::log4j::{Counterparts, Log4j};
use ottla_config::ottla::LogFormat;
use ottla_config::providers::{Providers, Source};
use ottla_logging::{FollowedFile, Log, Scopes};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::signal::unix::{SignalKind, signal};

use crate::server::Stop;

/// The largest file that a placeholder may stand for, which is also the limit of a Kubernetes Secret.
const FILE_BYTES_MAX: u64 = 1024 * 1024;
/// Each thread keeps freed memory of its own, and a pod without a CPU limit sees all processors of its node.
const THREADS_MAX: usize = 8;
/// The memory that a thread may need for one decompressed batch.
const THREAD_BYTES: usize = 100 << 20;
/// Threads for files, name lookups and long computations. Their callers bound themselves below this number.
const BLOCKING_THREADS_MAX: usize = 32;
/// Parsers recurse up to their depth limits. Stack that is never used costs no memory.
const STACK_BYTES: usize = 8 * 1024 * 1024;

/// The arguments of a server.
#[derive(Clone, Debug, clap::Args)]
pub struct Arguments {
    /// The properties file. Log levels are read from log4j2.properties in the same directory
    #[arg(long, value_name = "FILE")]
    pub config_file: PathBuf,
    /// Stop when standard input ends, so that the server does not outlive its parent
    #[arg(long)]
    pub stop_with_stdin: bool,
}

/// Starts the log and the runtime, and runs `main` with the resolved properties. The stop is requested by SIGTERM or
/// SIGINT. `loggers` names the Java loggers that each of the program's crates stands for.
pub fn run(
    arguments: &Arguments,
    loggers: &'static Counterparts,
    main: impl AsyncFnOnce(Properties, Stop) -> Result<()>,
) -> ExitCode {
    let Ok(log) = Log::start(std::io::stderr, &LogLevels::default(), LogFormat::Text, Scopes::Unused) else {
        eprintln!("error: cannot start the log");
        return ExitCode::FAILURE;
    };
    let levels = arguments.config_file.with_file_name("log4j2.properties");
    set_levels(&log, &ottla_text::read_properties(&levels, ottla_text::FILE_BYTES_MAX).unwrap_or_default(), loggers);
    let serve = || {
        let properties = load(&arguments.config_file)?;
        raise_file_limit();
        let runtime = runtime().context("start the runtime")?;
        let served = runtime.block_on(async {
            tokio::spawn(async move {
                let mut file = FollowedFile::new(levels);
                loop {
                    let text = file.next().await;
                    set_levels(&log, &text, loggers);
                }
            });
            main(properties, stop_on_signal(arguments.stop_with_stdin)?).await
        });
        // Do not wait for a name lookup that hangs.
        runtime.shutdown_background();
        served
    };
    serve().inspect_err(|error| tracing::error!("{error:#}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

/// Reads a properties file, and replaces the placeholders of the config providers that it declares.
///
/// # Errors
/// If the file cannot be read, a provider is not built in, or a placeholder cannot be resolved.
pub fn load(path: &Path) -> Result<Properties> {
    let text = ottla_text::read_properties(path, ottla_text::FILE_BYTES_MAX);
    parse(path, &text.with_context(|| format!("read {}", path.display()))?)
}

/// Like [`load`], for a file that has been read.
///
/// # Errors
/// See [`load`].
pub fn parse(path: &Path, text: &str) -> Result<Properties> {
    let file = Properties::parse(text).with_context(|| format!("parse {}", path.display()))?;
    Ok(Providers::read(&file)?.resolve(&file, read_source)?)
}

/// Reads the variable, the file or the property that a placeholder stands for.
///
/// # Errors
/// Why it cannot be read. The message never quotes a value.
pub fn read_source(source: Source<'_>) -> Result<String, String> {
    let failed = |path: &Path, why| format!("read {}: {why}", path.display());
    match source {
        Source::Variable(name) => {
            std::env::var(name).map_err(|_secret| "the variable is not set or not UTF-8".to_owned())
        }
        Source::File(path) => ottla_text::read_secret(&path, FILE_BYTES_MAX).map_err(|why| failed(&path, why)),
        Source::Property(path, key) => {
            let text = ottla_text::read_properties(path, FILE_BYTES_MAX).map_err(|why| failed(path, why))?;
            let mut properties = Properties::parse(&text).map_err(|why| why.to_string())?;
            properties.remove(key).ok_or_else(|| "the file does not have this key".to_owned())
        }
    }
}

/// Raises the limit of open files as far as the process may. The usual soft limit allows only a thousand connections.
pub fn raise_file_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    if let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        tracing::debug!(%error, "cannot raise the limit of open files");
    }
}

/// Builds the runtime of a server.
///
/// # Errors
/// If the operating system is out of resources.
pub fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    let threads_max = THREADS_MAX.min(ottla_cgroup::budget::slots(80, THREAD_BYTES));
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(std::thread::available_parallelism().map_or(1, usize::from).min(threads_max))
        .max_blocking_threads(BLOCKING_THREADS_MAX)
        .thread_stack_size(STACK_BYTES)
        .enable_all()
        .build()
}

/// Applies a Log4j file. `OTTLA_LOG` overrides its levels.
fn set_levels(log: &Log, text: &str, loggers: &Counterparts) {
    let file = Log4j::read(&Properties::parse(text).unwrap_or_default(), &|name| std::env::var(name).ok());
    let overrides: LogLevels = std::env::var("OTTLA_LOG").ok().and_then(|text| text.parse().ok()).unwrap_or_default();
    log.set_format(if file.is_json { LogFormat::Json } else { LogFormat::Text });
    let default = LogLevels([(ROOT.to_owned(), Level::Info)].into());
    log.set_levels(&default.with(&file.translate(loggers).0).with(&overrides));
}

/// Returns a stop that SIGTERM and SIGINT request, and `with_stdin` also the end of standard input. It needs a runtime.
///
/// # Errors
/// If the signals cannot be received.
pub fn stop_on_signal(with_stdin: bool) -> Result<Stop> {
    let stop = Stop::default();
    for kind in [SignalKind::terminate(), SignalKind::interrupt()] {
        let (mut signals, stop) = (signal(kind).context("listen for signals")?, stop.clone());
        tokio::spawn(async move {
            signals.recv().await;
            stop.request();
        });
    }
    if with_stdin {
        let stop = stop.clone();
        std::thread::spawn(move || {
            // An error also means that the parent is gone.
            let _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
            stop.request();
        });
    }
    Ok(stop)
}
