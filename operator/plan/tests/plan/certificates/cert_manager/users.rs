//! The certificates of KafkaUsers, when the clients CA is an issuer.

use ottla_crds::raw::KafkaUser;

use super::*;
use crate::support::users::{Cluster, user};

fn start() -> (Cluster, Issuer, KafkaUser) {
    let mut cluster = Cluster::asking(&[("clientsCa", settings())]);
    let issuer = Issuer::new();
    let copy = Secret { name: "my-cluster-clients-ca-cert".to_owned(), ..issuer.0.certificate_secret() };
    cluster.store(&copy, &json!({}));
    (cluster, issuer, user("alice", json!({"authentication": {"type": "tls"}})))
}

/// Writes cert-manager's Secret for alice, and returns the certificate.
fn issue(cluster: &mut Cluster, issuer: &Issuer, name: &str) -> String {
    let signer = issuer.0.signer(NOW).unwrap();
    let issued = signer.issue_to_user(name, PrivateKey::sample().unwrap(), Term::new(365, 1).unwrap(), NOW).unwrap();
    cluster.store(&issued.secret(Role::Clients, "alice-cm", "tls"), &json!({}));
    cluster.entry("alice-cm", "tls.crt")
}

fn expect_status(cluster: &mut Cluster, user: &mut KafkaUser, text: &str) {
    cluster.settle(user);
    assert!(user.status.json().to_string().contains(text), "{:#}", user.status.json());
}

#[test]
fn a_user_gets_each_usable_certificate_and_its_request_goes_with_its_type() {
    let (mut cluster, issuer, mut alice) = start();
    expect_status(&mut cluster, &mut alice, "has not issued Certificate alice yet");
    expect_status(&mut cluster, &mut alice, "Reconciling");
    assert_eq!(cluster.requests["alice"].body["spec"]["issuerRef"]["name"], "company");
    for _ in 0..2 {
        let issued = issue(&mut cluster, &issuer, "alice");
        assert!(cluster.settle(&mut alice).issued.is_some());
        assert_eq!(cluster.entry("alice", "user.crt"), issued);
    }
    let held = cluster.stored("alice").data;
    for (signer, name, why) in
        [(&issuer, "root", "its subject must be"), (&Issuer::new(), "alice", "not signed by a CA")]
    {
        issue(&mut cluster, signer, name);
        expect_status(&mut cluster, &mut alice, why);
        assert_eq!(cluster.stored("alice").data, held);
    }
    alice.spec.json_mut()["authentication"]["type"] = json!("tls-external");
    cluster.settle(&mut alice);
    assert!(cluster.requests.is_empty());
}

#[test]
fn a_user_keeps_its_certificate_until_all_brokers_trust_the_ca_of_the_next() {
    let (mut cluster, issuer, mut alice) = start();
    cluster.settle(&mut alice);
    let held = issue(&mut cluster, &issuer, "alice");
    cluster.settle(&mut alice);

    let next = Issuer::new();
    let copy = cluster.stored("my-cluster-clients-ca-cert");
    let trusting = |generation| ottla_pki::Carried { trusts: Some(generation), uses: None };
    let bundle = next.0.certificate_secret();
    let changed = Authority::external(Role::Clients, &copy, (&bundle, "ca.crt"), vec![trusting(0)], NOW).unwrap();
    cluster.store(&changed.certificate_secret(), &json!({}));
    let renewed = issue(&mut cluster, &next, "alice");
    cluster.controller.trust = [trusting(0), trusting(1)].into();
    expect_status(&mut cluster, &mut alice, "some brokers have not loaded yet");
    assert_eq!(cluster.entry("alice", "user.crt"), held);

    cluster.controller.trust = [trusting(1)].into();
    cluster.settle(&mut alice);
    assert_eq!(cluster.entry("alice", "user.crt"), renewed);
}

#[test]
fn only_a_certificate_that_the_user_owns_is_taken_over() {
    let (mut cluster, issuer, mut alice) = start();
    let issued = issue(&mut cluster, &issuer, "alice");
    expect_status(&mut cluster, &mut alice, "Secret alice-cm exists and was not made for this KafkaUser");
    assert!(cluster.requests.is_empty());

    let mut request = Object { key: ObjectKind::Certificate.named("alice"), body: json!({"metadata": {}}) };
    cluster.requests.insert("alice".to_owned(), request.clone());
    expect_status(&mut cluster, &mut alice, "Certificate alice exists and was not made for this KafkaUser");
    assert!(!cluster.secrets.contains_key("alice"));

    request.body["metadata"]["ownerReferences"] = json!([{"kind": "KafkaUser", "uid": alice.metadata.uid}]);
    cluster.requests.insert("alice".to_owned(), request);
    assert!(cluster.settle(&mut alice).certificate.is_some());
    assert_eq!(cluster.entry("alice", "user.crt"), issued);
}

