//! `--stop-with-stdin`: ends a worker when its supervisor is gone, which closes the worker's standard input.

use std::process::{Command, Stdio};

use anyhow::{Context, Result};

/// Waits for the end of its input, and then terminates its parent. If the parent has already ended, the shell has been
/// given another one, and the old process id may belong to a stranger.
const WATCH: &str = r#"while read -r line; do :; done
read -r pid name state parent rest < /proc/$$/stat
[ "$parent" = "$PPID" ] && kill "$PPID""#;

/// Arranges for this process to get SIGTERM when standard input ends. A child watches, because a thread would not survive
/// the `exec` of Java.
pub(crate) fn stop_at_end() -> Result<()> {
    let watcher = Command::new("/bin/sh").args(["-c", WATCH]).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    watcher.map(drop).context("start /bin/sh for --stop-with-stdin")
}
