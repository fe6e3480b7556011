//! Clients against scripted brokers that fail in ways that are hard to provoke in real ones.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU16, Ordering};
use std::time::{Duration, Instant};

use crate::scripted::Asked;
use ottla_client::{
    Admin, ClientError, Consumer, ConsumerSettings, GroupConsumer, GroupSettings, Login, NewRecord, NewTopic, Producer,
    SaslMechanism, Secret, Settings, SharedProducer, Start,
};
use ottla_records::{BatchBuilder, BatchHeader, BatchOptions};
use ottla_vocabulary::{LeaderEpoch, Offset, Timestamp};
use ottla_wire::consumer_protocol_assignment::{ConsumerProtocolAssignment, TopicPartition};
use ottla_wire::fetch_response::{EpochEndOffset, FetchResponse, FetchableTopicResponse, PartitionData};
use ottla_wire::metadata_response::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use ottla_wire::offset_fetch_response::{OffsetFetchResponse, OffsetFetchResponsePartition, OffsetFetchResponseTopic};
use ottla_wire::produce_response::{PartitionProduceResponse, ProduceResponse, TopicProduceResponse};
use ottla_wire::{
    ApiKey, ErrorCode, FetchRequest, FindCoordinatorResponse, HeartbeatResponse, InitProducerIdResponse,
    JoinGroupResponse, Message, OffsetFetchRequest, ProduceRequest, Records, SaslAuthenticateResponse,
    SaslHandshakeResponse, SyncGroupResponse, Writer,
};
use tokio::sync::{Notify, mpsc};

/// The timeout of every wait.
const DEADLINE: Duration = Duration::from_secs(60);
const HOST: &str = "127.0.0.1";

fn bootstrap(port: u16) -> [String; 1] {
    [format!("{HOST}:{port}")]
}

#[tokio::test]
async fn a_member_leaves_a_silent_coordinator_for_the_next_one() {
    // The port that FindCoordinator returns.
    let port = Arc::new(AtomicU16::new(0));
    let find = |asked: &Asked, port: &AtomicU16| {
        let port = port.load(Ordering::Relaxed).into();
        asked.answer(&FindCoordinatorResponse { host: HOST.into(), port, ..Default::default() })
    };
    let joined = Arc::new(Notify::new());
    let (known, seen) = (Arc::clone(&port), Arc::clone(&joined));
    let next = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::FindCoordinator => find(asked, &known),
        ApiKey::JoinGroup => {
            seen.notify_one();
            None
        }
        api => panic!("{api:?}"),
    });
    let next = next.await;
    let known = Arc::clone(&port);
    let silent = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::FindCoordinator => find(asked, &known),
        ApiKey::JoinGroup => {
            known.store(next, Ordering::Relaxed);
            None
        }
        api => panic!("{api:?}"),
    });
    let silent = silent.await;
    port.store(silent, Ordering::Relaxed);

    let settings = GroupSettings { heartbeat: Duration::from_millis(10), ..GroupSettings::default() };
    let _member = GroupConsumer::join(&bootstrap(silent), settings, "readers", &["flights"]);
    tokio::time::timeout(DEADLINE, joined.notified()).await.expect("the member joins at the next coordinator");
}

#[tokio::test]
async fn a_member_finds_its_coordinator_although_the_first_bootstrap_broker_is_silent() {
    let joined = Arc::new(Notify::new());
    let (seen, port) = (Arc::clone(&joined), Arc::new(AtomicU16::new(0)));
    let known = Arc::clone(&port);
    let coordinator = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::FindCoordinator => {
            let port = known.load(Ordering::Relaxed).into();
            asked.answer(&FindCoordinatorResponse { host: HOST.into(), port, ..Default::default() })
        }
        _ => {
            seen.notify_one();
            None
        }
    });
    port.store(coordinator.await, Ordering::Relaxed);
    let silent = crate::scripted::broker(|_| None).await;
    let addresses = [bootstrap(silent), bootstrap(port.load(Ordering::Relaxed))].concat();
    let _member = GroupConsumer::join(&addresses, GroupSettings::default(), "readers", &["flights"]);
    tokio::time::timeout(DEADLINE, joined.notified()).await.expect("the member joins");
}

