//! Asks the planner which replicas of a broker move to which of its other directories.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{
    Broker, Directory, DirectoryState, FutureReplica, Mode, Obstacle, Partition, Request, Space, World,
};
use ottla_vocabulary::{NodeId, TopicPartition};

use crate::question::ObservedDirectory;

/// The maximum number of concurrent moves per broker. Moves compete with clients for its disks.
pub const MOVING_MAX: usize = 20;

/// The next moves out of the directories that are being drained.
#[derive(Debug, Default, PartialEq)]
pub struct Moves {
    /// The number of replicas that remain.
    pub left: usize,
    /// The replicas that start moving now, by target directory.
    pub targets: BTreeMap<String, BTreeSet<String>>,
    /// A replica that fits into no directory, with its size in bytes.
    pub unplaceable: Option<(String, u64)>,
}

/// Decides which replicas move now.
pub fn decide(broker: NodeId, from: &[&ObservedDirectory], to: &[&ObservedDirectory]) -> Moves {
    let held: BTreeMap<&String, &u64> = from.iter().flat_map(|directory| &directory.replicas).collect();
    // A move into a directory that has been cordoned since is reverted.
    let turning = from.iter().flat_map(|directory| directory.arriving.keys()).filter(|name| !held.contains_key(name));
    let mut moves = Moves { left: held.len() + turning.clone().count(), ..Moves::default() };
    for name in turning {
        if let Some(home) = to.iter().find(|directory| directory.replicas.contains_key(name)) {
            moves.targets.entry(home.path.clone()).or_default().insert(name.clone());
        }
    }
    let request = Request::new(Mode::RemoveDisks(from.iter().map(|one| (broker, one.path.clone())).collect()));
    let Ok(plan) = ottla_balance::plan(&world(broker, &[to, from].concat(), to.len()), &request) else { return moves };
    let under_way = to.iter().map(|directory| directory.arriving.len()).sum();
    for one in plan.moves.iter().take(MOVING_MAX.saturating_sub(under_way)) {
        for destination in one.relocated() {
            moves.targets.entry(destination.path.clone()).or_default().insert(one.partition.to_string());
        }
    }
    // Space may become available when the current moves finish.
    let mut obstacles = plan.obstacles.iter().filter(|_| under_way == 0 && moves.targets.is_empty());
    moves.unplaceable = obstacles.find_map(|obstacle| {
        let Obstacle::Partition { partition, .. } = obstacle else { return None };
        held.get_key_value(&partition.to_string()).map(|(name, bytes)| ((*name).clone(), **bytes))
    });
    moves
}

/// Returns a cluster of just this broker. The first `staying` directories are not being removed.
fn world(broker: NodeId, found: &[&ObservedDirectory], staying: usize) -> World {
    let directories = found.iter().map(|one| Directory {
        path: one.path.clone(),
        space: one.space.map(|(total_bytes, free_bytes)| Space { total_bytes, free_bytes }),
        state: match (one.is_offline, one.is_cordoned) {
            (true, _) => DirectoryState::Offline,
            (false, true) => DirectoryState::Cordoned,
            (false, false) => DirectoryState::Active,
        },
    });
    let mut partitions = Vec::new();
    for (place, (name, bytes)) in
        found.iter().enumerate().flat_map(|(place, one)| std::iter::repeat(place).zip(&one.replicas))
    {
        let Some(parsed) = TopicPartition::from_folder(name) else { continue };
        let mut partition = Partition::new(parsed, &[broker], *bytes);
        let copy = |(directory, one): (usize, &&ObservedDirectory)| {
            Some(FutureReplica { directory, bytes: *one.arriving.get(name)? })
        };
        partition.replicas[0].directory = Some(place);
        partition.replicas[0].future = found[..staying].iter().enumerate().find_map(copy);
        partitions.push(partition);
    }
    World { brokers: vec![Broker { directories: directories.collect(), ..Broker::new(broker) }], partitions }
}
