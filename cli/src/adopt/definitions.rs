//! The CustomResourceDefinitions for any Kubernetes cluster: chooses their stored version, and prepares the return to Strimzi's own.
//!
//! docs/internals/design/lifecycle.md explains why the stored version must stay Strimzi's.

use anyhow::{Context, Result, bail, ensure};
use ottla_crds::raw::DEFAULT_NAMESPACE;
use ottla_crds::{GROUP, Kind, STORED_VERSION};
use serde_json::{Value, json};

use crate::kubectl::Kubectl;
use crate::output::count;
use crate::print::{print_error, print_line};

/// The version that Strimzi stores before 1.0.
const OLD_VERSION: &str = "v1beta2";
/// Ottla never replaces this definition, so it shows which version Strimzi stores.
const POD_SETS: &str = "strimzipodsets.core.strimzi.io";
const APPLY: &str = "ottla adopt --definitions | kubectl apply --server-side --force-conflicts --filename -";
/// For requests that no namespace limits.
const KUBECTL: Kubectl<'static> = Kubectl { namespace: DEFAULT_NAMESPACE };
/// Operators write a resource a few times in a row. One that changes more often should be looked at.
const ATTEMPTS_MAX: usize = 5;

/// The installed definitions of the shared kinds and of StrimziPodSet.
pub(super) struct Installed(Vec<Value>);

/// Prints the definitions with the version that is stored already. If Strimzi depends on that, a policy that guards it comes first.
pub(super) fn print() -> Result<()> {
    let installed = Installed::announce()?;
    let is_guarded = installed.is_old() && !installed.is_strimzi_gone();
    let mut documents = Vec::from_iter(is_guarded.then(|| include_str!("guard.yaml").to_owned()));
    documents.extend(Kind::ALL.map(|kind| kind.to_yaml_storing(installed.safe_version(kind))));
    print_line(documents.join("---\n").trim_end());
    Ok(())
}

/// Removes every trace of other versions than the stored one from the resources and the definitions' statuses.
pub(super) fn rewrite() -> Result<()> {
    let installed = Installed::announce()?;
    ensure!(
        !installed.0.is_empty(),
        "no definition of Strimzi or Ottla is installed in kubectl's context\nhint: select Strimzi's cluster with \
         `kubectl config use-context`"
    );
    let kinds = Vec::from_iter(shared_kinds().filter(|kind| !installed.get(&name(*kind)).is_null()));
    for &kind in &kinds {
        let definition = installed.get(&name(kind));
        let version = installed.safe_version(kind);
        // Strimzi's definitions hide fields of what was stored in another version, and a write would drop them for good.
        ensure!(
            stored(definition)["name"] == version && (is_ours(definition) || !is_mixed(definition)),
            "the definition of {} must be Ottla's and store {version}; nothing was changed. First run: {APPLY}",
            kind.name()
        );
    }
    let mut rewritten = 0;
    for kind in kinds {
        rewritten += rewrite_kind(kind, installed.safe_version(kind), is_mixed(installed.get(&name(kind))))
            .with_context(|| format!("rewrite the {} resources; the command can be repeated", kind.name()))?;
    }
    print_error(&format!("rewrote {}", count(rewritten, "resource")));
    Ok(())
}

impl Installed {
    pub(super) fn observe() -> Result<Installed> {
        let names = Vec::from_iter(shared_kinds().map(name));
        let mut arguments = vec!["customresourcedefinitions", POD_SETS];
        arguments.extend(names.iter().map(String::as_str));
        KUBECTL.list(&arguments).map(Installed).context("read the installed definitions")
    }

    /// Returns a warning if applying Strimzi's definitions would lose fields, or fail.
    pub(super) fn warning(&self) -> Option<String> {
        let is_at_risk =
            |kind| self.safe_version(kind) == OLD_VERSION && has_stored(self.get(&name(kind)), STORED_VERSION);
        shared_kinds().any(is_at_risk).then(|| {
            format!(
                "resources are stored as {STORED_VERSION}, but Strimzi stores {OLD_VERSION}, so applying its definitions would drop \
                 fields or fail. Run `{APPLY}`, and then `ottla adopt --rewrite`"
            )
        })
    }

