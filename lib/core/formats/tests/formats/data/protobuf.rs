//! Protobuf's data.

use ottla_formats::Format;

use super::{bytes, check_data, check_fit, check_limit, check_meaning, codec};
use crate::parse;

const PROTOBUF: &str = r#"syntax = "proto3"; package shop;
    message Other { string a = 1; message Inner { sint32 z = 1; } }
    message Order { enum State { NEW = 0; PAID = 1; }
      int64 id = 1; uint64 big = 2; State state = 3; repeated int32 counts = 4; map<string, Other> by_name = 5;
      oneof payment { string card = 6; bytes token = 7; } optional bool gift = 8; double price = 9; sfixed64 at = 10;
      Order next = 11; }"#;

#[test]
fn protobuf_is_read_and_written_as_its_library_does() {
    let codec = codec(Format::Protobuf, PROTOBUF);
    check_data(
        &codec,
        r#"
        020208ffffffffffffffefff0110ffffffffffffffffff011801220d01ffffffffffffffffff01ac022a090a016b12040a02c3a93a02ff00400049000000000000f83f51feffffffffffffff5a00 | shop.Order | {"id":-9007199254740993,"big":18446744073709551615,"state":"PAID","counts":[1,-1,300],"by_name":{"k":{"a":"é"}},"token":"/wA=","gift":false,"price":1.5,"at":-2,"next":{"id":0,"big":0,"state":"NEW","counts":[],"by_name":{},"price":0.0,"at":0}}
        0400000805 | shop.Other.Inner | {"z":-3}
        00 | shop.Other | {"a":""}"#,
    );
    check_fit(
        &codec,
        Some("shop.Order"),
        r#"
        {"id":"9007199254740993","state":7,"next":null} | fits
        {"big":-1} | big: must be a whole number that fits uint64
        {"card":"a","token":""} | token: excludes card
        {"next":{"by_name":{"k":{"b":1}}}} | next.by_name.k.b: is not in the schema"#,
    );
}

#[test]
fn protobuf_fields_may_have_their_json_names() {
    let schema = r#"syntax = "proto3";
        message M { int32 item_count = 1; int32 total = 2 [json_name = "sum"]; M next_one = 3; }"#;
    let codec = codec(Format::Protobuf, schema);
    for json in [r#"{"itemCount":1,"nextOne":{"sum":2}}"#, r#"{"item_count":1,"next_one":{"total":2}}"#] {
        assert_eq!(codec.encode(json, None).unwrap(), bytes("0008011a021002"), "{json}");
    }
    check_fit(
        &codec,
        None,
        r#"
        {"itemCount":1,"item_count":2} | itemCount: is the same field as item_count
        {"nextOne":{"Sum":1}} | nextOne.Sum: is not in the schema"#,
    );
}

