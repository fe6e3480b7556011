//! Requests that name very many topics or partitions are served where the memory allows it, and get an error elsewhere.

mod requests;

use std::sync::Arc;

use ottla_api::served::is_served;
use ottla_api::{Answer, ENTRY_BYTES, ErrorCounts, Listener, ListenerRole, Purpose};
use ottla_config::memory::Part;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::*;

use self::requests::{Topic, Width};
use crate::world::{Came, World, batch, read};

const SETTINGS: &str =
    "auto.create.topics.enable=false\noffsets.topic.num.partitions=1\ntransaction.state.log.num.partitions=1";

/// Starts a node whose coordinators run.
fn start(folder: &tempfile::TempDir, more: &str) -> World {
    let mut world = World::new(folder.path(), &format!("{SETTINGS}\n{more}"));
    for (key_type, key) in [(0, "readers"), (1, "readers"), (2, "readers:AAAAAAAAAAAAAAAAAAAAAQ:0")] {
        world.send(
            &FindCoordinatorRequest { key_type, coordinator_keys: vec![key.into()].into(), ..Default::default() },
            6,
        );
        world.pass(1000);
    }
    world
}

/// Sends a request to a listener that serves it. Returns the error codes of its response, or why it got none.
fn send(world: &mut World, api: ApiKey, frame: &[u8]) -> Result<ErrorCounts, String> {
    let listener = match is_served(api, ListenerRole::Broker) {
        true => Listener { name: "PLAINTEXT".to_owned(), role: ListenerRole::Broker },
        false => Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller },
    };
    world.peer.listener = Arc::new(listener);
    let answer = world.runtime.start(world.apis.handle(world.now, &world.peer, frame).get());
    for _ in 0..600 {
        world.pass(100);
        match answer.take() {
            Some(Answer::Reply(reply)) => return Ok(reply.errors),
            Some(other) => return Err(format!("{other:?}")),
            None => {}
        }
    }
    Err("no answer within a minute".to_owned())
}

/// Asserts that every API serves this width. A handler that takes quadratic time would not finish.
fn assert_served(width: &Width) {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, mut failures) = (start(&folder, "ottla.memory.limit.bytes=2147483648"), Vec::new());
    requests::each(width, |api, versions, encode| {
        // Reassignments have a limit of their own, because they must fit into one batch of the metadata log.
        let is_refusal = |(code, _)| code == ErrorCode::PolicyViolation && api != ApiKey::AlterPartitionReassignments;
        match send(&mut world, api, &encode(*versions.end())) {
            Ok(errors) if !errors.iter().any(is_refusal) => {}
            outcome => failures.push(format!("{api:?} {versions:?}: {outcome:?}")),
        }
    });
    assert!(failures.is_empty(), "{failures:#?}");
    assert_eq!(world.node.view().usage(Part::Responses).refusals(), 0);
}

#[test]
fn every_api_serves_200_000_partitions() {
    assert_served(&Width::unknown(200, 1000));
}

/// A topic takes longer than a partition, so a smaller number keeps the test quick.
#[test]
fn every_api_serves_30_000_topics() {
    assert_served(&Width::unknown(30_000, 1));
}

#[test]
fn a_produce_serves_200_000_topics() {
    let folder = tempfile::tempdir().unwrap();
    let one = batch(&[""], None);
    let partition_data: Array<'_, _> =
        vec![PartitionProduceData { index: 0, records: Some(Records::Bytes(&one)) }].into();
    let topic =
        |Topic { name, .. }| TopicProduceData { name, partition_data: partition_data.clone(), ..Default::default() };
    let topic_data = Width::unknown(200_000, 1).topics.into_iter().map(topic).collect();
    let request = ProduceRequest { acks: 1, topic_data, ..Default::default() };
    let frame = frame::request_frame(&request, 12, 5, None).unwrap().into_bytes();
    let errors = send(&mut start(&folder, ""), ApiKey::Produce, &frame[4..]).unwrap();
    assert!(errors.iter().eq([(ErrorCode::UnknownTopicOrPartition, 200_000)]));
}

#[test]
fn a_request_beyond_the_memory_limit_gets_an_error_in_every_version() {
    let folder = tempfile::tempdir().unwrap();
    let (mut world, mut failures) = (start(&folder, "ottla.memory.limit.bytes=33554432"), Vec::new());
    let mut count = 0;
    requests::each(&Width::unknown(8200, 1), |api, versions, encode| {
        for version in versions {
            count += 1;
            match send(&mut world, api, &encode(version)) {
                Ok(errors) if errors.iter().any(|(code, _)| code == ErrorCode::PolicyViolation) => {}
                outcome => failures.push(format!("{api:?} {version}: {outcome:?}")),
            }
        }
    });
    assert!(failures.is_empty(), "{failures:#?}");
    assert_eq!(world.node.view().usage(Part::Responses).refusals(), count);
}

