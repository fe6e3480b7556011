//! `ottla balance` evens out real clusters, and loses nothing and leaves nothing behind when something interferes.

use std::process::ExitStatus;

use ottla_harness::process::Process;
use ottla_test_cluster::leader::Leader;
use ottla_test_cluster::{Cluster, Shape, Writers, ledger, until};
use serde_json::{Value, json};

use crate::shell::Shell;

/// More than one fetch copies, so that a move of this many KiB does not finish under a tiny throttle.
const LARGE: usize = 3000;

/// Starts a cluster, and waits until all brokers take replicas.
fn start(shape: Shape) -> (Cluster, Shell) {
    let mut cluster = Cluster::start(shape).unwrap();
    let count = cluster.brokers().len() as i16;
    cluster.create("probe", 1, count, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&2]);
    shell.run("ottla topics delete probe");
    shell.await_cells("ottla log-dirs", "replicas", &vec!["0"; count as usize].join("; "));
    (cluster, shell)
}

/// Writes a plan for a topic to the file `TOPIC.json`.
fn write_plan(shell: &Shell, topic: &str, replicas: &[&[i32]]) {
    let partition = |(number, replicas)| json!({"topic": topic, "partition": number, "replicas": replicas});
    let plan = json!({"partitions": replicas.iter().enumerate().map(partition).collect::<Value>()});
    std::fs::write(shell.folder.path().join(format!("{topic}.json")), plan.to_string()).unwrap();
}

/// Creates a topic on these replicas.
fn create(cluster: &mut Cluster, shell: &Shell, topic: &str, replicas: &[&[i32]]) {
    cluster.create(topic, replicas.len() as i32, replicas[0].len() as i16, 1).unwrap();
    write_plan(shell, topic, replicas);
    shell.run(&format!("ottla reassign execute {topic}.json"));
    cluster.wait_until_in_sync(topic).unwrap();
}

/// Writes records of 1 KiB to a partition.
fn fill(shell: &Shell, topic: &str, partition: usize, records: usize) {
    shell.run(&format!("seq -f %01024.0f {records} | ottla produce {topic} --partition {partition}"));
}

fn count_records(shell: &Shell, topic: &str) -> usize {
    shell.run(&format!("ottla consume {topic} --end | wc -l")).trim().parse().unwrap()
}

fn balance(shell: &Shell, arguments: &str) -> Value {
    serde_json::from_str(&shell.run(&format!("ottla balance {arguments} --output json"))).unwrap()
}

/// Returns one figure of each broker in a proposal, as it is now.
fn figures(proposal: &Value, name: &str) -> Vec<u64> {
    proposal["brokers"].as_array().unwrap().iter().map(|broker| broker["before"][name].as_u64().unwrap()).collect()
}

/// Waits until a proposal shows these figures.
fn await_figures(shell: &Shell, name: &str, expected: &[u64]) {
    until(name, || {
        let found = figures(&balance(shell, ""), name);
        anyhow::ensure!(found == expected, "{found:?}");
        Ok(Some(()))
    })
    .unwrap();
}

fn spawn(shell: &Shell, arguments: &str) -> Process {
    let mut command = shell.command(&format!("exec ottla balance {arguments} --yes"));
    Process::start("ottla balance", &mut command, &shell.folder.path().join("balance.log")).unwrap()
}

fn wait(job: &mut Process) -> ExitStatus {
    until("ottla balance ends", || job.ended()).unwrap_or_else(|error| panic!("{error:#}: {}", job.output()))
}

#[test]
fn a_skewed_cluster_is_evened_out_and_scaled_in_and_out_under_load() {
    let (mut cluster, shell) = start(Shape::Combined(3));
    create(&mut cluster, &shell, "ledger", &[&[1, 2][..]; 6]);
    shell.run("ottla configs alter --topic ledger --add-config min.insync.replicas=2");
    let writers = Writers::start(&cluster.brokers(), "ledger", &[0, 1, 2, 3, 4, 5]);
    writers.get_on().unwrap();

    let text = shell.run("ottla balance");
    assert!(text.contains("broker 3 has 0% of its share of replicas") && text.contains("0 -> 4"), "{text}");
    assert_eq!(figures(&balance(&shell, ""), "replicas"), [6, 6, 0], "a proposal changes nothing");
    assert_eq!(balance(&shell, "--excluded-topics 'led.*'")["moves"], json!([]));

    balance(&shell, "leaders --yes --goals LeaderReplicaDistributionGoal");
    await_figures(&shell, "leaders", &[3, 3, 0]);
    assert_eq!(balance(&shell, "--yes")["result"]["isDone"], true);
    await_figures(&shell, "replicas", &[4, 4, 4]);
    await_figures(&shell, "leaders", &[2, 2, 2]);
    until("the preferred leaders lead", || {
        Ok(cluster.partitions("ledger")?.iter().all(|one| one.leader == one.replicas[0]).then_some(()))
    })
    .unwrap();
    writers.get_on().unwrap();

    shell.run("ottla balance remove-brokers 1 --yes");
    await_figures(&shell, "replicas", &[0, 6, 6]);
    shell.fails("ottla balance remove-brokers 1,2 --yes", "needs 2 brokers");
    shell.run("ottla balance add-brokers 1 --yes");
    await_figures(&shell, "replicas", &[4, 4, 4]);
    writers.get_on().unwrap();

    let written = writers.end().unwrap();
    for partition in 0..6 {
        let mut leader = Leader::of(cluster.brokers(), "ledger", partition);
        assert!(0 < ledger::check(&mut leader, "ledger", partition, &written).unwrap());
    }
    assert_eq!(cluster.complaints(), [""; 0]);
}

