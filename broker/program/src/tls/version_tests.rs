//! Tests certificates of X.509 version 1, which OpenSSL before 3.2 issues unless it is given extensions.

use ottla_config::{BrokerConfig, Properties};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, SigningKey};

use super::Stores;
use super::tests::{Authority, NODE, Node};
use super::version_1::sequence;

/// A key with its certificate.
struct Owner {
    params: CertificateParams,
    key: KeyPair,
    pem: String,
}

fn named(name: &str, is_ca: IsCa) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = is_ca;
    params
}

fn authority(name: &str, depth: u8, issuer: Option<&Owner>) -> Owner {
    let (params, key) = (named(name, IsCa::Ca(BasicConstraints::Constrained(depth))), KeyPair::generate().unwrap());
    let certificate = match issuer {
        Some(issuer) => params.signed_by(&key, &Issuer::from_params(&issuer.params, &issuer.key)),
        None => params.self_signed(&key),
    };
    Owner { pem: certificate.unwrap().pem(), params, key }
}

/// Issues a certificate of version 1, by signing the fields of a modern one without its version and extensions.
fn issue(params: CertificateParams, issuer: &Owner) -> Owner {
    let key = KeyPair::generate().unwrap();
    let modern = params.signed_by(&key, &Issuer::from_params(&issuer.params, &issuer.key)).unwrap();
    let (_, parsed) = x509_parser::parse_x509_certificate(modern.der()).unwrap();
    let (signed, public): (&[u8], _) = (parsed.tbs_certificate.as_ref(), parsed.public_key().raw);
    let after = |part: &[u8]| signed.windows(part.len()).position(|bytes| bytes == part).unwrap() + part.len();
    let signed = sequence(&signed[after(&[0xa0, 3, 2, 1, 2])..after(public)]);
    let ecdsa_with_sha_384 = sequence(&[6, 8, 0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 3]);
    let signature = issuer.key.sign(&signed).unwrap();
    let der = sequence(&[signed, ecdsa_with_sha_384, vec![3, signature.len() as u8 + 1, 0], signature].concat());
    Owner { params, key, pem: pem::encode(&pem::Pem::new("CERTIFICATE", der)) }
}

/// Returns a key and a certificate of version 1 for it, in PEM.
fn version_1() -> (String, String) {
    let owner = issue(CertificateParams::default(), &authority("any", 0, None));
    (owner.key.serialize_pem(), owner.pem)
}

fn load(keystore: &str, more: &str) -> Result<(), String> {
    let folder = tempfile::tempdir().unwrap();
    let mut properties = Properties::parse(&format!("{NODE}{more}")).unwrap();
    for (store, text) in [("keystore", keystore), ("truststore", &Authority::new("ours").truststore())] {
        std::fs::write(folder.path().join(store), text).unwrap();
        properties.set(format!("ssl.{store}.location"), folder.path().join(store).display().to_string());
    }
    Stores::load(&BrokerConfig::load(&properties).unwrap().0).map(drop).map_err(|error| error.to_string())
}

#[test]
fn a_certificate_of_version_1_is_served_unless_other_nodes_must_verify_it() {
    let (key, certificate) = version_1();
    let store = format!("{key}{certificate}");
    let several = "controller.quorum.bootstrap.servers=localhost:9093,other:9093\n";
    let for_clients = "listeners=PLAINTEXT://:1,SSL://:2,CONTROLLER://:9093\n\
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT\n";
    assert_eq!(load(&store, &format!("{for_clients}{several}")), Ok(()));
    assert_eq!(load(&store, &format!("{for_clients}inter.broker.listener.name=SSL")), Ok(()));
    let refusal = load(&store, several).unwrap_err();
    assert!(refusal.contains("nodes would refuse each other") && refusal.contains("X.509 version 1"), "{refusal}");
    let mismatch = load(&format!("{}{certificate}", version_1().0), for_clients).unwrap_err();
    assert!(mismatch.contains("the private key does not belong to the first certificate"), "{mismatch}");
}

#[tokio::test]
async fn a_client_certificate_of_version_1_needs_a_valid_chain() {
    let (ours, root, alice) = (Authority::new("ours"), authority("root", 9, None), || named("alice", IsCa::NoCa));
    let middle = authority("middle", 0, Some(&root));
    let (too_deep, no_authority) = (authority("deep", 0, Some(&middle)), issue(named("bob", IsCa::NoCa), &root));
    let mut expired = alice();
    expired.not_after = rcgen::date_time_ymd(2001, 1, 1);
    let cases = [
        (issue(alice(), &root), vec![], Ok("User:CN=alice")),
        (issue(alice(), &middle), vec![&middle], Ok("User:CN=alice")),
        (issue(alice(), &middle), vec![], Err("was not issued by a CA in the trust store")),
        (issue(alice(), &authority("root", 9, None)), vec![], Err("was not issued by a CA in the trust store")),
        (issue(expired, &root), vec![], Err("has expired")),
        (issue(alice(), &too_deep), vec![&too_deep, &middle], Err("PathLenConstraintViolated")),
        (issue(alice(), &no_authority), vec![&no_authority], Err("the peer's certificate")),
    ];
    for protocol in ["TLSv1.2", "TLSv1.3"] {
        let more = format!("ssl.client.auth=required\nssl.enabled.protocols={protocol}\nssl.protocol={protocol}\n");
        let server = Node::new(&ours.keystore("node", "localhost"), &root.pem, &more);
        let (port, mut told) = server.serve().await;
        for (place, (owner, issuers, expected)) in cases.iter().enumerate() {
            let issuers: String = issuers.iter().map(|issuer| issuer.pem.as_str()).collect();
            let client =
                Node::new(&format!("{}{}{issuers}", owner.key.serialize_pem(), owner.pem), &ours.truststore(), "");
            let _link = client.connect("localhost", port).await;
            match (told.recv().await.unwrap(), expected) {
                (Ok(principal), Ok(expected)) => assert_eq!(principal, *expected),
                (Err(refusal), Err(expected)) if refusal.contains(expected) => {}
                (found, _) => panic!("case {place} with {protocol}: {found:?}"),
            }
        }
    }
}
