//! Certificate authorities, and the windows in which their certificates are renewed.

use ottla_crds::raw::Kafka;
use ottla_model::document::Place;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::window::Window;
use ottla_pki::{Policy, Term};
use serde_json::json;

use crate::model::{Authority, CertManager, KeyAlgorithm};
use crate::release::{Change, Release};
use crate::rules::Pass;

/// Strimzi's defaults.
const VALIDITY_DAYS: u32 = 365;
const RENEWAL_DAYS: u32 = 30;

/// Reads `clusterCa` or `clientsCa`.
pub(crate) fn read(place: &Place<'_>, findings: &mut Findings) -> Authority {
    let place = place.enter();
    let days = |name: &str, default: u32| match place.field(name).whole() {
        // A value that overflows is too large anyway.
        Some(days) => u32::try_from(days).unwrap_or(u32::MAX),
        None => default,
    };
    let (validity_days, mut renewal_days) = (days("validityDays", VALIDITY_DAYS), days("renewalDays", RENEWAL_DAYS));
    // Strimzi accepts this, and renews the certificates in every reconciliation.
    if (2..=renewal_days).contains(&validity_days) {
        let (path, instead) = (place.path().field("renewalDays"), validity_days.div_ceil(3));
        let message = format!(
            "{path} must be less than validityDays (got {renewal_days} and {validity_days}); {instead} is used"
        );
        findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
        renewal_days = instead;
    }
    let term = Term::new(validity_days, renewal_days).unwrap_or_else(|error| {
        findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, format!("{}.{error}", place.path()));
        Term::new(VALIDITY_DAYS, RENEWAL_DAYS).expect("the defaults go together")
    });
    let flag = |name: &str| place.field(name).flag().unwrap_or(true);
    let is_external = matches!(place.field("type").text(), Some("cert-manager" | "cert-manager.io"));
    Authority {
        cert_manager: is_external.then(|| cert_manager(&place, findings)).flatten(),
        is_kept: flag("generateCertificateAuthority"),
        is_owned: flag("generateSecretOwnerReference"),
        is_retained: place.field("generateSecretOwnerReference").flag() != Some(true),
        term,
        policy: match place.field("certificateExpirationPolicy").text() {
            Some("replace-key") => Policy::ReplaceKey,
            _ => Policy::RenewCertificate,
        },
    }
}

/// Reads the `certManager` section of a CA of that type.
fn cert_manager(authority: &Place<'_>, findings: &mut Findings) -> Option<CertManager> {
    let when = format!("when {} is cert-manager", authority.path().field("type"));
    let generate = authority.field("generateCertificateAuthority");
    if generate.flag() != Some(false) {
        findings.refuse(&Subject::Kafka, generate.path(), format!("must be false {when}"));
    }
    let policy = authority.field("certificateExpirationPolicy");
    if policy.is_present() {
        findings.warn(&Subject::Kafka, Reason::UnsupportedFields, format!("{} has no effect {when}", policy.path()));
    }
    let place = authority.field("certManager").enter();
    let (issuer, bundle) = (place.field("issuerRef").enter(), place.field("caCert").enter());
    let [name, secret, entry] =
        [issuer.field("name"), bundle.field("secretName"), bundle.field("certificate")].map(|field| {
            let text = field.text().filter(|text| !text.is_empty());
            if text.is_none() {
                findings.refuse(&Subject::Kafka, field.path(), format!("is required {when}"));
            }
            text.map(str::to_owned)
        });
    let kind = issuer.field("kind").text().unwrap_or("Issuer");
    let group = issuer.field("group").text().unwrap_or("cert-manager.io");
    Some(CertManager { issuer: json!({"name": name?, "kind": kind, "group": group}), secret: secret?, entry: entry? })
}

/// Reads the key algorithm. An invalid value is refused, because falling back to RSA would replace the keys of all
/// nodes.
pub(super) fn key_algorithm(kafka: &Kafka, findings: &mut Findings) -> Option<KeyAlgorithm> {
    let text = kafka.annotation(names::KEY_ALGORITHM)?;
    let found = KeyAlgorithm::ALL.into_iter().find(|algorithm| algorithm.name().eq_ignore_ascii_case(text));
    if found.is_none() {
        let message = format!("annotation {}: must be RSA or ECDSA (got \"{text}\")", names::KEY_ALGORITHM);
        findings.refuse_as(&Subject::Kafka, Reason::InvalidAnnotation, message);
    }
    found
}

/// Returns whether the nodes' keys are encrypted for their pods. A process on a machine is given only its own anyway.
pub(super) fn isolates_keys(pass: &Pass<'_>, release: &Release, findings: &mut Findings) -> bool {
    let value = pass.kafka.annotation(names::ISOLATE_KEYS);
    if let Some(text) = value.filter(|_| !names::is_true(value) && !names::is_false(value)) {
        let message = format!("annotation {}: must be true or false (got {text:?})", names::ISOLATE_KEYS);
        findings.refuse_as(&Subject::Kafka, Reason::InvalidAnnotation, message);
    }
    let is_mandatory = release.has(Change::IsolatedKeys);
    if is_mandatory && names::is_false(value) {
        let message = format!(
            "annotation {}: has no effect in release {}, which always isolates the keys (got false); remove it",
            names::ISOLATE_KEYS,
            release.version
        );
        findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
    }
    (is_mandatory || names::is_true(value)) && pass.world.platform.machine().is_none()
}

/// Reads `maintenanceTimeWindows`. An invalid window never opens, as in Strimzi, but here the user gets a warning.
pub(crate) fn maintenance(place: &Place<'_>, findings: &mut Findings) -> Vec<Window> {
    let read = |element: Place<'_>| {
        let text = element.text()?;
        Some(Window::read(text).unwrap_or_else(|error| {
            let message = format!(
                "{} is \"{text}\", and never opens, because {error}; write it as \"* * 1-2 * * ?\" for 01:00 to 03:00 UTC",
                element.path()
            );
            findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
            Window::never()
        }))
    };
    place.elements().into_iter().filter_map(read).collect()
}
