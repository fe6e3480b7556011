//! Turns commits and ends into lag: in messages, in time, and its direction.
//!
//! The time comes from the timelines of `ottla-lag`, as in the brokers' metrics. They need only ListOffsets, so the console
//! fetches no message for the list of groups.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use ottla_advice::GroupFacts;
use ottla_timeline::Timeline;
use ottla_vocabulary::{Offset, Timestamp};

use super::Interval;
use super::brokers::Brokers;
use super::topics::{Place, look_up};
use crate::image::{BEHIND, Direction, Group, Image, Lag, Rates, Reading, Topic};

/// The passes of searches in one round, which are enough to find one age between seconds and years.
const PASSES_MAX: usize = 8;

/// The searches in one round. Each may read a batch from a leader's disk; further ones wait for the next round.
const SEARCHES_MAX: usize = 4000;

/// The time over which lags are compared: two commits of a consumer with default settings.
const TREND_SECONDS: f64 = 10.0;

/// The partitions in which some group has messages left.
#[derive(Default)]
pub(super) struct Waits {
    partitions: BTreeMap<(Arc<str>, i32), Wait>,
}

#[derive(Default)]
struct Wait {
    timeline: Timeline,
    /// The distinct offsets at which groups continue, sorted.
    commits: Vec<Offset>,
    /// A range of offsets that holds only transaction markers.
    markers: Option<(Offset, Offset)>,
    /// The search that was sent in the current pass.
    search: Option<(Timestamp, Offset)>,
}

impl Waits {
    /// Sets the lag of all readings of an image.
    pub(super) async fn measure(&mut self, brokers: &mut Brokers, before: &Image, image: &mut Image, pause: Duration) {
        self.collect(before, image);
        let mut room = SEARCHES_MAX;
        for _ in 0..PASSES_MAX {
            let searches = self.searches(image, pause, room);
            room -= searches.len();
            let answers = look_up(brokers, image, &searches).await;
            if answers.is_empty() {
                break;
            }
            for (place, offset, written) in answers {
                let Some(wait) = self.at(image, place) else { continue };
                let found = (0 <= offset.0 && 0 <= written.0).then_some((offset, written));
                wait.search.take().into_iter().for_each(|search| wait.timeline.on_found(search, found));
            }
        }
        self.partitions.values_mut().for_each(|wait| wait.timeline.thin(&wait.commits, image.as_of));
        self.apply(before, image);
    }

    /// Remembers the partitions in which a group has only transaction markers left. Those are not lag.
    pub(super) fn note_markers(&mut self, facts: &GroupFacts) {
        for (name, _) in facts.unread.iter().filter(|(_, unread)| unread.value.is_none()) {
            let wait = self.partitions.get_mut(&(name.0.as_str().into(), name.1));
            if let (Some(wait), Some(position)) = (wait, facts.latest.value.partitions.get(name)) {
                wait.markers = Some((position.next(), position.end));
            }
        }
    }

    /// Finds the partitions with lag, and adds their ends to their timelines.
    fn collect(&mut self, before: &Image, image: &Image) {
        self.partitions.values_mut().for_each(|wait| wait.commits.clear());
        for reading in image.groups.iter().flat_map(|group| &group.readings) {
            let Some(topic) = image.topic(&reading.topic) else { continue };
            for &(number, committed) in &reading.commits {
                let Some(unread) = unread(topic, number, committed).filter(|unread| !unread.is_empty()) else {
                    continue;
                };
                let wait = self.partitions.entry((Arc::clone(&topic.name), number)).or_insert_with(|| {
                    let mut wait = Wait::default();
                    let earlier = before.topic(&topic.name).and_then(|earlier| end(earlier, number));
                    earlier.into_iter().for_each(|end| wait.timeline.on_end(end, before.as_of));
                    wait
                });
                wait.commits.push(unread.start);
            }
        }
        self.partitions.retain(|(name, number), wait| {
            wait.commits.sort_unstable();
            wait.commits.dedup();
            let end = image.topic(name).and_then(|topic| end(topic, *number)).filter(|_| !wait.commits.is_empty());
            end.map(|end| wait.timeline.on_end(end, image.as_of)).is_some()
        });
    }

    /// Returns the next searches, at most `room`.
    fn searches(&mut self, image: &Image, slack: Duration, room: usize) -> Vec<(Place, Timestamp)> {
        let searches = self.places(image).filter_map(|(place, wait)| {
            wait.search = wait.timeline.next_search(&wait.commits, image.as_of, slack);
            Some((place, Timestamp(wait.search?.0.0.max(0))))
        });
        searches.take(room).collect()
    }

