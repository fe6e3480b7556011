//! Random and derived passwords.

use aws_lc_rs::{hmac, rand};

use crate::fault::CryptoError;

const LETTERS: &[u8; 62] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
/// 32 characters carry 190 bits. Strimzi's passwords have the same length.
const LENGTH: usize = 32;

/// Generates a password of 32 letters and digits, which needs no quoting in any configuration file.
///
/// # Errors
/// When the system's random source fails.
pub fn random_password() -> Result<String, CryptoError> {
    let mut password = String::new();
    while password.len() < LENGTH {
        let mut bytes = [0; 2 * LENGTH];
        rand::fill(&mut bytes).map_err(|cause| CryptoError { attempt: "make a password", cause: cause.to_string() })?;
        // Reject bytes from 248 (4 × 62) up, which would bias the result towards the first letters.
        let usable = bytes.iter().map(|byte| usize::from(*byte)).filter(|byte| *byte < 4 * LETTERS.len());
        password.extend(usable.map(|byte| char::from(LETTERS[byte % LETTERS.len()])).take(LENGTH - password.len()));
    }
    Ok(password)
}

/// Derives a password of 32 letters and digits from a random seed. It reveals nothing about those for other names.
pub fn derived_password(seed: &[u8], name: &str) -> String {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, seed), name.as_bytes());
    tag.as_ref().iter().map(|byte| char::from(LETTERS[usize::from(*byte) % LETTERS.len()])).collect()
}
