//! `ottla adopt --check` outside Kubernetes.

mod strimzi;

use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape};

use crate::shell::Shell;

const CHECK: &str = "ottla adopt --check --config server.properties";

fn assert_blocked(shell: &Shell, line: &str, words: &str) {
    let output = shell.command(line).output().unwrap();
    let table = String::from_utf8(output.stdout).unwrap();
    assert!(table.lines().any(|row| row.starts_with("obstacle") && row.contains(words)), "{table}");
    assert_eq!(output.status.code(), Some(1));
}

#[test]
fn a_file_is_checked_without_a_cluster() {
    let shell = Shell::new("");
    let check = format!("unset OTTLA_BOOTSTRAP_SERVER; {CHECK}");
    let write = |text: &str| std::fs::write(shell.folder.path().join("server.properties"), text).unwrap();
    let node = "process.roles=controller\nnode.id=1\nlisteners=CONTROLLER://a:9093\ncontroller.listener.names=CONTROLLER\n\
                controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093\n";
    write(&format!("{node}metric.reporters=com.example.Reporter\nport=9092"));
    let rows = "plug-in metric.reporters; setting port; change logs; change metrics; change node 1";
    assert_eq!(shell.cells(&check, "kind subject"), rows);
    write(&format!("{node}controller.quorum.bootstrap.servers=a:9093"));
    assert!(shell.cells(&check, "kind subject").contains("change kraft.version"));
    write(&format!("{node}create.topic.policy.class.name=com.example.Policy"));
    assert_blocked(&shell, &check, "com.example.Policy");
    write("broker.id=1\nzookeeper.connect=a:2181");
    assert_blocked(&shell, &check, "no ZooKeeper mode");
}

#[test]
fn partitions_without_a_spare_replica_block_an_adoption() {
    let mut cluster = Cluster::start_with(Shape::Combined(2), |_| vec![LONG_SESSIONS.to_owned()]).unwrap();
    cluster.create("safe", 1, 2, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&1]);
    let file = cluster.folder().join("node-1/server.properties");
    std::fs::copy(file, shell.folder.path().join("server.properties")).unwrap();
    assert!(shell.run(CHECK).contains("has 2 voters"));
    cluster.create("fragile", 2, 2, 2).unwrap();
    assert_blocked(&shell, CHECK, "2 partitions cannot tolerate a restart (2 of 2 replicas in sync");
}
