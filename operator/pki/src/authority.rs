//! A certificate authority as stored in its two Secrets: `*-ca-cert` has the certificates that clients trust, `*-ca` the key.
//!
//! The two Secrets cannot be written atomically, so either may be missing or out of date. Write the key's Secret first:
//! a key without a certificate can be given one, but a certificate without its key is useless.

use std::collections::BTreeMap;

use ottla_vocabulary::time::Timestamp;

use crate::certificate::Certificate;
use crate::fault::{Fault, Problem};
use crate::key::PrivateKey;
use crate::renewal::is_generated;
use crate::replacement::Carried;
use crate::secret::{CERTIFICATE_GENERATION, FORCE_RENEW, FORCE_REPLACE, KEY_GENERATION, REPLACED_AT, Secret};
use crate::term;

const CERTIFICATE: &str = "ca.crt";
const KEY: &str = "ca.key";
/// The entry with the old key, which keeps signing until pods and clients trust the new CA. Strimzi has no such entry.
const PREVIOUS_KEY: &str = "ca-previous.key";

/// Which of a cluster's two authorities this is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// Issues the certificates of nodes and of the operator.
    Cluster,
    /// Issues the certificates of users.
    Clients,
}

/// A certificate authority, its generations, and the earlier certificates that are still trusted.
#[derive(Debug, PartialEq, Eq)]
pub struct Authority {
    pub(crate) role: Role,
    /// The names of the Secrets with the certificates and with the key.
    secrets: (String, String),
    /// `ca.crt`: the signing certificate, followed by its issuers. Empty if there is none yet.
    pub(crate) chain: Vec<Certificate>,
    pub(crate) key: Option<PrivateKey>,
    /// The other `.crt` entries, with their names.
    pub(crate) retired: BTreeMap<String, Vec<Certificate>>,
    pub(crate) previous_key: Option<PrivateKey>,
    /// When the key of the cluster CA was replaced, while the new one does not sign yet.
    pub(crate) replaced_at: Option<Timestamp>,
    /// The end of the wait for clients, while it lasts.
    pub(crate) clients_until: Option<Timestamp>,
    /// The key identifier of a lost `ca.crt`, which its successor must have too.
    pub(crate) lost_identifier: Option<Vec<u8>>,
    pub(crate) certificate_generation: Option<u32>,
    pub(crate) key_generation: Option<u32>,
    pub(crate) force_renew: bool,
    pub(crate) force_replace: bool,
    pub(crate) pods: Vec<Carried>,
    /// Whether an external issuer holds the key. If so, `chain` is a bundle in which every certificate may sign.
    pub(crate) is_external: bool,
}

impl Authority {
    /// Reads an authority from its two Secrets; `pods` has the generations that the cluster's pods trust and use.
    ///
    /// # Errors
    /// When an entry cannot be parsed. Missing entries are not an error, since a new cluster has none.
    pub fn read(role: Role, certificates: &Secret, key: &Secret, pods: Vec<Carried>) -> Result<Authority, Fault> {
        let mut chain = entry(certificates, CERTIFICATE, Certificate::read_all)?.unwrap_or_default();
        let private = entry(key, KEY, PrivateKey::read)?;
        // Users store chains in either order. The signing certificate is the one that matches the key.
        let signs = |certificate: &Certificate| private.as_ref().is_some_and(|key| certificate.belongs_to(key));
        if let Some(position) = chain.iter().position(signs) {
            chain[..=position].rotate_right(1);
        }
        let mut retired = BTreeMap::new();
        for name in certificates.data.keys().filter(|name| name.ends_with(".crt") && *name != CERTIFICATE) {
            retired.extend(entry(certificates, name, Certificate::read_all)?.map(|chain| (name.clone(), chain)));
        }
        // Such a CA has no issuer, so the others are those that `published` has appended.
        if chain.first().is_some_and(|first| is_generated(role, first)) && !certificates.is_of_external() {
            chain.truncate(1);
        }
        let generation = |secret: &Secret, annotation| {
            (!secret.data.is_empty()).then(|| secret.generation(annotation).unwrap_or_default())
        };
        Ok(Authority {
            role,
            secrets: (certificates.name.clone(), key.name.clone()),
            chain,
            key: private,
            retired,
            previous_key: entry(key, PREVIOUS_KEY, PrivateKey::read)?,
            replaced_at: key.annotations.get(REPLACED_AT).and_then(|text| text.parse().ok()).map(Timestamp),
            clients_until: None,
            lost_identifier: None,
            certificate_generation: generation(certificates, CERTIFICATE_GENERATION),
            key_generation: generation(key, KEY_GENERATION),
            force_renew: certificates.is_set(FORCE_RENEW),
            force_replace: key.is_set(FORCE_REPLACE),
            pods,
            is_external: false,
        })
    }

