//! Isolated keys: pods mount only encrypted keys, and restart only if their passwords change.

use std::collections::BTreeSet;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::names::{self, ISOLATE_KEYS};
use ottla_model::{Object, ObjectKind};
use ottla_pki::{FORCE_RENEW, PrivateKey, Problem};
use ottla_plan::release::RELEASE;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{CERTIFICATE, KEY, ask, check_said, restarts, secret, several};
use crate::support::{Namespace, annotate, parsed, pool, pooled, state};

const PLAIN: &str = "my-cluster-dual-node-certs";
const PASSWORDS: &str = "my-cluster-dual-node-passwords";
const KEYS: &str = "my-cluster-dual-node-keys";
const CONFIG: &str = "my-cluster-dual-config";

fn isolated() -> (Namespace, Kafka, [KafkaNodePool; 1]) {
    let (namespace, kafka, pools) = several();
    check(&namespace);
    (namespace, kafka, pools)
}

/// Asserts that the three pods restart, one at a time.
fn roll(namespace: &mut Namespace, kafka: &mut Kafka, pools: &mut [KafkaNodePool]) {
    let plans = namespace.converge(kafka, pools);
    assert_eq!(Vec::from_iter(plans.chunks(1).map(restarts).filter(|count| 0 < *count)), [1; 3]);
}

/// Asserts that each pod can mount a password of its own, and its current certificate with an encrypted key.
pub(super) fn check(namespace: &Namespace) {
    assert_ne!(namespace.world.pods().count(), 0);
    for (name, pod) in namespace.world.pods() {
        let pool = pod.label(names::POOL_NAME).unwrap();
        let [source, of_passwords, keys] = names::pool_secrets("my-cluster", pool);
        let passwords = namespace.data(&of_passwords);
        assert_eq!(BTreeSet::from_iter(passwords.values()).len(), passwords.len());
        let volumes = pod.body()["spec"]["volumes"].as_array().unwrap();
        let volume = |secret: &str| volumes.iter().find(|volume| volume["secret"]["secretName"] == secret);
        assert!(volume(&source).is_none() && volume(&keys).is_some(), "{name}");
        let items = volume(&of_passwords).unwrap()["secret"]["items"].as_array().unwrap();
        assert!(items.iter().all(|item| passwords.contains_key(item["key"].as_str().unwrap())), "{name}");
        let mounts = pod.body()["spec"]["containers"][0]["volumeMounts"].as_array().unwrap();
        let path = mounts.iter().find_map(|mount| mount["subPathExpr"].as_str()).unwrap().replace("$(POD_NAME)", name);
        assert!(items.contains(&json!({"key": name, "path": path})), "{name}");
        let [plain, encrypted] = [&source, &keys].map(|secret| namespace.entry(secret, &format!("{name}.pem")));
        assert!(matches!(PrivateKey::read(&encrypted), Err(Problem::EncryptedKey)), "{name}");
        assert_eq!(parsed(&encrypted)[0].fingerprint(), parsed(&plain)[0].fingerprint());
    }
}

/// Returns three nodes that release 1.0 has made, under this operator and held.
fn held(isolation: &str) -> (Namespace, Kafka, [KafkaNodePool; 1]) {
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    let mut pools = [pool("dual", 3, &json!(["controller", "broker"]))];
    let own = std::mem::replace(&mut namespace.settings.operator_version, "1.0.0".to_owned());
    annotate(&mut kafka, ISOLATE_KEYS, isolation);
    annotate(&mut kafka, RELEASE, "hold");
    namespace.converge(&mut kafka, &mut pools);
    namespace.settings.operator_version = own;
    (namespace, kafka, pools)
}

#[test]
fn plain_keys_that_release_1_0_gave_to_other_objects_of_their_pool_are_taken_back() {
    let (namespace, kafka, pools) = held("true");
    let before = namespace.world.get(&secret(PLAIN)).unwrap().clone();
    let all = [("Secret", PASSWORDS), ("Secret", KEYS), ("ConfigMap", CONFIG)];
    // The garbage collector removes the references to lost objects.
    for owners in [&all[..], &all[..1], &all[2..]] {
        let (mut namespace, mut kafka, mut pools) = (namespace.clone(), kafka.clone(), pools.clone());
        let owners = owners.iter().map(|(kind, name)| json!({"kind": kind, "name": name, "uid": name}));
        namespace.edit(secret(PLAIN), |body| body["metadata"]["ownerReferences"] = owners.clone().collect());
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
        let after = namespace.world.get(&secret(PLAIN)).unwrap();
        assert_eq!(after["metadata"]["ownerReferences"][0]["kind"], "Kafka");
        assert_eq!(after["data"], before["data"]);
        check(&namespace);
    }
}