    /// Returns an obstacle if the operator, which uses `v1`, would miss and drop fields under these definitions.
    pub(super) fn obstacle(&self) -> Option<String> {
        let kind = shared_kinds().find(|kind| {
            let definition = self.get(&name(*kind));
            stored(definition)["name"] == OLD_VERSION && !is_ours(definition)
        })?;
        Some(format!(
            "the definition of {} is Strimzi's and stores {OLD_VERSION}, so the operator cannot work with it, and this check may \
             miss fields. Run `{APPLY}`, and check again",
            kind.name()
        ))
    }

    /// Reads the definitions, and prints kubectl's context with the chosen version.
    fn announce() -> Result<Installed> {
        // Unlike `config current-context`, this also succeeds in a pod, which has no context.
        let context = KUBECTL.run(&["config", "view", "--output=jsonpath={.current-context}"])?;
        let installed = Installed::observe()?;
        let version = if installed.is_old() { OLD_VERSION } else { STORED_VERSION };
        print_error(&format!("kubectl's context is {context:?}; the version to store is {version}"));
        Ok(installed)
    }

    fn is_old(&self) -> bool {
        shared_kinds().any(|kind| self.safe_version(kind) == OLD_VERSION)
    }

    /// Returns whether a Strimzi before 1.0 has been cleaned up. It would have the definition of StrimziPodSet beside that of Kafka.
    fn is_strimzi_gone(&self) -> bool {
        let kafkas = self.get(&name(Kind::Kafka));
        self.get(POD_SETS).is_null() && is_ours(kafkas) && has_stored(kafkas, OLD_VERSION)
    }

    /// Returns a definition, or null if it is not installed.
    fn get(&self, name: &str) -> &Value {
        self.0.iter().find(|definition| definition["metadata"]["name"] == name).unwrap_or(&Value::Null)
    }

    /// Returns the version in which Strimzi's definitions read a kind without loss.
    fn safe_version(&self, kind: Kind) -> &'static str {
        let definition = self.get(&name(kind));
        let is_old = match self.get(POD_SETS) {
            Value::Null if self.is_strimzi_gone() => stored(definition)["name"] == OLD_VERSION,
            // Strimzi's topic and user operators can be installed alone.
            Value::Null => has_stored(definition, OLD_VERSION),
            pod_sets => [pod_sets, definition].into_iter().any(|one| stored(one)["name"] == OLD_VERSION),
        };
        if is_old && kind.group() == GROUP { OLD_VERSION } else { kind.stored_version() }
    }
}

/// Returns the number of resources that were written. If `is_mixed`, any may be stored in another version.
fn rewrite_kind(kind: Kind, version: &str, is_mixed: bool) -> Result<usize> {
    let resources = format!("{}.{version}.{GROUP}", kind.plural());
    let listed = KUBECTL.list(&[&resources, "--all-namespaces", "--show-managed-fields"])?;
    print_error(&format!("{}: checking {}", kind.name(), count(listed.len(), "resource")));
    let mut rewritten = 0;
    for resource in listed {
        rewritten += usize::from(rewrite_resource(&resources, resource, is_mixed)?);
    }
    if is_mixed {
        let patch = json!({"status": {"storedVersions": [version]}}).to_string();
        KUBECTL.run(&["patch", "crd", &name(kind), "--subresource=status", "--type=merge", "--patch", &patch])?;
    }
    Ok(rewritten)
}

/// Stores a resource in the version in which it was read. Returns false if there is no need, or if it was deleted.
fn rewrite_resource(resources: &str, mut resource: Value, is_mixed: bool) -> Result<bool> {
    let namespace = resource["metadata"]["namespace"].as_str().unwrap_or_default().to_owned();
    let name = resource["metadata"]["name"].as_str().unwrap_or_default().to_owned();
    let kubectl = Kubectl { namespace: &namespace };
    for _ in 0..ATTEMPTS_MAX {
        let mut patch = manager_corrections(&resource);
        // Even a patch that changes nothing stores the resource in the current version.
        if patch.is_empty() && !is_mixed {
            return Ok(false);
        }
        // Any other write can move the managers' indices.
        let seen = resource["metadata"]["resourceVersion"].clone();
        patch.insert(0, json!({"op": "test", "path": "/metadata/resourceVersion", "value": seen}));
        let patch = json!(patch).to_string();
        let Err(error) = kubectl.run(&["patch", resources, &name, "--type=json", "--patch", &patch]) else {
            return Ok(true);
        };
        resource = kubectl.get(&[resources, &name, "--show-managed-fields"])?;
        if resource.is_null() {
            print_error(&format!("{namespace}/{name} was deleted meanwhile; skipping it"));
            return Ok(false);
        }
        if resource["metadata"]["resourceVersion"] == seen {
            return Err(error.context(format!("write {namespace}/{name}")));
        }
        print_error(&format!("{namespace}/{name} was changed meanwhile, and has been read again"));
    }
    bail!("{namespace}/{name} was changed during each of {ATTEMPTS_MAX} attempts")
}

