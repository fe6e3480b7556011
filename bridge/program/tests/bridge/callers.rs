//! One caller cannot take the bridge from the others. All callers here are behind the same proxy.

use ottla_bridge_api::V2_JSON;
use ottla_client::{Admin, Settings};
use ottla_harness::ports;
use serde_json::json;

use crate::rig::{Bridge, Rig, TEXT, offsets, until};

fn call_from(bridge: &mut Bridge, host: u8) {
    bridge.headers = format!("x-forwarded-for: 192.0.2.{host}\r\n");
}

/// Creates a consumer in a group of its own, assigns partition 0 of these topics to it, and returns its path.
fn assigned(bridge: &Bridge, group: &str, topics: &[&str]) -> String {
    let path = format!("/consumers/{group}/instances/c");
    bridge.expect(200, &format!("POST /consumers/{group}"), r#"{"name":"c","format":"text"}"#);
    let partitions = Vec::from_iter(topics.iter().map(|topic| json!({ "topic": topic, "partition": 0 })));
    bridge.expect(204, &format!("POST {path}/assignments"), &json!({ "partitions": partitions }).to_string());
    path
}

#[tokio::main(flavor = "current_thread")]
async fn delete_topic(bootstrap: &str, topic: &str) {
    Admin::connect(&[bootstrap.to_owned()], Settings::default()).await.unwrap().delete_topic(topic).await.unwrap();
}

fn resident_bytes(bridge: &Bridge) -> usize {
    let status = std::fs::read_to_string(format!("/proc/{}/status", bridge.process.id())).unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap();
    line.trim().trim_end_matches(" kB").parse::<usize>().unwrap() * 1024
}

#[test]
fn a_caller_with_all_consumers_keeps_its_active_ones_and_others_get_extra_places() {
    let rig = Rig::start("");
    let mut bridge = rig.bridge("bridge.consumers.max=4");
    let create = |bridge: &Bridge, name: usize| {
        bridge.call_as(V2_JSON, "POST /consumers/g", &json!({ "name": format!("c{name}") }).to_string()).0
    };
    call_from(&mut bridge, 1);
    assert_eq!([0, 1, 2, 3, 4].map(|name| create(&bridge, name)), [200, 200, 200, 200, 503]);
    call_from(&mut bridge, 2);
    assert_eq!([5, 6, 7].map(|name| create(&bridge, name)), [200, 200, 503]);
    for name in [0, 1, 2, 3, 5, 6] {
        bridge.expect(200, &format!("GET /consumers/g/instances/c{name}/subscription"), "");
    }
}

#[test]
fn a_caller_that_fills_the_producers_buffer_is_refused_alone() {
    let rig = Rig::start("auto.create.topics.enable=false");
    let mut bridge = rig.bridge("kafka.producer.buffer.memory=100000");
    // The records wait half a minute for their topic.
    let body = json!({ "records": [{ "value": "x".repeat(100_000) }] }).to_string();
    let statuses = [1, 1, 2].map(|host| {
        call_from(&mut bridge, host);
        bridge.call_as(TEXT, "POST /topics/missing?async=true", &body).0
    });
    assert_eq!(statuses, [204, 503, 204]);
}

#[test]
fn consumers_that_are_not_polled_give_up_their_memory_and_lose_no_record() {
    const VALUE_BYTES: usize = 200_000;
    const RECORDS: usize = 40;
    const CONSUMERS: usize = 12;
    let rig = Rig::start("");
    let writer = rig.bridge("kafka.producer.compression.type=zstd\nkafka.producer.max.request.size=100000000");
    writer.send("t", vec!["x".repeat(VALUE_BYTES); RECORDS]);
    // Three batches exceed the budget, so the next consumer can read only after an earlier one is parked.
    let properties = "bridge.consumers.buffer.bytes=20000000\nkafka.consumer.max.poll.records=1";
    // Otherwise each thread keeps the memory that it has freed.
    let bridge = rig.bridge_with(ports::free::<1>().unwrap()[0], properties, &[("MALLOC_ARENA_MAX", "1")]);
    let (mut paths, before) = (Vec::new(), resident_bytes(&bridge));
    for number in 0..CONSUMERS {
        paths.push(assigned(&bridge, &format!("g{number}"), &["t"]));
        assert_eq!(offsets(&bridge.read(TEXT, &paths[number], "", 1)), [0]);
    }
    let grown = resident_bytes(&bridge).saturating_sub(before);
    assert!(grown < CONSUMERS * RECORDS * VALUE_BYTES, "the bridge has grown by {grown} bytes");
    assert_eq!(offsets(&bridge.read(TEXT, &paths[0], "", RECORDS - 1)), Vec::from_iter(1..RECORDS as i64));

    delete_topic(&rig.broker.bootstrap, "t");
    until("the topic is gone", || writer.call_as(V2_JSON, "GET /topics/t", "").0 == 404);
    assert_eq!(rig.bridge("").send("t", 0..3)[0]["offset"], 0);
    assert_eq!(offsets(&bridge.read(TEXT, &paths[1], "", 1)), [0], "the offset of the old topic does not apply");
}

#[test]
fn a_consumer_that_waits_for_a_missing_topic_gives_up_its_memory_too() {
    let rig = Rig::start("");
    // The records of one consumer exceed the budget.
    let bridge = rig.bridge("bridge.consumers.buffer.bytes=100000\nkafka.consumer.max.poll.records=1");
    bridge.send("t", vec!["x".repeat(50_000); 4]);
    let [first, second] = ["first", "second"].map(|group| assigned(&bridge, group, &["t", "late"]));
    for path in [&first, &second] {
        assert_eq!(offsets(&bridge.read(TEXT, path, "", 1)), [0]);
    }
    bridge.expect(204, &format!("DELETE {second}"), "");
    assert_eq!(offsets(&bridge.read(TEXT, &first, "", 3)), [1, 2, 3]);
    bridge.send("late", [0]);
    assert_eq!(bridge.read(TEXT, &first, "", 1)[0]["topic"], "late");
}

#[test]
fn many_consumers_and_large_sends_stay_within_the_memory_limit() {
    const LIMIT_BYTES: usize = 64 << 20;
    let rig = Rig::start("");
    rig.bridge("").send("t", vec!["x".repeat(10_000); 200]);
    let variables = [("OTTLA_MEMORY_LIMIT_BYTES", &*LIMIT_BYTES.to_string()), ("MALLOC_ARENA_MAX", "2")];
    let mut bridge = rig.bridge_with(ports::free::<1>().unwrap()[0], "kafka.consumer.max.poll.records=1", &variables);
    let paths = Vec::from_iter((0..40).map(|number| assigned(&bridge, &format!("g{number}"), &["t"])));
    std::thread::scope(|scope| {
        for path in &paths {
            let bridge = &bridge;
            scope.spawn(move || {
                assert_eq!(offsets(&bridge.read(TEXT, path, "", 2)), [0, 1]);
                let bytes = resident_bytes(bridge);
                assert!(bytes < LIMIT_BYTES / 2, "the bridge has {bytes} bytes");
                bridge.expect(204, &format!("DELETE {path}"), "");
            });
        }
    });
    // The records wait half a minute for their partition. Each large send alone exceeds the budget.
    let statuses = [(1, 30_000), (2, 30_000), (3, 1)].map(|(host, count)| {
        call_from(&mut bridge, host);
        let body = json!({ "records": vec![json!({ "value": "x" }); count] }).to_string();
        bridge.call_as(TEXT, "POST /topics/t/partitions/9?async=true", &body).0
    });
    assert_eq!(statuses, [204, 503, 204]);
}
