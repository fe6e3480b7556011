//! Logs as other registries write them, and the records that we write.

use crate::subject::{qualify, resolve, split};
use crate::{Guid, Index, Level, Metadata, Mode, Record, Reference, Registration, Schema, State};

/// Replays `key value` lines into a state and an index, checks that they agree, and returns why records were skipped.
fn replayed(lines: &str) -> (State, Vec<String>) {
    let (mut state, mut index, mut skipped) = (State::default(), Index::default(), Vec::new());
    for line in lines.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (key, value) = line.split_once(' ').map_or((line, None), |(key, value)| (key, Some(value.as_bytes())));
        let result = state.replay(key.as_bytes(), value);
        assert_eq!(index.replay(key.as_bytes(), value), result);
        skipped.extend(result.err().map(|reason| reason.0));
    }
    assert_eq!(versions(&index), versions(state.index()));
    (state, skipped)
}

/// Lists all versions as `subject/number=id`, with a `!` after those that are soft-deleted.
fn versions<T>(index: &Index<T>) -> Vec<String> {
    let mut lines = Vec::new();
    for subject in index.subjects("") {
        for (number, version) in index.versions(subject) {
            assert!(index.subjects_of_id(version.id).any(|user| user == subject));
            assert!(index.subjects_of_guid(version.guid).any(|user| user == subject));
            lines.push(format!("{subject}/{number}={}{}", version.id, if version.deleted { "!" } else { "" }));
        }
    }
    lines
}

fn encoded(state: &State, records: &[Record]) -> Vec<String> {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    let entries = state.encode(records).into_iter();
    entries
        .map(|entry| format!("{} {}", text(entry.key), text(entry.value.unwrap_or_default())).trim().to_owned())
        .collect()
}

fn schema(text: &str) -> Schema {
    Schema { schema_type: "AVRO".into(), text: text.into(), references: Vec::new(), metadata: None, rule_set: None }
}

#[test]
fn confluents_log_is_replayed() {
    let (state, skipped) = replayed(
        r#"{"keytype":"NOOP","magic":0}
        {"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL","aliasForDeks":"x"}
        {"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"subject":"a","version":1,"id":1,"schema":"\"int\"","deleted":false}
        {"keytype":"SCHEMA","subject":"a","version":2,"magic":1} {"subject":"a","version":2,"id":2,"schema":"\"long\"","deleted":false}
        {"keytype":"DELETE_SUBJECT","subject":"a","magic":0} {"subject":"a","version":1}
        {"keytype":"CONTEXT","tenant":"default","context":".t","magic":0} {"tenant":"default","context":".t"}
        {"keytype":"SCHEMA","subject":":.t:a","version":1,"magic":1} {"id":1,"schemaType":"JSON","schema":"{}","deleted":true}
        {"keytype":"SCHEMA","subject":"b","version":1,"magic":1} {"id":3,"schema":"\"bytes\"","deleted":true}
        {"keytype":"CLEAR_SUBJECT","subject":"b","magic":0} {"subject":"b"}
        {"keytype":"MODE","subject":":.t:","magic":0} {"subject":":.t:","mode":"IMPORT"}"#,
    );
    assert_eq!(skipped, [""; 0]);
    assert_eq!(versions(state.index()), [":.t:a/1=1!", "a/1=1!", "a/2=2"]);
    assert_eq!((state.index().highest_id("."), state.index().highest_id(".t")), (3, 1));
    assert_eq!(state.configs()[""].compatibility_level, Some(Level::Full));
    assert_eq!(state.modes()[":.t:"], Mode::Import);
    assert_eq!(state.contexts().collect::<Vec<_>>(), [".", ".t"]);
}

#[test]
fn a_delete_reaches_every_spelling_of_a_key() {
    let redpanda = r#"{"keytype":"SCHEMA","subject":"a","version":1,"magic":1,"seq":7,"node":0}"#;
    let karapace = r#"{"subject":"a","version":1,"magic":1,"keytype":"SCHEMA"}"#;
    let value = r#"{"subject":"a","version":1,"id":4,"schema":"\"int\"","references":null,"deleted":true}"#;
    let (state, _) = replayed(&format!("{redpanda} {value}\n{karapace} {value}"));
    assert_eq!(versions(state.index()), ["a/1=4!"]);
    assert_eq!(
        encoded(&state, &[Record::Version { subject: "a".into(), version: 1, registration: None }]),
        [
            r#"{"keytype":"NOOP","subject":":.:","magic":0} {"highestId":4}"#,
            redpanda,
            karapace,
            r#"{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}"#,
        ]
    );
}