#[test]
fn a_request_takes_about_the_memory_that_it_reserves() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(&folder, "");
    for width in [Width::unknown(4, 1000), Width::unknown(4000, 1)] {
        requests::each(&width, |api, versions, encode| {
            let frame = encode(*versions.end());
            // A short fetch is not counted, and the rest have only four entries.
            let Some((_, reserved)) = world.apis.width(&frame) else {
                return assert!(frame.len() < if api == ApiKey::Fetch { 32 << 10 } else { 200 }, "{api:?}");
            };
            let peak = allocation_counter::measure(|| drop(send(&mut world, api, &frame))).bytes_max as usize;
            assert!(peak <= reserved + reserved / 8, "{api:?} took {peak} bytes, and reserved {reserved}");
        });
    }
}

#[test]
fn a_wide_fetch_reserves_memory_whoever_claims_to_send_it() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path(), "");
    let topic = fetch_request::ForgottenTopic { partitions: (0..10_000).collect(), ..Default::default() };
    for (replica_id, purpose) in [(-1, Purpose::Consumption), (2, Purpose::Replication)] {
        let forgotten_topics_data = vec![topic.clone()].into();
        let request = FetchRequest { replica_id, forgotten_topics_data, ..Default::default() };
        let frame = frame::request_frame(&request, 12, 5, None).unwrap().into_bytes().split_off(4);
        assert_eq!(world.apis.width(&frame), Some((purpose, 10_001 * 2 * ENTRY_BYTES)));
    }
}

#[test]
fn an_election_reserves_memory_for_the_names_that_it_quotes_and_has_a_limit_of_its_own() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(&folder, "");
    let election = |name_bytes, partitions| {
        let (topic, partitions) = ("a".repeat(name_bytes).into(), (0..partitions).collect());
        let topic_partitions = Some(vec![elect_leaders_request::TopicPartitions { topic, partitions }].into());
        let request = ElectLeadersRequest { topic_partitions, ..Default::default() };
        frame::request_frame(&request, 2, 5, None).unwrap().into_bytes().split_off(4)
    };
    for frame in [election(64, 4000), election(249, 4000)] {
        let (_, reserved) = world.apis.width(&frame).unwrap();
        let peak = allocation_counter::measure(|| drop(send(&mut world, ApiKey::ElectLeaders, &frame))).bytes_max;
        assert!(peak as usize <= reserved + reserved / 8, "it took {peak} bytes, and reserved {reserved}");
    }
    let errors = send(&mut world, ApiKey::ElectLeaders, &election(1, 250_000)).unwrap();
    assert!(errors.iter().eq([(ErrorCode::PolicyViolation, 1)]));
}

#[test]
fn resources_whose_keys_match_nothing_fill_a_description_too() {
    let folder = tempfile::tempdir().unwrap();
    let group = describe_configs_request::DescribeConfigsResource {
        resource_type: 32,
        resource_name: "readers".into(),
        configuration_keys: Some(vec!["unknown".into()].into()),
    };
    let request = DescribeConfigsRequest { resources: vec![group; 8200].into(), ..Default::default() };
    let frame = frame::request_frame(&request, 4, 5, None).unwrap().into_bytes();
    let errors = send(&mut start(&folder, ""), ApiKey::DescribeConfigs, &frame[4..]).unwrap();
    assert!(errors.iter().any(|count| count == (ErrorCode::PolicyViolation, 8)), "{errors:?}");
}

#[test]
fn a_forwarded_request_reserves_memory_and_a_false_count_reserves_none() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(&folder, "");
    let request = DeleteGroupsRequest { groups_names: vec!["a".into(); 10_000].into() };
    let mut frame = frame::request_frame(&request, 0, 5, None).unwrap().into_bytes().split_off(4);
    let envelope = EnvelopeRequest { request_data: frame.as_slice().into(), ..Default::default() };
    let envelope = frame::request_frame(&envelope, 0, 5, None).unwrap().into_bytes();
    assert_eq!(world.apis.width(&frame), Some((Purpose::Other, 10_000 * ENTRY_BYTES)));
    assert_eq!(world.apis.width(&envelope[4..]), Some((Purpose::Forwarding, 10_000 * ENTRY_BYTES)));

    for count in [10_001, i32::MAX] {
        frame[10..14].copy_from_slice(&count.to_be_bytes());
        assert_eq!(world.apis.width(&frame), None);
        let peak = allocation_counter::measure(|| assert!(matches!(world.send_frame(&frame), Came::Close(_))));
        assert!(peak.bytes_max < 4096, "{peak:?}");
    }
}

