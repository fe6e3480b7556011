//! Runs Playwright, and collects the figures that `console/web/tests/rig/figures.ts` reports.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// Returns the command that runs some of the page's tests, and keeps their leftovers in a folder.
pub(super) fn playwright(folder: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new("npx");
    command.args(["playwright", "test"]).args(arguments).arg("--output").arg(folder.join("browser"));
    command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../../console/web"));
    command
}

/// Runs such a command, and returns the sum of the values that it has reported for each key.
pub(super) fn figures(command: &mut Command) -> Result<BTreeMap<String, f64>> {
    let file = tempfile::NamedTempFile::new()?;
    let status = command.env("OTTLA_BENCH_FIGURES", file.path()).status().context("start Playwright")?;
    ensure!(status.success(), "the browser's measurement failed");
    let mut sums = BTreeMap::new();
    for line in std::fs::read_to_string(file.path())?.lines() {
        for (key, value) in serde_json::from_str::<BTreeMap<String, f64>>(line)? {
            *sums.entry(key).or_default() += value;
        }
    }
    Ok(sums)
}
