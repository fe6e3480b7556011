//! The program `ottla-registry`.

use std::process::ExitCode;

use clap::Parser;

/// A schema registry with Confluent's API, for Avro, JSON Schema and Protobuf
#[derive(Parser)]
#[command(name = "ottla-registry", version)]
struct Command {
    #[command(flatten)]
    arguments: ottla_registry::Arguments,
}

fn main() -> ExitCode {
    ottla_glibc::avoid_nss_modules();
    ottla_registry::run(Command::parse().arguments)
}
