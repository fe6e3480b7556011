//! Single-node simulations: a short run of seeds, determinism, and planted bugs that must be found.
//!
//! `OTTLA_WORLDS=0..5000` selects other seeds. For long runs and to replay a seed, use this crate's program.

use std::ops::Range;

use ottla_simulation::run::run;
use ottla_simulation::scenario::Mutant;

/// Seeds of a quick run.
const SEEDS: Range<u64> = 0..80;

/// The number of seeds within which a planted bug must be found.
const FOUND_WITHIN: u64 = 60;

fn seeds() -> Range<u64> {
    let Ok(asked) = std::env::var("OTTLA_WORLDS") else { return SEEDS };
    let (from, to) = asked.split_once("..").unwrap();
    from.parse().unwrap()..to.parse().unwrap()
}

fn pass(seed: u64) {
    run(seed, None, false).unwrap_or_else(|story| panic!("seed {seed}:\n{story}"));
}

#[test]
fn whatever_a_world_does_to_a_node_it_keeps_its_promises() {
    let (mut answers, mut ends) = (0, 0);
    for seed in seeds() {
        let summary = run(seed, None, false).unwrap_or_else(|story| panic!("seed {seed}:\n{story}"));
        answers += summary.tally.answers;
        ends += summary.tally.kills + summary.tally.power_losses + summary.tally.stops;
    }
    println!("{answers} answers, {ends} ends of a process");
    assert!(0 < answers && 0 < ends, "nothing happened");
}

#[test]
fn the_seeds_of_rare_cases_pass() {
    // A topic is deleted while the metadata is unreadable, or while a produce waits.
    [117_882_761_381_554, 117_882_761_380_012, 117_882_761_380_913].into_iter().for_each(pass);
    pass(117_903_689_581_156); // a power loss takes the topic id from the folder of a deleted topic
    pass(117_903_689_582_459); // a sync succeeds after that of another log has failed
    pass(117_903_689_583_083); // a repeated deletion waits for a sync of the metadata log, which fails
    pass(117_903_689_591_968); // a sync fails during a recovery, and the next attempt finds fewer records
    pass(117_903_689_581_767); // the first sync of a log fails, and the next process finds its records
    pass(117_903_689_612_408); // a batch is synced, and its response is read after that of a failed sync
    pass(117_903_689_642_708); // the sync of a topic id fails, and a later process syncs records and loses power
    pass(117_903_689_693_786); // a read fails while a failed log is recovered
    pass(117_905_811_247_679); // a failed sync loses the truncation of a refused write
}

#[test]
fn a_seed_gives_the_same_trace_twice() {
    for seed in [0, 7, 12, 47, 259] {
        assert_eq!(run(seed, None, false), run(seed, None, false), "seed {seed}");
    }
    assert_ne!(run(0, None, false).unwrap().sum, run(1, None, false).unwrap().sum);
}

#[test]
fn every_planted_bug_is_found_and_reported_with_a_command_to_reproduce_it() {
    for mutant in Mutant::ALL {
        let name = mutant.name();
        let found = (0..FOUND_WITHIN).find_map(|seed| Some((seed, run(seed, Some(mutant), false).err()?)));
        let Some((seed, story)) = found else { panic!("{name} is not found within {FOUND_WITHIN} seeds") };
        let last = story.lines().last().unwrap();
        assert!(last.ends_with(&format!("--seed {seed} --mutant {name} --trace")), "{last}");
        println!("{name} is found by seed {seed}");
    }
}
