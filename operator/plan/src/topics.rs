//! Compares one KafkaTopic with its topic, and turns the difference into commands for the brokers.
//!
//! The resource is the source of truth: the topic is created, adopted, grown and configured to match it, and changes by
//! clients are reverted, as far as `omitted` allows. Impossible changes, such as fewer partitions or another name, are
//! reported in the status with Strimzi's reasons, and the remaining changes are still made.
//!
//! Internal topics are an exception. Brokers create them, and a resource can only add settings to them.
//!
//! The shell carries out [`TopicPlan::commands`], observes again and plans again. The status comes from the plan once
//! nothing is left to do, from [`topic_failed`] if a broker refused, or from [`topic_unserved`] if no cluster serves
//! the resource.
//!
//! A topic is deleted after its resource. [`Control`] records the topics that this applies to, and
//! [`deletes_topic`] makes the final decision.

mod alterable;
mod internal;
pub(crate) mod omitted;
mod owner;
pub mod replicas;
mod restored;
pub mod tenant;
pub mod usage;

use std::collections::{BTreeMap, BTreeSet};

use ottla_config::catalogue::{self, DELETION_PROTECTION_KEY, HOLD_KEY, IMPORT_SOURCE_KEY};
use ottla_crds::raw::KafkaTopic;
use ottla_crds::{Condition, Fault, Kind, Path, Status};
use ottla_model::condition::{self, with_conditions};
use ottla_model::document::setting_text;
use ottla_model::finding::Reason;
use ottla_model::names;
use ottla_model::tenancy::cluster_of;
use ottla_vocabulary::{Timestamp, TopicName, Uuid};
use serde_json::{Value, json};

pub use self::omitted::inherited;
pub use self::owner::claimed_topic;
use self::owner::winner;
use crate::effect;
use crate::model::TopicController;
use crate::outdated;

/// Settings that reassignment tools set temporarily. They are left alone.
const THROTTLES: [&str; 2] = ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

/// A topic as the brokers describe it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObservedTopic {
    /// Its id.
    pub id: Uuid,
    /// The number of partitions.
    pub partitions: i32,
    /// The replica counts of its partitions, which may differ.
    pub replication_factors: BTreeSet<i16>,
    /// The topic's own settings, without inherited ones.
    pub config: BTreeMap<String, String>,
}

/// A command for the brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TopicCommand {
    /// Create the topic. `None` uses the brokers' default.
    Create {
        /// The number of partitions.
        partitions: Option<i32>,
        /// The replication factor.
        replication_factor: Option<i16>,
        /// Its own settings.
        config: BTreeMap<String, String>,
    },
    /// Add partitions.
    Grow {
        /// The new number of partitions.
        partitions: i32,
    },
    /// Change its own settings.
    Configure {
        /// The settings to set.
        set: BTreeMap<String, String>,
        /// The settings to remove, so that the inherited values apply.
        remove: BTreeSet<String>,
    },
}

/// Whether a topic is deleted with its resource.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Control {
    /// No change.
    #[default]
    Keep,
    /// The topic with this id is deleted with the resource.
    Take(Uuid),
    /// No topic is deleted with the resource.
    Release,
}

/// The plan for one KafkaTopic.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct TopicPlan {
    /// The topic, or `None` if the name is not a valid topic name.
    pub topic: Option<TopicName>,
    /// Whether the topic is deleted with the resource from now on.
    pub control: Control,
    /// Whether the plan depends on the state of the topic. Otherwise brokers need not be asked.
    pub depends_on_topic: bool,
    /// The commands for the brokers, in order.
    pub commands: Vec<TopicCommand>,
    /// The replication factor that the topic may not have reached yet; see [`replicas`].
    pub replication_factor: Option<i16>,
    /// True if the topic is left alone until its restore or its migration has ended.
    pub awaits_restore: bool,
    /// True if the topic keeps a setting that the resource omits. The plan then depends on the brokers' defaults.
    pub keeps_omitted: bool,
    /// The status to write. `None` while commands are pending, or if the resource is being deleted.
    pub status: Option<Value>,
}

/// Returns the name of a resource's topic: `spec.topicName`, or else the resource's name.
pub fn topic_name(resource: &KafkaTopic) -> &str {
    resource.spec.topic_name.as_deref().unwrap_or(resource.name())
}

