//! Programs from conda-forge.

use std::path::Path;
use std::process::Command;

/// Returns the command that installs packages of one version into a folder.
pub fn install(folder: &Path, packages: &[&str], version: &str) -> Command {
    let mut command = Command::new("micromamba");
    command.args(["create", "--yes", "--quiet", "--override-channels", "--channel", "conda-forge", "--prefix"]);
    command.arg(folder).args(packages.iter().map(|package| format!("{package}=={version}")));
    command
}
