//! A file system on a loop device that can be frozen, so that writes to it hang as on a failed disk. Needs root.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};

use anyhow::{Context, Result, ensure};

/// Mounts `$1`, of size `$3`, at `$2`, then freezes and thaws it on command. It ignores signals and exits when its input closes, so
/// that the volume is always thawed, unmounted and detached.
const KEEPER: &str = r#"
trap '' INT TERM HUP
truncate --size "$3" "$1" && mkfs.ext4 -q -E lazy_itable_init=0 "$1" && mount -o loop "$1" "$2" || exit 1
echo mounted
while read -r act; do fsfreeze "--$act" "$2" && echo "$act"; done
fsfreeze --unfreeze "$2" 2> /dev/null
umount --lazy "$2"
"#;

/// A mounted volume. Dropping it unmounts it.
#[derive(Debug)]
pub struct Volume {
    path: PathBuf,
    keeper: Child,
    told: Option<ChildStdin>,
    heard: BufReader<ChildStdout>,
}

impl Volume {
    /// Makes and mounts a volume in this folder.
    ///
    /// # Errors
    /// When this is not root, or there are no loop devices.
    pub fn mount(folder: &Path, mebibytes: u32) -> Result<Volume> {
        let path = folder.join("volume");
        std::fs::create_dir_all(&path).with_context(|| format!("make {}", path.display()))?;
        let mut keeper = Command::new("sh")
            .args(["-c", KEEPER, "sh"])
            .args([&folder.join("volume.img"), &path])
            .arg(format!("{mebibytes}M"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .context("start a shell that mounts a volume")?;
        let told = keeper.stdin.take();
        let heard = BufReader::new(keeper.stdout.take().context("hear the shell")?);
        let mut volume = Volume { path, keeper, told, heard };
        volume.hear("mounted").context("mount a file through a loop device, which needs root")?;
        Ok(volume)
    }

    /// Where it is mounted.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Does something while every write to the volume waits.
    ///
    /// # Errors
    /// When the volume cannot be frozen or thawed, or `act` fails. It is always thawed.
    pub fn while_stalled<T>(&mut self, act: impl FnOnce() -> Result<T>) -> Result<T> {
        self.set_stalled(true)?;
        let done = act();
        self.set_stalled(false)?;
        done
    }

    /// Freezes or thaws the volume.
    ///
    /// # Errors
    /// When the system refuses.
    pub fn set_stalled(&mut self, is_stalled: bool) -> Result<()> {
        self.tell(if is_stalled { "freeze" } else { "unfreeze" })
    }

    fn tell(&mut self, act: &str) -> Result<()> {
        let told = self.told.as_mut().context("the volume is mounted")?;
        writeln!(told, "{act}").with_context(|| format!("{act} the volume"))?;
        self.hear(act)
    }

    fn hear(&mut self, expected: &str) -> Result<()> {
        let mut line = String::new();
        self.heard.read_line(&mut line).context("hear the shell")?;
        ensure!(line.trim_end() == expected, "the shell said {line:?} and not {expected}");
        Ok(())
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        self.told = None;
        // A failure to unmount shows on its standard error.
        let _ = self.keeper.wait();
    }
}
