//! The laws of compatibility on random schemas, with the validator `boon` as a witness.

use fastrand::Rng;
use ottla_formats::Policy;
use serde_json::{Value, json};

use super::{parse, reasons};

/// The changes that Confluent accepts, and so do we, although some old data is no longer valid: a name, the old and the
/// new schema, and such data. The random schemas avoid them.
const EXCEPTIONS: [(&str, &str, &str, &str); 13] = [
    ("implied type", "{maxLength:3}", "{type:string,maxLength:3}", "1"),
    ("required with a default", "{properties:{a:{}}}", "{properties:{a:{default:1}},required:[a]}", "{}"),
    ("required but not listed", "{type:object}", "{required:[a]}", "{}"),
    ("required with any value", "{type:object}", "{properties:{a:{}},required:[a]}", "{}"),
    ("overlapping oneOf", "{type:integer}", "{oneOf:[{type:integer},{type:number}]}", "1"),
    ("conditions", "{if:{const:1},then:true}", "{if:{const:1},then:false}", "1"),
    ("format", "{type:string}", "{type:string,format:ipv4}", "a"),
    ("propertyNames", "{type:object}", "{propertyNames:{maxLength:1}}", "{ab:1}"),
    ("changed patternProperties", "{type:object}", "{patternProperties:{a:{type:string}}}", "{a:1}"),
    ("added beside patternProperties", "{patternProperties:{a:{}}}", "{properties:{b:{type:string}}}", "{b:1}"),
    ("additionalItems without a tuple", "{additionalItems:false}", "{items:[{type:string}]}", "[1]"),
    (
        "unevaluated beside a combination",
        "{@2020,allOf:[{properties:{a:{}}}],unevaluatedProperties:false}",
        "{@2020,unevaluatedProperties:false}",
        "{a:1}",
    ),
    ("Connect's bytes", "{type:string,connect.type:bytes}", "{type:number,connect.type:bytes}", "a"),
];

const SEEDS: u64 = 1000;
const NAMES: [&str; 2] = ["a", "b"];

/// Returns the validator of a schema.
fn witness(schema: &Value) -> impl Fn(&Value) -> bool + use<> {
    let (mut compiler, mut schemas) = (boon::Compiler::new(), boon::Schemas::new());
    compiler.set_default_draft(boon::Draft::V7);
    compiler.add_resource("urn:schema", schema.clone()).unwrap();
    let index = compiler.compile("urn:schema", &mut schemas).unwrap_or_else(|error| panic!("{schema}: {error:#}"));
    move |data| schemas.validate(data, index).is_ok()
}

fn is_read(old: &Value, new: &Value, policy: Policy) -> bool {
    reasons(&parse(&old.to_string()), &parse(&new.to_string()), policy).unwrap().is_empty()
}

fn scalar(rng: &mut Rng) -> Value {
    rng.choice([
        json!(null),
        json!(true),
        json!(0),
        json!(1),
        json!(1.5),
        json!(2),
        json!(4),
        json!(""),
        json!("a"),
        json!("ab"),
    ])
    .unwrap()
}

/// Returns an object with some of the names.
fn some_of(rng: &mut Rng, names: &[&str], value: impl Fn(&mut Rng) -> Value) -> Value {
    let chosen: Vec<&str> = names.iter().copied().filter(|_| rng.bool()).collect();
    chosen.into_iter().map(|name| (name, value(rng))).collect()
}

fn data(rng: &mut Rng, depth: u8) -> Value {
    match rng.u8(..if depth == 0 { 1 } else { 3 }) {
        0 => scalar(rng),
        1 => (0..rng.u8(..4)).map(|_| data(rng, depth - 1)).collect(),
        _ => some_of(rng, &["a", "b", "c"], |rng| data(rng, depth - 1)),
    }
}

fn schema(rng: &mut Rng, depth: u8) -> Value {
    let types = ["string", "integer", "number", "null", "array", "object", "object"];
    let kind = rng.choice(&types[..if depth == 0 { 4 } else { 7 }]).unwrap();
    let mut schema = match rng.u8(..12) {
        0 => return json!(rng.bool()),
        1 => json!({"type": [kind, "boolean"]}),
        2 | 3 if 0 < depth => json!({}),
        _ => json!({"type": kind}),
    };
    (0..rng.u8(1..4)).for_each(|_| change_keyword(rng, &mut schema, depth));
    schema
}

/// Sets or removes one of the keywords that suit the schema's type.
fn change_keyword(rng: &mut Rng, target: &mut Value, depth: u8) {
    let keywords = match target["type"].as_str().or(target["type"][0].as_str()) {
        Some("string") => "minLength maxLength pattern enum",
        Some("integer" | "number") => "minimum maximum exclusiveMinimum exclusiveMaximum multipleOf const",
        Some("array") => "items items additionalItems contains minItems maxItems uniqueItems",
        Some("object") => {
            "properties properties additionalProperties required dependencies minProperties maxProperties"
        }
        _ => "anyOf anyOf allOf not enum",
    };
    let keyword = rng.choice(keywords.split(' ').collect::<Vec<_>>()).unwrap();
    let inner = |rng: &mut Rng| schema(rng, depth.saturating_sub(1));
    let member = |rng: &mut Rng| if rng.u8(..8) == 0 { json!({"$ref": "#"}) } else { inner(rng) };
    let Some(keywords) = target.as_object_mut() else { return };
    if rng.bool() && keywords.remove(keyword).is_some() {
        return;
    }
    let value = match keyword {
        "pattern" => json!(rng.choice(NAMES)),
        "enum" => json!([scalar(rng), "other"]),
        "const" => scalar(rng),
        "multipleOf" => json!(rng.choice([0.5, 1.0, 2.0, 4.0])),
        "uniqueItems" => json!(rng.bool()),
        "anyOf" | "allOf" => (0..rng.u8(1..4)).map(|_| inner(rng)).collect(),
        "not" => inner(rng),
        "items" if rng.bool() => (0..rng.u8(1..3)).map(|_| member(rng)).collect(),
        "additionalItems" | "additionalProperties" if rng.bool() => json!(false),
        "items" | "contains" | "additionalItems" | "additionalProperties" => member(rng),
        "properties" => some_of(rng, &NAMES, member),
        "required" => json!([rng.choice(NAMES)]),
        "dependencies" => json!({"c": [rng.choice(NAMES)]}),
        _ => json!(rng.u8(..3)),
    };
    keywords.insert(keyword.to_owned(), value);
}

