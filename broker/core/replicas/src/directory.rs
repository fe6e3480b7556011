//! A log directory of the running node. Its partitions share its disk, its health and its checkpoint files.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicI8, AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use ottla_commit_log::{
    Checkpoint, Checkpointed, FileOperation, Files, FolderRemoval, LogDirectory, RecoveryPoints, Tails,
};
use ottla_config::BrokerConfig;
use ottla_vocabulary::{Duration, TopicPartition, Uuid};
use ottla_waiting::{Disk, Disks, Lock, Team, Timer, Usage, Work, ranks};
use parking_lot::Mutex;

use crate::agenda::{Agenda, Chore};
use crate::directory_health::DirectoryHealth;
use crate::env::Env;
use crate::group_commit::GroupCommit;
use crate::partition::Partition;
use crate::producer_budget::ProducerBudget;
use crate::table::Table;
use crate::trash::Inventory;

/// How long startup waits for a disk that makes no progress. Listing a large directory or recovering one log takes
/// less, even on slow disks. A longer timeout would delay the partitions on all other disks.
pub const SILENCE_MAX: Duration = Duration::from_secs(120);

/// A configured log directory.
#[derive(Debug)]
pub struct FoundDirectory {
    /// Its path.
    pub path: PathBuf,
    /// Whether it is in `log.dirs`, as opposed to holding only the metadata log.
    pub keeps_partitions: bool,
    /// The directory, or why it could not be opened.
    pub opened: Result<LogDirectory, String>,
}

/// All log directories of a node. The position of each is its `place`.
pub(crate) type Directories = Arc<[Arc<Directory>]>;

/// A log directory.
#[derive(Debug)]
pub struct Directory {
    /// Its index among the node's directories.
    pub(crate) place: usize,
    /// Its path.
    pub path: PathBuf,
    /// Whether it is in `log.dirs`, as opposed to holding only the metadata log.
    pub keeps_partitions: bool,
    /// `None` if the directory could not be opened.
    pub id: Option<Uuid>,
    /// The disk whose threads work on it.
    pub disk: Disk,
    pub(crate) health: DirectoryHealth,
    pub(crate) agenda: Agenda,
    /// Shared by all directories.
    pub(crate) producers: Arc<ProducerBudget>,
    /// Shared by all directories.
    pub(crate) tails: Arc<Tails>,
    /// `None` if the directory could not be opened, and after the broker has stopped.
    pub(crate) files: Lock<Option<LogDirectory>>,
    pub(crate) recovery_points: Option<RecoveryPoints>,
    /// Set if the directory has a journal.
    pub(crate) group_commit: Option<Arc<GroupCommit>>,
    /// The damaged journals that nobody has removed yet.
    pub(crate) damaged_journals: Mutex<Vec<PathBuf>>,
    /// Set if the directory is in `log.dirs`, and could be opened.
    pub trash: Option<Arc<Inventory>>,
    /// The threads that open the logs found at startup.
    pub(crate) recovery: OnceLock<Arc<Team>>,
    /// The number of segments that the running recoveries have yet to scan.
    pub unscanned_segments: AtomicU64,
    /// A log has failed to open since the last retry.
    pub(crate) has_refused: AtomicBool,
    /// The usage of its volume at the last measurement; negative if that is unknown.
    pub(crate) used_percent: AtomicI8,
    /// The number of replicas in it. Counting them for each new one would take quadratic time.
    pub(crate) replica_count: AtomicI64,
    /// The number of committed offsets that its replicas have discarded since startup.
    pub discarded_committed: AtomicU64,
    /// The broker's timer of syncs, and its clock.
    pub(crate) flush_timer: Option<(Arc<Timer>, Disks)>,
}

impl Directory {
    pub(crate) fn new(
        place: usize,
        found: FoundDirectory,
        backlogs: &Arc<Usage>,
        producers: Arc<ProducerBudget>,
        tails: Arc<Tails>,
    ) -> Directory {
        let FoundDirectory { path, keeps_partitions, opened } = found;
        let (files, health) = match opened {
            Ok(files) => (Some(files), DirectoryHealth::new(&path, backlogs)),
            Err(why) => (None, DirectoryHealth::unopened(&path, why)),
        };
        Directory {
            place,
            path,
            keeps_partitions,
            id: files.as_ref().map(directory_id),
            disk: disk_of(place),
            health,
            agenda: Agenda::default(),
            producers,
            tails,
            recovery: OnceLock::new(),
            unscanned_segments: AtomicU64::new(0),
            has_refused: AtomicBool::new(false),
            used_percent: AtomicI8::new(-1),
            replica_count: AtomicI64::new(0),
            discarded_committed: AtomicU64::new(0),
            flush_timer: None,
            trash: None,
            recovery_points: files.as_ref().map(LogDirectory::recovery_points),
            group_commit: files.as_ref().and_then(LogDirectory::journal).map(GroupCommit::new),
            damaged_journals: Mutex::new(files.iter().flat_map(LogDirectory::damaged_journals).cloned().collect()),
            files: Lock::new(ranks::DIRECTORY, files),
        }
    }

