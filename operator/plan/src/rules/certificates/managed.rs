//! Reads a CA from its two Secrets. If the operator manages it, also restores it, renews it when due, and plans its
//! Secrets and their events.

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::time::text_of;
use ottla_model::{ObjectKind, names};
use ottla_pki::{Authority, Carried, Cause, Certificate, FORCE_RENEW, FORCE_REPLACE, KeySize, Renewal, Role, Secret};
use ottla_vocabulary::Timestamp;

use super::loss::{self, Remains};
use super::{CaState, Certificates, algorithm, clients, renewal_settings, retained, stored, without_request};
use crate::model::{Nodes, Spec};
use crate::plan::Event;
use crate::render;
use crate::rules::Pass;

/// The interval between looks for the Secrets of a lost CA. No watch reports their return.
const LOST_POLL_MS: i64 = 15_000;

/// A CA before its renewal.
struct Found {
    authority: Authority,
    /// The Secrets with its key and its certificates.
    secrets: [Secret; 2],
    /// The certificates that the cluster still has, if the CA lacks its key or its certificate.
    remains: Option<Remains>,
}

/// Decides the state of a CA. `pods` has the generations that the pods carry.
pub(super) fn decide(
    pass: &Pass<'_>,
    spec: &Spec,
    nodes: &Nodes,
    role: Role,
    pods: Vec<Carried>,
    findings: &mut Findings,
    certificates: &mut Certificates,
) -> CaState {
    let state = match find(pass, spec, nodes, role, pods, certificates) {
        Ok(Some(found)) if spec.authority(role).is_kept => renew(pass, spec, role, found, findings, certificates),
        Ok(Some(found)) => CaState::Whole(Box::new(found.authority)),
        Ok(None) => CaState::Nothing,
        Err(why) => CaState::Broken(why),
    };
    if matches!(state, CaState::Nothing) && spec.authority(role).is_kept {
        let empty = names::authority(&spec.name, role).map(Secret::named);
        certificates.secrets.extend(empty.map(|secret| render::authority(spec, role, secret)));
    }
    state
}

/// Reads a CA, and completes it from its copy and from the Secrets of the nodes. Returns `None` while a question is open.
fn find(
    pass: &Pass<'_>,
    spec: &Spec,
    nodes: &Nodes,
    role: Role,
    pods: Vec<Carried>,
    certificates: &mut Certificates,
) -> Result<Option<Found>, String> {
    let secrets = names::authority(&spec.name, role).map(|name| stored(pass.inquiry, &name));
    let [Some(key), Some(certificate)] = secrets else { return Ok(None) };
    let (mut secrets, is_kept) = ([key?, certificate?], spec.authority(role).is_kept);
    if is_kept {
        let Some(restored) = retained::restore(pass, secrets, &mut certificates.events) else { return Ok(None) };
        secrets = restored;
    }
    let mut authority = Authority::read(role, &secrets[1], &secrets[0], pods).map_err(|fault| fault.to_string())?;
    if !is_kept || loss::is_complete(&secrets) {
        return Ok(Some(Found { authority, secrets, remains: None }));
    }
    let Some(remains) = Remains::read(pass, spec, nodes, role) else { return Ok(None) };
    // A new cluster CA without the certificates that the nodes trust would disconnect them from each other.
    if authority.trusted().next().is_none() {
        authority = authority.recovering(remains.trusted.clone());
    }
    Ok(Some(Found { authority, secrets, remains: Some(remains) }))
}

