//! Clusters with several nodes: node ids, founding, and added volumes.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::{Object, ObjectKind};
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::{Namespace, Sweep, again, built, built_of, messages, pool, pooled, smallest, state, with};

fn entry(namespace: &Namespace, config: &str, file: &str) -> String {
    namespace.world.named(ObjectKind::ConfigMap, config).unwrap()["data"][file].as_str().unwrap_or_default().to_owned()
}

fn pods(namespace: &Namespace) -> Vec<&str> {
    namespace.world.of_kind(ObjectKind::Pod).map(|(name, _)| name).collect()
}

#[test]
fn a_pool_that_grows_into_taken_ids_records_other_ids_first() {
    let mut pools = [pool("a", 3, &json!(["controller", "broker"])), pool("b", 3, &json!(["broker"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    assert_eq!(
        (&pools[0].status.json()["nodeIds"], &pools[1].status.json()["nodeIds"]),
        (&json!([0, 1, 2]), &json!([3, 4, 5]))
    );
    pools[0].spec.json_mut()["replicas"] = json!(5);
    pools[0].metadata.annotations = Some([("strimzi.io/next-node-ids".to_owned(), "[9]".to_owned())].into());
    let plan = namespace.plan(&kafka, &pools);
    let order: Vec<String> = plan.actions.iter().map(|action| action.target().to_string()).collect();
    assert_eq!(
        order,
        [
            "ConfigMap my-cluster-a-config",
            "ConfigMap my-cluster-b-config",
            "Secret my-cluster-a-node-certs",
            "Secret my-cluster-b-node-certs",
            "Secret my-cluster-cluster-operator-certs",
            "Secret my-cluster-a-node-passwords",
            "Secret my-cluster-a-node-keys",
            "Secret my-cluster-b-node-keys",
            "PodDisruptionBudget my-cluster-kafka",
            "StatefulSet my-cluster-a"
        ]
    );
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "Ready");
    assert_eq!(pools[0].status.json()["nodeIds"], json!([0, 1, 2, 9, 6]));
    let text = entry(&namespace, "my-cluster-a-config", "my-cluster-a-4.tls.properties");
    assert!(text.contains("node.id=6\n") && text.contains("log.dirs=/var/lib/kafka/data/kafka-log6\n"), "{text}");

    // The claims alone are enough to restore the ids.
    let keys: Vec<_> = namespace.world.iter().map(|(key, _)| key.clone()).collect();
    keys.iter()
        .filter(|key| key.kind != ObjectKind::PersistentVolumeClaim)
        .for_each(|key| drop(namespace.world.remove(key)));
    pools[0].metadata.annotations = None;
    let mut again = pooled();
    namespace.converge(&mut again, &mut pools);
    assert_eq!(pools[0].status.json()["nodeIds"], json!([0, 1, 2, 9, 6]));
    assert_eq!(again.status.json()["clusterId"], kafka.status.json()["clusterId"]);
    assert_eq!(entry(&namespace, "my-cluster-a-config", "quorum"), "--no-initial-controllers", "it has been founded");
}

#[test]
fn a_pool_without_resources_inherits_those_of_the_kafka() {
    let (inherited, own) = (json!({"limits": {"memory": "2Gi"}}), json!({"requests": {"cpu": "2"}}));
    let kafka = with(&pooled(), "/kafka/resources", inherited.clone());
    let mut pools = [pool("a", 1, &json!(["controller"])), pool("b", 1, &json!(["broker"]))];
    pools[1].spec.json_mut()["resources"] = own.clone();
    let plan = Namespace::default().plan(&kafka, &pools);
    for (name, expected) in [("my-cluster-a", inherited), ("my-cluster-b", own)] {
        let set = plan.objects.iter().find(|object| object.key == ObjectKind::StatefulSet.named(name)).unwrap();
        assert_eq!(set.body["spec"]["template"]["spec"]["containers"][0]["resources"], expected, "{name}");
    }
    let said = messages(&plan.status);
    assert!(!said.iter().any(|message| message.contains("spec.kafka.resources")), "{said:#?}");
}

#[test]
fn a_cluster_is_founded_once_and_by_one_controller() {
    let mut pools = [pool("a", 3, &json!(["controller"])), pool("b", 2, &json!(["broker"]))];
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    let quorum = |namespace: &Namespace| entry(namespace, "my-cluster-a-config", "quorum");
    namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "NotReady Creating", "{:#}", kafka.status.json());
    assert_eq!((quorum(&namespace).as_str(), pods(&namespace)), ("--standalone", vec!["my-cluster-a-0"]));
    assert_eq!(entry(&namespace, "my-cluster-b-config", "quorum"), "--no-initial-controllers");
    // The founder has formatted its disk. No other node starts before that is recorded.
    namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!((quorum(&namespace).as_str(), pods(&namespace).len()), ("--no-initial-controllers", 1));
    assert!(state(kafka.status.json()).starts_with("NotReady"), "{:#}", kafka.status.json());
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace).len()), ("Ready", 5));

    // Whatever is lost later, no controller may found another cluster, and no running node is stopped.
    for lost in [
        vec![ObjectKind::ConfigMap.named("my-cluster-a-config")],
        vec![ObjectKind::Pod.named("my-cluster-a-0"), ObjectKind::PersistentVolumeClaim.named("data-my-cluster-a-0")],
        vec![ObjectKind::StatefulSet.named("my-cluster-a"), ObjectKind::ConfigMap.named("my-cluster-a-config")],
    ] {
        lost.iter().for_each(|key| drop(namespace.world.remove(key).unwrap()));
        loop {
            let plan = namespace.reconcile(&mut kafka, &mut pools);
            assert_eq!(
                (quorum(&namespace).as_str(), pods(&namespace).len()),
                ("--no-initial-controllers", 5),
                "{lost:?}"
            );
            if plan.is_settled() {
                break;
            }
        }
    }
}

