//! Renewal and key replacement, step by step: in every order of events, and with slow nodes.

use std::collections::BTreeSet;

use super::*;
use crate::support::users::{Cluster, user};

const RENEW: &str = "strimzi.io/force-renew";
const REPLACE: &str = "strimzi.io/force-replace";

/// Returns a day-old cluster of a controller and two brokers with TLS authentication. Nodes load their files only when
/// the test says so.
fn cluster() -> (Namespace, Kafka, [KafkaNodePool; 2]) {
    let listener =
        json!({"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "tls"}});
    let mut kafka = with(&pooled(), "/kafka/listeners", json!([listener]));
    kafka.spec.json_mut()["entityOperator"] = json!({"userOperator": {}});
    let mut pools = [pool("brokers", 2, &json!(["broker"])), pool("voters", 1, &json!(["controller"]))];
    let mut namespace = Namespace::default();
    annotate(&mut kafka, TRUST_SECONDS, "0");
    // The steps of the budget and of the CAs' copy would only multiply the states.
    for field in ["clusterCa", "clientsCa"] {
        kafka.spec.json_mut()[field] = json!({"generateSecretOwnerReference": true});
    }
    namespace.settings.disruption_budgets = false;
    namespace.converge(&mut kafka, &mut pools);
    namespace.stale = namespace.keystores.keys().cloned().collect();
    namespace.clock = DAY_MS;
    (namespace, kafka, pools)
}

/// Describes a state without its random keys.
fn outline(namespace: &Namespace) -> String {
    let mut text = String::new();
    for (key, body) in namespace.world.iter() {
        if matches!(key.kind, ObjectKind::Secret | ObjectKind::StatefulSet | ObjectKind::Pod) {
            let annotations = body["metadata"]["annotations"].as_object().unwrap().iter();
            // The `applied` fingerprint covers the generations and the entry names.
            let telling = annotations
                .filter(|(name, _)| ["applied", "generation", "force"].iter().any(|part| name.contains(part)));
            text += &format!("{key} {:?}\n", telling.collect::<Vec<_>>());
        }
    }
    let secrets = [OPERATOR, "my-cluster-brokers-node-certs", "my-cluster-voters-node-certs"];
    let stored = secrets.map(|name| ["ca.crt", "clients-ca.crt"].map(|entry| namespace.entry(name, entry)));
    let mounted = ["brokers", "voters"].map(|pool| namespace.data(&format!("my-cluster-{pool}-node-keys")));
    for file in stored
        .iter()
        .flatten()
        .chain(mounted.iter().flat_map(BTreeMap::values))
        .chain(namespace.keystores.values().flatten())
    {
        for certificate in parsed(file).iter() {
            text += &format!("{} {},", certificate.subject, certificate.expires.0);
        }
        text.push('\n');
    }
    text
}

/// Returns all possible next states: the operator stops after any action of its plan, a node loads its files, or a pod
/// is replaced.
fn successors(namespace: &Namespace, plan: &Plan) -> Vec<Namespace> {
    let (mut all, mut acting) = (Vec::new(), namespace.clone());
    for action in &plan.actions {
        acting.act(action);
        acting.settle();
        all.push(acting.clone());
    }
    for pod in &namespace.stale {
        let mut loading = namespace.clone();
        loading.load_certificates(pod);
        all.extend((loading.keystores != namespace.keystores).then_some(loading));
    }
    let mut evicted = namespace.clone();
    evicted.world.remove(&ObjectKind::Pod.named(namespace.stale.first().unwrap())).unwrap();
    evicted.settle();
    all.push(evicted);
    all
}

/// Returns the certificate that a new user gets in this state, if any.
fn issue_to_user(users: &mut Cluster, namespace: &Namespace, plan: &Plan) -> Option<Vec<u8>> {
    let object = |name: &str| {
        (name.to_owned(), Object { key: secret(name), body: namespace.world.get(&secret(name)).unwrap().clone() })
    };
    users.secrets = [CLIENTS_KEY, CLIENTS_CERTIFICATE].map(object).into();
    (users.controller, users.now) = (plan.users.clone().unwrap(), namespace.now());
    let Some(Action::Apply(made)) = users.plan(&user("alice", json!({"authentication": {"type": "tls"}}))).secret
    else {
        return None;
    };
    Some(serde_json::from_value::<k8s_openapi::ByteString>(made.body["data"]["user.crt"].clone()).unwrap().0)
}

/// Visits every state that a request can lead to. Returns the one state in which all of them end, and a user's certificate from there.
fn explore(name: &str, request: &'static str) -> (Namespace, Vec<u8>) {
    let (mut start, kafka, pools) = cluster();
    let mut users = Cluster::default();
    let earlier = issue_to_user(&mut users, &start, &start.plan(&kafka, &pools)).unwrap();
    ask(&mut start, name, request);
    let mut issued_for = BTreeMap::new();
    let mut numbers = BTreeMap::from([(outline(&start), 0)]);
    let (mut open, mut edges, mut ends) = (vec![(0, start)], Vec::new(), Vec::new());
    while let Some((number, namespace)) = open.pop() {
        assert!(numbers.len() < 5000, "it never ends");
        let plan = namespace.plan(&kafka, &pools);
        assert_eq!((state(&plan.status).as_str(), restarts(std::slice::from_ref(&plan))), ("Ready", 0), "{plan}");
        check_mutual_trust(&namespace);
        // Most states share the inputs of this certificate, and its keystore is expensive.
        let authority = [CLIENTS_KEY, CLIENTS_CERTIFICATE].map(|name| namespace.world.get(&secret(name)));
        let inputs = format!("{} {:?}", json!(authority), plan.users.as_ref().map(|users| &users.trust));
        let issued = issued_for.entry(inputs).or_insert_with(|| issue_to_user(&mut users, &namespace, &plan)).clone();
        let is_half_written = targets(&plan).contains(&secret(CLIENTS_CERTIFICATE).to_string());
        assert!(issued.is_some() || is_half_written, "a new user has to wait: {plan}");
        for (pod, [.., clients]) in namespace.keystores.iter().filter(|(pod, _)| pod.contains("brokers")) {
            assert!(issued.iter().chain([&earlier]).all(|user| trusts(clients, user)), "{pod} refuses a user");
        }
        let mut is_end = true;
        for next in successors(&namespace, &plan) {
            let unused = numbers.len();
            let found = *numbers.entry(outline(&next)).or_insert(unused);
            open.extend((found == unused).then_some((found, next)));
            edges.push((number, found));
            is_end &= found == number;
        }
        if is_end {
            assert!(plan.is_settled(), "it is stuck: {plan}");
            ends.push((number, namespace, issued.unwrap()));
        }
    }
    assert_eq!(ends.len(), 1, "{:#?}", ends.iter().map(|(_, end, _)| outline(end)).collect::<Vec<_>>());
    let (last, end, issued) = ends.remove(0);
    let mut ending = BTreeSet::from([last]);
    while let Some((from, _)) = edges.iter().find(|(from, to)| ending.contains(to) && !ending.contains(from)) {
        ending.insert(*from);
    }
    assert_eq!(ending.len(), numbers.len(), "some states never reach the end");
    eprintln!("{request} of {name}: {} states", numbers.len());
    (end, issued)
}

#[test]
fn a_renewal_is_safe_in_every_order_of_events() {
    for name in [CERTIFICATE, CLIENTS_CERTIFICATE] {
        assert_eq!(annotations(&explore(name, RENEW).0, name)["strimzi.io/ca-cert-generation"], "1");
    }
}

#[test]
fn a_new_key_of_the_cluster_ca_is_safe_in_every_order_of_events() {
    let (end, _) = explore(KEY, REPLACE);
    assert_eq!((end.data(KEY).len(), &annotations(&end, KEY)["strimzi.io/ca-key-generation"]), (1, &json!("1")));
    assert!(end.keystores.values().all(|[trusted, ..]| *trusted == end.data(CERTIFICATE)["ca.crt"]));
}

#[test]
fn a_new_key_of_the_clients_ca_is_safe_in_every_order_of_events() {
    let (end, issued) = explore(CLIENTS_KEY, REPLACE);
    assert_eq!(
        (end.data(CLIENTS_KEY).len(), &annotations(&end, CLIENTS_KEY)["strimzi.io/ca-key-generation"]),
        (1, &json!("1"))
    );
    assert!(trusts(&end.data(CLIENTS_CERTIFICATE)["ca.crt"], &issued));
}

#[test]
fn neither_time_nor_silence_ends_a_step() {
    for name in [KEY, CLIENTS_KEY] {
        let (mut namespace, mut kafka, mut pools) = cluster();
        namespace.stale = ["my-cluster-brokers-1".to_owned()].into();
        ask(&mut namespace, name, REPLACE);
        for expected in ["load its new certificates", "report its certificates: no route"] {
            for _ in 0..5 {
                namespace.clock += 10 * DAY_MS;
                assert_eq!(restarts(&[namespace.reconcile(&mut kafka, &mut pools)]), 0);
            }
            check_said(&kafka, &format!("waiting for pod my-cluster-brokers-1 to {expected}"));
            assert!(namespace.data(name).contains_key("ca-previous.key"));
            (namespace.stale, namespace.silence) = (BTreeSet::new(), Some("no route".to_owned()));
        }
        namespace.silence = None;
        namespace.converge(&mut kafka, &mut pools);
        assert_eq!(namespace.data(name).len(), 1);
    }
}

#[test]
fn a_wrong_certificate_in_a_provided_clients_ca_locks_nobody_out() {
    let ((mut namespace, kafka, mut pools), (other, _)) = (cluster(), built(&smallest()));
    let mut kafka = with(&kafka, "/clientsCa", json!({"generateCertificateAuthority": false}));
    let trusted = |namespace: &Namespace| namespace.data("my-cluster-brokers-node-certs")["clients-ca.crt"].clone();
    let (before, foreign) = (trusted(&namespace), other.data(CLIENTS_CERTIFICATE)["ca.crt"].clone());
    let leaf = other.data(OPERATOR)["cluster-operator.crt"].clone();
    // Without a key, another CA cannot be told from a deliberate change.
    for (has_key, stored, expected) in [(true, &foreign, &before), (false, &leaf, &before), (false, &foreign, &foreign)]
    {
        if !has_key {
            namespace.world.remove(&secret(CLIENTS_KEY));
        }
        store(&mut namespace, CLIENTS_CERTIFICATE, [("ca.crt".to_owned(), stored.clone())].into());
        namespace.converge(&mut kafka, &mut pools);
        assert_eq!(trusted(&namespace), *expected);
        check_said(&kafka, "the CA cannot be used");
    }
}

#[test]
fn a_new_key_of_a_provided_cluster_ca_replaces_no_certificate_before_all_trust_it() {
    let ((mut namespace, kafka, mut pools), (other, _)) = (cluster(), built(&smallest()));
    let mut kafka = with(&kafka, "/clusterCa", json!({"generateCertificateAuthority": false}));
    let mut certificates = other.data(CERTIFICATE);
    certificates.insert("ca-old.crt".to_owned(), namespace.data(CERTIFICATE)["ca.crt"].clone());
    for (name, data, annotation) in [
        (CERTIFICATE, certificates, "strimzi.io/ca-cert-generation"),
        (KEY, other.data(KEY), "strimzi.io/ca-key-generation"),
    ] {
        store(&mut namespace, name, data);
        namespace.act(&Action::Annotate { key: secret(name), annotation, value: Some("1".to_owned()) });
    }
    kafka.spec.json_mut()["kafka"]["listeners"][0]["configuration"] =
        json!({"bootstrap": {"alternativeNames": ["new.example"]}});
    for pod in namespace.stale.clone() {
        namespace.reconcile(&mut kafka, &mut pools);
        namespace.stale.remove(&pod);
        namespace.load_certificates(&pod);
        check_mutual_trust(&namespace);
    }
    namespace.converge(&mut kafka, &mut pools);
    let shown = &namespace.keystores["my-cluster-brokers-0"][1];
    assert!(trusts(&other.data(CERTIFICATE)["ca.crt"], shown));
    assert!(Certificate::read_all(shown).unwrap()[0].names.contains(&"new.example".parse().unwrap()));
}
