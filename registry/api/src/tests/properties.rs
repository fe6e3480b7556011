//! Property tests with random sequences of requests.

use std::collections::BTreeMap;

use ottla_schema_log::{Schema, subject};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::{Bench, body_of};
use crate::Access;
use crate::routes::ROUTES;

/// A method, a target and a body.
type Step = (&'static str, String, String);

fn subjects() -> impl Strategy<Value = &'static str> {
    select(&["a-value", "b-value", ":.t:a-value"][..])
}

fn submissions() -> impl Strategy<Value = Value> {
    let reference = prop::option::weighted(0.2, (subjects(), -1..3));
    let import = prop::option::weighted(0.15, (0..4, 0..4));
    (0..5, reference, import, prop::option::weighted(0.2, 0..2)).prop_map(|(size, reference, import, owner)| {
        let references =
            reference.map(|(subject, version)| json!([{"name": "R", "subject": subject, "version": version}]));
        let name = if references.is_some() { "S" } else { "R" };
        json!({
            "schema": format!(r#"{{"type":"fixed","name":"{name}","size":{size}}}"#),
            "references": references,
            // Imported ids are far apart, so that the registry never assigns one.
            "id": import.map(|(id, _): (i32, i32)| 1000 * (id + 1)),
            "version": import.map(|(_, version)| version),
            "metadata": owner.map(|owner| json!({"properties": {"owner": owner}})),
        })
    })
}

/// Requests that are likely to change something.
fn changes() -> impl Strategy<Value = Step> {
    let version = select(&["", "", "/versions/1", "/versions/2", "/versions/3", "/versions/latest"][..]);
    let mode = select(&["READWRITE", "READWRITE", "IMPORT"][..]);
    prop_oneof![
        6 => (subjects(), submissions())
            .prop_map(|(subject, body)| ("POST", format!("/subjects/{subject}/versions?force=true"), body.to_string())),
        5 => (subjects(), version, any::<bool>()).prop_map(|(subject, version, permanent)| {
            ("DELETE", format!("/subjects/{subject}{version}?permanent={permanent}"), String::new())
        }),
        1 => (subjects(), mode)
            .prop_map(|(subject, mode)| ("PUT", format!("/mode/{subject}?force=true"), json!({"mode": mode}).to_string())),
        1 => subjects().prop_map(|subject| ("PUT", format!("/config/{subject}"), r#"{"normalize":true}"#.to_owned())),
        1 => Just(("DELETE", "/contexts/t".to_owned(), String::new())),
    ]
}

/// Requests for any route, with parameters and bodies that are likely to be wrong.
fn oddities() -> impl Strategy<Value = Step> {
    const WORDS: &[&str] = &[
        "a-value",
        ":.t:a-value",
        ":.t:",
        ":.",
        ":.::.t:a",
        ":*:",
        ":.__GLOBAL:",
        "%00",
        "%FF",
        "%C3%A9",
        "1",
        "0",
        "-1",
        "2147483647",
        "-2147483648",
        "99999999999999999999",
        "latest",
        "true",
        "resolved",
        "serialized",
        "qualified",
    ];
    const FIELDS: &[&str] = &[
        "schema",
        "schemaType",
        "references",
        "metadata",
        "ruleSet",
        "id",
        "version",
        "mode",
        "compatibility",
        "alias",
        "compatibilityGroup",
        "defaultMetadata",
        "overrideRuleSet",
        "domainRules",
        "properties",
        "name",
        "subject",
        "type",
    ];
    let texts = select(&["", "\"int\"", "{}", "JSON", "PROTOBUF", "message M {}", "IMPORT", "FULL", "a-value"][..]);
    let numbers = select(vec![-1, 0, 1, i64::from(i32::MAX), i64::MAX]).prop_map(Value::from);
    let object = |values: BoxedStrategy<Value>| {
        prop::collection::btree_map(select(FIELDS), values, 0..4).prop_map(|map| json!(map))
    };
    let values =
        prop_oneof![Just(Value::Null), numbers, texts.prop_map(Value::from)].prop_recursive(3, 12, 3, move |inner| {
            prop_oneof![prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from), object(inner)]
        });
    let body = prop_oneof![object(values.boxed()), submissions()];
    let words = prop::collection::vec(select(WORDS), 12);
    (0..ROUTES.len(), any::<bool>(), words, any::<u8>(), body).prop_map(
        |(route, has_context, mut words, used, body)| {
            let (route, mut word) = (&ROUTES[route], || words.pop().unwrap());
            let context = if has_context { format!("/contexts/{}", word()) } else { String::new() };
            let path: Vec<&str> = route.parts().map(|part| if part.starts_with('{') { word() } else { part }).collect();
            let names = route.query.iter().enumerate().filter(|(position, _)| (used >> position) & 1 == 1);
            let query: Vec<String> = names.map(|(_, name)| format!("{name}={}", word())).collect();
            (route.method, format!("{context}/{}?{}", path.join("/"), query.join("&")), body.to_string())
        },
    )
}

/// Returns the schema of each context and id, and checks that all references resolve.
fn ids(bench: &Bench) -> BTreeMap<(String, i32), Schema> {
    let (index, mut ids) = (bench.state.index(), BTreeMap::new());
    for name in index.subjects("") {
        for (_, version) in index.versions(name) {
            let other = ids.insert((subject::context(name).to_owned(), version.id), Schema::clone(&version.schema));
            assert!(other.is_none_or(|other| other == *version.schema));
            for reference in &version.schema.references {
                assert!(index.version(&subject::resolve(name, &reference.subject), reference.version).is_some());
            }
        }
    }
    ids
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, failure_persistence: None, ..ProptestConfig::default() })]

    /// The registry restarts from a compacted log after every request.
    #[test]
    fn compaction_changes_nothing_and_no_id_is_assigned_twice(steps in prop::collection::vec(changes(), 0..60)) {
        let mut bench = Bench::default();
        let mut meanings = BTreeMap::new();
        for (method, target, body) in steps {
            bench.send(method, &target, &body);
            prop_assert_eq!(&bench.compacted(), &bench.state);
            for (id, schema) in ids(&bench).into_iter().filter(|((_, id), _)| id % 1000 != 0) {
                prop_assert_eq!(&*meanings.entry(id).or_insert_with(|| schema.clone()), &schema);
            }
        }
    }

    #[test]
    fn registering_again_writes_nothing(steps in prop::collection::vec(changes(), 0..30)) {
        let mut bench = Bench::default();
        for (method, target, body) in steps {
            let first = bench.send(method, &target, &body);
            // A reference to the latest version of the own subject means another version each time.
            if method == "POST" && first.status == 200 && !body.contains("\"version\":-1") {
                let length = bench.log.len();
                prop_assert_eq!(body_of(&bench.send(method, &target, &body)), body_of(&first));
                prop_assert_eq!(bench.log.len(), length);
            }
        }
    }

    /// The bench also checks each response against the OpenAPI document.
    #[test]
    fn no_request_panics_or_gives_a_server_error(steps in prop::collection::vec(prop_oneof![changes(), oddities()], 0..80)) {
        let mut bench = Bench::default();
        for (method, target, body) in steps {
            prop_assert!(bench.send(method, &target, &body).status < 500);
        }
        prop_assert_eq!(&bench.compacted(), &bench.state);
    }

    #[test]
    fn a_caller_without_acls_changes_nothing_and_sees_no_schema(
        setup in prop::collection::vec(changes(), 0..20),
        steps in prop::collection::vec(prop_oneof![changes(), oddities(), oddities()], 0..40),
    ) {
        let mut bench = Bench::default();
        for (method, target, body) in setup {
            bench.send(method, &target, &body);
        }
        let length = bench.log.len();
        bench.acls = Some(BTreeMap::from([("other".to_owned(), Access::Write)]));
        for (method, target, body) in steps.into_iter().filter(|(_, target, _)| !target.contains("/openapi")) {
            let response = bench.send(method, &target, &body);
            let text = body_of(&response).to_string();
            prop_assert!(response.status != 200 || !(text.contains("fixed") || text.contains("-value")), "{}", text);
        }
        prop_assert_eq!(bench.log.len(), length);
    }
}