#[test]
fn the_only_controller_that_lost_its_disk_waits_for_an_annotation() {
    let (mut namespace, mut kafka) = built(&smallest());
    let quorum = |namespace: &Namespace| entry(namespace, "my-cluster-kafka-config", "quorum");
    let lose_disk = |namespace: &mut Namespace| {
        for key in [
            ObjectKind::Pod.named("my-cluster-kafka-0"),
            ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0"),
        ] {
            namespace.world.remove(&key).unwrap();
        }
        namespace.settle();
    };
    lose_disk(&mut namespace);
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(quorum(&namespace), "--no-initial-controllers");
    let is_told = |kafka: &Kafka, what: &str| {
        messages(kafka.status.json()).iter().any(|said| said.contains("ottla.io/found-anew") && said.contains(what))
    };
    assert!(is_told(&kafka, "set the annotation"), "{:#}", kafka.status.json());
    kafka.metadata.annotations = Some([("ottla.io/found-anew".to_owned(), "true".to_owned())].into());
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(quorum(&namespace), "--standalone");
    lose_disk(&mut namespace);
    namespace.converge(&mut kafka, &mut []);
    assert!(is_told(&kafka, "remove it"), "{:#}", kafka.status.json());
    kafka.metadata.annotations = None;
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(quorum(&namespace), "--no-initial-controllers");
    assert!(!is_told(&kafka, ""), "{:#}", kafka.status.json());
}

/// For example, the image cannot be pulled: the claim exists but was never written to.
#[test]
fn a_cluster_that_is_made_again_before_its_disk_was_formatted_is_founded() {
    let (mut namespace, mut kafka) = (Namespace::default(), smallest());
    namespace.is_without_image = true;
    for _ in 0..3 {
        namespace.reconcile(&mut kafka, &mut []);
    }
    let keys: Vec<_> = namespace.world.iter().map(|(key, _)| key.clone()).collect();
    keys.iter()
        .filter(|key| key.kind != ObjectKind::PersistentVolumeClaim)
        .for_each(|key| drop(namespace.world.remove(key)));
    let mut again = again(&kafka);
    for _ in 0..3 {
        namespace.reconcile(&mut again, &mut []);
        assert_eq!(entry(&namespace, "my-cluster-kafka-config", "quorum"), "--standalone");
    }
    namespace.is_without_image = false;
    namespace.world.remove(&ObjectKind::Pod.named("my-cluster-kafka-0")).unwrap();
    namespace.settle();
    namespace.converge(&mut again, &mut []);
    assert_eq!(entry(&namespace, "my-cluster-kafka-config", "quorum"), "--no-initial-controllers");
    assert_eq!(state(again.status.json()), "Ready");
}

