//! After an unclean election, all replicas of a compacted topic agree with its winner.

use std::panic::catch_unwind;

use ottla_agreement::{Law, View};
use ottla_simulation::random::Random;
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence};
use ottla_wire::WriteTxnMarkersRequest;
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};

use super::*;

const BROKERS: [usize; 3] = [LEADER, OTHER, ABSENT];

fn begin(cluster: &mut Cluster, producer: i64, record: &str) {
    let options = BatchOptions {
        producer_id: ProducerId(producer),
        producer_epoch: ProducerEpoch(0),
        base_sequence: Sequence(0),
        is_transactional: true,
        ..BatchOptions::default()
    };
    // A new leader makes a producer repeat its first batch.
    assert!((0..3).any(|_| produce_with(cluster, TOPIC, record, -1, options) == ErrorCode::None));
}

fn end(cluster: &mut Cluster, producer_id: i64, transaction_result: bool) {
    let topics = vec![WritableTxnMarkerTopic { name: TOPIC.into(), partition_indexes: vec![0].into() }].into();
    let markers = vec![WritableTxnMarker { producer_id, transaction_result, topics, ..Default::default() }].into();
    cluster.ask(leader(cluster, TOPIC), &WriteTxnMarkersRequest { markers }, 1, 31_000).unwrap().unwrap();
}

fn log_end(cluster: &Cluster, place: usize) -> Offset {
    with_log(cluster, place, |log| log.log_end())
}

/// Lets a replica that is down copy the log up to an offset, and kills it again.
fn copy(cluster: &mut Cluster, place: usize, end: Offset) {
    start(cluster, place);
    assert!(cluster.until(60_000, |cluster| end <= log_end(cluster, place)).unwrap());
    kill(cluster, place);
}

/// Returns a cluster in which only the leader runs, and copies are slow.
fn alone() -> Cluster {
    let mut started = started();
    let cluster = &mut started;
    set(cluster, (configs::TOPIC, TOPIC, "min.insync.replicas", "1"));
    throttle(cluster, "60");
    kill(cluster, OTHER);
    kill(cluster, ABSENT);
    started
}

/// Kills the leader, which runs alone, and elects a replica.
fn elect(cluster: &mut Cluster, place: usize) {
    kill(cluster, leader(cluster, TOPIC));
    start(cluster, place);
    let elect = ElectLeadersRequest { election_type: 1, topic_partitions: None, timeout_ms: 5000 };
    cluster.ask(place, &elect, 2, 6000).unwrap().unwrap();
    cluster.pass(500).unwrap();
}

fn view(cluster: &mut Cluster, place: usize) -> View {
    let mut view = View::new(Offset::ZERO..Offset::ZERO);
    loop {
        let asked =
            FetchPartition { fetch_offset: view.range.end.0, partition_max_bytes: 1 << 20, ..Default::default() };
        let topic = FetchTopic { topic: TOPIC.into(), partitions: vec![asked].into(), ..Default::default() };
        let request = FetchRequest { isolation_level: 1, topics: vec![topic].into(), ..Default::default() };
        let bytes = cluster.ask(place, &request, 12, 6000).unwrap().unwrap();
        let response: FetchResponse<'_> = cluster.read(&bytes, 12).unwrap();
        let reported = response.responses.iter().next().unwrap().partitions.iter().next().unwrap();
        let Some(Records::Bytes(records @ [_, ..])) = reported.records else { return view };
        let aborted = reported.aborted_transactions.iter().flatten();
        let aborted: Vec<_> = aborted.map(|one| (ProducerId(one.producer_id), Offset(one.first_offset))).collect();
        view.range.end = view.on_fetched(records, aborted).unwrap().unwrap();
    }
}

