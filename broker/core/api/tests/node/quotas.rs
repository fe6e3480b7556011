//! Client quotas: how they are set and described, and what throttled clients get. The tests' client is `ANONYMOUS` with
//! the client id `test`.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_api::audit::AuditEvent;
use ottla_api::{Apis, Audit, Hooks, Listener, ListenerRole};
use ottla_vocabulary::{Duration, Principal};
use ottla_waiting::Runtime;
use ottla_waiting::simulation::Simulated;
use ottla_wire::alter_client_quotas_request::{EntityData, EntryData, OpData};
use ottla_wire::create_partitions_request::CreatePartitionsTopic;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::describe_client_quotas_request::ComponentData;
use ottla_wire::metadata_request::MetadataRequestTopic;
use ottla_wire::*;

use crate::world::{Came, HELD_MS, World, batch, read, reply, values};

/// Builds a request from lines such as `user=alice,client-id key=5 other`. A type without a name is the default, and a
/// key without a value is removed.
pub(crate) fn alteration(lines: &[&'static str]) -> AlterClientQuotasRequest<'static> {
    let pair = |word: &'static str| word.split_once('=').map_or((word, None), |(left, right)| (left, Some(right)));
    let entries = lines.iter().map(|line| {
        let (entity, ops) = line.split_once(' ').unwrap();
        let entity = entity.split_terminator(',').map(pair);
        let entity =
            entity.map(|(kind, name)| EntityData { entity_type: kind.into(), entity_name: name.map(Into::into) });
        let ops = ops.split(' ').map(pair).map(|(key, value)| OpData {
            key: key.into(),
            value: value.map_or(0.0, |value| value.parse().unwrap()),
            remove: value.is_none(),
        });
        EntryData { entity: entity.collect(), ops: ops.collect() }
    });
    AlterClientQuotasRequest { entries: entries.collect(), validate_only: false }
}

/// Builds a request from words such as `user=alice`, `user=` for the default, `user` for any, and `strict`.
pub(crate) fn filter(text: &'static str) -> DescribeClientQuotasRequest<'static> {
    let components = text.split_whitespace().filter(|word| *word != "strict").map(|word| {
        let (kind, match_type, name) = match word.split_once('=') {
            Some((kind, "")) => (kind, 1, None),
            Some((kind, name)) => (kind, 0, Some(name.into())),
            None => (word, 2, None),
        };
        ComponentData { entity_type: kind.into(), match_type, r#match: name }
    });
    DescribeClientQuotasRequest { components: components.collect(), strict: text.ends_with("strict") }
}

/// Alters quotas, and returns the messages of the refusals.
fn alter(world: &mut World, lines: &[&'static str]) -> Vec<String> {
    let bytes = world.ask(&alteration(lines), 1);
    let response = read::<AlterClientQuotasResponse<'_>>(&bytes, 1);
    response.entries.iter().filter_map(|entry| Some(entry.error_message?.into_owned())).collect()
}

/// Returns the sum of the values that a filter selects, or the message of the refusal.
fn describe(world: &mut World, text: &'static str) -> Result<f64, String> {
    let bytes = world.ask(&filter(text), 1);
    let response = read::<DescribeClientQuotasResponse<'_>>(&bytes, 1);
    let entries = response.entries.ok_or_else(|| response.error_message.unwrap().into_owned())?;
    Ok(entries.iter().map(|entry| entry.values.iter().map(|one| one.value).sum::<f64>()).sum())
}

fn world_with(quota: &'static str) -> (tempfile::TempDir, World) {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "");
    assert_eq!(world.create("flights", 1), 0);
    assert_eq!(alter(&mut world, &[quota]), [""; 0]);
    (folder, world)
}

#[test]
fn quotas_are_described_by_filters_and_survive_a_restart() {
    let (folder, mut world) = world_with("user=alice producer_byte_rate=1 consumer_byte_rate=100");
    let lines = [
        "user=alice consumer_byte_rate",
        "user=alice,client-id request_percentage=2",
        "user controller_mutation_rate=4",
        "ip=10.0.0.1 connection_creation_rate=8",
    ];
    assert_eq!(alter(&mut world, &lines), [""; 0]);
    world.ask(&AlterClientQuotasRequest { validate_only: true, ..alteration(&["ip connection_creation_rate=16"]) }, 1);
    drop(world);
    let mut world = World::new(folder.path(), "");
    for (text, expected) in [
        ("", Ok(15.0)),
        ("strict", Ok(0.0)),
        ("user", Ok(7.0)),
        ("user strict", Ok(5.0)),
        ("user=alice", Ok(3.0)),
        ("user=", Ok(4.0)),
        ("user=alice client-id=", Ok(2.0)),
        ("ip", Ok(8.0)),
        ("group", Err("Unsupported entity type group")),
        ("user user=", Err("Entity type user cannot appear more than once in the filter.")),
    ] {
        assert_eq!(describe(&mut world, text), expected.map_err(str::to_owned), "{text}");
    }
    assert!(describe(&mut world, "ip user").is_err());
}

#[test]
fn meaningless_quotas_are_refused_in_kafkas_words_and_change_nothing() {
    let (_folder, mut world) = world_with("user=a producer_byte_rate=1");
    for (line, message) in [
        (" producer_byte_rate=1", "Invalid empty client quota entity"),
        ("group=a producer_byte_rate=1", "Unhandled client quota entity type: group"),
        ("user= producer_byte_rate=1", "Empty user not supported"),
        ("ip,user x=1", "Invalid quota entity combination, IP entity shouldnot be combined with User or ClientId"),
        ("ip=a..b connection_creation_rate=1", "a..b is not a valid IP or resolvable host."),
        ("ip producer_byte_rate=1", "Invalid configuration key producer_byte_rate"),
        (
            "user=a producer_byte_rate=9 connection_creation_rate=1",
            "Invalid configuration key connection_creation_rate",
        ),
        ("user=a request_percentage=0", "Quota request_percentage must be greater than 0"),
        ("user=a request_percentage=NaN", "Quota request_percentage must be a finite number"),
        ("user=a producer_byte_rate=1.5", "producer_byte_rate cannot be a fractional value."),
        ("user=a producer_byte_rate=1e30", "Proposed value for producer_byte_rate is too large for a LONG."),
        ("ip connection_creation_rate=3e9", "Proposed value for connection_creation_rate is too large for an INT."),
        (
            "user=a request_percentage=1 request_percentage",
            "Ignoring duplicate entity ClientQuotaEntity(entries={user=a})",
        ),
    ] {
        assert_eq!(alter(&mut world, &[line]), [message]);
    }
    assert_eq!(describe(&mut world, ""), Ok(1.0));
}

#[test]
fn a_producer_that_obeys_its_throttle_gets_its_rate_whatever_its_acks() {
    for acks in [0, 1] {
        let (_folder, mut world) = world_with("client-id=test producer_byte_rate=10000");
        let (records, start) = (batch(&[&"x".repeat(4900)], None), world.now.instant);
        for _ in 0..200 {
            if let Came::Reply(bytes) = world.send_batch("flights", &records, acks) {
                assert_eq!(read::<ProduceResponse<'_>>(&bytes, 13).throttle_time_ms as u32, world.mute_ms);
            }
            world.pass(world.mute_ms.into());
        }
        // A megabyte, less the burst of ten seconds.
        let seconds = world.now.instant.since(start).as_secs();
        assert!((85..=105).contains(&seconds), "{seconds} s with acks={acks}");
        alter(&mut world, &["client-id=test producer_byte_rate", "client-id=other producer_byte_rate=1"]);
        world.send_batch("flights", &records, acks);
        assert_eq!(world.mute_ms, HELD_MS);
    }
}

fn world_sharing(limit: &str) -> (tempfile::TempDir, World) {
    let folder = tempfile::tempdir().unwrap();
    let settings = format!(
        "client.quota.callback.class=io.strimzi.kafka.quotas.StaticQuotaCallback\nclient.quota.callback.static.{limit}\n\
         client.quota.callback.static.excluded.principal.name.list=User:admin"
    );
    let mut world = World::new(folder.path(), &settings);
    assert_eq!(world.create("flights", 1), 0);
    (folder, world)
}

#[test]
fn producers_share_a_rate_unless_they_are_excluded_and_keep_their_own_quotas() {
    let (_folder, mut world) = world_sharing("produce=1000");
    let throttle_seconds = |world: &mut World, user| {
        world.peer.principal = Principal::new("User", user);
        assert_eq!(world.produce("flights", &batch(&[&"x".repeat(6000)], None), 1).unwrap().0, ErrorCode::None);
        world.mute_ms / 1000
    };
    assert_eq!(["admin", "alice", "bob", "admin"].map(|user| throttle_seconds(&mut world, user)), [0, 0, 2, 0]);
    world.pass(11_000);
    alter(&mut world, &["user=alice producer_byte_rate=400", "user=bob producer_byte_rate=1000000"]);
    assert_eq!(["alice", "bob"].map(|user| throttle_seconds(&mut world, user)), [5, 2]);
}

#[test]
fn consumers_share_a_rate_and_small_fetches_do_not_starve_large_ones() {
    let (_folder, mut world) = world_sharing("fetch=10000");
    for size in [99_000, 2000] {
        world.produce("flights", &batch(&[&"x".repeat(size)], None), -1).unwrap();
    }
    let mut received = [0, 0];
    for _ in 0..200 {
        for (offset, user) in [(1, "small"), (0, "large")] {
            world.peer.principal = Principal::new("User", user);
            let bytes = reply(world.fetch("flights", offset, (0, -1), 0));
            received[offset as usize] += values(&bytes).unwrap().concat().len();
        }
        world.pass(1000);
    }
    let [large, small] = received;
    assert!(0 < small && small < large && (1_700_000..2_300_000).contains(&(large + small)), "{received:?}");
}

#[test]
fn a_throttled_fetch_is_empty_and_its_session_loses_nothing() {
    let (_folder, mut world) = world_with("user consumer_byte_rate=1000");
    let texts = ["a", "b", "c"].map(|letter| letter.repeat(6000));
    for text in &texts {
        world.produce("flights", &batch(&[text], None), -1).unwrap();
    }
    let fetch = |world: &mut World, offset, session| {
        let bytes = reply(world.fetch("flights", offset, session, 0));
        let response = read::<FetchResponse<'_>>(&bytes, 17);
        assert_eq!(response.throttle_time_ms as u32, world.mute_ms);
        assert_eq!(response.responses.is_empty(), HELD_MS < world.mute_ms);
        (response.session_id, values(&bytes).unwrap())
    };
    // All three batches would be more than the burst.
    let (session, first) = fetch(&mut world, 0, (0, 0));
    assert_eq!(first, texts[..1]);
    assert_eq!(fetch(&mut world, 1, (session, 1)), (session, vec![]));
    assert!((2000..2500).contains(&world.mute_ms), "{} ms", world.mute_ms);
    assert_eq!(fetch(&mut world, 1, (0, 0)), (0, vec![]), "a throttled fetch begins no session");
    assert_eq!(world.node.metrics().sessions.0, 1);

    world.pass(11_000);
    let unchanged = FetchRequest { max_bytes: 1 << 20, session_id: session, session_epoch: 2, ..Default::default() };
    assert_eq!(values(&world.ask(&unchanged, 17)).unwrap(), texts[1..2]);
}

#[test]
fn a_throttled_fetch_does_not_use_up_the_turn_of_a_partition() {
    let (_folder, mut world) = world_with("user consumer_byte_rate=1000");
    assert_eq!(world.create("hotels", 1), 0);
    let topics = ["flights", "hotels"].map(|name| {
        world.produce(name, &batch(&[&name.repeat(1000)], None), -1).unwrap();
        let partition = fetch_request::FetchPartition { partition_max_bytes: 1 << 20, ..Default::default() };
        fetch_request::FetchTopic {
            topic_id: world.topic_id(name),
            partitions: vec![partition].into(),
            ..Default::default()
        }
    });
    let mut request =
        FetchRequest { max_bytes: 1 << 20, session_epoch: 0, topics: topics.to_vec().into(), ..Default::default() };
    let mut served = Vec::new();
    // The burst has room for one batch, so every second fetch is throttled.
    for epoch in 1..=6 {
        let bytes = world.ask(&request, 17);
        let response = read::<FetchResponse<'_>>(&bytes, 17);
        for topic in &response.responses {
            let records = topic.partitions.iter().next().unwrap().records;
            served.extend(matches!(records, Some(Records::Bytes([_, ..]))).then_some(topic.topic_id));
        }
        (request.session_id, request.session_epoch) = (response.session_id, epoch);
        if response.responses.is_empty() {
            world.pass(11_000);
        }
    }
    assert_eq!(served, [0, 1, 0].map(|index| topics[index].topic_id));
}

#[test]
fn a_batch_larger_than_the_burst_is_delivered_and_paid_for_afterwards() {
    let (_folder, mut world) = world_with("user consumer_byte_rate=1000");
    let text = "x".repeat(50_000);
    for _ in 0..2 {
        world.produce("flights", &batch(&[&text], None), -1).unwrap();
    }
    let fetch = |world: &mut World, offset| values(&reply(world.fetch("flights", offset, (0, -1), 0))).unwrap().len();
    assert_eq!((fetch(&mut world, 0), fetch(&mut world, 1)), (1, 0));
    assert!((39_000..40_000).contains(&world.mute_ms), "{} ms", world.mute_ms);
    world.pass(30_000);
    assert_eq!(fetch(&mut world, 1), 0, "the debt outlasts the windows");
    world.pass(world.mute_ms.into());
    assert_eq!(fetch(&mut world, 1), 1);
}

#[test]
fn fetch_responses_without_records_count_towards_the_byte_rate() {
    let (_folder, mut world) = world_with("user consumer_byte_rate=100");
    let mut poll = || {
        assert_eq!(values(&reply(world.fetch("flights", 0, (0, -1), 0))), Ok(vec![]));
        world.mute_ms
    };
    assert_eq!(poll(), HELD_MS);
    // The burst is 1,000 bytes, and each response has more than 50.
    assert!((0..30).any(|_| HELD_MS < poll()));
}

/// Sends a request that appears to take `millis`, by advancing the clock past its arrival time.
fn ask_slowly<'a>(world: &mut World, request: &impl Message<'a>, version: i16, millis: u64) {
    world.runtime.pass(world.now.instant + Duration::from_millis(millis));
    world.send(request, version);
    world.pass(millis);
}

#[test]
fn request_time_is_throttled_by_at_most_a_window_and_never_between_nodes() {
    let (_folder, mut world) = world_with("user request_percentage=1");
    let (metadata, mut of_follower) = (MetadataRequest::default(), FetchRequest::default());
    of_follower.replica_state.replica_id = 2;
    world.produce("flights", &batch(&["a"], None), -1).unwrap();
    assert!(matches!(world.fetch("flights", 1, (0, -1), 500), Came::Later(_)));
    world.pass(600);
    ask_slowly(&mut world, &of_follower, 17, 500);
    world.ask(&metadata, 12);
    assert_eq!(world.mute_ms, HELD_MS, "neither waiting nor replication counts");

    ask_slowly(&mut world, &metadata, 12, 500);
    let exempt = Duration::from_nanos(world.node.usage.exempt_nanos.load(Ordering::Relaxed));
    assert_eq!(exempt.as_millis(), 500, "only the follower's fetch is exempt");
    assert_eq!(read::<MetadataResponse<'_>>(&world.ask(&metadata, 12), 12).throttle_time_ms, 1000);
    assert_eq!((values(&reply(world.fetch("flights", 0, (0, -1), 0))), world.mute_ms), (Ok(vec![]), 1000));
    assert_eq!((world.produce("flights", &batch(&["b"], None), 0), world.mute_ms), (None, HELD_MS));
    world.ask(&of_follower, 17);
    assert_eq!(world.mute_ms, HELD_MS);
    world.peer.listener = Arc::new(Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller });
    world.ask(&BrokerHeartbeatRequest::default(), 1);
    assert_eq!(world.mute_ms, HELD_MS);
}

/// Makes each authorization take half a second.
struct Slow(Simulated);

impl Audit for Slow {
    fn note(&self, _judged: &AuditEvent<'_>) {
        self.0.pause(self.0.now().instant + Duration::from_millis(500));
    }
}

#[test]
fn time_on_the_controllers_thread_counts_as_request_time() {
    let (_folder, mut world) = world_with("user request_percentage=1");
    let hooks = Hooks { audit: Box::new(Slow(world.runtime.clone())), throttle_ms_min: HELD_MS, ..Hooks::default() };
    world.apis = Apis::new(Arc::clone(&world.node), hooks);
    world.ask(&ListPartitionReassignmentsRequest::default(), 0);
    assert_eq!(world.mute_ms, HELD_MS);
    world.now = world.runtime.now();
    world.ask(&MetadataRequest::default(), 12);
    assert_eq!(world.mute_ms, 1000);
}

/// Creates topics of 15 partitions. Returns their error codes and the throttle time.
fn create(world: &mut World, names: &[&'static str], version: i16) -> (Vec<ErrorCode>, i32) {
    let topics = names.iter().map(|name| CreatableTopic {
        name: (*name).into(),
        num_partitions: 15,
        replication_factor: 1,
        ..Default::default()
    });
    let bytes =
        world.ask(&CreateTopicsRequest { topics: topics.collect(), timeout_ms: 1000, validate_only: false }, version);
    let response = read::<CreateTopicsResponse<'_>>(&bytes, version);
    assert_eq!(response.throttle_time_ms as u32, world.mute_ms);
    (response.topics.iter().map(|topic| ErrorCode::from_code(topic.error_code)).collect(), response.throttle_time_ms)
}

#[test]
fn a_reserved_principal_has_no_quota() {
    let folder = tempfile::tempdir().unwrap();
    let mut world = World::new(folder.path(), "ottla.reserved.principals=User:ANONYMOUS");
    assert_eq!(alter(&mut world, &["user controller_mutation_rate=1"]), [""; 0]);
    assert_eq!(create(&mut world, &["a", "b"], 6).0, [ErrorCode::None; 2]);
}

#[test]
fn mutations_in_debt_are_refused_to_new_clients_and_delay_old_ones() {
    let (_folder, mut world) = world_with("user=ANONYMOUS controller_mutation_rate=1");
    let (done, refused) = (ErrorCode::None, ErrorCode::ThrottlingQuotaExceeded);
    // The bucket holds 11 tokens.
    assert_eq!(create(&mut world, &["a", "b"], 6), (vec![done, refused], 4000));
    assert_eq!(create(&mut world, &["b"], 5), (vec![done], 19_000));
    for (version, code, throttle_ms) in [(3, refused, 19_000), (2, done, 20_000)] {
        let topics = vec![CreatePartitionsTopic { name: "a".into(), count: 16, assignments: None }].into();
        let bytes = world.ask(&CreatePartitionsRequest { topics, timeout_ms: 1000, validate_only: false }, version);
        let result = read::<CreatePartitionsResponse<'_>>(&bytes, version).results.iter().next().unwrap();
        assert_eq!((result.error_code, world.mute_ms), (code.code(), throttle_ms));
    }
    for (version, code, throttle_ms) in [(5, refused, 20_000), (4, done, 36_000)] {
        let request =
            DeleteTopicsRequest { topic_names: vec!["a".into()].into(), timeout_ms: 1000, ..Default::default() };
        let bytes = world.ask(&request, version);
        let result = read::<DeleteTopicsResponse<'_>>(&bytes, version).responses.iter().next().unwrap();
        assert_eq!((result.error_code, world.mute_ms), (code.code(), throttle_ms));
    }

    // Brokers create the coordinators' topics through the controller listener, as the same user.
    let client = world.peer.clone();
    world.peer.listener = Arc::new(Listener { name: "CONTROLLER".to_owned(), role: ListenerRole::Controller });
    assert_eq!(create(&mut world, &["internal"], 7), (vec![done], HELD_MS as i32));
    world.peer = client;

    let topics = vec![MetadataRequestTopic { name: Some("automatic".into()), ..Default::default() }];
    let metadata =
        MetadataRequest { topics: Some(topics.into()), allow_auto_topic_creation: true, ..Default::default() };
    for is_created in [false, true] {
        world.ask(&metadata, 12);
        world.pass(36_000);
        assert_eq!(world.node.image().topics.by_text("automatic").is_some(), is_created);
    }
}
