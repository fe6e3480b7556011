//! Issues certificates from the cluster CA: one per node, stored in one Secret per pool, and one for the operator.
//!
//! A CA that cannot sign does not stop a running cluster: valid certificates are kept and the user is warned. The
//! resource is refused only if a node or the operator would have no certificate.

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{self, Keys};
use ottla_pki::{
    Authority, Carried, Certificate, Due, Fault, Identity, KeySize, RenewalSettings, Role, Secret, Signer, Wanted,
};
use ottla_vocabulary::Timestamp;

use super::{CaState, Certificates, algorithm, cert_manager, complaint, remembered, renewal_settings, stored};
use crate::accepted;
use crate::model::{Authentication, KeyAlgorithm, Listener, ListenerType, Listeners, Node, Nodes, Pool, Spec};
use crate::platform;
use crate::question::Inquiry;
use crate::recovery::record;
use crate::render;
use crate::rules::{Pass, addresses, console, hosts};

/// The holders of certificates, and the other entries of their Secrets.
pub(super) struct Holders<'a> {
    pub(super) spec: &'a Spec,
    pub(super) nodes: &'a Nodes,
    pub(super) listeners: &'a Listeners,
    /// The record that nodes keep on their volumes.
    pub(super) record: Option<&'a str>,
    /// The key for delegation tokens.
    pub(super) token_key: Option<ottla_vocabulary::Secret>,
}

struct Issuer<'a> {
    holders: &'a Holders<'a>,
    inquiry: &'a Inquiry<'a>,
    now: Timestamp,
    renewal_settings: RenewalSettings,
    authority: Option<&'a Authority>,
    /// The clients CA, if it can be read.
    clients: Option<&'a Authority>,
    /// Whether a broker has yet to learn its machine's address. Most return to the same machine, so no name is dropped
    /// meanwhile.
    awaits_hosts: bool,
    /// The signer. `None` while the CA is unknown, or if cert-manager signs.
    signer: Option<Result<Signer<'a>, String>>,
    /// The holders that have no certificate and cannot get one.
    lacking: Vec<String>,
    /// Why certificates could not be signed.
    failures: Vec<String>,
    findings: &'a mut Findings,
}

/// Issues all certificates that are due, and plans the Secrets that hold them. Returns the CA certificates that clients
/// must trust, in PEM format.
pub(super) fn to_all(
    pass: &Pass<'_>,
    holders: &Holders<'_>,
    known: &CaState,
    clients_ca: &CaState,
    findings: &mut Findings,
    certificates: &mut Certificates,
) -> Vec<String> {
    let Pass { inquiry, now, .. } = *pass;
    let Holders { spec, nodes, listeners, .. } = *holders;
    let (authority, signer) = match known {
        CaState::Nothing => (None, None),
        CaState::Broken(fault) | CaState::Lost(fault) => (None, Some(Err(fault.clone()))),
        CaState::Whole(authority) if spec.cluster_ca.cert_manager.is_some() => (Some(&**authority), None),
        CaState::Whole(authority) => {
            (Some(&**authority), Some(authority.signer(now).map_err(|fault| fault.to_string())))
        }
    };
    let renewal_settings = renewal_settings(spec, Role::Cluster, now);
    let clients = match clients_ca {
        CaState::Whole(authority) => Some(&**authority),
        CaState::Nothing | CaState::Broken(_) | CaState::Lost(_) => None,
    };
    let mut issuer = Issuer {
        holders,
        inquiry,
        now,
        renewal_settings,
        authority,
        clients,
        awaits_hosts: hosts::is_awaited(nodes, listeners, inquiry.world),
        signer,
        lacking: Vec::new(),
        failures: Vec::new(),
        findings,
    };
    let mut identities = Vec::new();
    for pool in &nodes.pools {
        let secret = issuer.of_pool(pool, &mut identities, certificates);
        certificates.secrets.push(render::pool_certificates(spec, pool, secret));
    }
    let secret = issuer.of_operator(&mut identities, certificates);
    let trusted = secret.data.get(names::TRUSTSTORE).and_then(|text| Certificate::read_all(text).ok());
    certificates.secrets.push(render::operator_certificates(spec, secret));
    certificates.carried.extend(issuer.decide_carried(&identities));
    let findings = issuer.findings;
    for failure in issuer.failures {
        findings.refuse_as(&Subject::Kafka, Reason::CertificateAuthority, failure);
    }
    if let Some(Err(fault)) = &issuer.signer {
        let complaint = complaint(spec, Role::Cluster, fault);
        match issuer.lacking.is_empty() {
            true => findings.warn(&Subject::Kafka, known.reason(), complaint),
            false => {
                let lacking = issuer.lacking.join(", ");
                let message = format!("{complaint}; without it there is no certificate for {lacking}");
                findings.refuse_as(&Subject::Kafka, known.reason(), message);
            }
        }
    }
    trusted.iter().flatten().map(Certificate::pem).collect()
}

