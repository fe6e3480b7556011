//! Runs programs at the lowest priority, on CPU time that waiting tests leave unused.

use std::ffi::OsStr;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};

use crate::place;

/// A running program. Dropping it ends the program.
pub struct Background {
    child: Child,
    log: PathBuf,
}

/// The result of a background program.
pub struct Ended {
    /// Whether it succeeded.
    pub is_success: bool,
    /// Its standard output and standard error, interleaved.
    pub output: String,
}

impl Background {
    /// Starts `cargo xtask` with these arguments to fill a cache. Code that needs the results runs the same command
    /// again, and then either finds them or reports the error.
    pub fn chore(arguments: &[&str]) -> Result<Self> {
        let this = std::env::current_exe().context("find this program")?;
        Self::start(this, arguments, &place::target().join(format!("{}.log", arguments[0])))
    }

    /// Starts a program whose output goes to `log`.
    pub fn start(program: impl AsRef<OsStr>, arguments: &[&str], log: &Path) -> Result<Self> {
        let file = File::create(log).with_context(|| format!("create {}", log.display()))?;
        let mut command = Command::new("nice");
        command.args(["-n", "19"]).arg(program).args(arguments).current_dir(place::checkout());
        command.stdin(Stdio::null()).stdout(file.try_clone().context("share the log")?).stderr(file);
        let child = command.spawn().with_context(|| format!("start {} in the background", arguments.join(" ")))?;
        Ok(Self { child, log: log.to_owned() })
    }

    /// Waits until the program has ended.
    pub fn finish(mut self) -> Result<Ended> {
        let status = self.child.wait().context("wait for a program in the background")?;
        let output = std::fs::read(&self.log).with_context(|| format!("read {}", self.log.display()))?;
        Ok(Ended { is_success: status.success(), output: String::from_utf8_lossy(&output).into_owned() })
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        // A compiler or test that the program started keeps running until it finishes.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failure_in_the_background_is_reported_with_both_outputs() {
        let log = std::env::temp_dir().join(format!("ottla-background-{}.log", std::process::id()));
        let ended = Background::start("sh", &["-c", "echo one; echo two >&2; exit 1"], &log).unwrap().finish().unwrap();
        assert_eq!((ended.is_success, ended.output.as_str()), (false, "one\ntwo\n"));
        std::fs::remove_file(log).unwrap();
    }
}
