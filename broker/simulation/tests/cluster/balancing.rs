//! The balancer's executor on clusters with random faults. `cargo xtask long simulation` runs more seeds.

use ottla_simulation::cluster::balancing::{Mutant, Tally, run};

const SEEDS: std::ops::Range<u64> = 0..12;

#[test]
fn jobs_finish_despite_faults_and_break_no_law() {
    let tally = |seed| run(seed, None).unwrap_or_else(|violation| panic!("seed {seed}: {}", violation.0));
    let counts = |tallies: &[Tally]| {
        let all = |count: fn(&Tally) -> u64| tallies.iter().map(count).sum::<u64>();
        [all(|one| one.moves), all(|one| one.cancelled), all(|one| one.faults), all(|one| one.rolled)]
    };
    let mut tallies: Vec<Tally> = SEEDS.map(tally).collect();
    // Any change to a node shifts what a seed does, and only some seeds cancel a move.
    while counts(&tallies).contains(&0) {
        assert!(tallies.len() < 50, "too little happened");
        tallies.push(tally(tallies.len() as u64));
    }
    println!("moves finished, moves cancelled, faults during moves, brokers rolled: {:?}", counts(&tallies));
    assert_eq!(tally(SEEDS.start), tallies[0], "a seed is deterministic");
}

#[test]
fn every_planted_bug_is_found_by_its_check() {
    for mutant in Mutant::ALL {
        let expected = match mutant {
            Mutant::RacksHidden => "crowds a rack",
            Mutant::FollowersDroppedFirst => "below min ISR",
            Mutant::MovesNotSent => "on a healthy cluster ended with",
        };
        let is_found = SEEDS.filter_map(|seed| run(seed, Some(mutant)).err()).any(|found| found.0.contains(expected));
        assert!(is_found, "no seed finds {}", mutant.name());
    }
}
