//! Removing nodes: their replicas and votes move first, even if the operator is interrupted or the user reverts the
//! change. The simulated namespace panics if a pod with a replica or a vote is removed for good.

mod broker_role;
mod named;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_model::view::Meta;
use ottla_plan::Action;
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::{Namespace, Sweep, built_of, messages, pool, pooled, state};

fn partition(name: &str, replicas: &[i32]) -> ObservedPartition {
    let replicas: Vec<NodeId> = replicas.iter().copied().map(NodeId).collect();
    ObservedPartition { name: name.to_owned(), in_sync: replicas.clone(), replicas, in_sync_min: 1 }
}

/// Returns a cluster of one pool whose nodes are brokers and controllers.
fn mixed(replicas: i64) -> (Namespace, Kafka, [KafkaNodePool; 1]) {
    let mut pools = [pool("a", replicas, &json!(["controller", "broker"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    for number in 0..replicas {
        let (node, next) = (i32::try_from(number).unwrap(), i32::try_from((number + 1) % replicas).unwrap());
        namespace.partitions.push(partition(&format!("single-{number}"), &[node]));
        if node != next {
            namespace.partitions.push(partition(&format!("__consumer_offsets-{number}"), &[node, next]));
        }
    }
    (namespace, kafka, pools)
}

fn pods(namespace: &Namespace) -> Vec<&str> {
    namespace.world.of_kind(ObjectKind::Pod).map(|(name, _)| name).collect()
}

#[test]
fn nodes_are_emptied_lose_their_vote_stop_and_are_forgotten() {
    let (mut namespace, mut kafka, mut pools) = mixed(3);
    pools[0].spec.json_mut()["replicas"] = json!(1);
    let plans = namespace.converge(&mut kafka, &mut pools);
    let actions: Vec<String> = plans.iter().flat_map(|plan| &plan.actions).map(ToString::to_string).collect();
    let of_nodes = actions.iter().filter(|action| !action.starts_with("update"));
    insta::assert_snapshot!(of_nodes.cloned().collect::<Vec<_>>().join("\n"));
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace)), ("Ready", vec!["my-cluster-a-0"]));
    assert_eq!((namespace.brokers.len(), namespace.voters.len()), (1, 1));
    assert_eq!(
        (&pools[0].status.json()["nodeIds"], &kafka.status.json()["readyBrokers"]),
        (&json!([0]), &json!("1/1"))
    );
    let claims = namespace.world.of_kind(ObjectKind::PersistentVolumeClaim).count();
    assert_eq!(claims, 3, "a claim outlives its node unless it is told not to");

    // The nodes come back with their ids and disks. The cluster stays ready in the meantime.
    pools[0].spec.json_mut()["replicas"] = json!(3);
    let (mut growing, mut reported) = (namespace.clone(), kafka.clone());
    growing.is_without_image = true;
    (0..2).for_each(|_| drop(growing.reconcile(&mut reported, &mut pools)));
    assert_eq!(
        (state(reported.status.json()).as_str(), &reported.status.json()["phase"]),
        ("Ready", &json!("Updating"))
    );
    let scaling = &reported.status.json()["conditions"][1];
    assert_eq!((&scaling["type"], &scaling["reason"]), (&json!("Scaling"), &json!("NodesJoining")));
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!((state(kafka.status.json()).as_str(), &pools[0].status.json()["nodeIds"]), ("Ready", &json!([0, 1, 2])));
}

#[test]
fn a_node_stays_while_its_replicas_have_nowhere_to_go() {
    let (mut namespace, mut kafka, mut pools) = mixed(3);
    namespace.partitions.push(partition("orders-0", &[0, 1, 2]));
    pools[0].spec.json_mut()["replicas"] = json!(2);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace).len()), ("Ready", 3));
    assert_eq!(
        messages(kafka.status.json()).last().map(String::as_str).unwrap(),
        "node my-cluster-a-2 is not removed: partition orders-0 has more replicas than brokers would be left (2). Keep the node, \
         or give the topic fewer replicas. The annotation strimzi.io/skip-broker-scaledown-check: \"true\" removes the node at once. \
         Partitions that no other broker has are lost then"
    );
    kafka.metadata.annotations =
        Some([("strimzi.io/skip-broker-scaledown-check".to_owned(), "true".to_owned())].into());
    namespace.may_lose = true;
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace).len()), ("Ready", 2));
    assert_eq!(namespace.voters.len(), 2, "a vote is handed back whatever becomes of the data");
}

