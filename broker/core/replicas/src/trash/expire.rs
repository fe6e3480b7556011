//! Empties the trash: topics expire, and the oldest ones go early when the disk or the memory is short. All of this runs
//! on a directory's maintenance thread, like pins and purges, so none overtakes another.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_audit::{Action, Author, Event, Kind};
use ottla_commit_log::layout::{PartitionFolder, TRASH_NOTE, trash_folder};
use ottla_commit_log::{FileError, FileFault};
use ottla_vocabulary::{Now, TopicId};
use ottla_wire::describe_log_dirs_response::TrashedTopic;

use super::{Bin, Inventory, Note, Trash};

/// Above this use of a volume, pins and saved offsets yield too.
const NEARLY_FULL_PERCENT: u8 = 95;
/// The trash's percentage of the memory limit.
const MEMORY_PERCENT: u64 = 3;
/// Its memory without a limit, which is enough for half a million replicas.
const MEMORY_BYTES_DEFAULT: u64 = 256 << 20;

/// A topic that may be evicted. Topics are evicted in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    is_pinned: bool,
    deleted_at_ms: i64,
    id: TopicId,
    has_replicas: bool,
    has_strays: bool,
}

impl Trash {
    /// Does the work that is due in a directory. Without `expires`, the wall clock is not trusted.
    pub(crate) fn maintain(self: &Arc<Self>, place: usize, expires: bool, now: Now) {
        let Some(bin) = self.bin(place).filter(|bin| bin.is_usable()) else { return };
        bin.warn_if_full();
        let is_idle = bin.inventory.is_empty() && bin.inventory.tombstones.lock().is_stored();
        if !bin.inventory.tombstones.lock().by_topic.is_empty() {
            self.start_announcing();
        }
        if is_idle || !bin.is_open() {
            return;
        }
        bin.readers.close_idle(now.instant);
        // The steps fail separately, so that nothing prevents an eviction.
        let outcomes = [
            if expires { bin.expire(now) } else { Ok(()) },
            bin.free_space(now),
            bin.free_memory(self.bins.len() as u64, now),
            bin.finish_writes(),
            bin.inventory.store_tombstones(&self.env.view.image()),
        ];
        outcomes.into_iter().filter_map(Result::err).for_each(|error| bin.on_error(&error));
    }
}

impl Bin {
    /// Tells the owner before a deletion that it could not be undone.
    fn warn_if_full(&self) {
        let config = self.env.view.config();
        let percent_max = config.ottla.trash.used_percent_max;
        if !config.roles.broker || config.ottla.trash.retention_ms <= 0 {
            return;
        }
        let Some(used) = self.directory.used_percent() else { return };
        if used < percent_max {
            self.has_warned.store(false, Ordering::Relaxed);
        } else if percent_max < used
            && self.inventory.bytes.load(Ordering::Relaxed) == 0
            && !self.has_warned.swap(true, Ordering::Relaxed)
        {
            tracing::warn!(
                directory = %self.directory.path.display(),
                "ottla.trash.disk.used.percent.max: deleted topics are kept only on volumes that are at most {percent_max}% full (got {used}%); free space or raise the limit"
            );
        }
    }

    fn expire(&self, now: Now) -> Result<(), FileError> {
        let expired: Vec<TopicId> = self.inventory.contents.with(|contents| {
            let due = contents.topics.iter().filter(|(_, topic)| topic.kept_until_ms() <= now.wall.0);
            due.filter(|(_, topic)| !topic.has_strays()).map(|(id, _)| *id).collect()
        });
        for id in expired {
            let topic = self.inventory.name_of(id);
            tracing::info!(topic, "erasing a deleted topic whose time in the trash is over");
            self.erase(id)?;
        }
        Ok(())
    }

    /// Evicts replicas. A topic's own folder is small, and its offsets are needed with the replicas of other brokers.
    fn free_space(&self, now: Now) -> Result<(), FileError> {
        let Some((total, mut free)) = self.env.volume(&self.directory.path) else {
            return Ok(());
        };
        let config = self.env.view.config();
        let percent_max = config.ottla.trash.used_percent_max;
        let is_above = |percent: u8, free: u64| free < total / 100 * u64::from(100 - percent);
        let stops_producers =
            |free: u64| config.shared_quotas.free_space.is_some_and(|limits| limits.is_low(total, free));
        let is_urgent = |free: u64| is_above(percent_max.max(NEARLY_FULL_PERCENT), free) || stops_producers(free);
        if !is_above(percent_max, free) && !is_urgent(free) {
            return Ok(());
        }
        let candidates = self.inventory.candidates(now);
        for topic in candidates.iter().filter(|topic| topic.has_replicas) {
            if is_urgent(free) || (is_above(percent_max, free) && !topic.is_pinned) {
                self.report_eviction(topic.id, "the volume is too full; see ottla.trash.disk.used.percent.max");
                let replicas =
                    self.inventory.contents.with(|contents| self.inventory.take_replicas(contents, topic.id));
                self.readers.close(topic.id);
                for replica in replicas {
                    // Some file systems report freed space late, so another measurement would evict too much.
                    free += replica.bytes;
                    if let Err(error) = self.inventory.remove_note(&replica.folder) {
                        // The next round tries again.
                        self.inventory.add_replica(&replica.folder, &replica.note);
                        self.on_error(&error);
                    } else {
                        self.directory.remove(replica.folder);
                    }
                    self.inventory.bytes.fetch_sub(replica.bytes, Ordering::Relaxed);
                }
                self.inventory.mark_evicted(topic.id).unwrap_or_else(|error| self.on_error(&error));
            }
        }
        for topic in candidates.iter().filter(|topic| is_urgent(free) && !topic.has_strays) {
            self.report_eviction(topic.id, "the volume is nearly full");
            self.erase(topic.id)?;
        }
        Ok(())
    }

