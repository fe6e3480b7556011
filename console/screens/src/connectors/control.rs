//! Restarts, pauses, stops and resumes a connector. A restart goes to the workers. The others set a state, which the
//! operator would revert, so they go to the connector's resource if there is one.

use std::sync::Arc;

use ottla_advice::connectors::{Health, phrase};
use ottla_console_cluster::journal::{Change, Subject};
use ottla_console_cluster::kubernetes::{self, Kind, Resource};
use ottla_console_cluster::services::{Connect, ConnectCall, connector_facts};
use ottla_console_cluster::{Action, Call, Operation, Preview, Problem, Reply, Severity, command};
use serde::Deserialize;
use serde_json::json;
use ts_rs::TS;

use super::{connect, read, rights};
use crate::through_resource;

const ONLY_FAILED: &str = "Only what has failed is restarted. If the cause remains, it fails again.";
const AGAIN: &str = "It goes on from its stored offsets, so some messages may be handled twice.";
const PAUSED: &str = "It copies nothing until it is resumed, and misses messages that expire meanwhile.";
const STOPPED: &str =
    "Its tasks are shut down until it is resumed. It keeps its offsets, and misses messages that expire.";

/// The input of the action.
#[derive(Clone, Copy, Debug, Deserialize, TS)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Control {
    /// Restarts what has failed, or everything if nothing has.
    Restart,
    RestartTask(u32),
    Pause,
    Stop,
    Resume,
}

pub(super) async fn route(call: &Call, group: &str, name: &str) -> Result<Reply, Problem> {
    let action: Action<Control> = call.json()?;
    let allowed = rights(call, Operation::Describe).await?;
    let connect = connect(call, group, name)?;
    let facts = connector_facts(name, &read(&connect, name, &ConnectCall::Status).await?);
    let only_failed = facts.health() == Health::Failed;
    let restart = ConnectCall::Restart { include_tasks: true, only_failed };
    let (verb, past, request, effect) = match action.input {
        Control::Restart if only_failed => ("Restart", "Restarted", restart, format!("{ONLY_FAILED} {AGAIN}")),
        Control::Restart => ("Restart", "Restarted", restart, format!("All its tasks are restarted too. {AGAIN}")),
        Control::RestartTask(id) => ("Restart", "Restarted", ConnectCall::RestartTask(id), AGAIN.to_owned()),
        Control::Pause => ("Pause", "Paused", ConnectCall::Pause, PAUSED.to_owned()),
        Control::Stop => ("Stop", "Stopped", ConnectCall::Stop, STOPPED.to_owned()),
        Control::Resume => ("Resume", "Resumed", ConnectCall::Resume, "It goes on where it has stopped.".to_owned()),
    };
    let object = match action.input {
        Control::RestartTask(id) => format!("task {id} of {}", phrase(name)),
        _ => phrase(name),
    };
    let halts = matches!(action.input, Control::Pause | Control::Stop);
    let option = match request {
        ConnectCall::Restart { only_failed: true, .. } => Some("--only-failed".to_owned()),
        ConnectCall::RestartTask(id) => Some(format!("--task={id}")),
        _ => None,
    };
    let preview = Preview::new(call, format!("{verb} {object}"))
        .command(command_line(&connect, &verb.to_lowercase(), name, option))
        .stands_on((&facts.state, facts.tasks.len()))
        .consequence(if halts { Severity::Look } else { Severity::Note }, effect)
        .requires(allowed, Operation::Alter, "the cluster");
    let (preview, change) = match resource_of(call, group, name) {
        Some(resource) => Box::pin(plan_in_resource(call, preview, &resource, name, &request)).await,
        None if verb == "Restart" => (preview, None),
        None => (Box::pin(directly(call, preview, &connect, name)).await, None),
    };
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    match &change {
        Some(change) => through_resource::apply(call, change).await?,
        None => drop(connect.api.call(name, &request).await.map_err(|error| Problem::of_service(&request, &error))?),
    }
    let what = format!("{past} {object}.");
    let entry = Change::new(Subject::Connector(name.to_owned()), &what);
    call.cluster.journal().record(call.visitor.principal(), Change { command: preview.command.clone(), ..entry }).await;
    Ok(preview.done(if change.is_some() { through_resource::PENDING } else { &what }, ()))
}

