//! Turns commits and ends into lag: in messages, in time, and its direction.
//!
//! The time comes from the timelines of `ottla-lag`, as in the brokers' metrics. They need only ListOffsets, so the console
//! fetches no message for the list of groups.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ottla_advice::GroupFacts;
use ottla_timeline::Timeline;
use ottla_vocabulary::{Offset, Timestamp};

use super::Interval;
use super::brokers::Brokers;
use super::topics::{Place, look_up};
use crate::image::{BEHIND, Direction, Image, Lag, Reading, Topic};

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
    /// The distinct commits before the end, sorted.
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
                wait.markers = position.committed.map(|committed| (committed, position.end));
            }
        }
    }

    /// Finds the partitions with lag, and adds their ends to their timelines.
    fn collect(&mut self, before: &Image, image: &Image) {
        self.partitions.values_mut().for_each(|wait| wait.commits.clear());
        for reading in image.groups.iter().flat_map(|group| &group.readings) {
            let Some(topic) = image.topic(&reading.topic) else { continue };
            for &(number, committed) in reading.commits.iter().filter(|one| Some(one.1) < end(topic, one.0)) {
                let wait = self.partitions.entry((Arc::clone(&topic.name), number)).or_insert_with(|| {
                    let mut wait = Wait::default();
                    let earlier = before.topic(&topic.name).and_then(|earlier| end(earlier, number));
                    earlier.into_iter().for_each(|end| wait.timeline.on_end(end, before.as_of));
                    wait
                });
                wait.commits.push(committed);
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
            for reading in &mut group.readings {
                let Some(topic) = image.topic(&reading.topic) else { continue };
                let earlier_topic = before.topic(&topic.name).filter(|earlier| earlier.id == topic.id);
                let earlier = earlier_group.and_then(|group| group.reading(&topic.name)).zip(earlier_topic);
                (reading.lag.messages, reading.lag.time) = self.amount(topic, reading, interval.until);
                match earlier {
                    Some(earlier) => advance(reading, topic, earlier, interval),
                    None => reading.seen_since = interval.until,
                }
                reading.lag.direction = direction(reading, has_members, interval);
            }
        }
        image.groups = groups;
    }

    /// Returns the messages that are left, and the longest wait.
    fn amount(&self, topic: &Topic, reading: &Reading, now: Timestamp) -> (u64, Option<Duration>) {
        let (mut messages, mut longest, mut is_known) = (0_u64, Duration::ZERO, true);
        for &(number, committed) in &reading.commits {
            let end = end(topic, number);
            is_known &= end.is_some();
            let (Some(end), Some(wait)) = (end, self.partitions.get(&(Arc::clone(&topic.name), number))) else {
                continue;
            };
            let from = topic.partition(number).map_or(committed, |partition| committed.max(partition.start));
            if end <= from || wait.markers.is_some_and(|(first, until)| first <= from && end == until) {
                continue;
            }
            let age = wait.timeline.age(from, now);
            (messages, is_known) = (messages.saturating_add(end.0.abs_diff(from.0)), is_known && age.is_some());
            longest = longest.max(age.unwrap_or_default());
        }
        (messages, Some(longest).filter(|longest| is_known || BEHIND <= *longest))
    }
}

fn end(topic: &Topic, number: i32) -> Option<Offset> {
    topic.partition(number)?.end()
}

