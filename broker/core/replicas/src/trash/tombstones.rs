//! Remembers the topics that have left a directory's trash, and erases those that other brokers report.
//!
//! A broker that was down has missed a purge, and cannot tell whether a stray's topic was deleted or lost with the
//! metadata. The tombstones of the others settle both; `announce` sends them.

use std::collections::{BTreeMap, BTreeSet};

use ottla_audit::Author;
use ottla_commit_log::files::{Durability, read_whole, replace_whole};
use ottla_commit_log::layout::{PartitionFolder, trash_folder};
use ottla_commit_log::{FileError, partition_metadata};
use ottla_metadata::Image;
use ottla_vocabulary::TopicId;
use ottla_waiting::Charge;

use super::{Bin, Inventory, Trash};
use crate::tiered::Expiry;

/// Each line has a topic id, a time, and whether the topic was purged. Kafka ignores the file.
const FILE: &str = ".ottla_erased";
/// The number of purges that a directory remembers, and the number of expiries. Each change rewrites them all.
/// Older purges stay while a broker lacks them, or it would keep their data.
const COUNT_MAX: usize = 5000;
/// The limit for the file, which is enough for millions of purges in one outage.
const FILE_BYTES_MAX: u64 = 256 << 20;
/// The memory of one tombstone.
const TOMBSTONE_BYTES: u64 = 64;

/// Topics that a broker has erased.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Erased {
    /// A client has purged these, so all their copies must go.
    pub purged: BTreeSet<TopicId>,
    /// These were deleted and their retention is over, so their strays must go.
    pub expired: BTreeSet<TopicId>,
    /// The sender, unless it is this broker.
    pub author: Option<Author>,
}

/// A greater tombstone supersedes a lesser one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Tombstone {
    pub(super) is_purged: bool,
    /// The time of the purge, or the end of the retention.
    pub(super) at_ms: i64,
}

#[derive(Debug)]
pub(super) struct Tombstones {
    pub(super) by_topic: BTreeMap<TopicId, Tombstone>,
    is_loaded: bool,
    is_changed: bool,
    charge: Charge,
}

impl Tombstones {
    pub(super) fn new(charge: Charge) -> Tombstones {
        Tombstones { by_topic: BTreeMap::new(), is_loaded: false, is_changed: false, charge }
    }

    pub(super) fn is_stored(&self) -> bool {
        self.is_loaded && !self.is_changed
    }

    fn insert(&mut self, id: TopicId, tombstone: Tombstone) {
        self.by_topic.entry(id).and_modify(|known| *known = tombstone.max(*known)).or_insert(tombstone);
    }

    /// Drops the oldest expiries. Every deletion ends in one, so they must not displace purges.
    fn trim_expiries(&mut self) {
        self.trim(false, |_| true);
    }

    /// Drops the oldest purges, but only those that every broker has applied.
    pub(super) fn trim_purges(&mut self, is_applied: impl Fn(&TopicId) -> bool) {
        self.trim(true, is_applied);
    }

    fn trim(&mut self, is_purged: bool, may_drop: impl Fn(&TopicId) -> bool) {
        let of_kind = self.by_topic.iter().filter(|(_, one)| one.is_purged == is_purged);
        let mut times: Vec<(i64, TopicId)> = of_kind.map(|(id, one)| (one.at_ms, *id)).collect();
        if let Some(excess) = times.len().checked_sub(COUNT_MAX) {
            times.select_nth_unstable(excess);
            for (_, id) in times[..excess].iter().filter(|(_, id)| may_drop(id)) {
                self.by_topic.remove(id);
                self.is_changed = true;
            }
        }
        self.charge.resize(self.by_topic.len() as u64 * TOMBSTONE_BYTES);
    }

    /// Returns the file's new content, if it has changed.
    fn take_changed(&mut self) -> Option<String> {
        let lines = self.by_topic.iter().map(|(id, one)| format!("{id} {} {}\n", one.at_ms, one.is_purged));
        std::mem::take(&mut self.is_changed).then(|| lines.collect())
    }
}

impl Inventory {
    /// Adds a tombstone, which the next maintenance stores. Never blocks.
    pub(super) fn add_tombstone(&self, id: TopicId, tombstone: Tombstone) {
        let mut tombstones = self.tombstones.lock();
        tombstones.insert(id, tombstone);
        tombstones.trim_expiries();
        tombstones.is_changed = true;
    }

    /// Reads the tombstones of earlier processes, once.
    pub(super) fn load_tombstones(&self, image: &Image) -> Result<(), FileError> {
        if self.tombstones.lock().is_loaded {
            return Ok(());
        }
        let bytes = read_whole(&*self.files, &self.path.join(FILE), FILE_BYTES_MAX)?;
        let bytes = bytes.unwrap_or_default();
        let mut tombstones = self.tombstones.lock();
        for (id, tombstone) in String::from_utf8_lossy(&bytes).lines().filter_map(parse) {
            // A loss of metadata can undo a deletion.
            if image.topics.get(id).is_some() {
                tombstones.is_changed = true;
            } else {
                tombstones.insert(id, tombstone);
            }
        }
        tombstones.trim_expiries();
        tombstones.is_loaded = true;
        Ok(())
    }

    /// Stores the tombstones if they have changed. Runs only on the maintenance thread.
    pub(super) fn store_tombstones(&self, image: &Image) -> Result<(), FileError> {
        self.load_tombstones(image)?;
        let Some(text) = self.tombstones.lock().take_changed() else { return Ok(()) };
        let stored = replace_whole(&*self.files, &self.path.join(FILE), text.as_bytes(), Durability::Synced);
        self.tombstones.lock().is_changed |= stored.is_err();
        stored
    }

