//! Real clients copy topics in transactions: the output equals the input, once and in order, also when brokers and copiers are killed.
//!
//! `cargo xtask long ecosystem` runs the programs that are too large for every test run.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere
#![allow(clippy::print_stdout)] // the long run reads its figures from the output

use std::time::Duration;

use ottla_test_clients::tool::Tools;
use ottla_test_clients::{Client, Copier, Peer, client};
use ottla_test_cluster::copying::{Job, PARTITIONS, topics, wait_until_copied};
use ottla_test_cluster::{Cluster, Shape, until};
use ottla_wire::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, StreamsGroupDescribeRequest,
    StreamsGroupDescribeResponse,
};

/// A killed member holds its partitions for this long.
const SHORT_SESSION: Duration = Duration::from_secs(3);
/// No member is dropped because the machine is busy.
const LONG_SESSION: Duration = Duration::from_secs(120);

fn cluster(nodes: i32, session: Duration) -> Cluster {
    let session = session.as_millis();
    let mut properties = vec![
        format!("default.replication.factor={nodes}"),
        format!("offsets.topic.replication.factor={nodes}"),
        format!("transaction.state.log.replication.factor={nodes}"),
        format!("min.insync.replicas={}", nodes.min(2)),
        format!("transaction.state.log.min.isr={}", nodes.min(2)),
        "offsets.topic.num.partitions=6".to_owned(),
        "transaction.state.log.num.partitions=6".to_owned(),
        "group.initial.rebalance.delay.ms=0".to_owned(),
        "group.min.session.timeout.ms=1000".to_owned(),
        "group.streams.initial.rebalance.delay.ms=0".to_owned(),
        "group.streams.acceptable.recovery.lag=100".to_owned(),
        "group.streams.num.standby.replicas=1".to_owned(),
    ];
    for kind in ["consumer", "streams"] {
        properties
            .extend(["min.", "", "max."].map(|bound| format!("group.{kind}.{bound}session.timeout.ms={session}")));
        properties.extend(["min.", ""].map(|bound| format!("group.{kind}.{bound}heartbeat.interval.ms=500")));
    }
    Cluster::start_with(Shape::Combined(nodes), |_| properties.clone()).unwrap()
}

fn libraries() -> Vec<Copier> {
    let with_new_protocol = [Client::Java, Client::Librdkafka, Client::Franz].map(Copier::Consumer);
    client::ALL
        .map(Copier::Classic)
        .into_iter()
        .chain(with_new_protocol)
        .chain([Copier::Streams, Copier::StreamsGroup])
        .collect()
}

fn start(cluster: &mut Cluster, copiers: &[Copier], session: Duration) -> Vec<Job> {
    copiers.iter().map(|copier| Job::start(cluster, *copier, 1, session).unwrap()).collect()
}

fn feed(jobs: &mut [Job], count: usize) {
    jobs.iter_mut().for_each(|job| job.feed(count).unwrap());
}

fn copy(jobs: &mut [Job], count: usize) {
    feed(jobs, count);
    wait_until_copied(jobs, 0).unwrap();
}

/// Reads a job's whole output with a library, which must skip what was aborted.
fn read_output(cluster: &Cluster, job: &Job, reader: Client) {
    let ([_, output], bootstrap) = (topics(job.copier()), &cluster.brokers()[&1]);
    let mut next = [0; PARTITIONS];
    for record in reader.consume(bootstrap, &output, &format!("{reader:?}"), job.total()).unwrap() {
        let next = &mut next[record.partition as usize];
        assert_eq!(record.value, Some(next.to_string()), "{reader:?} reads {output}");
        *next += 1;
    }
}

fn is_consumer_group(cluster: &Cluster, group: &str) -> bool {
    let mut peer = Peer::connect(&cluster.brokers()[&1]).unwrap();
    let request = ConsumerGroupDescribeRequest { group_ids: vec![group.into()].into(), ..Default::default() };
    let answer = peer.ask(&request, 0).unwrap();
    let response: ConsumerGroupDescribeResponse<'_> = peer.read(&answer);
    response.groups.iter().any(|described| described.error_code == 0)
}

