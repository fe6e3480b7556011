//! Replicas are compared: equal ones, and ones whose files lack batches. The repair follows the manual.

use std::io::Write;
use std::process::Stdio;
use std::time::{Duration, Instant};

use ottla_harness::ports;
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Program, Shape, Writers, until};
use serde_json::Value;

use crate::shell::Shell;

const FEW_PARTITIONS: [&str; 2] = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"];

/// Returns the findings without their details, and checks that the status fits them.
#[track_caller]
fn findings(shell: &Shell, options: &str) -> Vec<String> {
    let output = shell.command(&format!("ottla compare-replicas -o json {options}")).output().unwrap();
    let rows: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    assert_eq!(output.status.code(), Some(i32::from(!rows.is_empty())), "{output:?}");
    eprintln!("{options}: {rows:?}");
    let cells = |row: &Value| ["topic", "result", "brokers", "offset", "key"].map(|key| row[key].to_string());
    rows.iter().map(|row| cells(row).join(" ").replace('"', "")).collect()
}

/// Removes the batch at an offset from the stopped broker 3, with all files that are derived from its segment.
fn remove_batch(cluster: &Cluster, topic: &str, offset: i64) {
    let bytes = cluster.files_of(3, topic, 0).unwrap();
    let kept: Vec<_> =
        ottla_records::batches(&bytes).flatten().filter(|batch| batch.header().base_offset.0 != offset).collect();
    let folder = cluster.folder().join(format!("node-3/data/{topic}-0"));
    for file in std::fs::read_dir(&folder).unwrap().flatten() {
        if file.file_name().to_string_lossy().starts_with('0') {
            std::fs::remove_file(file.path()).unwrap();
        }
    }
    let segment = folder.join(format!("{:020}.log", kept[0].header().base_offset.0));
    std::fs::write(segment, kept.iter().flat_map(|batch| batch.bytes()).copied().collect::<Vec<u8>>()).unwrap();
}

