//! The costs of the trash and the trail. The times depend on the machine, so they are printed and not checked.

use std::time::{Duration, Instant, UNIX_EPOCH};

use ottla_harness::ottla_broker::processor_time;
use ottla_records::{BatchBuilder, BatchOptions};
use ottla_test_cluster::leader::{Leader, connect_patiently};
use ottla_test_cluster::questions::{self, Acks};
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, until};
use ottla_vocabulary::Timestamp;
use ottla_wire::ErrorCode;

use super::{ONE_REPLICA, TOPIC, await_event, delete, ottla, start, trash_folders};

/// The repetitions of a measurement. The best one counts, because other work on the machine only adds time.
const ROUNDS: usize = 5;

#[test]
#[ignore = "cargo xtask long safety-net"]
fn from_a_change_to_its_event() {
    let cluster = start(Shape::Combined(3), &[LONG_SESSIONS]);
    let mut peer = connect_patiently(&cluster.brokers()[&1]).unwrap();
    let delays = (0..20).map(|number| {
        let name = format!("change-{number:02}");
        let began = Instant::now();
        questions::create(&mut peer, &name, 1, 1, 1).unwrap();
        await_event(&cluster, &name);
        began.elapsed()
    });
    let longest = delays.max().unwrap();
    println!("safety-net: the slowest of 20 changes had its event after {longest:.2?} (aim: 1 s)");
}

#[test]
#[ignore = "cargo xtask long safety-net"]
fn producing_with_access_events() {
    let clusters = ["ottla.audit.access.enable=false", "ottla.audit.access.enable=true"].map(|access| {
        let mut cluster = start(Shape::Combined(1), &[ONE_REPLICA, LONG_SESSIONS, access]);
        cluster.create(TOPIC, 1, 1, 1).unwrap();
        cluster
    });
    let mut best = [Duration::MAX; 2];
    for _ in 0..ROUNDS {
        for (cluster, best) in clusters.iter().zip(&mut best) {
            let process = cluster.process_ids()[0];
            let before = processor_time(process).unwrap();
            // Access is checked for each request, so small requests are the worst case.
            fill(cluster, TOPIC, 0, 20_000, 1);
            *best = (processor_time(process).unwrap() - before).min(*best);
        }
    }
    await_event(&clusters[1], r#""action":"write""#);
    println!("safety-net: with access events the CPU time of 20,000 produces {} (aim: +2%)", compared(best));
}

#[test]
#[ignore = "cargo xtask long safety-net"]
fn restoring_a_gibibyte() {
    let mut cluster = start(Shape::Combined(3), &[LONG_SESSIONS]);
    cluster.create(TOPIC, 8, 3, 2).unwrap();
    // These batches have the default size of Java's producer.
    (0..8).for_each(|partition| fill(&cluster, TOPIC, partition, 8192, 16));
    delete(&cluster, TOPIC);
    let began = Instant::now();
    ottla(&cluster, &["topics", "restore", TOPIC]).unwrap();
    let took = began.elapsed();
    for id in cluster.ids() {
        let bytes: usize = (0..8).map(|partition| cluster.files_of(id, TOPIC, partition).unwrap().len()).sum();
        assert!(1024 <= bytes >> 20, "node {id} has only {bytes} bytes");
    }
    println!("safety-net: restoring 1 GiB with three replicas took {took:.1?} (aim: 30 s)");
}

#[test]
#[ignore = "cargo xtask long safety-net"]
fn starting_with_ten_thousand_partitions_in_the_trash() {
    // The other node erases the same topics at once, so both replay the same metadata.
    let times = [(0, 0), (86_400_000, 10_010)].map(|(retention_ms, folders)| {
        let retention = format!("ottla.trash.retention.ms={retention_ms}");
        let mut cluster = start(Shape::Combined(1), &[ONE_REPLICA, &retention]);
        for topic in (0..10).map(|number| format!("deleted-{number}")).chain([TOPIC.to_owned()]) {
            cluster.create(&topic, 1000, 1, 1).unwrap();
            (0..1000).for_each(|partition| fill(&cluster, &topic, partition, 1, 1));
            if topic != TOPIC {
                delete(&cluster, &topic);
            }
        }
        until("the deletions are complete", || Ok((trash_folders(&cluster) == folders).then_some(()))).unwrap();
        let starts = (0..ROUNDS).map(|_| {
            cluster.end_node(1).unwrap();
            let began = Instant::now();
            cluster.start_node(1).unwrap();
            cluster.wait_until_in_sync(TOPIC).unwrap();
            began.elapsed()
        });
        let best = starts.min().unwrap();
        assert_eq!(trash_folders(&cluster), folders);
        best
    });
    println!(
        "safety-net: with 10,000 partitions in the trash the start of 1,000 others {} (aim: +10%)",
        compared(times)
    );
}

/// Writes batches of records that have 1 KiB each.
fn fill(cluster: &Cluster, topic: &str, partition: usize, batches: usize, records: usize) {
    let now = Timestamp(UNIX_EPOCH.elapsed().unwrap().as_millis() as i64);
    let mut builder = BatchBuilder::new(BatchOptions::default());
    for _ in 0..records {
        builder.push(now, None, Some(&[7; 1024]), &[]);
    }
    let batch = builder.finish().unwrap();
    let mut leader = Leader::of(cluster.brokers(), topic, partition);
    for _ in 0..batches {
        let attempt = || {
            leader.ask(|peer| {
                let (code, _) = questions::produce(peer, topic, partition, Acks::All, &batch)?;
                anyhow::ensure!(code == ErrorCode::None, "{code}");
                Ok(Some(()))
            })
        };
        until("a batch is acknowledged", attempt).unwrap();
    }
}

fn compared([without, with]: [Duration; 2]) -> String {
    format!("went from {without:.2?} to {with:.2?}, {:+.1}%", 100.0 * (with.div_duration_f64(without) - 1.0))
}
