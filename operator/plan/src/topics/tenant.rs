//! Confines a KafkaTopic to the names and settings that its namespace may use. These checks need no broker, so a
//! refusal reveals nothing about other topics. The caps are in [`super::usage`].

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use ottla_config::catalogue::{HOLD_KEY, IMPORT_KEY, IMPORT_SOURCE_KEY};
use ottla_crds::raw::KafkaTopic;
use ottla_model::condition::with_conditions;
use ottla_model::finding::Reason;
use ottla_model::tenancy::{cluster_of, tenant_of};
use ottla_vocabulary::Timestamp;

use super::{
    Control, ObservedTopic, TopicPlan, name_field, not_ready, path_of, plan_limited_topic, settings, topic_name,
};
use crate::model::TopicController;
use crate::rules::copies;
use crate::tenancy::{Grant, Tenants, why_ungranted};

const ANY: RangeInclusive<f64> = f64::NEG_INFINITY..=f64::INFINITY;
/// Ten minutes. Each new segment takes open files, which all topics of a broker share.
const ROLL_MS: RangeInclusive<f64> = 600_000.0..=f64::INFINITY;

/// The settings that every tenant may use. The others can exhaust a broker, or reach stores and registries.
const USUAL: [(&str, RangeInclusive<f64>); 15] = [
    ("cleanup.policy", ANY),
    ("compression.type", ANY),
    ("delete.retention.ms", ANY),
    ("max.compaction.lag.ms", ROLL_MS),
    // Brokers hold a whole batch in memory.
    ("max.message.bytes", 0.0..=8_388_608.0),
    ("message.timestamp.after.max.ms", ANY),
    ("message.timestamp.before.max.ms", ANY),
    ("message.timestamp.type", ANY),
    // Below this, one log could keep the cleaner busy.
    ("min.cleanable.dirty.ratio", 0.1..=1.0),
    ("min.compaction.lag.ms", ANY),
    ("min.insync.replicas", ANY),
    ("retention.bytes", ANY),
    ("retention.ms", ANY),
    ("segment.bytes", ANY),
    ("segment.ms", ROLL_MS),
];

/// No useful value is longer, and brokers keep each as it was written.
const VALUE_BYTES_MAX: usize = 255;

/// Plans for a KafkaTopic under all rules of its cluster's controller, except for the caps.
pub fn plan_served_topic(
    resource: &KafkaTopic,
    siblings: &[KafkaTopic],
    observed: Option<&ObservedTopic>,
    controller: &TopicController,
    now: Timestamp,
) -> TopicPlan {
    let foreign = check_owner(resource, &controller.tenants);
    let grant = controller.tenants.grant_of(resource).filter(|grant| !grant.allows_topic_admin);
    let excess = grant.and_then(|grant| check_settings(resource, grant));
    let granted = grant.map(|grant| alterable(grant, controller));
    let alterable = granted.as_ref().or(controller.alterable.as_ref());
    let wanted =
        if controller.has_derived_minimum { copies::exempted(resource, observed) } else { Cow::Borrowed(resource) };
    let mut plan = plan_limited_topic(&wanted, siblings, observed, controller, alterable, now);
    plan.control = match plan.control {
        _ if foreign.is_some() => Control::Release,
        // This id comes from the status, where a tenant may have written that of another's topic.
        Control::Take(_) if observed.is_none() && tenant_of(resource).is_some() => Control::Keep,
        control => control,
    };
    let is_restoring = observed.is_some_and(|topic| topic.config.contains_key(IMPORT_SOURCE_KEY));
    // A hold has no effect without the import.
    let is_held =
        observed.is_some_and(|topic| [HOLD_KEY, IMPORT_KEY].iter().all(|key| topic.config.contains_key(*key)));
    match foreign.or(excess).filter(|_| plan.depends_on_topic) {
        Some((reason, message)) => refuse(resource, &plan, reason, &message, now),
        // The restore needs its own settings and the old partitions until it has copied everything.
        None if is_restoring && plan.depends_on_topic => {
            let message = "the topic is being restored, and gets the settings of this resource afterwards: if the restore \
                           was interrupted, run it again";
            TopicPlan { awaits_restore: true, ..refuse(resource, &plan, "Restoring", message, now) }
        }
        // The mirror would undo other settings, and the cut-over needs the source's partitions.
        None if is_held && plan.depends_on_topic => {
            let message =
                "the topic is being migrated, and gets the settings of this resource after `ottla migrate release`";
            TopicPlan { awaits_restore: true, ..refuse(resource, &plan, "Migrating", message, now) }
        }
        None => plan,
    }
}

