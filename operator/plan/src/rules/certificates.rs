//! The certificates of a cluster: its two CAs, and the certificates that the cluster CA issues to nodes and to the
//! operator. `ottla-pki` decides when each is due and what it contains. This module handles the Secrets that hold them
//! and the pods that load them.
//!
//! It takes the validated cluster and the current Secrets, and returns the wanted Secrets in write order: a CA's key,
//! its certificate, then the certificates it issued. The operator can therefore stop after any write. New keys are
//! requested through [`crate::question`], and only when one is due.
//!
//! `managed` reads and renews a CA. `clients` gives clients time to trust its new key, `retained` keeps a copy of it, and
//! `loss` waits for a lost one to be restored.
//!
//! `issue` creates node certificates, or requests them through `cert_manager`. `own` copies user-provided certificates.
//! `algorithm` chooses between RSA and ECDSA. `loaded` asks nodes which certificates they have loaded, which ends each
//! step of a renewal. `isolation` encrypts each node's key for its pod. `cluster_ca` lends the CA to the plans of other
//! resources.

mod algorithm;
pub(crate) mod cert_manager;
mod clients;
pub(crate) mod cluster_ca;
mod copied;
mod isolation;
mod issue;
pub(crate) mod loaded;
pub(crate) mod loss;
mod managed;
mod own;
mod retained;

use std::collections::BTreeMap;

use k8s_openapi::ByteString;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{self, Keys};
use ottla_model::time::text_of;
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind, window};
use ottla_pki::{Authority, Carried, RenewalSettings, Role, Secret};
use ottla_vocabulary::Timestamp;

use crate::model::{Authentication, Listeners, Nodes, Spec};
use crate::plan::{Action, Event, Wait};
use crate::question::Inquiry;
use crate::rules::{Pass, Steps, addresses, console};
use crate::world::World;

/// The wanted certificates of a cluster.
#[derive(Debug, Default)]
pub(crate) struct Certificates {
    /// The Secrets that the operator writes, in write order.
    pub(crate) secrets: Vec<Object>,
    /// The Certificate resources for cert-manager.
    pub(crate) requests: Vec<Object>,
    /// The waits for Certificates that a node or the operator still needs.
    waits: Vec<Wait>,
    /// The annotations of a pod that has loaded these Secrets: the CA generations that it trusts and uses.
    pub(crate) carried: Keys,
    /// A description of each certificate that is issued, with the reason.
    pub(crate) issued: Vec<String>,
    /// The events for the changes of the CAs.
    pub(crate) events: Vec<Event>,
    /// When certificates are due, and when waits end.
    due: Vec<Timestamp>,
}

/// The result of reading a CA.
enum CaState {
    /// Not known until a question is answered.
    Nothing,
    /// One of its Secrets cannot be read, for this reason.
    Broken(String),
    /// Its key is gone, and the operator waits for an answer to this message.
    Lost(String),
    /// The CA as stored, with any due renewal applied.
    Whole(Box<Authority>),
}

impl CaState {
    /// Returns the reason of the condition that says why the CA cannot sign.
    fn reason(&self) -> Reason {
        if matches!(self, CaState::Lost(_)) { Reason::CaLost } else { Reason::CertificateAuthority }
    }
}

/// Plans all certificates of a cluster, and closes the listeners that need an unavailable one. `record` is the one that
/// nodes keep on their volumes; `None` leaves the stored one as it is.
pub(crate) fn decide(
    pass: &Pass<'_>,
    spec: &Spec,
    nodes: &Nodes,
    mut listeners: Listeners,
    record: Option<&str>,
    findings: &mut Findings,
) -> (Listeners, Certificates, Steps) {
    let Pass { inquiry, now, .. } = *pass;
    let mut certificates = Certificates::default();
    let [cluster_ca, clients_ca] = [Role::Cluster, Role::Clients].map(|role| {
        let pods = carried_by_pods(&spec.name, role, inquiry.world);
        let carried = pods.values().copied().collect();
        let known = match &spec.authority(role).cert_manager {
            Some(manager) => {
                cert_manager::check(spec, role, manager, findings);
                cert_manager::copy_authority(spec, role, manager, carried, inquiry, now, &mut certificates)
            }
            None => managed::decide(pass, spec, nodes, role, carried, findings, &mut certificates),
        };
        if let CaState::Whole(authority) = &known {
            warn_of_trust_expiry(spec, role, authority, &pods, now, findings);
        }
        known
    });
    let fault = match &clients_ca {
        CaState::Nothing => None,
        CaState::Broken(fault) | CaState::Lost(fault) => Some(fault.clone()),
        CaState::Whole(_) if spec.clients_ca.cert_manager.is_some() => None,
        CaState::Whole(authority) => authority.signer(now).err().map(|fault| fault.to_string()),
    };
    certificates.carried = match &clients_ca {
        CaState::Whole(authority) if fault.is_none() => {
            Carried { trusts: authority.key_generation(), uses: None }.annotations(Role::Clients)
        }
        _ => remembered(spec, nodes, Role::Clients, inquiry.world),
    };
    if let Some(fault) = fault {
        let complaint = complaint(spec, Role::Clients, &fault);
        close_without_authority(spec, nodes, &mut listeners, &clients_ca, &complaint, inquiry, findings);
        findings.warn(&Subject::Kafka, clients_ca.reason(), complaint);
    }
    read_named_secrets(spec, nodes, &mut listeners, inquiry, now, findings, &mut certificates);
    let token_key = console::find_token_key(spec, nodes, inquiry);
    let holders = issue::Holders { spec, nodes, listeners: &listeners, record, token_key };
    listeners.trusted = issue::to_all(pass, &holders, &cluster_ca, &clients_ca, findings, &mut certificates);
    for pool in &nodes.pools {
        let id = isolation::decide(spec, pool, inquiry, findings, &mut certificates);
        listeners.password_ids.extend(id.map(|id| (pool.name.clone(), id)));
    }
    algorithm::check_cipher_suites(spec, &listeners, findings);
    let actions = Vec::from_iter(retained::decide(pass, spec, nodes, &mut certificates));
    let again_at = certificates.due.iter().copied().filter(|due| now < *due).min();
    let steps = Steps { actions, waits: std::mem::take(&mut certificates.waits), again_at, ..Steps::default() };
    (listeners, certificates, steps)
}

