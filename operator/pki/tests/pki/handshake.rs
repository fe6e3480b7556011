//! TLS handshakes between two nodes before, during and after a key replacement, with full-size keys, verified by rustls
//! and OpenSSL.

use std::sync::Arc;
use std::time::Duration;

use ottla_pki::{
    Authority, Carried, Certificate, Identity, KeySize, Phase, Policy, PrivateKey, Renewal, RenewalSettings, Role,
    Secret, Term,
};
use ottla_vocabulary::time::Timestamp;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, UnixTime, pem::PemObject};
use rustls::server::WebPkiClientVerifier;
use rustls::time_provider::TimeProvider;
use rustls::{ClientConfig, ClientConnection, Connection, RootCertStore, ServerConfig, ServerConnection};

use crate::openssl::OpenSsl;
use crate::world::{DAY_MS, START, wanted};

const HOST: &str = "my-cluster-kafka-bootstrap.streams.svc";

/// The certificate and the truststore that a running node has loaded.
#[derive(Clone)]
struct Node {
    identity: Identity,
    truststore: String,
}

#[test]
#[ignore = "needs openssl"]
fn nodes_shake_hands_at_every_step_of_a_key_replacement() {
    let openssl = OpenSsl::new();
    let term = Term::new(365, 30).expect("Strimzi's defaults");
    let renewal_settings = RenewalSettings { term, policy: Policy::ReplaceKey, window_open: true };
    // All nodes share one key: generating it is slow, and only the issuer matters.
    let node_key = PrivateKey::generate(KeySize::Node).expect("the system has random numbers");
    let start = |authority: &Authority, now| {
        let signer = authority.signer(now).expect("it can sign");
        let identity = signer.issue(&wanted(&[HOST]), node_key.clone(), term, now).expect("it can be signed");
        (
            Carried { trusts: authority.key_generation(), uses: identity.generation },
            Node { identity, truststore: authority.truststore() },
        )
    };
    let renew = |authority: Authority, now| {
        let renewal = authority.decide_renewal(&renewal_settings, now);
        let authority = authority.execute(&renewal, term, now, || PrivateKey::generate(KeySize::Authority));
        (renewal, authority.expect("it can be renewed").without_outdated(now))
    };
    let judge = |client: &Node, server: &Node, now| {
        let by_openssl = openssl.verify(&server.identity, &client.truststore, HOST, now);
        let by_rustls = handshake(client, server, now);
        assert_eq!(by_openssl.is_ok(), by_rustls.is_ok(), "{by_openssl:?} {by_rustls:?}");
        by_rustls
    };
    let check = |one: &Node, other: &Node, now| {
        judge(one, other, now).expect("the first trusts the second");
        judge(other, one, now).expect("the second trusts the first");
    };

    // Before.
    let empty = (Secret::named("ca-cert"), Secret::named("ca"));
    let authority = Authority::read(Role::Cluster, &empty.0, &empty.1, Vec::new()).expect("nothing is in order");
    let (renewal, authority) = renew(authority, START);
    assert_eq!(renewal, Renewal::Create);
    let (old, first) = start(&authority, START);
    let second = first.clone();
    check(&first, &second, START);

    // The new key exists. The first node has restarted and trusts it; the second has not.
    let now = Timestamp(START.0 + 340 * DAY_MS);
    let again = |authority: &Authority, pods: Vec<Carried>| {
        let (certificates, key) = (authority.certificate_secret(), authority.key_secret());
        Authority::read(Role::Cluster, &certificates, &key, pods).expect("it was just written")
    };
    let (renewal, authority) = renew(again(&authority, vec![old, old]), now);
    assert!(matches!(renewal, Renewal::ReplaceKey(_)), "{renewal:?}");
    assert_eq!(authority.phase(), Phase::Trust);
    let (trusting, first) = start(&authority, now);
    check(&first, &second, now);

    // Both trust the new key, and the first has a certificate signed by it.
    let authority = again(&authority, vec![trusting, trusting]);
    assert_eq!(authority.phase(), Phase::Issue);
    let second = Node { truststore: authority.truststore(), ..second };
    let (new, first) = start(&authority, now);
    check(&first, &second, now);

    // Afterwards the old authority is gone, and a client that trusts only the old one cannot connect.
    let authority = again(&authority, vec![new, new]).without_outdated(now);
    let (_, last) = start(&authority, now);
    check(&last, &first, now);
    assert_eq!(Certificate::read_all(last.truststore.as_bytes()).expect("certificates").len(), 1);
    let stranger = Node { truststore: issuer_of(&second), ..second };
    judge(&stranger, &last, now).expect_err("nobody told it about the new authority");
}

