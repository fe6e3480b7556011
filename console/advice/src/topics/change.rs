//! The consequences of changing a topic: which messages go, and who still uses them.
//!
//! Sizes are estimates, because brokers report the size of a log and not of a range of its offsets.

use std::collections::BTreeMap;

use ottla_vocabulary::{Duration, Timestamp};

use super::{Reader, Usage};
use crate::report::Severity;
use crate::words::{self, agreeing, bytes, count, duration, list, named};

/// A writer counts as current for this many seconds.
const RECENT: f64 = 3600.0;

/// One consequence of a change, with its weight.
pub type Consequence = (Severity, String);

/// The settings that decide which messages a topic keeps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Retention {
    /// The age at which messages are deleted.
    pub time: Option<Duration>,
    /// The size to which each partition is cut.
    pub bytes: Option<u64>,
    /// True if only the latest message of each key stays.
    pub is_compacted: bool,
}

/// The log of a partition, and the part of it that a change deletes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cut {
    /// The log start offset.
    pub start: i64,
    /// The first offset that stays.
    pub kept: i64,
    /// The log end offset.
    pub end: i64,
    /// The size of the whole log.
    pub bytes: Option<u64>,
}

/// The messages that a change deletes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Loss {
    /// The partitions that could be measured.
    pub cuts: Vec<Cut>,
    /// The number of partitions that could not.
    pub unmeasured: usize,
    /// The time before which all messages go, if the change is by time.
    pub before: Option<Timestamp>,
    /// The groups that have not read all of those messages.
    pub unread_by: Vec<String>,
}

impl Retention {
    /// Reads the effective settings of a topic.
    pub fn of(settings: &BTreeMap<String, String>) -> Retention {
        let has_policy = |name| settings.get("cleanup.policy").is_some_and(|policy| policy.contains(name));
        // A negative limit means that there is none.
        let limit = |key| settings.get(key)?.trim().parse::<u64>().ok().filter(|_| has_policy("delete"));
        Retention {
            time: limit("retention.ms").map(Duration::from_millis),
            bytes: limit("retention.bytes"),
            is_compacted: has_policy("compact"),
        }
    }

    /// Returns only those of these rules that delete more than the earlier ones.
    pub fn stricter_than(self, earlier: Retention) -> Retention {
        Retention {
            time: self.time.filter(|time| earlier.time.is_none_or(|earlier| *time < earlier)),
            bytes: self.bytes.filter(|bytes| earlier.bytes.is_none_or(|earlier| *bytes < earlier)),
            is_compacted: self.is_compacted && !earlier.is_compacted,
        }
    }
}

impl Cut {
    /// Extends the cut so that about `bytes_max` stay.
    pub fn within(self, bytes_max: u64) -> Cut {
        let Some(size) = self.bytes.filter(|size| bytes_max < *size) else { return self };
        let staying = i128::from(self.end - self.start) * i128::from(bytes_max) / i128::from(size);
        Cut { kept: self.kept.max(self.end - staying as i64), ..self }
    }

    /// Returns the number of offsets that go.
    pub fn messages(&self) -> u64 {
        (self.kept.min(self.end) - self.start).max(0) as u64
    }

    fn lost_bytes(&self) -> Option<f64> {
        Some(self.bytes? as f64 * self.messages() as f64 / (self.end - self.start).max(1) as f64)
    }
}

/// Returns the consequences of deleting some of a topic's messages.
pub fn of_loss(loss: &Loss) -> Vec<Consequence> {
    let messages: u64 = loss.cuts.iter().map(Cut::messages).sum();
    let mut all = Vec::new();
    if 0 < messages {
        let size = loss.cuts.iter().map(Cut::lost_bytes).sum::<Option<f64>>();
        let size = size.map(|size| format!(", about {}", bytes(size))).unwrap_or_default();
        let before = loss.before.map(|time| format!(": all before {}", words::date_and_time(time)));
        let text = format!("Deletes {}{size}{}.", message_count(messages), before.unwrap_or_default());
        all.push((Severity::ActNow, text));
    } else if loss.unmeasured == 0 {
        all.push((Severity::Note, "Deletes no message that the topic holds now.".to_owned()));
    }
    if 0 < loss.unmeasured {
        let partitions = count(loss.unmeasured, "partition");
        all.push((Severity::Unknown, format!("The loss in {partitions} could not be measured.")));
    }
    if !loss.unread_by.is_empty() {
        let (groups, verb) = (named("group", &loss.unread_by), agreeing(loss.unread_by.len(), ["has", "have"]));
        all.push((Severity::ActNow, format!("The {groups} {verb} not read all of them.")));
    }
    all
}

