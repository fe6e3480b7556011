//! The lag, age and rates of each partition, which all findings about a group share.

use std::collections::BTreeMap;

use ottla_vocabulary::Offset;

use super::{BEHIND, GroupFacts, Member, Position, Sample, Unread};
use crate::PartitionName;
use crate::report::{Fact, Seen, Since};
use crate::words::{self, count, duration, number, seconds_between};

/// A group with its measurements.
pub(super) struct Group<'a> {
    pub(super) facts: &'a GroupFacts,
    /// The seconds between the first and the last sample.
    pub(super) watched: f64,
    /// The longest wait first.
    pub(super) partitions: Vec<Partition<'a>>,
}

/// A group's progress in a partition.
#[derive(Debug)]
pub struct Partition<'a> {
    /// The partition.
    pub name: &'a PartitionName,
    /// Its offsets.
    pub position: Position,
    /// The committed offset, or the log start offset if there is no valid one.
    pub(super) committed: Offset,
    /// The member that it is assigned to, with its id.
    pub(super) reader: Option<(&'a str, &'a Member)>,
    pub(super) unread: Option<Unread>,
    /// The offsets that are left to read.
    pub lag: usize,
    /// The age of the first unread record, in seconds.
    pub age: Option<f64>,
    /// True if the lag is large enough to report the group as behind.
    pub is_behind: bool,
    /// The records per second that are written and committed; `None` without two samples.
    pub(super) rates: Option<Rates>,
}

/// Records per second.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Rates {
    /// Those that are written.
    pub written: f64,
    /// Those that are committed.
    pub read: f64,
}

