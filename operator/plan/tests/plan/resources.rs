//! `strimzi.io/in-place-resizing` changes CPU and memory without a restart, wherever that takes effect.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_plan::Action;
use serde_json::{Value, json};

use crate::support::{Namespace, annotate, built, restarted, smallest, with};

const POD: &str = "my-cluster-kafka-0";

fn resources(cpu: &str, memory: &str) -> Value {
    json!({"requests": {"cpu": cpu, "memory": "1Gi"}, "limits": {"memory": memory}})
}

fn running() -> (Namespace, Kafka) {
    let (mut namespace, mut kafka) = built(&with(&smallest(), "/kafka/resources", resources("1", "2Gi")));
    annotate(&mut kafka, "strimzi.io/in-place-resizing", "true");
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), [""; 0]);
    (namespace, kafka)
}

/// Converges, checks that the pod has the wanted resources, and returns whether it was restarted.
fn restarts(namespace: &mut Namespace, kafka: &Kafka) -> bool {
    let plans = namespace.converge(&mut kafka.clone(), &mut []);
    let found = &namespace.world.pod(POD).unwrap().body()["spec"]["containers"][0]["resources"];
    assert_eq!(*found, kafka.spec.json()["kafka"]["resources"]);
    !restarted(&plans).is_empty()
}

#[test]
fn only_a_change_that_would_not_take_effect_restarts_the_pod() {
    let (mut namespace, kafka) = running();
    for (wanted, expected) in [
        (resources("2", "4Gi"), false),
        (resources("1", "4Gi"), false),
        (resources("1", "3Gi"), true),
        (resources("500m", "3Gi"), true),
        (json!({"requests": {"cpu": "1", "memory": "1Gi"}}), true),
        (json!({"requests": {"cpu": "1", "memory": "1Gi", "ephemeral-storage": "1Gi"}}), true),
    ] {
        assert_eq!(restarts(&mut namespace, &with(&kafka, "/kafka/resources", wanted.clone())), expected, "{wanted}");
    }
}

#[test]
fn another_change_or_an_unfinished_resize_restarts_the_pod() {
    let (mut namespace, kafka) = running();
    let larger = with(&kafka, "/kafka/resources", resources("2", "4Gi"));
    assert!(restarts(&mut namespace.clone(), &with(&larger, "/kafka/image", json!("other"))));
    let mut unasked = larger.clone();
    unasked.metadata.annotations = None;
    assert!(restarts(&mut namespace.clone(), &unasked));

    let actions = namespace.plan(&larger, &[]).actions;
    let resize = actions.iter().position(|action| matches!(action, Action::Resize { .. })).unwrap();
    actions[..resize].iter().for_each(|action| namespace.act(action));
    assert!(restarts(&mut namespace.clone(), &larger), "the API server has refused");
    assert!(!restarts(&mut namespace.clone(), &kafka), "the refused change was reverted");
    namespace.act(&actions[resize]);
    assert!(!restarts(&mut namespace.clone(), &larger), "the operator has crashed after the resize");
    assert!(restarts(&mut namespace, &kafka), "the operator has crashed, and the change was reverted");
}

#[test]
fn a_pod_that_its_machine_does_not_resize_is_restarted() {
    let (mut namespace, mut kafka) = running();
    for (kind, reason, waits, expected) in [
        ("PodResizeInProgress", "", "false", false),
        ("PodResizeInProgress", "Error", "true", true),
        ("PodResizePending", "Infeasible", "true", true),
        ("PodResizePending", "Deferred", "true", false),
        ("PodResizePending", "Deferred", "false", true),
    ] {
        annotate(&mut kafka, "strimzi.io/in-place-resizing-wait-for-deferred", waits);
        let conditions =
            json!([{"type": "Ready", "status": "True"}, {"type": kind, "status": "True", "reason": reason}]);
        namespace.set_status(ObjectKind::Pod.named(POD), json!({"conditions": conditions}));
        assert_eq!(restarts(&mut namespace, &kafka), expected, "{kind} {reason}");
    }
}

#[test]
fn an_infeasible_resize_is_reverted_or_corrected_in_place() {
    let (mut namespace, kafka) = running();
    let huge = with(&kafka, "/kafka/resources", resources("900", "900Gi"));
    assert!(!restarts(&mut namespace, &huge));
    let pending = json!({"type": "PodResizePending", "status": "True", "reason": "Infeasible"});
    let status = json!({
        "conditions": [{"type": "Ready", "status": "True"}, pending],
        "containerStatuses": [{"name": "kafka", "resources": resources("1", "2Gi")}],
    });
    namespace.set_status(ObjectKind::Pod.named(POD), status);
    assert!(restarts(&mut namespace.clone(), &huge));
    assert!(!restarts(&mut namespace.clone(), &kafka));

    let corrected = with(&kafka, "/kafka/resources", resources("2", "4Gi"));
    assert_eq!(restarted(&[namespace.reconcile(&mut corrected.clone(), &mut [])]), [""; 0]);
    for (observed, expected) in [(2, false), (3, true)] {
        namespace.edit(ObjectKind::Pod.named(POD), |pod| {
            pod["metadata"]["generation"] = json!(3);
            pod["status"]["observedGeneration"] = json!(observed);
        });
        assert_eq!(restarts(&mut namespace, &corrected), expected, "the kubelet has seen generation {observed}");
    }
}

#[test]
fn a_resize_does_not_hide_a_change_that_a_held_pod_lacks() {
    let (mut namespace, kafka) = running();
    namespace.settings.holds_clusters = true;
    let larger = with(&kafka, "/kafka/resources", resources("2", "4Gi"));
    assert!(!restarts(&mut namespace.clone(), &larger));
    namespace.settings.proxies.insert("NO_PROXY".to_owned(), ".svc".to_owned());
    assert!(!restarts(&mut namespace, &kafka));
    assert!(restarts(&mut namespace, &larger));
    assert!(namespace.world.pod(POD).unwrap().body()["spec"].to_string().contains("NO_PROXY"));
}
