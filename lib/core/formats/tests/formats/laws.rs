//! Laws over generated schemas. The witnesses are Apache Avro's and Google's Java libraries, in `Witness.java`.
//! `OTTLA_FUZZ_FACTOR=100` tries more schemas.

use std::collections::{BTreeMap, BTreeSet};

use ottla_formats::{Format, Output, Schema};
use serde_json::json;

use crate::generate::Draw;
use crate::{ask_java, parse, reasons};

/// Two versions of a schema, as texts and parsed.
struct Case {
    texts: [String; 2],
    reader: Schema,
    writer: Schema,
}

/// Generates cases, and checks the laws that need no witness.
fn cases(format: Format, generate: fn(Draw) -> String) -> Vec<Case> {
    let factor: u64 = std::env::var("OTTLA_FUZZ_FACTOR").map_or(1, |factor| factor.parse().unwrap());
    let case = |seed| {
        let texts = [0, 1].map(|version| generate(Draw { seed, version }));
        let [reader, writer] = [0, 1].map(|version| parse(format, &texts[version], &[]));
        let (stored, normalized) =
            (parse(format, reader.canonical(), &[]), parse(format, &reader.normalized().unwrap(), &[]));
        assert_eq!(stored.canonical(), reader.canonical());
        assert_eq!(normalized.normalized().unwrap(), normalized.canonical());
        for same in [&stored, &normalized] {
            assert_eq!(reasons(same, &reader) + &reasons(&reader, same), "", "{}", texts[0]);
            let [found, expected] = [same, &reader].map(|schema| reasons(schema, &writer));
            assert_eq!(BTreeSet::from_iter(found.split(", ")), BTreeSet::from_iter(expected.split(", ")), "{texts:#?}");
        }
        Case { texts, reader, writer }
    };
    (0..500 * factor).map(case).collect()
}

/// Fails unless exactly these outcomes occurred, each at least so often. Fewer would mean that the cases prove little.
fn check_outcomes(outcomes: &BTreeMap<String, Vec<&Case>>, expected: &[(&str, usize)]) {
    println!("{:?}", Vec::from_iter(outcomes.iter().map(|(outcome, cases)| (outcome, cases.len()))));
    for (outcome, cases) in outcomes {
        let shortest = cases.iter().map(|case| &case.texts).min_by_key(|texts| texts.concat().len()).unwrap();
        assert!(expected.iter().any(|(known, _)| known == outcome), "{outcome}:\n{}", shortest.join("\n"));
    }
    for (outcome, count_min) in expected {
        assert!(*count_min <= outcomes.get(*outcome).map_or(0, Vec::len), "too few cases are {outcome}");
    }
}

#[test]
#[ignore = "needs java"]
fn avro_agrees_with_java_on_texts_and_reasons_and_java_reads_what_is_compatible() {
    let cases = cases(Format::Avro, Draw::avro);
    let answers = ask_java("Witness", "AVRO", cases.iter().map(|case| json!(case.texts)));
    let mut outcomes: BTreeMap<String, Vec<&Case>> = BTreeMap::new();
    for (case, answer) in cases.iter().zip(answers) {
        assert_eq!(case.reader.canonical(), answer["canonical"].as_str().unwrap());
        let reasons = reasons(&case.reader, &case.writer);
        let ours = BTreeSet::from_iter(reasons.split(", ").filter(|reason| !reason.is_empty()));
        let theirs =
            BTreeSet::from_iter(answer["reasons"].as_array().unwrap().iter().map(|reason| reason.as_str().unwrap()));
        assert_eq!(ours.is_empty(), theirs.is_empty(), "{ours:?} {theirs:?}\n{}", case.texts.join("\n"));
        // Java misses the reasons inside a recursive type that follow from others.
        assert!(ours.is_superset(&theirs), "{ours:?} {theirs:?}\n{}", case.texts.join("\n"));
        let verdict = if ours.is_empty() { "compatible" } else { "incompatible" };
        outcomes.entry(format!("{verdict}, {}", answer["data"].as_str().unwrap())).or_default().push(case);
    }
    let expected = [
        ("compatible, read", 100),
        ("incompatible, failed", 50),
        ("incompatible, read", 0),
        // The known gap in Avro's rules, which docs/reference/schema-compatibility.md lists.
        ("compatible, a namespace changed", 0),
    ];
    check_outcomes(&outcomes, &expected);
}

#[test]
#[ignore = "needs java"]
fn java_loads_our_descriptors_and_reads_what_is_compatible() {
    let cases = cases(Format::Protobuf, Draw::protobuf);
    let serialized = |schema: &Schema| schema.render(Output::Serialized).unwrap();
    let answers =
        ask_java("Witness", "PROTOBUF", cases.iter().map(|case| json!([&case.reader, &case.writer].map(serialized))));
    let mut outcomes: BTreeMap<String, Vec<&Case>> = BTreeMap::new();
    for (case, answer) in cases.iter().zip(answers) {
        let returned = parse(Format::Protobuf, answer["descriptor"].as_str().unwrap(), &[]);
        assert_eq!(returned.normalized(), case.reader.normalized());
        let (is_compatible, data) = (reasons(&case.reader, &case.writer).is_empty(), answer["data"].as_str().unwrap());
        assert_eq!(reasons(&returned, &case.writer).is_empty(), is_compatible, "{:#?}", case.texts);
        let outcome = if is_compatible {
            format!("compatible, {data}")
        } else {
            format!("incompatible, {}", if data == "read" { data } else { "failed" })
        };
        outcomes.entry(outcome).or_default().push(case);
    }
    let expected = [
        ("compatible, read", 100),
        ("incompatible, failed", 100),
        ("incompatible, read", 0),
        // The known gaps in Confluent's rules, which docs/reference/schema-compatibility.md lists.
        ("compatible, packed numbers in a singular field", 0),
        ("compatible, a field became required", 0),
    ];
    check_outcomes(&outcomes, &expected);
}
