//! Builds the programs of an earlier release, for the long run `upgrade` and for benchmarks.
//!
//! A commit never changes, so its sources and programs stay in the cache, and a second run compiles neither.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use ottla_harness::cache;

use super::cargo;
use super::steps::Variables;
use crate::{build, place, program, progress};

const PROGRAMS: [&str; 2] = ["ottla-broker", "ottla-operator"];

/// Stands for the profile if `OTTLA_PROFILE` names none.
const UNOPTIMIZED: &str = "unoptimized";

/// Builds the release in `OTTLA_UPGRADE_FROM`, and names its folders for the tests.
pub(super) fn prepare(variables: &mut Variables) -> Result<()> {
    let profile = std::env::var(build::PROFILE).unwrap_or_else(|_| UNOPTIMIZED.to_owned());
    let (sources, programs) = built(&variables["OTTLA_UPGRADE_FROM"].to_string_lossy(), &profile)?;
    variables.extend([("OTTLA_EARLIER_SOURCES", sources.into()), ("OTTLA_EARLIER_PROGRAMS", programs.into())]);
    Ok(())
}

/// Builds a release, and returns the folders of its sources and its programs.
///
/// # Errors
/// When this clone lacks the commit, or the build fails.
pub fn built(from: &str, profile: &str) -> Result<(PathBuf, PathBuf)> {
    let commit =
        program::output(git().args(["rev-parse", "--verify", "--end-of-options", &format!("{from}^{{commit}}")]));
    let commit = commit.with_context(|| format!("the earlier release must be a commit of this clone; got {from}"))?;
    let folder = cache::folder(&format!("released/{}", commit.trim()))?;
    let sources = cached(folder.join("sources"), |into| extract(commit.trim(), into))?;
    let programs = cached(folder.join(profile), |into| compile(&sources, profile, into))?;
    Ok((sources, programs))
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
