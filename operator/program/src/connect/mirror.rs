//! The pass over the connectors of a mirror.
//!
//! A mirror has one status for its pods and its connectors, and only the pass over the pods writes it. This pass leaves
//! its part in memory, and wakes the other.

use std::time::Duration;

use ottla_connect_plan::connector::{merge_mirror_status, mirror_references};
use ottla_crds::mirror_maker2::MirrorStatus;
use ottla_crds::raw::WorkerResource;
use ottla_crds::{Part as _, Status};
use serde_json::Value;

use super::Connect;
use crate::context::now;
use crate::error::Error;
use crate::owner::Reference;
use crate::queue::Part;

/// The status of a mirror's connectors.
#[derive(Clone, PartialEq)]
pub(super) struct Mirrored {
    /// The uid and the generation of the resource that it describes.
    version: (Option<String>, Option<i64>),
    /// True if the connectors did not get the configurations of that generation.
    is_held: bool,
    status: Value,
}

/// Returns the status of a mirror. It is ready only once its connectors have been seen to run with the current spec.
pub(super) fn status(
    resource: &WorkerResource,
    (planned, is_held): (&Value, bool),
    mirrored: Option<&Mirrored>,
) -> Value {
    let (old, current) = (&resource.status, version(resource));
    let workers = MirrorStatus::decode(planned);
    if workers.replicas == Some(0) {
        return merge_mirror_status(planned, &Value::Null, old, now());
    }
    // While workers are restarted for a new spec, the status still describes the previous generation.
    let is_updating = workers.observed_generation != current.1;
    let is_current = |mirrored: &Mirrored| mirrored.version == current && (is_held || !mirrored.is_held);
    let has_current_connectors = |old: &MirrorStatus| old.observed_generation == current.1 && old.connectors.is_some();
    match mirrored.filter(|mirrored| is_current(mirrored) || (is_updating && mirrored.version.0 == current.0)) {
        Some(mirrored) => merge_mirror_status(planned, &mirrored.status, old, now()),
        // After a restart of the operator, the old status is the best knowledge until the connectors have been asked.
        None if workers.holds("Ready") && has_current_connectors(&MirrorStatus::decode(old)) => old.clone(),
        None => merge_mirror_status(planned, &Value::Null, old, now()),
    }
}

impl Connect<'_> {
    /// Reconciles the connectors of a mirror. Returns the time until the next pass, or `None` if the pass over the pods
    /// has to come first.
    pub(super) async fn reconcile_mirror(&self, id: &Reference) -> Result<Option<Duration>, Error> {
        let latest = self.latest(id).await?;
        let (Some(latest), Some(link)) = (latest, self.link(id)) else { return Ok(None) };
        let (Some(api), Some(wanted)) = (link.managed(), &link.wanted) else { return Ok(None) };
        // The watch is about to deliver the difference, which leads to a new link.
        if !latest.0.has_same_desired_state(&link.resource.0) {
            return Ok(None);
        }
        let mut resource = latest.workers(id.kind);
        self.hide_answered(id, &mut resource.metadata);
        let passes = self.clusters.borrow().get(id).map(|cluster| cluster.passes.clone());
        let Some(passes) = passes else { return Ok(None) };
        // The status of the resource may not have the last result yet, and so miss an automatic restart.
        let last = self.clusters.borrow().get(id).and_then(|cluster| cluster.mirrored.clone());
        if let Some(last) = last.filter(|last| last.version.0 == resource.metadata.uid) {
            resource.status = last.status;
        } else {
            // The workers may have been away, and connectors may be in any state once they are back.
            passes.distrust_reports().await;
        }
        let objects = self.read_references(id, &mirror_references(&resource, wanted)).await?;
        let mut outcome = passes.reconcile(api, &resource, wanted, &link.context(objects), now).await;
        let written = self.write_outcome(id, (&resource).into(), &mut outcome).await;
        let mirrored = Some(Mirrored { version: version(&resource), is_held: link.is_held, status: outcome.status });
        if let Some(cluster) = self.clusters.borrow_mut().get_mut(id).filter(|cluster| cluster.mirrored != mirrored) {
            cluster.mirrored = mirrored;
            self.wake(id, Part::Workers);
        }
        written.map(|()| Some(outcome.again_after.unwrap_or(self.context.settings.full_interval)))
    }
}

fn version(resource: &WorkerResource) -> (Option<String>, Option<i64>) {
    (resource.metadata.uid.clone(), resource.metadata.generation)
}
