//! `down`: stops exactly what `up` started and removes what it created. It is safe after any crash, and when nothing is
//! running.
//!
//! Processes are identified by their records, containers by their node's cgroup and containerd socket, mounts by the
//! run directory, and bridges by their names.

use std::fs;
use std::path::{Path, PathBuf};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use rustix::process::Signal;

use super::layout::{Layout, NODES_MAX, Shape};
use super::processes::{Processes, send};
use super::programs::CONTAINERD;
use super::{network, node, policies, state};
use crate::program;

/// Everything stops within a second of SIGTERM, except the API server.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Takes the cluster of this shape down.
pub fn down(layout: &Layout) -> Result<()> {
    let _lock = state::lock(layout)?;
    remove(layout)
}

/// Like [`down`], for a caller that holds the lock.
pub fn remove(layout: &Layout) -> Result<()> {
    let processes = Processes::of(&layout.run);
    // Whatever creates containers stops first, and containerd last.
    let (containerds, others): (Vec<String>, Vec<String>) =
        processes.names().into_iter().partition(|name| name.starts_with("containerd"));
    let (kubelets, others): (Vec<String>, Vec<String>) =
        others.into_iter().partition(|name| name.starts_with("kubelet"));
    processes.end(&kubelets, TIMEOUT)?;
    processes.end(&others, TIMEOUT)?;
    if layout.shape == Shape::Whole {
        for node in 1..=NODES_MAX {
            remove_containers(layout, node)?;
        }
    }
    processes.end(&containerds, TIMEOUT)?;
    if layout.shape == Shape::Whole {
        unmount(&layout.run)?;
        for node in 1..=NODES_MAX {
            remove_cgroups(node)?;
        }
        // `layout` may be that of the variant which replaces this cluster.
        policies::remove(&Layout::new(Shape::Whole)?)?;
        network::remove(layout)?;
        forget_addresses();
        forget_shims();
    }
    if layout.run.exists() {
        fs::remove_dir_all(&layout.run).with_context(|| format!("remove {}", layout.run.display()))?;
    }
    Ok(())
}

/// Kills the processes in a node's cgroups, and then their shims.
fn remove_containers(layout: &Layout, node: u8) -> Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let members: Vec<i32> = node::cgroups(node).iter().flat_map(|group| members(group)).collect();
        if members.is_empty() {
            break;
        }
        if Instant::now() > deadline {
            bail!("processes {members:?} of node {node}'s pods do not end, not even when killed");
        }
        for pid in members {
            send(pid, Signal::KILL);
        }
        sleep(Duration::from_millis(50));
    }
    for pid in shims(layout, node)? {
        send(pid, Signal::KILL);
    }
    Ok(())
}

/// The processes in `group` and the groups below it.
fn members(group: &Path) -> Vec<i32> {
    let mut found: Vec<i32> = fs::read_to_string(group.join("cgroup.procs"))
        .unwrap_or_default()
        .lines()
        .filter_map(|line| line.parse().ok())
        .collect();
    for below in directories(group) {
        found.extend(members(&below));
    }
    found
}

/// Returns a node's containerd shims, identified by their program and socket.
fn shims(layout: &Layout, node: u8) -> Result<Vec<i32>> {
    let shim = CONTAINERD.program("containerd-shim-runc-v2")?;
    let socket = layout.containerd_socket(node).display().to_string();
    let mut found = Vec::new();
    for process in directories(Path::new("/proc")) {
        let Some(pid) = process.file_name().and_then(|name| name.to_str()?.parse::<i32>().ok()) else { continue };
        let is_shim = fs::read_link(process.join("exe")).is_ok_and(|program| program == shim);
        let arguments = fs::read(process.join("cmdline")).unwrap_or_default();
        if is_shim && arguments.split(|byte| *byte == 0).any(|argument| argument == socket.as_bytes()) {
            found.push(pid);
        }
    }
    Ok(found)
}

/// Unmounts everything in `directory`, deepest first. An exiting process may remove its own mounts, so only the mount
/// table shows what is left.
fn unmount(directory: &Path) -> Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let mounted = mounts(directory)?;
        let Some(point) = mounted.last() else { return Ok(()) };
        // Unmounts lazily, because an exiting process may still use the mount.
        let outcome = program::run(std::process::Command::new("umount").arg("--lazy").arg(point));
        if Instant::now() > deadline {
            outcome?;
            bail!("{} is mounted again and again", point.display());
        }
    }
}

/// Returns the mounts in `directory`, deepest last.
fn mounts(directory: &Path) -> Result<Vec<PathBuf>> {
    let mounts = fs::read_to_string("/proc/self/mountinfo").context("read the list of mounts")?;
    let mut points: Vec<PathBuf> = mounts
        .lines()
        .filter_map(|line| line.split(' ').nth(4))
        .map(|point| PathBuf::from(point.replace("\\040", " ")))
        .filter(|point| point.starts_with(directory))
        .collect();
    points.sort();
    Ok(points)
}

fn remove_cgroups(node: u8) -> Result<()> {
    node::cgroups(node).into_iter().try_for_each(|group| remove_cgroup(&group))
}

/// Removes a control group and those below it. The kernel takes a moment to see that a killed process is gone, and a
/// container's runtime may still be removing its own group.
fn remove_cgroup(group: &Path) -> Result<()> {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        directories(group).into_iter().try_for_each(|below| remove_cgroup(&below))?;
        match fs::remove_dir(group) {
            Err(_) if !group.exists() => return Ok(()),
            Err(_) if Instant::now() < deadline => sleep(Duration::from_millis(50)),
            removed => return removed.with_context(|| format!("remove the control group {}", group.display())),
        }
    }
}

/// Removes the network plugins' records of our pods, which are outside the run directory.
fn forget_addresses() {
    for entry in fs::read_dir("/var/lib/cni/results").into_iter().flatten().flatten() {
        if entry.file_name().to_string_lossy().starts_with("ottla-node") {
            let _ = fs::remove_file(entry.path());
        }
    }
}

/// Removes the dead sockets of killed shims from the directory that all containerds on the machine share.
fn forget_shims() {
    for entry in fs::read_dir("/run/containerd/s").into_iter().flatten().flatten() {
        let answer = std::os::unix::net::UnixStream::connect(entry.path());
        if answer.is_err_and(|error| error.kind() == std::io::ErrorKind::ConnectionRefused) {
            let _ = fs::remove_file(entry.path());
        }
    }
}

fn directories(parent: &Path) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(parent) else { return Vec::new() };
    entries
        .flatten()
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
        .collect()
}
