//! Clusters that get more nodes: which quorum the new nodes join, and what must not be lost on the way.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_model::view::Meta;
use ottla_plan::question::ObservedPartition;
use ottla_plan::{Action, plan_kafka};
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::{Namespace, built, built_of, messages, pool, pooled, smallest, state, with};

fn quorum(namespace: &Namespace, pool: &str) -> Value {
    let config = namespace.world.named(ObjectKind::ConfigMap, &format!("my-cluster-{pool}-config"));
    config.unwrap()["data"]["quorum"].clone()
}

#[test]
fn a_pool_that_is_added_later_founds_no_second_cluster() {
    for storage in [json!({"type": "ephemeral"}), json!({"type": "persistent-claim", "size": "1Gi"})] {
        let mut first = pool("b", 1, &json!(["controller", "broker"]));
        first.spec.json_mut()["storage"] = storage.clone();
        let (mut namespace, mut kafka) = built_of(&mut [first.clone()]);
        let mut second = pool("a", 2, &json!(["controller"]));
        second.spec.json_mut()["storage"] = storage;
        let mut pools = [second, first];
        for _ in 0..10 {
            namespace.reconcile(&mut kafka, &mut pools);
            assert_eq!(quorum(&namespace, "a"), "--no-initial-controllers");
        }
        assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    }
}

/// Returns a pool of nodes with both roles.
fn dual(name: &str, replicas: i64, is_ephemeral: bool) -> KafkaNodePool {
    let mut pool = pool(name, replicas, &json!(["controller", "broker"]));
    if is_ephemeral {
        pool.spec.json_mut()["storage"] = json!({"type": "ephemeral"});
    }
    pool
}

#[test]
fn a_pool_that_replaces_an_ephemeral_one_founds_no_second_cluster() {
    for (before, after, is_ephemeral) in [(1, 1, true), (1, 3, true), (3, 1, true), (3, 3, true), (1, 1, false)] {
        let what = format!("{before} nodes are replaced by {after}, ephemeral: {is_ephemeral}");
        let (mut namespace, mut kafka) = built_of(&mut [dual("old", before, true)]);
        let mut pools = [dual("new", after, is_ephemeral)];
        while namespace.world.of_kind(ObjectKind::Pod).any(|(name, _)| name.contains("-old-")) {
            assert!(!namespace.reconcile(&mut kafka, &mut pools).is_settled(), "{what}");
            assert_eq!(quorum(&namespace, "new"), "--no-initial-controllers", "{what}");
        }
        namespace.converge(&mut kafka, &mut pools);
        assert_eq!((state(kafka.status.json()).as_str(), namespace.voters.len()), ("Ready", after as usize), "{what}");
        assert!(!messages(kafka.status.json()).concat().contains("metadata"), "{what}: {:#}", kafka.status.json());
    }
}

/// Its StatefulSet may recreate its pod at any time, with an empty disk.
#[test]
fn a_single_ephemeral_controller_may_not_found_again_once_another_pool_joins_it() {
    for is_ephemeral in [true, false] {
        let (mut namespace, mut kafka) = built_of(&mut [dual("old", 1, true)]);
        let mut pools = [dual("new", 3, is_ephemeral)];
        let has_joined = |namespace: &Namespace| 1 < namespace.world.of_kind(ObjectKind::Pod).count();
        namespace.refused.insert(ObjectKind::ConfigMap.named("my-cluster-old-config"), "forbidden".to_owned());
        for _ in 0..2 {
            namespace.reconcile(&mut kafka, &mut pools);
            assert!(!has_joined(&namespace), "ephemeral: {is_ephemeral}");
        }
        namespace.refused.clear();
        for _ in 0..2 {
            namespace.reconcile(&mut kafka, &mut pools);
            assert_eq!([quorum(&namespace, "old"), quorum(&namespace, "new")], ["--no-initial-controllers"; 2]);
        }
        assert!(has_joined(&namespace), "ephemeral: {is_ephemeral}");
    }
}

#[test]
fn ephemeral_brokers_are_replaced_only_when_the_metadata_log_is_lost() {
    let mut pools = [dual("a", 1, true), dual("b", 1, true)];
    pools[1].spec.json_mut()["roles"] = json!(["broker"]);
    let (mut namespace, mut kafka) = built_of(&mut pools);
    let pod = ObjectKind::Pod.named("my-cluster-b-1");
    let broker = |namespace: &Namespace| namespace.world.get(&pod).unwrap()["metadata"]["uid"].clone();
    for (controllers, lost, is_replaced) in [(1, 1, true), (3, 1, false), (3, 3, true), (1, 0, false)] {
        let before = broker(&namespace);
        pools[0].spec.json_mut()["replicas"] = json!(controllers);
        namespace.converge(&mut kafka, &mut pools);
        for ordinal in 0..lost {
            namespace.world.remove(&ObjectKind::Pod.named(format!("my-cluster-a-{ordinal}"))).unwrap();
        }
        // The new pods are not ready before the operator has seen them.
        namespace.is_without_image = true;
        namespace.settle();
        namespace.is_without_image = false;
        if lost == 3 {
            // The metadata is lost, and all controllers but the founder stop first.
            namespace.voters.clear();
            namespace.partitions.clear();
            namespace.reconcile(&mut kafka, &mut pools);
        }
        namespace.reconcile(&mut kafka, &mut pools);
        assert_eq!(broker(&namespace) != before, is_replaced, "{lost} of {controllers} controllers are lost");
        for ordinal in 0..lost {
            namespace.world.remove(&ObjectKind::Pod.named(format!("my-cluster-a-{ordinal}")));
        }
        namespace.settle();
    }
}

