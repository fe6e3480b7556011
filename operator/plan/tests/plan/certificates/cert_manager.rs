//! Certificates signed by a cert-manager issuer. The tests act as cert-manager: they read Certificates and write
//! Secrets.

mod adoption;
mod users;

use ottla_pki::{Authority, PrivateKey, Renewal, Role, Secret, Term, Wanted};
use ottla_vocabulary::Timestamp;

use super::*;
use crate::support::NOW;

const LONG_AGO: Timestamp = Timestamp(NOW.0 - 400 * DAY_MS);
const POOL: &str = "my-cluster-dual-node-certs";

fn settings() -> Value {
    json!({"type": "cert-manager", "generateCertificateAuthority": false, "certManager": {
        "issuerRef": {"name": "company", "kind": "ClusterIssuer"},
        "caCert": {"secretName": "company-ca", "certificate": "bundle.pem"},
    }})
}

struct Issuer(Authority);

impl Issuer {
    fn new() -> Issuer {
        Issuer::with_days_left(3000)
    }

    fn with_days_left(days: u32) -> Issuer {
        let nothing = Authority::read(Role::Cluster, &Secret::default(), &Secret::default(), Vec::new()).unwrap();
        Issuer(
            nothing.execute(&Renewal::Create, Term::new(400 + days, 1).unwrap(), LONG_AGO, PrivateKey::sample).unwrap(),
        )
    }

    fn issue(&self, namespace: &mut Namespace) {
        self.issue_with(namespace, NOW, |_| ());
    }

    fn issue_with(&self, namespace: &mut Namespace, at: Timestamp, change: fn(&mut Wanted)) {
        for (_, body) in namespace.world.clone().of_kind(ObjectKind::Certificate) {
            let spec = &body["spec"];
            assert_eq!(
                spec["issuerRef"],
                json!({"name": "company", "kind": "ClusterIssuer", "group": "cert-manager.io"})
            );
            let names = spec["dnsNames"].as_array().unwrap().iter().map(|name| name.as_str().unwrap().parse().unwrap());
            let mut wanted =
                Wanted { common_name: spec["commonName"].as_str().unwrap().to_owned(), names: names.collect() };
            change(&mut wanted);
            let issued = self.0.signer(at).unwrap().issue(
                &wanted,
                PrivateKey::sample().unwrap(),
                Term::new(365, 1).unwrap(),
                at,
            );
            store(
                namespace,
                spec["secretName"].as_str().unwrap(),
                issued.unwrap().secret(Role::Cluster, "", "tls").data,
            );
        }
    }
}

fn publish(namespace: &mut Namespace, issuers: &[&Issuer]) {
    let bundle: String = issuers.iter().map(|issuer| issuer.0.truststore()).collect();
    store(namespace, "company-ca", [("bundle.pem".to_owned(), bundle.into_bytes())].into());
}

/// Reconciles until settled while nodes load their files one at a time. Asserts that no node restarts or rejects
/// another.
fn settle(namespace: &mut Namespace, kafka: &mut Kafka, pools: &mut [KafkaNodePool]) {
    namespace.stale = namespace.keystores.keys().cloned().collect();
    for pod in namespace.stale.clone().iter().cycle().take(30) {
        let plan = namespace.reconcile(kafka, pools);
        namespace.load_certificates(pod);
        check_mutual_trust(namespace);
        if plan.is_settled() {
            return assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
        }
        assert_eq!(restarts(&[plan]), 0);
    }
    panic!("it never ends: {:#}", kafka.status.json());
}

