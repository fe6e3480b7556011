//! The hash functions of SCRAM's mechanisms.

use core::num::NonZeroU32;

use aws_lc_rs::{constant_time, digest, hmac, pbkdf2};
use ottla_vocabulary::ScramMechanism;

pub(crate) fn hash(mechanism: ScramMechanism, data: &[u8]) -> Vec<u8> {
    let algorithm = match mechanism {
        ScramMechanism::Sha256 => &digest::SHA256,
        ScramMechanism::Sha512 => &digest::SHA512,
    };
    digest::digest(algorithm, data).as_ref().to_vec()
}

pub(crate) fn keyed_hash(mechanism: ScramMechanism, key: &[u8], data: &[u8]) -> Vec<u8> {
    let algorithm = match mechanism {
        ScramMechanism::Sha256 => hmac::HMAC_SHA256,
        ScramMechanism::Sha512 => hmac::HMAC_SHA512,
    };
    hmac::sign(&hmac::Key::new(algorithm, key), data).as_ref().to_vec()
}

pub(crate) fn stretched(mechanism: ScramMechanism, password: &[u8], salt: &[u8], iterations: NonZeroU32) -> Vec<u8> {
    let (algorithm, length) = match mechanism {
        ScramMechanism::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, digest::SHA256_OUTPUT_LEN),
        ScramMechanism::Sha512 => (pbkdf2::PBKDF2_HMAC_SHA512, digest::SHA512_OUTPUT_LEN),
    };
    let mut key = vec![0; length];
    pbkdf2::derive(algorithm, iterations, salt, password, &mut key);
    key
}

/// XORs two byte strings. Returns `None` if their lengths differ.
pub(crate) fn xor(one: &[u8], other: &[u8]) -> Option<Vec<u8>> {
    (one.len() == other.len()).then(|| one.iter().zip(other).map(|(one, other)| one ^ other).collect())
}

/// Compares two byte strings in constant time.
pub(crate) fn equal(one: &[u8], other: &[u8]) -> bool {
    constant_time::verify_slices_are_equal(one, other).is_ok()
}