#[test]
fn a_scale_up_does_not_hide_the_loss_of_the_only_ephemeral_controller() {
    let mut pools = [dual("a", 1, true), dual("b", 1, true)];
    pools[1].spec.json_mut()["roles"] = json!(["broker"]);
    let (start, kafka) = built_of(&mut pools);
    pools[0].spec.json_mut()["replicas"] = json!(3);
    let broker = |namespace: &Namespace| {
        namespace.world.named(ObjectKind::Pod, "my-cluster-b-1").unwrap()["metadata"]["uid"].clone()
    };
    for is_lost in [true, false] {
        let (mut namespace, mut kafka) = (start.clone(), kafka.clone());
        if is_lost {
            // The new pod founds a new log before the operator sees either change.
            namespace.world.remove(&ObjectKind::Pod.named("my-cluster-a-0")).unwrap();
            namespace.settle();
        }
        namespace.converge(&mut kafka, &mut pools);
        assert_eq!((broker(&namespace) != broker(&start), state(kafka.status.json()).as_str()), (is_lost, "Ready"));
    }
}

#[test]
fn a_pool_that_never_started_is_replaced_by_one_that_founds_the_cluster() {
    let (mut namespace, mut kafka) = (Namespace::default(), pooled());
    namespace.is_without_image = true;
    namespace.reconcile(&mut kafka, &mut [dual("old", 1, true)]);
    namespace.reconcile(&mut kafka, &mut [dual("new", 1, true)]);
    assert_eq!(quorum(&namespace, "new"), "--standalone");
}

#[test]
fn a_pool_with_claims_is_not_replaced_by_an_ephemeral_one() {
    let (namespace, kafka) = built_of(&mut [dual("old", 1, false)]);
    for replicas in [1, 3] {
        let plan = namespace.plan(&kafka, &[dual("new", replicas, true)]);
        assert_eq!((state(&plan.status).as_str(), plan.actions.len()), ("NotReady InvalidResourceException", 0));
        assert!(messages(&plan.status)[0].contains("cannot take its place"), "{:#}", plan.status);
    }
}

#[test]
fn a_scale_up_restarts_no_node() {
    let (mut namespace, kafka) = built(&smallest());
    let mut kafka = with(&kafka, "/kafka/replicas", json!(3));
    let plans = namespace.converge(&mut kafka, &mut []);
    let restarts = plans.iter().flat_map(|plan| &plan.actions);
    assert_eq!(restarts.filter(|action| matches!(action, Action::RestartPod { .. })).count(), 0);
}

#[test]
fn ephemeral_controllers_are_refused_with_persistent_brokers() {
    let mut pools = [pool("a", 1, &json!(["controller"])), pool("b", 1, &json!(["broker"]))];
    pools[0].spec.json_mut()["storage"] = json!({"type": "ephemeral"});
    let plan = Namespace::default().plan(&pooled(), &pools);
    assert_eq!(state(&plan.status), "NotReady InvalidResourceException");
    assert!(messages(&plan.status)[0].contains("every controller"), "{:#}", plan.status);
}

#[test]
fn the_offsets_of_groups_are_not_copied_to_brokers_that_are_leaving() {
    let roles = json!(["controller", "broker"]);
    let mut both = [pool("new", 3, &roles), pool("old", 2, &roles)];
    let (mut namespace, mut kafka) = built_of(&mut both[1..]);
    let replicas = vec![NodeId(0)];
    let name = "__consumer_offsets-0".to_owned();
    namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    let mut plans = vec![namespace.reconcile(&mut kafka, &mut both)];
    plans.extend(namespace.converge(&mut kafka, &mut both[..1]));
    let copied = plans.iter().flat_map(|plan| &plan.actions).filter_map(|action| match action {
        Action::Replicate { partitions, .. } => Some(partitions.values().flatten().copied()),
        _ => None,
    });
    assert!(!copied.flatten().any(|broker| broker == NodeId(1)));
    assert_eq!((state(kafka.status.json()).as_str(), namespace.partitions[0].replicas.len()), ("Ready", 3));
}

/// Scales a cluster without pools, and returns all actions on the way.
fn scale(namespace: &mut Namespace, kafka: &mut Kafka, replicas: usize) -> Vec<Action> {
    *kafka = with(kafka, "/kafka/replicas", json!(replicas));
    namespace.converge(kafka, &mut []).into_iter().flat_map(|plan| plan.actions).collect()
}