#[test]
fn a_new_cluster_waits_for_its_certificates_and_has_no_key_of_the_ca() {
    let (mut namespace, mut kafka, issuer) =
        (Namespace::default(), with(&smallest(), "/clusterCa", settings()), Issuer::new());
    assert!(namespace.reconcile(&mut kafka, &mut []).actions.is_empty());
    check_said(
        &kafka,
        "spec.clusterCa.certManager.caCert cannot be used: Secret company-ca, entry bundle.pem: no certificate",
    );
    publish(&mut namespace, &[&issuer]);
    namespace.reconcile(&mut kafka, &mut []);
    let key = ObjectKind::Certificate.named("my-cluster-kafka-0");
    namespace
        .set_status(key, json!({"conditions": [{"type": "Ready", "status": "False", "message": "no such issuer"}]}));
    namespace.reconcile(&mut kafka, &mut []);
    check_said(
        &kafka,
        "Certificate my-cluster-kafka-0: Secret my-cluster-kafka-0-cm does not exist yet; cert-manager says: no such",
    );
    assert_eq!(namespace.world.of_kind(ObjectKind::Pod).count(), 0);

    for _first_and_renewed in 0..2 {
        issuer.issue(&mut namespace);
        assert_eq!(
            (restarts(&namespace.converge(&mut kafka, &mut [])), state(kafka.status.json()).as_str()),
            (0, "Ready")
        );
        assert!(
            namespace.keystores["my-cluster-kafka-0"][1].ends_with(&namespace.data("my-cluster-kafka-0-cm")["tls.crt"])
        );
        check_mutual_trust(&namespace);
    }
    assert_eq!(namespace.data(CERTIFICATE)["ca.crt"], issuer.0.truststore().into_bytes());
    assert!(namespace.world.get(&secret(KEY)).is_none());

    let held = namespace.data(NODES);
    let unchanged: fn(&mut Wanted) = |_| ();
    for (issuer, at, change, expected) in [
        (&Issuer::new(), NOW, unchanged, "it is not signed by a CA in caCert"),
        (&issuer, LONG_AGO, unchanged, "it expired at"),
        (&issuer, Timestamp(NOW.0 + DAY_MS), unchanged, "nodes would refuse it"),
        (&issuer, NOW, |wanted| wanted.names.clear(), "it is not valid for my-cluster-kafka-0."),
        (&issuer, NOW, |wanted| wanted.common_name.push('x'), "its subject must be"),
    ] {
        issuer.issue_with(&mut namespace, at, change);
        namespace.converge(&mut kafka, &mut []);
        check_said(&kafka, &format!("Secret my-cluster-kafka-0-cm, entry tls.crt: {expected}"));
        assert_eq!((state(kafka.status.json()).as_str(), &namespace.data(NODES)), ("Ready", &held));
    }
}

#[test]
fn isolated_keys_follow_the_issuer_without_a_restart() {
    let mut namespace = Namespace::default();
    let mut kafka = with(&smallest(), "/clusterCa", settings());
    let issuer = Issuer::new();
    publish(&mut namespace, &[&issuer]);
    namespace.reconcile(&mut kafka, &mut []);
    for _first_and_renewed in 0..2 {
        issuer.issue(&mut namespace);
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 0);
        let mounted = namespace.entry("my-cluster-kafka-node-keys", "my-cluster-kafka-0.pem");
        assert!(mounted.ends_with(&namespace.entry("my-cluster-kafka-0-cm", "tls.crt")));
        isolation::check(&namespace);
    }
}

/// Returns a cluster of one node whose certificates the first of the issuers has signed.
fn running(issuers: &[&Issuer]) -> (Namespace, Kafka) {
    let (mut namespace, mut kafka) = (Namespace::default(), with(&smallest(), "/clusterCa", settings()));
    publish(&mut namespace, issuers);
    namespace.reconcile(&mut kafka, &mut []);
    issuers[0].issue(&mut namespace);
    namespace.converge(&mut kafka, &mut []);
    (namespace, kafka)
}

