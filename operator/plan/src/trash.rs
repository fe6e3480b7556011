//! Tells users whether deleted topics can be restored: a warning while volumes are too full for the trash, and the text of
//! the event for a deletion.

use ottla_config::trash::{RETENTION, RETENTION_MS_DEFAULT, TrashConfig, USED_PERCENT_MAX};
use ottla_crds::raw::Kafka;
use ottla_crds::{Condition, Status};
use ottla_model::finding::{Findings, Reason, Subject};
use ottla_model::view::Pod;

use crate::model::Cluster;
use crate::plan::{Action, Plan, Wait};
use crate::question::{Health, ObservedDirectory};
use crate::release::Change;
use crate::rules::Pass;
use crate::{access, status};

/// The most topics that an event names. Its text is limited to 1,024 bytes.
const NAMES_MAX: usize = 10;

/// The fate of a deleted topic's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fate {
    /// The trash keeps them.
    Kept,
    /// The trash would keep them, but some volumes are too full.
    Evicted,
    /// The trash is off for the topic.
    Erased,
    /// The brokers did not say whether they have a trash.
    Unknown,
}

/// The retention of the trash for a topic, as the brokers describe it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Retention {
    /// The topic or the brokers set this many milliseconds.
    Set(i64),
    /// Neither sets it.
    Unset,
    /// The brokers did not answer.
    Unknown,
}

impl Fate {
    /// Returns the fate of a topic that is deleted now.
    pub fn of(retention: Retention, kafka: &Kafka) -> Fate {
        let has_default = kafka.status.release.as_deref().is_some_and(|release| Change::DefaultTrash.is_in(release));
        match retention {
            Retention::Set(0) => Fate::Erased,
            Retention::Unknown => Fate::Unknown,
            Retention::Unset if !has_default => Fate::Unknown,
            _ if last_warning(kafka).is_some() => Fate::Evicted,
            _ => Fate::Kept,
        }
    }
}

/// Returns the text of the event for topics that were deleted with the KafkaTopics of a namespace, and share a fate. The
/// first argument has the namespace and name of their Kafka.
pub fn deletion_note(
    (home, cluster): (&str, &str),
    namespace: &str,
    topics: &[(&str, Retention)],
    fate: Fate,
) -> String {
    let (what, them, name) = match topics {
        [(name, _)] => (format!("the topic {name} with its KafkaTopic"), "it", *name),
        _ => (format!("{} topics with their KafkaTopics", topics.len()), "them", "NAME"),
    };
    let command = |words: &str| format!("`kubectl ottla topics {words} -n {home} --kafka {cluster}`");
    let (list, restore) = (command("list --deleted"), command(&format!("restore {name}")));
    let remedy = match fate {
        Fate::Kept => {
            let millis = topics.iter().map(|(_, retention)| match retention {
                Retention::Set(millis) => *millis,
                Retention::Unset | Retention::Unknown => RETENTION_MS_DEFAULT,
            });
            format!(
                "The trash keeps {them} for {}, while the disks have room. To restore {them}, run {restore}",
                duration_text(millis.min().unwrap_or(0))
            )
        }
        Fate::Evicted => format!(
            "Some disks are too full for the trash, so only a backup may have {them}. If {list} shows {them}, run {restore}"
        ),
        Fate::Erased => format!("{RETENTION} is 0, so only a backup can restore {them}"),
        Fate::Unknown => format!("If {list} shows {them} in the trash, run {restore}"),
    };
    let note = format!("Deleted {what} in the namespace {namespace}. {remedy}");
    if topics.len() == 1 {
        return note;
    }
    let names = Vec::from_iter(topics.iter().take(NAMES_MAX).map(|(name, _)| *name)).join(", ");
    let rest = if NAMES_MAX < topics.len() { ", and others that the operator's log names" } else { "" };
    format!("{note}. The topics are {names}{rest}")
}

/// Warns about the brokers that have a volume above the limit of the trash. They are asked only while all are in
/// sync and nothing is under way, so that a silent broker delays no restart and no status. Meanwhile the last warning stays.
pub(crate) fn inspect(pass: &Pass<'_>, cluster: &Cluster, plan: &Plan, findings: &mut Findings) {
    let setting = |key: &str| cluster.config.get(key).and_then(|text| text.trim().parse::<u64>().ok());
    let has_trash = setting(RETENTION).map_or(cluster.release.wanted.has(Change::DefaultTrash), |millis| 0 < millis);
    // On one machine, no manifest decides the size of the disk, and no KafkaTopic deletes a topic.
    if !has_trash || cluster.platform.machine().is_some() {
        return;
    }
    let percent_max = setting(USED_PERCENT_MAX).unwrap_or(TrashConfig::default().used_percent_max.into());
    let is_in_sync = cluster.nodes.staying_brokers().count() == 1
        || matches!(status::ask_health(pass), Some((_, Health::Known(it))) if it.under_replicated == 0);
    // An upgrade may pause for days.
    let is_idle = is_in_sync
        && !pass.inquiry.has_questions()
        && plan.actions.iter().all(Action::is_for_budget)
        && plan.waits.iter().all(|wait| matches!(wait, Wait::Upgrade(_)));
    let (mut full, mut is_known) = (Vec::new(), true);
    for node in cluster.nodes.pools.iter().filter(|pool| pool.is_broker).flat_map(|pool| &pool.nodes) {
        if !is_idle || !pass.world.pod(&node.pod).is_some_and(Pod::is_up) {
            is_known = false;
            continue;
        }
        match pass.inquiry.directories(access::to_node(&cluster.name, &cluster.namespace, &node.pod, pass.inquiry)) {
            Some(Ok(found)) if found.iter().any(|one| is_above(one, percent_max)) => full.push(node.pod.as_str()),
            Some(Ok(_)) => {}
            Some(Err(_)) | None => is_known = false,
        }
    }
    if !full.is_empty() {
        // The text has no measured figure, which would rewrite the status in every pass.
        let message = format!(
            "{USED_PERCENT_MAX}: the trash keeps deleted topics only on volumes that are at most {percent_max}% full, and \
             those of {} are fuller, so a deletion may be final; enlarge the volumes, free some space, or raise the limit \
             in spec.kafka.config",
            full.join(", ")
        );
        findings.warn(&Subject::Kafka, Reason::TrashFull, message);
    } else if !is_known && let Some(message) = last_warning(pass.kafka).and_then(Condition::message) {
        findings.warn(&Subject::Kafka, Reason::TrashFull, message.to_owned());
    }
}

/// Returns whether a directory would be above the limit even with an empty trash.
fn is_above(directory: &ObservedDirectory, percent_max: u64) -> bool {
    directory.space.is_some_and(|(total, free)| free < total / 100 * 100_u64.saturating_sub(percent_max))
}

fn last_warning(kafka: &Kafka) -> Option<&Condition> {
    kafka.status.conditions().iter().find(|condition| condition.reason() == Reason::TrashFull.name())
}

/// Formats a time in the largest unit of which it has at least two, rounded down.
fn duration_text(millis: i64) -> String {
    let units = [(86_400_000, "days"), (3_600_000, "hours"), (60_000, "minutes"), (1_000, "seconds")];
    let (unit_ms, unit) = units.into_iter().find(|(unit_ms, _)| 2 * unit_ms <= millis).unwrap_or((1, "ms"));
    format!("{} {unit}", millis / unit_ms)
}
