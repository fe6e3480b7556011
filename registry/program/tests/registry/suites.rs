//! Test suites that others wrote: those of AxonOps and of Karapace, from their checkouts, and schemathesis. The tests that are
//! expected to fail are listed in `axonops.txt` and `karapace.txt`, indented below their reason.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;

use ottla_test_clients::{install, schemathesis};

use crate::rig::Rig;

#[tokio::test]
#[ignore = "run it with `cargo xtask long schemathesis`"]
async fn schemathesis_finds_nothing() {
    let rig = Rig::start("");
    let registry = rig.registry("").await;
    // The document's examples then name something that exists.
    registry.client.id("orders-value", 1).await;
    println!("result: registry: {}", schemathesis::run(&registry.client.origin.to_string(), &[]).unwrap());
}

#[tokio::test]
#[ignore = "run it with `cargo xtask long public-suites`"]
async fn axonops_fails_only_as_listed() {
    let rig = Rig::start("");
    let registry = rig.registry("ottla.legacy.api=true").await;
    let mut go = Command::new("go");
    go.args(["test", "-v", "-count=1", "-timeout=1h", "-vet=off", "-trimpath", install::GO_COMPILER_FLAGS]);
    go.args(["-tags=bdd", "-run=^TestFeatures$", "./tests/bdd"]).current_dir(path("AXONOPS_CHECKOUT"));
    go.env("BDD_BACKEND", "confluent").env("BDD_REGISTRY_URL", registry.client.origin.to_string());
    compare("axonops", &mut go, |line| {
        let (outcome, name) = line.trim().strip_prefix("--- ")?.split_once(": TestFeatures/")?;
        Some((name.rsplit_once(" (")?.0, outcome == "PASS"))
    });
}

#[test]
#[ignore = "run it with `cargo xtask long public-suites`"]
fn karapace_fails_only_as_listed() {
    let (rig, checkout) = (Rig::start(""), path("KARAPACE_CHECKOUT"));
    let modules = std::env::join_paths([checkout.join("src"), install::sources().join("python")]).unwrap();
    let mut pytest = Command::new(path("KARAPACE_PYTHON"));
    pytest.args([
        "-m",
        "pytest",
        "-p",
        "karapace_suite",
        "--numprocesses=0",
        "-rfEp",
        "--tb=short",
        "tests/integration",
    ]);
    pytest.args(["--ignore=tests/integration/kafka_rest_apis", "--kafka-bootstrap-servers", rig.broker.bootstrap()]);
    pytest
        .env("OTTLA_REGISTRY", ottla_harness::process::built("ottla-registry").unwrap())
        .env("PYTHONPATH", modules)
        .current_dir(checkout);
    compare("karapace", &mut pytest, |line| {
        let (outcome, name) = line.split_once(" tests/integration/")?;
        ["PASSED", "FAILED", "ERROR"].contains(&outcome).then_some((name.split(" - ").next()?, outcome == "PASSED"))
    });
}

pub(crate) fn path(variable: &str) -> PathBuf {
    std::env::var_os(variable).unwrap_or_else(|| panic!("{variable} is not set")).into()
}

/// Runs a suite. `outcome` finds a test's name in a line of the output, and whether it passed.
fn compare(suite: &str, command: &mut Command, outcome: impl Fn(&str) -> Option<(&str, bool)>) {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    let log = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{suite}.log"));
    std::fs::write(&log, &text).unwrap();
    let outcomes: Vec<_> = text.lines().filter_map(outcome).collect();
    let failed: BTreeSet<_> = outcomes.iter().filter(|(_, has_passed)| !has_passed).map(|(name, _)| *name).collect();
    let summary = format!("{} of {} pass", outcomes.len() - failed.len(), outcomes.len());
    println!("result: {suite}: {summary}");

    let list = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/registry/{suite}.txt"));
    let list = std::fs::read_to_string(list).unwrap();
    let listed: BTreeSet<_> = list.lines().filter_map(|line| line.strip_prefix("  ")).collect();
    let (new, gone): (Vec<_>, Vec<_>) = (failed.difference(&listed).collect(), listed.difference(&failed).collect());
    assert!(
        new.is_empty() && gone.is_empty(),
        "new failures: {new:#?}\nno longer failing: {gone:#?}\nsee {}",
        log.display()
    );
    // Otherwise a suite that stopped early could pass.
    assert!(list.contains(&format!(" {summary}")), "{suite}.txt does not say `{summary}`; see {}", log.display());
}
