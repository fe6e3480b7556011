//! Closes all logs at shutdown, and decides which directories are marked as cleanly stopped.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use ottla_commit_log::{Checkpoint, FileError, FileOperation, Log, LogPositions};
use ottla_vocabulary::{BrokerEpoch, TopicPartition};
use ottla_waiting::{BoxFuture, Team, Work, all};

use super::Replicas;
use crate::partition::Partition;

/// The outcome of closing the logs of a directory.
#[derive(Default)]
struct ClosedLogs {
    positions: Vec<(TopicPartition, LogPositions)>,
    /// The partitions whose logs were never opened.
    unopened: Vec<TopicPartition>,
    failure: Option<FileError>,
}

impl ClosedLogs {
    fn on_error(&mut self, partition: &TopicPartition, error: FileError) {
        tracing::error!(%partition, "close the log: {error}");
        // A failed sync takes precedence over other errors.
        if self.failure.is_none() || error.act == FileOperation::Sync {
            self.failure = Some(error);
        }
    }
}

impl Replicas {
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
        let is_starting = self.env.view.config().roles.broker && self.folders.is_starting();
        let is_clean = is_clean && !is_starting;
        self.relocations.stop().await;
        let closing = self.opened_directories().map(|place| {
            let closing = Arc::clone(self).close_logs(place);
            Box::pin(async move { (place, closing.await) }) as BoxFuture<(usize, ClosedLogs)>
        });
        let closed = all(closing.collect()).await;
        let mut outcome = closed.iter().find_map(|(_, logs)| logs.failure.clone()).map_or(Ok(()), Err);
        // If one disk may have lost data, no directory may claim that this broker lost nothing.
        let has_lost =
            closed.iter().any(|(_, logs)| logs.failure.as_ref().is_some_and(|error| error.act == FileOperation::Sync));
        let epoch = if has_lost { BrokerEpoch(-1) } else { epoch };
        if has_lost {
            self.folders.forget_incarnations();
        }
        let marking = closed.into_iter().map(|(place, logs)| {
            let this = Arc::clone(self);
            self.env.disks.later(self.directories[place].disk, Work::Arrange, move || {
                this.close_directory(place, logs, epoch, is_clean).map(|()| this.save_loads(place))
            })
        });
        for marked in marking.collect::<Vec<_>>() {
            outcome = outcome.and(marked.await);
        }
        outcome
    }

    /// Writes the last files of all logs first, so that one call can sync them.
    async fn close_logs(self: Arc<Self>, place: usize) -> ClosedLogs {
        let directory = Arc::clone(&self.directories[place]);
        if let Some(group_commit) = &directory.group_commit {
            group_commit.begin_close();
        }
        let team = Team::new(&self.env.disks, directory.disk, self.env.view.config().log.recovery_threads);
        // Logs may still be queued for creation or deletion.
        self.env.disks.later(directory.disk, Work::Arrange, || ()).await;
        let begin = |partition: Arc<Partition>| (partition.name.clone(), partition.close().map(Log::begin_close));
        let (mut closed, mut closing) = (ClosedLogs::default(), Vec::new());
        for (name, begun) in Arc::clone(&team).map(self.table.of_directory(place), begin).await {
            match begun {
                Some(Ok(log)) => closing.push((name, log)),
                Some(Err(error)) => closed.on_error(&name, error),
                None => closed.unopened.push(name),
            }
        }
        let synced = self.env.disks.later(directory.disk, Work::Arrange, move || {
            let logs = closing.iter_mut().map(|(_, log)| log);
            directory.files.with(|files| files.as_ref().map(|files| files.sync_closing(logs)));
            closing
        });
        for (name, finished) in team.map(synced.await, |(name, log)| (name, log.finish())).await {
            match finished {
                Ok(positions) => closed.positions.push((name, positions)),
                Err(error) => closed.on_error(&name, error),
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
        files.close_journal()?;
        let positions = closed.positions.iter().map(|(partition, positions)| (partition, *positions));
        // A partition without a folder has no log that needs recovery.
        let has_folder =
            |name: &TopicPartition| !matches!(self.env.files.facts(&files.path().join(name.to_string())), Ok(None));
        let unopened = closed.unopened.into_iter().find(has_folder);
        // The marker claims that no log needs recovery, which is unknown for this one.
        if let Some(unopened) = &unopened {
            tracing::warn!(partition = %unopened, "the log was never opened, so its directory is not marked as cleanly stopped");
        }
        if !is_clean || unopened.is_some() {
            return files.begin_checkpoint(Checkpoint::All).run(positions);
        }
        // The clock may have been set back since the start.
        let now = self.env.now().wall;
        let downtimes = Vec::from_iter(self.downtimes.iter().map(|one| one.start..one.end.min(now)));
        files.close(positions, epoch, &downtimes)
    }
}
