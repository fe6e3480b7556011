//! Random GitOps histories: commits, accidents and crashes of the operator, in any order.
//!
//! `steps` draws a history from a seed, and `site` plays it. `nodes` knows which quorum each volume belongs to and which
//! volumes hold acknowledged records. It learns that from what pods mount and read, never from a plan.
//!
//! `OTTLA_HISTORIES=5000` plays that many seeds, and `OTTLA_HISTORIES=70..71` plays only seed 70.

mod nodes;
mod site;
mod steps;

use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use self::site::Site;
use self::steps::Step::{self, *};
use self::steps::{Commit, History};

/// The seeds of an ordinary run, which takes seconds.
const SEEDS: Range<u64> = 0..24;

/// Plays a history. The error tells what happened, and ends with the broken rule.
fn play(history: &History) -> Result<(), String> {
    let mut site = Site::new(&history.first);
    site.overlooks_claims = history.overlooks_claims;
    let played = catch_unwind(AssertUnwindSafe(|| {
        history.steps.iter().try_for_each(|step| site.take(step))?;
        site.revert_to_service()
    }));
    let played = played.unwrap_or_else(|_| Err("the plan or the simulated Kubernetes has panicked".to_owned()));
    played.map_err(|rule| format!("  {}\n{rule}", site.log.join("\n  ")))
}

/// Removes steps from a failing history for as long as it still fails.
fn shrink(mut history: History, mut failure: String) -> String {
    loop {
        let count = history.steps.len();
        for index in (0..count).rev() {
            let mut shorter = history.clone();
            shorter.steps.remove(index);
            if let Err(other) = play(&shorter) {
                (history, failure) = (shorter, other);
            }
        }
        if history.steps.len() == count {
            return format!("{failure}\n{:?}", history.steps);
        }
    }
}

#[allow(clippy::disallowed_methods, reason = "a test is no core")]
fn seeds() -> Range<u64> {
    let Ok(text) = std::env::var("OTTLA_HISTORIES") else { return SEEDS };
    let (start, end) = text.split_once("..").unwrap_or(("0", &text));
    let number = |text: &str| text.parse().expect("OTTLA_HISTORIES must be a count or a range, such as 500 or 70..71");
    number(start)..number(end)
}

#[test]
fn no_random_history_splits_a_cluster_or_loses_its_records() {
    for seed in seeds() {
        let history = History::draw(seed);
        if let Err(failure) = play(&history) {
            panic!("seed {seed} fails; without its needless steps:\n{}", shrink(history, failure));
        }
    }
}

#[test]
fn the_histories_find_an_operator_that_overlooks_the_claims_of_a_renamed_pool() {
    let planted = |seed| History { overlooks_claims: true, ..History::draw(seed) };
    let splits = |seed| play(&planted(seed)).is_err_and(|failure| failure.contains("one cluster id has two quorums"));
    // Few seeds find it. The search starts at one that does, to be quick.
    assert!((67..200).any(splits), "no seed finds the planted bug");
}

fn check(first: Commit, steps: &[Step]) {
    if let Err(failure) = play(&History { first, steps: steps.to_vec(), overlooks_claims: false }) {
        panic!("{failure}");
    }
}

#[test]
fn a_kafka_that_returns_with_a_renamed_pool_founds_no_second_cluster() {
    let steps = [Run, PruneKafka, Run, Rename("dual-old", "dual-new"), ApplyKafka, Run, Apply("dual-old", 3), Run];
    check(Commit::of(&[("dual-old", 3)]), &steps);
}

#[test]
fn a_kafka_that_replaces_one_whose_claims_are_being_deleted_has_one_founder() {
    check(Commit::of(&[("dual-temporary", 3)]), &[Run, PruneKafka, Tick, ApplyKafka, Pass, Tick, Tick, Run]);
}

#[test]
fn a_kafka_that_adopts_running_ephemeral_nodes_keeps_their_cluster_id() {
    let first = Commit { is_ephemeral: true, ..Commit::of(&[("dual-old", 3)]) };
    check(first, &[Run, PruneKafka, ApplyKafka, Run]);
}

