//! Invalid certificates and Secrets are reported or replaced while the cluster keeps running.

use super::*;

#[test]
fn an_unusable_authority_of_the_user_is_named_and_changes_nothing() {
    let (other, _) = built(&smallest());
    for (field, key) in [("clusterCa", KEY), ("clientsCa", "my-cluster-clients-ca")] {
        let (mut start, kafka) = built(&smallest());
        let mut kafka = with(&kafka, &format!("/{field}"), json!({"generateCertificateAuthority": false}));
        start.converge(&mut kafka, &mut []);
        let certificate = format!("{key}-cert");
        let (own, of_node) = (&start.data(&certificate)["ca.crt"], &start.data(NODES)["my-cluster-kafka-0.pem"]);
        for (name, entry, value, day, expected) in [
            (
                key,
                "ca.key",
                &other.data(key)["ca.key"],
                0,
                "entry ca.key: the private key does not belong to certificate",
            ),
            (key, "tls.key", &start.data(key)["ca.key"], 0, "entry ca.key: no private key found; store it"),
            (&certificate, "tls.crt", own, 0, "entry ca.crt: no certificate found; store it"),
            (&certificate, "ca.crt", &b"nonsense".to_vec(), 0, "entry ca.crt: no certificate found; store it"),
            (
                &certificate,
                "ca.crt",
                &other.data(&certificate)["ca.crt"],
                0,
                "the private key does not belong to certificate",
            ),
            (&certificate, "ca.crt", of_node, 0, "the private key does not belong to certificate"),
            (&certificate, "ca.crt", own, 366, "expired at 2027-01-01T00:00:00Z; store a renewed one"),
        ] {
            let (mut namespace, mut kafka) = (start.clone(), kafka.clone());
            store(&mut namespace, name, [(entry.to_owned(), value.clone())].into());
            namespace.clock = day * DAY_MS;
            assert_eq!(
                (restarts(&namespace.converge(&mut kafka, &mut [])), state(kafka.status.json()).as_str()),
                (0, "Ready")
            );
            check_said(
                &kafka,
                &format!("spec.{field}.generateCertificateAuthority is false, and the CA cannot be used: Secret {key}"),
            );
            check_said(&kafka, expected);
            check_mutual_trust(&namespace);
        }
    }
}

#[test]
fn a_foreign_misnamed_or_damaged_certificate_of_a_node_is_replaced() {
    let ((start, kafka, pools), (other, ..)) = (several(), several());
    let (name, entry) = ("my-cluster-dual-node-certs", "my-cluster-dual-0.pem");
    for (value, expected) in [
        (&other.data(name)[entry], "it was signed by another CA"),
        (&start.data(name)["my-cluster-dual-1.pem"], "it lacks my-cluster-dual-0."),
        (&start.data(name)["ca.crt"], "no private key found"),
    ] {
        let (mut namespace, mut data) = (start.clone(), start.data(name));
        data.insert(entry.to_owned(), value.clone());
        store(&mut namespace, name, data);
        let plan = namespace.reconcile(&mut kafka.clone(), &mut pools.clone());
        assert!(matches!(plan.issued.as_slice(), [why] if why.contains(expected)), "{:?}", plan.issued);
        check_mutual_trust(&namespace);
    }
}

#[test]
fn a_secret_of_somebody_else_is_named_and_not_overwritten() {
    for name in [KEY, CERTIFICATE, NODES, OPERATOR] {
        let (mut namespace, mut kafka) = (Namespace::default(), smallest());
        store(&mut namespace, name, [("token".to_owned(), b"theirs".to_vec())].into());
        assert!(namespace.reconcile(&mut kafka, &mut []).actions.is_empty(), "{name}");
        check_said(&kafka, &format!("Secret {name} exists and does not belong to this resource"));
    }
}
