//! Decides whether a CA whose key is gone is replaced now, or waits for the user to restore it.
//!
//! A new CA locks out every client that does not learn of it, so the cluster keeps its certificates as long as they are
//! of use. The wait ends with consent, before a certificate expires, and if a node cannot start.

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{Condition, Part, Status};
use ottla_model::finding::Reason;
use ottla_model::time::text_of;
use ottla_model::view::Pod;
use ottla_model::{condition, names};
use ottla_pki::{Carried, Certificate, Role, Secret};
use ottla_vocabulary::Timestamp;

use super::{clients, remembered, stored};
use crate::model::{Nodes, Pool, Spec};
use crate::plan::{Event, Plan};
use crate::rules::Pass;

/// Annotation that users set on a cluster: the lost CAs that may be replaced. Each is named with the generation of its
/// key, so that a forgotten annotation is no consent to a later loss.
const CONSENT: &str = "ottla.io/replace-lost-ca";
/// The longest wait if the expiry of some certificate is unknown, or the operator has none. Messages call it a day.
const BLIND_MS_MAX: i64 = 24 * 60 * 60 * 1000;
/// The entries without which the two Secrets of a CA are lost.
pub(super) const ENTRIES: [&str; 2] = ["ca.key", names::TRUSTSTORE];

/// What a cluster still has of a CA.
pub(super) struct Remains {
    /// Whether the cluster had a CA before. A new cluster has lost nothing.
    pub(super) had_authority: bool,
    /// The certificates of the CA that the nodes trust.
    pub(super) trusted: Vec<Certificate>,
    /// The generation of its key.
    generation: u32,
    /// Whether the cluster can serve without a new CA.
    can_wait: bool,
    /// Whether the certificates of the operator or of an existing pool are missing as well.
    lacks_certificates: bool,
    /// The certificates of the nodes and of the operator.
    issued: Vec<Certificate>,
}

/// Returns whether the two Secrets of a CA have its key and its certificate.
pub(super) fn is_complete(secrets: &[Secret; 2]) -> bool {
    secrets.iter().zip(ENTRIES).all(|(secret, entry)| secret.data.contains_key(entry))
}

impl Remains {
    /// Reads the Secrets of the pools and of the operator. Returns `None` while a question is open.
    pub(super) fn read(pass: &Pass<'_>, spec: &Spec, nodes: &Nodes, role: Role) -> Option<Remains> {
        let Pass { world, inquiry, .. } = *pass;
        let read = |name: String| stored(inquiry, &name).map(Result::unwrap_or_default);
        let of_pool = |pool: &Pool| read(names::pool_certificates(&spec.name, &pool.name));
        let (of_pools, of_operator) =
            (Vec::from_iter(nodes.pools.iter().map(of_pool)), read(names::operator_certificates(&spec.name)));
        let (of_pools, of_operator) = (of_pools.into_iter().collect::<Option<Vec<Secret>>>()?, of_operator?);
        let pools = || nodes.pools.iter().zip(&of_pools);

        let entry = if role == Role::Cluster { names::TRUSTSTORE } else { names::CLIENTS_TRUSTSTORE };
        let mut trusted = Vec::new();
        for certificate in of_pools.iter().flat_map(|secret| certificates_in(secret, entry)) {
            if !trusted.contains(&certificate) {
                trusted.push(certificate);
            }
        }
        let mut issued = certificates_in(&of_operator, &format!("{}.crt", names::OPERATOR_IDENTITY));
        for (pool, secret) in pools() {
            issued.extend(pool.nodes.iter().flat_map(|node| certificates_in(secret, &names::keystore(&node.pod))));
        }

        let has_run = |pool: &Pool| {
            let is_of_pool = |claim: &str| pool.nodes.iter().any(|node| names::is_claim_of(claim, &node.pod));
            world.stateful_set(&names::pool(&spec.name, &pool.name)).is_some()
                || world.claims().any(|(claim, _)| is_of_pool(claim))
        };
        let bare = Vec::from_iter(pools().filter(|(pool, secret)| secret.data.is_empty() && has_run(pool)));
        let is_up = |pool: &Pool| pool.nodes.iter().all(|node| world.pod(&node.pod).is_some_and(Pod::is_up));
        let can_wait = match role {
            // A running node keeps its certificate in memory, but no pod starts without its Secret.
            Role::Cluster => nodes.pools.iter().any(has_run) && bare.iter().all(|(pool, _)| is_up(pool)),
            // Otherwise the listeners that verify users would be closed.
            Role::Clients => pools().all(|(pool, secret)| !pool.is_broker || secret.data.contains_key(entry)),
        };
        let generation = Carried::read(role, &remembered(spec, nodes, role, world)).trusts;
        let has_data = world.claims().any(|(_, claim)| {
            claim.has_our_labels(&spec.name) && claim.annotation(names::FOUNDED).is_some_and(|text| text != "false")
        });
        let had_authority = generation.is_some() || !trusted.is_empty() || has_data;
        let lacks_certificates = !bare.is_empty() || of_operator.data.is_empty();
        let generation = generation.unwrap_or_default();
        Some(Remains { had_authority, trusted, generation, can_wait, lacks_certificates, issued })
    }

