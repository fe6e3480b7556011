//! Checks real batches against a replayed log.

use ottla_config::schema_validation::SchemaRules;
use ottla_config::schema_validation::SubjectStrategy::{self, Record as RecordName, Topic, TopicRecord};
use ottla_records::{
    BatchBuilder, BatchOptions, Codec, Compression, Decompressor, Header, ProduceRules, validate_inspected,
};
use ottla_schema_log::{Record, Registration, Schema};
use ottla_vocabulary::Timestamp;

use crate::{Check, Rejected, Schemas};

const AVRO: &str = r#"{"type":"record","name":"Order","namespace":"shop","fields":[]}"#;
const PROTOBUF: &str = r#"syntax = "proto2"; package shop . v1;
    // message Commented {
    option (note) = { message { text: "} \" message Quoted {" } }; /* } */
    enum Kind { message = 0; }
    message Paid { optional string message = 1; }
    message Sent {
        map<string, int32> counts = 1 [(note) = { text: 'x' }];
        message Parcel { message Label {} }
        oneof by { group Courier = 2 {} }
    }"#;

/// A key, a value, and the values of the headers `__value_schema_id`.
type Fields = (Option<Vec<u8>>, Option<Vec<u8>>, Vec<Option<Vec<u8>>>);

fn schema(schema_type: &str, text: &str) -> Schema {
    let (schema_type, text) = (schema_type.to_owned(), text.to_owned());
    Schema { schema_type, text, references: Vec::new(), metadata: None, rule_set: None }
}

fn replay(schemas: &Schemas, record: &Record) {
    let entry = record.encode();
    schemas.replay(&entry.key, entry.value.as_deref()).unwrap();
}

