//! Checks that each planted bug is found, starting from the seed that first found it. If seeds change their meaning,
//! `ottla-simulation --world cluster --mutant NAME --seed 0 --count 10000` finds another.

use std::panic::{AssertUnwindSafe, catch_unwind};

use ottla_simulation::cluster::mutant::Mutant;
use ottla_simulation::cluster::trouble::run;
use ottla_simulation::cluster::{Cluster, Death, Layout, THREE};
use ottla_simulation::model::Kept;
use ottla_vocabulary::NodeId;
use ottla_wire::ApiKey;

use crate::directories::{partition, started_apart, write};

/// Any change to a node shifts what a seed does, so the seeds after the named one may find its bug instead.
const FOUND_WITHIN: u64 = 50;

/// Returns the seed that finds a bug. Four bugs need coincidences that seeds rarely hit, so the tests below arrange
/// them.
fn seed(mutant: Mutant) -> Option<u64> {
    match mutant {
        Mutant::VotesUnsynced | Mutant::BrokerEpochsIgnored | Mutant::StaleEndsTold | Mutant::UncleanStopsForgiven => {
            None
        }
        // These need diskless topics, whose own tests plant them.
        Mutant::UploadsAcknowledged | Mutant::PointersAcknowledged | Mutant::RangesNotVerified => None,
        Mutant::DeliveriesSkipped | Mutant::DeliveriesAcknowledged | Mutant::OwnRangesTold => None,
        Mutant::MetadataUnsynced => Some(21),
        Mutant::CutToHighWatermark | Mutant::InSyncMinIgnored => Some(2),
        Mutant::FollowersNotAwaited | Mutant::LogsNotCompared => Some(0),
        Mutant::LastEpochsIgnored => Some(4),
        Mutant::StaleCommitsAccepted => Some(72),
        Mutant::RevocationsNotAwaited => Some(62),
        // These need the mixed workload, whose own tests plant them.
        Mutant::MarkersDropped
        | Mutant::RemovalsUnreported
        | Mutant::EarlierBatchesForgotten
        | Mutant::JournalsNotReplayed
        | Mutant::TrashAbortsUnreported
        | Mutant::StaleCopiesTrusted
        | Mutant::TrailPositionsForgotten => None,
        Mutant::FencedEpochsAccepted | Mutant::LateEndsAccepted => Some(51),
    }
}

#[test]
fn every_planted_bug_is_found_and_nothing_without_it() {
    let breaks = |seed, mutant| !matches!(catch_unwind(AssertUnwindSafe(|| run(seed, mutant))), Ok(Ok(_)));
    for mutant in Mutant::ALL {
        let Some(seed) = seed(mutant) else { continue };
        let name = mutant.name();
        let found = (seed..seed + FOUND_WITHIN).find(|seed| breaks(*seed, Some(mutant)));
        let seed = found.unwrap_or_else(|| panic!("{FOUND_WITHIN} seeds from {seed} on do not find {name}"));
        println!("{name} is found by seed {seed}");
        assert!(!breaks(seed, None), "seed {seed} fails without {name}, too");
    }
}

/// Two of five voters lose power right after electing a leader, and the node that missed the election asks for their
/// votes. Returns whether another leader is elected.
fn lose_votes(mutant: Option<Mutant>) -> Kept<bool> {
    let mut cluster = Cluster::new(Layout { controllers: 5, ..THREE }, 5);
    if let Some(mutant) = mutant {
        cluster.plant(mutant);
    }
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..5).all(|place| cluster.serves(place)))?);
    let isolate = |cluster: &mut Cluster, place: usize, is_cut: bool| {
        for other in 0..5 {
            cluster.cut(place, other, is_cut);
            cluster.cut(other, place, is_cut);
        }
    };
    let first = cluster.active()[0];
    let aside = (first + 1) % 5;
    isolate(&mut cluster, aside, true);
    // No voter may learn the result, because it would persist that.
    cluster.hold(ApiKey::BeginQuorumEpoch, 60_000);
    cluster.end(first, Death::Kill);
    assert!(cluster.until(10_000, |cluster| !cluster.active().is_empty())?);
    let elected = cluster.active()[0];
    for voter in (0..5).filter(|place| ![first, aside, elected].contains(place)) {
        cluster.end(voter, Death::PowerLoss);
        cluster.start(voter);
    }
    isolate(&mut cluster, aside, false);
    isolate(&mut cluster, elected, true);
    cluster.until(20_000, |cluster| cluster.active().iter().any(|active| *active != elected))
}

