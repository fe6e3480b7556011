//! `ottla.io/hibernate`: a cluster stops without losing anything, and wakes as it was.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::hibernation::HIBERNATE;
use ottla_model::{Object, ObjectKind};
use ottla_plan::question::ObservedPartition;
use ottla_plan::{Action, Plan};
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::{
    Namespace, assert_same, built, built_of, converge_with_crashes, crash_after_any_action, messages, parsed, pool,
    shown, smallest, state, trusts, with,
};

fn annotate(kafka: &mut Kafka, value: &str) {
    kafka.metadata.annotations.get_or_insert_default().insert(HIBERNATE.to_owned(), value.to_owned());
}

fn pods(namespace: &Namespace) -> usize {
    namespace.world.of_kind(ObjectKind::Pod).count()
}

fn running() -> (Namespace, Kafka, Vec<KafkaNodePool>) {
    let mut pools = vec![pool("a", 1, &json!(["controller"])), pool("b", 2, &json!(["broker"]))];
    let (namespace, kafka) = built_of(&mut pools);
    (namespace, kafka, pools)
}

/// Returns the phase and the actions of each plan.
fn transcript(plans: &[Plan]) -> Vec<String> {
    let line = |plan: &Plan| {
        let actions = plan.actions.iter().filter(|action| action.target().kind != ObjectKind::Pod);
        actions.fold(plan.status["phase"].as_str().unwrap().to_owned(), |line, action| format!("{line}, {action}"))
    };
    plans.iter().map(line).collect()
}

#[test]
fn brokers_stop_before_controllers_and_all_wake_as_they_were() {
    let (mut namespace, mut kafka, mut pools) = running();
    let before = shown(&namespace.world);
    annotate(&mut kafka, "true");
    converge_with_crashes("hibernate", &namespace, &kafka, &pools);
    let plans = namespace.converge(&mut kafka, &mut pools);
    let expected = [
        "Hibernating, stop     StatefulSet my-cluster-b: the cluster hibernates",
        "Hibernating, stop     StatefulSet my-cluster-a: the cluster hibernates, apply    PodDisruptionBudget my-cluster-kafka",
        "Hibernated",
    ];
    assert_eq!(transcript(&plans), expected);
    assert!(plans.iter().all(|plan| plan.is_dormant && plan.upkeep.is_none()), "nothing is served or healed");
    assert_eq!((pods(&namespace), state(pools[0].status.json()).as_str()), (0, "NotReady Hibernated"));

    annotate(&mut kafka, "false");
    crash_after_any_action("wake", &namespace, &kafka, &pools);
    let plans = namespace.converge(&mut kafka, &mut pools);
    let expected = "Waking, wake     StatefulSet my-cluster-a: size 1, wake     StatefulSet my-cluster-b: size 2";
    assert_eq!(transcript(&plans)[0], expected);
    assert!(!plans.last().unwrap().is_dormant);
    assert_same(&shown(&namespace.world), &before, "after waking");
}

#[test]
fn topics_and_users_wait_until_a_broker_is_back() {
    let (mut namespace, mut kafka) = built(&smallest());
    annotate(&mut kafka, "true");
    namespace.converge(&mut kafka, &mut []);
    annotate(&mut kafka, "false");
    namespace.is_without_image = true;
    for _ in 0..3 {
        assert!(namespace.reconcile(&mut kafka, &mut []).is_dormant);
        assert_eq!(state(kafka.status.json()), "NotReady Waking");
    }
    assert!(messages(kafka.status.json()).concat().contains("ErrImagePull"));
}

#[test]
fn nodes_that_were_removed_during_hibernation_wake_to_hand_over_their_replicas() {
    for is_deleted in [false, true] {
        let (mut namespace, mut kafka, mut pools) = running();
        let (name, replicas) = ("orders-0".to_owned(), vec![NodeId(2)]);
        namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
        annotate(&mut kafka, "true");
        namespace.converge(&mut kafka, &mut pools);
        pools[1] = pool(if is_deleted { "c" } else { "b" }, 1, &json!(["broker"]));
        assert!(namespace.reconcile(&mut kafka, &mut pools).is_settled(), "edits wait");

        annotate(&mut kafka, "false");
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        assert_eq!(pods(&namespace), 3);
        let mut statuses = plan.pool_statuses.values().chain([&plan.status]);
        assert!(statuses.all(|status| status["observedGeneration"] == 0), "the edits are not applied yet");
        namespace.converge(&mut kafka, &mut pools);
        assert_eq!((pods(&namespace), state(kafka.status.json()).as_str()), (2, "Ready"));
        assert!(namespace.partitions.iter().all(|partition| !partition.replicas.contains(&NodeId(2))));
    }
}

