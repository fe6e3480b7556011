//! Warns about annotations that Strimzi acts on and this operator does not.

use ottla_crds::raw::Kafka;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names;

use crate::world::World;

/// The annotation that changes the CPU and memory of running pods.
pub const IN_PLACE_RESIZING: &str = "strimzi.io/in-place-resizing";

/// Warns about the annotations of a cluster and its pods.
pub(super) fn warn(kafka: &Kafka, world: &World, findings: &mut Findings) {
    for key in [names::SKIP_SCALE_DOWN_CHECK, names::FOUND_ANEW] {
        warn_of_spelling(key, kafka.annotation(key), findings);
    }
    for (name, pod) in world.pods_of(kafka.name()) {
        if let Some(value) = pod.annotation(names::DELETE_POD_AND_CLAIMS) {
            warn_of_spelling(&format!("{} of pod {name}", names::DELETE_POD_AND_CLAIMS), Some(value), findings);
        }
    }
}

/// Warns if the value of [`IN_PLACE_RESIZING`] asks for it, on workers that are local processes.
pub fn warn_of_resizing(value: Option<&str>, subject: &Subject, findings: &mut Findings) {
    if names::is_true(value) {
        let message =
            format!("the annotation {IN_PLACE_RESIZING} has no effect: the workers are processes of this machine");
        findings.warn(subject, Reason::InvalidAnnotation, message);
    }
}

/// Warns if an annotation that gives up data is `true` in another spelling. A running cluster may carry such a value
/// without effect, and must not lose data when its operator is upgraded.
fn warn_of_spelling(annotation: &str, value: Option<&str>, findings: &mut Findings) {
    if let Some(other) = value.filter(|text| *text != "true" && names::is_true(value)) {
        let message = format!(
            "the annotation {annotation} has no effect: it must be \"true\" in lower case, because it gives up data (got {other:?})"
        );
        findings.warn(&Subject::Kafka, Reason::InvalidAnnotation, message);
    }
}
