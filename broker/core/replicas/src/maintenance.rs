//! Background maintenance of logs: retention, time-based syncs, checkpoints, removal of deleted partitions, and the
//! survey for the [`crate::cleaner`].
//!
//! Each log directory has its own task and threads, so a slow disk delays only its own maintenance.

mod sweep;

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::{Checkpoint, Log, LogSettings, SegmentRemoval};
use ottla_config::BrokerConfig;
use ottla_peers::ClusterView;
use ottla_vocabulary::{Duration, Instant, Now};
use ottla_waiting::{Work, before};

use self::sweep::{GAP_MAX, sweep};
use crate::agenda::{Chore, visit};
use crate::partition::{IDLE_MIN, Partition, Phase};
use crate::replicas::Replicas;

/// How often a directory is checked for due work, and the rate of moves is adapted.
const INTERVAL: Duration = Duration::from_secs(1);

/// The load of replicas is sampled once in this many intervals.
const LOAD_INTERVALS: u64 = 5;
/// Replicas without traffic are sampled once in this many. That is still much less than the time that an average covers.
const IDLE_LOAD_INTERVALS: u64 = 60;

/// The unsynced bytes of a directory above which its busy logs are synced early, before Linux throttles their writers.
const UNSYNCED_BYTES_MAX: u64 = 256 << 20;
/// A log with fewer unsynced bytes is left to the kernel, because its sync would free little.
const BUSY_BYTES_MIN: u64 = 8 << 20;

/// The number of producers per log directory above which some are expired early. They take about 200 MiB.
const PRODUCERS_MAX: usize = 1_000_000;
/// The idle times for early expiration. Even the shortest far exceeds a producer's default retry period, so no
/// duplicates result.
const EARLY_EXPIRATIONS: [Duration; 3] = [Duration::from_secs(4 * 3600), Duration::from_secs(3600), IDLE_MIN];
/// How often the memory of producers is compared with its budget.
const PRODUCER_MEMORY_INTERVAL: Duration = Duration::from_secs(60);

/// From this use of a volume on, outdated settings apply too. A full volume may be why the metadata log cannot grow.
const NEARLY_FULL_PERCENT: u8 = 95;

/// When each kind of work is next due.
#[derive(Debug)]
struct Schedule {
    high_watermarks: Instant,
    log_starts: Instant,
    producers: Instant,
    producer_memory: Instant,
    retention: Instant,
    /// When the last survey for the cleaner began. The start is stored because the interval can change at any time.
    surveyed: Instant,
}

/// The work that is due now.
#[derive(Clone, Debug)]
struct Tasks {
    checkpoints: Vec<Checkpoint>,
    producers: bool,
    producer_memory: bool,
    retention: bool,
    survey: bool,
}

impl Schedule {
    fn new(config: &BrokerConfig, now: Instant) -> Schedule {
        Schedule {
            high_watermarks: now + config.replication.high_watermark_interval,
            log_starts: now + config.log.start_offset_interval,
            producers: now + config.producers.id_expiration_check_interval,
            producer_memory: now + PRODUCER_MEMORY_INTERVAL,
            retention: now + config.log.initial_task_delay,
            surveyed: now,
        }
    }

    fn take(&mut self, config: &BrokerConfig, now: Instant) -> Tasks {
        let is_due = |due: &mut Instant, interval: Duration| {
            let is_due = *due <= now;
            if is_due {
                *due = now + interval;
            }
            is_due
        };
        let high_watermarks = is_due(&mut self.high_watermarks, config.replication.high_watermark_interval);
        let log_starts = is_due(&mut self.log_starts, config.log.start_offset_interval);
        let due = [(high_watermarks, Checkpoint::HighWatermarks), (log_starts, Checkpoint::LogStarts)];
        let due = due.into_iter().filter(|(is_due, _)| *is_due);
        let survey = config.log.cleaner && config.log.cleaner_backoff <= now.since(self.surveyed);
        if survey {
            self.surveyed = now;
        }
        Tasks {
            survey,
            checkpoints: due.map(|(_, which)| which).collect(),
            producers: is_due(&mut self.producers, config.producers.id_expiration_check_interval),
            producer_memory: is_due(&mut self.producer_memory, PRODUCER_MEMORY_INTERVAL),
            retention: is_due(&mut self.retention, config.log.retention_check_interval),
        }
    }
}