/// Returns the id of a resource's topic, as last reported.
pub fn topic_id(resource: &KafkaTopic) -> Option<Uuid> {
    resource.status.topic_id.as_deref()?.parse().ok()
}

/// Plans for one KafkaTopic. `siblings` are all KafkaTopics of the cluster, and may include `resource`.
pub fn plan_topic(
    resource: &KafkaTopic,
    siblings: &[KafkaTopic],
    observed: Option<&ObservedTopic>,
    now: Timestamp,
) -> TopicPlan {
    plan_limited_topic(resource, siblings, observed, &TopicController::default(), None, now)
}

/// Like [`plan_topic`], with the defaults that `controller` knows. Changes only the `alterable` settings of an existing topic;
/// `None` allows all.
fn plan_limited_topic(
    resource: &KafkaTopic,
    siblings: &[KafkaTopic],
    observed: Option<&ObservedTopic>,
    controller: &TopicController,
    alterable: Option<&BTreeSet<String>>,
    now: Timestamp,
) -> TopicPlan {
    let topic = TopicName::new(topic_name(resource)).ok();
    let id = observed.map(|topic| topic.id);
    let winner = winner(resource, siblings, id);
    let control = match (winner.is_none() && may_control(resource), id.or_else(|| topic_id(resource))) {
        (true, Some(id)) => Control::Take(id),
        (true, None) => Control::Keep,
        (false, _) => Control::Release,
    };
    // A foreign finalizer holds the resource. The topic's fate is decided once the resource is gone.
    if resource.metadata.deletion_timestamp.is_some() {
        return TopicPlan { topic, control, ..TopicPlan::default() };
    }
    if is_paused(resource) {
        let status = with_conditions(resource, vec![condition::paused()], now);
        return TopicPlan { topic, control, status: Some(status), ..TopicPlan::default() };
    }
    if !is_managed(resource) {
        let status = with_conditions(resource, vec![Condition::new("Unmanaged", "True")], now);
        return TopicPlan { topic, control, status: Some(status), ..TopicPlan::default() };
    }
    let (mut warnings, refusal) = check(resource, winner);
    if let Some((reason, message)) = refusal {
        let mut status = condition::observed(resource, not_ready(&warnings, reason, &message), now);
        if reason == Reason::ResourceConflict.name() {
            (status.topic_name, status.topic_id, status.partitions) = (None, None, None);
            status.applied_retention = None;
        }
        let status = status.encode_over(resource.status.json());
        return TopicPlan { topic, control, status: Some(status), ..TopicPlan::default() };
    }
    let (mut commands, refused) = match observed {
        observed if is_internal(resource) => internal::difference(resource, observed),
        None => (vec![create(resource)], Vec::new()),
        Some(observed) => difference(resource, observed),
    };
    warnings.extend(alterable.and_then(|alterable| alterable::restrict(&mut commands, alterable)));
    let keeps_omitted =
        observed.is_some_and(|topic| keep_records(resource, topic, controller, &mut commands, &mut warnings));
    let conditions = match refused.is_empty() {
        true => ready(&warnings),
        false => not_ready(&warnings, "NotSupported", &refused.join("; ")),
    };
    let target = observed.filter(|_| !is_internal(resource)).and_then(|observed| replicas::target(resource, observed));
    let status = commands.is_empty().then(|| status(resource, conditions, observed, target, now));
    TopicPlan {
        topic,
        control,
        depends_on_topic: true,
        commands,
        replication_factor: target,
        awaits_restore: false,
        keeps_omitted,
        status,
    }
}

/// Drops the changes that could delete records against the user's will. Returns whether the topic keeps an omitted setting.
fn keep_records(
    resource: &KafkaTopic,
    observed: &ObservedTopic,
    controller: &TopicController,
    commands: &mut Vec<TopicCommand>,
    warnings: &mut Vec<Condition>,
) -> bool {
    let Some(TopicCommand::Configure { set, remove }) = commands.last_mut() else { return false };
    let kept = omitted::keep(resource, observed, &controller.broker_config, remove);
    warnings.extend(kept.warning);
    warnings.extend(restored::keep(observed, controller, set, remove));
    if set.is_empty() && remove.is_empty() {
        commands.pop();
    }
    kept.is_any
}

