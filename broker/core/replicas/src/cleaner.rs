//! The log cleaner: finds the compacted logs that are due and runs passes over them, the dirtiest first.
//!
//! The maintenance task of each log directory surveys its logs every `log.cleaner.backoff.ms`. A pass is a task that submits
//! short steps to a disk thread, and sleeps between them if the cleaner is throttled. Settings are read when they are
//! used, so a change applies to the next pass, and a change of the throttle applies immediately. The pass itself is in
//! [`ottla_commit_log::compaction`].

mod schedule;

use std::sync::Arc;

use ottla_commit_log::{Checkpoint, Compaction, CompactionError, CompactionLimits, CompactionProgress};
use ottla_config::BrokerConfig;
use ottla_config::memory::Part;
use ottla_vocabulary::{Duration, Now, Timestamp};
use ottla_waiting::{Lock, Work, ranks};

pub use self::schedule::CleanerMetrics;
use self::schedule::Schedule;
use crate::directory::Directory;
use crate::env::Env;
use crate::partition::{Partition, Phase};
use crate::relocations::Relocations;
use crate::table::Table;

/// How long a log is skipped after a transient error, such as a full disk.
const PARKED_BRIEFLY: Duration = Duration::from_secs(60);
/// How long a log is skipped after any other error. Kafka waits for a restart, but a corrupt batch may expire sooner.
const PARKED: Duration = Duration::from_secs(60 * 60);
/// How soon a throttled pass notices a new rate or the deletion of its partition.
const THROTTLE_SLICE: Duration = Duration::from_secs(1);

/// The log cleaner of a broker.
pub(crate) struct Cleaner {
    env: Arc<Env>,
    table: Arc<Table>,
    relocations: Arc<Relocations>,
    schedule: Lock<Schedule>,
}

/// Finding the logs that are due.
impl Cleaner {
    pub(crate) fn new(env: &Arc<Env>, table: &Arc<Table>, relocations: Arc<Relocations>) -> Arc<Cleaner> {
        let schedule = Lock::new(ranks::TABLE, Schedule::default());
        Arc::new(Cleaner { env: Arc::clone(env), table: Arc::clone(table), relocations, schedule })
    }

    pub(crate) fn metrics(&self, directories: &[Arc<Directory>]) -> CleanerMetrics {
        let directories = directories.iter().filter(|directory| directory.keeps_partitions);
        let paths = directories.map(|directory| (directory.place, directory.path.display().to_string()));
        self.schedule.with(|schedule| schedule.measure(paths, self.env.now().instant))
    }

    /// Measures the backlogs of a directory's logs and starts the passes that are due. May block on the disk.
    pub(crate) fn survey(self: &Arc<Self>, directory: &Directory) {
        let mut surveyed = self.table.writable(directory);
        surveyed.retain(|partition| partition.settings.load().log.compaction.is_some());
        self.schedule.with(|schedule| schedule.keep_only(directory.place, &surveyed, self.env.now().instant));
        for partition in &surveyed {
            self.survey_one(partition);
        }
        self.dispatch();
    }

    fn survey_one(&self, partition: &Arc<Partition>) {
        let now = self.env.now();
        match partition.compaction_backlog(self.trusted_wall(now), now) {
            Ok(backlog) => self.schedule.with(|schedule| schedule.on_surveyed(partition, backlog)),
            Err(error) => self.park(partition, &error.into()),
        }
    }

    /// Starts passes until `log.cleaner.threads` are running or no log is due.
    fn dispatch(self: &Arc<Self>) {
        let (passes_max, now) = (self.env.view.config().log.cleaner_threads as usize, self.env.now().instant);
        while let Some(partition) = self.schedule.with(|schedule| schedule.claim_next(passes_max, now)) {
            self.env.spawn(Arc::clone(self).compact(partition));
        }
    }

    fn trusted_wall(&self, now: Now) -> Option<Timestamp> {
        self.env.wall_clock.is_trusted(now).then_some(now.wall)
    }

    fn park(&self, partition: &Arc<Partition>, error: &CompactionError) {
        let time = match error {
            CompactionError::Storage(error) => {
                partition.directory().health.on_refusal(error);
                if error.may_be_transient() { PARKED_BRIEFLY } else { PARKED }
            }
            CompactionError::NoRoom { .. } => PARKED_BRIEFLY,
            CompactionError::Interrupted | CompactionError::Batch { .. } => PARKED,
        };
        let (until, seconds) = (self.env.now().instant + time, time.as_secs());
        tracing::error!(partition = %partition.name, "compact the log: {error}; trying again in {seconds} s");
        self.schedule.with(|schedule| schedule.park(partition, until));
    }
}

