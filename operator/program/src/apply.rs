//! Carries out the actions of a plan in order. A rejected action delays only the actions that depend on it.
//!
//! Each action is conditional on the state that the plan saw. If an object has since been created, taken over or
//! recreated by someone else, it is left alone and the next pass decides again.

use std::time::Instant;

use k8s_openapi::api::core::v1::ObjectReference;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::ManagedFieldsEntry;
use kube::api::{Api, DeleteParams, DynamicObject, Patch, PatchParams, PostParams, Preconditions};
use kube::runtime::events::EventType;
use ottla_connect_plan::names::Names;
use ottla_crds::Kind;
use ottla_model::view::Meta;
use ottla_model::{Object, ObjectKey, ObjectKind, names};
use ottla_plan::rules::roll::RestartReason;
use ottla_plan::{Action, Plan, Progress, World, admitted, first_difference, is_up_to_date, with_additions};
use serde_json::{Value, json};

use crate::context::Context;
use crate::error::{Attempt, Error};
use crate::kubernetes::{self, FIELD_MANAGER};
use crate::observe;
use crate::owner::Owner;
use crate::report;

/// The `action` field of restart events. Users filter by Strimzi's value.
const RESTART: &str = "StrimziInitiatedPodRestart";

/// The outcome of a plan's actions.
pub(crate) struct Applied {
    /// Which steps failed, for the status.
    pub(crate) progress: Progress,
    /// The first error, if there was any.
    pub(crate) error: Option<Error>,
}

/// Carries out the actions of a plan. Stops early only if the API server does not respond, since nothing else would
/// succeed. Returns `None` if the resource was deleted during planning.
pub(crate) async fn apply(
    context: &Context,
    owner: Owner<'_>,
    plan: &Plan,
    world: &World,
) -> Result<Option<Applied>, Error> {
    // Planning can take many seconds while a cluster is being deleted, because its pods stop answering. A StatefulSet
    // that is applied after the deletion would leave empty claims behind.
    if !plan.actions.is_empty() && !observe::is_alive(&context.client, owner).await? {
        return Ok(None);
    }
    let mut applied = Applied { progress: Progress::default(), error: None };
    for certificate in &plan.issued {
        tracing::info!(cluster = %format_args!("{}/{}", owner.namespace(), owner.name()), "{certificate}");
    }
    report::planned(context, owner, &plan.events, None).await;
    for action in &plan.actions {
        if !applied.progress.may(&plan.objects, action) {
            continue;
        }
        let cluster = format!("{}/{}", owner.namespace(), owner.name());
        tracing::info!(kind = owner.kind.name(), %cluster, "{action}");
        let Err(error) = execute(context, owner, action, plan, world).await else {
            report::planned(context, owner, &plan.events, Some(action.target())).await;
            continue;
        };
        tracing::warn!(kind = owner.kind.name(), %cluster, %error, "a step of the plan failed");
        let (is_answer, refusal) = (error.is_answer(), error.refusal());
        if let Some(why) = &refusal {
            let note = format!("{}: {why}", action.target());
            report::event(context, owner, EventType::Warning, "StepFailed", "Apply", note, None).await;
        }
        applied.progress.failed(action, refusal);
        applied.error.get_or_insert(error);
        if !is_answer {
            break;
        }
    }
    Ok(Some(applied))
}

