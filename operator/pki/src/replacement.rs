//! The phases of a key replacement: all pods and clients trust the new CA certificate, then the pods get certificates
//! issued by it, then the old one is removed.
//!
//! The phase is never stored. It is derived from the pods' annotations and the time of the replacement, so a restarted
//! operator resumes where it left off.

use std::collections::BTreeMap;

use ottla_vocabulary::time::Timestamp;

use crate::authority::{Authority, Role, is_retired_by_operator};
use crate::certificate::Certificate;
use crate::key::PrivateKey;
use crate::term::Term;

/// The generations of an authority that a pod trusts and uses, from its annotations.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Carried {
    /// The newest generation of the authority's key that the pod trusts.
    pub trusts: Option<u32>,
    /// The generation of the cluster CA's certificate under which the pod's own was issued.
    pub uses: Option<u32>,
}

/// How far an authority's newest certificate has been rolled out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Some pods do not trust it yet, or clients still have time to. The previous key continues to sign.
    Trust,
    /// All pods trust it, but some still use older certificates.
    Issue,
    /// No pod uses an older one.
    Settled,
}

impl Carried {
    /// Reads the annotations of a pod.
    pub fn read(role: Role, annotations: &BTreeMap<String, String>) -> Carried {
        let read = |annotation: &str| annotations.get(annotation)?.parse().ok();
        let (trusts, uses) = role.pod_annotations();
        Carried { trusts: read(trusts), uses: uses.and_then(read) }
    }

    /// Returns the pod annotations for these generations.
    pub fn annotations(self, role: Role) -> BTreeMap<String, String> {
        let (trusts, uses) = role.pod_annotations();
        let pairs = [(Some(trusts), self.trusts), (uses, self.uses)];
        pairs.into_iter().filter_map(|(name, value)| Some((name?.to_owned(), value?.to_string()))).collect()
    }
}

impl Role {
    /// Returns the names of the annotations for the generations that a pod trusts and uses.
    fn pod_annotations(self) -> (&'static str, Option<&'static str>) {
        match self {
            Role::Cluster => ("strimzi.io/cluster-ca-key-generation", Some(self.issued_annotation())),
            Role::Clients => ("ottla.io/clients-ca-key-generation", None),
        }
    }

    /// Returns the name of the annotation for the generation under which a certificate was issued.
    pub(crate) fn issued_annotation(self) -> &'static str {
        match self {
            Role::Cluster => "strimzi.io/cluster-ca-cert-generation",
            Role::Clients => "strimzi.io/clients-ca-cert-generation",
        }
    }
}

impl Authority {
    /// Derives the phase from the Secrets, for a reader that does not see the pods. The previous key and the time of
    /// the replacement are stored until the new key signs.
    #[must_use]
    pub fn without_pods(mut self) -> Authority {
        self.pods = Vec::from_iter(self.has_pending_key().then(Carried::default));
        self
    }

    /// Returns whether the Secrets say that a new key does not sign yet.
    pub fn has_pending_key(&self) -> bool {
        self.previous_key.is_some() || self.replaced_at.is_some()
    }

    /// Keeps a replacement in its first phase for `wait_ms`, so that clients can learn the new certificate. Call it again
    /// after [`Authority::execute`].
    #[must_use]
    pub fn waiting_for_clients(mut self, wait_ms: i64, term: Term, now: Timestamp) -> Authority {
        self.clients_until = self.end_of_wait(wait_ms, term).filter(|end| now < *end);
        self
    }

    /// Returns the end of the wait for clients, while it lasts.
    pub fn clients_until(&self) -> Option<Timestamp> {
        self.clients_until
    }

    /// Returns when the wait for clients ends. It takes at most half of the time that the old certificates have left, so
    /// that the other phases get the rest.
    fn end_of_wait(&self, wait_ms: i64, term: Term) -> Option<Timestamp> {
        let replaced = self.replaced_at?;
        let earlier = self.retired.values().map(|chain| &chain[0]).filter(|old| replaced < old.expires);
        let left_ms = |old: &Certificate| old.expires.0.saturating_sub(replaced.0);
        let left_ms = match &self.previous_key {
            Some(key) => earlier.filter(|old| old.belongs_to(key)).map(left_ms).max()?,
            // Nothing can renew the certificates of nodes meanwhile.
            None => earlier.map(left_ms).min()?.min(term.renewal_ms()),
        };
        Some(Timestamp(replaced.0 + wait_ms.min(left_ms / 2)))
    }

    /// Returns the current phase of a replacement or renewal.
    pub fn phase(&self) -> Phase {
        if self.clients_until.is_some() || self.pods.iter().any(|pod| !self.is_trusted_by(pod)) {
            Phase::Trust
        } else if self.role == Role::Cluster && self.pods.iter().any(|pod| pod.uses != self.certificate_generation) {
            Phase::Issue
        } else {
            Phase::Settled
        }
    }

    /// Returns whether a pod trusts the newest certificate.
    pub fn is_trusted_by(&self, pod: &Carried) -> bool {
        pod.trusts == self.key_generation
    }

    /// Returns whether some pods would reject a certificate issued now: they do not trust the new key, and the previous
    /// key is unavailable.
    pub fn awaits_trust(&self, now: Timestamp) -> bool {
        self.phase() == Phase::Trust && self.previous(now).is_none()
    }

    /// Returns the previous key and its chain, if some pods do not trust the new key yet and the previous one is still
    /// usable.
    pub(crate) fn previous(&self, now: Timestamp) -> Option<(&PrivateKey, &Vec<Certificate>)> {
        let key = self.previous_key.as_ref().filter(|_| self.phase() == Phase::Trust)?;
        let usable = |chain: &&Vec<Certificate>| chain[0].belongs_to(key) && chain[0].check_authority(now).is_ok();
        Some((key, self.retired.values().filter(usable).max_by_key(|chain| chain[0].expires)?))
    }

    /// Returns the time at which nodes will stop trusting each other if a key replacement stays stuck. Returns `None`
    /// before the last third of the previous certificate's renewal period.
    pub fn trust_ends_at(&self, term: Term, now: Timestamp) -> Option<Timestamp> {
        let expires = self.previous(now)?.1[0].expires;
        term.is_urgent(expires, now).then_some(expires)
    }

    /// Drops certificates that are no longer needed: expired ones, and old ones of the cluster CA once no pod uses
    /// them. Those of the clients CA stay until they expire, because there is no way to know which user certificates
    /// are in use. Must not be called for a user-provided authority.
    #[must_use]
    pub fn without_outdated(mut self, now: Timestamp) -> Authority {
        let phase = self.phase();
        let is_unused = self.role == Role::Cluster && phase == Phase::Settled;
        self.retired.retain(|entry, chain| {
            let is_unexpired = chain.iter().any(|certificate| now < certificate.expires);
            let is_needed = !is_unused || !is_retired_by_operator(entry);
            is_unexpired && is_needed
        });
        if phase != Phase::Trust {
            (self.previous_key, self.replaced_at) = (None, None);
        }
        self
    }

    /// Returns the generation that pods must trust before the authority issues their certificates.
    pub fn key_generation(&self) -> Option<u32> {
        self.key_generation
    }
}
