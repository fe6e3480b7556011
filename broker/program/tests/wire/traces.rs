//! Tests that spans of requests reach a collector.

use http_body_util::{BodyExt, Full};
use hyper::body::{Bytes, Incoming};
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use ottla_records::{BatchBuilder, BatchOptions, Header};
use ottla_vocabulary::Timestamp;
use ottla_wire::produce_request::{PartitionProduceData, TopicProduceData};
use ottla_wire::{ProduceRequest, Records};
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::sync::mpsc;

use super::*;

/// Passes on the spans that are posted to it.
async fn collect(socket: TcpListener, spans: mpsc::UnboundedSender<Value>) {
    loop {
        let (stream, spans) = (socket.accept().await.unwrap().0, spans.clone());
        let service = service_fn(move |request: Request<Incoming>| {
            let spans = spans.clone();
            async move {
                assert_eq!(request.uri(), "/v1/traces");
                let body: Value = serde_json::from_slice(&request.collect().await?.to_bytes()).unwrap();
                for span in body["resourceSpans"][0]["scopeSpans"][0]["spans"].as_array().unwrap() {
                    spans.send(span.clone()).unwrap();
                }
                Ok::<_, hyper::Error>(Response::new(Full::new(Bytes::from("{}"))))
            }
        });
        tokio::spawn(hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_produce_of_a_chosen_client_joins_the_trace_of_its_record() {
    let (folder, collector) = (tempfile::tempdir().unwrap(), TcpListener::bind("127.0.0.1:0").await.unwrap());
    let endpoint = format!("--override=ottla.tracing.endpoint=http://{}", collector.local_addr().unwrap());
    let (sender, mut spans) = mpsc::unbounded_channel();
    tokio::spawn(collect(collector, sender));
    let chosen = ["--override=ottla.tracing.one.in=1", "--override=ottla.tracing.client.id.prefixes=other,te"];
    let broker = broker(folder.path(), &[&endpoint, chosen[0], chosen[1]]).await;
    let mut stream = TcpStream::connect(broker.address).await.unwrap();
    let unchosen = request_frame(&MetadataRequest::default(), 12, 1, Some("not-test")).unwrap();
    stream.write_all(&unchosen.into_bytes()).await.unwrap();
    hear(&mut stream).await;

    let parent = b"00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    let mut builder = BatchBuilder::new(BatchOptions::default());
    builder.push(Timestamp(1), None, Some(b"confidential"), &[Header { key: b"traceparent", value: Some(parent) }]);
    let batch = builder.finish().unwrap();
    let partition = PartitionProduceData { index: 0, records: Some(Records::Bytes(&batch)) };
    let topic = TopicProduceData { name: "t".into(), partition_data: vec![partition].into(), ..Default::default() };
    ask(&mut stream, &ProduceRequest { acks: 1, topic_data: vec![topic].into(), ..Default::default() }, 9, 2).await;
    let response_bytes = hear(&mut stream).await.len() + 4;

    let span = tokio::time::timeout(Duration::from_secs(60), spans.recv()).await.unwrap().unwrap();
    let ids = ["name", "traceId", "parentSpanId"].map(|field| span[field].as_str().unwrap());
    assert_eq!(ids, ["Produce", "4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"]);
    let size = json!({"key": "kafka.response.size", "value": {"intValue": response_bytes.to_string()}});
    assert!(span["attributes"].as_array().unwrap().contains(&size), "{span}");
    assert!(!span.to_string().contains("confidential"));
    broker.running.stop().await.unwrap();
}
