//! Moves replicas between the log directories of this broker (AlterReplicaLogDirs, KIP-113).
//!
//! A replica stays in service where it is while a copy of it grows in the other directory; [`crate::partition`] puts the copy in
//! its place. A move that a stop interrupts begins anew at the next start. One that a disk refuses is given up.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use ottla_commit_log::layout::{future_folder, partition_of_future};
use ottla_commit_log::{Files, LogCopy};
use ottla_vocabulary::{Duration, Offset, PartitionIndex, TopicId, TopicPartition, Uuid};
use ottla_waiting::{Watched, Work, before};
use ottla_wire::ErrorCode;

use crate::broker::Broker;
use crate::node::Node;
use crate::partition::{Lacking, NotRelocated, Partition, end_of, follow};
use crate::ranks;

/// How many bytes are copied at once. Requests for the same disks wait that long at the most.
const PIECE_BYTES: u32 = 1 << 20;

/// How little a copy may lack to take the place of the replica. Nobody can write while this is copied.
const REST_BYTES: usize = 64 << 10;

/// How often a move that is throttled looks whether it may go on.
const THROTTLED: Duration = Duration::from_millis(100);

type Key = (TopicId, PartitionIndex);

/// The replicas that move.
#[derive(Debug)]
pub(crate) struct Relocations(Watched<Moving>);

#[derive(Debug, Default)]
struct Moving {
    wanted: BTreeMap<Key, Relocation>,
    /// Those that have a task. It ends some time after the move is no longer wanted.
    tasks: BTreeSet<Key>,
    is_closing: bool,
}

/// A replica on its way to another directory.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Relocation {
    /// The number of the directory.
    pub(crate) to: usize,
    /// Where the copy ends.
    pub(crate) end: Offset,
    /// Bytes of the copy.
    pub(crate) bytes: u64,
}

/// What the task of a move does next.
enum Next {
    Copy {
        to: usize,
    },
    GiveUp,
    /// The broker stops. What was copied stays, and tells the next start of the move.
    Stop,
}

impl Relocations {
    pub(crate) const fn new() -> Relocations {
        let moving = Moving { wanted: BTreeMap::new(), tasks: BTreeSet::new(), is_closing: false };
        Relocations(Watched::new(ranks::STANDING, moving, Offset::ZERO))
    }

    /// All moves that are under way.
    pub(crate) fn all(&self) -> Vec<(Key, Relocation)> {
        self.0.look(|moving| moving.wanted.iter().map(|(key, relocation)| (*key, *relocation)).collect())
    }

    /// Returns the replicas that may have a copy, including those whose move was given up just now and could be wanted again.
    pub(crate) fn copying(&self) -> Vec<Key> {
        self.0.look(|moving| moving.tasks.iter().copied().collect())
    }

    /// Ends all moves, and waits until no file is touched for them.
    pub(crate) async fn stop(&self) {
        drop(self.0.turn(|moving| moving.is_closing = true).1);
        self.0.until(Offset::ZERO, |moving, _| moving.tasks.is_empty().then_some(())).await;
    }

    /// Gives up the move of a replica, if there is one.
    pub(crate) fn give_up(&self, key: Key) {
        if self.0.look(|moving| moving.wanted.contains_key(&key)) {
            drop(self.0.turn(|moving| moving.wanted.remove(&key)).1);
        }
    }

