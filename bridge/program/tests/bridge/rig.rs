//! Starts brokers and bridges, and sends requests.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use ottla_bridge_api::{V2_JSON, route};
use ottla_harness::process::Process;
use ottla_harness::{OttlaBroker, ports};
use serde_json::{Value, json};

pub(crate) const DEADLINE: Duration = Duration::from_secs(60);
pub(crate) const JSON: &str = "application/vnd.kafka.json.v2+json";
pub(crate) const TEXT: &str = "application/vnd.kafka.text.v2+json";
pub(crate) const BINARY: &str = "application/vnd.kafka.binary.v2+json";

/// A broker, and a directory for its bridges.
pub(crate) struct Rig {
    pub(crate) broker: OttlaBroker,
    pub(crate) folder: tempfile::TempDir,
}

/// A running bridge.
pub(crate) struct Bridge {
    pub(crate) process: Process,
    pub(crate) port: u16,
    management: u16,
    /// Header lines that every request has.
    pub(crate) headers: String,
}

impl Rig {
    pub(crate) fn start(properties: &str) -> Rig {
        let (folder, own) = (tempfile::tempdir().unwrap(), "group.initial.rebalance.delay.ms=0".lines());
        let properties: Vec<String> = own.chain(properties.lines()).map(str::to_owned).collect();
        Rig { broker: OttlaBroker::start_configured(&folder.path().join("broker"), &properties).unwrap(), folder }
    }

    pub(crate) fn bridge(&self, properties: &str) -> Bridge {
        self.bridge_with(ports::free::<1>().unwrap()[0], properties, &[])
    }

    pub(crate) fn bridge_with(&self, port: u16, properties: &str, variables: &[(&str, &str)]) -> Bridge {
        Bridge::start(self.folder.path(), &self.broker.bootstrap, port, properties, variables)
    }
}

impl Bridge {
    /// Starts a bridge whose files are in `folder`, and waits until it is ready.
    pub(crate) fn start(
        folder: &Path,
        bootstrap: &str,
        port: u16,
        properties: &str,
        variables: &[(&str, &str)],
    ) -> Bridge {
        let [management] = ports::free().unwrap();
        let file = folder.join(format!("{management}.properties"));
        let text = format!(
            "http.host=127.0.0.1\nhttp.port={port}\nhttp.management.port={management}\nkafka.bootstrap.servers={bootstrap}\n\
             kafka.consumer.auto.offset.reset=earliest\nkafka.consumer.heartbeat.interval.ms=100\n{properties}"
        );
        std::fs::write(&file, text).unwrap();
        let mut command = Command::new(ottla_harness::process::built("ottla-bridge").unwrap());
        command.arg("--config-file").arg(&file).envs(variables.iter().copied());
        let mut process = Process::start("ottla-bridge", &mut command, &file.with_extension("log")).unwrap();
        process.wait_for_port(management, DEADLINE).unwrap();
        let bridge = Bridge { process, port, management, headers: String::new() };
        until("the bridge is ready", || bridge.manage("/ready").0 == 200);
        bridge
    }

    pub(crate) fn manage(&self, path: &str) -> (u16, String) {
        ottla_harness::http::call(&format!("127.0.0.1:{}", self.management), "GET", path, "", DEADLINE).unwrap()
    }

    /// Sends `METHOD TARGET` without reading the response. In HTTP/1.0, that is never chunked.
    pub(crate) fn open(&self, line: &str, headers: &str, body: &str) -> BufReader<TcpStream> {
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        let (port, own, length) = (self.port, &self.headers, body.len());
        let version = if headers.contains("upgrade") { "1.1" } else { "1.0" };
        let head =
            format!("{line} HTTP/{version}\r\nhost: 127.0.0.1:{port}\r\ncontent-length: {length}\r\n{own}{headers}");
        stream.write_all(format!("{head}\r\n{body}").as_bytes()).unwrap();
        BufReader::new(stream)
    }

