//! `cargo xtask long upgrade`: builds the programs of the last release, and runs `tests/end-to-end/tests/upgrade.rs` with them.
//!
//! A commit never changes, so its sources and programs stay in the cache, and a second run compiles neither.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::cache;

use super::programs::ignored_tests;
use super::{Finding, cargo, listen};
use crate::{build, packages, place, program, progress};

/// The commit of the last release.
const RELEASE: &str = "288e41c5";

/// Ends the last line of each test, after the number of its records.
const ARRIVED: &str = " records arrived once";

const PROGRAMS: [&str; 2] = ["ottla-broker", "ottla-operator"];

/// Stands for the profile if `OTTLA_PROFILE` names none.
const UNOPTIMIZED: &str = "unoptimized";

/// The arguments of `upgrade`.
#[derive(clap::Args)]
pub(super) struct Arguments {
    /// The commit or the tag of an earlier release.
    #[arg(long, default_value = RELEASE)]
    from: String,
}

pub(super) fn run(Arguments { from }: &Arguments) -> Result<Finding> {
    let profile = std::env::var(build::PROFILE).unwrap_or_else(|_| UNOPTIMIZED.to_owned());
    let (sources, programs) = built(from, &profile)?;
    packages::ensure(&[packages::CLIENTS, packages::CONNECT_IMAGE].concat())?;
    let mut tests = ignored_tests("ottla-test-end-to-end", "--test upgrade")?;
    // Each test replaces the operator.
    tests.arg("--test-threads=1").env("OTTLA_EARLIER_SOURCES", sources).env("OTTLA_EARLIER_PROGRAMS", programs);
    let what = format!("clusters of {from} and of this checkout");
    let (lines, failure) = listen(&mut tests, "upgrade", &what, |line| line.ends_with(ARRIVED))?;
    let records: u64 = lines.iter().filter_map(|line| records_in(line)).sum();
    let finding = Finding::new("upgrade", format!("from {from}, {profile}"), format!("{records}{ARRIVED}"), failure);
    Ok(finding.shortened_if(from != RELEASE))
}

/// Builds a release, and returns the folders of its sources and its programs.
///
/// # Errors
/// When this clone lacks the commit, or the build fails.
pub fn built(from: &str, profile: &str) -> Result<(PathBuf, PathBuf)> {
    let commit =
        program::output(git().args(["rev-parse", "--verify", "--end-of-options", &format!("{from}^{{commit}}")]));
    let commit = commit.with_context(|| format!("--from: must be a commit of this clone; got {from}"))?;
    let folder = cache::folder(&format!("released/{}", commit.trim()))?;
    let sources = cached(folder.join("sources"), |into| extract(commit.trim(), into))?;
    let programs = cached(folder.join(profile), |into| compile(&sources, profile, into))?;
    Ok((sources, programs))
}

fn records_in(line: &str) -> Option<u64> {
    line.strip_suffix(ARRIVED)?.rsplit(' ').next()?.parse().ok()
}

/// Returns `folder`, and fills it first if it is missing. An interrupted run never leaves it incomplete.
fn cached(folder: PathBuf, fill: impl FnOnce(&Path) -> Result<()>) -> Result<PathBuf> {
    let _filling = cache::fill(&folder)?;
    if !folder.exists() {
        let unfinished = folder.with_extension("unfinished");
        fs::create_dir_all(&unfinished).with_context(|| format!("create {}", unfinished.display()))?;
        fill(&unfinished)?;
        fs::rename(&unfinished, &folder).with_context(|| format!("finish {}", folder.display()))?;
    }
    Ok(folder)
}

fn extract(commit: &str, into: &Path) -> Result<()> {
    let archive = into.join("sources.tar");
    program::run(git().args(["archive", commit, "--output"]).arg(&archive))?;
    program::run(Command::new("tar").args(["--extract", "--file"]).arg(&archive).current_dir(into))?;
    fs::remove_file(&archive).with_context(|| format!("remove {}", archive.display()))
}

fn compile(sources: &Path, profile: &str, into: &Path) -> Result<()> {
    let target = into.join("target");
    let mut build = cargo(&["build", "--locked", "--workspace"]);
    build.args(PROGRAMS.iter().flat_map(|name| ["--bin", name])).current_dir(sources).env("CARGO_TARGET_DIR", &target);
    if profile == UNOPTIMIZED {
        // Unlike a setting of the profile, the flag also overrides the levels of single packages.
        build.envs([("RUSTFLAGS", "-Copt-level=0"), ("CARGO_PROFILE_DEV_DEBUG", "false"), ("CARGO_INCREMENTAL", "0")]);
    } else {
        build.args(["--profile", profile]);
    }
    let mut step = progress::step(format!("build the earlier release ({profile})"));
    program::output_with_progress(&mut build, |line| step.note(line.trim()))?;
    step.done();
    let built = target.join(if [UNOPTIMIZED, "dev", "test"].contains(&profile) { "debug" } else { profile });
    for name in PROGRAMS {
        fs::rename(built.join(name), into.join(name))
            .with_context(|| format!("take {name} from {}", built.display()))?;
    }
    fs::remove_dir_all(&target).with_context(|| format!("remove {}", target.display()))
}

fn git() -> Command {
    let mut git = Command::new("git");
    git.current_dir(place::checkout());
    git
}
