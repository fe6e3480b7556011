//! Requests that wait for Open Policy Agent.

use ottla_records::{BatchBuilder, BatchOptions};
use ottla_vocabulary::Timestamp;
use ottla_wire::create_topics_request::CreatableTopic;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{CreateTopicsRequest, ProduceRequest, ProduceResponse, Records};
use tokio::net::TcpListener;

use super::*;

/// Allows everything, but only after the broker has had time to notice a closed connection.
async fn allow_slowly(socket: TcpListener) {
    loop {
        let mut stream = socket.accept().await.unwrap().0;
        tokio::time::sleep(Duration::from_millis(100)).await;
        let _ = stream.read_u8().await;
        let _ = stream.write_all(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-type: application/json\r\n").await;
        let _ = stream.write_all(b"content-length: 15\r\n\r\n{\"result\":true}").await;
        let _ = stream.read_to_end(&mut Vec::new()).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn produces_without_acks_are_written_after_their_client_has_gone() {
    let (folder, opa) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let class = "authorizer.class.name=org.openpolicyagent.kafka.OpaAuthorizer";
    let url = format!("opa.authorizer.url=http://{}/allow", opa.local_addr().unwrap());
    tokio::spawn(allow_slowly(opa));
    let broker = broker(folder.path(), &["--override", class, "--override", &url]).await;
    let mut staying = TcpStream::connect(broker.address).await.unwrap();
    let topic = CreatableTopic { name: "t".into(), num_partitions: 1, replication_factor: 1, ..Default::default() };
    let create = CreateTopicsRequest { topics: vec![topic].into(), timeout_ms: 60_000, ..Default::default() };
    ask(&mut staying, &create, 7, 1).await;
    hear(&mut staying).await;

    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1_700_000_000_000), None, Some(b"value"), &[]);
    let batch = builder.finish().unwrap();
    let produce = |acks| {
        let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
        let topic = TopicProduceData { name: "t".into(), partition_data: vec![partition].into(), ..Default::default() };
        ProduceRequest { acks, timeout_ms: 60_000, topic_data: vec![topic].into(), ..Default::default() }
    };
    let mut leaving = TcpStream::connect(broker.address).await.unwrap();
    leaving.write_all(&request_frame(&produce(0), 9, 1, None).unwrap().into_bytes().repeat(3)).await.unwrap();
    leaving.shutdown().await.unwrap();
    assert_eq!(leaving.read(&mut [0]).await.unwrap(), 0);

    ask(&mut staying, &produce(1), 9, 2).await;
    let frame = hear(&mut staying).await;
    let topic = read::<ProduceResponse<'_>>(&frame, 9).1.responses.iter().next().unwrap();
    assert_eq!(topic.partition_responses.iter().next().unwrap().base_offset, 3);
    broker.running.stop().await.unwrap();
}
