//! The time that clients get to trust the new key of the cluster CA before it signs.
//!
//! Clients cannot be asked as nodes can, so this is a plain wait. It is a warning and no [`Wait`](crate::plan::Wait),
//! because it must hold up neither other changes nor the scripts that wait for them.

use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::time::text_of;
use ottla_pki::{Authority, Role};

use crate::model::{Authentication, Spec};

/// Annotation that users set on a cluster: the wait in seconds.
const SECONDS: &str = "ottla.io/ca-trust-seconds";
/// Mounted Secrets need minutes, but most clients read them only at startup, and people have to restart those.
const SECONDS_DEFAULT: i64 = 24 * 60 * 60;
/// A year, the default validity of a CA.
const SECONDS_MAX: i64 = 365 * SECONDS_DEFAULT;

/// Returns whether clients may depend on a CA. A listener with its own certificate counts, because it makes a registry
/// take one from the cluster CA.
pub(super) fn depend_on(spec: &Spec, role: Role) -> bool {
    spec.draft.listeners.iter().any(|listener| match role {
        Role::Cluster => listener.has_tls,
        Role::Clients => listener.authentication == Authentication::Tls,
    })
}

/// Returns the length of the wait.
pub(super) fn wait_ms(kafka: &Kafka, spec: &Spec, findings: &mut Findings) -> i64 {
    let mut seconds = SECONDS_DEFAULT;
    if let Some(text) = kafka.annotation(SECONDS) {
        if let Ok(given @ 0..=SECONDS_MAX) = text.trim().parse::<i64>() {
            seconds = given;
        } else {
            let message = format!(
                "the annotation {SECONDS} must be a number of seconds from 0 to {SECONDS_MAX} (got {text:?}); \
                 {SECONDS_DEFAULT} applies until it is corrected"
            );
            findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
        }
    }
    if depend_on(spec, Role::Cluster) { seconds * 1000 } else { 0 }
}

/// Says when the wait ends, and what to do until then. `secret` has the certificates of the CA.
pub(super) fn warn(secret: &str, authority: &Authority, findings: &mut Findings) {
    let Some(until) = authority.clients_until() else { return };
    let message = format!(
        "Secret {secret} has a new CA, from which nodes get their certificates at {}: give both certificates in its \
         ca.crt to all TLS clients before then, or annotate the Kafka with {SECONDS}=0 to go on at once",
        text_of(until)
    );
    findings.warn(&Subject::Kafka, Reason::CaChanging, message);
}
