//! The long runs in which Open Policy Agent and cert-manager take the place of their stand-ins.

use std::process::Command;

use anyhow::{Context, Result};

use super::hostile::results;
use super::{Finding, cargo};
use crate::kubernetes::programs::{self, CERT_MANAGER, Family, OPA};
use crate::{packages, program, progress};

pub(super) fn opa() -> Result<Finding> {
    packages::ensure(&[packages::OPENSSL])?;
    let selection = ["ottla-external", "ottla-test-local"].map(|name| ["--package", name]);
    let selection = [selection.as_flattened(), &["--test", "services", "--test", "users"]].concat();
    prepare(&OPA, &["ottla-cli"], &selection)?;
    let mut command = ignored_tests(&selection, "opa::");
    finding("opa", &OPA, command.env("OTTLA_OPA", OPA.program("opa")?))
}

pub(super) fn cert_manager() -> Result<Finding> {
    packages::ensure(&[packages::OPENSSL])?;
    let selection = ["--package", "ottla-test-kubernetes", "--test", "certificates"];
    prepare(&CERT_MANAGER, &["ottla-server", "ottla-operator"], &selection)?;
    let mut command = ignored_tests(&selection, "cert_manager::");
    command.env("OTTLA_CERT_MANAGER", CERT_MANAGER.program("cert-manager")?);
    command.env(
        "OTTLA_CERT_MANAGER_CRDS",
        CERT_MANAGER.sources("github.com/cert-manager/cert-manager")?.join("deploy/crds"),
    );
    command.env("OTTLA_XTASK", std::env::current_exe().context("find xtask's own file")?);
    finding("cert-manager", &CERT_MANAGER, &mut command)
}

/// Builds a family, the selected tests, and the programs of our `packages` with the features that tests need.
fn prepare(family: &Family, packages: &[&str], selection: &[&str]) -> Result<()> {
    programs::ensure(&[family])?;
    let step = progress::step("build the tests");
    let mut build = cargo(&["build", "--quiet", "--profile", "test", "--bins"]);
    program::run(build.args(packages.iter().flat_map(|name| ["--package", name])).args(selection))?;
    step.done();
    Ok(())
}

fn ignored_tests(selection: &[&str], filter: &str) -> Command {
    let mut command = cargo(&["test", "--no-fail-fast"]);
    command.args(selection).args(["--", filter, "--ignored", "--nocapture"]);
    command
}

fn finding(name: &'static str, family: &Family, command: &mut Command) -> Result<Finding> {
    let (mut figures, failure) = results(command, name)?;
    // Tests end in any order.
    figures.sort();
    Ok(Finding { name, seeds: format!("version {}", family.version()), figures: figures.join("; "), failure })
}
