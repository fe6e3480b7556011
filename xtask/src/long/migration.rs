//! `cargo xtask long migration`: the tests of `tests/local/tests/migration`.

use anyhow::Result;

use super::programs::ignored_tests;
use super::{Finding, listen};
use crate::packages;

/// The start of the tests' lines that are figures.
const FIGURE: &str = "migration: ";

pub(super) fn run(only: &str) -> Result<Finding> {
    packages::ensure(&[packages::CLIENTS, packages::CONNECT_IMAGE].concat())?;
    let mut command = ignored_tests("ottla-test-local", "--test migration")?;
    command.args(["--test-threads=1", only]);
    let (lines, failure) = listen(&mut command, "migration", "the migrations", |line| line.contains(FIGURE))?;
    let figures: Vec<&str> = lines.iter().filter_map(|line| Some(line.split_once(FIGURE)?.1)).collect();
    let finding = Finding::new("migration", "Kafka 2.8 and 4.3".to_owned(), figures.join("; "), failure);
    Ok(finding.shortened_if(!only.is_empty()))
}
