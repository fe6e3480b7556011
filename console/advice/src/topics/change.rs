//! The consequences of changing a topic: which messages go, and who still uses them.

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
    /// True if old messages move to tiered storage.
    pub is_tiered: bool,
}

/// The messages that a change deletes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Loss {
    /// The number that go at once.
    pub now: u64,
    /// Their approximate size.
    pub bytes: Option<u64>,
    /// The most that follow within five minutes.
    pub soon: u64,
    /// The number of further messages that are older than the limit, but share a segment with newer ones.
    pub overdue: u64,
    /// True if the brokers cannot tell which segments go, so that `now` is an upper bound.
    pub is_bound: bool,
    /// The number of partitions whose messages may all go within five minutes.
    pub emptied: usize,
    /// The number of partitions that could not be measured.
    pub unmeasured: usize,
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
            is_tiered: settings.get("remote.storage.enable").is_some_and(|flag| flag.eq_ignore_ascii_case("true")),
        }
    }

    /// Returns true if one of these limits is lower than the earlier one.
    pub fn is_shorter_than(self, earlier: Retention) -> bool {
        self.time.is_some_and(|time| earlier.time.is_none_or(|earlier| time < earlier))
            || self.bytes.is_some_and(|bytes| earlier.bytes.is_none_or(|earlier| bytes < earlier))
    }
}

/// Returns true if these consequences may include a loss, so that a person must confirm them.
pub fn needs_consent(all: &[Consequence]) -> bool {
    all.iter().any(|(severity, _)| matches!(severity, Severity::ActNow | Severity::Unknown))
}

/// Returns the consequences of deleting some of a topic's messages. `which` ends the first sentence. A topic that
/// `is_compacted` has fewer messages than offsets.
pub fn of_loss(loss: &Loss, is_compacted: bool, which: &str) -> Vec<Consequence> {
    let mut all = Vec::new();
    if 0 < loss.now {
        let bound = if loss.is_bound || is_compacted { "at most " } else { "" };
        let size = loss.bytes.map(|size| format!(", about {}", bytes(size as f64))).unwrap_or_default();
        all.push((Severity::ActNow, format!("Deletes {bound}{}{size}{which}.", message_count(loss.now))));
    } else if loss.unmeasured == 0 {
        all.push((Severity::Note, "Deletes no message now.".to_owned()));
    }
    if 0 < loss.soon {
        let text = format!("At the present pace, up to {} will follow within 5 minutes.", message_count(loss.soon));
        all.push((Severity::ActNow, text));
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

/// Returns the consequences of a change of settings. `after` is `None` if the topic would inherit a value that cannot be
/// read. `loss` is measured for the new limits, if they are shorter.
pub fn of_retention(before: Retention, after: Option<Retention>, loss: Option<&Loss>) -> Vec<Consequence> {
    let Some(after) = after else {
        let text = "The brokers' own retention cannot be read. If it is shorter, messages are deleted.";
        return vec![(Severity::Unknown, text.to_owned())];
    };
    let mut all = loss.map_or_else(Vec::new, |loss| of_limits(loss, before.is_compacted, after.bytes));
    if after.is_compacted && !before.is_compacted {
        let text = "Compaction deletes all but the latest message of each key, and messages without a key are refused.";
        all.push((Severity::ActNow, text.to_owned()));
    }
    if before.is_tiered && !after.is_tiered {
        all.push((Severity::ActNow, "Deletes all messages that are only in tiered storage.".to_owned()));
    }
    if !all.is_empty() {
        all.push((Severity::Look, "The setting can be put back, but deleted messages cannot.".to_owned()));
    }
    all
}

/// Returns the consequences of deleting a whole topic. `oldest` is the time of its oldest message, as text.
pub fn of_deletion(usage: &Usage, oldest: Option<String>, now: Timestamp) -> Vec<Consequence> {
    let size = usage.bytes.map(|size| format!(", {}", bytes(size as f64))).unwrap_or_default();
    let oldest = oldest.map(|time| format!(" The oldest is from {time}.")).unwrap_or_default();
    let bound = if usage.is_compacted { "at most " } else { "" };
    let content = match usage.messages.map(|number| (number, message_count(number))) {
        Some((0, _)) => (Severity::Note, "The topic is empty.".to_owned()),
        Some((_, messages)) => (Severity::ActNow, format!("Deletes all it holds: {bound}{messages}{size}.{oldest}")),
        None => (Severity::ActNow, "Deletes all messages. They could not be counted.".to_owned()),
    };
    [vec![content], of_users(usage, now)].concat()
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
    if usage.lacks_groups {
        all.push(unknown_readers());
    } else if usage.readers.is_empty() {
        let text = "No group that you may see has offsets in it. Consumers without a group leave no trace.";
        all.push((Severity::Note, text.to_owned()));
    }
    all.extend(usage.newest.map(|newest| match words::seconds_between(newest, now).max(1.0) {
        age if age < RECENT => (Severity::Look, format!("A producer wrote to it {} ago.", duration(age))),
        age => (Severity::Note, format!("Its newest message is {} old.", duration(age))),
    }));
    all
}

/// Returns the warning that the groups could not be read.
pub fn unknown_readers() -> Consequence {
    (Severity::Unknown, "Not all groups could be read, so one may still need these messages.".to_owned())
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

fn of_limits(loss: &Loss, is_compacted: bool, bytes_max: Option<u64>) -> Vec<Consequence> {
    let mut all = of_loss(loss, is_compacted, ", at the brokers' next check");
    if 0 < loss.overdue {
        let (bound, messages) = (if is_compacted { "up to" } else { "at least" }, message_count(loss.overdue));
        let text = format!("Later, {bound} {messages} already beyond the limit will go.");
        all.push((Severity::ActNow, text + " Brokers delete only whole segments."));
    }
    if 0 < loss.emptied {
        let partitions = count(loss.emptied, "partition");
        all.push((Severity::ActNow, format!("In {partitions}, all may go, including those that arrive meanwhile.")));
    }
    if loss.is_bound && 0 < loss.now {
        let text = "The brokers did not tell which segments go, as with Apache Kafka or tiered storage. Fewer may go, or none.";
        let size = bytes_max.map(|size| format!(" The limit on size leaves each partition {}.", bytes(size as f64)));
        all.push((Severity::Unknown, format!("{text}{}", size.unwrap_or_default())));
    }
    all
}

/// Returns a number of messages with its digits in groups, so that a million is not mistaken for a hundred thousand.
fn message_count(number: u64) -> String {
    let digits = number.to_string();
    let groups = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy);
    format!("{} message{}", groups.collect::<Vec<_>>().join("\u{202f}"), if number == 1 { "" } else { "s" })
}
