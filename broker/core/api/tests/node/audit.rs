//! The audit trail of one node, and the protection of topics.

use ottla_audit::{Action, Author, Event, TOPIC};
use ottla_config::memory::Part;
use ottla_replicas::admission::Expansion;
use ottla_replicas::partition::{Acks, Verification};
use ottla_replicas::produce::{ProduceOptions, Produced};
use ottla_vocabulary::{Duration, PartitionIndex, Principal, SaslMechanism, TopicId};
use ottla_wire::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::delete_acls_request::DeleteAclsFilter;
use ottla_wire::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
use ottla_wire::fetch_request::FetchTopic;
use ottla_wire::frame::request_frame;
use ottla_wire::offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic};
use ottla_wire::trash::{ERASED, PURGE, READ};
use ottla_wire::write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic};
use ottla_wire::{
    AlterReplicaLogDirsRequest, CreateAclsRequest, CreatePartitionsRequest, CreatePartitionsResponse,
    DeleteAclsRequest, DeleteGroupsRequest, DeleteRecordsRequest, DeleteRecordsResponse, DeleteTopicsRequest,
    DeleteTopicsResponse, DescribeLogDirsRequest, ErrorCode, FetchRequest, OffsetCommitRequest, WriteTxnMarkersRequest,
};

use crate::configs::{alter, is_fine};
use crate::delegation_tokens as tokens;
use crate::directories::NAMES;
use crate::sasl::set_password;
use crate::start::TwoDisks;
use crate::world::{World, batch, read, reply, values};

/// Starts a node with an audit topic. Its client is `User:deploy`.
fn audited(folder: &tempfile::TempDir, more: &str) -> World {
    let mut world = World::new(folder.path(), &format!("ottla.audit.enable=true\n{more}"));
    world.peer.principal = Principal::new("User", "deploy");
    world.pass(1000);
    world
}

/// Returns the events that are in the topic a second from now.
fn events(world: &mut World) -> Vec<Event> {
    world.pass(1000);
    let mut events = Vec::new();
    loop {
        let found = values(&reply(world.fetch(TOPIC, events.len() as i64, (0, -1), 0))).unwrap();
        if found.is_empty() {
            return events;
        }
        events.extend(found.iter().map(|json| Event::from_json(json.as_bytes()).unwrap()));
    }
}

/// Returns a line for each event with an author, without topic ids.
fn lines(world: &mut World) -> Vec<String> {
    let line = |event: &Event| {
        let mut words = vec![format!("{} {} {}", event.action.name(), event.kind.name(), event.name)];
        for change in event.changes.iter().filter(|change| change.key != "id") {
            let [old, new] = [&change.old, &change.new].map(|value| value.as_deref().unwrap_or_default());
            words.push(format!("{}:{old}>{new}", change.key));
        }
        words.join(" ")
    };
    events(world).iter().filter(|event| event.author.is_some() && event.name != TOPIC).map(line).collect()
}

fn delete(world: &mut World, name: &'static str) -> ErrorCode {
    let request = DeleteTopicsRequest { topic_names: vec![name.into()].into(), timeout_ms: 1000, ..Default::default() };
    let bytes = world.ask(&request, 5);
    ErrorCode::from_code(read::<DeleteTopicsResponse<'_>>(&bytes, 5).responses.iter().next().unwrap().error_code)
}

fn grow(world: &mut World, name: &'static str) -> ErrorCode {
    let topics = vec![CreatePartitionsTopic { name: name.into(), count: 3, assignments: None }].into();
    let bytes = world.ask(&CreatePartitionsRequest { topics, timeout_ms: 1000, validate_only: false }, 3);
    ErrorCode::from_code(read::<CreatePartitionsResponse<'_>>(&bytes, 3).results.iter().next().unwrap().error_code)
}

fn truncate(world: &mut World, name: &'static str, offset: i64) -> ErrorCode {
    let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset }].into();
    let topics = vec![DeleteRecordsTopic { name: name.into(), partitions }].into();
    let bytes = world.ask(&DeleteRecordsRequest { topics, timeout_ms: 1000 }, 2);
    let response = read::<DeleteRecordsResponse<'_>>(&bytes, 2);
    ErrorCode::from_code(response.topics.iter().next().unwrap().partitions.iter().next().unwrap().error_code)
}

fn commit(world: &mut World, group: &str, committed_offset: i64) {
    let partitions = vec![OffsetCommitRequestPartition { committed_offset, ..Default::default() }].into();
    let topics = vec![OffsetCommitRequestTopic { name: "t".into(), partitions, ..Default::default() }].into();
    world.ask(&OffsetCommitRequest { group_id: group.into(), topics, ..Default::default() }, 8);
}