impl Issuer<'_> {
    /// Builds the Secret of a pool: a keystore for each pod, and the shared truststore.
    fn of_pool(&mut self, pool: &Pool, identities: &mut Vec<Identity>, certificates: &mut Certificates) -> Secret {
        let name = names::pool_certificates(&self.holders.spec.name, &pool.name);
        let Some(present) = self.stored(&name) else { return Secret::named(name) };
        let mut secret = Secret::named(&name);
        let mut generations: BTreeMap<String, u32> = BTreeMap::new();
        let remembered = present.annotations.get(names::ISSUED_UNDER);
        let remembered: BTreeMap<String, u32> =
            remembered.and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
        for node in &pool.nodes {
            let entry = names::keystore(&node.pod);
            let generation = remembered.get(&node.pod).copied();
            let is_held = present.data.contains_key(&entry);
            let held = is_held.then(|| Identity::read_keystore(&present, &entry, generation));
            let mut wanted = names_of_node(self.holders.spec, self.holders.listeners, pool, node);
            if let Some(Ok(held)) = held.as_ref().filter(|_| self.awaits_hosts) {
                wanted.names.extend(held.chain[0].names.iter().cloned());
            }
            if let Some(identity) = self.identity(&node.pod, held, &present, &wanted, certificates) {
                secret.data.insert(entry, identity.keystore().into_bytes());
                generations.extend(identity.generation.map(|generation| (node.pod.clone(), generation)));
                identities.push(identity);
            }
        }
        secret.data.extend(self.truststore(&present));
        if pool.may_serve_clients() {
            secret.data.extend(self.of_listeners(&present));
        }
        secret.data.extend(super::copied::entries(self.holders.listeners, pool.may_serve_clients()));
        if console::reads_token_key(self.holders.spec, pool, self.inquiry.world) {
            let entry = present.data.get_key_value(console::TOKEN_KEY_FILE);
            secret.data.extend(entry.map(|(name, key)| (name.clone(), key.clone())));
        }
        let token_key = self.holders.token_key.as_ref();
        secret.data.extend(token_key.map(|key| (console::TOKEN_KEY_FILE.to_owned(), key.reveal().into())));
        if record::is_kept(self.holders.spec, pool) {
            let text = self.holders.record.map(Vec::from);
            let text = text.or_else(|| present.data.get(record::ENTRY).cloned());
            secret.data.extend(text.map(|text| (record::ENTRY.to_owned(), text)));
        }
        let generations = serde_json::json!(generations).to_string();
        secret.annotations.insert(names::ISSUED_UNDER.to_owned(), generations);
        secret.annotations.extend(self.algorithm_note(&present));
        secret
    }

    /// Returns the entries that brokers need for their listeners: the clients CA and user-provided certificates.
    fn of_listeners(&self, present: &Secret) -> BTreeMap<String, Vec<u8>> {
        let mut entries = BTreeMap::new();
        let listeners = &self.holders.listeners.open;
        if listeners.iter().any(|listener| listener.authentication == Authentication::Tls) {
            let clients = self.clients_truststore(present);
            entries.extend(clients.map(|text| (names::CLIENTS_TRUSTSTORE.to_owned(), text)));
        }
        for listener in listeners {
            let identity = listener.own_certificate.as_ref().and_then(|own| own.identity.as_ref());
            let entry = names::listener_keystore(&listener.name, listener.port);
            entries.extend(identity.map(|identity| (entry, identity.keystore().into_bytes())));
        }
        entries
    }

    /// Returns the truststore for users. Brokers keep their current one while `ca.crt` is wrong, which would otherwise
    /// lock all users out.
    fn clients_truststore(&self, present: &Secret) -> Option<Vec<u8>> {
        let held = present.data.get(names::CLIENTS_TRUSTSTORE);
        let trusted = held.and_then(|text| Certificate::read_all(text).ok()).unwrap_or_default();
        let authority = self.clients.filter(|ca| trusted.is_empty() || !ca.has_wrong_certificate(&trusted, self.now));
        authority.map(|ca| ca.truststore().into_bytes()).filter(|text| !text.is_empty()).or_else(|| held.cloned())
    }

    /// Returns the truststore entry of a Secret. It stays unchanged while the CA cannot sign: nodes that trusted only a
    /// wrong `ca.crt` would reject each other.
    fn truststore(&self, present: &Secret) -> Option<(String, Vec<u8>)> {
        let truststore = self.usable_authority().map(Authority::truststore);
        let truststore = truststore.map(String::into_bytes).or_else(|| present.data.get(names::TRUSTSTORE).cloned());
        truststore.map(|text| (names::TRUSTSTORE.to_owned(), text))
    }

    fn usable_authority(&self) -> Option<&Authority> {
        self.authority.filter(|_| !matches!(self.signer, Some(Err(_))))
    }

    /// Builds the operator's Secret in Strimzi's layout, plus a truststore.
    fn of_operator(&mut self, identities: &mut Vec<Identity>, certificates: &mut Certificates) -> Secret {
        let name = names::operator_certificates(&self.holders.spec.name);
        let Some(present) = self.stored(&name) else { return Secret::named(name) };
        let is_held = !present.data.is_empty();
        let held = is_held.then(|| Identity::read(Role::Cluster, &present, names::OPERATOR_IDENTITY));
        // The operator is only a client, so it needs no host names.
        let wanted = Wanted { common_name: names::OPERATOR_IDENTITY.to_owned(), names: BTreeSet::new() };
        let identity = self.identity(&name, held, &present, &wanted, certificates);
        identities.extend(identity.clone());
        let mut secret = identity.map_or_else(
            || Secret::named(&name),
            |identity| identity.secret(Role::Cluster, &name, names::OPERATOR_IDENTITY),
        );
        secret.data.extend(self.truststore(&present));
        let accepted = self.holders.spec.record.clone();
        secret.data.extend(accepted.map(|text| (accepted::ENTRY.to_owned(), text.into_bytes())));
        secret.annotations.extend(self.algorithm_note(&present));
        secret.annotations.extend(cert_manager::remember(&certificates.requests, &present, self.inquiry));
        secret
    }

    /// Returns a stored Secret. A Secret that cannot be read cannot be written either, so the resource is refused.
    fn stored(&mut self, name: &str) -> Option<Secret> {
        stored(self.inquiry, name)?.map_err(|why| self.failures.push(why)).ok()
    }

    /// Returns the certificate of one holder: the current one, or a new one if that is due.
    fn identity(
        &mut self,
        holder: &str,
        held: Option<Result<Identity, Fault>>,
        present: &Secret,
        wanted: &Wanted,
        certificates: &mut Certificates,
    ) -> Option<Identity> {
        if let Some(manager) = &self.holders.spec.cluster_ca.cert_manager {
            certificates.requests.push(render::certificate(self.holders.spec, manager, holder, wanted));
            let held = held.and_then(Result::ok);
            self.lacking.extend(held.is_none().then(|| holder.to_owned()));
            let request = cert_manager::Request { holder, wanted, term: self.holders.spec.cluster_ca.term, held };
            return request.collect(self.authority, self.inquiry, self.now, self.findings, certificates);
        }
        let size = algorithm::size(self.holders.spec, KeySize::Node);
        let (held, due) = match held {
            None => (None, Some(Due::Missing)),
            Some(Err(fault)) => (None, Some(Due::Unusable(fault))),
            Some(Ok(held)) => {
                let due =
                    self.authority.and_then(|ca| ca.decide_reissue(&held, wanted, &self.renewal_settings, self.now));
                let is_unusable = !algorithm::fits(self.holders.spec, self.holders.listeners, &held.key, present);
                let due = due.or(is_unusable.then_some(Due::Key)).filter(|_| !self.must_keep(&held.chain[0]));
                (Some(held), due)
            }
        };
        let identity = match due {
            None => held,
            Some(due) => match &self.signer {
                Some(Ok(signer)) => {
                    let key = self.inquiry.private_key(holder, size)?;
                    certificates.issued.push(format!("a new certificate for {holder} because {due}"));
                    let issued = signer.issue(wanted, key, self.renewal_settings.term, self.now);
                    issued.map_err(|error| self.failures.push(format!("certificate of {holder}: {error}"))).ok()
                }
                Some(Err(_)) => {
                    self.lacking.extend(held.is_none().then(|| holder.to_owned()));
                    held
                }
                None => {
                    // A holder without a certificate will need a key. Keys are slow to generate, so request it together
                    // with the CA's.
                    if held.is_none() {
                        self.inquiry.private_key(holder, size);
                    }
                    held
                }
            },
        };
        let expires =
            identity.as_ref().map(|identity| self.renewal_settings.term.renewal_of(identity.chain[0].expires));
        certificates.is_due_at(expires);
        identity
    }

    /// Returns whether a certificate signed by the previous key must stay, because some nodes would reject one signed
    /// by the new key. A user-provided CA does not keep its previous key for signing.
    fn must_keep(&self, held: &Certificate) -> bool {
        let Some(authority) = self.authority.filter(|ca| ca.awaits_trust(self.now)) else { return false };
        self.now < held.expires && authority.trusted().skip(1).any(|previous| held.is_signed_by(previous))
    }

    /// Decides which generations of the cluster CA a pod carries once it has loaded its Secret.
    fn decide_carried(&self, identities: &[Identity]) -> Keys {
        let Some(authority) = self.usable_authority() else {
            return remembered(self.holders.spec, self.holders.nodes, Role::Cluster, self.inquiry.world);
        };
        let Some(first) = identities.first() else { return Keys::new() };
        // All pods share a template. While a node or the operator has a certificate from the previous key, no pod
        // counts as having a new one.
        let uses = first.generation.filter(|_| identities.iter().all(|other| other.generation == first.generation));
        Carried { trusts: authority.key_generation(), uses }.annotations(Role::Cluster)
    }

    /// Returns the annotation that marks a Secret whose keys are elliptic by request. It stays unchanged while no key
    /// can be replaced.
    fn algorithm_note(&self, present: &Secret) -> Option<(String, String)> {
        let was_elliptic = present.annotations.contains_key(names::KEY_ALGORITHM);
        let is_elliptic = match self.signer {
            Some(Err(_)) => was_elliptic,
            Some(Ok(_)) if was_elliptic && self.authority.is_some_and(|ca| ca.awaits_trust(self.now)) => true,
            _ => self.holders.spec.key_algorithm == Some(KeyAlgorithm::Ecdsa),
        };
        is_elliptic.then(|| (names::KEY_ALGORITHM.to_owned(), KeyAlgorithm::Ecdsa.name().to_owned()))
    }
}