/// Returns the KafkaConnector or the mirror from which the operator runs a connector.
pub(super) fn resource_of(call: &Call, group: &str, name: &str) -> Option<Arc<Resource>> {
    let facts = call.cluster.platform()?.facts();
    let mirror = || facts.workers(group).filter(|workers| workers.kind == Kind::KafkaMirrorMaker2);
    facts.connector(group, name).or_else(mirror).filter(|resource| resource.is_reconciled).cloned()
}

/// Completes the preview of a change that goes to the workers, because the console knows no resource for the connector.
pub(super) async fn directly(call: &Call, preview: Preview, connect: &Connect, name: &str) -> Preview {
    if call.cluster.platform().is_some_and(|platform| platform.facts().workers(&connect.name).is_some()) {
        through_resource::doubt(call, preview, Kind::KafkaConnector)
    } else if connect.api.is_of_mirror(name).await {
        let reason = "A KafkaMirrorMaker2 defines this connector, and its operator would undo the change.";
        Preview { command: None, ..preview }.refused(reason, "Make the change in that resource.")
    } else {
        let text =
            "The console sees no resource for these workers. If an operator manages them, it undoes this change.";
        preview.consequence(Severity::Unknown, text)
    }
}

/// Returns the change of the resource, if the request is for a state. The YAML is an excerpt, since a spec holds secrets.
async fn plan_in_resource(
    call: &Call,
    preview: Preview,
    resource: &Resource,
    name: &str,
    request: &ConnectCall,
) -> (Preview, Option<kubernetes::Change>) {
    let state = match request {
        ConnectCall::Pause => "paused",
        ConnectCall::Stop => "stopped",
        ConnectCall::Resume => "running",
        _ if call.cluster.platform().is_some_and(|platform| platform.facts().scope.is_on_kubernetes) => {
            return (preview.command(annotation(resource, name, request)), None);
        }
        _ => return (preview, None),
    };
    if resource.kind == Kind::KafkaConnector {
        let mut patch = json!({"state": state});
        if !resource.spec()["pause"].is_null() {
            patch["pause"] = json!(null);
        }
        let change = resource.change_spec(patch);
        let preview = through_resource::preview(call, preview, &change, "state").await;
        return (preview, Some(change));
    }
    let heading = format!("# Part of the {} {}\nspec:", resource.kind.name(), resource.name);
    let class = name.rsplit_once(".Mirror").map_or("Source", |(_, class)| class.trim_end_matches("Connector"));
    let (source, field) = (name.split("->").next().unwrap_or_default(), class.to_lowercase());
    let yaml =
        format!("{heading}\n  mirrors:\n  - # the mirror from {source}\n    {field}Connector:\n      state: {state}\n");
    let reason = format!("The operator keeps this connector as the KafkaMirrorMaker2 {} says.", resource.name);
    let remedy = resource.owner.as_ref().map_or("Make the change in that resource.", |owner| owner.remedy());
    (Preview { command: None, ..preview }.yaml(yaml).refused(reason, remedy), None)
}

/// Returns the command that asks the operator for a restart. A network policy keeps people from the REST API.
fn annotation(resource: &Resource, name: &str, request: &ConnectCall) -> String {
    let (suffix, value) = match request {
        ConnectCall::RestartTask(id) => ("-task", id.to_string()),
        ConnectCall::Restart { only_failed: true, .. } => ("", "includeTasks,onlyFailed".to_owned()),
        _ => ("", "includeTasks".to_owned()),
    };
    let annotation = match resource.kind {
        Kind::KafkaConnector => format!("strimzi.io/restart{suffix}={value}"),
        _ => format!("strimzi.io/restart-connector{suffix}={name}:{value}"),
    };
    let kind = resource.kind.name().to_lowercase();
    command(["kubectl", "annotate", &kind, &resource.name, "--namespace", &resource.namespace, &annotation])
}

/// Returns the line of `ottla connectors` that does the same.
pub(super) fn command_line(
    connect: &Connect,
    verb: &str,
    name: &str,
    options: impl IntoIterator<Item = String>,
) -> String {
    let words = ["ottla", "connectors", verb, name, "--connect", connect.api.url()].map(str::to_owned);
    command(words.into_iter().chain(options))
}