impl Replicas {
    /// Samples the load of replicas and adapts the rate of moves, until the task is dropped.
    pub async fn measure(self: Arc<Self>) {
        for round in 1u64.. {
            self.env.disks.sleep(INTERVAL).await;
            let now = self.env.now().instant;
            if round.is_multiple_of(LOAD_INTERVALS) {
                let listed = self.directories.iter().flat_map(|directory| directory.agenda.take(Chore::Load)).collect();
                let due = if round.is_multiple_of(IDLE_LOAD_INTERVALS) { self.table.by_topic() } else { listed };
                visit(due, |partitions| partitions.iter().for_each(|(_, partition)| _ = partition.sample_load(now)));
            }
            self.moves.adapt(&self.table, &self.env.view.config(), now);
        }
    }

    /// Maintains one directory until the task is dropped.
    pub async fn maintain(self: Arc<Self>, place: usize) {
        let logs = before(Arc::clone(&self).keep_recovery_points(place), Arc::clone(&self).keep_up(place));
        let directory = &self.directories[place];
        match &directory.group_commit {
            Some(group_commit) => _ = before(group_commit.maintain(&self.env.disks, directory), logs).await,
            None => _ = logs.await,
        }
    }

    /// Syncs all logs and checkpoints them, periodically. That can take long, so nothing else waits for it.
    async fn keep_recovery_points(self: Arc<Self>, place: usize) {
        let (disks, disk) = (&self.env.disks, self.directories[place].disk);
        let mut took = Duration::ZERO;
        loop {
            let interval = self.env.view.config().log.recovery_point_interval.max(INTERVAL);
            disks.sleep(interval - took.min(interval / 2)).await;
            let began = disks.runtime().now().instant;
            let this = Arc::clone(&self);
            let partitions = disks.later(disk, Work::Sweep, move || this.unsettled(place)).await;
            let spread = if self.is_any_growing(&partitions).await { interval / 2 } else { Duration::ZERO };
            let sync = |partition: Arc<Partition>| partition.sync_for_checkpoint();
            sweep(disks, disk, partitions, spread, interval, sync).await;
            took = disks.runtime().now().instant.since(began);
            let this = Arc::clone(&self);
            disks.later(disk, Work::Upkeep, move || this.checkpoint(place, Checkpoint::All)).await;
        }
    }

    /// Watches logs for a moment, and returns whether any is being written.
    async fn is_any_growing(&self, partitions: &[Arc<Partition>]) -> bool {
        let ends: Vec<_> = partitions.iter().map(|partition| partition.log_end()).collect();
        if !ends.is_empty() {
            self.env.disks.sleep(GAP_MAX).await;
        }
        partitions.iter().zip(ends).any(|(partition, end)| end < partition.log_end())
    }

    /// Returns the partitions whose logs need a sync or a resume point.
    fn unsettled(&self, place: usize) -> Vec<Arc<Partition>> {
        let mut partitions = self.table.writable(&self.directories[place]);
        partitions.retain(|partition| partition.with_log(Log::is_settled) == Some(false));
        partitions
    }