#[test]
fn a_rejected_cluster_hibernates_and_wakes() {
    let (mut namespace, kafka) = built(&smallest());
    let mut kafka = with(&kafka, "/kafka/listeners", json!("many"));
    for (value, count, phase) in [("true", 0, "Hibernated"), ("false", 1, "Rejected")] {
        annotate(&mut kafka, value);
        namespace.converge(&mut kafka, &mut []);
        assert_eq!((pods(&namespace), kafka.status.json()["phase"].as_str()), (count, Some(phase)));
    }
}

#[test]
fn a_cluster_that_would_lose_data_keeps_running_and_says_why() {
    let check = |(mut namespace, mut kafka): (Namespace, Kafka), value: &str, expected: &str| {
        annotate(&mut kafka, value);
        let plan = namespace.reconcile(&mut kafka, &mut []);
        assert!(!plan.actions.iter().any(|action| matches!(action, Action::Scale { .. })), "{plan}");
        assert!(messages(kafka.status.json()).concat().contains(expected), "{plan}");
    };
    check(built(&smallest()), "yes", r#"must be "true" or "false" (got "yes")"#);
    let (namespace, kafka, _) = running();
    check((namespace, kafka), "true", "the pool of pod my-cluster-a-0 was deleted");
    let ephemeral = with(&smallest(), "/kafka/storage", json!({"type": "ephemeral"}));
    check(built(&ephemeral), "true", "volume data of pod my-cluster-kafka-0 is ephemeral");

    let (mut namespace, kafka) = built(&smallest());
    let key = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    let mut body = namespace.world.get(&key).unwrap().clone();
    body["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    namespace.world.insert(Object { key, body });
    check((namespace, kafka), "true", "might not get claim data-my-cluster-kafka-0 back");
}

#[test]
fn nodes_wake_with_valid_certificates_after_the_old_ones_have_expired() {
    const DAY_MS: i64 = 24 * 3_600_000;
    for policy in ["renew-certificate", "replace-key"] {
        // The operator runs on the listed days, and is down on the others.
        for days in [&[0, 340][..], &[0]] {
            let (mut namespace, mut kafka) =
                built(&with(&smallest(), "/clusterCa", json!({"certificateExpirationPolicy": policy})));
            annotate(&mut kafka, "true");
            for day in days {
                namespace.clock = day * DAY_MS;
                namespace.converge(&mut kafka, &mut []);
            }
            namespace.clock = 400 * DAY_MS;
            annotate(&mut kafka, "false");
            namespace.reconcile(&mut kafka, &mut []);
            let [trusted, own, _] = &namespace.keystores["my-cluster-kafka-0"];
            assert!(namespace.now() < parsed(own)[0].expires && trusts(trusted, own), "{policy} {days:?}");
            namespace.converge(&mut kafka, &mut []);
            assert_eq!(state(kafka.status.json()), "Ready");
        }
    }
}

#[test]
fn an_edit_waits_for_nodes_that_are_slow_to_wake_but_not_for_ever() {
    let (mut namespace, mut kafka) = built(&smallest());
    annotate(&mut kafka, "true");
    namespace.converge(&mut kafka, &mut []);
    let mut kafka = with(&kafka, "/kafka/config", json!({"auto.create.topics.enable": false}));
    namespace.clock += 3_600_000;
    annotate(&mut kafka, "false");
    namespace.reconcile(&mut kafka, &mut []);
    namespace.unsettle("my-cluster-kafka-0");
    for (elapsed, is_applied) in [(0, false), (200_000, false), (200_000, true)] {
        namespace.clock += elapsed;
        let plan = namespace.reconcile(&mut kafka, &mut []);
        assert_eq!(plan.actions.iter().any(|action| action.target().kind == ObjectKind::ConfigMap), is_applied);
    }
}
