//! Changes the settings of a connector, in its KafkaConnector if it has one. `patch` lists the allowed changes.
//!
//! A preview sends nothing that was typed to the workers, whose validation would log in with every half-typed password.

use ottla_advice::connectors::phrase;
use ottla_console_cluster::journal::{Change, Subject, Undo};
use ottla_console_cluster::kubernetes::{self, Kind, Resource};
use ottla_console_cluster::services::{Connect, ConnectCall, RestError, escaped};
use ottla_console_cluster::{Action, Call, Operation, Operations, Preview, Problem, Refusal, Reply, Severity, command};
use ottla_http::StatusCode;
use serde_json::{Value, json};

use super::control::resource_of;
use super::patch::Patch;
use super::secrets::{Secrets, is_hidden};
use super::stale::{Edits, stale_key};
use super::{class_of, connect, password_keys, read, rights, text};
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
    }
    let edits = call.cluster.part::<Edits>();
    let mut revisions = edits.turn(group, name).lock_owned().await;
    if let Some(key) = stale_key(patch, &revisions, &Secrets::of(&running, &declared)) {
        let reason = format!("Someone has changed {key} since you opened this form.");
        preview = preview.refused(reason, "Reload the page, and check the present settings before you edit them.");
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
    edits.record(&mut revisions, patch);
    drop(revisions);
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
