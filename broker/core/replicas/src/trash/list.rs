//! Lists, pins and purges the trash for clients. Each directory answers on its own, so a hanging disk hides only its part.

use std::sync::Arc;

use ottla_commit_log::FileError;
use ottla_commit_log::layout::TRASH_NOTE;
use ottla_config::memory::Part;
use ottla_vocabulary::TopicId;
use ottla_waiting::{BoxFuture, Work, all, before};
use ottla_wire::describe_log_dirs_response::TrashedTopic;
use ottla_wire::{Array, ErrorCode};

use super::offsets::Saved;
use super::{Bin, Erased, KeptTopic, Note, Trash, WAIT_MAX};
use crate::tiered::Expiry;

/// A request to all directories.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrashAction {
    /// Lists all topics.
    List,
    /// Lists one topic, with its settings and offsets.
    Describe(TopicId),
    /// Keeps a topic for at least this many milliseconds, and lists it.
    Pin(TopicId, i64),
    /// Lists a topic, and erases it.
    Purge(TopicId),
    /// Applies a broker's tombstones. A directory reports an error until it has applied them all.
    Erased(Arc<Erased>),
}

/// The answer of one directory.
#[derive(Debug)]
pub struct ListedDirectory {
    /// Its path.
    pub path: String,
    /// An error if the directory has failed, or has not answered.
    pub code: ErrorCode,
    topics: Vec<ListedTopic>,
}

#[derive(Debug)]
struct ListedTopic {
    note: Note,
    replicas: Vec<Note>,
    /// Set only in a description.
    offsets: Option<Saved>,
}

impl ListedDirectory {
    /// Returns its topics.
    pub fn topics(&self) -> impl Iterator<Item = TrashedTopic<'_>> {
        self.topics.iter().map(ListedTopic::assemble)
    }
}

impl ListedTopic {
    fn of(topic: &KeptTopic) -> ListedTopic {
        let replicas = topic.replicas.iter().map(|replica| replica.note.clone()).collect();
        ListedTopic { note: topic.note.clone(), replicas, offsets: None }
    }

    fn assemble(&self) -> TrashedTopic<'_> {
        let mut topic = self.note.read();
        topic.replicas = self.replicas.iter().filter_map(|note| note.read().replicas.iter().next()).collect();
        let Some(saved) = &self.offsets else { return TrashedTopic { configs: Array::default(), ..topic } };
        let mut offsets = Vec::new();
        for note in saved.files.iter().filter_map(|(_, note)| note.as_ref()) {
            offsets.extend(note.read().offsets.iter());
        }
        topic.offsets = offsets.into();
        topic.saved_coordinators = saved.files.iter().map(|(coordinator, _)| *coordinator).collect();
        topic
    }
}

impl Trash {
    /// Carries out an action in all directories of `log.dirs`.
    pub fn ask(&self, action: TrashAction) -> BoxFuture<Vec<ListedDirectory>> {
        let asked = self.directories.iter().filter(|directory| directory.keeps_partitions).map(move |directory| {
            let path = directory.path.display().to_string();
            let (bin, action) = (self.bin(directory.place).cloned(), action.clone());
            let answer = async move { bin.ok_or(ErrorCode::KafkaStorageError)?.ask(action).await };
            let answer = before(self.env.disks.sleep(WAIT_MAX), answer);
            Box::pin(async move {
                match answer.await.unwrap_or(Err(ErrorCode::RequestTimedOut)) {
                    Ok(topics) => ListedDirectory { path, code: ErrorCode::None, topics },
                    Err(code) => ListedDirectory { path, code, topics: Vec::new() },
                }
            }) as BoxFuture<ListedDirectory>
        });
        Box::pin(all(asked.collect()))
    }
}

impl Bin {
    async fn ask(self: Arc<Self>, action: TrashAction) -> Result<Vec<ListedTopic>, ErrorCode> {
        if !self.is_usable() {
            return Err(ErrorCode::KafkaStorageError);
        }
        if let TrashAction::Erased(erased) = &action {
            let image = self.env.view.image();
            // This broker has yet to learn of a deletion.
            if erased.purged.iter().chain(&erased.expired).any(|id| image.topics.get(*id).is_some()) {
                return Err(ErrorCode::RequestTimedOut);
            }
        }
        // The replicas of a topic that was just deleted may still be on their way. A cancellable job could overtake them.
        self.env.disks.later(self.directory.disk, Work::Arrange, || ()).await;
        let this = Arc::clone(&self);
        let answer = self.env.disks.run_cancellable(self.directory.disk, Work::Upkeep, move || {
            if !this.is_open() {
                return Err(ErrorCode::RequestTimedOut);
            }
            let listed = this.act(&action).inspect_err(|error| this.on_error(error));
            this.store_expiries();
            listed.map_err(|_| ErrorCode::KafkaStorageError)?.ok_or(ErrorCode::RequestTimedOut)
        });
        answer.await
    }

    /// Returns `None` if the action must be repeated later.
    fn act(&self, action: &TrashAction) -> Result<Option<Vec<ListedTopic>>, FileError> {
        let listed = match *action {
            TrashAction::Erased(ref erased) => return Ok(self.on_erased(erased)?.then(Vec::new)),
            TrashAction::List => {
                let all = self.inventory.contents.with(|kept| kept.topics.values().map(ListedTopic::of).collect());
                return Ok(Some(all));
            }
            TrashAction::Describe(id) => self.inventory.with_topic(id, |topic| {
                let saved = self.inventory.load_offsets(id, self.env.view.usage(Part::Partitions).charge(0))?;
                Ok(ListedTopic { offsets: Some(saved), ..ListedTopic::of(topic) })
            })?,
            TrashAction::Pin(id, millis) => self.inventory.with_topic(id, |topic| {
                let pinned_until_ms = topic.pinned_until_ms.max(self.env.now().wall.0.saturating_add(millis));
                let note = Note::new(&TrashedTopic { pinned_until_ms, ..topic.note.read() });
                note.store(&*self.env.files, &self.inventory.folder(id).join(TRASH_NOTE))?;
                topic.note = note;
                topic.pinned_until_ms = pinned_until_ms;
                self.note_expiry(id, Expiry::Extended(topic.kept_until_ms()));
                Ok(ListedTopic::of(topic))
            })?,
            TrashAction::Purge(id) => {
                let listed = self.inventory.contents.with(|contents| contents.topics.get(&id).map(ListedTopic::of));
                self.purge(id)?;
                listed
            }
        };
        Ok(Some(listed.into_iter().collect()))
    }
}
