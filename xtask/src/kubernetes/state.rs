//! The recorded state of a cluster: boot id, variant, versions and number of nodes. The next `up` uses it to decide
//! whether the cluster can be repaired.

use std::fs::{self, File};
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use super::layout::Layout;
use super::programs;
use super::variant::Variant;

/// Written when a cluster is created, and again when nodes are added.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// The kernel's boot id. No process or mount survives a reboot.
    boot: String,
    /// The variant. Addresses are in certificates and in etcd, so a cluster cannot change it.
    #[serde(default)]
    pub variant: Variant,
    /// The versions of all programs. Data of another etcd or kubelet version is not reused.
    versions: Vec<String>,
    /// How many nodes there are; none in a control plane alone.
    pub nodes: u8,
}

impl State {
    /// Returns the state of a cluster that is created now.
    pub fn now(variant: Variant, nodes: u8) -> Result<Self> {
        let boot =
            fs::read_to_string("/proc/sys/kernel/random/boot_id").context("read the id of the machine's start")?;
        let versions = programs::all(variant.kubernetes()).iter().map(ToString::to_string).collect();
        Ok(Self { boot: boot.trim().to_owned(), variant, versions, nodes })
    }

    /// Reads the state of the cluster in `layout`, if there is one.
    pub fn read(layout: &Layout) -> Option<Self> {
        serde_json::from_slice(&fs::read(file(layout)).ok()?).ok()
    }

    /// Saves the state.
    pub fn write(&self, layout: &Layout) -> Result<()> {
        let file = file(layout);
        fs::write(&file, serde_json::to_vec_pretty(self)?).with_context(|| format!("write {}", file.display()))
    }

    /// Returns whether a cluster with this state can be reused in place of one created `now`.
    pub fn fits(&self, now: &Self) -> bool {
        self.boot == now.boot && self.variant == now.variant && self.versions == now.versions
    }
}

/// Locks out a second `up` or `down` until the file is dropped. The file is outside the run directory, which `down`
/// removes.
pub fn lock(layout: &Layout) -> Result<File> {
    let path = layout.run.with_extension("lock");
    let file = File::create(&path).with_context(|| format!("create {}", path.display()))?;
    file.lock().with_context(|| format!("lock {}", path.display()))?;
    Ok(file)
}

fn file(layout: &Layout) -> PathBuf {
    layout.run.join("state.json")
}