/// Deletes a StatefulSet and leaves its pods.
fn leave_alone(namespace: &mut Namespace, set: &str) {
    let key = ObjectKind::StatefulSet.named(set);
    let uid = Meta::of(namespace.world.get(&key).unwrap()).uid().to_owned();
    namespace.act(&Action::Replace { key, uid, because: String::new() });
}

#[test]
fn a_pool_leaves_even_without_its_stateful_set() {
    let mut both = [pool("new", 3, &json!(["controller", "broker"])), pool("old", 2, &json!(["controller", "broker"]))];
    let (mut namespace, mut kafka) = built_of(&mut both);
    namespace.partitions.push(partition("orders-0", &[3]));
    leave_alone(&mut namespace, "my-cluster-old");
    namespace.converge(&mut kafka, &mut both[..1]);
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace).len()), ("Ready", 3));
    assert_eq!((namespace.brokers.len(), namespace.voters.len()), (3, 3));
}

#[test]
fn nodes_keep_the_controller_role() {
    let (mut namespace, mut kafka, mut pools) = mixed(3);
    let before = crate::support::shown(&namespace.world);
    let more = pool("b", 1, &json!(["controller", "broker"]));
    pools[0].spec.json_mut()["roles"] = json!(["broker"]);
    let mut both = [pools[0].clone(), more];
    let status = &namespace.plan(&kafka, &both).pool_statuses["a"];
    assert!(messages(status)[0].starts_with("spec.roles of KafkaNodePool a lacks controller, which its nodes keep"));
    assert_eq!(status["roles"], json!(["controller", "broker"]));
    pools[0].spec.json_mut()["roles"] = json!(["controller", "broker"]);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(crate::support::shown(&namespace.world), before);

    // The roles also stay while the StatefulSet is being recreated, as for a new volume.
    leave_alone(&mut namespace, "my-cluster-a");
    both[0].spec.json_mut()["roles"] = json!(["controller"]);
    assert_eq!(namespace.plan(&kafka, &both).pool_statuses["a"]["roles"], json!(["controller", "broker"]));
    both[0].spec.json_mut()["roles"] = json!(["broker"]);
    namespace.converge(&mut kafka, &mut both);
    assert_eq!(both[0].status.json()["roles"], json!(["controller", "broker"]));
    assert_eq!(pods(&namespace).len(), 4);
}

#[test]
fn no_node_is_removed_while_brokers_do_not_answer() {
    let (mut namespace, mut kafka, mut pools) = mixed(3);
    pools[0].spec.json_mut()["replicas"] = json!(1);
    namespace.silence = Some("they sleep".to_owned());
    for _ in 0..3 {
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        assert!(plan.again_at.is_some() && !plan.is_settled());
        assert_eq!((pods(&namespace).len(), namespace.voters.len()), (3, 3));
    }
}

#[test]
fn a_pod_that_was_stopped_is_not_started_again_because_brokers_are_silent() {
    let (mut namespace, mut kafka, mut pools) = mixed(3);
    pools[0].spec.json_mut()["replicas"] = json!(1);
    let mut sweep = Sweep::default();
    for passes in 0..8 {
        let (mut silent, mut reported, mut its_pools) = (namespace.clone(), kafka.clone(), pools.clone());
        silent.silence = Some("they sleep".to_owned());
        (0..3).for_each(|_| drop(silent.reconcile(&mut reported, &mut its_pools)));
        assert_eq!(pods(&silent), pods(&namespace), "after {passes} passes");
        silent.silence = None;
        if let Some((end, kafka)) = sweep.finish(&silent, &reported, &its_pools) {
            assert_eq!((state(kafka.status.json()).as_str(), pods(&end).len()), ("Ready", 1), "after {passes} passes");
        }
        namespace.reconcile(&mut kafka, &mut pools);
    }
}

