//! Keeps each node from using the keys of the others in its pool.
//!
//! The pods mount a copy of the pool's Secret in which each node's key is encrypted, and see only their own password.
//! See docs/internals/design/security.md#isolated-keys.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_pki::{Identity, KeySize, Secret, derived_password};

use super::{Certificates, secret, stored};
use crate::model::{Pool, Spec};
use crate::question::Inquiry;
use crate::render;
use crate::world::World;

/// The entry from which a pool's passwords are derived. No pod mounts it, or has this name.
const SEED: &str = "seed";

/// Plans the passwords and the encrypted keys of a pool whose certificates are planned. Returns the id of the
/// passwords, which changes only if their Secret is lost.
pub(super) fn decide(
    spec: &Spec,
    pool: &Pool,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
    certificates: &mut Certificates,
) -> Option<String> {
    // On the way back to 1.0, the pods that have yet to restart still need renewals.
    if !spec.isolates_keys && !is_in_use(spec, pool, inquiry.world) {
        return None;
    }
    let [source, passwords, keys] = names::pool_secrets(&spec.name, &pool.name);
    let source = certificates.secrets.iter().find(|object| object.key.name == source)?;
    let source = secret(&source.key.name, Some(&source.body)).ok()?;
    // The stored keys are read only so that the plan can compare them with the wanted ones.
    let [present, _] = [&passwords, &keys].map(|name| {
        let found = stored(inquiry, name)?;
        found.map_err(|why| findings.refuse_as(&Subject::Kafka, Reason::CertificateAuthority, why)).ok()
    });
    let mut passwords = Secret::named(passwords);
    let mut keys = Secret::named(keys);
    let id = present.and_then(|present| {
        let kept = present.data.get(SEED).filter(|seed| !seed.is_empty()).cloned();
        let seed = kept.or_else(|| new_seed(&present.name, inquiry))?;
        // The passwords of removed nodes stay, because the volumes of older pods list them.
        passwords.data = present.data;
        keys.data.clone_from(&source.data);
        for node in &pool.nodes {
            let entry = names::keystore(&node.pod);
            let password = derived_password(&seed, &node.pod);
            keys.data.remove(&entry);
            if let Ok(identity) = Identity::read_keystore(&source, &entry, None) {
                keys.data.insert(entry, identity.encrypted_keystore(&password).into_bytes());
            }
            passwords.data.insert(node.pod.clone(), password.into_bytes());
        }
        let id = derived_password(&seed, "id")[..8].to_owned();
        passwords.data.insert(SEED.to_owned(), seed);
        Some(id)
    });
    certificates.secrets.extend([passwords, keys].map(|planned| render::pool_certificates(spec, pool, planned)));
    id
}

/// Returns a new seed, or `None` while the question is open. A new key, unlike a new password, stays the same until it
/// is written, so a rejected Secret does not change the revision in every pass.
fn new_seed(holder: &str, inquiry: &Inquiry<'_>) -> Option<Vec<u8>> {
    let key = inquiry.private_key(holder, KeySize::Elliptic)?;
    Some(derived_password(key.pem().as_bytes(), SEED).into_bytes())
}

/// Returns whether a pod of a pool, or its template, mounts a password.
fn is_in_use(spec: &Spec, pool: &Pool, world: &World) -> bool {
    let template = world.stateful_set(&names::pool(&spec.name, &pool.name)).map(|set| set.template());
    pool.nodes.iter().filter_map(|node| world.pod(&node.pod)).chain(template).any(render::has_key_password)
}