    fn places<'a>(&'a mut self, image: &'a Image) -> impl Iterator<Item = (Place, &'a mut Wait)> {
        self.partitions
            .iter_mut()
            .filter_map(|((name, number), wait)| Some(((image.topic_place(name)?, *number), wait)))
    }

    fn at(&mut self, image: &Image, (topic, number): Place) -> Option<&mut Wait> {
        self.partitions.get_mut(&(Arc::clone(&image.topics[topic].name), number))
    }

    fn apply(&self, before: &Image, image: &mut Image) {
        let (interval, mut groups) = (Interval::between(before, image), std::mem::take(&mut image.groups));
        for group in &mut groups {
            let (earlier_group, has_members) = (before.group(&group.id), group.has_members());
            let is_attended = has_members || earlier_group.is_some_and(Group::has_members);
            for reading in &mut group.readings {
                let Some(topic) = image.topic(&reading.topic) else { continue };
                let earlier_topic = before.topic(&topic.name).filter(|earlier| earlier.id == topic.id);
                let earlier = earlier_group.and_then(|group| group.reading(&topic.name)).zip(earlier_topic);
                let is_uncertain = self.count(topic, reading, interval.until);
                match earlier {
                    Some(earlier) => advance(reading, topic, earlier, interval, is_attended),
                    None => reading.seen_since = interval.until,
                }
                reading.lag.direction =
                    if is_uncertain { Direction::Uncommitted } else { direction(reading, has_members, interval) };
            }
        }
        image.groups = groups;
    }

    /// Sets the messages that are left, and the longest wait. Returns true if only partitions without a commit are behind.
    fn count(&self, topic: &Topic, reading: &mut Reading, now: Timestamp) -> bool {
        let is_fresh = std::mem::take(&mut reading.is_fresh);
        let (mut messages, mut is_timed) = (is_fresh.then_some(0_u64), true);
        let (mut longest, mut longest_committed) = (Duration::ZERO, Duration::ZERO);
        for &(number, committed) in reading.commits.iter().filter(|_| is_fresh) {
            let Some(Range { start: from, end }) = unread(topic, number, committed) else {
                messages = None;
                continue;
            };
            let Some(wait) = self.partitions.get(&(Arc::clone(&topic.name), number)) else { continue };
            if end <= from || wait.markers.is_some_and(|(first, until)| first <= from && end == until) {
                continue;
            }
            let age = wait.timeline.age(from, now);
            messages = messages.map(|sum| sum.saturating_add(end.0.abs_diff(from.0)));
            is_timed &= age.is_some();
            if let Some(age) = age.filter(|age| longest < *age) {
                (longest, reading.slowest) = (age, (number, committed));
            }
            if (Offset::ZERO..=end).contains(&committed) {
                longest_committed = longest_committed.max(age.unwrap_or_default());
            }
        }
        reading.lag.messages = messages;
        reading.lag.time = Some(longest).filter(|longest| (is_timed && messages.is_some()) || BEHIND <= *longest);
        longest_committed < BEHIND && BEHIND <= longest
    }
}

/// Returns the offsets that a group may not have read, or `None` if the partition's leader did not answer. Without a commit,
/// or with one beyond the end, these are all.
fn unread(topic: &Topic, number: i32, committed: Offset) -> Option<Range<Offset>> {
    let (start, end) = (topic.partition(number)?.start.max(Offset::ZERO), end(topic, number)?);
    Some(if (start..=end).contains(&committed) { committed..end } else { start..end })
}

fn end(topic: &Topic, number: i32) -> Option<Offset> {
    topic.partition(number).filter(|partition| partition.is_fresh)?.end()
}

/// Derives the rates and the trend of a reading from the one before. `is_attended` is true if either round saw members.
fn advance(reading: &mut Reading, topic: &Topic, before: (&Reading, &Topic), interval: Interval, is_attended: bool) {
    let (earlier, earlier_topic) = before;
    // Without members, one step of an offset is a move by a tool. A consumer that assigns partitions to itself makes several.
    let is_series = earlier.stepped_at.is_some_and(|at| interval.from.0 - at.0 < BEHIND.as_millis() as i64);
    let has_moved = reading.commits != earlier.commits;
    let has_read = has_moved && (is_attended || is_series);
    let (mut read, mut written) = (0.0, 0.0);
    for (&(number, committed), &(_, was)) in reading.commits.iter().zip(&earlier.commits) {
        let Some((now, then)) = unread(topic, number, committed).zip(unread(earlier_topic, number, was)) else {
            continue;
        };
        read += if has_read { (now.start.0 - then.start.0).max(0) as f64 } else { 0.0 };
        written += (now.end.0 - then.end.0).max(0) as f64;
    }
    let (since, rates) = (earlier.seen_since, earlier.lag.rates.unwrap_or_default());
    (reading.seen_since, reading.reference, reading.is_shrinking) = (since, earlier.reference, earlier.is_shrinking);
    reading.stepped_at = has_moved.then_some(interval.until).or(earlier.stepped_at).filter(|_| !is_attended);
    reading.lag.moved_at = has_read.then_some(interval.until).or(earlier.lag.moved_at);
    let Some(messages) = reading.lag.messages else { return };
    reading.lag.rates = Some(Rates {
        written: interval.rate(rates.written, written, since),
        read: interval.rate(rates.read, read, since),
    });
    if has_read && earlier.reference.is_none_or(|(at, ..)| TREND_SECONDS <= interval.seconds_since(at)) {
        // Fast partitions do not make up for one that is stuck.
        reading.is_shrinking =
            earlier.reference.map(|(_, was, slowest)| messages < was && !reading.commits.contains(&slowest));
        reading.reference = Some((interval.until, messages, reading.slowest));
    }
}

