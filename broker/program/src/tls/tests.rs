//! Connects nodes with various certificates over real sockets, to test who is accepted, who is rejected and why, and
//! what happens when certificates change. Other modules' tests reuse the certificates and nodes.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::sync::Arc;

use ottla_config::{BrokerConfig, Properties};
use ottla_peers::network::{Address, Link, Lost, Network};
use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, ExtendedKeyUsagePurpose, IsCa, KeyPair};
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};

use super::{RELOAD_INTERVAL, Stores};
use crate::peers::TcpNetwork;
use crate::security::Security;
use crate::stream::Stream;

pub(crate) struct Authority(CertifiedIssuer<'static, KeyPair>);

impl Authority {
    pub(crate) fn new(name: &str) -> Authority {
        let mut params = CertificateParams::default();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Authority(CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap())
    }

    pub(crate) fn truststore(&self) -> String {
        self.0.pem()
    }

    /// Returns a key store for an owner on a host.
    pub(crate) fn keystore(&self, owner: &str, host: &str) -> String {
        self.keystore_until(owner, host, 4096)
    }

    /// Returns a key store that is valid until the end of a year.
    fn keystore_until(&self, owner: &str, host: &str, year: i32) -> String {
        let mut params = CertificateParams::new([host.to_owned()]).unwrap();
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, "io.strimzi");
        params.distinguished_name.push(DnType::CommonName, owner);
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        params.not_after = rcgen::date_time_ymd(year, 12, 31);
        let key = KeyPair::generate().unwrap();
        format!("{}{}", key.serialize_pem(), params.signed_by(&key, &self.0).unwrap().pem())
    }
}

/// A node whose controller listener uses TLS.
pub(crate) struct Node {
    folder: TempDir,
    config: BrokerConfig,
    stores: Stores,
}

pub(super) const NODE: &str = "process.roles=broker,controller\nnode.id=1\n\
    listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\ncontroller.listener.names=CONTROLLER\n\
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL\n\
    controller.quorum.bootstrap.servers=localhost:9093\nssl.keystore.type=PEM\nssl.truststore.type=PEM\n";

impl Node {
    pub(crate) fn new(keystore: &str, truststore: &str, more: &str) -> Node {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name).display().to_string();
        std::fs::write(path("keystore.pem"), keystore).unwrap();
        std::fs::write(path("truststore.pem"), truststore).unwrap();
        let (own, trusted) = (path("keystore.pem"), path("truststore.pem"));
        let text = format!("{NODE}ssl.keystore.location={own}\nssl.truststore.location={trusted}\n{more}");
        let config = BrokerConfig::load(&Properties::parse(&text).unwrap()).unwrap().0;
        let stores = Stores::load(&config).unwrap();
        Node { folder, config, stores }
    }

    fn file(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn fixed_config(&self) -> watch::Receiver<Arc<BrokerConfig>> {
        watch::channel(Arc::new(self.config.clone())).1
    }

    fn security(&self) -> Security {
        let listener = self.config.listeners.controller().next().unwrap();
        Security::of(listener, &self.stores).unwrap()
    }

    /// Accepts connections, reports the principal or the rejection of each, and echoes frames.
    pub(super) async fn serve(&self) -> (u16, mpsc::UnboundedReceiver<Result<String, String>>) {
        let (security, socket) = (Arc::new(self.security()), TcpListener::bind("127.0.0.1:0").await.unwrap());
        let port = socket.local_addr().unwrap().port();
        let (tell, told) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            loop {
                let (stream, security, tell) = (socket.accept().await.unwrap().0, Arc::clone(&security), tell.clone());
                tokio::spawn(async move {
                    match security.secure(stream.into()).await {
                        Ok(Some((stream, principal))) => {
                            let _ = tell.send(Ok(principal.to_string()));
                            echo(stream).await;
                        }
                        Ok(None) => drop(tell.send(Err("it went".to_owned()))),
                        Err(reason) => drop(tell.send(Err(reason))),
                    }
                });
            }
        });
        (port, told)
    }

    pub(super) async fn connect(&self, host: &str, port: u16) -> Result<Box<dyn Link>, Lost> {
        let to = Address { listener: "CONTROLLER".to_owned(), host: host.to_owned(), port };
        TcpNetwork::new(self.fixed_config(), self.stores.clone()).connect(&to).await
    }
}