impl<'a> Group<'a> {
    pub(super) fn measure(facts: &'a GroupFacts) -> Group<'a> {
        let latest = &facts.latest;
        let readers: BTreeMap<&PartitionName, (&str, &Member)> = (latest.value.members.iter())
            .flat_map(|(id, member)| member.partitions.iter().map(move |name| (name, (id.as_str(), member))))
            .collect();
        let all: Vec<&Seen<Sample>> = facts.samples().collect();
        // Without members, one step of an offset is a move by a tool. A consumer that assigns partitions to itself makes several.
        let unattended = all.rsplit(|one| !one.value.members.is_empty()).next().unwrap_or_default();
        let (reading, steps_min) = if unattended.is_empty() { (&all[..], 1) } else { (unattended, 2) };
        let partitions = latest.value.partitions.iter().map(|(name, position)| {
            let (committed, fetched) = (position.valid_commit().unwrap_or(position.start), facts.unread.get(name));
            let has_only_markers = fetched.is_some_and(|seen| seen.value.is_none());
            let offsets = position.end.0.saturating_sub(position.next().0).max(0) as usize;
            let lag = if has_only_markers { 0 } else { offsets };
            let unread = fetched.and_then(|seen| seen.value).filter(|_| 0 < lag);
            let age = unread.and_then(|one| one.written).map(|at| seconds_between(at, latest.as_of).max(0.0));
            // Without a timestamp, a record has waited long if it was there when the watching began.
            let first = facts.earlier.first().and_then(|first| first.value.partitions.get(name));
            let was_there = first.is_none_or(|first| committed < first.end);
            let read = rate(reading, name, steps_min, |one| one.committed.unwrap_or(position.start)).unwrap_or(0.0);
            Partition {
                name,
                position: *position,
                committed,
                reader: readers.get(name).copied(),
                unread,
                lag,
                age,
                is_behind: 0 < lag && age.map_or(was_there, |age| BEHIND <= age),
                rates: rate(&all, name, 1, |one| one.end).map(|written| Rates { written, read }),
            }
        });
        let mut partitions: Vec<Partition<'a>> = partitions.collect();
        partitions.sort_by(|a, b| b.age.unwrap_or(0.0).total_cmp(&a.age.unwrap_or(0.0)).then(b.lag.cmp(&a.lag)));
        let watched = facts.earlier.first().map_or(0.0, |first| seconds_between(first.as_of, latest.as_of));
        Group { facts, watched, partitions }
    }

    /// Returns the partitions that meet a condition, if there are any.
    pub(super) fn select(&self, condition: impl Fn(&Partition<'a>) -> bool) -> Option<Vec<&Partition<'a>>> {
        Some(self.partitions.iter().filter(|one| condition(one)).collect::<Vec<_>>()).filter(|found| !found.is_empty())
    }

    /// Returns the group's state as a fact.
    pub(super) fn state(&self) -> Fact {
        let Sample { state, members, .. } = &self.facts.latest.value;
        self.facts.latest.fact(format!("the group is {state}, with {}", count(members.len(), "member")))
    }

    /// Returns the figures of partitions as facts.
    pub(super) fn describe(&self, partitions: &[&Partition<'_>]) -> Vec<Fact> {
        let facts = partitions.iter().map(|one| {
            let committed = one.position.committed.map_or("nothing".to_owned(), |offset| offset.to_string());
            let mut text = format!("{}: committed {committed}, end {}", words::partition(one.name), one.position.end);
            text.extend(one.age.map(|age| format!(", waiting for {}", duration(age))));
            text.extend(
                one.rates.map(|rates| format!(", {}/s in, {}/s out", number(rates.written), number(rates.read))),
            );
            text.extend(one.reader.map(|(_, member)| format!(", read by {}", member.name())));
            self.facts.latest.fact(text)
        });
        facts.collect()
    }
}

impl Partition<'_> {
    /// Returns true if the lag counts records that the group may have skipped, because it has no valid commit.
    pub(super) fn is_uncertain(&self) -> bool {
        0 < self.lag && self.position.valid_commit().is_none()
    }

    /// Returns whether the committed offset was seen to move forward.
    pub(super) fn advances(&self) -> bool {
        self.rates.is_some_and(|rates| 0.0 < rates.read)
    }

    /// Returns whether the next record lies behind an open transaction.
    pub(super) fn is_at_open_transaction(&self) -> bool {
        let (next, position) = (self.unread.map_or(self.committed, |unread| unread.offset), self.position);
        position.stable < position.end && self.committed <= position.stable && position.stable <= next
    }
}

impl Member {
    pub(super) fn name(&self) -> String {
        format!("{} at {}", self.client_id, self.host.trim_start_matches('/'))
    }
}

impl GroupFacts {
    pub(super) fn samples(&self) -> impl Iterator<Item = &Seen<Sample>> + Clone {
        self.earlier.iter().chain([&self.latest])
    }
}

/// Returns since when the oldest record of these partitions has waited.
pub(super) fn waiting_since(partitions: &[&Partition<'_>]) -> Option<Since> {
    let at = partitions.iter().filter_map(|one| one.unread?.written).min()?;
    Some(Since { at, event: "the timestamp of the oldest unread record".to_owned() })
}

/// Returns how fast an offset rises. Commits come in steps, so the rate over whole steps is used where there are any.
fn rate(
    samples: &[&Seen<Sample>],
    name: &PartitionName,
    steps_min: usize,
    offset: impl Fn(&Position) -> Offset,
) -> Option<f64> {
    let points = samples.iter().filter_map(|one| Some((one.as_of, offset(one.value.partitions.get(name)?))));
    let points: Vec<_> = points.collect();
    let steps: Vec<_> = points.windows(2).filter(|pair| pair[0].1 != pair[1].1).map(|pair| pair[1]).collect();
    let whole = seconds_between(points.first()?.0, points.last()?.0);
    let (first, last) = match steps.as_slice() {
        // Steps that cover only a part of the time are a burst, not a rhythm.
        [first, .., last] if whole <= 3.0 * seconds_between(first.0, last.0) => (first, last),
        _ => (points.first()?, points.last()?),
    };
    let seconds = seconds_between(first.0, last.0);
    let rise = if steps.len() < steps_min { 0 } else { last.1.0.saturating_sub(first.1.0).max(0) };
    (0.0 < seconds).then(|| rise as f64 / seconds)
}
