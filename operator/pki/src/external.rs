//! An authority whose key is held externally, for example by a cert-manager issuer.
//!
//! The user provides a bundle of CA certificates. The operator keeps a copy with generations, so that a changed bundle
//! goes through the phases of a key replacement. Issued certificates are verified the way nodes will verify them,
//! before any node gets them.

use std::collections::BTreeSet;
use std::time::Duration;

use ottla_vocabulary::time::Timestamp;
use rustls_pki_types::{CertificateDer, UnixTime};
use thiserror::Error;
use webpki::{ALL_VERIFICATION_ALGS, EndEntityCert, KeyUsage, anchor_from_trusted_cert};

use crate::authority::{Authority, Role, entry, fault};
use crate::certificate::Certificate;
use crate::fault::{Fault, Problem};
use crate::issue::{Identity, ORGANIZATION, Wanted};
use crate::name::Name;
use crate::renewal::next;
use crate::replacement::{Carried, Phase};
use crate::secret::{KEY_GENERATION, Secret};
use crate::term::{self, Term};

/// Why a certificate of an external authority cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum UnusableCertificate {
    /// Its subject, which determines its rights on the nodes, is not the requested one.
    #[error("its subject must be \"{wanted}\" (got \"{found}\"); let the issuer keep the requested subject")]
    Subject {
        /// The requested subject.
        wanted: String,
        /// The subject of the certificate.
        found: String,
    },
    /// It lacks a requested name.
    #[error("it is not valid for {0}; let the issuer allow this name")]
    Name(Name),
    /// It has expired.
    #[error("it expired at {0}; have it issued again")]
    Expired(String),
    /// No certificate of the bundle signed it.
    #[error("it is not signed by a CA in caCert; add its CA there, or have it issued again")]
    Foreign,
    /// A TLS peer would reject it for another reason.
    #[error(
        "nodes would refuse it ({0}); it must be valid now, for client authentication, and on a node also for server authentication"
    )]
    Refused(String),
}

impl Authority {
    /// Reads the operator's `copy` of an external authority, and updates it from the entry `name` of the user's Secret `bundle`.
    ///
    /// # Errors
    /// When the bundle is missing, contains a certificate that is not a CA, or contains only expired ones.
    pub fn external(
        role: Role,
        copy: &Secret,
        (bundle, name): (&Secret, &str),
        pods: Vec<Carried>,
        now: Timestamp,
    ) -> Result<Authority, Fault> {
        let bundle = entry(bundle, name, |text| read_bundle(text, now))?
            .ok_or_else(|| fault(&bundle.name, name, Problem::NoCertificate))?;
        let mut authority = Authority::read_copy(role, copy, pods)?;
        if authority.chain != bundle || authority.key_generation.is_none() {
            authority.follow(bundle);
        }
        Ok(authority.without_outdated(now))
    }

    /// Reads the operator's copy of an external authority as it is.
    ///
    /// # Errors
    /// When an entry cannot be read.
    pub fn read_copy(role: Role, copy: &Secret, pods: Vec<Carried>) -> Result<Authority, Fault> {
        let mut authority = Authority::read(role, copy, &Secret::default(), pods)?;
        authority.key_generation = copy.generation(KEY_GENERATION);
        authority.is_external = true;
        Ok(authority)
    }

    fn follow(&mut self, bundle: Vec<Certificate>) {
        let was_external = self.key_generation.is_some();
        let mut before = std::mem::take(&mut self.chain);
        if !was_external {
            before.truncate(1); // the signer's issuers were never trusted
        }
        let is_among = |all: &[Certificate], one: &Certificate| all.iter().any(|other| other.is_same_authority(one));
        if !was_external || !bundle.iter().all(|new| is_among(&before, new)) {
            self.key_generation = Some(next(self.key_generation, self.pods.iter().map(|pod| pod.trusts)));
        }
        self.certificate_generation = Some(next(self.certificate_generation, self.pods.iter().map(|pod| pod.uses)));
        // Nodes need a removed CA until their own certificates are replaced. Users lose access immediately, which is
        // the purpose of removing it.
        if self.role == Role::Cluster || !was_external {
            self.retire_each(before.into_iter().filter(|old| !is_among(&bundle, old)));
        }
        self.chain = bundle;
    }

    /// Verifies a certificate that the external authority issued, and assigns its generation.
    ///
    /// # Errors
    /// When it differs from the request, or nodes would reject it.
    pub fn accept(&self, issued: Identity, wanted: &Wanted, now: Timestamp) -> Result<Identity, UnusableCertificate> {
        let subject = format!("O={ORGANIZATION}, CN={}", wanted.common_name);
        self.check_issued(&issued, subject, &wanted.names, now)?;
        Ok(Identity { generation: self.certificate_generation.filter(|_| self.phase() != Phase::Trust), ..issued })
    }

