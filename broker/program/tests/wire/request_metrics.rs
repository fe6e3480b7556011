//! Tests that known requests give Kafka's values in the metrics of requests.

use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, FetchRequest, FetchResponse, ProduceRequest};

use super::*;

async fn call<'a>(stream: &mut TcpStream, request: &impl Message<'a>, version: i16) -> Vec<u8> {
    ask(stream, request, version, 1).await;
    hear(stream).await
}

/// Returns the values of series, once all earlier requests of the connection are counted.
async fn scrape(broker: &Broker, stream: &mut TcpStream) -> impl Fn(&str) -> Option<f64> + use<> {
    call(stream, &ApiVersionsRequest::default(), 0).await;
    let page = get(broker.http, "/metrics");
    move |series| metrics::value(&page, &format!("kafka_network_requestmetrics_{series}"))
}

fn creation() -> CreateTopicsRequest<'static> {
    let topic = CreatableTopic { name: "t".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    CreateTopicsRequest { topics: vec![topic].into(), ..Default::default() }
}

fn fetch(topic: &str, max_wait_ms: i32) -> FetchRequest<'_> {
    let partitions = vec![FetchPartition { partition_max_bytes: 1000, ..Default::default() }].into();
    let topics = vec![FetchTopic { topic: topic.into(), partitions, ..Default::default() }].into();
    FetchRequest { max_wait_ms, min_bytes: 1, topics, ..Default::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_and_their_error_codes_are_counted_as_in_kafka() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let stream = &mut TcpStream::connect(broker.address).await.unwrap();
    call(stream, &creation(), 7).await;
    call(stream, &creation(), 7).await;
    call(stream, &fetch("absent", 0), 12).await;
    let replica_state = ReplicaState { replica_id: 7, replica_epoch: 1 };
    call(stream, &FetchRequest { replica_state, ..Default::default() }, 15).await;
    let partition_data = (0..2).map(|index| PartitionProduceData { index, records: None }).collect();
    let topic = TopicProduceData { name: "absent".into(), partition_data, ..Default::default() };
    let produce = ProduceRequest { acks: 1, topic_data: vec![topic].into(), ..Default::default() };
    let produce_bytes = produce.to_bytes(9).unwrap().len();
    call(stream, &produce, 9).await;
    let mut unacknowledged = TcpStream::connect(broker.address).await.unwrap();
    ask(&mut unacknowledged, &ProduceRequest { acks: 0, ..produce }, 9, 1).await;
    assert!(unacknowledged.read_u8().await.is_err());

    let value = scrape(&broker, stream).await;
    for (series, expected) in [
        (r#"errors_total{request="CreateTopics",error="NONE"}"#, Some(1)),
        (r#"errors_total{request="CreateTopics",error="TOPIC_ALREADY_EXISTS"}"#, Some(1)),
        (r#"errors_total{request="Produce",error="UNKNOWN_TOPIC_OR_PARTITION"}"#, Some(4)),
        (r#"errors_total{request="Produce",error="NONE"}"#, None),
        (r#"errors_total{request="Fetch",error="UNKNOWN_TOPIC_OR_PARTITION"}"#, Some(1)),
        (r#"errors_total{request="Fetch",error="NONE"}"#, Some(2)),
        (r#"errors_total{request="FetchConsumer",error="NONE"}"#, None),
        (r#"requests_total{request="FetchConsumer",version="12"}"#, Some(1)),
        (r#"requests_total{request="FetchFollower",version="15"}"#, Some(1)),
        (r#"totaltimems_count_total{request="Fetch"}"#, Some(2)),
        (r#"requestbytes_sum{request="Produce"}"#, Some(2 * produce_bytes)),
        (r#"remotetimems_sum{request="Produce"}"#, Some(0)),
    ] {
        assert_eq!(value(series), expected.map(|count| count as f64), "{series}");
    }
    broker.running.stop().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_wait_of_a_fetch_is_remote_time_and_the_phases_add_up() {
    let folder = tempfile::tempdir().unwrap();
    let broker = broker(folder.path(), &[]).await;
    let stream = &mut TcpStream::connect(broker.address).await.unwrap();
    call(stream, &creation(), 7).await;
    // A fetch waits only once the partition is open.
    let has_waited = |frame: &[u8]| {
        let (_, response) = read::<FetchResponse<'_>>(frame, 12);
        response.responses.iter().all(|topic| topic.partitions.iter().all(|partition| partition.error_code == 0))
    };
    while !has_waited(&call(stream, &fetch("t", 1000), 12).await) {}

    let value = scrape(&broker, stream).await;
    let sum = |phase: &str| value(&format!(r#"{phase}timems_sum{{request="FetchConsumer"}}"#)).unwrap();
    let phases = ["requestqueue", "local", "remote", "responsequeue", "responsesend"].map(sum);
    assert!(999.0 <= sum("total") && 0.0 < sum("local") && 0.0 < sum("remote"), "{phases:?}");
    assert!((phases.iter().sum::<f64>() - sum("total")).abs() < 0.001, "{phases:?}");
    broker.running.stop().await.unwrap();
}