fn registered() -> Schemas {
    let schemas = Schemas::default();
    for (id, schema, subjects) in [
        (1, schema("AVRO", AVRO), "orders-value shop.Order"),
        (2, schema("AVRO", r#""string""#), "orders-key orders-string"),
        (3, schema("JSON", r#"{"title":"Refund"}"#), "orders-Refund"),
        (4, schema("JSON", "{}"), "other-value"),
        (5, schema("PROTOBUF", PROTOBUF), "shop.v1.Paid shop.v1.Sent.Parcel.Label shop.v1.Sent.Courier"),
        (6, schema("AVRO", r#""int""#), ":.team:orders-value"),
    ] {
        for subject in subjects.split(' ').map(str::to_owned) {
            let registration = Registration { id, guid: schema.guid(), schema: schema.clone(), deleted: false };
            replay(&schemas, &Record::Version { subject, version: 1, registration: Some(registration.into()) });
        }
    }
    schemas
}

fn with_id(id: i32, rest: &[u8]) -> Vec<u8> {
    [&[0][..], &id.to_be_bytes(), rest].concat()
}

fn value(bytes: Vec<u8>) -> Fields {
    (None, Some(bytes), Vec::new())
}

fn check(schemas: &Schemas, rules: SchemaRules, codec: Codec, records: &[Fields]) -> Option<Rejected> {
    let mut builder =
        BatchBuilder::new(BatchOptions { compression: Compression::new(codec), ..BatchOptions::default() });
    for (key, value, headers) in records {
        let headers = headers.iter().map(|value| Header { key: b"__value_schema_id", value: value.as_deref() });
        builder.push(Timestamp(0), key.as_deref(), value.as_deref(), &headers.collect::<Vec<_>>());
    }
    let (bytes, mut check) = (builder.finish().unwrap(), Check::new(schemas, "orders", rules));
    validate_inspected(&bytes, &ProduceRules::default(), Timestamp(0), &mut Decompressor::new(), &mut check).unwrap();
    check.finish()
}

/// Returns "ok" or the reason, with a question mark if reading the log again could change it.
fn verdict(schemas: &Schemas, strategy: SubjectStrategy, record: Fields) -> String {
    match check(schemas, SchemaRules { key: None, value: Some(strategy) }, Codec::None, &[record]) {
        None => "ok".to_owned(),
        Some(rejected) => format!("{}{}", rejected.records[0].1, if rejected.may_be_stale { "?" } else { "" }),
    }
}

#[test]
fn each_strategy_expects_its_subject() {
    let schemas = registered();
    for (strategy, bytes, expected) in [
        (Topic, with_id(1, b""), "ok"),
        (
            Topic,
            with_id(2, b"x"),
            "The value of record 0 has schema id 2, which is not registered under the subject orders-value.?",
        ),
        (Topic, with_id(-1, b"x"), "uses the schema registry."),
        (Topic, with_id(0, &[0, 0, 0, 1]), "schema id 0, which is not registered under the subject orders-value.?"),
        (Topic, with_id(6, b"x"), "under the subject orders-value.?"),
        (Topic, vec![0, 0, 0, 0], "has no schema id; write it with a serializer that uses the schema registry."),
        (Topic, Vec::new(), "uses the schema registry."),
        (Topic, vec![2, 0, 0, 0, 1], "uses the schema registry."),
        (RecordName, with_id(1, b"x"), "ok"),
        (RecordName, with_id(3, b"{}"), "under the subject Refund.?"),
        (RecordName, with_id(4, b"{}"), "has no name or title from which to form a subject."),
        (RecordName, with_id(9, b"x"), "under any subject.?"),
        (TopicRecord, with_id(1, b"x"), "under the subject orders-shop.Order.?"),
        (TopicRecord, with_id(2, b"x"), "ok"),
        (TopicRecord, with_id(3, b"{}"), "ok"),
        // Message indexes are zigzag varints, with their count first.
        (RecordName, with_id(5, &[0]), "ok"),
        (RecordName, with_id(5, &[2, 0]), "ok"),
        (RecordName, with_id(5, &[2, 2]), "under the subject shop.v1.Sent.?"),
        (RecordName, with_id(5, &[4, 2, 0]), "under the subject shop.v1.Sent.Parcel.?"),
        (RecordName, with_id(5, &[6, 2, 0, 0]), "ok"),
        (RecordName, with_id(5, &[6, 2, 2, 0]), "ok"),
        (RecordName, with_id(5, &[4, 2, 4]), "ok"),
        (RecordName, with_id(5, &[2, 4]), "point to no message of that schema."),
        (RecordName, with_id(5, &[1]), "point to no message of that schema."),
        (RecordName, with_id(5, &[0xfe, 0xff, 0xff, 0xff, 0x0f, 0]), "point to no message of that schema."),
        (RecordName, with_id(5, b""), "point to no message of that schema."),
    ] {
        let verdict = verdict(&schemas, strategy, value(bytes.clone()));
        assert!(verdict.ends_with(expected), "{strategy:?} {bytes:?}: {verdict}");
    }
}

#[test]
fn the_last_header_takes_precedence_over_the_prefix() {
    let schemas = registered();
    let guid = |schema_type, text, rest: &[u8]| Some([&[1][..], &schema(schema_type, text).guid().0, rest].concat());
    let (good, bad) = (guid("AVRO", AVRO, b""), guid("JSON", "{}", b""));
    for (strategy, bytes, headers, expected) in [
        (Topic, Vec::new(), vec![good.clone()], "ok"),
        (Topic, Vec::new(), vec![bad.clone(), good.clone()], "ok"),
        (Topic, with_id(1, b""), vec![good.clone(), bad], "under the subject orders-value.?"),
        (Topic, with_id(1, b""), vec![Some(vec![1, 2])], "has a header __value_schema_id that holds no schema id."),
        (Topic, with_id(1, b""), vec![None], "ok"),
        (Topic, Vec::new(), vec![good, None], "uses the schema registry."),
        (RecordName, vec![2, 2], vec![guid("PROTOBUF", PROTOBUF, &[0])], "ok"),
        (RecordName, vec![0], vec![guid("PROTOBUF", PROTOBUF, &[2, 2])], "under the subject shop.v1.Sent.?"),
    ] {
        let verdict = verdict(&schemas, strategy, (None, Some(bytes), headers.clone()));
        assert!(verdict.ends_with(expected), "{headers:?}: {verdict}");
    }
}

#[test]
fn good_records_hide_no_bad_one_in_any_codec() {
    let (schemas, rules) = (registered(), SchemaRules { key: Some(Topic), value: Some(RecordName) });
    // Such a record spans several pieces of a decompression.
    let large = |id, indexes: &[u8]| with_id(id, &[indexes, &vec![7; 200_000][..]].concat());
    let records = [
        (Some(with_id(2, b"")), Some(large(5, &[0])), Vec::new()),
        value(large(5, &[2, 2])),
        (None, None, Vec::new()),
        (None, Some(vec![9; 200_000]), vec![Some(with_id(1, b""))]),
        value(vec![9]),
        (Some(with_id(1, b"")), None, Vec::new()),
        value(with_id(5, &[0])),
    ];
    for codec in [Codec::None, Codec::Gzip, Codec::Snappy, Codec::Lz4, Codec::Zstd] {
        let rejected = check(&schemas, rules, codec, &records).unwrap();
        assert_eq!(rejected.records.iter().map(|(index, _)| *index).collect::<Vec<_>>(), [1, 4, 5], "{codec:?}");
        assert_eq!(
            rejected.message("orders"),
            "Schema validation failed for topic orders. The value of record 1 has schema id 5, which is not registered \
             under the subject shop.v1.Sent. 3 records of the batch are invalid."
        );
    }
    let flood = check(&schemas, rules, Codec::Zstd, &vec![value(vec![9]); 5000]).unwrap();
    assert_eq!(flood.records.len(), 1000);
}

#[test]
fn an_alias_is_followed_and_only_a_permanent_delete_revokes_an_id() {
    let (schemas, subject) = (registered(), "orders-value".to_owned());
    let passes = |id| verdict(&schemas, Topic, value(with_id(id, b""))) == "ok";
    replay(&schemas, &Record::DeleteSubject { subject: subject.clone(), version: Some(1) });
    assert!(passes(1));
    replay(&schemas, &Record::Version { subject, version: 1, registration: None });
    assert!(!passes(1) && !passes(4));
    let alias = br#"{"subject":"orders-value","alias":"other-value"}"#;
    schemas.replay(br#"{"keytype":"CONFIG","subject":"orders-value","magic":0}"#, Some(alias)).unwrap();
    assert!(passes(4));
}
