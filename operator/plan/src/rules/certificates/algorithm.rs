//! Chooses between RSA and ECDSA for new keys, finds keys that must be replaced, and checks them against the listeners'
//! cipher suites.

use ottla_config::broker::tls::{CIPHER_SUITES, TlsVersion};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_pki::{KeySize, PrivateKey, Secret};

use crate::model::{KeyAlgorithm, Listener, Listeners, Spec};

const SUITES: &str = "ssl.cipher.suites";

/// Returns the kind of a new key, given the size that an RSA key would have.
pub(super) fn size(spec: &Spec, rsa: KeySize) -> KeySize {
    if spec.key_algorithm == Some(KeyAlgorithm::Ecdsa) { KeySize::Elliptic } else { rsa }
}

/// Returns whether a stored key may be kept. On one machine, keys are elliptic unless something requires RSA.
pub(super) fn fits(spec: &Spec, listeners: &Listeners, key: &PrivateKey, secret: &Secret) -> bool {
    if let Some(algorithm) = spec.key_algorithm {
        return of_key(key) == algorithm;
    }
    let needs_rsa = match spec.platform.machine() {
        Some(_) => listeners.open.iter().any(|listener| needed_by(listener) == Some(KeyAlgorithm::Rsa)),
        None => secret.annotations.contains_key(names::KEY_ALGORITHM),
    };
    key.is_rsa() || !needs_rsa
}

/// Refuses cipher suites with which no handshake could succeed. For a user-provided certificate this is only a warning,
/// because its Secret changes independently of the resource.
pub(super) fn check_cipher_suites(spec: &Spec, listeners: &Listeners, findings: &mut Findings) {
    for listener in &listeners.open {
        let Some(needed) = needed_by(listener) else { continue };
        let rule = format!(
            "spec.kafka.config[\"{SUITES}\"]: the suites of listener {} all need an {} key (got {})",
            listener.name,
            needed.name(),
            listener.settings[SUITES]
        );
        let of_brokers = spec.key_algorithm.unwrap_or(KeyAlgorithm::Rsa);
        match &listener.own_certificate {
            Some(own) if own.identity.as_ref().is_some_and(|identity| of_key(&identity.key) != needed) => {
                let message = format!(
                    "{rule}, but Secret {} has another kind: replace the key, or add a suite for it",
                    own.secret
                );
                findings.warn(&Subject::Kafka, Reason::ListenerIncomplete, message);
            }
            None if of_brokers != needed => {
                let (found, needed, annotation) = (of_brokers.name(), needed.name(), names::KEY_ALGORITHM);
                let message = format!(
                    "{rule}, but brokers get {found} keys: add TLS_ECDHE_{found}_WITH_AES_256_GCM_SHA384, or set the annotation \
                     {annotation} to {needed}"
                );
                findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
            }
            _ => {}
        }
    }
}

fn of_key(key: &PrivateKey) -> KeyAlgorithm {
    if key.is_rsa() { KeyAlgorithm::Rsa } else { KeyAlgorithm::Ecdsa }
}

/// Returns the algorithm that all usable cipher suites of a listener need, if there is one. Those of TLS 1.3 work with any key.
fn needed_by(listener: &Listener) -> Option<KeyAlgorithm> {
    let allowed = listener.settings.get(SUITES).filter(|_| listener.has_tls)?;
    let lists = |list: &str, name: &str| list.split(',').any(|listed| listed.trim() == name);
    let versions = listener.settings.get("ssl.enabled.protocols").filter(|versions| !versions.is_empty());
    let has_newest = versions.is_none_or(|versions| lists(versions, "TLSv1.3"));
    let usable = CIPHER_SUITES
        .iter()
        .filter(|suite| lists(allowed, suite.name) && (has_newest || suite.version == TlsVersion::V1_2));
    let mut needs =
        usable.map(|suite| KeyAlgorithm::ALL.into_iter().find(|algorithm| suite.name.contains(algorithm.name())));
    let first = needs.next()?;
    first.filter(|_| needs.all(|other| other == first))
}
