//! The faults that are injected into a cluster, one at a time, while writers produce.

use anyhow::{Context, Result};
use ottla_records::batches;
use ottla_test_clients::Peer;

use crate::questions::{self, Partition};
use crate::writers::stray;
use crate::{Cluster, Writers, until};

/// The number of unreplicated batches that a leader gets.
const STRAYS: usize = 5;

/// A fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trouble {
    /// The leader of a partition is killed.
    KilledLeader,
    /// The leader is killed with unreplicated records, while its followers are paused. It must truncate them when it
    /// returns.
    KilledAhead,
    /// A follower is killed that is not the active controller.
    KilledFollower,
    /// The active controller is killed.
    KilledController,
    /// The active controller is paused until another is elected, and resumes believing that it still leads.
    StoppedController,
    /// All nodes are restarted cleanly, one after the other.
    RollingRestart,
    /// All nodes are killed at once.
    KilledCluster,
}

impl Trouble {
    /// All faults.
    pub const ALL: [Trouble; 7] = [
        Trouble::KilledLeader,
        Trouble::KilledAhead,
        Trouble::KilledFollower,
        Trouble::KilledController,
        Trouble::StoppedController,
        Trouble::RollingRestart,
        Trouble::KilledCluster,
    ];

    /// Injects the fault. Writers must make progress while one node is down and after all are back, and all replicas
    /// must end up in sync.
    ///
    /// # Errors
    /// When the cluster does not recover.
    pub fn befall(self, cluster: &mut Cluster, writers: &Writers, topic: &str, partition: usize) -> Result<()> {
        self.happen(cluster, writers, topic, partition).with_context(|| format!("{self:?}, partition {partition}"))
    }

    fn happen(self, cluster: &mut Cluster, writers: &Writers, topic: &str, partition: usize) -> Result<()> {
        match self {
            Trouble::KilledLeader => {
                let leader = cluster.partitions(topic)?[partition].leader;
                kill(cluster, writers, leader)?;
            }
            Trouble::KilledAhead => {
                let Partition { leader, replicas, .. } = cluster.partitions(topic)?.swap_remove(partition);
                let followers: Vec<i32> = replicas.into_iter().filter(|&id| id != leader).collect();
                for &id in &followers {
                    cluster.pause_node(id)?;
                }
                run_ahead(cluster, topic, partition, leader, &followers)?;
                cluster.kill_node(leader)?;
                for &id in &followers {
                    cluster.resume_node(id)?;
                }
                writers.get_on()?;
                cluster.start_node(leader)?;
            }
            Trouble::KilledFollower => {
                let (controller, partitions) = (cluster.active_controller()?, cluster.partitions(topic)?);
                let partition = &partitions[partition];
                let mut followers = partition.replicas.iter().filter(|id| ![partition.leader, controller].contains(id));
                kill(cluster, writers, *followers.next().context("find a follower")?)?;
            }
            Trouble::KilledController => {
                let controller = cluster.active_controller()?;
                kill(cluster, writers, controller)?;
            }
            Trouble::StoppedController => {
                let controller = cluster.active_controller()?;
                cluster.pause_node(controller)?;
                cluster.active_controller()?;
                writers.get_on()?;
                cluster.resume_node(controller)?;
            }
            Trouble::RollingRestart => {
                for id in cluster.ids() {
                    cluster.end_node(id)?;
                    writers.get_on()?;
                    cluster.start_node(id)?;
                    cluster.wait_until_in_sync(topic)?;
                }
            }
            Trouble::KilledCluster => {
                for id in cluster.ids() {
                    cluster.kill_node(id)?;
                }
                for id in cluster.ids() {
                    cluster.start_node(id)?;
                }
            }
        }
        writers.get_on()?;
        cluster.wait_until_in_sync(topic)
    }
}

/// Sends the leader records that its paused followers do not get. Only the first may already be in flight to them.
fn run_ahead(cluster: &Cluster, topic: &str, partition: usize, leader: i32, followers: &[i32]) -> Result<()> {
    let batches_of = |id: i32| Ok(batches(&cluster.files_of(id, topic, partition)?).count());
    let theirs = followers.iter().map(|&id| batches_of(id)).collect::<Result<Vec<usize>>>()?;
    let most = theirs.into_iter().max().unwrap_or_default();
    let mut peers = Vec::new();
    for _ in 0..STRAYS {
        let mut peer = Peer::connect(&cluster.brokers()[&leader])?;
        questions::send(&mut peer, topic, partition, &stray()?)?;
        peers.push(peer);
    }
    until("the leader has records that nobody else has", || Ok((most + STRAYS <= batches_of(leader)?).then_some(())))
}

fn kill(cluster: &mut Cluster, writers: &Writers, id: i32) -> Result<()> {
    cluster.kill_node(id)?;
    writers.get_on()?;
    cluster.start_node(id)
}
