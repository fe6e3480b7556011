//! Sends, topics, metrics and traces.

use std::io::{BufReader, Read};
use std::net::TcpListener;

use ottla_harness::ports;
use ottla_test_cluster::{Cluster, LONG_SESSIONS, Shape};
use serde_json::json;

use crate::rig::{BINARY, Bridge, DEADLINE, JSON, Rig, TEXT, offsets, read_head, until};

#[test]
fn records_are_written_in_each_format_and_each_has_its_own_outcome() {
    let rig = Rig::start("auto.create.topics.enable=false");
    let bridge = rig.bridge("kafka.producer.linger.ms=5");
    assert!(bridge.process.output().contains("kafka.producer.linger.ms: has no effect"));
    assert_eq!(bridge.manage("/metrics").0, 404);
    let create = || bridge.call_as(JSON, "POST /admin/topics", r#"{"topic_name":"t","partitions_count":3}"#).0;
    assert_eq!([create(), create()], [201, 500]);

    let headers = json!([{ "key": "h", "value": "dg==" }]);
    let records = json!({ "records": [
        { "key": "foobar", "value": "é", "timestamp": 1_700_000_000_000_i64, "headers": headers },
        { "value": "nowhere", "partition": 3 },
        { "key": "foobar", "value": null },
    ]});
    // Java's partitioner puts this key into partition 0 of 3.
    let outcomes = &bridge.call_as(TEXT, "POST /topics/t", &records.to_string()).1["offsets"];
    assert_eq!(
        [&outcomes[0], &outcomes[2]],
        [&json!({"partition": 0, "offset": 0}), &json!({"partition": 0, "offset": 1})]
    );
    assert_eq!(outcomes[1]["error_code"], 404);
    let line = "POST /topics/t/partitions/0?async=true";
    assert_eq!(bridge.call_as(JSON, line, r#"{"records":[{"value":{"b": 1, "a": 2}}]}"#).0, 204);
    assert_eq!(bridge.call_as(BINARY, line, r#"{"records":[{"value":"aGk="}]}"#).0, 204);

    let records = bridge.read(TEXT, &bridge.consumer(r#"{"format":"text"}"#, "t"), "", 4);
    let first = json!({
        "topic": "t", "key": "foobar", "value": "é", "partition": 0, "offset": 0, "timestamp": 1_700_000_000_000_i64,
        "headers": headers,
    });
    assert_eq!(records[0], first);
    let values: Vec<_> = records[1..].iter().map(|record| record["value"].as_str()).collect();
    assert_eq!(values, [None, Some(r#"{"b":1,"a":2}"#), Some("hi")]);

    assert_eq!(bridge.expect(200, "GET /topics", ""), json!(["t"]));
    let topic = bridge.expect(200, "GET /topics/t", "");
    assert_eq!(topic["configs"]["cleanup.policy"], "delete");
    assert_eq!(topic["partitions"], bridge.expect(200, "GET /topics/t/partitions", ""));
    assert_eq!(topic["partitions"][2], bridge.expect(200, "GET /topics/t/partitions/2", ""));
    assert_eq!(
        bridge.expect(200, "GET /topics/t/partitions/0/offsets", ""),
        json!({"beginning_offset": 0, "end_offset": 4})
    );
    for line in ["GET /topics/u", "GET /topics/t/partitions/3", "GET /topics/t/partitions/3/offsets"] {
        bridge.expect(404, line, "");
    }
    assert_eq!(
        bridge.expect(200, "GET /openapi", "")["info"]["version"],
        bridge.expect(200, "GET /", "")["bridge_version"]
    );
}

#[test]
fn the_replica_of_a_stopped_broker_is_listed_as_out_of_sync() {
    let shape = Shape::Separate { controllers: 1, brokers: 2 };
    let mut cluster = Cluster::start_with(shape, |_| vec![LONG_SESSIONS.to_owned()]).unwrap();
    cluster.create("t", 1, 2, 1).unwrap();
    let brokers = cluster.partitions("t").unwrap().remove(0).replicas;
    cluster.end_node(3).unwrap();
    let [port] = ports::free().unwrap();
    let bridge = Bridge::start(cluster.folder(), &cluster.brokers()[&2], port, "", &[]);
    until("broker 2 leads alone", || {
        let partition = cluster.partitions("t").unwrap().remove(0);
        partition.leader == 2 && partition.in_sync == [2]
    });

    let replica = |id: i32| json!({ "broker": id, "leader": id == 2, "in_sync": id == 2 });
    let replicas = Vec::from_iter(brokers.into_iter().map(replica));
    let expected = json!({ "partition": 0, "leader": 2, "replicas": replicas });
    assert_eq!(bridge.expect(200, "GET /topics/t", "")["partitions"][0], expected);
    assert_eq!(bridge.expect(200, "GET /topics/t/partitions", "")[0], expected);
    assert_eq!(bridge.expect(200, "GET /topics/t/partitions/0", ""), expected);
}

#[test]
fn asynchronous_sends_are_written_before_the_bridge_stops() {
    let rig = Rig::start("");
    let mut bridge = rig.bridge("http.consumer.enabled=false");
    bridge.expect(503, "POST /consumers/g", "");
    // The topic is yet to be created, so the record is still queued when the signal arrives.
    assert_eq!(bridge.call_as(TEXT, "POST /topics/t?async=true", r#"{"records":[{"value":"last"}]}"#).0, 204);
    assert!(bridge.process.terminate(DEADLINE).unwrap().success());
    assert_eq!(rig.bridge("").send("t", ["next"])[0]["offset"], 1);
}

#[test]
fn all_connections_share_one_producer_and_the_dashboards_names_are_served() {
    let rig = Rig::start("");
    let bridge = rig.bridge("bridge.metrics=jmxPrometheusExporter");
    // Otherwise `send` may repeat a request, and the requests are counted.
    bridge.call_as(JSON, "POST /admin/topics", r#"{"topic_name":"t"}"#);
    std::thread::scope(|scope| {
        for (bridge, number) in std::iter::repeat(&bridge).zip(0..20) {
            scope.spawn(move || bridge.send("t", [number]));
        }
    });
    let records = bridge.read(BINARY, &bridge.consumer(r#"{"name":"c"}"#, "t"), "", 20);
    assert_eq!(offsets(&records), Vec::from_iter(0..20));
    let page = bridge.manage("/metrics").1;
    for line in [
        r#"strimzi_bridge_kafka_producer_count{clientId="ottla-bridge",type="kafka-metrics-count"} 1"#,
        r#"strimzi_bridge_http_server_requests_total{code="200",method="POST",path="/topics/{topicname}"} 20"#,
        r#"consumer_records_consumed_total{clientId="c",topic="t",type="consumer-fetch-manager-metrics"} 20"#,
        r#"consumer_assigned_partitions{clientId="c",type="consumer-coordinator-metrics"} 1"#,
    ] {
        assert!(page.contains(&format!("{line}\n")), "{line} is not in {page}");
    }
    let queried = include_str!("../../../../lib/core/metrics/tests/queried.txt").lines();
    for line in queried.filter(|line| line.starts_with("exporter strimzi_bridge_")) {
        let mut words = line.split(' ').skip(1);
        let name = words.next().unwrap();
        let sample = page.lines().find(|sample| sample.split(['{', ' ']).next() == Some(name)).expect(name);
        assert!(words.all(|label| sample.contains(&format!("{label}=\""))) && !sample.ends_with("NaN"), "{sample}");
    }
}

#[test]
fn a_trace_continues_in_the_record_and_reaches_the_collector() {
    const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
    let (rig, collector) = (Rig::start(""), TcpListener::bind("127.0.0.1:0").unwrap());
    let endpoint = format!("http://{}", collector.local_addr().unwrap());
    let variables = [("OTEL_EXPORTER_OTLP_ENDPOINT", endpoint.as_str())];
    let mut bridge = rig.bridge_with(ports::free::<1>().unwrap()[0], "bridge.tracing=opentelemetry", &variables);
    bridge.headers = format!("traceparent: 00-{TRACE}-b7ad6b7169203331-01\r\n");
    bridge.send("t", ["traced"]);
    let record = &bridge.read(TEXT, &bridge.consumer(r#"{"format":"text"}"#, "t"), "", 1)[0];
    // The base64 of the version and the start of the trace id.
    assert!(record["headers"][0]["value"].as_str().unwrap().starts_with("MDAtMGFmNzY1MTkx"), "{record}");
    collector.set_nonblocking(true).unwrap();
    let mut accepted = None;
    until("the collector is called", || {
        accepted = collector.accept().ok();
        accepted.is_some()
    });
    let (stream, _) = accepted.unwrap();
    stream.set_read_timeout(Some(DEADLINE)).unwrap();
    // A made-up status line lets the request's head be read like a response's.
    let mut stream = BufReader::new(b"- 0 ".chain(stream));
    assert!(read_head(&mut stream).1.contains("POST /v1/traces"));
    let body = serde_json::Deserializer::from_reader(stream).into_iter::<serde_json::Value>().next().unwrap().unwrap();
    let span = &body["resourceSpans"][0]["scopeSpans"][0]["spans"][0];
    assert_eq!([&span["name"], &span["traceId"], &span["parentSpanId"]], ["send", TRACE, "b7ad6b7169203331"]);
}
