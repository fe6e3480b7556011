//! Names on disk: the files of a partition's folder and of a log directory, and the suffixes of files and folders in
//! transition. Unless noted, the names are Kafka's, so its tools and its broker can read our directories.

use std::path::{Path, PathBuf};

use ottla_vocabulary::{Offset, TopicId, TopicPartition, Uuid};

/// Suffix of a segment's records.
pub const LOG: &str = ".log";
/// Suffix of a segment's offset index.
pub const OFFSET_INDEX: &str = ".index";
/// Suffix of a segment's time index.
pub const TIME_INDEX: &str = ".timeindex";
/// Suffix of a segment's index of aborted transactions.
pub const TRANSACTION_INDEX: &str = ".txnindex";
/// Suffix of a snapshot of the producer state at an offset.
pub const PRODUCER_SNAPSHOT: &str = ".snapshot";
/// Suffix of a resume point. Specific to Ottla. It ends in [`DELETED`], so that Kafka and older
/// releases, which would not keep the file valid, remove it when they open the log.
pub const RESUME_POINT: &str = ".resume.deleted";
/// Additional suffix of a file that awaits removal.
pub const DELETED: &str = ".deleted";
/// Marks an index that is being rebuilt. It ends in [`DELETED`], so that a start removes it, in Kafka too.
pub const REBUILDING: &str = ".tmp.deleted";
/// Additional suffix of a file that compaction is writing. Recovery discards it.
pub const CLEANED: &str = ".cleaned";
/// Additional suffix of a file that compaction has finished. Recovery swaps it in.
pub const SWAP: &str = ".swap";
/// Kafka's suffix for metadata snapshots that await removal. The metadata log's own recovery handles them.
pub const CHECKPOINT_DELETED: &str = ".checkpoint.deleted";

/// The partition's leader epochs.
pub const LEADER_EPOCHS: &str = "leader-epoch-checkpoint";
/// The partition's topic id.
pub const PARTITION_METADATA: &str = "partition.metadata";

/// The partition's [removed tombstones and markers](crate::compaction::Removals). Specific to Ottla. It ends in
/// [`DELETED`] for the same reason as [`RESUME_POINT`].
pub const REMOVALS: &str = "ottla-tombstones.deleted";

/// Marks a failed sync: the partition's cached pages may not be on disk. Specific to Ottla; Kafka ignores it.
pub const SYNC_FAILED: &str = "ottla-sync-failed";

/// Marks a log that was created empty before its broker had registered, so that the controller may not know of the loss.
/// Specific to Ottla; Kafka ignores it.
pub const UNREPORTED: &str = "ottla-unreported";

/// Marks a log that may have had records in a damaged journal, until the controller has been told. Specific to Ottla;
/// Kafka ignores it.
pub const DAMAGED: &str = "ottla-damaged";

/// Describes a deleted topic or replica that is kept in the trash. Specific to Ottla; Kafka removes it with its folder.
pub const TRASH_NOTE: &str = "ottla-trash";
/// Prefix of the files with the groups' offsets of such a topic. The partition of their coordinator follows.
pub const TRASH_OFFSETS: &str = "ottla-offsets-";
/// Prefix of the folder of such a topic. No real partition has that index.
const TRASH_FOLDER: &str = "__ottla_trash-2147483647.";

/// The lock of a log directory.
pub const LOCK: &str = ".lock";
/// The cluster and node that own a log directory.
pub const META_PROPERTIES: &str = "meta.properties";
/// The [journal](crate::journal) of a log directory. Specific to Ottla.
pub const JOURNAL: &str = "ottla-journal";
/// Prefix of a journal that was kept because it is damaged. A number follows.
pub const DAMAGED_JOURNAL: &str = "ottla-journal.damaged-";
/// The clean shutdown marker.
pub const CLEAN_SHUTDOWN: &str = ".kafka_cleanshutdown";
/// The earlier broker incarnations whose writes are intact. Specific to Ottla; Kafka ignores it.
pub const LIVES: &str = ".ottla_lives";
/// The offset up to which each partition is known to be durable.
pub const RECOVERY_POINTS: &str = "recovery-point-offset-checkpoint";
/// The high watermarks.
pub const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
/// The offset up to which each partition is compacted.
pub const CLEANER_OFFSETS: &str = "cleaner-offset-checkpoint";
/// Log start offsets that the name of the first segment does not imply.
pub const LOG_STARTS: &str = "log-start-offset-checkpoint";

/// Returns the name of a segment's file: its base offset in twenty digits, and a suffix.
pub fn segment_file(base: Offset, suffix: &str) -> String {
    format!("{:020}{suffix}", base.0)
}

