//! Asks the planner which replicas of a broker move to which of its other directories.

use std::collections::{BTreeMap, BTreeSet};

use ottla_balance::{
    Broker, Directory, DirectoryState, FutureReplica, Mode, Obstacle, Partition, Request, Space, World,
};
use ottla_vocabulary::{NodeId, TopicPartition};

use crate::question::ObservedDirectory;

/// The maximum number of concurrent moves per broker. Moves compete with clients for its disks.
const MOVING_MAX: usize = 20;

/// The next moves out of the directories that are being drained.
#[derive(Debug, Default, PartialEq)]
pub(super) struct Moves {
    /// The number of replicas that remain.
    pub(super) left: usize,
    /// The replicas that start moving now, by target directory.
    pub(super) targets: BTreeMap<String, BTreeSet<String>>,
    /// A replica that fits into no directory, with its size in bytes.
    pub(super) unplaceable: Option<(String, u64)>,
}

/// Decides which replicas move now.
pub(super) fn decide(broker: NodeId, from: &[&ObservedDirectory], to: &[&ObservedDirectory]) -> Moves {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn directory(path: &str, free: u64, replicas: &[(&str, u64)], arriving: &[(&str, u64)]) -> ObservedDirectory {
        let named = |all: &[(&str, u64)]| all.iter().map(|(name, bytes)| ((*name).to_owned(), *bytes)).collect();
        let (replicas, arriving) = (named(replicas), named(arriving));
        ObservedDirectory { path: path.to_owned(), space: Some((1000, free)), replicas, arriving, ..Default::default() }
    }

    fn decide(from: &[&ObservedDirectory], to: &[&ObservedDirectory]) -> Moves {
        super::decide(NodeId(0), from, to)
    }

    fn targets(moves: &Moves) -> Vec<String> {
        moves
            .targets
            .iter()
            .map(|(path, names)| format!("{path}: {}", names.iter().cloned().collect::<Vec<_>>().join(" ")))
            .collect()
    }

    #[test]
    fn replicas_go_where_the_most_room_is() {
        let from = directory("a", 0, &[("t-0", 300), ("t-1", 200), ("t-2", 100)], &[]);
        let (b, c) = (directory("b", 500, &[], &[]), directory("c", 600, &[], &[]));
        let moves = decide(&[&from], &[&b, &c]);
        assert_eq!((moves.left, targets(&moves)), (3, vec!["b: t-1 t-2".to_owned(), "c: t-0".to_owned()]));
    }

    #[test]
    fn a_full_disk_takes_nothing_and_what_moves_already_is_left_alone() {
        let from = directory("a", 0, &[("t-0", 300), ("t-1", 200)], &[]);
        let full = directory("b", 250, &[], &[]);
        assert_eq!(decide(&[&from], &[&full]).unplaceable, Some(("t-0".to_owned(), 300)));
        let taking = directory("b", 450, &[], &[("t-0", 100)]);
        let moves = decide(&[&from], &[&taking]);
        assert_eq!((moves.left, targets(&moves), moves.unplaceable), (2, vec![], None), "200 bytes are still to come");
        let cordoned = ObservedDirectory { is_cordoned: true, ..directory("c", 900, &[], &[]) };
        assert!(decide(&[&from], &[&cordoned]).unplaceable.is_some());
    }

    #[test]
    fn few_replicas_move_at_the_same_time_and_a_copy_that_is_unwanted_turns_back() {
        let names: Vec<String> = (0..50).map(|number| format!("t-{number}")).collect();
        let many: Vec<(&str, u64)> = names.iter().map(|name| (name.as_str(), 1)).collect();
        let from = directory("a", 0, &many, &[("u-0", 5)]);
        let to = directory("b", 900, &[("u-0", 9)], &[("t-3", 0)]);
        let moves = decide(&[&from], &[&to]);
        assert_eq!((moves.left, moves.targets["b"].len()), (51, MOVING_MAX));
        assert!(moves.targets["b"].contains("u-0"));
    }
}
