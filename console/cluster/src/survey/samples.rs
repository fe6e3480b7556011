//! The recent samples of some groups. `ottla why` watches a group for 15 seconds; with these, a page need not wait.
//!
//! The loop adds samples of the groups that are most behind, and a group's page adds its own.

use std::cmp::Reverse;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use ottla_advice::Seen;
use ottla_advice::group::Sample;

use crate::image::{Direction, Group, Image, Lag};

/// The least time between two passes of the loop over its groups.
pub(super) const PAUSE: Duration = Duration::from_secs(3);

/// The groups that the loop samples. Each costs five requests.
const CHOSEN_MAX: usize = 16;

/// The largest group that the loop samples, in partitions.
const CHOSEN_PARTITIONS_MAX: usize = 1000;

/// The lag per partition that may consist of transaction markers alone: one for each producer that wrote last.
pub(crate) const MARKERS_MAX: u64 = 8;

/// The partitions and members in all samples together: about 5 MiB.
const ENTRIES_MAX: usize = 40_000;

/// The milliseconds between two samples that are kept.
const SPACING: i64 = 1500;

/// The milliseconds that samples must cover before they are used, and that they need to cover. With less than two commits,
/// every consumer would look stuck.
const SPAN_MIN: i64 = 10_000;
const SPAN: i64 = 15_000;

/// The milliseconds after which a sample says nothing about the present. It is longer than the idle loop's pause.
const AGE_MAX: i64 = 45_000;

/// The samples by group, oldest first.
#[derive(Default)]
pub(crate) struct Samples(pub(crate) BTreeMap<String, VecDeque<Seen<Sample>>>);

impl Samples {
    /// Adds a sample, and returns the earlier ones if they cover enough time.
    pub(crate) fn add(&mut self, id: &str, sample: &Seen<Sample>) -> Vec<Seen<Sample>> {
        let age = |one: &Seen<Sample>| sample.as_of.0 - one.as_of.0;
        self.0.retain(|_, kept| {
            kept.retain(|one| age(one).abs() < AGE_MAX);
            !kept.is_empty()
        });
        let kept = self.0.entry(id.to_owned()).or_default();
        while kept.get(1).is_some_and(|second| SPAN <= age(second)) {
            kept.pop_front();
        }
        let is_long_enough = kept.front().is_some_and(|first| SPAN_MIN <= age(first));
        let earlier = kept.iter().filter(|one| is_long_enough && 0 < age(one)).cloned().collect();
        if kept.back().is_none_or(|last| SPACING <= age(last)) {
            kept.push_back(sample.clone());
        }
        self.make_room(id);
        earlier
    }

    /// Drops other groups, least recently sampled first, and then the inner samples of this one.
    fn make_room(&mut self, id: &str) {
        let entries = |one: &Seen<Sample>| 1 + one.value.partitions.len() + one.value.members.len();
        while ENTRIES_MAX < self.0.values().flatten().map(entries).sum() {
            let others = self.0.iter().filter(|(other, _)| *other != id);
            match others.min_by_key(|(_, kept)| kept.back().map(|last| last.as_of)).map(|(other, _)| other.clone()) {
                Some(oldest) => drop(self.0.remove(&oldest)),
                None if self.0.get_mut(id).and_then(|kept| kept.remove(1)).is_some() => {}
                None => return,
            }
        }
    }
}

/// Returns the groups to sample, each with whether its lag is so small that it may consist of transaction markers.
pub(crate) fn choose(image: &Image) -> Vec<(Arc<str>, bool)> {
    let partitions = |group: &Group| group.readings.iter().map(|reading| reading.commits.len()).sum::<usize>();
    let lags = image.groups.iter().filter_map(|group| Some((group, Lag::total(group.readings.iter())?)));
    let mut behind: Vec<_> =
        lags.filter(|(group, lag)| lag.is_behind() && partitions(group) <= CHOSEN_PARTITIONS_MAX).collect();
    // The cause of a group without members shows without samples.
    behind.sort_by_key(|(_, lag)| (lag.direction == Direction::Stopped, Reverse(lag.time)));
    let chosen = behind.into_iter().take(CHOSEN_MAX);
    let is_small = |group, lag: Lag| lag.messages.is_some_and(|left| left <= MARKERS_MAX * partitions(group) as u64);
    chosen.map(|(group, lag)| (Arc::clone(&group.id), is_small(group, lag))).collect()
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Timestamp;

    use super::*;

    #[test]
    fn samples_are_used_once_they_cover_two_commits_and_until_they_are_old() {
        let mut samples = Samples::default();
        let mut add = |second: i64| {
            let earlier = samples.add("billing", &Seen { as_of: Timestamp(second * 1000), value: Sample::default() });
            earlier.iter().map(|one| one.as_of.0 / 1000).collect::<Vec<_>>()
        };
        assert_eq!([add(0), add(1), add(6)], [[0; 0]; 3]);
        assert_eq!(add(12), [0, 6]);
        assert_eq!(add(22), [6, 12]);
        assert_eq!(add(100), [0; 0]);
    }
}
