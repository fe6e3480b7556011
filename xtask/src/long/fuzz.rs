//! The long run of the fuzz targets of `tests/hostile` under libFuzzer.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::{show, steps, variable};
use crate::{build, packages, place, program};

pub(super) fn cargo_fuzz() -> Result<PathBuf> {
    packages::rust_program("cargo-fuzz", "0.13.2")
}

/// Fuzzes every target for an equal share of the time.
pub(super) fn run() -> Result<String> {
    let mut write_corpus = steps::tests("tests/hostile/hostile", "fuzz::write_corpus --ignored --quiet")?;
    let written = program::output(write_corpus.first_mut().context("find the tests of tests/hostile")?)?;
    let targets = Vec::from_iter(written.lines().filter_map(|line| line.strip_prefix("result: ")));
    ensure!(!targets.is_empty(), "fuzz::write_corpus names no target");
    let folder = place::checkout().join("fuzz");
    let fuzzer = build_fuzzer(&folder)?;
    let seconds = (60 * variable("OTTLA_FUZZ_MINUTES")?.parse::<usize>()?).div_ceil(targets.len()).max(1);
    for target in &targets {
        let mut command = Command::new(&fuzzer);
        command.env("OTTLA_FUZZ_TARGET", target).current_dir(&folder);
        command.args([&format!("corpus/{target}"), &format!("-artifact_prefix=artifacts/{target}-"), "-timeout=120"]);
        show(command.arg(format!("-max_total_time={seconds}")))?;
    }
    Ok(format!("no panic in {}", targets.join(", ")))
}

/// Builds the fuzzer once for all targets, so that the sources may change during the run.
fn build_fuzzer(folder: &Path) -> Result<PathBuf> {
    // The fuzzer is a workspace of its own, and has to test the same versions of dependencies.
    std::fs::copy(place::checkout().join("Cargo.lock"), folder.join("Cargo.lock"))
        .context("copy Cargo.lock to fuzz/")?;
    std::fs::create_dir_all(folder.join("artifacts")).context("create fuzz/artifacts")?;
    let (triple, output) = (build::Target::host()?.triple, folder.join("target"));
    let mut command = Command::new(cargo_fuzz()?);
    // Our crates forbid unsafe code, so an address sanitizer would only reduce the number of runs.
    command.args(["fuzz", "build", "--sanitizer", "none", "--codegen-units", "4", "--target", &triple]);
    // Some of the fuzzer's flags are unstable; this lets the toolchain that builds the product take them.
    show(command.arg("--target-dir").arg(&output).env("RUSTC_BOOTSTRAP", "1").current_dir(folder))?;
    Ok(output.join(triple).join("release/decoders"))
}
