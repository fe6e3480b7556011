//! Checking, rendering and sampling, on small types.

#![expect(dead_code, reason = "only the schemas of these types are used")]

use ottla_crds::schema::{Schema, derive};
use ottla_crds::shared::PlainMap;
use schemars::JsonSchema;
use serde_json::{Value, json};

#[derive(JsonSchema)]
struct Sample {
    spec: Option<Spec>,
}

#[derive(JsonSchema)]
struct Spec {
    #[schemars(required, range(min = 1, max = 5))]
    replicas: Option<i64>,
    #[schemars(pattern("^[a-z]+$"))]
    name: Option<String>,
    r#type: Option<Word>,
    labels: Option<PlainMap>,
    list: Option<Vec<Switch>>,
    either: Option<Either>,
}

#[derive(JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Word {
    A,
    B,
}

#[derive(JsonSchema)]
struct Switch {
    on: Option<bool>,
}

#[derive(JsonSchema)]
#[serde(untagged)]
enum Either {
    List(Vec<String>),
    Object { left: Option<i64> },
}

#[derive(JsonSchema)]
struct Outer {
    #[schemars(transform = derive::shallow)]
    a: Option<Middle>,
}

#[derive(JsonSchema)]
struct Middle {
    b: i64,
    c: Option<Vec<Inner>>,
}

#[derive(JsonSchema)]
struct Inner {
    d: Option<i64>,
}

fn sample() -> Schema {
    Schema::Object(derive::object(Sample::json_schema).into())
}

fn check(document: &Value) -> String {
    sample().check(document).iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

#[test]
fn a_valid_document_has_no_problem() {
    let spec = json!({"replicas": 3, "name": "abc", "type": "a", "labels": {"a": 1}, "list": [{"on": true}], "either": {"left": 3}});
    assert_eq!(check(&json!({"spec": spec})), "");
    assert_eq!(check(&json!({"spec": {"replicas": 3, "either": ["a"], "name": null}})), "");
}

#[test]
fn a_problem_names_its_path_and_the_allowed_values() {
    assert_eq!(check(&json!({"spec": {"replicas": 9}})), "spec.replicas must be a whole number from 1 to 5, and is 9");
    assert_eq!(check(&json!({"spec": {}})), "spec.replicas is missing");
    assert_eq!(
        check(&json!({"spec": {"replicas": 1, "list": [{"on": "yes", "of": 1}]}})),
        "spec.list[0].of is not a field of this resource; spec.list[0].on must be true or false, and is \"yes\""
    );
    assert_eq!(
        check(&json!({"spec": {"replicas": 1, "lables": {}, "Nam": 1, "size": 1}})),
        "spec.Nam is not a field of this resource: did you mean name?; \
             spec.lables is not a field of this resource: did you mean labels?; \
             spec.size is not a field of this resource"
    );
    assert_eq!(
        check(&json!({"spec": {"replicas": 1, "either": {"left": "x"}, "labels": {"a.b": {}}}})),
        "spec.either.left must be a whole number, and is \"x\"; spec.labels[\"a.b\"] must be a plain value, and is an object"
    );
    assert_eq!(
        check(&json!({"spec": {"replicas": 1, "either": 7}})),
        "spec.either must be a list or an object, and is 7"
    );
}

#[test]
fn what_the_api_server_does_not_check_is_described_in_words() {
    let schema = sample().to_open_api();
    let described = &schema["properties"]["spec"]["properties"]["either"]["description"];
    assert_eq!(described, "\n\nFields of an object:\n  left <integer>\n");
    assert!(schema["properties"]["spec"]["properties"]["either"]["items"].is_object(), "it checks the list");
}

#[test]
fn only_the_operator_checks_below_the_first_level_of_a_shallow_field() {
    let schema = Schema::Object(derive::object(Outer::json_schema).into());
    let kept = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
    let fields = json!({"b": {"type": "integer"}, "c": {"type": "array", "items": kept}});
    assert_eq!(
        schema.to_open_api()["properties"]["a"],
        json!({"type": "object", "properties": fields, "required": ["b"]})
    );
    let problems = schema.check(&json!({"a": {"b": 1, "c": [{"d": "x"}]}}));
    assert_eq!(problems[0].to_string(), "a.c[0].d must be a whole number, and is \"x\"");
}

#[test]
fn every_leaf_has_a_sample_that_its_schema_allows() {
    for leaf in sample().leaves() {
        assert!(!leaf.samples.is_empty(), "{}", leaf.path);
    }
    let paths: Vec<String> = sample().leaves().iter().map(|leaf| leaf.path.to_string()).collect();
    assert_eq!(
        paths,
        [
            "spec.replicas",
            "spec.name",
            "spec.type",
            "spec.labels",
            "spec.list[0].on",
            "spec.either[0]",
            "spec.either.left"
        ]
    );
}
