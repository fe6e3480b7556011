//! Minimal DER support for what rcgen cannot write: an exact copy of an issuer's name, and PKCS#12 files.

use rcgen::SigningKey;
use x509_parser::asn1_rs::{Any, FromDer};

use crate::key::PrivateKey;

/// The tag of a SEQUENCE. Every X.509 name is one.
const SEQUENCE: u8 = 0x30;

/// Replaces the issuer name in a certificate with the raw bytes `issuer`, and signs the certificate again.
///
/// Verifiers compare names byte by byte, and rcgen cannot write every name: it drops the second `DC` of
/// `DC=example, DC=com`, a form common among corporate CAs.
pub(crate) fn with_issuer(certificate: &[u8], issuer: &[u8], key: &PrivateKey) -> Result<Vec<u8>, rcgen::Error> {
    let (outer, _) = element(certificate);
    let (to_be_signed, after) = element(outer);
    let (_, signature) = element(after);
    let algorithm = &after[..after.len() - signature.len()];

    // Version, serial number and algorithm come before the issuer.
    let mut rest = to_be_signed;
    for _ in 0..3 {
        rest = element(rest).1;
    }
    let before = &to_be_signed[..to_be_signed.len() - rest.len()];
    let to_be_signed = sequence(&[before, issuer, element(rest).1]);
    let signature = key.pair().sign(&to_be_signed)?;
    let signature = yasna::construct_der(|writer| writer.write_bitvec_bytes(&signature, 8 * signature.len()));
    Ok(sequence(&[&to_be_signed, algorithm, &signature]))
}

/// Returns whether `der` is exactly one SEQUENCE.
pub(crate) fn is_sequence(der: &[u8]) -> bool {
    der.first() == Some(&SEQUENCE) && Any::from_der(der).is_ok_and(|(rest, _)| rest.is_empty())
}

/// Returns the contents of the first DER element, and the bytes after it.
pub(crate) fn element(der: &[u8]) -> (&[u8], &[u8]) {
    let (rest, any) = Any::from_der(der).expect("certificates were parsed, or written by rcgen");
    (any.data, rest)
}

/// Encodes a SEQUENCE of elements that are already encoded.
pub(crate) fn sequence(elements: &[&[u8]]) -> Vec<u8> {
    yasna::construct_der(|writer| writer.write_sequence(|fields| fields.next().write_der(&elements.concat())))
}
