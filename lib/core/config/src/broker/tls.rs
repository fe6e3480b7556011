//! The TLS settings of each listener: the keys `ssl.*`, overridden by `listener.name.<name>.ssl.*` as in Kafka.
//!
//! The same settings serve a listener's connections and secure connections to other nodes that listen under the same name.
//! Everything that can be checked without reading a store is checked here. The shell reads the stores and watches them for
//! changes. Store types other than PEM, PKCS12 and JKS, and Java classes, are refused rather than ignored.

use std::collections::BTreeMap;

use super::Roles;
use super::keys::{Keys, Uses, read_each};
use super::listeners::Listeners;
use crate::endpoint::SecurityProtocol;
use crate::error::{ConfigError, Warnings};
use crate::principal_rules::PrincipalRules;
use crate::properties::Properties;
use crate::value::Secret;

/// A read-only entry of DescribeConfigs, after a listener's prefix: the SHA-256 fingerprint of the certificate that the listener has loaded.
pub const KEYSTORE_FINGERPRINT: &str = "ssl.keystore.fingerprint";
/// Like [`KEYSTORE_FINGERPRINT`], for the certificates that the listener trusts, separated by commas.
pub const TRUSTSTORE_FINGERPRINTS: &str = "ssl.truststore.fingerprints";

/// The TLS settings of one listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsConfig {
    /// `ssl.keystore.location`, or `ssl.keystore.key` with `ssl.keystore.certificate.chain`. Always set for a listener of this
    /// node; optional for one that it only connects to.
    pub keystore: Option<Store>,
    /// `ssl.key.password`: decrypts the private key. Defaults to the password of the key store.
    pub key_password: Option<Secret>,
    /// `ssl.truststore.location`, or `ssl.truststore.certificates`.
    pub truststore: Option<Store>,
    /// `ssl.client.auth`.
    pub client_auth: ClientAuth,
    /// `ssl.enabled.protocols`.
    pub versions: Vec<TlsVersion>,
    /// `ssl.protocol`: the newest version for connections to other nodes. As in Kafka, it does not restrict the connections
    /// that a listener accepts.
    pub newest_version: TlsVersion,
    /// `ssl.cipher.suites`; empty for all.
    pub cipher_suites: Vec<CipherSuite>,
    /// `ssl.endpoint.identification.algorithm`: whether another node's certificate must be valid for its host name.
    pub host_verification: bool,
    /// Whether this node also connects to listeners of other nodes with this name.
    pub reaches_nodes: bool,
    /// Whether this is the inter-broker listener. Each broker must then trust the CA of its own certificate.
    pub mutual_trust: bool,
    /// `ssl.principal.mapping.rules`.
    pub principal_rules: PrincipalRules,
    /// `ssl.allow.dn.changes`.
    pub subject_changes: bool,
    /// `ssl.allow.san.changes`.
    pub name_removals: bool,
}

/// A key store or trust store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Store {
    /// The path of a PEM file, which may change while the process runs.
    File(String),
    /// PEM text in the configuration itself.
    Text(Secret),
    /// A file of type PKCS12 or JKS. As in Java, either type reads both formats.
    Binary {
        /// The path of the file, which may change while the process runs.
        path: String,
        /// The password of the store. Only a trust store may have none.
        password: Option<Secret>,
    },
}

/// Whether clients authenticate with a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClientAuth {
    /// Clients are not asked for a certificate.
    None,
    /// Clients may send a certificate, which must be trusted.
    Requested,
    /// Clients must send a trusted certificate.
    Required,
}

/// A supported version of TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TlsVersion {
    /// TLS 1.2.
    V1_2,
    /// TLS 1.3.
    V1_3,
}

/// A supported cipher suite.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CipherSuite {
    /// The name, as in Java.
    pub name: &'static str,
    /// The number on the wire.
    pub code: u16,
    /// The only version of TLS that uses it.
    pub version: TlsVersion,
}

const fn suite(name: &'static str, code: u16, version: TlsVersion) -> CipherSuite {
    CipherSuite { name, code, version }
}

