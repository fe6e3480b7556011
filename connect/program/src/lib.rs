//! The program `ottla-connect`, as a library so that `ottla` can embed it.
//!
//! It is everything that runs in the pods of Kafka Connect and MirrorMaker, other than Apache's worker itself.
//! The Jobs of backups run it too, because the mirror's image is small and already has a client.

mod backup;
pub mod distribution;
mod launch;
mod plugins;
mod rack;
mod stdin;
mod training;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Result;
use ottla_logging::termination;

pub use crate::launch::standalone::Standalone;

/// The command line of `ottla-connect`.
#[derive(Debug, clap::Args)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, clap::Subcommand)]
enum Command {
    /// Start Apache's Kafka Connect worker on a JVM
    ///
    /// The variables of Strimzi's images apply, among them KAFKA_HEAP_OPTS, KAFKA_JVM_PERFORMANCE_OPTS and KAFKA_OPTS.
    /// JAVA_HOME selects the JVM, which must be version 17 or later.
    Run(launch::Arguments),
    /// Run connectors from files in one Java worker, like Apache's connect-standalone.sh
    Standalone(Standalone),
    /// Back up or restore a cluster for the operator
    #[command(hide = true)]
    Backup(backup::Arguments),
    /// Wait until the operator has given this pod its rack
    #[command(hide = true)]
    AwaitRack {
        /// The file that gets the rack
        file: PathBuf,
        /// Succeed without a rack after this time
        #[arg(long)]
        seconds: u32,
    },
    /// Start the native worker, which runs MirrorMaker's connectors without Java
    Mirror {
        /// The worker's properties, with Apache's keys
        file: PathBuf,
        /// Stop when standard input is closed
        #[arg(long)]
        stop_with_stdin: bool,
    },
    /// Download plugins, or add them to an image
    #[command(subcommand)]
    Plugins(plugins::Command),
    /// Download Apache's worker with Maven, and print its directory
    Install {
        /// Where to install it [default: in the user's cache]
        directory: Option<PathBuf>,
    },
    /// Speed up the start of Java workers by archiving the classes that one loads
    ///
    /// This briefly runs a worker, which leaves three topics behind. Use a disposable broker.
    ArchiveClasses {
        /// The directory that `install` filled
        #[arg(long, value_name = "DIRECTORY")]
        home: PathBuf,
        /// A broker without TLS or logins
        #[arg(long, value_name = "HOST:PORT")]
        bootstrap: String,
    },
}

/// Runs a command, and reports its error. It blocks, and must not be called from a Tokio runtime.
pub fn run(arguments: Arguments) -> ExitCode {
    match execute(arguments.command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            let message = format!("{error:#}");
            eprintln!("error: {message}");
            termination::write(&message);
            ExitCode::FAILURE
        }
    }
}

#[expect(clippy::print_stdout, reason = "scripts read the results")]
fn execute(command: Command) -> Result<()> {
    match command {
        Command::Run(arguments) => match launch::run(&arguments)? {},
        Command::Standalone(arguments) => arguments.run()?,
        Command::Backup(arguments) => {
            let message = backup::run(arguments)?;
            termination::write(&message);
            println!("{message}");
        }
        Command::AwaitRack { file, seconds } => rack::wait(&file, seconds, std::thread::sleep),
        Command::Mirror { file, stop_with_stdin } => {
            if stop_with_stdin {
                stdin::stop_at_end()?;
            }
            ottla_worker::run(&file)?;
        }
        Command::Plugins(plugins::Command::Fetch(arguments)) => plugins::fetch(&arguments)?,
        Command::Plugins(plugins::Command::Push(arguments)) => {
            let image = plugins::push(*arguments)?.to_string();
            termination::write(&image);
            println!("{image}");
        }
        Command::Install { directory } => {
            let directory = directory.map_or_else(distribution::default_directory, Ok)?;
            distribution::install(&directory)?;
            println!("{}", directory.display());
        }
        Command::ArchiveClasses { home, bootstrap } => distribution::archive_classes(&home, &bootstrap)?,
    }
    Ok(())
}
