//! Decides when an authority needs a new certificate or key, and carries out the renewal.
//!
//! This applies to authorities that the operator manages. A user-provided one (`generateCertificateAuthority: false`)
//! is never changed; [`Authority::signer`] checks whether it is usable.

use std::fmt;

use ottla_vocabulary::time::Timestamp;

use crate::authority::{Authority, Role};
use crate::certificate::Certificate;
use crate::fault::CryptoError;
use crate::issue::self_signed;
use crate::key::PrivateKey;
use crate::replacement::Phase;
use crate::term::{self, Term};

/// `certificateExpirationPolicy`: what happens when an authority's certificate is about to expire.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Policy {
    /// A new certificate for the same key. Peers that trust the old certificate also trust whatever the new one signs.
    #[default]
    RenewCertificate,
    /// A new key as well, which all peers must trust before it is used.
    ReplaceKey,
}

/// When and how certificates are renewed: the settings of `clusterCa` or `clientsCa`, and the maintenance window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RenewalSettings {
    /// How long certificates are valid, and when they are renewed.
    pub term: Term,
    /// Whether an expiring authority gets a new key.
    pub policy: Policy,
    /// Whether one of `maintenanceTimeWindows` is open, or none is configured.
    pub window_open: bool,
}

/// The renewal that an authority needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Renewal {
    /// No renewal is due.
    Unneeded,
    /// A renewal is due but has to wait.
    Postponed(Cause, Wait),
    /// There is no authority yet.
    Create,
    /// A new certificate for the existing key.
    RenewCertificate(Cause),
    /// A new key and certificate. The old certificate stays trusted until nothing uses it.
    ReplaceKey(Cause),
}

/// Why an authority is renewed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The Secret with the certificate, or `ca.crt` in it, was lost.
    CertificateMissing,
    /// The Secret with the key, or `ca.key` in it, was lost.
    KeyMissing,
    /// The key and the certificate do not match, because a replacement was interrupted between writing the two Secrets.
    Interrupted,
    /// `strimzi.io/force-renew` or `strimzi.io/force-replace`.
    Requested,
    /// The certificate is about to expire, at this time.
    Expires(Timestamp),
}

/// What a renewal waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wait {
    /// The next maintenance window.
    MaintenanceWindow,
    /// The end of the earlier key replacement: two at once would leave no key that every pod trusts.
    EarlierReplacement,
}

impl Renewal {
    /// Returns whether it publishes the first certificate of a key.
    pub fn changes_key(&self) -> bool {
        matches!(self, Renewal::Create | Renewal::ReplaceKey(_) | Renewal::RenewCertificate(Cause::Interrupted))
    }
}

impl RenewalSettings {
    /// Returns whether a certificate that expires at `expires` may be renewed now. Close to expiry, maintenance windows
    /// are ignored, so that a window that never opens cannot let certificates expire.
    pub(crate) fn may_renew(&self, expires: Timestamp, now: Timestamp) -> bool {
        self.window_open || self.term.is_urgent(expires, now)
    }
}

impl Authority {
    /// Decides whether the authority needs a new certificate or key.
    ///
    /// A lost key or certificate does not wait for a maintenance window. The caller decides whether to wait for a restore.
    pub fn decide_renewal(&self, renewal_settings: &RenewalSettings, now: Timestamp) -> Renewal {
        let (current, key) = match (self.chain.first(), &self.key) {
            (Some(current), Some(key)) => (current, key),
            (Some(_), None) => return Renewal::ReplaceKey(Cause::KeyMissing),
            (None, Some(_)) => return Renewal::RenewCertificate(Cause::CertificateMissing),
            (None, None) => return Renewal::Create,
        };
        if !current.belongs_to(key) {
            return Renewal::RenewCertificate(Cause::Interrupted);
        }
        let is_due = renewal_settings.term.is_due(current.expires, now);
        let cause = if is_due { Cause::Expires(current.expires) } else { Cause::Requested };
        // A renewal would rename such an authority, and nobody would trust the new name yet.
        let has_other_name = current.subject != subject(self.role, self.key_generation.unwrap_or_default());
        let replaces = self.force_replace
            || has_other_name
            || (is_due && !self.force_renew && renewal_settings.policy == Policy::ReplaceKey);
        if !is_due && !self.force_renew && !self.force_replace {
            Renewal::Unneeded
        } else if !renewal_settings.may_renew(current.expires, now) {
            Renewal::Postponed(cause, Wait::MaintenanceWindow)
        } else if !replaces || (is_due && self.phase() != Phase::Settled) {
            // The certificate must not expire while an earlier replacement is stuck. Replacing the key can wait.
            Renewal::RenewCertificate(cause)
        } else if self.phase() != Phase::Settled {
            Renewal::Postponed(cause, Wait::EarlierReplacement)
        } else {
            Renewal::ReplaceKey(cause)
        }
    }

