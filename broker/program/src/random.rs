//! Random numbers from the operating system, for the cores that take them as arguments.

use anyhow::{Context, Result};

/// Returns a seed for a pseudo-random generator.
pub(crate) fn seed() -> Result<u64> {
    random_bytes().map(u64::from_ne_bytes)
}

/// Returns cryptographically secure random bytes.
pub(crate) fn random_bytes<const N: usize>() -> Result<[u8; N]> {
    let mut bytes = [0; N];
    rustix::rand::getrandom(&mut bytes, rustix::rand::GetRandomFlags::empty()).context("draw random bytes")?;
    Ok(bytes)
}