#[tokio::test]
async fn a_member_that_loses_its_right_to_the_group_reports_it() {
    const DENIED: ErrorCode = ErrorCode::GroupAuthorizationFailed;
    let has_joined = Arc::new(AtomicBool::new(false));
    let coordinator = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::JoinGroup => {
            let error_code = if has_joined.swap(true, Ordering::Relaxed) { DENIED.code() } else { 0 };
            asked.answer(&JoinGroupResponse { error_code, member_id: "member".into(), ..Default::default() })
        }
        ApiKey::SyncGroup => asked.answer(&SyncGroupResponse::default()),
        ApiKey::Heartbeat => asked.answer(&HeartbeatResponse { error_code: DENIED.code(), ..Default::default() }),
        api => panic!("{api:?}"),
    });
    let port = coordinator.await.into();
    let found =
        move |asked: &Asked| asked.answer(&FindCoordinatorResponse { host: HOST.into(), port, ..Default::default() });
    let bootstrap = bootstrap(crate::scripted::broker(found).await);
    let mut member = GroupConsumer::join(&bootstrap, GroupSettings::default(), "readers", &["flights"]);
    let read = tokio::time::timeout(DEADLINE, member.next()).await.expect("an error in time");
    assert!(matches!(read, Err(ClientError::Refused { code: DENIED, .. })), "{read:?}");
}

/// A batch of one record.
fn batch(offset: i64, epoch: i32, value: &str) -> Vec<u8> {
    let options = BatchOptions {
        base_offset: Offset(offset),
        partition_leader_epoch: LeaderEpoch(epoch),
        ..BatchOptions::default()
    };
    let mut builder = BatchBuilder::new(options);
    builder.push(Timestamp(5), None, Some(value.as_bytes()), &[]);
    builder.finish().unwrap()
}

/// Answers that the broker at this port leads the only partition of `flights`, in epoch 3.
fn metadata(asked: &Asked, port: &AtomicU16) -> Option<Vec<u8>> {
    metadata_of(asked, &[port.load(Ordering::Relaxed)])
}

/// Like [`metadata`], with brokers 1, 2 and so on at these ports.
fn metadata_of(asked: &Asked, ports: &[u16]) -> Option<Vec<u8>> {
    let brokers = ports.iter().zip(1..).map(|(port, node_id)| MetadataResponseBroker {
        node_id,
        host: HOST.into(),
        port: i32::from(*port),
        ..Default::default()
    });
    let partition = MetadataResponsePartition { leader_id: 1, leader_epoch: 3, ..Default::default() };
    let topic = MetadataResponseTopic {
        name: Some("flights".into()),
        partitions: vec![partition].into(),
        ..Default::default()
    };
    let (brokers, topics) = (brokers.collect(), vec![topic].into());
    asked.answer(&MetadataResponse { brokers, topics, ..Default::default() })
}

#[tokio::test]
async fn producers_and_consumers_wait_for_their_throttle_time() {
    const THROTTLE: Duration = Duration::from_millis(100);
    let throttle_time_ms = THROTTLE.as_millis() as i32;
    let port = Arc::new(AtomicU16::new(0));
    let (known, (arrived, mut arrivals)) = (Arc::clone(&port), mpsc::unbounded_channel());
    let leader = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::Metadata => metadata(asked, &known),
        ApiKey::InitProducerId => asked.answer(&InitProducerIdResponse { producer_id: 1, ..Default::default() }),
        ApiKey::Produce => {
            arrived.send(Instant::now()).ok()?;
            let partition_responses = vec![Default::default()].into();
            let topic = TopicProduceResponse { name: "flights".into(), partition_responses, ..Default::default() };
            asked.answer(&ProduceResponse { throttle_time_ms, responses: vec![topic].into(), ..Default::default() })
        }
        ApiKey::Fetch => {
            arrived.send(Instant::now()).ok()?;
            asked.answer(&FetchResponse { throttle_time_ms, ..Default::default() })
        }
        api => panic!("{api:?}"),
    });
    port.store(leader.await, Ordering::Relaxed);
    let bootstrap = bootstrap(port.load(Ordering::Relaxed));
    let mut producer = Producer::connect(&bootstrap, Default::default()).await.unwrap();
    for _ in 0..2 {
        producer.send("flights", &[NewRecord::default()]).await.unwrap();
    }
    let starts = BTreeMap::from([(("flights".to_owned(), 0), Start::At(Offset(0)))]);
    let _consumer = Consumer::read(&bootstrap, Default::default(), starts).await.unwrap();
    let mut next = async || tokio::time::timeout(DEADLINE, arrivals.recv()).await.unwrap().unwrap();
    for client in ["producer", "consumer"] {
        let (first, second) = (next().await, next().await);
        assert!(first + THROTTLE <= second, "the {client} waited {:?}", second - first);
    }
}

