//! Control groups of version 1 or 2, which limit a process as a pod does. They need root.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use anyhow::{Context, Result};

const ROOT: &str = "/sys/fs/cgroup";

/// A control group. Dropping it removes the group, whose processes must have ended.
#[derive(Debug)]
pub struct Cgroup {
    name: String,
    /// Version 1 has a folder for each controller.
    folders: BTreeSet<PathBuf>,
}

impl Default for Cgroup {
    fn default() -> Cgroup {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("ottla-test-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        Cgroup { name, folders: BTreeSet::new() }
    }
}

impl Cgroup {
    /// Limits the memory, and forbids swapping if the kernel can swap.
    ///
    /// # Errors
    /// When this is not root, or the controller is not enabled.
    pub fn limit_memory(&mut self, bytes: u64) -> Result<()> {
        self.set(("memory.limit_in_bytes", &bytes.to_string()), ("memory.max", &bytes.to_string()))?;
        let _has_no_swap = self.set(("memory.swappiness", "0"), ("memory.swap.max", "0"));
        Ok(())
    }

    /// Limits the CPU time, in thousandths of a processor.
    ///
    /// # Errors
    /// As [`Cgroup::limit_memory`].
    pub fn limit_cpu(&mut self, millicores: Option<u32>) -> Result<()> {
        let quota = millicores.map(|millicores| (100 * millicores).to_string());
        self.set(("cpu.cfs_quota_us", quota.as_deref().unwrap_or("-1")), ("cpu.max", quota.as_deref().unwrap_or("max")))
    }

    /// Limits the reads from a device.
    ///
    /// # Errors
    /// As [`Cgroup::limit_memory`].
    pub fn limit_reads(&mut self, device: u64, bytes_per_second: u64) -> Result<()> {
        let limit =
            |key| format!("{}:{} {key}{bytes_per_second}", rustix::fs::major(device), rustix::fs::minor(device));
        self.set(("blkio.throttle.read_bps_device", &limit("")), ("io.max", &limit("rbps=")))
    }

    /// Limits the write requests to a device. Version 1 does not count those of the kernel's own threads.
    ///
    /// # Errors
    /// As [`Cgroup::limit_memory`].
    pub fn limit_writes(&mut self, device: u64, iops: u32) -> Result<()> {
        let limit = |key| format!("{}:{} {key}{iops}", rustix::fs::major(device), rustix::fs::minor(device));
        self.set(("blkio.throttle.write_iops_device", &limit("")), ("io.max", &limit("wiops=")))
    }

    /// Applies the limits that are set so far to all threads of a process.
    ///
    /// # Errors
    /// When the process has ended.
    pub fn add(&self, process: u32) -> Result<()> {
        let add = |folder: &PathBuf| std::fs::write(folder.join("cgroup.procs"), process.to_string());
        self.folders.iter().try_for_each(add).context("move a process into its cgroup")
    }

    /// Returns a command whose process joins the group and then becomes the program of `command`, with its arguments only.
    pub fn wrap(&self, command: &Command) -> Command {
        let mut shell = Command::new("sh");
        shell.args([
            "-ec",
            r#"while [ "$1" != -- ]; do echo $$ > "$1/cgroup.procs"; shift; done; shift; exec "$@""#,
            "sh",
        ]);
        shell.args(&self.folders).arg("--").arg(command.get_program()).args(command.get_args());
        shell
    }

    fn set(&mut self, version_1: (&str, &str), version_2: (&str, &str)) -> Result<()> {
        let is_version_2 = Path::new(ROOT).join("cgroup.controllers").exists();
        let (file, value) = if is_version_2 { version_2 } else { version_1 };
        // In version 2, a group with processes cannot have children with limits.
        let folder = if is_version_2 { PathBuf::from(ROOT) } else { own_group(file)? }.join(&self.name);
        std::fs::create_dir_all(&folder).with_context(|| format!("create {}, which needs root", folder.display()))?;
        self.folders.insert(folder.clone());
        std::fs::write(folder.join(file), value).with_context(|| format!("write {file}, which needs its controller"))
    }
}

/// Returns this process's group in the hierarchy of version 1 that has a file.
fn own_group(file: &str) -> Result<PathBuf> {
    let controller = file.split('.').next().unwrap_or(file);
    let hierarchy = Path::new(ROOT).join(controller);
    let own = std::fs::read_to_string("/proc/self/cgroup")?.lines().find_map(|line| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        controllers.split(',').any(|name| name == controller).then(|| hierarchy.join(group))
    });
    // A container sees its own group at the root.
    Ok(own.filter(|own| own.is_dir()).unwrap_or(hierarchy))
}

impl Drop for Cgroup {
    fn drop(&mut self) {
        for folder in &self.folders {
            if let Err(error) = std::fs::remove_dir(folder) {
                eprintln!("remove {}: {error}", folder.display());
            }
        }
    }
}
