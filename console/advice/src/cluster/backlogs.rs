//! Findings about all groups at once, from their offsets alone. [`crate::group`] finds the cause for one group.

use super::{ClusterFacts, TopicSettings};
use crate::report::{Finding, Kind, Severity};
use crate::words::{DAY, count, duration, quoted};

/// A group with members is reported once a record has waited this many seconds, the default of `max.poll.interval.ms`.
const FAR_BEHIND: f64 = 300.0;

/// The records of one topic that have waited long for a group.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Backlog {
    /// The group's id.
    pub group: String,
    /// The topic.
    pub topic: String,
    /// The age of the oldest one.
    pub seconds: f64,
    /// Their estimated bytes in the partition that has most, and the bytes that it gets per second.
    pub largest: (f64, f64),
    /// True if the group has members.
    pub has_members: bool,
    /// True if its offsets were watched, and have not moved.
    pub stands_still: bool,
    /// True if they are in partitions without a commit, where the group may have skipped them.
    pub is_uncommitted: bool,
    /// True if it was seen to read faster than records arrive.
    pub catches_up: bool,
}

pub(super) fn inspect(facts: &ClusterFacts) -> impl Iterator<Item = Finding> {
    let settings = |one: &Backlog| facts.topics.known()?.value.get(&one.topic)?.settings;
    let kind = |one: &Backlog| match one.has_members {
        _ if one.is_uncommitted => one.has_members.then_some(Kind::NobodyReads),
        _ if settings(one).is_some_and(|settings| one.is_at_risk(settings)) => Some(Kind::DeletedUnread),
        true if one.stands_still => Some(Kind::PartitionStuck),
        true if !one.catches_up && FAR_BEHIND <= one.seconds => Some(Kind::TooSlow),
        _ => None,
    };
    let kinds = [
        (Kind::DeletedUnread, Severity::ActNow, "may lose unread records", "Retention can delete them within a day."),
        (Kind::PartitionStuck, Severity::Look, "is stuck", "It has members, but its offsets do not move."),
        (
            Kind::NobodyReads,
            Severity::Look,
            "may be stuck",
            "It has members, but no commit in a partition with records.",
        ),
        (Kind::TooSlow, Severity::Look, "is far behind", "It has members, but was not seen to catch up."),
    ];
    let findings = kinds.map(|(wanted, severity, state, why)| {
        let mut found = Vec::from_iter(facts.backlogs.iter().filter(|one| kind(&one.value) == Some(wanted)));
        found.sort_by(|a, b| b.value.seconds.total_cmp(&a.value.seconds));
        let Backlog { group, topic, .. } = &found.first()?.value;
        let others = (1 < found.len()).then(|| format!(", and there are {} in all", count(found.len(), "such case")));
        let what = format!("Group {group} {state} in topic {topic}{}.", others.unwrap_or_default());
        let texts = [what, why.to_owned(), format!("`ottla why {}` names the cause and the remedy.", quoted(group))];
        let facts = found.iter().map(|one| {
            let Backlog { group, topic, seconds, .. } = &one.value;
            one.fact(format!("group {group} is about {} behind in topic {topic}", duration(*seconds)))
        });
        Some(Finding::new(wanted, severity, texts).with(facts))
    });
    findings.into_iter().flatten()
}

impl Backlog {
    /// Returns true if retention can reach the group within a day. A group that may be reading must be halfway there.
    fn is_at_risk(&self, settings: TopicSettings) -> bool {
        let reaches = |limit: f64, (value, growth): (f64, f64)| {
            let is_near = self.stands_still || (limit <= 2.0 * value && !self.catches_up);
            limit <= value || (is_near && limit < value + growth * DAY)
        };
        settings.retention.is_some_and(|limit| reaches(limit.as_secs_f64(), (self.seconds, 1.0)))
            || settings.retention_bytes.is_some_and(|limit| reaches(limit as f64, self.largest))
    }
}
