//! The data directories that released brokers left behind when they were killed open whole, and can be continued.
//! `../released/README.md` says what is in them, and which commit wrote each format.

use ottla_client::Settings;
use ottla_client::socket::Socket;
use ottla_harness::{OttlaBroker, ports};
use ottla_wire::streams_group_describe_response::Subtopology;
use ottla_wire::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse,
};

use crate::shell::Shell;

/// The samples get older, and their offsets must not expire.
const KEEP_OFFSETS: &str = "offsets.retention.minutes=100000000";

fn extract(sample: &str) -> Shell {
    let (shell, package) = (Shell::new(""), env!("CARGO_MANIFEST_DIR"));
    shell.run(&format!("tar --extract --no-same-owner --file '{package}/tests/released/{sample}.tar.gz'"));
    shell
}

fn start(shell: &mut Shell, properties: &[&str]) -> OttlaBroker {
    let properties: Vec<String> = properties.iter().copied().chain([KEEP_OFFSETS]).map(str::to_owned).collect();
    let broker = OttlaBroker::start_configured(shell.folder.path(), &properties).unwrap();
    shell.bootstrap.clone_from(&broker.bootstrap);
    broker
}

/// Checks what all formats have, before and after a further kill, and returns the running broker.
fn open(format: u8) -> (Shell, OttlaBroker) {
    let mut shell = extract(&format!("format-{format}"));
    let mut broker = start(&mut shell, &[]);
    shell.run("seq -f %01000.0f 2501 2600 | ottla produce plain");
    for _ in 0..2 {
        shell.run("cmp <(seq -f %01000.0f 2600) <(ottla consume plain -n 2600)");
        shell.run("cmp <(for _ in 1 2 3 4; do seq 100; done) <(ottla consume packed -n 400)");
        assert_eq!(shell.cells("ottla groups describe readers", "currentOffset logEndOffset"), "1200 2600");
        shell.run("ottla topics describe plain 2>&1 | grep segment.bytes=1048576");
        drop(broker);
        broker = start(&mut shell, &[]);
    }
    (shell, broker)
}

#[test]
fn format_1_opens() {
    open(1);
}

#[test]
fn format_2_opens_with_its_transactions_and_groups() {
    let (shell, _broker) = open(2);
    continue_transactions_and_groups(&shell);
}

#[test]
fn format_3_opens_with_its_transactions_and_groups() {
    let (shell, _broker) = open(3);
    continue_transactions_and_groups(&shell);
}

#[test]
fn format_4_opens_with_its_transactions_and_groups() {
    let (shell, _broker) = open(4);
    continue_transactions_and_groups(&shell);
}

#[test]
fn records_that_only_a_journal_of_format_4_has_are_replayed() {
    let mut shell = extract("format-4");
    assert_eq!(shell.run("ottla dump-log --records data/synced-0/*.log | grep --count ^offset"), "50\n");
    let _broker = start(&mut shell, &[]);
    shell.run("echo 201 | ottla produce synced");
    shell.run("cmp <(seq 201) <(ottla consume synced --end)");
}

#[test]
fn a_deleted_topic_of_format_4_is_in_the_audit_trail_and_comes_back_from_the_trash() {
    let mut shell = extract("format-4");
    let properties =
        ["ottla.audit.enable=true", "ottla.audit.retention.ms=-1", "ottla.trash.disk.used.percent.max=100"];
    let _broker = start(&mut shell, &properties);
    // This command waits until the coordinator has loaded its groups.
    shell.run("ottla groups describe readers");
    let trail = shell.run("ottla audit --topic deleted");
    assert!(trail.contains("Created topic deleted") && trail.contains("Deleted topic deleted"), "{trail}");
    shell.run("ottla topics restore deleted");
    shell.run("cmp <(seq 50) <(ottla consume deleted --end)");
    assert_eq!(shell.cells("ottla groups describe latecomers", "currentOffset logEndOffset"), "20 50");
}

#[test]
fn a_log_of_format_3_recovers_from_its_resume_point() {
    let mut shell = extract("format-3");
    let _broker = start(&mut shell, &[]);
    shell.run("cmp <(seq -f %01000.0f 2500) <(ottla consume plain --end)");
    // Recovery removes a point that it cannot use.
    shell.run("test -f data/plain-0/00000000000000002499.resume.deleted");
}

fn continue_transactions_and_groups(shell: &Shell) {
    shell.run("echo 5 | ottla produce transactions --transactional-id writer");
    assert_eq!(shell.run("ottla consume transactions --isolation-level read_committed -n 5"), "1\n2\n3\n4\n5\n");
    assert_eq!(shell.run("ottla consume packed --group members --group-protocol consumer -n 1"), "51\n");
}

