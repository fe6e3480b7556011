//! The moves out of a volume that is being removed.

use ottla_plan::question::ObservedDirectory;
use ottla_plan::rules::remove_volume::moves::{self, MOVING_MAX, Moves};
use ottla_vocabulary::NodeId;

fn directory(path: &str, free: u64, replicas: &[(&str, u64)], arriving: &[(&str, u64)]) -> ObservedDirectory {
    let named = |all: &[(&str, u64)]| all.iter().map(|(name, bytes)| ((*name).to_owned(), *bytes)).collect();
    let (replicas, arriving) = (named(replicas), named(arriving));
    ObservedDirectory { path: path.to_owned(), space: Some((1000, free)), replicas, arriving, ..Default::default() }
}

fn decide(from: &[&ObservedDirectory], to: &[&ObservedDirectory]) -> Moves {
    moves::decide(NodeId(0), from, to)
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
