//! Password-based encryption of keys and stores: PBES2 (RFC 8018), and the older schemes and the checksum of PKCS#12 (RFC 7292).
//!
//! Triple DES and RC2 are weak, but Java 8 and OpenSSL 1 wrote their stores with them. They are only used to decrypt
//! the administrator's files.

use std::num::NonZeroU32;

use anyhow::{Context, Result, anyhow, ensure};
use aws_lc_rs::cipher::{self, DecryptionContext, PaddedBlockDecryptingKey, UnboundCipherKey};
use aws_lc_rs::{digest, hmac, pbkdf2};
use cbc::cipher::block_padding::Pkcs7;
use cbc::cipher::{BlockModeDecrypt, KeyIvInit};

use super::der::{Der, INTEGER, SEQUENCE};
use super::store::{WRONG_KEY_PASSWORD, WRONG_STORE_PASSWORD};

/// Java's limit. A damaged count must not keep a processor busy for hours.
const ITERATIONS_MAX: u32 = 5_000_000;

const PBKDF2: &str = "1.2.840.113549.1.5.12";
const PBES2: &str = "1.2.840.113549.1.5.13";
const SHA1_TRIPLE_DES: &str = "1.2.840.113549.1.12.1.3";
const SHA1_RC2_40: &str = "1.2.840.113549.1.12.1.6";

type TripleDes = cbc::Decryptor<des::TdesEde3>;
type Rc2 = cbc::Decryptor<rc2::Rc2>;

/// The purpose byte of the PKCS#12 key derivation.
#[derive(Clone, Copy)]
enum Purpose {
    Key = 1,
    Iv = 2,
    Checksum = 3,
}

/// The salt and the iteration count of a key derivation.
struct Salt<'a> {
    bytes: &'a [u8],
    iterations: NonZeroU32,
}

/// Decrypts an EncryptedPrivateKeyInfo of PKCS#8.
pub(super) fn decrypt_key(info: &[u8], password: &str) -> Result<Vec<u8>> {
    let mut info = Der(info).take(SEQUENCE)?;
    let (scheme, parameters) = info.identified()?;
    decrypt(&scheme, parameters, info.octets()?, password)?.context(WRONG_KEY_PASSWORD)
}

/// Decrypts a DER sequence. Returns `None` if the password is wrong.
pub(super) fn decrypt(scheme: &str, mut parameters: Der<'_>, text: &[u8], password: &str) -> Result<Option<Vec<u8>>> {
    let mut parameters = parameters.take(SEQUENCE)?;
    let mut key_and_iv = |key_bytes: usize| {
        let (salt, sha1) = (Salt::read(&mut parameters)?, &digest::SHA1_FOR_LEGACY_USE_ONLY);
        anyhow::Ok((salt.derive(sha1, password, Purpose::Key, key_bytes), salt.derive(sha1, password, Purpose::Iv, 8)))
    };
    let plain = match scheme {
        SHA1_TRIPLE_DES => key_and_iv(24).map(|(key, iv)| legacy::<TripleDes>(&key, &iv, text))?,
        SHA1_RC2_40 => key_and_iv(5).map(|(key, iv)| legacy::<Rc2>(&key, &iv, text))?,
        PBES2 => pbes2(parameters, text, password)?,
        other => return Err(unsupported(other)),
    };
    // One wrong password in 256 gives valid padding.
    Ok(plain.filter(|plain| {
        let mut plain = Der(plain);
        plain.take(SEQUENCE).is_ok() && plain.is_empty()
    }))
}

/// Verifies the MacData of a PKCS#12 file.
pub(super) fn verify(mut checksum: Der<'_>, contents: &[u8], password: &str) -> Result<()> {
    let mut expected = checksum.take(SEQUENCE)?;
    let algorithm = match expected.identified()?.0.as_str() {
        "1.3.14.3.2.26" => hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        "2.16.840.1.101.3.4.2.1" => hmac::HMAC_SHA256,
        "2.16.840.1.101.3.4.2.2" => hmac::HMAC_SHA384,
        "2.16.840.1.101.3.4.2.3" => hmac::HMAC_SHA512,
        other => return Err(unsupported(other)),
    };
    let hash = algorithm.digest_algorithm();
    let key = Salt::read(&mut checksum)?.derive(hash, password, Purpose::Checksum, hash.output_len());
    ensure!(hmac::verify(&hmac::Key::new(algorithm, &key), contents, expected.octets()?).is_ok(), WRONG_STORE_PASSWORD);
    Ok(())
}

