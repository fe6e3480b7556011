//! The laws that say which errors a client may get. Each names an error code, the requests that may fail with it, and
//! the cause that must have preceded it.
//!
//! An error is either a consequence of a disk failure since the process started, or a bug. For example, an unreadable
//! log explains no error in another log. The laws mirror the node's own rules for disk failures, and a law that is more
//! lenient says what it tolerates. Errors unrelated to disks, such as those of a rebalancing group, are handled in
//! `check`.

use std::path::Path;

use ottla_api::Close;
use ottla_commit_log::checkpoint::CheckpointError;
use ottla_commit_log::meta_properties::MetaPropertiesError;
use ottla_commit_log::{DirectoryError, FileError, FileOperation};
use ottla_node::BootError;
use ottla_vocabulary::TopicPartition;
use ottla_vocabulary::group::coordinator_partition;
use ottla_wire::ErrorCode;

use crate::broken;
use crate::disk::Refusal;
use crate::model::Kept;
use crate::question::{Question, TIMEOUT_MS};
use crate::workload::{GROUP, Place};
use crate::world::{DIRECTORY, OFFSETS_PARTITIONS, World};

/// The folder of the metadata log.
const METADATA: &str = "__cluster_metadata-0";

/// The number of disk failures listed in a violation.
const LISTED_MAX: usize = 5;

impl World {
    /// Accepts an error that has a cause.
    ///
    /// # Errors
    /// When no law explains it.
    pub(crate) fn excused(&self, question: &Question, code: ErrorCode) -> Kept {
        if self.is_explained(question, code) {
            return Ok(());
        }
        broken!("{question} is answered {}, and no law explains that: {}", code.name(), self.refused().describe())
    }

    /// Accepts a closed connection in place of a response, which is how some errors are reported.
    ///
    /// # Errors
    /// If no law explains any of the errors that close a connection.
    pub(crate) fn close_excused(&self, question: &Question, close: &Close) -> Kept {
        let codes: &[ErrorCode] = match close {
            Close::NoController => &[ErrorCode::NotController],
            // The topic was deleted while the produce waited.
            Close::UnacknowledgedProduce(_) if question.place().is_some_and(|place| !self.is_current(place)) => {
                return Ok(());
            }
            Close::UnacknowledgedProduce(_) => {
                &[ErrorCode::KafkaStorageError, ErrorCode::NotLeaderOrFollower, ErrorCode::RequestTimedOut]
            }
            _ => &[],
        };
        if codes.iter().any(|code| self.is_explained(question, *code)) {
            return Ok(());
        }
        broken!(
            "the connection of {question} is closed ({close}), and no law explains that: {}",
            self.refused().describe()
        )
    }

    fn is_explained(&self, question: &Question, code: ErrorCode) -> bool {
        let refused = self.refused();
        let has_timed_out = TIMEOUT_MS as u64 <= self.waited_ms;
        // A broker that was fenced, or that cannot follow the metadata afterwards, leads nothing.
        let may_lead_nothing = self.may_lead_nothing || refused.hides_metadata();
        let is_explained = match code {
            ErrorCode::RequestTimedOut => has_timed_out && question.has_timeout(),
            ErrorCode::NotLeaderOrFollower => may_lead_nothing,
            // No broker is available to lead a new partition.
            ErrorCode::InvalidReplicationFactor => may_lead_nothing && matches!(question, Question::CreateTopic(..)),
            // The member's write did not reach the disk in time.
            ErrorCode::CoordinatorNotAvailable if has_timed_out => question.is_of_group(),
            ErrorCode::CoordinatorNotAvailable | ErrorCode::CoordinatorLoadInProgress | ErrorCode::NotCoordinator => {
                // A coordinator that has not responded yet may still be loading. It must finish only once the world is
                // healed.
                may_lead_nothing || (question.is_of_group() && !self.known.is_coordinated)
            }
            _ => false,
        };
        is_explained || refused.explains(question, code, self.known.is_open)
    }

