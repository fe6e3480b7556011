//! The trash: the files of deleted topics, kept so that a client can restore them. docs/internals/design/trash.md explains
//! why it survives crashes.
//!
//! The [`Trash`] takes only closed logs. Each log directory has a `Bin`, which does the work
//! on that disk, and an [`Inventory`] of its contents. A topic has one folder there, with a `note` and its groups'
//! `offsets`, and each of its replicas keeps its folder and gets a note too. `admit` fills the trash, `expire` empties it,
//! and clients `list` and `read` it. Erased topics leave `tombstones`, which brokers `announce` to each other.

mod admit;
mod announce;
mod expire;
mod list;
mod note;
mod offsets;
mod read;
mod tombstones;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use ottla_commit_log::layout::{TRASH_NOTE, topic_of_trash, trash_folder};
use ottla_commit_log::past_incarnations::PastIncarnations;
use ottla_commit_log::{FileError, Files, LogDirectory};
use ottla_vocabulary::{Duration, PartitionIndex, TopicId};
use ottla_waiting::{Charge, Lock, Usage, ranks};
use ottla_wire::describe_log_dirs_response::TrashedTopic;
use parking_lot::Mutex;

pub(crate) use self::admit::ClosedReplica;
pub use self::list::{ListedDirectory, TrashAction};
use self::note::Note;
use self::offsets::Unsaved;
use self::read::Readers;
pub use self::read::TrashedRecords;
pub use self::tombstones::Erased;
use self::tombstones::{Tombstone, Tombstones};
use crate::directory::{Directories, Directory};
use crate::env::Env;
use crate::tiered::{Expiry, Tier};

/// The time that a request waits for a disk or the object store. A purge waits twice, and clients give up after 30 seconds.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// The memory of a topic's entries in the tables, without its note.
const TOPIC_BYTES: u64 = 400;
/// The same for a replica, without the name of its folder.
const REPLICA_BYTES: u64 = 120;

/// The trash of a broker.
pub struct Trash {
    env: Arc<Env>,
    tier: Option<Arc<Tier>>,
    directories: Directories,
    /// One for each directory of `log.dirs` that could be opened.
    bins: Vec<Arc<Bin>>,
    /// Set once the task that sends the tombstones runs.
    is_announcing: AtomicBool,
}

/// The trash in one log directory.
struct Bin {
    env: Arc<Env>,
    tier: Option<Arc<Tier>>,
    directory: Arc<Directory>,
    inventory: Arc<Inventory>,
    readers: Readers,
    /// The earlier processes, as each directory with a bin has recorded them.
    past_incarnations: Arc<[PastIncarnations]>,
    /// Set once the log has said that the volume is too full for a trash.
    has_warned: AtomicBool,
}

/// The deleted topics in one log directory. Coordinators reach it through their partitions, to save offsets.
#[derive(Debug)]
pub struct Inventory {
    files: Arc<dyn Files>,
    path: PathBuf,
    /// All topics, also those whose notes are unread. A new one has its note here until that is stored.
    index: Mutex<BTreeMap<TopicId, Option<Note>>>,
    /// The topics whose offsets each coordinator has yet to save.
    unsaved: Mutex<BTreeMap<PartitionIndex, Vec<Unsaved>>>,
    tombstones: Mutex<Tombstones>,
    /// The stray folders with their topics, once a tombstone has needed them.
    strays: Mutex<Option<Vec<(TopicId, String)>>>,
    /// Held during I/O.
    contents: Lock<Contents>,
    /// Set once the notes that were found at startup have been read.
    is_loaded: AtomicBool,
    /// The size of the segments that an eviction would free. They count until they are gone, or a volume would grow for them.
    pub bytes: AtomicU64,
    /// The number of replicas.
    pub replicas: AtomicU64,
    /// The number of times that a topic lost files early, for lack of space or memory.
    pub evictions: AtomicU64,
}

#[derive(Debug)]
struct Contents {
    topics: BTreeMap<TopicId, KeptTopic>,
    memory_bytes: u64,
    charge: Charge,
}

/// A topic whose note is stored.
#[derive(Debug)]
struct KeptTopic {
    note: Note,
    deleted_at_ms: i64,
    expires_at_ms: i64,
    pinned_until_ms: i64,
    /// The broker has not seen the deletion, so the replicas are strays, which only a purge or a tombstone erases.
    is_stray: bool,
    /// The topic's folder has files whose names are not durable.
    is_unsynced: bool,
    replicas: Vec<KeptReplica>,
}

