//! Issuing certificates: an authority's own, and those of nodes, of the operator and of users.

use std::collections::BTreeSet;

use ottla_vocabulary::time::Timestamp;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod,
    KeyUsagePurpose, PublicKeyData, SanType, SerialNumber, SignatureAlgorithm, SigningKey,
};

use crate::authority::{Authority, Role, entry, fault, pem};
use crate::certificate::Certificate;
use crate::der::with_issuer;
use crate::fault::{CryptoError, Fault, Problem};
use crate::key::PrivateKey;
use crate::name::Name;
use crate::secret::Secret;
use crate::term::{self, Term};

/// The organization in the subject of all certificates except those of users. ACLs and principal mapping rules refer to
/// it.
pub const ORGANIZATION: &str = "io.strimzi";

/// Certificates are backdated for peers whose clocks are behind. Kubernetes' own signers do the same.
const BACKDATED_MS: i64 = 5 * 60 * 1000;

/// The subject and names of a certificate to issue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Wanted {
    /// The common name, such as `my-cluster-kafka`; at most 64 characters.
    pub common_name: String,
    /// The names and addresses at which the holder is reached.
    pub names: BTreeSet<Name>,
}

/// A certificate with its private key, as a node or the operator presents it in TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The certificate, followed by its intermediates.
    pub chain: Vec<Certificate>,
    /// The key of the first certificate.
    pub key: PrivateKey,
    /// The generation of the CA certificate that issued it; `None` if the previous key did.
    pub generation: Option<u32>,
}

/// The certificate and key that an authority currently signs with.
#[derive(Debug)]
pub struct Signer<'a> {
    certificate: &'a Certificate,
    key: &'a PrivateKey,
    intermediates: Vec<Certificate>,
    generation: Option<u32>,
}

impl Authority {
    /// Returns the current signer. Until every pod trusts a new key, this is the previous one.
    ///
    /// # Errors
    /// When the authority's certificate or key is unusable. For a user-provided authority, the message says how to fix
    /// it.
    pub fn signer(&self, now: Timestamp) -> Result<Signer<'_>, Fault> {
        let (_, key) = self.current(now)?;
        let (key, chain, generation) = match self.previous(now) {
            Some((key, chain)) => (key, chain, None),
            None => (key, &self.chain, self.certificate_generation),
        };
        Ok(Signer { certificate: &chain[0], key, intermediates: intermediates(chain), generation })
    }
}

/// Returns the certificates that a server sends after its own. Clients already have the root.
fn intermediates(chain: &[Certificate]) -> Vec<Certificate> {
    chain.iter().filter(|certificate| !certificate.is_self_issued()).cloned().collect()
}

impl Signer<'_> {
    /// Issues a certificate for `key`, which becomes part of the identity.
    ///
    /// # Errors
    /// When the library cannot sign it.
    pub fn issue(&self, wanted: &Wanted, key: PrivateKey, term: Term, now: Timestamp) -> Result<Identity, CryptoError> {
        let usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        self.issue_for(usages, wanted, key, term, now)
    }

    /// Issues a server-only certificate. Nodes refuse it from a client, so its holder cannot use their internal
    /// listeners.
    ///
    /// # Errors
    /// When the library cannot sign it.
    pub fn issue_to_server(
        &self,
        wanted: &Wanted,
        key: PrivateKey,
        term: Term,
        now: Timestamp,
    ) -> Result<Identity, CryptoError> {
        self.issue_for(vec![ExtendedKeyUsagePurpose::ServerAuth], wanted, key, term, now)
    }

    fn issue_for(
        &self,
        usages: Vec<ExtendedKeyUsagePurpose>,
        wanted: &Wanted,
        key: PrivateKey,
        term: Term,
        now: Timestamp,
    ) -> Result<Identity, CryptoError> {
        let mut params = params(&wanted.common_name, Some(ORGANIZATION), &key, term, now);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        // RFC 8813 forbids this usage for elliptic keys.
        params.key_usages.extend(key.is_rsa().then_some(KeyUsagePurpose::KeyEncipherment));
        params.extended_key_usages = usages;
        let names = wanted.names.iter().map(|name| match name {
            Name::Dns(name) => Ok(SanType::DnsName(name.as_str().try_into()?)),
            Name::Address(address) => Ok(SanType::IpAddress(*address)),
        });
        params.subject_alt_names = names.collect::<Result<_, _>>().map_err(unissued)?;
        self.sign(params, key)
    }

    /// Issues a client-only certificate for the `key` of a user. Its subject is exactly `CN=<name>`, which is the
    /// principal that ACLs name.
    ///
    /// # Errors
    /// When the library cannot sign it.
    pub fn issue_to_user(
        &self,
        name: &str,
        key: PrivateKey,
        term: Term,
        now: Timestamp,
    ) -> Result<Identity, CryptoError> {
        let mut params = params(name, None, &key, term, now);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.sign(params, key)
    }

    fn sign(&self, mut params: CertificateParams, key: PrivateKey) -> Result<Identity, CryptoError> {
        params.is_ca = IsCa::ExplicitNoCa;
        let identifier = self.certificate.key_identifier();
        params.use_authority_key_identifier_extension = identifier.is_some();
        let mut issuer = CertificateParams::default();
        issuer.key_identifier_method = KeyIdMethod::PreSpecified(identifier.unwrap_or_default());
        let draft = params.signed_by(key.pair(), &Issuer::new(issuer, Unsigned(self.key))).map_err(unissued)?;
        let der = with_issuer(draft.der(), &self.certificate.subject_der(), self.key).map_err(unissued)?;
        let certificate = Certificate::from_der(der).map_err(|_| unissued(rcgen::Error::CouldNotParseCertificate))?;
        let chain = [vec![certificate], self.intermediates.clone()].concat();
        Ok(Identity { chain, key, generation: self.generation })
    }
}