/// Users replace a pool in this way to change its disks or roles.
#[test]
fn the_nodes_of_a_deleted_pool_hand_everything_on() {
    for delete_claim in [false, true] {
        let storage = json!({"type": "persistent-claim", "size": "1Gi", "deleteClaim": delete_claim});
        let mut old = pool("old", 1, &json!(["controller", "broker"]));
        old.spec.json_mut()["storage"] = storage;
        let (mut namespace, mut kafka) = built_of(&mut [old.clone()]);
        namespace.partitions.push(partition("orders-0", &[0]));
        let new = pool("new", 3, &json!(["controller", "broker"]));
        // The new pool may be added before the old one is deleted, or at the same time.
        let mut both = [old, new.clone()];
        namespace.clone().converge(&mut kafka.clone(), &mut both);
        let mut pools = [new];
        let plans = namespace.converge(&mut kafka, &mut pools);
        let restarts = plans.iter().flat_map(|plan| &plan.actions);
        assert_eq!(restarts.filter(|action| matches!(action, Action::RestartPod { .. })).count(), 0);
        assert_eq!(
            (state(kafka.status.json()).as_str(), pods(&namespace).len()),
            ("Ready", 3),
            "{:#}",
            kafka.status.json()
        );
        assert_eq!(namespace.voters.keys().copied().collect::<Vec<_>>(), [1, 2, 3].map(NodeId));
        let of_old =
            namespace.world.iter().map(|(key, _)| key.to_string()).filter(|key| key.contains("my-cluster-old"));
        let claim = "PersistentVolumeClaim data-my-cluster-old-0".to_owned();
        assert_eq!(of_old.collect::<Vec<_>>(), if delete_claim { vec![] } else { vec![claim] });
    }
}

/// The replica count changes again after any number of passes.
#[test]
fn scaling_again_at_any_point_loses_nothing() {
    for [before, then, last] in [[3, 1, 3], [3, 1, 2], [3, 2, 1], [1, 3, 1], [2, 1, 2], [2, 3, 2]] {
        let (mut namespace, mut kafka, mut pools) = mixed(before);
        let mut sweep = Sweep::default();
        for passes in 0..12 {
            pools[0].spec.json_mut()["replicas"] = json!(last);
            if let Some((end, kafka)) = sweep.finish(&namespace, &kafka, &pools) {
                let what = format!("{before} to {then} to {last} after {passes} passes");
                assert_eq!((state(kafka.status.json()).as_str(), pods(&end).len()), ("Ready", last as usize), "{what}");
                assert_eq!(end.brokers.len(), last as usize, "{what}");
            }
            pools[0].spec.json_mut()["replicas"] = json!(then);
            namespace.reconcile(&mut kafka, &mut pools);
        }
    }
}

#[test]
fn a_crash_after_any_action_changes_nothing_for_leaving_nodes() {
    let (shrinking, kafka, pools) = mixed(3);
    let mut fewer = pools.to_vec();
    fewer[0].spec.json_mut()["replicas"] = json!(1);
    let mut both = vec![pools[0].clone(), pool("b", 2, &json!(["broker"]))];
    let (mut standing, mut of_both) = (Namespace::default(), pooled());
    standing.converge(&mut of_both, &mut both);
    standing.partitions = vec![partition("orders-0", &[3, 0]), partition("orders-1", &[4, 3])];
    for (name, start, kafka, pools) in
        [("a pool shrinks", shrinking, kafka, fewer), ("a pool is deleted", standing, of_both, pools.to_vec())]
    {
        crate::support::crash_after_any_action(name, &start, &kafka, &pools);
    }
}

#[test]
fn a_forced_scale_down_keeps_the_quorum() {
    let (mut namespace, mut kafka, mut pools) = mixed(5);
    pools[0].spec.json_mut()["replicas"] = json!(2);
    let forced = [("strimzi.io/skip-broker-scaledown-check".to_owned(), "true".to_owned())];
    kafka.metadata.annotations = Some(forced.into());
    namespace.may_lose = true;
    namespace.reconcile(&mut kafka, &mut pools);
    let before = (pods(&namespace).len(), namespace.voters.len());
    namespace.silence = Some("they elect a controller".to_owned());
    (0..3).for_each(|_| drop(namespace.reconcile(&mut kafka, &mut pools)));
    assert_eq!((pods(&namespace).len(), namespace.voters.len()), before);
    namespace.silence = None;
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!((state(kafka.status.json()).as_str(), pods(&namespace).len(), namespace.voters.len()), ("Ready", 2, 2));
}

