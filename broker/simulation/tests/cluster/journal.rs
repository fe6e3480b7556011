//! Clusters whose log directories have journals. `OTTLA_JOURNAL_SEEDS=0..1000` selects a long run.

use std::io::IoSlice;
use std::ops::Range;
use std::path::Path;

use ottla_commit_log::Files;
use ottla_commit_log::layout::{JOURNAL, LOG, segment_path};
use ottla_simulation::cluster::mutant::Mutant;
use ottla_simulation::cluster::trouble::run_journaled;
use ottla_simulation::cluster::{Cluster, DIRECTORIES, Death, Layout, THREE};
use ottla_vocabulary::Offset;
use ottla_wire::create_topics_request::CreatableTopicConfig;

use crate::lanes::{create, produce_to_all};

fn seeds() -> Range<u64> {
    let Ok(asked) = std::env::var("OTTLA_JOURNAL_SEEDS") else { return 0..4 };
    let (from, to) = asked.split_once("..").unwrap();
    from.parse().unwrap()..to.parse().unwrap()
}

#[test]
fn mixed_features_lose_nothing_when_all_nodes_lose_power() {
    let failure = |seed| run_journaled(seed, None).err().map(|violation| format!("seed {seed}: {}", violation.0));
    let failures: Vec<String> = seeds().filter_map(failure).collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn offloaded_segments_that_return_after_a_power_loss_do_not_shorten_the_retention() {
    assert_eq!(run_journaled(2460, None).err().map(|violation| violation.0), None);
}

#[test]
fn old_snapshots_that_return_after_a_power_loss_do_not_stop_the_quorum() {
    assert_eq!(run_journaled(117_904_000_000_166, None).err().map(|violation| violation.0), None);
}

#[test]
#[ignore = "in the full tier"]
fn a_skipped_replay_is_found() {
    let found = (0..50).find(|seed| run_journaled(*seed, Some(Mutant::JournalsNotReplayed)).is_err());
    let seed = found.expect("a seed finds it");
    assert!(run_journaled(seed, None).is_ok(), "seed {seed} fails with the replay, too");
}

#[test]
fn leaders_and_followers_wait_for_the_journal_and_share_its_sync() {
    let mut cluster = Cluster::new(Layout { controllers: 1, ..THREE }, 3);
    (0..3).for_each(|place| cluster.configure(place, "ottla.journal.bytes=1048576"));
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
    let syncs = CreatableTopicConfig { name: "flush.messages".into(), value: Some("1".into()) };
    let topic = create(&mut cluster, 32, vec![syncs]);
    assert!(produce_to_all(&mut cluster, topic, 32, 5000).is_some());
    for place in 0..2 {
        cluster.disk(place).story();
        // A simulated sync takes no time, so nothing would queue behind it.
        cluster.hang_syncs(place, true);
        assert_eq!(produce_to_all(&mut cluster, topic, 32, 1500), None);
        cluster.hang_syncs(place, false);
        cluster.pass(500).unwrap();
        let mut syncs = cluster.disk(place).story();
        syncs.retain(|line| line.contains(": Sync ") && (line.contains("wide-") || line.contains("journal")));
        assert!((1..=3).contains(&syncs.len()), "{syncs:?}");
    }
    assert!(produce_to_all(&mut cluster, topic, 32, 5000).is_some());
}

#[test]
fn a_last_leader_whose_journal_was_damaged_copies_its_records_from_a_follower() {
    check_damaged_leader(true, 6);
}

#[test]
fn a_last_leader_whose_journal_was_damaged_does_not_give_way_to_a_follower_that_was_out_of_sync() {
    check_damaged_leader(false, 2);
}

/// Writes six records, of which the leader loses four, and checks how many both replicas have in the end.
fn check_damaged_leader(is_follower_in_sync: bool, kept: usize) {
    let mut cluster = Cluster::new(Layout { controllers: 1, ..THREE }, 3);
    (0..3).for_each(|place| cluster.configure(place, "ottla.journal.bytes=262144"));
    cluster.start_all();
    assert!(cluster.until(30_000, |cluster| (0..3).all(|place| cluster.serves(place))).unwrap());
    let config = |(name, value): (&'static str, &'static str)| CreatableTopicConfig {
        name: name.into(),
        value: Some(value.into()),
    };
    let minimum = ("min.insync.replicas", if is_follower_in_sync { "2" } else { "1" });
    let topic = create(&mut cluster, 1, [("flush.messages", "1"), minimum].map(config).into());
    let write = |cluster: &mut Cluster| (0..6).for_each(|_| assert!(produce_to_all(cluster, topic, 1, 5000).is_some()));
    if is_follower_in_sync {
        write(&mut cluster);
    }
    // If all replicas lose power, the partition waits for its last leader.
    cluster.end(1, Death::PowerLoss);
    cluster.pass(12_000).unwrap();
    if !is_follower_in_sync {
        write(&mut cluster);
    }
    let segment = |directory: &str| segment_path(&Path::new(directory).join("wide-0"), Offset::ZERO, LOG);
    let found = DIRECTORIES.into_iter().find_map(|one| Some((one, cluster.disk(0).facts(&segment(one)).unwrap()?)));
    let (directory, facts) = found.unwrap();
    cluster.end(0, Death::PowerLoss);
    // Only the first record was synced in the segment, and the page of the third is damaged.
    cluster.disk(0).file(&segment(directory)).truncate(facts.length / 6).unwrap();
    let journal = cluster.disk(0).file(&Path::new(directory).join(JOURNAL));
    journal.write_at(3 * 4096, &[IoSlice::new(&[0; 4096])]).unwrap();
    // A second start finds no damaged journal to replay, and must not change the outcome.
    for _ in 0..2 {
        cluster.start(0);
        assert!(cluster.until(30_000, |cluster| cluster.serves(0)).unwrap());
        cluster.pass(3000).unwrap();
        cluster.end(0, Death::Kill);
    }
    assert_eq!(cluster.stored(0, "wide-0").len(), 2);
    cluster.start(0);
    assert!(cluster.until(30_000, |cluster| cluster.serves(0)).unwrap());
    cluster.start(1);
    let is_whole =
        |cluster: &Cluster| cluster.serves(1) && (0..2).all(|place| cluster.stored(place, "wide-0").len() == kept);
    assert!(cluster.until(30_000, is_whole).unwrap());
}
