//! Certificates in a cluster: each exists before it is needed, none is issued needlessly, nodes always trust each
//! other, and user-provided Secrets are never written.

mod algorithm;
mod bad_input;
mod cert_manager;
mod isolation;
mod loss;
mod refused;
mod steps;
mod waiting;

use std::collections::BTreeMap;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_pki::Certificate;
use ottla_plan::{Action, Plan};
use serde_json::{Value, json};

use crate::support::{
    Namespace, annotate, built, messages, parsed, pool, pooled, reasons, smallest, state, trusts, with,
};

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
const KEY: &str = "my-cluster-cluster-ca";
const CERTIFICATE: &str = "my-cluster-cluster-ca-cert";
const CLIENTS_KEY: &str = "my-cluster-clients-ca";
const CLIENTS_CERTIFICATE: &str = "my-cluster-clients-ca-cert";
const NODES: &str = "my-cluster-kafka-node-certs";
const OPERATOR: &str = "my-cluster-cluster-operator-certs";
const TRUST_SECONDS: &str = "ottla.io/ca-trust-seconds";

fn secret(name: &str) -> ObjectKey {
    ObjectKind::Secret.named(name)
}

fn targets(plan: &Plan) -> Vec<String> {
    plan.actions.iter().map(|action| action.target().to_string()).collect()
}

fn restarts(plans: &[Plan]) -> usize {
    let actions = plans.iter().flat_map(|plan| &plan.actions);
    actions.filter(|action| matches!(action, Action::RestartPod { .. })).count()
}

/// Sets a request annotation on a Secret, as a user would.
fn ask(namespace: &mut Namespace, name: &str, annotation: &'static str) {
    namespace.act(&Action::Annotate { key: secret(name), annotation, value: Some("true".to_owned()) });
}

fn annotations(namespace: &Namespace, name: &str) -> Value {
    namespace.world.get(&secret(name)).unwrap()["metadata"]["annotations"].clone()
}

/// Returns a cluster of three nodes.
fn several() -> (Namespace, Kafka, [KafkaNodePool; 1]) {
    let mut pools = [pool("dual", 3, &json!(["controller", "broker"]))];
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    (namespace, kafka, pools)
}

/// Returns the smallest cluster whose clients depend on both CAs.
fn with_tls_clients() -> Kafka {
    let listener =
        json!({"name": "tls", "port": 9093, "type": "internal", "tls": true, "authentication": {"type": "tls"}});
    with(&with(&smallest(), "/kafka/listeners", json!([listener])), "/entityOperator", json!({"userOperator": {}}))
}

/// Returns the certificate that the only node presents.
fn presented(namespace: &Namespace) -> Vec<u8> {
    namespace.keystores["my-cluster-kafka-0"][1].clone()
}

/// Returns the reasons of the events of some plans.
fn events(plans: &[Plan]) -> Vec<&'static str> {
    plans.iter().flat_map(|plan| &plan.events).map(|event| event.reason).collect()
}

/// Returns the message of the only warning with a reason, if there is one.
fn warning(kafka: &Kafka, reason: &str) -> Option<String> {
    let mut found = reasons(kafka.status.json(), "Warning");
    found.retain(|text| text.starts_with(reason));
    assert!(found.len() <= 1, "{found:#?}");
    found.pop()
}

/// Asserts that the operator and every pod accept the certificate that each other pod has loaded.
fn check_mutual_trust(namespace: &Namespace) {
    let nodes = namespace.keystores.iter().filter(|(pod, _)| namespace.world.named(ObjectKind::Pod, pod).is_some());
    let [trusted, own] = ["ca.crt", "cluster-operator.crt"].map(|entry| namespace.entry(OPERATOR, entry));
    let mut truststores = BTreeMap::from([(&trusted, OPERATOR)]);
    let mut keystores = vec![(OPERATOR, &own)];
    for (pod, [truststore, keystore, _]) in nodes {
        assert!(parsed(keystore)[0].names.iter().any(|name| name.to_string().starts_with(&format!("{pod}."))), "{pod}");
        truststores.insert(truststore, pod);
        keystores.push((pod, keystore));
    }
    for (truststore, client) in truststores {
        for (server, keystore) in &keystores {
            assert!(trusts(truststore, keystore), "{client} does not trust {server}");
        }
    }
}

/// Writes a Secret, as someone other than the operator would.
fn store(namespace: &mut Namespace, name: &str, data: BTreeMap<String, Vec<u8>>) {
    let mut body = namespace.world.remove(&secret(name)).unwrap_or(json!({"metadata": {"name": name, "uid": name}}));
    body["data"] = data.into_iter().map(|(entry, value)| (entry, json!(k8s_openapi::ByteString(value)))).collect();
    namespace.world.insert(Object { key: secret(name), body });
}