#[test]
fn internal_topics_that_are_missing_after_a_scale_down_are_created_without_a_restart() {
    let kafka = with(&smallest(), "/kafka/config", json!({"transaction.state.log.num.partitions": 7}));
    let (mut namespace, mut kafka) = built(&with(&kafka, "/kafka/replicas", json!(3)));
    let actions = scale(&mut namespace, &mut kafka, 1);
    assert!(!actions.iter().any(|action| matches!(action, Action::RestartPod { .. })));
    let created = actions.iter().filter_map(|action| match action {
        Action::CreateTopic { name, partitions, replicas, config, .. } => {
            Some(json!([name, partitions, replicas, config]))
        }
        _ => None,
    });
    let offsets = json!({"cleanup.policy": "compact", "compression.type": "producer", "segment.bytes": "104857600"});
    let transactions = json!({
        "cleanup.policy": "compact",
        "compression.type": "uncompressed",
        "min.insync.replicas": "1",
        "segment.bytes": "104857600",
        "unclean.leader.election.enable": "false",
    });
    let share = json!({
        "cleanup.policy": "delete",
        "compression.type": "producer",
        "min.insync.replicas": "1",
        "retention.bytes": "-1",
        "retention.ms": "-1",
        "segment.bytes": "104857600",
    });
    let expected = [
        json!(["__consumer_offsets", 50, 1, offsets]),
        json!(["__transaction_state", 7, 1, transactions]),
        json!(["__share_group_state", 50, 1, share]),
    ];
    assert_eq!(created.collect::<Vec<_>>(), expected);
}

#[test]
fn a_cluster_that_has_grown_without_transactions_stops_asking_for_their_topic() {
    let (mut namespace, mut kafka) = built(&smallest());
    scale(&mut namespace, &mut kafka, 3);
    let plan = plan_kafka(&kafka, &[], &namespace.world, &namespace.settings, namespace.now());
    let is_routine = matches!(plan.questions[..], [ottla_plan::Question::Members(_), ottla_plan::Question::Health(_)]);
    assert!(is_routine, "{:?}", plan.questions);
    assert_eq!(namespace.partitions.iter().map(|partition| partition.replicas.len()).collect::<Vec<_>>(), [3, 3, 3]);
}

#[test]
fn too_many_replicas_for_share_groups_are_a_warning() {
    let config = json!({"share.coordinator.state.topic.replication.factor": 3});
    let (_, kafka) = built(&with(&smallest(), "/kafka/config", config));
    assert_eq!(state(kafka.status.json()), "Ready");
    assert!(kafka.status.json().to_string().contains("is 3, and the cluster has 1 broker(s)"));
}

#[test]
fn the_states_of_transactions_and_share_groups_need_two_replicas_in_sync_whenever_they_can_spare_one() {
    ["__transaction_state-0", "__share_group_state-0"].into_iter().for_each(assert_follows_the_brokers);
}

fn assert_follows_the_brokers(partition: &str) {
    let (mut namespace, mut kafka) = built(&smallest());
    let (name, replicas) = (partition.to_owned(), vec![NodeId(0)]);
    namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    for (brokers, minimum) in [(3, 2), (2, 1), (3, 2), (1, 1), (2, 1)] {
        scale(&mut namespace, &mut kafka, brokers);
        let partition = &namespace.partitions[0];
        assert_eq!((partition.replicas.len(), partition.in_sync_min), (brokers, minimum));
    }
}

#[test]
fn a_rejected_change_to_an_internal_topic_delays_restarts_only_for_a_while() {
    let (mut namespace, kafka) = built(&smallest());
    let (name, replicas) = ("__consumer_offsets-0".to_owned(), vec![NodeId(0)]);
    namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    namespace.rejects_moves = true;
    let mut kafka = with(&kafka, "/kafka/replicas", json!(3));
    (0..5).for_each(|_| drop(namespace.reconcile(&mut kafka, &mut [])));
    let ready = json!({"type": "Ready", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"});
    namespace.set_status(ObjectKind::Pod.named("my-cluster-kafka-2"), json!({"conditions": [ready]}));
    let (key, annotation) = (ObjectKind::Pod.named("my-cluster-kafka-0"), ottla_model::names::MANUAL_ROLLING_UPDATE);
    namespace.act(&Action::Annotate { key: key.clone(), annotation, value: Some("true".to_owned()) });
    for (clock, is_restarted) in [(0, false), (300_000, true)] {
        namespace.clock = clock;
        let plan = namespace.reconcile(&mut kafka, &mut []);
        assert!(plan.actions.iter().any(|action| matches!(action, Action::Replicate { .. })), "{plan}");
        assert_eq!(!Meta::of(namespace.world.get(&key).unwrap()).requests_restart(), is_restarted, "{plan}");
    }
}
