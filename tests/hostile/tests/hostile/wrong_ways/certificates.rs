//! Invalid attempts with mutual TLS, in both TLS versions.

use std::sync::Arc;

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair, date_time_ymd,
};
use rustls::crypto::aws_lc_rs::sign::any_supported_type;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::{ClientConfig, ClientConnection, RootCertStore, SupportedProtocolVersion};

use super::Gate;
use crate::broker::Connection;

type Holder = CertifiedIssuer<'static, KeyPair>;

fn issue(name: &str, issuer: Option<&Holder>, change: impl FnOnce(&mut CertificateParams)) -> Holder {
    let (mut params, key) = (
        CertificateParams::new(["localhost".to_owned(), "127.0.0.1".to_owned()]).unwrap(),
        KeyPair::generate().unwrap(),
    );
    params.distinguished_name.push(DnType::CommonName, name);
    change(&mut params);
    match issuer {
        Some(issuer) => CertifiedIssuer::signed_by(params, key, issuer).unwrap(),
        None => CertifiedIssuer::self_signed(params, key).unwrap(),
    }
}

fn as_authority(params: &mut CertificateParams) {
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
}

/// Presents a chain, and signs with a holder's key.
fn showing(
    version: &'static SupportedProtocolVersion,
    trusted: &Holder,
    chain: &[&Holder],
    signer: &Holder,
) -> impl FnOnce(&mut Connection) -> Option<String> + use<> {
    let mut roots = RootCertStore::empty();
    roots.add(trusted.der().clone()).unwrap();
    let key =
        any_supported_type(&PrivateKeyDer::from_pem_slice(signer.key().serialize_pem().as_bytes()).unwrap()).unwrap();
    let chain: Vec<CertificateDer<'static>> = chain.iter().map(|holder| holder.der().clone()).collect();
    let config = ClientConfig::builder_with_protocol_versions(&[version]).with_root_certificates(roots);
    let config = match chain.is_empty() {
        true => config.with_no_client_auth(),
        false => config.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(CertifiedKey::new(chain, key)))),
    };
    |connection| {
        connection.tls = Some(ClientConnection::new(Arc::new(config), "localhost".try_into().unwrap()).unwrap());
        None
    }
}

pub(super) fn try_all() -> usize {
    let root = issue("root", None, as_authority);
    let [trusted, sibling] = ["clients", "sibling"].map(|name| issue(name, Some(&root), as_authority));
    let namesake = issue("clients", None, as_authority);
    let user = |issuer| issue("user-alice", issuer, |_| ());
    let (valid, server) = (user(Some(&trusted)), user(Some(&trusted)));
    let texts = [
        ("keystore.key", server.key().serialize_pem()),
        ("keystore.certificate.chain", server.pem()),
        ("truststore.certificates", trusted.pem()),
    ];
    let stores = texts.map(|(key, text)| format!("ssl.{key}={}\n", text.replace('\n', "\\n"))).concat();
    let rules = "ssl.client.auth=required\nssl.principal.mapping.rules=RULE:^CN=user-(.*)$/$1/";
    let mut gate = Gate::start("SSL", &format!("{stores}ssl.keystore.type=PEM\nssl.truststore.type=PEM\n{rules}"));
    gate.secrets.extend(server.key().serialize_pem().lines().nth(2).map(str::to_owned));
    gate.rejects("plaintext", "TLS", |_| None);

    let changed = |change: fn(&mut CertificateParams)| issue("user-alice", Some(&trusted), change);
    let wrong: [(&str, &str, &[&Holder]); 9] = [
        ("self-signed", "certificate", &[&user(None)]),
        ("of an authority with the same name", "certificate", &[&user(Some(&namesake)), &namesake]),
        ("of the authority's sibling", "certificate", &[&user(Some(&sibling)), &sibling, &root]),
        ("of the authority's parent", "certificate", &[&user(Some(&root)), &root]),
        ("signed by a user", "certificate", &[&issue("user-root", Some(&valid), |_| ()), &valid]),
        ("expired", "expired", &[&changed(|params| params.not_after = date_time_ymd(2020, 1, 1))]),
        ("from the future", "yet", &[&changed(|params| params.not_before = date_time_ymd(3000, 1, 1))]),
        (
            "for servers only",
            "certificate",
            &[&changed(|params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth])],
        ),
        ("without a mapping rule", "ssl.principal.mapping.rules", &[&issue("printer", Some(&trusted), |_| ())]),
    ];
    for version in rustls::ALL_VERSIONS {
        gate.admits(showing(version, &trusted, &[&valid], &valid));
        gate.rejects(&format!("{version:?}: none"), "certificate", showing(version, &trusted, &[], &valid));
        gate.rejects(
            &format!("{version:?}: without its key"),
            "certificate",
            showing(version, &trusted, &[&valid], &namesake),
        );
        for (name, reason, chain) in wrong {
            gate.rejects(&format!("{version:?}: {name}"), reason, showing(version, &trusted, chain, chain[0]));
        }
    }
    gate.close()
}
