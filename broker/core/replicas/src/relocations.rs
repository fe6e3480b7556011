//! Moves replicas between the log directories of this broker (AlterReplicaLogDirs, KIP-113).
//!
//! A replica stays in service while a copy grows in the target directory; [`crate::partition`] then swaps the copy in.
//! A move that is interrupted by a stop restarts at the next start. One that hits an I/O error is abandoned.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ottla_commit_log::layout::partition_of_future;
use ottla_commit_log::{FileError, LogCopy};
use ottla_vocabulary::{Duration, Offset, PartitionIndex, TopicId};
use ottla_waiting::{Watched, Work, before, ranks};

use crate::assign::Assignments;
use crate::directory::Directories;
use crate::env::Env;
use crate::partition::{Lacking, NotRelocated, Partition, end_of, follow};
use crate::table::Table;
use crate::throttle::Throttle;

/// The size of one copy step, which bounds the delay for other requests on the same disks.
const PIECE_BYTES: u32 = 1 << 20;

/// A copy replaces the replica once it lacks less than this. Writes are blocked while the remainder is copied.
const REMAINDER_BYTES: usize = 64 << 10;

/// How often a throttled move checks whether its rate was raised.
const THROTTLED: Duration = Duration::from_millis(100);

type Key = (TopicId, PartitionIndex);

/// The relocations in progress.
pub struct Relocations {
    env: Arc<Env>,
    directories: Directories,
    table: Arc<Table>,
    assignments: Arc<Assignments>,
    /// Limits the bytes that are copied.
    pub(crate) throttle: Throttle,
    moving: Watched<Moving>,
}

#[derive(Debug, Default)]
struct Moving {
    wanted: BTreeMap<Key, Relocation>,
    /// The replicas that have a task. A task ends some time after its move is cancelled.
    tasks: BTreeSet<Key>,
    is_closing: bool,
}

/// The progress of one relocation.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Relocation {
    /// The index of the target directory.
    pub(crate) to: usize,
    /// The end offset of the copy.
    pub(crate) end: Offset,
    /// The size of the copy.
    pub(crate) bytes: u64,
}

/// The next step of a relocation task.
enum Next {
    Copy {
        to: usize,
    },
    GiveUp,
    /// The broker is stopping. The copy stays on disk, so the next start knows about the move.
    Stop,
}

impl Relocations {
    pub(crate) fn new(
        env: &Arc<Env>,
        directories: &Directories,
        table: &Arc<Table>,
        assignments: &Arc<Assignments>,
    ) -> Arc<Relocations> {
        Arc::new(Relocations {
            env: Arc::clone(env),
            directories: Arc::clone(directories),
            table: Arc::clone(table),
            assignments: Arc::clone(assignments),
            throttle: Throttle::default(),
            moving: Watched::new(ranks::PUBLISHED_STATE, Moving::default(), Offset::ZERO),
        })
    }

    /// Returns all moves in progress.
    pub(crate) fn all(&self) -> Vec<(Key, Relocation)> {
        self.moving.read(|moving| moving.wanted.iter().map(|(key, relocation)| (*key, *relocation)).collect())
    }

    /// Returns the replicas that may have a copy, including those whose move was just cancelled and could be requested
    /// again.
    pub(crate) fn copying(&self) -> Vec<Key> {
        self.moving.read(|moving| moving.tasks.iter().copied().collect())
    }

    /// Stops all moves, and waits until they no longer touch any file.
    pub(crate) async fn stop(&self) {
        drop(self.moving.update_and_wake(|moving| moving.is_closing = true).1);
        self.moving.until(Offset::ZERO, |moving, _| moving.tasks.is_empty().then_some(())).await;
    }

    /// Cancels the move of a replica, if there is one.
    pub(crate) fn give_up(&self, key: Key) {
        if self.moving.read(|moving| moving.wanted.contains_key(&key)) {
            drop(self.moving.update_and_wake(|moving| moving.wanted.remove(&key)).1);
        }
    }

