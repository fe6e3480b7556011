//! The long runs that check the supply chain: the dependencies, and that a release can be reproduced.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::{show, variable};
use crate::build::{self, Directories, Target};
use crate::dist::sha256;
use crate::{packages, place, program};

pub(super) fn cargo_deny() -> Result<PathBuf> {
    packages::rust_program("cargo-deny", "0.19.0")
}

/// Checks all dependencies against deny.toml. It leaves out the advisories, which change without a commit of ours.
pub(super) fn dependencies() -> Result<String> {
    show(Command::new(cargo_deny()?).args(["check", "licenses", "bans", "sources"]).current_dir(place::checkout()))?;
    Ok("the licenses, bans and sources are as deny.toml demands".to_owned())
}

pub(super) fn ensure_committed() -> Result<()> {
    let mut git = Command::new("git");
    git.args(["status", "--porcelain", "--untracked-files=no", "--", ".", ":!docs"]).current_dir(place::checkout());
    let changed = program::output(&mut git)?;
    ensure!(changed.is_empty(), "the second build uses a clone, so commit these changes first:\n{changed}");
    Ok(())
}

/// Builds some programs of a release here and in a clone with its own cargo home, and compares them.
pub(super) fn reproducible() -> Result<String> {
    let here = Directories::current()?;
    // Outside the checkout, because cargo also reads the configuration of parent directories.
    let root = std::env::temp_dir().join(format!("ottla-reproducible-{}", std::process::id()));
    let clone =
        Directories { checkout: root.join("clone"), output: root.join("output"), cargo_home: root.join("cargo") };
    program::run(Command::new("git").args(["clone", "--quiet"]).arg(&here.checkout).arg(&clone.checkout))?;
    fs::create_dir_all(&clone.cargo_home).with_context(|| format!("create {}", clone.cargo_home.display()))?;
    // The configuration may name a mirror of the registry.
    let config = here.cargo_home.join("config.toml");
    if config.exists() {
        fs::copy(&config, clone.cargo_home.join("config.toml"))
            .with_context(|| format!("copy {}", config.display()))?;
    }

    let (target, binaries) = (Target::host()?, variable("OTTLA_BINARIES")?);
    let binaries = Vec::from_iter(binaries.split(','));
    for directories in [&here, &clone] {
        build::release_together(directories, &binaries, &target)?;
    }
    for &binary in &binaries {
        let package = if binary == "ottla" { "ottla-cli" } else { binary };
        let first = build::release_in(&here, package, binary, &target)?.path;
        let second = build::release_in(&clone, package, binary, &target)?.path;
        // The clone is kept for a comparison.
        ensure!(sha256(&first)? == sha256(&second)?, "{} differs from {}", first.display(), second.display());
    }
    fs::remove_dir_all(&root).with_context(|| format!("remove {}", root.display()))?;
    Ok(format!("{} identical programs", binaries.len()))
}
