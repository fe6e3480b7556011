//! Our definitions in place of Strimzi's, and the way back, with the commands of docs/migrate/from-strimzi.md.
//!
//! Strimzi's definitions are stand-ins, with the versions of a release and two fields that its `v1` lacks. A wrapper of
//! kubectl renames the API groups, so that the resources of other tests are not rewritten.

#![allow(clippy::unwrap_used)] // a failed test may panic anywhere

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::process::Command;
use std::sync::MutexGuard;

use ottla_crds::{GROUP, Kind};
use ottla_harness::{pages, process};
use ottla_test_kubernetes::operator::eventually;
use ottla_test_kubernetes::{api_server, checkout, foreign_definition, json_stream};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::take_turn;

// The versions that Strimzi's releases serve. The first is stored.
const STRIMZI_0_47: &[&str] = &["v1beta2"];
const STRIMZI_0_51: &[&str] = &["v1beta2", "v1"];
const STRIMZI_0_51_CONVERTED: &[&str] = &["v1", "v1beta2"];
const STRIMZI_1: &[&str] = &["v1"];

/// Also runs the script `before-patch`, if there is one, before the next patch of `ottla`.
const WRAPPER: &str = r#"#!/bin/bash
set -o pipefail
if [[ $3 == patch && -e before-patch ]]; then mv before-patch ran; bash -e ran >&2 || exit; fi
sed 's/strimzi\.io/trial.test/g' | "$KUBECTL" --cache-dir=cache "${@//strimzi.io/trial.test}" | sed 's/trial\.test/strimzi.io/g'
"#;
const APPLY: &str = "kubectl apply --server-side --force-conflicts --validate=false --filename -";

/// A Strimzi installation with a user and a mirror.
struct Trial {
    folder: TempDir,
    namespace: String,
    stored: &'static str,
    _turn: MutexGuard<'static, ()>,
}

#[test]
fn strimzi_0_47_and_0_51_get_every_field_back() {
    let trial = Trial::new("beside-old", STRIMZI_0_47);
    trial.follow_guide("ottla adopt --definitions");
    trial.annotate();
    eventually("the default definitions are refused", || {
        trial.apply_defaults("--dry-run=server").is_err_and(|error| error.contains("must stay v1beta2"))
    });
    for release in [STRIMZI_0_47, STRIMZI_0_51] {
        assert!(trial.apply_strimzi(release).unwrap_err().contains("must stay Ottla's"));
    }

    trial.prepare_return();
    for release in [STRIMZI_0_51, STRIMZI_0_47] {
        trial.apply_strimzi(release).unwrap();
        assert_eq!(trial.specs(), specs("v1beta2"));
        trial.apply_resources().expect("no field manager names v1");
    }
}

/// This is why the operator waits under these definitions, and why the policy refuses them.
#[test]
fn a_write_through_v1_drops_fields_under_the_definitions_of_strimzi_0_51() {
    let trial = Trial::new("beside-pruned", STRIMZI_0_51);
    assert_eq!(trial.specs(), specs("v1beta2"));
    trial.write_through_v1();
    assert_eq!(trial.specs(), specs("v1"));
}

#[test]
fn a_converted_strimzi_keeps_v1_until_its_shipped_definitions_are_applied() {
    let trial = Trial::new("beside-converted", STRIMZI_0_51_CONVERTED);
    trial.follow_guide("ottla adopt --definitions");
    trial.annotate();
    trial.prepare_return();
    assert_eq!(trial.stored_versions(), "v1");
    trial.apply_strimzi(STRIMZI_0_51).unwrap();
    assert_eq!(trial.specs(), specs("v1"));
    assert!(trial.apply_strimzi(STRIMZI_1).unwrap_err().contains("storedVersions"), "crd-upgrade is needed again");
}

