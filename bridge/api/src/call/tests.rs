//! Requests as text, and the calls or failures that they become.

use proptest::prelude::*;

use super::*;
use crate::route;

/// Reads `METHOD TARGET FORMAT BODY`, where the format is `v2`, an embedded format, or `-` for none.
fn call(line: &str) -> Result<Call, Failure> {
    let line = line.replace('…', "/consumers/g/instances/n");
    let mut words = line.splitn(4, ' ');
    let (method, target) = (words.next().unwrap(), words.next().unwrap());
    let content_type = words.next().filter(|word| *word != "-").map(|word| match word {
        "v2" => crate::V2_JSON.to_owned(),
        format => format!("application/vnd.kafka.{format}.v2+json; charset=utf-8"),
    });
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let body = words.next().unwrap_or_default().as_bytes();
    let request = Request { query, content_type: content_type.as_deref(), body };
    match read(route::find(method, path)?, &request, &ConsumerConfig::default())? {
        Call::Consumer(_, Err(failure)) => Err(failure),
        call => Ok(call),
    }
}

#[test]
fn a_body_may_begin_with_a_byte_order_mark() {
    let sent = |mark| call(&format!(r#"POST /topics/t json {mark}{{"records":[{{"value":[1]}}]}}"#)).unwrap();
    assert_eq!(format!("{:?}", sent("\u{feff}")), format!("{:?}", sent("")));
}

#[test]
fn a_bad_request_has_strimzis_status_and_names_its_field() {
    for (line, expected) in [
        ("GET /nowhere", "404 there is no path"),
        ("GET /topics//partitions", "404 there is no path"),
        ("PUT /topics/t", "405 the method must be one of POST, GET"),
        ("GET /topics/%ff", "400 {topicname}: must be UTF-8"),
        ("GET /topics/t/partitions/-1", "400 partitionid: must be"),
        ("POST /topics/t - {}", "400 Content-Type: must be"),
        ("POST /topics/t v2 {}", "400 Content-Type: must be"),
        ("POST /topics/t json", "400 the body must be JSON"),
        ("POST /topics/t json {}", "422 records: is required"),
        ("POST /topics/t?async=1 json {}", "400 async: must be true or false"),
        (r#"POST /topics/t json {"records":[{"key":"k"}]}"#, "400 records[0].value: is required"),
        (r#"POST /topics/t json {"records":[{"value":1}]}"#, "400 records[0].value: must be a string, an array"),
        (r#"POST /topics/t json {"records":[{"value":"","partition":"1"}]}"#, "400 records[0].partition: must be"),
        (r#"POST /topics/t json {"records":[{"value":"","partition":-1}]}"#, "422 records[0].partition: must not"),
        (r#"POST /topics/t/partitions/0 json {"records":[{"value":"","partition":0}]}"#, "400 not a known field"),
        (r#"POST /topics/t text {"records":[{"value":{}}]}"#, "422 records[0].value: must be a string; got {}"),
        (r#"POST /topics/t binary {"records":[{"value":"?"}]}"#, "422 records[0].value: must be a string in base64"),
        (r#"POST /consumers/g v2 {"format":"avro"}"#, "422 format: must be binary"),
        (r#"POST /consumers/g v2 {"enable.auto.commit":"true"}"#, "400 enable.auto.commit: must be true or false"),
        (r#"POST /consumers/g v2 {"auto.offset.reset":"x"}"#, "422 auto.offset.reset: must be"),
        (r#"POST /consumers/g v2 {"consumer.request.timeout.ms":-1}"#, "422 consumer.request.timeout.ms: must be"),
        (r#"POST …/subscription v2 {"topics":[],"topic_pattern":"a"}"#, "409 mutually exclusive"),
        ("POST …/subscription v2 {}", "422 either topics or topic_pattern"),
        (r#"POST …/subscription v2 {"topic_pattern":"a)(b"}"#, "422 topic_pattern: must be"),
        (r#"POST …/subscription v2 {"topic_pattern":"((a{999}){999}){999}"}"#, "422 262144 bytes"),
        (r#"POST …/assignments v2 {"partitions":[{"topic":"t"}]}"#, "422 partitions[0].partition: is required"),
        (r#"POST …/offsets v2 {"offsets":[{"topic":"t","partition":0,"offset":1,"metadata":""}]}"#, "400 metadata"),
        ("GET …/records?timeout=soon", "400 timeout: must be an integer"),
        ("POST /admin/topics v2 {}", "400 Content-Type: must be application/vnd.kafka.json.v2+json"),
    ] {
        let (failure, (status, text)) = (call(line).unwrap_err(), expected.split_once(' ').unwrap());
        assert!(failure.status.to_string() == status && failure.message.contains(text), "{line}: {failure:?}");
    }
}

#[test]
fn null_is_a_tombstone_except_in_json_where_it_must_be_asked_for() {
    for (request, value, expected) in [
        (" binary", "null", None),
        (" text", "null", None),
        (" json", "null", Some("null")),
        ("?tombstones=true json", "null", None),
        (" binary", r#""aGk""#, Some("hi")),
        (" text", r#""\u00e9""#, Some("é")),
        (" json", r#"{ "b": 1, "a": 2 }"#, Some(r#"{"b":1,"a":2}"#)),
    ] {
        let line = format!(r#"POST /topics/t/partitions/2/{request} {{"records":[{{"value":{value}}}]}}"#);
        let Call::Send { records, .. } = call(&line).unwrap() else { panic!("{line}") };
        let value = expected.map(|text| text.as_bytes().to_vec());
        assert_eq!(records, [NewRecord { value, partition: Some(2), ..NewRecord::default() }], "{line}");
    }
}

#[test]
fn a_pattern_matches_whole_names() {
    let Ok(Call::Consumer(_, Ok(Action::SubscribeToPattern(pattern)))) =
        call(r#"POST …/subscription v2 {"topic_pattern":"a|b\\d"}"#)
    else {
        panic!("it is a subscription");
    };
    assert_eq!(["a", "b1", "ab1", "b12"].map(|name| pattern.is_match(name)), [true, true, false, false]);
}

#[test]
fn a_long_pattern_is_refused_before_it_is_parsed() {
    let line = format!(r#"POST …/subscription v2 {{"topic_pattern":"{}"}}"#, "a".repeat(20_000));
    assert!(call(&line).unwrap_err().message.contains("at most 16384 bytes; got 20000"));
}

proptest! {
    #[test]
    fn a_damaged_body_fails_with_a_declared_status(at in 0usize..100, cut in 0usize..9, junk in r#"[\\"\[\]{},:0 n-]{0,3}"#) {
        let mut body = r#"{"records":[{"key":"a2V5","value":null,"timestamp":5,"headers":[{"key":"h","value":"dg=="}]}]}"#.to_owned();
        body.replace_range(at.min(body.len())..(at + cut).min(body.len()), &junk);
        if let Err(failure) = call(&format!("POST /topics/t binary {body}")) {
            prop_assert!([400, 422].contains(&failure.status));
        }
    }
}
