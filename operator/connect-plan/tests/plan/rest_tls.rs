//! A REST API with TLS.

use ottla_model::ObjectKind;
use ottla_model::console::Publishing;
use rcgen::{CertificateParams, Issuer, KeyPair};
use serde_json::json;

use crate::support::{Namespace, annotate, assert_state, connect, running};

const HOSTS: [&str; 2] = ["my-connect-api.streams.svc", "*.my-connect.streams.svc"];

/// Returns a new CA and its certificate.
fn authority() -> (Issuer<'static, KeyPair>, String) {
    let key = KeyPair::generate().unwrap();
    let pem = CertificateParams::default().self_signed(&key).unwrap().pem();
    (Issuer::new(CertificateParams::default(), key), pem)
}

fn issue(namespace: &mut Namespace, hosts: &[&str], issuer: &Issuer<'_, KeyPair>, trusted: &str) {
    let key = KeyPair::generate().unwrap();
    let wanted = CertificateParams::new(Vec::from_iter(hosts.iter().map(ToString::to_string))).unwrap();
    let certificate = wanted.signed_by(&key, issuer).unwrap().pem();
    namespace.secret("rest", &[("tls.crt", &certificate), ("tls.key", &key.serialize_pem()), ("ca.crt", trusted)]);
}

#[test]
fn turning_tls_on_stops_all_workers_and_a_renewal_rolls_them() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    let (issuer, trusted) = authority();
    issue(&mut namespace, &HOSTS, &issuer, &trusted);
    annotate(&mut connect, "ottla.io/rest-tls-secret", "rest");
    namespace.reconcile(&mut connect);
    assert_eq!(namespace.get(ObjectKind::StatefulSet, "my-connect")["spec"]["replicas"], 0);
    let planned = namespace.converge(&mut connect).pop().unwrap();
    assert_eq!(connect.status["url"], "https://my-connect-api.streams.svc:8083");
    assert_eq!(planned.api.unwrap().authorities.as_ref(), Some(&trusted));
    let Publishing::Set(entry) = planned.plan.console else { panic!("the console gets no CA") };
    assert_eq!(entry.properties["ssl.truststore.certificates"], trusted);
    for probe in ["startupProbe", "livenessProbe", "readinessProbe"] {
        let request = &namespace.get(ObjectKind::Pod, "my-connect-0")["spec"]["containers"][0][probe]["httpGet"];
        assert_eq!([&request["scheme"], &request["httpHeaders"][0]["value"]], ["HTTPS", HOSTS[0]]);
    }

    issue(&mut namespace, &HOSTS, &issuer, &trusted);
    namespace.converge(&mut connect);
    assert_eq!(namespace.restarted, ["my-connect-0", "my-connect-1", "my-connect-2"]);
}

#[test]
fn turning_tls_off_leaves_no_copy_of_the_ca() {
    let (mut namespace, mut connect) = running(connect(&json!({})));
    let (issuer, trusted) = authority();
    issue(&mut namespace, &HOSTS, &issuer, &trusted);
    annotate(&mut connect, "ottla.io/rest-tls-secret", "rest");
    namespace.converge(&mut connect);
    connect.metadata.annotations.as_mut().unwrap().remove("ottla.io/rest-tls-secret");
    let planned = namespace.converge(&mut connect).pop().unwrap();
    assert_eq!(planned.plan.console, Publishing::Remove);
    assert_eq!(planned.api.unwrap().authorities, None);
    assert!(!namespace.get(ObjectKind::Secret, "my-connect-credentials").to_string().contains("_rest-"));
}

#[test]
fn a_certificate_that_callers_would_reject_leaves_the_workers_alone() {
    let (issuer, trusted) = authority();
    for (hosts, trusted, expected) in
        [(&HOSTS[..1], trusted, HOSTS[1]), (&HOSTS[..], authority().1, "must have the CA")]
    {
        let (mut namespace, mut connect) = running(connect(&json!({})));
        issue(&mut namespace, hosts, &issuer, &trusted);
        annotate(&mut connect, "ottla.io/rest-tls-secret", "rest");
        let planned = namespace.reconcile(&mut connect);
        assert_state(&connect, "NotReady MissingKubernetesResource", expected);
        assert!(planned.plan.actions.is_empty() && planned.api.unwrap().url.starts_with("http:"));
    }
}