fn find_and_repair(shape: Shape) {
    // Each topic, and the offset that broker 3 loses.
    let losses = [("aborted", 1), ("accounts", 1), ("gap", 1), ("hanging", 1), ("late", 0)];
    let properties = [&FEW_PARTITIONS[..], &[LONG_SESSIONS, "auto.leader.rebalance.enable=false"]].concat();
    let mut cluster = Cluster::start_with(shape, |_| properties.iter().map(ToString::to_string).collect()).unwrap();
    losses.iter().for_each(|(topic, _)| cluster.create(topic, 1, 3, 2).unwrap());
    let shell = Shell::new(&cluster.brokers()[&1]);
    shell.run("ottla topics alter accounts --config cleanup.policy=compact");
    shell.run("for line in alice:1 alice: bob:2; do echo $line | ottla produce accounts -K : --null-marker ''; done");
    shell.run("for topic in gap gap gap late late; do echo a:1 | ottla produce $topic -K :; done");
    shell.run("echo 1 | ottla produce hanging --transactional-id h");
    shell.await_cells("ottla topics offsets hanging", "logEndOffset", "2");
    shell.run("echo 2 | ottla produce hanging");
    let mut open =
        shell.command("exec ottla produce aborted --transactional-id t").stdin(Stdio::piped()).spawn().unwrap();
    open.stdin.as_mut().unwrap().write_all(b"aborted\n").unwrap();
    shell.run("ottla consume aborted -n 1 --isolation-level read_uncommitted");
    open.kill().unwrap();
    open.wait().unwrap();
    shell.run("echo committed | ottla produce aborted --transactional-id t");
    assert_eq!(findings(&shell, ""), [""; 0]);

    cluster.end_node(3).unwrap();
    assert_eq!(findings(&shell, "accounts"), ["accounts NotCompared [3] null null"]);
    losses.iter().for_each(|(topic, offset)| remove_batch(&cluster, topic, *offset));
    // Only a recovery derives the open transactions from the segments.
    std::fs::remove_file(cluster.folder().join("node-3/data/.kafka_cleanshutdown")).unwrap();
    cluster.start_node(3).unwrap();
    losses.iter().for_each(|(topic, _)| cluster.wait_until_in_sync(topic).unwrap());
    cluster.wait_until_in_sync("__transaction_state").unwrap();
    let expected = [
        "aborted Differs [1,2] 0 null",
        "aborted Differs [3] 0 null",
        "accounts Differs [1,2] null alice",
        "accounts Differs [3] 0 alice",
        "gap Differs [3] 1 null",
        "gap Differs [1,2] 1 null",
        "hanging Differs [3] 0 null",
        "late Differs [3] 0 null",
    ];
    assert_eq!(findings(&shell, ""), expected);
    assert_eq!(findings(&shell, "gap --once-compacted gap"), [""; 0]);
    assert_eq!(findings(&shell, "accounts gap --since 2200-01-01"), expected[2..4]);
    shell.fails("ottla compare-replicas gap --partition 1", "--partition must name a partition");

    // The wrong replica leads.
    shell.run(r#"echo '{"partitions": [{"topic": "accounts", "partition": 0, "replicas": [3, 1, 2]}]}' > plan.json"#);
    shell.run("ottla reassign execute plan.json && ottla topics elect-leaders accounts");
    shell.await_cells("ottla topics describe accounts", "leader", "3");
    assert_eq!(findings(&shell, "accounts"), expected[2..4]);
    let page = include_str!("../../../docs/run/comparing-replicas.md");
    let steps: Vec<_> = page.split("```sh\n").skip(2).map(|rest| rest.split("```").next().unwrap()).collect();
    let [remove, look, add] = steps[..] else { panic!("{steps:?}") };
    shell.run(&format!("set -e\n{remove}"));
    shell.await_cells(look.trim(), "broker", "1; 2");
    shell.run(&format!("set -e\n{add}"));
    shell.await_cells("ottla topics describe accounts", "replicas", "[3,1,2]");
}

#[test]
fn diverged_replicas_are_named_and_the_manual_repairs_them() {
    find_and_repair(Shape::Combined(3));
}

#[test]
fn apache_kafkas_replicas_are_compared_and_repaired_too() {
    find_and_repair(Shape::Apache(3));
}

#[test]
fn tiered_and_diskless_topics_agree_under_load_and_missing_rights_are_reported() {
    let store = tempfile::tempdir().unwrap();
    std::fs::write(store.path().join("ottla-store"), "").unwrap();
    let secured = [1, 2, 3]
        .map(|id| format!("127.0.0.{}", id + 1))
        .map(|host| format!("{host}:{}", ports::free_on::<1>(&host).unwrap()[0]));
    let properties = |id: i32| {
        let fixed = [
            LONG_SESSIONS,
            "listener.security.protocol.map=CLIENTS:PLAINTEXT,BROKERS:SSL,CONTROLLERS:SSL,SECURED:SSL",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS;User:CN=node-1;User:CN=node-2;User:CN=node-3",
            "listener.name.secured.ssl.principal.mapping.rules=RULE:.+/auditor/",
            "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector",
            "remote.log.storage.system.enable=true",
            "remote.log.manager.task.interval.ms=100",
            "log.retention.check.interval.ms=100",
            "log.initial.task.delay.ms=0",
            "rsm.config.storage.backend.class=FileSystemStorage",
            "ottla.diskless.parcel.min.bytes=0",
            "ottla.diskless.listener.zones=SECURED:zone-1",
        ];
        let own = [
            format!("rsm.config.storage.root={}", store.path().display()),
            format!("broker.rack=zone-{id}"),
            format!("listeners+=SECURED://{}", secured[id as usize - 1]),
        ];
        fixed.map(str::to_owned).into_iter().chain(own).collect()
    };
    let shape = Shape::Uniform { program: Program::Ottla, count: 3, has_tls: true };
    let mut cluster = Cluster::start_with(shape, properties).unwrap();
    ["diskless", "tiered"].iter().for_each(|topic| cluster.create(topic, 1, 3, 2).unwrap());
    let shell = Shell::new(&cluster.brokers()[&1]);
    shell.run("ottla topics alter diskless --config diskless.enable=true");
    shell.run("ottla topics alter tiered --config remote.storage.enable=true,segment.bytes=1MiB,local.retention.ms=1");
    shell.run("seq -f %01024.0f 2048 | ottla produce tiered");
    let first = |id| cluster.folder().join(format!("node-{id}/data/tiered-0/{:020}.log", 0));
    until("the first segment is only in the store", || Ok((1..=3).all(|id| !first(id).exists()).then_some(())))
        .unwrap();
    let began = Instant::now();
    assert_eq!(findings(&shell, "tiered --throttle 6MiB"), [""; 0]);
    assert!(Duration::from_secs(1) <= began.elapsed(), "three replicas of 2 MiB cannot be read faster");

    let files = cluster.folder().display();
    let auditor = format!(
        "-b {} -X client.id=audit -X tls.ca={files}/authority.pem \
         -X ssl.keystore.type=PEM -X ssl.keystore.location={files}/node-1.pem",
        secured[0]
    );
    // Each broker learns of a rule in its own time.
    let grant = |rule: &str, expected: &[&str]| {
        shell.run(&format!("ottla acls add {rule}"));
        until(rule, || Ok((findings(&shell, &auditor) == expected).then_some(()))).unwrap();
    };
    assert_eq!(findings(&shell, &auditor), ["null NotCompared [] null null"]);
    shell.run("ottla acls add --allow-principal User:auditor --operation Describe --whole-cluster");
    grant("--allow-principal User:auditor --operation Read,DescribeConfigs --topic '*'", &[]);
    let writers = Writers::start(&cluster.brokers(), "diskless", &[0]);
    writers.get_on().unwrap();
    assert_eq!(findings(&shell, &auditor), [""; 0]);
    writers.end().unwrap();
    let unread = [1, 2, 3].map(|id| format!("tiered NotCompared [{id}] null null"));
    grant("--deny-principal User:auditor --operation Read --topic tiered", &unread.each_ref().map(String::as_str));
    grant("--deny-principal User:auditor --operation All --topic tiered", &["tiered NotCompared [] null null"]);
}
