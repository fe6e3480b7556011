//! Enforcement of access rules, which apply from the moment their creation is acknowledged.

use std::sync::Arc;

use ottla_api::{Listener, ListenerRole};
use ottla_vocabulary::Principal;
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::delete_acls_request::DeleteAclsFilter;
use ottla_wire::describe_configs_request::DescribeConfigsResource;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic};
use ottla_wire::frame::request_frame;
use ottla_wire::{
    CreateAclsRequest, CreateAclsResponse, CreatePartitionsRequest, DeleteAclsRequest, DeleteAclsResponse,
    DescribeAclsRequest, DescribeAclsResponse, DescribeConfigsRequest, DescribeConfigsResponse, ErrorCode,
    FetchRequest, FetchResponse, Message, MetadataRequest, MetadataResponse,
};

use crate::world::{Came, World, batch, read, reply, values};

const AUTHORIZED: &str = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n\
                          super.users=User:admin;User:node-1";

/// Sets the principal of all further requests.
fn speak_as(world: &mut World, name: &str) {
    world.peer.principal = Principal::new("User", name);
}

/// Returns a rule for a topic, or for the cluster if `topic` is empty.
fn creation(principal: &'static str, operation: i8, topic: &'static str, permission_type: i8) -> AclCreation<'static> {
    AclCreation {
        resource_type: if topic.is_empty() { 4 } else { 2 },
        resource_name: if topic.is_empty() { "kafka-cluster" } else { topic }.into(),
        resource_pattern_type: 3,
        principal: principal.into(),
        host: "*".into(),
        operation,
        permission_type,
    }
}

fn create(world: &mut World, creations: Vec<AclCreation<'static>>) -> Vec<(ErrorCode, String)> {
    let bytes = world.ask(&CreateAclsRequest { creations: creations.into() }, 3);
    let response = read::<CreateAclsResponse<'_>>(&bytes, 3);
    let results = response.results.iter();
    let message = |message: Option<std::borrow::Cow<'_, str>>| message.unwrap_or_default().into_owned();
    results.map(|result| (ErrorCode::from_code(result.error_code), message(result.error_message))).collect()
}

/// Kafka's codes for operations and permissions.
const READ: i8 = 3;
const WRITE: i8 = 4;
const ALTER: i8 = 7;
const CLUSTER_ACTION: i8 = 9;
const DESCRIBE_CONFIGS: i8 = 10;
const DENY: i8 = 2;
const ALLOW: i8 = 3;

#[test]
fn a_rule_is_in_force_once_its_creation_is_answered() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), AUTHORIZED);
    speak_as(&mut world, "admin");
    assert_eq!(world.create("flights", 1), 0);
    let written = batch(&["a"], None);
    let produce = |world: &mut World, name| {
        speak_as(world, name);
        world.produce("flights", &written, -1).unwrap().0
    };
    assert_eq!(produce(&mut world, "alice"), ErrorCode::TopicAuthorizationFailed);

    speak_as(&mut world, "admin");
    let fine = [(ErrorCode::None, String::new())];
    assert_eq!(create(&mut world, vec![creation("User:alice", WRITE, "flights", ALLOW)]), fine);
    assert_eq!(produce(&mut world, "alice"), ErrorCode::None);
    assert_eq!(produce(&mut world, "bob"), ErrorCode::TopicAuthorizationFailed);
    speak_as(&mut world, "admin");
    assert_eq!(create(&mut world, vec![creation("User:*", WRITE, "flights", DENY)]), fine);
    assert_eq!(produce(&mut world, "alice"), ErrorCode::TopicAuthorizationFailed);

    // Rules survive a restart, and stop applying once they are deleted.
    drop(world);
    let mut world = World::new(folder.path(), AUTHORIZED);
    assert_eq!(produce(&mut world, "alice"), ErrorCode::TopicAuthorizationFailed);
    speak_as(&mut world, "admin");
    let filter = DeleteAclsFilter {
        resource_type_filter: 1,
        resource_name_filter: None,
        pattern_type_filter: 1,
        principal_filter: Some("User:*".into()),
        host_filter: None,
        operation: 1,
        permission_type: 1,
    };
    let bytes = world.ask(&DeleteAclsRequest { filters: vec![filter].into() }, 3);
    let response = read::<DeleteAclsResponse<'_>>(&bytes, 3);
    let deleted = response.filter_results.iter().next().unwrap().matching_acls;
    assert_eq!(deleted.iter().map(|acl| acl.principal.into_owned()).collect::<Vec<_>>(), ["User:*"]);
    assert_eq!(produce(&mut world, "alice"), ErrorCode::None);
}

#[test]
fn without_an_authorizer_there_are_no_rules() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    let disabled = (ErrorCode::SecurityDisabled, "No Authorizer is configured.".to_owned());
    assert_eq!(create(&mut world, vec![creation("User:alice", READ, "a", ALLOW)]), [disabled]);
    let bytes = world.ask(&DescribeAclsRequest::default(), 3);
    let response = read::<DescribeAclsResponse<'_>>(&bytes, 3);
    assert_eq!(ErrorCode::from_code(response.error_code), ErrorCode::SecurityDisabled);
}

