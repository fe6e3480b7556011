//! Certificates signed by a cert-manager issuer. The operator requests them, verifies them, and copies them into its
//! own Secrets.
//!
//! Nodes never mount cert-manager's Secrets, so a certificate reaches them only when all of them trust its CA. See
//! docs/internals/design/security.md#cert-manager-and-ecdsa.

use std::collections::BTreeSet;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::time::{text_of, time_of};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind, names};
use ottla_pki::{Authority, Carried, Identity, Phase, Role, Secret, Term, Wanted};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use super::{CaState, Certificates, field, stored};
use crate::model::{CertManager, Spec};
use crate::plan::Wait;
use crate::question::Inquiry;
use crate::render;

/// The time after which an issuance is overdue. Most issuers take seconds, and cert-manager retries a failure after an hour.
const ISSUANCE_MS_MAX: i64 = 3_600_000;

/// The certificate that a node, or the operator, needs from cert-manager.
pub(super) struct Request<'a> {
    /// The name of the Certificate.
    pub(super) holder: &'a str,
    pub(super) wanted: &'a Wanted,
    pub(super) term: Term,
    /// The certificate that the holder has now.
    pub(super) held: Option<Identity>,
}

/// Checks that a cert-manager CA can work in this cluster.
pub(super) fn check(spec: &Spec, role: Role, manager: &CertManager, findings: &mut Findings) {
    let field = field(role);
    if names::authority(&spec.name, role)[1] == manager.secret {
        let message = format!(
            "{field}.certManager.caCert.secretName: must not be the Secret that the operator writes (got {}); use another name",
            manager.secret
        );
        findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
    }
    if spec.platform.machine().is_none() {
        return;
    }
    if role == Role::Clients {
        let message = format!(
            "{field}.certManager.issuerRef has no effect without Kubernetes: brokers trust caCert, but users get no \
             certificates; give KafkaUsers the type tls-external"
        );
        findings.warn(&Subject::Kafka, Reason::UnsupportedFields, message);
    } else {
        let message =
            format!("{field}.type: cert-manager needs Kubernetes; remove {field} to run the cluster on this machine");
        findings.refuse_as(&Subject::Kafka, Reason::NotSupported, message);
    }
}

/// Reads the CA certificates of the issuer, and plans their copy in the Secret where clients expect them.
pub(super) fn copy_authority(
    spec: &Spec,
    role: Role,
    manager: &CertManager,
    pods: Vec<Carried>,
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    certificates: &mut Certificates,
) -> CaState {
    let [_, name] = names::authority(&spec.name, role);
    let (copy, bundle) = match (stored(inquiry, &name), stored(inquiry, &manager.secret)) {
        (Some(Ok(copy)), Some(Ok(bundle))) => (copy, bundle),
        (Some(Err(why)), _) | (_, Some(Err(why))) => return CaState::Broken(why),
        _ => return CaState::Nothing,
    };
    match Authority::external(role, &copy, (&bundle, &manager.entry), pods, now) {
        Ok(authority) => {
            let mut secret = authority.certificate_secret();
            secret.data.extend(authority.pkcs12_entries(&copy));
            certificates.secrets.push(render::authority(spec, role, secret));
            CaState::Whole(Box::new(authority))
        }
        Err(fault) => CaState::Broken(fault.to_string()),
    }
}

impl Request<'_> {
    /// Returns the certificate that cert-manager has issued if it is usable now, and otherwise the current one.
    pub(super) fn collect(
        self,
        authority: Option<&Authority>,
        inquiry: &Inquiry<'_>,
        now: Timestamp,
        findings: &mut Findings,
        certificates: &mut Certificates,
    ) -> Option<Identity> {
        let Request { holder, wanted, term, held } = self;
        let key = ObjectKind::Certificate.named(holder);
        let certificate = inquiry.object(&key);
        let issuance_failure = certificate.and_then(|body| failure(body).or_else(|| delay(body, now)));
        if let Some(why) = inquiry.world.why_unreadable(&key) {
            // Report it once: the reason is the same for all holders.
            if certificates.requests.len() == 1 {
                let message = format!(
                    "spec.clusterCa.type is cert-manager, but its Certificates cannot be read: {why}; install cert-manager, and set \
                     certManager: true in the operator's chart"
                );
                findings.refuse_as(&Subject::Kafka, Reason::CertificateAuthority, message);
            }
            return held;
        }
        let Some(secret) = stored(inquiry, &names::issued_secret(holder)) else { return held };
        check_target(holder, certificate.is_some(), inquiry, findings);
        let Some(authority) = authority else { return held };
        let issued = secret.and_then(|secret| read(&secret, authority, wanted, now));
        let reasons: Vec<&str> =
            issued.as_ref().err().into_iter().chain(&issuance_failure).map(String::as_str).collect();
        let why = reasons.join("; ");
        let is_awaited = held.is_none() || (certificate.is_some_and(is_issuing) && issued.is_err());
        if !is_awaited && !why.is_empty() {
            let message = format!(
                "spec.clusterCa.certManager: {key} is not up to date, so the previous certificate stays: {why}"
            );
            findings.warn(&Subject::Kafka, Reason::CertificateAuthority, message);
        }
        let Ok(issued) = issued else {
            certificates.waits.extend(is_awaited.then(|| Wait::Issued(holder.to_owned(), why)));
            return held;
        };
        if let Some(expiry) = authority.expiring_signer(&issued, term, now) {
            let message = format!(
                "spec.clusterCa.certManager: {key} becomes unusable when {expiry}; renew the CA, keep caCert up to date, and run \
                 cmctl renew {holder}"
            );
            findings.warn(&Subject::Kafka, Reason::CertificateAuthority, message);
        }
        if authority.phase() == Phase::Trust && held.as_ref().is_some_and(|held| now < held.chain[0].expires) {
            return held;
        }
        if held.is_none_or(|held| held.chain != issued.chain) {
            certificates.issued.push(format!("a new certificate for {holder} because cert-manager has issued one"));
        }
        Some(issued)
    }
}

