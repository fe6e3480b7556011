//! Registers a version, and sets a subject's compatibility level. The preview of a registration is its check.

use ottla_advice::schemas as advice;
use ottla_console_cluster::journal::{Change, Difference, Subject};
use ottla_console_cluster::services::{Reference, RestError};
use ottla_console_cluster::{Action, Call, Preview, Problem, Reply, Severity, command};
use ottla_crds::Part;
use ottla_crds::registry_schema::SchemaSpec;
use ottla_http::Method;
use ottla_registry_api::topic_of;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use ts_rs::TS;

use super::layout::laid_out;
use super::subject::{Opened, open, or_absent, resource_of, version};
use crate::through_resource;
use crate::typescript::Types;

/// The longest command that the journal keeps. It holds the whole schema.
const JOURNALED_BYTES_MAX: usize = 4096;

#[derive(Debug, Deserialize, TS)]
struct RegisterInput {
    subject: String,
    /// `AVRO`, `JSON` or `PROTOBUF`.
    format: String,
    text: String,
    references: Vec<Reference>,
}

/// The registry's verdict on a schema.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct Check {
    is_compatible: bool,
    summary: String,
    #[ts(type = "{ text: string, remedy: string | null, rule: string | null }[]")]
    objections: Vec<advice::Objection>,
    /// The newest version and the new schema, laid out alike.
    before: Option<String>,
    after: String,
}

#[derive(Debug, Deserialize, TS)]
struct LevelInput {
    subject: String,
    /// `null` returns to the registry's default.
    level: Option<String>,
}

pub(super) fn types(types: &mut Types) {
    types.add::<RegisterInput>().add::<Check>().add::<LevelInput>();
}

pub(super) async fn register(call: &Call) -> Result<Reply, Problem> {
    let action: Action<RegisterInput> = call.json()?;
    let RegisterInput { subject: name, format, text, references } = &action.input;
    let referred: Vec<String> = references.iter().map(|reference| reference.subject.clone()).collect();
    let subject = Box::pin(open(call, name, &referred)).await?;
    let mut body = json!({"schemaType": format, "schema": text});
    if !references.is_empty() {
        body["references"] = json!(references);
    }
    let (check, known) = Box::pin(check(&subject, name, text, &body)).await?;
    let path = format!("/subjects/{}/versions", subject.segment);
    let line = curl(&subject, "POST", &path, Some(&body));
    let mut preview = start(call, &subject, name, format!("Register a version of {name}")).command(&line);
    preview = preview.stands_on(&check.before);
    if let Some(known) = known {
        preview = preview.refused(format!("Version {known} has this schema already."), "Change the text.");
    } else if !check.is_compatible {
        preview = preview.refused(&check.summary, "Resolve the registry's objections.");
    } else {
        let text = "Producers that use the latest version switch to it. The console cannot delete a version.";
        preview = preview.consequence(Severity::Note, text);
    }
    if let Some(resource) = resource_of(call, name) {
        let text = format!("The Schema resource {} also registers versions here. Update it too.", resource.name);
        preview = preview.consequence(Severity::Look, text);
    }
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(check));
    }
    let registered = subject.registry.send(Method::POST, &within_quota(&subject, &path), Some(&body)).await;
    let registered = registered.map_err(|error| Problem::of_service("register the schema", &error))?;
    let what = format!("Registered a version of {name}, with the id {}.", registered["id"]);
    let mut entry = entry(name, &what).irreversible("Messages may have been written with it.");
    entry.command = Some(line).filter(|line| line.len() <= JOURNALED_BYTES_MAX);
    call.cluster.journal().record(call.visitor.principal(), entry).await;
    Ok(preview.done(what, check))
}

/// Returns the verdict on a schema, and the version that has it already.
async fn check(subject: &Opened, name: &str, text: &str, body: &Value) -> Result<(Check, Option<i64>), Problem> {
    let Opened { registry, segment, level, versions, .. } = subject;
    let failed = |error| Problem::of_service("check the schema", &error);
    let path = format!("/compatibility/subjects/{segment}/versions?verbose=true");
    let (is_compatible, messages) = match registry.send(Method::POST, &path, Some(body)).await {
        Ok(verdict) => {
            let messages = serde_json::from_value(verdict["messages"].clone()).unwrap_or_default();
            (verdict["is_compatible"] == true, messages)
        }
        Err(RestError::Refused { status: 422, message, .. }) => (false, vec![message]),
        Err(error) if error.is_not_found() && versions.is_empty() => (true, Vec::new()),
        Err(error) => return Err(failed(error)),
    };
    let (mut before, mut known) = (None, None);
    if let Some(latest) = versions.last() {
        before = Some(laid_out(&version(registry, name, *latest).await?.schema));
        let found = registry.send(Method::POST, &format!("/subjects/{segment}"), Some(body)).await;
        known = if is_compatible { or_absent(found).map_err(failed)? } else { found.unwrap_or_default() }["version"]
            .as_i64();
    }
    let (summary, objections) = advice::explain(is_compatible, level, versions.last().copied(), &messages);
    Ok((Check { is_compatible, summary, objections, before, after: laid_out(text) }, known))
}

