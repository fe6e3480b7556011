//! Assembles a root file system from the programs and shared libraries of a Debian system, so that an image needs
//! no base image.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

use super::system::System;
use crate::program;

/// Provides sh, tar, unzip and the other small tools.
const BUSYBOX: &str = "/usr/bin/busybox";
/// The only locale.
pub(super) const LOCALE: &str = "/usr/lib/locale/C.utf8";

/// Creates a file system with the usual folders, the locale and the user root. `user` is another line of `/etc/passwd`.
pub(super) fn create(system: &System, root: &Path, user: &str) -> Result<()> {
    for folder in ["etc", "root", "tmp", "usr/bin", "usr/lib/locale", "usr/lib64", "var/tmp"] {
        fs::create_dir_all(root.join(folder))?;
    }
    for name in ["bin", "lib", "lib64"] {
        symlink(format!("usr/{name}"), root.join(name))?;
    }
    fs::write(root.join("etc/passwd"), format!("root:x:0:0:root:/root:/bin/bash\n{user}\n"))?;
    fs::write(root.join("etc/group"), "root:x:0:\n")?;
    fs::write(root.join("etc/nsswitch.conf"), "passwd: files\ngroup: files\nhosts: files dns\n")?;
    program::run(
        Command::new("cp")
            .args(["--recursive", "--dereference"])
            .arg(system.path(LOCALE))
            .arg(root.join("usr/lib/locale")),
    )
}

/// Copies `files` and BusyBox to the same paths in `root`, and links the tools that are still missing to BusyBox. Returns
/// the copied files.
pub(super) fn install(system: &System, root: &Path, mut files: BTreeSet<PathBuf>) -> Result<BTreeSet<PathBuf>> {
    files.extend(system.libraries(root, [system.path(BUSYBOX)]));
    files.extend([BUSYBOX.into(), "/etc/os-release".into()]);
    for file in &files {
        let copy = root.join(file.strip_prefix("/")?);
        fs::create_dir_all(copy.parent().context("a file is in a folder")?)?;
        fs::copy(system.path(file), copy).with_context(|| format!("copy {}", file.display()))?;
    }
    let tools = program::output(system.command(BUSYBOX).arg("--list"))?;
    ensure!(tools.lines().any(|tool| tool == "sh"), "this BusyBox has no shell");
    for tool in tools.lines().map(|tool| root.join("usr/bin").join(tool)).filter(|tool| !tool.exists()) {
        symlink("busybox", tool)?;
    }
    Ok(files)
}

/// Copies the shared libraries that `programs` need from this machine into `root`, for all users. A static program needs none.
pub fn copy_libraries(programs: &[PathBuf], root: &Path) -> Result<()> {
    fs::create_dir_all(root).with_context(|| format!("make {}", root.display()))?;
    for library in System::host().libraries(root, programs.iter().cloned()) {
        program::run(Command::new("cp").args(["--parents", "--dereference"]).arg(library).arg(root))?;
    }
    chmod(root, "a+rX", &["."])
}

/// Makes everything readable by all users, and only the folders for temporary files writable.
pub(super) fn set_permissions(root: &Path) -> Result<()> {
    chmod(root, "u+w,go-w,a+rX", &["."])?;
    chmod(root, "1777", &["tmp", "var/tmp"])
}

/// Changes the mode of `paths` in `root`, and of their contents.
pub(super) fn chmod(root: &Path, mode: &str, paths: &[&str]) -> Result<()> {
    program::run(Command::new("chmod").args(["-R", mode]).args(paths).current_dir(root))
}
