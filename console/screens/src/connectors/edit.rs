//! Changes the settings of a connector, in its KafkaConnector if it has one. `patch` lists the allowed changes.
//!
//! A preview sends nothing that was typed to the workers, whose validation would log in with every half-typed password.

use std::collections::BTreeSet;

use ottla_advice::connectors::phrase;
use ottla_console_cluster::journal::{Change, Subject, Undo};
use ottla_console_cluster::kubernetes::{self, Kind, Resource};
use ottla_console_cluster::services::{Connect, ConnectCall, RestError, escaped};
use ottla_console_cluster::{Action, Call, Operation, Operations, Preview, Problem, Refusal, Reply, Severity, command};
use ottla_http::StatusCode;
use serde_json::{Value, json};

use super::control::resource_of;
use super::patch::{ELSEWHERE, Patch};
use super::secrets::{Secrets, is_hidden};
use super::{class_of, connect, instances, offset_text, password_keys, read, rights, text};
use crate::through_resource;

const RESTART: &str = "The workers restart it with the new settings, so some messages may be handled twice.";

/// Returns why the visitor cannot edit a connector that comes from this resource, or from none.
pub(super) fn refusal(call: &Call, allowed: Operations, resource: Option<&Resource>) -> Option<Refusal> {
    let disabled = (!call.cluster.settings().edits_connectors).then(|| Refusal {
        reason: "This console does not edit connectors, because they run code in the workers.".to_owned(),
        remedy: "Its owner can set connectors.editable=true, or run ottla console --edit-connectors.".to_owned(),
    });
    let mirrored = resource.filter(|one| one.kind != Kind::KafkaConnector).map(|one| Refusal {
        reason: format!("The operator keeps this connector as the {} {} says.", one.kind.name(), one.name),
        remedy: "Make the change in that resource.".to_owned(),
    });
    super::refusal(call, allowed).or(disabled).or(mirrored)
}

pub(super) async fn route(call: &Call, group: &str, name: &str) -> Result<Reply, Problem> {
    let action: Action<Patch> = call.json()?;
    let allowed = rights(call, Operation::DescribeConfigs).await?;
    let resource = resource_of(call, group, name);
    if let Some(Refusal { reason, remedy }) = refusal(call, allowed, resource.as_deref()) {
        return Err(Problem::new(StatusCode::FORBIDDEN, "edit the connector", reason, remedy));
    }
    let patch = &action.input;
    let connect = connect(call, group, name)?;
    let running = read(&connect, name, &ConnectCall::Config).await?;
    patch.validate(&running)?;
    let declared = password_keys(&connect, class_of(&running)).await?;
    let keys = Vec::from_iter(patch.values.keys().map(String::as_str)).join(", ");
    let object = format!("{keys} of {}", phrase(name));
    let mut preview = Preview::new(call, format!("Change {object}")).consequence(Severity::Look, RESTART);
    let has_secret = patch.values.keys().any(|key| is_hidden(key, &text(&running[key.as_str()]), &declared));
    if has_secret && resource.is_some() {
        preview = preview.refused(
            "The console writes no secret into a KafkaConnector, where all its readers would see it.",
            "Put it into a Secret, and name that in the resource with a config provider.",
        );
    } else if has_secret
        && let Some((reason, remedy)) = Box::pin(exposure(&connect, name, patch, &running, &declared)).await?
    {
        preview = preview.refused(reason, remedy);
    }
    let change = resource.as_deref().map(|resource| change_of(resource, patch)).transpose()?;
    let preview = match &change {
        Some(_) if has_secret => preview,
        Some((change, part)) => Box::pin(through_resource::preview_part(call, preview, change, part)).await,
        None => {
            let command = (!has_secret).then(|| curl(&connect, name, patch));
            through_resource::doubt(call, Preview { command, ..preview }, Kind::KafkaConnector)
        }
    };
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    if let Some((change, _)) = &change {
        through_resource::apply(call, change).await?;
    } else {
        Box::pin(send(&connect, name, patch)).await?;
    }
    // Reading the journal takes fewer rights than reading a configuration, so it gets neither values nor the command.
    let what = format!("Changed {object}.");
    let undo = Undo::Impossible { reason: "The console keeps no values of a connector's settings.".to_owned() };
    let entry = Change { undo, ..Change::new(Subject::Connector(name.to_owned()), &what) };
    call.cluster.journal().record(call.visitor.principal(), entry).await;
    Ok(preview.done(what, ()))
}