    /// Returns the message with which the operator waits, or `None` if the CA is replaced now.
    pub(super) fn decide_wait(&self, pass: &Pass<'_>, spec: &Spec, role: Role) -> Option<String> {
        let [key, _] = names::authority(&spec.name, role);
        let lost = format!("{key}-v{}", self.generation);
        let has_consent =
            pass.kafka.annotation(CONSENT).is_some_and(|list| list.split(',').any(|name| name.trim() == lost));
        if has_consent || !self.can_wait || !clients::depend_on(spec, role) {
            return None;
        }
        let (deadline, when) = if role == Role::Cluster && !self.lacks_certificates {
            let due = spec.cluster_ca.term.renewal_of(self.first_expiry()?);
            (due, format!("at {}", text_of(due)))
        } else {
            // The message has no time, because a changed message would get a new `lastTransitionTime`.
            let is_report = |old: &&Condition| old.message().is_some_and(|message| message.contains(&lost));
            let since = pass.kafka.status.conditions().iter().filter(is_report).filter_map(condition::since).min();
            (Timestamp(since.unwrap_or(pass.now).0 + BLIND_MS_MAX), "a day after this report".to_owned())
        };
        if deadline <= pass.now {
            return None;
        }
        let (name, effect) = match role {
            Role::Cluster => ("cluster", "which all TLS clients must then trust"),
            Role::Clients => ("clients", "which gives all users new certificates"),
        };
        Some(format!(
            "the {name} CA is lost, so it issues no certificates: restore {} from a backup, or annotate the Kafka with \
             {CONSENT}={lost} to accept a new CA, {effect}; without an answer it is replaced {when}, or when a node cannot start \
             without it",
            self.missing(pass, spec, role)
        ))
    }

    /// Returns when the first certificate of a node or the operator expires, or the CA that has signed it.
    fn first_expiry(&self) -> Option<Timestamp> {
        let end = |own: &Certificate| {
            let issuers = self.trusted.iter().filter(|issuer| own.is_signed_by(issuer));
            issuers.map(|issuer| issuer.expires).max().unwrap_or(own.expires).min(own.expires)
        };
        self.issued.iter().map(end).min()
    }

    /// Names the Secrets to restore. If the nodes' Secrets are gone, the clients CA cannot wait by itself, so its
    /// Secrets are named too.
    fn missing(&self, pass: &Pass<'_>, spec: &Spec, role: Role) -> String {
        let is_named = |other: &Role| *other == role || (self.lacks_certificates && spec.authority(*other).is_kept);
        let roles = [Role::Cluster, Role::Clients].into_iter().filter(is_named);
        let secrets = roles.flat_map(|role| names::authority(&spec.name, role).into_iter().zip(ENTRIES));
        let is_missing = |(name, entry): &(String, &str)| {
            stored(pass.inquiry, name).and_then(Result::ok).is_some_and(|secret| !secret.data.contains_key(*entry))
        };
        Vec::from_iter(secrets.filter(is_missing).map(|(name, _)| format!("Secret {name}"))).join(" and ")
    }
}

/// Adds an event for each loss that a plan's status reports for the first time.
pub(crate) fn announce(plan: &mut Plan, pass: &Pass<'_>) {
    let losses = |conditions: &[Condition]| {
        let losses = conditions.iter().filter(|condition| condition.reason() == Reason::CaLost.name());
        let mut messages = Vec::from_iter(losses.filter_map(Condition::message).map(str::to_owned));
        messages.dedup();
        messages
    };
    let (known, planned) = (losses(pass.kafka.status.conditions()), KafkaStatus::decode(&plan.status));
    for note in losses(planned.conditions()).into_iter().filter(|message| !known.contains(message)) {
        plan.events.push(Event { reason: Reason::CaLost.name(), is_warning: true, note, after: None });
    }
}

fn certificates_in(secret: &Secret, entry: &str) -> Vec<Certificate> {
    secret.data.get(entry).and_then(|text| Certificate::read_all(text).ok()).unwrap_or_default()
}
