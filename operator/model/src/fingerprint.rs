//! Short hashes that detect changes in documents. They are compared with values that earlier releases wrote, so the
//! function must never change: that would restart every broker.

use serde_json::Value;

/// Returns the fingerprint of a document: 128-bit FNV-1a over its JSON with sorted keys, as 32 hexadecimal digits.
///
/// It is not cryptographic. Anyone who could forge it could also write the object.
pub fn of_value(value: &Value) -> String {
    of_text(&value.to_string())
}

/// Returns the fingerprint of a string.
pub fn of_text(text: &str) -> String {
    format!("{:032x}", number(text))
}

/// Returns the fingerprint as a number.
pub fn number(text: &str) -> u128 {
    const OFFSET: u128 = 0x6c62_272e_07bb_0142_62b8_2175_6295_c58d;
    const PRIME: u128 = 0x0000_0000_0100_0000_0000_0000_0000_013b;
    text.bytes().fold(OFFSET, |hash, byte| (hash ^ u128::from(byte)).wrapping_mul(PRIME))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_is_the_published_function() {
        // From the reference tables of FNV-1a, 128 bits.
        assert_eq!(of_text(""), "6c62272e07bb014262b821756295c58d");
        assert_eq!(of_text("a"), "d228cb696f1a8caf78912b704e4a8964");
    }
}