#[test]
fn replicas_that_a_forced_scale_down_left_behind_block_no_restart() {
    let (mut namespace, kafka, pools) = mixed(2);
    namespace.partitions = vec![ObservedPartition {
        in_sync: vec![NodeId(0), NodeId(1)],
        in_sync_min: 2,
        ..partition("__transaction_state-0", &[0, 1, 2])
    }];
    let (key, annotation) = (ObjectKind::Pod.named("my-cluster-a-1"), ottla_model::names::MANUAL_ROLLING_UPDATE);
    namespace.act(&Action::Annotate { key, annotation, value: Some("true".to_owned()) });
    let plan = namespace.plan(&kafka, &pools);
    assert!(matches!(plan.actions.as_slice(), [Action::RestartPod { .. }]), "{plan}");
}

#[test]
fn a_controller_votes_until_its_pod_can_stop() {
    let (mut namespace, mut kafka, mut pools) = mixed(5);
    namespace.partitions.push(partition("orders-0", &[0, 1, 2, 4]));
    pools[0].spec.json_mut()["replicas"] = json!(3);
    let plans = namespace.converge(&mut kafka, &mut pools);
    let mut actions = plans.iter().flat_map(|plan| &plan.actions);
    assert!(!actions.any(|action| matches!(action, Action::RemoveVoter { .. })), "node 3 cannot stop before node 4");
    assert_eq!((pods(&namespace).len(), namespace.voters.len()), (5, 5));
}

#[test]
fn only_the_claims_of_a_node_go_with_it_and_until_then_it_is_remembered() {
    let with_claims = |name: &str| {
        let mut pool = pool(name, 2, &json!(["broker"]));
        pool.spec.json_mut()["storage"] = json!({"type": "persistent-claim", "size": "1Gi", "deleteClaim": true});
        pool
    };
    let mut pools = [with_claims("b"), pool("c", 1, &json!(["controller"])), with_claims("my-cluster-b")];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    pools[0].spec.json_mut()["replicas"] = json!(1);
    let refused = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-b-1");
    namespace.refused.insert(refused, "you may not".to_owned());
    (0..6).for_each(|_| drop(namespace.reconcile(&mut kafka, &mut pools)));
    assert!(namespace.brokers.contains_key(&NodeId(1)), "its claim is there still");
    namespace.refused.clear();
    namespace.converge(&mut kafka, &mut pools);
    let claims = namespace.world.of_kind(ObjectKind::PersistentVolumeClaim).map(|(name, _)| name);
    let expected = [
        "data-my-cluster-b-0",
        "data-my-cluster-c-2",
        "data-my-cluster-my-cluster-b-3",
        "data-my-cluster-my-cluster-b-4",
    ];
    assert_eq!(claims.collect::<Vec<_>>(), expected);
}

#[test]
fn maintenance_spares_the_nodes_of_a_deleted_pool_as_long_as_they_are_needed() {
    let mut both = [pool("new", 3, &json!(["controller", "broker"])), pool("old", 3, &json!(["controller", "broker"]))];
    let (mut namespace, mut kafka) = built_of(&mut both);
    namespace.partitions.push(partition("orders-0", &[3, 4, 5]));
    namespace.reconcile(&mut kafka, &mut both[..1]);
    let least = |namespace: &Namespace| {
        let budget = namespace.world.named(ObjectKind::PodDisruptionBudget, "my-cluster-kafka").unwrap();
        budget["spec"]["minAvailable"].clone()
    };
    assert_eq!((least(&namespace), &kafka.status.json()["readyBrokers"]), (json!(5), &json!("6/6")));
    namespace.converge(&mut kafka, &mut both[..1]);
    assert_eq!((least(&namespace), &kafka.status.json()["readyBrokers"]), (json!(2), &json!("3/3")));
}