#[test]
fn each_change_has_one_event_with_its_values_also_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "");
    assert_eq!(world.create_with("t", 1, &[("retention.ms", "900000")]), 0);
    assert_ne!(world.create("t", 1), 0);
    assert!(is_fine(&alter(&mut world, 2, "t", &[("retention.ms", 0, "800000")])));
    assert_eq!(grow(&mut world, "t"), ErrorCode::None);
    assert!(is_fine(&alter(&mut world, 4, "", &[("plugin.secret", 0, "sesame")])));
    set_password(&mut world, "alice", "sesame");
    assert_eq!(delete(&mut world, "t"), ErrorCode::None);
    world.stop();
    drop(world);

    let mut world = audited(&folder, "");
    let expected = [
        "create topic t partitions:>1 replication.factor:>1 retention.ms:>900000",
        "alter topic t retention.ms:900000>800000",
        "alter topic t partitions:1>3",
        "alter broker  plugin.secret:>[hidden]",
        "alter user alice SCRAM-SHA-512:>[hidden]",
        "delete topic t partitions:3> replication.factor:1> retention.ms:800000>",
    ];
    assert_eq!(lines(&mut world), expected);
    let deletion = events(&mut world).into_iter().find(|event| event.action == Action::Delete).unwrap();
    assert_eq!(deletion.author, Some(Author::new("User:deploy", "127.0.0.1", "test", "DeleteTopics")));
}

#[test]
fn each_created_or_deleted_acl_has_one_event_even_across_several_batches() {
    let folder = tempfile::tempdir().unwrap();
    let settings =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:deploy";
    let mut world = audited(&folder, settings);
    let creations = (0..1500).map(|number| AclCreation {
        resource_type: 2,
        resource_name: format!("t{number:04}").into(),
        resource_pattern_type: 3,
        principal: "User:a".into(),
        host: "*".into(),
        operation: 3,
        permission_type: 3,
    });
    world.ask(&CreateAclsRequest { creations: creations.collect() }, 3);
    let rule = "principal:>User:a host:>* operation:>READ permission:>ALLOW pattern:>LITERAL";
    assert_eq!(
        lines(&mut world),
        Vec::from_iter((0..1500).map(|number| format!("create_acl topic t{number:04} {rule}")))
    );
    // The code 1 matches any value, so the event's values must come from the rule.
    let filter = DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: Some("t0007".into()),
        pattern_type_filter: 1,
        principal_filter: None,
        host_filter: None,
        operation: 1,
        permission_type: 1,
    };
    world.ask(&DeleteAclsRequest { filters: vec![filter].into() }, 3);
    let deletion =
        "delete_acl topic t0007 principal:User:a> host:*> operation:READ> permission:ALLOW> pattern:LITERAL>";
    assert_eq!(lines(&mut world)[1500..], [deletion]);
}

#[test]
fn a_token_is_recorded_with_its_owner_and_expiry_but_no_secret() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "delegation.token.secret.key=secret");
    let id = tokens::create(&mut world).unwrap();
    let first = world.node.image().tokens.get(&id).unwrap().expires.0;
    let renewed = tokens::renew(&mut world, &id, 60_000).unwrap() + world.now.wall.0;
    tokens::expire(&mut world, &id, -1).unwrap();
    let expected = [
        format!("create token User:deploy expires_ms:>{first}"),
        format!("alter token User:deploy expires_ms:{first}>{renewed}"),
        format!("delete token User:deploy expires_ms:{renewed}>"),
    ];
    assert_eq!(lines(&mut world), expected);
    // The lines omit ids, and the password is derived from this one.
    assert!(events(&mut world).iter().all(|event| !event.to_json().contains(&id)));
}

#[test]
fn changes_of_offsets_are_recorded_unless_they_are_refused_or_keep_coming() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "");
    assert_eq!([world.create("t", 1), world.create("__consumer_offsets", 1)], [0, 0]);
    world.pass(1000);
    world.produce("t", &batch(&["a", "b"], None), -1);
    assert_eq!(truncate(&mut world, "t", 9), ErrorCode::OffsetOutOfRange);
    assert_eq!(truncate(&mut world, "t", 1), ErrorCode::None);
    (0..30).for_each(|offset| commit(&mut world, "g", offset));
    world.ask(&DeleteGroupsRequest { groups_names: vec!["g".into(), "none".into()].into() }, 2);
    let mut expected = vec!["delete_records topic t t-0:>1".to_owned()];
    expected.extend((0..10).map(|offset| format!("set_offsets group g t-0:>{offset}")));
    expected.push("delete group g".to_owned());
    assert_eq!(lines(&mut world)[2..], expected[..]);
}

