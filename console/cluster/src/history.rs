//! The last hour of rates and lags, in memory, so that charts need no Prometheus.
//!
//! A line takes 1.4 KiB. Lines that are zero throughout are not stored, and the number of the others is bounded.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use serde::Serialize;
use ts_rs::TS;

use crate::Time;
use crate::image::{Direction, Image, Lag};

const STEP_SECONDS: u32 = 10;
const STEP_MILLIS: i64 = STEP_SECONDS as i64 * 1000;
const STEPS: usize = 360;

/// The most steps that one round fills. An idle console observes every 30 seconds; a longer silence is a gap.
const FILL_MAX: i64 = 5;

/// The most lines of each kind: together 4 MiB.
const TOPICS_MAX: usize = 1000;
const GROUPS_MAX: usize = 2000;

/// Values at equal distances in time, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub struct Series {
    /// The time of the first value.
    pub start: Time,
    /// The distance.
    pub step_seconds: u32,
    /// The values; `null` where nothing was measured.
    pub values: Vec<Option<f32>>,
}

/// All lines of a cluster. They end at the same step.
#[derive(Default)]
pub(crate) struct History {
    /// The number of the last step, counted from 1970.
    last: i64,
    /// It has a value for every step that was observed, and so tells where the other lines have gaps.
    written: Line,
    read: Line,
    topics: Lines,
    groups: Lines,
}

/// The values of the last steps. Unknown ones are NaN.
#[derive(Default)]
struct Line(VecDeque<f32>);

#[derive(Default)]
struct Lines {
    /// Each line with whether it was zero before its first value, as opposed to not kept.
    by_name: BTreeMap<Arc<str>, (Line, bool)>,
    /// True if the last round had more lines than there is room for.
    is_full: bool,
}

impl Series {
    /// Returns at most `points` values, each the largest of its neighbors, for a small chart.
    #[must_use]
    pub fn thinned(&self, points: usize) -> Series {
        let width = self.values.len().div_ceil(points.max(1)).max(1);
        let values = self.values.chunks(width).map(|some| some.iter().flatten().copied().reduce(f32::max));
        Series { start: self.start, step_seconds: self.step_seconds * width as u32, values: values.collect() }
    }
}

impl History {
    pub(crate) fn record(&mut self, image: &Image) {
        let step = image.as_of.0.div_euclid(STEP_MILLIS);
        if !(self.last..self.last + STEPS as i64).contains(&step) {
            // Rates need two rounds, so this one has none.
            *self = History { last: step, ..History::default() };
            return;
        }
        let steps = step - std::mem::replace(&mut self.last, step);
        let topics = || image.topics.iter().filter(|topic| !topic.is_internal);
        let rates = topics().map(|topic| (&topic.name, topic.messages_per_second.unwrap_or(0.0) as f32, true));
        // A sum that lacks the part of some broker is not known.
        let base = |is_known: bool| if is_known { 0.0 } else { f32::NAN };
        let do_all_answer = image.brokers.iter().all(|broker| !image.is_silent(broker.id));
        self.written.push(steps, rates.clone().fold(base(do_all_answer), |sum, (_, rate, _)| sum + rate));
        self.topics.push(steps, rates.collect(), TOPICS_MAX);
        let lags = image.groups.iter().filter_map(|group| Some((&group.id, Lag::total(group.readings.iter())?)));
        self.read.push(
            steps,
            lags.clone().fold(base(image.groups_gap.is_none()), |sum, (_, lag)| {
                sum + lag.rates.unwrap_or_default().read as f32
            }),
        );
        let waits = lags.map(|(id, lag)| {
            (id, lag.time.map_or(f32::NAN, |time| time.as_secs_f32()), lag.direction != Direction::Stopped)
        });
        self.groups.push(steps, waits.collect(), GROUPS_MAX);
    }

    pub(crate) fn written(&self) -> Series {
        self.series(|back| self.written.at(back))
    }

    pub(crate) fn read(&self) -> Series {
        self.series(|back| self.read.at(back))
    }

    /// Returns the sum over some topics, as far as their lines are kept.
    pub(crate) fn written_to(&self, includes: impl Fn(&str) -> bool) -> Series {
        let lines: Vec<&Line> = self.topics.by_name.iter().filter(|one| includes(one.0)).map(|one| &one.1.0).collect();
        self.series(|back| Some(lines.iter().filter_map(|line| line.at(back)).fold(0.0, |sum, rate| sum + rate)))
    }

    pub(crate) fn topic(&self, name: &str) -> Option<Series> {
        self.named(&self.topics, name)
    }

