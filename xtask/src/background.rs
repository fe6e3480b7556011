//! A chore that runs ahead at the lowest priority, on processor time that waiting tests leave unused.
//!
//! Its outcome is ignored: the step that needs its results runs the same chore again, finds them in a cache, or reports the error.

use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};

/// A running chore. Dropping it ends the chore.
pub struct Background(Child);

impl Background {
    /// Starts `cargo xtask` with these arguments.
    pub fn start(arguments: &[&str]) -> Result<Self> {
        let mut command = Command::new("nice");
        command.args(["-n", "19"]).arg(std::env::current_exe().context("find this program")?).args(arguments);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        command.spawn().map(Self).with_context(|| format!("start cargo xtask {}", arguments.join(" ")))
    }

    /// Waits until the chore has ended.
    pub fn finish(mut self) {
        let _ = self.0.wait();
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        // A compiler that the chore has started ends at its next line of output, which nobody reads any more.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}
