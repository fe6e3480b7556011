//! Avro: each compatibility rule, the forms of the text, and what is rejected.

use ottla_formats::{Budget, Format, Limits, Output, Policy, Schema};

use crate::{check_rejections, reasons, rows};

/// The reader, the writer, and the reasons. `R(...)` is a record named R with those fields.
const RULES: &str = r#"
    # Numbers are promoted, and strings and bytes read each other.
    "long" | "int" |
    "float" | "long" |
    "double" | "float" |
    "string" | "bytes" |
    "bytes" | "string" |
    "int" | "long" | TYPE_MISMATCH /
    "float" | "double" | TYPE_MISMATCH /
    # Logical types are ignored.
    {"type":"bytes","logicalType":"decimal","precision":9,"scale":1} | {"type":"bytes","logicalType":"decimal","precision":4} |
    # Arrays and maps need readable contents.
    {"type":"array","items":"long"} | {"type":"array","items":"int"} |
    {"type":"map","values":"int"} | {"type":"map","values":"long"} | TYPE_MISMATCH /values
    {"type":"map","values":"int"} | {"type":"array","items":"int"} | TYPE_MISMATCH /
    # Names match without their namespaces, or through the reader's aliases with them.
    {"type":"fixed","name":"a.F","size":1} | {"type":"fixed","name":"b.F","size":1} |
    {"type":"fixed","name":"a.G","size":1,"aliases":["F"]} | {"type":"fixed","name":"a.F","size":1} |
    {"type":"fixed","name":"a.G","size":1,"aliases":["F"]} | {"type":"fixed","name":"b.F","size":1} | NAME_MISMATCH /name
    {"type":"fixed","name":"F","size":2} | {"type":"fixed","name":"G","size":1,"aliases":["F"]} | NAME_MISMATCH /name, FIXED_SIZE_MISMATCH /size
    # An enum knows every written symbol, or has a default.
    {"type":"enum","name":"E","symbols":["B","A"]} | {"type":"enum","name":"E","symbols":["A"]} |
    {"type":"enum","name":"E","symbols":["A"]} | {"type":"enum","name":"E","symbols":["A","B"]} | MISSING_ENUM_SYMBOLS /symbols
    {"type":"enum","name":"E","symbols":["A"],"default":"A"} | {"type":"enum","name":"E","symbols":["A","B"]} |
    # A reader's field is written under its name or one alias, or has a default.
    R() | R({"name":"a","type":"int"}) |
    R({"name":"a","type":"int","default":0}) | R() |
    R({"name":"a","type":["null","int"]}) | R() | READER_FIELD_MISSING_DEFAULT_VALUE /fields/0
    R({"name":"a","type":{"type":"enum","name":"E","symbols":["A"],"default":"A"}}) | R() | READER_FIELD_MISSING_DEFAULT_VALUE /fields/0
    R({"name":"b","type":"int","aliases":["a"]}) | R({"name":"a","type":"int"}) |
    R({"name":"b","type":"int","aliases":["a"]}) | R({"name":"a","type":"int"},{"name":"b","type":"int"}) | READER_FIELD_AMBIGUOUS /fields/0
    R({"name":"a","type":"int"},{"name":"b","type":"int"}) | R({"name":"b","type":"long"},{"name":"a","type":"long"}) | TYPE_MISMATCH /fields/0/type, TYPE_MISMATCH /fields/1/type
    # Every branch of the writer's union is read, by any branch of the reader's.
    ["null","long"] | "int" |
    "long" | ["int","long"] |
    "int" | ["int","null"] | TYPE_MISMATCH /1
    ["null","int"] | "string" | MISSING_UNION_BRANCH /
    ["null","int"] | ["int","string","null"] | MISSING_UNION_BRANCH /1
    [{"type":"fixed","name":"a.F","size":1},{"type":"fixed","name":"b.F","size":2}] | {"type":"fixed","name":"F","size":2} |
    [{"type":"fixed","name":"G","size":1,"aliases":["a.F"]}] | {"type":"fixed","name":"a.F","size":1} |
    # A recursive type is readable unless something in it is not.
    R({"name":"next","type":["null","R"]},{"name":"a","type":"long"}) | R({"name":"next","type":["null","R"]},{"name":"a","type":"int"}) |
    R({"name":"next","type":["null","R"]},{"name":"a","type":"int"}) | R({"name":"next","type":["null","R"]},{"name":"a","type":"long"}) | MISSING_UNION_BRANCH /fields/0/type/1, TYPE_MISMATCH /fields/1/type
"#;