#[test]
fn well_known_types_have_their_standard_form_and_keep_values_that_have_none() {
    let schema = "syntax = 'proto3'; message M { oneof one { google.protobuf.Timestamp at = 1; google.protobuf.Duration took = 2;
        google.protobuf.Any any = 3; google.protobuf.DoubleValue ratio = 4; google.protobuf.Value free = 5; google.type.DayOfWeek day = 6;
        int64 big_id = 7; float small = 8; bytes raw = 9; google.protobuf.FieldMask mask = 10; } }";
    let codec = codec(Format::Protobuf, schema);
    check_data(&codec, r#"000a060880e2cfaa06 | M | {"at":"2023-11-14T22:13:20Z"}"#);
    check_meaning(
        &codec,
        r#"
        {"at":"2023-11-14T23:13:20.5+01:00"} | {"at":"2023-11-14T22:13:20.500Z"}
        {"at":{"seconds":1700000000}} | {"at":"2023-11-14T22:13:20Z"}
        {"at":{"seconds":1700000000000}} | {"at":{"seconds":1700000000000,"nanos":0}}
        {"at":"2023-11-14 22:13"} | at: must be a google.protobuf.Timestamp; got "2023-11-14 22:13"
        {"at":"2023-02-30T00:00:00Z"} | at: must be a google.protobuf.Timestamp
        {"at":"2016-12-31T23:59:60Z"} | at: must be a time with at most 9 places, and no leap second
        {"took":"0.0000000001s"} | took: must be a time with at most 9 places
        {"at":{"seconds":1,"nanos":-5}} | {"at":{"seconds":1,"nanos":-5}}
        {"took":{"seconds":1,"nanos":-5}} | {"took":{"seconds":1,"nanos":-5}}
        {"mask":{"paths":["a_b","c"]}} | {"mask":"aB,c"}
        {"mask":{"paths":["a,b"]}} | {"mask":{"paths":["a,b"]}}
        {"mask":{"paths":[""]}} | {"mask":{"paths":[""]}}
        {"took":"-0.5s"} | {"took":"-0.500s"}
        {"any":{"bigId":"1","@type":"a/M"}} | {"any":{"@type":"a/M","big_id":1}}
        {"any":{"type_url":"a/M","value":"OAE="}} | {"any":{"@type":"a/M","big_id":1}}
        {"any":{"type_url":"a/Other","value":"OAE="}} | {"any":{"type_url":"a/Other","value":"OAE="}}
        {"any":{"@type":"a/Other"}} | any.@type: must be the URL of a message
        {"ratio":{"value":"NaN"}} | {"ratio":"NaN"}
        {"free":null} | {"free":null}
        {"free":{"id":[9007199254740993]}} | free.id[0]: must be a number that a double can hold
        {"day":5} | {"day":"FRIDAY"}
        {"day":"Friday"} | day: must be one of DAY_OF_WEEK_UNSPECIFIED, MONDAY
        {"bigId":9007199254740993.0} | {"big_id":9007199254740993}
        {"small":"3.4028235E38"} | {"small":3.4028235e38}
        {"small":3.5e38} | small: must be in the range of a float
        {"raw":"_-8"} | {"raw":"/+8="}"#,
    );
    // Of two fields of a oneof, the last counts.
    assert_eq!(codec.decode(&bytes("0030053801")).unwrap().value.to_json(), r#"{"big_id":1}"#);
}

#[test]
fn enums_and_oneofs_may_repeat_the_names_around_them() {
    let schema = "syntax = 'proto3'; enum A { UNKNOWN = 0; } enum B { UNKNOWN = 0; B = 1; }
        message M { enum Kind { b = 0; } A a = 1; B b = 2; Kind Kind = 3; oneof id { int32 id = 4; } }";
    let json = r#"{"a":"UNKNOWN","b":"B","Kind":"b","id":1}"#;
    check_data(&codec(Format::Protobuf, schema), &format!("0010012001 | M | {json}"));
}

#[test]
fn a_file_without_messages_stands_for_its_public_import() {
    let imported = "syntax = 'proto3'; package shop; message Order { string id = 1; }";
    let codec = parse(Format::Protobuf, "syntax = 'proto3'; import public 'other';", &[imported]).into_codec().unwrap();
    check_data(&codec, r#"000a0178 | shop.Order | {"id":"x"}"#);
}

#[test]
fn a_reference_may_define_built_in_types_and_options_again() {
    let imported =
        "syntax = 'proto3'; package google.protobuf; message Duration { int64 seconds = 1; int32 nanos = 2; }
        extend FieldOptions { string unit = 1088; }";
    let schema = "syntax = 'proto3'; import 'other'; message M { google.protobuf.Duration took = 1 [(google.protobuf.unit) = 's']; }";
    check_data(
        &parse(Format::Protobuf, schema, &[imported]).into_codec().unwrap(),
        r#"000a020801 | M | {"took":"1s"}"#,
    );
}

/// Returns a message that is nested so many times. At each level, `head` precedes the length of the next.
fn nested(levels: usize, head: &[u8]) -> Vec<u8> {
    let wrap = |inner: Vec<u8>, _| [head, &[inner.len() as u8 | 0x80, (inner.len() >> 7) as u8], &inner].concat();
    (0..levels).fold(Vec::new(), wrap)
}

#[test]
fn hostile_data_is_bounded() {
    let check = |schema, data: &[u8], limit| check_limit(Format::Protobuf, schema, &[&[0], data].concat(), limit);
    check("message A { repeated A a = 1; }", &nested(63, &[0x0a]), "64 levels");
    check("message A { optional A a = 1; }", &nested(5000, &[0x0a]), "recursion limit");
    check("message A { repeated A a = 1; }", &[0x0a, 0].repeat(300_000), "more than 400000 parts");
    let any = "package google.protobuf; message Any { optional string type_url = 1; optional bytes value = 2; }";
    check(any, &nested(500, b"\x0a\x14/google.protobuf.Any\x12"), "64 levels");
    let wrapper = "package google.protobuf; message BoolValue { optional BoolValue value = 1; }";
    check(wrapper, &[], "64 levels");
    assert!(codec(Format::Protobuf, wrapper).encode("true", None).unwrap_err().to_string().contains("64 levels"));
    let deep = format!("package {}a; {}{}", "a.".repeat(195), "message A {".repeat(195), "}".repeat(195));
    assert!(parse(Format::Protobuf, &deep, &[]).into_codec().is_ok());
}