async fn echo(mut stream: Stream) {
    while let Ok(length) = stream.read_u32().await {
        let mut frame = vec![0; length as usize];
        stream.read_exact(&mut frame).await.unwrap();
        stream.write_all(&[&length.to_be_bytes()[..], &frame].concat()).await.unwrap();
        stream.flush().await.unwrap();
    }
    stream.close().await;
}

/// Checks that a frame makes a round trip over a connection.
async fn carries(link: Box<dyn Link>) -> Result<Box<dyn Link>, Lost> {
    let (answer, link) = link.exchange(b"\0\0\0\x05hello".to_vec()).await?;
    assert_eq!(answer, b"hello");
    Ok(link)
}

/// Returns both ends of a TLS connection.
pub(crate) async fn pair() -> (Stream, Stream) {
    let authority = Authority::new("a");
    let node = Node::new(&authority.keystore("node", "localhost"), &authority.truststore(), "");
    let socket = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = socket.local_addr().unwrap().port();
    let to = Address { listener: "CONTROLLER".to_owned(), host: "localhost".to_owned(), port };
    let network = TcpNetwork::new(node.fixed_config(), node.stores.clone());
    let accept = async { node.security().secure(socket.accept().await.unwrap().0.into()).await };
    let (near, far) = tokio::join!(accept, network.open(&to));
    (near.unwrap().unwrap().0, far.unwrap())
}

#[tokio::test]
async fn who_is_trusted_is_let_in_and_others_are_told_apart() {
    let (ours, foreign) = (Authority::new("ours"), Authority::new("foreign"));
    let trust = ours.truststore();
    let good = ours.keystore("my-cluster-kafka", "localhost");
    let required = "ssl.client.auth=required\n";
    let rules = "ssl.client.auth=required\nssl.principal.mapping.rules=RULE:^CN=([^,]+).*$/$1/\n";
    let no_rule = "ssl.client.auth=required\nssl.principal.mapping.rules=RULE:^CN=nobody$/x/\n";
    let owner = Ok("User:CN=my-cluster-kafka,O=io.strimzi");
    for (what, settings, client, expected) in [
        ("a certificate", required, good.clone(), owner),
        ("TLS 1.2", "ssl.client.auth=required\nssl.enabled.protocols=TLSv1.2\n", good.clone(), owner),
        ("a short name", rules, good.clone(), Ok("User:my-cluster-kafka")),
        ("no rule for the name", no_rule, good.clone(), Err("no rule of ssl.principal.mapping.rules")),
        ("a certificate that nobody asks for", "ssl.client.auth=none\n", good.clone(), Ok("User:ANONYMOUS")),
        ("a foreign authority", required, foreign.keystore("x", "localhost"), Err("not issued by a CA")),
        ("a foreign one, uninvited", "ssl.client.auth=requested\n", foreign.keystore("x", "h"), Err("not issued by")),
        ("an old certificate", required, ours.keystore_until("x", "localhost", 2020), Err("certificate has expired")),
    ] {
        let server = Node::new(&good, &trust, settings);
        let client = Node::new(&client, &trust, "");
        let (port, mut told) = server.serve().await;
        let reached = match client.connect("localhost", port).await {
            Ok(link) => carries(link).await.map(drop),
            Err(lost) => Err(lost),
        };
        let found = told.recv().await.unwrap();
        match expected {
            Ok(principal) => assert_eq!((found.as_deref(), reached), (Ok(principal), Ok(())), "{what}"),
            Err(why) => assert!(found.as_ref().is_err_and(|found| found.contains(why)), "{what}: {found:?}"),
        }
    }
}

#[tokio::test]
async fn a_client_without_a_certificate_is_accepted_only_if_none_is_required() {
    let ours = Authority::new("ours");
    let (good, trust) = (ours.keystore("node", "localhost"), ours.truststore());
    for (asked, expected) in [("required", Err("has no certificate, and ssl.client.auth")), ("requested", Ok(()))] {
        let server = Node::new(&good, &trust, &format!("ssl.client.auth={asked}\n"));
        let (port, mut told) = server.serve().await;
        let mut roots = rustls::RootCertStore::empty();
        roots.add(ours.0.der().clone()).unwrap();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config =
            rustls::ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions().unwrap();
        let config = config.with_root_certificates(roots).with_no_client_auth();
        let stream = TcpStream::connect(("localhost", port)).await.unwrap();
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        let _stream = connector.connect("localhost".try_into().unwrap(), stream).await.unwrap();
        match (told.recv().await.unwrap(), expected) {
            (Ok(principal), Ok(())) => assert_eq!(principal, "User:ANONYMOUS"),
            (Err(reason), Err(expected)) => assert!(reason.contains(expected), "{reason}"),
            (found, _) => panic!("{asked}: {found:?}"),
        }
    }
}