#[test]
fn hot_partitions_are_seen_and_separated_although_the_counts_are_even() {
    let (mut cluster, shell) = start(Shape::Combined(2));
    create(&mut cluster, &shell, "keys", &[&[1], &[1], &[2], &[2]]);
    let goals = "--goals NetworkInboundUsageDistributionGoal";
    let proposal = until("the traffic is worth a move", || {
        (0..2).for_each(|partition| fill(&shell, "keys", partition, 4 * LARGE));
        Ok(Some(balance(&shell, goals)).filter(|proposal| proposal["moves"] != json!([])))
    })
    .unwrap();
    let traffic = figures(&proposal, "leaderBytesIn");
    assert!(0 < traffic[0] && traffic[1] == 0, "{traffic:?}");
    let first = &proposal["moves"][0];
    assert!(first["partition"].as_u64().unwrap() < 2 && first["to"] == json!([2]), "{proposal:#}");
    assert!(first["reason"].as_str().unwrap().contains("inbound traffic"), "{proposal:#}");
}

#[test]
fn disks_are_emptied_and_evened_out_and_a_stop_cancels_their_moves() {
    let disks = tempfile::tempdir().unwrap();
    let [a, b] = ["a", "b"].map(|name| disks.path().join(name).display().to_string());
    let mut cluster = Cluster::start_with(Shape::Combined(1), |_| vec![format!("log.dirs={a},{b}")]).unwrap();
    cluster.create("bulk", 4, 1, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&1]);
    (0..4).for_each(|partition| fill(&shell, "bulk", partition, LARGE));
    shell.fails("ottla balance remove-disks 1:/nowhere", "no log directory /nowhere");

    let mut job = spawn(&shell, &format!("remove-disks 1:{b} --throttle 1000"));
    let rate = "replica.alter.log.dirs.io.max.bytes.per.second 713";
    until("the throttle is set", || Ok((throttles(&shell, "--broker-defaults") == rate).then_some(()))).unwrap();
    job.signal("INT").unwrap();
    assert!(!wait(&mut job).success() && job.output().contains("ottla: stopped"), "{}", job.output());
    assert_eq!(throttles(&shell, "--broker-defaults"), "");
    assert_eq!(shell.cells("ottla log-dirs", "replicas"), "2; 2");

    shell.run(&format!("ottla balance remove-disks 1:{b}/ --yes --throttle 100MiB"));
    assert_eq!(shell.cells("ottla log-dirs", "replicas"), "4; 0");
    shell.run("ottla balance disks --yes");
    assert_eq!(shell.cells("ottla log-dirs", "replicas"), "2; 2");
    assert_eq!((count_records(&shell, "bulk"), throttles(&shell, "--broker-defaults").as_str()), (4 * LARGE, ""));
}

/// Returns the throttle settings of a resource.
fn throttles(shell: &Shell, resource: &str) -> String {
    let settings = shell.cells(&format!("ottla configs describe {resource}"), "key value");
    let found = settings.split("; ").filter(|one| one.contains("throttled") || one.contains("bytes.per.second"));
    found.collect::<Vec<_>>().join("; ")
}