/// Returns the JSON patch that gives all field managers the resource's version. A server-side apply fails if one of them
/// names a version that the definition lacks.
fn manager_corrections(resource: &Value) -> Vec<Value> {
    let version = &resource["apiVersion"];
    let managers = elements(&resource["metadata"]["managedFields"]).iter().enumerate();
    let others = managers.filter(|(_, manager)| manager["apiVersion"] != *version);
    let paths = others.map(|(index, _)| format!("/metadata/managedFields/{index}/apiVersion"));
    paths.map(|path| json!({"op": "replace", "path": path, "value": version})).collect()
}

/// Returns the kinds whose stored version depends on Strimzi's release.
fn shared_kinds() -> impl Iterator<Item = Kind> {
    Kind::ALL.into_iter().filter(|kind| kind.stored_version() == STORED_VERSION)
}

fn name(kind: Kind) -> String {
    format!("{}.{}", kind.plural(), kind.group())
}

/// Returns the entry of the version that a definition stores now.
fn stored(definition: &Value) -> &Value {
    elements(&definition["spec"]["versions"]).iter().find(|version| version["storage"] == true).unwrap_or(&Value::Null)
}

fn has_stored(definition: &Value, version: &str) -> bool {
    elements(&definition["status"]["storedVersions"]).iter().any(|stored| stored == version)
}

fn is_mixed(definition: &Value) -> bool {
    1 < elements(&definition["status"]["storedVersions"]).len()
}

/// Recognizes our definitions by their default status. Our annotation stays when another field manager applies Strimzi's.
fn is_ours(definition: &Value) -> bool {
    stored(definition)["schema"]["openAPIV3Schema"]["properties"]["status"]["default"].is_object()
}

fn elements(list: &Value) -> &[Value] {
    list.as_array().map(Vec::as_slice).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_version_changes_only_where_strimzi_needs_that() {
        let ours = |kind: Kind, version: &str, ever: &[&str]| {
            let mut definition = kind.definition();
            for entry in definition["spec"]["versions"].as_array_mut().unwrap() {
                entry["storage"] = json!(entry["name"] == version);
            }
            definition["status"] = json!({"storedVersions": ever});
            definition
        };
        let both = |version, ever| [Kind::Kafka, Kind::KafkaUser].map(|kind| ours(kind, version, ever)).to_vec();
        let pod_sets =
            json!({"metadata": {"name": POD_SETS}, "spec": {"versions": [{"name": "v1beta2", "storage": true}]}});
        let mixed: &[&str] = &["v1beta2", "v1"];
        for (installed, version, is_gone) in [
            (Vec::new(), "v1", false),
            (both("v1", &["v1"]), "v1", false),
            ([both("v1", mixed), vec![pod_sets]].concat(), "v1beta2", false),
            (vec![ours(Kind::KafkaUser, "v1", mixed)], "v1beta2", false),
            (both("v1beta2", &["v1beta2"]), "v1beta2", true),
            (both("v1", mixed), "v1", true),
        ] {
            let installed = Installed(installed);
            assert_eq!((installed.safe_version(Kind::KafkaUser), installed.is_strimzi_gone()), (version, is_gone));
        }
    }

    #[test]
    fn only_strimzis_definitions_that_store_v1beta2_are_an_obstacle() {
        for (version, has_default, is_obstacle) in
            [("v1beta2", false, true), ("v1beta2", true, false), ("v1", false, false)]
        {
            let mut definition = Kind::KafkaUser.definition();
            definition["spec"]["versions"][0]["name"] = json!(version);
            if !has_default {
                definition["spec"]["versions"][0]["schema"] = json!({});
            }
            assert_eq!(Installed(vec![definition]).obstacle().is_some(), is_obstacle, "{version}, {has_default}");
        }
    }
}
