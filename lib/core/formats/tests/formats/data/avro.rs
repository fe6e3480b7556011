//! Avro's data, and the spellings that are taken or refused.

use ottla_formats::{Codec, Format};

use super::{bytes, check_data, check_fit, check_limit, check_meaning, codec};

const AVRO: &str = r#"{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"long"},
    {"name":"note","type":["null","string"],"default":null},{"name":"size","type":["int","string"]},
    {"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}},
    {"name":"state","type":{"type":"enum","name":"S","symbols":["NEW","PAID"]},"default":"NEW"},
    {"name":"tags","type":{"type":"map","values":{"type":"array","items":"float"}}},
    {"name":"mac","type":{"type":"fixed","name":"F","size":2},"default":"\u00ff\u0000"}]}"#;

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
fn the_bytes_after_avro_data_are_counted() {
    let codec = codec(Format::Avro, r#""int""#);
    assert_eq!([&[2][..], &[2, 0, 0]].map(|data| codec.decode(data).unwrap().unread), [0, 2]);
}

fn decimal(precision: u8, scale: u8) -> Codec {
    codec(
        Format::Avro,
        &format!(r#"{{"type":"bytes","logicalType":"decimal","precision":{precision},"scale":{scale}}}"#),
    )
}

#[test]
fn a_decimal_is_written_exactly_or_refused() {
    check_meaning(
        &decimal(10, 2),
        r#"
        1.25e3 | 1250.00
        -99999999.99 | -99999999.99
        100000000 | must be a decimal with at most 2 places, and 10 digits
        1e999999999 | must be a decimal with at most 2 places
        "12.50" | 12.50
        "12.505" | must be a decimal with at most 2 places
        "1250" | "1250" can mean two things; write 1250 or 8253740.00; if Confluent's tools
        "none" | must be a number; got "none"
        "£5" | must be a number; got "£5"
        "AIA=" | 1.28
        "\u0001èH" | 1250.00
        {"base64":"AehI"} | 1250.00
        {"base64":""} | {"base64":""}
        null | must be a number; got null"#,
    );
    check_meaning(&decimal(10, 2).for_avro_json(), r#""1250" | 8253740.00"#);
    assert_eq!(decimal(76, 38).encode("12.5", None).unwrap(), bytes("2203ac653e386b9497f5773eac2000000000"));
    let fixed = r#"{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":9}"#;
    check_meaning(&codec(Format::Avro, fixed), "-1 | -1\n32768 | must be a decimal of 2 bytes");
}

#[test]
fn a_number_is_never_changed_beyond_the_rounding_of_a_fraction() {
    check_meaning(
        &codec(Format::Avro, r#""long""#),
        "1.0 | 1\n9007199254740993.0 | 9007199254740993\n1e18 | 1000000000000000000\n1e19 | must be a whole\n0.5 | must be a whole",
    );
    check_meaning(
        &codec(Format::Avro, r#""float""#),
        "0.10000000149011612 | 0.1
        16777216 | 16777216.0
        100000000000000000000 | 1e20
        16777217 | must be a number that a float can hold, such as 16777216; got 16777217
        1e39 | must be in the range of a float
        1e-50 | must be in the range of a float",
    );
}

#[test]
fn a_union_never_guesses_its_branch() {
    check_meaning(
        &codec(Format::Avro, r#"["null","bytes","string","float","int","double"]"#),
        r#"
        "done" | "done" can mean two things; write {"bytes":"done"} or {"string":"done"}
        "not yet" | {"string":"not yet"}
        {"bytes":"done"} | {"bytes":"done"}
        0.1 | 0.1 can mean two things; write {"float":0.1} or {"double":0.1}
        16777217 | {"int":16777217}
        1e300 | {"double":1e300}"#,
    );
    check_meaning(&codec(Format::Avro, r#"["long","double"]"#), "7 | {\"long\":7}\n7.0 | {\"double\":7.0}");
    check_meaning(&codec(Format::Avro, r#"["float","long"]"#), r#"123456790 | {"long":123456790}"#);
    check_meaning(
        &codec(Format::Avro, r#"["double","long"]"#),
        r#"1700000000000000100 | {"long":1700000000000000100}"#,
    );
    check_meaning(
        &codec(Format::Avro, r#"["null",{"type":"map","values":{"type":"map","values":"int"}}]"#),
        r#"
        {"map":{"a":1}} | {"map":{"a":1}}
        {"map":{"a":{}}} | {"a":{}}
        {"map":{}} | {"map":{}} can mean two things; write {} or {"map":{"map":{}}}
        {"map":{"map":{}}} | {"map":{"map":{}}}"#,
    );
}

#[test]
fn a_string_is_not_taken_as_base64_in_a_record_that_confluent_has_printed() {
    let schema = r#"{"type":"record","name":"R","fields":[{"name":"a","type":"bytes"},{"name":"b","type":["null","bytes","string"]},
        {"name":"note","type":["null","string"]}]}"#;
    check_meaning(
        &codec(Format::Avro, schema),
        r#"
        {"a":"done","b":null,"note":"hi"} | {"a":"done","b":null,"note":"hi"}
        {"a":"\u0000ÿ","b":{"bytes":"hi!"},"note":{"string":"hi"}} | {"a":"AP8=","b":{"bytes":"aGkh"},"note":"hi"}
        {"a":"done","b":null,"note":{"string":"hi"}} | a: "done" can mean two things; write {"base64":"done"} or {"base64":"ZG9uZQ=="}
        {"a":"done","b":{"bytes":"\u0001"},"note":null} | a: "done" can mean two things
        {"a":"hi!","b":null,"note":null} | a: must be bytes in base64; got "hi!"; if Confluent's tools printed the input
        {"a":"","a":"","b":null,"note":null} | a: is given twice"#,
    );
    let strict = codec(Format::Avro, schema).for_avro_json();
    check_meaning(&strict, r#"{"a":"done","b":null,"note":null} | {"a":"ZG9uZQ==","b":null,"note":null}"#);
}

#[test]
fn a_named_branch_does_not_turn_a_typed_amount_into_bytes() {
    let schema = r#"{"type":"record","name":"R","fields":[{"name":"note","type":["null","string"]},
        {"name":"price","type":{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}}]}"#;
    check_meaning(
        &codec(Format::Avro, schema),
        r#"
        {"note":{"string":"a"},"price":"12,50"} | price: must be a number; got "12,50"; if Confluent's tools
        {"note":{"string":"a"},"price":"N/A"} | price: must be a number
        {"note":{"string":"a"},"price":"\u0004â"} | {"note":"a","price":12.50}"#,
    );
}

#[test]
fn hostile_data_is_bounded() {
    let check = |schema, data: &[u8], limit| check_limit(Format::Avro, schema, data, limit);
    check(r#"{"type":"array","items":"null"}"#, &bytes("feffffffffffffffff01"), "more than 400000 parts");
    check(r#"{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}"#, &[], "64 levels");
    check(r#""string""#, &bytes("feffffffffffffffff01"), "end too early");
    check(r#""int""#, &bytes("8080808010"), "too large for an int");
}