/// The failed batch may have been written. The broker would then discard other records with its sequence number.
#[tokio::test]
async fn a_producer_does_not_reuse_the_sequence_numbers_of_a_failed_send() {
    let (port, next_id) = (Arc::new(AtomicU16::new(0)), Arc::new(AtomicI64::new(1)));
    let (known, (arrived, mut arrivals)) = (Arc::clone(&port), mpsc::unbounded_channel());
    let leader = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::Metadata => metadata(asked, &known),
        ApiKey::InitProducerId => {
            let producer_id = next_id.fetch_add(1, Ordering::Relaxed);
            asked.answer(&InitProducerIdResponse { producer_id, ..Default::default() })
        }
        ApiKey::Produce => {
            let request: ProduceRequest<'_> = asked.read();
            let topic = request.topic_data.iter().next().unwrap();
            let records = topic.partition_data.iter().next().unwrap().records;
            let Some(Records::Bytes(bytes)) = records else { panic!("the request has no batch") };
            let header = BatchHeader::parse(bytes).unwrap();
            arrived.send((header.producer_id.0, header.base_sequence.0)).ok()?;
            let error_code = if header.base_sequence.0 == 1 { ErrorCode::UnknownServerError.code() } else { 0 };
            let partition_responses = vec![PartitionProduceResponse { error_code, ..Default::default() }].into();
            let topic = TopicProduceResponse { name: "flights".into(), partition_responses, ..Default::default() };
            asked.answer(&ProduceResponse { responses: vec![topic].into(), ..Default::default() })
        }
        api => panic!("{api:?}"),
    });
    port.store(leader.await, Ordering::Relaxed);
    let mut producer = Producer::connect(&bootstrap(port.load(Ordering::Relaxed)), Default::default()).await.unwrap();
    for (id_and_sequence, succeeds) in [((1, 0), true), ((1, 1), false), ((2, 0), true)] {
        let sent = producer.send("flights", &[NewRecord::default()]).await;
        assert_eq!((arrivals.try_recv().unwrap(), sent.is_ok()), (id_and_sequence, succeeds), "{sent:?}");
    }
}

#[tokio::test]
async fn a_consumer_goes_back_to_where_a_log_was_cut() {
    check_truncation(1, 1).await;
}

#[tokio::test]
async fn a_consumer_skips_no_records_when_the_divergence_is_ahead_of_it() {
    check_truncation(5, 3).await;
}