#[test]
fn the_objects_of_release_1_0_stay_while_it_is_held_and_keep_their_keys_in_the_upgrade() {
    let mut namespace = Namespace::default();
    for document in serde_yaml::Deserializer::from_str(include_str!("../../worlds/isolated-keys.yaml")) {
        namespace.world.insert(Object::observed(Value::deserialize(document).unwrap()).unwrap());
    }
    namespace.settle();
    let (mut kafka, mut pools) = (pooled(), [pool("dual", 3, &json!(["controller", "broker"]))]);
    kafka.status = json!({"operatorLastSuccessfulVersion": "1.0.0"}).into();
    annotate(&mut kafka, ISOLATE_KEYS, "true");
    annotate(&mut kafka, RELEASE, "hold");
    let keys = |namespace: &Namespace| {
        let secrets = [PASSWORDS, KEY, CERTIFICATE].map(|name| namespace.data(name));
        (secrets, [PLAIN, KEYS].map(|name| namespace.entry(name, "my-cluster-dual-0.pem")))
    };
    let nodes = |namespace: &Namespace| {
        let template = namespace.world.stateful_set("my-cluster-dual").unwrap().template().body().clone();
        (template, namespace.world.named(ObjectKind::ConfigMap, CONFIG).unwrap()["data"].clone())
    };
    let before = (keys(&namespace), nodes(&namespace));
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    assert_eq!((keys(&namespace), nodes(&namespace)), before);
    assert_eq!(namespace.world.get(&secret(PLAIN)).unwrap()["metadata"]["ownerReferences"][0]["kind"], "Kafka");

    annotate(&mut kafka, RELEASE, "follow");
    roll(&mut namespace, &mut kafka, &mut pools);
    check(&namespace);
    assert_eq!((keys(&namespace), state(kafka.status.json()).as_str()), (before.0, "Ready"));
}

#[test]
fn plain_keys_that_any_other_secret_owns_are_foreign() {
    let (mut namespace, mut kafka, mut pools) = isolated();
    let other = json!({"kind": "Secret", "name": "other", "uid": "other"});
    namespace.edit(secret(PLAIN), |body| body["metadata"]["ownerReferences"] = json!([other]));
    namespace.reconcile(&mut kafka, &mut pools);
    check_said(&kafka, &format!("Secret {PLAIN} exists and does not belong to this resource"));
}

#[test]
fn scaling_renewals_and_lost_keys_restart_no_pod() {
    let (mut namespace, mut kafka, mut pools) = isolated();
    pools[0].spec.json_mut()["replicas"] = json!(4);
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    check(&namespace);
    let passwords = namespace.data(PASSWORDS);
    ask(&mut namespace, CERTIFICATE, FORCE_RENEW);
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    check(&namespace);
    for lost in [PLAIN, KEYS] {
        namespace.world.remove(&secret(lost)).unwrap();
        assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
        check(&namespace);
    }
    assert_eq!(namespace.data(PASSWORDS), passwords);
}

#[test]
fn a_scale_down_restarts_no_pod_and_a_detached_pod_gets_its_password() {
    let (mut namespace, mut kafka, mut pools) = isolated();
    namespace.may_create_pods = true;
    pools[0].metadata.annotations = Some(names::keys([(names::REMOVE_NODE_IDS, "[1]")]));
    pools[0].spec.json_mut()["replicas"] = json!(2);
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    assert!(!namespace.data(KEYS).contains_key("my-cluster-dual-1.pem"));
    // The remaining pods still list the password of the removed node.
    check(&namespace);
    namespace.world.remove(&ObjectKind::Pod.named("my-cluster-dual-2")).unwrap();
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(namespace.world.pod("my-cluster-dual-2").unwrap().label("ottla.io/detached"), Some("true"));
    check(&namespace);
}

#[test]
fn lost_passwords_are_replaced_before_the_keys_and_roll_the_pool() {
    let (mut namespace, mut kafka, mut pools) = isolated();
    let before = namespace.data(KEYS);
    namespace.world.remove(&secret(PASSWORDS)).unwrap();
    namespace.refused.insert(secret(PASSWORDS), "forbidden".to_owned());
    assert_eq!(restarts(&[namespace.reconcile(&mut kafka, &mut pools)]), 0);
    assert_eq!(namespace.data(KEYS), before);
    namespace.refused.clear();
    roll(&mut namespace, &mut kafka, &mut pools);
    check(&namespace);
}

#[test]
fn an_upgrade_isolates_the_keys_and_pods_keep_their_provider_on_the_way_back() {
    let (mut namespace, mut kafka, mut pools) = held("false");
    let is_declared = |namespace: &Namespace| {
        let config = namespace.world.named(ObjectKind::ConfigMap, CONFIG).unwrap();
        config["data"].to_string().contains("config.providers=ottla-key")
    };
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    assert!(namespace.world.get(&secret(KEYS)).is_none());
    annotate(&mut kafka, RELEASE, "follow");
    roll(&mut namespace, &mut kafka, &mut pools);
    check(&namespace);
    check_said(&kafka, "which always isolates the keys (got false); remove it");

    annotate(&mut kafka, RELEASE, "1.0.0");
    namespace.reconcile(&mut kafka, &mut pools);
    assert!(is_declared(&namespace));
    roll(&mut namespace, &mut kafka, &mut pools);
    assert!(!is_declared(&namespace));
    annotate(&mut kafka, ISOLATE_KEYS, "yes");
    namespace.reconcile(&mut kafka, &mut pools);
    check_said(&kafka, "must be true or false (got \"yes\")");
}

#[test]
fn the_secrets_of_a_deleted_pool_are_deleted() {
    let (mut namespace, mut kafka, [dual]) = isolated();
    let mut pools = [dual, pool("extra", 1, &json!(["broker"]))];
    for (count, exists) in [(2, true), (1, false)] {
        namespace.converge(&mut kafka, &mut pools[..count]);
        let names = names::pool_secrets("my-cluster", "extra");
        assert_eq!(names.map(|name| namespace.world.get(&secret(&name)).is_some()), [exists; 3]);
    }
}
