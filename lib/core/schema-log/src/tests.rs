//! Logs as other registries write them, and the records that we write.

use crate::subject::{context, qualify, resolve, split};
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
            assert!(index.uses_of_id(context(subject), version.id).any(|used| used == (subject, number)));
            assert!(index.uses_of_guid(context(subject), version.guid).any(|used| used == (subject, number)));
            lines.push(format!("{subject}/{number}={}{}", version.id, if version.deleted { "!" } else { "" }));
        }
    }
    lines
}

fn encoded(state: &State, records: &[Record]) -> Vec<String> {
    lines(state.encode(records))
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

/// Returns the line that sets a version, whose schema is `text`.
fn version_line(subject: &str, id: i32, text: &str, deleted: bool) -> String {
    let key = format!(r#"{{"keytype":"SCHEMA","subject":"{subject}","version":1,"magic":1}}"#);
    format!(r#"{key} {{"id":{id},"schema":"{text}","deleted":{deleted}}}"#)
}

fn lines(entries: Vec<crate::Entry>) -> Vec<String> {
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    let line = |entry: crate::Entry| format!("{} {}", text(entry.key), text(entry.value.unwrap_or_default()));
    entries.into_iter().map(|entry| line(entry).trim().to_owned()).collect()
}

/// Keeps the last line of each key.
fn compacted(log: &[String]) -> String {
    let key = |line: &String| line.split(' ').next().unwrap().to_owned();
    let last =
        log.iter().enumerate().filter(|(index, line)| log[index + 1..].iter().all(|later| key(later) != key(line)));
    last.map(|(_, line)| line.as_str()).collect::<Vec<_>>().join("\n")
}

#[test]
fn a_second_schema_for_an_id_does_not_win_after_compaction() {
    for rival in ["a", "b"] {
        let mut log = vec![version_line("a", 1, "first", false), version_line(rival, 1, "second", false)];
        log.extend(lines(replayed(&log.join("\n")).0.overrule()));
        assert!(!replayed(&log.join("\n")).0.has_overruled());
        for deleted in [false, true] {
            log.extend(deleted.then(|| version_line("a", 1, "first", true)));
            let (restarted, skipped) = replayed(&compacted(&log));
            assert_eq!((restarted.index().version("a", 1).unwrap().schema.text.as_str(), skipped), ("first", vec![]));
        }
    }
}

#[test]
fn whatever_end_of_the_topic_is_lost_is_restored() {
    let log = [
        version_line("a", 1, "one", false),
        r#"{"keytype":"MODE","subject":"a","magic":0} {"mode":"READONLY"}"#.to_owned(),
        version_line("b", 2, "two", true),
        r#"{"keytype":"CONFIG","magic":0} {"compatibilityLevel":"FULL"}"#.to_owned(),
        r#"{"keytype":"CONTEXT","tenant":"default","context":".t","magic":0} {"context":".t"}"#.to_owned(),
        version_line(":.t:c", 1, "three", false),
        version_line("a", 1, "one", true),
        r#"{"keytype":"MODE","subject":"a","magic":0}"#.to_owned(),
        r#"{"keytype":"SCHEMA","subject":"b","version":1,"magic":1}"#.to_owned(),
    ];
    let (known, _) = replayed(&log.join("\n"));
    for kept in 0..=log.len() {
        let restoration = known.restore(&replayed(&log[..kept].join("\n")).0);
        assert_eq!((restoration.conflicts, restoration.entries.is_empty()), (vec![], kept == log.len()));
        let mended = [&log[..kept], &lines(restoration.entries)].concat();
        let (restarted, _) = replayed(&mended.join("\n"));
        assert_eq!(known.restore(&restarted), Default::default(), "{kept}");
        assert_eq!(versions(restarted.index()), [":.t:c/1=1", "a/1=1!"]);
        assert_eq!((restarted.index().highest_id("."), restarted.modes().len(), restarted.configs().len()), (2, 0, 1));
    }
}

#[test]
fn an_id_that_was_assigned_again_is_a_conflict_and_neither_schema_is_overwritten() {
    let (lost, reused) = (version_line("a", 1, "lost", false), version_line("b", 1, "new", false));
    let (known, _) = replayed(&[lost, version_line("c", 2, "other", false), reused.clone()].join("\n"));
    let restoration = known.restore(&replayed(&reused).0);
    assert_eq!(restoration.conflicts, [crate::Conflict { subject: "a".into(), version: 1, id: 1 }]);
    let mended = [vec![reused], lines(restoration.entries)].concat();
    assert_eq!(versions(replayed(&mended.join("\n")).0.index()), ["b/1=1", "c/1=2"]);
}

#[test]
fn a_topic_lists_only_its_own_subjects_while_they_have_a_version_or_a_configuration() {
    let config = |subject: &str| format!(r#"{{"keytype":"CONFIG","subject":"{subject}","magic":0}}"#);
    let mut log = Vec::new();
    for (line, expected) in [
        (version_line("a-value", 1, "one", true), "a-value"),
        (version_line("a-b-value", 2, "two", false), "a-value"),
        (version_line("a-key", 2, "the id is taken", false), "a-value"),
        (version_line(":.t:a-key", 1, "one", false), ":.t:a-key a-value"),
        (format!("{} {{}}", config("a-value")), ":.t:a-key a-value"),
        (format!("{} {{}}", config("a-key")), ":.t:a-key a-key a-value"),
        (config("a-key"), ":.t:a-key a-value"),
        (config("a-value"), ":.t:a-key a-value"),
        (r#"{"keytype":"CLEAR_SUBJECT","subject":"","magic":0} {}"#.to_owned(), ":.t:a-key"),
        (r#"{"keytype":"SCHEMA","subject":":.t:a-key","version":1,"magic":1}"#.to_owned(), ""),
    ] {
        log.push(line);
        let (state, _) = replayed(&log.join("\n"));
        assert_eq!(Vec::from_iter(state.subjects_of_topic("a")).join(" "), expected, "{log:?}");
    }
}