fn subschemas(schema: &mut Value) -> Vec<&mut Value> {
    let mut found = Vec::new();
    for (keyword, value) in schema.as_object_mut().into_iter().flatten() {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(members)) => found.extend(members.values_mut()),
            ("anyOf" | "allOf" | "items", Value::Array(members)) => found.extend(members),
            ("not" | "items" | "contains" | "additionalItems" | "additionalProperties", value) => found.push(value),
            _ => {}
        }
    }
    found
}

fn evolve(rng: &mut Rng, target: &mut Value) {
    if rng.u8(..3) != 0
        && let Some(inner) = rng.choice(subschemas(target))
    {
        return evolve(rng, inner);
    }
    match rng.u8(..8) {
        _ if target.get("$ref").is_some() => *target = schema(rng, 1),
        0 => *target = schema(rng, 1),
        1 => *target = json!({"anyOf": [schema(rng, 0), target.take()]}),
        _ => change_keyword(rng, target, 1),
    }
}

/// Removes what [`EXCEPTIONS`] lists, and spells the keywords as the draft does.
fn finish(schema: &mut Value, is_modern: bool) {
    for inner in subschemas(schema) {
        finish(inner, is_modern);
    }
    let required = schema["required"][0].as_str().map(|name| &schema["properties"][name]);
    let may_require = required.is_some_and(|property| property.get("type").is_some());
    let is_tuple = schema["items"].is_array();
    let Some(keywords) = schema.as_object_mut() else { return };
    keywords.retain(|keyword, _| (keyword != "required" || may_require) && (keyword != "additionalItems" || is_tuple));
    let renamed = [
        ("items", "prefixItems", is_tuple),
        ("additionalItems", "items", true),
        ("dependencies", "dependentRequired", true),
    ];
    for (old, new, applies) in renamed {
        if is_modern
            && applies
            && let Some(value) = keywords.remove(old)
        {
            keywords.insert(new.to_owned(), value);
        }
    }
}

/// Returns a schema and its next version, each in draft 7 or 2020-12.
fn versions(seed: u64) -> [Value; 2] {
    let rng = &mut Rng::with_seed(seed);
    let old = schema(rng, 2);
    let mut new = old.clone();
    (0..rng.u8(1..3)).for_each(|_| evolve(rng, &mut new));
    [old, new].map(|mut schema| {
        let is_modern = schema.is_object() && rng.bool();
        finish(&mut schema, is_modern);
        if is_modern {
            schema["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
        }
        schema
    })
}

#[test]
fn data_that_was_valid_stays_valid_under_a_schema_that_reads_it() {
    let rng = &mut Rng::with_seed(0);
    let samples: Vec<Value> = (0..300).map(|_| data(rng, 2)).collect();
    let (mut accepted, mut proven_wrong) = (0, 0);
    for seed in 0..SEEDS {
        let versions = versions(seed);
        let valid = versions.each_ref().map(|schema| samples.iter().map(witness(schema)).collect::<Vec<_>>());
        for (old, new) in [(0, 1), (1, 0)] {
            let lost = (0..samples.len()).find(|index| valid[old][*index] && !valid[new][*index]);
            if is_read(&versions[old], &versions[new], Policy::Strict) {
                assert_eq!(
                    lost.map(|index| &samples[index]),
                    None,
                    "seed {seed}: {} to {}",
                    versions[old],
                    versions[new]
                );
                accepted += usize::from(valid[old] != valid[new]);
            }
            proven_wrong += usize::from(lost.is_some());
        }
    }
    assert!(200 < accepted && 200 < proven_wrong, "too few changes matter: {accepted} and {proven_wrong}");
}

#[test]
fn a_schema_reads_itself_in_every_spelling_and_lenient_refuses_no_more_than_strict() {
    for seed in 0..SEEDS {
        let [old, new] = versions(seed);
        let schema = parse(&serde_json::to_string_pretty(&new).unwrap());
        let (canonical, normalized) = (parse(schema.canonical()), parse(&schema.normalized().unwrap()));
        assert_eq!(canonical.canonical(), schema.canonical());
        assert_eq!(normalized.normalized().unwrap(), normalized.canonical());
        assert_eq!(reasons(&schema, &normalized, Policy::Strict), Ok(Vec::new()), "{new}");
        assert!(is_read(&old, &new, Policy::Lenient) || !is_read(&old, &new, Policy::Strict), "{old} to {new}");
    }
}

#[test]
fn each_known_exception_is_accepted_and_loses_data() {
    for (name, old, new, lost) in EXCEPTIONS {
        let [old, new, lost] =
            [old, new, lost].map(|short| serde_json::from_str::<Value>(&super::json(short)).unwrap());
        assert!(is_read(&old, &new, Policy::Strict), "{name}");
        assert!(witness(&old)(&lost) && !witness(&new)(&lost), "{name}");
    }
}
