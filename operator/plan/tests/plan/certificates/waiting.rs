//! Clients get time to trust the new key of the cluster CA.

use ottla_pki::FORCE_REPLACE;

use super::*;

#[test]
fn nodes_keep_their_certificates_for_a_day_and_ca_crt_verifies_them_throughout() {
    let (mut namespace, mut kafka) = built(&with_tls_clients());
    let (old, before) = (namespace.entry(CERTIFICATE, "ca.crt"), presented(&namespace));
    ask(&mut namespace, KEY, FORCE_REPLACE);
    let plans = namespace.converge(&mut kafka, &mut []);
    assert!(presented(&namespace) == before, "the node has changed its certificate");
    assert_eq!((events(&plans), state(kafka.status.json()).as_str()), (vec!["CaReplaced"], "Ready"));
    assert_eq!(plans.last().unwrap().again_at.unwrap().0, namespace.now().0 + DAY_MS);
    let said = warning(&kafka, "CaChanging").unwrap();
    assert!([CERTIFICATE, "2026-01-02T00:00:00Z", TRUST_SECONDS].iter().all(|part| said.contains(part)), "{said}");
    let during = namespace.entry(CERTIFICATE, "ca.crt");
    assert!(trusts(&during, &before), "a client that starts now cannot connect");

    namespace.clock = DAY_MS - 1;
    assert!(namespace.plan(&kafka, &[]).is_settled());
    namespace.clock = DAY_MS;
    assert_eq!(events(&namespace.converge(&mut kafka, &mut [])), ["CaActivated"]);
    assert!(trusts(&during, &presented(&namespace)) && !trusts(&old, &presented(&namespace)));
    assert!(!trusts(&namespace.entry(CERTIFICATE, "ca.crt"), &before));
    assert_eq!(warning(&kafka, "CaChanging"), None);
}

#[test]
fn the_wait_ends_on_request_and_before_the_old_ca_expires() {
    let (start, kafka) =
        built(&with(&with_tls_clients(), "/clusterCa", json!({"certificateExpirationPolicy": "replace-key"})));
    // The operator was down until one day before the expiry.
    let (mut namespace, mut late) = (start.clone(), kafka.clone());
    namespace.clock = 364 * DAY_MS;
    namespace.converge(&mut late, &mut []);
    assert!(warning(&late, "CaChanging").unwrap().contains("2026-12-31T12:00:00Z"));

    let (mut namespace, mut kafka) = (start.clone(), kafka);
    ask(&mut namespace, KEY, FORCE_REPLACE);
    for (seconds, has_ended) in [("soon", false), ("0", true)] {
        annotate(&mut kafka, TRUST_SECONDS, seconds);
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(presented(&namespace) != presented(&start), has_ended);
        assert_eq!(warning(&kafka, "InvalidAnnotation").is_none(), has_ended);
    }
}

#[test]
fn the_cluster_can_grow_and_roll_during_the_wait() {
    let (mut namespace, kafka, mut pools) = several();
    let mut kafka = with(&kafka, "/kafka/listeners", with_tls_clients().spec.json()["kafka"]["listeners"].clone());
    namespace.converge(&mut kafka, &mut pools);
    let old = namespace.entry(CERTIFICATE, "ca.crt");
    ask(&mut namespace, KEY, FORCE_REPLACE);
    namespace.converge(&mut kafka, &mut pools);
    pools[0].spec.json_mut()["replicas"] = json!(4);
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 4);
    assert!(namespace.keystores.values().all(|[_, own, _]| trusts(&old, own)));

    namespace.clock += DAY_MS;
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    assert!(namespace.keystores.values().all(|[_, own, _]| !trusts(&old, own)));
    check_mutual_trust(&namespace);
}

#[test]
fn an_old_ca_whose_entry_is_removed_is_trusted_no_more() {
    let (start, kafka) = built(&with_tls_clients());
    for (key, certificates) in [(KEY, CERTIFICATE), (CLIENTS_KEY, CLIENTS_CERTIFICATE)] {
        let (mut namespace, mut kafka) = (start.clone(), kafka.clone());
        let old = parsed(&start.entry(certificates, "ca.crt"))[0].clone();
        ask(&mut namespace, key, FORCE_REPLACE);
        namespace.converge(&mut kafka, &mut []);
        let mut entries = namespace.data(certificates);
        entries.retain(|entry, _| !entry.starts_with("ca-"));
        store(&mut namespace, certificates, entries);
        namespace.converge(&mut kafka, &mut []);
        let ([of_nodes, _, of_users], published) =
            (&namespace.keystores["my-cluster-kafka-0"], namespace.entry(certificates, "ca.crt"));
        assert!([of_nodes, of_users, &published].iter().all(|trusted| !parsed(trusted).contains(&old)), "{key}");
    }
}

#[test]
fn a_new_key_of_the_clients_ca_does_not_wait() {
    let (mut namespace, mut kafka) = built(&with_tls_clients());
    ask(&mut namespace, CLIENTS_KEY, FORCE_REPLACE);
    assert_eq!(events(&namespace.converge(&mut kafka, &mut [])), ["CaReplaced", "CaActivated"]);
    assert_eq!(parsed(&namespace.entry(CLIENTS_CERTIFICATE, "ca.crt")).len(), 1);
}
