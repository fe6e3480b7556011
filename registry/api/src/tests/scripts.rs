//! Runs the scripts in this directory. Each paragraph starts with an empty registry, and each line is one of these:
//!
//! - `METHOD TARGET [BODY] => STATUS [JSON]`. An object in `JSON` lists only some fields, `null` means that a field is
//!   absent, and a string that starts with `~` is a part of the actual one. A `schema` that is not a string is sent as text.
//!   In place of an error's status, its code.
//! - `as TOPIC=read TOPIC=write ...` or `as admin`, to change the caller.
//! - `log KEY VALUE`, to append a record.
//! - `set legacy`, `set immutable` or `set encoder`, to change a setting.

use std::collections::BTreeSet;

use ottla_schema_log::Entry;
use serde_json::Value;

use super::{Bench, body_of};
use crate::routes::ROUTES;
use crate::{Access, Request, route};

const SCRIPTS: [(&str, &str); 8] = [
    ("register", include_str!("register.txt")),
    ("delete", include_str!("delete.txt")),
    ("references", include_str!("references.txt")),
    ("configure", include_str!("configure.txt")),
    ("contexts", include_str!("contexts.txt")),
    ("contracts", include_str!("contracts.txt")),
    ("rights", include_str!("rights.txt")),
    ("foreign", include_str!("foreign.txt")),
];

/// Abbreviations in the scripts.
const SCHEMAS: [(&str, &str); 5] = [
    ("$INT", r#""schema":"\"int\"""#),
    ("$LONG", r#""schema":"\"long\"""#),
    ("$STRING", r#""schema":"\"string\"""#),
    ("$MONEY", r#""schema":{"type":"fixed","name":"Money","size":8}"#),
    ("$PRICES", r#""schema":{"type":"array","items":"Money"}"#),
];

#[test]
fn the_scripts_hold() {
    let mut mismatches = Vec::new();
    for (name, script) in SCRIPTS {
        let mut bench = Bench::default();
        for (line, number) in script.lines().chain([""]).zip(1..) {
            mismatches
                .extend(run(&mut bench, line).map(|actual| format!("{name}.txt:{number}: {line}\n  got {actual}")));
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

#[test]
fn a_wrong_expectation_is_noticed() {
    for expected in ["404", r#"200 {"mode":"IMPORT"}"#, r#"200 {"mode":"~ONLY"}"#, r#"200 {"mode":null}"#, "200 []"] {
        assert!(run(&mut Bench::default(), &format!("GET /mode => {expected}")).is_some(), "{expected}");
    }
}

#[test]
fn the_scripts_use_every_route_and_every_query_parameter() {
    let mut unused: BTreeSet<String> =
        ROUTES.iter().flat_map(|route| route.query).map(|name| format!("{name}=")).collect();
    unused.extend(ROUTES.iter().map(|route| format!("{} {}", route.method, route.template)));
    for line in SCRIPTS.iter().flat_map(|(_, script)| script.lines()).filter(|line| line.contains(" => 20")) {
        let words: Vec<&str> = line.split([' ', '?']).collect();
        if let Ok(call) = route(&Request { method: words[0], path: words[1], ..Request::default() }) {
            unused.remove(&format!("{} {}", call.route.method, call.template()));
            unused.retain(|name| !words[2].split('&').any(|parameter| parameter.starts_with(name)));
        }
    }
    assert_eq!(unused, BTreeSet::new());
}

/// Runs a line, and returns the response if it is not the expected one.
fn run(bench: &mut Bench, line: &str) -> Option<String> {
    let line = SCHEMAS.iter().fold(line.to_owned(), |line, (name, text)| line.replace(name, text));
    match split(&line) {
        ("", _) => {
            assert_eq!(bench.compacted(), bench.state);
            *bench = Bench::default();
        }
        ("#", _) => {}
        ("set", "legacy") => bench.settings.legacy_api = true,
        ("set", "immutable") => bench.settings.mode_mutability = false,
        ("set", "encoder") => bench.settings.refuses_sensitive = true,
        ("as", "admin") => bench.acls = None,
        ("as", acls) => {
            let access = |name| if name == "write" { Access::Write } else { Access::Read };
            let acls = acls.split(' ').map(|acl| acl.split_once('=').unwrap());
            bench.acls = Some(acls.map(|(topic, name)| (topic.to_owned(), access(name))).collect());
        }
        ("log", record) => {
            let (key, value) = split(record);
            bench.append(Entry { key: key.into(), value: Some(value.into()) });
        }
        (method, rest) => {
            let (request, expected) = rest.split_once(" => ").unwrap();
            let ((target, body), (code, pattern)) = (split(request), split(expected));
            let response = bench.send(method, target, &with_schema_as_text(body));
            let actual = body_of(&response);
            let actual_code =
                if response.status < 400 { response.status.to_string() } else { actual["error_code"].to_string() };
            let fits = pattern.is_empty() || matches(&actual, &serde_json::from_str(pattern).expect(&line));
            return (actual_code != code || !fits).then(|| format!("{} {actual}", response.status));
        }
    }
    None
}

fn split(text: &str) -> (&str, &str) {
    text.split_once(' ').unwrap_or((text, ""))
}

fn with_schema_as_text(body: &str) -> String {
    match serde_json::from_str::<Value>(body) {
        Ok(mut value) if value["schema"].is_object() => {
            value["schema"] = value["schema"].to_string().into();
            value.to_string()
        }
        _ => body.to_owned(),
    }
}

fn matches(actual: &Value, pattern: &Value) -> bool {
    match (actual, pattern) {
        (Value::Object(_), Value::Object(fields)) => {
            fields.iter().all(|(name, pattern)| matches(&actual[name], pattern))
        }
        (Value::Array(items), Value::Array(patterns)) => {
            items.len() == patterns.len() && items.iter().zip(patterns).all(|(item, pattern)| matches(item, pattern))
        }
        (Value::String(text), Value::String(pattern)) if pattern.starts_with('~') => text.contains(&pattern[1..]),
        _ => actual == pattern,
    }
}