/// Returns the status of a KafkaTopic whose commands were refused or could not be sent.
pub fn topic_failed(resource: &KafkaTopic, message: &str, now: Timestamp) -> Value {
    let (warnings, _) = check(resource, None);
    with_conditions(resource, not_ready(&warnings, "KafkaError", message), now)
}

/// Like [`topic_failed`], for settings that the brokers will never accept.
pub fn topic_rejected(resource: &KafkaTopic, message: &str, now: Timestamp) -> Value {
    let (mut others, _) = check(resource, None);
    others.push(condition::for_kstatus(true, "KafkaError", message));
    with_conditions(resource, not_ready(&others, "KafkaError", message), now)
}

/// Returns the status of a KafkaTopic that no cluster serves.
pub fn topic_unserved(resource: &KafkaTopic, message: &str, now: Timestamp) -> Value {
    with_conditions(resource, not_ready(&[], "NotServed", message), now)
}

/// Returns whether the topic of a deleted resource is deleted too. `last` is the resource as last seen, and `others`
/// are the existing KafkaTopics. If one of them names the same topic, the topic stays, even if that resource is unmanaged.
pub fn deletes_topic(last: &KafkaTopic, others: &[KafkaTopic]) -> bool {
    let inherits = |other: &KafkaTopic| {
        // A replacement with another cluster label keeps the topic, as changing the label in place does.
        let is_related = cluster_of(other) == cluster_of(last) || other.name() == last.name();
        is_related && topic_name(other) == topic_name(last) && other.metadata.deletion_timestamp.is_none()
    };
    // Deleting an internal topic would reset all groups or transactions.
    !is_internal(last)
        && may_control(last)
        && winner(last, others, topic_id(last)).is_none()
        && !others.iter().any(inherits)
}

/// Returns whether a resource asks for protection from deletion. Its brokers may not have got that setting yet.
pub fn asks_for_protection(resource: &KafkaTopic) -> bool {
    is_protected(&settings(resource))
}

pub(crate) fn is_protected(config: &BTreeMap<String, String>) -> bool {
    config.get(DELETION_PROTECTION_KEY).is_some_and(|value| names::is_true(Some(value.trim())))
}

fn is_internal(resource: &KafkaTopic) -> bool {
    TopicName::new(topic_name(resource)).is_ok_and(|name| name.is_internal())
}

/// Returns whether the resource controls the topic that it names, unless another one does.
fn may_control(resource: &KafkaTopic) -> bool {
    // If the name is not a string, or has changed since the topic was created, it is unclear which topic is meant.
    let is_certain =
        matches!(resource.spec.json()["topicName"], Value::Null | Value::String(_)) && changed_name(resource).is_none();
    is_managed(resource) && !is_paused(resource) && is_certain && topic_name(resource) != ottla_audit::TOPIC
}

/// Validates a resource independently of its topic. Returns the warnings and any refusal.
fn check(resource: &KafkaTopic, winner: Option<&KafkaTopic>) -> (Vec<Condition>, Option<(&'static str, String)>) {
    let spec = if resource.spec.is_null() { json!({}) } else { resource.spec.json().clone() };
    let problems = Kind::KafkaTopic.schema().check(&json!({ "spec": spec }));
    let (unknown, wrong): (Vec<_>, Vec<_>) =
        problems.iter().partition(|problem| matches!(problem.fault, Fault::Unknown { .. }));
    let warning = |reason: &str, message: String| condition::warning(reason, &message);
    let mut warnings = Vec::new();
    if !unknown.is_empty() {
        warnings.push(warning("UnknownFields", joined(&unknown)));
    }
    let is_set = |key: &&str| resource.spec.config.as_ref().is_some_and(|config| config.contains_key(*key));
    let throttled: Vec<&str> = THROTTLES.into_iter().filter(is_set).collect();
    if !throttled.is_empty() {
        let message =
            format!("spec.config sets {}, which is ignored: reassignment tools manage it", throttled.join(" and "));
        warnings.push(warning("InvalidConfig", message));
    }
    let idle = idle_settings(resource);
    if !idle.is_empty() {
        warnings.push(warning(Reason::Configuration.name(), idle.join("; ")));
    }
    let odd = odd_settings(resource);
    let refusal = if !wrong.is_empty() {
        Some(("InvalidResourceException", joined(&wrong)))
    } else if !odd.is_empty() {
        Some(("InvalidResourceException", odd.join("; ")))
    } else if let Err(error) = TopicName::new(topic_name(resource)) {
        Some(("InvalidResourceException", format!("{} cannot name a topic: {error}", name_field(resource))))
    } else if topic_name(resource) == ottla_audit::TOPIC {
        let rule = "must not name the audit trail, which only brokers change";
        let remedy = "delete this resource, and set ottla.audit.retention.ms in the Kafka";
        Some(("NotSupported", format!("{} {rule} (got {}): {remedy}", name_field(resource), ottla_audit::TOPIC)))
    } else if let Some(before) = changed_name(resource) {
        let message =
            format!("spec.topicName was {before} and is {}: changing it is not supported", topic_name(resource));
        Some(("NotSupported", message))
    } else {
        winner.map(|winner| {
            let message = format!(
                "Managed by KafkaTopic {}/{}, which claimed the topic first",
                winner.namespace(),
                winner.name()
            );
            ("ResourceConflict", message)
        })
    };
    (warnings, refusal)
}

/// Returns the field that names the topic, for messages.
fn name_field(resource: &KafkaTopic) -> &'static str {
    if resource.spec.topic_name.is_some() { "spec.topicName" } else { "metadata.name" }
}

