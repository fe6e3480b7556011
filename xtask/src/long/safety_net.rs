//! `cargo xtask long safety-net`: the tests of `tests/cluster/tests/safety_net`, and a growing volume on Kubernetes.

use anyhow::Result;

use super::kubernetes::start_with_nodes;
use super::programs::ignored_tests;
use super::{Finding, listen};
use crate::kubernetes::variant::Variant;
use crate::{kubernetes, packages};

/// The start of the tests' lines that are figures.
const FIGURE: &str = "safety-net: ";

pub(super) fn run() -> Result<Finding> {
    packages::ensure(&[packages::CLIENTS, packages::CONNECT_IMAGE, &[packages::KCAT]].concat())?;
    let mut command = ignored_tests("ottla-test-cluster", "--test safety_net")?;
    command.arg("--test-threads=1");
    let (lines, mut failure) =
        listen(&mut command, "safety-net", "the trash and the trail", |line| line.contains(FIGURE))?;
    // Kubernetes starts last, because it would disturb the figures.
    if failure.is_none() {
        failure = grow_volume()?;
    }
    let figures: Vec<&str> = lines.iter().filter_map(|line| Some(line.split_once(FIGURE)?.1)).collect();
    Ok(Finding::new("safety-net", String::new(), figures.join("; "), failure))
}

/// Returns the test's failure, if any.
fn grow_volume() -> Result<Option<String>> {
    let mut command = ignored_tests("ottla-test-end-to-end", "--test workloads")?;
    command.arg("growth::");
    let ran = start_with_nodes(Variant::wanted()?).and_then(|()| listen(&mut command, "growth", "a volume", |_| false));
    kubernetes::down()?;
    Ok(ran?.1)
}
