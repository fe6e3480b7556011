//! `ottla-differential`: keeps a Kafka running for the suite, and records the traffic of real clients.

#![allow(clippy::print_stdout)] // a command

use std::path::Path;

use anyhow::{Result, bail};
use ottla_test_differential::{recorder, side};

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["kafka", folder] => {
            let kafka = side::start_kafka(&std::path::absolute(folder)?)?;
            println!("Apache Kafka runs as process {}; press Enter to stop it", kafka.process.id());
            std::io::stdin().read_line(&mut String::new())?;
            Ok(())
        }
        ["record", folder] => recorder::record(Path::new(folder), ""),
        ["record", folder, client] => recorder::record(Path::new(folder), client),
        _ => bail!("usage: ottla-differential kafka FOLDER, or ottla-differential record FOLDER [CLIENT]"),
    }
}
