//! Decides which replicas of a broker move to which of its other directories.

use std::collections::{BTreeMap, BTreeSet};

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

/// Decides which replicas move now. Each goes to the directory with the most free space.
pub(super) fn decide(from: &[&ObservedDirectory], to: &[&ObservedDirectory]) -> Moves {
    let held: BTreeMap<&String, u64> =
        from.iter().flat_map(|directory| &directory.replicas).map(|(n, b)| (n, *b)).collect();
    let mut rooms: BTreeMap<&String, u64> = to
        .iter()
        .filter(|directory| !directory.is_offline && !directory.is_cordoned)
        .map(|directory| (&directory.path, room(directory, &held)))
        .collect();
    let is_arriving = |name: &String| to.iter().any(|directory| directory.arriving.contains_key(name));
    let under_way = to.iter().map(|directory| directory.arriving.len()).sum();
    // A move into a directory that has been cordoned since is reverted.
    let turning = from.iter().flat_map(|directory| directory.arriving.keys()).filter(|name| !held.contains_key(name));
    let mut moves = Moves { left: held.len() + turning.clone().count(), ..Moves::default() };
    for name in turning {
        if let Some(home) = to.iter().find(|directory| directory.replicas.contains_key(name)) {
            moves.targets.entry(home.path.clone()).or_default().insert(name.clone());
        }
    }
    let waiting = held.iter().filter(|(name, _)| !is_arriving(name));
    for (name, bytes) in waiting.take(MOVING_MAX.saturating_sub(under_way)) {
        match rooms.iter_mut().max_by_key(|(_, room)| **room).filter(|(_, room)| bytes <= room) {
            Some((path, room)) => {
                *room -= bytes;
                moves.targets.entry((*path).clone()).or_default().insert((*name).clone());
            }
            None => moves.unplaceable = Some(((*name).clone(), *bytes)),
        }
    }
    // Space may become available when the current moves finish.
    moves.unplaceable = moves.unplaceable.filter(|_| under_way == 0 && moves.targets.is_empty());
    moves
}

/// Returns the free bytes of a directory, minus incoming moves. A tenth of the disk is reserved for client writes.
fn room(directory: &ObservedDirectory, held: &BTreeMap<&String, u64>) -> u64 {
    let coming =
        directory.arriving.iter().map(|(name, arrived)| held.get(name).map_or(0, |all| all.saturating_sub(*arrived)));
    let free = directory.space.map_or(u64::MAX / 2, |(total, free)| free.saturating_sub(total / 10));
    free.saturating_sub(coming.sum())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn directory(path: &str, free: u64, replicas: &[(&str, u64)], arriving: &[(&str, u64)]) -> ObservedDirectory {
        let named = |all: &[(&str, u64)]| all.iter().map(|(name, bytes)| ((*name).to_owned(), *bytes)).collect();
        let (replicas, arriving) = (named(replicas), named(arriving));
        ObservedDirectory { path: path.to_owned(), space: Some((1000, free)), replicas, arriving, ..Default::default() }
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
        assert_eq!((moves.left, targets(&moves)), (3, vec!["b: t-1".to_owned(), "c: t-0 t-2".to_owned()]));
    }

    #[test]
    fn a_full_disk_takes_nothing_and_what_moves_already_is_left_alone() {
        let from = directory("a", 0, &[("t-0", 300), ("t-1", 200)], &[]);
        let full = directory("b", 250, &[], &[]);
        assert_eq!(decide(&[&from], &[&full]).unplaceable, Some(("t-1".to_owned(), 200)));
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
