//! A Kafka that is recreated beside the claims of an earlier one, and controllers that form several quorums.

use ottla_crds::raw::{Kafka, KafkaNodePool};
use ottla_model::time::text_of;
use ottla_model::{Object, ObjectKind, names};
use ottla_plan::question::{Answer, Members, ObservedPartition, ObservedVoter};
use ottla_plan::{Action, Question, plan_kafka};
use ottla_vocabulary::{NodeId, Uuid};
use serde_json::json;

use crate::support::{Namespace, again, annotate, built_of, messages, pool, smallest, state};

const LEFT: &str = "ottla.io/left-cluster";

fn dual(name: &str, replicas: i64) -> KafkaNodePool {
    pool(name, replicas, &json!(["controller", "broker"]))
}

/// Deletes a Kafka with all that it owns, and returns its successor.
fn recreate(namespace: &mut Namespace, kafka: &Kafka) -> Kafka {
    let keys = Vec::from_iter(namespace.world.iter().map(|(key, _)| key.clone()));
    let owned = keys.iter().filter(|key| key.kind != ObjectKind::PersistentVolumeClaim);
    owned.for_each(|key| drop(namespace.world.remove(key)));
    again(kafka)
}

fn refusal(namespace: &Namespace, kafka: &Kafka, pools: &[KafkaNodePool]) -> String {
    let plan = namespace.plan(kafka, pools);
    assert_eq!((state(&plan.status).as_str(), plan.actions.len()), ("NotReady EarlierVolumes", 0), "{plan}");
    messages(&plan.status).concat()
}

#[test]
fn a_recreated_kafka_doubts_its_claims_only_a_minute_after_all_controllers_have_started() {
    let mut pools = [dual("a", 3)];
    let (mut namespace, kafka) = built_of(&mut pools);
    let mut kafka = recreate(&mut namespace, &kafka);
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-a-0");
    namespace.edit(claim, |body| body["metadata"]["creationTimestamp"] = json!("2025-01-01T00:00:00Z"));
    kafka.metadata.creation_timestamp = serde_json::from_value(json!(text_of(namespace.now()))).unwrap();
    namespace.is_without_image = true;
    namespace.reconcile(&mut kafka, &mut pools);
    let doubts =
        |namespace: &Namespace| messages(&namespace.plan(&kafka, &pools).status).concat().contains("delete pvc");
    for ordinal in 0..3 {
        namespace.clock += 600_000;
        assert!(!doubts(&namespace), "pod {ordinal} has not started");
        let started = json!({"type": "Initialized", "status": "True", "lastTransitionTime": text_of(namespace.now())});
        namespace
            .set_status(ObjectKind::Pod.named(format!("my-cluster-a-{ordinal}")), json!({"conditions": [started]}));
    }
    assert!(!doubts(&namespace));
    namespace.clock += 60_000;
    assert!(doubts(&namespace));
    namespace.make_ready("my-cluster-a-1");
    assert!(!doubts(&namespace));
}

#[test]
fn a_recreated_kafka_names_the_claims_that_it_would_abandon() {
    let (brokers, controllers) = (pool("b", 2, &json!(["broker"])), pool("c", 1, &json!(["controller"])));
    let (mut namespace, kafka) = built_of(&mut [brokers.clone(), controllers.clone()]);
    let kafka = recreate(&mut namespace, &kafka);
    assert_eq!(
        refusal(&namespace, &kafka, &[brokers.clone(), pool("d", 1, &json!(["controller"]))]),
        "the claims data-my-cluster-c-2 hold data of an earlier Kafka my-cluster, and no node would use them: restore the name, \
         replicas and storage of the pool c. To give their data up instead, run `kubectl delete pvc --namespace streams \
         CLAIM` for each, or keep the volume with `kubectl label pvc --namespace streams CLAIM strimzi.io/cluster-`"
    );
    let fewer = [pool("b", 1, &json!(["broker"])), controllers.clone()];
    assert!(refusal(&namespace, &kafka, &fewer).starts_with("the claims data-my-cluster-b-1 hold"));
    assert!(refusal(&namespace, &again(&smallest()), &[]).contains("of the pool b and the pool c."));
    let mut ephemeral = [brokers.clone(), controllers.clone()];
    ephemeral.iter_mut().for_each(|pool| pool.spec.json_mut()["storage"] = json!({"type": "ephemeral"}));
    assert!(refusal(&namespace, &kafka, &ephemeral).contains("of the pool b and the pool c."));

    namespace.world.remove(&ObjectKind::PersistentVolumeClaim.named("data-my-cluster-c-2"));
    let (pools, mut kafka) = ([brokers, controllers], kafka);
    let message = refusal(&namespace, &kafka, &pools);
    assert!(
        message.contains("no controller has a claim with its metadata") && message.ends_with("for each"),
        "{message}"
    );
    annotate(&mut kafka, names::FOUND_ANEW, "true");
    assert_eq!(state(&namespace.plan(&kafka, &pools).status), "NotReady Creating");
}