#[derive(Clone, Debug)]
struct KeptReplica {
    index: PartitionIndex,
    folder: String,
    note: Note,
    bytes: u64,
}

impl Trash {
    pub(crate) fn new(
        env: &Arc<Env>,
        directories: &Directories,
        tier: Option<&Arc<Tier>>,
        past: &Arc<[PastIncarnations]>,
    ) -> Arc<Trash> {
        let with_trash = directories.iter().filter_map(|directory| Some((directory, directory.trash.as_ref()?)));
        let bins = with_trash.map(|(directory, inventory)| Bin {
            env: Arc::clone(env),
            tier: tier.cloned(),
            directory: Arc::clone(directory),
            inventory: Arc::clone(inventory),
            readers: Readers::new(),
            past_incarnations: Arc::clone(past),
            has_warned: AtomicBool::new(false),
        });
        Arc::new(Trash {
            env: Arc::clone(env),
            tier: tier.cloned(),
            directories: Arc::clone(directories),
            bins: bins.map(Arc::new).collect(),
            is_announcing: AtomicBool::new(false),
        })
    }

    fn bin(&self, place: usize) -> Option<&Arc<Bin>> {
        self.bins.iter().find(|bin| bin.directory.place == place)
    }
}

impl Bin {
    fn is_usable(&self) -> bool {
        self.directory.failure().is_none()
    }

    /// Returns whether the notes have been read, and the broker still owns the directory. May block on the disk.
    fn is_open(&self) -> bool {
        self.inventory.is_loaded.load(Ordering::Acquire) && !self.directory.is_closed()
    }

    fn on_error(&self, error: &FileError) {
        tracing::error!("maintain the trash: {error}");
        self.directory.health.on_refusal(error);
    }

    fn note_expiry(&self, id: TopicId, expiry: Expiry) {
        if let Some(tier) = &self.tier {
            tier.note_expiry(id, expiry);
        }
    }

    fn store_expiries(&self) {
        if let Some(tier) = &self.tier {
            tier.store_expiries();
        }
    }
}

impl Inventory {
    /// Creates the inventory of a directory from the names of its folders. Reads no file.
    pub(crate) fn new(directory: &LogDirectory, usage: &Arc<Usage>) -> Inventory {
        let ids = directory.others().iter().filter_map(|(name, _)| topic_of_trash(name));
        let contents = Contents { topics: BTreeMap::new(), memory_bytes: 0, charge: usage.charge(0) };
        Inventory {
            files: Arc::clone(directory.files()),
            path: directory.path().to_owned(),
            index: Mutex::new(ids.map(|id| (id, None)).collect()),
            unsaved: Mutex::default(),
            tombstones: Mutex::new(Tombstones::new(usage.charge(0))),
            strays: Mutex::default(),
            contents: Lock::new(ranks::LOG, contents),
            is_loaded: AtomicBool::new(false),
            bytes: AtomicU64::new(0),
            replicas: AtomicU64::new(0),
            evictions: AtomicU64::new(0),
        }
    }

    /// Returns [`Inventory::bytes`], unless notes from before the start are still unread.
    pub(crate) fn known_bytes(&self) -> Option<u64> {
        (self.is_loaded.load(Ordering::Acquire) || self.is_empty()).then(|| self.bytes.load(Ordering::Relaxed))
    }

    /// Returns whether no topic is kept. Never blocks.
    pub fn is_empty(&self) -> bool {
        self.index.lock().is_empty()
    }

    /// Returns whether a topic is kept. Never blocks.
    pub fn contains(&self, id: TopicId) -> bool {
        self.index.lock().contains_key(&id)
    }

    fn folder(&self, id: TopicId) -> PathBuf {
        self.path.join(trash_folder(id))
    }

    /// Runs a function on a topic, after its note was read or stored. Returns `None` if the topic is not kept.
    fn with_topic<T>(
        &self,
        id: TopicId,
        act: impl FnOnce(&mut KeptTopic) -> Result<T, FileError>,
    ) -> Result<Option<T>, FileError> {
        self.contents.with(|contents| {
            if !contents.topics.contains_key(&id)
                && let Some(note) = self.find_note(id)?
            {
                contents.resize(contents.memory_bytes + TOPIC_BYTES + note.memory_bytes());
                contents.topics.insert(id, KeptTopic::new(note));
            }
            contents.topics.get_mut(&id).map(act).transpose()
        })
    }