/// Running a pass.
impl Cleaner {
    /// Runs one pass over a claimed log, then starts the next pass.
    async fn compact(self: Arc<Self>, partition: Arc<Partition>) {
        let began = self.env.now().instant;
        let outcome = self.run_pass(&partition).await;
        self.env.disks.clone().queue(partition.disk(), Work::Upkeep, move || {
            match outcome {
                Ok(progress) => {
                    let time = self.env.now().instant.since(began);
                    let (read, written, millis) = (progress.read_bytes, progress.written_bytes, time.as_millis());
                    tracing::info!(partition = %partition.name, bytes_read = read, bytes = written, millis, "compacted the log");
                    partition.directory().checkpoint(&self.env, &self.table, Checkpoint::Cleaned);
                    self.schedule.with(|schedule| schedule.on_compacted(progress, time));
                    // A pass that filled its offset map has left part of the backlog.
                    self.survey_one(&partition);
                }
                Err(error) => {
                    self.schedule.with(|schedule| schedule.postpone(&partition.name));
                    if error != CompactionError::Interrupted {
                        self.park(&partition, &error);
                    }
                }
            }
            self.schedule.with(|schedule| schedule.release(&partition.name));
            self.dispatch();
        });
    }

    async fn run_pass(self: &Arc<Self>, partition: &Arc<Partition>) -> Result<CompactionProgress, CompactionError> {
        let this = Arc::clone(self);
        let of = Arc::clone(partition);
        let limits = limits(&self.env.view.config(), self.env.view.usage(Part::Compaction).budget());
        let mut pass =
            self.env.disks.later(partition.disk(), Work::Upkeep, move || this.begin_pass(&of, limits)).await?;
        let mut charged = 0;
        let mut memory = self.env.view.usage(Part::Compaction).charge(0);
        loop {
            let (of, env) = (Arc::clone(partition), Arc::clone(&self.env));
            let lag_max = self.env.view.config().replication.lag_max;
            let now = self.env.now().instant;
            // The last step frees the map and any discarded output, so that also happens on the disk thread.
            let step = move || {
                let free_bytes = env.volume(&of.directory().path).map(|(_, free)| free);
                of.compact(&mut pass, free_bytes, lag_max, now)
                    .map(|has_more| (pass.progress(), has_more.then_some(pass)))
            };
            let (progress, unfinished) = self.env.disks.later(partition.disk(), Work::Compact, step).await?;
            let Some(unfinished) = unfinished else { return Ok(progress) };
            pass = unfinished;
            memory.resize(pass.memory_bytes());
            let bytes = progress.mapped_bytes + progress.read_bytes + progress.written_bytes;
            self.throttle_pass(partition, bytes - std::mem::replace(&mut charged, bytes)).await;
        }
    }

    /// Begins a pass. Runs on the maintenance thread like every checkpoint, so that no checkpoint with older recovery points
    /// follows.
    fn begin_pass(&self, partition: &Partition, limits: CompactionLimits) -> Result<Box<Compaction>, CompactionError> {
        // A copy in another directory would miss tombstones that expire before it gets to them. A move that begins later
        // reads on this thread too, and interrupts the pass.
        let is_it = |key: &(_, _)| self.table.get(*key).is_some_and(|moving| moving.name == partition.name);
        if self.relocations.copying().iter().any(is_it) {
            return Err(CompactionError::Interrupted);
        }
        if !partition.may_remove(&self.env.view, self.env.now().instant) {
            return Err(CompactionError::Interrupted);
        }
        let (directory, wall) = (partition.directory(), self.trusted_wall(self.env.now()));
        let end = partition.with_log(|log| log.compaction_backlog(wall)).ok_or(CompactionError::Interrupted)??.end;
        if directory.checkpointed(&partition.name).recovery_point < end {
            directory.checkpoint(&self.env, &self.table, Checkpoint::All);
        }
        partition.begin_compaction(limits, wall)?.map(Box::new).ok_or(CompactionError::Interrupted)
    }

    /// Waits until all passes together are within `log.cleaner.io.max.bytes.per.second`.
    async fn throttle_pass(&self, partition: &Partition, mut bytes: u64) {
        while partition.status().phase == Phase::Open {
            let (rate, now) = (self.env.view.config().log.cleaner_bytes_per_second_max, self.env.now().instant);
            let wait = self.schedule.with(|schedule| schedule.charge(std::mem::take(&mut bytes), rate, now));
            if wait.is_zero() {
                return;
            }
            self.env.disks.sleep(wait.min(THROTTLE_SLICE)).await;
        }
    }
}

/// Returns one pass's share of the cleaner's memory.
fn limits(config: &BrokerConfig, budget: u64) -> CompactionLimits {
    let passes = config.log.cleaner_threads.max(1);
    CompactionLimits {
        map_bytes: budget / u64::from(passes),
        load_factor: config.log.cleaner_load_factor,
        buffer_bytes: (config.log.cleaner_io_bytes / passes / 2) as usize,
    }
}