    pub(crate) fn group(&self, id: &str) -> Option<Series> {
        self.named(&self.groups, id)
    }

    fn named(&self, lines: &Lines, name: &str) -> Option<Series> {
        match lines.by_name.get(name) {
            Some((line, was_zero)) => Some(self.series(|back| line.at(back).or(was_zero.then_some(0.0)))),
            None => (!lines.is_full).then(|| self.series(|_| Some(0.0))),
        }
    }

    /// Builds a series from the values by their distance from the last step, rounded to two decimals.
    fn series(&self, at: impl Fn(usize) -> Option<f32>) -> Series {
        let count = self.written.0.len();
        let values = (0..count).rev().map(|back| {
            self.written.at(back).filter(|total| !total.is_nan())?;
            at(back).filter(|value| value.is_finite()).map(|value| (value * 100.0).round() / 100.0)
        });
        let start = Time((self.last + 1 - count.max(1) as i64) * STEP_MILLIS);
        Series { start, step_seconds: STEP_SECONDS, values: values.collect() }
    }
}

impl Line {
    /// Advances by some steps, or replaces the last value if there are none.
    fn push(&mut self, steps: i64, value: f32) {
        if steps == 0 {
            self.0.pop_back();
        }
        let filler = if steps <= FILL_MAX { value } else { f32::NAN };
        for value in std::iter::repeat_n(filler, steps.max(1) as usize - 1).chain([value]) {
            if self.0.len() == STEPS {
                self.0.pop_front();
            }
            self.0.reserve_exact(STEPS - self.0.len());
            self.0.push_back(value);
        }
    }

    fn at(&self, back: usize) -> Option<f32> {
        self.0.get(self.0.len().checked_sub(back + 1)?).copied()
    }
}

impl Lines {
    /// Adds a value to each line. If there is not room for all, the preferred and then the largest ones stay.
    fn push(&mut self, steps: i64, mut values: Vec<(&Arc<str>, f32, bool)>, lines_max: usize) {
        let has_past =
            |name: &str| self.by_name.get(name).is_some_and(|(line, _)| line.0.iter().any(|one| *one != 0.0));
        values.retain(|(name, value, _)| *value != 0.0 || has_past(name));
        values.sort_by(|one, other| other.2.cmp(&one.2).then(other.1.max(0.0).total_cmp(&one.1.max(0.0))));
        let was_full = std::mem::replace(&mut self.is_full, lines_max < values.len());
        let mut earlier = std::mem::take(&mut self.by_name);
        for (name, value, _) in values.into_iter().take(lines_max) {
            let (mut line, was_zero) = earlier.remove(name).unwrap_or((Line::default(), !was_full));
            line.push(steps, value);
            self.by_name.insert(Arc::clone(name), (line, was_zero));
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::Timestamp;

    use super::*;
    use crate::image::Topic;

    fn record(history: &mut History, second: i64, rates: &[f64]) {
        let topics = rates.iter().enumerate().map(|(number, rate)| Topic {
            name: number.to_string().into(),
            messages_per_second: Some(*rate),
            ..Topic::default()
        });
        let as_of = Timestamp((100_000 + second) * 1000);
        history.record(&Image { as_of, topics: topics.collect(), ..Image::default() });
    }

    #[test]
    fn an_idle_pause_is_filled_and_an_outage_is_a_gap() {
        let mut history = History::default();
        for (second, rate) in [(0, 9.0), (2, 5.0), (4, 0.0), (24, 2.0), (94, 3.0)] {
            record(&mut history, second, &[rate, 1.0]);
        }
        let line = |series: Series| {
            series.values.iter().map(|one| one.map_or("_".to_owned(), |one| one.to_string())).collect::<String>()
        };
        assert_eq!(line(history.written()), "133______4");
        assert_eq!(line(history.topic("0").unwrap()), "022______3");
        assert_eq!(line(history.written_to(|name| name == "1")), "111______1");
        assert_eq!(line(history.written().thinned(4)), "3__4");
        assert_eq!(history.written().start, Time(100_000_000));
    }

    #[test]
    fn only_the_last_hour_of_the_busiest_topics_is_kept() {
        let mut history = History::default();
        (0..400).for_each(|step| record(&mut history, step * 10, &[1.0]));
        record(&mut history, 4000, &Vec::from_iter((1..=TOPICS_MAX + 1).map(|rate| rate as f64)));
        assert_eq!(history.written().values.len(), STEPS);
        assert!(history.topic("0").is_none() && history.topic("1").is_some());
    }
}