    /// Returns the disk failures, relative to the request whose response is being checked.
    pub(crate) fn refused(&self) -> Refused {
        Refused { all: self.disk.refusals(), before: self.known.refusals }
    }
}

/// The disk operations that have failed since the process started.
pub struct Refused {
    /// The failures, oldest first.
    pub all: Vec<Refusal>,
    /// The number of failures before the request or stop in question began.
    pub before: usize,
}

impl Refused {
    /// Returns whether a disk failure explains this error code for a request. `is_open` says whether the partition's
    /// log was known to be open when the request was sent.
    pub fn explains(&self, question: &Question, code: ErrorCode, is_open: bool) -> bool {
        match (question, code) {
            (
                Question::Produce { partition, .. } | Question::DeleteRecords { partition, .. },
                ErrorCode::KafkaStorageError,
            ) => self.stops_writes(&partition.to_string()) || (!is_open && self.keeps_closed(partition)),
            (Question::Fetch { partition, .. }, ErrorCode::KafkaStorageError) => {
                self.stops_reads(partition) || (!is_open && self.keeps_closed(partition))
            }
            // The start and end offsets of an open log are in memory.
            (Question::ListOffset { partition, .. }, ErrorCode::KafkaStorageError) => {
                !is_open && self.keeps_closed(partition)
            }
            // The controller has no space for the records, and keeps running.
            (Question::CreateTopic(..) | Question::DeleteTopic { .. }, ErrorCode::KafkaStorageError) => {
                self.meanwhile(METADATA)
            }
            (Question::CreateTopic(..) | Question::DeleteTopic { .. }, ErrorCode::NotController) => {
                self.ends_controller()
            }
            // Clients share the wait for a block of ids, so the failure may be older than the request. This tolerates
            // that no id is issued long after the disk has recovered, until the world is healed.
            (Question::InitProducerId, ErrorCode::CoordinatorLoadInProgress) => {
                self.all.iter().any(|one| one.is_of(METADATA))
            }
            (question, ErrorCode::NotCoordinator) if question.is_of_group() => {
                let partition = coordinator_partition(GROUP, OFFSETS_PARTITIONS);
                self.stops_writes(&format!("__consumer_offsets-{partition}"))
            }
            _ => false,
        }
    }

    /// Returns whether a log may reject records: it had a disk failure during the request, or the log or its directory
    /// had failed before. After one lost write, a directory accepts no more writes for any partition.
    ///
    /// A failed read for a client does not fail a log, but a failed read during an append does. The two look the same
    /// here, so this tolerates a log that rejects records after the former.
    fn stops_writes(&self, log: &str) -> bool {
        let fails_log = |one: &Refusal| one.is_of(log) && one.is_for_good();
        let fails_directory = |one: &Refusal| !one.is_of(METADATA) && fails_directory(&one.error);
        self.meanwhile(log) || self.all.iter().any(|one| fails_log(one) || fails_directory(one))
    }

    /// Returns whether a read of this log failed during the request. Writes do not count: a log works without an index
    /// that it cannot rebuild.
    ///
    /// After a failed truncation, earlier read errors count too. They can interrupt the log's recovery, and the log stays
    /// unreadable until a retry succeeds.
    fn stops_reads(&self, partition: &Place) -> bool {
        let log = partition.to_string();
        let is_of_reading = |one: &Refusal| {
            matches!(
                one.error.act,
                FileOperation::Open | FileOperation::Read | FileOperation::Measure | FileOperation::List
            )
        };
        let truncation = self.all.iter().position(|one| one.is_of(&log) && one.error.act == FileOperation::Truncate);
        let first = truncation.map_or(self.before, |truncation| truncation.min(self.before));
        self.all.iter().skip(first).any(|one| one.is_of(&log) && is_of_reading(one))
    }

