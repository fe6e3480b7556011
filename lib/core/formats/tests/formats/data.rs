//! Data of each format. The bytes in the tables were written by the Python libraries of Avro and Protobuf.

use ottla_formats::{Codec, Format};

use crate::{parse, rows};

const AVRO: &str = r#"{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},
    {"name":"note","type":["null","string"],"default":null},{"name":"size","type":["int","string"]},
    {"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
    {"name":"state","type":{"type":"enum","name":"S","symbols":["NEW","PAID"]},"default":"NEW"},
    {"name":"tags","type":{"type":"map","values":{"type":"array","items":"float"}}},
    {"name":"mac","type":{"type":"fixed","name":"F","size":2},"default":"\u00ff\u0000"}]}"#;

const PROTOBUF: &str = r#"syntax = "proto3"; package shop;
    message Other { string a = 1; message Inner { sint32 z = 1; } }
    message Order { enum State { NEW = 0; PAID = 1; }
      int64 id = 1; uint64 big = 2; State state = 3; repeated int32 counts = 4; map<string, Other> by_name = 5;
      oneof payment { string card = 6; bytes token = 7; } optional bool gift = 8; double price = 9; sfixed64 at = 10;
      Order next = 11; }"#;

fn codec(format: Format, text: &str) -> Codec {
    parse(format, text, &[]).into_codec().unwrap()
}

fn bytes(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect()
}

/// Checks rows of bytes, the name of their type, and their JSON, in both directions.
fn check_data(codec: &Codec, table: &str) {
    for [hex, type_name, json] in rows(table) {
        let datum = codec.decode(&bytes(hex)).unwrap();
        assert_eq!((datum.type_name, datum.value.to_json().as_str()), (Some(type_name), json));
        assert_eq!(codec.encode(json, Some(type_name)).unwrap(), bytes(hex), "{json}");
    }
}

/// Checks rows of JSON, and the beginning of its error or `fits`.
fn check_fit(codec: &Codec, type_name: Option<&str>, table: &str) {
    for [json, expected] in rows(table) {
        let found = codec.encode(json, type_name).map_or_else(|error| error.to_string(), |_| "fits".to_owned());
        assert!(found.starts_with(expected), "{json}: {found}");
    }
}

#[test]
fn avro_is_read_and_written_as_its_library_does() {
    let codec = codec(Format::Avro, AVRO);
    check_data(
        &codec,
        r#"
        82808080808080200204c3a90204584c04ff7f0204026102cdcccc3d00026200000102 | shop.Order | {"id":9007199254740993,"note":"é","size":{"string":"XL"},"price":-1.29,"state":"PAID","tags":{"a":[0.1],"b":[]},"mac":"AQI="}
        0200000e0400800000ff00 | shop.Order | {"id":1,"note":null,"size":{"int":7},"price":1.28,"state":"NEW","tags":{},"mac":"/wA="}"#,
    );
    let with_defaults = codec.encode(r#"{"id":1,"size":7,"price":1.280,"tags":{}}"#, None);
    assert_eq!(with_defaults.unwrap(), bytes("0200000e0400800000ff00"));
    check_fit(
        &codec,
        None,
        r#"
        {"id":"1"} | id: must be a whole number that fits a long; got "1"
        {"id":1,"note":5} | note: must be of type string; got 5
        {"id":1} | size: is missing, and has no default
        {"id":1,"size":true} | size: must be of one of the types int, string; got true
        {"id":1,"size":1,"price":0.001} | price: must be a decimal with at most 2 places
        {"id":1,"size":1,"price":0,"state":"OLD"} | state: must be one of NEW, PAID; got "OLD"
        {"id":1,"size":1,"price":0,"tags":{"a":[1,"x"]}} | tags.a[1]: must be a number
        {"ID":1} | ID: is not in the schema, whose fields are id, note
        {"id": | invalid JSON: line 1, column 7"#,
    );
}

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
fn json_is_refused_only_by_keywords_that_are_checked() {
    let schema = r##"{"type":"object","required":["id"],"additionalProperties":false,"properties":{
        "id":{"type":"integer","minimum":1,"maximum":9007199254740993},"price":{"multipleOf":0.01,"exclusiveMaximum":9.5},
        "code":{"type":["string","null"],"pattern":"^[A-Z]+$","maxLength":3},"state":{"enum":["new","paid"]},
        "items":{"type":"array","uniqueItems":true,"items":{"$ref":"#"}},"one":{"oneOf":[{"type":"number"},{"type":"integer"}]},
        "odd":{"not":{"if":{"const":1},"then":false}},"java":{"type":"string","pattern":"(?<=a)b"}}}"##;
    check_fit(
        &codec(Format::Json, schema),
        None,
        r#"
        {"id":9007199254740993,"price":0.3,"code":null,"state":"new","items":[{"id":1.0}],"one":0.5,"odd":1,"java":"ab"} | fits
        {"id":1,"price":"free"} | fits
        {"id":9007199254740994} | id: must be at most 9007199254740993; got 9007199254740994
        {"id":1.5} | id: must be a whole number
        {"id":"1"} | id: must be a number
        {"id":1,"price":0.001} | price: must be a multiple of 0.01
        {"id":1,"price":9.5} | price: must be below 9.5
        {"id":1,"code":"abc"} | code: must be
        {"id":1,"state":"old"} | state: must be one of "new", "paid"
        {"id":1,"items":[{}]} | items[0].id: is required
        {"id":1,"items":[{"id":1},{"id":1.0}]} | items[1]: repeats an earlier item
        {"id":1,"one":1} | one: must fit exactly one
        {"id":1,"more":1} | more: is not allowed"#,
    );
}

#[test]
fn the_bytes_after_avro_data_are_counted() {
    let codec = codec(Format::Avro, r#""int""#);
    assert_eq!([&[2][..], &[2, 0, 0]].map(|data| codec.decode(data).unwrap().unread), [0, 2]);
}

#[test]
fn hostile_data_is_bounded() {
    let check = |format, schema: &str, data: &[u8], limit: &str| {
        let error = codec(format, schema).decode(data).unwrap_err().to_string();
        assert!(error.contains(limit), "{schema}: {error:.300}");
    };
    check(Format::Avro, r#"{"type":"array","items":"null"}"#, &bytes("feffffffffffffffff01"), "more than 400000 parts");
    check(Format::Avro, r#"{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}"#, &[], "64 levels");
    check(Format::Avro, r#""string""#, &bytes("feffffffffffffffff01"), "end too early");
    let nested = (0..63).fold(Vec::new(), |inner: Vec<u8>, _| [&[0x0a, inner.len() as u8], &inner[..]].concat());
    check(Format::Protobuf, "message A { repeated A a = 1; }", &[&[0], &nested[..]].concat(), "64 levels");
    let endless = codec(Format::Json, r##"{"anyOf":[{"$ref":"#"},{"allOf":[{"$ref":"#"},{"type":"null"}]}]}"##);
    assert!(endless.encode("1", None).unwrap_err().to_string().contains("64 levels"));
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