#[tokio::test]
async fn another_node_must_have_a_trusted_certificate_for_its_host() {
    let (ours, foreign) = (Authority::new("ours"), Authority::new("foreign"));
    let (good, trust) = (ours.keystore("node", "localhost"), ours.truststore());
    for (server, settings, expected) in [
        (good.clone(), "", Ok(())),
        (ours.keystore("node", "elsewhere"), "", Err("is not for the host localhost, but for elsewhere")),
        (ours.keystore("node", "elsewhere"), "ssl.endpoint.identification.algorithm=\n", Ok(())),
        (foreign.keystore("node", "localhost"), "", Err("not issued by a CA")),
        (foreign.keystore("node", "h"), "ssl.endpoint.identification.algorithm=\n", Err("not issued by a CA")),
        (ours.keystore_until("node", "localhost", 2020), "", Err("has expired")),
    ] {
        let (port, _told) = Node::new(&server, &trust, "").serve().await;
        let reached = Node::new(&good, &trust, settings).connect("localhost", port).await;
        match (reached, expected) {
            (Ok(link), Ok(())) => drop(carries(link).await.unwrap()),
            (Err(Lost(why)), Err(expected)) => {
                assert!(why.contains(expected) && why.contains("CONTROLLER://localhost"), "{why}");
            }
            (reached, _) => panic!("{expected:?}: {:?}", reached.err()),
        }
    }
}

#[tokio::test]
async fn a_peer_without_a_handshake_is_disconnected() {
    let ours = Authority::new("ours");
    let server = Node::new(&ours.keystore("node", "localhost"), &ours.truststore(), "");
    let (port, mut told) = server.serve().await;
    let mut plain = TcpStream::connect(("localhost", port)).await.unwrap();
    plain.write_all(b"\0\0\0\x0a\0\x12\0\0\0\0\0\x01\xff\xff").await.unwrap();
    assert_eq!(told.recv().await.unwrap(), Err("the peer does not speak TLS".to_owned()));
    let probe = TcpStream::connect(("localhost", port)).await.unwrap();
    drop(probe);
    assert_eq!(told.recv().await.unwrap(), Err("it went".to_owned()));
    let _silent = TcpStream::connect(("localhost", port)).await.unwrap();
    tokio::time::pause();
    assert!(told.recv().await.unwrap().is_err_and(|why| why.contains("did not end within 10 seconds")));
}

#[tokio::test]
async fn new_certificates_are_for_new_connections() {
    let (before, after) = (Authority::new("before"), Authority::new("after"));
    let of = |authority: &Authority| Node::new(&authority.keystore("x", "h"), &authority.truststore(), "");
    let (old, new) = (of(&before), of(&after));
    let server = Node::new(&before.keystore("node", "localhost"), &before.truststore(), "ssl.client.auth=required\n");
    let (port, _told) = server.serve().await;
    let link = carries(old.connect("localhost", port).await.unwrap()).await.unwrap();

    std::fs::write(server.file("keystore.pem"), after.keystore("node", "localhost")).unwrap();
    std::fs::write(server.file("truststore.pem"), after.truststore()).unwrap();
    server.stores.refresh(&server.config);
    carries(new.connect("localhost", port).await.unwrap()).await.unwrap();
    assert!(old.connect("localhost", port).await.is_err(), "it does not know the new authority");
    carries(link).await.unwrap();

    // An unusable key store leaves the previous one in use.
    let (other, renamed) = (after.keystore("other", "localhost"), after.keystore("node", "elsewhere"));
    for wrong in ["", "-----BEGIN CERTIFICATE-----\nhalf", &after.truststore(), &other, &renamed] {
        std::fs::write(server.file("keystore.pem"), wrong).unwrap();
        server.stores.refresh(&server.config);
        carries(new.connect("localhost", port).await.unwrap()).await.unwrap();
    }
    std::fs::write(server.file("keystore.pem"), after.keystore_until("node", "localhost", 2020)).unwrap();
    server.stores.refresh(&server.config);
    carries(new.connect("localhost", port).await.unwrap()).await.unwrap();
    std::fs::remove_file(server.file("keystore.pem")).unwrap();
    server.stores.refresh(&server.config);
    carries(new.connect("localhost", port).await.unwrap()).await.unwrap();

    // A removed CA is still distrusted.
    std::fs::write(server.file("truststore.pem"), before.truststore()).unwrap();
    server.stores.refresh(&server.config);
    let refused = match new.connect("localhost", port).await {
        Ok(link) => carries(link).await.is_err(),
        Err(_) => true,
    };
    assert!(refused, "the authority was removed");
}

