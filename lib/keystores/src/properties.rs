//! The stores that Java's `ssl.*` properties name, for programs other than the broker, whose configuration has its own
//! table of keys.

use anyhow::{Context, Result, bail};
use ottla_config::Properties;
use ottla_config::broker::tls::Store;
use ottla_config::value::Secret;
use rustls::pki_types::CertificateDer;

use crate::store::{self, Identity};

/// The keys that [`StoreSettings::read`] reads. `ssl.keystore.key.location` is not Java's: it names the key file of a
/// PEM key store, because Kubernetes mounts a certificate and its key as two files.
pub const STORE_KEYS: [&str; 11] = [
    "ssl.keystore.type",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.key.location",
    "ssl.key.password",
    "ssl.truststore.type",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.certificates",
];

/// Where a program's own certificate and its trusted certificates are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreSettings {
    /// The key store: nothing, one store, or several parts in PEM that are read as one text.
    pub keystore: Vec<Store>,
    /// The password of the private key. Defaults to the password of the key store.
    pub key_password: Option<Secret>,
    /// The trust store.
    pub truststore: Option<Store>,
}

impl StoreSettings {
    /// Reads the [`STORE_KEYS`], without opening a file.
    ///
    /// # Errors
    /// If the type of a store is unknown.
    pub fn read(properties: &Properties) -> Result<StoreSettings> {
        let value = |key: &str| properties.get(key).map(str::trim).filter(|value| !value.is_empty());
        let text = |key: &str| value(key).map(|text| Store::Text(Secret::new(text)));
        let file = |kind: &str| {
            let Some(path) = value(&format!("ssl.{kind}.location")).map(str::to_owned) else { return Ok(None) };
            let password = value(&format!("ssl.{kind}.password")).map(Secret::new);
            match value(&format!("ssl.{kind}.type")).unwrap_or("JKS").to_ascii_uppercase().as_str() {
                "PEM" => Ok(Some(Store::File(path))),
                "JKS" | "PKCS12" => Ok(Some(Store::Binary { path, password })),
                other => bail!("ssl.{kind}.type: must be PEM, PKCS12 or JKS (got {other:?})"),
            }
        };
        let key_file = value("ssl.keystore.key.location").map(|path| Store::File(path.to_owned()));
        let parts =
            [file("keystore")?.or_else(|| text("ssl.keystore.certificate.chain")), key_file, text("ssl.keystore.key")];
        Ok(StoreSettings {
            keystore: parts.into_iter().flatten().collect(),
            key_password: value("ssl.key.password").map(Secret::new),
            truststore: file("truststore")?.or_else(|| text("ssl.truststore.certificates")),
        })
    }

    /// Returns the current bytes of the key store and of the trust store, which are empty if it is not set.
    ///
    /// # Errors
    /// If a file cannot be read.
    pub fn contents(&self) -> Result<[Vec<u8>; 2]> {
        let read = |kind: &str, part: &Store| store::bytes(part).with_context(|| name(kind, Some(part)));
        let own = self.keystore.iter().map(|part| read("keystore", part)).collect::<Result<Vec<_>>>()?;
        let trusted = self.truststore.as_ref().map(|part| read("truststore", part)).transpose()?;
        Ok([own.join(&b'\n'), trusted.unwrap_or_default()])
    }

    /// Parses the bytes of the key store, if one is set.
    ///
    /// # Errors
    /// If the store is damaged or incomplete, or a password is wrong.
    pub fn identity(&self, bytes: &[u8]) -> Result<Option<Identity>> {
        let first = self.keystore.first();
        let identity = first.map(|part| Identity::read(part, bytes, self.key_password.as_ref()));
        identity.transpose().with_context(|| name("keystore", first))
    }

    /// Parses the bytes of the trust store, if one is set.
    ///
    /// # Errors
    /// If the store is damaged or empty, or its password is wrong.
    pub fn trusted(&self, bytes: &[u8]) -> Result<Option<Vec<CertificateDer<'static>>>> {
        let truststore = self.truststore.as_ref();
        truststore.map(|part| store::trusted(part, bytes)).transpose().with_context(|| name("truststore", truststore))
    }
}

fn name(kind: &str, part: Option<&Store>) -> String {
    store::name(kind, &part.cloned())
}
