//! `cargo xtask long diskless`: the long test of `tests/cluster/tests/tiered/diskless`.

use anyhow::Result;

use super::programs::ignored_tests;
use super::{Finding, listen};
use crate::packages;

/// The start of the test's lines that are figures.
const FIGURE: &str = "diskless: ";

pub(super) fn run() -> Result<Finding> {
    packages::ensure(packages::CLIENTS)?;
    let mut command = ignored_tests("ottla-test-cluster", "--test tiered")?;
    // Without `--quiet`, the test's name could precede its first line.
    command.args(["--quiet", "diskless::long::"]);
    let (lines, failure) = listen(&mut command, "diskless", "diskless topics", |line| line.starts_with(FIGURE))?;
    let figures = Vec::from_iter(lines.iter().map(|line| &line[FIGURE.len()..])).join("; ");
    Ok(Finding::new("diskless", "six brokers in three racks".to_owned(), figures, failure))
}