    /// Returns a partition's entries in the checkpoint files. May block on the disk.
    pub(crate) fn checkpointed(&self, partition: &TopicPartition) -> Checkpointed {
        self.recovery_points.as_ref().map(|files| files.checkpointed(partition)).unwrap_or_default()
    }

    /// Writes checkpoint files, so that recovery after a crash reads only later records. Runs only on the maintenance
    /// thread, so checkpoints cannot overtake each other.
    pub(crate) fn checkpoint(&self, env: &Env, table: &Table, which: Checkpoint) {
        if self.failure().is_some() {
            return;
        }
        let work = self.files.with(|files| files.as_ref().map(|files| files.begin_checkpoint(which)));
        let Some(work) = work else { return };
        let partitions = match which {
            Checkpoint::HighWatermarks => self.listed(Chore::HighWatermark),
            _ => table.of_directory(self.place),
        };
        let positions = partitions.iter().filter_map(|one| Some((&one.name, one.with_log(|log| log.positions())?)));
        if let Err(error) = work.run(positions) {
            self.health.refusals.write(env.now().instant, |omitted_before| {
                tracing::error!(omitted_before, "checkpoint the logs: {error}");
            });
            self.health.on_refusal(&error);
        }
    }

    /// Takes its partitions that are on the agenda for a chore. Returns none if the directory has failed.
    pub(crate) fn listed(&self, chore: Chore) -> Vec<Arc<Partition>> {
        let listed = self.agenda.take(chore).into_iter().map(|(_, partition)| partition);
        listed.filter(|one| one.directory().place == self.place && self.failure().is_none()).collect()
    }

    /// Queues the removal of a folder that was renamed for deletion.
    pub(crate) fn queue_removal(self: &Arc<Self>, env: &Env, folder: String) {
        let this = Arc::clone(self);
        env.disks.queue(self.disk, Work::Upkeep, move || this.remove(folder));
    }

    /// Removes the folder of a deleted partition. If that fails, the next start tries again.
    pub(crate) fn remove(&self, folder: String) {
        let work = self.files.with(|files| files.as_ref().map(|files| files.begin_removal(vec![folder])));
        let Some(outcome) = work.map(FolderRemoval::run) else { return };
        let refused = self.files.with(|files| files.as_mut().map(|files| files.finish_removal(outcome)));
        for (_, error) in refused.unwrap_or_default() {
            tracing::error!("remove a deleted partition: {error}");
            if error.act == FileOperation::Sync {
                self.health.on_refusal(&error); // a failed removal is harmless, a failed sync is not
            }
        }
    }

    /// Runs a sync, and records its duration.
    pub(crate) fn time_sync<T>(&self, sync: impl FnOnce() -> T) -> T {
        let Some((timer, disks)) = &self.flush_timer else { return sync() };
        let began = disks.runtime().now().instant;
        let outcome = sync();
        timer.record(began, disks.runtime().now().instant);
        outcome
    }

    /// Returns why the directory has failed, if it has.
    pub fn failure(&self) -> Option<&str> {
        self.health.failure()
    }

    /// Returns the number of damaged journals that it keeps.
    pub fn damaged_journal_count(&self) -> usize {
        self.damaged_journals.lock().len()
    }

    /// Stops counting the damaged journals that an administrator has removed. May block on the disk.
    pub(crate) fn forget_removed_journals(&self, files: &dyn Files) {
        let mut kept = self.damaged_journals.lock().clone();
        kept.retain(|path| !matches!(files.facts(path), Ok(None)));
        *self.damaged_journals.lock() = kept;
    }

    /// Returns the contents of its trash, unless the directory has failed.
    pub(crate) fn usable_trash(&self) -> Option<&Arc<Inventory>> {
        self.trash.as_ref().filter(|_| self.failure().is_none())
    }

    /// Returns whether the broker has given up the directory's lock. May block on the disk.
    pub(crate) fn is_closed(&self) -> bool {
        self.files.with(|files| files.is_none())
    }

    /// Waits until the directory fails.
    pub async fn fails(&self) {
        self.health.fails().await;
    }

    /// Measures how full its volume is. May block on the disk.
    pub(crate) fn measure_use(&self, env: &Env) {
        let volume = env.volume(&self.path);
        let used = volume.and_then(|(total, free)| total.saturating_sub(free).saturating_mul(100).checked_div(total));
        self.used_percent.store(used.and_then(|used| i8::try_from(used).ok()).unwrap_or(-1), Ordering::Relaxed);
    }

    /// Returns how full its volume is, if that is known.
    pub(crate) fn used_percent(&self) -> Option<u8> {
        u8::try_from(self.used_percent.load(Ordering::Relaxed)).ok()
    }

    /// Returns whether the directory must not get new replicas.
    pub fn is_cordoned(&self, config: &BrokerConfig) -> bool {
        config.log.cordoned_dirs.iter().any(|cordoned| cordoned == "*" || Path::new(cordoned) == self.path)
    }
}

/// Returns the disk of a log directory. Disk 0 is reserved for the metadata log.
pub fn disk_of(place: usize) -> Disk {
    Disk(1 + place as u16)
}

fn directory_id(directory: &LogDirectory) -> Uuid {
    directory.meta().and_then(|meta| meta.directory_id).unwrap_or(Uuid::ZERO)
}