    /// Sends a request whose body and accepted response have this media type, and checks the response against its route.
    pub(crate) fn call_as(&self, media_type: &str, line: &str, body: &str) -> (u16, Value) {
        let mut stream = self.open(line, &format!("content-type: {media_type}\r\naccept: {media_type}\r\n"), body);
        let ((status, head), mut text) = (read_head(&mut stream), String::new());
        stream.read_to_string(&mut text).unwrap();
        let body: Value = serde_json::from_str(&text).unwrap_or_default();
        let (method, target) = line.split_once(' ').unwrap();
        let route = route::find(method, target.split('?').next().unwrap()).unwrap().route;
        match route.successes.iter().find(|(success, _)| *success == status) {
            Some((_, Some((media_types, shape)))) => {
                assert!(media_types.iter().any(|one| head.contains(&format!("content-type: {one}"))), "{line}: {head}");
                shape.check(text.as_bytes()).unwrap();
            }
            Some((_, None)) => assert_eq!(text, ""),
            None => {
                assert!(
                    route.failures.contains(&status) || route::COMMON_FAILURES.contains(&status),
                    "{line}: {status}"
                );
                assert!(head.contains(V2_JSON) && body["error_code"] == status, "{line}: {head}{text}");
            }
        }
        (status, body)
    }

    /// Sends a request without records, and returns the body of its response, which must have this status.
    #[track_caller]
    pub(crate) fn expect(&self, status: u16, line: &str, body: &str) -> Value {
        let (found, body) = self.call_as(V2_JSON, line, body);
        assert_eq!(found, status, "{line}: {body}\n{}", self.process.output());
        body
    }

    /// Writes records in the format text to a topic or partition, and returns their outcomes.
    pub(crate) fn send(&self, topic: &str, values: impl IntoIterator<Item = impl ToString>) -> Value {
        let records: Vec<Value> = values.into_iter().map(|value| json!({ "value": value.to_string() })).collect();
        let (request, mut outcomes) = (json!({ "records": records }).to_string(), Value::Null);
        // The bridge waits only three seconds for a topic to be created, and has written nothing if it gives up.
        until(&format!("{topic} exists"), || {
            let (status, body) = self.call_as(TEXT, &format!("POST /topics/{topic}"), &request);
            assert_eq!(status, 200, "{body}");
            outcomes = body["offsets"].clone();
            outcomes.as_array().unwrap().iter().any(|outcome| outcome["error_code"] != 404)
        });
        outcomes
    }

    /// Creates a consumer in the group `g`, subscribes it to `topic`, and returns its path.
    pub(crate) fn consumer(&self, settings: &str, topic: &str) -> String {
        let created = self.expect(200, "POST /consumers/g", settings);
        let path = format!("/consumers/g/instances/{}", created["instance_id"].as_str().unwrap());
        assert_eq!(created["base_uri"], format!("http://127.0.0.1:{}{path}", self.port));
        self.expect(204, &format!("POST {path}/subscription"), &json!({ "topics": [topic] }).to_string());
        path
    }

    /// Polls once.
    pub(crate) fn poll(&self, media_type: &str, consumer: &str, query: &str) -> Vec<Value> {
        let (status, body) = self.call_as(media_type, &format!("GET {consumer}/records?{query}"), "");
        assert_eq!(status, 200, "{body}\n{}", self.process.output());
        body.as_array().unwrap().clone()
    }

    /// Polls until at least `count` records have arrived.
    pub(crate) fn read(&self, media_type: &str, consumer: &str, query: &str, count: usize) -> Vec<Value> {
        let mut records = Vec::new();
        until(&format!("{count} records arrive"), || {
            records.extend(self.poll(media_type, consumer, query));
            count <= records.len()
        });
        records
    }
}

/// Reads the status and the headers of a response.
pub(crate) fn read_head(stream: &mut impl BufRead) -> (u16, String) {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(stream.read_line(&mut head).unwrap(), 0, "the response ends after {head:?}");
    }
    (head.split(' ').nth(1).unwrap().parse().unwrap(), head)
}

pub(crate) fn offsets(records: &[Value]) -> Vec<i64> {
    records.iter().map(|record| record["offset"].as_i64().unwrap()).collect()
}

/// Returns the body of a seek or a commit in partition 0 of the topic `t`.
pub(crate) fn position(offset: i64) -> String {
    json!({ "offsets": [{ "topic": "t", "partition": 0, "offset": offset }] }).to_string()
}

#[track_caller]
pub(crate) fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    let deadline = Instant::now() + DEADLINE;
    while !is_so() {
        assert!(Instant::now() < deadline, "waited in vain until {what}");
        std::thread::sleep(Duration::from_millis(10));
    }
}