/// Returns the path of a segment's file in a partition's folder.
pub fn segment_path(folder: &Path, base: Offset, suffix: &str) -> PathBuf {
    folder.join(segment_file(base, suffix))
}

/// Returns the path of a segment's file with an additional suffix: [`CLEANED`], [`SWAP`], [`DELETED`] or [`REBUILDING`].
pub fn staged_path(folder: &Path, base: Offset, suffix: &str, stage: &str) -> PathBuf {
    folder.join(segment_file(base, suffix) + stage)
}

/// Parses the offset at the start of a file name.
pub(crate) fn offset_of(name: &str) -> Option<Offset> {
    let (digits, rest) = name.split_at_checked(20)?;
    let is_segment = rest.starts_with('.') && digits.bytes().all(|byte| byte.is_ascii_digit());
    if is_segment { digits.parse().map(Offset).ok() } else { None }
}

/// The kind of a file in a partition's folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PartitionFile {
    /// A segment's records.
    Log(Offset),
    /// A segment's offset index.
    OffsetIndex(Offset),
    /// A segment's time index.
    TimeIndex(Offset),
    /// A segment's aborted transactions.
    TransactionIndex(Offset),
    /// A snapshot of the producer state at an offset.
    ProducerSnapshot(Offset),
    /// The state from which recovery can continue at an offset.
    ResumePoint(Offset),
    /// A file that awaits removal, or unfinished output of compaction.
    Leftover,
    /// A file that compaction has finished but not yet swapped in.
    Swap,
    /// Any other file, such as the snapshots and the quorum state of the metadata topic.
    Other,
}

impl PartitionFile {
    /// Classifies a file by its name.
    pub fn of(name: &str) -> PartitionFile {
        if name.ends_with(CHECKPOINT_DELETED) || name == REMOVALS {
            return PartitionFile::Other;
        }
        if (name.ends_with(DELETED) && !name.ends_with(RESUME_POINT)) || name.ends_with(CLEANED) {
            return PartitionFile::Leftover;
        }
        if name.ends_with(SWAP) {
            return PartitionFile::Swap;
        }
        let Some(base) = offset_of(name) else { return PartitionFile::Other };
        match &name[20..] {
            LOG => PartitionFile::Log(base),
            OFFSET_INDEX => PartitionFile::OffsetIndex(base),
            TIME_INDEX => PartitionFile::TimeIndex(base),
            TRANSACTION_INDEX => PartitionFile::TransactionIndex(base),
            PRODUCER_SNAPSHOT => PartitionFile::ProducerSnapshot(base),
            RESUME_POINT => PartitionFile::ResumePoint(base),
            _ => PartitionFile::Other,
        }
    }
}

/// The kind of a folder in a log directory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PartitionFolder {
    /// The folder of a partition.
    Partition(TopicPartition),
    /// A deleted partition that awaits removal.
    Deleted,
    /// A partition that was being copied from another log directory.
    Future,
    /// A partition that was set aside because the cluster metadata did not list it.
    Stray,
    /// Any other folder.
    Other,
}

impl PartitionFolder {
    /// Classifies a folder by its name.
    pub fn of(name: &str) -> PartitionFolder {
        if let Some(partition) = TopicPartition::from_folder(name) {
            return PartitionFolder::Partition(partition);
        }
        // Kafka appends a dot, a random id in 32 hex digits and the suffix to the partition's name.
        let in_flight = |suffix: &str| {
            let rest = name.strip_suffix(suffix);
            rest.and_then(|rest| rest.rsplit_once('.')).is_some_and(|(partition, _)| partition.contains('-'))
        };
        if in_flight("-delete") {
            PartitionFolder::Deleted
        } else if in_flight("-future") {
            PartitionFolder::Future
        } else if in_flight("-stray") {
            PartitionFolder::Stray
        } else {
            PartitionFolder::Other
        }
    }
}

/// Returns the name of a deleted partition's folder.
pub fn deleted_folder(partition: &TopicPartition, unique: Uuid) -> String {
    passing_folder(partition, unique, "delete")
}

/// Returns the name of a topic's own folder in the trash. Kafka and older releases take it for a deleted partition.
pub fn trash_folder(topic: TopicId) -> String {
    format!("{TRASH_FOLDER}{:032x}-delete", u128::from_be_bytes(topic.0.0))
}

/// Returns the topic that a [`trash_folder`] belongs to.
pub fn topic_of_trash(name: &str) -> Option<TopicId> {
    let hex = name.strip_prefix(TRASH_FOLDER)?.strip_suffix("-delete")?;
    Some(TopicId(Uuid(u128::from_str_radix(hex, 16).ok()?.to_be_bytes())))
}