async fn execute(
    context: &Context,
    owner: Owner<'_>,
    action: &Action,
    plan: &Plan,
    world: &World,
) -> Result<(), Error> {
    let namespace = owner.namespace();
    match action {
        Action::Apply(object) => write(context, namespace, object, world).await?,
        Action::Create(object) => create(context, namespace, object).await?,
        Action::Delete { key, uid } => {
            let delete = DeleteParams::background().preconditions(unchanged(key, uid, world));
            remove(context, namespace, key, &delete, world).await?;
        }
        Action::Replace { key, uid, because } => {
            // The difference may come back as soon as the object is recreated, so each further attempt waits longer.
            let name = format!("{namespace}/{key} made anew");
            if let Some(field) = context.rewrites.field(&name, because, Instant::now()) {
                return Err(Error::Rewritten { object: key.to_string(), field });
            }
            let wanted = plan.objects.iter().find(|object| object.key == *key).map(|object| &object.body);
            dry_run(context, namespace, key, wanted).await?;
            let delete = DeleteParams::orphan().preconditions(unchanged(key, uid, world));
            remove(context, namespace, key, &delete, world).await?;
            let field = wanted.zip(world.get(key)).map(|(wanted, present)| first_difference(wanted, present));
            context.rewrites.note(&name, because, &field.unwrap_or_default(), Instant::now());
        }
        Action::Scale { scaling, .. } => patch(context, namespace, &action.target(), scaling.patch(), world).await?,
        Action::Patch { key, patch: change, .. } => {
            let mut change = change.clone();
            change["metadata"]["resourceVersion"] = world.get(key).and_then(kubernetes::resource_version).into();
            patch(context, namespace, key, change, world).await?;
            announce_growth(context, owner, action).await;
        }
        Action::Annotate { key, annotation, value } => {
            patch(context, namespace, key, json!({"metadata": {"annotations": {*annotation: value}}}), world).await?;
        }
        Action::Relabel { pod, labels, annotations } => {
            let metadata = json!({"labels": labels, "annotations": annotations});
            patch(context, namespace, &ObjectKind::Pod.named(pod), json!({"metadata": metadata}), world).await?;
        }
        Action::Resize { pod, resources } => resize(context, owner, pod, resources).await?,
        Action::Configure { .. }
        | Action::SetDefaultQuotas { .. }
        | Action::ChangeUser { .. }
        | Action::CreateTopic { .. }
        | Action::ConfigureTopics { .. }
        | Action::Replicate { .. }
        | Action::Relocate { .. }
        | Action::RemoveVoter { .. }
        | Action::Unregister { .. } => execute_on_brokers(context, owner, action).await?,
        Action::RestartPod { pod, uid, reasons } => {
            let key = ObjectKind::Pod.named(pod);
            let mut preconditions = unchanged(&key, uid, world);
            if reasons.contains(&RestartReason::VolumeLost) {
                // Deleting the claim makes the scheduler update the pod, and no later plan would see the loss.
                preconditions.resource_version = None;
            }
            remove(context, namespace, &key, &DeleteParams::default().preconditions(preconditions), world).await?;
            context.metrics.restarted(owner.kind, namespace);
            for reason in reasons {
                let note = format!("{pod} was restarted: {reason}");
                let pod = reference(namespace, pod, uid);
                report::event(context, owner, EventType::Normal, reason.name(), RESTART, note, Some(pod)).await;
            }
        }
    }
    Ok(())
}

/// Publishes an event if an action has asked for a larger volume.
async fn announce_growth(context: &Context, owner: Owner<'_>, action: &Action) {
    if let Action::Patch { key, because, .. } = action
        && ottla_plan::rules::growth::is_request(action)
    {
        report::event(context, owner, EventType::Normal, "VolumeGrowing", "Apply", format!("{key} {because}"), None)
            .await;
    }
}

/// Carries out an action that goes to the brokers, and publishes an event about it.
async fn execute_on_brokers(context: &Context, owner: Owner<'_>, action: &Action) -> Result<(), Error> {
    let done = ottla_administration::execute(action).await.expect("the action goes to the brokers");
    let summary = || action.to_string().split_whitespace().skip(1).collect::<Vec<_>>().join(" ");
    let (reason, verb, note) = match action {
        Action::Configure { pod, .. } => {
            done.attempt(|| format!("configure the broker of {pod}"))?;
            ("ConfigChanged", "Configure", summary())
        }
        Action::SetDefaultQuotas { .. } => {
            done.attempt(|| "set the default quotas of users".to_owned())?;
            ("QuotasChanged", "Configure", "the default quotas of users were changed".to_owned())
        }
        Action::ChangeUser { name, .. } => return done.attempt(|| format!("change the user {name}")),
        Action::CreateTopic { name, .. } => return done.attempt(|| format!("create the topic {name}")),
        Action::ConfigureTopics { key, value: Some(value), topics, .. } => {
            done.attempt(|| format!("set {key} for topics"))?;
            ("ConfigChanged", "Configure", format!("{key}={value} was set for {} topics", topics.len()))
        }
        Action::ConfigureTopics { key, .. } => {
            done.attempt(|| format!("remove {key} from topics"))?;
            ("ConfigChanged", "Configure", format!("{key} was removed from topics, because Apache Kafka lacks it"))
        }
        Action::Replicate { partitions, .. } => {
            done.attempt(|| "change the replicas of an internal topic".to_owned())?;
            let note = format!(
                "{} partitions of internal topics get replicas for the new number of brokers",
                partitions.len()
            );
            ("OffsetsReplicated", "ScaleUp", note)
        }
        Action::Relocate { pod, .. } => {
            done.attempt(|| format!("move partitions of {pod} to other volumes"))?;
            ("PartitionsMoved", "RemoveVolume", summary())
        }
        Action::RemoveVoter { pod, .. } => {
            done.attempt(|| format!("remove controller {pod} from the quorum"))?;
            ("VoterRemoved", "ScaleDown", format!("{pod} is leaving: it was removed from the metadata quorum"))
        }
        Action::Unregister { pod, stays_controller, .. } => {
            done.attempt(|| format!("unregister {pod}"))?;
            let what = if *stays_controller { "is no longer a broker" } else { "has left the cluster" };
            ("NodeRemoved", "ScaleDown", format!("{pod} {what}"))
        }
        other => unreachable!("this action does not go to the brokers: {other}"),
    };
    report::event(context, owner, EventType::Normal, reason, verb, note, None).await;
    Ok(())
}

