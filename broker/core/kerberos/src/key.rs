//! Kerberos' four AES encryption types (RFC 3962 and RFC 8009), composed from the AES-CBC and HMAC of AWS-LC.
//!
//! A key is never used directly. Each kind of message has a usage number, from which keys for encryption, integrity and checksums are
//! derived.

use core::fmt;

use aws_lc_rs::cipher::{
    AES_128, AES_256, DecryptingKey, DecryptionContext, EncryptingKey, EncryptionContext, UnboundCipherKey,
};
use aws_lc_rs::constant_time::verify_slices_are_equal;
use aws_lc_rs::hmac;

use crate::error::KerberosError;

const BLOCK: usize = 16;

/// A long-term key or a session key.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Key {
    kind: Kind,
    bytes: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Kind {
    Aes128Sha1 = 17,
    Aes256Sha1 = 18,
    Aes128Sha256 = 19,
    Aes256Sha384 = 20,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Checksum = 0x99,
    Encryption = 0xaa,
    Integrity = 0x55,
}

impl Kind {
    pub(crate) fn of(number: i32) -> Result<Kind, KerberosError> {
        let all = [Kind::Aes128Sha1, Kind::Aes256Sha1, Kind::Aes128Sha256, Kind::Aes256Sha384];
        all.into_iter().find(|kind| *kind as i32 == number).ok_or(KerberosError::EncryptionType(number))
    }

    fn uses_sha1(self) -> bool {
        matches!(self, Kind::Aes128Sha1 | Kind::Aes256Sha1)
    }

    fn key_bytes(self) -> usize {
        if matches!(self, Kind::Aes128Sha1 | Kind::Aes128Sha256) { 16 } else { 32 }
    }

    pub(crate) fn mac_bytes(self) -> usize {
        match self {
            Kind::Aes128Sha1 | Kind::Aes256Sha1 => 12,
            Kind::Aes128Sha256 => 16,
            Kind::Aes256Sha384 => 24,
        }
    }

    fn hmac(self, key: &[u8], data: &[u8], length: usize) -> Vec<u8> {
        let algorithm = match self {
            Kind::Aes128Sha1 | Kind::Aes256Sha1 => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
            Kind::Aes128Sha256 => hmac::HMAC_SHA256,
            Kind::Aes256Sha384 => hmac::HMAC_SHA384,
        };
        hmac::sign(&hmac::Key::new(algorithm, key), data).as_ref()[..length].to_vec()
    }
}

impl Key {
    pub(crate) fn new(kind: Kind, bytes: &[u8]) -> Result<Key, KerberosError> {
        (bytes.len() == kind.key_bytes()).then(|| Key { kind, bytes: bytes.to_vec() }).ok_or(KerberosError::Malformed)
    }

    pub(crate) fn kind(&self) -> Kind {
        self.kind
    }

    /// Encrypts a message, which must not be empty. The confounder must be random.
    pub(crate) fn encrypt(&self, usage: u32, confounder: [u8; BLOCK], message: &[u8]) -> Vec<u8> {
        let plain = [&confounder, message].concat();
        let cipher = encrypt_stealing(&self.derive(usage, Purpose::Encryption), &plain);
        let mac = self.integrity(usage, &plain, &cipher);
        [cipher, mac].concat()
    }

    /// Returns `None` unless the message is not empty and was encrypted with this key and usage.
    pub(crate) fn decrypt(&self, usage: u32, sealed: &[u8]) -> Option<Vec<u8>> {
        let length = sealed.len().checked_sub(self.kind.mac_bytes()).filter(|length| BLOCK < *length)?;
        let (cipher, mac) = sealed.split_at(length);
        let plain = decrypt_stealing(&self.derive(usage, Purpose::Encryption), cipher);
        verify_slices_are_equal(&self.integrity(usage, &plain, cipher), mac).ok()?;
        Some(plain[BLOCK..].to_vec())
    }

    pub(crate) fn checksum(&self, usage: u32, message: &[u8]) -> Vec<u8> {
        self.kind.hmac(&self.derive(usage, Purpose::Checksum), message, self.kind.mac_bytes())
    }

    /// Computes the integrity MAC. The older types authenticate the plaintext, the newer ones the initialization vector
    /// and the ciphertext.
    fn integrity(&self, usage: u32, plain: &[u8], cipher: &[u8]) -> Vec<u8> {
        let covered = if self.kind.uses_sha1() { plain } else { &[&[0; BLOCK], cipher].concat() };
        self.kind.hmac(&self.derive(usage, Purpose::Integrity), covered, self.kind.mac_bytes())
    }

    fn derive(&self, usage: u32, purpose: Purpose) -> Vec<u8> {
        let label = u64::from(usage) << 8 | purpose as u64;
        if self.kind.uses_sha1() {
            // Each block is the encryption of the previous one, which is how CBC encrypts zeros.
            let mut derived = fold(label).to_vec();
            derived.resize(self.bytes.len(), 0);
            return encrypt_blocks(&self.bytes, derived);
        }
        let length = if purpose == Purpose::Encryption { self.kind.key_bytes() } else { self.kind.mac_bytes() };
        let input = [&[0, 0, 0, 1], &label.to_be_bytes()[3..], &[0], &(8 * length as u32).to_be_bytes()].concat();
        self.kind.hmac(&self.bytes, &input, length)
    }
}

impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Key").field("kind", &self.kind).finish_non_exhaustive()
    }
}

/// Stretches a label of 40 bits to a block (the n-fold of RFC 3961): 16 copies, each rotated by 13 more bits, are added up in ones'
/// complement.
fn fold(label: u64) -> [u8; BLOCK] {
    let rotated = |bits: usize| (label >> bits | label << (40 - bits)).to_be_bytes().into_iter().skip(3);
    let copies: Vec<u8> = (0..BLOCK).flat_map(|copy| rotated(13 * copy % 40)).collect();
    let add = |sum: u128, block: &[u8; BLOCK]| {
        let (sum, carry) = sum.overflowing_add(u128::from_be_bytes(*block));
        sum + u128::from(carry)
    };
    copies.as_chunks().0.iter().fold(0, add).to_be_bytes()
}

/// Encrypts more than one block by CBC with ciphertext stealing: the last two blocks are swapped, and the padding is cut off.
fn encrypt_stealing(key: &[u8], plain: &[u8]) -> Vec<u8> {
    let (mut padded, length) = (plain.to_vec(), plain.len().next_multiple_of(BLOCK));
    padded.resize(length, 0);
    let mut cipher = encrypt_blocks(key, padded);
    cipher[length - 2 * BLOCK..].rotate_left(BLOCK);
    cipher.truncate(plain.len());
    cipher
}

fn decrypt_stealing(key: &[u8], cipher: &[u8]) -> Vec<u8> {
    let (head, tail) = cipher.split_at(cipher.len().next_multiple_of(BLOCK) - 2 * BLOCK);
    let (last, cut) = tail.split_at(BLOCK);
    // The padding was zeros, so the last block decrypts to the bytes that were cut off the block before it.
    let stolen = &decrypt_blocks(key, last.to_vec())[cut.len()..];
    let mut plain = decrypt_blocks(key, [head, cut, stolen, last].concat());
    plain.truncate(cipher.len());
    plain
}

fn encrypt_blocks(key: &[u8], mut blocks: Vec<u8>) -> Vec<u8> {
    let key = EncryptingKey::cbc(aes(key)).expect("AES supports CBC");
    key.less_safe_encrypt(&mut blocks, EncryptionContext::Iv128([0; BLOCK].into())).expect("the blocks are whole");
    blocks
}

fn decrypt_blocks(key: &[u8], mut blocks: Vec<u8>) -> Vec<u8> {
    let key = DecryptingKey::cbc(aes(key)).expect("AES supports CBC");
    key.decrypt(&mut blocks, DecryptionContext::Iv128([0; BLOCK].into())).expect("the blocks are whole");
    blocks
}

fn aes(key: &[u8]) -> UnboundCipherKey {
    UnboundCipherKey::new(if key.len() == 16 { &AES_128 } else { &AES_256 }, key).expect("a key has 16 or 32 bytes")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hex(text: &str) -> Vec<u8> {
        (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
    }

    #[test]
    fn ciphertext_stealing_matches_rfc_3962() {
        for cipher in [
            "c6353568f2bf8cb4d8a580362da7ff7f97",
            "fc00783e0efdb2c1d445d4c8eff7ed2297687268d6ecccc0c07b25e25ecfe5",
            "39312523a78662d5be7fcbcc98ebf5a897687268d6ecccc0c07b25e25ecfe584",
        ] {
            let plain = &b"I would like the General Gau's C"[..cipher.len() / 2];
            assert_eq!(encrypt_stealing(b"chicken teriyaki", plain), hex(cipher));
            assert_eq!(decrypt_stealing(b"chicken teriyaki", &hex(cipher)), plain);
        }
    }

    #[test]
    fn a_checksum_matches_rfc_8009() {
        let key = Key::new(Kind::Aes128Sha256, &hex("3705D96080C17728A0E800EAB6E0D23C")).unwrap();
        assert_eq!(key.checksum(2, &(0..=20).collect::<Vec<_>>()), hex("D78367186643D67B411CBA9139FC1DEE"));
    }

    #[test]
    fn only_a_whole_message_of_the_same_usage_is_decrypted() {
        for kind in (17..=20).map(|number| Kind::of(number).unwrap()) {
            let key = Key::new(kind, &vec![7; kind.key_bytes()]).unwrap();
            for message in (1..50).map(|length| (0..length).collect::<Vec<u8>>()) {
                let sealed = key.encrypt(2, [9; BLOCK], &message);
                assert_eq!((key.decrypt(2, &sealed), key.decrypt(3, &sealed)), (Some(message), None));
                assert!((0..sealed.len()).all(|length| key.decrypt(2, &sealed[..length]).is_none()));
            }
        }
    }
}
