//! Random uids in the format that Kubernetes uses.

use rustix::rand::{GetRandomFlags, getrandom};

/// The system's random source failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the system's random source failed: {0}")]
pub struct Unavailable(rustix::io::Errno);

/// Returns a new uid.
pub(crate) fn uid() -> Result<String, Unavailable> {
    let mut bytes = [0; 16];
    // A request this small is never served partially.
    getrandom(&mut bytes, GetRandomFlags::empty()).map_err(Unavailable)?;
    // Version 4 of RFC 9562.
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let digits: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    Ok([&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-"))
}