/// A no-op signer for a draft, which is really signed only after its issuer name is replaced. This saves one signature
/// per certificate: with RSA 4096 it takes milliseconds, and a cluster may have thousands of users.
struct Unsigned<'a>(&'a PrivateKey);

impl PublicKeyData for Unsigned<'_> {
    fn der_bytes(&self) -> &[u8] {
        self.0.pair().der_bytes()
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        self.0.pair().algorithm()
    }
}

impl SigningKey for Unsigned<'_> {
    fn sign(&self, _: &[u8]) -> Result<Vec<u8>, rcgen::Error> {
        Ok(Vec::new())
    }
}

#[expect(clippy::needless_pass_by_value, reason = "map_err passes the error by value")]
fn unissued(cause: rcgen::Error) -> CryptoError {
    CryptoError { attempt: "issue a certificate", cause: cause.to_string() }
}

impl Identity {
    /// Reads `<name>.crt` and `<name>.key` of a Secret.
    ///
    /// # Errors
    /// When either is missing or unusable, or they do not match.
    pub fn read(role: Role, secret: &Secret, name: &str) -> Result<Identity, Fault> {
        let (certificate_entry, key_entry) = (format!("{name}.crt"), format!("{name}.key"));
        Identity::read_entries(secret, &certificate_entry, &key_entry, secret.generation(role.issued_annotation()))
    }

    /// Reads an entry in the format of [`Identity::keystore`]. A Secret with several such entries stores their
    /// generations separately, so the caller passes it in.
    ///
    /// # Errors
    /// When the certificate or the key is missing or unusable, or they do not match.
    pub fn read_keystore(secret: &Secret, name: &str, generation: Option<u32>) -> Result<Identity, Fault> {
        Identity::read_entries(secret, name, name, generation)
    }

    /// Reads an externally issued certificate and its key from two entries of a Secret.
    ///
    /// # Errors
    /// When either is missing or unusable, or they do not match.
    pub fn read_pair(secret: &Secret, certificate: &str, key: &str) -> Result<Identity, Fault> {
        Identity::read_entries(secret, certificate, key, None)
    }

    fn read_entries(
        secret: &Secret,
        certificate_entry: &str,
        key_entry: &str,
        generation: Option<u32>,
    ) -> Result<Identity, Fault> {
        let chain = entry(secret, certificate_entry, Certificate::read_all)?
            .ok_or_else(|| fault(&secret.name, certificate_entry, Problem::NoCertificate))?;
        let key = entry(secret, key_entry, PrivateKey::read)?
            .ok_or_else(|| fault(&secret.name, key_entry, Problem::NoKey))?;
        if !chain[0].belongs_to(&key) {
            return Err(fault(&secret.name, key_entry, Problem::ForeignKey { subject: chain[0].subject.clone() }));
        }
        Ok(Identity { chain, key, generation })
    }

    /// Returns the Secret that [`Identity::read`] reads.
    pub fn secret(&self, role: Role, secret: &str, name: &str) -> Secret {
        let mut secret = Secret::named(secret);
        secret.data.insert(format!("{name}.crt"), pem(&self.chain).into_bytes());
        secret.data.insert(format!("{name}.key"), self.key.pem().as_bytes().to_vec());
        secret
            .annotations
            .extend(self.generation.map(|value| (role.issued_annotation().to_owned(), value.to_string())));
        secret
    }

    /// Returns the key and certificates as one PEM file, which Kafka reads with `ssl.keystore.type=PEM`.
    pub fn keystore(&self) -> String {
        self.key.pem().to_owned() + &pem(&self.chain)
    }
}

/// Issues the self-signed certificate of an authority. Clients look their trusted certificate up by the key's `identifier`,
/// so a renewal must keep it.
pub(crate) fn self_signed(
    name: &str,
    identifier: Option<Vec<u8>>,
    key: &PrivateKey,
    term: Term,
    now: Timestamp,
) -> Result<Certificate, CryptoError> {
    let mut params = params(name, Some(ORGANIZATION), key, term, now);
    if let Some(identifier) = identifier {
        params.key_identifier_method = KeyIdMethod::PreSpecified(identifier);
    }
    // It signs nodes and users only, never another authority.
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    let signed = params.self_signed(key.pair());
    let signed =
        signed.map_err(|cause| CryptoError { attempt: "sign the CA certificate", cause: cause.to_string() })?;
    Ok(Certificate::from_der(signed.der().to_vec()).expect("a certificate that was just written can be read"))
}

/// Returns the parameters common to all certificates: subject, validity and serial number.
fn params(
    common_name: &str,
    organization: Option<&str>,
    key: &PrivateKey,
    term: Term,
    now: Timestamp,
) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    if let Some(organization) = organization {
        params.distinguished_name.push(DnType::OrganizationName, organization);
    }
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = term::asn1(Timestamp(now.0 - BACKDATED_MS)).to_datetime();
    params.not_after = term::asn1(term.end(now)).to_datetime();
    // Unique without randomness: a renewed CA differs in the time, and two nodes differ in the key.
    let serial = [&now.0.to_be_bytes()[..], &params.key_identifier(key.pair())[..8]].concat();
    params.serial_number = Some(SerialNumber::from(serial));
    params
}
