//! Protobuf: each compatibility rule, the forms of the text, descriptors, and what is rejected.

use ottla_formats::{Format, Output, Schema, Validation};

use crate::{check_rejections, reasons, rows, try_parse};

/// The reader, the writer, and the reasons. `3` and `2` stand for the syntax, and `M{` for `message M {`.
const RULES: &str = r#"
    3 package a; M{ } | 3 package b; M{ } | PACKAGE_CHANGED #/
    # Messages may be added and reordered, and enums may change freely.
    3 message N {} M{ } | 3 M{ } |
    3 M{ } | 3 M{ message N {} } message O {} | MESSAGE_REMOVED #/O, MESSAGE_REMOVED #/M/N
    3 enum E { B = 0; } | 3 enum E { A = 0; C = 1; } enum F { D = 0; } |
    # Fields are matched by number.
    3 M{ int32 b = 1; int32 c = 3; } | 3 M{ int32 a = 1; string c = 2; } |
    2 M{ required int32 a = 1; } | 2 M{ required int32 a = 2; } | REQUIRED_FIELD_ADDED #/M/1, REQUIRED_FIELD_REMOVED #/M/2
    # Scalars keep their encoding.
    3 M{ bool a = 1; E b = 2; sint64 c = 3; bytes d = 4; sfixed32 e = 5; enum E { X = 0; } } | 3 M{ uint64 a = 1; int32 b = 2; sint32 c = 3; string d = 4; fixed32 e = 5; } |
    3 M{ sint32 a = 1; double b = 2; float c = 3; } | 3 M{ int32 a = 1; float b = 2; fixed32 c = 3; } | FIELD_SCALAR_KIND_CHANGED #/M/1, FIELD_SCALAR_KIND_CHANGED #/M/2, FIELD_SCALAR_KIND_CHANGED #/M/3
    3 M{ bytes a = 1; map<int32, M> b = 2; } | 3 M{ M a = 1; repeated M b = 2; } | FIELD_KIND_CHANGED #/M/1, FIELD_KIND_CHANGED #/M/2
    2 M{ optional group G = 1 {} } | 2 M{ optional M g = 1; } | FIELD_KIND_CHANGED #/M/1
    2 M{ optional group G = 1 { optional bool a = 1; } } | 2 M{ optional group G = 1 { optional bytes a = 1; } } | FIELD_SCALAR_KIND_CHANGED #/M/G/1
    # A number's label may change only if one side does not spell it.
    2 M{ repeated string a = 1; repeated M b = 2; } | 2 M{ optional string a = 1; optional M b = 2; } |
    2 M{ repeated int32 a = 1; } | 2 M{ optional int32 a = 1; } | FIELD_NUMERIC_LABEL_CHANGED #/M/1
    3 M{ int32 a = 1; } | 3 M{ repeated int32 a = 1; } |
    # A message type keeps its name inside the package, however it is spelled.
    3 package p; M{ .p.M.N a = 1; message N {} } | 3 package p; M{ N a = 1; message N {} } |
    3 M{ N a = 1; } message N {} | 3 M{ M a = 1; } message N {} | FIELD_NAMED_TYPE_CHANGED #/M/1
    3 M{ google.type.Decimal a = 1; } | 3 M{ confluent.type.Decimal a = 1; } |
    3 M{ google.type.Date a = 1; } message Date { string a = 1; } | 3 M{ Date a = 1; } message Date { string a = 1; } | FIELD_SCALAR_KIND_CHANGED #/Date/1, FIELD_NAMED_TYPE_CHANGED #/M/1
    # A map is compared by key and value, also in the spelling of a descriptor.
    3 M{ map<int64, bytes> a = 1; } | 3 M{ repeated AEntry a = 1; message AEntry { option map_entry = true; int32 key = 1; string value = 2; } } |
    3 M{ map<string, int32> a = 1; } | 3 M{ map<int32, M> a = 1; } | FIELD_SCALAR_KIND_CHANGED #/M/1, FIELD_KIND_CHANGED #/M/1
    # A oneof must not make fields exclusive that the writer can set together, or lose only some of its own.
    3 M{ oneof o { int32 a = 1; int32 b = 2; } } | 3 M{ int32 a = 1; oneof p { int32 c = 3; } } |
    3 M{ int32 a = 1; int32 b = 2; } | 3 M{ oneof o { int32 a = 1; int32 b = 2; } } |
    3 M{ oneof o { int32 a = 1; int32 b = 2; } } | 3 M{ int32 a = 1; int32 b = 2; } | MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o
    3 M{ oneof o { int32 a = 1; int32 b = 2; } } | 3 M{ oneof o { int32 a = 1; } int32 b = 2; } | FIELD_MOVED_TO_EXISTING_ONEOF #/M/o
    3 M{ oneof p { int32 a = 1; } } | 3 M{ oneof o { int32 a = 1; int32 b = 2; } } | ONEOF_FIELD_REMOVED #/M/o/2
    3 M{ oneof p { string a = 1; } } | 3 M{ oneof o { int32 a = 1; } } | FIELD_SCALAR_KIND_CHANGED #/M/p/1