/// Reads the Secrets that listeners and the authorizer refer to. A new listener stays closed without them. If an open
/// listener would have to close, the resource is refused instead, so that a wrong name or a late Secret does not
/// disconnect clients.
fn read_named_secrets(
    spec: &Spec,
    nodes: &Nodes,
    listeners: &mut Listeners,
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    findings: &mut Findings,
    certificates: &mut Certificates,
) {
    let (closed_before, warned_before) = (listeners.awaited.len(), findings.warnings.len());
    copied::find(spec, nodes, listeners, inquiry, findings);
    own::find(spec, nodes, listeners, inquiry, now, findings, certificates);
    let mut closed = listeners.awaited.iter().skip(closed_before);
    let Some(open) = closed.find(|listener| addresses::is_configured(spec, nodes, listener, inquiry.world)) else {
        return;
    };
    let warnings = findings.warnings.extract_if(warned_before.., |warning| warning.reason == Reason::ListenerNotOpened);
    let faults: Vec<String> = warnings.map(|warning| warning.message).collect();
    // Each warning begins with an outcome that no longer applies.
    let faults: Vec<&str> = faults.iter().filter_map(|text| text.split_once(": ")).map(|(_, fault)| fault).collect();
    let message =
        format!("{}; nothing is changed until then, so that listener {} stays open", faults.join("; "), open.name);
    findings.refuse_as(&Subject::Kafka, Reason::InvalidResource, message);
}

/// Returns the generations of an authority that each pod of a cluster is known to have loaded.
pub(crate) fn carried_by_pods<'a>(cluster: &str, role: Role, world: &'a World) -> BTreeMap<&'a str, Carried> {
    let pods = world.pods_of(cluster);
    pods.map(|(name, pod)| (name, Carried::read(role, &pod.annotations()))).collect()
}

/// Closes listeners with TLS client authentication if no clients CA is available to verify users.
fn close_without_authority(
    spec: &Spec,
    nodes: &Nodes,
    listeners: &mut Listeners,
    clients_ca: &CaState,
    problem: &str,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) {
    let is_known = |secret: String| {
        stored(inquiry, &secret)
            .is_none_or(|found| found.is_ok_and(|found| found.data.contains_key(names::CLIENTS_TRUSTSTORE)))
    };
    let mut brokers = nodes.pools.iter().filter(|pool| pool.is_broker);
    let is_trusted = match clients_ca {
        CaState::Whole(authority) if authority.trusted().next().is_some() => true,
        _ => brokers.all(|pool| is_known(names::pool_certificates(&spec.name, &pool.name))),
    };
    listeners.keep_open(|listener| {
        let is_open = is_trusted || listener.authentication != Authentication::Tls;
        if !is_open {
            let path = listener.path.field("authentication").field("type");
            let message = format!(
                "listener {} is not opened: {path} is tls, and the certificates of users cannot be checked: {problem}",
                listener.name
            );
            findings.warn(&Subject::Kafka, Reason::ListenerNotOpened, message);
        }
        is_open
    });
}

