//! Validation with JSON Schema.

use ottla_formats::{Dependency, Format, Limits, Schema, Validation};

use super::{check_fit, codec};

#[test]
fn json_is_checked_by_all_keywords() {
    let schema = r##"{"$schema":"https://json-schema.org/draft/2020-12/schema","type":"object","required":["id"],"properties":{
        "id":{"type":"integer","minimum":1,"maximum":9007199254740993},"price":{"multipleOf":0.01,"exclusiveMaximum":99.5},
        "code":{"type":["string","null"],"pattern":"^[A-Z]+$","maxLength":3},"state":{"enum":["new","paid"]},
        "items":{"type":"array","uniqueItems":true,"items":{"anyOf":[{"type":"null"},{"$ref":"#"}]}},
        "one":{"oneOf":[{"type":"number"},{"type":"integer"}]},"java":{"type":"string","pattern":"(?<=a)b"}},
        "if":{"required":["state"]},"then":{"required":["card"],"properties":{"card":true}},"unevaluatedProperties":false}"##;
    check_fit(
        &codec(Format::Json, schema),
        None,
        r#"
        {"id":9007199254740993,"price":19.99,"code":null,"state":"new","card":1,"items":[{"id":1.0}],"one":0.5,"java":"ab"} | fits
        {"id":1,"price":"free"} | fits
        {"id":9007199254740994} | id: 9007199254740994 is greater than the maximum of 9007199254740993
        {"id":1.5} | id: 1.5 is not of type "integer"
        {"id":1,"price":0.001} | price: 0.001 is not a multiple of 0.01
        {"id":1,"price":99.5} | price: 99.5 is greater than or equal to the maximum
        {"id":1,"code":"abc"} | code: "abc" does not match
        {"id":1,"state":"old","card":1} | state: "old" is not one of "new" or "paid"
        {"id":1,"items":[{"id":0}]} | items[0].id: 0 is less than the minimum of 1
        {"id":1,"items":[{"id":1},{"id":1.0}]} | items: [{"id":1},{"id":1.0}] has non-unique elements
        {"id":1,"one":1} | one: 1 is valid under more than one
        {"id":1,"java":"b"} | java: "b" does not match
        {"id":1,"state":"new"} | "card" is a required property
        {"id":1,"card":1} | Unevaluated properties are not allowed ('card'
        {"id":0,"id":1} | id: is given twice"#,
    );
}

#[test]
fn formats_are_checked_until_draft_7_and_patterns_unless_only_java_knows_them() {
    let schema =
        r#"{"properties":{"at":{"format":"date-time"},"host":{"pattern":"^[\\w-.]+$"},"java":{"pattern":"\\Qa\\E"}}}"#;
    check_fit(
        &codec(Format::Json, schema),
        None,
        r#"
        {"at":"2026-03-01T14:30:00Z","host":"a-b.c","java":"a"} | fits
        {"at":"2026-03-01"} | at: "2026-03-01" is not a "date-time"
        {"host":"a b"} | host: "a b" does not match"#,
    );
}

#[test]
fn references_are_found_as_the_registry_finds_them_and_never_fetched() {
    let text = r##"{"$id":"https://example.com/a/order","definitions":{"a b/c":{"type":"null"},"unused":{"$ref":"urn:gone"}},"properties":{
        "named":{"$ref":"shared types.json#/definitions/id"},"by_id":{"$ref":"urn:shared#/definitions/id"},
        "moved":{"$ref":"#/$defs/a b~1c"},"rooted":{"$id":"inner","items":{"$ref":"#/definitions/a%20b~1c"}}}}"##;
    let shared = r#"{"$schema":"http://json-schema.org/draft-04/schema","id":"urn:shared","definitions":{"id":{"minimum":0,"exclusiveMinimum":true}}}"#;
    let parse = |text| {
        let dependencies = [Dependency { name: "shared types.json", text: shared }];
        Schema::parse(Format::Json, text, &dependencies, Validation::Stored, &Limits::default())
            .unwrap()
            .into_codec()
            .unwrap()
    };
    check_fit(
        &parse(text),
        None,
        r#"
        {"named":1,"by_id":1,"moved":null,"rooted":[null]} | fits
        {"named":0} | named: 0 is less than or equal to
        {"by_id":0} | by_id: 0 is less than or equal to
        {"moved":0} | moved: 0 is not of type
        {"rooted":[0]} | rooted[0]: 0 is not of type"#,
    );
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "{}").unwrap();
    let foreign = [format!("http://{}/a", listener.local_addr().unwrap()), format!("file://{}", file.path().display())];
    for text in &foreign.map(|address| format!(r#"{{"$ref":"{address}"}}"#)) {
        let codec = Schema::parse(Format::Json, text, &[], Validation::Stored, &Limits::default())
            .unwrap()
            .into_codec()
            .unwrap();
        check_fit(&codec, None, "1 | the schema cannot be applied");
        assert!(codec.decode(b"1").is_ok());
    }
    assert!(listener.accept().is_err());
}

