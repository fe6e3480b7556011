//! Tracks which certificates running nodes have loaded. A step of a renewal or key replacement ends when all nodes have
//! reported theirs.
//!
//! A node is asked only while its pod carries older generations than its Secret. Once it reports the fingerprints of
//! that Secret, the pod is annotated, and `ottla-pki` derives the next step from the annotations. See
//! docs/internals/design/security.md#nodes-report-their-certificates.

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::broker::tls::{KEYSTORE_FINGERPRINT, TRUSTSTORE_FINGERPRINTS};
use ottla_model::view::Pod;
use ottla_model::{ObjectKey, names};
use ottla_pki::{Carried, Certificate, Role, Secret};

use super::{Certificates, stored};
use crate::access;
use crate::model::{Authentication, Cluster, Node, Pool};
use crate::plan::{Action, Wait};
use crate::question::{Inquiry, Setting};
use crate::rules::{Pass, Steps};

enum Report {
    /// The node has loaded everything in its Secret.
    Current,
    /// The node is behind, or does not answer for the given reason.
    Behind(Option<String>),
}

/// Compares the certificates of nodes with their Secrets. `pending` has the objects that the plan is about to change.
pub(crate) fn decide(
    pass: &Pass<'_>,
    cluster: &Cluster,
    certificates: &Certificates,
    pending: &BTreeSet<ObjectKey>,
) -> Steps {
    let (inquiry, mut steps) = (pass.inquiry, Steps::default());
    // This includes the operator's own Secret, so no step leaves the operator behind.
    if certificates.secrets.iter().any(|secret| pending.contains(&secret.key)) {
        return steps;
    }
    let checks_users = cluster.listeners.open.iter().any(|listener| listener.authentication == Authentication::Tls);
    for (pool, node) in cluster.nodes.with_pools() {
        let pod = inquiry.world.pod(&node.pod).filter(|pod| !pod.is_terminating());
        let Some(pod) = pod else { continue };
        let changes = certificates.carried.iter().filter(|(key, value)| pod.annotation(key) != Some(value.as_str()));
        let annotations: BTreeMap<_, _> = changes.map(|(key, value)| (key.clone(), Some(value.clone()))).collect();
        if annotations.is_empty() {
            continue;
        }
        let report = if has_new_files(certificates, pod, pool.is_broker && checks_users) {
            ask(cluster, pool, node, pod, inquiry)
        } else {
            Some(Report::Current)
        };
        let pod = node.pod.clone();
        match report {
            None => {}
            Some(Report::Behind(why)) => steps.waits.push(Wait::Loaded(pod, why)),
            Some(Report::Current) => steps.actions.push(Action::Relabel { pod, labels: BTreeMap::new(), annotations }),
        }
    }
    steps
}

/// Returns whether a pod's own certificate was renewed, or a CA that it has to trust has a new key.
fn has_new_files(certificates: &Certificates, pod: Pod<'_>, checks_users: bool) -> bool {
    let present = pod.annotations();
    let differs = |has: Option<u32>, wanted: Option<u32>| wanted.is_some() && has != wanted;
    let is_behind = |role| {
        let (has, wanted) = (Carried::read(role, &present), Carried::read(role, &certificates.carried));
        differs(has.trusts, wanted.trusts) || differs(has.uses, wanted.uses)
    };
    is_behind(Role::Cluster) || (checks_users && is_behind(Role::Clients))
}

/// Asks a node for its fingerprints. Returns `None` while the question is open.
fn ask(cluster: &Cluster, pool: &Pool, node: &Node, pod: Pod<'_>, inquiry: &Inquiry<'_>) -> Option<Report> {
    let secret = stored(inquiry, &names::pool_certificates(&cluster.name, &pool.name))?.ok()?;
    let expected = expected(cluster, pool, node, &secret);
    // A controller answers before it has a quorum. Use the pod's role, because the pool's roles may have changed since
    // it started.
    let port = if pod.is_controller() { names::CONTROL_PLANE_PORT } else { names::REPLICATION_PORT };
    let access = access::to_port(&cluster.name, &cluster.namespace, &node.pod, port, inquiry);
    let is_loaded = |(key, setting): (&String, &Setting)| {
        let loaded: BTreeSet<String> =
            setting.value.iter().flat_map(|list| list.split(',')).map(str::to_owned).collect();
        expected.get(key) == Some(&loaded)
    };
    // A listener that is missing from the answer is opened by a later start, which reads the files.
    Some(match inquiry.settings(node.id, access, expected.keys().cloned().collect())? {
        Err(why) => Report::Behind(Some(why.to_owned())),
        Ok(found) if !found.is_empty() && found.iter().all(is_loaded) => Report::Current,
        Ok(_) => Report::Behind(None),
    })
}

/// Returns the fingerprints that a node reports once it has loaded its Secret, by configuration key.
fn expected(cluster: &Cluster, pool: &Pool, node: &Node, secret: &Secret) -> BTreeMap<String, BTreeSet<String>> {
    let fingerprints = |entry: &str, count_max: usize| -> BTreeSet<String> {
        let certificates = secret.data.get(entry).and_then(|text| Certificate::read_all(text).ok());
        certificates.iter().flatten().take(count_max).map(Certificate::fingerprint).collect()
    };
    let own = fingerprints(&names::keystore(&node.pod), 1);
    let mut expected = BTreeMap::new();
    for (name, port) in [("controlplane", names::CONTROL_PLANE_PORT), ("replication", names::REPLICATION_PORT)] {
        let prefix = names::listener_prefix(&names::listener(name, port));
        expected.insert(format!("{prefix}{KEYSTORE_FINGERPRINT}"), own.clone());
        expected.insert(prefix + TRUSTSTORE_FINGERPRINTS, fingerprints(names::TRUSTSTORE, usize::MAX));
    }
    for listener in cluster.listeners.open.iter().filter(|listener| pool.is_broker && listener.has_tls) {
        if listener.own_certificate.is_none() {
            expected.insert(listener.prefix() + KEYSTORE_FINGERPRINT, own.clone());
        }
        if listener.authentication == Authentication::Tls {
            expected.insert(
                listener.prefix() + TRUSTSTORE_FINGERPRINTS,
                fingerprints(names::CLIENTS_TRUSTSTORE, usize::MAX),
            );
        }
    }
    expected
}
