//! Protobuf. Java has its own definitions of the built-in types, and its `JsonFormat` is what Confluent's tools print with.

use fastrand::Rng;
use ottla_formats::{Format, Output};
use serde_json::json;

use super::{ask, bytes, seeds, text};
use crate::parse;

const KEYS: &str = "int32 int64 uint32 uint64 sint32 sint64 fixed32 fixed64 sfixed32 sfixed64 bool string";
const OTHERS: &str = "float double bytes E A B B.N other.Shared";
const WELL_KNOWN: &str = "Any Timestamp Duration FieldMask Struct Value ListValue NullValue Empty BoolValue BytesValue \
    DoubleValue FloatValue Int32Value Int64Value StringValue UInt32Value UInt64Value SourceContext Type Api";
const COMMON: &str = "CalendarPeriod Color Date DateTime DayOfWeek Decimal Expr Fraction Interval LatLng LocalizedText Money \
    Month PhoneNumber PostalAddress Quaternion TimeOfDay";

/// The reference has the other syntax, and with it the other default for `packed`.
fn referenced(seed: u64) -> String {
    let syntax = 3 - seed % 2;
    format!(
        "syntax = 'proto{syntax}'; package other; message Shared {{ repeated sint32 all = 1; optional string id = 2; }}"
    )
}

fn schema(seed: u64) -> String {
    let (rng, is_proto3) = (&mut Rng::with_seed(seed), seed % 2 == 1);
    let [a, b, n] = [(); 3].map(|()| fields(rng, is_proto3));
    let enumeration = "enum E { option allow_alias = true; ZERO = 0; ONE = 1; UNO = 1; MINUS = -1; }";
    let syntax = 2 + seed % 2;
    format!(
        "syntax = 'proto{syntax}'; package p; import 'other'; {enumeration} message A {{ {a} }} message B {{ {b} message N {{ {n} }} }}"
    )
}

fn fields(rng: &mut Rng, is_proto3: bool) -> String {
    let pick = |rng: &mut Rng, names: &'static str| rng.choice(Vec::from_iter(names.split_whitespace())).unwrap();
    let (mut plain, mut oneof) = (String::new(), String::new());
    for number in 1..=6 {
        let field_type = match rng.usize(..6) {
            0 => pick(rng, KEYS).to_owned(),
            1 | 2 => pick(rng, OTHERS).to_owned(),
            3 | 4 => format!("google.protobuf.{}", pick(rng, WELL_KNOWN)),
            _ => format!("google.type.{}", pick(rng, COMMON)),
        };
        let rest = format!(
            "field_name_{number} = {number}{};",
            if rng.u8(..8) == 0 { format!(" [json_name = 'j{number}']") } else { String::new() }
        );
        match rng.usize(..7) {
            0 => oneof += &format!("{field_type} {rest} "),
            1 => plain += &format!("repeated {field_type} {rest} "),
            2 => plain += &format!("map<{}, {field_type}> {rest} ", pick(rng, KEYS)),
            3 => plain += &format!("optional {field_type} {rest} "),
            _ if is_proto3 => plain += &format!("{field_type} {rest} "),
            4 => plain += &format!("optional group Group{number} = {number} {{ required int32 in_group = 1; }} "),
            _ => plain += &format!("optional {field_type} {rest} "),
        }
    }
    if oneof.is_empty() { plain } else { format!("{plain} oneof choice {{ {oneof} }}") }
}

#[test]
#[ignore = "needs java"]
fn protobuf_data_means_the_same_as_in_java() {
    let parsed = |seed| parse(Format::Protobuf, &schema(seed), &[&referenced(seed)]);
    let files = |seed| {
        [parse(Format::Protobuf, &referenced(seed), &[]), parsed(seed)]
            .map(|file| file.render(Output::Serialized).unwrap())
    };
    let answers = ask("protobuf", seeds().map(|seed| json!(files(seed))));
    let mut questions = Vec::new();
    for (seed, samples) in (0..).zip(&answers) {
        let (codec, mut question) = (parsed(seed).into_codec().unwrap(), Vec::from(files(seed)));
        for sample in samples.as_array().unwrap() {
            let (type_name, json) = (text(sample, "type"), text(sample, "json"));
            let indexes: &[u8] = if type_name == "p.A" { &[0] } else { &[4, 2, 0] };
            let (bytes, context) = ([indexes, &bytes(sample)].concat(), format!("\n{}\n{json}", schema(seed)));
            assert_eq!(codec.encode(json, Some(type_name)).as_ref(), Ok(&bytes), "{context}");
            let datum = codec.decode(&bytes).unwrap_or_else(|error| panic!("{error}{context}"));
            let shown = datum.value.to_json();
            assert_eq!((datum.type_name, shown.contains("fieldName")), (Some(type_name), false), "{context}");
            assert_eq!(codec.encode(&shown, Some(type_name)).as_ref(), Ok(&bytes), "{context}\n{shown}");
            question.extend([type_name.to_owned(), text(sample, "bytes").to_owned(), shown]);
        }
        questions.push(json!(question));
    }
    for (seed, differences) in (0..).zip(ask("parse", questions.into_iter())) {
        assert_eq!(differences, json!([]), "{}", schema(seed));
    }
}
