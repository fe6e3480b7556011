//! Removing volumes: they are drained first, even if the operator is interrupted or the user reverts the change. The
//! simulated namespace panics if a pod starts without a volume that holds one of its replicas.

mod moves;

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::ObjectKind;
use ottla_model::view::Pod;
use ottla_plan::Action;
use ottla_plan::question::ObservedPartition;
use ottla_vocabulary::NodeId;
use serde_json::{Value, json};

use crate::support::{Namespace, Sweep, built_of, messages, pool, state};

const PODS: [&str; 2] = ["my-cluster-dual-0", "my-cluster-dual-1"];

fn jbod(ids: &[i64]) -> Value {
    let volume = |id: &i64| json!({"id": id, "type": "persistent-claim", "size": "1Gi", "deleteClaim": *id == 1});
    json!({"type": "jbod", "volumes": ids.iter().map(volume).collect::<Vec<_>>()})
}

fn directory(volume: i64, node: usize) -> String {
    format!("/var/lib/kafka/data-{volume}/kafka-log{node}")
}

/// Returns two nodes with three volumes each. Every volume holds a partition with a single replica.
fn built() -> (Namespace, Kafka, Vec<KafkaNodePool>) {
    let mut pools = vec![pool("dual", 2, &json!(["controller", "broker"]))];
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 1, 2]);
    let (mut namespace, kafka) = built_of(&mut pools);
    for (node, pod) in PODS.iter().enumerate() {
        for volume in 0..3 {
            let name = format!("orders-{}", node * 3 + usize::try_from(volume).unwrap());
            namespace.lying.insert(((*pod).to_owned(), name.clone()), directory(volume, node));
            let replicas = vec![NodeId(i32::try_from(node).unwrap())];
            namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
        }
    }
    (namespace, kafka, pools)
}

fn claims(namespace: &Namespace) -> Vec<&str> {
    namespace.world.of_kind(ObjectKind::PersistentVolumeClaim).map(|(name, _)| name).collect()
}

#[test]
fn a_volume_is_emptied_on_all_nodes_before_the_first_loses_it() {
    let (mut namespace, mut kafka, mut pools) = built();
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 2]);
    let plans = namespace.converge(&mut kafka, &mut pools);
    let is_told = |action: &&Action| {
        matches!(
            action,
            Action::Configure { .. }
                | Action::Relocate { .. }
                | Action::Delete { .. }
                | Action::Replace { .. }
                | Action::RestartPod { .. }
        )
    };
    let actions = plans.iter().flat_map(|plan| &plan.actions).filter(is_told);
    insta::assert_snapshot!(actions.map(ToString::to_string).collect::<Vec<_>>().join("\n"));
    assert_eq!(state(kafka.status.json()), "Ready");
    let mut expected = vec!["data-0-my-cluster-dual-0", "data-0-my-cluster-dual-1"];
    expected.extend(["data-2-my-cluster-dual-0", "data-2-my-cluster-dual-1"]);
    assert_eq!(claims(&namespace), expected, "the claims of the removed volume said deleteClaim");

    // The volume can be added again, and then accepts new partitions.
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 1, 2]);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!((state(kafka.status.json()).as_str(), claims(&namespace).len()), ("Ready", 6));
    assert!(namespace.dynamic.values().all(|value| !value.contains("data-1")), "{:?}", namespace.dynamic);
}

#[test]
fn a_crash_after_any_action_loses_nothing_of_a_volume() {
    let (namespace, kafka, mut pools) = built();
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 2]);
    crate::support::crash_after_any_action("a volume is removed", &namespace, &kafka, &pools);
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 2, 3]);
    crate::support::crash_after_any_action("a volume is replaced", &namespace, &kafka, &pools);
}

#[test]
fn the_removal_of_a_volume_can_be_reverted_at_any_point() {
    let (mut namespace, mut kafka, mut pools) = built();
    let mut sweep = Sweep::default();
    for passes in 0..14 {
        pools[0].spec.json_mut()["storage"] = jbod(&[0, 1, 2]);
        if let Some((end, kafka)) = sweep.finish(&namespace, &kafka, &pools) {
            assert_eq!(
                (state(kafka.status.json()).as_str(), claims(&end).len()),
                ("Ready", 6),
                "after {passes} passes"
            );
            let cordoned = end.dynamic.values().any(|value| value.contains("data-1"));
            assert!(!cordoned, "after {passes} passes: {:?}", end.dynamic);
        }
        pools[0].spec.json_mut()["storage"] = jbod(&[0, 2]);
        namespace.reconcile(&mut kafka, &mut pools);
    }
}

#[test]
fn a_volume_for_which_there_is_no_disk_can_be_taken_back() {
    let (mut namespace, mut kafka, mut pools) = built();
    namespace.is_out_of_disks_for = Some("data-3");
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 1, 2, 3]);
    for _ in 0..5 {
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        assert!(!plan.is_settled());
    }
    assert!(!Pod::of(namespace.world.named(ObjectKind::Pod, PODS[0]).unwrap()).is_ready(), "it waits for a disk");
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 1, 2]);
    namespace.converge(&mut kafka, &mut pools);
    assert_eq!(state(kafka.status.json()), "Ready");
}

#[test]
fn a_volume_stays_while_brokers_are_silent_or_others_lack_what_a_broken_pod_has() {
    let (mut namespace, mut kafka, mut pools) = built();
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 2]);
    namespace.silence = Some("they sleep".to_owned());
    for _ in 0..4 {
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        assert!(plan.to_string().contains("its broker reports the volume's contents: they sleep"), "{plan}");
    }
    let scaling =
        kafka.status.json()["conditions"].as_array().unwrap().iter().find(|one| one["type"] == "Scaling").unwrap();
    assert_eq!(scaling["reason"], "VolumesLeaving");
    assert_eq!(claims(&namespace).len(), 6);
    namespace.silence = None;

    // A pod that does not start may have a broken volume.
    let key = ObjectKind::Pod.named(PODS[1]);
    let mut body = namespace.world.get(&key).unwrap().clone();
    let waiting = json!([{"state": {"waiting": {"reason": "ContainerCreating", "message": "cannot mount data-1"}}}]);
    body["status"] = json!({"conditions": [{"type": "Ready", "status": "False"}], "containerStatuses": waiting});
    namespace.world.insert(ottla_model::Object { key, body });
    for _ in 0..4 {
        let plan = namespace.plan(&kafka, &pools);
        assert!(plan.to_string().contains("partition orders-3 is in sync on another broker"), "{plan}");
        plan.actions.iter().for_each(|action| namespace.act(action));
    }
    assert_eq!(claims(&namespace).len(), 6);
    assert_eq!(messages(kafka.status.json()).iter().filter(|message| message.contains("cannot be done")).count(), 0);
}

#[test]
fn a_pod_that_merely_starts_is_not_taken_for_one_with_a_broken_volume() {
    let (mut namespace, kafka, mut pools) = built();
    pools[0].spec.json_mut()["storage"] = jbod(&[0, 2]);
    namespace.unsettle_with(PODS[1], &json!([{"state": {"waiting": {"reason": "PodInitializing"}}}]));
    let is_given_up =
        |namespace: &Namespace| namespace.plan(&kafka, &pools).to_string().contains("is in sync on another broker");
    assert!(!is_given_up(&namespace));
    namespace.clock = 300_000;
    assert!(is_given_up(&namespace));
}
