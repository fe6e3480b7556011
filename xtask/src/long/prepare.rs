//! Fetches or builds the programs that the tests of a long run start, and names them in the run's variables.

use anyhow::Result;
use ottla_harness::java::{self, Jars};

use super::steps::Variables;
use crate::build;
use crate::kubernetes::programs::{self, CERT_MANAGER, GITOPS, OPA};

/// The module with Argo CD's health checks. Only its Lua files are read.
const ARGO_CD: &str = "github.com/argoproj/argo-cd/v3@v3.5.13";

/// Prepares the two newest releases of Apache Kafka. Tests of older releases fetch their own jars.
///
/// # Errors
/// When the jars cannot be installed.
pub fn kafka() -> Result<()> {
    java::archive_classes(Jars::Kafka)?;
    java::archive_classes(Jars::Tools)?;
    Ok(())
}

pub(super) fn release_broker(variables: &mut Variables) -> Result<()> {
    variables.insert("OTTLA_BROKER", build::broker_to_measure()?.into());
    Ok(())
}

pub(super) fn opa(variables: &mut Variables) -> Result<()> {
    programs::ensure(&[&OPA])?;
    variables.insert("OTTLA_OPA", OPA.program("opa")?.into());
    Ok(())
}

pub(super) fn cert_manager(variables: &mut Variables) -> Result<()> {
    programs::ensure(&[&CERT_MANAGER])?;
    let sources = CERT_MANAGER.sources("github.com/cert-manager/cert-manager")?;
    variables.insert("OTTLA_CERT_MANAGER", CERT_MANAGER.program("cert-manager")?.into());
    variables.insert("OTTLA_CERT_MANAGER_CRDS", sources.join("deploy/crds").into());
    Ok(())
}

pub(super) fn gitops(variables: &mut Variables) -> Result<()> {
    programs::ensure(&[&GITOPS])?;
    variables.insert("OTTLA_GITOPS_JUDGE", GITOPS.program("gitops")?.into());
    variables.insert("OTTLA_ARGO_CD", GITOPS.sources(ARGO_CD)?.into());
    Ok(())
}
