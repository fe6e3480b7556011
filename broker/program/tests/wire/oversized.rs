//! Tests requests that are very wide, and produces that are larger than a request may be.

use ottla_vocabulary::Uuid;
use ottla_wire::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ListOffsetsRequest, ListOffsetsResponse, ProduceRequest, ProduceResponse, Records};

use super::*;

/// Returns a request for two topics, which has these records for each of their partitions.
fn produce(records: &[u8], partitions: i32, acks: i16) -> ProduceRequest<'_> {
    let partition = |index| PartitionProduceData { index, records: Some(Records::Bytes(records)) };
    let topic = |name: &'static str| TopicProduceData {
        name: name.into(),
        topic_id: Uuid([name.as_bytes()[0]; 16]),
        partition_data: (0..partitions).map(partition).collect::<Vec<_>>().into(),
    };
    ProduceRequest { transactional_id: None, acks, timeout_ms: 1000, topic_data: vec![topic("a"), topic("b")].into() }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_produce_above_an_eighth_of_the_memory_limit_is_refused_for_each_partition() {
    let folder = tempfile::tempdir().unwrap();
    let more = ["--override=ottla.memory.limit.bytes=67108864", "--override=message.max.bytes=20000000"];
    let (broker, mut client) = Logging::start(folder.path(), &more).await;
    broker.wait_for("message.max.bytes is 20000000, but a request may have only 8388608 bytes").await;
    ask(&mut client, &ApiVersionsRequest::default(), 0, 0).await;
    hear(&mut client).await;
    let records = vec![7; 2_100_000];
    let request = produce(&records, 2, -1);
    for version in ProduceRequest::VERSION_MIN..=ProduceRequest::VERSION_MAX {
        ask(&mut client, &request, version, 1).await;
        ask(&mut client, &ApiVersionsRequest::default(), 0, 2).await;
        let frame = hear(&mut client).await;
        let (number, response) = read::<ProduceResponse<'_>>(&frame, version);
        assert_eq!((number, response.responses.len()), (1, 2));
        for (asked, topic) in request.topic_data.iter().zip(&response.responses) {
            let expected = if version < 13 { (&*asked.name, Uuid::ZERO) } else { ("", asked.topic_id) };
            assert_eq!((&*topic.name, topic.topic_id), expected);
            let codes = topic.partition_responses.iter().map(|one| (one.index, ErrorCode::from_code(one.error_code)));
            assert_eq!(codes.collect::<Vec<_>>(), [0, 1].map(|index| (index, ErrorCode::MessageTooLarge)));
        }
        assert_eq!(read::<ApiVersionsResponse<'_>>(&hear(&mut client).await, 0).0, 2, "the connection goes on");
    }
    broker.wait_for("refused a produce: a request must have 0 to 8388608 bytes").await;
    broker.wait_for("see socket.request.max.bytes, which defaults to an eighth of the memory limit").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_refusal_of_many_partitions_is_small() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &["--override=socket.request.max.bytes=10000"]).await;
    let mut client = TcpStream::connect(broker.address).await.unwrap();
    ask(&mut client, &ApiVersionsRequest::default(), 0, 0).await;
    hear(&mut client).await;
    ask(&mut client, &produce(&[7; 10], 5000, 1), 9, 1).await;
    let frame = hear(&mut client).await;
    assert!(frame.len() < 350_000, "{} bytes", frame.len());
    let (_, response) = read::<ProduceResponse<'_>>(&frame, 9);
    assert_eq!(response.responses.iter().map(|topic| topic.partition_responses.len()).sum::<usize>(), 10_000);
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_large_produce_that_cannot_be_answered_loses_its_connection() {
    let folder = tempfile::tempdir().unwrap();
    let more = ["--override=socket.request.max.bytes=10000", "--override=ottla.memory.limit.bytes=33554432"];
    let broker = broker(folder.path(), &more).await;
    for request in [produce(&[7; 6000], 1, 0), produce(&[7; 10], 5000, 1)] {
        let mut client = TcpStream::connect(broker.address).await.unwrap();
        ask(&mut client, &ApiVersionsRequest::default(), 0, 0).await;
        hear(&mut client).await;
        // The broker may close before it has read everything.
        let _ = client.write_all(&request_frame(&request, 9, 1, None).unwrap().into_bytes()).await;
        assert!(client.read_u32().await.is_err());
    }
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn wide_requests_share_the_memory_and_a_wider_one_gets_an_error() {
    let folder = tempfile::tempdir().unwrap();
    let (broker, client) = Logging::start(folder.path(), &["--override=ottla.memory.limit.bytes=67108864"]).await;
    let mut clients = Vec::new();
    // Each of these needs more than the whole budget for responses.
    for (count, code) in [(16_000, ErrorCode::UnknownTopicOrPartition), (17_000, ErrorCode::PolicyViolation)].repeat(3)
    {
        let partitions =
            (0..count).map(|partition_index| ListOffsetsPartition { partition_index, ..Default::default() });
        let topics = vec![ListOffsetsTopic { name: "a".into(), partitions: partitions.collect() }].into();
        let mut client = TcpStream::connect(client.peer_addr().unwrap()).await.unwrap();
        ask(&mut client, &ListOffsetsRequest { topics, ..Default::default() }, 7, 1).await;
        // All clients read at once. The broker may serve a later one first, which keeps the memory until it has read.
        clients.push((tokio::spawn(async move { hear(&mut client).await }), vec![code.code(); count as usize]));
    }
    for (heard, expected) in clients {
        let frame = heard.await.unwrap();
        let topic = read::<ListOffsetsResponse<'_>>(&frame, 7).1.topics.iter().next().unwrap();
        assert!(topic.partitions.iter().map(|partition| partition.error_code).eq(expected));
    }
    broker.wait_for("a request may name 16384 topics, partitions and other entries (got 17001)").await;
    broker.wait_for("raise the memory limit (ottla.memory.limit.bytes)").await;
}