#[test]
fn ephemeral_controllers_that_all_start_late_have_one_founder() {
    let first = Commit { is_ephemeral: true, ..Commit::of(&[("dual-old", 3)]) };
    check(first, &[Run, DeleteAllPods, Tick, Pass, Tick, Run]);
}

#[test]
fn a_kafka_that_is_deleted_before_its_founder_has_formatted_is_founded_when_it_returns() {
    check(Commit::of(&[("dual-old", 3)]), &[Pass, Tick, PruneKafka, Run, ApplyKafka, Run]);
}

#[test]
fn the_seeds_that_have_found_bugs_pass() {
    for (seed, bug) in [
        (78, "the guessed id of a new claim displaces a controller"),
        (650, "the founder's pool has all its pods when it gets the permission"),
        (718, "the founder's claim is deleted while the Kafka is recreated"),
        (795, "the founder's pool is renamed before the founding is recorded"),
        (825, "the founder of a deleted pool formats its disk without the permission"),
        (1292, "the cluster stays ready while its only pod is missing and its StatefulSet changes"),
    ] {
        play(&History::draw(seed)).unwrap_or_else(|failure| panic!("{bug}:\n{failure}"));
    }
}

#[test]
fn a_founder_whose_pool_is_scaled_to_nothing_still_founds_the_cluster() {
    let steps = [Pass, Apply("dual-old", 0), Apply("dual-new", 1), Pass, Run, Apply("dual-new", 2), Run];
    check(Commit::of(&[("dual-old", 1)]), &steps);
}

#[test]
fn a_pool_that_is_added_during_the_founding_does_not_take_it_over() {
    check(Commit::of(&[("dual-old", 1)]), &[Pass, Apply("dual-new", 1), Pass, Tick, Tick, Run]);
}

#[test]
fn an_ephemeral_pool_that_returns_after_it_has_left_is_not_cordoned() {
    let first = Commit { is_ephemeral: true, ..Commit::of(&[("brokers-old", 2), ("dual-old", 1)]) };
    check(first, &[Run, Prune("brokers-old"), Run]);
}

#[test]
fn a_cluster_is_not_ready_while_a_needed_node_of_a_deleted_pool_is_down() {
    check(Commit::of(&[("dual-old", 1)]), &[Run, Rename("dual-old", "dual-new"), DeleteAllPods, Tick, Pass]);
}

#[test]
fn a_kafka_that_returns_to_claims_without_a_metadata_log_says_how_to_start_over() {
    let first = Commit::of(&[("brokers-temporary", 1), ("dual-temporary", 3)]);
    check(first, &[Pass, Tick, Tick, Pass, Pass, Tick, PruneKafka, Tick, ApplyKafka, Run]);
    let rename = Rename("dual-temporary", "dual-new");
    check(Commit::of(&[("dual-temporary", 1)]), &[Run, rename, Pass, Tick, Kill(10), PruneKafka, ApplyKafka, Run]);
}

#[test]
fn a_broker_whose_only_controller_was_renamed_during_the_founding_finds_the_new_one() {
    let first = Commit { is_ephemeral: true, ..Commit::of(&[("brokers-old", 1), ("dual-temporary", 1)]) };
    check(first, &[Rename("dual-temporary", "dual-old"), Pass, Tick]);
}

#[test]
fn a_rename_that_is_reverted_while_the_operator_cordons_the_old_pool_leaves_no_broker_cordoned() {
    let founding = [Pass, Tick, Rename("dual-temporary", "dual-new"), Run];
    let renaming = [Rename("dual-new", "dual-old"), Pass, Tick, Kill(1), Tick];
    for count in 11..15 {
        check(Commit::of(&[("dual-temporary", 3)]), &[&founding[..], &renaming, &[Kill(count)]].concat());
    }
}

#[test]
fn nodes_whose_ids_differ_from_their_ordinals_get_them_back_although_no_plan_has_seen_their_claims() {
    let steps = [Run, Apply("brokers-old", 3), Pass, Tick, Tick, PruneKafka, Run, ApplyKafka, Run];
    check(Commit::of(&[("brokers-old", 1), ("controllers-old", 1)]), &steps);
}
