//! Decides when a node, the operator or a user needs a new certificate.

use std::fmt;

use ottla_vocabulary::time::Timestamp;

use crate::authority::Authority;
use crate::certificate::Certificate;
use crate::fault::Fault;
use crate::issue::{Identity, Wanted};
use crate::name::Name;
use crate::renewal::RenewalSettings;
use crate::replacement::Phase;
use crate::secret::Secret;
use crate::term;

/// Why a certificate is issued. Its text completes "a new certificate is issued because".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Due {
    /// There is none yet.
    Missing,
    /// The one in the Secret cannot be used.
    Unusable(Fault),
    /// It does not list exactly the names and addresses under which the node is reached.
    Names {
        /// The names that it lacks.
        missing: Vec<Name>,
        /// The names that no longer belong to the node.
        surplus: Vec<Name>,
    },
    /// Its key does not have the algorithm that the cluster or its cipher suites require.
    Key,
    /// An annotation requests a new one.
    Requested,
    /// It has this subject, which is not the expected one.
    Subject(String),
    /// It was signed by another authority, or by a key that has been replaced.
    Issuer,
    /// The authority has been renewed since it was issued.
    Generation,
    /// It is about to expire, at this time.
    Expires(Timestamp),
}

impl Authority {
    /// Decides whether the certificate `<name>.crt` of a Secret must be reissued.
    pub fn decide_identity(
        &self,
        secret: &Secret,
        name: &str,
        wanted: &Wanted,
        renewal_settings: &RenewalSettings,
        now: Timestamp,
    ) -> Option<Due> {
        if secret.data.is_empty() {
            return Some(Due::Missing);
        }
        match Identity::read(self.role, secret, name) {
            Ok(held) => self.decide_reissue(&held, wanted, renewal_settings, now),
            Err(fault) => Some(Due::Unusable(fault)),
        }
    }

    /// Decides whether the certificate of an identity must be reissued.
    ///
    /// Only an approaching expiry waits for a maintenance window. While some pods do not trust a new key yet,
    /// certificates signed by the previous key are accepted, and an approaching expiry waits as long as possible,
    /// because the next phase replaces all certificates anyway.
    pub fn decide_reissue(
        &self,
        held: &Identity,
        wanted: &Wanted,
        renewal_settings: &RenewalSettings,
        now: Timestamp,
    ) -> Option<Due> {
        let certificate = &held.chain[0];
        if certificate.names != wanted.names {
            let missing = wanted.names.difference(&certificate.names).cloned().collect();
            let surplus = certificate.names.difference(&wanted.names).cloned().collect();
            return Some(Due::Names { missing, surplus });
        }
        if !self.is_issuer_of(certificate) {
            return Some(Due::Issuer);
        }
        if self.phase() != Phase::Trust && held.generation != self.certificate_generation {
            return Some(Due::Generation);
        }
        self.decide_expiry(certificate.expires, renewal_settings, now)
    }

    /// Decides whether the certificate of a user must be reissued.
    ///
    /// A renewal of the CA certificate with the same key is not a reason: brokers still accept the user's certificate,
    /// and a new one would have to be distributed to the clients.
    pub fn decide_user(
        &self,
        held: &Identity,
        name: &str,
        renewal_settings: &RenewalSettings,
        now: Timestamp,
    ) -> Option<Due> {
        let certificate = &held.chain[0];
        if certificate.subject != format!("CN={name}") {
            return Some(Due::Subject(certificate.subject.clone()));
        }
        if !self.is_issuer_of(certificate) {
            return Some(Due::Issuer);
        }
        self.decide_expiry(certificate.expires, renewal_settings, now)
    }

    /// Returns whether a certificate was signed by the current key, or by a previous key while some nodes do not trust
    /// the current one.
    fn is_issuer_of(&self, certificate: &Certificate) -> bool {
        let issuers = if self.phase() == Phase::Trust { usize::MAX } else { 1 };
        self.trusted().take(issuers).any(|issuer| certificate.is_signed_by(issuer))
    }

    fn decide_expiry(&self, expires: Timestamp, renewal_settings: &RenewalSettings, now: Timestamp) -> Option<Due> {
        let is_due = match self.phase() == Phase::Trust {
            true => renewal_settings.term.is_urgent(expires, now) && self.previous(now).is_some(),
            false => renewal_settings.term.is_due(expires, now) && renewal_settings.may_renew(expires, now),
        };
        (expires <= now || is_due).then_some(Due::Expires(expires))
    }
}

impl fmt::Display for Due {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |names: &[Name]| names.iter().map(Name::to_string).collect::<Vec<_>>().join(", ");
        match self {
            Due::Missing => f.write_str("there is none yet"),
            Due::Unusable(fault) => write!(f, "the stored one cannot be used: {fault}"),
            Due::Names { missing, surplus } if surplus.is_empty() => write!(f, "it lacks {}", list(missing)),
            Due::Names { missing, surplus } if missing.is_empty() => write!(f, "it still lists {}", list(surplus)),
            Due::Names { missing, surplus } => {
                write!(f, "it lacks {} and still lists {}", list(missing), list(surplus))
            }
            Due::Key => f.write_str("the cluster needs a key of another algorithm"),
            Due::Requested => f.write_str("an annotation asks for it"),
            Due::Subject(subject) => write!(f, "the stored one has the subject {subject}"),
            Due::Issuer => f.write_str("it was signed by another CA"),
            Due::Generation => f.write_str("the CA certificate was renewed"),
            Due::Expires(at) => write!(f, "it expires at {}", term::text(*at)),
        }
    }
}
