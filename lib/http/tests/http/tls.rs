//! Certificates: who trusts whom, and what happens when their files change.

use std::path::Path;
use std::sync::Arc;

use ottla_harness::certificates::Certificates;
use ottla_http::{Bytes, ClientAuth, Peers, Properties, Server, Tls, TlsSettings};

use crate::rig::{PATIENCE, Rig};

/// Loads a certificate and its key from two files, as Kubernetes mounts them.
fn load(own: &Path, authority: &Path, client_auth: ClientAuth) -> Arc<Tls> {
    let text = format!(
        "ssl.keystore.type=PEM\nssl.keystore.location={}\nssl.keystore.key.location={}\n\
         ssl.truststore.type=PEM\nssl.truststore.location={}",
        own.with_extension("crt").display(),
        own.with_extension("key").display(),
        authority.display()
    );
    Tls::load(TlsSettings::read(&Properties::parse(&text).unwrap(), client_auth).unwrap()).unwrap()
}

async fn get(peers: Peers, rig: &Rig) -> Option<Bytes> {
    let request = hyper::Request::get("/a").body(Bytes::new()).unwrap();
    peers.send(&rig.origin, request, PATIENCE).await.ok()?.into_body().collect(100).await.ok()
}

#[tokio::test]
#[ignore = "needs openssl"]
async fn a_trust_store_without_a_ca_admits_only_its_own_certificates() {
    let folder = tempfile::tempdir().unwrap();
    let ours = Certificates::create(folder.path()).unwrap();
    let tls = load(&ours.broker, &ours.client.with_extension("crt"), ClientAuth::Required);
    let rig = Rig::start(Server { tls: Some(tls), ..Server::default() });
    let client = |own: &Path| Peers::new(Some(load(own, &ours.authority, ClientAuth::Required)));
    assert_eq!(get(client(&ours.client), &rig).await.unwrap(), "a()CN=client.");
    assert_eq!(get(client(&ours.broker), &rig).await, None);
}

#[tokio::test]
#[ignore = "needs openssl"]
async fn certificates_are_verified_and_replaced() {
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let [ours, theirs] = folders.each_ref().map(|folder| Certificates::create(folder.path()).unwrap());
    let tls = load(&ours.broker, &ours.authority, ClientAuth::Requested);
    let rig = Rig::start(Server { tls: Some(Arc::clone(&tls)), ..Server::default() });
    let client = |own: &Path| Peers::new(Some(load(own, &ours.authority, ClientAuth::Required)));
    assert_eq!(get(client(&ours.client), &rig).await.unwrap(), "a()CN=client.");
    assert_eq!(get(client(&theirs.client), &rig).await, None);

    let pinned = |certificates: &Certificates| Peers::pinned(&std::fs::read(&certificates.broker).unwrap()).unwrap();
    assert_eq!(get(pinned(&ours), &rig).await.unwrap(), "a().");
    assert_eq!(get(pinned(&theirs), &rig).await, None);

    let copy = |extension| {
        std::fs::copy(theirs.broker.with_extension(extension), ours.broker.with_extension(extension)).unwrap();
    };
    assert!(!tls.reload().unwrap());
    copy("crt");
    assert!(tls.reload().is_err(), "the key does not belong to the certificate");
    assert!(get(pinned(&ours), &rig).await.is_some());
    copy("key");
    assert!(tls.reload().unwrap());
    assert!(get(pinned(&theirs), &rig).await.is_some());
    // A replica trusts its own certificate, although the trust store does not vouch for it.
    assert!(get(Peers::new(Some(tls)), &rig).await.is_some());
}
