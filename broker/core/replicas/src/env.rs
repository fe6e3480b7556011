//! The services of a node that [`Replicas`](crate::Replicas) and its components use. None of them knows a partition.

use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::Files;
use ottla_peers::{ClusterView, Peers};
use ottla_vocabulary::{NodeId, Now};
use ottla_waiting::{Disks, Entropy, WallClock};

/// Returns the size and the free space of a directory's volume, in bytes. May block on the disk.
pub type Volumes = Arc<dyn Fn(&Path) -> Option<(u64, u64)> + Send + Sync>;

/// The node's files, threads, clocks and network, and its view of the cluster.
pub struct Env {
    /// The file system.
    pub files: Arc<dyn Files>,
    /// Set if the shell can measure volumes.
    pub volumes: Option<Volumes>,
    /// The runtime and the disk threads.
    pub disks: Disks,
    /// The metadata and the configuration.
    pub view: Arc<ClusterView>,
    /// The connections to other nodes.
    pub peers: Arc<Peers>,
    /// The source of random ids.
    pub entropy: Arc<Entropy>,
    /// The clock check that all deletions by age share.
    pub wall_clock: Arc<WallClock>,
}

impl Env {
    pub(crate) fn now(&self) -> Now {
        self.disks.runtime().now()
    }

    pub(crate) fn node_id(&self) -> NodeId {
        self.view.identity.node_id
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.disks.runtime().spawn(Box::pin(task));
    }

    /// Returns the size and the free space of a directory's volume, if they can be measured. May block on the disk.
    pub(crate) fn volume(&self, directory: &Path) -> Option<(u64, u64)> {
        self.volumes.as_ref()?(directory)
    }
}
