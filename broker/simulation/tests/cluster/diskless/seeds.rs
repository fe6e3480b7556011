//! Clusters with diskless topics and random faults. `cargo xtask long simulation` runs more seeds.

use std::panic::catch_unwind;

use ottla_simulation::cluster::mutant::Mutant;
use ottla_simulation::cluster::trouble::{Tally, run_diskless};

/// Any ten successive seeds have every workload.
const SEEDS: u64 = 10;

/// Any change to a node shifts what a seed does, so later seeds may have to show what the first ones do not.
const SEEDS_MAX: u64 = 60;

fn tally(seed: u64) -> Tally {
    run_diskless(seed, None).unwrap_or_else(|violation| panic!("seed {seed}: {}", violation.0))
}

#[test]
fn the_seeds_of_rare_cases_pass() {
    tally(117_903_632_369_033); // an unanswered change of settings takes effect after the faults have ended
    tally(117_905_811_245_724); // a leader with an old image commits what a follower had before its syncs failed
    tally(117_905_811_249_057); // a follower's first fetch of an idle partition arrives again after it has caught up
}

#[test]
fn diskless_topics_keep_every_guarantee_despite_faults_of_nodes_and_store() {
    let counts = |tallies: &[Tally]| {
        let all = |count: fn(&Tally) -> u64| tallies.iter().map(count).sum::<u64>();
        [
            ("downloads", all(|one| one.diskless.downloads), 500),
            ("failed transfers", all(|one| one.diskless.failures), 20),
            ("steps with a bypass", all(|one| one.diskless.bypassed), 10),
            ("switches", all(|one| one.diskless.switched), 10),
            ("swept parcels", all(|one| one.diskless.swept), 10),
            ("tiered records", all(|one| one.diskless.streamed), 300),
            ("batches through stand-ins", all(|one| one.diskless.routed.relayed), 300),
            ("batches from stand-ins", all(|one| one.diskless.routed.served), 300),
            ("repeated first batches", all(|one| one.diskless.routed.reopened), 20),
            ("transactions", all(|one| one.transactions), 3),
            ("moves", all(|one| one.reassigned), 3),
            ("ended processes", all(|one| one.ends), 3),
        ]
    };
    let mut tallies: Vec<Tally> = (0..SEEDS).map(tally).collect();
    while let Some(rare) = counts(&tallies).into_iter().find(|(_, count, count_min)| count < count_min) {
        assert!((tallies.len() as u64) < SEEDS_MAX, "too little happened: {rare:?}");
        tallies.push(tally(tallies.len() as u64));
    }
    println!("{} seeds: {:?}", tallies.len(), counts(&tallies).map(|(name, count, _)| (name, count)));
    assert_eq!(tally(0), tallies[0], "a seed is deterministic");
}

#[test]
fn every_planted_bug_is_found_and_nothing_without_it() {
    let of_followers = [Mutant::UploadsAcknowledged, Mutant::PointersAcknowledged, Mutant::RangesNotVerified];
    let of_stand_ins = [Mutant::DeliveriesSkipped, Mutant::DeliveriesAcknowledged, Mutant::OwnRangesTold];
    for mutant in [of_followers, of_stand_ins].concat() {
        // This bug needs a stand-in that lags, which few seeds have.
        let first = if mutant == Mutant::OwnRangesTold { 6 } else { 0 };
        let found = (first..first + SEEDS_MAX)
            .find_map(|seed| Some((seed, catch_unwind(|| run_diskless(seed, Some(mutant))).ok()?.err()?)));
        let (seed, violation) = found.unwrap_or_else(|| panic!("no seed finds {}", mutant.name()));
        println!("{} is found by seed {seed}: {}", mutant.name(), violation.0);
        // The other test runs the first seeds.
        assert!(seed < SEEDS || run_diskless(seed, None).is_ok(), "seed {seed} fails without {}, too", mutant.name());
    }
}
