//! The long runs in which Open Policy Agent, cert-manager and the health checks of Flux and Argo CD take the place of their stand-ins.

use std::process::Command;

use anyhow::{Context, Result};

use super::hostile::results;
use super::programs::ignored_tests;
use super::{Finding, cargo};
use crate::kubernetes::programs::{self, CERT_MANAGER, Family, GITOPS, OPA};
use crate::{packages, program, progress};

/// The module with Argo CD's health checks. Only its Lua files are read.
const ARGO_CD: &str = "github.com/argoproj/argo-cd/v3@v3.5.13";

pub(super) fn opa() -> Result<Finding> {
    packages::ensure(&[packages::OPENSSL])?;
    programs::ensure(&[&OPA])?;
    let mut command = build(&["ottla-cli", "ottla-external", "ottla-test-local"], &["services", "local"], "opa::")?;
    finding("opa", &OPA, command.env("OTTLA_OPA", OPA.program("opa")?))
}

pub(super) fn cert_manager() -> Result<Finding> {
    packages::ensure(&[packages::OPENSSL])?;
    programs::ensure(&[&CERT_MANAGER])?;
    let packages = ["ottla-broker", "ottla-operator", "ottla-test-kubernetes"];
    let mut command = build(&packages, &["certificates"], "cert_manager::")?;
    command.env("OTTLA_CERT_MANAGER", CERT_MANAGER.program("cert-manager")?);
    command.env(
        "OTTLA_CERT_MANAGER_CRDS",
        CERT_MANAGER.sources("github.com/cert-manager/cert-manager")?.join("deploy/crds"),
    );
    command.env("OTTLA_XTASK", std::env::current_exe().context("find xtask's own file")?);
    finding("cert-manager", &CERT_MANAGER, &mut command)
}

pub(super) fn gitops() -> Result<Finding> {
    programs::ensure(&[&GITOPS])?;
    let mut command = ignored_tests("ottla-test-kubernetes", "--test connect")?;
    command.env("OTTLA_GITOPS_JUDGE", GITOPS.program("gitops")?).env("OTTLA_ARGO_CD", GITOPS.sources(ARGO_CD)?);
    finding("gitops", &GITOPS, command.arg("health::"))
}

/// Builds the programs and some test binaries of `packages`. Returns the command for the ignored tests that match `filter`.
fn build(packages: &[&str], tests: &[&str], filter: &str) -> Result<Command> {
    // Both commands select the same packages. With other features, the dependencies would be compiled twice.
    let packages = packages.iter().flat_map(|name| ["--package", name]);
    let selection: Vec<&str> = packages.chain(tests.iter().flat_map(|name| ["--test", name])).collect();
    let step = progress::step("build the tests");
    program::run(cargo(&["build", "--quiet", "--profile", "test", "--bins"]).args(&selection))?;
    step.done();
    let mut command = cargo(&["test", "--no-fail-fast"]);
    command.args(selection).args(["--", filter, "--ignored", "--nocapture"]);
    Ok(command)
}

fn finding(name: &'static str, family: &Family, command: &mut Command) -> Result<Finding> {
    let (mut figures, failure) = results(command, name)?;
    // Tests end in any order.
    figures.sort();
    Ok(Finding::new(name, format!("version {}", family.version()), figures.join("; "), failure))
}