fn joined<T: ToString>(problems: &[T]) -> String {
    problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("; ")
}

fn odd_settings(resource: &KafkaTopic) -> Vec<String> {
    let settings = resource.spec.config.iter().flatten();
    let mut odd: Vec<String> = settings
        .filter(|(_, value)| !value.is_null() && setting(value).is_none())
        .map(|(key, _)| format!("{} must be a plain value or a list of such", path_of(key)))
        .collect();
    for (key, text) in self::settings(resource) {
        if key == IMPORT_SOURCE_KEY {
            odd.push(format!("{} must be set only by a restore (got {text:?}): remove it", path_of(&key)));
        }
        if key == HOLD_KEY {
            odd.push(format!("{} must be set only by a migration (got {text:?}): remove it", path_of(&key)));
        }
        // An unknown key is left to the brokers, which may run another version.
        if let Some(Err(problem)) = catalogue::topic_key(&key).map(|row| row.parse(&text)) {
            odd.push(format!("{} is refused by brokers: {problem}", path_of(&key)));
        }
    }
    if let Some(count) = resource.spec.partitions.filter(|count| i64::from(i32::MAX) < *count) {
        odd.push(format!("spec.partitions must be at most {}, and is {count}", i32::MAX));
    }
    odd
}

/// Returns messages for the settings that are converted for Kafka 4, or that brokers accept but ignore.
fn idle_settings(resource: &KafkaTopic) -> Vec<String> {
    let why = |(key, text): (String, String)| {
        let row = catalogue::topic_key(&key)?;
        Some(format!("{} {}", path_of(&key), effect::why_no_effect(row, &row.parse(&text).ok()?)?))
    };
    let mut settings = written_settings(resource);
    let converted = outdated::convert_topic(&mut settings).into_iter();
    converted.map(|(key, why)| format!("{} {why}", path_of(&key))).chain(settings.into_iter().filter_map(why)).collect()
}

/// Returns the path of a setting, for messages.
fn path_of(key: &str) -> Path {
    Path::root().field("spec").field("config").field(key)
}

/// Returns the topic's previous name, if the name has changed.
fn changed_name(resource: &KafkaTopic) -> Option<&str> {
    resource.status.topic_name.as_deref().filter(|before| *before != topic_name(resource))
}

fn create(resource: &KafkaTopic) -> TopicCommand {
    TopicCommand::Create {
        partitions: resource.spec.partitions.and_then(|count| i32::try_from(count).ok()),
        replication_factor: resource.spec.replicas.and_then(|count| i16::try_from(count).ok()),
        config: settings(resource),
    }
}

