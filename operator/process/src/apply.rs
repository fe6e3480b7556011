//! Carries out the actions of a plan, in their order. One that is refused delays only what depends on it.
//!
//! Each is bound to what was seen when the plan was made: an object that somebody has made, changed hands of, or made anew
//! since then is left alone, and the next look decides again.

use std::time::Instant;

use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams, PostParams, Preconditions};
use kube::runtime::events::{Event, EventType};
use ottla_crds::Kafka;
use ottla_plan::{
    Action, Object, ObjectKey, ObjectKind, Plan, Progress, World, admitted, first_difference, is_as_wanted, names,
    with_additions, world,
};
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes::{self, FIELD_MANAGER};

/// The action that events of restarts carry; users select by it.
const RESTART: &str = "StrimziInitiatedPodRestart";

/// What became of the actions of a plan.
pub(crate) struct Applied {
    /// Which steps failed, for the status.
    pub(crate) progress: Progress,
    /// The first error, if there was any.
    pub(crate) error: Option<Error>,
}

/// Carries out the actions of a plan. Stops only where the API server does not answer: then nothing else would succeed.
pub(crate) async fn apply(context: &Context, kafka: &Kafka, plan: &Plan, world: &World) -> Applied {
    let mut applied = Applied { progress: Progress::default(), error: None };
    for certificate in &plan.issued {
        tracing::info!(cluster = %format_args!("{}/{}", kafka.namespace(), kafka.name()), "{certificate}");
    }
    for action in &plan.actions {
        if !applied.progress.may(&plan.objects, action) {
            continue;
        }
        let cluster = format!("{}/{}", kafka.namespace(), kafka.name());
        tracing::info!(%cluster, "{action}");
        let Err(error) = carry_out(context, kafka, action, plan, world).await else { continue };
        tracing::warn!(%cluster, %error, "a step of the plan failed");
        let (is_answer, refusal) = (error.is_answer(), error.refusal());
        if let Some(why) = &refusal {
            let note = format!("{}: {why}", action.target());
            tell(context, kafka, EventType::Warning, "StepFailed", "Apply", note, None).await;
        }
        applied.progress.failed(action, refusal);
        applied.error.get_or_insert(error);
        if !is_answer {
            break;
        }
    }
    applied
}

async fn carry_out(context: &Context, kafka: &Kafka, action: &Action, plan: &Plan, world: &World) -> Result<(), Error> {
    let namespace = kafka.namespace();
    // The result of an action for brokers. They are not asked for any other.
    let asked = ottla_administration::carry_out(action).await.unwrap_or(Ok(()));
    match action {
        Action::Apply(object) => write(context, namespace, object, world).await?,
        Action::Delete { key, uid } => {
            let delete = DeleteParams::background().preconditions(unchanged(key, uid, world));
            remove(context, namespace, key, &delete).await?;
        }
        Action::Replace { key, uid, because } => {
            // The difference may come back as soon as the object is recreated, so each further attempt waits longer.
            let name = format!("{namespace}/{key} made anew");
            if let Some(field) = context.rewrites.field(&name, because, Instant::now()) {
                return Err(Error::Rewritten { object: key.to_string(), field });
            }
            let wanted = plan.objects.iter().find(|object| object.key == *key).map(|object| &object.body);
            try_out(context, namespace, key, wanted).await?;
            let delete = DeleteParams::orphan().preconditions(unchanged(key, uid, world));
            remove(context, namespace, key, &delete).await?;
            let field = wanted.zip(world.get(key)).map(|(wanted, present)| first_difference(wanted, present));
            context.rewrites.note(&name, because, &field.unwrap_or_default(), Instant::now());
        }
        Action::Annotate { key, annotation, value } => {
            let metadata = json!({"annotations": {*annotation: value}});
            patch_metadata(context, namespace, key, metadata, world).await?;
        }
        Action::Relabel { pod, labels, annotations } => {
            let metadata = json!({"labels": labels, "annotations": annotations});
            patch_metadata(context, namespace, &ObjectKind::Pod.named(pod), metadata, world).await?;
        }
        Action::Configure { pod, .. } => {
            asked.attempt(|| format!("configure the broker of {pod}"))?;
            let note = action.to_string().split_whitespace().skip(1).collect::<Vec<_>>().join(" ");
            tell(context, kafka, EventType::Normal, "ConfigChanged", "Configure", note, None).await;
        }
        Action::SetDefaultQuotas { .. } => {
            asked.attempt(|| "set the default quotas of users".to_owned())?;
            let note = "the default quotas of users were changed".to_owned();
            tell(context, kafka, EventType::Normal, "QuotasChanged", "Configure", note, None).await;
        }
        Action::Reassign { pod, partitions, .. } => {
            asked.attempt(|| format!("move partitions away from {pod}"))?;
            let note = format!("{pod} is leaving: {} partitions move to other brokers", partitions.len());
            tell(context, kafka, EventType::Normal, "PartitionsMoved", "ScaleDown", note, None).await;
        }
        Action::CreateTopic { name, .. } => asked.attempt(|| format!("create the topic {name}"))?,
        Action::Replicate { partitions, .. } => {
            asked.attempt(|| "copy an internal topic to more brokers".to_owned())?;
            let note = format!(
                "{} partitions with the offsets of groups or the state of transactions get more replicas",
                partitions.len()
            );
            tell(context, kafka, EventType::Normal, "OffsetsReplicated", "ScaleUp", note, None).await;
        }
        Action::Relocate { pod, .. } => {
            asked.attempt(|| format!("have {pod} move partitions to other volumes"))?;
            let note = action.to_string().split_whitespace().skip(1).collect::<Vec<_>>().join(" ");
            tell(context, kafka, EventType::Normal, "PartitionsMoved", "RemoveVolume", note, None).await;
        }
        Action::RemoveVoter { pod, .. } => {
            asked.attempt(|| format!("take the vote of controller {pod} away"))?;
            let note = format!("{pod} is leaving: it votes no more on the metadata");
            tell(context, kafka, EventType::Normal, "VoterRemoved", "ScaleDown", note, None).await;
        }
        Action::Unregister { pod, .. } => {
            asked.attempt(|| format!("have the cluster forget {pod}"))?;
            let note = format!("{pod} has left the cluster");
            tell(context, kafka, EventType::Normal, "NodeRemoved", "ScaleDown", note, None).await;
        }
        Action::RestartPod { pod, uid, reasons } => {
            let key = ObjectKind::Pod.named(pod);
            let delete = DeleteParams::default().preconditions(unchanged(&key, uid, world));
            remove(context, namespace, &key, &delete).await?;
            context.metrics.restarted(namespace);
            for reason in reasons {
                let note = format!("{pod} was restarted: {reason}");
                let pod = reference(namespace, pod, uid);
                tell(context, kafka, EventType::Normal, reason.name(), RESTART, note, Some(pod)).await;
            }
        }
    }
    Ok(())
}