#[test]
fn a_recreated_kafka_with_an_offline_partition_reports_it_and_is_complete() {
    let mut pools = [dual("a", 3)];
    let (mut namespace, old) = built_of(&mut pools);
    let mut kafka = recreate(&mut namespace, &old);
    let (name, replicas) = ("orders-0".to_owned(), vec![NodeId(0)]);
    namespace.leaderless.insert(name.clone());
    namespace.partitions.push(ObservedPartition { name, in_sync: replicas.clone(), replicas, in_sync_min: 1 });
    for _ in 0..2 {
        namespace.converge(&mut kafka, &mut pools);
    }
    assert_eq!(
        (state(kafka.status.json()).as_str(), kafka.status.has_been_ready()),
        ("NotReady PartitionsOffline", true)
    );
}

#[test]
fn a_running_cluster_whose_record_and_claims_are_deleted_is_neither_stopped_nor_founded_anew() {
    let mut pools = [dual("a", 3)];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    namespace.world.remove(&ObjectKind::ConfigMap.named("my-cluster-a-config")).unwrap();
    for ordinal in 0..3 {
        let claim = ObjectKind::PersistentVolumeClaim.named(format!("data-my-cluster-a-{ordinal}"));
        namespace.edit(claim, |body| body["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z"));
    }
    let plan = namespace.reconcile(&mut kafka, &mut pools);
    assert!(!plan.to_string().contains(names::STANDALONE) && namespace.world.pods().count() == 3, "{plan}");
}

#[test]
fn a_cluster_beside_claims_without_their_label_gets_another_id() {
    let (mut namespace, old) = built_of(&mut [dual("old", 1)]);
    let mut kafka = recreate(&mut namespace, &old);
    namespace.voters.clear();
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-old-0");
    namespace.edit(claim, |body| drop(body["metadata"]["labels"].as_object_mut().unwrap().remove(names::CLUSTER)));
    namespace.converge(&mut kafka, &mut [dual("new", 1)]);
    assert_eq!(state(kafka.status.json()), "Ready");
    assert_ne!(kafka.status.cluster_id, old.status.cluster_id);
}

#[test]
fn the_claims_of_nodes_that_have_left_are_not_needed_even_if_release_1_0_removed_them() {
    let (mut namespace, mut kafka) = built_of(&mut [dual("a", 2)]);
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-a-1");
    for _ in 0..2 {
        namespace.converge(&mut kafka, &mut [dual("a", 1)]);
        let mut later = namespace.clone();
        let successor = recreate(&mut later, &kafka);
        assert_eq!(state(&later.plan(&successor, &[dual("a", 1)]).status), "NotReady Creating");
        namespace.act(&Action::Annotate { key: claim.clone(), annotation: LEFT, value: None });
    }
    namespace.converge(&mut kafka, &mut [dual("a", 1)]);
    namespace.converge(&mut kafka, &mut [dual("a", 2)]);
    let successor = recreate(&mut namespace, &kafka);
    assert!(refusal(&namespace, &successor, &[dual("a", 1)]).contains("data-my-cluster-a-1"), "it has returned");
}