/// Reads offsets 0 to 2 from a leader that then lacks epoch 2 and whose epoch 1 ends at `end_offset`. The consumer must
/// continue at `resumed`.
async fn check_truncation(end_offset: i64, resumed: i64) {
    let port = Arc::new(AtomicU16::new(0));
    let known = Arc::clone(&port);
    let leader = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::Metadata => metadata(asked, &known),
        ApiKey::Fetch => {
            let request: FetchRequest<'_> = asked.read();
            let wanted =
                request.topics.iter().flat_map(|topic| topic.partitions.iter().collect::<Vec<_>>()).next().unwrap();
            assert_eq!(wanted.current_leader_epoch, 3);
            let (mut records, mut diverging_epoch) = (Vec::new(), EpochEndOffset::default());
            match (wanted.fetch_offset, wanted.last_fetched_epoch) {
                (0, -1) => records = [batch(0, 1, "kept"), batch(1, 2, "lost"), batch(2, 2, "lost")].concat(),
                (3, 2) => diverging_epoch = EpochEndOffset { epoch: 1, end_offset },
                (offset, 1) if offset == resumed => records = batch(offset, 3, "new"),
                (_, 1) => records = batch(wanted.fetch_offset, 3, "wrong offset"),
                (_, 3) => return None,
                other => panic!("{other:?}"),
            }
            let records = Some(Records::Bytes(&records));
            let partition = PartitionData { records, diverging_epoch, ..Default::default() };
            let topic = FetchableTopicResponse {
                topic: "flights".into(),
                partitions: vec![partition].into(),
                ..Default::default()
            };
            asked.answer(&FetchResponse { responses: vec![topic].into(), ..Default::default() })
        }
        api => panic!("{api:?}"),
    });
    port.store(leader.await, Ordering::Relaxed);
    let starts = BTreeMap::from([(("flights".to_owned(), 0), Start::At(Offset(0)))]);
    let bootstrap = bootstrap(port.load(Ordering::Relaxed));
    let mut consumer = Consumer::read(&bootstrap, Default::default(), starts).await.unwrap();
    let mut values = Vec::new();
    while values.len() < 4 {
        let records = tokio::time::timeout(DEADLINE, consumer.next()).await.expect("records in time").unwrap();
        values.extend(records.into_iter().map(|record| String::from_utf8(record.value.unwrap()).unwrap()));
    }
    assert_eq!(values, ["kept", "lost", "lost", "new"]);
}

/// The follower stays in sync, so the leader names it whenever a request has a rack.
#[tokio::test]
async fn a_consumer_leaves_a_silent_follower_before_its_request_times_out() {
    let was_asked = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&was_asked);
    let follower = crate::scripted::broker(move |asked| {
        seen.fetch_or(asked.api == ApiKey::Fetch, Ordering::Relaxed);
        None
    });
    let (follower, port) = (follower.await, Arc::new(AtomicU16::new(0)));
    let known = Arc::clone(&port);
    let leader = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::Metadata => metadata_of(asked, &[known.load(Ordering::Relaxed), follower]),
        ApiKey::Fetch => {
            let request: FetchRequest<'_> = asked.read();
            let wanted = request.topics.iter().next()?;
            let records = (wanted.partitions.iter().next()?.fetch_offset == 0).then(|| batch(0, 3, "value"))?;
            let partition = if request.rack_id.is_empty() {
                PartitionData { records: Some(Records::Bytes(&records)), ..Default::default() }
            } else {
                PartitionData { preferred_read_replica: 2, ..Default::default() }
            };
            let partitions = vec![partition].into();
            let topic = FetchableTopicResponse { topic: "flights".into(), partitions, ..Default::default() };
            asked.answer(&FetchResponse { responses: vec![topic].into(), ..Default::default() })
        }
        api => panic!("{api:?}"),
    });
    port.store(leader.await, Ordering::Relaxed);
    // With this timeout, a consumer that waits for the follower fails the test.
    let connection = Settings { timeout: 10 * DEADLINE, ..Settings::default() };
    let rack = Some("near".to_owned());
    let settings = ConsumerSettings { connection, rack, fetch_wait_max: Duration::ZERO, ..Default::default() };
    let starts = BTreeMap::from([(("flights".to_owned(), 0), Start::At(Offset(0)))]);
    let bootstrap = bootstrap(port.load(Ordering::Relaxed));
    let mut consumer = Consumer::read(&bootstrap, settings, starts).await.unwrap();
    let records = tokio::time::timeout(DEADLINE, consumer.next()).await.expect("records in time").unwrap();
    assert_eq!((records.len(), was_asked.load(Ordering::Relaxed)), (1, true));
}

