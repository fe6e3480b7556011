//! The log of a partition, in Kafka's file formats and on any implementation of [`Files`]. Topic partitions,
//! `__cluster_metadata`, `__consumer_offsets` and `__transaction_state` all use it.
//!
//! It appends, looks up, retains and removes batches. A read returns a [`Span`] of a file. Batch validation is in
//! `records`, real files are in `disk`, and `replicas` decides what each reader may see and when each log is compacted.
//!
//! Reading order: [`files`] (the seam to a disk), [`layout`] (names on disk), [`log`] and its operations [`append`],
//! [`read`], [`tail`], [`prefetch`], [`times`], [`roll`], [`flush`], [`close`], [`retain`], [`offload`], [`compaction`], [`truncate`], [`recover`] and `resume`; then
//! [`log_directory`] with [`positions`], [`deletion`], [`relocation`] and [`journal`]. Underneath are [`offset_index`],
//! [`time_index`], [`transaction_index`], [`producer_state`], [`epoch_history`] and the small files [`checkpoint`],
//! [`partition_metadata`], [`meta_properties`], [`clean_shutdown`] and [`past_incarnations`].

pub mod append;
pub mod checkpoint;
pub mod clean_shutdown;
pub mod close;
pub mod compaction;
pub mod deletion;
mod entry_file;
pub mod epoch_history;
mod failure;
pub mod files;
pub mod flush;
mod forget;
mod import;
pub mod inherit;
pub mod journal;
pub mod layout;
mod leftovers;
pub mod log;
pub mod log_directory;
pub mod meta_properties;
pub mod offload;
pub mod offset_index;
pub mod partition_metadata;
pub mod past_incarnations;
pub mod positions;
pub mod prefetch;
pub mod producer_snapshot;
pub mod producer_state;
pub mod read;
pub mod recover;
pub mod relocation;
pub mod reopen;
mod resume;
pub mod retain;
pub mod roll;
mod segment;
pub mod settings;
pub mod tail;
pub mod time_index;
pub mod times;
pub mod transaction_index;
pub mod truncate;
mod walk;

pub use append::{AppendError, Appended, NewBatch};
pub use compaction::{Compaction, CompactionBacklog, CompactionError, CompactionLimits, CompactionProgress};
pub use deletion::{FolderRemoval, FolderRemovalOutcome};
pub use epoch_history::{EpochHistory, EpochStart};
pub use files::{Descriptor, Entry, FileError, FileFault, FileMetadata, FileOperation, Files, HeldLock, LogFile};
pub use flush::{FlushOutcome, FlushWork};
pub use log::Log;
pub use log_directory::{DirectoryError, FoundLog, LogDirectory};
pub use meta_properties::MetaProperties;
pub use positions::{Checkpoint, CheckpointWork, LogPositions, RecoveryPoints};
pub use prefetch::Prefetch;
pub use producer_state::{Origin, ProducerRefusal};
pub use read::{ReadError, ReadLimits, SegmentPosition, Span};
pub use recover::{Checkpointed, Recovery};
pub use relocation::{LogCopy, Replaced};
pub use retain::{DeleteRecordsError, SegmentRemoval, SegmentRemovalOutcome};
pub use settings::{CompactionSettings, LogSettings};
pub use tail::Tails;
pub use time_index::TimestampOffset;
pub use transaction_index::AbortedTransaction;
pub use truncate::TruncateError;
