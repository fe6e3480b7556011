//! Reads PEM stores. Line breaks are optional, because `server.properties` joins continued lines.

use anyhow::{Context, Result, ensure};
use rustls::pki_types::CertificateDer;

use super::encryption;
use super::store::{Identity, only_key};

/// Reads a key store. `password` is only needed for an encrypted key.
pub(super) fn identity(text: &[u8], password: Option<&str>) -> Result<Identity> {
    let sections = sections(text)?;
    let key = only_key(sections.iter().filter(|section| section.tag().ends_with("PRIVATE KEY")).collect())?;
    ensure!(
        key.headers().iter().next().is_none(),
        "its private key is encrypted in OpenSSL's traditional form; convert it with `openssl pkcs8 -topk8 -in old.pem -out \
         key.pem`"
    );
    let key = if key.tag().starts_with("ENCRYPTED") {
        let password = password.context("its private key is encrypted; set ssl.key.password")?;
        encryption::decrypt_key(key.contents(), password)?
    } else {
        key.contents().to_vec()
    };
    Identity::new(key, certificates(&sections)?)
}

/// Reads the certificates of a trust store.
pub(super) fn trusted(text: &[u8]) -> Result<Vec<CertificateDer<'static>>> {
    certificates(&sections(text)?)
}

/// Returns whether a file has a PEM section.
pub(super) fn is_pem(bytes: &[u8]) -> bool {
    bytes.windows(BEGIN.len()).any(|window| window == BEGIN)
}

/// Parses the sections of a PEM text. A truncated section is an error rather than being skipped.
fn sections(text: &[u8]) -> Result<Vec<pem::Pem>> {
    let sections = pem::parse_many(text).context("it is not a valid PEM file")?;
    let begun = text.windows(BEGIN.len()).filter(|window| *window == BEGIN).count();
    ensure!(sections.len() == begun, "it has {begun} PEM sections, of which {} are complete", sections.len());
    Ok(sections)
}

const BEGIN: &[u8] = b"-----BEGIN ";

fn certificates(sections: &[pem::Pem]) -> Result<Vec<CertificateDer<'static>>> {
    let certificates = sections.iter().filter(|section| section.tag() == "CERTIFICATE");
    let certificates: Vec<_> = certificates.map(|section| CertificateDer::from(section.contents().to_vec())).collect();
    ensure!(!certificates.is_empty(), "it has no certificate");
    Ok(certificates)
}