    async fn keep_up(self: Arc<Self>, place: usize) {
        let (disks, disk) = (&self.env.disks, self.directories[place].disk);
        let mut due = Schedule::new(&self.env.view.config(), disks.runtime().now().instant);
        loop {
            disks.sleep(INTERVAL).await;
            let now = disks.runtime().now();
            let expires = self.env.wall_clock.is_trusted(now);
            self.retry_refused(place);
            self.directories[place].tails.sweep(now.instant);
            let tasks = due.take(&self.env.view.config(), now.instant);
            let this = Arc::clone(&self);
            disks.later(disk, Work::Sync, move || this.sync_late(place, now.instant)).await;
            let (this, survey) = (Arc::clone(&self), tasks.survey);
            let work = move || {
                this.run_tasks(place, tasks, expires, now);
                this.trash.maintain(place, expires, now);
                this.directories[place].measure_use(&this.env);
                if survey {
                    this.cleaner.survey(&this.directories[place]);
                }
            };
            disks.later(disk, Work::Upkeep, work).await;
        }
    }

    /// Queues syncs for rolled segments, for logs whose `flush.ms` has elapsed, and for busy logs if too much is unsynced.
    fn sync_late(&self, place: usize, now: Instant) {
        let (mut total, mut busy) = (0, self.directories[place].listed(Chore::Sync));
        busy.retain(|partition| {
            let unsynced = partition.sync_if_late(&self.env.disks, now).unwrap_or(0);
            total += unsynced;
            BUSY_BYTES_MIN <= unsynced
        });
        if UNSYNCED_BYTES_MAX < total {
            busy.iter().for_each(|partition| partition.queue_sync(&self.env.disks));
        }
    }

    fn run_tasks(&self, place: usize, tasks: Tasks, expires: bool, now: Now) {
        self.directories[place]
            .listed(Chore::Repair)
            .iter()
            .for_each(|partition| partition.repair(&self.env.disks, now));
        self.directories[place].listed(Chore::Unlink).iter().for_each(|partition| unlink(partition, now));
        self.directories[place].forget_removed_journals(&*self.env.files);
        if tasks.producers {
            let partitions = self.table.of_directory(place);
            // Early expiration bounds memory, so it applies even while the wall clock is not trusted.
            let expire = |partition: &Partition, early: Option<Duration>| match early {
                None if !expires => partition.status().producers,
                _ => partition.expire_producers(now, early),
            };
            expire_producers(|early| partitions.iter().map(|partition| expire(partition, early)).sum());
        }
        let budget = &self.directories[place].producers;
        if tasks.producer_memory && budget.is_limited() {
            self.admission.order.expire(now.instant);
            // A broker that is cut off does not know which partitions are unavailable.
            let may_forget = expires && self.env.view.is_current(now.instant);
            for idle in EARLY_EXPIRATIONS.into_iter().take_while(|_| may_forget && budget.is_short()) {
                let partitions = self.table.of_directory(place);
                let fair_share = budget.fair_share(partitions.len() * self.directories.len());
                partitions.iter().for_each(|partition| partition.forget_idle_producers(idle, fair_share, now));
            }
        }
        if tasks.retention {
            let partitions = self.table.writable(&self.directories[place]);
            if !partitions.is_empty() && !self.env.view.is_current(now.instant) {
                tracing::warn!(
                    "the metadata may be outdated, so retention and compaction pause on volumes that are less than {NEARLY_FULL_PERCENT}% full; check the controllers"
                );
            }
            partitions.iter().for_each(|partition| retain(self, partition, expires, now));
        }
        for which in tasks.checkpoints {
            self.checkpoint(place, which);
        }
    }

    pub(crate) fn checkpoint(&self, place: usize, which: Checkpoint) {
        self.directories[place].checkpoint(&self.env, &self.table, which);
    }

    /// Retries opening the logs that failed to open.
    fn retry_refused(&self, place: usize) {
        if !self.directories[place].has_refused.swap(false, Ordering::AcqRel) {
            return;
        }
        for (topic, partition) in self.table.by_topic() {
            if partition.directory().place == place && partition.status().phase == Phase::Refused {
                self.folders.queue_open(&partition, topic);
            }
        }
    }
}