    /// Wants a replica to lie in a directory. Returns whether a task must begin for that.
    fn want(&self, key: Key, from: usize, to: usize) -> bool {
        let (begins, woken) = self.0.turn(|moving| {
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

    /// Returns what to do next for a replica. Its task ends unless that is to copy.
    fn next(&self, key: Key) -> Next {
        let (next, woken) = self.0.turn(|moving| {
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
        self.0.update(|moving| {
            if moving.wanted.get(&key).is_some_and(|relocation| relocation.to == to) {
                moving.wanted.remove(&key);
            }
        });
    }

    fn on_copied(&self, key: Key, end: Offset, bytes: u64) {
        self.0.update(|moving| {
            if let Some(relocation) = moving.wanted.get_mut(&key) {
                (relocation.end, relocation.bytes) = (end, bytes);
            }
        });
    }
}

impl<F: Files> Node<F> {
    /// Lets this broker's replica of a partition move to another log directory. Returns at once.
    ///
    /// # Errors
    /// Kafka's code: the directory is unknown, offline or cordoned, or there is no replica. One that is made later will lie in that
    /// directory.
    pub fn relocate(&self, name: &TopicPartition, path: &str) -> Result<(), ErrorCode> {
        self.broker.relocate(name, Path::new(path))
    }
}

impl<F: Files> Broker<F> {
    fn relocate(self: &Arc<Self>, name: &TopicPartition, path: &Path) -> Result<(), ErrorCode> {
        let is_name_cut = partition_of_future(&future_folder(name, Uuid::ONE)).as_ref() != Some(name);
        if is_name_cut {
            return Err(ErrorCode::InvalidTopicException);
        }
        let mut directories = self.replicas.directories.iter().filter(|directory| directory.keeps_partitions);
        let to = directories.find(|directory| directory.path == path).ok_or(ErrorCode::LogDirNotFound)?;
        if to.health.failure().is_some() {
            return Err(ErrorCode::KafkaStorageError);
        }
        if to.is_cordoned(&self.config.load()) {
            return Err(ErrorCode::InvalidReplicaAssignment);
        }
        let image = self.image.load();
        let topic = image.topics.by_text(name.topic.as_str()).filter(|topic| topic.partition(name.partition).is_some());
        let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let Ok(partition) = self.replicas.get(topic.id, name.partition) else {
            self.replicas.prefer(name.clone(), to.place);
            return Err(ErrorCode::ReplicaNotAvailable);
        };
        if partition.directory().health.failure().is_some() {
            return Err(ErrorCode::KafkaStorageError);
        }
        self.begin_relocation((topic.id, name.partition), partition, to.place);
        Ok(())
    }

    fn begin_relocation(self: &Arc<Self>, key: Key, partition: Arc<Partition<F>>, to: usize) {
        if self.replicas.relocations.want(key, partition.directory().place, to) {
            self.disks.runtime().spawn(Box::pin(Arc::clone(self).keep_relocating(key, partition)));
        }
    }

    /// Begins the moves anew that the last stop interrupted.
    pub(crate) fn resume_relocations(self: &Arc<Self>) {
        let partitions = self.replicas.by_topic();
        for place in self.replicas.opened_directories() {
            let begun = self.replicas.directories[place].files.with(|files| {
                let others = files.iter().flat_map(|files| files.others());
                let begun = others.filter_map(|(folder, _)| Some((folder.clone(), partition_of_future(folder)?)));
                begun.collect::<Vec<_>>()
            });
            for (folder, name) in begun {
                self.replicas.remove_soon(place, folder);
                if let Some((topic, partition)) = partitions.iter().find(|(_, partition)| partition.name == name) {
                    self.begin_relocation((*topic, name.partition), Arc::clone(partition), place);
                }
            }
        }
    }

    /// Moves a replica to where it is wanted, which may change meanwhile.
    async fn keep_relocating(self: Arc<Self>, key: Key, partition: Arc<Partition<F>>) {
        let relocations = &self.replicas.relocations;
        let mut copy: Option<(usize, LogCopy<F>)> = None;
        loop {
            let to = match relocations.next(key) {
                Next::Copy { to } => Some(to),
                Next::GiveUp => None,
                Next::Stop => return,
            };
            if let Some((place, stale)) = copy.take_if(|(place, _)| Some(*place) != to) {
                self.replicas.remove_soon(place, stale.folder());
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
                    relocations.on_copied(key, more.log.log_end(), more.log.bytes());
                    copy = Some((to, more));
                    self.throttle_relocation(key, to).await;
                }
                Ok(None) => {
                    relocations.end(key, to);
                    let image = self.image.load();
                    if let Some(described) = image.topics.partition(key.0, key.1) {
                        self.check_assigned(&image, key.0, &partition, described);
                    }
                }
                // The partition was deleted.
                Err(NotRelocated::Closed) => {
                    folder.into_iter().for_each(|folder| self.replicas.remove_soon(to, folder));
                    relocations.give_up(key);
                }
                Err(error) => {
                    let directory = self.replicas.directories[to].path.display();
                    tracing::error!(partition = %partition.name, "the replica does not move to {directory}: {error}");
                    if let Some(refusal) = error.refusal() {
                        self.replicas.on_refusal(refusal);
                    }
                    folder.into_iter().for_each(|folder| self.replicas.remove_soon(to, folder));
                    relocations.end(key, to);
                }
            }
        }
    }

    async fn begin_copy(
        &self,
        topic: TopicId,
        partition: &Arc<Partition<F>>,
        to: usize,
    ) -> Result<LogCopy<F>, NotRelocated> {
        partition.opened().await;
        let (to, partition, unique) = (self.replicas.directory(to), Arc::clone(partition), self.replicas.unique());
        let (disk, now) = (to.disk, self.disks.runtime().now());
        let begin = move || {
            let settings = Arc::clone(&partition.settings.load().log);
            let begun = to.files.with(|files| {
                files.as_ref().map(|files| files.begin_copy(&partition.name, topic, settings, unique, now))
            });
            Ok(begun.ok_or(NotRelocated::Closed)??)
        };
        self.disks.later(disk, Work::Upkeep, begin).await
    }

    /// Copies the next piece. If the copy lacks little after that, it takes the place of the replica, and `None` is returned.
    async fn copy_piece(
        self: &Arc<Self>,
        partition: &Arc<Partition<F>>,
        to: usize,
        mut copy: LogCopy<F>,
    ) -> Result<Option<LogCopy<F>>, NotRelocated> {
        let (reading, end) = (Arc::clone(partition), end_of(&copy.log));
        let bytes_max = PIECE_BYTES.min(copy.log.settings().segment_bytes);
        let lacking = self.disks.later(partition.disk(), Work::Upkeep, move || reading.lacking(end, bytes_max)).await?;
        let lacks_little = match &lacking {
            Lacking::Nothing => true,
            Lacking::Records(records) => records.len() < REST_BYTES,
            Lacking::Cut(..) | Lacking::Start(_) => false,
        };
        let (this, partition, to) = (Arc::clone(self), Arc::clone(partition), self.replicas.directory(to));
        let disk = to.disk;
        let work = move || {
            let now = this.disks.runtime().now();
            follow(&mut copy, &lacking, now)?;
            if let Lacking::Records(records) = &lacking {
                this.replicas.throttles.relocation.on_copied(records.len() as u64, now.instant);
            }
            if !lacks_little {
                return Ok(Some(copy));
            }
            // Before the replica is locked, because a sync can take long.
            copy.log.flush()?;
            let from = partition.directory().place;
            let replaced = partition.relocate(copy, &to, this.replicas.unique(), now)?;
            tracing::info!(partition = %partition.name, directory = %to.path.display(), "the replica has moved");
            this.replicas.remove_soon(from, replaced.folder);
            if let Err(refusal) = replaced.synced {
                this.replicas.on_refusal(&refusal);
            }
            Ok(None)
        };
        self.disks.later(disk, Work::Upkeep, work).await
    }

    /// Waits until more may be copied, or the move is wanted no longer.
    async fn throttle_relocation(&self, key: Key, to: usize) {
        while self.replicas.throttles.relocation.is_exceeded(self.disks.runtime().now().instant) {
            let ends = |moving: &mut Moving, _| {
                let is_wanted = moving.wanted.get(&key).is_some_and(|relocation| relocation.to == to);
                (moving.is_closing || !is_wanted).then_some(())
            };
            let ends = self.replicas.relocations.0.until(Offset::ZERO, ends);
            if before(self.disks.sleep(THROTTLED), ends).await.is_some() {
                return;
            }
        }
    }
}