/// Kubernetes deletes the old resource's objects in any order, but a claim only after the pod that uses it.
#[test]
fn a_claim_that_goes_with_a_deleted_cluster_says_nothing_about_the_next_one() {
    let storage = json!({"type": "persistent-claim", "size": "1Gi", "deleteClaim": true});
    let (start, kafka) = built(&with(&smallest(), "/kafka/storage", storage));
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    let pod = ObjectKind::Pod.named("my-cluster-kafka-0");
    let set = ObjectKind::StatefulSet.named("my-cluster-kafka");
    let config = ObjectKind::ConfigMap.named("my-cluster-kafka-config");
    for gone in [vec![], vec![&config], vec![&config, &set], vec![&set, &pod], vec![&config, &set, &pod, &claim]] {
        for passes_before in [0, 1] {
            let mut namespace = start.clone();
            let mut again = again(&kafka);
            let old_claim = namespace.world.get(&claim).unwrap().clone();
            // The operator may be faster than the garbage collector.
            (0..passes_before).for_each(|_| drop(namespace.reconcile(&mut again, &mut [])));
            gone.iter().for_each(|key| drop(namespace.world.remove(key)));
            if !gone.contains(&&claim) {
                let mut body = old_claim;
                body["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
                namespace.world.insert(Object { key: claim.clone(), body });
                // The old pod may be stopped, because its claim goes anyway.
                namespace.may_lose = true;
                namespace.reconcile(&mut again, &mut []);
                namespace.may_lose = false;
            }
            namespace.world.remove(&claim);
            namespace.world.remove(&pod);
            namespace.reconcile(&mut again, &mut []);
            let quorum = entry(&namespace, "my-cluster-kafka-config", "quorum");
            assert_eq!(quorum, "--standalone", "{gone:?} {passes_before}");
            namespace.converge(&mut again, &mut []);
            assert_eq!(entry(&namespace, "my-cluster-kafka-config", "quorum"), "--no-initial-controllers");
            let said = messages(again.status.json());
            assert!(state(again.status.json()) == "Ready" && said.is_empty(), "{gone:?} {passes_before}: {said:?}");
        }
    }
}

#[test]
fn an_ephemeral_controller_that_is_alone_founds_its_cluster_at_each_start() {
    let (namespace, _) = built(&with(&smallest(), "/kafka/storage", json!({"type": "ephemeral"})));
    assert_eq!(entry(&namespace, "my-cluster-kafka-config", "quorum"), "--standalone");
}

/// Their metadata log lives only in their pods.
#[test]
fn controllers_without_disks_found_their_cluster_anew_only_when_all_have_gone_at_once() {
    let mut pools = [pool("a", 3, &json!(["controller", "broker"]))];
    pools[0].spec.json_mut()["storage"] = json!({"type": "ephemeral"});
    let (mut namespace, mut kafka) = built_of(&mut pools);
    let quorum = |namespace: &Namespace| entry(namespace, "my-cluster-a-config", "quorum");
    let delete = |namespace: &mut Namespace, ordinals: &[usize]| {
        for ordinal in ordinals {
            namespace.world.remove(&ObjectKind::Pod.named(format!("my-cluster-a-{ordinal}"))).unwrap();
        }
        namespace.settle();
    };
    for gone in [&[0][..], &[1, 2], &[0, 1], &[2]] {
        delete(&mut namespace, gone);
        namespace.converge(&mut kafka, &mut pools);
        assert_eq!(quorum(&namespace), "--no-initial-controllers", "{gone:?}");
    }

    // The new pods are not ready, because there is no quorum to join.
    namespace.is_without_image = true;
    delete(&mut namespace, &[0, 1, 2]);
    namespace.is_without_image = false;
    let founder = ObjectKind::Pod.named("my-cluster-a-0");
    let before = namespace.world.get(&founder).unwrap()["metadata"]["uid"].clone();
    namespace.voters.clear();
    // The other pods would read the permission too, so they stop first.
    namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!((quorum(&namespace).as_str(), pods(&namespace).len()), ("--no-initial-controllers", 1));
    namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!(quorum(&namespace), "--standalone");
    namespace.reconcile(&mut kafka, &mut pools);
    assert_ne!(namespace.world.get(&founder).unwrap()["metadata"]["uid"], before, "it is made anew, and founds");
    namespace.reconcile(&mut kafka, &mut pools);
    assert_eq!(quorum(&namespace), "--no-initial-controllers");
}

/// The operator may crash after any step, and restarts without memory.
#[test]
fn a_crash_after_any_action_changes_nothing_for_several_nodes_either() {
    let of = |replicas: [i64; 2], volumes: &[i64]| {
        let mut pools =
            [pool("a", replicas[0], &json!(["controller", "broker"])), pool("b", replicas[1], &json!(["broker"]))];
        pools.iter_mut().for_each(|pool| pool.spec.json_mut()["storage"] = jbod(volumes));
        pools
    };
    let empty = Namespace::default();
    let mut pools = of([2, 2], &[0]);
    let (standing, kafka) = built_of(&mut pools);
    for (name, start, kafka, pools) in [
        ("a cluster is founded", empty, pooled(), of([2, 2], &[0])),
        ("a pool grows into taken ids", standing.clone(), kafka.clone(), of([3, 2], &[0])),
        ("a volume is added", standing, kafka, of([2, 2], &[0, 1])),
    ] {
        crate::support::crash_after_any_action(name, &start, &kafka, &pools);
    }
}

fn jbod(ids: &[i64]) -> Value {
    let volumes: Vec<Value> =
        ids.iter().map(|id| json!({"id": id, "type": "persistent-claim", "size": "1Gi"})).collect();
    json!({"type": "jbod", "volumes": volumes})
}

/// Returns the pods that have `count` data volumes.
fn with_volumes(namespace: &Namespace, count: usize) -> Vec<String> {
    let has = |pod: &Value| {
        let volumes = pod["spec"]["volumes"].as_array().unwrap().iter();
        volumes.filter(|volume| volume["persistentVolumeClaim"].is_object()).count() == count
    };
    namespace.world.of_kind(ObjectKind::Pod).filter(|(_, pod)| has(pod)).map(|(name, _)| name.to_owned()).collect()
}

/// The StatefulSet controller stops at the first pod without the new volume, and would not recreate an evicted pod
/// after it.
#[test]
fn while_a_volume_is_added_an_evicted_pod_always_comes_back() {
    let mut pools = [pool("a", 4, &json!(["controller", "broker"]))];
    pools[0].spec.json_mut()["storage"] = jbod(&[0]);
    let (mut namespace, mut kafka) = built_of(&mut pools);
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 1]);
    let mut sweep = Sweep::default();
    for pass in 0.. {
        for evicted in [None, Some(0), Some(1), Some(2), Some(3)] {
            let mut start = namespace.clone();
            if let Some(ordinal) = evicted {
                // It may be the one that is being restarted.
                start.world.remove(&ObjectKind::Pod.named(format!("my-cluster-a-{ordinal}")));
            }
            if let Some((end, _)) = sweep.finish(&start, &kafka, &pools) {
                assert_eq!(with_volumes(&end, 2).len(), 4, "{evicted:?} in pass {pass}");
                check_configurations(&end, &pools[0]);
            }
        }
        if namespace.reconcile(&mut kafka, &mut pools).is_settled() {
            break;
        }
    }
}