/// Does with a Secret what a plan says, of which `seen` was there when the plan was made.
pub(crate) async fn secret(
    context: &Context,
    namespace: &str,
    action: &Action,
    seen: Option<&Object>,
) -> Result<(), Error> {
    let mut world = World::default();
    seen.into_iter().for_each(|seen| world.insert(seen.clone()));
    match action {
        Action::Apply(object) => write(context, namespace, object, &world).await,
        Action::Delete { key, uid } => {
            let delete = DeleteParams::background().preconditions(unchanged(key, uid, &world));
            remove(context, namespace, key, &delete).await
        }
        other => unreachable!("a Secret is applied or deleted, and this is {other}"),
    }
}

/// Server-side apply. What was there when the plan was made is taken from other managers, and only while it is the same
/// object. What was not there is made without force, so that something which somebody else has made in the meantime
/// is a conflict instead of ours.
async fn write(context: &Context, namespace: &str, object: &Object, world: &World) -> Result<(), Error> {
    let api = api(context, namespace, object.key.kind);
    let attempt = || format!("apply {}", object.key);
    let params = PatchParams::apply(FIELD_MANAGER);
    let Some(seen) = world.get(&object.key) else {
        return api.patch(&object.key.name, &params, &Patch::Apply(&object.body)).await.map(drop).attempt(attempt);
    };
    let name = format!("{namespace}/{}", object.key);
    let wanted = world::annotation(&object.body, names::APPLIED).unwrap_or_default();
    let rewritten = |field| Error::Rewritten { object: object.key.to_string(), field };
    if let Some(field) = context.rewrites.field(&name, wanted, Instant::now()) {
        return Err(rewritten(field));
    }
    let mut body = object.body.clone();
    body["metadata"]["uid"] = Value::from(world::uid(seen));
    let params = params.force();
    let mut unchanged = body.clone();
    if object.key.kind == ObjectKind::Secret {
        // What a user has stored in the meantime may be a key that nobody has a second time.
        unchanged["metadata"]["resourceVersion"] = seen["metadata"]["resourceVersion"].clone();
    }
    let written = api.patch(&object.key.name, &params, &Patch::Apply(&unchanged)).await;
    let is_invalid = matches!(&written, Err(kube::Error::Api(status)) if status.code == 422);
    let present = if is_invalid { None } else { Some(document(&written.attempt(attempt)?)) };
    if present.as_ref().is_none_or(|written| changed_field(object, written).is_some()) {
        let present = present.as_ref().unwrap_or(seen);
        overwrite(&api, &object.key, &with_additions(&body, present)).await.attempt(attempt)?;
        let written = document(&api.patch(&object.key.name, &params, &Patch::Apply(&body)).await.attempt(attempt)?);
        if let Some(field) = changed_field(object, &written) {
            let Some(admitted) = admitted(object, &written) else {
                context.rewrites.note(&name, wanted, &field, Instant::now());
                return Err(rewritten(field));
            };
            let metadata = json!({"annotations": {names::ADMITTED: admitted}});
            patch_metadata(context, namespace, &object.key, metadata, world).await?;
        }
    }
    context.rewrites.settled(&name);
    Ok(())
}

