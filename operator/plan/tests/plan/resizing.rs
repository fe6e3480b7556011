//! Volumes that grow late or not at all. The statuses are those that Kubernetes' resizer and kubelet write.

use ottla_crds::raw::Kafka;
use ottla_model::time::text_of;
use ottla_model::view::Claim;
use ottla_model::{ObjectKey, ObjectKind};
use serde_json::{Value, json};

use crate::support::{Namespace, built, reasons, restarted, smallest, with};

fn claim() -> ObjectKey {
    ObjectKind::PersistentVolumeClaim.named("data-my-cluster-kafka-0")
}

/// Returns a cluster whose claim asks for 100Gi, and still has 10Gi and this status.
fn growing(mut status: Value) -> (Namespace, Kafka) {
    let (mut namespace, kafka) = built(&smallest());
    let mut kafka = with(&kafka, "/kafka/storage/size", json!("100Gi"));
    namespace.converge(&mut kafka, &mut []);
    status["capacity"] = json!({"storage": "10Gi"});
    namespace.set_status(claim(), status);
    (namespace, kafka)
}

fn failed() -> Value {
    let error = json!({"type": "ControllerResizeError", "status": "True", "message": "quota exceeded"});
    json!({"allocatedResources": {"storage": "100Gi"}, "conditions": [{"type": "Resizing", "status": "True"}, error]})
}

#[test]
fn a_volume_that_is_smaller_than_its_claim_gets_a_warning_with_the_error_of_its_driver() {
    let (mut namespace, mut kafka) = growing(failed());
    namespace.converge(&mut kafka, &mut []);
    let expected = "PvcResizingWarning: the claim data-my-cluster-kafka-0 asks for 100Gi, and its volume has 10Gi: the storage \
                    driver reports: quota exceeded";
    assert_eq!(reasons(kafka.status.json(), "Warning"), [expected]);
    namespace.set_status(claim(), json!({"capacity": {"storage": "102400Mi"}}));
    namespace.converge(&mut kafka, &mut []);
    assert_eq!(reasons(kafka.status.json(), "Warning"), [""; 0]);
}

#[test]
fn a_size_that_was_never_reached_can_be_taken_back_as_far_as_kubernetes_allows() {
    for (status, size, request, is_refused) in [
        (failed(), "20Gi", "20Gi", false),
        // A request must stay above the capacity.
        (failed(), "10Gi", "100Gi", false),
        (failed(), "5Gi", "100Gi", true),
        // Before Kubernetes 1.32, no request shrinks.
        (json!({}), "20Gi", "100Gi", false),
    ] {
        let (mut namespace, kafka) = growing(status);
        let mut kafka = with(&kafka, "/kafka/storage/size", json!(size));
        namespace.converge(&mut kafka, &mut []);
        assert_eq!(Claim::of(namespace.world.get(&claim()).unwrap()).request(), Some(request), "{size}");
        let said = reasons(kafka.status.json(), "Warning").concat();
        assert_eq!(said.contains("KafkaStorage"), is_refused, "{size}: {said}");
    }
}

#[test]
fn a_pod_whose_file_system_does_not_grow_online_is_restarted_once() {
    let pending =
        json!({"type": "FileSystemResizePending", "status": "True", "lastTransitionTime": "2026-01-01T00:00:00Z"});
    let (mut namespace, mut kafka) = growing(json!({"conditions": [pending]}));
    namespace.clock = 299_000;
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), [""; 0]);
    namespace.clock = 300_000;
    assert_eq!(restarted(&[namespace.reconcile(&mut kafka, &mut [])]), ["my-cluster-kafka-0"]);
    assert!(reasons(kafka.status.json(), "Restarting").concat().starts_with("FileSystemResizeNeeded"));

    let created = text_of(namespace.now());
    namespace
        .edit(ObjectKind::Pod.named("my-cluster-kafka-0"), |pod| pod["metadata"]["creationTimestamp"] = json!(created));
    namespace.clock = 900_000;
    assert_eq!(restarted(&namespace.converge(&mut kafka, &mut [])), [""; 0]);
    assert!(reasons(kafka.status.json(), "Warning").concat().ends_with("its file system has yet to grow"));
}

#[test]
fn a_pod_is_not_restarted_if_its_volume_would_not_be_mounted_again() {
    for (error, restarts) in [("rpc error: code = Internal", 0), ("rpc error: code = FailedPrecondition", 1)] {
        let pending = json!({"type": "FileSystemResizePending", "lastTransitionTime": "2026-01-01T00:00:00Z"});
        let (mut namespace, kafka) =
            growing(json!({"conditions": [pending, {"type": "NodeResizeError", "message": error}]}));
        namespace.clock = 300_000;
        assert_eq!(restarted(&[namespace.plan(&kafka, &[])]).len(), restarts, "{error}");
    }
}
