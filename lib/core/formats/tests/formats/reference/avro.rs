//! Avro. Java writes each record as bytes, in Avro's JSON encoding, and with the values that its conversions return.

use fastrand::Rng;
use ottla_formats::{Format, Value as Exact};
use serde_json::{Value, json};

use super::{ask, bytes, seeds, text};
use crate::parse;

const REFERENCED: &str =
    r#"{"type":"record","name":"Shared","namespace":"other","fields":[{"name":"id","type":"long"}]}"#;

fn leaf(rng: &mut Rng) -> Value {
    let (name, precision) = (format!("N{}", rng.u32(..)), rng.usize(1..=76));
    let logical = |base: &str, name: &str| json!({"type": base, "logicalType": name});
    let decimal =
        json!({"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": rng.usize(..=precision)});
    let mut fixed = json!({"type": "fixed", "name": name, "size": 16});
    match rng.usize(..12) {
        0..3 => rng.choice(["boolean", "int", "long", "float", "double", "bytes", "string", "other.Shared"]).into(),
        3 => logical("int", rng.choice(["date", "time-millis"]).unwrap()),
        4 => {
            let [kind, unit] = [&["timestamp", "local-timestamp"][..], &["millis", "micros", "nanos"]]
                .map(|all| rng.choice(all).unwrap());
            logical("long", if rng.u8(..7) == 0 { "time-micros".to_owned() } else { format!("{kind}-{unit}") }.as_str())
        }
        5 => rng.choice([logical("string", "uuid"), logical("bytes", "big-decimal"), json!("bytes")]).unwrap(),
        6 => json!({"type": "enum", "name": name, "symbols": ["A", "done", "NaN"]}),
        7 | 8 => decimal,
        9 => {
            json!({"type": "fixed", "name": name, "size": 32, "logicalType": "decimal", "precision": precision, "scale": decimal["scale"]})
        }
        10 => json!({"type": "fixed", "name": name, "size": 12, "logicalType": "duration"}),
        _ => {
            fixed[if rng.bool() { "logicalType" } else { "doc" }] = "uuid".into();
            fixed
        }
    }
}

fn any(rng: &mut Rng, depth: usize, may_be_union: bool) -> Value {
    match rng.usize(..if depth < 4 { 9 } else { 3 }) {
        3 => json!({"type": "array", "items": any(rng, depth + 1, true)}),
        4 => json!({"type": "map", "values": any(rng, depth + 1, true)}),
        5 => record(rng, depth + 1),
        6.. if may_be_union => {
            let mut branches = vec![json!("null")];
            for _ in 0..rng.choice([1, 1, 2, 4]).unwrap() {
                let branch = if rng.u8(..8) == 0 { json!("Root") } else { any(rng, depth + 1, false) };
                let label = |one: &Value| one.get("name").or_else(|| one.get("type")).unwrap_or(one).clone();
                if branches.iter().all(|known| label(known) != label(&branch)) {
                    branches.push(branch);
                }
            }
            rng.shuffle(&mut branches);
            branches.into()
        }
        _ => leaf(rng),
    }
}

/// Some records have a field of their own name, so that they look like a named branch.
fn record(rng: &mut Rng, depth: usize) -> Value {
    let name = if depth == 0 { "Root".to_owned() } else { format!("R{}", rng.u32(..)) };
    let names = [name.as_str(), "a", "b", "c", "d"].into_iter().take(rng.usize(1..=5));
    let fields = Value::from_iter(names.map(|name| json!({"name": name, "type": any(rng, depth, true)})));
    json!({"type": "record", "name": name, "fields": fields})
}

/// Returns whether we show what Java has read. It leaves out the names of branches, and describes each number by its type.
fn is_same(ours: &Exact, java: &Value) -> bool {
    let number = |kind: &str| java.get(kind).and_then(Value::as_str);
    let spelled = ours.to_json().replace('"', "");
    match (ours, java) {
        (Exact::Null, Value::Null) => true,
        (Exact::Bool(one), Value::Bool(other)) => one == other,
        (Exact::String(one), Value::String(other)) => one == other,
        (Exact::Array(one), Value::Array(other)) => {
            one.len() == other.len() && one.iter().zip(other).all(|(a, b)| is_same(a, b))
        }
        (Exact::Object(one), Value::Object(other))
            if one.len() == other.len() && one.iter().all(|(key, a)| other.get(key).is_some_and(|b| is_same(a, b))) =>
        {
            true
        }
        (Exact::Object(named), _) => named.len() == 1 && is_same(&named[0], java),
        _ if let Some(float) = number("#float") => spelled.parse().map(f32::to_bits) == float.parse().map(f32::to_bits),
        _ if let Some(double) = number("#double") => {
            spelled.parse().map(f64::to_bits) == double.parse().map(f64::to_bits)
        }
        _ => number("#exact") == Some(&ours.to_string()),
    }
}

#[test]
#[ignore = "needs java"]
fn avro_data_means_the_same_as_in_java() {
    let schemas = Vec::from_iter(seeds().map(|seed| record(&mut Rng::with_seed(seed), 0).to_string()));
    let answers = ask("avro", schemas.iter().map(|schema| json!([REFERENCED, schema])));
    let [mut exact, mut refused, mut as_base64] = [0; 3];
    for (schema, samples) in schemas.iter().zip(&answers) {
        let codec = || parse(Format::Avro, schema, &[REFERENCED]).into_codec().unwrap();
        let (own, strict) = (codec(), codec().for_avro_json());
        for sample in samples.as_array().unwrap() {
            let (bytes, json) = (bytes(sample), text(sample, "json"));
            let shown = own.decode(&bytes).unwrap().value;
            let context = format!("\n{schema}\n{json}\n{}", shown.to_json());
            assert!(is_same(&shown, &sample["values"]), "{context}\n{}", sample["values"]);
            assert_eq!(own.encode(&shown.to_json(), None).as_ref(), Ok(&bytes), "{context}");
            assert_eq!(strict.encode(json, None).as_ref(), Ok(&bytes), "{context}");
            match own.encode(json, None) {
                Ok(written) if written == bytes => exact += 1,
                // The line is just what we print for other bytes, and nothing in it says otherwise.
                Ok(written) => {
                    let keys = |line: &str| {
                        String::from_iter(
                            line.split('"').skip(1).step_by(2).filter(|part| ["done", "bytes"].contains(part)),
                        )
                    };
                    assert!(
                        json.contains("\"done\"") && keys(json) == keys(&own.decode(&written).unwrap().value.to_json()),
                        "{context}"
                    );
                    as_base64 += 1;
                }
                Err(error) => {
                    let error = error.to_string();
                    assert!(error.contains("--avro-json") || error.contains("can mean two things"), "{error}{context}");
                    refused += 1;
                }
            }
        }
    }
    println!("without the option: {exact} exact, {refused} refused, {as_base64} taken as base64");
    assert!(0 < refused && 4 * (refused + as_base64) < exact);
}