#[test]
fn a_rewrite_survives_concurrent_changes_and_deletions() {
    let trial = Trial::new("beside-busy", STRIMZI_0_51);
    trial.follow_guide("ottla adopt --definitions");
    trial.annotate();
    let mut deleted = resource("KafkaUser", "v1", &trial.namespace, &specs("v1")[0]);
    deleted["metadata"]["name"] = json!("b");
    trial.apply(&[deleted]).unwrap();
    let users = format!("kafkausers.v1.{GROUP} --namespace {}", trial.namespace);
    let script = format!("kubectl delete {users} b --wait=false; kubectl label {users} a busy=true");
    fs::write(trial.folder.path().join("before-patch"), script).unwrap();

    let said = trial.shell("ottla adopt --rewrite 2>&1").unwrap();
    for part in ["to store is v1beta2", "KafkaUser: checking 2", "/a was changed", "/b was deleted", "rewrote 2"] {
        assert!(said.contains(part), "{said}");
    }
    let managers = trial.read("metadata")[0]["managedFields"].to_string();
    assert!(managers.contains("busy") && !managers.contains("/v1\""), "{managers}");
}

#[test]
fn a_rewrite_needs_definitions_and_both_commands_refuse_options_that_they_would_ignore() {
    let trial = Trial::without_strimzi("beside-nothing", "v1");
    assert!(trial.shell("ottla adopt --rewrite").unwrap_err().contains("is installed in kubectl's context"));
    for command in ["ottla adopt --definitions", "ottla adopt --rewrite"] {
        for option in ["--cluster a", "--command-config a", "--output json"] {
            assert!(trial.shell(&format!("{command} {option}")).unwrap_err().contains("cannot be"), "{option}");
        }
    }
}

#[test]
fn the_clean_up_spares_pod_sets_and_allows_ordinary_upgrades() {
    let trial = Trial::new("beside-dismissed", STRIMZI_0_51);
    trial.follow_guide("ottla adopt --definitions");
    let mut pod_set = resource("StrimziPodSet", "v1beta2", &trial.namespace, &json!({}));
    pod_set["apiVersion"] = json!("core.strimzi.io/v1beta2");
    trial.apply(&[pod_set]).unwrap();
    assert!(trial.shell(&commands("from-strimzi.md", "left=")).is_err());
    trial.shell(&format!("kubectl delete strimzipodsets.core.strimzi.io a --namespace {}", trial.namespace)).unwrap();

    trial.follow_guide("left=");
    // The operator and the chart recognize Strimzi by this.
    eventually("Strimzi's group is gone", || trial.shell("kubectl get --raw /apis/core.strimzi.io/v1beta2").is_err());
    trial.follow_guide("ottla adopt --definitions");
    assert_eq!(trial.stored_versions(), "v1beta2");
    eventually("the guard is gone", || trial.apply_defaults("").is_ok());
    assert_eq!(trial.specs(), specs("v1beta2"));
}

#[test]
fn one_command_installs_and_upgrades_the_definitions_without_strimzi() {
    let trial = Trial::without_strimzi("beside-first", "v1");
    for (page, start) in [("deploy/README.md", "ottla adopt"), ("docs/run/upgrades.md", "helm pull")] {
        let block = commands(page, start);
        trial.shell(block.lines().find(|line| line.starts_with("ottla adopt --definitions")).unwrap()).unwrap();
        assert_eq!(trial.stored_versions(), "v1");
    }
}

#[test]
fn resources_that_were_stored_as_v1_are_repaired() {
    let trial = Trial::new("beside-repaired", STRIMZI_0_51);
    eventually("no earlier guard is left", || trial.apply_defaults("").is_ok());
    trial.annotate();
    let is_refused = || trial.shell("ottla adopt --rewrite").is_err_and(|error| error.contains("nothing was changed"));
    assert!(is_refused());
    assert!(trial.apply_strimzi(STRIMZI_0_47).unwrap_err().contains("storedVersions"));
    trial.apply_strimzi(STRIMZI_0_51).unwrap();
    assert_eq!(trial.specs(), specs("v1"), "the fields are hidden");
    assert!(is_refused());

    trial.follow_guide("ottla adopt --definitions");
    trial.prepare_return();
    for release in [STRIMZI_0_51, STRIMZI_0_47] {
        trial.apply_strimzi(release).unwrap();
        assert_eq!(trial.specs(), specs("v1beta2"));
    }
    trial.apply_resources().expect("no field manager names v1");
}

#[test]
fn strimzi_1_gets_the_default_definitions_and_every_field_back() {
    let trial = Trial::new("beside-new", STRIMZI_1);
    let defaults = Kind::ALL.map(|kind| kind.to_yaml_storing(kind.stored_version())).join("---\n");
    let is_default = trial.shell("ottla adopt --definitions").unwrap() == defaults;
    assert!(is_default);
    trial.apply_defaults("").unwrap();
    trial.annotate();
    trial.follow_guide("ottla adopt --rewrite");
    trial.apply_strimzi(STRIMZI_1).unwrap();
    assert_eq!(trial.specs(), specs("v1"));
    trial.apply_resources().unwrap();
}