#[test]
fn no_key_is_requested_into_the_secret_of_a_user() {
    let issuer = Issuer::new();
    for (holder, mut body) in [
        ("my-cluster-kafka-0", json!({"metadata": {"labels": {"strimzi.io/kind": "KafkaUser"}}})),
        (OPERATOR, json!({"metadata": {}, "data": {"password": "YWJj"}})),
    ] {
        let mut namespace = Namespace::default();
        let mut kafka = with(&smallest(), "/clusterCa", settings());
        publish(&mut namespace, &[&issuer]);
        let key = secret(&format!("{holder}-cm"));
        body["metadata"]["name"] = json!(key.name);
        body["metadata"]["uid"] = json!("theirs");
        namespace.world.insert(Object { key: key.clone(), body });
        assert!(namespace.reconcile(&mut kafka, &mut []).actions.is_empty());
        check_said(&kafka, &format!("{key} is for the private key of {holder}"));
        namespace.world.remove(&key).unwrap();
        namespace.reconcile(&mut kafka, &mut []);
        assert!(namespace.world.get(&ObjectKind::Certificate.named(holder)).is_some());
    }
}

#[test]
fn a_key_that_is_already_in_the_secret_of_a_user_is_reported() {
    let (mut namespace, mut kafka) = running(&[&Issuer::new()]);
    let mut data = namespace.data("my-cluster-kafka-0-cm");
    data.insert("password".to_owned(), b"abc".to_vec());
    store(&mut namespace, "my-cluster-kafka-0-cm", data);
    namespace.converge(&mut kafka, &mut []);
    check_said(&kafka, "Its readers may have the key already");
    assert_eq!(state(kafka.status.json()), "Ready");
}

#[test]
fn a_ca_that_expires_soon_gets_a_warning_if_it_has_signed() {
    let (lasting, expiring) = (Issuer::with_days_left(31), Issuer::with_days_left(29));
    check_said(&running(&[&expiring, &lasting]).1, "Certificate my-cluster-kafka-0 becomes unusable when the CA");
    assert!(!running(&[&lasting, &expiring]).1.status.json().to_string().contains("becomes unusable"));
}

#[test]
fn an_issuance_is_awaited_and_only_its_failure_gets_a_warning() {
    let issuer = Issuer::new();
    let (mut namespace, mut kafka) = running(&[&issuer]);
    let mut said = |namespace: &mut Namespace, status: &str, reason: &str| {
        let conditions = json!([{"type": "Issuing", "status": status, "reason": reason, "message": "details"}]);
        namespace.set_status(ObjectKind::Certificate.named("my-cluster-kafka-0"), json!({"conditions": conditions}));
        namespace.reconcile(&mut kafka, &mut []);
        ["is not up to date", "waiting for cert-manager"].map(|text| kafka.status.json().to_string().contains(text))
    };
    assert_eq!(said(&mut namespace, "False", "Failed"), [true, false]);
    assert_eq!(said(&mut namespace, "False", "Issued"), [false, false]);
    issuer.issue_with(&mut namespace, NOW, |wanted| wanted.names.clear());
    assert_eq!(said(&mut namespace, "True", "RequestChanged"), [false, true]);
}

/// An issuer that is missing or not ready leaves a request pending, and cert-manager reports no failure.
#[test]
fn an_issuance_gets_a_warning_once_it_is_overdue() {
    let (mut namespace, mut kafka) = running(&[&Issuer::new()]);
    let ago = |minutes: i64| ottla_model::time::text_of(Timestamp(NOW.0 - minutes * 60_000));
    let pending = |minutes| {
        let issuing = json!({"type": "Issuing", "status": "True", "lastTransitionTime": ago(minutes)});
        json!({"conditions": [issuing, {"type": "Ready", "status": "False", "message": "the request has changed"}]})
    };
    for (status, is_overdue) in [
        (json!({"renewalTime": ago(61)}), true),
        (json!({"renewalTime": ago(59)}), false),
        (pending(61), true),
        (pending(59), false),
    ] {
        namespace.set_status(ObjectKind::Certificate.named("my-cluster-kafka-0"), status.clone());
        namespace.reconcile(&mut kafka, &mut []);
        let said = ["is not up to date", "its issuance has been due since 2025-12-31T22:59:00Z"];
        assert_eq!(said.map(|text| kafka.status.json().to_string().contains(text)), [is_overdue; 2], "{status}");
    }
}