#[test]
fn a_job_stops_cleanly_outlives_brokers_and_leaves_a_foreign_move_alone() {
    let (mut cluster, shell) = start(Shape::Combined(3));
    create(&mut cluster, &shell, "bulk", &[&[1, 2][..]; 2]);
    create(&mut cluster, &shell, "other", &[&[2]]);
    [("bulk", 0), ("bulk", 1), ("other", 0)].into_iter().for_each(|(topic, number)| fill(&shell, topic, number, LARGE));

    // The throttle travels with the moves, and needs no settings.
    let mut job = spawn(&shell, "remove-brokers 1 --throttle 1KiB");
    shell.await_cells("ottla reassign list", "topic", "bulk; bulk");
    let is_limited = || Ok((cluster.metric(3, "ottla_move_rate_limit_bytes")? == 1024.0).then_some(()));
    until("broker 3 copies at the given rate", is_limited).unwrap();
    assert_eq!(throttles(&shell, "--broker-defaults") + &throttles(&shell, "--topic bulk"), "");
    // A user's own throttle holds up all moves from here on.
    let gate = "follower.replication.throttled.replicas";
    shell.run("ottla configs alter --broker-defaults --add-config follower.replication.throttled.rate=1");
    shell.run(&format!("ottla configs alter --topic bulk --add-config '{gate}=[0:3,1:3]'"));
    shell.run(&format!("ottla configs alter --topic other --add-config {gate}=0:3"));
    write_plan(&shell, "other", &[&[3]]);
    shell.run("ottla reassign execute other.json --additional --no-wait");

    job.signal("INT").unwrap();
    assert!(!wait(&mut job).success() && job.output().contains("ottla: stopped"), "{}", job.output());
    assert_eq!(shell.cells("ottla reassign list", "topic"), "other");
    await_figures(&shell, "replicas", &[2, 2, 1]);
    assert!(balance(&shell, "")["warnings"].to_string().contains("someone else is moving 1 partition"));

    // The target restarts. Then the broker that leaves dies, and the job was connected to it.
    let mut job = spawn(&shell, &format!("remove-brokers 1 --bootstrap-server {}", cluster.brokers()[&1]));
    shell.await_cells("ottla reassign list", "topic", "bulk; bulk; other");
    cluster.kill_node(3).unwrap();
    cluster.start_node(3).unwrap();
    cluster.kill_node(1).unwrap();
    assert_eq!(throttles(&shell, "--topic bulk"), format!("{gate} 0:3,1:3"));
    let open = "ottla configs alter --broker-defaults --delete-config follower.replication.throttled.rate";
    until("a controller is active", || Ok(shell.command(open).output()?.status.success().then_some(()))).unwrap();
    assert!(wait(&mut job).success(), "{}", job.output());
    shell.await_cells("ottla reassign list", "topic", "");
    await_figures(&shell, "replicas", &[0, 2, 3]);
    assert_eq!([count_records(&shell, "bulk"), count_records(&shell, "other")], [2 * LARGE, LARGE]);
}

#[test]
#[ignore = "needs java"]
fn apache_kafka_is_throttled_and_evened_out_and_keeps_only_its_users_throttles() {
    let (mut cluster, shell) = start(Shape::Apache(2));
    create(&mut cluster, &shell, "bulk", &[&[1][..]; 2]);
    (0..2).for_each(|partition| fill(&shell, "bulk", partition, LARGE));
    let own = "leader.replication.throttled.replicas 9:9";
    shell.run(&format!("ottla configs alter --topic bulk --add-config {}", own.replace(' ', "=")));
    shell.await_cells("ottla configs describe --topic bulk leader.replication.throttled.replicas", "value", "9:9");

    // The program crashes, and its move stays throttled.
    let mut job = spawn(&shell, "--throttle 1000");
    shell.await_cells("ottla reassign list", "adding", "[2]");
    job.kill().unwrap();
    let rates = "follower.replication.throttled.rate 713; leader.replication.throttled.rate 713";
    assert_eq!(throttles(&shell, "--broker-defaults"), rates);
    let number = shell.cells("ottla reassign list", "partition");
    let marked = |broker| format!("2147483646:1,{number}:{broker},2147483647:1");
    let lists = format!("follower.replication.throttled.replicas {}; {own},{}", marked(2), marked(1));
    assert_eq!(throttles(&shell, "--topic bulk"), lists);
    shell.run("ottla reassign cancel bulk.json");
    await_figures(&shell, "replicas", &[2, 0]);
    assert!(balance(&shell, "")["warnings"].to_string().contains("has left its throttle"));

    assert_eq!(balance(&shell, "--throttle 50MiB --yes")["result"]["isDone"], true);
    await_figures(&shell, "replicas", &[1, 1]);
    assert_eq!([throttles(&shell, "--broker-defaults"), throttles(&shell, "--topic bulk")], ["", own]);
    assert_eq!(count_records(&shell, "bulk"), 2 * LARGE);
}

#[test]
fn bad_input_is_explained() {
    let (shell, _broker) = Shell::with_broker(&[]);
    for (arguments, words) in [
        ("--goals Fast", "use one of RackAwareGoal"),
        ("--goals BrokerSetAwareGoal", "BrokerSetAwareGoal is not supported"),
        ("--throttle 0", "at least 1 byte per second"),
        ("--excluded-topics 'a)(b'", "--excluded-topics"),
        ("--yes leaders --dry-run", "--dry-run"),
        ("add-brokers", "required"),
        ("add-brokers 7", "broker 7 is not registered"),
        ("remove-brokers 7", "there is no broker 7; the brokers are 1"),
        ("remove-brokers 1 --excluded-topics a", "every replica must leave"),
        ("remove-disks /data", "expected a broker and a path"),
        ("disks --goals RackAwareGoal", "applies only to"),
        ("leaders --throttle 1MiB", "no data is copied"),
    ] {
        shell.fails(&format!("ottla balance {arguments}"), words);
    }
    assert!(shell.run("ottla balance --yes").contains("nothing to move"));
}