    /// Verifies a certificate that an external clients CA issued to a user.
    ///
    /// # Errors
    /// When it has another subject, or nodes would reject it.
    pub fn accept_user(&self, issued: Identity, name: &str, now: Timestamp) -> Result<Identity, UnusableCertificate> {
        self.check_issued(&issued, format!("CN={name}"), &BTreeSet::new(), now)?;
        Ok(issued)
    }

    fn check_issued(
        &self,
        issued: &Identity,
        subject: String,
        names: &BTreeSet<Name>,
        now: Timestamp,
    ) -> Result<(), UnusableCertificate> {
        let own = &issued.chain[0];
        if own.subject != subject {
            return Err(UnusableCertificate::Subject { wanted: subject, found: own.subject.clone() });
        }
        if let Some(missing) = names.difference(&own.names).next() {
            return Err(UnusableCertificate::Name(missing.clone()));
        }
        if own.expires <= now {
            return Err(UnusableCertificate::Expired(term::text(own.expires)));
        }
        verify(self.role, &issued.chain, &self.chain, now).map_err(|error| match error {
            webpki::Error::UnknownIssuer | webpki::Error::InvalidSignatureForPublicKey => UnusableCertificate::Foreign,
            // The error's own text contains the current time, and a condition must not change with every pass.
            webpki::Error::CertNotValidYet { .. } | webpki::Error::CertExpired { .. } => {
                UnusableCertificate::Refused("its chain is outside its validity period".to_owned())
            }
            other => UnusableCertificate::Refused(other.to_string()),
        })
    }

    /// Describes a CA that is within the renewal days of `term`, and whose expiry will invalidate an accepted
    /// certificate. cert-manager issues certificates that outlive their CA, and does not reissue them when it renews
    /// the CA.
    pub fn expiring_signer(&self, issued: &Identity, term: Term, now: Timestamp) -> Option<String> {
        let is_expiring = |one: &&Certificate| one.expires <= issued.chain[0].expires && term.is_due(one.expires, now);
        let without = |all: &[Certificate], gone: &Certificate| -> Vec<Certificate> {
            all.iter().filter(|one| !is_expiring(one) || gone.expires < one.expires).cloned().collect()
        };
        let is_needed = |one: &&Certificate| {
            let chain = [&issued.chain[..1], &without(&issued.chain[1..], one)].concat();
            verify(self.role, &chain, &without(&self.chain, one), now).is_err()
        };
        let signers = issued.chain[1..].iter().chain(&self.chain);
        let first = signers.filter(is_expiring).filter(is_needed).min_by_key(|one| one.expires)?;
        Some(format!("the CA \"{}\" expires at {}", first.subject, term::text(first.expires)))
    }
}

/// Reads a bundle, in which at least one CA must be valid now.
fn read_bundle(text: &[u8], now: Timestamp) -> Result<Vec<Certificate>, Problem> {
    let mut bundle = Certificate::read_all(text)?;
    let problems: Vec<Problem> = bundle.iter().filter_map(|one| one.check_authority(now).err()).collect();
    let is_unusable = problems.len() == bundle.len();
    bundle.retain(|certificate| now < certificate.expires);
    let fatal = problems.into_iter().find(|problem| is_unusable || matches!(problem, Problem::NotAnAuthority { .. }));
    fatal.map_or(Ok(bundle), Err)
}

fn verify(role: Role, chain: &[Certificate], trusted: &[Certificate], now: Timestamp) -> Result<(), webpki::Error> {
    let [chain, trusted] =
        [chain, trusted].map(|all| all.iter().map(|one| CertificateDer::from(one.der())).collect::<Vec<_>>());
    let anchors = trusted.iter().map(anchor_from_trusted_cert).collect::<Result<Vec<_>, _>>()?;
    let time = UnixTime::since_unix_epoch(Duration::from_millis(u64::try_from(now.0).unwrap_or(0)));
    let own = EndEntityCert::try_from(&chain[0])?;
    let as_server = (role == Role::Cluster).then(KeyUsage::server_auth);
    for usage in as_server.into_iter().chain([KeyUsage::client_auth()]) {
        own.verify_for_usage(ALL_VERIFICATION_ALGS, &anchors, &chain[1..], time, usage, None, None)?;
    }
    Ok(())
}
