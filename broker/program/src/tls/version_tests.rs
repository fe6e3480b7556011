//! Tests certificates of X.509 version 1, which OpenSSL before 3.2 issues unless it is given extensions.

use ottla_config::{BrokerConfig, Properties};
use rcgen::{CertificateParams, KeyPair};

use super::Stores;
use super::tests::{Authority, NODE, Node};

/// Returns a key and a certificate of version 1 for it, in PEM. Removing the version breaks the certificate's signature,
/// which no test here gets to.
fn version_1() -> (String, String) {
    let key = KeyPair::generate().unwrap();
    let modern = CertificateParams::default().self_signed(&key).unwrap();
    let (_, parsed) = x509_parser::parse_x509_certificate(modern.der()).unwrap();
    let signed: &[u8] = parsed.tbs_certificate.as_ref();
    let version = [0xa0, 3, 2, 1, 2];
    let fields = &signed[signed.windows(5).position(|bytes| bytes == version).unwrap() + 5..];
    let key_at =
        fields.windows(parsed.public_key().raw.len()).position(|bytes| bytes == parsed.public_key().raw).unwrap();
    let sequence = |content: &[u8]| match u8::try_from(content.len()) {
        Ok(length) => [&[0x30, 0x81, length], content].concat(),
        Err(_) => [&[0x30, 0x82][..], &(content.len() as u16).to_be_bytes(), content].concat(),
    };
    let signature = &modern.der()[4 + signed.len()..];
    let der = sequence(&[&sequence(&fields[..key_at + parsed.public_key().raw.len()]), signature].concat());
    (key.serialize_pem(), pem::encode(&pem::Pem::new("CERTIFICATE", der)))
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
async fn a_peer_with_a_certificate_of_version_1_is_refused_in_words() {
    let (ours, (key, certificate)) = (Authority::new("ours"), version_1());
    let server = Node::new(&ours.keystore("node", "localhost"), &ours.truststore(), "ssl.client.auth=required\n");
    let client = Node::new(&format!("{key}{certificate}"), &ours.truststore(), "");
    let (port, mut told) = server.serve().await;
    let _link = client.connect("localhost", port).await;
    let refusal = told.recv().await.unwrap().unwrap_err();
    assert!(refusal.contains("the peer's certificate is X.509 version 1"), "{refusal}");
}
