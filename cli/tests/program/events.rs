//! The nodes' logs and `ottla why` explain ordinary events, in a cluster with a separate controller.

mod same_events;

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Stdio;

use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape, until};
use ottla_wire::frame::request_frame;
use ottla_wire::join_group_request::JoinGroupRequestProtocol;
use ottla_wire::{ApiKey, JoinGroupRequest, JoinGroupResponse, Message, Reader, ResponseHeader};
use serde_json::Value;

use crate::shell::Shell;

const SETTINGS: [&str; 9] = [
    // A stall must not move the coordinator, which alone knows the last rebalance. A kill is still noticed at once.
    LONG_SESSIONS,
    "ottla.log.levels=info",
    "group.min.session.timeout.ms=1",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=1",
    "offsets.topic.replication.factor=2",
    "transaction.state.log.num.partitions=1",
    "transaction.state.log.replication.factor=2",
    "transaction.state.log.min.isr=1",
];

#[test]
fn the_logs_explain_ordinary_events() {
    let shape = Shape::Separate { controllers: 1, brokers: 2 };
    let mut cluster = Cluster::start_with(shape, |_| SETTINGS.map(str::to_owned).into()).unwrap();
    cluster.create("a", 1, 2, 1).unwrap();
    let shell = Shell::new(&cluster.brokers()[&2]);
    shell.run("echo first | ottla produce a");
    rebalances(&cluster, &shell);
    fenced_producer(&cluster, &shell);
    unserved_version(&cluster);
    failover(&mut cluster);
}

fn rebalances(cluster: &Cluster, shell: &Shell) {
    shell.run("ottla consume a --group g --group-protocol classic -n 1");
    await_line(cluster, &["loaded the coordinator", "__consumer_offsets-0"]);
    await_line(cluster, &[r#"rebalancing the group group="g" generation=1 member="#, r#"reason="joined""#]);
    await_line(cluster, &[r#"completed a rebalance group="g" generation=1 count=1"#]);
    await_line(cluster, &["rebalancing the group", r#"reason="left""#]);

    until("a member joins", || Ok(cluster.brokers().values().any(|address| join(address)).then_some(()))).unwrap();
    await_line(cluster, &[r#"client_id="two\nlines" host="127."#, r#"reason="joined" client_reason="starting""#]);
    await_line(cluster, &[r#"member="silent-"#, "was removed after its session timeout"]);
    let text = shell.run("ottla why g --watch 0s");
    assert!(text.contains(r" UTC, because two\nlines at 127."), "{text}");
    let report: Value = serde_json::from_str(&shell.run("ottla why g --watch 0s --output json")).unwrap();
    assert!(report["lastRebalance"]["reason"].as_str().unwrap().ends_with("after its session timeout"), "{report}");
}

/// Joins as a member that never sends a heartbeat. Returns whether this broker has accepted it.
fn join(address: &str) -> bool {
    let request = JoinGroupRequest {
        group_id: "g".into(),
        group_instance_id: Some("silent".into()),
        session_timeout_ms: 100,
        rebalance_timeout_ms: 600_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol { name: "range".into(), ..Default::default() }].into(),
        reason: Some("starting".into()),
        ..Default::default()
    };
    let mut stream = TcpStream::connect(address).unwrap();
    stream.write_all(&request_frame(&request, 9, 1, Some("two\nlines")).unwrap().into_bytes()).unwrap();
    let mut length = [0; 4];
    stream.read_exact(&mut length).unwrap();
    let mut frame = vec![0; u32::from_be_bytes(length) as usize];
    stream.read_exact(&mut frame).unwrap();
    let mut reader = Reader::new(&frame);
    ResponseHeader::read_frame(&mut reader, ApiKey::JoinGroup, 9).unwrap();
    JoinGroupResponse::read(&mut reader, 9).unwrap().error_code == 0
}

fn fenced_producer(cluster: &Cluster, shell: &Shell) {
    let mut command = shell.command("exec ottla produce a --transactional-id t --transaction-timeout 10m");
    let mut first = command.stdin(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    first.stdin.as_mut().unwrap().write_all(b"open\n").unwrap();
    shell.run("ottla consume a -n 2 --isolation-level read_uncommitted");
    shell.run("echo next | ottla produce a --transactional-id t");
    assert!(!first.wait().unwrap().success());
    for event in ["initialized a producer", "its id is initialized again", "refused a fenced producer"] {
        await_line(cluster, &[event, r#"transactional_id="t" producer_id="#, "epoch=0"]);
    }
}

fn unserved_version(cluster: &Cluster) {
    let mut stream = TcpStream::connect(&cluster.brokers()[&2]).unwrap();
    stream.write_all(&[0, 0, 0, 13, 0, 1, 0, 0, 0, 0, 0, 5, 0, 3, b'o', b'l', b'd']).unwrap();
    await_line(cluster, &["Fetch (API key 1) version 0 is not served", "the client id is", "old"]);
}

fn failover(cluster: &mut Cluster) {
    await_line(cluster, &["created a topic topic=a"]);
    await_line(cluster, &[r#"audit action="create" kind="topic" name="a" principal="User:ANONYMOUS" host="127."#]);
    cluster.wait_until_in_sync("a").unwrap();
    let leader = cluster.partitions("a").unwrap()[0].leader;
    let other = cluster.brokers().into_keys().find(|id| *id != leader).unwrap();
    cluster.kill_node(leader).unwrap();
    await_line(cluster, &[&format!("a broker was fenced broker={leader}")]);
    let cause = format!(r#"broker={leader} reason="a broker was fenced""#);
    await_line(cluster, &[&format!("elected a leader partition=a-0 from={leader} to={other} {cause}")]);
    await_line(cluster, &["changed the ISR partition=a-0", &format!("to=[{other}] {cause}")]);
    cluster.start_node(leader).unwrap();
    await_line(cluster, &[&format!("changed the ISR partition=a-0 from=[{other}]"), "the leader reported"]);
    cluster.wait_until_in_sync("a").unwrap();
    cluster.end_node(other).unwrap();
    await_line(cluster, &[&format!("a broker began a controlled shutdown broker={other}")]);
}

/// Waits until a node has logged a line with all of these parts.
#[track_caller]
fn await_line(cluster: &Cluster, parts: &[&str]) {
    let mut logs = String::new();
    let found = until("the line is logged", || {
        let read = |id| std::fs::read_to_string(cluster.folder().join(format!("node-{id}/log")));
        logs = cluster.ids().into_iter().map(read).collect::<Result<_, _>>()?;
        Ok(logs.lines().any(|line| parts.iter().all(|part| line.contains(part))).then_some(()))
    });
    assert!(found.is_ok(), "no line has {parts:?}:\n{logs}");
}
