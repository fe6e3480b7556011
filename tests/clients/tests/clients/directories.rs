//! The log directories of a real broker: Kafka's own tool moves a replica between them, and an emptied one is not formatted in a pod.

use std::process::Command;
use std::time::{Duration, Instant};

use ottla_harness::OttlaBroker;
use ottla_harness::process::Process;
use ottla_test_clients::Broker;
use ottla_test_clients::broker::await_metadata;
use ottla_test_clients::tool::Tools;

#[test]
fn a_replica_moves_to_another_disk() {
    let folder = tempfile::tempdir().unwrap();
    let disks = ["one", "two"].map(|name| folder.path().join(name).display().to_string());
    let broker = Broker::start_separate(folder.path(), &[format!("log.dirs={}", disks.join(","))]).unwrap();
    let mut tools = Tools::start().unwrap();
    let mut run = |tool: &str, arguments: &[&str]| {
        await_metadata(broker.bootstrap()).unwrap();
        tools.said(tool, &[&["--bootstrap-server", broker.bootstrap()], arguments].concat()).unwrap()
    };
    run("topics", &["--create", "--topic", "flights", "--partitions", "1"]);
    let properties = format!("bootstrap.servers={}", broker.bootstrap());
    let amount = ["--topic", "flights", "--num-records", "3000", "--record-size", "1000", "--throughput", "-1"];
    run("producer-perf-test", &[&amount[..], &["--producer-props", &properties]].concat());

    let holds = |disk: &String| std::fs::exists(format!("{disk}/flights-0")).unwrap();
    let [from, to] = if holds(&disks[0]) { [&disks[0], &disks[1]] } else { [&disks[1], &disks[0]] };
    let orders = folder.path().join("orders.json");
    let text = format!(
        r#"{{"version": 1, "partitions": [{{"topic": "flights", "partition": 0, "replicas": [1], "log_dirs": ["{to}"]}}]}}"#
    );
    std::fs::write(&orders, text).unwrap();
    let orders = ["--reassignment-json-file", orders.to_str().unwrap()];
    // With 3 MB at 10 MB/s, the throttle is set and removed without slowing the test.
    let limits = ["--throttle", "10000000", "--replica-alter-log-dirs-throttle", "10000000", "--execute"];
    let said = run("reassign-partitions", &[&orders[..], &limits].concat());
    assert!(
        said.contains(&format!("Successfully started moving log directory to {to} for replica flights-0")),
        "{said}"
    );

    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let said = run("reassign-partitions", &[&orders[..], &["--verify"]].concat());
        if said.contains("Reassignment of replica flights-0-1 completed successfully.") {
            assert!(said.contains("Clearing broker-level throttles on broker 1"), "{said}");
            break;
        }
        assert!(Instant::now() < deadline, "{said}");
        std::thread::sleep(Duration::from_millis(100));
    }
    assert!(holds(to));
    while holds(from) {
        assert!(Instant::now() < deadline, "the old copy is still there");
        std::thread::sleep(Duration::from_millis(100));
    }
    let read = run("get-offsets", &["--topic", "flights"]);
    assert_eq!(read.trim(), "flights:0:3000");
    let left = run("configs", &["--describe", "--entity-type", "brokers", "--entity-name", "1"]);
    assert!(!left.contains("throttled"), "{left}");
}

#[test]
fn in_a_pod_of_the_operator_the_only_node_founds_no_new_cluster_on_an_emptied_disk() {
    let folder = tempfile::tempdir().unwrap();
    let data = OttlaBroker::start_configured(folder.path(), &[]).unwrap().data;
    // The broker may have been killed before it had created the directory.
    let _absent = std::fs::remove_dir_all(data);
    let mut command = Command::new(OttlaBroker::binary().unwrap());
    command.current_dir(&folder).args(["--config", "server.properties"]);
    command.env("POD_NAME", "only-0").env("OTTLA_KEEP", "recovery.json");
    let mut broker = Process::start("the broker", &mut command, &folder.path().join("pod.log")).unwrap();
    let error = broker.wait_for_output("serving", Duration::from_secs(60)).unwrap_err().to_string();
    assert!(error.contains("`ottla-broker format`"), "{error}");
}
