//! Requests that are too large for a script, and those whose headers matter.

use ottla_schema_log::{Record, Reference, Registration, Schema};
use serde_json::{Value, json};

use super::{Bench, body_of};
use crate::{Access, Registry, Request, Response, Rights, check_memory, route, topic_of};

#[track_caller]
fn assert_error(response: &Response, code: u16, words: &str) {
    let body = body_of(response);
    assert!(body["error_code"] == code && body["message"].as_str().unwrap().contains(words), "{body}");
}

fn fixed(number: i32) -> String {
    format!(r#"{{"type":"fixed","name":"T{number}","size":1}}"#)
}

fn reference(number: i32) -> Reference {
    Reference { name: format!("T{number}"), subject: "types".to_owned(), version: number }
}

/// Returns a registry whose subject `types` has a version for each of the types `T1`, `T2` and so on.
fn with_types(count: i32, references: impl Fn(i32) -> Vec<Reference>) -> Bench {
    let mut bench = Bench::default();
    for id in 1..=count {
        let (schema_type, text) = ("AVRO".to_owned(), fixed(id));
        let schema = Schema { schema_type, text, references: references(id), metadata: None, rule_set: None };
        let registration = Some(Box::new(Registration { id, guid: schema.guid(), schema, deleted: false }));
        bench.append(Record::Version { subject: "types".to_owned(), version: id, registration }.encode());
    }
    bench
}

fn register(bench: &mut Bench, body: &Value) -> Response {
    bench.send("POST", "/subjects/s/versions", &body.to_string())
}

#[test]
fn a_schema_has_at_most_a_mebibyte() {
    let padded = |bytes: usize| json!({"schema": format!(r#"{{"type":"int","x":"{}"}}"#, "x".repeat(bytes - 21))});
    assert_error(&register(&mut Bench::default(), &padded((1 << 20) + 1)), 42209, "limit of 1048576 bytes");
    assert_eq!(register(&mut Bench::default(), &padded(1 << 20)).status, 200);
}

#[test]
fn a_schema_has_at_most_a_thousand_references() {
    let mut bench = with_types(1001, |_| Vec::new());
    let body =
        |count: i32| json!({"schema": r#"["T1"]"#, "references": (1..=count).map(reference).collect::<Vec<_>>()});
    assert_error(&register(&mut bench, &body(1001)), 42201, "limit of 1000 references");
    assert_eq!(register(&mut bench, &body(1000)).status, 200);
}

#[test]
fn chains_and_cycles_of_references_end() {
    let body = |number| json!({"schema": r#"["T1"]"#, "references": [reference(number)]});
    let mut chain = with_types(5000, |number| (1 < number).then(|| reference(number - 1)).into_iter().collect());
    assert_error(&register(&mut chain, &body(5000)), 42201, "limit of 1000 references");
    assert_eq!(register(&mut chain, &body(1000)).status, 200);
    let mut cycle = with_types(2, |number| vec![reference(3 - number)]);
    assert_eq!(register(&mut cycle, &body(2)).status, 200);
}

#[test]
fn a_transitive_check_parses_a_bounded_amount() {
    let mut bench = Bench::default();
    bench.settings.limits.total_bytes_max = 200;
    bench.send("PUT", "/config", r#"{"compatibility": "FULL_TRANSITIVE"}"#);
    let body = |number: i32| json!({"schema": format!(r#"{{"type":"int","x":{number}}}"#)});
    let refusal = (0..30).map(|number| register(&mut bench, &body(number))).find(|response| response.status != 200);
    assert_error(&refusal.unwrap(), 42201, "limit of 1600 bytes");
}

#[test]
fn deeply_nested_bodies_and_schemas_are_refused() {
    let nested = "[".repeat(100_000);
    assert_error(&Bench::default().send("PUT", "/config", &nested), 400, "recursion limit");
    assert_error(&register(&mut Bench::default(), &json!({"schema": nested})), 42201, "levels");
}

#[test]
fn a_body_has_a_bounded_number_of_values_outside_its_strings() {
    let many = json!(vec![json!({"": 0}); 30_000]);
    let body = json!({"schema": "\"int\"", "unknown": many});
    assert_error(&register(&mut Bench::default(), &body), 400, "limit of 65536 JSON names and values");
    let schema = json!({"type": "int", "x": many}).to_string();
    assert_eq!(register(&mut Bench::default(), &json!({"schema": schema})).status, 200);
}

#[test]
fn media_types_are_negotiated() {
    const V1: &str = "application/vnd.schemaregistry.v1+json";
    let cases = [
        (None, None, 200, V1),
        (Some("Application/JSON; charset=utf-8"), Some("application/json"), 200, "application/json"),
        (Some("application/octet-stream"), Some("text/html, *; q=.2, */*; q=.2"), 200, V1),
        (None, Some("application/json; q=0.9, application/*; q=0.1"), 200, "application/json"),
        (None, Some("application/vnd.schemaregistry+json"), 200, "application/vnd.schemaregistry+json"),
        (None, Some("application/json; q=0, text/*"), 406, V1),
        (Some("application/x-www-form-urlencoded"), None, 415, V1),
    ];
    for (content_type, accept, status, media_type) in cases {
        let request = Request { method: "PUT", path: "/config", query: "", content_type, accept };
        let response = Bench::default().exchange(&request, b"{}");
        assert_eq!((response.status, response.content_type), (status, media_type), "{request:?}");
    }
    let utf16: Vec<u8> = "\u{feff}{\"mode\":\"READONLY\"}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let response = Bench::default().exchange(&Request { method: "PUT", path: "/mode", ..Request::default() }, &utf16);
    assert_eq!(body_of(&response), json!({"mode": "READONLY"}));
    assert_eq!(Bench::default().send("PATCH", "/config", "").allow.unwrap(), "GET, PUT, DELETE");
}

#[test]
fn a_guid_in_one_context_does_not_hide_that_in_another() {
    let mut bench = Bench::default();
    let [_, guid] = ["a", "b"].map(|name| {
        bench.send("POST", &format!("/subjects/:.{name}:types/versions"), &json!({"schema": fixed(1)}).to_string());
        let body = json!({"schema": r#"["T1"]"#, "references": [reference(1)]}).to_string();
        body_of(&bench.send("POST", &format!("/subjects/:.{name}:{name}-value/versions"), &body))["guid"].clone()
    });
    for (topic, status) in [("a", 200), ("b", 200), ("c", 403)] {
        bench.acls = Some([(topic.to_owned(), Access::Read)].into());
        assert_eq!(bench.send("GET", &format!("/schemas/guids/{}", guid.as_str().unwrap()), "").status, status);
    }
}

#[test]
fn only_a_missing_thing_makes_a_replica_catch_up() {
    let mut bench = Bench::default();
    let dangling = json!({"schema": "\"T1\"", "references": [reference(1)]});
    assert!(register(&mut bench, &dangling).is_miss);
    for (path, is_miss) in
        [("/schemas/ids/1", true), ("/schemas/ids/x", false), ("/exporters", false), ("/subjects", false)]
    {
        assert_eq!(bench.send("GET", path, "").is_miss, is_miss, "{path}");
    }
}

#[test]
fn a_subjects_topic_is_the_part_before_its_last_hyphen() {
    for subject in ["eu-orders-value", ":.team:eu-orders-key", "eu-orders-com.acme.Order", "eu-orders-An order"] {
        assert_eq!(topic_of(subject), Some("eu-orders"), "{subject}");
    }
    for subject in ["com.acme.Order", "my-types.proto", "my-types/money", "-value", "a b-value", ":.a-b:"] {
        assert_eq!(topic_of(subject), None, "{subject}");
    }
}

#[test]
fn the_right_to_write_a_topic_stores_no_more_than_its_quota() {
    let mut bench = Bench::default();
    bench.settings.topic_quota_bytes = 10_000;
    let acls = ["a", "a-b"].map(|topic| (topic.to_owned(), Access::Write));
    let (schema, level) = (json!({"schema": fixed(1)}).to_string(), r#"{"compatibility":"NONE"}"#);
    for (is_administrator, line, is_allowed) in [
        (false, "POST /subjects/:.new:a-value/versions", false),
        (false, "POST /subjects/a-key/versions", true),
        (false, "PUT /config/a-key", true),
        (false, "POST /subjects/a-value/versions", false),
        (false, "PUT /config/:.new:a-Other", false),
        (false, "POST /subjects/a-key/versions", true),
        (false, "POST /subjects/a-b-value/versions", true),
        (true, "POST /subjects/a-value/versions?withinQuota=true", false),
        (true, "PUT /config/a-value?withinQuota=true", false),
        (true, "POST /subjects/a-value/versions", true),
        (false, "DELETE /subjects/a-key/versions/1", true),
        (false, "DELETE /subjects/a-key?permanent=true", true),
        (false, "POST /subjects/a-Other/versions", true),
    ] {
        bench.acls = (!is_administrator).then(|| acls.clone().into());
        let (method, target) = line.split_once(' ').unwrap();
        let response = bench.send(method, target, if method == "PUT" { level } else { &schema });
        assert_eq!(response.status == 200, is_allowed, "{line}: {}", body_of(&response));
        if !is_allowed {
            assert_error(&response, 42205, "topic a may take at most 10000 bytes");
        }
    }
}

#[test]
fn a_writer_cannot_leave_empty_contexts_behind_without_end() {
    let mut bench = Bench { acls: Some([("a".to_owned(), Access::Write)].into()), ..Bench::default() };
    for number in 1..1000 {
        bench.append(Record::Context { context: format!(".empty{number}"), exists: true }.encode());
    }
    let [first, second] = ["first", "second"].map(|context| {
        let path = format!("/subjects/:.{context}:a-value");
        assert_eq!(
            bench.send("POST", &format!("{path}/versions"), &json!({"schema": fixed(1)}).to_string()).status,
            200
        );
        assert_eq!(bench.send("DELETE", &path, "").status, 200);
        bench.send("DELETE", &format!("{path}?permanent=true"), "")
    });
    assert_eq!(first.status, 200);
    assert_error(&second, 42205, "at most 1000 contexts");
}

#[test]
fn a_call_is_not_small_if_references_make_its_schema_large() {
    let mut bench = with_types(9, |number| (1 < number).then(|| reference(number - 1)).into_iter().collect());
    bench.settings.limits.schema_bytes_max = 200;
    let registry = Registry { state: &bench.state, settings: &bench.settings, has_leader: true };
    for path in ["/subjects/s/versions", "/subjects/types", "/compatibility/subjects/types/versions/1"] {
        let call = route(&Request { method: "POST", path, ..Request::default() }).unwrap();
        for (number, is_small) in [(1, true), (9, false)] {
            let body = json!({"schema": r#"["T1"]"#, "references": [reference(number)]}).to_string();
            let expected = is_small.then(|| registry.decide(&call, body.as_bytes(), &Rights::ALL));
            assert_eq!(registry.decide_if_small(&call, body.as_bytes(), &Rights::ALL), expected, "{path} {number}");
        }
    }
}

#[test]
fn without_memory_additions_are_refused_and_deletions_are_not() {
    let mut bench = Bench::default();
    let schema = json!({"schema": fixed(1)}).to_string();
    for (method, path, is_allowed) in [
        ("POST", "/subjects/a/versions", true),
        ("POST", "/subjects/b/versions", false),
        ("PUT", "/config/a", false),
        ("DELETE", "/subjects/a/versions/1", true),
        ("DELETE", "/subjects/a?permanent=true", true),
    ] {
        let before = bench.state.clone();
        bench.log.clear();
        let body = if method == "PUT" { r#"{"compatibility":"NONE"}"# } else { &schema };
        assert_eq!(bench.send(method, path, body).status, 200);
        assert_eq!(check_memory(&before, &bench.log, 2000).is_ok(), is_allowed, "{method} {path}");
    }
}

#[test]
fn without_memory_large_schemas_and_lists_take_the_single_turn() {
    let mut bench = Bench::default();
    bench.settings.small_bytes_max = 10;
    bench.settings.small_list_bytes_max = 10;
    let first = json!({"schema": r#""int""#}).to_string();
    assert_eq!(bench.send("POST", "/subjects/a/versions", &first).status, 200);
    let body = json!({"schema": r#"["int","string"]"#}).to_string();
    for (method, path) in [("POST", "/subjects/a/versions"), ("GET", "/schemas")] {
        let registry = Registry { state: &bench.state, settings: &bench.settings, has_leader: true };
        let call = route(&Request { method, path, ..Request::default() }).unwrap();
        assert!(call.may_be_slow());
        assert_eq!(registry.decide_if_small(&call, body.as_bytes(), &Rights::ALL), None, "{path}");
        assert_eq!(bench.send(method, path, &body).status, 200, "{path}");
    }
    bench.settings.parsed_bytes_max = 10;
    assert_eq!(bench.send("POST", "/subjects/b/versions", &body).status, 422, "it would not fit even alone");
}