/// Asserts that the conditions of a resource contain a text.
#[track_caller]
fn check_said(kafka: &Kafka, expected: &str) {
    assert!(messages(kafka.status.json()).join("; ").contains(expected), "{expected}: {:#}", kafka.status.json());
}

#[test]
fn a_key_is_written_before_its_certificate_and_that_before_what_it_signs() {
    let plan = Namespace::default().plan(&smallest(), &[]);
    let targets = targets(&plan);
    let place =
        |name: &str| targets.iter().position(|target| target == name).unwrap_or_else(|| panic!("{name}: {plan}"));
    let order = [
        "Secret my-cluster-cluster-ca",
        "Secret my-cluster-cluster-ca-cert",
        "Secret my-cluster-kafka-node-certs",
        "StatefulSet my-cluster-kafka",
    ];
    assert!(order.map(place).is_sorted(), "{targets:?}");
    assert!(place("Secret my-cluster-clients-ca") < place("Secret my-cluster-clients-ca-cert"));

    // If a write is rejected, the writes that depend on it wait.
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    namespace.refused.insert(secret(KEY), "forbidden".to_owned());
    namespace.reconcile(&mut kafka, &mut []);
    for name in [CERTIFICATE, NODES, "my-cluster-cluster-operator-certs"] {
        assert!(namespace.world.get(&secret(name)).is_none(), "{name}");
    }
    assert!(namespace.world.named(ObjectKind::StatefulSet, "my-cluster-kafka").is_none());
    assert!(
        namespace.world.get(&secret("my-cluster-clients-ca-cert")).is_some(),
        "the other authority stands by itself"
    );
    namespace.refused.clear();
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(state(kafka.status.json()), "Ready");
    check_mutual_trust(&namespace);
}

#[test]
fn certificates_are_renewed_in_time_and_in_the_window_and_restart_nobody() {
    let windows = json!(["* * 3 * * ?"]);
    let (mut namespace, mut kafka) = built(&with(&smallest(), "/maintenanceTimeWindows", windows));
    let before = namespace.data(CERTIFICATE);
    for (time, renewals) in [(300 * DAY_MS, 0), (336 * DAY_MS, 0), (336 * DAY_MS + 3 * 3_600_000, 1), (337 * DAY_MS, 0)]
    {
        namespace.clock = time;
        let plans = namespace.converge(&mut kafka, &mut []);
        let issued: Vec<&String> = plans.iter().flat_map(|plan| &plan.issued).collect();
        // Both authorities, the node and the operator.
        assert_eq!(issued.len(), 4 * renewals, "{issued:#?}");
        assert_eq!(events(&plans), ["CaRenewed"; 2].repeat(renewals));
        assert_eq!((restarts(&plans), state(kafka.status.json()).as_str()), (0, "Ready"));
    }
    assert_ne!(namespace.data(CERTIFICATE), before);
    let carried = &namespace.world.named(ObjectKind::Pod, "my-cluster-kafka-0").unwrap()["metadata"]["annotations"];
    assert_eq!(carried["strimzi.io/cluster-ca-cert-generation"], "1", "the pod has read its files again");
    assert_eq!(carried["strimzi.io/cluster-ca-key-generation"], "0");
}

#[test]
fn a_request_to_renew_or_replace_is_fulfilled_once_and_removed() {
    for (name, annotation, generation) in [
        (CERTIFICATE, "strimzi.io/force-renew", "strimzi.io/ca-cert-generation"),
        (KEY, "strimzi.io/force-replace", "strimzi.io/ca-key-generation"),
    ] {
        let (mut namespace, mut kafka) = built(&smallest());
        ask(&mut namespace, name, annotation);
        let plans = namespace.converge(&mut kafka, &mut []);
        assert_eq!(restarts(&plans), 0);
        let found = annotations(&namespace, name);
        assert_eq!((&found[annotation], &found[generation]), (&Value::Null, &json!("1")), "{found:#}");
        let entries: Vec<String> =
            [KEY, CERTIFICATE].iter().flat_map(|name| namespace.data(name).into_keys()).collect();
        assert_eq!(entries, ["ca.key", "ca.crt", "ca.p12", "ca.password"], "nothing old is left");
    }
}