    /// Evicts topics until the bin is within its share of the memory, which is one of `shares`.
    fn free_memory(&self, shares: u64, now: Now) -> Result<(), FileError> {
        let limit = self.env.view.config().ottla.memory_limit;
        let bytes_max = limit.map_or(MEMORY_BYTES_DEFAULT, |limit| limit / 100 * MEMORY_PERCENT) / shares;
        let is_short = || bytes_max < self.inventory.contents.with(|contents| contents.memory_bytes);
        if !is_short() {
            return Ok(());
        }
        for topic in self.inventory.candidates(now).iter().take_while(|_| is_short()) {
            self.report_eviction(topic.id, "the trash has used up its share of the memory limit");
            self.erase(topic.id)?;
        }
        Ok(())
    }

    /// Stores the notes that could not be written at first, and syncs the empty files of coordinators.
    fn finish_writes(&self) -> Result<(), FileError> {
        let mut due: Vec<TopicId> =
            self.inventory.index.lock().iter().filter(|(_, new)| new.is_some()).map(|(id, _)| *id).collect();
        self.inventory.contents.with(|contents| {
            due.extend(contents.topics.iter().filter(|(_, topic)| topic.is_unsynced).map(|(id, _)| *id));
        });
        for id in due {
            match self.inventory.with_topic(id, |topic| Ok(std::mem::take(&mut topic.is_unsynced))) {
                Ok(Some(true)) => self.env.files.sync_folder(&self.inventory.folder(id))?,
                Ok(_) => {}
                Err(error) if error.fault == FileFault::Full => {
                    self.report_eviction(id, "the volume is full");
                    self.erase(id)?;
                }
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Removes a topic from a directory. Its strays stay on the disk.
    pub(super) fn erase(&self, id: TopicId) -> Result<(), FileError> {
        let replicas = self.inventory.forget(id)?;
        self.readers.close(id);
        for replica in replicas {
            if PartitionFolder::of(&replica.folder) == PartitionFolder::Deleted {
                self.directory.remove(replica.folder);
            }
            self.inventory.bytes.fetch_sub(replica.bytes, Ordering::Relaxed);
        }
        self.directory.remove(trash_folder(id));
        Ok(())
    }

    pub(super) fn record_erasure(&self, id: TopicId, topic: &str, reason: &str, author: Option<Author>) {
        let now = self.env.now();
        let event = Event::new(now.wall.0, Action::Purge, Kind::Topic, topic).with("id", Some(&id.to_string()), None);
        self.env.view.audit.record(Event { author, ..event.with("reason", None, Some(reason)) }, now.instant);
    }

    fn report_eviction(&self, id: TopicId, reason: &str) {
        self.inventory.evictions.fetch_add(1, Ordering::Relaxed);
        let topic = self.inventory.name_of(id);
        self.record_erasure(id, &topic, reason, None);
        tracing::warn!(topic, directory = %self.directory.path.display(), reason, "erasing a deleted topic from the trash early");
    }
}

impl Inventory {
    fn candidates(&self, now: Now) -> Vec<Candidate> {
        let mut candidates: Vec<Candidate> = self.contents.with(|contents| {
            let candidates = contents.topics.iter().map(|(id, topic)| Candidate {
                is_pinned: now.wall.0 < topic.pinned_until_ms,
                deleted_at_ms: topic.deleted_at_ms,
                id: *id,
                has_replicas: !topic.is_stray && !topic.replicas.is_empty(),
                has_strays: topic.has_strays(),
            });
            candidates.collect()
        });
        candidates.sort_unstable();
        candidates
    }

    /// Notes that a topic has lost its replicas, so that a listing can say why they are missing.
    fn mark_evicted(&self, id: TopicId) -> Result<(), FileError> {
        let marked = self.with_topic(id, |topic| {
            let note = Note::new(&TrashedTopic { was_evicted: true, ..topic.note.read() });
            topic.note = note;
            topic.note.store(&*self.files, &self.folder(id).join(TRASH_NOTE))
        });
        marked.map(drop)
    }

    pub(super) fn name_of(&self, id: TopicId) -> String {
        let name =
            self.contents.with(|contents| contents.topics.get(&id).map(|topic| topic.note.read().name.into_owned()));
        name.unwrap_or_else(|| id.to_string())
    }
}
