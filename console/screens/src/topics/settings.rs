//! The settings of a topic or a broker with their origins, and the action that changes those of a topic.

use std::collections::BTreeMap;

use ottla_advice::topics::change::{Retention, needs_consent, of_retention, unknown_readers};
use ottla_client::admin::configs::{Config, Origin, ResourceType};
use ottla_client::admin::retention::{still_describe, values_of};
use ottla_client::{Admin, ConfigChange, Effect};
use ottla_console_cluster::image::Topic;
use ottla_console_cluster::journal::{Change, Difference, Subject, Undo};
use ottla_console_cluster::{Action, Call, Operation, Outcome, Preview, Problem, Reply, Tried, View, command, now};
use ottla_observer::loss::shortened;
use serde::{Deserialize, Serialize};
use serde_json::json;
use ts_rs::TS;

use super::draft::{Draft, argument, manifest_value};
use super::{fields, logs};

/// The new value of each key; `None` removes the topic's own value.
type Values = BTreeMap<String, Option<String>>;

/// A setting of a topic or a broker.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Setting {
    key: String,
    /// `null` if it is unset or sensitive.
    value: Option<String>,
    origin: SettingOrigin,
    is_sensitive: bool,
    documentation: Option<String>,
}

/// The source of a value, most specific first.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, TS)]
#[serde(rename_all = "kebab-case")]
enum SettingOrigin {
    Topic,
    Broker,
    Cluster,
    File,
    Default,
    Unknown,
}

/// The input of `topics/settings`.
#[derive(Debug, Deserialize, TS)]
pub(super) struct SettingsInput {
    topic: String,
    /// The new values as they were typed; `null` returns a key to the inherited value.
    values: BTreeMap<String, Option<String>>,
}

/// Converts a configuration, with the most specific values first.
pub(crate) fn rows(configs: BTreeMap<String, Config>) -> Vec<Setting> {
    let rows = configs.into_iter().map(|(key, config)| {
        let origin = match config.origin {
            Origin::Dynamic(ResourceType::Topic) => SettingOrigin::Topic,
            Origin::Dynamic(_) => SettingOrigin::Broker,
            Origin::ClusterDefault => SettingOrigin::Cluster,
            Origin::Static => SettingOrigin::File,
            Origin::Default => SettingOrigin::Default,
            Origin::Unknown => SettingOrigin::Unknown,
        };
        let Config { value, is_sensitive, documentation, .. } = config;
        Setting { key, value, origin, is_sensitive, documentation }
    });
    let mut rows: Vec<Setting> = rows.collect();
    rows.sort_by(|one, other| one.origin.cmp(&other.origin));
    rows
}

pub(super) async fn of_topic(call: &Call, name: &str) -> Result<Reply, Problem> {
    let configs = call.visitor.admin().await?.config(ResourceType::Topic, name).await;
    Ok(Reply::json(&rows(configs.tried(format!("read the settings of topic {name}"))?)))
}

pub(super) async fn change(call: &Call) -> Result<Reply, Problem> {
    let action: Action<SettingsInput> = call.json()?;
    let typed = action.input.values.iter();
    let values =
        typed.map(|(key, text)| Ok((key.clone(), text.as_ref().map(|text| fields::setting(key, text)).transpose()?)));
    let values = values.collect::<Result<Values, Problem>>()?;
    Ok(Reply::json(&Box::pin(change_settings(call, &action, &action.input.topic, &values)).await?))
}

