//! The program `ottla-bridge`.

use std::process::ExitCode;

use clap::Parser;

/// Produces to Kafka and consumes from it over HTTP
#[derive(Debug, Parser)]
#[command(version)]
struct Command {
    #[command(flatten)]
    arguments: ottla_bridge::Arguments,
}

fn main() -> ExitCode {
    ottla_glibc::avoid_nss_modules();
    ottla_bridge::run(Command::parse().arguments)
}