/// Returns a plan that changes nothing, and says why.
pub(super) fn refuse(
    resource: &KafkaTopic,
    plan: &TopicPlan,
    reason: &str,
    message: &str,
    now: Timestamp,
) -> TopicPlan {
    let status = Some(with_conditions(resource, not_ready(&[], reason, message), now));
    // A resource that fails to adopt a topic must not take it along when it is deleted.
    let control = if matches!(plan.control, Control::Take(_)) { Control::Keep } else { plan.control };
    TopicPlan { topic: plan.topic.clone(), control, status, ..TopicPlan::default() }
}

/// Returns the refusal of a resource whose topic does not belong to its namespace.
fn check_owner(resource: &KafkaTopic, tenants: &Tenants) -> Option<(&'static str, String)> {
    let (field, name) = (name_field(resource), topic_name(resource));
    let Some(namespace) = tenant_of(resource) else {
        let message = format!(
            "{field} must not have the prefix of the tenant {} (got {name:?}): move the KafkaTopic to that namespace; \
             deleting this one keeps the topic",
            tenants.owner_of(name)?
        );
        return Some((Reason::ResourceConflict.name(), message));
    };
    match tenants.get(namespace) {
        Some(grant) => Some((Reason::NotGranted.name(), format!("{field} {}", grant.why_foreign(name)?))),
        None => Some(("NotServed", why_ungranted(namespace, cluster_of(resource).unwrap_or_default()))),
    }
}

/// Returns the settings that a tenant may change or remove. Others that the owner has given its topics stay.
fn alterable(grant: &Grant, controller: &TopicController) -> BTreeSet<String> {
    let granted = USUAL.map(|(key, _)| key.to_owned()).into_iter().chain(grant.settings.keys().cloned());
    granted.filter(|key| controller.alterable.as_ref().is_none_or(|all| all.contains(key))).collect()
}

fn check_settings(resource: &KafkaTopic, grant: &Grant) -> Option<(&'static str, String)> {
    let check =
        |(key, text): (String, String)| Some(format!("{} {}", path_of(&key), why_excessive(&key, &text, grant)?));
    let settings = settings(resource);
    // The brokers' default may be outside the bounds.
    let missing = grant.settings.iter().filter(|(key, bounds)| **bounds != ANY && !settings.contains_key(*key));
    let mut problems: Vec<String> =
        missing.map(|(key, _)| format!("{} is missing: the grant of this namespace bounds it", path_of(key))).collect();
    problems.extend(settings.into_iter().filter_map(check));
    (!problems.is_empty()).then(|| (Reason::NotGranted.name(), problems.join("; ")))
}

fn why_excessive(key: &str, text: &str, grant: &Grant) -> Option<String> {
    let usual = || USUAL.into_iter().find(|(name, _)| *name == key).map(|(_, bounds)| bounds);
    let Some(bounds) = grant.settings.get(key).cloned().or_else(usual) else {
        return Some("is not granted: remove it, or ask the cluster's owner to list it in topicConfig".to_owned());
    };
    if VALUE_BYTES_MAX < text.len() {
        return Some(format!("must have at most {VALUE_BYTES_MAX} bytes (got {})", text.len()));
    }
    let number = text.trim().parse().unwrap_or(f64::NAN);
    // A negative retention has no limit.
    let number = if number < 0.0 && key.contains("retention") { f64::INFINITY } else { number };
    if bounds == ANY || bounds.contains(&number) {
        return None;
    }
    let is_low = number < *bounds.start() || bounds.end().is_infinite();
    let (side, bound) = if is_low { ("least", bounds.start()) } else { ("most", bounds.end()) };
    Some(format!("must be at {side} {bound} in this namespace (got {text})"))
}
