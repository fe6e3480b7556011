//! The meaning of YAML, the positions in it, and its limits. `tests/kubernetes/tests/yaml.rs` compares with kubectl itself.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use ottla_yaml::{Document, Error, java_configuration, resources, write};
use serde_json::{Value, json};

fn values(text: &str) -> Vec<Value> {
    resources(text).into_iter().map(|document| document.unwrap().value).collect()
}

fn only(text: &str) -> Result<Document, Error> {
    let [document] = resources(text).try_into().unwrap();
    document
}

#[test]
fn scalars_have_the_types_that_kubectl_gives_them() {
    for (text, expected) in [
        ("0640", json!(416)),
        ("0o17", json!(15)),
        ("089", json!(89)),
        ("-0x1F", json!(-31)),
        ("604_800_000", json!(604_800_000)),
        ("3.0", json!(3)),
        ("1e6", json!(1_000_000)),
        ("3.10", json!(3.1)),
        ("3.9.0", json!("3.9.0")),
        ("Off", json!(false)),
        ("y", json!(true)),
        ("oFF", json!("oFF")),
        ("'0640'", json!("0640")),
        ("!!str 12", json!("12")),
        ("2024-05-01", json!("2024-05-01")),
        ("12:30", json!("12:30")),
        ("-inf", json!("-inf")),
        ("{on: 1, 010: 2, 1.50: 3}", json!({"true": 1, "8": 2, "1.5": 3})),
        ("\"one\ntwo\"#three", json!("one two")),
        ("[cat, -]", json!(["cat", "-"])),
        ("|\n  no line break at the end", json!("no line break at the end\n")),
    ] {
        assert_eq!(values(&format!("a: {text}")), [json!({"a": expected})], "{text}");
    }
}

#[test]
fn the_last_of_equal_keys_counts_and_is_reported() {
    let text = "base: &base {a: 1, b: 1}\nspec:\n  a: 0\n  <<: *base\n  b: 2\n  c.d: {x: 1}\n  c.d: {z: 2}\n";
    let document = only(text).unwrap();
    assert_eq!(document.value["spec"], json!({"a": 1, "b": 2, "c.d": {"z": 2}}));
    let repeated: Vec<String> = document.repeated.iter().map(|(field, line)| format!("{field}:{line}")).collect();
    assert_eq!(repeated, ["spec.a:4", "spec[\"c.d\"]:7"]);
}

#[test]
fn documents_lists_and_json_streams_are_read_alike() {
    for text in [
        "kind: A\n---\n# nothing\n--- # a comment\nkind: B\n---",
        "\u{feff}---\r\nkind: A\r\n\u{feff}---\r\nkind: B",
        "%YAML 1.1\n---\nkind: A\n...\n---\nkind: B\n",
        "kind: List\nitems:\n- kind: A\n- {kind: List, items: [{kind: B}]}\n---\nkind: List\nitems:\n",
        "{\"kind\": \"A\"}{\n\t\"kind\":\"B\"\n}\n",
        "{\"kind\": \"A\"}\n---\n{kind: B}",
    ] {
        assert_eq!(values(text), [json!({"kind": "A"}), json!({"kind": "B"})], "{text}");
    }
    assert_eq!(values("{apiVersion: v1, kind: PodList, items: [{}]}"), [json!({"apiVersion": "v1", "kind": "Pod"})]);
}

#[test]
fn every_field_has_its_line() {
    let text = "kind: A\n---\nitems:\n- kind: B\n- spec:\n    ports:\n    - 1\n    - name: x\n      a.b: 2\n";
    let lines = resources(text).pop().unwrap().unwrap().lines;
    for (path, line) in [
        ("spec", 5),
        ("spec.ports[0] must be", 7),
        ("spec.ports[1][\"a.b\"]: is wrong", 9),
        ("spec.ports[1].absent is missing", 8),
        ("no field at all", 5),
    ] {
        assert_eq!(lines.of(path), line, "{path}");
    }
}

