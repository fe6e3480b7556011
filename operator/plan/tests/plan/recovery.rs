//! `ottla recover`: the records on the volumes bring back the same nodes on the same claims, or say why they cannot.

use std::collections::BTreeMap;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::view::Meta;
use ottla_model::{ObjectKind, names};
use ottla_plan::recovery::{self, Contents, Recovery};
use ottla_plan::{Action, Plan};
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::strimzi::{Strimzi, VOTERS};
use crate::support::{Namespace, Resources, again, built, built_of, messages, pool, smallest, state, with};

/// Returns the contents of all volumes. The nodes of the `stale` pool have not received a record for a while.
fn volumes(namespace: &Namespace, stale: &str) -> BTreeMap<String, Contents> {
    let read = |(name, claim): (&str, &Value)| {
        let pool = Meta::of(claim).label(names::POOL_NAME).unwrap();
        let [cluster, node] = [names::CLUSTER_ID, names::NODE_ID].map(|key| Meta::of(claim).annotation(key).unwrap());
        let record =
            String::from_utf8(namespace.entry(&format!("my-cluster-{pool}-node-certs"), "recovery.json")).unwrap();
        let text = format!("cluster.id={cluster}\nnode.id={node}\nkept.at={}\n\n{record}\n", u8::from(pool != stale));
        (name.to_owned(), Contents::parse(&text).unwrap())
    };
    namespace.world.of_kind(ObjectKind::PersistentVolumeClaim).map(read).collect()
}

/// Lists each node with its cluster id, its own id, its roles and its directories.
fn nodes(namespace: &Namespace) -> Vec<String> {
    let describe = |(name, pod): (&str, &Value)| {
        let keys = ["node.id", "process.roles", "log.dirs", "metadata.log.dir"];
        let settings = keys.map(|key| namespace.setting(NodeId(0), name, key).value);
        format!("{name} {} {settings:?}", pod["spec"]["initContainers"][0]["args"][4])
    };
    namespace.world.of_kind(ObjectKind::Pod).map(describe).collect()
}

/// Applies the claims and the manifests of a recovery.
fn restore(recovery: &Recovery) -> (Namespace, Kafka, Vec<KafkaNodePool>) {
    let mut namespace = Namespace::default();
    namespace.may_create_pods = true;
    recovery.claims.iter().for_each(|claim| namespace.act(&Action::Apply(claim.clone())));
    let manifests: Vec<String> = recovery.manifests.iter().map(Value::to_string).collect();
    let Resources { kafkas, pools, .. } = Resources::read(&manifests.join("\n---\n"));
    (namespace, again(&kafkas[0]), pools)
}

/// Recovers into an empty namespace, and checks that the nodes of `before` come back.
fn check(before: &Namespace, found: &BTreeMap<String, Contents>) -> Recovery {
    let recovery = recovery::plan("my-cluster", "streams", found).unwrap();
    let (mut namespace, mut kafka, mut pools) = restore(&recovery);
    for plan in namespace.converge(&mut kafka, &mut pools) {
        assert!(!plan.to_string().contains(names::STANDALONE), "a second cluster is founded:\n{plan}");
    }
    assert_eq!((state(kafka.status.json()).as_str(), nodes(&namespace)), ("Ready", nodes(before)));
    recovery
}

#[test]
fn a_cluster_without_pools_returns_and_removes_no_user() {
    let mut kafka = with(&smallest(), "/entityOperator", json!({"topicOperator": {}, "userOperator": {}}));
    kafka.metadata.annotations = Some(names::keys([(names::FOUND_ANEW, "true"), ("ottla.io/healing", "off")]));
    let (namespace, _) = built(&kafka);
    let recovery = check(&namespace, &volumes(&namespace, ""));
    let [manifest] = recovery.manifests.as_slice() else { panic!("it has no pools") };
    assert!(recovery.omits_user_operator);
    assert_eq!(manifest["spec"]["entityOperator"], json!({"topicOperator": {}}));
    assert_eq!(manifest["metadata"]["annotations"], json!({"ottla.io/healing": "off"}));
}

#[test]
fn nodes_keep_their_ids_and_volumes_even_if_some_are_missing() {
    let mut pools = [pool("a", 1, &json!(["broker"])), pool("b", 3, &json!(["controller"]))];
    pools[0].spec.json_mut()["storage"] = json!({"type": "jbod", "volumes": [
        {"id": 0, "type": "persistent-claim", "size": "1Gi"},
        {"id": 4, "type": "persistent-claim", "size": "2Gi", "class": "fast", "kraftMetadata": "shared"},
    ]});
    let (mut namespace, mut kafka) = built_of(&mut pools);
    // The new pod has the ordinal 1 and the id 4.
    pools[0].spec.json_mut()["replicas"] = json!(2);
    namespace.converge(&mut kafka, &mut pools);
    let mut found = volumes(&namespace, "");
    assert!(check(&namespace, &found).missing.is_empty());
    found.remove("data-my-cluster-b-1");
    let recovery = check(&namespace, &found);
    assert_eq!(Vec::from_iter(recovery.missing), ["my-cluster-b-1"]);
    let held = recovery.claims.iter().filter(|claim| claim.body["spec"]["volumeName"] == "missing-after-recovery");
    assert_eq!(
        held.map(|claim| &claim.key.name).collect::<Vec<_>>(),
        ["data-my-cluster-b-1"],
        "it gets no empty volume"
    );
}

