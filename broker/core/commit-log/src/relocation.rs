//! Moving a log to another log directory. A copy is built there in a `-future` folder, as in Kafka, and finally
//! replaces the log.

use std::collections::BTreeMap;
use std::sync::Arc;

use ottla_vocabulary::{Now, Offset, TopicId, TopicPartition, Uuid};

use crate::append::AppendError;
use crate::files::FileError;
use crate::layout::{deleted_folder, future_folder};
use crate::log::Log;
use crate::log_directory::LogDirectory;
use crate::positions::{Checkpoints, LogPositions};
use crate::producer_state::{ProducerEntry, ProducerState};
use crate::read::ReadError;
use crate::recover::Checkpointed;
use crate::settings::LogSettings;

/// A copy of a log in another log directory. The checkpoints do not mention it.
#[derive(Debug)]
pub struct LogCopy {
    /// The copy, which is written like the log of a follower.
    pub log: Log,
    partition: TopicPartition,
    checkpoints: Arc<Checkpoints>,
}

/// The folder of the former log, after the copy has replaced it.
#[derive(Debug)]
pub struct Replaced {
    /// The name of the folder, which the caller removes.
    pub folder: String,
    /// The result of making the rename durable.
    pub synced: Result<(), FileError>,
}

impl LogDirectory {
    /// Creates an empty copy of a log that is in another directory.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn begin_copy(
        &self,
        partition: &TopicPartition,
        topic: TopicId,
        settings: Arc<LogSettings>,
        unique: Uuid,
        now: Now,
    ) -> Result<LogCopy, FileError> {
        let log = self.create_in(&self.path().join(future_folder(partition, unique)), topic, settings, now)?;
        Ok(LogCopy { log, partition: partition.clone(), checkpoints: Arc::clone(&self.checkpoints) })
    }
}

impl Log {
    /// Returns the producers with which a copy starts. They include the offloaded transactions that end in the local log,
    /// or the copy would not index their aborts.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn producers_at_start(&mut self) -> Result<ProducerState, ReadError> {
        let start = self.log_start;
        let remembered = self.producers.before(start);
        if !self.has_offloaded() {
            return Ok(remembered);
        }
        let mut entries =
            BTreeMap::from_iter(remembered.producers().map(|(producer, entry)| (producer, entry.clone())));
        // A transaction would never end if compaction had removed its marker.
        let part = self.state_at_start()?.filter(|_| self.markers_start() <= start);
        let snapshot = part.and_then(|part| part.producers_before(start));
        for (producer, entry) in snapshot.iter().flat_map(ProducerState::producers) {
            if entry.transaction_start.is_some() {
                entries.entry(producer).or_insert_with(|| entry.clone()).transaction_start = entry.transaction_start;
            }
        }
        // Without a snapshot, the index still has the aborted ones.
        for aborted in self.aborted_transactions(start, start)? {
            let entry = entries.entry(aborted.producer).or_insert_with(ProducerEntry::unseen);
            entry.transaction_start = Some(aborted.first_offset);
        }
        Ok(ProducerState::from_entries(start, entries))
    }
}

impl LogCopy {
    /// Returns the name of the copy's folder.
    pub fn folder(&self) -> String {
        self.log.folder().file_name().unwrap_or_default().to_string_lossy().into_owned()
    }

    /// Appends batches that were read from the log.
    ///
    /// # Errors
    /// As [`Log::append_replicated`].
    pub fn append(&mut self, batches: &[u8], now: Now) -> Result<(), AppendError> {
        let copy = &mut self.log;
        if let Some(start) = copy.start_for(batches) {
            copy.reset_to_producers(copy.producers.before(start), now)?;
        }
        copy.append_replicated(batches, now)?;
        // A log keeps each transaction in memory until its high watermark passes the marker. Nobody reads the copy, and it gets
        // the real high watermark when it replaces the log.
        copy.advance_high_watermark(copy.log_end());
        Ok(())
    }

    /// Replaces the log with the copy. Both must hold the same records, and the caller must hold the log's lock.
    ///
    /// After a crash during the call, at least one of the two directories has the partition, and every copy is
    /// complete.
    ///
    /// # Errors
    /// On an I/O error on either disk. The log then stays where it is.
    pub fn replace(self, log: &mut Log, unique: Uuid, now: Now) -> Result<Replaced, FileError> {
        let LogCopy { log: mut copy, partition, checkpoints } = self;
        let (files, settings) = (copy.files.clone(), Arc::clone(&log.settings));
        let (growing, directory) = (copy.folder.clone(), checkpoints.directory.clone());
        let place = directory.join(partition.to_string());
        // The batches of a compacted log do not show where each epoch started.
        copy.epochs = log.epochs.clone();
        copy.write_epochs()?;
        // Nor do they show the producers of deleted or offloaded batches.
        copy.producers = log.producers.clone();
        copy.store_compacted(log.compacted)?;
        if let Some(offloaded) = &log.offloaded {
            offloaded.write(&*files, &growing)?;
        }
        // The copy may have records that compaction has removed from the log since.
        let (recovery_point, cleaned) = (copy.close(now)?, Offset::ZERO);
        let positions = LogPositions { recovery_point, cleaned, is_start_on_disk: false, ..log.positions() };
        checkpoints.write_one(&partition, positions)?;
        files.rename(&growing, &place)?;
        let checkpointed = Checkpointed {
            clean_stop: true,
            recovery_point: positions.recovery_point,
            log_start: positions.log_start,
            high_watermark: positions.high_watermark,
            ..Checkpointed::default()
        };
        let folder = deleted_folder(&partition, unique);
        let above = log.folder.parent().unwrap_or(&log.folder).to_owned();
        let opened = files
            .sync_folder(&directory)
            .and_then(|()| Log::open(files.clone(), place.clone(), settings, checkpointed, now))
            .and_then(|(opened, _)| files.rename(&log.folder, &above.join(&folder)).map(|()| opened));
        let opened = match opened {
            Ok(opened) => opened,
            Err(error) => {
                // If this fails too, the next start uses the replica in the directory that the controller has on
                // record.
                let _ = files.rename(&place, &growing);
                return Err(error);
            }
        };
        // Without this sync, a power failure could restore the old log, which lacks all later writes.
        let synced = files.sync_folder(&above);
        *log = opened;
        Ok(Replaced { folder, synced })
    }
}
