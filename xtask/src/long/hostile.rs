//! The long runs of `tests/hostile`: attacks on a running broker, and its fuzz targets under libFuzzer.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::{Finding, listen, programs};
use crate::{build, packages, place, program, progress};

/// The length of a full run of `fuzz`.
pub(super) const FUZZ_MINUTES: u64 = 60;

/// Marks the lines of a test's output that are recorded.
const RESULT: &str = "result: ";

/// Runs the full version of a module's test against the release build, or against the binary that `OTTLA_BROKER` names.
pub(super) fn attack(name: &'static str, module: &str) -> Result<Finding> {
    let broker = build::broker_to_measure()?;
    let (results, failure) = results(ignored_test(&format!("{module}::in_full"))?.env("OTTLA_BROKER", &broker), name)?;
    let profile = broker.parent().and_then(|folder| folder.file_name()).unwrap_or_default();
    Ok(Finding::new(name, format!("{} binary", profile.display()), results.join("; "), failure))
}

/// Fuzzes every target for an equal share of the time.
pub(super) fn fuzz(minutes: u64) -> Result<Finding> {
    let (targets, mut failure) = results(&mut ignored_test("fuzz::write_corpus")?, "fuzz-corpus")?;
    ensure!(failure.is_none(), "write the fuzzer's seeds: {}", failure.unwrap_or_default());
    let folder = place::checkout().join("fuzz");
    let fuzzer = build_fuzzer(&folder)?;
    let seconds = (60 * minutes).div_ceil(targets.len() as u64).max(1);
    let mut figures = Vec::new();
    for target in targets {
        let mut command = Command::new(&fuzzer);
        command.env("OTTLA_FUZZ_TARGET", &target).current_dir(&folder);
        command.args([&format!("corpus/{target}"), &format!("-artifact_prefix=artifacts/{target}-"), "-timeout=120"]);
        command.arg(format!("-max_total_time={seconds}"));
        // libFuzzer ends with: Done 12345 runs in 60 second(s)
        let is_last = |line: &str| line.starts_with("Done ");
        let (done, failed) = listen(&mut command, &format!("fuzz-{target}"), &format!("fuzz {target}"), is_last)?;
        figures
            .push(format!("{target}: {}", done.last().filter(|_| failed.is_none()).map_or("failed", String::as_str)));
        failure = failure.or(failed);
    }
    Ok(Finding::new("fuzz", format!("{minutes} min"), figures.join(", "), failure).shortened_if(minutes < FUZZ_MINUTES))
}

/// Builds the fuzzer once for all targets, so that the sources may change during the run.
fn build_fuzzer(folder: &Path) -> Result<PathBuf> {
    let cargo_fuzz = packages::rust_program("cargo-fuzz", "0.13.2")?;
    // The fuzzer is a workspace of its own, and has to test the same versions of dependencies.
    std::fs::copy(place::checkout().join("Cargo.lock"), folder.join("Cargo.lock"))
        .context("copy Cargo.lock to fuzz/")?;
    std::fs::create_dir_all(folder.join("artifacts")).context("create fuzz/artifacts")?;
    let (triple, output) = (build::Target::host()?.triple, folder.join("target"));
    let step = progress::step("build the fuzzer");
    let mut command = Command::new(cargo_fuzz);
    // Our crates forbid unsafe code, so an address sanitizer would only reduce the number of runs.
    command.args(["fuzz", "build", "--sanitizer", "none", "--codegen-units", "4", "--target", &triple]);
    // Some of the fuzzer's flags are unstable; this lets the toolchain that builds the product take them.
    program::run(command.arg("--target-dir").arg(&output).env("RUSTC_BOOTSTRAP", "1").current_dir(folder))?;
    step.done();
    Ok(output.join(triple).join("release/decoders"))
}

fn ignored_test(name: &str) -> Result<Command> {
    let mut command = programs::ignored_tests("ottla-test-hostile", "--test hostile")?;
    command.args(["--exact", name]);
    Ok(command)
}

/// Runs a test, and returns its results and its failure, if any.
pub(super) fn results(command: &mut Command, name: &str) -> Result<(Vec<String>, Option<String>)> {
    let (lines, failure) =
        listen(command, name, name, |line| line.contains(RESULT) && !line.starts_with("test result"))?;
    ensure!(!lines.is_empty() || failure.is_some(), "{command:?} ran no test");
    Ok((lines.iter().filter_map(|line| Some(line.split_once(RESULT)?.1.to_owned())).collect(), failure))
}