/// Answers that the member is assigned the only partition of `flights`.
fn assignment(asked: &Asked) -> Option<Vec<u8>> {
    let topic = TopicPartition { topic: "flights".into(), partitions: vec![0].into() };
    let assignment = ConsumerProtocolAssignment { assigned_partitions: vec![topic].into(), user_data: None };
    let mut writer = Writer::new();
    writer.int16(0);
    assignment.write(&mut writer, 0).unwrap();
    asked.answer(&SyncGroupResponse { assignment: writer.into_bytes().into(), ..Default::default() })
}

/// Offset 3 is committed. A transaction that commits offset 7 ends after the member's first request for offsets.
#[tokio::test]
async fn a_member_waits_for_the_offsets_of_an_open_transaction() {
    let (port, is_open) = (Arc::new(AtomicU16::new(0)), Arc::new(AtomicBool::new(true)));
    let known = Arc::clone(&port);
    let broker = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::Metadata => metadata(asked, &known),
        ApiKey::FindCoordinator => {
            let port = known.load(Ordering::Relaxed).into();
            asked.answer(&FindCoordinatorResponse { host: HOST.into(), port, ..Default::default() })
        }
        ApiKey::JoinGroup => asked.answer(&JoinGroupResponse { member_id: "member".into(), ..Default::default() }),
        ApiKey::SyncGroup => assignment(asked),
        ApiKey::Heartbeat => asked.answer(&HeartbeatResponse::default()),
        ApiKey::OffsetFetch => {
            let request: OffsetFetchRequest<'_> = asked.read();
            let (committed_offset, error_code) = match (is_open.swap(false, Ordering::Relaxed), request.require_stable)
            {
                (true, true) => (-1, ErrorCode::UnstableOffsetCommit.code()),
                (true, false) => (3, 0),
                (false, _) => (7, 0),
            };
            let partition = OffsetFetchResponsePartition { committed_offset, error_code, ..Default::default() };
            let topic = OffsetFetchResponseTopic { name: "flights".into(), partitions: vec![partition].into() };
            asked.answer(&OffsetFetchResponse { topics: vec![topic].into(), ..Default::default() })
        }
        ApiKey::Fetch => {
            let request: FetchRequest<'_> = asked.read();
            let wanted = request.topics.iter().next()?;
            let offset = wanted.partitions.iter().next()?.fetch_offset;
            let records = (offset <= 7).then(|| batch(offset, 3, "value"))?;
            let partition = PartitionData { records: Some(Records::Bytes(&records)), ..Default::default() };
            let partitions = vec![partition].into();
            let topic = FetchableTopicResponse { topic: "flights".into(), partitions, ..Default::default() };
            asked.answer(&FetchResponse { responses: vec![topic].into(), ..Default::default() })
        }
        api => panic!("{api:?}"),
    });
    port.store(broker.await, Ordering::Relaxed);
    let bootstrap = bootstrap(port.load(Ordering::Relaxed));
    let mut member = GroupConsumer::join(&bootstrap, GroupSettings::default(), "readers", &["flights"]);
    let mut records = Vec::new();
    while records.is_empty() {
        records = tokio::time::timeout(DEADLINE, member.next()).await.expect("records in time").unwrap();
    }
    assert_eq!(records[0].offset, Offset(7));
}

#[tokio::test]
async fn a_response_that_omits_the_topic_is_not_a_success() {
    let broker = crate::scripted::broker(|asked| match asked.api {
        ApiKey::CreateTopics => asked.answer(&ottla_wire::CreateTopicsResponse::default()),
        ApiKey::CreatePartitions => asked.answer(&ottla_wire::CreatePartitionsResponse::default()),
        ApiKey::DescribeConfigs => asked.answer(&ottla_wire::DescribeConfigsResponse::default()),
        ApiKey::IncrementalAlterConfigs => asked.answer(&ottla_wire::IncrementalAlterConfigsResponse::default()),
        ApiKey::DeleteTopics => asked.answer(&ottla_wire::DeleteTopicsResponse::default()),
        api => panic!("{api:?}"),
    });
    let mut admin = Admin::connect(&bootstrap(broker.await), Default::default()).await.unwrap();
    for result in [
        admin.create_topic(&NewTopic { name: "flights".to_owned(), ..NewTopic::default() }).await,
        admin.create_partitions("flights", 2).await,
        admin.topic_config("flights").await.map(drop),
        admin.alter_topic_config("flights", &BTreeMap::new()).await,
        admin.delete_topic("flights").await,
    ] {
        assert_eq!(result.unwrap_err().code(), Some(ErrorCode::UnknownServerError));
    }
}