    /// Returns the Secret with the certificates. It keeps `strimzi.io/force-renew` until the renewal is done.
    pub fn certificate_secret(&self) -> Secret {
        let mut secret = Secret::named(&self.secrets.0);
        if !self.chain.is_empty() {
            secret.data.insert(CERTIFICATE.to_owned(), self.published().into_bytes());
        }
        for (name, chain) in &self.retired {
            secret.data.insert(name.clone(), pem(chain).into_bytes());
        }
        annotate(&mut secret, CERTIFICATE_GENERATION, self.certificate_generation, FORCE_RENEW, self.force_renew);
        if self.is_external {
            annotate(&mut secret, KEY_GENERATION, self.key_generation, FORCE_REPLACE, false);
        }
        secret
    }

    /// Returns the Secret with the private key. Write it before the one with the certificates.
    pub fn key_secret(&self) -> Secret {
        let mut secret = Secret::named(&self.secrets.1);
        for (name, key) in [(KEY, &self.key), (PREVIOUS_KEY, &self.previous_key)] {
            secret.data.extend(key.iter().map(|key| (name.to_owned(), key.pem().as_bytes().to_vec())));
        }
        annotate(&mut secret, KEY_GENERATION, self.key_generation, FORCE_REPLACE, self.force_replace);
        secret.annotations.extend(self.replaced_at.map(|time| (REPLACED_AT.to_owned(), time.0.to_string())));
        secret
    }

    /// Returns the certificates that nodes and clients trust, the current one first.
    pub fn trusted(&self) -> impl Iterator<Item = &Certificate> {
        self.chain.iter().chain(self.retired.values().flatten())
    }

    /// Returns the signing certificates as a PEM file, which Kafka reads with `ssl.truststore.type=PEM`. Omits their
    /// issuers, because a company's root CA also signs unrelated certificates.
    pub fn truststore(&self) -> String {
        let signing = if self.is_external { usize::MAX } else { 1 };
        pem(self.chain.iter().take(signing).chain(self.retired.values().filter_map(|chain| chain.first())))
    }

    /// Returns whether `ca.crt` is clearly a mistake: it is not a valid CA certificate, or the key belongs to one of
    /// the previously `trusted` certificates instead. A missing or unrelated key proves nothing, because users who
    /// issue certificates elsewhere do not store the real key here.
    pub fn has_wrong_certificate(&self, trusted: &[Certificate], now: Timestamp) -> bool {
        let has_key = |certificate: &Certificate| self.key.as_ref().is_some_and(|key| certificate.belongs_to(key));
        let is_wrong = |current: &Certificate| {
            current.check_authority(now).is_err() || (!has_key(current) && trusted.iter().any(has_key))
        };
        !self.is_external && self.chain.first().is_none_or(is_wrong)
    }

    /// Returns `ca.crt`. Most clients read only that entry, so it also has the earlier certificates while nodes may
    /// present one that they have signed.
    fn published(&self) -> String {
        let appends = self.role == Role::Cluster && !self.is_external && is_generated(self.role, &self.chain[0]);
        let earlier = self.retired.iter().filter(|(entry, _)| appends && is_retired_by_operator(entry));
        pem(self.chain.iter().chain(earlier.flat_map(|(_, chain)| chain)))
    }