/// Starts the followers, and compares them with the leader once they are in sync.
fn check(cluster: &mut Cluster) {
    let leader = leader(cluster, TOPIC);
    BROKERS.into_iter().filter(|place| *place != leader).for_each(|place| start(cluster, place));
    throttle(cluster, "1000000");
    let is_in_sync = |cluster: &Cluster| {
        cluster.newest_image().unwrap().topics.partitions().all(|(_, _, partition)| partition.isr.len() == 3)
    };
    assert!(cluster.until(60_000, is_in_sync).unwrap());
    cluster.pass(1000).unwrap();
    let expected = view(cluster, leader);
    for place in BROKERS {
        let found = view(cluster, place);
        assert_eq!(found.range.end, log_end(cluster, leader));
        expected.compare(&found, Law::LastValues).unwrap();
    }
}

/// Returns a cluster whose leader has replaced `c=1`, which `ABSENT` has. `OTHER` has copied the gap, up to `end`.
fn half_copied(end: Offset) -> Cluster {
    let mut started = alone();
    let cluster = &mut started;
    ["c=1", "d=1", "e=1"].into_iter().for_each(|record| write(cluster, record));
    copy(cluster, ABSENT, Offset(5));
    write(cluster, "c=2");
    wait_for(cluster, LEADER, "a=1 b=1 d=1 e=1 c=2");
    copy(cluster, OTHER, end);
    started
}

#[test]
fn replicas_agree_after_an_election_during_a_copy() {
    for winner in [ABSENT, OTHER] {
        for end in [4, 5] {
            let cluster = &mut half_copied(Offset(end));
            elect(cluster, winner);
            check(cluster);
            assert_eq!(read(cluster, LEADER).contains("c=1"), winner == ABSENT);
        }
    }
}

#[test]
fn a_copy_continues_with_a_leader_that_has_lost_nothing() {
    let cluster = &mut half_copied(Offset(4));
    copy(cluster, ABSENT, Offset(6));
    elect(cluster, ABSENT);
    start(cluster, OTHER);
    assert!(cluster.until(60_000, |cluster| log_end(cluster, OTHER) != Offset(4)).unwrap());
    assert!(Offset(4) < log_end(cluster, OTHER));
}

#[test]
fn replicas_agree_after_losing_a_marker_that_a_pass_has_relied_on() {
    for commits in [true, false] {
        let cluster = &mut alone();
        begin(cluster, 1, "a=2");
        copy(cluster, ABSENT, Offset(3));
        // The marker stays in the active segment.
        set(cluster, (configs::TOPIC, TOPIC, "max.compaction.lag.ms", "3600000"));
        set(cluster, (configs::TOPIC, TOPIC, "min.cleanable.dirty.ratio", "0"));
        end(cluster, 1, commits);
        cluster.pass(3000).unwrap();
        elect(cluster, ABSENT);
        end(cluster, 1, !commits);
        check(cluster);
    }
}

/// Writes, compacts, copies a part of the log and elects at random.
fn run(seed: u64) {
    let mut random = Random::new(seed);
    let cluster = &mut alone();
    let mut producers = 0;
    for step in 0..30 {
        let key = random.below(5);
        let record = if random.percent(80) { format!("{key}={step}") } else { key.to_string() };
        let leader = leader(cluster, TOPIC);
        let follower = BROKERS[(leader + random.index(2)) % 3];
        match random.below(16) {
            0..6 => write(cluster, &record),
            6 => {
                end(cluster, producers, random.percent(50));
                producers += 1;
                begin(cluster, producers, &record);
            }
            7..9 => end(cluster, producers, random.percent(50)),
            9..11 => cluster.pass(3000).unwrap(),
            11..15 => copy(cluster, follower, Offset(log_end(cluster, leader).0 - random.below(4) as i64)),
            _ => elect(cluster, follower),
        }
    }
    elect(cluster, BROKERS[random.index(3)]);
    (1..=producers).for_each(|producer| end(cluster, producer, random.percent(50)));
    check(cluster);
}

#[test]
fn replicas_agree_after_random_elections() {
    let failed: Vec<u64> = (20..30).filter(|seed| catch_unwind(|| run(*seed)).is_err()).collect();
    assert!(failed.is_empty(), "seeds {failed:?}");
}
