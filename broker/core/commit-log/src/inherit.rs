//! Taking over the partitions whose oldest segments Apache Kafka has moved to tiered storage.
//!
//! Kafka has no file for that. It checkpoints the start of every tiered partition, and keeps the leader epochs from
//! there on. Opening the log would move both to the first local segment, so they are saved as an offloaded part first.

use std::path::{Path, PathBuf};

use ottla_vocabulary::Offset;

use crate::checkpoint::CheckpointError;
use crate::epoch_history::EpochHistory;
use crate::files::{FileError, Files, read_whole};
use crate::layout::{LEADER_EPOCHS, PRODUCER_SNAPSHOT, PartitionFile, segment_path};
use crate::log_directory::LogDirectory;
use crate::offload::{self, Offloaded};
use crate::producer_snapshot;

/// The folder that Kafka creates in its first log directory whenever it starts with tiered storage.
const INDEX_CACHE: &str = "remote-log-index-cache";

/// The topic in which Kafka lists its remote segments.
const REMOTE_METADATA: &str = "__remote_log_metadata";

/// The traces of Kafka's tiered storage in a log directory.
#[derive(Debug, Default)]
pub struct Inheritance {
    /// The partitions that start before their first segment. Removing old segments by hand has that effect too.
    pub partitions: Vec<Inherited>,
    /// True after a clean stop. After a power failure, outdated files can make any partition look tiered.
    pub is_clean: bool,
    /// The directory has a replica of `__remote_log_metadata`.
    pub has_remote_metadata: bool,
    /// Kafka's cache of remote indexes, if it is here.
    pub index_cache: Option<PathBuf>,
}

/// A partition with records that Kafka has offloaded.
#[derive(Debug)]
pub struct Inherited {
    /// Its folder.
    pub folder: PathBuf,
    part: Offloaded,
}

impl LogDirectory {
    /// Looks for traces of Kafka's tiered storage, without changing anything. Call it before any log is opened.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn find_inheritance(&self) -> Result<Inheritance, FileError> {
        let mut partitions = Vec::new();
        for found in self.partitions() {
            if let Some(start) = self.checkpoints.log_start(&found.partition) {
                let folder = self.path().join(found.partition.to_string());
                partitions
                    .extend(find_part(self.files().as_ref(), &folder, start)?.map(|part| Inherited { folder, part }));
            }
        }
        let has_cache = self.others().iter().any(|(name, _)| name == INDEX_CACHE);
        let index_cache = has_cache.then(|| self.path().join(INDEX_CACHE));
        let has_remote_metadata =
            self.partitions().iter().any(|found| found.partition.topic.as_str() == REMOTE_METADATA);
        Ok(Inheritance { partitions, is_clean: self.clean_stop.is_some(), has_remote_metadata, index_cache })
    }
}

impl Inherited {
    /// Durably records the offloaded part. Kafka refuses the directory from then on.
    ///
    /// # Errors
    /// On an I/O error.
    pub fn accept(&self, files: &dyn Files) -> Result<(), FileError> {
        self.part.write(files, &self.folder)
    }
}

fn find_part(files: &dyn Files, folder: &Path, start: Offset) -> Result<Option<Offloaded>, FileError> {
    let mut bases = Vec::new();
    for entry in files.list(folder)? {
        match PartitionFile::of(&entry.name) {
            PartitionFile::Log(base) => bases.push(base),
            // An interrupted compaction may be replacing the first segment.
            PartitionFile::Swap => return Ok(None),
            _ if entry.name == offload::FILE => return Ok(None),
            _ => {}
        }
    }
    let Some(end) = bases.into_iter().min().filter(|first| start < *first) else { return Ok(None) };
    let mut epochs = match EpochHistory::read(files, &folder.join(LEADER_EPOCHS)) {
        Ok(epochs) => epochs,
        Err(CheckpointError::File(error)) => return Err(error),
        Err(CheckpointError::Malformed { .. } | CheckpointError::Zeroed { .. }) => return Ok(None),
    };
    epochs.truncate_from_start(start);
    epochs.truncate_from_end(end);
    let snapshot = read_whole(files, &segment_path(folder, end, PRODUCER_SNAPSHOT), producer_snapshot::BYTES_MAX)?;
    Ok(epochs.latest().map(|_| Offloaded::new(epochs, end, snapshot.unwrap_or_default())))
}