pub(super) async fn set_level(call: &Call) -> Result<Reply, Problem> {
    let action: Action<LevelInput> = call.json()?;
    let LevelInput { subject: name, level } = &action.input;
    if let Some(level) = level.as_deref().filter(|level| !advice::LEVELS.contains(level)) {
        return Err(Problem::invalid("level", "must be a compatibility level", level, "Choose from the list."));
    }
    let subject = Box::pin(open(call, name, &[])).await?;
    let (path, body) =
        (format!("/config/{}", subject.segment), level.as_ref().map(|one| json!({"compatibility": one})));
    let method = if level.is_some() { Method::PUT } else { Method::DELETE };
    let preview = start(call, &subject, name, format!("Set the compatibility level of {name}"));
    let mut preview = preview.command(curl(&subject, method.as_str(), &path, body.as_ref()));
    preview = match level.as_deref() {
        _ if *level == subject.own_level => preview.refused("That is its level already.", "Choose another one."),
        Some(level @ "NONE") => preview.consequence(Severity::Look, advice::promise(level)),
        Some(level) => {
            preview.consequence(Severity::Note, advice::promise(level) + " Existing versions are not checked.")
        }
        None => preview
            .consequence(Severity::Note, "The subject loses all settings of its own, and follows the registry's."),
    };
    let resource =
        resource_of(call, name).filter(|resource| SchemaSpec::decode(&resource.spec()).compatibility.is_some());
    let change = resource.map(|resource| resource.change_spec(json!({"compatibility": level})));
    preview = match &change {
        Some(change) => through_resource::preview(call, preview, change, "compatibility").await,
        None => through_resource::doubt(call, preview, ottla_crds::Kind::Schema),
    };
    if !action.is_cleared(&preview)? {
        return Ok(preview.reply(()));
    }
    if let Some(change) = &change {
        through_resource::apply(call, change).await?;
    } else {
        let result = subject.registry.send(method, &within_quota(&subject, &path), body.as_ref()).await;
        result.map_err(|error| Problem::of_service("set the level", &error))?;
    }
    let what = format!("Set the compatibility level of {name} to {}.", level.as_deref().unwrap_or("the default"));
    let entry = entry(name, &what)
        .with_differences([Difference::new("compatibility", subject.own_level.as_ref(), level.as_ref())])
        .with_command(preview.command.clone().unwrap_or_default());
    call.cluster.journal().record(call.visitor.principal(), entry).await;
    Ok(preview.done(if change.is_some() { through_resource::PENDING.to_owned() } else { what }, ()))
}

/// Starts a preview that is refused unless the visitor may change the subject.
fn start(call: &Call, subject: &Opened, name: &str, title: String) -> Preview {
    let preview = Preview::new(call, title);
    let preview = Preview { refusal: preview.refusal.or_else(|| subject.rights.refusal(name)), ..preview };
    preview.stands_on((&subject.versions, &subject.level, &subject.own_level))
}

/// Asks Ottla's registry to apply the topic's quota, from which the console's own credentials may be exempt.
fn within_quota(subject: &Opened, path: &str) -> String {
    if subject.rights.0.alters_cluster { path.to_owned() } else { format!("{path}?withinQuota=true") }
}

fn curl(subject: &Opened, method: &str, path: &str, body: Option<&Value>) -> String {
    let url = format!("{}{path}", subject.registry.url());
    let data = body.into_iter().flat_map(|body| ["--json".to_owned(), body.to_string()]);
    command(["curl", "-X", method, &url].map(str::to_owned).into_iter().chain(data))
}

fn entry(name: &str, what: &str) -> Change {
    let other_topics = topic_of(name).map(str::to_owned).into_iter().collect();
    Change { other_topics, ..Change::new(Subject::Schema(name.to_owned()), what) }
}
