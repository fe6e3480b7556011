//! Nothing is silently ignored: changing any field of a manifest either changes the model or is reported by its path.

use ottla_crds::{Kind, Leaf, Path, Step};
use ottla_plan::platform::Platform;
use serde_json::{Value, json};

use crate::support::{self, lines};

/// Returns the value at a path. Only its last field may be absent, so that its required siblings are there.
fn slot<'a>(document: &'a mut Value, path: &Path) -> Option<&'a mut Value> {
    let (last, parents) = path.steps().split_last()?;
    let parent = parents.iter().try_fold(document, |value, step| match step {
        Step::Field(name) => value.get_mut(name),
        Step::Element(index) => value.get_mut(index),
    })?;
    match last {
        Step::Field(name) => Some(parent.as_object_mut()?.entry(name).or_insert(Value::Null)),
        Step::Element(index) => parent.get_mut(index),
    }
}

/// Returns whether a finding starts with the path of the leaf or of one of its keys, or says that a section around the
/// leaf has no effect.
fn is_reported(findings: &str, leaf: &Leaf) -> bool {
    let path = leaf.path.to_string();
    findings.lines().filter_map(|line| line.split_once(": ")?.1.split_once(' ')).any(|(named, rest)| {
        let is_ignored = rest.starts_with("has no effect") || rest.starts_with("is not needed");
        contains(&path, named) || (is_ignored && contains(named, &path))
    })
}

fn contains(section: &str, path: &str) -> bool {
    path.strip_prefix(section).is_some_and(|below| below.is_empty() || below.starts_with(['.', '[']))
}

fn silent_fields(document: &Value, platform: &Platform, checked: &mut usize) -> Vec<String> {
    let kind = Kind::from_name(document["kind"].as_str().unwrap()).unwrap();
    let (base, base_findings) = support::any(document, platform);
    let mut silent = Vec::new();
    // A mirror leaves out the invented keys of the schema's samples, with a warning that names the key instead of its path.
    let known = json!({"refresh.topics.interval.seconds": "7", "max.poll.records": "7", "linger.ms": "7"});
    for leaf in kind.schema().leaves() {
        let mut document = document.clone();
        let Some(present) = slot(&mut document, &leaf.path).cloned() else { continue };
        let mut samples: Vec<&Value> = leaf.samples.iter().filter(|sample| **sample != present).collect();
        if kind != Kind::KafkaConnect && leaf.path.to_string().ends_with(".config") {
            samples.push(&known);
        }
        let is_shown = samples.iter().any(|sample| {
            *slot(&mut document, &leaf.path).unwrap() = (*sample).clone();
            let (model, findings) = support::any(&document, platform);
            model != base || is_reported(&lines(&findings), &leaf)
        });
        *checked += 1;
        // A value that is reported has a counterpart that is the behavior anyway, such as `abortOnSendFailure: true`.
        if !is_shown && !samples.is_empty() && !is_reported(&lines(&base_findings), &leaf) {
            silent.push(format!("{} {}: {}", kind.name(), document["metadata"]["name"], leaf.path));
        }
    }
    silent
}

#[test]
fn every_field_changes_the_model_or_is_reported() {
    let (mut checked, mut silent) = (0, Vec::new());
    for document in support::manifests().values().flatten() {
        for platform in [Platform::Kubernetes, support::machine()] {
            silent.extend(silent_fields(document, &platform, &mut checked));
        }
    }
    assert!(silent.is_empty(), "{silent:#?}");
    assert!(1000 < checked, "only {checked} fields were changed");
}