impl Partition {
    /// Returns whether retention and compaction may remove records. A user may have changed settings that are outdated,
    /// so read the settings only after this.
    pub(crate) fn may_remove(&self, view: &ClusterView, now: Instant) -> bool {
        view.is_current(now) || Some(NEARLY_FULL_PERCENT) <= self.directory().used_percent()
    }
}

/// Expires producers, with ever shorter idle times while too many remain. `expire` returns the number that remain.
fn expire_producers(mut expire: impl FnMut(Option<Duration>) -> usize) {
    let mut left = expire(None);
    for silence in EARLY_EXPIRATIONS {
        if left <= PRODUCERS_MAX {
            return;
        }
        tracing::warn!(producers = left, "too many producer ids: expiring those that were silent for {silence:?}");
        left = expire(Some(silence));
    }
}

/// Applies retention to a log. Without `expires`, only the size limit applies. Offloaded records need current metadata.
fn retain(replicas: &Replicas, partition: &Partition, expires: bool, now: Now) {
    let view = &replicas.env.view;
    let Some((retained, has_deleted_files)) = partition.trim(|log| {
        let may_remove = partition.may_remove(view, replicas.env.now().instant);
        let is_current = may_remove && view.is_registered(&view.image());
        partition.apply_settings(log);
        if !may_remove {
            // Segments before the log start still go.
            log.set_settings(Arc::new(LogSettings { cleanup_deletes: false, ..log.settings().clone() }));
        }
        let dropped = if is_current && partition.remote.is_none() { partition.drop_false_offloaded(log) } else { Ok(()) };
        // The turns of tiered storage do this too, but a store that hangs holds them up.
        let expired = if is_current { partition.retain_offloaded(log, expires.then_some(now.wall), false) } else { Ok(()) };
        if partition.remote.is_none() && (log.has_offloaded() || partition.settings.load().tiering.is_enabled) {
            tracing::error!(partition = %partition.name, "remote.log.storage.system.enable: must be true while a topic uses tiered storage (got false)");
        }
        let rolled = log.roll_if_emptied(now);
        let retained = dropped.and(expired).and(rolled).and(log.retain(expires, now));
        partition.apply_settings(log);
        log.rest();
        (retained, log.has_deleted_files())
    }) else {
        return;
    };
    if has_deleted_files {
        unlink(partition, now);
    }
    match retained {
        Ok(0) => {}
        Ok(removed) => {
            partition.refresh();
            tracing::info!(partition = %partition.name, segments = removed, "removed old segments");
        }
        Err(error) => {
            partition.refresh(); // some may have been removed
            tracing::error!(partition = %partition.name, "remove old segments: {error}");
            partition.directory().health.on_refusal(&error);
        }
    }
}

/// Unlinks the files of removed segments whose delay has passed, and returns for the others. After an error, the next
/// retention check tries again.
fn unlink(partition: &Partition, now: Now) {
    let outcome = partition.with_log(|log| log.begin_removal(now)).flatten().map(SegmentRemoval::run);
    let has_more = partition.with_log(|log| {
        outcome.map_or(Ok(()), |outcome| log.finish_removal(outcome)).map(|()| log.has_deleted_files())
    });
    match has_more {
        Some(Ok(true)) => partition.schedule(Chore::Unlink),
        Some(Ok(false)) | None => {}
        Some(Err(error)) => {
            tracing::error!(partition = %partition.name, "remove old segments: {error}");
            partition.directory().health.on_refusal(&error);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn producers_expire_early_only_as_far_as_their_number_demands() {
        let silences = |per_second: u64| {
            let mut asked = Vec::new();
            expire_producers(|early| {
                asked.extend(early.map(|silence| silence.as_secs()));
                (early.map_or(24 * 3600, |silence| silence.as_secs()) * per_second) as usize
            });
            asked
        };
        assert_eq!([10, 100, 1000].map(silences), [vec![], vec![14_400, 3600], vec![14_400, 3600, 900]]);
    }
}