#[test]
fn a_running_cluster_moves_to_an_issuer_to_other_issuers_and_back() {
    let (mut namespace, kafka, mut pools) = several();
    let mut kafka = with(&kafka, "/clusterCa", settings());
    let mut old = Issuer::new();
    for order in [&["publish", "issue"][..], &["issue", "publish"], &["publish both", "issue", "publish"]] {
        let new = Issuer::new();
        for step in order {
            match *step {
                "issue" => new.issue(&mut namespace),
                "publish" => publish(&mut namespace, &[&new]),
                _ => publish(&mut namespace, &[&old, &new]),
            }
            settle(&mut namespace, &mut kafka, &mut pools);
        }
        assert_eq!(namespace.data(POOL)["ca.crt"], new.0.truststore().into_bytes(), "{order:?}");
        old = new;
    }
    // The issuer that signs is not the first of its bundle.
    publish(&mut namespace, &[&Issuer::new(), &old]);
    settle(&mut namespace, &mut kafka, &mut pools);
    kafka = with(&kafka, "/clusterCa", json!({}));
    settle(&mut namespace, &mut kafka, &mut pools);
    assert_eq!(namespace.data(POOL)["ca.crt"], namespace.data(CERTIFICATE)["ca.crt"]);
    assert!(!trusts(old.0.truststore().as_bytes(), &namespace.data(POOL)["my-cluster-dual-0.pem"]));
    assert_eq!(namespace.world.of_kind(ObjectKind::Certificate).count(), 0);
}

#[test]
fn brokers_trust_an_issuer_of_users() {
    let listener =
        json!({"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "tls"}});
    let mut kafka = with(&with(&smallest(), "/kafka/listeners", json!([listener])), "/clientsCa", settings());
    let (mut namespace, one, other) = (Namespace::default(), Issuer::new(), Issuer::new());
    for bundle in [&[&one, &other][..], &[&other]] {
        publish(&mut namespace, bundle);
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(namespace.data(NODES)["clients-ca.crt"], namespace.data("company-ca")["bundle.pem"]);
    }
}

#[test]
fn incomplete_settings_are_refused_with_their_field() {
    for (field, value, expected) in [
        ("generateCertificateAuthority", json!(true), "generateCertificateAuthority must be false"),
        ("certManager/issuerRef", json!({}), "certManager.issuerRef.name is required"),
        ("certManager/caCert/secretName", json!(CERTIFICATE), "certManager.caCert.secretName: must not be"),
    ] {
        let mut kafka = with(&with(&smallest(), "/clusterCa", settings()), &format!("/clusterCa/{field}"), value);
        assert!(Namespace::default().reconcile(&mut kafka, &mut []).actions.is_empty());
        check_said(&kafka, &format!("spec.clusterCa.{expected}"));
    }
}

#[test]
fn a_refused_move_to_a_provided_ca_leaves_its_certificate_alone() {
    let (mut namespace, kafka, mut pools) = several();
    let (mut kafka, issuer) = (with(&kafka, "/clusterCa", settings()), Issuer::new());
    publish(&mut namespace, &[&issuer]);
    settle(&mut namespace, &mut kafka, &mut pools);
    store(&mut namespace, CERTIFICATE, [("ca.crt".to_owned(), Issuer::new().0.truststore().into_bytes())].into());
    kafka.spec.json_mut()["clusterCa"] = json!({"generateCertificateAuthority": false});
    kafka.spec.json_mut()["kafka"]["listeners"] = json!("many");
    assert_eq!(namespace.plan(&kafka, &pools).actions, []);
}
