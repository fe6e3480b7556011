//! Runs the guides' changes of clusters and workers through the operator's planners, with `ottla check --objects`.
//! A change is a fragment of a manifest, or a line of `kubectl annotate` or `kubectl patch`.

use std::collections::BTreeMap;

use ottla_harness::pages::{self, Block};
use ottla_test_local::Local;
use regex_lite::Regex;
use serde_json::{Value, json};

use crate::guides::FOLDERS;
use crate::terminal::Terminal;

pub(crate) const CLUSTER: &str = include_str!("../../../../deploy/examples/kafka-three-brokers.yaml");
/// Texts of the warnings about surroundings that a guide presumes.
const PRESUMED: [&str; 2] = ["diskless topics need spec.kafka.tieredStorage", "there is no Kubernetes"];
/// The annotations with hashes of the spec, which change even for a field without an effect.
const HASHES: [&str; 2] = ["ottla.io/applied", "ottla.io/template-origin"];

/// Returns the patches in a block for resources of one kind.
fn patches(block: &Block, kind: &str) -> Vec<Value> {
    if block.text.starts_with(&format!("# Part of a {kind}\n")) {
        return ottla_yaml::values(&block.text).unwrap();
    }
    if !block.text.contains("kubectl ") {
        return Vec::new();
    }
    let command = Regex::new(&format!("(?i)^ *kubectl (annotate|patch) {kind}[ /]")).unwrap();
    let annotation = Regex::new(r" (\S+\.io/\S+?)='?([^ ']+)").unwrap();
    let mut patches = Vec::new();
    for line in block.text.lines().filter(|line| command.is_match(line)) {
        if let Some((_, patch)) = line.split_once("--patch ") {
            patches.push(serde_json::from_str::<Value>(patch.trim_matches('\'')).unwrap());
        }
        for found in annotation.captures_iter(line) {
            let annotations = BTreeMap::from([(&found[1], &found[2])]);
            patches.push(json!({"metadata": {"annotations": annotations}}));
        }
    }
    patches
}

/// Applies a merge patch. The guides show only the new fields of a mirror, so that list is not replaced.
fn merge(target: &mut Value, patch: &Value) {
    match patch.as_object() {
        Some(fields) if target.is_object() => {
            for (name, value) in fields {
                match name.as_str() {
                    "mirrors" => merge(&mut target["mirrors"][0], &value[0]),
                    other => merge(&mut target[other], value),
                }
            }
        }
        _ => *target = patch.clone(),
    }
}

/// Returns the lines of the planned objects, and fails if anything is refused or ignored.
fn plan(place: &str, resources: &[Value]) -> Vec<String> {
    let terminal = Terminal(Local::at("127.0.0.1"), &[]);
    let documents = Vec::from_iter(resources.iter().map(Value::to_string));
    terminal.0.write("all.yaml", &format!("---\n{}", documents.join("\n---\n"))).unwrap();
    let output = terminal.shell("ottla check --objects all.yaml").output().unwrap();
    let findings = String::from_utf8(output.stderr).unwrap();
    let is_fault = |line: &str| line.contains(": warning: ") && !PRESUMED.iter().any(|text| line.contains(text));
    assert!(output.status.success() && !findings.lines().any(is_fault), "{place}: {findings}");
    let objects = String::from_utf8(output.stdout).unwrap();
    let lacks_secret = findings.contains("unless it exists outside of these files");
    assert!(lacks_secret || !objects.is_empty(), "{place}: nothing is planned");
    objects.lines().filter(|line| !HASHES.iter().any(|key| line.contains(key))).map(str::to_owned).collect()
}

/// Applies each change of the guides to `base`. Returns the guides in which no change alters a planned object.
fn guides_without_effect(base: &[Value]) -> Vec<String> {
    let before = plan("the unchanged resources", base);
    let mut effects: BTreeMap<String, bool> = BTreeMap::new();
    let mut blocks = pages::blocks().unwrap();
    blocks.retain(|block| FOLDERS.iter().any(|folder| block.place.starts_with(&format!("docs/{folder}/"))));
    for block in &blocks {
        let page = block.place.split_once(':').unwrap().0;
        for (index, resource) in base.iter().enumerate() {
            for patch in patches(block, resource["kind"].as_str().unwrap()) {
                let mut changed = base.to_vec();
                merge(&mut changed[index], &patch);
                let after = plan(&block.place, &changed);
                *effects.entry(page.to_owned()).or_default() |= !after.is_empty() && after != before;
            }
        }
    }
    assert!(!effects.is_empty(), "no guide changes {base:?}");
    effects.retain(|_, has_effect| !*has_effect);
    effects.into_keys().collect()
}

pub(crate) fn first_manifest(page: &str) -> Vec<Value> {
    let blocks = pages::blocks().unwrap();
    let block = blocks.iter().find(|block| block.place.starts_with(page) && block.language == "yaml").unwrap();
    ottla_yaml::values(&block.text).unwrap()
}

#[test]
fn changes_of_a_cluster_are_accepted_and_alter_its_objects() {
    let cluster = ottla_yaml::values(CLUSTER).unwrap();
    // These changes act only on a running cluster, or with the chart's console.
    let expected = [
        "docs/migrate/from-strimzi.md",
        "docs/observe/console-setup.md",
        "docs/run/drains.md",
        "docs/run/healing.md",
        "docs/run/hibernation.md",
        "docs/run/nodes.md",
        "docs/run/topics.md",
        "docs/run/upgrades.md",
        "docs/secure/tls.md",
    ];
    assert_eq!(guides_without_effect(&cluster), expected);
}

#[test]
fn workers_and_their_changes_are_planned() {
    let connect = first_manifest("docs/integrate/connect.md");
    assert_eq!(guides_without_effect(&connect[..1]), Vec::<String>::new());
    // The operator sends the settings of a mirror to running workers.
    let expected = ["docs/integrate/identical-offsets.md"];
    assert_eq!(guides_without_effect(&first_manifest("docs/integrate/mirror.md")), expected);
}