fn direction(reading: &Reading, has_members: bool, interval: Interval) -> Direction {
    let Lag { time, moved_at, .. } = reading.lag;
    let has_stood = BEHIND.as_secs_f64() <= interval.seconds_since(moved_at.unwrap_or(reading.seen_since));
    match (time, reading.is_shrinking) {
        (Some(time), _) if time < BEHIND => Direction::KeepsUp,
        (None, _) => Direction::Unknown,
        // A consumer that assigns partitions to itself commits without being a member.
        _ if !has_members && (has_stood || moved_at.is_none() || moved_at != reading.stepped_at) => Direction::Stopped,
        _ if has_stood => Direction::Stalled,
        (_, Some(true)) => Direction::CatchingUp,
        (_, Some(false)) => Direction::FallingBehind,
        (_, None) => Direction::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::Partition;

    /// Runs rounds of 5 seconds, each with a commit and an end, and returns the last lag.
    fn check(state: &str, rounds: impl IntoIterator<Item = (i64, i64)>) -> Lag {
        let (mut waits, mut before) = (Waits::default(), Image::default());
        for (round, (committed, end)) in (1..).zip(rounds) {
            let partition = Partition { end: Offset(end), is_fresh: 0 <= end, ..Partition::new(Arc::default()) };
            let topic = Topic { name: "orders".into(), partitions: [partition].into(), ..Topic::default() };
            let reading = Reading {
                topic: "orders".into(),
                commits: [(0, Offset(committed))].into(),
                is_fresh: true,
                ..Reading::default()
            };
            let [id, kind, protocol, state] = ["billing", "classic", "consumer", state].map(Arc::from);
            let group = Group {
                id,
                kind,
                protocol,
                state,
                coordinator: ottla_vocabulary::NodeId(1),
                had_members_at: None,
                assigned: None,
                readings: vec![reading],
            };
            let as_of = Timestamp(round * 5000);
            let mut image = Image { as_of, topics: vec![topic], groups: vec![group], ..Image::default() };
            waits.collect(&before, &image);
            waits.apply(&before, &mut image);
            before = image;
        }
        before.groups[0].readings[0].lag
    }

    #[test]
    fn the_direction_follows_from_how_commits_and_ends_move() {
        let rounds = |committed: fn(i64) -> i64| (0..=20).map(move |round| (committed(round), round * 100));
        let level = check("Stable", rounds(|round| (round * 100 - 50).max(0)));
        assert_eq!(
            (level.direction, level.messages, level.rates.unwrap().written),
            (Direction::KeepsUp, Some(50), 20.0)
        );
        let slow = check("Stable", rounds(|round| round * 50));
        assert_eq!((slow.direction, slow.rates.unwrap().read), (Direction::FallingBehind, 10.0));
        assert_eq!(slow.time.map(|time| time.as_secs()), Some(49));
        assert_eq!(check("Stable", rounds(|round| (round - 15).max(0) * 200)).direction, Direction::CatchingUp);
        assert_eq!(check("Stable", rounds(|round| round.min(9) * 100)).direction, Direction::Stalled);
        assert_eq!(check("Empty", rounds(|round| round.min(9) * 100)).direction, Direction::Stopped);
        assert_eq!(check("Empty", rounds(|round| round * 50)).direction, Direction::FallingBehind);
        let moved = check("Empty", rounds(|round| round / 20 * 900));
        assert_eq!((moved.direction, moved.rates.unwrap().read), (Direction::Stopped, 0.0));
        assert_eq!(check("Stable", rounds(|_| -1)).direction, Direction::Uncommitted);
    }

    #[test]
    fn a_wait_that_began_before_the_first_round_is_unknown_until_a_search_has_answered() {
        let lag = check("Stable", [(3, 10)]);
        assert_eq!((lag.direction, lag.messages, lag.time), (Direction::Unknown, Some(7), None));
        assert_eq!(check("Stable", [(12, 10)]).messages, Some(10));
        let leaderless = check("Stable", [(10, 10), (10, -1)]);
        assert_eq!((leaderless.direction, leaderless.messages, leaderless.rates), (Direction::Unknown, None, None));
    }
}