    /// Returns whether a log may have failed to open or be created, which also needs its directory. The node retries
    /// every second, and must succeed only once the world is healed.
    fn keeps_closed(&self, partition: &Place) -> bool {
        self.all.iter().any(|one| one.is_of(&partition.to_string()) || one.log().is_none())
    }

    /// Returns whether the node may have failed to read the metadata log.
    fn hides_metadata(&self) -> bool {
        self.all
            .iter()
            .any(|one| one.is_of(METADATA) && matches!(one.error.act, FileOperation::Open | FileOperation::Read))
    }

    /// Returns whether the metadata log has failed permanently.
    fn ends_controller(&self) -> bool {
        self.all.iter().any(|one| one.is_of(METADATA) && one.is_for_good())
    }

    /// Returns whether the controller may be unable to grant a controlled shutdown.
    pub(crate) fn delays_leave(&self) -> bool {
        self.meanwhile(METADATA) || self.ends_controller()
    }

    /// Returns whether a disk failure explains this startup error. Partition logs never prevent a start, except through
    /// the file that holds each folder's topic id.
    pub(crate) fn prevents_start(&self, error: &BootError) -> bool {
        match error {
            BootError::File(error)
            | BootError::Directory(
                DirectoryError::File(error)
                | DirectoryError::Checkpoint(CheckpointError::File(error))
                | DirectoryError::Meta(MetaPropertiesError::File(error)),
            ) => self.leads_to(error),
            BootError::Damaged(..) | BootError::Unreadable(_) | BootError::MetadataLog(_) | BootError::NotTakenIn => {
                self.all.iter().any(|one| one.is_of(METADATA))
            }
            _ => false,
        }
    }

    /// Returns whether an error is a disk failure or follows from one, such as a missing file whose creation failed.
    pub(crate) fn leads_to(&self, error: &FileError) -> bool {
        self.all.iter().any(|one| one.log() == log_of(&error.path))
    }

    /// Returns whether an operation on a log failed during the request.
    fn meanwhile(&self, log: &str) -> bool {
        self.all.iter().skip(self.before).any(|one| one.is_of(log))
    }

    /// Describes the latest failures, for a violation message.
    pub(crate) fn describe(&self) -> String {
        if self.all.is_empty() {
            return "the disk refused nothing".to_owned();
        }
        let latest = self.all.iter().rev().take(LISTED_MAX);
        let latest: Vec<String> = latest.map(|one| format!("at {} ms {}", one.at.as_millis(), one.error)).collect();
        format!("the disk refused {} operations, the latest first: {}", self.all.len(), latest.join("; "))
    }
}

impl Refusal {
    /// Returns the folder of the affected partition. `None` for files of the whole directory, which include the folders
    /// of deleted partitions.
    pub(crate) fn log(&self) -> Option<&str> {
        log_of(&self.error.path)
    }

    /// Returns whether this log was affected. A failed sync of the directory affects every log, because creating a log
    /// syncs its name.
    fn is_of(&self, log: &str) -> bool {
        let is_of_names = self.error.act == FileOperation::Sync && self.error.path == Path::new(DIRECTORY);
        self.log() == Some(log) || is_of_names
    }
}

fn log_of(path: &Path) -> Option<&str> {
    let folder = path.strip_prefix(DIRECTORY).ok()?.iter().next()?.to_str()?;
    TopicPartition::from_folder(folder).map(|_| folder)
}

/// Returns whether this error stops all writes to a directory. It duplicates the rule in `replicas/directory_health.rs` on
/// purpose: a law that used the node's code could not find a bug in it.
fn fails_directory(error: &FileError) -> bool {
    match error.act {
        FileOperation::Sync => true,
        FileOperation::Create
        | FileOperation::Write
        | FileOperation::Truncate
        | FileOperation::Rename
        | FileOperation::Remove => !error.may_be_transient(),
        FileOperation::Open
        | FileOperation::Read
        | FileOperation::Measure
        | FileOperation::List
        | FileOperation::Lock => false,
    }
}
