//! Questions: a plan asks for the facts that it needs, and has no actions until they are answered.

use ottla_model::{ObjectKey, ObjectKind};
use ottla_plan::question::{Answer, ObservedPartition};
use ottla_plan::{Action, Plan, Question, Settings, World, plan_kafka};
use ottla_vocabulary::NodeId;
use serde_json::json;

use crate::support::{NOW, Namespace, built, built_of, messages, pool, smallest, state, with};

/// Returns the world as the shell first sees it: the objects with the cluster's label, except Secrets, which are never
/// listed.
fn listed(namespace: &Namespace) -> World {
    let mut world = World::partial();
    let is_listed = |key: &ObjectKey, body: &serde_json::Value| {
        key.kind != ObjectKind::Secret && body["metadata"]["labels"]["strimzi.io/cluster"] == "my-cluster"
    };
    for (key, body) in namespace.world.iter().filter(|(key, body)| is_listed(key, body)) {
        world.insert(ottla_model::Object { key: key.clone(), body: body.clone() });
    }
    world
}

fn plan(world: &World) -> Plan {
    plan_kafka(&smallest(), &[], world, &Settings::default(), NOW)
}

#[test]
fn answers_lead_to_the_plan_of_a_world_that_is_known_whole() {
    let mut stranger = Namespace::default();
    let key = ObjectKind::Service.named("my-cluster-kafka-brokers");
    stranger.world.insert(ottla_model::Object { key, body: json!({"metadata": {"name": "my-cluster-kafka-brokers"}}) });
    for namespace in [Namespace::default(), stranger, built(&smallest()).0] {
        let mut world = listed(&namespace);
        let mut rounds = 0;
        let answered = loop {
            let plan = plan(&world);
            if plan.questions.is_empty() {
                break plan;
            }
            assert!(plan.actions.is_empty(), "it acts on a guess: {plan}");
            plan.questions.iter().for_each(|question| world.learn(question.clone(), namespace.answer(question)));
            rounds += 1;
        };
        assert!(rounds <= 2, "{rounds} rounds for objects and for keys");
        assert_eq!(answered.to_string(), namespace.plan(&smallest(), &[]).to_string());
    }
}

/// An object without our label would be overwritten unless it is looked up by name.
#[test]
fn every_possible_conflict_is_looked_up_before_anything_is_created() {
    let (built, _) = built(&smallest());
    let asked = plan(&World::partial()).questions;
    let is_asked = |kind: ObjectKind, name: &str| asked.contains(&Question::Object(kind.named(name)));
    for (key, _) in built.world.iter() {
        assert!(is_asked(key.kind, &key.name), "{key} is not asked for: {asked:?}");
    }
    assert!(is_asked(ObjectKind::StrimziPodSet, "my-cluster-kafka"));
    assert!(is_asked(ObjectKind::Secret, "my-cluster-cluster-ca"));
    let is_secret = |question: &Question| matches!(question, Question::Object(key) if key.kind == ObjectKind::Secret);
    let asked = plan(&listed(&built)).questions;
    assert!(asked.len() == 8 && asked.iter().all(is_secret), "a cluster that stands asks for its Secrets: {asked:?}");
}

fn partition(in_sync: &[i32]) -> ObservedPartition {
    let nodes = |ids: &[i32]| ids.iter().copied().map(NodeId).collect();
    ObservedPartition {
        name: "orders-3".to_owned(),
        replicas: nodes(&[0, 1, 2]),
        in_sync: nodes(in_sync),
        in_sync_min: 2,
    }
}

#[test]
fn a_broker_is_restarted_only_while_its_partitions_can_do_without_it() {
    let mut pools = [pool("dual", 3, &json!(["controller", "broker"]))];
    let (mut namespace, mut kafka) = built_of(&mut pools);
    assert_eq!(state(kafka.status.json()), "Ready", "{:#}", kafka.status.json());
    // The budget would follow the partitions too.
    namespace.settings.disruption_budgets = false;
    kafka = with(&kafka, "/kafka/template", json!({"pod": {"priorityClassName": "high"}}));
    let changed = namespace.plan(&kafka, &pools);
    changed.actions.iter().for_each(|action| namespace.act(action));
    namespace.settle();

    // Broker 2 is not in sync, so neither 0 nor 1 may restart. Restarting 2 loses nothing.
    namespace.partitions = vec![partition(&[0, 1])];
    let plan = namespace.plan(&kafka, &pools);
    let [Action::RestartPod { pod, .. }] = plan.actions.as_slice() else { panic!("{plan}") };
    assert_eq!(pod, "my-cluster-dual-2");
    // The active controller, 0, comes last. If a partition has no replica to spare, an in-sync broker may restart only
    // while all are in sync.
    for (in_sync, restarted) in
        [(&[0, 1, 2][..], "my-cluster-dual-1"), (&[1, 2], "my-cluster-dual-0"), (&[2], "my-cluster-dual-1")]
    {
        namespace.partitions = vec![ObservedPartition { in_sync_min: 3, ..partition(in_sync) }];
        let plan = namespace.plan(&kafka, &pools);
        assert!(matches!(plan.actions.as_slice(), [Action::RestartPod { pod, .. }] if pod == restarted), "{plan}");
    }
    namespace.partitions = vec![ObservedPartition { in_sync_min: 3, ..partition(&[0, 1]) }, partition(&[2])];
    assert!(namespace.plan(&kafka, &pools).actions.is_empty(), "each is needed by one of them");

    namespace.partitions = vec![partition(&[0, 1]), partition(&[1, 2])];
    let plan = namespace.plan(&kafka, &pools);
    assert!(plan.actions.is_empty(), "{plan}");
    let message = "pod my-cluster-dual-1 is restarted once partition orders-3 has enough other replicas in sync";
    assert!(messages(&plan.status).iter().any(|said| said.ends_with(message)), "{:#}", plan.status);

    // No answer is not a permission to restart.
    let mut world = namespace.world.clone();
    let access = ottla_plan::Access::for_health(&world, kafka.name(), kafka.namespace()).unwrap();
    world.learn(Question::Health(access), Answer::Health(ottla_plan::question::Health::Unknown));
    let asked = plan_kafka(&kafka, &pools, &world, &namespace.settings, NOW);
    assert!(asked.actions.is_empty() && asked.questions.len() == 1, "{asked}");
    world.learn(asked.questions[0].clone(), Answer::Members(Err("connection refused".to_owned())));
    let plan = plan_kafka(&kafka, &pools, &world, &namespace.settings, NOW);
    assert!(plan.actions.is_empty() && plan.questions.is_empty(), "{plan}");
    assert!(messages(&plan.status)[0].ends_with("connection refused"), "{:#}", plan.status);

    namespace.partitions = vec![partition(&[0, 1, 2])];
    let plans = namespace.converge(&mut kafka, &mut pools);
    let restarts = plans.iter().flat_map(|plan| &plan.actions);
    let restarts = restarts.filter(|action| matches!(action, Action::RestartPod { .. }));
    assert_eq!(restarts.count(), 3);
}