#[tokio::test(start_paused = true)]
async fn a_secret_that_kubernetes_changes_is_noticed() {
    let (before, after) = (Authority::new("before"), Authority::new("after"));
    let server = Node::new(&before.keystore("node", "localhost"), &before.truststore(), "");
    // A mounted Secret is a folder of links through `..data`, which is replaced as a whole.
    for (version, authority) in [("..1", &before), ("..2", &after)] {
        std::fs::create_dir(server.file(version)).unwrap();
        let keystore = authority.keystore("node", "localhost");
        std::fs::write(server.file(version).join("keystore.pem"), keystore).unwrap();
    }
    std::os::unix::fs::symlink("..1", server.file("..data")).unwrap();
    std::fs::remove_file(server.file("keystore.pem")).unwrap();
    std::os::unix::fs::symlink("..data/keystore.pem", server.file("keystore.pem")).unwrap();
    tokio::spawn(server.stores.clone().keep_refreshing(server.fixed_config()));
    tokio::time::sleep(RELOAD_INTERVAL * 2).await;

    std::os::unix::fs::symlink("..2", server.file("..next")).unwrap();
    std::fs::rename(server.file("..next"), server.file("..data")).unwrap();
    tokio::time::sleep(RELOAD_INTERVAL * 2).await;
    tokio::time::resume();
    let (port, _told) = server.serve().await;
    let client = Node::new(&after.keystore("x", "h"), &after.truststore(), "");
    carries(client.connect("localhost", port).await.unwrap()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_dynamic_key_store_is_checked_first_and_used_at_once() {
    let authority = Authority::new("ours");
    let node = Node::new(&authority.keystore("node", "localhost"), &authority.truststore(), "");
    std::fs::write(node.file("new.pem"), authority.keystore("node", "localhost")).unwrap();
    let with = |name: &str| {
        let text = format!("listener.name.controller.ssl.keystore.location={}", node.file(name).display());
        node.config.with_dynamic(Properties::new(), Properties::parse(&text).unwrap()).unwrap().0
    };
    for (name, why) in
        [("missing.pem", "cannot be read"), ("truststore.pem", "0 private keys"), ("", "not a regular file")]
    {
        let refusal = node.stores.check(&node.config, &with(name)).unwrap_err();
        assert!(refusal.contains(why), "{refusal}");
    }
    let (before, (configs, in_force)) = (node.stores.fingerprints(), watch::channel(Arc::new(node.config.clone())));
    tokio::spawn(node.stores.clone().keep_refreshing(in_force));
    node.stores.check(&node.config, &with("new.pem")).unwrap();
    tokio::time::sleep(RELOAD_INTERVAL / 10).await;
    assert_eq!(node.stores.fingerprints(), before);
    configs.send_replace(Arc::new(with("new.pem")));
    tokio::time::sleep(RELOAD_INTERVAL / 10).await;
    assert_ne!(node.stores.fingerprints(), before);
}

#[test]
fn stores_that_do_not_fit_together_are_refused_with_a_reason() {
    let (ours, foreign) = (Authority::new("ours"), Authority::new("foreign"));
    let (good, trust) = (ours.keystore("node", "localhost"), ours.truststore());
    let (key, certificate) = good.split_at(good.find("-----BEGIN CERTIFICATE").unwrap());
    let encrypted = good.replace("PRIVATE KEY", "ENCRYPTED PRIVATE KEY");
    let another = KeyPair::generate().unwrap().serialize_pem();
    let brokers = "listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:PLAINTEXT\n";
    for (keystore, truststore, more, expected) in [
        (certificate.to_owned(), trust.clone(), "", "has 0 private keys, and exactly one is expected"),
        (format!("{key}{good}"), trust.clone(), "", "has 2 private keys"),
        (key.to_owned(), trust.clone(), "", "has no certificate"),
        (encrypted, trust.clone(), "", "its private key is encrypted; set ssl.key.password"),
        (format!("{another}{certificate}"), trust.clone(), "", "does not belong to the first certificate"),
        (good.clone(), key.to_owned(), "", "ssl.truststore.location="),
        (good.clone(), certificate.to_owned(), "", "is not a CA certificate"),
        (
            good.clone(),
            format!("{trust}{}", &trust[..trust.len() / 2]),
            "",
            "has 2 PEM sections, of which 1 are complete",
        ),
        (good.clone(), foreign.truststore(), brokers, "brokers would refuse each other"),
        (
            good.clone(),
            trust.clone(),
            "ssl.keystore.location=/nowhere\n",
            "ssl.keystore.location=/nowhere: the file cannot be read",
        ),
    ] {
        let node = Node::new(&good, &trust, "");
        std::fs::write(node.file("keystore.pem"), keystore).unwrap();
        std::fs::write(node.file("truststore.pem"), truststore).unwrap();
        let more = Properties::parse(more).unwrap();
        let mut properties = node.config.layers.file.clone();
        more.iter().for_each(|(key, value)| properties.set(key, value));
        let refusal = format!("{:#}", Stores::load(&BrokerConfig::load(&properties).unwrap().0).unwrap_err());
        assert!(refusal.contains(expected) && refusal.starts_with("listener "), "{refusal}");
    }
}

#[test]
fn a_key_that_fits_no_cipher_suite_refuses_the_start_outside_a_pod() {
    let ours = Authority::new("ours");
    for (more, fits) in [
        ("", false),
        (",TLS_AES_256_GCM_SHA384\nssl.enabled.protocols=TLSv1.2", false),
        (",TLS_AES_256_GCM_SHA384", true),
        (",TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384", true),
    ] {
        let suites = format!("ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384{more}");
        let node = Node::new(&ours.keystore("node", "localhost"), &ours.truststore(), &suites);
        let in_force = node.stores.of("CONTROLLER").unwrap().in_force();
        let is_explained = |why: anyhow::Error| why.to_string().contains("is ECDSA; add TLS_ECDHE_ECDSA_");
        assert_eq!(in_force.check_suites(false).is_err_and(is_explained), !fits, "{suites}");
        in_force.check_suites(true).unwrap();
        let security = Security::of(node.config.listeners.controller().next().unwrap(), &node.stores);
        assert_eq!(security.is_ok(), fits || crate::host::is_pod(), "{suites}");
    }
}

#[test]
fn a_world_readable_key_store_is_reported() {
    let ours = Authority::new("ours");
    let node = Node::new(&ours.keystore("node", "localhost"), &ours.truststore(), "");
    for (mode, reported) in [(0o644, 1), (0o640, 0)] {
        for name in ["keystore.pem", "truststore.pem"] {
            std::fs::set_permissions(node.file(name), PermissionsExt::from_mode(mode)).unwrap();
        }
        assert_eq!(crate::key_files::world_readable(&node.config).len(), reported);
    }
}

#[test]
fn inline_pem_works_like_files() {
    let ours = Authority::new("ours");
    let (good, trust) = (ours.keystore("node", "localhost"), ours.truststore());
    let (key, certificate) = good.split_at(good.find("-----BEGIN CERTIFICATE").unwrap());
    let mut properties = Properties::parse(NODE).unwrap();
    // Lines continued with a backslash arrive joined.
    let joined = |text: &str| text.replace('\n', " ");
    properties.set("listener.name.controller.ssl.keystore.key", joined(key));
    properties.set("listener.name.controller.ssl.keystore.certificate.chain", joined(certificate));
    properties.set("listener.name.controller.ssl.truststore.certificates", joined(&trust));
    let stores = Stores::load(&BrokerConfig::load(&properties).unwrap().0).unwrap();
    let in_force = stores.of("CONTROLLER").unwrap().in_force();
    assert!(in_force.server.is_some() && in_force.client.is_some());
}

#[test]
fn the_cipher_suites_of_the_configuration_are_those_of_rustls() {
    let known: Vec<u16> = ottla_config::broker::tls::CIPHER_SUITES.iter().map(|suite| suite.code).collect();
    let mut spoken: Vec<u16> =
        rustls::crypto::aws_lc_rs::ALL_CIPHER_SUITES.iter().map(|suite| suite.suite().into()).collect();
    spoken.sort_unstable();
    assert_eq!(known, spoken);
}
