//! The life of a consumer, and the ways in which Strimzi's bridge loses records.

use serde_json::json;

use crate::rig::{BINARY, JSON, Rig, TEXT, offsets, position, read_head, until};

const PARTITION: &str = r#"{"partitions":[{"topic":"t","partition":0}]}"#;

#[test]
fn a_consumer_subscribes_seeks_commits_and_is_deleted() {
    let rig = Rig::start("");
    let bridge = rig.bridge("");
    bridge.send("t", 0..10);
    bridge.send("tt", 0..1);
    let (settings, path) = (r#"{"name":"c","format":"json","enable.auto.commit":false}"#, "/consumers/g/instances/c");
    let post = |status, rest: &str, body: &str| bridge.expect(status, &format!("POST {path}/{rest}"), body);
    bridge.expect(200, "POST /consumers/g", settings);
    bridge.expect(409, "POST /consumers/g", settings);
    assert_eq!(bridge.call_as(JSON, &format!("GET {path}/records"), "").0, 500);
    post(204, "subscription", r#"{"topic_pattern":"[s-u]"}"#);
    post(409, "assignments", PARTITION);
    post(404, "positions", &position(3));
    assert_eq!(bridge.call_as(BINARY, &format!("GET {path}/records"), "").0, 406);
    assert_eq!(offsets(&bridge.read(JSON, path, "", 10)), Vec::from_iter(0..10));
    let subscription = bridge.expect(200, &format!("GET {path}/subscription"), "");
    assert_eq!(subscription, json!({ "topics": ["t"], "partitions": [{ "t": [0] }] }));

    post(204, "positions", &position(8));
    assert_eq!(offsets(&bridge.read(JSON, path, "", 2)), [8, 9]);
    post(204, "offsets", &position(6));
    bridge.expect(204, &format!("DELETE {path}/subscription"), "");
    post(204, "assignments", PARTITION);
    assert_eq!(offsets(&bridge.read(JSON, path, "", 4)), [6, 7, 8, 9]);
    post(204, "offsets", "");
    post(204, "positions/beginning", PARTITION);
    assert_eq!(offsets(&bridge.read(JSON, path, "max_bytes=100", 1)), [0]);
    post(204, "positions/end", PARTITION);
    bridge.send("t", [10]);
    assert_eq!(offsets(&bridge.read(JSON, path, "", 1)), [10]);

    bridge.expect(204, &format!("DELETE {path}"), "");
    bridge.expect(404, &format!("DELETE {path}"), "");
    assert_eq!(offsets(&bridge.read(JSON, &bridge.consumer(settings, "t"), "", 1)), [10], "only 0 to 9 were committed");
}

#[test]
fn no_record_is_lost_to_a_limit_a_bad_record_or_a_client_that_leaves() {
    let rig = Rig::start("message.max.bytes=20000000");
    let bridge = rig.bridge("");
    bridge.send("t", ["0", "1", "{", "3"]);
    let path = bridge.consumer(r#"{"format":"json"}"#, "t");
    let status = |query| bridge.call_as(JSON, &format!("GET {path}/records?{query}"), "").0;
    until("the limit is too small", || status("max_bytes=10") == 422);
    assert_eq!(offsets(&bridge.poll(JSON, &path, "max_bytes=100")), [0]);
    assert_eq!(offsets(&bridge.poll(JSON, &path, "")), [1]);
    assert_eq!([status(""), status("")], [406, 406]);
    bridge.expect(204, &format!("POST {path}/positions"), &position(3));
    assert_eq!(offsets(&bridge.read(JSON, &path, "", 1)), [3]);

    // The response is larger than the buffers of a socket, so it cannot be written completely.
    bridge.send("t", [format!("\"{}\"", "x".repeat(9_000_000))]);
    let mut abandoned = bridge.open(&format!("GET {path}/records?timeout=60000"), &format!("accept: {JSON}\r\n"), "");
    assert_eq!(read_head(&mut abandoned).0, 200);
    drop(abandoned);
    assert_eq!(offsets(&bridge.read(JSON, &path, "", 1)), [4]);
}

#[test]
fn a_consumer_that_times_out_commits_only_what_its_client_came_back_from() {
    let rig = Rig::start("");
    let (bridge, patient) = (rig.bridge("http.timeoutSeconds=3"), rig.bridge(""));
    bridge.send("t", 0..3);
    let path = bridge.consumer(r#"{"format":"text"}"#, "t");
    assert_eq!(offsets(&bridge.read(TEXT, &path, "max_bytes=100", 2)), [0, 1]);
    until("the consumer is deleted", || bridge.process.output().contains("http.timeoutSeconds"));
    bridge.expect(404, &format!("GET {path}/subscription"), "");
    assert_eq!(offsets(&patient.read(TEXT, &patient.consumer(r#"{"format":"text"}"#, "t"), "", 2)), [1, 2]);
}

#[test]
fn a_rebalance_neither_skips_nor_repeats_records() {
    for protocol in ["classic", "consumer"] {
        let beat = "group.consumer.min.heartbeat.interval.ms=100\ngroup.consumer.heartbeat.interval.ms=100";
        let rig = Rig::start(&format!("num.partitions=2\n{beat}"));
        let bridge =
            rig.bridge(&format!("kafka.consumer.max.poll.records=3\nkafka.consumer.group.protocol={protocol}"));
        bridge.send("t/partitions/0", 0..30);
        bridge.send("t/partitions/1", 30..60);
        let first = bridge.consumer(r#"{"format":"text"}"#, "t");
        let mut records = bridge.read(TEXT, &first, "", 1);
        let second = bridge.consumer(r#"{"format":"text"}"#, "t");
        let count = |path: &str| {
            let subscription = bridge.expect(200, &format!("GET {path}/subscription"), "");
            subscription["partitions"][0]["t"].as_array().map_or(0, Vec::len)
        };
        until("both have a partition and all is read", || {
            records.extend([&second, &first].iter().flat_map(|path| bridge.poll(TEXT, path, "timeout=50")));
            [count(&first), count(&second)] == [1, 1] && 60 <= records.len()
        });
        let mut values: Vec<i32> = records.iter().map(|one| one["value"].as_str().unwrap().parse().unwrap()).collect();
        values.sort_unstable();
        assert_eq!(values, Vec::from_iter(0..60), "{protocol}");
    }
}
