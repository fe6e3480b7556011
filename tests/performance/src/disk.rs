//! Makes a fast disk behave like a slow one: evicts files from the page cache, throttles reads and delays syncs.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use ottla_harness::cgroup::Cgroup;
use rustix::fs::{Advice, fadvise};

/// The calls that wait for a disk. Kafka syncs its mapped indexes with `msync`.
const SYNCS: [&str; 4] = ["fsync", "fdatasync", "syncfs", "msync"];

/// Delays and counts the syncs of a program with `strace`. A statically linked program ignores `LD_PRELOAD`.
pub struct SlowSyncs {
    trace: PathBuf,
    delay_ms: u32,
}

/// Drops the clean pages of all files under `path` from the page cache.
///
/// # Errors
/// When a file cannot be opened.
pub fn evict(path: &Path) -> Result<()> {
    if path.is_dir() {
        return path.read_dir()?.try_for_each(|entry| evict(&entry?.path()));
    }
    let file = File::open(path).with_context(|| format!("open {}", path.display()))?;
    fadvise(file, 0, None, Advice::DontNeed).with_context(|| format!("evict {}", path.display()))
}

/// Returns the bytes that a process has read from disks, including read-ahead.
///
/// # Errors
/// When the process has ended.
pub fn read_bytes(process: u32) -> Result<u64> {
    let counters = std::fs::read_to_string(format!("/proc/{process}/io")).context("read the I/O counters")?;
    Ok(counters.lines().find_map(|line| line.strip_prefix("read_bytes: ")).context("find read_bytes")?.parse()?)
}

/// Returns a cgroup that limits the reads from the device that is mounted at `mount`.
///
/// # Errors
/// When this is not root, or the I/O controller is not enabled.
pub fn throttle(mount: &Path, bytes_per_second: u64) -> Result<Cgroup> {
    let mut cgroup = Cgroup::default();
    cgroup.limit_reads(mount.metadata()?.dev(), bytes_per_second)?;
    Ok(cgroup)
}

impl SlowSyncs {
    /// Checks that `strace` works. The trace will be kept in `folder`.
    ///
    /// # Errors
    /// When it is missing or may not trace.
    pub fn new(folder: &Path, delay_ms: u32) -> Result<SlowSyncs> {
        let syncs = SlowSyncs { trace: folder.join("syncs"), delay_ms };
        let output = syncs
            .wrap(&Command::new("true"))
            .output()
            .context("start strace; install it with: apt-get install strace")?;
        // Without seccomp it only warns, and would then slow down every call.
        ensure!(
            output.status.success() && output.stderr.is_empty(),
            "{}",
            String::from_utf8_lossy(&output.stderr).trim()
        );
        Ok(syncs)
    }

    /// Returns a command whose process becomes the program of `command`. The tracer ends with that process.
    pub fn wrap(&self, command: &Command) -> Command {
        let (mut strace, syncs) = (Command::new("strace"), SYNCS.join(","));
        strace.args(["-D", "-f", "-qq", "--seccomp-bpf", "--signal=none", "-o"]).arg(&self.trace);
        // strace stops a new thread at every call until its first traced one. Each thread begins with set_robust_list.
        strace.arg(format!("--trace={syncs},set_robust_list"));
        strace.args((0 < self.delay_ms).then(|| format!("--inject={syncs}:delay_enter={}ms", self.delay_ms)));
        strace.arg(command.get_program()).args(command.get_args());
        strace
    }

    /// Returns the number of syncs so far.
    ///
    /// # Errors
    /// When the trace cannot be read.
    pub fn count(&self) -> Result<usize> {
        let trace = std::fs::read_to_string(&self.trace).context("read the trace")?;
        Ok(SYNCS.iter().map(|call| trace.matches(&format!(" {call}(")).count()).sum())
    }
}