/// Derives the rates and the trend of a reading from the one before.
fn advance(reading: &mut Reading, topic: &Topic, (earlier, earlier_topic): (&Reading, &Topic), interval: Interval) {
    let rise = |from: Option<Offset>, to: Option<Offset>| from.zip(to).map_or(0, |(from, to)| (to.0 - from.0).max(0));
    let (mut read, mut written) = (0.0, 0.0);
    for &(number, committed) in &reading.commits {
        let was = earlier.commits.binary_search_by_key(&number, |one| one.0).ok().map(|place| earlier.commits[place].1);
        read += rise(was, Some(committed)) as f64;
        written += rise(end(earlier_topic, number), end(topic, number)) as f64;
    }
    let (since, has_moved) = (earlier.seen_since, reading.commits != earlier.commits);
    (reading.seen_since, reading.reference, reading.is_shrinking) = (since, earlier.reference, earlier.is_shrinking);
    reading.lag = Lag {
        read_per_second: interval.rate(earlier.lag.read_per_second, read, since),
        written_per_second: interval.rate(earlier.lag.written_per_second, written, since),
        moved_at: has_moved.then_some(interval.until).or(earlier.lag.moved_at),
        ..reading.lag
    };
    if has_moved && earlier.reference.is_none_or(|(at, _)| TREND_SECONDS <= interval.seconds_since(at)) {
        reading.is_shrinking = earlier.reference.map(|(_, messages)| reading.lag.messages < messages);
        reading.reference = Some((interval.until, reading.lag.messages));
    }
}

fn direction(reading: &Reading, has_members: bool, interval: Interval) -> Direction {
    let Lag { messages, time, moved_at, .. } = reading.lag;
    let has_stood = BEHIND.as_secs_f64() <= interval.seconds_since(moved_at.unwrap_or(reading.seen_since));
    match (time, reading.is_shrinking) {
        _ if messages == 0 => Direction::KeepsUp,
        (Some(time), _) if time < BEHIND => Direction::KeepsUp,
        (None, _) => Direction::Unknown,
        // A consumer that assigns partitions to itself commits without being a member.
        _ if !has_members && (has_stood || moved_at.is_none()) => Direction::Stopped,
        _ if has_stood => Direction::Stalled,
        (_, Some(true)) => Direction::CatchingUp,
        (_, Some(false)) => Direction::FallingBehind,
        (_, None) => Direction::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::{Group, Partition};

    /// Runs rounds of 5 seconds, each with a commit and an end, and returns the last lag.
    fn check(state: &str, rounds: impl IntoIterator<Item = (i64, i64)>) -> Lag {
        let (mut waits, mut before) = (Waits::default(), Image::default());
        for (round, (committed, end)) in (1..).zip(rounds) {
            let partition = Partition { end: Offset(end), ..Partition::new(Arc::default()) };
            let topic = Topic { name: "orders".into(), partitions: [partition].into(), ..Topic::default() };
            let reading =
                Reading { topic: "orders".into(), commits: [(0, Offset(committed))].into(), ..Reading::default() };
            let [id, kind, protocol, state] = ["billing", "classic", "consumer", state].map(Arc::from);
            let group = Group {
                id,
                kind,
                protocol,
                state,
                coordinator: ottla_vocabulary::NodeId(1),
                had_members_at: None,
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
        assert_eq!((level.direction, level.messages, level.written_per_second), (Direction::KeepsUp, 50, 20.0));
        let slow = check("Stable", rounds(|round| round * 50));
        assert_eq!((slow.direction, slow.read_per_second), (Direction::FallingBehind, 10.0));
        assert_eq!(slow.time.map(|time| time.as_secs()), Some(49));
        assert_eq!(check("Stable", rounds(|round| (round - 15).max(0) * 200)).direction, Direction::CatchingUp);
        assert_eq!(check("Stable", rounds(|round| round.min(9) * 100)).direction, Direction::Stalled);
        assert_eq!(check("Empty", rounds(|round| round.min(9) * 100)).direction, Direction::Stopped);
        assert_eq!(check("Empty", rounds(|round| round * 50)).direction, Direction::FallingBehind);
    }

    #[test]
    fn a_wait_that_began_before_the_first_round_is_unknown_until_a_search_has_answered() {
        let lag = check("Stable", [(3, 10)]);
        assert_eq!((lag.direction, lag.messages, lag.time), (Direction::Unknown, 7, None));
        assert_eq!(check("Stable", [(12, 10)]).messages, 0);
    }
}