/// Returns the commands that make the topic match, and messages for the changes that are impossible.
fn difference(resource: &KafkaTopic, observed: &ObservedTopic) -> (Vec<TopicCommand>, Vec<String>) {
    let (mut commands, mut refused) = (Vec::new(), Vec::new());
    if let Some(wanted) = resource.spec.partitions {
        let present = i64::from(observed.partitions);
        if wanted < present {
            refused.push(format!(
                "spec.partitions is {wanted} and the topic has {present}: decreasing partitions is not supported"
            ));
        } else if let (true, Ok(partitions)) = (present < wanted, i32::try_from(wanted)) {
            commands.push(TopicCommand::Grow { partitions });
        }
    }
    let wanted = settings(resource);
    let is_other = |(key, wanted): &(&String, &String)| {
        observed.config.get(*key).is_none_or(|present| answered(key, present) != answered(key, wanted))
    };
    let set: BTreeMap<String, String> =
        wanted.iter().filter(is_other).map(|(key, value)| (key.clone(), value.clone())).collect();
    // A mirror or a restore removes its own key when it has finished.
    let is_extra = |key: &&String| {
        !wanted.contains_key(*key)
            && *key != catalogue::IMPORT_KEY
            && *key != HOLD_KEY
            && !THROTTLES.contains(&key.as_str())
    };
    let mut remove: BTreeSet<String> = observed.config.keys().filter(is_extra).cloned().collect();
    // Only an explicit `false` ends the protection, so that an outdated manifest cannot.
    if is_protected(&observed.config) {
        remove.remove(DELETION_PROTECTION_KEY);
    }
    if !set.is_empty() || !remove.is_empty() {
        commands.push(TopicCommand::Configure { set, remove });
    }
    (commands, refused)
}

/// Returns the settings that the topic gets.
fn settings(resource: &KafkaTopic) -> BTreeMap<String, String> {
    let mut settings = written_settings(resource);
    outdated::convert_topic(&mut settings);
    settings
}

fn written_settings(resource: &KafkaTopic) -> BTreeMap<String, String> {
    let settings = resource.spec.config.iter().flatten();
    settings
        .filter(|(key, _)| !THROTTLES.contains(&key.as_str()))
        .filter_map(|(key, value)| Some((key.clone(), setting(value)?)))
        .collect()
}

/// Normalizes a value as brokers do: `1` becomes `1.0` for a decimal key, and `False` becomes `false`.
fn answered(key: &str, text: &str) -> String {
    let parsed = catalogue::topic_key(key).and_then(|row| row.parse(text).ok());
    parsed.and_then(|value| value.answer()).unwrap_or_else(|| text.to_owned())
}

fn setting(value: &Value) -> Option<String> {
    // Tools may write an integer as 1e9.
    match value.as_f64().filter(|number| value.is_f64() && number.fract() == 0.0) {
        Some(number) => Some(format!("{number:.0}")),
        None => setting_text(value),
    }
}

fn is_paused(resource: &KafkaTopic) -> bool {
    names::is_true(resource.annotation(names::PAUSE))
}

fn is_managed(resource: &KafkaTopic) -> bool {
    !names::is_false(resource.annotation(names::MANAGED))
}

/// Returns the conditions of a topic that is not ready. Unlike clusters, topics use `Ready=False`.
fn not_ready(warnings: &[Condition], reason: &str, message: &str) -> Vec<Condition> {
    let mut conditions = vec![condition::with_status("Ready", "False", reason, message)];
    conditions.extend_from_slice(warnings);
    // An error from the brokers may pass, and a topic may be applied before its cluster.
    let may_pass = ["KafkaError", "NotServed", "Restoring", "Migrating"].contains(&reason);
    conditions.extend((!may_pass).then(|| condition::for_kstatus(true, reason, message)));
    conditions
}

fn ready(warnings: &[Condition]) -> Vec<Condition> {
    let mut conditions = vec![condition::ready()];
    conditions.extend_from_slice(warnings);
    conditions
}

fn status(
    resource: &KafkaTopic,
    conditions: Vec<Condition>,
    observed: Option<&ObservedTopic>,
    target: Option<i16>,
    now: Timestamp,
) -> Value {
    let mut status = condition::observed(resource, conditions, now);
    if let Some(observed) = observed {
        status.topic_name = Some(topic_name(resource).to_owned());
        status.topic_id = Some(observed.id.to_string());
        status.partitions = Some(observed.partitions.into());
        status.applied_retention = omitted::applied(resource, observed);
    }
    status.replicas_change = target.map(|target| replicas::announce(resource, target));
    status.encode_over(resource.status.json())
}