    /// Sets the target directory of a replica. Returns whether a task must be started.
    fn want(&self, key: Key, from: usize, to: usize) -> bool {
        let (begins, woken) = self.moving.update_and_wake(|moving| {
            if from == to {
                moving.wanted.remove(&key);
                return false;
            }
            if moving.wanted.get(&key).is_none_or(|known| known.to != to) {
                moving.wanted.insert(key, Relocation { to, end: Offset::ZERO, bytes: 0 });
            }
            !moving.is_closing && moving.tasks.insert(key)
        });
        drop(woken);
        begins
    }

    /// Returns the next step for a replica. Any step other than copying ends its task.
    fn next(&self, key: Key) -> Next {
        let (next, woken) = self.moving.update_and_wake(|moving| {
            let next = match moving.wanted.get(&key) {
                _ if moving.is_closing => Next::Stop,
                Some(relocation) => return Next::Copy { to: relocation.to },
                None => Next::GiveUp,
            };
            moving.tasks.remove(&key);
            next
        });
        drop(woken);
        next
    }

    fn end(&self, key: Key, to: usize) {
        self.moving.update(|moving| {
            if moving.wanted.get(&key).is_some_and(|relocation| relocation.to == to) {
                moving.wanted.remove(&key);
            }
        });
    }

    fn on_copied(&self, key: Key, end: Offset, bytes: u64) {
        self.moving.update(|moving| {
            if let Some(relocation) = moving.wanted.get_mut(&key) {
                (relocation.end, relocation.bytes) = (end, bytes);
            }
        });
    }

    /// Starts moving a replica to a directory, or changes the target of its move.
    pub(crate) fn begin(self: &Arc<Self>, key: Key, partition: Arc<Partition>, to: usize) {
        if self.want(key, partition.directory().place, to) {
            self.env.spawn(Arc::clone(self).keep_relocating(key, partition));
        }
    }

    /// Restarts the moves that the last stop interrupted.
    pub fn resume(self: &Arc<Self>) {
        let partitions = self.table.by_topic();
        for directory in self.directories.iter().filter(|directory| directory.id.is_some()) {
            let begun = directory.files.with(|files| {
                let others = files.iter().flat_map(|files| files.others());
                let begun = others.filter_map(|(folder, _)| Some((folder.clone(), partition_of_future(folder)?)));
                begun.collect::<Vec<_>>()
            });
            for (folder, name) in begun {
                directory.queue_removal(&self.env, folder);
                if let Some((topic, partition)) = partitions.iter().find(|(_, partition)| partition.name == name) {
                    self.begin((*topic, name.partition), Arc::clone(partition), directory.place);
                }
            }
        }
    }

    /// Moves a replica to its target directory, which may change meanwhile.
    async fn keep_relocating(self: Arc<Self>, key: Key, partition: Arc<Partition>) {
        let mut copy: Option<(usize, LogCopy)> = None;
        loop {
            let to = match self.next(key) {
                Next::Copy { to } => Some(to),
                Next::GiveUp => None,
                Next::Stop => return,
            };
            if let Some((place, stale)) = copy.take_if(|(place, _)| Some(*place) != to) {
                self.directories[place].queue_removal(&self.env, stale.folder());
            }
            let Some(to) = to else { return };
            let begun = match copy.take() {
                Some((_, copy)) => Ok(copy),
                None => self.begin_copy(key.0, &partition, to).await,
            };
            let folder = begun.as_ref().map(LogCopy::folder).ok();
            let copied = match begun {
                Ok(copy) => self.copy_piece(&partition, to, copy).await,
                Err(error) => Err(error),
            };
            match copied {
                Ok(Some(more)) => {
                    self.on_copied(key, more.log.log_end(), more.log.bytes());
                    copy = Some((to, more));
                    self.pace(key, to).await;
                }
                Ok(None) => {
                    self.end(key, to);
                    let image = self.env.view.image();
                    if let Some(described) = image.topics.partition(key.0, key.1) {
                        self.assignments.check(&image, key.0, &partition, described);
                    }
                }
                // The partition was deleted.
                Err(NotRelocated::Closed) => {
                    folder.into_iter().for_each(|folder| self.directories[to].queue_removal(&self.env, folder));
                    self.give_up(key);
                }
                Err(error) => {
                    let directory = self.directories[to].path.display();
                    tracing::error!(partition = %partition.name, "cannot move the replica to {directory}: {error}");
                    if let Some(refusal) = error.refusal() {
                        self.on_refusal(refusal);
                    }
                    folder.into_iter().for_each(|folder| self.directories[to].queue_removal(&self.env, folder));
                    self.end(key, to);
                }
            }
        }
    }