/// A follower that is about to join the ISR loses power and its unsynced records while the leader's request is in
/// flight.
fn restart_while_joining(seed: u64, mutant: Option<Mutant>) -> Kept<bool> {
    let (mut cluster, mut ledger) = started_apart(seed);
    if let Some(mutant) = mutant {
        cluster.plant(mutant);
    }
    let asked = cluster.active()[0];
    let leader = partition(&cluster.image(asked).unwrap(), 0).leader.unwrap().0 as usize - 1;
    let follower = (3..6).find(|place| *place != leader).unwrap();
    cluster.end(follower, Death::Kill);
    let in_sync =
        |cluster: &Cluster| partition(&cluster.image(asked).unwrap(), 0).isr.contains(&NodeId(follower as i32 + 1));
    assert!(cluster.until(20_000, |cluster| !in_sync(cluster))?);
    write(&mut cluster, &mut ledger, leader);
    cluster.hold(ApiKey::AlterPartition, 15_000);
    cluster.start(follower);
    assert!(cluster.until(20_000, |cluster| cluster.serves(follower))?);
    cluster.pass(2000)?; // it has everything, and the leader has asked
    assert!(!in_sync(&cluster) && cluster.begin_loss(follower, false));
    cluster.end(follower, Death::PowerLoss);
    cluster.cut(follower, leader, true);
    cluster.cut(leader, follower, true);
    cluster.start(follower);
    cluster.pass(20_000)?;
    Ok(true)
}

/// All brokers are killed before they have checkpointed their high watermark. They return cut off from each other, so the leader cannot
/// learn what was committed.
fn ask_for_the_end_after_a_restart(seed: u64, mutant: Option<Mutant>) -> Kept<bool> {
    let (mut cluster, mut ledger) = started_apart(seed);
    if let Some(mutant) = mutant {
        cluster.plant(mutant);
    }
    write(&mut cluster, &mut ledger, 3);
    assert!(ledger.consume(&mut cluster, 3, 0, 0)?.is_some());
    (3..6).for_each(|broker| cluster.end(broker, Death::Kill));
    for broker in 3..6 {
        (3..6).filter(|other| *other != broker).for_each(|other| cluster.cut(broker, other, true));
        cluster.start(broker);
    }
    for _ in 0..40 {
        cluster.pass(500)?;
        ledger.list_end(&mut cluster, 3, 0)?;
    }
    Ok(true)
}

/// The last two in-sync replicas stop together. One loses power and its unsynced records, and returns first.
fn restart_the_last_replicas(seed: u64, mutant: Option<Mutant>) -> Kept<bool> {
    let (mut cluster, mut ledger) = started_apart(seed);
    if let Some(mutant) = mutant {
        cluster.plant(mutant);
    }
    cluster.end(3, Death::Kill);
    cluster.pass(20_000)?;
    write(&mut cluster, &mut ledger, 5);
    cluster.end(4, Death::Kill);
    assert!(cluster.begin_loss(5, false));
    cluster.end(5, Death::PowerLoss);
    cluster.pass(20_000)?;
    for broker in [5, 4, 3] {
        cluster.start(broker);
        cluster.pass(20_000)?;
    }
    Ok(true)
}

#[test]
fn a_controller_that_forgives_an_unclean_stop_is_found() {
    let is_found = |seed: &u64| restart_the_last_replicas(*seed, Some(Mutant::UncleanStopsForgiven)).is_err();
    let seed = (0..20).find(is_found).unwrap();
    assert!(restart_the_last_replicas(seed, None).unwrap());
}

#[test]
fn a_restarted_leader_that_reports_a_stale_end_is_found() {
    let is_found = |seed: &u64| ask_for_the_end_after_a_restart(*seed, Some(Mutant::StaleEndsTold)).is_err();
    let seed = (0..20).find(is_found).unwrap();
    assert!(ask_for_the_end_after_a_restart(seed, None).unwrap());
}

#[test]
fn coincidences_find_the_bugs_that_seeds_do_not() {
    assert!(lose_votes(None).unwrap(), "the others elect one");
    assert!(lose_votes(Some(Mutant::VotesUnsynced)).is_err());
    // A power loss does not always destroy a record, so several seeds are tried.
    let is_found = |seed: &u64| restart_while_joining(*seed, Some(Mutant::BrokerEpochsIgnored)).is_err();
    let seed = (0..20).find(is_found).unwrap();
    assert!(restart_while_joining(seed, None).unwrap());
}