#[test]
fn a_new_user_cannot_take_a_name_that_another_certificate_may_need() {
    for (has_issuer, name, kind, is_refused) in [
        (true, "alice-cm", "tls", true),
        (true, "alice-cm", "scram-sha-512", true),
        (true, "alice-cm", "tls-external", false),
        (true, "my-cluster-later-7", "tls", true),
        (true, "my-cluster-later-7", "scram-sha-512", false),
        (true, "my-cluster-app", "tls", false),
        (false, "my-cluster-later-7-cm", "scram-sha-512", true),
        (false, "alice-cm", "scram-sha-512", false),
    ] {
        let mut cluster = if has_issuer { start().0 } else { Cluster::default() };
        cluster.controller.certified_cluster = Some("my-cluster".to_owned());
        let plan = cluster.plan(&user(name, json!({"authentication": {"type": kind}})));
        assert!(!is_refused || (plan.certificate.is_none() && plan.secret.is_none()), "{name} {kind}");
        assert_eq!(plan.status.unwrap().to_string().contains("metadata.name must not"), is_refused, "{name} {kind}");
    }
}

#[test]
fn other_clusters_secrets_are_reserved_only_if_the_operator_may_request_certificates() {
    for (cert_manager, name, is_refused) in [
        (true, "other-kafka-0-cm", true),
        (true, "alice-cm", true),
        (true, "other-kafka-0", false),
        (false, "other-kafka-0-cm", false),
        (false, "alice-cm", false),
    ] {
        let mut cluster = Cluster::default();
        cluster.settings.cert_manager = cert_manager;
        let plan = cluster.plan(&user(name, json!({"authentication": {"type": "scram-sha-512"}})));
        assert_eq!(plan.secret.is_none(), is_refused, "{name}");
        assert_eq!(plan.status.unwrap().to_string().contains("must not end in -cm"), is_refused, "{name}");
    }
}

#[test]
fn an_established_user_with_such_a_name_is_only_warned() {
    let mut cluster = Cluster::default();
    let mut established = user("alice-cm", json!({"authentication": {"type": "scram-sha-512"}}));
    cluster.settle(&mut established);
    cluster.controller.issuer = Some(json!({"name": "company"}));
    expect_status(&mut cluster, &mut established, "metadata.name must not end in -cm");
    assert!(!established.status.json().to_string().contains("NotReady"));
}

#[test]
fn an_established_user_neither_recreates_nor_shares_a_reserved_secret_and_still_loses_rights() {
    const NAME: &str = "my-cluster-kafka-0-cm";
    for is_shared in [false, true] {
        let mut cluster = Cluster::default();
        let acl = json!({"resource": {"type": "topic", "name": "orders"}, "operations": ["Read"]});
        let authorization = json!({"type": "simple", "acls": [acl]});
        let mut established =
            user(NAME, json!({"authentication": {"type": "scram-sha-512"}, "authorization": authorization}));
        cluster.settle(&mut established);
        cluster.controller.certified_cluster = Some("my-cluster".to_owned());
        let mut own = cluster.secrets.remove(NAME).unwrap();
        if is_shared {
            own.body["metadata"]["annotations"]["cert-manager.io/certificate-name"] = json!("my-cluster-kafka-0");
            cluster.secrets.insert(NAME.to_owned(), own);
        }
        established.spec.json_mut()["authorization"]["acls"][0]["operations"] = json!(["Describe"]);
        let plan = cluster.plan(&established);
        assert!(plan.secret.is_none());
        assert_eq!(plan.change.delete.len(), 1);
        let status = plan.status.unwrap().to_string();
        assert!(status.contains("NotReady") && status.contains("must not end in -cm"), "{status}");
    }
}

#[test]
fn an_established_user_keeps_a_certificate_with_a_reserved_name_but_creates_none() {
    let mut cluster = Cluster::default();
    let mut established = user("my-cluster-kafka-0", json!({"authentication": {"type": "tls"}}));
    cluster.settle(&mut established);
    cluster.controller.issuer = Some(json!({"name": "company"}));
    assert!(cluster.settle(&mut established).certificate.is_some());
    cluster.controller.certified_cluster = Some("my-cluster".to_owned());
    for is_refused in [false, true] {
        let plan = cluster.plan(&established);
        assert!(plan.certificate.is_none() && plan.secret.is_none());
        let status = plan.status.unwrap().to_string();
        assert!(status.contains("must not be that of a possible node"), "{status}");
        assert_eq!(status.contains("NotReady"), is_refused, "{status}");
        cluster.requests.clear();
    }
}