    /// Returns the authority after `renewal`, which must have been decided for it. `new_key` is called if it needs a key.
    ///
    /// # Errors
    /// When no key can be generated, the new key equals the current one, or the certificate cannot be signed.
    pub fn execute(
        mut self,
        renewal: &Renewal,
        term: Term,
        now: Timestamp,
        new_key: impl FnOnce() -> Result<PrivateKey, CryptoError>,
    ) -> Result<Authority, CryptoError> {
        match renewal {
            Renewal::Unneeded | Renewal::Postponed(..) => return Ok(self),
            Renewal::RenewCertificate(_) => {}
            Renewal::Create | Renewal::ReplaceKey(_) => {
                let key = new_key()?;
                // Otherwise a leaked key would be reported as replaced and keep signing.
                if self.key.as_ref() == Some(&key) {
                    let cause = "the new key is the one in use".to_owned();
                    return Err(CryptoError { attempt: "replace the CA key", cause });
                }
                self.previous_key = self.key.replace(key);
                let known = self.pods.iter().map(|pod| pod.trusts);
                self.key_generation = Some(next(self.key_generation, known));
                self.force_replace = false;
            }
        }
        self.certify(term, now)?;
        self.force_renew = false;
        // Only brokers verify users, and they accept the certificates of both keys.
        if self.role == Role::Cluster && renewal.changes_key() && !self.retired.is_empty() {
            self.replaced_at = Some(now);
        }
        Ok(self)
    }

    /// Signs a new certificate for the current key. An existing certificate for another key stays trusted.
    fn certify(&mut self, term: Term, now: Timestamp) -> Result<(), CryptoError> {
        let key = self.key.clone().expect("a certificate is renewed only for a key that is there");
        if self.chain.first().is_some_and(|current| !current.belongs_to(&key)) {
            // The bundle of an external authority is not a chain: any of its certificates may have issued certificates.
            if !self.chain.windows(2).all(|pair| pair[0].is_signed_by(&pair[1])) {
                let others = self.chain.split_off(1);
                self.retire_each(others);
            }
            self.retire_current();
        }
        // Clients find the issuer of a certificate by its subject, so no two keys may share one.
        let mut generation = self.key_generation.unwrap_or_default();
        while self.retired.values().flatten().any(|old| old.subject == subject(self.role, generation)) {
            generation = generation.wrapping_add(1);
        }
        self.key_generation = Some(generation);
        let identifier = self.chain.first().and_then(Certificate::key_identifier).or(self.lost_identifier.take());
        self.chain = vec![self_signed(&common_name(self.role, generation), identifier, &key, term, now)?];
        let known = self.pods.iter().map(|pod| pod.uses);
        self.certificate_generation = Some(next(self.certificate_generation, known));
        Ok(())
    }
}

/// Returns the generation after the stored one and all those `known` from pods. Pods matter if the Secret was deleted:
/// otherwise a new authority would be mistaken for the one that they trust. Users also write generations, so the
/// maximum wraps around.
pub(crate) fn next(stored: Option<u32>, known: impl Iterator<Item = Option<u32>>) -> u32 {
    known.fold(stored, Option::max).map_or(0, |latest| latest.wrapping_add(1))
}

/// Returns whether a CA certificate is one that this operator or Strimzi generates.
pub(crate) fn is_generated(role: Role, certificate: &Certificate) -> bool {
    let generation = certificate.subject.rsplit_once(" v").and_then(|(_, number)| number.parse().ok());
    certificate.is_self_issued() && generation.is_some_and(|number| certificate.subject == subject(role, number))
}

fn common_name(role: Role, generation: u32) -> String {
    match role {
        Role::Cluster => format!("cluster-ca v{generation}"),
        Role::Clients => format!("clients-ca v{generation}"),
    }
}

fn subject(role: Role, generation: u32) -> String {
    format!("O={}, CN={}", crate::issue::ORGANIZATION, common_name(role, generation))
}

impl fmt::Display for Renewal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Renewal::Unneeded => f.write_str("the CA needs no renewal"),
            Renewal::Postponed(cause, wait) => write!(f, "CA renewal postponed until {wait}: {cause}"),
            Renewal::Create => f.write_str("creating the CA"),
            Renewal::RenewCertificate(cause) => write!(f, "renewing the CA certificate: {cause}"),
            Renewal::ReplaceKey(cause) => write!(f, "replacing the CA key: {cause}"),
        }
    }
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Cause::CertificateMissing => f.write_str("the certificate is missing"),
            Cause::KeyMissing => f.write_str("the key is missing"),
            Cause::Interrupted => f.write_str("the key has no certificate yet"),
            Cause::Requested => f.write_str("requested by an annotation"),
            Cause::Expires(at) => write!(f, "the certificate expires at {}", term::text(*at)),
        }
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Wait::MaintenanceWindow => "the next maintenance window",
            Wait::EarlierReplacement => "the previous key replacement is finished",
        })
    }
}