    async fn begin_copy(&self, topic: TopicId, partition: &Arc<Partition>, to: usize) -> Result<LogCopy, NotRelocated> {
        partition.opened().await;
        let (to, partition, unique) =
            (Arc::clone(&self.directories[to]), Arc::clone(partition), self.env.entropy.uuid());
        let (disk, now) = (to.disk, self.env.now());
        let begin = move || {
            let settings = Arc::clone(&partition.settings.load().log);
            let begun = to.files.with(|files| {
                files.as_ref().map(|files| files.begin_copy(&partition.name, topic, settings, unique, now))
            });
            Ok(begun.ok_or(NotRelocated::Closed)??)
        };
        self.env.disks.later(disk, Work::Upkeep, begin).await
    }

    /// Copies the next chunk. If little remains after that, swaps the copy in and returns `None`.
    async fn copy_piece(
        self: &Arc<Self>,
        partition: &Arc<Partition>,
        to: usize,
        mut copy: LogCopy,
    ) -> Result<Option<LogCopy>, NotRelocated> {
        let (reading, end) = (Arc::clone(partition), end_of(&copy.log));
        let bytes_max = PIECE_BYTES.min(copy.log.settings().segment_bytes);
        let source_end = partition.status().log_end;
        let producer_count = copy.log.producers().producers().len();
        let read = move || (reading.lacking(end, bytes_max), reading.producers_for_copy(producer_count));
        let (lacking, producers) = self.env.disks.later(partition.disk(), Work::Upkeep, read).await;
        let lacking = lacking?;
        let lacks_little = match &lacking {
            Lacking::Nothing => true,
            Lacking::Records(records) => records.len() < REMAINDER_BYTES,
            Lacking::Cut(..) | Lacking::Start(_) => false,
        };
        let (this, partition, to) = (Arc::clone(self), Arc::clone(partition), Arc::clone(&self.directories[to]));
        let disk = to.disk;
        let work = move || {
            let now = this.env.now();
            follow(&mut copy, &lacking, now)?;
            if let Some(producers) = &producers {
                copy.log.forget_producers_except(producers);
            }
            if let Lacking::Records(records) = &lacking {
                this.throttle.on_copied(records.len() as u64, now.instant);
            }
            // A piece is also short at the end of a segment, or before a large batch.
            let is_cut_short = matches!(lacking, Lacking::Records(_)) && copy.log.log_end() < source_end;
            if !lacks_little || is_cut_short {
                return Ok(Some(copy));
            }
            // Sync before the replica is locked, because it can take long.
            copy.log.flush()?;
            let from = partition.directory().place;
            let replaced = partition.relocate(copy, &to, this.env.entropy.uuid(), now)?;
            tracing::info!(partition = %partition.name, directory = %to.path.display(), "the replica has moved");
            this.directories[from].queue_removal(&this.env, replaced.folder);
            if let Err(refusal) = replaced.synced {
                this.on_refusal(&refusal);
            }
            Ok(None)
        };
        self.env.disks.later(disk, Work::Upkeep, work).await
    }

    /// Reports an I/O error to the directory in which it occurred.
    fn on_refusal(&self, error: &FileError) {
        if let Some(directory) = self.directories.iter().find(|directory| error.path.starts_with(&directory.path)) {
            directory.health.on_refusal(error);
        }
    }

    /// Waits until the throttle allows more copying, or the move is cancelled.
    async fn pace(&self, key: Key, to: usize) {
        while let Some(pause) = self.throttle.pause(self.env.now().instant) {
            let ends = |moving: &mut Moving, _| {
                let is_wanted = moving.wanted.get(&key).is_some_and(|relocation| relocation.to == to);
                (moving.is_closing || !is_wanted).then_some(())
            };
            let ends = self.moving.until(Offset::ZERO, ends);
            if before(self.env.disks.sleep(pause.min(THROTTLED)), ends).await.is_some() {
                return;
            }
        }
    }
}
