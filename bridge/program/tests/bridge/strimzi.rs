//! Sends the requests of `strimzi.txt`, and compares the answers with those that Strimzi's bridge gave.
//!
//! If `STRIMZI_BRIDGE` names the `kafka_bridge_run.sh` of a Strimzi bridge, that runs on the same broker, and its recorded
//! answers are checked too. `OTTLA_ACCEPT=1` rewrites the answers. Each difference needs a line `because`.

use std::fmt::Write as _;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;

use ottla_bridge_api::V2_JSON;
use ottla_harness::ports;
use ottla_harness::process::Process;
use serde_json::{Value, json};

use crate::rig::{BINARY, DEADLINE, JSON, Rig, TEXT, until};

/// A bridge, and the word that replaces `$` in its names of topics and groups.
struct Subject {
    port: u16,
    word: &'static str,
}

#[test]
fn answers_differ_from_those_of_strimzis_bridge_only_where_a_reason_is_given() {
    let rig = Rig::start("auto.create.topics.enable=false");
    let bridge = rig.bridge("");
    let ours = Subject { port: bridge.port, word: "ours0" };
    let strimzi = std::env::var_os("STRIMZI_BRIDGE").map(|script| start_strimzi(&rig, Path::new(&script)));
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/bridge/strimzi.txt");
    let script = std::fs::read_to_string(&path).unwrap();
    let (mut found, mut unexplained, mut lines) = (String::new(), Vec::new(), script.lines().peekable());
    while let Some(request) = lines.next() {
        writeln!(found, "{request}").unwrap();
        if request.is_empty() || request.starts_with('#') {
            continue;
        }
        let take = |label: &str| lines.next_if(|line| line.starts_with(label)).map(|line| &line[label.len()..]);
        let [recorded, _, reason] = ["  strimzi ", "  ottla   ", "  because "].map(take);
        let theirs = strimzi.as_ref().map_or(recorded.unwrap_or_default().to_owned(), |(one, _)| one.answer(request));
        writeln!(found, "  strimzi {theirs}").unwrap();
        let answer = ours.answer(request);
        if answer != theirs {
            writeln!(found, "  ottla   {answer}").unwrap();
            match reason {
                Some(reason) => writeln!(found, "  because {reason}").unwrap(),
                None => unexplained.push(format!("{request}\n  strimzi {theirs}\n  ottla   {answer}")),
            }
        }
    }
    if std::env::var_os("OTTLA_ACCEPT").is_some() {
        std::fs::write(&path, &found).unwrap();
    } else if let Some((number, (expected, line))) =
        (1..).zip(script.lines().zip(found.lines())).find(|(_, (expected, line))| expected != line)
    {
        panic!("strimzi.txt:{number} has\n{expected}\nbut the run gave\n{line}");
    }
    assert!(unexplained.is_empty(), "these differences have no reason:\n{}", unexplained.join("\n"));
    let [all, different] = ["\n  strimzi ", "\n  ottla   "].map(|label| found.matches(label).count());
    println!("result: strimzi: {} of {all} answers are equal", all - different);
}

fn start_strimzi(rig: &Rig, script: &Path) -> (Subject, Process) {
    let ([port, management], file) = (ports::free().unwrap(), rig.folder.path().join("strimzi.properties"));
    // Without `max.block.ms`, it takes a minute to give up on an unknown topic.
    let text = format!(
        "http.host=127.0.0.1\nhttp.port={port}\nhttp.management.port={management}\nkafka.bootstrap.servers={}\n\
         kafka.consumer.auto.offset.reset=earliest\nkafka.producer.max.block.ms=5000\n",
        rig.broker.bootstrap
    );
    std::fs::write(&file, text).unwrap();
    let mut command = Command::new(script);
    command.arg(format!("--config-file={}", file.display()));
    let mut process = Process::start("Strimzi's bridge", &mut command, &file.with_extension("log")).unwrap();
    process.wait_for_port(port, 3 * DEADLINE).unwrap();
    (Subject { port, word: "theirs0" }, process)
}

impl Subject {
    /// Carries out a line of the script. Returns the status, the media type and the body.
    fn answer(&self, line: &str) -> String {
        let line = line.replace('$', self.word);
        let (count, request) = match line.strip_prefix("until ").and_then(|rest| rest.split_once(": ")) {
            Some((count, request)) => (count.parse().unwrap(), request),
            None => (0, &line[..]),
        };
        let (mut last, mut records) = ((0, String::new(), Value::Null), Vec::new());
        until(&line, || {
            last = self.send(request);
            records.extend(last.2.as_array().into_iter().flatten().cloned());
            last.0 != 200 || count <= records.len()
        });
        let (status, media_type, body) = last;
        let mut body = if 0 < count && status == 200 { Value::Array(records) } else { body };
        blur(&mut body);
        let text = format!("{status} {media_type} {}", if body.is_null() { String::new() } else { body.to_string() });
        text.trim_end().replace(self.word, "$").replace(&format!("127.0.0.1:{}", self.port), "HOST")
    }

    /// Sends a request of the script. The type is that of the body, or for a GET the accepted one.
    fn send(&self, request: &str) -> (u16, String, Value) {
        let types = [("v2", V2_JSON), ("json", JSON), ("text", TEXT), ("binary", BINARY)];
        let (head, body) = request.split_once(" = ").unwrap_or((request, ""));
        let mut words = head.split(' ');
        let [method, target, media_type] = [(); 3].map(|()| words.next().unwrap());
        let mut headers: Vec<String> = words.map(str::to_owned).collect();
        if media_type != "-" {
            let media_type = types.iter().find(|(short, _)| *short == media_type).map_or(media_type, |one| one.1);
            headers.push(format!("{}:{media_type}", if method == "GET" { "accept" } else { "content-type" }));
        }
        headers.push(format!("host:127.0.0.1:{}\r\ncontent-length:{}", self.port, body.len()));
        let mut stream = TcpStream::connect(("127.0.0.1", self.port)).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        let text = format!("{method} {target} HTTP/1.0\r\n{}\r\n\r\n{body}", headers.join("\r\n"));
        stream.write_all(text.as_bytes()).unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap_or_else(|error| panic!("{request}: {error}"));
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        let head = head.to_lowercase();
        let found = head.lines().find_map(|line| line.strip_prefix("content-type: ")).unwrap_or("-");
        let found = types.iter().find(|(_, long)| *long == found).map_or(found, |one| one.0);
        let mut body = serde_json::from_str(body).unwrap_or_else(|_| json!((!body.is_empty()).then_some("not JSON")));
        if let ("/topics", Value::Array(names)) = (target, &mut body) {
            names.retain(|name| name.as_str().is_some_and(|name| name.contains(self.word)));
            names.sort_by_key(Value::to_string);
        }
        (head.split(' ').nth(1).unwrap().parse().unwrap(), found.to_owned(), body)
    }
}

/// Removes what may differ: wording, the time of day, versions, and all but one setting of a topic.
fn blur(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(blur),
        Value::Object(fields) => {
            for (name, value) in fields {
                match (name.as_str(), &mut *value) {
                    ("message" | "bridge_version", Value::String(_)) => *value = json!("..."),
                    ("validation_errors", Value::Array(_)) => *value = json!(["..."]),
                    ("timestamp", time) if time.as_i64() > Some(1_700_000_000_000) => *time = json!("now"),
                    ("configs", Value::Object(configs)) => configs.retain(|key, _| key == "cleanup.policy"),
                    _ => blur(value),
                }
            }
        }
        _ => {}
    }
}
