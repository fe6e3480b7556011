//! Racks: each broker learns its own before it registers.

use ottla_model::ObjectKind;
use ottla_plan::Action;
use serde_json::{Value, json};

use crate::support::{Namespace, built_of, messages, pool, smallest, state, with};

/// Returns a pod's rack label.
fn rack(namespace: &Namespace, pod: &str) -> Value {
    namespace.world.named(ObjectKind::Pod, pod).unwrap()["metadata"]["labels"]["rack"].clone()
}

#[test]
fn pods_get_the_label_of_their_machine_and_one_without_it_is_named() {
    let mut pools = [pool("a", 3, &json!(["controller", "broker"]))];
    let (mut namespace, kafka) = built_of(&mut pools);
    for (machine, rack) in [("machine-0", "r0"), ("machine-1", "r1")] {
        namespace.machines.insert(machine.to_owned(), rack.to_owned());
    }
    let mut kafka = with(&kafka, "/kafka/rack", json!({"topologyKey": "rack"}));
    loop {
        let plan = namespace.reconcile(&mut kafka, &mut pools);
        if plan.actions.is_empty() {
            break;
        }
    }
    let racks = ["my-cluster-a-0", "my-cluster-a-1", "my-cluster-a-2"].map(|pod| rack(&namespace, pod));
    assert_eq!(racks, [json!("r0"), json!("r1"), Value::Null]);
    let said = messages(kafka.status.json());
    let expected = "the broker of pod my-cluster-a-2 waits for its rack: spec.kafka.rack.topologyKey is rack, and node machine-2 has \
                    no such label";
    assert!(said.iter().any(|message| message == expected), "{said:#?}");

    // Once a pod has the label, its machine is not looked up again.
    namespace.machines.insert("machine-2".to_owned(), "r2".to_owned());
    let plan = namespace.reconcile(&mut kafka, &mut pools);
    assert!(matches!(plan.actions.as_slice(), [Action::Relabel { pod, .. }] if pod == "my-cluster-a-2"), "{plan}");
    namespace.machines.clear();
    assert!(namespace.plan(&kafka, &pools).is_settled());

    // A recreated pod can start even if the resource is paused or invalid.
    namespace.machines.insert("machine-1".to_owned(), "r1".to_owned());
    let key = ObjectKind::Pod.named("my-cluster-a-1");
    let labels = kafka.metadata.labels.clone();
    let paused = Some([("strimzi.io/pause-reconciliation".to_owned(), "true".to_owned())].into());
    for (annotations, wrong) in [(paused, false), (None, true)] {
        namespace.world.remove(&key).unwrap();
        namespace.settle();
        let mut standing = if wrong { with(&kafka, "/kafka/replicas", json!("many")) } else { kafka.clone() };
        (standing.metadata.annotations, standing.metadata.labels) = (annotations, labels.clone());
        namespace.reconcile(&mut standing, &mut pools);
        assert_eq!(rack(&namespace, "my-cluster-a-1"), "r1");
    }
}

#[test]
fn a_rack_may_come_from_a_variable_and_must_come_from_somewhere() {
    let arguments = |rack: Value| {
        let kafka = with(&smallest(), "/kafka/rack", rack);
        let plan = Namespace::default().plan(&kafka, &[]);
        let set = plan.objects.iter().find(|object| object.key.kind == ObjectKind::StatefulSet);
        let arguments = set.map(|set| set.body["spec"]["template"]["spec"]["containers"][0]["args"].to_string());
        (arguments, messages(&plan.status), state(&plan.status))
    };
    let (found, ..) = arguments(json!({"type": "environment-variable", "envVarName": "MY_RACK"}));
    assert!(found.unwrap().contains(r#""--override","broker.rack=$(MY_RACK)""#));
    for (wrong, field) in [
        (json!({"type": "environment-variable"}), "spec.kafka.rack.envVarName is missing"),
        (json!({"type": "topology-label", "envVarName": "A"}), "spec.kafka.rack.topologyKey is missing"),
    ] {
        let (_, said, state) = arguments(wrong);
        assert_eq!(state, "NotReady InvalidResourceException");
        assert!(said[0].starts_with(field), "{said:?}");
    }
}
