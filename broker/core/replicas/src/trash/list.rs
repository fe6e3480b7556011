//! Lists, pins and purges the trash for clients. Each directory answers on its own, so a hanging disk hides only its part.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::FileError;
use ottla_commit_log::layout::TRASH_NOTE;
use ottla_config::memory::Part;
use ottla_vocabulary::TopicId;
use ottla_waiting::{BoxFuture, Work, all, before};
use ottla_wire::describe_log_dirs_response::TrashedTopic;
use ottla_wire::{Array, ErrorCode};

use super::offsets::Saved;
use super::{Erased, KeptTopic, Note, Trash, WAIT_MAX};
use crate::replicas::Replicas;
use crate::tiered::Hold;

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

impl Replicas {
    /// Carries out an action in all directories of `log.dirs`.
    pub fn ask_trash(self: &Arc<Self>, action: TrashAction) -> BoxFuture<Vec<ListedDirectory>> {
        let asked = self.directories.iter().filter(|directory| directory.keeps_partitions).map(move |directory| {
            let path = directory.path.display().to_string();
            let answer =
                before(self.disks.sleep(WAIT_MAX), Arc::clone(self).ask_directory(directory.place, action.clone()));
            Box::pin(async move {
                match answer.await.unwrap_or(Err(ErrorCode::RequestTimedOut)) {
                    Ok(topics) => ListedDirectory { path, code: ErrorCode::None, topics },
                    Err(code) => ListedDirectory { path, code, topics: Vec::new() },
                }
            }) as BoxFuture<ListedDirectory>
        });
        Box::pin(all(asked.collect()))
    }

    async fn ask_directory(self: Arc<Self>, place: usize, action: TrashAction) -> Result<Vec<ListedTopic>, ErrorCode> {
        let directory = self.directory(place);
        let trash = directory.usable_trash().cloned().ok_or(ErrorCode::KafkaStorageError)?;
        if let TrashAction::Erased(erased) = &action {
            let image = self.view.image();
            // This broker has yet to learn of a deletion.
            if erased.purged.iter().chain(&erased.expired).any(|id| image.topics.get(*id).is_some()) {
                return Err(ErrorCode::RequestTimedOut);
            }
        }
        // The replicas of a topic that was just deleted may still be on their way. A cancellable job could overtake them.
        self.disks.later(directory.disk, Work::Arrange, || ()).await;
        let this = Arc::clone(&self);
        let answer = self.disks.run_cancellable(directory.disk, Work::Upkeep, move || {
            if !trash.is_loaded.load(Ordering::Acquire) || directory.is_closed() {
                return Err(ErrorCode::RequestTimedOut);
            }
            let listed = this.act_on_trash(place, &trash, &action).inspect_err(|error| directory.on_trash_error(error));
            this.store_holds();
            listed.map_err(|_| ErrorCode::KafkaStorageError)?.ok_or(ErrorCode::RequestTimedOut)
        });
        answer.await
    }

    /// Returns `None` if the action must be repeated later.
    fn act_on_trash(
        &self,
        place: usize,
        trash: &Trash,
        action: &TrashAction,
    ) -> Result<Option<Vec<ListedTopic>>, FileError> {
        let listed = match *action {
            TrashAction::Erased(ref erased) => return Ok(self.on_erased(place, trash, erased)?.then(Vec::new)),
            TrashAction::List => {
                return Ok(Some(
                    trash.contents.with(|contents| contents.topics.values().map(ListedTopic::of).collect()),
                ));
            }
            TrashAction::Describe(id) => trash.with_topic(id, |topic| {
                let saved = trash.load_offsets(id, self.view.usage(Part::Partitions).charge(0))?;
                Ok(ListedTopic { offsets: Some(saved), ..ListedTopic::of(topic) })
            })?,
            TrashAction::Pin(id, millis) => trash.with_topic(id, |topic| {
                let pinned_until_ms = topic.pinned_until_ms.max(self.wall_ms().saturating_add(millis));
                let note = Note::new(&TrashedTopic { pinned_until_ms, ..topic.note.read() });
                note.store(&*self.files, &trash.folder(id).join(TRASH_NOTE))?;
                topic.note = note;
                topic.pinned_until_ms = pinned_until_ms;
                self.hold_objects(id, Hold::Extended(topic.kept_until_ms()));
                Ok(ListedTopic::of(topic))
            })?,
            TrashAction::Purge(id) => {
                let listed = trash.contents.with(|contents| contents.topics.get(&id).map(ListedTopic::of));
                self.purge(place, trash, id)?;
                listed
            }
        };
        Ok(Some(listed.into_iter().collect()))
    }
}