#[test]
fn the_certificate_of_a_server_is_refused_from_a_client() {
    let (term, key) = (Term::new(365, 30).expect("Strimzi's defaults"), PrivateKey::fixed_sample);
    let empty = Authority::read(Role::Cluster, &Secret::named("ca-cert"), &Secret::named("ca"), Vec::new());
    let authority = empty.expect("nothing is in order").execute(&Renewal::Create, term, START, PrivateKey::sample);
    let authority = authority.expect("it can be created");
    let (signer, wanted) = (authority.signer(START).expect("it can sign"), wanted(&[HOST]));
    let [node, server] =
        [signer.issue(&wanted, key(), term, START), signer.issue_to_server(&wanted, key(), term, START)]
            .map(|issued| Node { identity: issued.expect("it can be signed"), truststore: authority.truststore() });
    handshake(&node, &server, START).expect("it serves");
    handshake(&server, &node, START).expect_err("it is not for clients");
}

/// Returns the truststore of a client that was given only the first authority.
fn issuer_of(node: &Node) -> String {
    let all = Certificate::read_all(node.truststore.as_bytes()).expect("certificates");
    all.iter().find(|issuer| node.identity.chain[0].is_signed_by(issuer)).expect("its own issuer").pem()
}

#[derive(Debug)]
struct At(Timestamp);

impl TimeProvider for At {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::from_millis(self.0.0 as u64)))
    }
}

/// Performs a mutual TLS handshake in memory.
fn handshake(client: &Node, server: &Node, now: Timestamp) -> Result<(), rustls::Error> {
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let parts = |node: &Node| {
        let keystore = node.identity.keystore().into_bytes();
        let chain: Vec<_> = CertificateDer::pem_slice_iter(&keystore).map(|part| part.expect("valid PEM")).collect();
        let mut roots = RootCertStore::empty();
        for root in CertificateDer::pem_slice_iter(node.truststore.as_bytes()) {
            roots.add(root.expect("valid PEM")).expect("a root");
        }
        (chain, PrivateKeyDer::from_pem_slice(&keystore).expect("a key"), Arc::new(roots))
    };
    let (chain, key, roots) = parts(client);
    let config = ClientConfig::builder_with_details(provider.clone(), Arc::new(At(now)));
    let config = config.with_safe_default_protocol_versions()?.with_root_certificates(roots);
    let config = Arc::new(config.with_client_auth_cert(chain, key)?);
    let mut client = Connection::from(ClientConnection::new(config, HOST.try_into().expect("a DNS name"))?);

    let (chain, key, roots) = parts(server);
    let verifier =
        WebPkiClientVerifier::builder_with_provider(roots, provider.clone()).build().expect("there are roots");
    let config =
        ServerConfig::builder_with_details(provider, Arc::new(At(now))).with_safe_default_protocol_versions()?;
    let config = config.with_client_cert_verifier(verifier).with_single_cert(chain, key)?;
    let mut server = Connection::from(ServerConnection::new(Arc::new(config))?);

    while client.is_handshaking() || server.is_handshaking() {
        deliver(&mut client, &mut server)?;
        deliver(&mut server, &mut client)?;
    }
    Ok(())
}

/// Delivers the pending bytes of one side to the other.
fn deliver(from: &mut Connection, to: &mut Connection) -> Result<(), rustls::Error> {
    let mut sent = Vec::new();
    while from.wants_write() {
        from.write_tls(&mut sent).expect("memory takes all");
    }
    let mut sent = sent.as_slice();
    while !sent.is_empty() {
        to.read_tls(&mut sent).expect("memory has all");
        to.process_new_packets()?;
    }
    Ok(())
}
