//! Closes all logs at shutdown, and decides which directories are marked as cleanly stopped.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::{Checkpoint, FileError, FileOperation, Files, LogPositions, past_incarnations};
use ottla_vocabulary::{BrokerEpoch, TopicPartition};
use ottla_waiting::{BoxFuture, Work, all};

use super::Replicas;
use crate::partition::Phase;

/// The outcome of closing the logs of a directory.
struct ClosedLogs {
    positions: Vec<(TopicPartition, LogPositions)>,
    /// The partitions whose logs were never opened.
    unopened: Vec<TopicPartition>,
    failure: Option<FileError>,
}

impl<F: Files> Replicas<F> {
    /// Prevents any further partition from being created.
    pub fn refuse_more(&self) {
        self.is_closing.store(true, Ordering::Release);
    }

    /// Closes all logs. If `is_clean`, writes the clean-shutdown marker in each directory whose logs were all open.
    ///
    /// # Errors
    /// When something could not be written, which makes the stop unclean.
    pub async fn close(self: &Arc<Self>, epoch: BrokerEpoch, is_clean: bool) -> Result<(), FileError> {
        // Until startup has placed the folders that it found, nobody knows which of them need recovery.
        let is_starting = self.view.config().roles.broker && self.found.with(|found| found.is_some());
        let is_clean = is_clean && !is_starting;
        self.relocations.stop().await;
        let closing = self.opened_directories().map(|place| {
            let this = Arc::clone(self);
            let work = move || this.close_logs(place);
            let closing = self.disks.later(self.directories[place].disk, Work::Arrange, work);
            Box::pin(async move { (place, closing.await) }) as BoxFuture<(usize, ClosedLogs)>
        });
        let closed = all(closing.collect()).await;
        let mut outcome = closed.iter().find_map(|(_, logs)| logs.failure.clone()).map_or(Ok(()), Err);
        // If one disk may have lost data, no directory may claim that this broker lost nothing.
        let has_lost =
            closed.iter().any(|(_, logs)| logs.failure.as_ref().is_some_and(|error| error.act == FileOperation::Sync));
        let epoch = if has_lost { BrokerEpoch(-1) } else { epoch };
        if has_lost {
            self.forget_incarnations();
        }
        let marking = closed.into_iter().map(|(place, logs)| {
            let this = Arc::clone(self);
            self.disks.later(self.directories[place].disk, Work::Arrange, move || {
                this.close_directory(place, logs, epoch, is_clean)
            })
        });
        for marked in marking.collect::<Vec<_>>() {
            outcome = outcome.and(marked.await);
        }
        outcome
    }

    fn close_logs(&self, place: usize) -> ClosedLogs {
        let now = self.disks.runtime().now();
        let mut closed = ClosedLogs { positions: Vec::new(), unopened: Vec::new(), failure: None };
        for partition in self.of_directory(place) {
            let is_open = partition.status().phase == Phase::Open;
            let Some(log) = partition.close() else {
                closed.unopened.extend((!is_open).then(|| partition.name.clone()));
                continue;
            };
            let current = log.positions();
            match log.close(now) {
                Ok(end) => {
                    closed.positions.push((partition.name.clone(), LogPositions { recovery_point: end, ..current }));
                }
                Err(error) => {
                    tracing::error!(partition = %partition.name, "close the log: {error}");
                    // A failed sync takes precedence over other errors.
                    if closed.failure.is_none() || error.act == FileOperation::Sync {
                        closed.failure = Some(error);
                    }
                }
            }
        }
        closed
    }

    fn close_directory(
        &self,
        place: usize,
        closed: ClosedLogs,
        epoch: BrokerEpoch,
        is_clean: bool,
    ) -> Result<(), FileError> {
        let files = self.directories[place].files.with(Option::take);
        let (Some(files), None) = (files, closed.failure) else { return Ok(()) };
        let positions = closed.positions.iter().map(|(partition, positions)| (partition, *positions));
        // A partition without a folder has no log that needs recovery.
        let has_folder =
            |name: &TopicPartition| !matches!(self.files.facts(&files.path().join(name.to_string())), Ok(None));
        match closed.unopened.into_iter().find(has_folder) {
            None if !is_clean => files.begin_checkpoint(Checkpoint::All).run(positions),
            // The marker claims that no log needs recovery, which is unknown for this one.
            Some(unopened) => {
                tracing::warn!(partition = %unopened, "the log was never opened, so its directory is not marked as cleanly stopped");
                files.begin_checkpoint(Checkpoint::All).run(positions)
            }
            None => files.close(positions, epoch),
        }
    }

    /// Removes the record of earlier processes from all directories. A completely failed disk keeps its record, which
    /// is harmless because all directories must agree.
    pub fn forget_incarnations(&self) {
        for place in self.opened_directories() {
            let (files, path) = (self.files.clone(), self.directories[place].path.clone());
            self.disks.queue(self.directories[place].disk, Work::Arrange, move || {
                let _refused = past_incarnations::forget(&files, &path);
            });
        }
    }
}
