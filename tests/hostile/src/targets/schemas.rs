//! Any text as a schema of each format. The frames are a new schema, an old one, and their dependencies.

use ottla_formats::{Budget, Dependency, Format, Limits, Output, Policy, Schema, Validation};

use super::{SEPARATOR, Target, frames};

pub(super) const TARGET: Target = Target { name: "schemas", seeds, prepare: || Box::new(check), short_runs: 5000 };

fn check(input: &[u8]) -> bool {
    let texts: Vec<_> = frames(input).into_iter().map(String::from_utf8_lossy).collect();
    let dependencies: Vec<_> = texts.iter().skip(2).map(|text| Dependency { name: "other", text }).collect();
    let limits = Limits { steps_max: 100_000, ..Limits::default() };
    let mut is_accepted = false;
    for format in Format::ALL {
        let parse = |text: &str, validation| Schema::parse(format, text, &dependencies, validation, &limits);
        let reads = |reader: &Schema, writer: &Schema| reader.reads(writer, Policy::Strict, &mut Budget::new(&limits));
        let Ok(new) = parse(&texts[0], Validation::Stored) else { continue };
        let _ = new.field_names();
        let forms = [Output::Resolved, Output::Serialized, Output::IgnoreExtensions].map(|output| new.render(output));
        let normalized = new.normalized();
        if let Some(Ok(old)) = texts.get(1).map(|text| parse(text, Validation::Stored)) {
            let _ = (reads(&new, &old), reads(&old, &new));
        }
        if parse(&texts[0], Validation::New).is_err() {
            continue;
        }
        is_accepted = true;
        let stored = parse(new.canonical(), Validation::Stored).expect("a stored text can be read again");
        assert_eq!(stored.canonical(), new.canonical());
        // In Java too, an Avro record cannot read itself if a field's alias is another field's name.
        let reasons = reads(&stored, &new).unwrap_or_default();
        assert!(
            reasons.iter().all(|reason| ["READER_FIELD_AMBIGUOUS", "MISSING_UNION_BRANCH"].contains(&reason.rule)),
            "{reasons:?}"
        );
        for text in forms.into_iter().chain([normalized]).flatten() {
            parse(&text, Validation::Stored).expect("every form of a schema is a schema");
        }
    }
    is_accepted
}

fn seeds() -> Vec<Vec<u8>> {
    let avro = r#"{"type":"record","name":"a.R","aliases":["S"],"fields":[{"name":"next","type":["null","R"],"default":null},
        {"name":"e","type":{"type":"enum","name":"E","symbols":["X","Y"],"default":"X"},"aliases":["f"],"order":"ignore"},
        {"name":"m","type":{"type":"map","values":{"type":"array","items":"double"}},"default":{"k":[1,2.5e3]},"p":"\u00e9"},
        {"name":"d","type":{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}},{"name":"o","type":"b.F"}]}"#;
    let fixed = r#"{"type":"fixed","name":"F","namespace":"b","size":16}"#;
    let proto3 = r#"syntax = "proto3"; package a.b; import public "other"; option java_package = "x\n"; // note
        message M { reserved 7, 9 to max, "z"; optional int32 a = 1 [(confluent.field_meta).doc = "d", json_name = "A"];
        map<string, N> m = 2; oneof o { string s = 3; .c.O n = 4; } message N { repeated E e = 1; } enum E { X = 0; } }
        service S { rpc Get (stream M) returns (M.N) { option (c.o) = { k: [1, 0x2] n { k: 1.5 } }; option (c.o).k = 3; } }"#;
    let other = r#"package c; message O { repeated double k = 1; optional O n = 2; extensions 100 to 200;
        optional group G = 3 { required bytes b = 1 [default = "\001a"]; } } extend google.protobuf.MethodOptions { optional O o = 5000; }"#;
    let json = r##"{"type":"object","properties":{"a":{"$ref":"#/definitions/a"},"b":{"oneOf":[{"type":"string","pattern":"^a+$"},
        {"$ref":"other"}]},"c":{"items":[{"enum":[1,"x"]}],"additionalItems":false}},"required":["a"],
        "additionalProperties":false,"definitions":{"a":{"type":"number","multipleOf":0.5,"maximum":10}}}"##;
    let descriptor = Schema::parse(Format::Protobuf, other, &[], Validation::New, &Limits::default())
        .and_then(|schema| schema.render(Output::Serialized))
        .expect("the seed is valid");
    let inputs: [&[&str]; 7] = [
        &[avro, avro, fixed],
        &[fixed, r#"["int",{"type":"fixed","name":"F","size":1}]"#],
        &[proto3, proto3, other],
        &[other, &descriptor],
        &[&descriptor],
        &[json, json, r#"{"type":"integer"}"#],
        &[r#"{"allOf":[{"not":{"const":1}},{"minLength":2}]}"#, "true"],
    ];
    inputs.map(|texts| texts.iter().map(|text| text.as_bytes()).collect::<Vec<_>>().join(SEPARATOR)).into()
}
