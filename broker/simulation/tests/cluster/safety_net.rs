//! The trash and the audit trail among all other features. `cargo xtask long simulation` runs more seeds.

use ottla_simulation::cluster::mixed::Meetings;
use ottla_simulation::cluster::mutant::Mutant;
use ottla_simulation::cluster::trouble::{Tally, run_safety_net};

/// The number of seeds among which a planted bug must be found.
const FOUND_WITHIN: u64 = 200;

fn tally(seed: u64) -> Tally {
    run_safety_net(seed, None).unwrap_or_else(|violation| panic!("seed {seed}: {}", violation.0))
}

#[test]
fn the_trash_and_the_trail_agree_with_the_model_and_meet_every_feature() {
    let mut meetings = Meetings::default();
    let last = (0..Meetings::SEEDS_MIN).map(|turn| turn * Meetings::ALL_FEATURES_EVERY).find(|seed| {
        meetings.add(&tally(*seed).mixed.meetings);
        meetings.unmet().is_none()
    });
    let last = last.unwrap_or_else(|| panic!("they never met {:?}", meetings.unmet()));
    println!("they have met all features after seed {last}");
}

#[test]
#[ignore = "in the full tier"]
fn every_planted_bug_is_found_and_nothing_without_it() {
    for (mutant, symptom) in [
        (Mutant::TrashAbortsUnreported, "only the copy shows"),
        (Mutant::StaleCopiesTrusted, "the copy ends at"),
        (Mutant::TrailPositionsForgotten, "an event is repeated"),
    ] {
        let finds = |seed: &u64| run_safety_net(*seed, Some(mutant)).is_err_and(|found| found.0.contains(symptom));
        let seed = (0..FOUND_WITHIN).find(finds).unwrap_or_else(|| panic!("no seed finds {}", mutant.name()));
        println!("{} is found by seed {seed}", mutant.name());
        tally(seed);
    }
}

#[test]
fn a_trail_that_an_unclean_election_has_emptied_reports_a_gap() {
    tally(118);
}

#[test]
fn a_copy_whose_first_segment_was_removed_by_hand_is_restored_without_it() {
    tally(119);
}

#[test]
fn a_setting_that_is_published_with_the_deletion_is_restored() {
    tally(220);
}

#[test]
fn a_copy_is_stale_after_a_failed_sync_that_its_directory_could_not_record() {
    tally(363);
}

#[test]
fn objects_that_arrive_after_a_purge_are_deleted_too() {
    // A hold, chunks, a notice of a deletion, and the topic's name without its mark.
    for seed in [620, 117_904_000_000_046, 117_904_000_000_120, 117_904_000_000_282] {
        tally(seed);
    }
}

#[test]
fn a_late_deletion_spares_the_topic_that_reuses_the_name() {
    tally(622);
}