#[test]
fn a_move_between_log_directories_names_both() {
    let disks = TwoDisks::begin();
    let mut world = disks.world("ottla.audit.enable=true");
    world.pass(1000);
    let name = disks.topics[0][0];
    let [from, to] = [0, 1].map(|disk| disks.path(NAMES[disk]).display().to_string());
    let topics = vec![AlterReplicaLogDirTopic { name: name.into(), partitions: vec![0].into() }].into();
    let dirs = vec![AlterReplicaLogDir { path: to.clone().into(), topics }].into();
    world.ask(&AlterReplicaLogDirsRequest { dirs }, 2);
    let mut moves = lines(&mut world);
    moves.retain(|line| line.starts_with("reassign"));
    assert_eq!(moves, [format!("reassign topic {name} {name}-0:{from}>{to}")]);
}

#[test]
fn access_is_recorded_once_and_a_flood_leaves_a_gap_but_displaces_no_change() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "ottla.audit.access.enable=true\nottla.memory.limit.bytes=67108864");
    assert_eq!(world.create("t", 1), 0);
    for _ in 0..3 {
        world.produce("t", &batch(&["a"], None), -1);
        world.fetch("t", 0, (0, -1), 0);
    }
    assert_eq!(lines(&mut world)[1..], ["write topic t", "read topic t"]);
    for number in 0..4000 {
        world.peer.principal = Principal::new("User", &format!("reader-{number}"));
        world.fetch("t", 3, (0, -1), 0);
    }
    assert_eq!(truncate(&mut world, "t", 1), ErrorCode::None);
    assert!(world.node.view().usage(Part::Meters).bytes() <= Part::Meters.share_of(64 << 20) / 4);
    world.pass(11_000);
    let actions = Vec::from_iter(events(&mut world).iter().map(|event| event.action));
    assert!(actions.contains(&Action::Gap) && actions.contains(&Action::DeleteRecords));
}

#[test]
fn the_flood_of_one_user_hides_no_access_and_lifts_no_limit() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "ottla.audit.access.enable=true\nottla.memory.limit.bytes=33554432");
    assert_eq!([world.create("t", 1), world.create("__consumer_offsets", 1)], [0, 0]);
    world.pass(1000);
    let missing = |number| FetchTopic {
        topic: format!("missing-{number}").into(),
        partitions: vec![Default::default()].into(),
        ..Default::default()
    };
    world.send(&FetchRequest { topics: (0..4000).map(missing).collect(), ..Default::default() }, 12);
    // The queue is still full for the other user, and has drained when the first one returns.
    for user in ["other", "deploy"] {
        world.peer.principal = Principal::new("User", user);
        world.fetch("t", 0, (0, -1), 0);
        (0..15).for_each(|offset| commit(&mut world, "g", offset));
        world.pass(3000);
    }
    let events = events(&mut world);
    for user in ["User:other", "User:deploy"] {
        let count = |action, name| {
            let own = events.iter().filter(|event| event.author.as_ref().is_some_and(|one| one.principal == user));
            own.filter(|event| event.action == action && event.name == name).count()
        };
        assert_eq!([count(Action::Read, "t"), count(Action::SetOffsets, "g")], [1, 10], "{user}");
    }
}

#[test]
fn a_stop_leaves_a_gap_only_if_events_are_still_queued() {
    // One broker cannot create a topic with three replicas.
    for (settings, gaps) in [("", 0), ("offsets.topic.replication.factor=3", 1)] {
        let folder = tempfile::tempdir().unwrap();
        let mut world = audited(&folder, settings);
        assert_eq!(world.create("t", 1), 0);
        world.produce("t", &batch(&["a"], None), -1);
        assert_eq!(truncate(&mut world, "t", 1), ErrorCode::None);
        world.pass(1000);
        for _ in 0..2 {
            world.stop();
            drop(world);
            world = audited(&folder, "");
            assert_eq!(events(&mut world).iter().filter(|event| event.action == Action::Gap).count(), gaps);
        }
    }
}

#[test]
fn a_login_is_recorded_once_and_only_on_request() {
    let logins = ["PLAIN", "certificate"].map(|way| format!("login user deploy listener:>PLAINTEXT mechanism:>{way}"));
    for (settings, count) in [("", 0), ("ottla.audit.access.enable=true", 2)] {
        let folder = tempfile::tempdir().unwrap();
        let mut world = audited(&folder, settings);
        for mechanism in [Some(SaslMechanism::Plain), Some(SaslMechanism::Plain), None] {
            world.apis.on_login(world.now, &world.peer, mechanism);
        }
        world.peer.principal = Principal::anonymous();
        world.apis.on_login(world.now, &world.peer, None);
        assert_eq!(lines(&mut world)[..], logins[..count]);
    }
}

