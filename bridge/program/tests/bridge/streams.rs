//! Server-sent events and WebSockets, on a consumer's own replica and through another.

use std::io::{BufRead, BufReader};
use std::net::TcpStream;

use serde_json::{Value, json};
use tungstenite::protocol::Role;
use tungstenite::{Message, WebSocket};

use crate::replicas::start_replicas;
use crate::rig::{Bridge, Rig, offsets, position, read_head};

const MANUAL: &str = r#"{"format":"text","enable.auto.commit":false}"#;
/// The key of the example in RFC 6455.
pub(crate) const UPGRADE: &str = "upgrade: websocket\r\nconnection: upgrade\r\nsec-websocket-version: 13\r\n\
    sec-websocket-key: dGhlIHNhbXBsZSBub25jZQ==\r\n";

fn listen(bridge: &Bridge, consumer: &str, headers: &str) -> BufReader<TcpStream> {
    let line = format!("GET {consumer}/records?max_bytes=100");
    let mut stream = bridge.open(&line, &format!("accept: text/event-stream\r\n{headers}"), "");
    let (status, head) = read_head(&mut stream);
    assert!(status == 200 && head.contains("content-type: text/event-stream"), "{head}");
    stream
}

/// Returns the first line and the data of the next event.
fn next_event(stream: &mut BufReader<TcpStream>) -> (String, Value) {
    let mut lines = stream.lines().map(Result::unwrap).filter(|line| !line.is_empty() && line != ":");
    let first = lines.next().unwrap();
    (first, serde_json::from_str(lines.next().unwrap().strip_prefix("data: ").unwrap()).unwrap())
}

fn connect(bridge: &Bridge, consumer: &str) -> WebSocket<TcpStream> {
    let mut stream = bridge.open(&format!("GET {consumer}/records"), UPGRADE, "");
    let (status, head) = read_head(&mut stream);
    assert!(status == 101 && head.contains("s3pPLMBiTxaQ9kYGzzhZRbK+xOo="), "{head}");
    let early = stream.buffer().to_vec();
    WebSocket::from_partially_read(stream.into_inner(), early, Role::Client, None)
}

fn next_message(socket: &mut WebSocket<TcpStream>) -> Value {
    let text = std::iter::repeat_with(|| socket.read().unwrap()).find(Message::is_text).unwrap();
    serde_json::from_slice(&text.into_data()).unwrap()
}

#[test]
fn a_stream_of_events_continues_after_the_last_one_that_arrived() {
    let rig = Rig::start("");
    let [owner, other] = start_replicas(&rig);
    owner.send("t", 0..3);
    let consumer = owner.consumer(MANUAL, "t");
    let mut first = listen(&other, &consumer, "");
    let (id, records) = next_event(&mut first);
    assert_eq!((id.as_str(), &records[0]["value"]), ("id: t:0=1", &json!("0")));
    assert_eq!([next_event(&mut first).0, next_event(&mut first).0], ["id: t:0=2", "id: t:0=3"]);

    let mut second = listen(&owner, &consumer, "last-event-id: t:0=2\r\n");
    let (kind, failure) = next_event(&mut first);
    assert_eq!((kind.as_str(), &failure["error_code"]), ("event: failure", &json!(409)));
    assert_eq!(next_event(&mut second).0, "id: t:0=3");
    owner.send("t", [3]);
    assert_eq!(next_event(&mut second).0, "id: t:0=4");

    other.expect(204, &format!("POST {consumer}/offsets"), &position(3));
    drop(second);
    assert_eq!(next_event(&mut listen(&other, &consumer, "")).0, "id: t:0=4", "it continues after the commit");
}

#[test]
fn a_websocket_delivers_records_and_takes_commits() {
    let rig = Rig::start("");
    let [owner, other] = start_replicas(&rig);
    owner.send("t", 0..3);
    let consumer = owner.consumer(MANUAL, "t");
    let foreign = format!("{UPGRADE}origin: https://elsewhere.example\r\n");
    assert_eq!(read_head(&mut owner.open(&format!("GET {consumer}/records"), &foreign, "")).0, 403);

    let mut socket = connect(&other, &consumer);
    assert_eq!(offsets(next_message(&mut socket).as_array().unwrap()), [0, 1, 2]);
    socket.send(Message::text("nonsense")).unwrap();
    socket.send(Message::text(position(2))).unwrap();
    assert_eq!(next_message(&mut socket)["error_code"], 400);
    assert_eq!(next_message(&mut socket), json!({ "committed": true }));
    socket.close(None).unwrap();
    assert!(std::iter::repeat_with(|| socket.read().unwrap()).any(|message| message.is_close()));

    let mut socket = connect(&owner, &consumer);
    assert_eq!(offsets(next_message(&mut socket).as_array().unwrap()), [2]);
    other.expect(204, &format!("DELETE {consumer}"), "");
    assert_eq!(next_message(&mut socket)["error_code"], 404);
    assert!(socket.read().unwrap().is_close());
}

#[test]
fn automatic_commits_cover_only_what_the_client_of_a_stream_has_acknowledged() {
    let rig = Rig::start("");
    let bridge = rig.bridge("");
    bridge.send("t", [0]);
    let [events, silent, answering] = ["events", "silent", "answering"].map(|group| {
        let consumer = format!("/consumers/{group}/instances/c");
        bridge.expect(200, &format!("POST /consumers/{group}"), r#"{"name":"c","format":"text"}"#);
        bridge.expect(204, &format!("POST {consumer}/assignments"), r#"{"partitions":[{"topic":"t","partition":0}]}"#);
        consumer
    });
    let mut stream = listen(&bridge, &events, "");
    assert_eq!(next_event(&mut stream).0, "id: t:0=1");
    let [_unread, mut socket] = [&silent, &answering].map(|consumer| {
        let mut socket = connect(&bridge, consumer);
        assert_eq!(next_message(&mut socket)[0]["offset"], 0);
        socket
    });
    // Two intervals pass, for all three. The server would not have closed a stream of events without a client yet.
    assert!(socket.read().unwrap().is_ping() && socket.read().unwrap().is_ping());
    bridge.send("t", [1]);
    let next = |consumer: &str| next_message(&mut connect(&bridge, consumer))[0]["offset"].clone();
    assert_eq!([next(&events), next(&silent), next(&answering)], [0, 0, 1]);
}

#[test]
fn a_seek_past_a_bad_record_outweighs_the_last_event() {
    let rig = Rig::start("");
    let bridge = rig.bridge("");
    bridge.send("t", ["0", "{", "2"]);
    let consumer = bridge.consumer(r#"{"format":"json"}"#, "t");
    let mut stream = listen(&bridge, &consumer, "");
    while next_event(&mut stream).0 != "event: failure" {}
    bridge.expect(204, &format!("POST {consumer}/positions"), &position(2));
    assert_eq!(next_event(&mut listen(&bridge, &consumer, "last-event-id: t:0=1\r\n")).0, "id: t:0=3");
}
