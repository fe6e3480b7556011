//! The worker's distribution, and the plugins that scenarios add to it. All come from Maven, unchanged.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use anyhow::{Context, Result};
use ottla_harness::java::Jars;
use ottla_harness::{cache, process};
use ottla_test_clients::place::said;

use crate::Brokers;

/// Returns the binary that `OTTLA_CONNECT` names, or else that of the checkout.
///
/// # Errors
/// When it does not compile.
pub fn program() -> Result<PathBuf> {
    process::built("ottla-connect")
}

/// Returns the folder of Apache's worker, which `ottla-connect install` fills on first use.
///
/// # Errors
/// When Maven is missing or cannot fetch a jar.
pub fn distribution() -> Result<&'static Path> {
    static INSTALLED: OnceLock<PathBuf> = OnceLock::new();
    if let Some(folder) = INSTALLED.get() {
        return Ok(folder);
    }
    let printed = said(Command::new(program()?).arg("install"))?;
    let folder = printed.lines().last().context("`ottla-connect install` printed no folder")?;
    Ok(INSTALLED.get_or_init(|| folder.into()))
}

/// Gives the distribution the class archive that it has in the image, unless it has one. This leaves three topics on `brokers`.
///
/// # Errors
/// When the worker of the training run does not start.
pub fn archive_classes(brokers: &Brokers) -> Result<()> {
    let mut command = Command::new(program()?);
    command.args(["archive-classes", "--bootstrap", &brokers.bootstrap(), "--home"]).arg(distribution()?);
    said(&mut command).map(drop)
}

/// Adds the plugins in `jars` to a folder on a worker's `plugin.path`.
///
/// # Errors
/// When Maven cannot fetch them.
pub fn link(jars: Jars, plugins: &Path) -> Result<()> {
    let fetched = jars.folder()?;
    let folders = if jars == Jars::Debezium { unpack(&fetched)? } else { vec![fetched] };
    for folder in folders {
        let link = plugins.join(folder.file_name().context("a plugin's folder has no name")?);
        std::os::unix::fs::symlink(&folder, &link).with_context(|| format!("create {}", link.display()))?;
    }
    Ok(())
}

/// Unpacks each archive in `fetched` into the cache, and returns the resulting folders.
fn unpack(fetched: &Path) -> Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for entry in std::fs::read_dir(fetched).with_context(|| format!("list {}", fetched.display()))? {
        let entry = entry?;
        let file = entry.file_name();
        let Some(name) = file.to_str().and_then(|name| name.strip_suffix(".tar.gz")) else { continue };
        let cached = cache::folder("connect-plugins")?;
        let folder = cached.join(name.replace('.', "-"));
        let _filling = cache::fill(&folder)?;
        if !folder.exists() {
            let unpacked = tempfile::tempdir_in(&cached).context("create a folder for a plugin")?;
            said(Command::new("tar").arg("-xzf").arg(entry.path()).current_dir(&unpacked))?;
            std::fs::rename(&unpacked, &folder).with_context(|| format!("create {}", folder.display()))?;
        }
        folders.push(folder);
    }
    Ok(folders)
}
