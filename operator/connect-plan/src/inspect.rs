//! Checks the rendered objects against each other and against the world, before anything is written.

use ottla_crds::raw::WorkerResource;
use ottla_model::condition::Trouble;
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::names::{APPLIED, NAME};
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind};
use ottla_plan::question::Inquiry;
use ottla_plan::{Failure, World, difference};
use serde_json::Value;

use crate::adoption;
use crate::trouble::{IMAGE_VOLUMES_NEEDED, NO_IMAGE_VOLUMES};
use crate::workload::Workload;

/// Refuses the resource if its objects are invalid, or if foreign objects are in the way.
pub fn check(
    resource: &WorkerResource,
    workload: &Workload,
    objects: &[Object],
    job: Option<&Object>,
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) {
    let (names, world) = (workload.names(), inquiry.world);
    let wanted = objects.iter().chain(job).map(|object| (object.key.clone(), inquiry.object(&object.key)));
    // Strimzi's objects have the cluster's label, so they need no question.
    let others = (0..workload.replicas).map(|ordinal| ObjectKind::Pod.named(names.pod(ordinal)));
    let others = others.chain([ObjectKind::StrimziPodSet.named(names.component())]);
    let others = others.map(|key| (key.clone(), world.get(&key)));
    let present = wanted.chain(others).filter_map(|(key, body)| Some((key, body?)));
    let present = present.filter(|(_, body)| !(adoption::has_begun(resource) && names.has_strimzis_labels(body)));
    let foreign: Vec<String> =
        present.filter(|(key, body)| !is_ours(workload, key, body)).map(|(key, _)| key.to_string()).collect();
    if !foreign.is_empty() {
        let message = format!(
            "objects with the names that this resource needs belong to someone else: {}; nothing is changed until you \
             delete them or rename the resource",
            foreign.join(", ")
        );
        findings.refuse_as(&Subject::Workers, Reason::ForeignObject, message);
    }
    for object in objects {
        if let Some(why) = world.why_unreadable(&object.key) {
            findings.refuse_as(
                &Subject::Workers,
                Reason::MissingResource,
                format!("{} cannot be read: {why}", object.key),
            );
        }
    }
    for fault in ottla_plan::inspect::inspect(objects) {
        findings.refuse_as(&Subject::Workers, Reason::InvalidResource, fault);
    }
    for (key, field) in difference::changed_on_admission(objects, world) {
        let message = format!(
            "{key}: a webhook or policy of the Kubernetes cluster changes {field}; pods run with the changed value"
        );
        findings.warn(&Subject::Workers, Reason::ChangedOnAdmission, message);
    }
}

/// Returns the trouble of an API server that has stored the StatefulSet without its image volumes. Workers that restarted
/// now would lose their plugins.
pub(crate) fn dropped_image_volumes(objects: &[Object], world: &World) -> Option<Trouble> {
    let set = objects.iter().find(|object| has_image_volumes(&object.body))?;
    let stored = world.get(&set.key)?;
    let is_applied = Meta::of(stored).annotation(APPLIED) == Meta::of(&set.body).annotation(APPLIED);
    let message = format!("Kubernetes has removed the image volumes from {}: {IMAGE_VOLUMES_NEEDED}", set.key);
    (is_applied && !has_image_volumes(stored)).then(|| Trouble::stalled(NO_IMAGE_VOLUMES, message))
}

/// Explains a failed write, if the API server has refused it because it knows no image volumes.
pub(crate) fn refused_image_volumes(failure: &Failure, objects: &[Object]) -> Option<String> {
    objects.iter().find(|object| object.key == failure.object && has_image_volumes(&object.body))?;
    let why = failure.reason.as_deref()?;
    let signs = ["must specify a volume type", ".image: field not declared in schema"];
    signs.iter().any(|sign| why.contains(sign)).then(|| format!("{}: {why}; {IMAGE_VOLUMES_NEEDED}", failure.object))
}

fn has_image_volumes(set: &Value) -> bool {
    let mut volumes = set["spec"]["template"]["spec"]["volumes"].as_array().into_iter().flatten();
    volumes.any(|volume| volume["image"].is_object())
}

/// Returns whether an object belongs to the resource. One that an earlier resource of this name has left is adopted.
fn is_ours(workload: &Workload, key: &ObjectKey, body: &Value) -> bool {
    let (names, owner) = (workload.names(), &workload.owner);
    let mut owners = body["metadata"]["ownerReferences"].as_array().into_iter().flatten();
    let is_of_resource = owners.all(|other| other["kind"] == owner.kind.as_str() && other["name"] == names.resource);
    // The cluster label of a KafkaUser names its Kafka.
    let has_labels = match key.kind {
        ObjectKind::KafkaUser => Meta::of(body).label(NAME) == Some(&names.component()),
        _ => names.has_labels(body),
    };
    // Pods are owned by their controller.
    has_labels && (key.kind == ObjectKind::Pod || is_of_resource || Meta::of(body).is_owned_by(&owner.uid))
}
