//! `strimzi.io/remove-node-ids` removes the nodes that it names, and no other.

use ottla_model::names;

use super::*;
use crate::support::{again, crash_after_any_action};

fn shrink(pool: &mut KafkaNodePool, replicas: usize, ids: &str) {
    pool.metadata.annotations = Some(names::keys([(names::REMOVE_NODE_IDS, ids)]));
    pool.spec.json_mut()["replicas"] = json!(replicas);
}

/// Asserts that exactly these nodes remain and have all replicas, in the pods that they had `before`.
#[track_caller]
fn assert_left(namespace: &Namespace, before: &Namespace, ids: &[i32]) {
    assert_eq!(pods(namespace), Vec::from_iter(ids.iter().map(|id| format!("my-cluster-a-{id}"))));
    for (name, pod) in namespace.world.pods() {
        assert_eq!(pod.uid(), before.world.pod(name).unwrap().uid(), "{name} was restarted");
    }
    assert!([&namespace.brokers, &namespace.voters].iter().all(|members| members.keys().map(|id| &id.0).eq(ids)));
    assert!(namespace.partitions.iter().flat_map(|one| &one.replicas).all(|id| ids.contains(&id.0)));
}

#[test]
fn gaps_open_move_and_close_without_a_restart_and_the_claims_remember_them() {
    let (mut namespace, mut kafka, mut pools) = mixed(5);
    namespace.may_create_pods = true;
    let before = namespace.clone();
    for (named, ids) in
        [("[3-0]", &[0, 1, 2, 4][..]), ("[9, 1]", &[0, 2, 4]), ("[0]", &[2, 4]), ("[0-2000000000]", &[4])]
    {
        shrink(&mut pools[0], ids.len(), named);
        namespace.converge(&mut kafka, &mut pools);
        assert_left(&namespace, &before, ids);

        let mut recreated = namespace.clone();
        let lost = namespace.world.iter().filter(|(key, _)| key.kind != ObjectKind::PersistentVolumeClaim);
        lost.for_each(|(key, _)| drop(recreated.world.remove(key)));
        pools[0].metadata.annotations = None;
        recreated.converge(&mut again(&kafka), &mut pools.clone());
        assert_eq!(pods(&recreated), pods(&namespace));
    }
    assert_eq!(namespace.world.pod("my-cluster-a-4").unwrap().label("ottla.io/detached"), None);
}

#[test]
fn the_range_shrinks_only_when_the_controller_has_released_the_pods_after_a_new_gap() {
    let (mut namespace, mut kafka, mut pools) = mixed(5);
    namespace.may_create_pods = true;
    shrink(&mut pools[0], 4, "[3]");
    namespace.converge(&mut kafka, &mut pools);
    let owners = namespace.world.pod("my-cluster-a-2").unwrap().body()["metadata"]["ownerReferences"].clone();
    let replicas = |namespace: &Namespace| namespace.world.stateful_set("my-cluster-a").unwrap().replicas();
    shrink(&mut pools[0], 3, "[1]");
    for _ in 0..10 {
        namespace.reconcile(&mut kafka, &mut pools);
        namespace
            .edit(ObjectKind::Pod.named("my-cluster-a-2"), |pod| pod["metadata"]["ownerReferences"] = owners.clone());
    }
    assert_eq!(replicas(&namespace), Some(3));
    namespace.settle();
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(replicas(&namespace), Some(1));
}

#[test]
fn a_node_keeps_its_vote_while_its_stateful_set_is_being_replaced() {
    let (mut namespace, mut kafka, mut pools) = mixed(3);
    namespace.may_create_pods = true;
    let before = namespace.clone();
    shrink(&mut pools[0], 2, "[1]");
    let mut replacement = None;
    // The garbage collector needs all of these passes to orphan the pods.
    for _ in 0..10 {
        for action in namespace.plan(&kafka, &pools).actions {
            if matches!(action, Action::Replace { .. }) {
                namespace
                    .edit(action.target(), |set| set["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z"));
                replacement = Some(action);
            } else {
                namespace.act(&action);
            }
        }
        assert_eq!(namespace.voters.len(), 3);
        namespace.settle();
    }
    namespace.act(&replacement.unwrap());
    let plans = namespace.converge(&mut kafka, &mut pools);
    let actions = plans.iter().flat_map(|plan| &plan.actions);
    let steps = actions.filter(|action| matches!(action, Action::RemoveVoter { .. } | Action::Replace { .. }));
    assert_eq!(steps.count(), 1, "one removal of the vote, and no further replacement");
    assert_left(&namespace, &before, &[0, 2]);
}

#[test]
fn no_other_node_leaves_if_the_named_ones_cannot() {
    let (before, kafka, pools) = mixed(4);
    for (named, ids, why) in [
        ("[1, 2]", &[0, 1, 2, 3][..], Some("set rbac.createPods in the chart")),
        ("1, 2", &[0, 1, 2, 3], Some("it must be a list of ids")),
        ("[3, 7]", &[0, 1, 2], Some("it must name every node that is to leave")),
        ("[0, 1]", &[2, 3], None),
        ("[]", &[0, 1], None),
    ] {
        let mut namespace = before.clone();
        let mut pools = pools.clone();
        shrink(&mut pools[0], 2, named);
        namespace.converge(&mut kafka.clone(), &mut pools);
        assert_left(&namespace, &before, ids);
        let said = messages(pools[0].status.json()).concat();
        assert!(why.map_or(said.is_empty(), |why| said.contains(why)), "{named}: {said}");
    }
}

#[test]
fn a_removal_outlasts_crashes_and_its_annotation_and_can_be_reverted_at_any_point() {
    let (mut namespace, mut kafka, whole) = mixed(3);
    namespace.may_create_pods = true;
    let before = namespace.clone();
    let mut pools = whole.clone();
    shrink(&mut pools[0], 2, "[1]");
    crash_after_any_action("node 1 leaves", &namespace, &kafka, &pools);
    let uid = |namespace: &Namespace| namespace.world.pod("my-cluster-a-2").unwrap().uid().to_owned();
    for _ in 0..10 {
        namespace.reconcile(&mut kafka, &mut pools);
        pools[0].metadata.annotations = None;
        let mut reverted = namespace.clone();
        reverted.converge(&mut kafka.clone(), &mut whole.clone());
        assert_eq!((pods(&reverted).len(), uid(&reverted)), (3, uid(&before)));
    }
    assert_left(&namespace, &before, &[0, 2]);
}

#[test]
fn pools_with_their_own_ranges_of_ids_name_each_pod_after_its_node() {
    let mut pools = [pool("b", 1, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
    pools[1].metadata.annotations = Some(names::keys([(names::NEXT_NODE_IDS, "[100-199]")]));
    let (mut namespace, mut kafka) = built_of(&mut pools);
    pools.iter_mut().for_each(|pool| pool.spec.json_mut()["replicas"] = json!(2));
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(pods(&namespace), ["my-cluster-b-0", "my-cluster-b-1", "my-cluster-c-100", "my-cluster-c-101"]);
    assert!(namespace.brokers.iter().chain(&namespace.voters).all(|(id, pod)| pod.ends_with(&format!("-{id}"))));
}