    /// Returns the stray folders with their topics.
    fn strays(&self) -> Result<Vec<(TopicId, String)>, FileError> {
        if let Some(known) = &*self.strays.lock() {
            return Ok(known.clone());
        }
        let mut strays = Vec::new();
        for entry in self.files.list(&self.path)? {
            if entry.is_folder
                && PartitionFolder::of(&entry.name) == PartitionFolder::Stray
                && let Some(id) = partition_metadata::read(&*self.files, &self.path.join(&entry.name))?
            {
                strays.push((id, entry.name));
            }
        }
        *self.strays.lock() = Some(strays.clone());
        Ok(strays)
    }
}

impl Trash {
    /// Returns whether any directory, even a failed one, remembers the purge of a topic.
    pub(crate) fn has_purged(&self, id: TopicId) -> bool {
        self.bins.iter().any(|bin| bin.inventory.tombstones.lock().by_topic.get(&id).is_some_and(|one| one.is_purged))
    }
}

impl Bin {
    /// Erases a topic from a directory and from the store, if the directory's trash has it.
    pub(super) fn purge(&self, id: TopicId) -> Result<(), FileError> {
        if !self.inventory.contains(id) {
            return Ok(());
        }
        let topic = self.inventory.name_of(id);
        tracing::info!(topic, directory = %self.directory.path.display(), "erasing a deleted topic that was purged");
        let image = self.env.view.image();
        self.inventory.add_tombstone(id, Tombstone { is_purged: true, at_ms: self.env.now().wall.0 });
        // The tombstone completes a purge after a crash, but a full disk has room for it only afterwards.
        let stored = self.inventory.store_tombstones(&image);
        stored.unwrap_or_else(|error| self.on_error(&error));
        self.note_expiry(id, Expiry::Purged);
        self.erase(id)?;
        self.erase_strays(|stray| *stray == id)?;
        self.inventory.store_tombstones(&image)
    }

    /// Marks the objects of all purged topics as purged again, because an earlier process may not have reached the store.
    pub(super) fn note_purges(&self) {
        let tombstones = self.inventory.tombstones.lock().by_topic.clone();
        for (id, _) in tombstones.into_iter().filter(|(_, one)| one.is_purged) {
            self.note_expiry(id, Expiry::Purged);
        }
        self.store_expiries();
    }

    /// Applies a broker's tombstones to a directory. Returns false if a pin still keeps a stray.
    pub(super) fn on_erased(&self, erased: &Erased) -> Result<bool, FileError> {
        let mut recorded = BTreeSet::new();
        // Without an authorizer, the sender may be any client. So each erasure is recorded before it begins.
        let mut record = |id: TopicId, topic: &str| {
            if recorded.insert(id) {
                let reason = if erased.purged.contains(&id) { "reported as purged" } else { "reported as expired" };
                self.record_erasure(id, topic, reason, erased.author.clone());
            }
        };
        for &id in erased.purged.iter().filter(|id| self.inventory.contains(**id)) {
            record(id, &self.inventory.name_of(id));
            self.purge(id)?;
        }
        let mut pinned = Vec::new();
        for &id in &erased.expired {
            // All other copies expire by this broker's own clock.
            match self.inventory.with_topic(id, |topic| Ok(topic.is_stray.then_some(topic.pinned_until_ms)))?.flatten()
            {
                Some(until) if self.env.now().wall.0 < until => pinned.push(id),
                Some(_) => {
                    record(id, &self.inventory.name_of(id));
                    self.erase(id)?;
                }
                None => {}
            }
        }
        let is_due = |id: &TopicId| (erased.purged.contains(id) || erased.expired.contains(id)) && !pinned.contains(id);
        for (id, folder) in self.inventory.strays()?.into_iter().filter(|(id, _)| is_due(id)) {
            // The name ends in `-<partition>.<hex digits>-stray`.
            record(id, folder.rsplitn(3, '-').nth(2).unwrap_or_default());
        }
        self.erase_strays(is_due)?;
        Ok(pinned.is_empty())
    }

    /// Removes the stray folders of some topics, also if the trash has never listed them.
    fn erase_strays(&self, is_due: impl Fn(&TopicId) -> bool) -> Result<(), FileError> {
        let mut strays = self.inventory.strays()?;
        for (_, stray) in strays.extract_if(.., |(id, _)| is_due(id)) {
            let path = self.directory.path.join(&stray);
            if self.env.files.facts(&path)?.is_none() {
                continue;
            }
            tracing::info!(directory = %path.display(), "erasing a stray folder of a deleted topic");
            // A half-removed stray may have lost its topic id. Under this name, the next start removes the rest.
            let folder = trash_folder(TopicId(self.env.entropy.uuid()));
            self.inventory.remove_note(&stray)?;
            self.env.files.rename(&path, &self.directory.path.join(&folder))?;
            self.env.files.sync_folder(&self.directory.path)?;
            self.directory.remove(folder);
        }
        *self.inventory.strays.lock() = Some(strays);
        Ok(())
    }
}

fn parse(line: &str) -> Option<(TopicId, Tombstone)> {
    let mut words = line.split(' ');
    let id = TopicId(words.next()?.parse().ok()?);
    let at_ms = words.next()?.parse().ok()?;
    Some((id, Tombstone { is_purged: words.next()?.parse().ok()?, at_ms }))
}