/// Warns before the previous certificate of an authority expires while some pods have not loaded the new one.
fn warn_of_trust_expiry(
    spec: &Spec,
    role: Role,
    authority: &Authority,
    pods: &BTreeMap<&str, Carried>,
    now: Timestamp,
    findings: &mut Findings,
) {
    let Some(at) = authority.trust_ends_at(spec.authority(role).term, now) else { return };
    let behind = pods.iter().filter(|(_, carried)| !authority.is_trusted_by(carried)).map(|(name, _)| *name);
    let behind = behind.collect::<Vec<_>>().join(", ");
    if behind.is_empty() {
        return;
    }
    let message = format!(
        "{}: the CA has a new key that these pods have not taken up yet: {behind}; if that is still so when the previous \
         certificate expires at {}, connections will be refused; see their logs, or delete these pods one by one",
        field(role),
        text_of(at)
    );
    findings.warn(&Subject::Kafka, Reason::CertificateAuthority, message);
}

/// Clears a request annotation in the write that fulfils it; otherwise a crash between two writes would fulfil it
/// twice.
///
/// Server-side apply can overwrite a user's annotation but cannot remove it. So it is first set to `false`, which makes
/// the operator its owner, and the next plan removes it.
pub(crate) fn without_request(mut secret: Secret, stored: &Secret, request: &str) -> Secret {
    let is_open = secret.annotations.remove(request).is_some();
    if !is_open && names::is_true(stored.annotations.get(request).map(String::as_str)) {
        secret.annotations.insert(request.to_owned(), "false".to_owned());
    }
    secret
}

/// Returns the CA annotations of the current pod template. They stay unchanged while a CA cannot be read.
fn remembered(spec: &Spec, nodes: &Nodes, role: Role, world: &World) -> Keys {
    let set = nodes.pools.iter().find_map(|pool| world.stateful_set(&names::pool(&spec.name, &pool.name)));
    set.map(|set| Carried::read(role, &set.template().annotations()).annotations(role)).unwrap_or_default()
}

impl Certificates {
    fn is_due_at(&mut self, time: Option<Timestamp>) {
        self.due.extend(time);
    }
}

/// Returns the renewal settings that apply now.
fn renewal_settings(spec: &Spec, role: Role, now: Timestamp) -> RenewalSettings {
    let authority = spec.authority(role);
    let window_open = window::allows_maintenance(&spec.maintenance, now);
    RenewalSettings { term: authority.term, policy: authority.policy, window_open }
}

/// Returns the message for a CA that cannot be used.
fn complaint(spec: &Spec, role: Role, fault: &str) -> String {
    let (field, wanted) = (field(role), spec.authority(role));
    match wanted.is_kept {
        _ if wanted.cert_manager.is_some() => format!("{field}.certManager.caCert cannot be used: {fault}"),
        true => fault.to_owned(),
        false => format!("{field}.generateCertificateAuthority is false, and the CA cannot be used: {fault}"),
    }
}

/// Returns the path of the field that configures a CA.
fn field(role: Role) -> &'static str {
    match role {
        Role::Cluster => "spec.clusterCa",
        Role::Clients => "spec.clientsCa",
    }
}

/// Returns a stored Secret (empty if it does not exist), or why it cannot be read. Returns `None` while the question is
/// open.
pub(crate) fn stored(inquiry: &Inquiry<'_>, name: &str) -> Option<Result<Secret, String>> {
    // No Secret has such a name, and it must not become part of a URL.
    if !names::is_valid(name) {
        return Some(Ok(Secret::named(name)));
    }
    let key = ObjectKind::Secret.named(name);
    let body = inquiry.object(&key);
    if let Some(why) = inquiry.world.why_unreadable(&key) {
        return Some(Err(format!("{key} cannot be read: {why}")));
    }
    if !inquiry.world.knows(&key) {
        return None;
    }
    Some(secret(name, body))
}

/// Deletes the Secrets that a pool still has.
pub(crate) fn delete_of_pool(cluster: &str, pool: &str, inquiry: &Inquiry<'_>) -> Vec<Action> {
    let delete = |name: String| {
        let key = ObjectKind::Secret.named(name);
        let found = inquiry.object(&key).map(Meta::of).filter(|found| found.has_our_labels(cluster))?;
        Some(Action::Delete { key, uid: found.uid().to_owned() })
    };
    names::pool_secrets(cluster, pool).into_iter().filter_map(delete).collect()
}

/// Decodes a Secret. The result is empty if the Secret does not exist.
pub(crate) fn secret(name: &str, body: Option<&serde_json::Value>) -> Result<Secret, String> {
    let Some(body) = body else { return Ok(Secret::named(name)) };
    let data: Option<BTreeMap<String, ByteString>> = serde_json::from_value(body["data"].clone())
        .map_err(|error| format!("Secret {name} cannot be read: its data is not base64 ({error})"))?;
    let data = data.unwrap_or_default().into_iter().map(|(entry, value)| (entry, value.0)).collect();
    Ok(Secret { name: name.to_owned(), annotations: Meta::of(body).annotations(), data })
}