/// Returns a schema of definitions that each refer to the next, where `link` has `NEXT`.
fn chain(count: usize, link: &str) -> String {
    let definition =
        |at| format!(r#""d{at}":{},"#, link.replace("NEXT", &format!(r##"{{"$ref":"#/definitions/d{}"}}"##, at + 1)));
    let definitions = String::from_iter((0..count).map(definition));
    format!(
        r##"{{"allOf":[{{"$ref":"#/definitions/d0"}}],"definitions":{{{definitions}"d{count}":{{"type":"null"}}}}}}"##
    )
}

#[test]
fn hostile_schemas_are_bounded() {
    let deep = format!("{}1{}", "[".repeat(60), "]".repeat(60));
    let branching = r#"{"anyOf":[{"items":NEXT,"type":"array"},{"items":NEXT,"type":"array","minItems":1}]}"#;
    let recursive = |links| {
        chain(links, r#"{"anyOf":[NEXT]}"#)
            .replace(r#"{"type":"null"}"#, r##"{"type":"array","items":{"$ref":"#"},"unevaluatedItems":false}"##)
    };
    for (schema, json, expected) in [
        (chain(30, r#"{"allOf":[NEXT,NEXT]}"#), "null", "fits"),
        (chain(30, r#"{"anyOf":[NEXT,NEXT]}"#), "1", "would take too long"),
        (
            chain(30, r#"{"oneOf":[NEXT,NEXT],"unevaluatedProperties":false}"#).replacen(
                '{',
                r#"{"$schema":"https://json-schema.org/draft/2020-12/schema","#,
                1,
            ),
            "{}",
            "would take too long",
        ),
        (
            chain(30, r#"{"allOf":[NEXT,NEXT],"unevaluatedProperties":false}"#).replace("null", "object").replacen(
                '{',
                r#"{"$schema":"https://json-schema.org/draft/2020-12/schema","#,
                1,
            ),
            "{\"a\":1}",
            "would take too long",
        ),
        (chain(60, branching), &deep, "would take too long"),
        (recursive(3), &deep, "1 is not"),
        (
            chain(4, r#"{"not":{"not":NEXT}}"#).replace(r#"{"type":"null"}"#, r##"{"items":{"$ref":"#"}}"##),
            &deep[21..100],
            "fits",
        ),
        (recursive(20), &deep, "too much for this schema"),
        (r##"{"anyOf":[{"$ref":"#"},{"type":"null"}]}"##.to_owned(), "1", "in a circle"),
        (r#"{"pattern":"^(a*)*\\1(?=b)c"}"#.to_owned(), &format!("\"{}\"", "a".repeat(100)), "backtrack"),
        (chain(10_000, r#"{"items":NEXT}"#), "null", "fits"),
        (chain(10_000, r#"{"allOf":[NEXT]}"#), "1", "64 levels"),
    ] {
        let found =
            codec(Format::Json, &schema).encode(json, None).map_or_else(|error| error.to_string(), |_| "fits".into());
        assert!(found.contains(expected), "{schema:.200}: {found:.200}");
    }
}
