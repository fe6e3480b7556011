//! The offsets that groups had in a deleted topic. Each coordinator saves one file, in the directory of its own partition.
//! An empty file says that it had none, and a missing file that they are unknown.

use ottla_commit_log::FileError;
use ottla_commit_log::layout::TRASH_OFFSETS;
use ottla_metadata::image::Topic;
use ottla_vocabulary::{LeaderEpoch, PartitionIndex, TopicId, TopicName};
use ottla_waiting::Charge;
use ottla_wire::describe_log_dirs_response::{TrashedOffset, TrashedTopic};

use super::{Inventory, Note};

/// A topic that was deleted while this broker led a coordinator's partition.
#[derive(Debug)]
pub(super) struct Unsaved {
    pub(super) id: TopicId,
    name: TopicName,
    /// The leader epoch of that partition at the deletion.
    epoch: LeaderEpoch,
}

/// The offsets of a topic, loaded for a response.
#[derive(Debug)]
pub(super) struct Saved {
    /// The coordinators that have saved them, each with its file unless that is empty.
    pub(super) files: Vec<(i32, Option<Note>)>,
    _charge: Charge,
}

impl Inventory {
    /// Notes that a topic was deleted while this broker led a coordinator's partition in a leader epoch.
    pub(crate) fn expect_offsets(&self, topic: &Topic, coordinator: PartitionIndex, epoch: LeaderEpoch) {
        let unsaved = Unsaved { id: topic.id, name: topic.name.clone(), epoch };
        self.unsaved.lock().entry(coordinator).or_default().push(unsaved);
    }

    /// Returns the topics whose offsets a coordinator has yet to save, and which no other coordinator can have removed.
    pub fn unsaved(&self, coordinator: PartitionIndex, led_since: LeaderEpoch) -> Vec<(TopicId, TopicName)> {
        let unsaved = self.unsaved.lock();
        let topics = unsaved.get(&coordinator).into_iter().flatten();
        topics.filter(|topic| led_since <= topic.epoch).map(|topic| (topic.id, topic.name.clone())).collect()
    }

    /// Saves a coordinator's offsets of a topic, unless it has done so before. May block on the disk.
    ///
    /// # Errors
    /// On an I/O error. The offsets then count as unknown.
    pub fn save_offsets(
        &self,
        id: TopicId,
        coordinator: PartitionIndex,
        offsets: Vec<TrashedOffset<'_>>,
    ) -> Result<(), FileError> {
        self.unsaved.lock().entry(coordinator).or_default().retain(|topic| topic.id != id);
        let path = self.folder(id).join(format!("{TRASH_OFFSETS}{}", coordinator.0));
        let saved = self.with_topic(id, |topic| {
            if self.files.facts(&path)?.is_some() {
                return Ok(());
            }
            // Most coordinators have no offsets, and need not wait for a sync.
            if offsets.is_empty() {
                topic.is_unsynced = true;
                return self.files.create(&path).map(drop);
            }
            Note::new(&TrashedTopic { offsets: offsets.into(), ..TrashedTopic::default() }).store(&*self.files, &path)
        });
        saved.map(drop)
    }

    /// Reads a topic's offsets. The charge covers the files, and the entries that a response decodes from them.
    pub(super) fn load_offsets(&self, id: TopicId, mut charge: Charge) -> Result<Saved, FileError> {
        let folder = self.folder(id);
        let mut saved = Vec::new();
        let mut memory_bytes = 0;
        for entry in self.files.list(&folder)? {
            let Some(Ok(coordinator)) = entry.name.strip_prefix(TRASH_OFFSETS).map(str::parse::<i32>) else { continue };
            let path = folder.join(&entry.name);
            if self.files.facts(&path)?.is_some_and(|file| file.length == 0) {
                saved.push((coordinator, None));
            } else if let Some(note) = Note::load(&*self.files, &path)? {
                memory_bytes +=
                    note.memory_bytes() + (note.read().offsets.len() * size_of::<TrashedOffset<'_>>()) as u64;
                charge.resize(memory_bytes);
                saved.push((coordinator, Some(note)));
            }
        }
        saved.sort_by_key(|(coordinator, _)| *coordinator);
        Ok(Saved { files: saved, _charge: charge })
    }
}