#[test]
fn founding_anew_permits_one_pod_of_a_pool_and_only_without_a_quorum() {
    let mut pools = [dual("a", 3)];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    annotate(&mut kafka, names::FOUND_ANEW, "true");
    let mut pass = |namespace: &mut Namespace| {
        namespace.reconcile(&mut kafka, &mut pools);
        let config = namespace.world.named(ObjectKind::ConfigMap, "my-cluster-a-config").unwrap();
        (config["data"]["quorum"] == names::STANDALONE, namespace.world.pods().count())
    };
    assert_eq!(pass(&mut namespace), (false, 3));
    (0..3).for_each(|ordinal| namespace.unsettle(&format!("my-cluster-a-{ordinal}")));
    namespace.voters.clear();
    assert_eq!(pass(&mut namespace), (false, 3), "a forgotten annotation must not prolong an outage");
    namespace.world.remove(&ObjectKind::PersistentVolumeClaim.named("data-my-cluster-a-0"));
    assert_eq!([pass(&mut namespace), pass(&mut namespace)], [(false, 1), (true, 1)]);
    namespace.make_ready("my-cluster-a-0");
    assert_eq!(pass(&mut namespace), (false, 3));
}

#[test]
fn a_cluster_with_one_ephemeral_controller_stays_ready_while_a_broker_leaves() {
    let ephemeral = |name, replicas, role| {
        let mut pool = pool(name, replicas, &json!([role]));
        pool.spec.json_mut()["storage"] = json!({"type": "ephemeral"});
        pool
    };
    let (mut namespace, mut kafka) = built_of(&mut [ephemeral("b", 2, "broker"), ephemeral("c", 1, "controller")]);
    let mut pools = [ephemeral("b", 1, "broker"), ephemeral("c", 1, "controller")];
    let key = ObjectKind::Pod.named("my-cluster-b-1");
    let mut body = namespace.world.get(&key).unwrap().clone();
    while namespace.world.get(&key).is_some() {
        assert!(!namespace.reconcile(&mut kafka, &mut pools).is_settled());
    }
    body["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
    namespace.world.insert(Object { key, body });
    assert_eq!(state(&namespace.plan(&kafka, &pools).status), "Ready");
}

#[test]
fn a_deleted_pool_that_returns_takes_partitions_again_even_if_its_pod_was_replaced() {
    let with = |brokers| [pool(brokers, 1, &json!(["broker"])), pool("c", 1, &json!(["controller"]))];
    let (mut namespace, mut kafka) = built_of(&mut with("a"));
    while namespace.cordoned().is_empty() {
        assert!(!namespace.reconcile(&mut kafka, &mut with("b")).is_settled());
    }
    namespace.world.remove(&ObjectKind::Pod.named("my-cluster-a-0")).unwrap();
    namespace.settle();
    namespace.converge(&mut kafka, &mut with("a"));
    assert!(!namespace.cordoned().contains(&NodeId(0)));
}

#[test]
fn no_node_is_removed_while_the_controllers_form_two_quorums() {
    let both = [dual("new", 1), dual("old", 1)];
    let (mut namespace, mut kafka) = built_of(&mut both.clone());
    // The broker that answers knows only the pool old.
    namespace.voters.remove(&NodeId(0));
    namespace.brokers.remove(&NodeId(0));
    let voter = ObservedVoter { directory: Uuid([9; 16]), is_caught_up: true };
    let other = Members { voters: [(NodeId(0), voter)].into(), active: Some(NodeId(0)), ..Members::default() };
    let (split, silent) = ("[my-cluster-new-0] and [my-cluster-old-1]", "some do not answer");
    let (answers, fails) = (Ok(other), Err("timed out".to_owned()));
    for (pools, other, words) in
        [(&both[..], &answers, split), (&both[1..], &answers, split), (&both[1..], &fails, silent)]
    {
        let mut world = namespace.world.clone();
        let plan = loop {
            let plan = plan_kafka(&kafka, pools, &world, &namespace.settings, namespace.now());
            if plan.questions.is_empty() {
                break plan;
            }
            for question in plan.questions {
                let is_for_other =
                    matches!(&question, Question::Quorum(it) if it.address.starts_with("my-cluster-new-0."));
                let answer = if is_for_other { Answer::Members(other.clone()) } else { namespace.answer(&question) };
                world.learn(question, answer);
            }
        };
        assert_eq!(state(&plan.status), "NotReady SeveralQuorums", "{plan}");
        assert!(messages(&plan.status)[0].contains(words), "{:#}", plan.status);
        assert!(plan.actions.iter().all(|action| action.target().kind != ObjectKind::StatefulSet), "{plan}");
        kafka.status = plan.status.into();
    }
    namespace.unsettle("my-cluster-new-0");
    assert_eq!(state(&namespace.plan(&kafka, &both[1..]).status), "NotReady SeveralQuorums", "one quorum is down");
}