#[tokio::test]
async fn a_login_is_renewed_at_most_once_a_second() {
    let (arrived, mut arrivals) = mpsc::unbounded_channel();
    let broker = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::SaslHandshake => {
            arrived.send(Instant::now()).ok()?;
            asked.answer(&SaslHandshakeResponse::default())
        }
        ApiKey::SaslAuthenticate => {
            asked.answer(&SaslAuthenticateResponse { session_lifetime_ms: 1, ..Default::default() })
        }
        _ => asked.answer(&ottla_wire::DescribeLogDirsResponse::default()),
    });
    let login = Some(Login { mechanism: SaslMechanism::Plain, user: "alice".into(), password: Secret::new("pencil") });
    let mut admin = Admin::connect(&bootstrap(broker.await), Settings { login, ..Settings::default() }).await.unwrap();
    for _ in 0..2 {
        tokio::time::sleep(Duration::from_millis(1)).await;
        admin.log_directories().await.unwrap();
    }
    let [_login, first, second] = [(); 3].map(|()| arrivals.try_recv().unwrap());
    assert!(Duration::from_secs(1) <= second - first);
}

/// Starts a shared producer whose broker calls `exists` for each lookup of the topic.
async fn shared_producer(exists: impl Fn() -> bool + Clone + Send + 'static) -> SharedProducer {
    let port = Arc::new(AtomicU16::new(0));
    let known = Arc::clone(&port);
    let leader = crate::scripted::broker(move |asked| match asked.api {
        ApiKey::Metadata if exists() => metadata(asked, &known),
        ApiKey::Metadata => asked.answer(&MetadataResponse::default()),
        ApiKey::InitProducerId => asked.answer(&InitProducerIdResponse { producer_id: 1, ..Default::default() }),
        _ => {
            let partition_responses = vec![Default::default()].into();
            let topic = TopicProduceResponse { name: "flights".into(), partition_responses, ..Default::default() };
            asked.answer(&ProduceResponse { responses: vec![topic].into(), ..Default::default() })
        }
    });
    port.store(leader.await, Ordering::Relaxed);
    SharedProducer::start(&bootstrap(port.load(Ordering::Relaxed)), Default::default(), 1 << 20)
}

#[tokio::test]
async fn the_wait_for_a_new_topic_begins_when_a_broker_answers() {
    let exists = Arc::new(AtomicBool::new(false));
    let producer = shared_producer(move || exists.swap(true, Ordering::Relaxed)).await;
    let receipt = producer.send("flights", vec![NewRecord::default()]).unwrap();
    // On this runtime, the time passes before the producer's task runs.
    tokio::time::pause();
    tokio::time::advance(Duration::from_secs(10)).await;
    tokio::time::resume();
    receipt.outcomes().await.remove(0).unwrap();
}

#[tokio::test]
async fn a_send_can_wait_longer_for_its_topic_than_others() {
    let exists = Arc::new(AtomicBool::new(false));
    let seen = Arc::clone(&exists);
    let producer = shared_producer(move || seen.load(Ordering::Relaxed)).await;
    let waiting = producer.send_with_topic_wait("flights", vec![NewRecord::default()], Duration::MAX).unwrap();
    let usual = producer.send("flights", vec![NewRecord::default()]).unwrap();
    assert!(usual.outcomes().await.remove(0).unwrap_err().is_unknown_topic());
    exists.store(true, Ordering::Relaxed);
    waiting.outcomes().await.remove(0).unwrap();
}
