//! Isolated keys: pods mount only encrypted keys, and restart only if their passwords change.

use std::collections::BTreeSet;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_model::names::{self, ISOLATE_KEYS};
use ottla_pki::{FORCE_RENEW, PrivateKey, Problem};
use ottla_plan::adoption::{ADOPT, CONFIRMED, STAGE};
use serde_json::json;

use super::{CERTIFICATE, ask, check_said, restarts, secret, several};
use crate::support::strimzi::Strimzi;
use crate::support::{Namespace, annotate, parsed, pool, smallest};

const PLAIN: &str = "my-cluster-dual-node-certs";
const PASSWORDS: &str = "my-cluster-dual-node-passwords";
const KEYS: &str = "my-cluster-dual-node-keys";
const CONFIG: &str = "my-cluster-dual-config";

fn isolated() -> (Namespace, Kafka, [KafkaNodePool; 1]) {
    let (mut namespace, mut kafka, mut pools) = several();
    annotate(&mut kafka, ISOLATE_KEYS, "true");
    roll(&mut namespace, &mut kafka, &mut pools);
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
        let config = names::pool_config("my-cluster", pool);
        assert_eq!(owners(namespace, &source), [of_passwords.as_str(), keys.as_str(), config.as_str()]);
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

/// Returns the names of a Secret's owners. Asserts that no reference is to a lost object.
fn owners(namespace: &Namespace, name: &str) -> Vec<String> {
    let metadata = |kind: ObjectKind, name: &str| namespace.world.named(kind, name).unwrap()["metadata"].clone();
    let mut found = Vec::new();
    for owner in metadata(ObjectKind::Secret, name)["ownerReferences"].as_array().unwrap() {
        let name = owner["name"].as_str().unwrap();
        let kind = if owner["kind"] == "Secret" { ObjectKind::Secret } else { ObjectKind::ConfigMap };
        assert!(owner["kind"] == "Kafka" || owner["uid"] == metadata(kind, name)["uid"], "{owner}");
        found.push(name.to_owned());
    }
    found
}

#[test]
fn the_guard_against_a_rollback_is_restored_and_ends_with_the_isolation() {
    assert_eq!(owners(&several().0, PLAIN), ["my-cluster"]);
    let (mut namespace, mut kafka, mut pools) = isolated();
    let has_note = |namespace: &Namespace| {
        namespace.world.get(&secret(PLAIN)).unwrap()["metadata"]["annotations"]["kubernetes.io/description"].is_string()
    };
    namespace.edit(secret(PLAIN), |body| body["metadata"]["ownerReferences"] = json!([]));
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    assert_eq!(owners(&namespace, PLAIN), [PASSWORDS, KEYS, CONFIG]);
    assert!(has_note(&namespace));

    kafka.metadata.annotations.as_mut().unwrap().remove(ISOLATE_KEYS);
    roll(&mut namespace, &mut kafka, &mut pools);
    assert_eq!(owners(&namespace, PLAIN), ["my-cluster"]);
    assert!(!has_note(&namespace));
}

#[test]
fn plain_keys_do_not_depend_on_secrets_of_an_earlier_kafka() {
    let (mut namespace, mut kafka, mut pools) = isolated();
    for name in [PASSWORDS, KEYS] {
        namespace.edit(secret(name), |body| body["metadata"]["ownerReferences"][0]["uid"] = json!("earlier"));
    }
    namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!(owners(&namespace, PLAIN), [CONFIG]);
    assert_eq!(restarts(&namespace.converge(&mut kafka, &mut pools)), 0);
    check(&namespace);
}

#[test]
fn plain_keys_and_their_guard_outlive_both_other_secrets() {
    let (mut namespace, mut kafka, mut pools) = isolated();
    let before = namespace.entry(PLAIN, "my-cluster-dual-0.pem");
    for name in [PASSWORDS, KEYS] {
        namespace.world.remove(&secret(name)).unwrap();
        // The garbage collector removes the reference, or the object if no other owner is left.
        namespace.edit(secret(PLAIN), |body| {
            body["metadata"]["ownerReferences"].as_array_mut().unwrap().retain(|owner| owner["name"] != name);
        });
    }
    assert_eq!(owners(&namespace, PLAIN), [CONFIG]);
    namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!(owners(&namespace, PLAIN), [CONFIG]);
    roll(&mut namespace, &mut kafka, &mut pools);
    check(&namespace);
    assert_eq!(namespace.entry(PLAIN, "my-cluster-dual-0.pem"), before);
}

/// An earlier operator deletes the pod sets of a confirmed cluster, and then refuses to create anything.
#[test]
fn a_confirmed_adoption_has_its_stateful_sets_at_every_step() {
    for mut cluster in [Strimzi::new(), Strimzi::without_broker(4)] {
        cluster.annotate(ISOLATE_KEYS, "true");
        let progress = cluster.ask("true");
        assert!(progress.starts_with("Adopted 5 of 5"), "{progress}");
        assert_eq!(cluster.namespace.world.of_kind(ObjectKind::StatefulSet).count(), 0);
        cluster.annotate(ADOPT, "confirm");
        for _ in 0..200 {
            if !cluster.step() {
                break;
            }
            let count = cluster.namespace.world.of_kind(ObjectKind::StatefulSet).count();
            assert!(count == 2 || cluster.kafka.annotation(STAGE) != Some(CONFIRMED));
            assert_eq!(owners(&cluster.namespace, "my-cluster-b-node-certs").len(), 3, "the guard stays");
            if 0 < count {
                // It is too late to return.
                cluster.annotate(ADOPT, "false");
            }
        }
        assert_eq!(cluster.kafka.annotation(STAGE), Some(CONFIRMED));
        cluster.finish();
        check(&cluster.namespace);
    }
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
fn pods_keep_their_provider_until_they_have_restarted_without_isolation() {
    let (mut namespace, mut kafka, mut pools) = isolated();
    let is_declared = |namespace: &Namespace| {
        let config = namespace.world.named(ObjectKind::ConfigMap, CONFIG).unwrap();
        config["data"].to_string().contains("config.providers=ottla-key")
    };
    annotate(&mut kafka, ISOLATE_KEYS, "false");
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

#[test]
fn keys_are_isolated_by_default_after_release_1_0() {
    for (version, expected) in [("1.0.0", false), ("1.1.0", true)] {
        let mut namespace = Namespace::default();
        version.clone_into(&mut namespace.settings.operator_version);
        let objects = namespace.plan(&smallest(), &[]).objects;
        assert_eq!(objects.iter().any(|object| object.key == secret("my-cluster-kafka-node-keys")), expected);
    }
}
