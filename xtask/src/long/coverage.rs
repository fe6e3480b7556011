//! Decides which files a long run covers: its own folders, the crates that those depend on, and the build's settings.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::Deserialize;

use super::cargo;
use crate::program;

/// The files that affect every run.
const BUILD_SETTINGS: [&str; 5] = ["Cargo.toml", "Cargo.lock", ".cargo", "xtask/test-compiler", "xtask/src/long"];

/// The crates of the workspace, as `cargo metadata` describes them.
#[derive(Default, Deserialize)]
pub(super) struct Workspace {
    workspace_root: PathBuf,
    packages: Vec<Package>,
}

#[derive(Deserialize)]
struct Package {
    manifest_path: PathBuf,
    dependencies: Vec<Dependency>,
}

#[derive(Deserialize)]
struct Dependency {
    path: Option<PathBuf>,
    kind: Option<String>,
}

impl Workspace {
    pub(super) fn read() -> Result<Self> {
        let metadata = program::output(&mut cargo(&["metadata", "--format-version", "1", "--no-deps"]))?;
        serde_json::from_str(&metadata).context("read cargo's metadata")
    }

    /// Returns whether a run of `folders` covers any of `files`. All paths are relative to the checkout.
    pub(super) fn covers_any(&self, folders: &[&str], files: &[String]) -> bool {
        let covered = self.with_dependencies(folders);
        let mut sources = files.iter().filter(|file| !is_page(file)).map(|file| self.workspace_root.join(file));
        sources.any(|file| file.ancestors().any(|path| covered.contains(path)))
    }

    fn with_dependencies(&self, folders: &[&str]) -> BTreeSet<PathBuf> {
        let mut covered: BTreeSet<_> =
            folders.iter().chain(&BUILD_SETTINGS).map(|path| self.workspace_root.join(path)).collect();
        let mut pending: Vec<_> = covered.iter().flat_map(|folder| self.dependencies_in(folder)).collect();
        while let Some(dependency) = pending.pop() {
            let Some(folder) = &dependency.path else { continue };
            if covered.insert(folder.clone()) {
                // The run does not compile the tests of a dependency.
                pending.extend(self.dependencies_in(folder).into_iter().filter(|it| it.kind.as_deref() != Some("dev")));
            }
        }
        covered
    }

    fn dependencies_in(&self, folder: &Path) -> Vec<&Dependency> {
        let packages = self.packages.iter().filter(|package| package.manifest_path.starts_with(folder));
        packages.flat_map(|package| &package.dependencies).collect()
    }
}

/// Returns whether a file is documentation. No run covers it, or else recording a row would make that row stale.
pub(super) fn is_page(file: &str) -> bool {
    file.starts_with("docs/") || file.ends_with(".md")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_covers_its_folders_and_their_dependencies_but_no_pages() {
        let workspace = Workspace::read().unwrap();
        for (folder, file, expected) in [
            ("broker/simulation", "broker/simulation/src/main.rs", true),
            ("broker/simulation", "broker/core/quorum/src/lib.rs", true),
            ("broker/simulation", "tests/harness/src/lib.rs", true),
            ("broker/simulation", "Cargo.lock", true),
            ("broker/simulation", "broker/simulation/README.md", false),
            ("broker/simulation", "operator/plan/Cargo.toml", false),
            ("", "quick-start", true),
            ("", "docs/images/console.png", false),
        ] {
            assert_eq!(workspace.covers_any(&[folder], &[file.to_owned()]), expected, "{folder}: {file}");
        }
    }
}
