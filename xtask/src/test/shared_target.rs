//! Lets checkouts take turns with one target directory, so that dependencies are compiled once on each machine.
//!
//! Cargo compares the times of files, and would take another checkout's build of our crates for current if it is newer.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

use anyhow::{Context, Result, ensure};

use crate::{place, program};

/// The file that names the checkout which used the target directory last.
const OWNER: &str = "checkout";

/// Makes cargo compile our crates again if another checkout has used `CARGO_TARGET_DIR`.
///
/// # Errors
/// If this program is the other checkout's build. It is not at the next attempt.
pub fn take_over() -> Result<()> {
    // `cargo run` names the package that it was asked to run.
    let (Some(_), Some(package)) = (std::env::var_os("CARGO_TARGET_DIR"), std::env::var_os("CARGO_MANIFEST_DIR"))
    else {
        return Ok(());
    };
    let package = PathBuf::from(package);
    let checkout = package.parent().context("xtask lies in the root of the workspace")?;
    let (owner, name) = (place::target().join(OWNER), checkout.display().to_string());
    let is_own_build = checkout == place::checkout();
    if !is_own_build || !fs::read_to_string(&owner).is_ok_and(|last| last == name) {
        touch_sources(checkout)?;
        fs::write(&owner, name).with_context(|| format!("write {}", owner.display()))?;
    }
    ensure!(is_own_build, "cargo has started the build of {}; run the command again", place::checkout().display());
    Ok(())
}

fn touch_sources(checkout: &Path) -> Result<()> {
    let listed = program::output(Command::new("git").args(["ls-files", "-z", "*.rs"]).current_dir(checkout))?;
    for path in listed.split_terminator('\0').map(|file| checkout.join(file)).filter(|path| path.exists()) {
        let touched = File::open(&path).and_then(|file| file.set_modified(SystemTime::now()));
        touched.with_context(|| format!("touch {}", path.display()))?;
    }
    Ok(())
}