/// Sends only the changed keys, so that a concurrent edit of others is kept.
async fn send(connect: &Connect, name: &str, patch: &Patch) -> Result<Value, Problem> {
    let changes = json!(patch.values);
    match Box::pin(connect.api.patch(name, &changes)).await {
        // Workers before Kafka 3.8 take only a whole configuration.
        Err(RestError::Refused { status: 405, .. }) => {
            let latest = read(connect, name, &ConnectCall::Config).await?;
            let request = ConnectCall::Update(patch.applied(&latest));
            Box::pin(connect.api.call(name, &request)).await.map_err(rejection)
        }
        reply => reply.map_err(rejection),
    }
}

/// Returns a reason and a remedy if a trace or an offset quotes a secret that the patch replaces, or still could. Only stored
/// secrets can be recognized there.
async fn exposure(
    connect: &Connect,
    name: &str,
    patch: &Patch,
    running: &Value,
    declared: &BTreeSet<String>,
) -> Result<Option<(&'static str, &'static str)>, Problem> {
    let status = read(connect, name, &ConnectCall::Status).await?;
    let listed = match read(connect, name, &ConnectCall::ListOffsets).await {
        // Workers before Kafka 3.5 do not show offsets.
        Err(problem) if problem.status == 404 => Value::Null,
        listed => listed?,
    };
    let offsets = listed["offsets"].as_array().into_iter().flatten();
    let offsets = offsets.flat_map(|one| [offset_text(&one["partition"]), offset_text(&one["offset"])]);
    let shown: Vec<String> = instances(&status).map(|one| text(&one["trace"])).chain(offsets).collect();
    let before = Secrets::of(running, declared);
    let after = Secrets::of(&patch.kept(running), declared);
    // Paused and failed tasks keep their settings, and may be restarted with them. Only stopping discards those.
    if status["connector"]["state"] != "STOPPED" || instances(&status).nth(1).is_some() {
        return Ok(Some((
            "Its tasks still have the old secret, and a later error could quote it.",
            "Choose Stop on the connector's page first, and Resume afterwards.",
        )));
    }
    let is_quoted = shown.iter().any(|one| before.scrubbed(one) != after.scrubbed(one));
    Ok(is_quoted.then_some(("An error or an offset quotes the old secret, which would then be shown.", ELSEWHERE)))
}

/// Returns the change of a KafkaConnector, and the part of its spec that the visitor has typed.
fn change_of(resource: &Resource, patch: &Patch) -> Result<(kubernetes::Change, Value), Problem> {
    let mut part = json!({});
    for (key, value) in &patch.values {
        if key != "tasks.max" {
            part["config"][key.as_str()] = json!(value);
            continue;
        }
        let parse = |typed: &str| {
            let count = typed.parse::<i32>().ok().filter(|count| 0 < *count);
            count.ok_or_else(|| Problem::invalid(key, "must be a positive whole number", typed, "Correct it."))
        };
        let count = value.as_deref().map(parse).transpose()?;
        part["tasksMax"] = json!(count);
        if !resource.spec()["config"]["tasks.max"].is_null() {
            part["config"]["tasks.max"] = Value::Null;
        }
    }
    Ok((resource.change_spec(part.clone()), part))
}

/// Explains a rejected configuration without the workers' words. They may quote a part of a secret, or the value of a
/// placeholder, and neither could be recognized.
fn rejection(mut error: RestError) -> Problem {
    if let RestError::Refused { message, .. } = &mut error {
        *message = "the workers' reason may quote a secret, so only ottla connectors alter shows it".into();
    }
    Problem::of_service("change the connector", &error)
}

fn curl(connect: &Connect, name: &str, patch: &Patch) -> String {
    let url = format!("{}/connectors/{}/config", connect.api.url(), escaped(name));
    command(["curl", "-X", "PATCH", "--json", &json!(patch.values).to_string(), &url])
}

#[cfg(test)]
mod tests;