#[test]
fn a_token_of_format_2_logs_in_as_its_owner_unless_it_was_revoked() {
    check_tokens(2);
}

#[test]
fn a_token_of_format_3_logs_in_as_its_owner_unless_it_was_revoked() {
    check_tokens(3);
}

#[test]
fn a_token_of_format_4_logs_in_as_its_owner_unless_it_was_revoked() {
    check_tokens(4);
}

fn check_tokens(format: u8) {
    let mut shell = extract(&format!("format-{format}-tokens-and-streams"));
    let [port] = ports::free().unwrap();
    let listener = format!("listeners+=SASL_PLAINTEXT://127.0.0.1:{port}");
    let properties = [
        listener.as_str(),
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms=SCRAM-SHA-256",
        "delegation.token.secret.key=secret",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ada;User:ANONYMOUS",
    ];
    let _broker = start(&mut shell, &properties);
    let consume = format!("ottla consume input -n 5 --bootstrap-server 127.0.0.1:{port} --command-config");
    assert_eq!(shell.run(&format!("{consume} valid.properties")), "1\n2\n3\n4\n5\n");
    shell.fails(&format!("{consume} revoked.properties"), "SASL_AUTHENTICATION_FAILED");
}

/// Returns the topics that a subtopology reads and the internal topics that it writes, as `id: read -> written`.
fn topics_of(subtopology: &Subtopology<'_>) -> String {
    let mut read: Vec<_> = subtopology.source_topics.iter().collect();
    read.extend(subtopology.repartition_source_topics.iter().map(|topic| topic.name));
    let mut written: Vec<_> = subtopology.repartition_sink_topics.iter().collect();
    written.extend(subtopology.state_changelog_topics.iter().map(|topic| topic.name));
    format!("{}: {} -> {}", subtopology.subtopology_id, read.join(" "), written.join(" "))
}

#[tokio::test]
async fn a_streams_group_of_format_2_continues_without_a_rebalance() {
    continue_streams_group(2, "EnKD0OI8TDSYs2KR2JoEyA", 7).await;
}

#[tokio::test]
async fn a_streams_group_of_format_3_continues_without_a_rebalance() {
    continue_streams_group(3, "9Zq5DYDSTduYkWCkLzctEw", 6).await;
}

#[tokio::test]
async fn a_streams_group_of_format_4_continues_without_a_rebalance() {
    continue_streams_group(4, "VBeIEV6gRNmM0QZWJjxHEA", 6).await;
}

async fn continue_streams_group(format: u8, member_id: &str, repartition_offset: i64) {
    let mut shell = extract(&format!("format-{format}-tokens-and-streams"));
    // The member's session starts again when the group is loaded, and must outlast the test.
    let keep_member = ["group.streams.session.timeout.ms=86400000", "group.streams.max.session.timeout.ms=86400000"];
    let _broker = start(&mut shell, &keep_member);
    let repartition = "counter-KSTREAM-REPARTITION-0000000001-repartition";
    // This command waits until the coordinator has loaded the group.
    let offsets = shell.cells("ottla groups describe counter", "topic currentOffset consumerId");
    assert_eq!(offsets, format!("{repartition} {repartition_offset} {member_id}; input 5 {member_id}"));
    assert_eq!(shell.cells("ottla groups list", "group type state"), "counter streams Stable");

    // A heartbeat with another client id would raise the epoch.
    let client_id = shell.cells("ottla groups describe counter --members", "clientId");
    let mut socket = Socket::connect(&shell.bootstrap, &Settings { client_id, ..Default::default() }).await.unwrap();
    let heartbeat = StreamsGroupHeartbeatRequest {
        group_id: "counter".into(),
        member_id: member_id.into(),
        member_epoch: 3,
        ..Default::default()
    };
    let asked = socket.call(&heartbeat).await.unwrap();
    let StreamsGroupHeartbeatResponse { error_code, member_epoch, .. } = socket.answer(asked).unwrap();
    assert_eq!((error_code, member_epoch), (0, 3));

    let describe = StreamsGroupDescribeRequest { group_ids: vec!["counter".into()].into(), ..Default::default() };
    let asked = socket.call(&describe).await.unwrap();
    let response: StreamsGroupDescribeResponse<'_> = socket.answer(asked).unwrap();
    let group = response.groups.iter().next().unwrap();
    let topology = group.topology.unwrap();
    assert_eq!((group.group_epoch, group.assignment_epoch, topology.epoch), (3, 3, 0));
    let topics: Vec<String> = topology.subtopologies.unwrap().iter().map(|one| topics_of(&one)).collect();
    assert_eq!(topics, [format!("0: input -> {repartition}"), format!("1: {repartition} -> counter-counts-changelog")]);
    let member = group.members.iter().next().unwrap();
    assert_eq!(member.target_assignment, member.assignment);
}
