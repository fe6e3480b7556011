//! Tracks the execution of a plan. A failed step delays only the steps that depend on it, and each failure is recorded
//! with its object and reason for the status.
//!
//! Later steps on the same object are delayed too. Other dependencies are derived from the objects: a StatefulSet
//! depends on everything that its pods refer to, a pod on its StatefulSet, a certificate on its CA certificate, and
//! that on the CA's key. All other objects are independent, and so are a pod and the cluster-wide steps that name it.

use std::collections::BTreeSet;

use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_pki::Role;
use serde_json::Value;

use crate::plan::Action;

/// A step that failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The object.
    pub object: ObjectKey,
    /// The error message. `None` if the next attempt is expected to succeed, such as after a conflict.
    pub reason: Option<String>,
    /// The objects whose steps were skipped because they depend on this one.
    pub delayed: Vec<ObjectKey>,
    /// The number of steps that were not carried out, including the failed one.
    pub steps: usize,
    /// True if the step was for the whole cluster, so that it delays no other.
    is_for_cluster: bool,
}

/// The outcome of a plan's steps so far.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The steps that failed.
    pub failures: Vec<Failure>,
}

impl Progress {
    /// Returns whether a step may be tried. Otherwise records it as delayed.
    pub fn may(&mut self, objects: &[Object], action: &Action) -> bool {
        let (target, mut needed) = (action.target(), needs(objects, &action.target()));
        let is_fact = |key: &String| key.starts_with(names::MACHINE_ADDRESS);
        if matches!(action, Action::Relabel { annotations, .. } if annotations.keys().all(is_fact)) {
            // A pod needs its rack and its machine's address to start, whatever else has failed.
            needed.clear();
        }
        let is_in_the_way = |failure: &&mut Failure| {
            let mut keys = needed.iter().chain(Some(&target).filter(|_| !action.is_for_cluster()));
            !failure.is_for_cluster && keys.any(|key| *key == failure.object || failure.delayed.contains(key))
        };
        match self.failures.iter_mut().find(is_in_the_way) {
            Some(failure) => {
                if target != failure.object && !failure.delayed.contains(&target) {
                    failure.delayed.push(target);
                }
                failure.steps += 1;
                false
            }
            None => true,
        }
    }

    /// Records that a step failed.
    pub fn failed(&mut self, action: &Action, reason: Option<String>) {
        let (object, is_for_cluster) = (action.target(), action.is_for_cluster());
        self.failures.push(Failure { object, reason, delayed: Vec::new(), steps: 1, is_for_cluster });
    }

    /// Returns the number of steps that were not carried out.
    pub fn missing(&self) -> usize {
        self.failures.iter().map(|failure| failure.steps).sum()
    }
}

/// Returns the objects that must be up to date before this one is changed.
pub(crate) fn needs(objects: &[Object], key: &ObjectKey) -> BTreeSet<ObjectKey> {
    let set = match key.kind {
        kind if kind.has_pods() => key.clone(),
        // A pod's name consists of its StatefulSet's name and its ordinal.
        ObjectKind::Pod => match key.name.rsplit_once('-') {
            Some((set, _)) => ObjectKind::StatefulSet.named(set),
            None => return BTreeSet::new(),
        },
        ObjectKind::Secret => return encrypted_from(objects, key).unwrap_or_else(|| signed_by(objects, key)),
        // That Secret records which Certificates were created.
        ObjectKind::Certificate => {
            return BTreeSet::from([ObjectKind::Secret.named(names::operator_certificates(cluster_of(objects)))]);
        }
        // That Service records which routes were created.
        kind if kind.is_route() => {
            let service = ObjectKind::Service.named(names::bootstrap_service(cluster_of(objects)));
            return BTreeSet::from([service]);
        }
        _ => return BTreeSet::new(),
    };
    let Some(planned) = objects.iter().find(|object| object.key == set) else { return BTreeSet::new() };
    let mut needed = named_by(&planned.body["spec"]);
    // Pods must not start before the policy that keeps others out exists.
    needed
        .extend(objects.iter().map(|object| &object.key).filter(|key| key.kind == ObjectKind::NetworkPolicy).cloned());
    if key.kind == ObjectKind::Pod {
        needed.insert(set);
    }
    needed
}

fn cluster_of(objects: &[Object]) -> &str {
    objects.iter().find_map(|object| Meta::of(&object.body).label(names::CLUSTER)).unwrap_or_default()
}

/// Returns the Secrets from which a pool's encrypted keys are made, or `None` for any other Secret.
fn encrypted_from(objects: &[Object], key: &ObjectKey) -> Option<BTreeSet<ObjectKey>> {
    let object = objects.iter().find(|object| object.key == *key)?;
    let pool = Meta::of(&object.body).label(names::POOL_NAME)?;
    let [plain, passwords, encrypted] = names::pool_secrets(cluster_of(objects), pool);
    (encrypted == key.name).then(|| BTreeSet::from([plain, passwords].map(|name| ObjectKind::Secret.named(name))))
}

/// Returns the Secrets that must be written before this one: a CA's key before its certificate, and that before the
/// certificates it signs and the truststores that have it. CA Secrets are recognized by their names.
fn signed_by(objects: &[Object], secret: &ObjectKey) -> BTreeSet<ObjectKey> {
    let authorities = [Role::Cluster, Role::Clients].map(|role| names::authority(cluster_of(objects), role));
    let [[_, signer], [_, of_clients]] = &authorities;
    // A clients CA that brokers trust and that was never stored would look like a lost one.
    let trusts_users =
        |object: &Object| object.key == *secret && object.body["data"][names::CLIENTS_TRUSTSTORE].is_string();
    let needed = match authorities.iter().find(|secrets| secrets.contains(&secret.name)) {
        Some([key, _]) => vec![key],
        None if objects.iter().any(trusts_users) => vec![signer, of_clients],
        None => vec![signer],
    };
    needed.into_iter().filter(|name| **name != secret.name).map(|name| ObjectKind::Secret.named(name)).collect()
}

/// Returns the objects that a StatefulSet or its pods refer to.
fn named_by(spec: &Value) -> BTreeSet<ObjectKey> {
    let pod = &spec["template"]["spec"];
    let volumes = pod["volumes"].as_array().into_iter().flatten();
    let mounted = volumes.flat_map(|volume| {
        [(ObjectKind::ConfigMap, &volume["configMap"]["name"]), (ObjectKind::Secret, &volume["secret"]["secretName"])]
    });
    let named = [(ObjectKind::Service, &spec["serviceName"]), (ObjectKind::ServiceAccount, &pod["serviceAccountName"])];
    let named = named.into_iter().chain(mounted);
    named.filter_map(|(kind, name)| Some(kind.named(name.as_str()?))).collect()
}