#[test]
fn an_administrators_marker_is_recorded_and_a_coordinators_is_not() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "");
    assert_eq!(world.create("t", 1), 0);
    for (producer_id, client_id) in [(7, "ottla-2"), (8, "broker-2-txn-marker-sender"), (9, "ottla-console")] {
        // The second partition does not exist.
        let topics = vec![WritableTxnMarkerTopic { name: "t".into(), partition_indexes: vec![0, 1].into() }].into();
        let markers = vec![WritableTxnMarker { producer_id, topics, ..Default::default() }].into();
        let frame = request_frame(&WriteTxnMarkersRequest { markers }, 1, 5, Some(client_id)).unwrap().into_bytes();
        world.send_frame(&frame[4..]);
    }
    assert_eq!(lines(&mut world)[1..], ["end_transaction topic t t-0:>abort:9"]);
}

#[test]
fn a_read_and_a_purge_of_the_trash_name_the_topic() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "ottla.audit.access.enable=true\nottla.trash.retention.ms=3600000");
    assert_eq!(world.create("t", 1), 0);
    world.produce("t", &batch(&["a"], None), -1);
    let trash_topic_id = world.topic_id("t");
    assert_eq!(delete(&mut world, "t"), ErrorCode::None);
    for trash_action in [READ, READ, PURGE, PURGE] {
        world.pass(1000);
        let trash_log_dir = folder.path().display().to_string().into();
        world.send(&DescribeLogDirsRequest { trash_action, trash_topic_id, trash_log_dir, ..Default::default() }, 4);
    }
    assert_eq!(lines(&mut world)[3..], ["read topic t", "purge topic t"]);
}

#[test]
fn a_reported_purge_names_its_sender_if_it_erases_a_copy() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "ottla.trash.retention.ms=3600000");
    assert_eq!(world.create("t", 1), 0);
    let trash_purged = vec![world.topic_id("t")].into();
    let request = DescribeLogDirsRequest { trash_action: ERASED, trash_purged, ..Default::default() };
    assert_eq!(delete(&mut world, "t"), ErrorCode::None);
    for _ in 0..2 {
        world.pass(1000);
        world.send(&request, 4);
    }
    assert_eq!(lines(&mut world)[2..], ["purge topic t reason:>reported as purged"]);
}

#[test]
fn no_client_can_edit_the_trail() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "");
    assert_eq!(world.produce(TOPIC, &batch(&["{}"], None), -1).unwrap().0, ErrorCode::InvalidTopicException);
    assert_eq!(truncate(&mut world, TOPIC, 1), ErrorCode::InvalidTopicException);
    assert_eq!(grow(&mut world, TOPIC), ErrorCode::InvalidPartitions);
    assert!(!is_fine(&alter(&mut world, 2, TOPIC, &[("cleanup.policy", 0, "compact")])));
    assert!(!is_fine(&alter(&mut world, 4, "", &[("ottla.audit.enable", 0, "false")])));
    assert!(is_fine(&alter(&mut world, 2, TOPIC, &[("leader.replication.throttled.replicas", 0, "*")])));
    assert_eq!(delete(&mut world, TOPIC), ErrorCode::PolicyViolation);
    for (settings, code) in [("", ErrorCode::PolicyViolation), ("ottla.audit.enable=false", ErrorCode::None)] {
        world.stop();
        drop(world);
        world = World::new(folder.path(), settings);
        assert_eq!(delete(&mut world, TOPIC), code);
    }
    assert_eq!([TOPIC, "__ottla.audit"].map(|name| world.create(name, 1)), [ErrorCode::InvalidRequest.code(); 2]);
}

#[test]
fn a_batch_that_a_stand_in_delivers_does_not_reach_the_trail() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = audited(&folder, "");
    let options = ProduceOptions {
        version: 13,
        principal: None,
        acks: Acks::All,
        timeout: Duration::from_secs(1),
        verification: Verification::Unchecked,
        expansion: Expansion::new(false),
        is_routed: true,
        relayed: None,
    };
    let id = TopicId(world.topic_id(TOPIC));
    let produced = world.node.replicas.produce(id, PartitionIndex(0), &batch(&["{}"], None), &options, world.now);
    let outcomes = world.runtime.start(Produced::outcomes(vec![produced]));
    world.pass(100);
    assert_eq!(outcomes.take().unwrap().remove(0).unwrap_err().code, ErrorCode::InvalidTopicException);
}

#[test]
fn a_protected_topic_is_deleted_only_after_its_protection_is_lifted() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create_with("t", 1, &[("ottla.deletion.protection", "TRUE")]), 0);
    assert_eq!(delete(&mut world, "t"), ErrorCode::PolicyViolation);
    assert!(is_fine(&alter(&mut world, 2, "t", &[("ottla.deletion.protection", 0, "false")])));
    assert_eq!(delete(&mut world, "t"), ErrorCode::None);
}
