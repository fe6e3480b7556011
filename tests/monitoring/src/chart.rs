//! Reads what is tested: the generated dashboards, the alerts, the rendered PodMonitors and the runbooks.

use std::path::PathBuf;

use ottla_test_kubernetes::{checkout, documents};
use serde_json::Value;

/// A dashboard.
pub(crate) struct Dashboard {
    /// Its variables in order, each after those that it uses.
    pub(crate) variables: Vec<Variable>,
    pub(crate) queries: Vec<Query>,
}

/// A variable with the values of a label.
pub(crate) struct Variable {
    pub(crate) name: String,
    pub(crate) query: Query,
    /// What `All` stands for, if it can be chosen.
    pub(crate) all: Option<String>,
}

/// An expression of a panel, a variable or an alert.
pub(crate) struct Query {
    /// Where it is, for messages.
    pub(crate) place: String,
    pub(crate) expression: String,
    /// The labels of its result that are shown to the user.
    pub(crate) shown: Vec<String>,
}

pub(crate) fn dashboards() -> Vec<Dashboard> {
    let files = std::fs::read_dir(checkout().join("charts/ottla/files/dashboards")).unwrap();
    let read = |file: PathBuf| dashboard(&serde_json::from_slice(&std::fs::read(file).unwrap()).unwrap());
    let dashboards: Vec<Dashboard> = files.map(|file| read(file.unwrap().path())).collect();
    assert!(!dashboards.is_empty());
    dashboards
}

pub(crate) fn rules_file() -> PathBuf {
    checkout().join("charts/ottla/files/alerts.yaml")
}

/// Returns the rules of all groups.
pub(crate) fn alerts() -> Vec<Value> {
    items(&documents(&rules_file())[0]["groups"]).iter().flat_map(|group| items(&group["rules"])).cloned().collect()
}

pub(crate) fn alert_names() -> Vec<String> {
    let mut names: Vec<String> = alerts().iter().map(|alert| text(&alert["alert"]).to_owned()).collect();
    names.sort();
    names
}

pub(crate) fn alert_query(alert: &Value) -> Query {
    let shown = between(&format!("{}{}", alert["labels"], alert["annotations"]), "$labels.", ' ');
    Query { place: text(&alert["alert"]).to_owned(), expression: text(&alert["expr"]).to_owned(), shown }
}

/// Returns the objects of one kind in a file of `deploy`, which the chart renders.
pub(crate) fn rendered(file: &str, kind: &str) -> Vec<Value> {
    documents(&checkout().join("deploy").join(file)).into_iter().filter(|object| object["kind"] == kind).collect()
}

/// Returns the heading of each runbook, with its shell scripts.
pub(crate) fn runbooks() -> Vec<(String, Vec<String>)> {
    let page = std::fs::read_to_string(checkout().join("docs/runbooks.md")).unwrap();
    let runbook = |section: &str| (section.lines().next().unwrap().to_owned(), between(section, "```sh\n", '`'));
    page.split("\n## ").skip(1).map(runbook).collect()
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Returns each part of `text` from a `start` to the next `end`.
pub(crate) fn between(text: &str, start: &str, end: char) -> Vec<String> {
    text.split(start).skip(1).map(|rest| rest.split(end).next().unwrap().to_owned()).collect()
}

fn dashboard(json: &Value) -> Dashboard {
    let uid = text(&json["uid"]);
    let variable = |variable: &Value| {
        let call = text(&variable["query"]).strip_prefix("label_values(")?.strip_suffix(')')?;
        let ((series, label), name) = (call.rsplit_once(", ")?, text(&variable["name"]).to_owned());
        let query =
            Query { place: format!("{uid}: ${name}"), expression: series.to_owned(), shown: vec![label.to_owned()] };
        Some(Variable { name, query, all: variable["allValue"].as_str().map(str::to_owned) })
    };
    let mut queries = Vec::new();
    for panel in items(&json["panels"]) {
        for target in items(&panel["targets"]) {
            let (legend, expression) = (text(&target["legendFormat"]), text(&target["expr"]).to_owned());
            let place = format!("{uid}: {}: {legend}", text(&panel["title"]));
            queries.push(Query { place, expression, shown: between(legend, "{{", '}') });
        }
    }
    Dashboard { variables: items(&json["templating"]["list"]).iter().filter_map(variable).collect(), queries }
}