#[test]
fn every_library_copies_once_on_one_node_without_an_error() {
    copy_on_one_node(&libraries());
}

#[test]
#[ignore = "compiles librdkafka: cargo xtask long ecosystem"]
fn rust_rdkafka_copies_once_on_one_node_without_an_error() {
    copy_on_one_node(&[Copier::RustRdkafka]);
}

fn copy_on_one_node(copiers: &[Copier]) {
    let mut cluster = cluster(1, LONG_SESSION);
    let mut jobs = start(&mut cluster, copiers, LONG_SESSION);
    copy(&mut jobs, 300);
    copy(&mut jobs, 1); // a repeated last transaction would show before these records
    for job in &jobs {
        assert_eq!(job.crashes, 0, "{:?}", job.copier());
        // A library may silently fall back to the classic protocol.
        let is_new = matches!(job.copier(), Copier::Consumer(_) | Copier::RustRdkafka);
        assert_eq!(is_consumer_group(&cluster, &job.copier().name()), is_new, "{:?}", job.copier());
        let never_aborts = matches!(job.copier(), Copier::Streams | Copier::StreamsGroup);
        assert!(never_aborts || 0 < job.aborted(), "{:?} aborted nothing", job.copier());
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}

#[test]
fn every_library_copies_once_on_three_nodes_while_one_is_killed() {
    copy_while_a_node_is_killed(&libraries(), administer);
}

#[test]
#[ignore = "downloads a gigabyte and compiles librdkafka: cargo xtask long ecosystem"]
fn flink_spark_and_rust_rdkafka_copy_once_while_a_node_is_killed() {
    copy_while_a_node_is_killed(&[Copier::Flink, Copier::Spark, Copier::RustRdkafka], |_| ());
}

/// Uses Java's admin client, through Kafka's tools.
fn administer(cluster: &Cluster) {
    let (mut tools, address) = (Tools::start().unwrap(), &cluster.brokers()[&1]);
    let mut said = |tool, more: &[&str]| tools.said(tool, &[&["--bootstrap-server", address], more].concat()).unwrap();
    let created = said("topics", &["--create", "--topic", "meanwhile", "--replication-factor", "2"]);
    assert!(created.contains("Created topic meanwhile"), "{created}");
    let copier = Copier::Classic(Client::Java);
    let (name, [input, _]) = (copier.name(), topics(copier));
    let group = said("consumer-groups", &["--describe", "--offsets", "--group", &name]);
    assert!(group.contains(&input), "{group}");
    let transactions = said("transactions", &["list"]);
    assert!(transactions.contains(&name), "{transactions}");
}

fn copy_while_a_node_is_killed(copiers: &[Copier], while_down: fn(&Cluster)) {
    let mut cluster = cluster(3, SHORT_SESSION);
    let mut jobs = start(&mut cluster, copiers, SHORT_SESSION);
    copy(&mut jobs, 200);
    feed(&mut jobs, 300);
    cluster.kill_node(2).unwrap();
    copy(&mut jobs, 100);
    while_down(&cluster);
    cluster.start_node(2).unwrap();
    copy(&mut jobs, 1);
    for job in &jobs {
        let (copier, total, aborted, crashes) = (job.copier(), job.total(), job.aborted(), job.crashes);
        println!("{copier:?} copied {total} records once ({aborted} aborted, {crashes} restarts)");
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}

/// Waits until the streams group is stable, and its members have these numbers of active and standby tasks. Returns its epoch.
fn wait_for_tasks(cluster: &Cluster, expected: &[[usize; 2]]) -> i32 {
    let mut peer = Peer::connect(&cluster.brokers()[&1]).unwrap();
    let group_ids = vec![Copier::StreamsGroup.name().into()].into();
    let request = StreamsGroupDescribeRequest { group_ids, ..Default::default() };
    let settled = until("the streams group has settled", || {
        let answer = peer.ask(&request, 1)?;
        let response: StreamsGroupDescribeResponse<'_> = peer.read(&answer);
        let group = response.groups.iter().next().unwrap();
        let lists = group.members.iter().map(|one| [one.assignment.active_tasks, one.assignment.standby_tasks]);
        let counts: Vec<[usize; 2]> =
            lists.map(|both| both.map(|list| list.iter().map(|ids| ids.partitions.len()).sum())).collect();
        anyhow::ensure!(group.group_state == "Stable" && counts == expected, "{group:?}");
        Ok(Some(group.group_epoch))
    });
    settled.unwrap()
}

#[test]
fn a_second_instance_of_kafka_streams_warms_up_and_takes_over_half_of_the_tasks() {
    let mut cluster = cluster(1, LONG_SESSION);
    let mut jobs = start(&mut cluster, &[Copier::StreamsGroup], LONG_SESSION);
    copy(&mut jobs, 300);
    copy(&mut jobs, 1); // now the offsets of the earlier transactions are visible, too
    let alone = wait_for_tasks(&cluster, &[[8, 0]]);
    jobs[0].scale_out().unwrap();
    feed(&mut jobs, 300);
    let together = wait_for_tasks(&cluster, &[[4, 2], [4, 2]]);
    assert!(alone + 2 <= together, "the join and the end of a warm-up take an epoch each: {alone}, {together}");
    copy(&mut jobs, 300);
    assert_eq!(jobs[0].crashes, 0);
    let (address, group) = (&cluster.brokers()[&1], Copier::StreamsGroup.name());
    let arguments = ["--bootstrap-server", address, "--describe", "--members", "--group", &group];
    let members = Tools::start().unwrap().said("streams-groups", &arguments).unwrap();
    assert_eq!(members.matches("STANDBY").count(), 2, "{members}");
    assert_eq!(cluster.complaints(), [""; 0]);
}

#[test]
fn every_library_skips_aborted_records() {
    let mut cluster = cluster(1, SHORT_SESSION);
    let mut jobs = start(&mut cluster, &[Copier::Classic(Client::Franz)], SHORT_SESSION);
    copy(&mut jobs, 20);
    copy(&mut jobs, 20);
    assert!(0 < jobs[0].aborted());
    client::ALL.into_iter().for_each(|reader| read_output(&cluster, &jobs[0], reader));
}

#[test]
fn a_hundred_thousand_records_are_copied_once_while_brokers_and_copiers_are_killed() {
    const ROUNDS: usize = 5;
    const EACH_ROUND: usize = 100_000 / ROUNDS;
    let mut cluster = cluster(3, SHORT_SESSION);
    let mut jobs = [Job::start(&mut cluster, Copier::Consumer(Client::Java), 2, SHORT_SESSION).unwrap()];
    let [_, output] = topics(jobs[0].copier());
    for round in 0..ROUNDS {
        feed(&mut jobs, EACH_ROUND / PARTITIONS);
        wait_until_copied(&mut jobs, EACH_ROUND - 1).unwrap();
        let node = round as i32 % 3 + 1;
        cluster.kill_node(node).unwrap();
        wait_until_copied(&mut jobs, EACH_ROUND * 2 / 3).unwrap();
        jobs[0].restart(round % 2).unwrap();
        cluster.start_node(node).unwrap();
        wait_until_copied(&mut jobs, 0).unwrap();
        cluster.wait_until_in_sync(&output).unwrap();
    }
    copy(&mut jobs, 1);
    read_output(&cluster, &jobs[0], Client::Franz);
    let job = &jobs[0];
    println!("{} records once, {} aborted, {} unplanned restarts", job.total(), job.aborted(), job.crashes);
    assert_eq!(cluster.complaints(), [""; 0]);
}