/// A text, its canonical form, and its normalized form. An empty cell is the same as the one before it.
const FORMS: &str = r#"
    { "type": "string" /* plain */ } | "string" |
    {"z":{"b":1e2,"a":"\u00e9\u001f"},"type":"int","doc":"x","logicalType":"date","a":1} | {"type":"int","z":{"b":100.0,"a":"é\u001F"},"logicalType":"date","a":1} | {"type":"int","logicalType":"date","a":1,"z":{"a":"é\u001F","b":100.0}}
    {"type":"bytes","scale":2,"a":1,"precision":4,"logicalType":"decimal"} | | {"type":"bytes","logicalType":"decimal","precision":4,"scale":2,"a":1}
    {"aliases":["b.Z","a.Y"],"size":1,"doc":"","name":"a.F","type":"fixed"} | {"type":"fixed","name":"F","namespace":"a","doc":"","size":1,"aliases":["b.Z","Y"]} | {"type":"fixed","name":"F","namespace":"a","size":1,"aliases":["Y","b.Z"]}
    R({"p":1,"aliases":["c","b"],"order":"IGNORE","default":1,"doc":"d","type":"float","name":"a"}) | R({"name":"a","type":"float","doc":"d","default":1,"order":"ignore","aliases":["c","b"],"p":1}) | R({"name":"a","type":"float","doc":"d","default":1.0,"order":"ignore","aliases":["b","c"],"p":1})
    R({"name":"a","type":"double","default":"NaN"},{"name":"b","type":"double","default":"12345678.5"}) | R({"name":"a","type":"double","default":"NaN"},{"name":"b","type":"double","default":1.23456785E7}) |
    {"default":"A","symbols":["A"],"name":"E","type":"enum","p":1} | {"type":"enum","name":"E","symbols":["A"],"default":"A","p":1} |
    {"type":"int","default":1} | |
    # A type is defined where it is first used, and once.
    R({"name":"a","type":"F"},{"name":"b","type":{"type":"fixed","name":"F","size":1}},{"name":"c","type":{"type":"fixed","name":"F","size":1}}) | R({"name":"a","type":{"type":"fixed","name":"F","size":1}},{"name":"b","type":"F"},{"name":"c","type":"F"}) |
"#;

const REJECTED: &str = r#"
    {"type":"int" | invalid JSON: line 1, column 14: expected ',' or '}', found the end of the text |
    "int" 1 | expected the end of the text |
    {"name":"R"} | "type" must be a string, but is missing |
    "str" | type str is not defined |
    ["int",["long"]] | must not contain another union |
    ["int",{"type":"int","a":1}] | contains int twice |
    {"type":"fixed","name":"F","size":-1} | fixed F: "size" must be a number of bytes; got -1 |
    {"type":"fixed","name":"int","size":1} | must not be named after the primitive type int |
    {"type":"enum","name":"E","symbols":["A","A"]} | symbol A is listed twice |
    R({"name":"a","type":"int"},{"name":"a","type":"int"}) | record R: two fields are named a |
    R({"name":"a","type":"int","order":"up"}) | field a: "order" must be ascending, descending or ignore; got "up" |
    # Older registries accepted these.
    {"type":"fixed","name":"my-company.F","size":1} | got "my-company" | stored
    {"type":"enum","name":"E","symbols":["1"]} | must not start with a digit | stored
    {"type":"enum","name":"E","symbols":["A"],"default":"B"} | "default" must be one of the symbols; got "B" | stored
    R({"name":"a","type":"string","default":null}) | field a of R: the default must be a value of its type string; got null | stored
    R({"name":"a","type":"int","default":2147483648}) | its type int | stored
    R({"name":"a","type":{"type":"array","items":"R"},"default":[{"a":1}]}) | its type array | stored
    [{"type":"fixed","name":"F","size":1},{"type":"array","items":{"type":"fixed","name":"F","size":2}}] | F has two different definitions | stored
"#;

fn expand(text: &str) -> String {
    text.replace("R(", r#"{"type":"record","name":"R","fields":["#).replace(')', "]}")
}

fn parse(text: &str, dependencies: &[&str]) -> Schema {
    crate::parse(Format::Avro, &expand(text), dependencies)
}

#[test]
fn each_rule_has_its_verdict_and_path() {
    for [reader, writer, expected] in rows(RULES) {
        assert_eq!(reasons(&parse(reader, &[]), &parse(writer, &[])), expected, "{reader} reads {writer}");
    }
}

#[test]
fn a_message_says_which_schema_is_the_new_one() {
    let (reader, writer) = (parse(r#"R({"name":"a","type":"int"})"#, &[]), parse("R()", &[]));
    let reasons = reader.reads(&writer, Policy::Strict, &mut Budget::new(&Limits::default())).unwrap();
    assert_eq!(
        reasons[0].message(false),
        "{errorType:'READER_FIELD_MISSING_DEFAULT_VALUE', description:'The field 'a' at path '/fields/0' in the old \
         schema has no default value and is missing in the new schema', additionalInfo:'a'}"
    );
}

#[test]
fn texts_have_their_canonical_and_normalized_forms() {
    for [text, canonical, normalized] in rows(FORMS) {
        let canonical = if canonical.is_empty() { text } else { canonical };
        let normalized = if normalized.is_empty() { canonical } else { normalized };
        let schema = parse(text, &[]);
        assert_eq!(schema.canonical(), expand(canonical));
        assert_eq!(schema.normalized().unwrap(), expand(normalized));
    }
}

#[test]
fn invalid_schemas_are_rejected_with_the_place_and_the_rule() {
    check_rejections(Format::Avro, &expand(REJECTED));
}

#[test]
fn a_referenced_type_is_named_in_the_canonical_text_and_defined_in_the_resolved_one() {
    let fixed = |size| format!(r#"{{"type":"fixed","name":"F","namespace":"a","size":{size}}}"#);
    let text = r#"R({"name":"f","type":"a.F"},{"name":"g","type":"a.F"})"#;
    let schema = parse(text, &[&fixed(1)]);
    assert_eq!(schema.canonical(), expand(text));
    assert_eq!(schema.render(Output::Resolved).unwrap(), expand(&text.replacen(r#""a.F""#, &fixed(1), 1)));
    assert_eq!(reasons(&parse(text, &[&fixed(2)]), &schema), "FIXED_SIZE_MISMATCH /fields/0/type/size");
    assert_eq!(schema.field_names(), ["f", "g"]);
}