/// No node ever loads the new key.
#[test]
fn a_stuck_key_replacement_is_reported_and_no_certificate_expires() {
    let (mut namespace, mut kafka, mut pools) = several();
    ask(&mut namespace, KEY, "strimzi.io/force-replace");
    let plan = namespace.plan(&kafka, &pools);
    plan.actions.iter().for_each(|action| namespace.act(action));
    assert_eq!(restarts(&[plan]), 0, "the new key is written first");
    for (day, is_late) in [(354, false), (356, true)] {
        namespace.clock = day * DAY_MS;
        namespace.unsettle("my-cluster-dual-2");
        let plan = namespace.plan(&kafka, &pools);
        plan.actions.iter().for_each(|action| namespace.act(action));
        crate::support::report(&mut kafka, &mut pools, &plan);
        let nodes = plan.issued.iter().filter(|issued| issued.starts_with("a new certificate for my-cluster-dual"));
        assert_eq!((nodes.count(), restarts(&[plan])), (if is_late { 3 } else { 0 }, 0));
        check_mutual_trust(&namespace);
        let told = messages(kafka.status.json()).into_iter().find(|message| message.contains("have not taken up yet"));
        let pods = "my-cluster-dual-0, my-cluster-dual-1, my-cluster-dual-2";
        assert_eq!(told.is_some_and(|told| told.contains(pods)), is_late, "{:#}", kafka.status.json());
    }
}

#[test]
fn a_new_node_gets_a_certificate_and_the_others_keep_theirs() {
    let (mut namespace, mut kafka, mut pools) = several();
    let before = namespace.data("my-cluster-dual-node-certs");
    pools[0].spec.json_mut()["replicas"] = json!(4);
    let plans = namespace.converge(&mut kafka, &mut pools);
    assert_eq!(restarts(&plans), 0);
    let after = namespace.data("my-cluster-dual-node-certs");
    assert!(before.iter().all(|(entry, value)| after[entry] == *value || entry == "recovery.json"));
    assert_eq!(after.len(), before.len() + 1);
    check_mutual_trust(&namespace);
}

#[test]
fn nodes_demand_certificates_of_each_other_whether_or_not_clients_may_connect() {
    let closed = with(&smallest(), "/kafka/authorization", json!({"type": "custom"}));
    for (kafka, listener, protocol) in
        [(smallest(), ",PLAIN-9092://0.0.0.0:9092", ",PLAIN-9092:PLAINTEXT"), (closed, "", "")]
    {
        let plan = Namespace::default().plan(&kafka, &[]);
        let config = plan.objects.iter().find(|object| object.key.kind == ObjectKind::ConfigMap).unwrap();
        let text = config.body["data"]["my-cluster-kafka-0.tls.properties"].as_str().unwrap();
        for line in [
            format!("listeners=CONTROLPLANE-9090://0.0.0.0:9090,REPLICATION-9091://0.0.0.0:9091{listener}"),
            format!("listener.security.protocol.map=CONTROLPLANE-9090:SSL,REPLICATION-9091:SSL{protocol}"),
            "listener.name.controlplane-9090.ssl.client.auth=required".to_owned(),
            "listener.name.replication-9091.ssl.client.auth=required".to_owned(),
        ] {
            assert!(text.lines().any(|present| present == line), "{line}: {text}");
        }
    }
}

/// Copies a CA Secret as a user would create it, without our labels.
fn bring(namespace: &mut Namespace, from: &Namespace, name: &str) {
    let data = from.world.get(&secret(name)).unwrap()["data"].clone();
    let metadata = json!({"name": name, "uid": format!("{name} of the user")});
    namespace.world.insert(Object { key: secret(name), body: json!({"metadata": metadata, "data": data}) });
}

#[test]
fn an_authority_that_the_user_brings_is_read_and_never_written() {
    let (other, _) = built(&smallest());
    let mut kafka = with(&smallest(), "/clusterCa", json!({"generateCertificateAuthority": false}));
    let mut namespace = Namespace::default();
    let plan = namespace.reconcile(&mut kafka, &mut []);
    assert!(plan.actions.is_empty(), "{plan}");
    assert_eq!(state(kafka.status.json()), "NotReady InvalidConfigurationException");
    let said = &messages(kafka.status.json())[0];
    for part in ["spec.clusterCa.generateCertificateAuthority", CERTIFICATE, "ca.crt", "no certificate found"] {
        assert!(said.contains(part), "{part}: {said}");
    }

    bring(&mut namespace, &other, CERTIFICATE);
    bring(&mut namespace, &other, KEY);
    let brought = [CERTIFICATE, KEY].map(|name| namespace.world.get(&secret(name)).cloned());
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    assert_eq!([CERTIFICATE, KEY].map(|name| namespace.world.get(&secret(name)).cloned()), brought);
    check_mutual_trust(&namespace);

    // A running cluster keeps working, and can be changed, while the CA is broken.
    namespace.world.remove(&secret(KEY)).unwrap();
    let loaded = namespace.keystores.clone();
    kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut [])), 1);
    assert_eq!((state(kafka.status.json()).as_str(), &namespace.keystores), ("Ready", &loaded));
    let is_said = |said: &String| said.contains("Secret my-cluster-cluster-ca, entry ca.key: no private key found");
    assert!(messages(kafka.status.json()).iter().any(is_said), "{:#}", kafka.status.json());
}

