//! The faults of pods, disks, the network, the store and the operator, and what ends each.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};
use fastrand::Rng;
use rustix::process::Signal;

use crate::containers::{Container, NODES, Target, node_name};
use crate::system::System;

/// The ports for the quorum and for replication.
const PEER_PORTS: &str = "{ 9090, 9091 }";
/// The tables of nftables. A pod may have both at once.
const NETWORK: &str = "network";
const STORE: &str = "store";

#[derive(Clone, Copy, Debug)]
pub(crate) enum Fault {
    Kill(Target),
    /// The process stands still, as in a long pause of its machine.
    Freeze(Target),
    DeletePod(Target),
    /// The pod's successor may start while the old process still runs.
    ForceDeletePod(Target),
    Isolate(Target),
    /// Three of ten packets are lost.
    LosePackets(Target),
    /// Clients still reach the node, but other nodes do not.
    CutFromPeers(u8),
    /// The node reaches the others, but they cannot connect to it.
    Deafen(u8),
    FillDisk(u8),
    StallDisk(u8),
    /// The node restarts on the same volume, which is empty.
    WipeDisk(u8),
    /// The node's PersistentVolume is gone, so the operator has to replace its claim.
    LoseVolume(u8),
    HangStore,
    /// The store resets the connections of the cluster's pods.
    ResetStore,
}

/// The step that ends a fault.
#[derive(Debug)]
pub(crate) enum Repair {
    None,
    Resume(Container),
    RemoveFilters(&'static str, Vec<Container>),
    RemoveFile(PathBuf),
    Thaw(String),
    ResumeStore,
}

impl Fault {
    pub(crate) fn random(random: &mut Rng) -> Fault {
        let node = random.u8(..NODES);
        let others = [Target::Operator, Target::Operator, Target::Mirror, Target::Standby];
        let target = random.choice(others).filter(|_| random.bool()).unwrap_or(Target::Node(node));
        let of_pods = [Fault::Kill, Fault::Freeze, Fault::DeletePod, Fault::ForceDeletePod];
        let of_networks = [Fault::Isolate, Fault::LosePackets];
        let of_nodes = [Fault::CutFromPeers, Fault::Deafen, Fault::FillDisk, Fault::StallDisk];
        let losses = [Fault::WipeDisk, Fault::LoseVolume];
        let drawn = match random.u8(..16) {
            0..6 => random.choice(of_pods).map(|fault| fault(target)),
            6..9 => random.choice(of_networks).map(|fault| fault(target)),
            9..13 => random.choice(of_nodes).map(|fault| fault(node)),
            13 => random.choice(losses).map(|fault| fault(node)),
            _ => random.choice([Fault::HangStore, Fault::ResetStore]),
        };
        drawn.unwrap()
    }

    /// Returns the pod that the fault hits, unless it hits the store.
    pub(crate) fn target(self) -> Option<Target> {
        match self {
            Fault::Kill(target)
            | Fault::Freeze(target)
            | Fault::DeletePod(target)
            | Fault::ForceDeletePod(target)
            | Fault::Isolate(target)
            | Fault::LosePackets(target) => Some(target),
            Fault::CutFromPeers(node)
            | Fault::Deafen(node)
            | Fault::FillDisk(node)
            | Fault::StallDisk(node)
            | Fault::WipeDisk(node)
            | Fault::LoseVolume(node) => Some(Target::Node(node)),
            Fault::HangStore | Fault::ResetStore => None,
        }
    }

    pub(crate) fn destroys_disk(self) -> bool {
        matches!(self, Fault::WipeDisk(_) | Fault::LoseVolume(_))
    }

    /// Causes the fault. `container` is that of its target.
    pub(crate) fn begin(self, system: &mut System, container: Option<Container>) -> Result<Repair> {
        let target = || container.context("the fault has a target");
        let filter = |container: Container, incoming: &str, outgoing: &str| {
            container.filter(NETWORK, incoming, outgoing).map(|()| Repair::RemoveFilters(NETWORK, vec![container]))
        };
        match self {
            Fault::Kill(_) => target()?.signal(Signal::KILL)?,
            Fault::Freeze(_) => {
                let container = target()?;
                return container.signal(Signal::STOP).map(|()| Repair::Resume(container));
            }
            Fault::DeletePod(_) => target()?.delete_pod(&[])?,
            Fault::ForceDeletePod(_) => target()?.delete_pod(&["--grace-period=0", "--force"])?,
            Fault::Isolate(_) => return filter(target()?, "iifname != lo drop", "oifname != lo drop"),
            Fault::LosePackets(_) => return filter(target()?, "iifname != lo numgen random mod 10 < 3 drop", ""),
            Fault::CutFromPeers(_) => {
                let [incoming, outgoing] =
                    ["i", "o"].map(|way| format!("{way}ifname != lo tcp dport {PEER_PORTS} drop"));
                return filter(target()?, &incoming, &outgoing);
            }
            Fault::Deafen(_) => return filter(target()?, &format!("iifname != lo tcp dport {PEER_PORTS} drop"), ""),
            Fault::FillDisk(node) => return system.disks.fill(&system.volume_of(node)?).map(Repair::RemoveFile),
            Fault::StallDisk(node) => {
                let volume = system.volume_of(node)?;
                return system.disks.set_stalled(&volume, true).map(|()| Repair::Thaw(volume));
            }
            Fault::WipeDisk(node) => {
                let container = target()?;
                container.signal(Signal::STOP)?;
                system.disks.wipe(&system.volume_of(node)?)?;
                container.signal(Signal::KILL)?;
            }
            Fault::LoseVolume(node) => {
                system.disks.replenish(&system.namespace)?;
                system.namespace.lose_volume(&node_name(node))?;
            }
            Fault::HangStore => return system.store.process.signal("STOP").map(|()| Repair::ResumeStore),
            Fault::ResetStore => {
                let rule = format!("tcp dport {} reject with tcp reset", system.store.port);
                let containers: Vec<Container> = system.nodes()?.into_iter().filter_map(Container::of).collect();
                containers.iter().try_for_each(|container| container.filter(STORE, "", &rule))?;
                return Ok(Repair::RemoveFilters(STORE, containers));
            }
        }
        Ok(Repair::None)
    }
}

impl Repair {
    pub(crate) fn perform(self, system: &mut System) -> Result<()> {
        match self {
            Repair::None => Ok(()),
            Repair::Resume(container) => container.signal(Signal::CONT),
            Repair::RemoveFilters(table, containers) => containers.iter().try_for_each(|it| it.remove_filter(table)),
            Repair::RemoveFile(path) => fs::remove_file(&path).with_context(|| format!("remove {}", path.display())),
            Repair::Thaw(volume) => system.disks.set_stalled(&volume, false),
            Repair::ResumeStore => system.store.process.signal("CONT"),
        }
    }
}
