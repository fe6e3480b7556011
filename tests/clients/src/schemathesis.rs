//! Runs schemathesis, which derives valid and invalid requests from an OpenAPI document.

use std::process::Command;

use anyhow::Result;

use crate::{install, place};

/// A response must not be a server error, and must be as the document describes it.
const CHECKS: &str = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance";

/// Tests the server at `url` against its `/openapi`, with further arguments, and returns the number of test cases.
/// `OTTLA_EXAMPLES` is the number of random requests for each operation, and `OTTLA_SEED` their seed.
///
/// # Errors
/// When a check fails. The error includes a command for each failure that reproduces it.
pub fn run(url: &str, arguments: &[&str]) -> Result<String> {
    let setting = |variable: &str, default: &str| std::env::var(variable).unwrap_or_else(|_| default.to_owned());
    let folder = tempfile::tempdir()?;
    let mut command = Command::new(install::schemathesis()?);
    command.args(["run", &format!("{url}/openapi"), "--url", url, "--checks", CHECKS, "--no-color"]);
    command.args(["--max-examples", &setting("OTTLA_EXAMPLES", "10"), "--seed", &setting("OTTLA_SEED", "1")]);
    command.args(["--request-timeout", "120", "--suppress-health-check", "all"]).args(arguments);
    let output = place::said(command.current_dir(&folder))?;
    let summary = output.lines().rfind(|line| line.contains(" generated, ")).unwrap_or_default();
    Ok(summary.trim().to_owned())
}
