//! Changes the settings of a connector, in its KafkaConnector if it has one. `patch` lists the allowed changes.
//!
//! A preview sends nothing that was typed to the workers, whose validation would log in with every half-typed password.

use ottla_advice::connectors::phrase;
use ottla_console_cluster::journal::{Change, Subject, Undo};
use ottla_console_cluster::kubernetes::{self, Kind, Resource};
use ottla_console_cluster::services::{Connect, ConnectCall, Redaction, RestError};
use ottla_console_cluster::{Action, Call, Operation, Operations, Preview, Problem, Refusal, Reply, Severity};
use ottla_http::StatusCode;
use serde_json::{Value, json};

use super::control::{command_line, directly, resource_of};
use super::patch::Patch;
use super::secrets::{Secrets, is_hidden};
use super::stale::{Edits, stale_key};
use super::{connect, password_keys, read, rights, text};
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
    let declared = password_keys(&connect, &running).await?;
    let keys = Vec::from_iter(patch.values.keys().map(String::as_str)).join(", ");
    let object = format!("{keys} of {}", phrase(name));
    let mut preview = Preview::new(call, format!("Change {object}")).consequence(Severity::Look, RESTART);
    let has_secret = patch.values.keys().any(|key| is_hidden(key, &text(&running[key.as_str()]), &declared));
    if has_secret && resource.is_some() {
        preview = preview.refused(
            "The console writes no secret into a KafkaConnector, where all its readers would see it.",
            "Put it into a Secret, and name that in the resource with a config provider.",
        );
    }
    let edits = call.cluster.part::<Edits>();
    let mut revisions = edits.turn(group, name).lock_owned().await;
    // The visitor gets the seal, so a hidden value in it would confirm a guess.
    let secrets = Secrets::of(&running, &declared);
    let replaced = Vec::from_iter(patch.values.keys().map(|key| (secrets.shown(key), revisions.get(key).copied())));
    preview = preview.stands_on((secrets.shown("connector.class"), replaced));
    if let Some(key) = stale_key(patch, &revisions, &secrets) {
        let reason = format!("Someone has changed {key} since you opened this form.");
        preview = preview.refused(reason, "Reload the page, and check the present settings before you edit them.");
    }
    let change = resource.as_deref().map(|resource| change_of(resource, patch)).transpose()?;
    let preview = match &change {
        Some(_) if has_secret => preview,
        Some((change, part)) => Box::pin(through_resource::preview_part(call, preview, change, part)).await,
        None => {
            let options = patch.values.iter().map(|(key, value)| match value {
                Some(value) => format!("--config={key}={value}"),
                None => format!("--delete-config={key}"),
            });
            let command = (!has_secret).then(|| command_line(&connect, "alter", name, options));
            Box::pin(directly(call, Preview { command, ..preview }, &connect, name)).await
        }
    };
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    if let Some((change, _)) = &change {
        through_resource::apply(call, change).await?;
    } else {
        Box::pin(send(&connect, name, patch, &running)).await?;
    }
    edits.record(&mut revisions, patch);
    drop(revisions);
    // Reading the journal takes fewer rights than reading a configuration, so it gets neither values nor the command.
    let what = format!("Changed {object}.");
    let undo = Undo::Impossible { reason: "The console keeps no values of a connector's settings.".to_owned() };
    let entry = Change { undo, ..Change::new(Subject::Connector(name.to_owned()), &what) };
    call.cluster.journal().record(call.visitor.principal(), entry).await;
    Ok(preview.done(if change.is_some() { through_resource::PENDING } else { &what }, ()))
}

/// Sends only the changed keys, so that a concurrent edit of others is kept.
async fn send(connect: &Connect, name: &str, patch: &Patch, running: &Value) -> Result<Value, Problem> {
    let mut reply = Box::pin(connect.api.patch(name, &json!(patch.values))).await;
    // Workers before Kafka 3.8 take only a whole configuration.
    if matches!(reply, Err(RestError::Refused { status: 405, .. })) {
        let latest = read(connect, name, &ConnectCall::Config).await?;
        reply = Box::pin(connect.api.call(name, &ConnectCall::Update(patch.applied(&latest)))).await;
    }
    Redaction::of(running).reply(&ConnectCall::Update(Value::Null), &mut reply);
    reply.map_err(|error| Problem::of_service("change the connector", &error))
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

#[cfg(test)]
mod tests;
