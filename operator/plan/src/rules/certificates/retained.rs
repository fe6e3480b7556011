//! A copy of a cluster's CAs that lives as long as its data. The claims of the controllers own it, so it outlasts a Kafka
//! that is deleted and applied again, whose CA Secrets go with it as in Strimzi.
//!
//! Each entry of a CA's Secret is copied as `<secret>.<entry>`, and its annotations as `<secret>`. Keys stay in PEM, which
//! is how a KafkaUser is kept from naming one as its password.

use std::collections::BTreeMap;

use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_pki::{FORCE_REPLACE, Role, Secret};
use serde_json::{Value, json};

use super::loss::ENTRIES;
use super::{Certificates, clients, secret, stored};
use crate::model::{Nodes, Spec};
use crate::plan::{Action, Event};
use crate::render;
use crate::rules::Pass;

/// Annotation of the operator's Secret: the copy may exist. Other clusters need not look for it in every pass.
const MAY_EXIST: &str = "ottla.io/retained-ca";

/// Plans the copy, after the CAs and the operator's Secret. Returns its deletion if it is no longer wanted, because it
/// would fall behind.
pub(super) fn decide(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, certificates: &mut Certificates) -> Option<Action> {
    let Pass { world, inquiry, .. } = *pass;
    let key = ObjectKind::Secret.named(names::retained_authorities(&spec.name));
    let owners = owners(pass, nodes);
    let is_wanted = |role: &Role| {
        let wanted = spec.authority(*role);
        wanted.is_kept && wanted.is_retained && clients::depend_on(spec, *role) && !owners.is_empty()
    };
    let roles = [Role::Cluster, Role::Clients].into_iter().filter(is_wanted);
    let sources = Vec::from_iter(roles.flat_map(|role| names::authority(&spec.name, role)));
    let operator = ObjectKind::Secret.named(names::operator_certificates(&spec.name));
    let is_marked = world.get(&operator).is_some_and(|body| Meta::of(body).annotation(MAY_EXIST).is_some());
    if sources.is_empty() && !is_marked && world.get(&key).is_none() {
        return None;
    }
    let present = stored(inquiry, &key.name)?.ok()?;
    let found = world.get(&key).map(Meta::of);
    let is_foreign = found.is_some_and(|found| !found.has_our_labels(&spec.name));
    if is_foreign || (sources.is_empty() && found.is_none()) {
        return None;
    }
    if let Some(planned) = certificates.secrets.iter_mut().find(|object| object.key == operator) {
        planned.body["metadata"]["annotations"][MAY_EXIST] = json!("true");
    }
    if sources.is_empty() {
        // This plan may be restoring a CA from it.
        let is_needed = certificates.secrets.iter().any(|object| world.get(&object.key).is_none());
        let uid = found?.uid().to_owned();
        return if is_needed { None } else { Some(Action::Delete { key, uid }) };
    }
    let mut copy = Secret::named(&key.name);
    for source in &sources {
        let planned = certificates.secrets.iter().find(|object| object.key.name == *source);
        let planned = planned.and_then(|object| secret(source, Some(&object.body)).ok());
        // The copy of an unusable CA stays as it is.
        let Secret { annotations, data, .. } = planned.unwrap_or_else(|| extract(&present, source));
        copy.data.insert(source.clone(), json!(annotations).to_string().into_bytes());
        copy.data.extend(data.into_iter().map(|(entry, value)| (format!("{source}.{entry}"), value)));
    }
    let mut object = render::retained_authorities(spec, copy);
    object.body["metadata"]["ownerReferences"] = Value::from(owners);
    certificates.secrets.push(object);
    None
}

/// Replaces the missing Secrets of a CA with their copies, and adds an event if it does. Returns `None` while the question
/// for the copy is open.
pub(super) fn restore(pass: &Pass<'_>, secrets: [Secret; 2], events: &mut Vec<Event>) -> Option<[Secret; 2]> {
    let cluster = pass.kafka.name();
    // Without claims, a copy is that of an earlier cluster, and the garbage collector is about to delete it.
    let has_claims = pass.world.claims().any(|(_, claim)| claim.has_our_labels(cluster) && !claim.is_terminating());
    let missing = secrets.iter().filter(|secret| secret.data.is_empty());
    let missing = Vec::from_iter(missing.map(|secret| ObjectKind::Secret.named(&secret.name)));
    if missing.is_empty() || !has_claims {
        return Some(secrets);
    }
    let key = ObjectKind::Secret.named(names::retained_authorities(cluster));
    let copy = stored(pass.inquiry, &key.name)?.unwrap_or_default();
    let is_ours = pass.world.get(&key).is_some_and(|body| Meta::of(body).has_our_labels(cluster));
    let copies = secrets.each_ref().map(|secret| extract(&copy, &secret.name));
    let fits = |place: usize| {
        let (present, copied) = (&secrets[place].data, copies[place].data.get(ENTRIES[place]));
        copied.is_some() && (present.is_empty() || present.get(ENTRIES[place]) == copied)
    };
    if !is_ours || !fits(0) || !fits(1) {
        return Some(secrets);
    }
    for secret in missing {
        let note = format!(
            "{secret} was missing, and has been restored from {key}, so clients need no change; for a new CA, annotate \
             Secret {} with {FORCE_REPLACE}=true",
            secrets[0].name
        );
        events.push(Event { reason: "CaRestored", is_warning: true, note, after: Some(secret) });
    }
    Some(secrets.map(|secret| if secret.data.is_empty() { extract(&copy, &secret.name) } else { secret }))
}

/// Returns references to the claims of controllers that outlive the cluster. `ottla up` needs no copy, because it keeps
/// the CAs of a deleted Kafka.
fn owners(pass: &Pass<'_>, nodes: &Nodes) -> Vec<Value> {
    if pass.world.platform.machine().is_some() {
        return Vec::new();
    }
    let controllers = || nodes.pools.iter().filter(|pool| pool.is_controller).flat_map(|pool| &pool.nodes);
    let kept = pass.world.claims().filter(|(name, claim)| {
        controllers().any(|node| names::is_claim_of(name, &node.pod))
            && claim.annotation(names::DELETE_CLAIM) == Some("false")
            && !claim.is_terminating()
    });
    let kind = ObjectKind::PersistentVolumeClaim.name();
    kept.map(|(name, claim)| json!({"apiVersion": "v1", "kind": kind, "name": name, "uid": claim.uid()})).collect()
}

/// Returns one Secret from the copy. It is empty if the copy lacks it.
fn extract(copy: &Secret, name: &str) -> Secret {
    let prefix = format!("{name}.");
    let entry = |(entry, value): (&String, &Vec<u8>)| Some((entry.strip_prefix(&prefix)?.to_owned(), value.clone()));
    let annotations = copy.data.get(name).and_then(|text| serde_json::from_slice::<BTreeMap<_, _>>(text).ok());
    let data = copy.data.iter().filter_map(entry).collect();
    Secret { name: name.to_owned(), annotations: annotations.unwrap_or_default(), data }
}
