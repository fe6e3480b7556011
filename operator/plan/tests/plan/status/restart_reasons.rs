//! A restart names the keys and the fields that have changed since its pod was created.

use ottla_crds::raw::Kafka;
use ottla_model::ObjectKind;
use ottla_plan::Action;
use serde_json::json;

use crate::support::{Namespace, built, smallest, with};

/// Converges, and returns the reasons of all restarts.
fn reasons(namespace: &mut Namespace, kafka: &mut Kafka) -> Vec<String> {
    let actions = namespace.converge(kafka, &mut []).into_iter().flat_map(|plan| plan.actions);
    let restarts =
        actions.filter_map(|one| if let Action::RestartPod { reasons, .. } = one { Some(reasons) } else { None });
    restarts.flatten().map(|reason| reason.to_string()).collect()
}

#[test]
fn set_and_removed_keys_and_fields_are_named_and_no_others() {
    let (mut namespace, plain) = built(&smallest());
    // The second key changes without a restart.
    let kafka = with(&plain, "/kafka/config", json!({"num.partitions": 3, "log.retention.ms": 7_200_000}));
    let mut kafka = with(&kafka, "/kafka/template", json!({"pod": {"priorityClassName": "high"}}));
    let (key, field) =
        ("its configuration has changed (num.partitions)", "its template has changed (spec.priorityClassName)");
    assert_eq!(reasons(&mut namespace, &mut kafka), [key, field]);

    kafka = with(&kafka, "/kafka/config", json!({"log.retention.ms": 7_200_000}));
    assert_eq!(reasons(&mut namespace, &mut kafka), [key]);
    namespace.edit(ObjectKind::StatefulSet.named("my-cluster-kafka"), |set| {
        set["spec"]["template"]["spec"]["dnsPolicy"] = json!("ClusterFirst");
    });
    kafka = with(&kafka, "/kafka/template", json!({}));
    assert_eq!(reasons(&mut namespace, &mut kafka), [field], "a default of the API server is no change");
}

#[test]
fn a_pod_that_has_missed_two_changes_is_restarted_for_both() {
    let (mut namespace, kafka) = built(&smallest());
    let mut kafka = with(&kafka, "/kafka/config", json!({"num.partitions": 3}));
    namespace.reconcile(&mut kafka, &mut []);
    kafka = with(&kafka, "/kafka/image", json!("localhost/broker:next"));
    let image = "its template has changed (spec.containers[kafka].image, spec.initContainers[kafka-init].image)";
    assert_eq!(reasons(&mut namespace, &mut kafka), ["its configuration has changed (num.partitions)", image]);
}
