//! The certificates of a cluster's nodes, as the PEM stores that `ssl.keystore.location` and `ssl.truststore.location` name.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, PKCS_ECDSA_P256_SHA256};

/// A CA whose certificates are in a folder.
pub struct Authority {
    folder: PathBuf,
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl Authority {
    /// Creates a CA and its trust store.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn new(folder: &Path) -> Result<Authority> {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, "authority");
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(params, KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?)?;
        let authority = Authority { folder: folder.to_owned(), issuer };
        write(&authority.trust_store(), &authority.issuer.pem())?;
        Ok(authority)
    }

    /// Issues a certificate for a node and its address, and returns the node's properties for mutual TLS.
    ///
    /// # Errors
    /// When the folder cannot be written.
    pub fn properties(&self, id: i32, address: &str) -> Result<Vec<String>> {
        let owner = &format!("node-{id}");
        let mut params = CertificateParams::new([address.to_owned(), format!("{owner}.ottla-id.test")])?;
        params.distinguished_name.push(DnType::CommonName, owner);
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let certificate = params.signed_by(&key, &self.issuer)?;
        let key_store = self.folder.join(format!("{owner}.pem"));
        write(&key_store, &(key.serialize_pem() + &certificate.pem()))?;
        Ok(vec![
            "ottla.unbound.node.principals=".to_owned(),
            "ssl.client.auth=required".to_owned(),
            "ssl.truststore.type=PEM".to_owned(),
            format!("ssl.truststore.location={}", self.trust_store().display()),
            "ssl.keystore.type=PEM".to_owned(),
            format!("ssl.keystore.location={}", key_store.display()),
        ])
    }

    fn trust_store(&self) -> PathBuf {
        self.folder.join("authority.pem")
    }
}

fn write(path: &Path, text: &str) -> Result<()> {
    std::fs::write(path, text).with_context(|| format!("write {}", path.display()))
}