/// Applies the renewal that is due, unless it would replace a lost CA without consent.
fn renew(
    pass: &Pass<'_>,
    spec: &Spec,
    role: Role,
    Found { authority, secrets: [key, certificate], remains }: Found,
    findings: &mut Findings,
    certificates: &mut Certificates,
) -> CaState {
    let Pass { inquiry, now, .. } = *pass;
    let term = spec.authority(role).term;
    let wait_ms = if role == Role::Cluster { clients::wait_ms(pass.kafka, spec, findings) } else { 0 };
    let authority = authority.waiting_for_clients(wait_ms, term, now);
    let renewal = authority.decide_renewal(&renewal_settings(spec, role, now), now);
    let needs_key = matches!(renewal, Renewal::Create | Renewal::ReplaceKey(_));
    // A cluster that leaves cert-manager never had the key.
    let lost = remains.filter(|remains| remains.had_authority && !certificate.is_of_external());
    if needs_key
        && let Some(remains) = &lost
        && let Some(message) = remains.decide_wait(pass, spec, role)
    {
        certificates.is_due_at(Some(Timestamp(now.0 + LOST_POLL_MS)));
        return CaState::Lost(message);
    }
    let size = algorithm::size(spec, KeySize::Authority);
    let new_key = if needs_key { inquiry.private_key(&key.name, size) } else { None };
    if needs_key && new_key.is_none() {
        return CaState::Nothing;
    }
    let summary = || format!("Secret {}: {renewal}", certificate.name);
    match &renewal {
        // Warn early, while the user can still open a maintenance window.
        Renewal::Postponed(Cause::Expires(_), _) => {
            findings.warn(&Subject::Kafka, Reason::CertificateAuthority, summary());
        }
        Renewal::Unneeded | Renewal::Postponed(..) => {}
        _ => certificates.issued.push(summary()),
    }
    let was_pending = authority.has_pending_key();
    let new_key = || Ok(new_key.expect("it was asked for when a renewal needs it"));
    let authority = match authority.execute(&renewal, term, now, new_key) {
        Ok(authority) => authority.waiting_for_clients(wait_ms, term, now).without_outdated(now),
        Err(error) => {
            let message = format!("Secret {}: {error}", certificate.name);
            findings.refuse_as(&Subject::Kafka, Reason::CertificateAuthority, message);
            return CaState::Nothing;
        }
    };
    let current = authority.trusted().next();
    certificates.events.extend(current.and_then(|new| describe(&renewal, lost.is_some(), &certificate.name, new)));
    if was_pending && !authority.has_pending_key() {
        let note = format!("the new key in Secret {} signs from now on", key.name);
        let after = Some(ObjectKind::Secret.named(&key.name));
        certificates.events.push(Event { reason: "CaActivated", is_warning: false, note, after });
    }
    clients::warn(&certificate.name, &authority, findings);
    let mut secrets = [
        without_request(authority.key_secret(), &key, FORCE_REPLACE),
        without_request(authority.certificate_secret(), &certificate, FORCE_RENEW),
    ];
    secrets[1].data.extend(authority.pkcs12_entries(&certificate));
    certificates.secrets.extend(secrets.map(|secret| render::authority(spec, role, secret)));
    certificates.is_due_at(current.map(|current| term.renewal_of(current.expires)));
    certificates.is_due_at(authority.clients_until());
    CaState::Whole(Box::new(authority))
}

/// Returns the event for a renewal that has put a `new` certificate into a Secret. The first CA of a cluster has none.
fn describe(renewal: &Renewal, was_lost: bool, secret: &str, new: &Certificate) -> Option<Event> {
    let (reason, what) = match renewal {
        Renewal::Unneeded | Renewal::Postponed(..) => return None,
        Renewal::Create | Renewal::RenewCertificate(Cause::CertificateMissing) if !was_lost => return None,
        Renewal::RenewCertificate(Cause::CertificateMissing) => {
            ("CaRestored", "was lost, and has a new certificate for the same key".to_owned())
        }
        Renewal::RenewCertificate(cause) if !renewal.changes_key() => {
            ("CaRenewed", format!("has a new certificate for the same key ({cause})"))
        }
        Renewal::Create => ("CaReplaced", "has a new CA (the old one is lost)".to_owned()),
        Renewal::RenewCertificate(cause) | Renewal::ReplaceKey(cause) => {
            ("CaReplaced", format!("has a new CA ({cause})"))
        }
    };
    let note = format!("Secret {secret} {what}; it is valid until {}", text_of(new.expires));
    Some(Event { reason, is_warning: was_lost, note, after: Some(ObjectKind::Secret.named(secret)) })
}