#[test]
fn a_mistake_has_a_line_and_a_field_and_spares_the_other_documents() {
    for (text, start, end) in [
        ("spec:\n  name: *\n", "line 5: spec.name: not valid YAML", "in quotes"),
        ("spec:\n  a: b: c\n", "line 5: spec: not valid YAML", "in quotes"),
        ("spec:\n  a: {{ .Values.a }}\n", "line 5: spec.a: a key must be text", "render it first"),
        ("spec: {a: [.inf]}\n", "line 4: spec.a[0]: a number must be finite", "in quotes"),
        ("spec: &a [*a]\n", "line 4: spec[0]: an alias must not", "its own anchor"),
        ("spec: {<<: 1}\n", "line 4: spec.<<: must be a map", "maps"),
        ("spec: !!int x\n", "line 4: spec: the value does not fit", "!!int"),
    ] {
        let read = resources(&format!("kind: A\n---\nkind: B\n{text}---\nkind: C\n"));
        let [Ok(_), Err(error), Ok(last)] = read.as_slice() else { panic!("{text}: {read:?}") };
        assert!(error.to_string().starts_with(start) && error.message.ends_with(end), "{error}");
        assert_eq!([&error.partial["kind"], &last.value["kind"]], ["B", "C"]);
    }
    let error = only("items:\n- kind: A\n- kind: B\n  spec: {a: .nan}\n").unwrap_err();
    assert_eq!((error.field.to_string(), &error.partial["kind"]), ("spec.a".to_owned(), &json!("B")));
}

#[test]
fn large_manifests_are_read() {
    assert_eq!(values(&"---\nkind: A\n".repeat(3000)).len(), 3000);
    let shared = format!("items:\n- &first {{kind: A, spec: {{a: 1}}}}\n{}", "- *first\n".repeat(50_000));
    assert_eq!(values(&shared).len(), 50_001);
}

#[test]
fn aliases_and_nesting_are_bounded() {
    let levels = |count: usize, value: fn(usize) -> String| {
        (1..count).fold("a0: &a0 x\n".to_owned(), |text, at| format!("{text}a{at}: &a{at} {}\n", value(at - 1)))
    };
    let doubling = levels(60, |before| format!("[*a{before}, *a{before}]"));
    assert!(java_configuration(&doubling).unwrap_err().message.ends_with("may expand to at most 4 MiB"));
    let long = format!("a: &a {}\nb: [{}]", "x".repeat(1 << 20), "*a,".repeat(300));
    assert!(only(&long).unwrap_err().message.ends_with("may expand to at most 256 MiB"));
    for deep in [levels(200, |before| format!("[*a{before}]")), "[".repeat(10_000), "- ".repeat(10_000)] {
        assert_eq!(only(&deep).unwrap_err().message, "values may be nested at most 100 levels deep");
    }
}

#[test]
fn a_configuration_for_java_keeps_single_letters_and_decimals() {
    let read = java_configuration("a: 1\n<<: {a: 2, y: n}\nb: yes\nc: 2\nc: 1.0\n").unwrap();
    assert_eq!(read, json!({"a": 1, "y": "n", "b": true, "c": 1.0}));
    assert_eq!(java_configuration("# nothing\n").unwrap(), Value::Null);
    assert_eq!(java_configuration("a: 1\n---\na: 2\n").unwrap_err().line, 3);
}

#[test]
fn written_texts_stay_texts() {
    assert_eq!(write(&json!({"a": "on", "b": "true", "c": "", "n": 1})), "a: 'on'\nb: 'true'\nc: ''\n'n': 1\n");
    let texts = ["yes", "N", "1_000", "0640", "1e3", "~", "<<", "-", "QZ", "QZZ'", "a\nb", "\u{1b}[2J", "-.inf"];
    let value = json!({"list": texts, "map": texts.iter().map(|text| (*text, *text)).collect::<Value>()});
    assert_eq!(values(&write(&value)), [value]);
}

#[test]
fn repeated_keys_below_a_long_key_are_refused() {
    let text = format!("? {}\n:\n{}", "k".repeat(100_000), "  a: 1\n".repeat(100));
    let error = java_configuration(&text).unwrap_err();
    assert!(error.message.starts_with("too many keys are repeated"), "{}", error.message);
}