/// All supported cipher suites: those with forward secrecy and authenticated encryption.
pub const CIPHER_SUITES: &[CipherSuite] = &[
    suite("TLS_AES_128_GCM_SHA256", 0x1301, TlsVersion::V1_3),
    suite("TLS_AES_256_GCM_SHA384", 0x1302, TlsVersion::V1_3),
    suite("TLS_CHACHA20_POLY1305_SHA256", 0x1303, TlsVersion::V1_3),
    suite("TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", 0xc02b, TlsVersion::V1_2),
    suite("TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", 0xc02c, TlsVersion::V1_2),
    suite("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", 0xc02f, TlsVersion::V1_2),
    suite("TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384", 0xc030, TlsVersion::V1_2),
    suite("TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256", 0xcca8, TlsVersion::V1_2),
    suite("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256", 0xcca9, TlsVersion::V1_2),
];

const VERSIONS: &[(&str, TlsVersion)] = &[("TLSv1.2", TlsVersion::V1_2), ("TLSv1.3", TlsVersion::V1_3)];

/// Reads the TLS settings of every listener that this node opens or connects to, by the listener's name.
pub(super) fn read(
    merged: &Properties,
    roles: Roles,
    listeners: &Listeners,
    warnings: &mut Warnings,
) -> Result<BTreeMap<String, TlsConfig>, Vec<ConfigError>> {
    read_each(merged, roles, listeners, warnings, SecurityProtocol::uses_tls, |keys, uses| keys.read_tls(uses))
}

/// Returns whether a store type is one of Java's binary formats, ignoring case as Java does.
fn is_binary(kind: &str) -> bool {
    ["PKCS12", "JKS"].iter().any(|known| known.eq_ignore_ascii_case(kind))
}

