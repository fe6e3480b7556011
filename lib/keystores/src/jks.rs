//! Reads JKS stores, the format that keytool wrote by default until Java 8.
//!
//! A file is a header, a list of entries, and a SHA-1 checksum over the password and all of that. Numbers are big-endian.

use anyhow::{Context, Result, bail, ensure};
use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA1_OUTPUT_LEN, digest};
use rustls::pki_types::CertificateDer;

use super::der::{Der, SEQUENCE};
use super::store::{Identity, WRONG_KEY_PASSWORD, WRONG_STORE_PASSWORD, only_key};

/// The first bytes of a store, including the format version that Java has written since 1.2.
pub(super) const MAGIC: [u8; 8] = [0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2];
/// The format puts this text into the checksum, after the password.
const CHECKSUM_TEXT: &[u8] = b"Mighty Aphrodite";
const KEY_ENTRY: usize = 1;
const TRUSTED_ENTRY: usize = 2;
const DAMAGED: &str = "it is a damaged JKS file; write it again with keytool";

/// The entries of a store.
#[derive(Default)]
pub(super) struct Contents<'a> {
    /// The encrypted keys with their chains.
    keys: Vec<(&'a [u8], Vec<CertificateDer<'static>>)>,
    pub(super) trusted: Vec<CertificateDer<'static>>,
}

/// Reads a store. Without a password its checksum is not verified, as in Java.
pub(super) fn read<'a>(bytes: &'a [u8], password: Option<&str>) -> Result<Contents<'a>> {
    let (body, checksum) = bytes.split_last_chunk::<SHA1_OUTPUT_LEN>().context(DAMAGED)?;
    ensure!(
        password.is_none_or(|password| sum(password, &[CHECKSUM_TEXT, body].concat()) == checksum),
        WRONG_STORE_PASSWORD
    );
    let (mut reader, mut contents) = (Reader(body), Contents::default());
    reader.take(MAGIC.len())?;
    for _ in 0..reader.number(4)? {
        let kind = reader.number(4)?;
        reader.sized(2)?; // the alias
        reader.take(8)?; // the time of creation
        match kind {
            KEY_ENTRY => {
                let key = reader.sized(4)?;
                let chain = (0..reader.number(4)?).map(|_| reader.certificate()).collect::<Result<_>>()?;
                contents.keys.push((key, chain));
            }
            TRUSTED_ENTRY => contents.trusted.push(reader.certificate()?),
            _ => bail!(DAMAGED),
        }
    }
    Ok(contents)
}

impl Contents<'_> {
    /// Returns the private key with its chain. A key is stored as a salt, the key XORed with a chain of digests, and a
    /// digest of the key.
    pub(super) fn identity(self, password: &str) -> Result<Identity> {
        let (info, chain) = only_key(self.keys)?;
        let mut info = Der(info).take(SEQUENCE)?;
        info.identified()?;
        let (salt, rest) = info.octets()?.split_first_chunk::<SHA1_OUTPUT_LEN>().context(DAMAGED)?;
        let (encrypted, checksum) = rest.split_last_chunk::<SHA1_OUTPUT_LEN>().context(DAMAGED)?;
        let stream = std::iter::successors(Some(sum(password, salt)), |last| Some(sum(password, last))).flatten();
        let key: Vec<u8> = encrypted.iter().zip(stream).map(|(byte, mask)| byte ^ mask).collect();
        ensure!(sum(password, &key) == checksum, WRONG_KEY_PASSWORD);
        Identity::new(key, chain)
    }
}

fn sum(password: &str, bytes: &[u8]) -> Vec<u8> {
    let input: Vec<u8> = password.encode_utf16().flat_map(u16::to_be_bytes).chain(bytes.iter().copied()).collect();
    digest(&SHA1_FOR_LEGACY_USE_ONLY, &input).as_ref().to_vec()
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> Result<&'a [u8]> {
        self.0.split_off(..count).context(DAMAGED)
    }

    fn number(&mut self, width: usize) -> Result<usize> {
        Ok(self.take(width)?.iter().fold(0, |number, byte| number << 8 | usize::from(*byte)))
    }

    /// Reads length-prefixed bytes.
    fn sized(&mut self, width: usize) -> Result<&'a [u8]> {
        let length = self.number(width)?;
        self.take(length)
    }

    fn certificate(&mut self) -> Result<CertificateDer<'static>> {
        self.sized(2)?; // the type, always X.509
        Ok(self.sized(4)?.to_vec().into())
    }
}