#[test]
fn a_refusal_that_would_exceed_the_limit_itself_closes_the_connection() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = start(&folder, "ottla.memory.limit.bytes=33554432");
    let request = DescribeGroupsRequest { groups: vec!["".into(); 100_000].into(), ..Default::default() };
    let frame = frame::request_frame(&request, 5, 5, None).unwrap().into_bytes();
    let peak = allocation_counter::measure(|| {
        let Came::Close(reason) = world.send_frame(&frame[4..]) else { panic!("it was answered") };
        assert!(reason.to_string().contains("ottla.memory.limit.bytes"), "{reason}");
    });
    assert!(peak.bytes_max < 4096, "{peak:?}");
}

#[test]
fn the_replicas_in_a_registration_count_for_a_sixteenth() {
    let folder = tempfile::tempdir().unwrap();
    let world = World::new(folder.path(), "");
    for (replicas, expected) in [(32_000, None), (160_000, Some((Purpose::Other, 10_000 * ENTRY_BYTES)))] {
        let topic =
            broker_registration_request::HeldTopic { partitions: (0..replicas).collect(), ..Default::default() };
        let request = BrokerRegistrationRequest { held_topics: Some(vec![topic].into()), ..Default::default() };
        let frame = frame::request_frame(&request, 4, 5, None).unwrap().into_bytes();
        assert_eq!(world.apis.width(&frame[4..]), expected);
    }
}

/// Returns the response to a request that is refused at once.
fn refusal<'a, M: Message<'a>>(world: &mut World, request: &M, version: i16) -> Vec<u8> {
    let Came::Reply(bytes) = world.send(request, version) else { panic!("API {} has not responded", M::KEY) };
    bytes
}

#[test]
fn a_refusal_has_the_form_that_its_api_and_version_allow() {
    let folder = tempfile::tempdir().unwrap();
    let world = &mut start(&folder, "ottla.memory.limit.bytes=33554432");
    let code = ErrorCode::PolicyViolation.code();

    let request = DescribeQuorumRequest { topics: vec![Default::default(); 8200].into() };
    assert_eq!(read::<DescribeQuorumResponse<'_>>(&refusal(world, &request, 0), 0).error_code, code);

    let request =
        AddPartitionsToTxnRequest { transactions: vec![Default::default(); 8200].into(), ..Default::default() };
    assert_eq!(read::<AddPartitionsToTxnResponse<'_>>(&refusal(world, &request, 4), 4).error_code, code);

    let request = DescribeLogDirsRequest { topics: Some(vec![Default::default(); 8200].into()), ..Default::default() };
    assert!(matches!(world.send(&request, 2), Came::Close(_)), "this version has no error code");

    let request =
        DescribeUserScramCredentialsRequest { users: Some(vec![Default::default(); 8200].into()), include_keys: false };
    let bytes = refusal(world, &request, 0);
    let reason = read::<DescribeUserScramCredentialsResponse<'_>>(&bytes, 0).error_message.unwrap();
    assert!(reason.contains("ottla.memory.limit.bytes"), "{reason}");

    let request = MetadataRequest { topics: Some(vec![Default::default(); 8200].into()), ..Default::default() };
    assert_eq!(read::<MetadataResponse<'_>>(&refusal(world, &request, 12), 12).brokers.len(), 1);

    let (deletions, upsertions) = (vec![Default::default(); 8000].into(), vec![Default::default(); 200].into());
    let bytes = refusal(world, &AlterUserScramCredentialsRequest { deletions, upsertions }, 0);
    let results = read::<AlterUserScramCredentialsResponse<'_>>(&bytes, 0).results;
    assert!(results.iter().map(|result| result.error_code).eq(vec![code; 8200]));

    let user = alter_client_quotas_request::EntityData { entity_type: "user".into(), entity_name: Some("a".into()) };
    let entry = alter_client_quotas_request::EntryData { entity: vec![user].into(), ..Default::default() };
    let bytes =
        refusal(world, &AlterClientQuotasRequest { entries: vec![entry; 4100].into(), validate_only: false }, 1);
    let last = read::<AlterClientQuotasResponse<'_>>(&bytes, 1).entries.iter().nth(4099).unwrap();
    assert_eq!((last.error_code, last.entity.iter().next().unwrap().entity_name), (code, Some("a".into())));
}
