//! Clusters whose topics mix their features. `cargo xtask long simulation` runs more seeds.

use ottla_simulation::cluster::mixed::Meetings;
use ottla_simulation::cluster::mutant::Mutant;
use ottla_simulation::cluster::trouble::{Tally, run_mixed};

/// Any change to a node shifts what a seed does, so the seeds after the named one may find its bug instead.
const FOUND_WITHIN: usize = 200;

fn tally(seed: u64) -> Tally {
    run_mixed(seed, None).unwrap_or_else(|violation| panic!("seed {seed}: {}", violation.0))
}

#[test]
fn every_copy_agrees_and_every_pair_of_features_meets() {
    let mut meetings = Meetings::default();
    let last = (0..Meetings::SEEDS_MIN).map(|turn| turn * Meetings::ALL_FEATURES_EVERY).find(|seed| {
        meetings.add(&tally(*seed).mixed.meetings);
        0 < meetings.rarest().0
    });
    let last = last.unwrap_or_else(|| panic!("{:?} never met", meetings.rarest().1));
    println!("all pairs have met after seed {last}");
}

#[test]
fn the_seeds_of_rare_cases_pass() {
    tally(132); // a follower crashes after DeleteRecords, and then leads
    tally(170); // a follower that starts later than its leader copies a compacted log to the store
    tally(270); // a partition is locked while its turn to copy is queued
    tally(271); // the cleaner removes the only record of a batch that has not expired
    tally(318); // a compacted segment has a timestamp in the future, and must be offloaded
    tally(319); // a reopened log shows a transaction whose marker is not committed yet
    tally(793); // a topic is tiered, compacted and tiered again
    tally(1280); // retention is raised while a disk serves no requests
    tally(1420); // the same, with a limit that is lifted
    tally(100_284); // a fenced follower misses a DeleteRecords, and is unfenced before its next fetch
    tally(200_689); // the store loses the index of a record whose timestamp is in the future
    tally(201_119); // a hanging sync ends, and the leader commits and compacts a batch at once
    tally(2_709_232); // a reopened log has an uncommitted marker when its cleaner runs, and then loses that marker
    tally(117_885_768_501_412); // a commit reaches a deposed coordinator, which has completed the one before
    tally(117_885_768_502_827); // retention is lifted after a starting broker has caught up
    tally(117_886_246_132_187); // a replica moves to another directory between an offloaded transaction and its abort
    tally(117_898_064_560_532); // a moved log is compacted by an uncommitted marker, and a follower reads it from the store
    tally(117_898_064_565_264); // a follower diverges before its leader's log start, and misses a marker there
    tally(117_898_064_565_549); // a paused controller wakes up with outdated retention settings
    tally(117_898_064_565_750); // a replica offloads on a full disk, and later leads while the store is away
    tally(117_898_064_569_956); // a new replica copies a batch that straddles the log start, crashes, and leads
    tally(117_908_279_265_127); // a leader commits as it stops, and applies retention before it registers again
}

#[test]
fn a_seed_is_deterministic() {
    assert_eq!(tally(1), tally(1));
}

#[test]
#[ignore = "in the full tier"]
fn every_planted_bug_is_found_and_nothing_without_it() {
    for (mutant, first) in
        [(Mutant::MarkersDropped, 3), (Mutant::RemovalsUnreported, 18), (Mutant::EarlierBatchesForgotten, 53)]
    {
        let found = (first..).take(FOUND_WITHIN).find_map(|seed| Some((seed, run_mixed(seed, Some(mutant)).err()?)));
        let (seed, violation) = found.unwrap_or_else(|| panic!("no seed finds {}", mutant.name()));
        println!("{} is found by seed {seed}: {}", mutant.name(), violation.0);
        tally(seed);
    }
}
