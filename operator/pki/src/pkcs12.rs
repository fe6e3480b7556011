//! Writes PKCS#12 files (RFC 7292): password-protected keystores, and truststores. Java clients have always read this
//! format, but PEM only since Kafka 2.7.
//!
//! The only scheme is OpenSSL 3's default, PBES2 with AES-256 and SHA-256. The output is deterministic: salts are
//! derived from the password and the certificate, so the password must be random and unique to the file.

use std::num::NonZeroU32;

use aws_lc_rs::cipher::{AES_256, EncryptionContext, PaddedBlockEncryptingKey, UnboundCipherKey};
use aws_lc_rs::iv::FixedLength;
use aws_lc_rs::{digest, hmac, pbkdf2};

use crate::authority::Authority;
use crate::certificate::Certificate;
use crate::der::encode;
use crate::issue::Identity;
use crate::secret::Secret;

/// The entries of an authority's Secret that hold its truststore and the truststore's password.
const TRUSTSTORE: &str = "ca.p12";
const TRUSTSTORE_PASSWORD: &str = "ca.password";

/// OpenSSL's default. The key is protected by the length of the password, not by this count.
const ITERATIONS: NonZeroU32 = NonZeroU32::new(2048).expect("it is not zero");

/// DER tags.
const INTEGER: u8 = 0x02;
const OCTETS: u8 = 0x04;
const NULL: u8 = 0x05;
const IDENTIFIER: u8 = 0x06;
const UTF16: u8 = 0x1e;
const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const INNER: u8 = 0xa0;

/// DER-encoded object identifiers. The short ones are relative to `PKCS`.
const PKCS: [u8; 7] = [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01];
const PBKDF2: [u8; 2] = [0x05, 0x0c];
const PBES2: [u8; 2] = [0x05, 0x0d];
const DATA: [u8; 2] = [0x07, 0x01];
const FRIENDLY_NAME: [u8; 2] = [0x09, 0x14];
const LOCAL_KEY_ID: [u8; 2] = [0x09, 0x15];
const X509: [u8; 3] = [0x09, 0x16, 0x01];
const SHROUDED_KEY: [u8; 4] = [0x0c, 0x0a, 0x01, 0x02];
const CERTIFICATE: [u8; 4] = [0x0c, 0x0a, 0x01, 0x03];
const HMAC_SHA256: [u8; 8] = [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x02, 0x09];
const AES_256_CBC: [u8; 9] = [0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x01, 0x2a];
const SHA256: [u8; 9] = [0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x02, 0x01];
/// Java trusts only certificates that have this attribute, with this value.
const TRUSTED_USAGE: [u8; 12] = [0x60, 0x86, 0x48, 0x01, 0x86, 0xf9, 0x66, 0xad, 0xca, 0x7b, 0x01, 0x01];
const ANY_USAGE: [u8; 4] = [0x55, 0x1d, 0x25, 0x00];

impl Identity {
    /// Returns the key and certificates as a PKCS#12 file with one entry, named `alias`. Returns `None` if the key is
    /// not in PKCS#8 format.
    pub fn pkcs12(&self, alias: &str, password: &str) -> Option<Vec<u8>> {
        let key = self.key.pkcs8()?;
        let own = self.chain[0].der();
        let salts = digest::digest(&digest::SHA512, &[password.as_bytes(), own].concat());
        let (parts, _) = salts.as_ref().as_chunks::<16>();

        let attributes =
            encode(SET, &[&attribute(&pkcs(&LOCAL_KEY_ID), &encode(OCTETS, &[&[1]])), &friendly_name(alias)]);
        let mut bags = bag(&SHROUDED_KEY, &encrypted(&key, password, &parts[0], &parts[1]), &attributes);
        for certificate in &self.chain {
            bags.extend(certificate_bag(certificate, if certificate.der() == own { &attributes } else { &[] }));
        }
        Some(file(&bags, password, &parts[2], ITERATIONS))
    }
}

