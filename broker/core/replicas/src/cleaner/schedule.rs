//! The cleaner's bookkeeping: the backlog of each compacted log, which logs are being compacted or are parked, and the throttle.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use ottla_commit_log::{CompactionBacklog, CompactionProgress, Files};
use ottla_vocabulary::{Duration, Instant, TopicPartition};

use crate::partition::Partition;

/// The state of the cleaner.
#[derive(Debug)]
pub(crate) struct Schedule<F: Files> {
    logs: BTreeMap<TopicPartition, Known<F>>,
    /// Keyed by name, because a recreated topic uses the same files as its predecessor, whose pass may still be
    /// running.
    running: BTreeSet<TopicPartition>,
    /// Bytes that passes have read and written ahead of the allowed rate, and when that was computed.
    debt: (f64, Instant),
    surveyed_at: Option<Instant>,
    passes: u64,
    last_pass: (CompactionProgress, Duration),
}

/// A compacted log as of its last survey.
#[derive(Debug)]
struct Known<F: Files> {
    partition: Weak<Partition<F>>,
    /// The index of its log directory.
    place: usize,
    backlog: CompactionBacklog,
    /// The earliest time of the next attempt. Set by an error and cleared by a successful pass.
    parked_until: Option<Instant>,
}

/// A snapshot of the cleaner's metrics.
#[derive(Clone, Debug, Default)]
pub struct CleanerMetrics {
    /// The backlog of each compacted log, as of its last survey.
    pub backlogs: Vec<(TopicPartition, CompactionBacklog)>,
    /// For each log directory: its path, how many of its logs are parked after an error, and their dirty bytes.
    pub uncleanable: Vec<(String, usize, u64)>,
    /// The time since the last survey.
    pub since_survey: Duration,
    /// The number of passes completed since startup.
    pub passes: u64,
    /// The result of the last pass.
    pub last_pass: CompactionProgress,
    /// The duration of the last pass.
    pub last_pass_time: Duration,
}

impl<F: Files> Schedule<F> {
    pub(crate) fn new() -> Schedule<F> {
        Schedule {
            logs: BTreeMap::new(),
            running: BTreeSet::new(),
            debt: (0.0, Instant::from_millis(0)),
            surveyed_at: None,
            passes: 0,
            last_pass: Default::default(),
        }
    }

    /// Begins the survey of a directory: forgets its logs that are gone or no longer compacted.
    pub(super) fn keep_only(&mut self, place: usize, partitions: &[Arc<Partition<F>>], now: Instant) {
        let names: BTreeSet<&TopicPartition> = partitions.iter().map(|partition| &partition.name).collect();
        self.logs.retain(|name, known| known.place != place || names.contains(name));
        self.surveyed_at = Some(now);
    }

    pub(super) fn on_surveyed(&mut self, partition: &Arc<Partition<F>>, backlog: CompactionBacklog) {
        let known = self.known(partition);
        // A pass has succeeded, or retention has removed the segments that could not be compacted.
        if known.backlog.first_dirty < backlog.first_dirty {
            known.parked_until = None;
        }
        known.backlog = backlog;
    }

    /// Chooses the dirtiest log that is due, unless `passes_max` are running. [`Schedule::release`] must follow.
    pub(super) fn claim_dirtiest(&mut self, passes_max: usize, now: Instant) -> Option<Arc<Partition<F>>> {
        if passes_max <= self.running.len() {
            return None;
        }
        let due = self.logs.iter().filter(|(name, known)| {
            known.backlog.is_due && known.parked_until.is_none_or(|until| until <= now) && !self.running.contains(*name)
        });
        let due = due.filter_map(|(_, known)| Some((known.backlog.dirty_ratio(), known.partition.upgrade()?)));
        let (_, partition) = due.max_by(|one, other| one.0.total_cmp(&other.0))?;
        self.running.insert(partition.name.clone());
        Some(partition)
    }

    pub(super) fn release(&mut self, name: &TopicPartition) {
        self.running.remove(name);
    }

    pub(super) fn on_compacted(&mut self, progress: CompactionProgress, time: Duration) {
        self.passes += 1;
        self.last_pass = (progress, time);
    }

    /// Skips a log until its next survey.
    pub(super) fn postpone(&mut self, name: &TopicPartition) {
        if let Some(known) = self.logs.get_mut(name) {
            known.backlog.is_due = false;
        }
    }

    pub(super) fn park(&mut self, partition: &Arc<Partition<F>>, until: Instant) {
        self.known(partition).parked_until = Some(until);
    }

    /// Charges bytes against a rate in bytes per second. Returns how long passes must wait to stay within it.
    pub(super) fn charge(&mut self, bytes: u64, rate: f64, now: Instant) -> Duration {
        let (rate, (debt, at)) = (rate.max(1.0), self.debt);
        // The duration of a step pays for its bytes, but an idle cleaner accumulates at most one second of credit.
        let paid = rate * now.since(at).as_secs_f64();
        let debt = ((debt - paid).max(-rate) + bytes as f64).max(0.0);
        self.debt = (debt, now);
        Duration::from_millis((debt / rate * 1000.0) as u64)
    }

    /// Returns the metrics, given the index and path of each log directory.
    pub(crate) fn measure(&self, directories: impl Iterator<Item = (usize, String)>, now: Instant) -> CleanerMetrics {
        let uncleanable = directories.map(|(place, path)| {
            let parked = self.logs.values().filter(|known| known.place == place && known.parked_until.is_some());
            (path, parked.clone().count(), parked.map(|known| known.backlog.dirty_bytes).sum())
        });
        CleanerMetrics {
            backlogs: self.logs.iter().map(|(name, known)| (name.clone(), known.backlog)).collect(),
            uncleanable: uncleanable.collect(),
            since_survey: self.surveyed_at.map_or(Duration::ZERO, |at| now.since(at)),
            passes: self.passes,
            last_pass: self.last_pass.0,
            last_pass_time: self.last_pass.1,
        }
    }

    /// Returns the entry of a partition, after resetting it if it belonged to another partition or directory.
    fn known(&mut self, partition: &Arc<Partition<F>>) -> &mut Known<F> {
        let (weak, place) = (Arc::downgrade(partition), partition.directory().place);
        let new =
            || Known { partition: weak.clone(), place, backlog: CompactionBacklog::default(), parked_until: None };
        let known = self.logs.entry(partition.name.clone()).or_insert_with(new);
        if !known.partition.ptr_eq(&weak) || known.place != place {
            *known = new();
        }
        known
    }
}
