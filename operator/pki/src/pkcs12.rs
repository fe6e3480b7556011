//! Writes PKCS#12 files (RFC 7292): password-protected keystores, and truststores. Java clients have always read this
//! format, but PEM only since Kafka 2.7.
//!
//! The only scheme is OpenSSL 3's default, PBES2 with AES-256 and SHA-256. The output is deterministic: salts are
//! derived from the password and the certificate, so the password must be random and unique to the file.

use std::num::NonZeroU32;

use aws_lc_rs::cipher::{AES_256, EncryptionContext, PaddedBlockEncryptingKey, UnboundCipherKey};
use aws_lc_rs::iv::FixedLength;
use aws_lc_rs::{digest, hmac, pbkdf2};
use yasna::models::ObjectIdentifier;
use yasna::{Tag, construct_der, encode_der};

use crate::authority::Authority;
use crate::certificate::Certificate;
use crate::der::sequence;
use crate::issue::Identity;
use crate::secret::Secret;

/// The entries of an authority's Secret that hold its truststore and the truststore's password.
const TRUSTSTORE: &str = "ca.p12";
const TRUSTSTORE_PASSWORD: &str = "ca.password";

/// OpenSSL's default. The key is protected by the length of the password, not by this count.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(2048).expect("it is not zero");

// Object identifiers.
const PBKDF2: &[u64] = &[1, 2, 840, 113549, 1, 5, 12];
const PBES2: &[u64] = &[1, 2, 840, 113549, 1, 5, 13];
const DATA: &[u64] = &[1, 2, 840, 113549, 1, 7, 1];
const FRIENDLY_NAME: &[u64] = &[1, 2, 840, 113549, 1, 9, 20];
const LOCAL_KEY_ID: &[u64] = &[1, 2, 840, 113549, 1, 9, 21];
const X509: &[u64] = &[1, 2, 840, 113549, 1, 9, 22, 1];
const SHROUDED_KEY: &[u64] = &[1, 2, 840, 113549, 1, 12, 10, 1, 2];
const CERTIFICATE: &[u64] = &[1, 2, 840, 113549, 1, 12, 10, 1, 3];
const HMAC_SHA256: &[u64] = &[1, 2, 840, 113549, 2, 9];
const AES_256_CBC: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 1, 42];
const SHA256: &[u64] = &[2, 16, 840, 1, 101, 3, 4, 2, 1];
/// Java trusts only certificates that have this attribute, with this value.
const TRUSTED_USAGE: &[u64] = &[2, 16, 840, 1, 113894, 746875, 1, 1];
const ANY_USAGE: &[u64] = &[2, 5, 29, 37, 0];

impl Identity {
    /// Returns the key and certificates as a PKCS#12 file with one entry, named `alias`. Returns `None` if the key is
    /// not in PKCS#8 format.
    pub fn pkcs12(&self, alias: &str, password: &str) -> Option<Vec<u8>> {
        let key = self.key.pkcs8()?;
        let own = self.chain[0].der();
        let salts = digest::digest(&digest::SHA512, &[password.as_bytes(), own].concat());
        let (parts, _) = salts.as_ref().as_chunks::<16>();

        let attributes = set(&[&attribute(LOCAL_KEY_ID, &octets(&[1])), &friendly_name(alias)]);
        let mut bags = bag(SHROUDED_KEY, &encrypted(&key, password, &parts[0], &parts[1], ITERATIONS), &attributes);
        for certificate in &self.chain {
            bags.extend(certificate_bag(certificate, if certificate.der() == own { &attributes } else { &[] }));
        }
        Some(file(&bags, password, &parts[2], ITERATIONS))
    }

    /// Returns [`Identity::keystore`] with an encrypted key. The password must be random: every plan calls this for
    /// each node, so the derivation has one iteration.
    pub fn encrypted_keystore(&self, password: &str) -> String {
        let salts = digest::digest(&digest::SHA256, &[password.as_bytes(), self.chain[0].der()].concat());
        let (parts, _) = salts.as_ref().as_chunks::<16>();
        let key = encrypted(self.key.pair().serialized_der(), password, &parts[0], &parts[1], NonZeroU32::MIN);
        let mut text = crate::key::encode(&pem::Pem::new("ENCRYPTED PRIVATE KEY", key));
        text.extend(self.chain.iter().map(Certificate::pem));
        text
    }
}

impl Certificate {
    /// Returns certificates as a PKCS#12 trust store.
    pub fn pkcs12_truststore(trusted: &[Certificate], password: &str) -> Vec<u8> {
        let trust = attribute(TRUSTED_USAGE, &identifier(ANY_USAGE));
        let mut bags = Vec::new();
        for (index, certificate) in trusted.iter().enumerate() {
            bags.extend(certificate_bag(certificate, &set(&[&trust, &friendly_name(&format!("ca-{index}"))])));
        }
        let sum = digest::digest(&digest::SHA256, &bags);
        let (salts, _) = sum.as_ref().as_chunks::<16>();
        file(&bags, password, &salts[0], ITERATIONS)
    }
}

