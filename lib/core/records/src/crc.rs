//! The checksum of a batch: CRC-32C (Castagnoli) of everything from the attributes to the end.
//!
//! The base offset and the leader epoch come before the attributes, so a broker can set them without recomputing it.

use crc_fast::{CrcAlgorithm, Digest};

/// Returns the checksum of one slice.
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iscsi(bytes)
}

/// Returns the checksum of two concatenated slices, such as a new header and the records in another buffer.
pub fn crc32c_of_two(first: &[u8], second: &[u8]) -> u32 {
    let mut digest = Digest::new(CrcAlgorithm::Crc32Iscsi);
    digest.update(first);
    digest.update(second);
    digest.finalize() as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_checksum_is_crc32c() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(crc32c_of_two(b"1234", b"56789"), 0xe306_9283);
        assert_eq!(crc32c_of_two(b"", b""), 0);
    }
}
