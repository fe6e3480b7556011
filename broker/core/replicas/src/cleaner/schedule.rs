//! The cleaner's bookkeeping: the backlog of each compacted log, which logs are being compacted or are parked, and the throttle.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use ottla_commit_log::{CompactionBacklog, CompactionProgress};
use ottla_vocabulary::{Duration, Instant, TopicPartition};

use crate::partition::Partition;

/// A log that has waited this long for a pass goes before dirtier ones. Otherwise busy logs could keep a quiet one from
/// ever meeting its `max.compaction.lag.ms`.
const WAIT_MAX: Duration = Duration::from_secs(10 * 60);

/// The state of the cleaner.
#[derive(Debug, Default)]
pub(crate) struct Schedule {
    logs: BTreeMap<TopicPartition, Known>,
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
#[derive(Debug, Default)]
struct Known {
    partition: Weak<Partition>,
    /// The index of its log directory.
    place: usize,
    backlog: CompactionBacklog,
    /// The earliest time of the next attempt. Set by an error and cleared by a successful pass.
    parked_until: Option<Instant>,
    /// Since when a pass could begin, while that is so.
    waiting_since: Option<Instant>,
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

impl Schedule {
    /// Begins the survey of a directory: forgets its logs that are gone or no longer compacted.
    pub(super) fn keep_only(&mut self, place: usize, partitions: &[Arc<Partition>], now: Instant) {
        let names: BTreeSet<&TopicPartition> = partitions.iter().map(|partition| &partition.name).collect();
        self.logs.retain(|name, known| known.place != place || names.contains(name));
        self.surveyed_at = Some(now);
    }

    pub(super) fn on_surveyed(&mut self, partition: &Arc<Partition>, backlog: CompactionBacklog) {
        let known = self.known(partition);
        // A pass has succeeded, or retention has removed the segments that could not be compacted.
        if known.backlog.first_dirty < backlog.first_dirty {
            known.parked_until = None;
        }
        known.backlog = backlog;
    }

    /// Chooses a log that is due, unless `passes_max` are running: the dirtiest, or one that has waited too long.
    /// [`Schedule::release`] must follow.
    pub(super) fn claim_next(&mut self, passes_max: usize, now: Instant) -> Option<Arc<Partition>> {
        for (name, known) in &mut self.logs {
            let is_parked = known.parked_until.is_some_and(|until| now < until);
            let is_waiting = known.backlog.is_due && !is_parked && !self.running.contains(name);
            known.waiting_since = is_waiting.then(|| known.waiting_since.unwrap_or(now));
        }
        if passes_max <= self.running.len() {
            return None;
        }
        let waiting = self.logs.values_mut().filter_map(|known| {
            let excess = now.since(known.waiting_since?).saturating_sub(WAIT_MAX);
            Some((excess, known.backlog.dirty_ratio(), known.partition.upgrade()?, known))
        });
        let (.., partition, known) =
            waiting.max_by(|one, other| one.0.cmp(&other.0).then(one.1.total_cmp(&other.1)))?;
        known.waiting_since = None;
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

    pub(super) fn park(&mut self, partition: &Arc<Partition>, until: Instant) {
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
    fn known(&mut self, partition: &Arc<Partition>) -> &mut Known {
        let (weak, place) = (Arc::downgrade(partition), partition.directory().place);
        let new = || Known { partition: weak.clone(), place, ..Known::default() };
        let known = self.logs.entry(partition.name.clone()).or_insert_with(new);
        if !known.partition.ptr_eq(&weak) || known.place != place {
            *known = new();
        }
        known
    }
}

#[cfg(test)]
mod tests {
    use ottla_config::{BrokerConfig, Properties};
    use ottla_vocabulary::{Now, PartitionIndex, TopicName};

    use super::*;
    use crate::testing::lone_partition;

    #[test]
    fn a_busy_log_goes_first_but_does_not_starve_a_quiet_one() {
        let text = "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\n\
                    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:9093\n";
        let (config, _) = BrokerConfig::load(&Properties::parse(text).unwrap()).unwrap();
        let logs = [("busy", 99), ("quiet", 1)].map(|(topic, dirty_bytes)| {
            let folder = tempfile::tempdir().unwrap();
            let name = TopicPartition::new(TopicName::new(topic).unwrap(), PartitionIndex(0));
            let partition =
                lone_partition(Arc::new(ottla_disk::Disk::new(64)), folder.path(), &config, name, Now::default());
            let backlog = CompactionBacklog { clean_bytes: 100, dirty_bytes, is_due: true, ..Default::default() };
            (partition, backlog, folder)
        });
        let (mut schedule, mut quiet_at) = (Schedule::default(), Vec::new());
        for minute in 0..15 {
            logs.iter().for_each(|(partition, backlog, _)| schedule.on_surveyed(partition, *backlog));
            let claimed = schedule.claim_next(1, Instant::from_millis(minute * 60_000)).unwrap();
            quiet_at.extend((claimed.name.topic.as_str() == "quiet").then_some(minute));
            schedule.release(&claimed.name);
        }
        assert_eq!(quiet_at, [11]);
    }
}