/// Applies or deletes an object that belongs to no cluster. `seen` is the object as the plan saw it.
pub(crate) async fn single(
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
            remove(context, namespace, key, &delete, &world).await
        }
        other => unreachable!("a single object is applied or deleted, and this is {other}"),
    }
}

/// Writes an object by server-side apply. An object that the plan saw is applied with force, provided that its uid is
/// unchanged. A new object is applied without force, so that a concurrent creation by someone else causes a conflict
/// instead of a takeover.
async fn write(context: &Context, namespace: &str, object: &Object, world: &World) -> Result<(), Error> {
    let api = api(context, namespace, object.key.kind);
    let attempt = || format!("apply {}", object.key);
    let params = PatchParams::apply(FIELD_MANAGER);
    let Some(seen) = world.get(&object.key) else {
        return api.patch(&object.key.name, &params, &Patch::Apply(&object.body)).await.map(drop).attempt(attempt);
    };
    let name = format!("{namespace}/{}", object.key);
    let wanted = Meta::of(&object.body).annotation(names::APPLIED).unwrap_or_default();
    let rewritten = |field| Error::Rewritten { object: object.key.to_string(), field };
    if let Some(field) = context.rewrites.field(&name, wanted, Instant::now()) {
        return Err(rewritten(field));
    }
    let mut body = object.body.clone();
    body["metadata"]["uid"] = Value::from(Meta::of(seen).uid());
    let params = params.force();
    let mut unchanged = body.clone();
    if object.key.kind == ObjectKind::Secret {
        // Never overwrite a concurrent change: a user may have stored the only copy of a key.
        unchanged["metadata"]["resourceVersion"] = seen["metadata"]["resourceVersion"].clone();
    }
    let written = api.patch(&object.key.name, &params, &Patch::Apply(&unchanged)).await;
    let is_invalid = matches!(&written, Err(kube::Error::Api(status)) if status.code == 422);
    let written = if is_invalid { None } else { Some(written.attempt(attempt)?) };
    if let Some(written) = &written {
        let is_strimzis =
            |entry: &ManagedFieldsEntry| entry.manager.as_ref().is_some_and(|name| name.starts_with("strimzi-"));
        forget_managers(&api, &object.key, written, is_strimzis).await.attempt(attempt)?;
    }
    let present = written.as_ref().map(document);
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
            patch(context, namespace, &object.key, json!({"metadata": metadata}), world).await?;
        }
    }
    context.rewrites.settled(&name);
    Ok(())
}

/// Creates an object. Fails if it exists.
async fn create(context: &Context, namespace: &str, object: &Object) -> Result<(), Error> {
    let attempt = || format!("create {}", object.key);
    let body = serde_json::from_value(object.body.clone()).map_err(kube::Error::SerdeError).attempt(attempt)?;
    let params = PostParams { dry_run: false, field_manager: Some(FIELD_MANAGER.to_owned()) };
    api(context, namespace, object.key.kind).create(&params, &body).await.map(drop).attempt(attempt)
}

/// Changes the resources of a node's container. A strategic patch leaves the pod's other containers alone.
async fn resize(context: &Context, owner: Owner<'_>, pod: &str, resources: &Value) -> Result<(), Error> {
    let namespace = owner.namespace();
    let container = match owner.kind {
        Kind::Kafka => names::CONTAINER.to_owned(),
        kind => Names { kind, resource: owner.name() }.component(),
    };
    let patch = json!({"spec": {"containers": [{"name": container, "resources": resources}]}});
    let api = api(context, namespace, ObjectKind::Pod);
    let done = api.patch_subresource("resize", pod, &kubernetes::patch_params(), &Patch::Strategic(&patch)).await;
    done.map(drop).attempt(|| format!("resize pod {pod}"))
}

fn document(object: &DynamicObject) -> Value {
    serde_json::to_value(object).unwrap_or_default()
}

/// Replaces whole lists with a merge patch. Server-side apply keeps list elements that other managers have added or
/// renamed, so a port changed by hand would stay next to ours or conflict with it.
async fn overwrite(api: &Api<DynamicObject>, key: &ObjectKey, body: &Value) -> kube::Result<()> {
    let written = api.patch(&key.name, &kubernetes::patch_params(), &Patch::Merge(body)).await?;
    let is_of_patch = |entry: &ManagedFieldsEntry| {
        entry.manager.as_deref() == Some(FIELD_MANAGER) && entry.operation.as_deref() == Some("Update")
    };
    forget_managers(api, key, &written, is_of_patch).await
}

