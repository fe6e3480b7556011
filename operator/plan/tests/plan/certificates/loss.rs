//! A CA whose Secrets are deleted is restored from its copy. Without one, it is reported before it is replaced.

use super::*;
use crate::support::again;
use crate::support::users::{Cluster, user};

const COPY: &str = "my-cluster-retained-ca";
const CLAIM: &str = "data-my-cluster-kafka-0";
const CONSENT: &str = "ottla.io/replace-lost-ca";
const ALL: [&str; 4] = [KEY, CERTIFICATE, CLIENTS_KEY, CLIENTS_CERTIFICATE];

fn without(start: &Namespace, secrets: &[&str]) -> Namespace {
    let mut namespace = start.clone();
    secrets.iter().for_each(|name| drop(namespace.world.remove(&secret(name))));
    namespace
}

/// Removes what the garbage collector would after the deletion of the Kafka.
fn delete_kafka(namespace: &mut Namespace) {
    let is_kept = |key: &ObjectKey, body: &Value| {
        key.kind == ObjectKind::PersistentVolumeClaim
            || body["metadata"]["ownerReferences"][0]["kind"] == "PersistentVolumeClaim"
    };
    let gone = namespace.world.iter().filter(|(key, body)| !is_kept(key, body)).map(|(key, _)| key.clone());
    for key in Vec::from_iter(gone) {
        namespace.world.remove(&key);
    }
}

#[test]
fn deleted_secrets_come_back_from_the_copy() {
    let (start, kafka) = built(&with_tls_clients());
    for lost in [&[KEY][..], &[CERTIFICATE], &ALL] {
        let mut namespace = without(&start, lost);
        let plans = namespace.converge(&mut kafka.clone(), &mut []);
        assert!(ALL.map(|name| namespace.data(name)) == ALL.map(|name| start.data(name)), "{lost:?}");
        assert_eq!(events(&plans), ["CaRestored"].repeat(lost.len()));
        assert!(presented(&namespace) == presented(&start));
    }
}

#[test]
fn a_recreated_kafka_has_its_cas_unless_it_had_asked_for_their_deletion() {
    for (section, is_kept) in [(json!({}), true), (json!({"generateSecretOwnerReference": true}), false)] {
        let (mut namespace, kafka) = built(&with_tls_clients());
        let mut kafka = with(&with(&kafka, "/clusterCa", section.clone()), "/clientsCa", section);
        namespace.converge(&mut kafka, &mut []);
        let before = ALL.map(|name| namespace.data(name));
        delete_kafka(&mut namespace);
        assert!(ALL.iter().all(|name| namespace.data(name).is_empty()), "they go with the Kafka, as in Strimzi");
        assert_eq!(namespace.data(COPY).is_empty(), !is_kept);
        let mut kafka = again(&kafka);
        let plans = namespace.converge(&mut kafka, &mut []);
        assert_eq!(ALL.map(|name| namespace.data(name)) == before, is_kept);
        assert_eq!(state(kafka.status.json()), "Ready");
        assert_eq!(events(&plans), if is_kept { vec!["CaRestored"; 4] } else { vec!["CaReplaced"; 2] });
    }
}

#[test]
fn the_copy_ends_with_the_claims() {
    let (mut namespace, kafka) = built(&with_tls_clients());
    let (old, claim) = (namespace.entry(KEY, "ca.key"), ObjectKind::PersistentVolumeClaim.named(CLAIM));
    let uid = &namespace.world.get(&claim).unwrap()["metadata"]["uid"];
    let owner = json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "name": CLAIM, "uid": uid});
    assert_eq!(namespace.world.get(&secret(COPY)).unwrap()["metadata"]["ownerReferences"], json!([owner]));

    // The garbage collector has not come to the copy yet.
    delete_kafka(&mut namespace);
    namespace.world.remove(&claim);
    assert_eq!(events(&namespace.converge(&mut again(&kafka), &mut [])), [""; 0]);
    assert!(namespace.entry(KEY, "ca.key") != old && !namespace.data(COPY).values().any(|value| *value == old));
}

#[test]
fn no_key_is_copied_into_the_secret_of_a_user_with_that_name() {
    let (start, mut kafka) = built(&with_tls_clients());
    let (mut namespace, mut users) = (without(&start, &[COPY]), Cluster::default());
    users.settle(&mut user(COPY, json!({"authentication": {"type": "scram-sha-512"}})));
    namespace.world.insert(users.secrets[COPY].clone());
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(namespace.world.get(&secret(COPY)), Some(&users.secrets[COPY].body));
}

