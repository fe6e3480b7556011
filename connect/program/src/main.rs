//! `ottla-connect`. Under the name `kafka_connect_run.sh`, which Strimzi's pods call, it is `ottla-connect run`.

use std::ffi::OsString;
use std::path::Path;
use std::process::ExitCode;

use clap::Parser;

const EXAMPLES: &str = "\
Examples:
  Run a worker on this machine:
    ottla-connect run worker.properties --home \"$(ottla-connect install)\"

  Download the plugins of a spec.build:
    ottla-connect plugins fetch --plugins-file plugins.json --directory plugins

  Mirror topics without Java:
    ottla-connect mirror worker.properties";

/// Runs Kafka Connect and MirrorMaker workers, and installs their plugins.
#[derive(Parser)]
#[command(name = "ottla-connect", version, after_help = EXAMPLES)]
struct Program {
    #[command(flatten)]
    arguments: ottla_connect::Arguments,
}

fn main() -> ExitCode {
    ottla_glibc::avoid_nss_modules();
    let mut words: Vec<OsString> = std::env::args_os().collect();
    if words.first().is_some_and(|name| Path::new(name).ends_with("kafka_connect_run.sh")) {
        words.insert(1, "run".into());
    }
    ottla_connect::run(Program::parse_from(words).arguments)
}