impl Authority {
    /// Returns the entries `ca.p12` and `ca.password`: all trusted certificates as a trust store, named like their PEM entries.
    ///
    /// Keeps the password of the `stored` Secret, because clients are configured with it. The password protects
    /// nothing: the certificates are public, and it is stored next to them. So a new one is derived from the
    /// certificates, and one iteration is enough for the MAC.
    pub fn pkcs12_entries(&self, stored: &Secret) -> [(String, Vec<u8>); 2] {
        let trust = attribute(&encode(IDENTIFIER, &[&TRUSTED_USAGE]), &encode(IDENTIFIER, &[&ANY_USAGE]));
        let mut bags = Vec::new();
        let retired = self.retired.iter().map(|(name, chain)| (name.as_str(), chain));
        for (name, chain) in [("ca.crt", &self.chain)].into_iter().chain(retired) {
            for (index, certificate) in chain.iter().enumerate() {
                let alias = if index == 0 { name.to_owned() } else { format!("{name}-{index}") };
                bags.extend(certificate_bag(certificate, &encode(SET, &[&trust, &friendly_name(&alias)])));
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
    let contents = encode(SEQUENCE, &[&data(&encode(SEQUENCE, &[bags]))]);
    let mac = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &mac_key(password, salt, count)), &contents);
    let algorithm = encode(SEQUENCE, &[&encode(IDENTIFIER, &[&SHA256]), &encode(NULL, &[])]);
    let mac = encode(SEQUENCE, &[&algorithm, &encode(OCTETS, &[mac.as_ref()])]);
    // DER omits a field that has its default value.
    let count = if count == NonZeroU32::MIN { Vec::new() } else { integer(count) };
    let mac = encode(SEQUENCE, &[&mac, &encode(OCTETS, &[salt]), &count]);
    encode(SEQUENCE, &[&encode(INTEGER, &[&[3]]), &data(&contents), &mac])
}

fn certificate_bag(certificate: &Certificate, attributes: &[u8]) -> Vec<u8> {
    let value = encode(INNER, &[&encode(OCTETS, &[certificate.der()])]);
    bag(&CERTIFICATE, &encode(SEQUENCE, &[&pkcs(&X509), &value]), attributes)
}

fn attribute(kind: &[u8], value: &[u8]) -> Vec<u8> {
    encode(SEQUENCE, &[kind, &encode(SET, &[value])])
}

fn friendly_name(alias: &str) -> Vec<u8> {
    let name: Vec<u8> = alias.encode_utf16().flat_map(u16::to_be_bytes).collect();
    attribute(&pkcs(&FRIENDLY_NAME), &encode(UTF16, &[&name]))
}

fn pkcs(identifier: &[u8]) -> Vec<u8> {
    encode(IDENTIFIER, &[&PKCS, identifier])
}

/// Encodes a number from 128 to 32767.
fn integer(number: NonZeroU32) -> Vec<u8> {
    let [_, _, high, low] = number.get().to_be_bytes();
    encode(INTEGER, &[&[high, low]])
}

fn data(contents: &[u8]) -> Vec<u8> {
    encode(SEQUENCE, &[&pkcs(&DATA), &encode(INNER, &[&encode(OCTETS, &[contents])])])
}

fn bag(kind: &[u8], value: &[u8], attributes: &[u8]) -> Vec<u8> {
    encode(SEQUENCE, &[&pkcs(kind), &encode(INNER, &[value]), attributes])
}

/// Encodes an EncryptedPrivateKeyInfo.
fn encrypted(key: &[u8], password: &str, salt: &[u8; 16], iv: &[u8; 16]) -> Vec<u8> {
    let mut derived = [0; 32];
    pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, ITERATIONS, salt, password.as_bytes(), &mut derived);
    let cipher = UnboundCipherKey::new(&AES_256, &derived).and_then(PaddedBlockEncryptingKey::cbc_pkcs7);
    let mut text = key.to_vec();
    let done = cipher.and_then(|cipher| {
        cipher.less_safe_encrypt(&mut text, EncryptionContext::Iv128(FixedLength::from(iv))).map(drop)
    });
    done.expect("the key has the length that the cipher takes");

    let hmac = encode(SEQUENCE, &[&encode(IDENTIFIER, &[&HMAC_SHA256]), &encode(NULL, &[])]);
    let derivation = encode(SEQUENCE, &[&encode(OCTETS, &[salt]), &integer(ITERATIONS), &hmac]);
    let derivation = encode(SEQUENCE, &[&pkcs(&PBKDF2), &derivation]);
    let cipher = encode(SEQUENCE, &[&encode(IDENTIFIER, &[&AES_256_CBC]), &encode(OCTETS, &[iv])]);
    let algorithm = encode(SEQUENCE, &[&pkcs(&PBES2), &encode(SEQUENCE, &[&derivation, &cipher])]);
    encode(SEQUENCE, &[&algorithm, &encode(OCTETS, &[&text])])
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