/// Returns the consequences of rules that are stricter than before. `loss` is measured for their limits.
pub fn of_retention(stricter: Retention, loss: &Loss) -> Vec<Consequence> {
    let mut all = Vec::new();
    if stricter.time.is_some() || stricter.bytes.is_some() {
        all.extend(of_loss(loss));
        let text = "Brokers delete whole segments, so some messages stay for longer than the limit.";
        all.push((Severity::Note, text.to_owned()));
    }
    if stricter.is_compacted {
        let text = "Compaction deletes all but the latest message of each key, and messages without a key are refused.";
        all.push((Severity::ActNow, text.to_owned()));
    }
    if !all.is_empty() {
        all.push((Severity::Look, "The setting can be put back, but deleted messages cannot.".to_owned()));
    }
    all
}

/// Returns the consequences of deleting a whole topic.
pub fn of_deletion(usage: &Usage, now: Timestamp) -> Vec<Consequence> {
    let size = usage.bytes.map(|size| format!(", {}", bytes(size as f64))).unwrap_or_default();
    let oldest = usage.oldest.map(|time| format!(" The oldest is from {}.", words::date_and_time(time)));
    let content = match usage.messages {
        Some(0) => (Severity::Note, "The topic is empty.".to_owned()),
        Some(messages) => {
            let messages = message_count(messages);
            let bound = if usage.is_compacted { "at most " } else { "" };
            (Severity::ActNow, format!("Deletes {bound}{messages}{size}.{}", oldest.unwrap_or_default()))
        }
        None => (Severity::ActNow, "Deletes all messages. They could not be counted.".to_owned()),
    };
    let mut all = vec![content];
    all.extend(of_users(usage, now));
    all
}

/// Returns who reads a topic, and when it was last written to.
pub fn of_users(usage: &Usage, now: Timestamp) -> Vec<Consequence> {
    let (active, idle): (Vec<&Reader>, Vec<&Reader>) = usage.readers.iter().partition(|one| one.is_active);
    let sentence = |groups: &[&Reader], verbs, rest: &str| {
        let names = named("group", groups.iter().map(|one| &one.group));
        format!("The {names} {} {rest}.", agreeing(groups.len(), verbs))
    };
    let mut all = Vec::new();
    if !active.is_empty() {
        all.push((Severity::ActNow, sentence(&active, ["is", "are"], "reading it now")));
    }
    if !idle.is_empty() {
        all.push((Severity::Look, sentence(&idle, ["has", "have"], "offsets in it, but no members now")));
    }
    if usage.readers.is_empty() {
        let text = "No group that you may see has offsets in it. Consumers without a group leave no trace.";
        all.push((Severity::Note, text.to_owned()));
    }
    all.extend(usage.newest.map(|newest| match words::seconds_between(newest, now).max(1.0) {
        age if age < RECENT => (Severity::Look, format!("A producer wrote to it {} ago.", duration(age))),
        age => (Severity::Note, format!("Its newest message is {} old.", duration(age))),
    }));
    all
}

/// Returns the consequences of adding partitions.
pub fn of_growth(usage: &Usage) -> Vec<Consequence> {
    let mut all = Vec::new();
    if usage.messages != Some(0) {
        let text = "Keys will land in other partitions, so their order across the change is lost.";
        all.push((Severity::Look, text.to_owned()));
        let text = "Compaction works within a partition, so the old value of a key that moves is never removed.";
        all.extend(usage.is_compacted.then(|| (Severity::ActNow, text.to_owned())));
    }
    let active: Vec<&str> = usage.readers.iter().filter(|one| one.is_active).map(|one| one.group.as_str()).collect();
    if !active.is_empty() {
        let text = "A consumer with auto.offset.reset=latest misses what a new partition receives before then.";
        all.push((Severity::Note, format!("The members of {} will rebalance. {text}", list(&active))));
    }
    all
}

/// Returns a number of messages with its digits in groups, so that a million is not mistaken for a hundred thousand.
fn message_count(number: u64) -> String {
    let digits = number.to_string();
    let groups = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
    format!("{} message{}", groups.collect::<Vec<_>>().join("\u{202f}"), if number == 1 { "" } else { "s" })
}