#[test]
fn new_pools_and_connectors_have_the_lists_that_strimzi_expects() {
    let server = api_server();
    let _turn = take_turn();
    let namespace = server.namespace("beside-defaults");
    let pool = json!({"replicas": 1, "roles": ["broker"], "storage": {"type": "ephemeral"}});
    for (kind, spec, list) in [("KafkaNodePool", pool, "roles"), ("KafkaConnector", json!({}), "conditions")] {
        server.apply(&resource(kind, "v1beta2", &namespace, &spec));
        assert_eq!(server.get(&namespace, kind, "a")["status"], json!({"observedGeneration": -1, list: []}));
        // Other tests serve all namespaces.
        server.run(&["delete", kind, "a", "--namespace", &namespace]);
    }
}

impl Trial {
    fn new(name: &str, release: &[&'static str]) -> Trial {
        let trial = Trial::without_strimzi(name, release[0]);
        trial.apply(&definitions(release)).unwrap();
        eventually("the resources are created", || trial.apply_resources().is_ok());
        trial
    }

    fn without_strimzi(name: &str, stored: &'static str) -> Trial {
        let folder = tempfile::tempdir().unwrap();
        let wrapper = folder.path().join("kubectl");
        fs::write(&wrapper, WRAPPER).unwrap();
        fs::set_permissions(wrapper, Permissions::from_mode(0o755)).unwrap();
        symlink(process::built("ottla").unwrap(), folder.path().join("ottla")).unwrap();
        symlink(checkout().join("charts/ottla/crds"), folder.path().join("crds")).unwrap();
        Trial { folder, namespace: api_server().namespace(name), stored, _turn: take_turn() }
    }

    /// Runs the guide's block of commands that starts with these words.
    fn follow_guide(&self, start: &str) {
        self.shell(&commands("from-strimzi.md", start)).unwrap();
    }

    /// Rewrites the resources, and removes the policy.
    fn prepare_return(&self) {
        self.follow_guide("ottla adopt --rewrite");
        eventually("the guard is gone", || self.apply_defaults("--dry-run=server").is_ok());
    }

    fn stored_versions(&self) -> String {
        self.shell("kubectl get crd kafkausers.kafka.strimzi.io --output 'jsonpath={.status.storedVersions[*]}'")
            .unwrap()
    }

    fn apply_defaults(&self, option: &str) -> Result<String, String> {
        self.shell(&format!("cat crds/kafkausers.yaml <(echo ---) crds/kafkamirrormaker2s.yaml | {APPLY} {option}"))
    }

    /// Applies the definitions of a release, and waits until ours no longer give the resources a status.
    fn apply_strimzi(&self, release: &[&str]) -> Result<(), String> {
        self.apply(&definitions(release))?;
        eventually("Strimzi's definitions hold", || self.read("status").iter().all(Value::is_null));
        Ok(())
    }

    fn apply_resources(&self) -> Result<String, String> {
        let [user, mirror] = specs(self.stored);
        let resources = [("KafkaUser", user), ("KafkaMirrorMaker2", mirror)];
        self.apply(&resources.map(|(kind, spec)| resource(kind, self.stored, &self.namespace, &spec)))
    }

    /// Waits for our definitions, and writes both resources through `v1`, as the operator does.
    fn annotate(&self) {
        eventually("our definitions hold", || self.read("status").iter().all(Value::is_object));
        self.write_through_v1();
    }

    fn write_through_v1(&self) {
        let kinds = format!("kafkausers.v1.{GROUP},kafkamirrormaker2s.v1.{GROUP}");
        let line = format!("kubectl annotate {kinds} a --namespace {} --overwrite tried=true", self.namespace);
        eventually("v1 is served", || self.shell(&line).is_ok());
    }

    fn specs(&self) -> [Value; 2] {
        self.read("spec")
    }

    /// Returns a part of the user and of the mirror.
    fn read(&self, part: &str) -> [Value; 2] {
        ["kafkausers", "kafkamirrormaker2s"].map(|plural| {
            let path = format!("/apis/{GROUP}/{}/namespaces/{}/{plural}/a", self.stored, self.namespace);
            let text = self.shell(&format!("kubectl get --raw {path}")).unwrap();
            serde_json::from_str::<Value>(&text).unwrap()[part].take()
        })
    }

    fn apply(&self, documents: &[Value]) -> Result<String, String> {
        self.shell(&format!("{APPLY} <<'JSON'\n{}\nJSON", json_stream(documents)))
    }

    /// Runs a script without kubectl's cache of the served versions. Returns its output, or its errors if it fails.
    fn shell(&self, script: &str) -> Result<String, String> {
        let kubectl = api_server().program("kubectl");
        let mut bash = Command::new("bash");
        bash.args(["-c", &format!("set -eo pipefail; PATH=$PWD:$PATH; rm -rf cache\n{script}")]);
        bash.envs(kubectl.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let output = bash.env("KUBECTL", kubectl.get_program()).current_dir(self.folder.path()).output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
    }
}

impl Drop for Trial {
    fn drop(&mut self) {
        let kinds = Kind::ALL.into_iter().filter(|kind| kind.group().ends_with("strimzi.io"));
        let names = Vec::from_iter(kinds.map(|kind| format!("{}.{}", kind.plural(), kind.group()))).join(" ");
        // The guide's command has also applied our own two kinds, with renamed labels.
        let cleaned = self.shell(&format!(
            "kubectl delete --ignore-not-found validatingadmissionpolicy,validatingadmissionpolicybinding ottla-beside-strimzi
             kubectl delete --ignore-not-found crd strimzipodsets.core.strimzi.io {names}
             \"$KUBECTL\" apply --server-side --force-conflicts --validate=false -f crds/schemas.yaml -f crds/schemaregistries.yaml"
        ));
        assert!(cleaned.is_ok() || std::thread::panicking(), "{cleaned:?}");
    }
}

/// Returns a page's block of commands that starts with these words.
fn commands(page: &str, start: &str) -> String {
    let mut blocks = pages::blocks().unwrap().into_iter();
    blocks.find(|one| one.place.contains(page) && one.text.starts_with(start)).expect("the page has the command").text
}

/// Returns the specs of the user and the mirror, with the fields that Strimzi has in a version.
fn specs(version: &str) -> [Value; 2] {
    let mut rule = json!({"type": "deny", "resource": {"type": "topic", "name": "orders"}});
    let mut mirror = json!({"replicas": 1});
    if version == "v1beta2" {
        rule["operation"] = json!("Write");
        mirror["clusters"] = json!([{"alias": "a", "bootstrapServers": "a:9092"}]);
    }
    [json!({"authorization": {"type": "simple", "acls": [rule]}}), mirror]
}

fn resource(kind: &str, version: &str, namespace: &str, spec: &Value) -> Value {
    let metadata = json!({"name": "a", "namespace": namespace});
    json!({"apiVersion": format!("{GROUP}/{version}"), "kind": kind, "metadata": metadata, "spec": spec})
}

/// Returns the stand-ins for the definitions of a release.
fn definitions(release: &[&str]) -> [Value; 3] {
    let kinds = [(GROUP, "KafkaUser", 0), (GROUP, "KafkaMirrorMaker2", 1), ("core.strimzi.io", "StrimziPodSet", 1)];
    kinds.map(|(group, kind, index)| {
        let versions = release.iter().map(|&name| {
            let schema = schema_of(&json!({"spec": specs(name)[index]}));
            json!({"name": name, "served": true, "storage": name == release[0], "schema": {"openAPIV3Schema": schema}})
        });
        let mut definition = foreign_definition(group, kind);
        definition["spec"]["versions"] = versions.collect();
        definition
    })
}

/// Returns a schema with exactly the fields of a value.
fn schema_of(value: &Value) -> Value {
    match value {
        Value::Object(fields) => {
            let properties: Value = fields.iter().map(|(name, field)| (name.clone(), schema_of(field))).collect();
            json!({"type": "object", "properties": properties})
        }
        Value::Array(items) => json!({"type": "array", "items": schema_of(&items[0])}),
        Value::Number(_) => json!({"type": "integer"}),
        _ => json!({"type": "string"}),
    }
}