#[test]
fn bad_records_are_skipped_with_a_reason() {
    let (state, skipped) = replayed(
        r#"{"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"id":1,"schema":"\"int\""}
        {"keytype":"SCHEMA","subject":"b","version":1,"magic":1} {"id":1,"schema":"\"long\""}
        {"keytype":"SCHEMA","subject":"a","version":1,"magic":1} {"id":2}
        {"keytype":"SCHEMA","subject":"c","version":0,"magic":1} {"id":2,"schema":"x"}
        {"keytype":"MODE","subject":"a","magic":0} {"mode":"SIDEWAYS"}
        {"keytype":"KEK","name":"k"} {}
        garbage"#,
    );
    assert_eq!(versions(state.index()), ["a/1=1"]);
    let expected =
        ["id 1 already stands", "missing field `schema`", "valid version", "valid mode", "\"KEK\"", "key is malformed"];
    assert_eq!(skipped.len(), expected.len());
    for (reason, expected) in skipped.iter().zip(expected) {
        assert!(reason.contains(expected), "{reason}");
    }
}

#[test]
fn records_are_written_in_confluents_format_and_read_back() {
    let references = vec![Reference { name: "N".into(), subject: "n".into(), version: 1 }];
    let schema = Schema { references, ..schema("\"N\"") };
    let registration = Some(Box::new(Registration { id: 7, guid: schema.guid(), schema, deleted: false }));
    let records = [
        Record::Version { subject: "a".into(), version: 2, registration },
        Record::Mode { scope: String::new(), mode: Some(Mode::ReadOnly) },
        Record::Config { scope: "a".into(), config: None },
        Record::DeleteSubject { subject: "a".into(), version: Some(2) },
        Record::Context { context: ".t".into(), exists: true },
    ];
    let expected = r#"{"keytype":"SCHEMA","subject":"a","version":2,"magic":1} {"subject":"a","version":2,"id":7,"schemaType":"AVRO","references":[{"name":"N","subject":"n","version":1}],"schema":"\"N\"","deleted":false}
{"keytype":"MODE","subject":null,"magic":0} {"mode":"READONLY","subject":null}
{"keytype":"CONFIG","subject":"a","magic":0}
{"keytype":"DELETE_SUBJECT","subject":"a","magic":0} {"subject":"a","version":2}
{"keytype":"CONTEXT","tenant":"default","context":".t","magic":0} {"context":".t","tenant":"default"}"#;
    assert_eq!(encoded(&State::default(), &records).join("\n"), expected);
    for record in records {
        let entry = record.encode();
        assert_eq!(Record::decode(&entry.key, entry.value.as_deref()), Ok(record));
    }
}

#[test]
fn a_guid_covers_references_metadata_and_rules() {
    assert_eq!(schema("\"string\"").guid().to_string(), "095d71cf-1255-6b9d-5e33-0ad575b3df5d");
    let full = Schema {
        references: vec![Reference { name: "N".into(), subject: "n".into(), version: 258 }],
        metadata: serde_json::from_str::<Option<Metadata>>(
            r#"{"sensitive":["s"],"properties":{"k":1},"tags":{"p":["t"]}}"#,
        )
        .unwrap(),
        rule_set: serde_json::from_str(r#"{"domainRules":[{"name":"r","type":"CEL","expr":"e","disabled":true}]}"#)
            .unwrap(),
        ..schema("T")
    };
    assert_eq!(full.guid().0, md5::compute(b"TNn\0\0\x01\x02\x01ptk1s\x01rTRANSFORMWRITEREADCELe\x01").0);
    assert_eq!(Guid::parse(&full.guid().to_string()), Some(full.guid()));
    assert_eq!(Guid::parse("+95d71cf-1255-6b9d-5e33-0ad575b3df5d"), None);
}

#[test]
fn a_stored_digest_is_kept_through_a_soft_delete() {
    let key = br#"{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}"#;
    let record = Record::decode(key, Some(br#"{"id":1,"md5":"AAAAAAAAAAAAAAAAAAAAAA==","schema":"x"}"#)).unwrap();
    assert!(matches!(&record, Record::Version { registration: Some(found), .. } if found.guid == Guid([0; 16])));
    assert_eq!(Record::decode(key, record.encode().value.as_deref()), Ok(record));
}

#[test]
fn subjects_are_split_and_resolved() {
    let cases = [
        ("a", (".", "a")),
        (":.t:a:b", (".t", "a:b")),
        (":.t", (".t", "")),
        (":.:a", (".", "a")),
        (":t:a", (".", ":t:a")),
    ];
    for (subject, parts) in cases {
        assert_eq!(split(subject), parts);
        assert_eq!(split(&qualify(parts.0, parts.1)), parts);
    }
    assert_eq!([resolve(":.t:a", "b"), resolve(":.t:a", ":.u:b"), resolve("a", ":.:b")], [":.t:b", ":.u:b", "b"]);
}
