//! Finds the Namespaces, definitions, claims and volumes that a commit prunes. They take records along, and no plan of the
//! operator covers them.

use std::collections::BTreeSet;

use anyhow::Result;
use ottla_local::manifests::Manifests;
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_plan::forecast::{Effects, Kind};
use serde_json::Value;

use super::site::Site;

/// The annotations that a client-side apply, Helm and Argo CD leave on their objects.
const MARKS: [&str; 3] =
    ["kubectl.kubernetes.io/last-applied-configuration", "meta.helm.sh/release-name", "argocd.argoproj.io/tracking-id"];

/// Adds those that only the earlier manifests have.
pub(super) fn add_removed(manifests: &Manifests, earlier: &Manifests, effects: &mut Effects) {
    earlier.cluster_wide.iter().for_each(|(kind, name)| add_cluster_wide(manifests, kind, name, effects));
    for (home, object) in &earlier.objects {
        if object.key.kind == ObjectKind::PersistentVolumeClaim {
            add_claim(manifests, home, &object.key.name, effects);
        }
    }
}

/// Adds the Namespaces and claims that a tool has applied and that the manifests lack, in these namespaces or with the labels of `selector`.
pub(super) fn add_lacking(
    site: &Site<'_>,
    manifests: &Manifests,
    (namespaces, selector): (&BTreeSet<String>, Option<&str>),
    effects: &mut Effects,
) {
    let option = format!("--selector={}", selector.unwrap_or_default());
    for home in namespaces {
        let claims = site.get(home, &[ObjectKind::PersistentVolumeClaim.plural(), &option]);
        for name in applied(claims, &format!("the claims of {home}"), effects) {
            add_claim(manifests, home, &name, effects);
        }
        if selector.is_none() && !has(manifests, "Namespace", home) {
            let subject = format!("Namespace {home}");
            // Namespaces often come from another repository than their contents.
            if !applied(site.get(home, &["namespaces", "--", home]), &subject, effects).is_empty() {
                let why = "a tool has applied it, and may prune it; add its manifest, or use --before or --selector";
                effects.add(Kind::Unchecked, subject, why);
            }
        }
    }
    if selector.is_some() {
        let selected = site.get(&site.namespace().unwrap_or_default(), &["namespaces", &option]);
        for name in applied(selected, "the Namespaces", effects) {
            add_cluster_wide(manifests, "Namespace", &name, effects);
        }
    }
}

/// Returns the names of the objects that came from a manifest. Objects that could not be read are unchecked.
fn applied(read: Result<Vec<Value>>, subject: &str, effects: &mut Effects) -> Vec<String> {
    let objects = read.unwrap_or_else(|error| {
        effects.add(Kind::Unchecked, subject, format!("a prune cannot be noticed: {error:#}; use --before"));
        Vec::new()
    });
    let is_applied = |object: &&Value| {
        let mut managers = object["metadata"]["managedFields"].as_array().into_iter().flatten();
        let is_tool = |manager: &str| manager != names::OPERATOR && !manager.starts_with("strimzi-");
        managers.any(|one| one["operation"] == "Apply" && one["manager"].as_str().is_some_and(is_tool))
            || MARKS.iter().any(|key| Meta::of(object).annotation(key).is_some())
    };
    objects.iter().filter(is_applied).filter_map(|one| one["metadata"]["name"].as_str()).map(str::to_owned).collect()
}

fn add_cluster_wide(manifests: &Manifests, kind: &str, name: &str, effects: &mut Effects) {
    let is_ours = || ottla_crds::Kind::ALL.iter().any(|kind| name == format!("{}.{}", kind.plural(), kind.group()));
    let detail = match kind {
        "Namespace" => "is pruned, with all its resources and claims",
        "CustomResourceDefinition" if is_ours() => "is pruned, with all resources of its kind",
        "PersistentVolume" => "is pruned, and may hold records",
        _ => return,
    };
    if !has(manifests, kind, name) {
        effects.add(Kind::Delete, format!("{kind} {name}"), detail);
    }
}

fn has(manifests: &Manifests, kind: &str, name: &str) -> bool {
    manifests.cluster_wide.iter().any(|kept| kept.0 == kind && kept.1 == name)
}

fn add_claim(manifests: &Manifests, home: &str, name: &str, effects: &mut Effects) {
    let key = ObjectKind::PersistentVolumeClaim.named(name);
    if !manifests.objects.iter().any(|(namespace, kept)| namespace == home && kept.key == key) {
        effects.add(Kind::Delete, format!("volume {name}"), "its claim is pruned");
    }
}
