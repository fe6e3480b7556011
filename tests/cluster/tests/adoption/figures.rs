//! The cost of an adoption: its time, the time without a leader, and the bytes that a start reads.

use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant, UNIX_EPOCH};

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Cluster, Program, Shape, until};
use ottla_vocabulary::{ProducerEpoch, ProducerId, Sequence, Timestamp};
use ottla_wire::ErrorCode;

use crate::Migration;
use crate::traffic::{Clients, PARTITIONS};

/// An empty topic whose leaders are probed.
const PROBED: &str = "probed";
const MIB: usize = 1 << 20;

/// Returns the longest time between two fetches that a leader served, until the sender of `stop` is dropped.
fn longest_gap(mut leader: Leader, partition: usize, stop: &Receiver<()>) -> Duration {
    let (mut served, mut longest) = (Instant::now(), Duration::ZERO);
    while stop.recv_timeout(Duration::from_millis(20)) == Err(RecvTimeoutError::Timeout) {
        let is_served = leader.ask(|peer| questions::fetch(peer, PROBED, partition, 0)).is_ok();
        longest = longest.max(served.elapsed());
        if is_served {
            served = Instant::now();
        }
    }
    longest
}

#[test]
#[ignore = "cargo xtask bench --adoption"]
fn measure_an_adoption_beside_three_restarts() {
    let apache = Program::ApacheKafka;
    let mut migration = Migration::start(apache, true, &[], Clients::Patient);
    migration.cluster.create(PROBED, PARTITIONS as i32, 3, 2).unwrap();
    println!("\n| three nodes | time | longest time without a leader |\n|---|---|---|");
    for (name, program) in [
        ("restarts of Apache Kafka", apache),
        ("adoption", Program::Ottla),
        ("restarts of Ottla", Program::Ottla),
        ("the way back", apache),
    ] {
        let probe = |partition| {
            let (leader, (running, stop)) = (Leader::of(migration.cluster.brokers(), PROBED, partition), channel());
            (running, std::thread::spawn(move || longest_gap(leader, partition, &stop)))
        };
        let (running, probes): (Vec<_>, Vec<_>) = (0..PARTITIONS).map(probe).unzip();
        let began = Instant::now();
        for id in migration.active_last() {
            migration.cluster.end_node(id).unwrap();
            migration.cluster.start_as(id, program).unwrap();
            migration.wait_until_in_sync();
            migration.cluster.wait_until_in_sync(PROBED).unwrap();
        }
        let took = began.elapsed().as_secs_f64();
        drop(running);
        let gap = probes.into_iter().map(|probe| probe.join().unwrap()).max().unwrap().as_secs_f64();
        println!("| {name} | {took:.1} s | {gap:.2} s |");
        migration.wait_until_all_lead();
        migration.traffic.wait_for_progress(&migration.cluster);
    }
    println!("{}", migration.traffic.end(&migration.cluster));
}

/// Appends `bytes` as a new idempotent producer, whose state the next program needs.
fn fill(leader: &mut Leader, bytes: usize) {
    let id = until("there is a producer id", || leader.ask(|peer| Ok(questions::producer_id(peer)?))).unwrap();
    let value = vec![7; MIB / 2];
    for sequence in 0..bytes / value.len() {
        let mut builder = BatchBuilder::new(BatchOptions {
            producer_id: ProducerId(id),
            producer_epoch: ProducerEpoch(0),
            base_sequence: Sequence(sequence as i32),
            ..BatchOptions::default()
        });
        builder.push(Timestamp(UNIX_EPOCH.elapsed().unwrap().as_millis() as i64), None, Some(&value), &[]);
        let batch = builder.finish().unwrap();
        until("a batch is stored", || {
            let (code, _) = leader.ask(|peer| Ok(questions::produce(peer, "large", 0, Acks::All, &batch)?))?;
            Ok((code == ErrorCode::None).then_some(()))
        })
        .unwrap();
    }
}

#[test]
fn apache_kafka_removes_the_resume_points_of_a_killed_node() {
    let often = |_| vec!["log.flush.offset.checkpoint.interval.ms=1000".to_owned()];
    let mut cluster = Cluster::start_with(Shape::Combined(1), often).unwrap();
    cluster.create("large", 1, 1, 1).unwrap();
    let (mut leader, folder) =
        (Leader::of(cluster.brokers(), "large", 0), cluster.folder().join("node-1/data/large-0"));
    let has_point = || folder.read_dir().unwrap().any(|one| one.unwrap().path().to_string_lossy().contains(".resume"));
    fill(&mut leader, 2 * MIB);
    until("there is a resume point", || Ok(has_point().then_some(()))).unwrap();
    let written = cluster.files_of(1, "large", 0).unwrap();
    cluster.kill_node(1).unwrap();
    cluster.start_as(1, Program::ApacheKafka).unwrap();
    fill(&mut leader, MIB / 2);
    assert!(!has_point());
    assert!(cluster.files_of(1, "large", 0).unwrap().starts_with(&written));
}

#[test]
#[ignore = "cargo xtask long adoption"]
fn long_logs_are_not_read_after_a_clean_stop_of_the_other_program() {
    // Each program writes two full segments and most of a third.
    let mut cluster =
        Cluster::start_with(Shape::Apache(1), |_| vec![format!("log.segment.bytes={}", 128 * MIB)]).unwrap();
    cluster.create("large", 1, 1, 1).unwrap();
    let mut leader = Leader::of(cluster.brokers(), "large", 0);
    // A JVM also reads its classes.
    for (program, read_max) in [(Program::Ottla, 4 * MIB), (Program::ApacheKafka, 64 * MIB)] {
        fill(&mut leader, 370 * MIB);
        cluster.end_node(1).unwrap();
        cluster.start_as(1, program).unwrap();
        fill(&mut leader, MIB / 2);
        let counters = std::fs::read_to_string(format!("/proc/{}/io", cluster.process_ids()[0])).unwrap();
        let read: usize = counters.lines().find_map(|line| line.strip_prefix("rchar: ")).unwrap().parse().unwrap();
        println!("Kafka 4.4, 370 MiB from the other program: {program:?} read {} KiB to start", read >> 10);
        assert!(read < read_max);
    }
}
