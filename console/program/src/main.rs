//! The program `ottla-console`.

use std::process::ExitCode;

use clap::Parser;

/// The web console for Ottla and Apache Kafka
#[derive(Parser)]
#[command(name = "ottla-console", version)]
struct Command {
    #[command(flatten)]
    arguments: ottla_console::Arguments,
}

fn main() -> ExitCode {
    ottla_glibc::avoid_nss_modules();
    ottla_console::run(&Command::parse().arguments)
}
