//! The controller refuses partitions that would fill a node's memory.

use ottla_config::memory::Part;
use ottla_metadata::Context;
use ottla_metadata::decide::create_topics::decide_create_topics;
use ottla_wire::create_acls_request::AclCreation;
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::{
    BrokerHeartbeatRequest, CreateAclsRequest, CreateAclsResponse, CreatePartitionsRequest, CreatePartitionsResponse,
    CreateTopicsRequest, CreateTopicsResponse, DescribeLogDirsRequest, DescribeLogDirsResponse, ErrorCode,
    MetadataRequest,
};

use super::{Other, listener};
use crate::world::{World, read};

/// Room for about 1,400 partitions.
const SMALL: &str = "ottla.memory.limit.bytes=33554432\nnum.partitions=2000";

fn topic(name: &str, num_partitions: i32) -> CreatableTopic<'_> {
    CreatableTopic { name: name.into(), num_partitions, replication_factor: 1, ..CreatableTopic::default() }
}

/// Validates a request, and returns the error message of each topic.
fn validate(world: &mut World, topics: Vec<CreatableTopic<'_>>) -> Vec<String> {
    let bytes = world.ask(&CreateTopicsRequest { topics: topics.into(), timeout_ms: 1000, validate_only: true }, 7);
    let response = read::<CreateTopicsResponse<'_>>(&bytes, 7);
    response.topics.iter().map(|topic| topic.error_message.unwrap_or_default().into_owned()).collect()
}

fn add_broker(world: &mut World, broker_id: i32, memory_limit: i64) {
    let other = Other::begin(world, broker_id);
    let (_, broker_epoch) = other.register(world, vec![listener("PLAINTEXT".to_owned(), "h".to_owned())]);
    assert!(!other.beat(world, broker_epoch));
    world.ask(&BrokerHeartbeatRequest { broker_id, broker_epoch, memory_limit, ..Default::default() }, 1);
}

/// Checks that 2,000 partitions are refused by every way to create them, and two are accepted.
fn assert_large_topics_are_refused(world: &mut World) {
    assert_eq!(world.create("a", 2000), ErrorCode::PolicyViolation.code());
    assert_eq!(world.create("a", 2), 0);

    let topics = vec![CreatePartitionsTopic { name: "a".into(), count: 2000, assignments: None }].into();
    let bytes = world.ask(&CreatePartitionsRequest { topics, timeout_ms: 1000, validate_only: false }, 3);
    let response = read::<CreatePartitionsResponse<'_>>(&bytes, 3);
    assert_eq!(response.results.iter().next().unwrap().error_code, ErrorCode::PolicyViolation.code());

    let topics = Some(vec![MetadataRequestTopic { name: Some("b".into()), ..Default::default() }].into());
    world.ask(&MetadataRequest { topics, allow_auto_topic_creation: true, ..Default::default() }, 12);
    world.pass(100);
    assert_eq!(world.node.image().topics.partition_count(), 2);
}

#[test]
fn a_rule_for_topics_binds_every_way_and_is_not_counted_as_a_lack_of_memory() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), &format!("{SMALL}\nottla.topic.policy.partitions.max=2"));
    assert_large_topics_are_refused(world);
    let bytes = world.ask(&DescribeLogDirsRequest { topics: None, include_load: true, ..Default::default() }, 4);
    let response = read::<DescribeLogDirsResponse<'_>>(&bytes, 4);
    assert_eq!(response.memory_parts.iter().find(|part| part.name == "partitions").unwrap().refusals, 0);
}

#[test]
fn every_way_to_create_partitions_stops_at_two_fifths_of_the_limit() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), SMALL);
    assert_large_topics_are_refused(world);

    let bytes = world.ask(&DescribeLogDirsRequest { topics: None, include_load: true, ..Default::default() }, 4);
    let response = read::<DescribeLogDirsResponse<'_>>(&bytes, 4);
    let part = response.memory_parts.iter().find(|part| part.name == "partitions").unwrap();
    assert_eq!((response.memory_limit, part.reserved_bytes, part.refusals), (32 << 20, 20_872, 3));
    assert_eq!(part.budget_bytes.cast_unsigned(), Part::Partitions.share_of(32 << 20));
}

#[test]
fn long_names_and_the_earlier_topics_of_a_request_count_and_internal_topics_are_exempt() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), SMALL);
    let long = "x".repeat(249);
    let topics = [&long, "a", "b", "__consumer_offsets"].map(|name| topic(name, 1000));
    let messages = validate(world, topics.into());
    assert_eq!(Vec::from_iter(messages.iter().map(String::is_empty)), [false, true, false, true]);
    assert!(messages[2].contains("With 1000 more, they would take 18 MiB of the 32 MiB of node 1."), "{messages:?}");
}

#[test]
fn a_controller_without_a_limit_protects_a_broker_that_has_one() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), "");
    add_broker(world, 2, 32 << 20);
    assert_eq!(validate(world, vec![topic("a", 2400)]), [""]);
    assert!(validate(world, vec![topic("a", 2600)])[0].contains("32 MiB of node 2"));
}

#[test]
fn a_new_controller_has_clients_retry_large_requests_until_it_knows_the_limits() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut World::new(folder.path(), SMALL);
    let mut config = (*world.node.config()).clone();
    config.node_id.0 = 9;
    let context = Context {
        image: &world.node.image(),
        config: &config,
        cluster_id: "",
        kraft_version: 1,
        used_percents: &[].into(),
        memory_limits: &[].into(),
    };
    for (partitions, code) in [(1, ErrorCode::None), (2000, ErrorCode::ThrottlingQuotaExceeded)] {
        let decision =
            decide_create_topics(context, &[topic("a", partitions)], true, &|_| false, &mut || 77, &mut |_| Ok(()));
        assert_eq!(decision.reply.unwrap()[0].error_code, code.code());
    }
}

#[test]
fn acls_stop_at_two_fifths_of_the_limit_too() {
    let folder = tempfile::tempdir().unwrap();
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let mut world = World::new(folder.path(), &format!("{SMALL}\n{authorizer}\nallow.everyone.if.no.acl.found=true"));
    let codes = [0..6000, 6000..12_000, 0..6000].map(|topics| {
        let read_rule = |topic: i32| AclCreation {
            resource_type: 2,
            resource_name: topic.to_string().into(),
            resource_pattern_type: 3,
            principal: "User:alice".into(),
            host: "*".into(),
            operation: 3,
            permission_type: 3,
        };
        let bytes = world.ask(&CreateAclsRequest { creations: topics.map(read_rule).collect() }, 3);
        ErrorCode::from_code(read::<CreateAclsResponse<'_>>(&bytes, 3).results.iter().next().unwrap().error_code)
    });
    assert_eq!(codes, [ErrorCode::None, ErrorCode::PolicyViolation, ErrorCode::None]);
}