/// Returns the names in a node's certificate: those by which other nodes and clients reach it.
fn names_of_node(spec: &Spec, listeners: &Listeners, pool: &Pool, node: &Node) -> Wanted {
    let (namespace, domain) = (&spec.namespace, &spec.service_domain);
    let bootstrap = names::bootstrap_service(&spec.name);
    let brokers = names::brokers_service(&spec.name);
    let own = format!("{}.{brokers}.{namespace}.svc", node.pod);
    // Other nodes accept requests from this certificate only for this node id.
    let id = ottla_config::node_name::of(node.id, &format!("{brokers}.{namespace}.svc"));
    let mut all = vec![format!("{own}.{domain}"), own, id];
    all.extend([bootstrap, brokers].iter().flat_map(|service| addresses::service_names(spec, service)));
    if let Some(machine) = spec.platform.machine() {
        all.extend([platform::LOOPBACK.to_string(), "localhost".to_owned(), machine.host.to_string()]);
    }
    let shows =
        |listener: &&Listener| pool.may_serve_clients() && listener.has_tls && listener.own_certificate.is_none();
    for listener in listeners.open.iter().filter(shows) {
        all.extend(listener.alternative_names.iter().cloned());
        all.extend(addresses::hosts(spec, listener, node));
        all.extend(listener.entrance_hosts.get(&node.pod).filter(|host| !host.is_empty()).cloned());
        if listener.kind == ListenerType::ClusterIp {
            let (cluster_name, name) = (&spec.name, &listener.name);
            let own = names::broker_service(cluster_name, &pool.name, name, listener.port, node.id);
            let services = [names::listener_bootstrap(cluster_name, name), own];
            all.extend(services.iter().flat_map(|service| addresses::service_names(spec, service)));
        }
    }
    // The service domain is free text from the administrator. Names that it makes invalid are left out.
    let names = all.iter().filter_map(|name| name.parse().ok()).collect();
    Wanted { common_name: names::component(&spec.name), names }
}
