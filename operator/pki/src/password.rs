//! Random passwords.

use aws_lc_rs::rand;

use crate::fault::CryptoError;

const LETTERS: &[u8; 62] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
/// Together they have 190 bits. Strimzi's have the same length.
const LENGTH: usize = 32;

/// Makes a password of 32 letters and digits, which no configuration file has to quote.
///
/// # Errors
/// When the system gives no random numbers.
pub fn random_password() -> Result<String, CryptoError> {
    let mut password = String::new();
    while password.len() < LENGTH {
        let mut bytes = [0; 2 * LENGTH];
        rand::fill(&mut bytes).map_err(|cause| CryptoError { attempt: "make a password", cause: cause.to_string() })?;
        // A byte stands for each letter four times. What is left over would favour the first letters.
        let usable = bytes.iter().map(|byte| usize::from(*byte)).filter(|byte| *byte < 4 * LETTERS.len());
        password.extend(usable.map(|byte| char::from(LETTERS[byte % LETTERS.len()])).take(LENGTH - password.len()));
    }
    Ok(password)
}
