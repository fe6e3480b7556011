//! Makes a fast disk behave like a slow one: evicts files from the page cache, throttles reads and delays syncs.

use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use rustix::fs::{Advice, fadvise, major, minor};

/// The calls that wait for a disk. Kafka syncs its mapped indexes with `msync`.
const SYNCS: [&str; 4] = ["fsync", "fdatasync", "syncfs", "msync"];

/// A cgroup that limits the reads from one device. Dropping it removes the cgroup, whose processes must have ended.
pub struct Throttle {
    cgroup: PathBuf,
}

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

impl Throttle {
    /// Creates a cgroup of version 1 or 2 with a limit for the device that is mounted at `mount`.
    ///
    /// # Errors
    /// When this is not root, or the I/O controller is not enabled.
    pub fn new(mount: &Path, bytes_per_second: u64) -> Result<Throttle> {
        let (root, file, key) = if Path::new("/sys/fs/cgroup/cgroup.controllers").exists() {
            ("/sys/fs/cgroup", "io.max", "rbps=")
        } else {
            ("/sys/fs/cgroup/blkio", "blkio.throttle.read_bps_device", "")
        };
        let cgroup = Path::new(root).join(format!("ottla-bench-{}", std::process::id()));
        std::fs::create_dir(&cgroup).with_context(|| format!("create a cgroup in {root}, which needs root"))?;
        let (throttle, device) = (Throttle { cgroup }, mount.metadata()?.dev());
        let limit = format!("{}:{} {key}{bytes_per_second}", major(device), minor(device));
        std::fs::write(throttle.cgroup.join(file), limit)
            .with_context(|| format!("write {file}, which needs the I/O controller"))?;
        Ok(throttle)
    }

    /// Applies the limit to all threads of a process.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn add(&self, process: u32) -> Result<()> {
        std::fs::write(self.cgroup.join("cgroup.procs"), process.to_string()).context("move the server into the cgroup")
    }
}

impl Drop for Throttle {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir(&self.cgroup) {
            eprintln!("remove {}: {error}", self.cgroup.display());
        }
    }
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
