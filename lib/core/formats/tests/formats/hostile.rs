//! Large, deep and expensive schemas end with an answer or with an error that names a limit. Tests have stacks of 2 MiB,
//! as the server's threads do.

use ottla_formats::Format::{Avro, Protobuf};
use ottla_formats::{Budget, Error, Format, Limit, Limits, Output, Policy, Schema, Validation};

use crate::{parse, reasons, try_parse};

fn limit<T>(result: Result<T, Error>) -> Option<Limit> {
    if let Some(Error::Limit { limit, .. }) = result.err() { Some(limit) } else { None }
}

fn limit_of_parsing(format: Format, text: &str) -> Option<Limit> {
    limit(try_parse(format, text, &[], Validation::New))
}

fn joined(count: usize, separator: &str, item: impl Fn(usize) -> String) -> String {
    Vec::from_iter((0..count).map(item)).join(separator)
}

fn record(name: &str, field_type: &str) -> String {
    format!(r#"{{"type":"record","name":"{name}","fields":[{{"name":"a","type":{field_type}}}]}}"#)
}

/// Checks that a schema reads itself, and that all its forms can be printed and parsed.
fn exercise(schema: &Schema) {
    assert_eq!(reasons(schema, schema), "");
    let forms = [Output::Resolved, Output::Serialized].into_iter().filter(|output| output.format() == schema.format());
    for text in forms.map(|output| schema.render(output)).chain([schema.normalized()]) {
        try_parse(schema.format(), &text.unwrap(), &[], Validation::Stored).unwrap();
    }
}

#[test]
fn nesting_works_up_to_the_limit_and_is_rejected_beyond_it() {
    let shapes = [
        (Avro, "", r#"{"type":"array","items":"#, r#""int""#, "}", "", 0),
        (Avro, r#"{"type":"int","p":"#, "[", "", "]", "}", 1),
        (Protobuf, "", "message A {", "optional A a = 1;", "}", "", 0),
        (Protobuf, "message A {", "optional group G = 1 {", "", "}", "}", 1),
        (Protobuf, "option (a) = ", "{ a: ", "1", "}", ";", 0),
        (Protobuf, "option (confluent.file_meta)", ".a", " = 1;", "", "", 0),
        (Protobuf, "package a", ".a", "; message A { optional A a = 1; }", "", "", 0),
    ];
    for (format, head, open, middle, close, tail, levels) in shapes {
        let text = |depth: usize| format!("{head}{}{middle}{}{tail}", open.repeat(depth), close.repeat(depth));
        let depth = Limits::default().depth_max - levels;
        exercise(&parse(format, &text(depth), &[]));
        assert_eq!(limit_of_parsing(format, &text(depth + 1)), Some(Limit::Depth), "{open}");
        assert_eq!(limit_of_parsing(format, &text(30_000)), Some(Limit::Depth), "{open}");
    }
}

#[test]
fn a_deep_descriptor_is_rejected() {
    let roomy = Limits { depth_max: 210, ..Limits::default() };
    let text = "message A {".repeat(210) + &"}".repeat(210);
    let descriptor = Schema::parse(Protobuf, &text, &[], Validation::New, &roomy).unwrap().render(Output::Serialized);
    assert_eq!(limit_of_parsing(Protobuf, &descriptor.unwrap()), Some(Limit::Depth));
}

#[test]
fn a_schema_of_nearly_one_mebibyte_works_and_a_larger_one_is_rejected() {
    let avro = |count| {
        let fields =
            joined(count, ",", |index| format!(r#"{{"name":"field_{index}","type":["null","long"],"default":null}}"#));
        format!(r#"{{"type":"record","name":"R","fields":[{fields}]}}"#)
    };
    let protobuf =
        |count| joined(count, "", |index| format!("message Message{index} {{\n  optional Message0 field = 1;\n}}\n"));
    exercise(&parse(Avro, &avro(17_000), &[]));
    exercise(&parse(Protobuf, &protobuf(18_000), &[]));
    let error = try_parse(Avro, &avro(20_000), &[], Validation::New).unwrap_err().to_string();
    assert!(error.starts_with("the size of the schema exceeds the limit of 1048576 bytes; "), "{error}");
    // Without spaces the text is small enough, but what would be stored is not.
    assert_eq!(
        limit_of_parsing(
            Protobuf,
            &protobuf(21_000).replace("\n  ", "").replace(" = ", "=").replace('\n', "").replace(" {", "{")
        ),
        Some(Limit::SchemaBytes)
    );
}

#[test]
fn a_chain_of_a_thousand_references_is_compared_to_its_end() {
    let avro: fn(usize, &str) -> String = |index, inner| record(&format!("T{index}"), &format!("{inner:?}"));
    let protobuf: fn(usize, &str) -> String = |index, inner| format!("message T{index} {{ optional {inner} a = 1; }}");
    for (format, define, rule) in [(Avro, avro, "TYPE_MISMATCH"), (Protobuf, protobuf, "FIELD_SCALAR_KIND_CHANGED")] {
        let chain = |count: usize, end: &str| {
            let texts = Vec::from_iter(
                (0..=count)
                    .map(|index| define(index, &if index == 0 { end.to_owned() } else { format!("T{}", index - 1) })),
            );
            try_parse(
                format,
                &texts[count],
                &Vec::from_iter(texts[..count].iter().map(String::as_str)),
                Validation::New,
            )
        };
        let (reader, writer) = (chain(1000, "float").unwrap(), chain(1000, "string").unwrap());
        assert_eq!(reasons(&reader, &reader), "");
        assert!(reasons(&reader, &writer).starts_with(rule));
        assert_eq!(limit(chain(1001, "float")), Some(Limit::References));
        assert_eq!(limit(reader.render(Output::Resolved)), (format == Avro).then_some(Limit::Depth));
    }
}

#[test]
fn a_flat_avro_schema_that_would_be_stored_deeply_nested_is_rejected() {
    let types = joined(1000, ",", |index| record(&format!("T{index}"), &format!("\"T{}\"", (index + 1) % 1000)));
    assert_eq!(limit_of_parsing(Avro, &format!("[{types}]")), Some(Limit::Depth));
}

#[test]
fn wide_unions_are_cheap_unless_all_branches_have_one_name() {
    let union = |name: fn(usize) -> String| {
        parse(Avro, &format!("[{}]", joined(2000, ",", |index| record(&name(index), "\"int\""))), &[])
    };
    let (distinct, alike) = (union(|index| format!("T{index}")), union(|index| format!("n{index}.T")));
    let budget = &mut Budget::new(&Limits::default());
    assert_eq!(distinct.reads(&distinct, Policy::Strict, budget), Ok(Vec::new()));
    assert!(budget.steps() < 100 * 2000, "{}", budget.steps());
    assert_eq!(limit(alike.reads(&alike, Policy::Strict, budget)), Some(Limit::Steps));
}

#[test]
fn the_comparisons_of_a_request_share_a_budget() {
    let schema = parse(Avro, &record("R", "\"int\""), &[]);
    let budget = &mut Budget::new(&Limits { steps_max: 100, request_steps_max: 1000, ..Limits::default() });
    let limits = Vec::from_iter((0..100).map(|_| limit(schema.reads(&schema, Policy::Strict, budget))));
    assert_eq!((limits[10], limits[99]), (None, Some(Limit::RequestSteps)));
}

#[test]
fn a_default_that_needs_exponential_time_is_rejected() {
    let both = r#"["null","A","B"]"#;
    let default = r#"{"a":"#.repeat(60) + "1" + &"}".repeat(60);
    let text = format!("[{},{}]", record("A", both), record("B", &format!(r#"{both},"default":{default}"#)));
    assert_eq!(limit_of_parsing(Avro, &text), Some(Limit::Steps));
}

#[test]
fn a_long_prefix_is_not_multiplied_without_bound() {
    let prefix = "n".repeat(400_000);
    let types = joined(5000, ",", |index| format!(r#"{{"type":"fixed","name":"F{index}","size":1}}"#));
    assert_eq!(limit_of_parsing(Avro, &record(&format!("{prefix}.R"), &format!("[{types}]"))), Some(Limit::TotalBytes));

    let messages = joined(5000, "", |index| format!("message M{index} {{ optional M0 a = 1; }}"));
    let schema = parse(Protobuf, &format!("package {prefix}; {messages}"), &[]);
    assert_eq!(reasons(&schema, &schema), "");
    assert_eq!([limit(schema.normalized()), limit(schema.render(Output::Serialized))], [Some(Limit::Steps); 2]);

    let ranges = joined(5000, ",", |index| (index + 1).to_string());
    let schema = parse(Protobuf, &format!("message M {{ extensions {ranges} [(a) = {prefix}]; }}"), &[]);
    assert_eq!(limit(schema.normalized()), Some(Limit::TotalBytes));
}

#[test]
fn reasons_end_at_a_hundred() {
    let message = |scalar| {
        parse(
            Protobuf,
            &format!(
                "message M {{ {} }}",
                joined(500, "", |index| format!("optional {scalar} a{index} = {};", index + 1))
            ),
            &[],
        )
    };
    assert_eq!(reasons(&message("int32"), &message("string")).split(", ").count(), 100);
}