/// Asserts that each pod's configuration file exists and lists as many directories as the pod has claims.
fn check_configurations(namespace: &Namespace, pool: &KafkaNodePool) {
    for (name, pod) in namespace.world.of_kind(ObjectKind::Pod) {
        let file = pod["spec"]["containers"][0]["args"][1].as_str().unwrap();
        let file = file.strip_prefix("/etc/ottla/").unwrap().replace("$(POD_NAME)", name);
        let text = entry(namespace, &format!("my-cluster-{}-config", pool.name()), &file);
        let directories = text.lines().find_map(|line| line.strip_prefix("log.dirs=")).unwrap_or_default();
        let volumes = pod["spec"]["volumes"].as_array().unwrap().iter();
        let claims = volumes.filter(|volume| volume["persistentVolumeClaim"].is_object()).count();
        assert_eq!(directories.split(',').count(), claims, "{name} reads {file}: {text}");
    }
}

#[test]
fn groups_depend_on_no_single_broker_once_a_cluster_has_grown() {
    let mut pools = [pool("a", 1, &json!(["controller", "broker"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    let ids = |ids: &[i32]| ids.iter().copied().map(NodeId).collect::<Vec<_>>();
    let partition = |name: &str| ObservedPartition {
        name: name.to_owned(),
        replicas: ids(&[0]),
        in_sync: ids(&[0]),
        in_sync_min: 1,
    };
    namespace.partitions =
        ["__consumer_offsets-0", "__consumer_offsets-1", "__consumer_offsets-2", "orders-0"].map(partition).into();
    pools[0].spec.json_mut()["replicas"] = json!(3);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    let sorted = |mut ids: Vec<NodeId>| {
        ids.sort();
        ids
    };
    let (offsets, all) = (&namespace.partitions[..3], ids(&[0, 1, 2]));
    assert!(offsets.iter().all(|partition| sorted(partition.replicas.clone()) == all), "{offsets:?}");
    assert_eq!(sorted(offsets.iter().map(|partition| partition.replicas[0]).collect()), all, "each broker leads one");
    assert_eq!(namespace.partitions[3].replicas, ids(&[0]), "topics are their owners' matter");
    assert!(namespace.plan(&kafka, &pools).is_settled());
}

#[test]
fn a_claim_left_by_manual_scaling_causes_no_duplicate_id() {
    let roles = json!(["controller", "broker"]);
    let mut pools = [pool("a", 3, &roles), pool("b", 3, &roles)];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    let claim = |name: &str| ObjectKind::PersistentVolumeClaim.named(name);
    let mut body = namespace.world.get(&claim("data-my-cluster-a-0")).unwrap().clone();
    body["metadata"]["name"] = json!("data-my-cluster-a-3");
    body["metadata"]["annotations"] = json!({});
    namespace.world.insert(Object { key: claim("data-my-cluster-a-3"), body });
    pools[0].spec.json_mut()["replicas"] = json!(4);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(
        (&pools[0].status.json()["nodeIds"], &pools[1].status.json()["nodeIds"]),
        (&json!([0, 1, 2, 6]), &json!([3, 4, 5]))
    );
}
