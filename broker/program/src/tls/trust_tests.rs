//! Tests trust stores that hold the certificates of clients.

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair,
    KeyUsagePurpose, date_time_ymd,
};

use super::tests::{Authority, Node};

type Owner = CertifiedIssuer<'static, KeyPair>;

const UNKNOWN: &str = "was not issued by a CA in the trust store";

fn issue(name: &str, issuer: Option<&Owner>, change: fn(&mut CertificateParams)) -> Owner {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    change(&mut params);
    let key = KeyPair::generate().unwrap();
    match issuer {
        Some(issuer) => Owner::signed_by(params, key, issuer).unwrap(),
        None => Owner::self_signed(params, key).unwrap(),
    }
}

/// Checks the principal or the refusal of each client, on a listener that trusts these certificates.
async fn check(trusted: &[&Owner], clients: &[(&Owner, &str)]) {
    let ours = Authority::new("ours");
    let truststore: String = trusted.iter().map(|owner| owner.pem()).collect();
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let more = format!("ssl.client.auth=required\nssl.enabled.protocols={protocol}\nssl.protocol={protocol}\n");
        let server = Node::new(&ours.keystore("node", "localhost"), &truststore, &more);
        let (port, mut told) = server.serve().await;
        for (owner, expected) in clients {
            let client = Node::new(&(owner.key().serialize_pem() + &owner.pem()), &ours.truststore(), "");
            let _link = client.connect("localhost", port).await;
            let (Ok(found) | Err(found)) = told.recv().await.unwrap();
            assert!(found.contains(expected), "{protocol}: expected {expected}, got {found}");
        }
    }
}

#[tokio::test]
async fn a_certificate_in_the_trust_store_admits_its_owner_and_nobody_else() {
    let keytool = issue("keytool", None, |_| ());
    let openssl = issue("openssl", None, |params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained));
    let leaf = issue("leaf", None, |params| params.is_ca = IsCa::ExplicitNoCa);
    let foreign = issue("foreign", None, |params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained));
    let issued = issue("issued", Some(&foreign), |_| ());
    let expired = issue("expired", None, |params| params.not_after = date_time_ymd(2001, 1, 1));
    let early = issue("early", None, |params| params.not_before = date_time_ymd(3000, 1, 1));
    let server = issue("server", None, |params| params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth]);
    let clients = [
        (&keytool, "User:CN=keytool"),
        (&openssl, "User:CN=openssl"),
        (&leaf, "User:CN=leaf"),
        (&issued, "User:CN=issued"),
        (&expired, "has expired"),
        (&early, "is not valid yet"),
        (&server, "is refused"),
        (&issue("keytool", None, |_| ()), UNKNOWN),
        (&issue("admin", Some(&keytool), |_| ()), UNKNOWN),
        (&issue("admin", Some(&leaf), |_| ()), UNKNOWN),
        (&issue("admin", Some(&foreign), |_| ()), UNKNOWN),
    ];
    check(&[&keytool, &openssl, &leaf, &issued, &expired, &early, &server], &clients).await;
}

#[tokio::test]
async fn a_ca_that_has_logged_in_signs_for_others_only_if_its_key_usage_allows_it() {
    let openssl = issue("openssl", None, |params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained));
    let limited = issue("limited", None, |params| {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    });
    let clients = [
        (&openssl, "User:CN=openssl"),
        (&limited, "User:CN=limited"),
        (&issue("alice", Some(&openssl), |_| ()), "User:CN=alice"),
        (&issue("admin", Some(&limited), |_| ()), UNKNOWN),
    ];
    check(&[&openssl, &limited], &clients).await;
}
