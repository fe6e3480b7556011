//! PersistentVolumes that are file systems of their own, so that they can be filled and frozen. Each belongs to one machine.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use anyhow::{Context, Result};
use ottla_harness::volume::Volume;
use ottla_test_end_to_end::Namespace;
use rustix::fs::{FallocateFlags, fallocate, statvfs};
use serde_json::json;
use tempfile::TempDir;

use crate::containers::NODES;

const CLASS: &str = "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: fire}, \
                     provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer}";
const MEBIBYTES: u32 = 1024;

#[derive(Debug)]
pub(crate) struct Disks {
    /// The volumes by the names of their PersistentVolumes.
    volumes: BTreeMap<String, Volume>,
    folder: TempDir,
}

impl Disks {
    pub(crate) fn new(namespace: &Namespace) -> Result<Disks> {
        Disks::remove_all(namespace)?;
        namespace.apply(&format!("---\n{CLASS}"))?;
        let mut disks = Disks { volumes: BTreeMap::new(), folder: tempfile::tempdir()? };
        disks.replenish(namespace)?;
        Ok(disks)
    }

    /// Deletes the PersistentVolumes, whose claims must be gone.
    pub(crate) fn remove_all(namespace: &Namespace) -> Result<()> {
        namespace.ask(&["delete", "pv", "--selector=fire"]).map(drop)
    }

    /// Gives each machine a free volume, unless it has one.
    pub(crate) fn replenish(&mut self, namespace: &Namespace) -> Result<()> {
        let free = r#"--output=jsonpath={.items[?(@.status.phase=="Available")].metadata.labels.fire}"#;
        let supplied = namespace.ask(&["get", "pv", "--selector=fire", free])?;
        for machine in (1..=NODES).map(|number| format!("node{number}")).filter(|it| !supplied.contains(it)) {
            let name = format!("fire-{}", self.volumes.len());
            let volume = Volume::mount(&self.folder.path().join(&name), MEBIBYTES)?;
            fs::set_permissions(volume.path(), Permissions::from_mode(0o777))?;
            let place = json!({"key": "kubernetes.io/hostname", "operator": "In", "values": [machine]});
            let manifest = json!({
                "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name, "labels": {"fire": machine}},
                "spec": {
                    "storageClassName": "fire", "accessModes": ["ReadWriteOnce"], "hostPath": {"path": volume.path()},
                    "capacity": {"storage": format!("{MEBIBYTES}Mi")},
                    "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [place]}]}},
                },
            });
            namespace.apply(&manifest.to_string())?;
            self.volumes.insert(name, volume);
        }
        Ok(())
    }

    /// Takes all space that pods may use, and returns the file that holds it.
    pub(crate) fn fill(&self, volume: &str) -> Result<PathBuf> {
        let root = self.volumes[volume].path();
        let (space, path) = (statvfs(root)?, root.join("filler"));
        // Half of root's reserve is taken too, so that deleted segments free nothing for the broker.
        let bytes = space.f_bavail.midpoint(space.f_bfree) * space.f_frsize;
        fallocate(File::create(&path)?, FallocateFlags::empty(), 0, bytes).context("fill a volume")?;
        Ok(path)
    }

    pub(crate) fn set_stalled(&mut self, volume: &str, is_stalled: bool) -> Result<()> {
        self.volumes.get_mut(volume).context("the volume is ours")?.set_stalled(is_stalled)
    }

    pub(crate) fn wipe(&self, volume: &str) -> Result<()> {
        fs::read_dir(self.volumes[volume].path())?.try_for_each(|entry| Ok(fs::remove_dir_all(entry?.path())?))
    }

    /// Returns whether a volume has replicas of a topic, and none of them still has its first segment.
    pub(crate) fn has_offloaded(&self, volume: &str, node: u8, topic: &str) -> Result<bool> {
        let logs = fs::read_dir(self.volumes[volume].path().join(format!("kafka-log{node}")))?;
        let replicas = logs.flatten().filter(|log| log.file_name().to_string_lossy().starts_with(topic));
        let has_first: Vec<bool> = replicas.map(|log| log.path().join(format!("{:020}.log", 0)).exists()).collect();
        Ok(!has_first.is_empty() && !has_first.contains(&true))
    }
}