fn pbes2(mut parameters: Der<'_>, text: &[u8], password: &str) -> Result<Option<Vec<u8>>> {
    let (function, mut derivation) = parameters.identified()?;
    if function != PBKDF2 {
        return Err(unsupported(&function));
    }
    let mut derivation = derivation.take(SEQUENCE)?;
    let salt = Salt::read(&mut derivation)?;
    if derivation.is_at(INTEGER) {
        derivation.number()?; // the length of the key, which also follows from the cipher
    }
    let hash = if derivation.is_empty() { None } else { Some(derivation.identified()?.0) };
    let hash = match hash.as_deref() {
        None | Some("1.2.840.113549.2.7") => pbkdf2::PBKDF2_HMAC_SHA1,
        Some("1.2.840.113549.2.9") => pbkdf2::PBKDF2_HMAC_SHA256,
        Some("1.2.840.113549.2.10") => pbkdf2::PBKDF2_HMAC_SHA384,
        Some("1.2.840.113549.2.11") => pbkdf2::PBKDF2_HMAC_SHA512,
        Some(other) => return Err(unsupported(other)),
    };
    let key = |bytes: usize| {
        let mut key = vec![0; bytes];
        pbkdf2::derive(hash, salt.iterations, salt.bytes, password.as_bytes(), &mut key);
        key
    };
    let (name, mut iv) = parameters.identified()?;
    Ok(match name.as_str() {
        "2.16.840.1.101.3.4.1.2" => aes(&cipher::AES_128, &key(16), iv.octets()?, text),
        "2.16.840.1.101.3.4.1.22" => aes(&cipher::AES_192, &key(24), iv.octets()?, text),
        "2.16.840.1.101.3.4.1.42" => aes(&cipher::AES_256, &key(32), iv.octets()?, text),
        "1.2.840.113549.3.7" => legacy::<TripleDes>(&key(24), iv.octets()?, text),
        other => return Err(unsupported(other)),
    })
}

fn aes(algorithm: &'static cipher::Algorithm, key: &[u8], iv: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    let key = UnboundCipherKey::new(algorithm, key).and_then(PaddedBlockDecryptingKey::cbc_pkcs7).ok()?;
    let iv = DecryptionContext::Iv128(iv.try_into().ok()?);
    key.decrypt(&mut text.to_vec(), iv).ok().map(|plain| plain.to_vec())
}

fn legacy<Cipher: KeyIvInit + BlockModeDecrypt>(key: &[u8], iv: &[u8], text: &[u8]) -> Option<Vec<u8>> {
    Cipher::new_from_slices(key, iv).ok()?.decrypt_padded_vec::<Pkcs7>(text).ok()
}

fn unsupported(algorithm: &str) -> anyhow::Error {
    anyhow!(
        "it is protected by algorithm {algorithm}, which is not supported; write it again with the defaults of OpenSSL 3 or keytool"
    )
}

impl<'a> Salt<'a> {
    fn read(parameters: &mut Der<'a>) -> Result<Salt<'a>> {
        let bytes = parameters.octets()?;
        let count = if parameters.is_empty() { 1 } else { parameters.number()? };
        let iterations = NonZeroU32::new(count).filter(|_| count <= ITERATIONS_MAX);
        let iterations =
            iterations.with_context(|| format!("its iteration count must be 1 to {ITERATIONS_MAX} (got {count})"))?;
        Ok(Salt { bytes, iterations })
    }

    /// Derives bytes as specified in RFC 7292, appendix B.2.
    fn derive(&self, hash: &'static digest::Algorithm, password: &str, purpose: Purpose, length: usize) -> Vec<u8> {
        let block = hash.block_len();
        let fill =
            |bytes: &[u8]| bytes.iter().copied().cycle().take(bytes.len().next_multiple_of(block)).collect::<Vec<u8>>();
        let password: Vec<u8> = password.encode_utf16().chain([0]).flat_map(u16::to_be_bytes).collect();
        let mut input = [vec![purpose as u8; block], fill(self.bytes), fill(&password)].concat();
        let mut derived = Vec::new();
        while derived.len() < length {
            let first = digest::digest(hash, &input);
            let sum = (1..self.iterations.get()).fold(first, |sum, _| digest::digest(hash, sum.as_ref()));
            derived.extend_from_slice(sum.as_ref());
            // Add the digest plus one to each block of salt and password, treated as a big integer.
            let addend = fill(sum.as_ref());
            for number in input[block..].chunks_mut(block) {
                let mut carry = 1;
                for (byte, added) in number.iter_mut().zip(&addend).rev() {
                    [carry, *byte] = (u16::from(*byte) + u16::from(*added) + u16::from(carry)).to_be_bytes();
                }
            }
        }
        derived.truncate(length);
        derived
    }
}
