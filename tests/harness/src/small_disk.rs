//! A file system of a few mebibytes, for tests that fill a disk. Mounting it needs root.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};

/// A tmpfs. Dropping it unmounts it.
#[derive(Debug)]
pub struct SmallDisk(PathBuf);

impl SmallDisk {
    /// Creates the folder `place` and mounts a tmpfs on it, with a size such as `16m`.
    ///
    /// # Errors
    /// When this user may not mount.
    pub fn mount(place: &Path, size: &str) -> Result<SmallDisk> {
        std::fs::create_dir_all(place).with_context(|| format!("make {}", place.display()))?;
        mount(&["-t", "tmpfs", "-o", &format!("size={size}"), "tmpfs"], place)?;
        Ok(SmallDisk(place.to_owned()))
    }

    /// Changes the size.
    ///
    /// # Errors
    /// When the files do not fit.
    pub fn resize(&self, size: &str) -> Result<()> {
        mount(&["-o", &format!("remount,size={size}")], &self.0)
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Unmounts lazily, because the broker of a failed test may still be running.
        let _ = Command::new("umount").arg("-l").arg(&self.0).status();
    }
}

fn mount(arguments: &[&str], place: &Path) -> Result<()> {
    let output = Command::new("mount").args(arguments).arg(place).output().context("start mount")?;
    let said = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "mount a small file system, which needs root: {said}");
    Ok(())
}