impl Keys<'_> {
    fn read_tls(&mut self, uses: Uses) -> TlsConfig {
        self.refuse_java();
        let keystore = self.keystore();
        let truststore = self.truststore();
        let client_auth = self.client_auth(uses);
        if self.problems.is_empty() {
            self.demand_stores(uses, client_auth, keystore.is_some(), truststore.is_some());
        }
        let versions = self.choose("ssl.enabled.protocols", VERSIONS);
        let suites: Vec<_> = CIPHER_SUITES.iter().map(|suite| (suite.name, *suite)).collect();
        let cipher_suites = self.choose("ssl.cipher.suites", &suites);
        let is_usable = |suite: &CipherSuite| versions.contains(&suite.version);
        if !versions.is_empty() && !cipher_suites.is_empty() && !cipher_suites.iter().any(is_usable) {
            let versions = self.shown_list("ssl.enabled.protocols");
            self.refuse(
                "ssl.cipher.suites",
                &format!("names no cipher suite of {versions}; add one, or leave it empty"),
            );
        }
        TlsConfig {
            keystore,
            key_password: self.text("ssl.key.password"),
            truststore,
            client_auth,
            newest_version: self.newest_version(uses, &versions),
            versions: if versions.is_empty() { vec![TlsVersion::V1_2, TlsVersion::V1_3] } else { versions },
            cipher_suites,
            host_verification: self.host_verification(),
            reaches_nodes: uses.reaches,
            mutual_trust: uses.joins_brokers,
            principal_rules: self.principal_rules(),
            subject_changes: self.values.boolean("ssl.allow.dn.changes"),
            name_removals: self.values.boolean("ssl.allow.san.changes"),
        }
    }

    /// Reads `ssl.client.auth`. As in Kafka, SASL listeners ignore it unless it is set with the listener's prefix.
    fn client_auth(&mut self, uses: Uses) -> ClientAuth {
        const KEY: &str = "ssl.client.auth";
        let asked = match self.shown(KEY).as_str() {
            "required" => ClientAuth::Required,
            "requested" => ClientAuth::Requested,
            _ => return ClientAuth::None,
        };
        if !uses.protocol.uses_sasl() || self.is_own(KEY) {
            return asked;
        }
        if uses.serves {
            let (listener, own) = (self.listener, self.listener.to_lowercase());
            let message = format!(
                "has no effect on listener {listener}, whose clients log in by SASL; set listener.name.{own}.{KEY} to ask \
                 them for certificates too"
            );
            self.warn(KEY, message);
        }
        ClientAuth::None
    }

    /// Refuses security providers: someone who configures one relies on it, for example for FIPS.
    fn refuse_java(&mut self) {
        for key in ["ssl.provider", "security.providers"] {
            let provider = self.shown(key);
            if !provider.is_empty() {
                let message = format!(
                    "is {provider}, and listener {} uses TLS: Java security providers are not supported; \
                     remove the key",
                    self.listener
                );
                self.refuse(key, &message);
            }
        }
    }

    fn keystore(&mut self) -> Option<Store> {
        const KEY: &str = "ssl.keystore.key";
        const CHAIN: &str = "ssl.keystore.certificate.chain";
        const LOCATION: &str = "ssl.keystore.location";
        let (key, chain, location) = (self.text(KEY), self.text(CHAIN), self.text(LOCATION));
        if key.is_none() && chain.is_none() && location.is_none() {
            return None;
        }
        self.check_store_type("ssl.keystore", location.is_some());
        match (key, chain, location) {
            (None, None, Some(location)) => {
                let store = self.file("ssl.keystore", &location);
                if matches!(store, Store::Binary { password: None, .. }) {
                    let kind = self.shown("ssl.keystore.type");
                    let message = format!(
                        "is not set, and a key store of type {kind} needs it; set it, or set ssl.keystore.type=PEM for a PEM file"
                    );
                    self.refuse("ssl.keystore.password", &message);
                }
                Some(store)
            }
            (Some(key), Some(chain), None) => {
                Some(Store::Text(Secret::new(format!("{}\n{}", key.reveal(), chain.reveal()))))
            }
            (Some(_), None, None) => {
                self.refuse(KEY, &format!("is set without a certificate; set {CHAIN} too"));
                None
            }
            (None, Some(_), None) => {
                self.refuse(CHAIN, &format!("is set without a private key; set {KEY} too"));
                None
            }
            _ => {
                self.refuse(
                    LOCATION,
                    &format!("is set together with {KEY} or {CHAIN}; use either the file or the inline PEM"),
                );
                None
            }
        }
    }

    fn truststore(&mut self) -> Option<Store> {
        const CERTIFICATES: &str = "ssl.truststore.certificates";
        const LOCATION: &str = "ssl.truststore.location";
        let (certificates, location) = (self.text(CERTIFICATES), self.text(LOCATION));
        if certificates.is_some() || location.is_some() {
            self.check_store_type("ssl.truststore", location.is_some());
        }
        match (certificates, location) {
            (None, None) => None,
            (None, Some(location)) => Some(self.file("ssl.truststore", &location)),
            (Some(certificates), None) => Some(Store::Text(certificates)),
            (Some(_), Some(_)) => {
                self.refuse(
                    LOCATION,
                    &format!("is set together with {CERTIFICATES}; use either the file or the inline PEM"),
                );
                None
            }
        }
    }

    /// Returns a store in a file; `store` is `ssl.keystore` or `ssl.truststore`.
    fn file(&self, store: &str, location: &Secret) -> Store {
        let path = location.reveal().to_owned();
        match is_binary(&self.shown(&format!("{store}.type"))) {
            true => Store::Binary { path, password: self.text(&format!("{store}.password")) },
            false => Store::File(path),
        }
    }

    fn check_store_type(&mut self, store: &str, is_file: bool) {
        let (kind, password) = (format!("{store}.type"), format!("{store}.password"));
        let found = self.shown(&kind);
        if found == "PEM" {
            if self.text(&password).is_some() {
                self.refuse(&password, "is set, and PEM stores have no password; remove the key");
            }
        } else if !is_file {
            self.refuse(
                &kind,
                &format!("is {found}, and certificates in the configuration are PEM text; set it to PEM"),
            );
        } else if !is_binary(&found) {
            let message = format!(
                "is {found}, and only PEM, PKCS12 and JKS stores can be read; convert the store with `keytool \
                 -importkeystore -deststoretype PKCS12`"
            );
            self.refuse(&kind, &message);
        }
    }

    /// Refuses a listener without a certificate, and one without a trust store that needs to verify certificates.
    fn demand_stores(&mut self, uses: Uses, client_auth: ClientAuth, has_keystore: bool, has_truststore: bool) {
        let listener = self.listener;
        if uses.serves && !has_keystore {
            let message = format!(
                "is not set, and listener {listener} uses TLS, which needs a certificate; set ssl.keystore.type=PEM and \
                 ssl.keystore.location to a file with the private key and its certificates"
            );
            self.refuse("ssl.keystore.location", &message);
        }
        let why = match client_auth {
            _ if uses.reaches => "by which other nodes are reached",
            ClientAuth::Required | ClientAuth::Requested if uses.serves => "which asks clients for certificates",
            _ => return,
        };
        if !has_truststore {
            let message = format!(
                "is not set, but a trust store is needed at listener {listener}, {why}; set \
                 ssl.truststore.type=PEM and ssl.truststore.location to a file with the certificates of authorities"
            );
            self.refuse("ssl.truststore.location", &message);
        }
    }

    /// Returns the supported entries of a list. Unsupported ones are dropped with a warning, which only makes the setting
    /// stricter; a list without any supported entry is refused.
    fn choose<T: Copy>(&mut self, base: &str, known: &[(&str, T)]) -> Vec<T> {
        let find = |wanted: &String| known.iter().find(|(name, _)| name == wanted).map(|(_, value)| *value);
        let wanted = self.values.list(base);
        let found: Vec<T> = wanted.iter().filter_map(find).collect();
        let others: Vec<&str> = wanted.iter().filter(|name| find(name).is_none()).map(String::as_str).collect();
        if !others.is_empty() {
            let (others, names) =
                (others.join(","), known.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(", "));
            if found.is_empty() {
                self.refuse(base, &format!("is {others}, none of which is supported; choose from {names}"));
            } else {
                let message = format!("{others} is not supported and is ignored; choose from {names}");
                self.warn(base, message);
            }
        }
        found
    }

    fn shown_list(&self, base: &str) -> String {
        self.values.list(base).join(",")
    }

    fn newest_version(&mut self, uses: Uses, versions: &[TlsVersion]) -> TlsVersion {
        const KEY: &str = "ssl.protocol";
        let newest = match self.shown(KEY).as_str() {
            "TLSv1.2" => TlsVersion::V1_2,
            "TLSv1.3" | "TLS" => TlsVersion::V1_3,
            other => {
                self.refuse(KEY, &format!("is {other}, which is not supported; choose TLSv1.2 or TLSv1.3"));
                return TlsVersion::V1_3;
            }
        };
        if uses.reaches && versions.iter().min().is_some_and(|oldest| newest < *oldest) {
            let versions = self.shown_list("ssl.enabled.protocols");
            self.refuse(
                KEY,
                &format!("is TLSv1.2, and ssl.enabled.protocols allows only {versions}; change one of them"),
            );
        }
        newest
    }

    fn host_verification(&mut self) -> bool {
        const KEY: &str = "ssl.endpoint.identification.algorithm";
        let algorithm = self.shown(KEY);
        if !algorithm.is_empty() && !algorithm.eq_ignore_ascii_case("https") {
            let message =
                format!("is {algorithm}, which is not supported; choose https, or leave it empty for no check");
            self.refuse(KEY, &message);
        }
        !algorithm.is_empty()
    }

    fn principal_rules(&mut self) -> PrincipalRules {
        const KEY: &str = "ssl.principal.mapping.rules";
        PrincipalRules::parse(&self.shown(KEY)).unwrap_or_else(|why| {
            self.refuse(KEY, &format!("is invalid: {why}"));
            PrincipalRules::default()
        })
    }
}