impl Authority {
    /// Returns the entries `ca.p12` and `ca.password`: all trusted certificates as a trust store, named like their PEM entries.
    ///
    /// Keeps the password of the `stored` Secret, because clients are configured with it. The password protects
    /// nothing: the certificates are public, and it is stored next to them. So a new one is derived from the
    /// certificates, and one iteration is enough for the MAC.
    pub fn pkcs12_entries(&self, stored: &Secret) -> [(String, Vec<u8>); 2] {
        let trust = attribute(TRUSTED_USAGE, &identifier(ANY_USAGE));
        let mut bags = Vec::new();
        let retired = self.retired.iter().map(|(name, chain)| (name.as_str(), chain));
        for (name, chain) in [("ca.crt", &self.chain)].into_iter().chain(retired) {
            for (index, certificate) in chain.iter().enumerate() {
                let alias = if index == 0 { name.to_owned() } else { format!("{name}-{index}") };
                bags.extend(certificate_bag(certificate, &set(&[&trust, &friendly_name(&alias)])));
            }
        }
        let sum = digest::digest(&digest::SHA256, &bags);
        let (parts, _) = sum.as_ref().as_chunks::<16>();
        let kept = stored.data.get(TRUSTSTORE_PASSWORD).and_then(|text| String::from_utf8(text.clone()).ok());
        let derived = || parts[0].iter().map(|byte| char::from(b'a' + byte % 26)).collect();
        let password = kept.filter(|password| !password.is_empty()).unwrap_or_else(derived);
        let store = file(&bags, &password, &parts[1], NonZeroU32::MIN);
        [(TRUSTSTORE.to_owned(), store), (TRUSTSTORE_PASSWORD.to_owned(), password.into_bytes())]
    }
}

/// Encodes a complete file: the bags and their MAC.
fn file(bags: &[u8], password: &str, salt: &[u8; 16], count: NonZeroU32) -> Vec<u8> {
    let contents = sequence(&[&data(&sequence(&[bags]))]);
    let mac = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &mac_key(password, salt, count)), &contents);
    let algorithm = sequence(&[&identifier(SHA256), &construct_der(|writer| writer.write_null())]);
    let mac = sequence(&[&algorithm, &octets(mac.as_ref())]);
    // DER omits a field that has its default value.
    let count = if count == NonZeroU32::MIN { Vec::new() } else { encode_der(&count.get()) };
    let mac = sequence(&[&mac, &octets(salt), &count]);
    sequence(&[&encode_der(&3_u32), &data(&contents), &mac])
}

fn certificate_bag(certificate: &Certificate, attributes: &[u8]) -> Vec<u8> {
    bag(CERTIFICATE, &bag(X509, &octets(certificate.der()), &[]), attributes)
}

fn attribute(kind: &[u64], value: &[u8]) -> Vec<u8> {
    sequence(&[&identifier(kind), &set(&[value])])
}

fn friendly_name(alias: &str) -> Vec<u8> {
    attribute(FRIENDLY_NAME, &construct_der(|writer| writer.write_bmp_string(alias)))
}

fn data(contents: &[u8]) -> Vec<u8> {
    bag(DATA, &octets(contents), &[])
}

/// Encodes a SafeBag. Without attributes, this is also the layout of a ContentInfo and of a CertBag.
fn bag(kind: &[u64], value: &[u8], attributes: &[u8]) -> Vec<u8> {
    let value = construct_der(|writer| writer.write_tagged(Tag::context(0), |inner| inner.write_der(value)));
    sequence(&[&identifier(kind), &value, attributes])
}

/// Keeps the order of `elements`. Sorting them, as `write_set_of` does, would change stored Secrets.
fn set(elements: &[&[u8]]) -> Vec<u8> {
    construct_der(|writer| writer.write_set(|set| set.next().write_der(&elements.concat())))
}

fn identifier(components: &[u64]) -> Vec<u8> {
    encode_der(&ObjectIdentifier::from_slice(components))
}

fn octets(bytes: &[u8]) -> Vec<u8> {
    construct_der(|writer| writer.write_bytes(bytes))
}

/// Encodes an EncryptedPrivateKeyInfo.
fn encrypted(key: &[u8], password: &str, salt: &[u8; 16], iv: &[u8; 16], count: NonZeroU32) -> Vec<u8> {
    let mut derived = [0; 32];
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, count, salt, password.as_bytes(), &mut derived);
    let cipher = UnboundCipherKey::new(&AES_256, &derived).and_then(PaddedBlockEncryptingKey::cbc_pkcs7);
    let mut text = key.to_vec();
    let done = cipher.and_then(|cipher| {
        cipher.less_safe_encrypt(&mut text, EncryptionContext::Iv128(FixedLength::from(iv))).map(drop)
    });
    done.expect("the key has the length that the cipher takes");

    let hmac = sequence(&[&identifier(HMAC_SHA256), &construct_der(|writer| writer.write_null())]);
    let derivation = sequence(&[&octets(salt), &encode_der(&count.get()), &hmac]);
    let derivation = sequence(&[&identifier(PBKDF2), &derivation]);
    let cipher = sequence(&[&identifier(AES_256_CBC), &octets(iv)]);
    let algorithm = sequence(&[&identifier(PBES2), &sequence(&[&derivation, &cipher])]);
    sequence(&[&algorithm, &octets(&text)])
}

/// Derives the MAC key as in RFC 7292, appendix B.2. With SHA-256, a 32-byte key needs only the first block.
fn mac_key(password: &str, salt: &[u8; 16], count: NonZeroU32) -> [u8; 32] {
    const BLOCK: usize = 64;
    const MAC: u8 = 3;
    let password: Vec<u8> = password.encode_utf16().chain([0]).flat_map(u16::to_be_bytes).collect();
    let filled = |bytes: &[u8]| {
        let length = bytes.len().next_multiple_of(BLOCK);
        bytes.iter().copied().cycle().take(length).collect::<Vec<u8>>()
    };
    let mut text = [vec![MAC; BLOCK], filled(salt), filled(&password)].concat();
    for _ in 0..count.get() {
        text = digest::digest(&digest::SHA256, &text).as_ref().to_vec();
    }
    text.try_into().expect("a SHA-256 has 32 bytes")
}