    /// Returns the current certificate and its key, after checking that both can be used.
    pub(crate) fn current(&self, now: Timestamp) -> Result<(&Certificate, &PrivateKey), Fault> {
        let (certificates, keys) = &self.secrets;
        let certificate = self.chain.first().ok_or_else(|| fault(certificates, CERTIFICATE, Problem::NoCertificate))?;
        let key = self.key.as_ref().ok_or_else(|| fault(keys, KEY, Problem::NoKey))?;
        if !certificate.belongs_to(key) {
            return Err(fault(keys, KEY, Problem::ForeignKey { subject: certificate.subject.clone() }));
        }
        certificate.check_authority(now).map_err(|problem| fault(certificates, CERTIFICATE, problem))?;
        Ok((certificate, key))
    }

    /// Restores the certificates that pods still trust, after the Secret that held them was lost. A certificate for the
    /// current key gets a successor with its subject and key identifier, so trusting one means trusting the other.
    #[must_use]
    pub fn recovering(mut self, trusted: Vec<Certificate>) -> Authority {
        for certificate in trusted {
            if self.key.as_ref().is_some_and(|key| certificate.belongs_to(key)) {
                self.lost_identifier = certificate.key_identifier();
            } else {
                self.chain = vec![certificate];
                self.retire_current();
            }
        }
        self
    }

    /// Adds certificates to the retired ones, each as a separate entry.
    pub(crate) fn retire_each(&mut self, certificates: impl IntoIterator<Item = Certificate>) {
        certificates.into_iter().for_each(|certificate| self.retire(vec![certificate]));
    }

    /// Retires the current chain: it stays trusted but no longer signs. As in Strimzi, its entry is named after its
    /// expiry.
    pub(crate) fn retire_current(&mut self) {
        let chain = std::mem::take(&mut self.chain);
        self.retire(chain);
    }

    fn retire(&mut self, chain: Vec<Certificate>) {
        let Some(mut expires) = chain.first().map(|certificate| certificate.expires) else { return };
        let entry = |expires| format!("ca-{}.crt", term::text(expires).replace(':', "-"));
        // Two certificates may expire in the same second, and neither may overwrite the other.
        while self.retired.contains_key(&entry(expires)) {
            expires.0 -= 1000;
        }
        self.retired.insert(entry(expires), chain);
    }
}

/// Returns whether an entry's name has the form that `retire_current` uses.
pub(crate) fn is_retired_by_operator(entry: &str) -> bool {
    let fits = |(byte, shape): (u8, &u8)| if *shape == b'0' { byte.is_ascii_digit() } else { byte == *shape };
    const SHAPE: &[u8] = b"ca-0000-00-00T00-00-00Z.crt";
    entry.len() == SHAPE.len() && entry.bytes().zip(SHAPE).all(fits)
}

/// Parses an entry of a Secret, if it exists.
pub(crate) fn entry<T>(
    secret: &Secret,
    name: &str,
    read: impl FnOnce(&[u8]) -> Result<T, Problem>,
) -> Result<Option<T>, Fault> {
    let value = secret.data.get(name).map(|text| read(text));
    value.transpose().map_err(|problem| fault(&secret.name, name, problem))
}

pub(crate) fn fault(secret: &str, entry: &str, problem: Problem) -> Fault {
    Fault { secret: secret.to_owned(), entry: entry.to_owned(), problem }
}

pub(crate) fn pem<'a>(certificates: impl IntoIterator<Item = &'a Certificate>) -> String {
    certificates.into_iter().map(Certificate::pem).collect()
}

fn annotate(secret: &mut Secret, generation: &str, value: Option<u32>, force: &str, is_forced: bool) {
    let generation = value.map(|value| (generation.to_owned(), value.to_string()));
    let force = is_forced.then(|| (force.to_owned(), "true".to_owned()));
    secret.annotations.extend(generation.into_iter().chain(force));
}