    fn find_note(&self, id: TopicId) -> Result<Option<Note>, FileError> {
        let Some(new) = self.index.lock().get(&id).cloned() else { return Ok(None) };
        let folder = self.folder(id);
        let is_new = new.is_some();
        let Some(note) = Note::load(&*self.files, &folder.join(TRASH_NOTE))?.or(new) else {
            self.index.lock().remove(&id);
            return Ok(None);
        };
        // The note of a killed process is stored again, because its name may not be durable.
        if is_new {
            self.files.create_folder(&folder)?;
            note.store(&*self.files, &folder.join(TRASH_NOTE))?;
            self.files.sync_folder(&self.path)?;
            self.index.lock().insert(id, None);
        }
        Ok(Some(note))
    }

    /// Adds a replica to a topic whose note is stored. Returns false if there is no such topic.
    fn add_replica(&self, folder: &str, note: &Note) -> bool {
        let noted = note.read();
        self.contents.with(|contents| {
            let Some(topic) = contents.topics.get_mut(&TopicId(noted.topic_id)) else { return false };
            let Some(replica) = noted.replicas.iter().next() else { return false };
            let kept = KeptReplica {
                index: PartitionIndex(replica.partition_index),
                folder: folder.to_owned(),
                note: note.clone(),
                bytes: if topic.is_stray { 0 } else { replica.size_bytes.unsigned_abs() },
            };
            self.bytes.fetch_add(kept.bytes, Ordering::Relaxed);
            self.replicas.fetch_add(1, Ordering::Relaxed);
            let memory_bytes = kept.memory_bytes();
            topic.replicas.push(kept);
            contents.resize(contents.memory_bytes + memory_bytes);
            true
        })
    }

    /// Takes a topic's replicas out of the tables.
    fn take_replicas(&self, contents: &mut Contents, id: TopicId) -> Vec<KeptReplica> {
        let replicas =
            contents.topics.get_mut(&id).map(|topic| std::mem::take(&mut topic.replicas)).unwrap_or_default();
        for replica in &replicas {
            self.replicas.fetch_sub(1, Ordering::Relaxed);
            contents.resize(contents.memory_bytes - replica.memory_bytes());
        }
        replicas
    }

    /// Durably gives up a topic, and returns its replicas. The next start removes the folders if the caller does not.
    fn forget(&self, id: TopicId) -> Result<Vec<KeptReplica>, FileError> {
        self.contents.with(|contents| {
            self.remove_note(&trash_folder(id))?;
            let replicas = self.take_replicas(contents, id);
            if let Some(topic) = contents.topics.remove(&id) {
                contents.resize(contents.memory_bytes - TOPIC_BYTES - topic.note.memory_bytes());
                if !topic.is_stray {
                    self.add_tombstone(id, Tombstone { is_purged: false, at_ms: topic.kept_until_ms() });
                }
            }
            self.index.lock().remove(&id);
            self.unsaved.lock().values_mut().for_each(|topics| topics.retain(|topic| topic.id != id));
            Ok(replicas)
        })
    }

    /// Removes a note before the other files, so that a crash cannot leave a part of them that looks complete.
    fn remove_note(&self, folder: &str) -> Result<(), FileError> {
        let folder = self.path.join(folder);
        if self.files.facts(&folder)?.is_none() {
            return Ok(());
        }
        self.files.remove(&folder.join(TRASH_NOTE))?;
        self.files.sync_folder(&folder)
    }
}

impl Contents {
    fn resize(&mut self, memory_bytes: u64) {
        self.memory_bytes = memory_bytes;
        self.charge.resize(memory_bytes);
    }
}

impl KeptTopic {
    fn new(note: Note) -> KeptTopic {
        let TrashedTopic { deleted_at_ms, expires_at_ms, pinned_until_ms, partition_count, .. } = note.read();
        let (is_stray, replicas) = (partition_count < 0, Vec::new());
        KeptTopic { note, deleted_at_ms, expires_at_ms, pinned_until_ms, is_stray, is_unsynced: false, replicas }
    }

    /// Returns whether the topic has stray folders. They may be the last copy, so they stay listed until they are erased.
    fn has_strays(&self) -> bool {
        self.is_stray && !self.replicas.is_empty()
    }

    fn kept_until_ms(&self) -> i64 {
        self.expires_at_ms.max(self.pinned_until_ms)
    }
}

impl KeptReplica {
    fn memory_bytes(&self) -> u64 {
        REPLICA_BYTES + self.folder.len() as u64 + self.note.memory_bytes()
    }
}