#[test]
fn the_authorities_of_strimzi_are_taken_over_unchanged() {
    let (other, _) = built(&smallest());
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    let names = [CERTIFICATE, KEY, "my-cluster-clients-ca", "my-cluster-clients-ca-cert"];
    for name in names {
        bring(&mut namespace, &other, name);
        let mut body = namespace.world.get(&secret(name)).unwrap().clone();
        // They have no owner, as with `generateSecretOwnerReference: false`.
        body["metadata"]["labels"] =
            json!({"strimzi.io/cluster": "my-cluster", "app.kubernetes.io/managed-by": "strimzi-cluster-operator"});
        body["metadata"]["annotations"] =
            json!({"strimzi.io/ca-cert-generation": "4", "strimzi.io/ca-key-generation": "2"});
        if name == CERTIFICATE {
            body["data"]["ca.p12"] = json!("AAAA");
            body["data"]["ca.password"] = json!("b2xk");
        }
        namespace.world.insert(Object { key: secret(name), body });
    }
    assert_eq!(state(&namespace.plan(&kafka, &[]).status), "NotReady ForeignObject", "nobody asked for it yet");
    kafka.metadata.annotations = Some([("ottla.io/adopt-claims".to_owned(), "true".to_owned())].into());
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    for name in names {
        let entry = if name.ends_with("-cert") { "ca.crt" } else { "ca.key" };
        assert_eq!(namespace.data(name)[entry], other.data(name)[entry], "{name}");
    }
    assert_eq!(annotations(&namespace, CERTIFICATE)["strimzi.io/ca-cert-generation"], "4");
    let before = namespace.data(CERTIFICATE);
    ask(&mut namespace, CERTIFICATE, "strimzi.io/force-renew");
    namespace.converge(&mut kafka, &mut []);
    assert_ne!(namespace.data(CERTIFICATE)["ca.p12"], before["ca.p12"]);
    assert_eq!(namespace.data(CERTIFICATE)["ca.password"], b"old", "clients are configured with it");
}

#[test]
fn secrets_of_an_authority_outlive_the_cluster_where_that_is_asked_for() {
    let kafka = with(&smallest(), "/clusterCa", json!({"generateSecretOwnerReference": false}));
    let (namespace, _) = built(&kafka);
    let owners = |name: &str| namespace.world.get(&secret(name)).unwrap()["metadata"]["ownerReferences"].clone();
    assert_eq!([owners(KEY), owners(CERTIFICATE)], [Value::Null, Value::Null]);
    assert!([owners(NODES), owners("my-cluster-clients-ca")].iter().all(Value::is_array));
}

#[test]
fn no_plan_shows_a_key_or_deletes_a_secret() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    let mut plans = namespace.converge(&mut kafka, &mut []);
    kafka = with(&kafka, "/clusterCa", json!({"generateCertificateAuthority": false}));
    plans.extend(namespace.converge(&mut kafka, &mut []));
    let key = namespace.world.get(&secret(KEY)).unwrap()["data"]["ca.key"].as_str().unwrap().to_owned();
    for plan in &plans {
        let text = format!("{plan}{plan:?}{:?}", namespace.world);
        assert!(!text.contains(&key[..40]) && !text.contains("PRIVATE KEY"), "{text}");
        let is_of_secret = |action: &&Action| action.target().kind == ObjectKind::Secret;
        assert!(plan.actions.iter().filter(is_of_secret).all(|action| matches!(action, Action::Apply(_))), "{plan}");
    }
}

/// Nodes keep trusting each other at every step after Secrets of the cluster CA are deleted. No client has TLS, so nothing waits.
#[test]
fn an_authority_that_was_deleted_by_hand_is_made_anew_and_nobody_is_cut_off() {
    for lost in [&[KEY][..], &[CERTIFICATE], &[KEY, CERTIFICATE]] {
        let (mut namespace, mut kafka, mut pools) = several();
        lost.iter().for_each(|name| drop(namespace.world.remove(&secret(name)).unwrap()));
        for pass in 0.. {
            let plan = namespace.reconcile(&mut kafka, &mut pools);
            check_mutual_trust(&namespace);
            if plan.is_settled() {
                break;
            }
            assert!(pass < 30, "{lost:?}: {plan}");
        }
        assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
        let [trusted, signing] = [&secret(CERTIFICATE), &secret(KEY)].map(|key| namespace.world.get(key).is_some());
        assert!(trusted && signing);
    }
}
