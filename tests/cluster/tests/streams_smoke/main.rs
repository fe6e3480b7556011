//! Apache Kafka's own system test program, `StreamsSmokeTest`, in a streams group: aggregations, windows, suppression and joins on
//! RocksDB. Its driver writes for 90 seconds and then verifies every output. Meanwhile instances come and go.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::path::Path;
use std::time::Duration;

use ottla_harness::java::{self, Jars};
use ottla_harness::process::Process;
use ottla_test_cluster::{Cluster, Shape};

const TOPICS: &str = "data echo max min min-suppressed min-raw dif sum sws-raw sws-suppressed cnt avg tagg fk";
/// The driver gives up after eight minutes.
const TIMEOUT: Duration = Duration::from_secs(600);

const PROPERTIES: [&str; 10] = [
    "default.replication.factor=3",
    "min.insync.replicas=2",
    "offsets.topic.replication.factor=3",
    "offsets.topic.num.partitions=3",
    "transaction.state.log.replication.factor=3",
    "transaction.state.log.num.partitions=3",
    "group.streams.min.session.timeout.ms=20000",
    "group.streams.session.timeout.ms=20000",
    "group.streams.num.standby.replicas=1",
    "group.streams.acceptable.recovery.lag=100",
];

#[test]
#[ignore = "takes minutes: cargo xtask long ecosystem"]
fn the_smoke_test_of_kafka_streams_passes_exactly_once_while_an_instance_and_a_node_are_killed() {
    smoke("exactly_once_v2", |cluster, instance| {
        instance.kill().unwrap();
        cluster.kill_node(2).unwrap();
        cluster.start_node(2).unwrap();
    });
}

/// Without transactions, the results are exact only if instances stop cleanly.
#[test]
#[ignore = "takes minutes: cargo xtask long ecosystem"]
fn the_smoke_test_of_kafka_streams_passes_at_least_once_while_an_instance_is_replaced() {
    smoke("at_least_once", |_, instance| {
        instance.terminate(TIMEOUT).unwrap();
    });
}

fn smoke(guarantee: &str, stop: fn(&mut Cluster, &mut Process)) {
    let mut cluster = Cluster::start_with(Shape::Combined(3), |_| PROPERTIES.map(str::to_owned).to_vec()).unwrap();
    for topic in TOPICS.split(' ') {
        cluster.create(topic, 3, 3, 2).unwrap();
    }
    let (folder, bootstrap) =
        (cluster.folder().to_owned(), cluster.brokers().into_values().collect::<Vec<_>>().join(","));
    let start = |name: &str| {
        let (file, state) = (folder.join(format!("{name}.properties")), folder.join(name));
        let settings = format!(
            "bootstrap.servers={bootstrap}\ngroup.protocol=streams\nprocessing.guarantee={guarantee}\n\
             num.stream.threads=2\ncommit.interval.ms=1000\napplication.server={name}:80\nstate.dir={}\n",
            state.display()
        );
        std::fs::write(&file, settings).unwrap();
        let mut java = java::java(Jars::StreamsSmoke).unwrap();
        java.arg("org.apache.kafka.streams.tests.StreamsSmokeTest").arg(file).arg("process");
        let mut process = Process::start(name, &mut java, &folder.join(format!("{name}.log"))).unwrap();
        process.wait_for_output("SMOKE-TEST-CLIENT-STARTED", TIMEOUT).unwrap();
        process
    };
    let mut first = start("first");
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/streams_smoke/Driver.java");
    let mut java = java::compiled(Jars::StreamsSmoke, &[source], "Driver").unwrap();
    let mut driver = Process::start("driver", java.args([&bootstrap, guarantee]), &folder.join("driver.log")).unwrap();
    first.wait_for_output("processed 500 records from topic=data", TIMEOUT).unwrap();
    let mut second = start("second");
    // An active task prints this when it starts.
    second.wait_for_output("initializing processor", TIMEOUT).unwrap();
    stop(&mut cluster, &mut first);
    let third = start("third");
    driver.wait_for_output("\nSUCCESS", TIMEOUT).unwrap();
    for instance in [first, second, third] {
        assert!(!instance.output().contains("SMOKE-TEST-CLIENT-EXCEPTION"), "{}", instance.last_lines());
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}