#[test]
fn nodes_that_were_still_leaving_return_too() {
    let mut pools = vec![pool("a", 2, &json!(["controller", "broker"])), pool("b", 1, &json!(["broker"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    namespace.silence = Some("no answer".to_owned());
    pools.pop();
    pools[0].spec.json_mut()["replicas"] = json!(1);
    namespace.reconcile(&mut kafka, &mut pools);
    let mut found = volumes(&namespace, "b");
    assert_eq!(check(&namespace, &found).claims.len(), 3);
    found.remove("data-my-cluster-b-2");
    assert_eq!(Vec::from_iter(recovery::plan("my-cluster", "streams", &found).unwrap().missing), ["my-cluster-b-2"]);
}

#[test]
fn a_rejected_spec_is_not_recorded_and_a_huge_one_leaves_the_claims() {
    let (mut namespace, kafka) = built(&smallest());
    namespace.converge(&mut with(&kafka, "/kafka/listeners", json!("many")), &mut []);
    check(&namespace, &volumes(&namespace, ""));
    let template = json!({"serviceAccount": {"metadata": {"annotations": {"a": "x".repeat(200_000)}}}});
    namespace.converge(&mut with(&kafka, "/kafka/template", template), &mut []);
    let recovery = recovery::plan("my-cluster", "streams", &volumes(&namespace, "")).unwrap();
    assert_eq!((recovery.claims.len(), recovery.manifests.len()), (1, 0));
}

#[test]
fn volumes_of_other_clusters_and_nodes_are_refused() {
    let (namespace, _) = built(&with(&smallest(), "/kafka/replicas", json!(2)));
    let error = |cluster: &str, home: &str, change: fn(&mut Contents)| {
        let mut found = volumes(&namespace, "");
        change(found.values_mut().next().unwrap());
        recovery::plan(cluster, home, &found).unwrap_err()
    };
    assert!(error("my", "streams", |_| {}).starts_with("no volume has a record of Kafka my;"));
    assert!(error("my-cluster", "other", |_| {}).starts_with("--namespace: must be streams"));
    assert!(error("my-cluster", "streams", |one| one.cluster_id.push('x')).contains("must belong to one cluster"));
    assert!(error("my-cluster", "streams", |one| one.node_id = 9).contains("(got node 9 of"));
}

#[test]
fn volumes_are_found_by_their_last_claims_unless_that_is_ambiguous() {
    let find = |claimed: &[&str], claims: &[Value]| {
        let volume = |(number, claim): (usize, &&str)| {
            let (namespace, name) = claim.split_once('/').unwrap();
            json!({"metadata": {"name": format!("v{number}")}, "spec": {"claimRef": {"namespace": namespace, "name": name}}})
        };
        let volumes: Vec<Value> = claimed.iter().enumerate().map(volume).collect();
        match recovery::find("my", "n", &volumes, claims) {
            Ok(found) => {
                found.iter().map(|one| format!("{} {}", one.name, one.is_claimed)).collect::<Vec<_>>().join(", ")
            }
            Err(why) => why,
        }
    };
    let claim = |cluster: &str, volume: &str| {
        [
            json!({"metadata": {"name": "data-my-a-0", "labels": {names::CLUSTER: cluster}}, "spec": {"volumeName": volume}}),
        ]
    };
    let all =
        ["n/data-3-my-a-0", "n/data-my-a-0", "m/data-my-a-1", "n/data-not-my-a-0", "n/data-my-0", "n/logs-my-a-0"];
    assert_eq!(find(&all, &claim("my", "v1")), "v0 false, v1 true");
    assert_eq!(find(&all, &claim("other", "v1")), "v0 false");
    assert!(find(&all, &claim("my", "new")).contains("no longer uses volume v1"));
    assert!(find(&["n/data-my-a-0"; 2], &[]).contains("has had several volumes"));
    assert!(find(&all[2..], &[]).starts_with("no PersistentVolume was claimed"));
}

#[test]
fn a_forged_record_cannot_name_other_objects() {
    let (namespace, _) = built(&smallest());
    let is_accepted = |pointer: &str, value: &str| {
        let mut record: Value =
            serde_json::from_slice(&namespace.entry("my-cluster-kafka-node-certs", "recovery.json")).unwrap();
        *record.pointer_mut(pointer).unwrap() = json!(value);
        let contents = Contents::parse(&format!("cluster.id=a\nnode.id=0\n\n{record}")).unwrap();
        recovery::plan("my-cluster", "streams", &[("data-my-cluster-kafka-0".to_owned(), contents)].into()).is_ok()
    };
    assert!(is_accepted("/manifest/kind", "Kafka"));
    for pointer in ["/manifest/kind", "/manifest/metadata/name", "/pools/kafka/manifest/apiVersion"] {
        assert!(!is_accepted(pointer, "other"), "{pointer}");
    }
}

#[test]
fn a_cluster_that_was_being_adopted_returns_with_its_voters_and_its_user() {
    let mut cluster = Strimzi::new();
    cluster.ask("confirm");
    let recovery = recovery::plan("my-cluster", "streams", &volumes(&cluster.namespace, "")).unwrap();
    let (mut namespace, mut kafka, mut pools) = restore(&recovery);
    for is_static in [true, false] {
        namespace.has_static_quorum = is_static;
        (0..4).for_each(|_| drop(namespace.converge(&mut kafka, &mut pools)));
        let config = namespace.world.named(ObjectKind::ConfigMap, "my-cluster-a-config").unwrap();
        assert_eq!(config.to_string().contains(VOTERS), is_static);
    }
    let pod = namespace.world.named(ObjectKind::Pod, "my-cluster-b-3").unwrap();
    assert_eq!(
        (state(kafka.status.json()).as_str(), &pod["spec"]["securityContext"]["runAsUser"]),
        ("Ready", &json!(1001))
    );
}

#[test]
fn a_pool_returns_with_its_gap() {
    let mut cluster = Strimzi::without_broker(4);
    cluster.finish();
    cluster.namespace.world.remove(&ObjectKind::PersistentVolumeClaim.named("data-my-cluster-b-4"));
    check(&cluster.namespace, &volumes(&cluster.namespace, ""));
}

/// Leaves only the claims.
fn delete_kafka(namespace: &mut Namespace) {
    let others = namespace.world.iter().map(|(key, _)| key.clone());
    for key in Vec::from_iter(others.filter(|key| key.kind != ObjectKind::PersistentVolumeClaim)) {
        namespace.world.remove(&key);
    }
}

#[test]
fn a_recreated_kafka_loses_the_settings_of_its_old_spec_and_keeps_an_administrators() {
    let (mut namespace, kafka) = built(&smallest());
    namespace.converge(&mut with(&kafka, "/kafka/config", json!({"log.retention.ms": 5000})), &mut []);
    namespace.dynamic.insert((None, "log.retention.bytes".to_owned()), "7".to_owned());
    delete_kafka(&mut namespace);
    namespace.converge(&mut again(&kafka), &mut []);
    assert_eq!(Vec::from_iter(namespace.dynamic.keys()), [&(None, "log.retention.bytes".to_owned())]);
}

#[test]
fn a_recreated_kafka_starts_with_the_retention_that_it_omits_unless_the_default_keeps_more() {
    let configured = |kafka: &Kafka, config: &Value| with(kafka, "/kafka/config", config.clone());
    for (key, old, new, is_kept) in [
        ("log.retention.ms", "-1", json!({}), true),
        ("log.retention.hours", "169", json!({}), true),
        ("log.retention.hours", "167", json!({}), false),
        ("log.retention.ms", "-1", json!({"log.retention.hours": 1}), false),
        ("log.cleanup.policy", "compact", json!({}), true),
        ("ottla.trash.retention.ms", "999999999", json!({}), true),
        ("offsets.retention.minutes", "99999", json!({}), true),
        ("num.partitions", "3", json!({}), false),
    ] {
        let (mut namespace, kafka) = built(&configured(&smallest(), &json!({key: old})));
        let line = format!("{key}={old}");
        let has_line = |plan: &Plan| {
            plan.objects
                .iter()
                .any(|one| one.key.kind == ObjectKind::ConfigMap && one.body["data"].to_string().contains(&line))
        };
        delete_kafka(&mut namespace);
        let mut kafka = configured(&again(&kafka), &new);
        assert!(namespace.converge(&mut kafka, &mut []).iter().all(|plan| has_line(plan) == is_kept), "{line}");
        assert_eq!(messages(kafka.status.json()).concat().contains(&line), is_kept, "{line}");

        // Once this resource has set the key, it can remove it, also for its successor.
        for config in [json!({key: old}), new] {
            kafka = configured(&kafka, &config);
            namespace.converge(&mut kafka, &mut []);
        }
        delete_kafka(&mut namespace);
        assert!(!has_line(&namespace.plan(&again(&kafka), &[])), "{line}");
    }
}

#[test]
fn claims_without_a_record_of_the_retention_keep_its_dynamic_value() {
    let (mut namespace, kafka) = built(&smallest());
    namespace.converge(&mut with(&kafka, "/kafka/config", json!({"log.retention.ms": -1})), &mut []);
    delete_kafka(&mut namespace);
    let key = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    namespace.act(&Action::Annotate { key, annotation: "ottla.io/retention", value: None });
    namespace.converge(&mut again(&kafka), &mut []);
    assert_eq!(namespace.dynamic[&(None, "log.retention.ms".to_owned())], "-1");
}
