//! Three combined nodes lose, duplicate and move no acknowledged record under any fault, and Kafka's own tools find the
//! cluster healthy afterwards.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::time::Instant;

use anyhow::ensure;
use ottla_test_clients::tool::Tools;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, Shape, Trouble, Writers, ledger, until};

const TOPIC: &str = "ledger";
const PARTITIONS: usize = 3;
/// The writers' partitions. Two share one, so that their batches interleave.
const WRITERS: [usize; 4] = [0, 0, 1, 2];

#[test]
fn what_was_acknowledged_outlives_all_trouble() {
    let began = Instant::now();
    let mut cluster = Cluster::start(Shape::Combined(3)).unwrap();
    cluster.create(TOPIC, PARTITIONS as i32, 3, 2).unwrap();
    let writers = Writers::start(&cluster.brokers(), TOPIC, &WRITERS);
    writers.get_on().unwrap();
    println!("three nodes serve after {:.1} s", began.elapsed().as_secs_f64());
    for trouble in Trouble::ALL {
        let began = Instant::now();
        trouble.befall(&mut cluster, &writers, TOPIC, 0).unwrap();
        println!("{trouble:?}: over after {:.1} s", began.elapsed().as_secs_f64());
    }

    let written = writers.end().unwrap();
    let mut records = 0;
    for partition in 0..PARTITIONS {
        let mut leader = Leader::of(cluster.brokers(), TOPIC, partition);
        records += ledger::check(&mut leader, TOPIC, partition, &written).unwrap();
    }
    println!("{records} records are where they were acknowledged");
    replicas_are_the_same(&cluster);
    kafkas_tools_find_it_whole(&mut cluster);
    assert_eq!(cluster.complaints(), [""; 0]);
}

fn replicas_are_the_same(cluster: &Cluster) {
    for partition in 0..PARTITIONS {
        until(&format!("the files of partition {partition} are the same on all brokers"), || {
            let files = cluster.ids().into_iter().map(|id| cluster.files_of(id, TOPIC, partition));
            let files = files.collect::<Result<Vec<Vec<u8>>, _>>()?;
            Ok((!files[0].is_empty() && files.iter().all(|file| *file == files[0])).then_some(()))
        })
        .unwrap();
    }
}

fn kafkas_tools_find_it_whole(cluster: &mut Cluster) {
    let mut tools = Tools::start().unwrap();
    let brokers = cluster.brokers();
    // Any broker answers, whichever controller is active. A stalled node can cause an election at any time.
    for address in brokers.values() {
        until(&format!("{address} names the active controller"), || {
            let quorum = tools.said("metadata-quorum", &["--bootstrap-server", address, "describe", "--status"])?;
            let field = |name: &str| {
                let found = quorum.lines().find_map(|line| line.strip_prefix(name));
                found.unwrap_or_else(|| panic!("no {name} in {quorum}")).trim()
            };
            assert_eq!(field("CurrentVoters:").matches("\"id\":").count(), 3, "{quorum}");
            let controller = cluster.active_controller()?.to_string();
            ensure!(field("LeaderId:") == controller, "{controller} is active: {quorum}");
            Ok(Some(()))
        })
        .unwrap();
    }
    let address = &brokers[&1];
    // A stalled broker is fenced, and leaves the ISR for a moment.
    until("the tool shows all replicas in sync", || {
        let topic = tools.said("topics", &["--bootstrap-server", address, "--describe", "--topic", TOPIC]).unwrap();
        let in_sync: Vec<usize> = topic
            .lines()
            .filter_map(|line| line.split_once("Isr: "))
            .map(|(_, rest)| rest.split_whitespace().next().unwrap_or_default().split(',').count())
            .collect();
        ensure!(in_sync == [3; PARTITIONS], "{topic}");
        Ok(Some(()))
    })
    .unwrap();
}
