//! Finds records that retention has deleted, or will delete within a day, before the group reads them.

use ottla_vocabulary::Timestamp;

use super::measure::{Group, Partition, waiting_since};
use crate::cluster::TopicSettings;
use crate::report::{Finding, Kind, Lead, Severity};
use crate::words::{self, DAY, bytes, count, duration};

pub(super) fn inspect(group: &Group<'_>, now: Timestamp) -> Option<Finding> {
    already_deleted(group).or_else(|| soon_deleted(group, now))
}

fn already_deleted(group: &Group<'_>) -> Option<Finding> {
    let passed = group.select(|one| one.committed < one.position.start)?;
    let lost = passed.iter().map(|one| (one.position.start.0 - one.committed.0) as usize).sum();
    let texts = [
        format!("The records at {} were deleted before the group committed them.", count(lost, "offset")),
        "The log now starts after the committed offset. Retention or a request to delete records has moved it.".to_owned(),
        "The group continues where its auto.offset.reset says, and `latest` skips all other waiting records too. Lengthen the \
         retention to prevent further loss."
            .to_owned(),
    ];
    let facts = passed.iter().map(|one| {
        let (name, start) = (words::partition(one.name), one.position.start.0);
        group.facts.latest.fact(format!("{name}: committed {}, log start {start}", one.committed.0))
    });
    Some(Finding::new(Kind::DeletedUnread, Severity::ActNow, texts).with(facts))
}

fn soon_deleted(group: &Group<'_>, now: Timestamp) -> Option<Finding> {
    let topics = group.facts.topics.known()?;
    let at_risk = group.partitions.iter().filter(|one| one.is_behind && !one.is_uncertain()).filter_map(|one| {
        let settings = topics.value.get(&one.name.0)?;
        let limits = [by_time(one, settings), by_size(one, settings)].into_iter().flatten();
        let (left, limit) = limits.filter(|(left, _)| *left < DAY).min_by(|a, b| a.0.total_cmp(&b.0))?;
        Some((left, limit, one))
    });
    let mut at_risk: Vec<_> = at_risk.collect();
    at_risk.sort_by(|a, b| a.0.total_cmp(&b.0));
    let (left, Limit { key, value, why }, first) = at_risk.first()?;
    let topic = &first.name.0;
    let when = match 0.0 < *left {
        true => format!("from {}", words::time(words::after(group.facts.latest.as_of, *left), now)),
        false => "at any moment".to_owned(),
    };
    let texts = [
        format!("Records of topic {topic} can be deleted unread {when}."),
        why.clone(),
        format!(
            "Raise the limit until the group has caught up: `ottla configs alter --topic {topic} --add-config {key}=…`, or in its KafkaTopic."
        ),
    ];
    let partitions: Vec<&Partition<'_>> = at_risk.iter().map(|(.., one)| *one).collect();
    let finding = Finding::new(Kind::DeletedUnread, Severity::ActNow, texts).since(waiting_since(&partitions));
    let finding = finding.about(Lead::Retention(topic.clone(), key, *value));
    Some(finding.with([topics.fact(format!("{topic}: {key}={value}"))]).with(group.describe(&partitions)))
}

/// A retention setting that the group is about to reach.
struct Limit {
    key: &'static str,
    value: u128,
    why: String,
}

/// Returns the seconds until the oldest unread record is as old as the retention.
fn by_time(partition: &Partition<'_>, settings: &TopicSettings) -> Option<(f64, Limit)> {
    let (retention, age) = (settings.retention?, partition.age?);
    let limit = retention.as_secs_f64();
    // A group that reads passes through the backlog, whose records were written over `age` seconds.
    let aging = 1.0 - partition.rates.map_or(0.0, |rates| rates.read) * age / partition.lag as f64;
    let why =
        format!("The topic keeps records for {}, and the oldest unread one is {} old.", duration(limit), duration(age));
    Some((
        seconds_left(partition, age, limit, aging)?,
        Limit { key: "retention.ms", value: retention.as_millis(), why },
    ))
}

/// Returns the seconds until the unread records alone fill the partition.
fn by_size(partition: &Partition<'_>, settings: &TopicSettings) -> Option<(f64, Limit)> {
    let (limit, size) = (settings.retention_bytes?, partition.unread?.bytes_per_record);
    let (backlog, rates) = (partition.lag as f64 * size, partition.rates.unwrap_or_default());
    let why = format!("A partition keeps {}, and about {} are unread.", bytes(limit as f64), bytes(backlog));
    let left = seconds_left(partition, backlog, limit as f64, (rates.written - rates.read) * size)?;
    Some((left, Limit { key: "retention.bytes", value: limit.into(), why }))
}

/// Returns when a growing value reaches its limit. The rates of a few seconds are too rough to predict that for a group
/// that reads and is still far from the limit.
fn seconds_left(partition: &Partition<'_>, value: f64, limit: f64, growth: f64) -> Option<f64> {
    if limit <= value {
        return Some(0.0);
    }
    let is_idle = partition.reader.is_none() || partition.rates.is_some();
    let is_near = limit <= 2.0 * value || (is_idle && !partition.advances());
    (is_near && 0.0 < growth).then(|| (limit - value) / growth)
}
