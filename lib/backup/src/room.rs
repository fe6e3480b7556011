//! Keeps the restore of a topic from filling the disks of a running cluster.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, anyhow};
use ottla_archive::trash::Deleted;
use ottla_client::relay::TrashRequest;
use ottla_client::{Admin, NodeId};

use crate::{Cluster, trash};

/// The use of a disk at which a restore stops, unless the trash may use more. At 95%, brokers erase even pinned trash.
const USED_PERCENT_MAX: u64 = 90;
/// The time between two checks, in which a restore writes less than a gigabyte.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The limits of the disks for one restore.
pub(crate) struct Room {
    topic: String,
    used_percent_max: BTreeMap<NodeId, u64>,
    /// The size of the source in each directory. Other trash gives way to the restore.
    pinned: BTreeMap<(NodeId, String), u64>,
}

/// A working log directory.
pub(crate) struct Disk {
    pub(crate) broker: NodeId,
    /// The size of the restored topic's replicas, if the directory has any.
    pub(crate) held: Option<u64>,
    /// The bytes that the restore may add.
    pub(crate) spare: u64,
}

impl Room {
    pub(crate) async fn observe(cluster: &Cluster, topic: &str, source: Option<&Deleted>) -> Result<Room> {
        let used_percent_max = Box::pin(trash::ask(cluster, TrashRequest::List)).await?.used_percent_max;
        let mut pinned: BTreeMap<(NodeId, String), u64> = BTreeMap::new();
        for copy in source.into_iter().flat_map(|deleted| deleted.copies.values().flatten()) {
            *pinned.entry((copy.broker, copy.directory.clone())).or_default() += copy.bytes;
        }
        Ok(Room { topic: topic.to_owned(), used_percent_max, pinned })
    }

    /// Returns the directories of the running brokers that hold the topic or may get it.
    pub(crate) async fn disks(&self, admin: &mut Admin) -> Result<Vec<Disk>> {
        let brokers = Box::pin(admin.discover_brokers()).await?;
        let mut disks = Vec::new();
        for (broker, directories) in admin.log_directories_with_trash_of(&brokers).await {
            let percent = self.used_percent_max.get(&broker).copied().unwrap_or(0).clamp(USED_PERCENT_MAX, 100);
            for (directory, trash_bytes) in directories? {
                let own = directory.replicas.iter().filter(|(name, _)| name.0 == self.topic);
                let held = own.map(|(_, bytes)| *bytes).reduce(u64::saturating_add);
                if directory.is_offline || (directory.is_cordoned && held.is_none()) {
                    continue;
                }
                let (total, free) = directory.space.unwrap_or((0, u64::MAX));
                let pinned = self.pinned.get(&(broker, directory.path)).copied().unwrap_or(0);
                let usable = free.saturating_add(trash_bytes.saturating_sub(pinned));
                disks.push(Disk { broker, held, spare: usable.saturating_sub(total / 100 * (100 - percent)) });
            }
        }
        Ok(disks)
    }

    /// Returns an error once a disk of the topic is nearly full. The check before the restore cannot rule that out,
    /// because other topics grow too, and the size of tiered segments is unknown.
    pub(crate) async fn watch(&self, mut admin: Admin) -> anyhow::Error {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            // The restore outlasts a broker that restarts.
            let disks = Box::pin(self.disks(&mut admin)).await.unwrap_or_default();
            if let Some(disk) = disks.iter().find(|disk| disk.held.is_some() && disk.spare == 0) {
                return anyhow!(
                    "a disk of broker {} is nearly full; free some space, or wait for tiered storage",
                    disk.broker
                );
            }
        }
    }
}
