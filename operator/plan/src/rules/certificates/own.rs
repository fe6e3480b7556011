//! User-provided certificates for individual listeners. They are read from the cluster's namespace and copied into the
//! nodes' Secret, so that a renewed certificate reaches running nodes.
//!
//! An unusable certificate affects only its listener: the listener keeps its previous certificate, or stays closed if
//! it has none.

use std::collections::BTreeSet;

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;
use ottla_model::time::text_of;
use ottla_pki::{Certificate, Identity, Name};
use ottla_vocabulary::Timestamp;

use super::{Certificates, stored};
use crate::model::{Listener, Listeners, Nodes, OwnCertificate, Spec};
use crate::question::Inquiry;
use crate::rules::addresses;

/// The maximum number of hosts in a warning. A few are enough to show the problem.
const HOSTS_LISTED_MAX: usize = 3;

/// Finds the certificates, and closes the listeners that have none.
pub(super) fn find(
    spec: &Spec,
    nodes: &Nodes,
    listeners: &mut Listeners,
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    findings: &mut Findings,
    certificates: &mut Certificates,
) {
    let brokers = nodes.pools.iter().filter(|pool| pool.is_broker);
    let copies: Vec<String> = brokers.map(|pool| names::pool_certificates(&spec.name, &pool.name)).collect();
    listeners.keep_open(|listener| {
        let entry = names::listener_keystore(&listener.name, listener.port);
        let Some(own) = &mut listener.own_certificate else { return true };
        let fault = match read(own, inquiry, now) {
            // The question is open.
            None => return true,
            Some(Ok(identity)) => {
                certificates.is_due_at(Some(identity.chain[0].expires));
                own.identity = Some(identity);
                return true;
            }
            Some(Err(fault)) => fault,
        };
        own.identity = copies.iter().find_map(|secret| copied(secret, &entry, inquiry));
        let path = listener.path.field("configuration").field("brokerCertChainAndKey");
        let (reason, outcome) = match own.identity {
            Some(_) => (Reason::ListenerIncomplete, "keeps the certificate that it has"),
            None => (Reason::ListenerNotOpened, "is not opened"),
        };
        findings.warn(&Subject::Kafka, reason, format!("listener {} {outcome}: {path} names {fault}", listener.name));
        own.identity.is_some()
    });
    listeners.open.iter().for_each(|listener| check_names(spec, nodes, listener, findings));
}

/// Warns if a certificate does not cover the advertised hosts. Most clients would reject it.
fn check_names(spec: &Spec, nodes: &Nodes, listener: &Listener, findings: &mut Findings) {
    let Some(own) = &listener.own_certificate else { return };
    let Some(identity) = &own.identity else { return };
    let hosts: BTreeSet<String> = nodes.brokers().flat_map(|node| addresses::hosts(spec, listener, node)).collect();
    let mut missing: Vec<&str> =
        hosts.iter().filter(|host| !is_for(&identity.chain[0], host)).map(String::as_str).collect();
    if missing.is_empty() {
        return;
    }
    missing.truncate(HOSTS_LISTED_MAX);
    let message = format!(
        "listener {}: clients connect to {}, for which the certificate in Secret {}, entry {}, is not valid; store one that \
         lists these hosts, or a name such as *.example.com that covers them",
        listener.name,
        missing.join(", "),
        own.secret,
        own.certificate
    );
    findings.warn(&Subject::Kafka, Reason::ListenerIncomplete, message);
}

/// Returns whether a certificate is valid for a host. A wildcard matches one label.
fn is_for(certificate: &Certificate, host: &str) -> bool {
    let covers = |name: &Name| match name {
        Name::Address(address) => host.parse() == Ok(*address),
        Name::Dns(name) => match name.strip_prefix("*.") {
            Some(domain) => host.split_once('.').is_some_and(|(_, rest)| rest.eq_ignore_ascii_case(domain)),
            None => name.eq_ignore_ascii_case(host),
        },
    };
    certificate.names.iter().any(covers)
}

/// Reads a certificate and its key. The error says what is wrong and how to fix it.
fn read(own: &OwnCertificate, inquiry: &Inquiry<'_>, now: Timestamp) -> Option<Result<Identity, String>> {
    let secret = match stored(inquiry, &own.secret)? {
        Ok(secret) => secret,
        Err(why) => return Some(Err(why)),
    };
    if secret.data.is_empty() {
        let entries = format!("{} and {}", own.certificate, own.key);
        return Some(Err(format!(
            "Secret {}, which is missing or empty: create it in the namespace of the cluster, with the entries {entries}",
            own.secret
        )));
    }
    let identity = Identity::read_pair(&secret, &own.certificate, &own.key).map_err(|fault| fault.to_string());
    Some(identity.and_then(|identity| match &identity.chain[0] {
        certificate if certificate.expires <= now => Err(format!(
            "Secret {}, entry {}: certificate \"{}\" expired at {}; store a renewed one",
            own.secret,
            own.certificate,
            certificate.subject,
            text_of(certificate.expires)
        )),
        _ => Ok(identity),
    }))
}

/// Returns the certificate that was last copied.
fn copied(secret: &str, entry: &str, inquiry: &Inquiry<'_>) -> Option<Identity> {
    Identity::read_keystore(&stored(inquiry, secret)?.ok()?, entry, None).ok()
}