fn document(object: &DynamicObject) -> Value {
    serde_json::to_value(object).unwrap_or_default()
}

/// Writes lists as a whole, with what others may have added to them. Server-side apply leaves elements of lists that
/// others have added or renamed, since they own them: a port that was changed by hand would stay beside ours, or be in
/// its way.
///
/// What is written like this is owned twice, and would stay when it is no longer wanted; so the second ownership is given up.
async fn overwrite(api: &Api<DynamicObject>, key: &ObjectKey, body: &Value) -> kube::Result<()> {
    let params = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
    let written = api.patch(&key.name, &params, &Patch::Merge(body)).await?;
    let is_kept = |entry: &&ManagedFieldsEntry| {
        entry.manager.as_deref() != Some(FIELD_MANAGER) || entry.operation.as_deref() != Some("Update")
    };
    let managers: Vec<&ManagedFieldsEntry> = written.metadata.managed_fields.iter().flatten().filter(is_kept).collect();
    let metadata = json!({"uid": written.metadata.uid, "managedFields": managers});
    api.patch(&key.name, &params, &Patch::Merge(&json!({"metadata": metadata}))).await.map(drop)
}

/// The first field that is not as it was written, if there is one.
fn changed_field(object: &Object, written: &Value) -> Option<String> {
    (!is_as_wanted(object, written)).then(|| first_difference(&object.body, written))
}

/// Asks whether an object would be accepted that takes the place of another one. Else that one would be gone, and nothing in its place.
async fn try_out(context: &Context, namespace: &str, key: &ObjectKey, wanted: Option<&Value>) -> Result<(), Error> {
    let wanted = wanted.and_then(|body| serde_json::from_value::<DynamicObject>(body.clone()).ok());
    let Some(wanted) = wanted else { return Ok(()) };
    let params = PostParams { dry_run: true, field_manager: Some(FIELD_MANAGER.to_owned()) };
    match api(context, namespace, key.kind).create(&params, &wanted).await {
        // Its name is taken, which is looked at last.
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(()),
        tried => tried.map(drop).attempt(|| format!("try out the new {key}")),
    }
}

/// What is gone already need not be deleted.
async fn remove(context: &Context, namespace: &str, key: &ObjectKey, delete: &DeleteParams) -> Result<(), Error> {
    match api(context, namespace, key.kind).delete(&key.name, delete).await {
        Err(error) if kubernetes::is_absent(&error) => Ok(()),
        done => done.map(drop).attempt(|| format!("delete {key}")),
    }
}

/// Changes labels and annotations of the very object that was seen, and nothing else of it.
async fn patch_metadata(
    context: &Context,
    namespace: &str,
    key: &ObjectKey,
    mut metadata: Value,
    world: &World,
) -> Result<(), Error> {
    metadata["uid"] = world.get(key).map(world::uid).into();
    let patch = json!({"metadata": metadata});
    let params = PatchParams { field_manager: Some(FIELD_MANAGER.to_owned()), ..PatchParams::default() };
    let done = api(context, namespace, key.kind).patch(&key.name, &params, &Patch::Merge(&patch)).await;
    done.map(drop).attempt(|| format!("change labels and annotations of {key}"))
}

/// The very object that was seen, in the very state.
fn unchanged(key: &ObjectKey, uid: &str, world: &World) -> Preconditions {
    let resource_version = world.get(key).and_then(kubernetes::resource_version);
    Preconditions { uid: Some(uid.to_owned()), resource_version }
}

/// An event on the Kafka resource, where `kubectl describe` shows it. That an event cannot be told is no reason to stop.
async fn tell(
    context: &Context,
    kafka: &Kafka,
    type_: EventType,
    reason: &str,
    action: &str,
    mut note: String,
    secondary: Option<ObjectReference>,
) {
    /// What the API server takes.
    const NOTE_BYTES_MAX: usize = 1024;
    while NOTE_BYTES_MAX < note.len() {
        note.pop();
    }
    let event = Event { type_, reason: reason.to_owned(), note: Some(note), action: action.to_owned(), secondary };
    if let Err(error) = context.recorder.publish(&event, &resource_reference(kafka)).await {
        tracing::warn!(%reason, %error, "an event could not be told");
    }
}

fn reference(namespace: &str, pod: &str, uid: &str) -> ObjectReference {
    ObjectReference {
        api_version: Some("v1".to_owned()),
        kind: Some("Pod".to_owned()),
        name: Some(pod.to_owned()),
        namespace: Some(namespace.to_owned()),
        uid: Some(uid.to_owned()),
        ..ObjectReference::default()
    }
}

fn resource_reference(kafka: &Kafka) -> ObjectReference {
    ObjectReference {
        api_version: Some(kafka.api_version.clone()),
        kind: Some(kafka.kind.clone()),
        name: kafka.metadata.name.clone(),
        namespace: kafka.metadata.namespace.clone(),
        uid: kafka.metadata.uid.clone(),
        ..ObjectReference::default()
    }
}

fn api(context: &Context, namespace: &str, kind: ObjectKind) -> Api<DynamicObject> {
    kubernetes::objects(&context.client, namespace, kind)
}
