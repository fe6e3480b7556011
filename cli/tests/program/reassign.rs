//! Partitions move between brokers.

use ottla_test_cluster::{Cluster, Shape, until};

use crate::shell::Shell;

#[test]
fn a_plan_is_started_cancelled_and_completed_and_leaves_no_throttle() {
    let mut cluster = Cluster::start(Shape::Separate { controllers: 1, brokers: 2 }).unwrap();
    cluster.create("all-brokers-are-there", 1, 2, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&2]);
    shell.run("ottla topics create a --partitions 2 --replication-factor 1");
    shell.run("seq 100 | ottla produce a --partition 0");
    shell.run("ottla reassign generate --topic a --broker-list 2 > first.json && ottla reassign execute first.json");
    shell.run("ottla reassign --generate --topic a --broker-list 3 > second.json");
    shell.fails("ottla reassign generate --topic a --replication-factor 3", "needs 3 brokers");
    shell.fails("ottla reassign verify second.json", "other replicas than planned");

    // Nothing is copied to a broker that is down.
    cluster.end_node(3).unwrap();
    until("broker 3 is fenced", || Ok(shell.command("ottla log-dirs").output()?.status.success().then_some(())))
        .unwrap();
    shell.run("ottla reassign --execute --reassignment-json-file second.json --no-wait --throttle 1MiB");
    assert_eq!(shell.cells("ottla reassign list", "partition adding removing"), "0 [3] [2]; 1 [3] [2]");
    let marked = |replicas: &str| format!("2147483646:2,{replicas},2147483647:2");
    shell.await_cells("ottla configs describe --topic a", "value", &[marked("0:3,1:3"), marked("0:2,1:2")].join("; "));
    shell.await_cells("ottla configs describe --broker 2", "value", "1047713; 1047713");
    shell.fails("ottla reassign verify second.json", "still moving");
    // One broker is enough: the replica that is being added does not raise the factor.
    shell.run("ottla reassign generate --topic a --broker-list 2");
    shell.run("ottla reassign cancel second.json");
    shell.await_cells("ottla topics describe a", "replicas", "[2]; [2]");

    cluster.start_node(3).unwrap();
    cluster.wait_until_in_sync("all-brokers-are-there").unwrap();
    shell.await_cells("ottla log-dirs", "broker", "2; 3");
    assert_eq!(
        shell.cells("ottla reassign execute second.json --throttle 1MiB", "state replicas"),
        "Complete [3]; Complete [3]"
    );
    assert_eq!(shell.run("ottla consume a --end | wc -l"), "100\n");
    for resource in ["--topic a", "--broker 2", "--broker 3"] {
        shell.await_cells(&format!("ottla configs describe {resource}"), "key", "");
    }
}

#[test]
fn execute_leaves_the_throttles_of_an_administrator_as_they_were() {
    let (shell, _broker) = Shell::with_broker(&[]);
    shell.run("ottla topics create a --partitions 1");
    shell.run("ottla configs alter --broker 1 --add-config leader.replication.throttled.rate=777777");
    shell.await_cells("ottla configs describe --broker 1", "value", "777777");
    shell.run("ottla reassign generate --topic a > plan.json");
    shell.run("ottla reassign execute plan.json");
    shell.await_cells("ottla configs describe --broker 1", "value", "777777");
    shell.run("ottla reassign execute plan.json --throttle 1MiB");
    shell.await_cells("ottla configs describe --broker 1", "value", "777777");
}
