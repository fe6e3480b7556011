//! `ottla-broker`.

use std::process::ExitCode;

use clap::Parser;
use ottla_server::options::Options;

fn main() -> ExitCode {
    ottla_glibc::avoid_nss_modules();
    ottla_server::program::run(&Options::parse())
}
