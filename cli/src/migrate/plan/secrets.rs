//! Outlines the Secrets that the manifests refer to, and that the owner must fill in.
//!
//! The outlines are comments, so applying the manifests never touches a Secret. Each placeholder is a YAML list, which
//! Kubernetes and `ottla apply` refuse as a value. So an unfilled outline neither becomes a login nor replaces one.

use std::collections::BTreeMap;

use serde_json::json;

/// The entries of each Secret, with a description of their content.
pub(super) type Secrets = BTreeMap<String, BTreeMap<String, String>>;

const INTRODUCTION: [&str; 2] = [
    "## Create these Secrets first. Copy them to a file that stays out of Git, for example with",
    "## `sed -n 's/^# //p' move.yaml > secrets.yaml`, and replace each [description] with its value in quotes.",
];

/// Returns the lines of the outlines, or none if no Secret is needed.
pub(super) fn outline(secrets: &Secrets) -> Vec<String> {
    let scalar = |text: &str| crate::get::yaml(&json!(text));
    let mut lines = Vec::from_iter(INTRODUCTION.iter().filter(|_| !secrets.is_empty()).map(|line| (*line).to_owned()));
    for (name, entries) in secrets {
        lines.extend(["# ---", "# apiVersion: v1", "# kind: Secret", "# metadata:"].map(str::to_owned));
        lines.extend([format!("#   name: {name}"), "# stringData:".to_owned()]);
        lines.extend(entries.iter().map(|(key, content)| format!("#   {}: [{content}]", scalar(key))));
    }
    lines
}