/// Fetches as broker 2 does.
fn copy(world: &mut World, name: &str, listener: &str) -> ErrorCode {
    speak_as(world, name);
    world.peer.listener = Arc::new(Listener { name: listener.to_owned(), role: ListenerRole::Broker });
    let partition = FetchPartition { partition_max_bytes: 1 << 20, current_leader_epoch: -1, ..Default::default() };
    let topic = FetchTopic { topic: "flights".into(), partitions: vec![partition].into(), ..Default::default() };
    let request = FetchRequest {
        replica_id: 2,
        session_epoch: -1,
        max_bytes: 1 << 20,
        topics: vec![topic].into(),
        ..FetchRequest::default()
    };
    let Came::Reply(bytes) = world.send(&request, 11) else { panic!("it is answered at once") };
    let response = read::<FetchResponse<'_>>(&bytes, 11);
    ErrorCode::from_code(response.responses.iter().next().unwrap().partitions.iter().next().unwrap().error_code)
}

#[test]
fn cluster_action_is_not_honoured_on_client_listeners() {
    let folder = tempfile::tempdir().unwrap();
    let more = format!(
        "{AUTHORIZED}\nlisteners=PLAINTEXT://127.0.0.1:9092,CLIENTS://127.0.0.1:9094,CONTROLLER://127.0.0.1:9093\n\
         listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CLIENTS:PLAINTEXT,CONTROLLER:PLAINTEXT"
    );
    let mut world = World::new(folder.path(), &more);
    speak_as(&mut world, "admin");
    assert_eq!(world.create("flights", 1), 0);
    create(&mut world, vec![creation("User:node-2", CLUSTER_ACTION, "", ALLOW)]);
    let (refused, unknown) = (ErrorCode::TopicAuthorizationFailed, ErrorCode::UnknownTopicOrPartition);
    // An authorized broker learns that it has no replica of this partition.
    for (name, listener, expected) in [
        ("node-2", "PLAINTEXT", unknown),
        ("node-2", "CLIENTS", refused),
        ("node-1", "CLIENTS", unknown),
        ("alice", "PLAINTEXT", refused),
    ] {
        assert_eq!(copy(&mut world, name, listener), expected, "{name} over {listener}");
    }
}

#[test]
fn a_consumer_reads_only_what_it_may() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), AUTHORIZED);
    speak_as(&mut world, "admin");
    assert_eq!(world.create("flights", 1), 0);
    world.produce("flights", &batch(&["a"], None), -1).unwrap();
    create(&mut world, vec![creation("User:alice", READ, "flights", ALLOW)]);
    for (name, expected) in [("alice", Ok(vec!["a".to_owned()])), ("bob", Err(ErrorCode::TopicAuthorizationFailed))] {
        speak_as(&mut world, name);
        let Came::Reply(bytes) = world.fetch("flights", 0, (0, -1), 0) else { panic!("it is answered at once") };
        assert_eq!(values(&bytes), expected, "{name}");
    }
}

#[test]
fn a_large_metadata_response_is_reused_only_for_the_same_rights_and_metadata() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), AUTHORIZED);
    speak_as(&mut world, "admin");
    assert_eq!([world.create("flights", 200), world.create("secret", 1)], [0, 0]);
    create(&mut world, vec![creation("User:alice", READ, "flights", ALLOW)]);
    let mut correlation_id = 0;
    let mut topics = |world: &mut World, user, version| {
        speak_as(world, user);
        correlation_id += 1;
        let request = MetadataRequest { topics: None, ..Default::default() };
        let frame = request_frame(&request, version, correlation_id, None).unwrap().into_bytes();
        let bytes = reply(world.send_frame(&frame[4..]));
        assert_eq!(bytes[4..8], correlation_id.to_be_bytes());
        let response = MetadataResponse::from_bytes(&bytes[9..], version).unwrap();
        Vec::from_iter(response.topics.iter().map(|topic| topic.partitions.len()))
    };
    for version in [12, 12, 9] {
        assert_eq!(topics(&mut world, "alice", version), [200]);
        assert_eq!(topics(&mut world, "admin", version), [200, 1]);
    }
    let grown = CreatePartitionsTopic { name: "secret".into(), count: 2, assignments: None };
    world.ask(&CreatePartitionsRequest { topics: vec![grown].into(), ..Default::default() }, 3);
    assert_eq!(topics(&mut world, "admin", 12), [200, 2]);
}

#[test]
fn super_users_are_described_only_by_name_and_to_those_who_may_change_rules() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), AUTHORIZED);
    speak_as(&mut world, "admin");
    let rules = vec![creation("User:*", DESCRIBE_CONFIGS, "", ALLOW), creation("User:alice", ALTER, "", ALLOW)];
    create(&mut world, rules);
    for (user, key, is_shown) in [
        ("alice", Some("ottla.authorizer.super.users"), true),
        ("bob", Some("ottla.authorizer.super.users"), false),
        ("alice", Some("super.users"), false),
        ("alice", None, false),
    ] {
        speak_as(&mut world, user);
        let configuration_keys = key.map(|key| vec![std::borrow::Cow::from(key)].into());
        let resource = DescribeConfigsResource { resource_type: 4, resource_name: "1".into(), configuration_keys };
        let bytes = world.ask(&DescribeConfigsRequest { resources: vec![resource].into(), ..Default::default() }, 4);
        let response = read::<DescribeConfigsResponse<'_>>(&bytes, 4);
        let result = response.results.iter().next().unwrap();
        let has_list = result.configs.iter().any(|entry| entry.value.as_deref() == Some("User:admin;User:node-1"));
        assert_eq!((result.error_code, has_list), (0, is_shown), "{user} {key:?}");
    }
}