"#;

const REJECTED: &str = r#"
    this is no schema | line 1, column 1: expected package, import, option, message, enum, extend or service |
    abcd | neither a .proto file nor a valid descriptor |
    3 M{ int32 a = 1; | expected a field or '}', found the end of the text |
    3 M{ map<float, int32> a = 1; } | as the map's key |
    3 option a = "b; | a string with a closing quote |
    syntax = "proto4"; | syntax must be proto2 or proto3; got "proto4" |
    edition = "2023"; | editions are not supported |
    # Other registries have accepted these.
    3 M{ N a = 1; } | message M: field a: type N is not defined | stored
    3 M{ map<int32, N> a = 1; } | type N is not defined | stored
    3 service S { rpc Get (A) returns (A); } | service S: type A is not defined | stored
    3 M{ int32 a = 1; oneof o { int32 b = 1; } } | two fields have the number 1 | stored
    3 M{ int32 a = 1; int32 a = 2; } | two fields are named a | stored
    3 M{ int32 a = 0; } | the number must be from 1 to 536870911; got 0 | stored
    3 M{ int32 a-b = 1; } | got "a-b" | stored
    3 M{ required int32 a = 1; } | proto3 has no required fields | stored
    3 M{ oneof o { repeated int32 a = 1; } } | must not have a label | stored
    M{ int32 a = 1; } | proto2 needs optional, required or repeated | stored
    3 M{ } enum M { A = 0; } | M is defined twice | stored
"#;

/// A file with every kind of statement, out of order.
const ORDER: &str = r#"
    // A comment.
    syntax = 'proto2'; option java_package = "a" "\x2eb\n"; import public "other"; import "y"; import "confluent/meta.proto"; package shop;
    enum State { reserved 5, 3 to 3; DONE = 0x10 [deprecated = true]; /* first */ NEW = 0; }
    service Shop { rpc Get (stream Order) returns (Order.Line) { option deprecated = true; } }
    message Order {
      message Line { optional string name = 1; message Part {} }
      oneof payment { string card = 5; bytes token = 4; }
      extensions 200 to max, 100;
      map<string,Line> lines = 3;
      optional double total = 2 [json_name = "sum", default = 1.50, (confluent.field_meta).tags = "b", (confluent.field_meta) = { tags: "a" doc: "d" }];
      required State state = 1 [(rule) = 010];
      reserved "old", 9 to 11;
    }
    extend google.protobuf.FieldOptions { optional int32 rule = 5000; }
"#;

/// `~` marks the end of a line that holds only indentation.
const CANONICAL: &str = r#"syntax = "proto2";
package shop;

import "y";
import "confluent/meta.proto";
import public "other";

option java_package = "a.b\n";

message Order {
  reserved "old", 9 to 11;

  map<string, Line> lines = 3;
  optional double total = 2 [
    (confluent.field_meta).tags = "b",
    (confluent.field_meta) = {
      tags: "a",
      doc: "d"
    },
    default = 1.50,
    json_name = "sum"
  ];
  required State state = 1 [(rule) = 010];

  oneof payment {
    string card = 5;
    bytes token = 4;
  }

  extensions 200 to max, 100;

  message Line {
    optional string name = 1;
  ~
    message Part {}
  }
}
enum State {
  reserved 5, 3 to 3;
  DONE = 16 [deprecated = true];
  NEW = 0;
}

extend google.protobuf.FieldOptions {
  optional int32 rule = 5000;
}

service Shop {
  rpc Get (stream Order) returns (Order.Line) {
    option deprecated = true;
  };
}
"#;

const NORMALIZED: &str = r#"package shop;

import "confluent/meta.proto";
import "y";
import public "other";

option java_package = "a.b\n";

message Order {
  reserved 9 to 11;
  reserved "old";

  required .shop.State state = 1 [(shop.rule) = 8];
  optional double total = 2 [
    (confluent.field_meta) = {
      doc: "d",
      tags: [
        "b",
        "a"
      ]
    },
    default = 1.5,
    json_name = "sum"
  ];
  map<string, .shop.Order.Line> lines = 3;

  oneof payment {
    bytes token = 4;
    string card = 5;
  }

  extensions 100;
  extensions 200 to max;

  message Line {
    optional string name = 1;
  ~
    message Part {}
  }
}
enum State {
  reserved 3;
  reserved 5;
  NEW = 0;
  DONE = 16 [deprecated = true];
}

extend .google.protobuf.FieldOptions {
  optional int32 rule = 5000;
}

service Shop {
  rpc Get (stream .shop.Order) returns (.shop.Order.Line) {
    option deprecated = true;
  };
}
"#;

/// What protoc makes of [`COMPILED_SOURCE`].
const COMPILED: &str = "\
    CgdtLnByb3RvEgFwInUKAU0SIQoHYnlfbmFtZRgBIAMoCzIQLnAuTS5CeU5hbWVFbnRyeRISCgFuGAIgASgSQgIYAUgAiAEBGjMK\
    C0J5TmFtZUVudHJ5EgsKA2tleRgBIAEoCRITCgV2YWx1ZRgCIAEoCzIELnAuTToCOAFCBAoCX25CA1oBZ2IGcHJvdG8z";
const COMPILED_SOURCE: &str =
    "3 package p; option go_package = 'g'; M{ map<string, M> by_name = 1; optional sint64 n = 2 [deprecated = true]; }";

fn expand(text: &str) -> String {
    let syntax = ["2", "3"].into_iter().find_map(|version| Some((version, text.strip_prefix(version)?)));
    let text = syntax.map_or(text.to_owned(), |(version, rest)| format!("syntax = \"proto{version}\";{rest}"));
    text.replace("M{", "message M {")
}

fn parse(text: &str, dependencies: &[&str]) -> Schema {
    crate::parse(Format::Protobuf, &expand(text), dependencies)
}

#[test]
fn each_rule_has_its_verdict_and_path() {
    for [reader, writer, expected] in rows(RULES) {
        assert_eq!(reasons(&parse(reader, &[]), &parse(writer, &[])), expected, "{reader} reads {writer}");
    }
}

#[test]
fn an_imported_message_counts_only_if_a_field_uses_it() {
    let import = |used, unused| {
        format!("package p; message Used {{ optional {used} a = 1; }} message Unused {{ optional {unused} a = 1; }}")
    };
    let version = |import: String| parse("3 import 'other'; M{ p.Used a = 7; }", &[&import]);
    let writer = version(import("int32", "int32"));
    assert_eq!(reasons(&version(import("int64", "string")), &writer), "");
    assert_eq!(
        reasons(&version(import("string", "int32")), &writer),
        "FIELD_SCALAR_KIND_CHANGED #/Used/1, FIELD_NAMED_TYPE_CHANGED #/M/7"
    );
}

#[test]
fn a_file_has_its_canonical_and_normalized_forms() {
    let schema = parse(ORDER, &[]);
    assert_eq!(schema.canonical(), CANONICAL.replace('~', ""));
    assert_eq!(schema.normalized().unwrap(), NORMALIZED.replace('~', ""));
    assert_eq!(schema.field_names(), ["lines", "total", "state", "card", "token"]);
}

#[test]
fn ignoring_extensions_keeps_the_options_of_confluent() {
    let expected = CANONICAL
        .replace('~', "")
        .replace(" [(rule) = 010]", "")
        .replace("\n  extensions 200 to max, 100;\n", "")
        .replace("\nextend google.protobuf.FieldOptions {\n  optional int32 rule = 5000;\n}\n", "");
    assert_eq!(parse(ORDER, &[]).render(Output::IgnoreExtensions).unwrap(), expected);
}

#[test]
fn a_descriptor_keeps_everything_but_custom_options_and_imports_without_a_reference() {
    let descriptor = parse(ORDER, &["message Other {}"]).render(Output::Serialized).unwrap();
    let expected = NORMALIZED.replace('~', "").replace(" [(shop.rule) = 8]", "").replace("import \"y\";\n", "");
    assert_eq!(crate::parse(Format::Protobuf, &descriptor, &[]).normalized().unwrap(), expected);
}

#[test]
fn a_descriptor_from_protoc_is_stored_as_text() {
    let schema = parse(COMPILED, &[]);
    assert!(schema.canonical().contains("  repeated .p.M.ByNameEntry by_name = 1;\n"), "{}", schema.canonical());
    assert_eq!(schema.normalized(), parse(COMPILED_SOURCE, &[]).normalized());
}

#[test]
fn invalid_schemas_are_rejected_with_the_place_and_the_rule() {
    let table = Vec::from_iter(REJECTED.lines().map(|line| expand(line.trim()))).join("\n");
    check_rejections(Format::Protobuf, &table);
}

#[test]
fn a_stored_schema_with_an_undefined_type_can_be_compared_but_not_compiled() {
    let stored = |text| try_parse(Format::Protobuf, &expand(text), &[], Validation::Stored).unwrap();
    let schema = stored("3 M{ N a = 1; }");
    assert_eq!(reasons(&schema, &schema), "");
    assert_eq!(reasons(&schema, &stored("3 M{ O a = 1; }")), "FIELD_NAMED_TYPE_CHANGED #/M/1");
    assert!(schema.render(Output::Serialized).unwrap_err().to_string().contains("type N is not defined"));
}