/// Previews or makes a change of a topic's settings. The details are the id of its entry in the journal.
pub(crate) async fn change_settings<Input: Sync>(
    call: &Call,
    action: &Action<Input>,
    name: &str,
    values: &Values,
) -> Result<Outcome<Option<String>>, Problem> {
    fields::check_keys(values.len())?;
    let (view, mut admin) = (call.view_with_topic(name).await?, call.visitor.admin().await?);
    let topic = view.topic(name)?;
    let preview =
        logs::stand_on(Preview::new(call, format!("Change the settings of {name}")), &mut admin, topic).await?;
    let configs = admin.config(ResourceType::Topic, name).await.tried(format!("read the settings of topic {name}"))?;
    let keys = differences(&configs, values);
    let change = |one: &Difference| one.after.clone().map_or(ConfigChange::Delete, ConfigChange::Set);
    let changes: BTreeMap<_, _> = keys.iter().map(|one| (one.name.clone(), change(one))).collect();
    let preview = preview.stands_on(Vec::from_iter(keys.iter().map(|one| &one.before)));
    let mut draft =
        Draft::new(preview.requires(view.operations(topic), Operation::AlterConfigs, &format!("topic {name}")));
    if keys.is_empty() {
        let preview = draft.preview.refused("Nothing changes.", "Enter a value that the topic does not have yet.");
        return action.is_cleared(&preview).map(|_| preview.outcome(None));
    }
    draft.preview.command = Some(command_of(name, &keys));
    let verdict = admin.alter_config((ResourceType::Topic, name), &changes, Effect::ValidateOnly).await;
    draft = draft.validated(verdict, &format!("AlterConfigs on topic {name}"))?;
    if draft.is_valid {
        let after = Box::pin(admin.values_after(&configs, values, Origin::Dynamic(ResourceType::Topic))).await;
        let retention = (Retention::of(&values_of(&configs)), after.as_ref().map(Retention::of));
        Box::pin(explain(&mut admin, action, (&view, topic), retention, &mut draft)).await;
    }
    let patch: BTreeMap<_, _> = keys.iter().map(|one| (&one.name, one.after.as_deref().map(manifest_value))).collect();
    let draft = draft.managed(call, (name, true), |resource| resource.change_spec(json!({"config": patch}))).await;
    if !action.is_cleared(&draft.preview)? {
        return Ok(draft.preview.outcome(None));
    }
    if !draft.write(call).await? {
        let altered = admin.alter_config((ResourceType::Topic, name), &changes, Effect::Apply).await;
        altered.tried(format!("change the settings of topic {name}"))?;
    }
    let entry = Change::new(Subject::Topic(name.to_owned()), format!("Changed the settings of topic {name}."))
        .with_differences(keys.clone())
        .with_undo(Undo::TopicSettings { topic_id: topic.id.to_string(), keys });
    let id = draft.record(call, entry).await;
    let done = draft.report(format!("The settings of {name} are changed."));
    Ok(Outcome { done: Some(done), ..draft.preview.outcome(Some(id)) })
}

/// Returns the keys whose own value changes.
fn differences(configs: &BTreeMap<String, Config>, values: &Values) -> Vec<Difference> {
    let all = values.iter().map(|(key, after)| {
        let own = configs.get(key).filter(|config| config.origin == Origin::Dynamic(ResourceType::Topic));
        Difference::new(key, own.and_then(|config| config.value.as_deref()), after.as_deref().map(str::trim))
    });
    all.filter(|one| one.before != one.after).collect()
}

fn command_of(topic: &str, keys: &[Difference]) -> String {
    let options = keys.iter().flat_map(|one| match &one.after {
        Some(value) => ["--add-config".to_owned(), argument(&one.name, value)],
        None => ["--delete-config".to_owned(), one.name.clone()],
    });
    command(["ottla", "configs", "alter", &format!("--topic={topic}")].map(str::to_owned).into_iter().chain(options))
}

/// Adds the messages that a change deletes. If there may be any, the visitor must type the topic's name.
async fn explain<Input: Sync>(
    admin: &mut Admin,
    action: &Action<Input>,
    (view, topic): (&View, &Topic),
    (before, after): (Retention, Option<Retention>),
    draft: &mut Draft,
) {
    let (numbers, mut loss) = (logs::numbers(topic), None);
    if let Some(limits) = shortened(before, after) {
        let reading = admin.retention_cuts(&topic.name, &numbers, limits, now());
        let (cuts, basis) = logs::cuts((action, now()), reading, still_describe).await;
        loss = Some(logs::loss(view, topic, &cuts, numbers.len()));
        draft.preview.basis = Some(basis);
    }
    let consequences = of_retention(before, after, loss.as_ref());
    draft.preview.confirmation = needs_consent(&consequences).then(|| topic.name.to_string());
    draft.explain(consequences);
    if draft.preview.confirmation.is_some() {
        draft
            .explain(logs::hidden_readers(view, topic).into_iter().chain(view.groups_gap().map(|_| unknown_readers())));
    }
}