#[test]
fn a_forced_scale_down_leaves_no_internal_replica_on_a_removed_broker() {
    let (mut namespace, mut kafka, mut pools) = mixed(3);
    namespace.partitions = vec![ObservedPartition { in_sync_min: 2, ..partition("__transaction_state-0", &[0, 1, 2]) }];
    pools[0].spec.json_mut()["replicas"] = json!(1);
    kafka.metadata.annotations =
        Some([("strimzi.io/skip-broker-scaledown-check".to_owned(), "true".to_owned())].into());
    namespace.may_lose = true;
    namespace.converge(&mut kafka, &mut pools);
    let found = &namespace.partitions[0];
    assert_eq!((found.replicas.as_slice(), found.in_sync_min), ([NodeId(0)].as_slice(), 1));
}

#[test]
fn a_node_that_was_forced_out_is_unregistered_only_once_brokers_answer() {
    let mut pools = [pool("b", 2, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    pools[0].spec.json_mut()["replicas"] = json!(1);
    kafka.metadata.annotations =
        Some([("strimzi.io/skip-broker-scaledown-check".to_owned(), "true".to_owned())].into());
    namespace.may_lose = true;
    namespace.silence = Some("they sleep".to_owned());
    for _ in 0..4 {
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        assert!(!plan.actions.iter().any(|action| matches!(action, Action::Unregister { .. })), "{plan}");
    }
    assert_eq!(pods(&namespace).len(), 2);
    namespace.silence = None;
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(namespace.brokers.len(), 1);
}

#[test]
fn a_broker_is_cordoned_before_it_stops_and_its_id_is_usable_again() {
    let broker = |name: &str, replicas| {
        let mut pool = pool(name, replicas, &json!(["broker"]));
        // A claim that stays would reserve the id.
        pool.spec.json_mut()["storage"] = json!({"type": "persistent-claim", "size": "1Gi", "deleteClaim": true});
        pool
    };
    let mut pools = vec![pool("a", 1, &json!(["controller"])), broker("b", 2), broker("c", 1)];
    let (namespace, kafka) = built_of(&mut pools);
    let shrunk = vec![pools[0].clone(), broker("b", 1), broker("c", 1)];
    for (mut fewer, id) in [(shrunk, NodeId(2)), (pools[..2].to_vec(), NodeId(3))] {
        let (mut namespace, mut kafka) = (namespace.clone(), kafka.clone());
        let plan = namespace.reconcile(&mut kafka, &mut fewer);
        assert_eq!((namespace.cordoned(), plan.upkeep.unwrap().draining), ([id].into(), [id].into()));
        assert_eq!(pods(&namespace).len(), 4, "although it has no replicas");
        let (mut reverted, mut its_kafka) = (namespace.clone(), kafka.clone());
        reverted.converge(&mut its_kafka, &mut pools.clone());
        assert_eq!(reverted.cordoned(), [].into());

        namespace.converge(&mut kafka, &mut fewer);
        assert_eq!(pods(&namespace).len(), 3);
        fewer.push(broker("d", 1));
        namespace.converge(&mut kafka, &mut fewer);
        assert!(namespace.brokers.contains_key(&id));
        assert_eq!(namespace.cordoned(), [].into());
    }
}

/// A broker cannot be cordoned before `metadata.version` 4.3.
#[test]
fn a_broker_that_got_a_new_topic_as_it_stopped_returns_and_hands_it_on() {
    let mut pools = vec![pool("a", 1, &json!(["controller", "broker"])), pool("b", 1, &json!(["broker"]))];
    let (namespace, kafka) = built_of(&mut pools);
    for mut fewer in [vec![pools[0].clone(), pool("b", 0, &json!(["broker"]))], pools[..1].to_vec()] {
        let (mut namespace, mut kafka) = (namespace.clone(), kafka.clone());
        while pods(&namespace).len() == 2 {
            namespace.reconcile(&mut kafka, &mut fewer);
        }
        namespace.dynamic.clear();
        namespace.partitions.push(partition("late-0", &[1]));
        namespace.reconcile(&mut kafka, &mut fewer);
        assert_eq!(pods(&namespace).len(), 2, "with {} pools", fewer.len());
        namespace.converge(&mut kafka, &mut fewer);
        assert_eq!((pods(&namespace).len(), namespace.brokers.len()), (1, 1));
        assert_eq!(namespace.partitions[0].replicas, [NodeId(0)]);
    }
}
