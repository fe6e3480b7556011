//! The settings of a topic or a broker with their origins, and the action that changes those of a topic.

use std::collections::BTreeMap;

use ottla_advice::topics::change::{Retention, of_retention};
use ottla_client::admin::configs::{Config, Origin, ResourceType};
use ottla_client::{Admin, ConfigChange, Effect};
use ottla_console_cluster::image::Topic;
use ottla_console_cluster::journal::{Change, Difference, Subject, Undo};
use ottla_console_cluster::{
    Action, Call, Operation, Outcome, Preview, Problem, Reply, Severity, Tried, View, command, now,
};
use ottla_vocabulary::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::json;
use ts_rs::TS;

use super::draft::{Draft, argument, manifest_value};
use super::logs::{self, PREVIEW_WAIT};

/// The most keys in one change, which the journal can still list.
pub(super) const KEYS_MAX: usize = 50;

/// The keys that decide which messages a topic keeps.
const RETENTION_KEYS: [&str; 3] = ["cleanup.policy", "retention.ms", "retention.bytes"];

/// The key that enables tiered storage.
const TIERED: &str = "remote.storage.enable";

/// The brokers' keys behind `retention.ms` in order of precedence, with their milliseconds.
const RETENTION_UNITS: [(&str, i64); 3] =
    [("log.retention.ms", 1), ("log.retention.minutes", 60_000), ("log.retention.hours", 3_600_000)];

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
    /// The new values; `null` returns a key to the inherited value.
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
    Ok(Reply::json(&Box::pin(change_settings(call, &action, &action.input.topic, &action.input.values)).await?))
}

/// Previews or makes a change of a topic's settings. The details are the id of its entry in the journal.
pub(crate) async fn change_settings<Input: Sync>(
    call: &Call,
    action: &Action<Input>,
    name: &str,
    values: &Values,
) -> Result<Outcome<Option<String>>, Problem> {
    if KEYS_MAX < values.len() {
        let rule = format!("must have at most {KEYS_MAX} keys");
        return Err(Problem::invalid("values", &rule, &values.len().to_string(), "Make the change in parts."));
    }
    let (view, mut admin) = (call.view_with_topic(name).await?, call.visitor.admin().await?);
    let topic = view.topic(name)?;
    let configs = admin.config(ResourceType::Topic, name).await.tried(format!("read the settings of topic {name}"))?;
    let keys = differences(&configs, values);
    let change = |one: &Difference| one.after.clone().map_or(ConfigChange::Delete, ConfigChange::Set);
    let changes: BTreeMap<_, _> = keys.iter().map(|one| (one.name.clone(), change(one))).collect();
    let preview = Preview::new(call, format!("Change the settings of {name}"));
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
        let after = Box::pin(retention_after(&mut admin, &view, &configs, &keys)).await;
        draft = Box::pin(explain(call, (&view, topic), draft, (&configs, after))).await;
        if is_tiered(&configs) && keys.iter().any(|one| one.name == TIERED) {
            let text = "Deletes all messages that are only in tiered storage.";
            draft.preview = draft.preview.consequence(Severity::ActNow, text).confirmed_by(&topic.name);
        }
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

/// Returns the retention after a change, or `None` if a value that the topic would inherit cannot be read.
async fn retention_after(
    admin: &mut Admin,
    view: &View,
    configs: &BTreeMap<String, Config>,
    keys: &[Difference],
) -> Option<Retention> {
    let mut settings = effective(configs);
    for one in keys.iter().filter(|one| RETENTION_KEYS.contains(&one.name.as_str())) {
        let synonyms = configs.get(&one.name)?.synonyms.iter();
        let mut inherited = synonyms.filter(|(.., origin)| *origin != Origin::Dynamic(ResourceType::Topic));
        let value = match (&one.after, one.name.as_str()) {
            (Some(value), _) => value.clone(),
            // The synonyms of this key leave out the brokers' limits in minutes and hours.
            (None, "retention.ms") => {
                let broker = view.brokers().iter().find(|broker| !broker.is_fenced)?.id.to_string();
                let of_broker = admin.config(ResourceType::Broker, &broker).await.unwrap_or_default();
                let synonyms = inherited.filter_map(|(key, value, _)| Some((key.clone(), value.clone()?)));
                retention_ms(&synonyms.rev().chain(effective(&of_broker)).collect())?.to_string()
            }
            (None, _) => inherited.find_map(|(_, value, _)| value.clone())?,
        };
        settings.insert(one.name.clone(), value);
    }
    Some(Retention::of(&settings))
}

fn effective(configs: &BTreeMap<String, Config>) -> BTreeMap<String, String> {
    configs.iter().filter_map(|(key, config)| Some((key.clone(), config.value.clone()?))).collect()
}

fn is_tiered(configs: &BTreeMap<String, Config>) -> bool {
    configs.get(TIERED).is_some_and(|config| config.value.as_deref() == Some("true"))
}

fn retention_ms(of_broker: &BTreeMap<String, String>) -> Option<i64> {
    RETENTION_UNITS.iter().find_map(|(key, unit)| Some(of_broker.get(*key)?.parse::<i64>().ok()?.saturating_mul(*unit)))
}

/// Adds the messages that a change deletes. If there may be any, the visitor must type the topic's name.
async fn explain(
    call: &Call,
    (view, topic): (&View, &Topic),
    mut draft: Draft,
    (configs, after): (&BTreeMap<String, Config>, Option<Retention>),
) -> Draft {
    let Some(after) = after else {
        let text = "The brokers' own retention cannot be read. If it is shorter, messages are deleted.";
        draft.preview = draft.preview.consequence(Severity::Unknown, text).confirmed_by(&topic.name);
        return draft;
    };
    let stricter = after.stricter_than(Retention::of(&effective(configs)));
    if stricter == Retention::default() {
        return draft;
    }
    let before = stricter.time.map(|time| Timestamp(now().0.saturating_sub(time.as_millis() as i64).max(0)));
    let mut cuts = logs::cuts(call, (view, topic), &logs::numbers(topic), (before, PREVIEW_WAIT)).await;
    if let Some(bytes_max) = stricter.bytes {
        // Brokers report only local sizes, but the limit includes tiered storage.
        cuts.retain(|_, cut| cut.bytes.is_some() && !is_tiered(configs));
        cuts.values_mut().for_each(|cut| *cut = cut.within(bytes_max));
    }
    let loss = logs::loss(view, topic, &cuts, topic.partitions.len(), before);
    if stricter.is_compacted || 0 < loss.unmeasured || loss.cuts.iter().any(|cut| 0 < cut.messages()) {
        draft.preview.confirmation = Some(topic.name.to_string());
    }
    draft.explain(of_retention(stricter, &loss));
    if draft.preview.confirmation.is_some() {
        draft.explain(logs::hidden_readers(view, topic));
    }
    draft
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_finest_unit_of_the_brokers_retention_wins() {
        let check = |set: &[(&str, &str)]| {
            retention_ms(&set.iter().map(|(unit, value)| (format!("log.retention.{unit}"), (*value).into())).collect())
        };
        assert_eq!(check(&[("hours", "168")]), Some(604_800_000));
        assert_eq!(check(&[("hours", "168"), ("minutes", "2")]), Some(120_000));
        assert_eq!(check(&[]), None);
    }
}