#[test]
fn a_ca_whose_first_write_has_failed_is_not_lost() {
    let (mut namespace, mut kafka) = (Namespace::default(), with_tls_clients());
    namespace.refused.insert(secret(CLIENTS_KEY), "forbidden".to_owned());
    namespace.reconcile(&mut kafka, &mut []);
    namespace.refused.clear();
    assert_eq!(events(&namespace.converge(&mut kafka, &mut [])), [""; 0]);
    assert!(!namespace.data(CLIENTS_KEY).is_empty());
}

#[test]
fn a_lost_key_is_reported_once_and_waits_for_its_restore() {
    let (start, kafka) = built(&with_tls_clients());
    for lost in [&[KEY][..], &[KEY, CERTIFICATE], &[CLIENTS_KEY, CLIENTS_CERTIFICATE]] {
        let (mut namespace, mut kafka) = (without(&without(&start, lost), &[COPY]), kafka.clone());
        let plans = namespace.converge(&mut kafka, &mut []);
        assert!(namespace.data(lost[0]).is_empty(), "{lost:?} was replaced");
        assert!(namespace.keystores == start.keystores);
        assert_eq!((events(&plans), state(kafka.status.json()).as_str()), (vec!["CaLost"], "Ready"));
        let said = warning(&kafka, "CaLost").unwrap();
        assert!(lost.iter().all(|name| said.contains(&format!("Secret {name} "))), "{said}");
        assert!(said.contains(&format!("{CONSENT}={}-v0 ", lost[0])), "{said}");

        for name in lost {
            namespace.world.insert(Object { key: secret(name), body: start.world.get(&secret(name)).unwrap().clone() });
        }
        assert_eq!(events(&namespace.converge(&mut kafka, &mut [])), [""; 0]);
        assert!(namespace.keystores == start.keystores && warning(&kafka, "CaLost").is_none());
    }
}

#[test]
fn consent_replaces_one_lost_ca_and_clients_get_their_time() {
    let (start, mut kafka) = built(&with_tls_clients());
    let mut namespace = without(&start, &[KEY, CERTIFICATE, COPY]);
    annotate(&mut kafka, CONSENT, "my-cluster-cluster-ca-v0");
    assert_eq!(events(&namespace.converge(&mut kafka, &mut [])), ["CaReplaced"]);
    assert!(presented(&namespace) == presented(&start) && warning(&kafka, "CaChanging").is_some());
    let published = namespace.entry(CERTIFICATE, "ca.crt");
    namespace.clock = DAY_MS;
    namespace.converge(&mut kafka, &mut []);
    assert!(presented(&namespace) != presented(&start));
    assert!(trusts(&published, &presented(&start)) && trusts(&published, &presented(&namespace)));

    let mut namespace = without(&namespace, &[KEY, COPY]);
    assert_eq!(events(&namespace.converge(&mut kafka, &mut [])), ["CaLost"], "the consent was for another key");
}

#[test]
fn without_an_answer_no_certificate_expires() {
    let (start, kafka) = built(&with_tls_clients());
    // The certificates of users may expire on any day. Without the operator's, the cluster cannot be managed.
    for (lost, days) in
        [(&[KEY, CERTIFICATE][..], 335), (&[CLIENTS_KEY, CLIENTS_CERTIFICATE], 1), (&[KEY, OPERATOR], 1)]
    {
        let (mut namespace, mut kafka) = (without(&without(&start, lost), &[COPY]), kafka.clone());
        for (clock, is_replaced) in [(0, false), (days * DAY_MS - 1, false), (days * DAY_MS, true)] {
            namespace.clock = clock;
            namespace.converge(&mut kafka, &mut []);
            assert_eq!(!namespace.data(lost[0]).is_empty(), is_replaced, "{lost:?} at {clock}");
        }
        assert_eq!(state(kafka.status.json()), "Ready");
        let users = parsed(&namespace.keystores["my-cluster-kafka-0"][2]);
        assert!(users.contains(&parsed(&start.entry(CLIENTS_CERTIFICATE, "ca.crt"))[0]), "users are locked out");
    }
}

#[test]
fn without_any_secret_the_wait_lasts_while_the_pods_run() {
    let (start, mut kafka) = built(&with_tls_clients());
    let all = Vec::from_iter(start.world.of_kind(ObjectKind::Secret).map(|(name, _)| name));
    let mut namespace = without(&start, &all);
    let plan = namespace.plan(&kafka, &[]);
    assert_eq!((plan.actions.len(), state(&plan.status).as_str()), (0, "NotReady CaLost"), "{plan}");
    assert!(ALL.iter().all(|name| plan.events[0].note.contains(&format!("Secret {name} "))), "{:?}", plan.events);

    namespace.world.remove(&ObjectKind::Pod.named("my-cluster-kafka-0"));
    assert_eq!(events(&namespace.converge(&mut kafka, &mut [])), ["CaReplaced"; 2]);
    assert_eq!(state(kafka.status.json()), "Ready");
}