/// Removes `managedFields` entries. They would keep fields alive after we stop applying them.
async fn forget_managers(
    api: &Api<DynamicObject>,
    key: &ObjectKey,
    written: &DynamicObject,
    is_unwanted: fn(&ManagedFieldsEntry) -> bool,
) -> kube::Result<()> {
    let entries = written.metadata.managed_fields.iter().flatten();
    let (unwanted, kept): (Vec<_>, Vec<_>) = entries.partition(|entry| is_unwanted(entry));
    if unwanted.is_empty() {
        return Ok(());
    }
    let patch = json!({"metadata": {"uid": written.metadata.uid, "managedFields": kept}});
    api.patch(&key.name, &kubernetes::patch_params(), &Patch::Merge(&patch)).await.map(drop)
}

/// Returns the first field that differs from what was written, if any.
fn changed_field(object: &Object, written: &Value) -> Option<String> {
    (!is_up_to_date(object, written)).then(|| first_difference(&object.body, written))
}

/// Dry-runs the creation of a replacement object, so that the old one is not deleted if the new one would be rejected.
async fn dry_run(context: &Context, namespace: &str, key: &ObjectKey, wanted: Option<&Value>) -> Result<(), Error> {
    let wanted = wanted.and_then(|body| serde_json::from_value::<DynamicObject>(body.clone()).ok());
    let Some(wanted) = wanted else { return Ok(()) };
    let params = PostParams { dry_run: true, field_manager: Some(FIELD_MANAGER.to_owned()) };
    match api(context, namespace, key.kind).create(&params, &wanted).await {
        // The API server checks for a name conflict last, so all other checks have passed.
        Err(kube::Error::Api(status)) if status.code == 409 => Ok(()),
        tried => tried.map(drop).attempt(|| format!("dry-run the new {key}")),
    }
}

/// Deletes an object. Succeeds if it is already gone.
async fn remove(
    context: &Context,
    namespace: &str,
    key: &ObjectKey,
    delete: &DeleteParams,
    world: &World,
) -> Result<(), Error> {
    match api_of_seen(context, namespace, key, world).delete(&key.name, delete).await {
        Err(error) if kubernetes::is_absent(&error) => Ok(()),
        done => done.map(drop).attempt(|| format!("delete {key}")),
    }
}

/// Sends a merge patch for an object, provided that its uid is unchanged.
async fn patch(
    context: &Context,
    namespace: &str,
    key: &ObjectKey,
    mut patch: Value,
    world: &World,
) -> Result<(), Error> {
    patch["metadata"]["uid"] = world.get(key).map(|seen| Meta::of(seen).uid()).into();
    let params = kubernetes::patch_params();
    let done = api_of_seen(context, namespace, key, world).patch(&key.name, &params, &Patch::Merge(&patch)).await;
    done.map(drop).attempt(|| format!("patch {key}"))
}

/// Returns preconditions that the object's uid and resource version are as the plan saw them.
fn unchanged(key: &ObjectKey, uid: &str, world: &World) -> Preconditions {
    let resource_version = world.get(key).and_then(kubernetes::resource_version);
    Preconditions { uid: Some(uid.to_owned()), resource_version }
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

fn api(context: &Context, namespace: &str, kind: ObjectKind) -> Api<DynamicObject> {
    kubernetes::objects(&context.client, namespace, kind)
}

/// Returns the API in the version in which an object was read. That of a StrimziPodSet depends on Strimzi's release.
fn api_of_seen(context: &Context, namespace: &str, key: &ObjectKey, world: &World) -> Api<DynamicObject> {
    let version = world.get(key).and_then(|seen| seen["apiVersion"].as_str());
    kubernetes::objects_in(&context.client, namespace, key.kind, version.unwrap_or(key.kind.api_version()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fake_api::{NAMESPACE, Server};

    #[tokio::test]
    async fn a_secret_that_changed_after_the_plan_read_it_is_not_overwritten() {
        let object = |metadata: Value, key: &str| Object {
            key: ObjectKind::Secret.named("keys"),
            body: json!({"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": {"key": key}}),
        };
        let metadata = |version: &str| json!({"name": "keys", "uid": "uid-keys", "resourceVersion": version});
        let (stale, current) = (object(metadata("1"), "old"), object(metadata("2"), "theirs"));
        let action = Action::Apply(object(json!({"name": "keys"}), "ours"));
        let server = Server::start().await;
        let context = server.context();
        server.state().secrets.insert("keys".to_owned(), current.body.clone());

        assert!(single(&context, NAMESPACE, &action, Some(&stale)).await.unwrap_err().is_conflict());
        assert_eq!(server.state().secrets["keys"], current.body);
        single(&context, NAMESPACE, &action, Some(&current)).await.unwrap();
        assert_eq!(server.state().secrets["keys"]["data"]["key"], "ours");
    }
}