/// Returns the annotation of the operator's Secret that lists all Certificates. Unwanted ones are read so that the plan
/// prunes them, and leave the list once they are gone.
pub(super) fn remember(requests: &[Object], present: &Secret, inquiry: &Inquiry<'_>) -> Option<(String, String)> {
    let earlier =
        present.annotations.get(names::REQUESTED_CERTIFICATES).into_iter().flat_map(|list| list.split_terminator(','));
    let existing = earlier.filter(|name| inquiry.object(&ObjectKind::Certificate.named(*name)).is_some());
    let all: BTreeSet<&str> = requests.iter().map(|request| request.key.name.as_str()).chain(existing).collect();
    (!all.is_empty()).then(|| (names::REQUESTED_CERTIFICATES.to_owned(), Vec::from_iter(all).join(",")))
}

/// Refuses a new Certificate whose Secret belongs to a KafkaUser or another resource. cert-manager would add the holder's
/// key to it, whoever owns it.
fn check_target(holder: &str, is_requested: bool, inquiry: &Inquiry<'_>, findings: &mut Findings) {
    let key = ObjectKind::Secret.named(names::issued_secret(holder));
    let Some(body) = inquiry.world.get(&key) else { return };
    // A Secret from which a user borrows its password may have no labels.
    if !Meta::of(body).is_of_other_kind() && body["data"]["password"].is_null() {
        return;
    }
    let message = format!(
        "spec.clusterCa.certManager: {key} is for the private key of {holder}, but a KafkaUser or another resource uses it; \
         rename that resource, and delete the Secret"
    );
    if is_requested {
        // A refusal would not take the key back, and would stop the renewals of all nodes.
        let message = format!("{message}. Its readers may have the key already, so change the CA too");
        findings.warn(&Subject::Kafka, Reason::CertificateAuthority, message);
    } else {
        findings.refuse_as(&Subject::Kafka, Reason::CertificateAuthority, message);
    }
}

fn read(secret: &Secret, authority: &Authority, wanted: &Wanted, now: Timestamp) -> Result<Identity, String> {
    if secret.data.is_empty() {
        return Err(format!("Secret {} does not exist yet", secret.name));
    }
    let issued = Identity::read_pair(secret, "tls.crt", "tls.key").map_err(|fault| fault.to_string())?;
    authority
        .accept(issued, wanted, now)
        .map_err(|unusable| format!("Secret {}, entry tls.crt: {unusable}", secret.name))
}

/// Returns why cert-manager does not issue a Certificate. After a failed renewal it is still `Ready`, and `Issuing` is false.
pub(crate) fn failure(certificate: &Value) -> Option<String> {
    // With cert-manager's feature gate ServerSideApply, `Issuing` is also false after a success.
    let failed = |kind: &str| {
        Meta::of(certificate).status().condition(kind).filter(|found| found.is_false() && found.reason() != "Issued")
    };
    // During an issuance, `Ready` only says why it was started.
    let found = failed("Issuing").or(failed("Ready").filter(|_| !is_issuing(certificate)))?;
    Some(format!("cert-manager says: {}", found.message()?))
}

/// Describes an issuance that is overdue. A Certificate shows no failure while cert-manager is down, or while its request
/// waits for an issuer or for approval.
pub(crate) fn delay(certificate: &Value, now: Timestamp) -> Option<String> {
    let renewal = time_of(&certificate["status"]["renewalTime"]);
    let begin = Meta::of(certificate).status().since("Issuing").filter(|_| is_issuing(certificate));
    let due = renewal.into_iter().chain(begin).min()?;
    (due.0 + ISSUANCE_MS_MAX < now.0).then(|| {
        let due = text_of(due);
        format!("its issuance has been due since {due}; check that cert-manager runs, and read the status of its CertificateRequest")
    })
}

fn is_issuing(certificate: &Value) -> bool {
    Meta::of(certificate).status().holds("Issuing")
}