/// Returns the name of the folder into which a partition is copied from another log directory.
pub fn future_folder(partition: &TopicPartition, unique: Uuid) -> String {
    passing_folder(partition, unique, "future")
}

/// Returns the partition that a future folder belongs to. Topics whose names would be shortened in it are never moved.
pub fn partition_of_future(name: &str) -> Option<TopicPartition> {
    let (partition, _) = name.strip_suffix("-future")?.rsplit_once('.')?;
    TopicPartition::from_folder(partition)
}

/// Returns the name of the folder of a partition that the cluster does not know.
pub fn stray_folder(partition: &TopicPartition, unique: Uuid) -> String {
    passing_folder(partition, unique, "stray")
}

/// Shortens the topic name so that the result fits the file system's limit of 255 bytes. The id keeps it unique.
fn passing_folder(partition: &TopicPartition, unique: Uuid, word: &str) -> String {
    let hex: String = unique.0.iter().map(|byte| format!("{byte:02x}")).collect();
    let ending = format!(".{hex}-{word}");
    let ending_with_index = format!("-{}{ending}", partition.partition);
    let mut topic = partition.topic.to_string();
    topic.truncate(255 - ending_with_index.len()); // topic names are ASCII
    topic + &ending_with_index
}

#[cfg(test)]
mod tests {
    use ottla_vocabulary::{PartitionIndex, TopicName};

    use super::*;

    #[test]
    fn a_partitions_files_are_classified_by_name() {
        let at = Offset(368_769);
        assert_eq!(segment_file(at, LOG), "00000000000000368769.log");
        for (name, kind) in [
            ("00000000000000368769.log", PartitionFile::Log(at)),
            ("00000000000000368769.index", PartitionFile::OffsetIndex(at)),
            ("00000000000000368769.timeindex", PartitionFile::TimeIndex(at)),
            ("00000000000000368769.txnindex", PartitionFile::TransactionIndex(at)),
            ("00000000000000368769.snapshot", PartitionFile::ProducerSnapshot(at)),
            ("00000000000000368769.resume.deleted", PartitionFile::ResumePoint(at)),
            ("00000000000000368769.log.deleted", PartitionFile::Leftover),
            ("00000000000000368769.index.cleaned", PartitionFile::Leftover),
            ("00000000000000368769.log.swap", PartitionFile::Swap),
            ("00000000000000000004-0000000001.checkpoint", PartitionFile::Other),
            ("00000000000000000004-0000000001.checkpoint.deleted", PartitionFile::Other),
            ("+0000000000000368769.log", PartitionFile::Other),
            ("99999999999999999999.log", PartitionFile::Other),
            ("leader-epoch-checkpoint", PartitionFile::Other),
            ("quorum-state", PartitionFile::Other),
            ("äääääääääää.log", PartitionFile::Other),
        ] {
            assert_eq!(PartitionFile::of(name), kind, "{name}");
        }
    }

    #[test]
    fn a_directorys_folders_are_classified_by_name() {
        let partition = TopicPartition::new(TopicName::new("a-b").unwrap(), PartitionIndex(7));
        let deleted = deleted_folder(&partition, Uuid::ONE);
        assert_eq!(deleted, "a-b-7.00000000000000000000000000000001-delete");
        let future = future_folder(&partition, Uuid::ONE);
        assert_eq!(partition_of_future(&future), Some(partition.clone()));
        assert_eq!(partition_of_future(&deleted), None);
        assert_eq!(PartitionFolder::of("a-b-7"), PartitionFolder::Partition(partition));
        assert_eq!(PartitionFolder::of(&deleted), PartitionFolder::Deleted);
        assert_eq!(PartitionFolder::of("a-b-7.0123-future"), PartitionFolder::Future);
        assert_eq!(PartitionFolder::of("a-b-7.0123-stray"), PartitionFolder::Stray);
        assert_eq!(PartitionFolder::of("lost+found"), PartitionFolder::Other);
        assert_eq!(PartitionFolder::of("x-delete"), PartitionFolder::Other);
    }

    #[test]
    fn the_longest_topic_still_has_a_name_when_deleted() {
        let topic = TopicName::new(&"t".repeat(249)).unwrap();
        let partition = TopicPartition::new(topic, PartitionIndex(i32::MAX));
        let deleted = deleted_folder(&partition, Uuid::ONE);
        assert_eq!(deleted.len(), 255);
        assert_eq!(PartitionFolder::of(&deleted), PartitionFolder::Deleted);
        let stray = stray_folder(&partition, Uuid::ONE);
        assert_eq!(stray.len(), 255);
        assert_eq!(PartitionFolder::of(&stray), PartitionFolder::Stray);
    }
}
