//! The long runs that check the supply chain: the dependencies, and that a release can be reproduced.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::{Finding, listen};
use crate::build::{self, Directories, Target};
use crate::dist::sha256;
use crate::{packages, place, program};

const CARGO_DENY_VERSION: &str = "0.19.0";

/// The packages and binaries of a release.
const BINARIES: [(&str, &str); 7] = [
    ("ottla-broker", "ottla-broker"),
    ("ottla-operator", "ottla-operator"),
    ("ottla-connect", "ottla-connect"),
    ("ottla-bridge", "ottla-bridge"),
    ("ottla-registry", "ottla-registry"),
    ("ottla-console", "ottla-console"),
    ("ottla-cli", "ottla"),
];

/// Checks all dependencies against deny.toml.
pub(super) fn dependencies(advisories: bool) -> Result<Finding> {
    let cargo_deny = packages::rust_program("cargo-deny", CARGO_DENY_VERSION)?;
    let deny = |arguments: &[&str]| {
        let mut command = Command::new(&cargo_deny);
        command.args(arguments).current_dir(place::checkout());
        command
    };
    let mut checks = vec!["licenses", "bans", "sources"];
    if advisories {
        // A separate step, so that a missing network is not recorded as a problem with the dependencies.
        program::run(&mut deny(&["fetch", "db"])).context(
            "nothing was checked: the advisory database could not be downloaded from github.com/RustSec/advisory-db; \
             run this where GitHub is reachable, or omit --advisories",
        )?;
        checks.push("advisories");
    }
    // It ends with: bans ok, licenses ok, sources ok
    let (lines, failure) =
        listen(deny(&["check"]).args(&checks), "dependencies", "dependencies against deny.toml", |_| true)?;
    let last = lines.last().cloned().unwrap_or_default();
    Ok(Finding::new("dependencies", checks.join(" "), last, failure))
}

/// Packages the client library and the crates that it needs. Cargo builds each from its package alone.
pub(super) fn package() -> Result<Finding> {
    let mut command = super::cargo(&["package"]);
    for name in ["vocabulary", "wire", "records", "replicated", "authorization", "sasl", "client"] {
        command.arg(format!("--package=ottla-{name}"));
    }
    let failure = program::run(&mut command).err().map(|error| format!("{error:#}"));
    Ok(Finding::new("package", "ottla-client".to_owned(), "7 crates".to_owned(), failure))
}

/// Builds the binaries of a release here and in a clone with its own cargo home, and compares them.
pub(super) fn reproducible() -> Result<Finding> {
    let here = Directories::current()?;
    let git = |arguments: &[&str]| program::output(Command::new("git").args(arguments).current_dir(&here.checkout));
    let changed = git(&["status", "--porcelain", "--untracked-files=no", "--", ".", ":!docs"])?;
    ensure!(changed.is_empty(), "the second build uses a clone, so commit these changes first:\n{changed}");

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

    let target = Target::host()?;
    for directories in [&here, &clone] {
        build::release_together(directories, &BINARIES.map(|(_, binary)| binary), &target)?;
    }
    let (mut figures, mut differences) = (Vec::new(), Vec::new());
    for (package, binary) in BINARIES {
        let first = build::release_in(&here, package, binary, &target)?.path;
        let second = build::release_in(&clone, package, binary, &target)?.path;
        let hash = sha256(&first)?;
        if hash == sha256(&second)? {
            figures.push(format!("{binary} {hash:.12}"));
        } else {
            figures.push(format!("{binary} differs"));
            differences.push(format!("{} differs from {}", first.display(), second.display()));
        }
    }
    let failure = (!differences.is_empty()).then(|| differences.join("\n"));
    // Binaries that differ are kept for comparison.
    if failure.is_none() {
        fs::remove_dir_all(&root).with_context(|| format!("remove {}", root.display()))?;
    }
    Ok(Finding::new("reproducible", target.triple, figures.join(", "), failure))
}
