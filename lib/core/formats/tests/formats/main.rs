//! Avro, JSON Schema and Protobuf through the crate's public interface: tables of cases, hostile input, and laws over
//! generated schemas with the formats' own Java libraries as witnesses.

#![allow(clippy::unwrap_used, clippy::print_stdout, clippy::disallowed_methods, reason = "these are tests")]

mod avro;
mod json;
mod protobuf;

mod data;
mod hostile;

mod generate;
mod laws;
mod reference;

use std::io::{Seek, Write};
use std::path::Path;

use ottla_formats::{Budget, Dependency, Error, Format, Limits, Policy, Schema, Validation};
use ottla_harness::java::{self, Jars};
use serde_json::Value;

fn try_parse(format: Format, text: &str, dependencies: &[&str], validation: Validation) -> Result<Schema, Error> {
    let dependencies: Vec<_> = dependencies.iter().map(|text| Dependency { name: "other", text }).collect();
    Schema::parse(format, text, &dependencies, validation, &Limits::default())
}

fn parse(format: Format, text: &str, dependencies: &[&str]) -> Schema {
    try_parse(format, text, dependencies, Validation::New).unwrap_or_else(|error| panic!("{error}\n{text:.2000}"))
}

#[test]
fn a_schema_may_begin_with_a_byte_order_mark() {
    for (format, text) in [(Format::Avro, r#""long""#), (Format::Json, "{}"), (Format::Protobuf, "message A {}")] {
        assert_eq!(parse(format, &format!("\u{feff}{text}"), &[]).canonical(), parse(format, text, &[]).canonical());
    }
}

/// Returns the rule and the path of each reason, separated by commas.
fn reasons(reader: &Schema, writer: &Schema) -> String {
    let reasons = reader.reads(writer, Policy::Strict, &mut Budget::new(&Limits::default())).unwrap();
    Vec::from_iter(reasons.iter().map(|reason| format!("{} {}", reason.rule, reason.path))).join(", ")
}

/// Returns a Java program's answer to each question.
fn ask_java(class: &str, task: &str, questions: impl Iterator<Item = Value>) -> Vec<Value> {
    let mut input = tempfile::tempfile().unwrap();
    let count = questions.map(|question| input.write_all(format!("{question}\n").as_bytes()).unwrap()).count();
    input.rewind().unwrap();
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/formats/{class}.java"));
    let output = java::compiled(Jars::Formats, &[source], class).unwrap().arg(task).stdin(input).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let answers: Vec<Value> =
        serde_json::Deserializer::from_slice(&output.stdout).into_iter().map(Result::unwrap).collect();
    assert_eq!(answers.len(), count);
    answers
}

/// Returns the rows of a table: its lines without comments, split at `|`.
fn rows<const N: usize>(table: &str) -> impl Iterator<Item = [&str; N]> {
    let lines = table.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with("# "));
    lines.map(|line| Vec::from_iter(line.split('|').map(str::trim)).try_into().unwrap_or_else(|_| panic!("{line}")))
}

/// Checks rows of a text, a part of its error message, and whether it is still understood as a stored schema.
fn check_rejections(format: Format, table: &str) {
    for [text, message, stored] in rows(table) {
        let error = try_parse(format, text, &[], Validation::New).expect_err(text).to_string();
        assert!(error.contains(message), "{text}: {error}");
        assert_eq!(try_parse(format, text, &[], Validation::Stored).is_ok(), stored == "stored", "{text}");
    }
}

#[test]
fn a_schema_does_not_read_another_format() {
    let (avro, protobuf) = (parse(Format::Avro, r#""int""#, &[]), parse(Format::Protobuf, "message A {}", &[]));
    assert_eq!(reasons(&avro, &protobuf), "SCHEMA_TYPE_CHANGED ");
}
