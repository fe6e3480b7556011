//! Clusters created by an earlier release keep running under this one.

use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKind};
use ottla_plan::Action;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, smallest, state};

#[test]
fn a_cluster_of_the_first_release_keeps_its_pod_until_its_turn_and_its_data_for_ever() {
    let text = include_str!("../worlds/first-release.yaml");
    let mut namespace = Namespace::default();
    for document in serde_yaml::Deserializer::from_str(text) {
        let document = Value::deserialize(document).unwrap();
        namespace.act(&Action::Apply(Object::observed(document).unwrap()));
    }
    namespace.settle();
    let mut kafka = smallest();
    kafka.status = json!({
        "clusterId": "bxwsHnxVTA6dDy9vCjybEQ",
        "operatorLastSuccessfulVersion": "0.1.0",
        "observedGeneration": 1,
        "conditions": [{"type": "Ready", "status": "True"}],
    })
    .into();
    let pod = ObjectKind::Pod.named("my-cluster-kafka-0");
    let claim = ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0");
    let uid = |namespace: &Namespace, key| Meta::of(namespace.world.get(key).unwrap()).uid().to_owned();
    let (first_pod, first_claim) = (uid(&namespace, &pod), uid(&namespace, &claim));
    let mut held = kafka.clone();
    annotate(&mut held, "ottla.io/release", "hold");
    let plan = namespace.reconcile(&mut held, &mut []);
    assert!(matches!(plan.actions[..], [Action::Relabel { .. }]) && plan.are_brokers_at_rest(), "{plan}");
    let plan = namespace.plan(&held, &[]);
    assert!(plan.actions.is_empty() && plan.refusals[0].message.contains("(it runs b1fa8c57)"), "{plan}");

    namespace.converge(&mut kafka, &mut []);
    assert_eq!((state(kafka.status.json()).as_str(), uid(&namespace, &pod)), ("Ready", first_pod.clone()));

    namespace.clock = 600_000;
    namespace.converge(&mut kafka, &mut []);
    assert_ne!(uid(&namespace, &pod), first_pod);
    assert_eq!((state(kafka.status.json()).as_str(), uid(&namespace, &claim)), ("Ready", first_claim));
    assert_eq!(kafka.status.json()["clusterId"], "bxwsHnxVTA6dDy9vCjybEQ");
    let config = namespace.world.named(ObjectKind::ConfigMap, "my-cluster-kafka-config").unwrap();
    assert_eq!(config["data"]["quorum"], "--no-initial-controllers", "it was founded long ago");
}
