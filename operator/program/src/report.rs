//! Reports on custom resources: writes statuses that have changed, removes answered annotations, and publishes events.
//!
//! A status is replaced as a whole by a JSON patch that also tests the resource's uid. The alternatives do not work.
//! Server-side apply rejects the whole status if the installed CRD, which may be Strimzi's or an older one of ours,
//! lacks a single field; a JSON patch loses only that field. A merge patch of a status may include the uid, but the API
//! server does not check it.

mod pruned;

use k8s_openapi::api::core::v1::ObjectReference;
use kube::api::Patch;
use kube::runtime::events::{Event, EventType};
use kube::{Client, Resource, ResourceExt};
use ottla_connect_plan::connector::still_answered;
use ottla_crds::kafka::KafkaStatus;
use ottla_crds::raw::KafkaNodePool;
use ottla_crds::{CommonStatus, Kind, Status};
use ottla_model::ObjectKey;
pub(crate) use ottla_model::condition::not_ready;
use ottla_model::names::Keys;
use ottla_plan::{Plan, REFUSED};
use serde_json::{Map, Value, json};

use crate::context::{Context, now};
use crate::error::{Attempt, Error};
use crate::kubernetes;
use crate::observe::{self, Observed};
use crate::owner::{Owner, reference};

/// Writes the statuses of a Kafka resource and its pools, and the progress of its adoption.
pub(crate) async fn cluster(client: &Client, seen: &Observed, plan: &Plan) -> Result<(), Error> {
    let owner = Owner::from(&seen.kafka);
    adoption(client, owner, plan).await?;
    if !plan.adoption.as_ref().is_some_and(|report| report.leaves_status) {
        status(client, owner, &plan.status).await?;
    }
    for (pool, planned) in of_pools(seen, plan) {
        status(client, pool.into(), planned).await?;
    }
    Ok(())
}

/// Writes the annotations of a resource that is being adopted.
pub(crate) async fn adoption(client: &Client, owner: Owner<'_>, plan: &Plan) -> Result<(), Error> {
    let annotations = plan.adoption.as_ref().map(|report| report.changes(owner.metadata)).unwrap_or_default();
    if annotations.is_empty() || !plan.questions.is_empty() {
        return Ok(());
    }
    // The user may have withdrawn the request since the plan saw it.
    let patched = annotate(client, owner, owner.metadata.resource_version.clone(), json!(annotations)).await;
    patched.attempt(|| format!("record the adoption of {owner}"))
}

/// Returns whether the Kafka resource and its pools already have the planned statuses.
pub(crate) fn is_written(seen: &Observed, plan: &Plan) -> bool {
    pruned::is_stored(Owner::from(&seen.kafka), &plan.status)
        && of_pools(seen, plan).all(|(pool, planned)| pruned::is_stored(pool.into(), planned))
}

fn of_pools<'a>(seen: &'a Observed, plan: &'a Plan) -> impl Iterator<Item = (&'a KafkaNodePool, &'a Value)> {
    seen.pools.iter().filter_map(|pool| Some((pool, plan.pool_statuses.get(pool.name())?)))
}

/// Marks a resource as not ready if the API server denied a read that its plan needs. Everything keeps running
/// unchanged.
pub(crate) async fn denied(client: &Client, owner: Owner<'_>, error: &Error) -> Result<(), Error> {
    let Some(why) = error.denial() else { return Ok(()) };
    let mut planned = owner.status.clone();
    if owner.kind == Kind::Kafka {
        KafkaStatus::edit(&mut planned, |status| status.phase = Some("Blocked".to_owned()));
    }
    CommonStatus::edit(&mut planned, |status| status.set_observed_generation(owner.metadata.generation.unwrap_or(0)));
    status(client, owner, &not_ready(&planned, owner.status, REFUSED, &why, now())).await
}

/// Writes the status of a resource, unless it is unchanged.
pub(crate) async fn status(client: &Client, owner: Owner<'_>, status: &Value) -> Result<(), Error> {
    if pruned::is_stored(owner, status) {
        return Ok(());
    }
    let patch = json!([
        {"op": "test", "path": "/metadata/uid", "value": owner.metadata.uid},
        {"op": "add", "path": "/status", "value": status},
    ]);
    let patch = Patch::Json::<()>(serde_json::from_value(patch).expect("it is a JSON patch"));
    let api = kubernetes::of_kind(client, Some(owner.namespace()), owner.kind);
    match api.patch_status(owner.name(), &kubernetes::patch_params(), &patch).await {
        Err(error) if kubernetes::is_absent(&error) => Ok(()),
        done => {
            let written = done.attempt(|| format!("write the status of {owner}"))?;
            pruned::learn(owner.kind, status, written.0.status_text());
            Ok(())
        }
    }
}

/// Removes annotations whose requests were carried out. One that has changed since is a new request, and stays.
///
/// A JSON patch cannot test the values: the API server compares them in escaped form, so `a->b` never matches.
pub(crate) async fn answered(client: &Client, owner: Owner<'_>, answered: &Keys) -> Result<(), Error> {
    if answered.is_empty() {
        return Ok(());
    }
    let present = observe::any(client, &reference(owner.kind, owner.namespace(), owner.name())).await?;
    let Some(present) = present.filter(|present| present.meta().uid == owner.metadata.uid) else { return Ok(()) };
    let removed = still_answered(answered, present.annotations()).into_keys().map(|key| (key, Value::Null));
    let patched = annotate(client, owner, present.resource_version(), Map::from_iter(removed).into()).await;
    patched.attempt(|| format!("remove the answered annotations of {owner}"))
}

/// Sets or removes annotations, provided that the resource still has this version.
async fn annotate(client: &Client, owner: Owner<'_>, version: Option<String>, changes: Value) -> kube::Result<()> {
    let patch = json!({"metadata": {"resourceVersion": version, "annotations": changes}});
    let api = kubernetes::of_kind(client, Some(owner.namespace()), owner.kind);
    api.patch(owner.name(), &kubernetes::patch_params(), &Patch::Merge(&patch)).await.map(drop)
}

/// Publishes the events of a plan that report the write of an object, or those that report none.
pub(crate) async fn planned(
    context: &Context,
    owner: Owner<'_>,
    events: &[ottla_plan::plan::Event],
    written: Option<ObjectKey>,
) {
    for planned in events.iter().filter(|planned| planned.after == written) {
        let type_ = if planned.is_warning { EventType::Warning } else { EventType::Normal };
        let related = written.as_ref().map(|key| ObjectReference {
            kind: Some(key.kind.name().to_owned()),
            namespace: Some(owner.namespace().to_owned()),
            name: Some(key.name.clone()),
            ..ObjectReference::default()
        });
        event(context, owner, type_, planned.reason, "Apply", planned.note.clone(), related).await;
    }
}

/// Publishes an event on a resource, where `kubectl describe` shows it. A failure is only logged.
pub(crate) async fn event(
    context: &Context,
    owner: Owner<'_>,
    type_: EventType,
    reason: &str,
    action: &str,
    mut note: String,
    secondary: Option<ObjectReference>,
) {
    /// The API server's limit.
    const NOTE_BYTES_MAX: usize = 1024;
    while NOTE_BYTES_MAX < note.len() {
        note.pop();
    }
    let recorder = context.recorders.of(&note);
    let event = Event { type_, reason: reason.to_owned(), note: Some(note), action: action.to_owned(), secondary };
    if let Err(error) = recorder.publish(&event, &owner.object_reference()).await {
        tracing::warn!(%reason, %error, "failed to publish an event");
    }
}

#[cfg(test)]
mod tests;
