//! The reasons for which a batch is refused, with the error that the producer gets for each.

use std::fmt::Display;

use ottla_vocabulary::{LeaderEpoch, NodeId, Offset};
use ottla_wire::ErrorCode;

macro_rules! reasons {
    ($($(#[$doc:meta])* $name:ident = $label:literal, $code:ident, $message:literal;)*) => {
        /// Why a batch was refused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Reason {
            $($(#[$doc])* $name,)*
        }

        /// Each reason with its metric label, its error code and its message.
        pub const REASONS: &[(Reason, &str, ErrorCode, &str)] = &[$((Reason::$name, $label, ErrorCode::$code, $message),)*];
    };
}

// `{}` in a message stands for the details of a case. An empty message is left out, as in Kafka. A plain error code means
// the first reason that has it.
//
// Several reasons share NOT_ENOUGH_REPLICAS, because it is the one code that every client retries without asking for metadata.
reasons! {
    /// The user may not write to the topic.
    TopicDenied = "topic_denied", TopicAuthorizationFailed, "";
    /// The user may not use the transactional id.
    TransactionDenied = "transaction_denied", TransactionalIdAuthorizationFailed, "";
    /// `acks` is none of 0, 1 and −1.
    InvalidAcks = "invalid_acks", InvalidRequiredAcks, "";
    /// No topic has this name, or the topic lacks this partition.
    UnknownPartition = "unknown_partition", UnknownTopicOrPartition, "";
    /// No topic has this id.
    UnknownTopicId = "unknown_topic_id", UnknownTopicId, "";
    /// Only brokers write to the topic.
    InternalTopic = "internal_topic", InvalidTopicException, "";
    /// This broker does not lead the partition.
    NotLeader = "not_leader", NotLeaderOrFollower, "";
    /// Fewer replicas are in sync than `min.insync.replicas`.
    TooFewInSync = "too_few_in_sync", NotEnoughReplicas, "";
    /// The log cannot be written.
    StorageError = "storage_error", KafkaStorageError, "";
    /// A broker of the cluster lacks free space.
    OutOfSpace = "out_of_space", KafkaStorageError, "";
    /// The batch was still waiting for its append when its time was up.
    TimedOut = "timed_out", RequestTimedOut, "";
    /// Too many bytes already wait for the disk, the object store or a migration.
    BacklogFull = "backlog_full", RequestTimedOut, "";
    /// A migration has not released the topic yet.
    Held = "held", NotEnoughReplicas,
        "Topic {} is still copied from another cluster. It accepts producers after `ottla migrate release`.";
    /// An ordinary batch was sent to a topic that imports.
    Importing = "importing", PolicyViolation,
        "Topic {} has ottla.import=true, so only a mirror or a restore may write to it. Remove the setting when that has \
         finished.";
    /// An import was sent to an ordinary topic.
    NotImporting = "not_importing", PolicyViolation,
        "Topic {} does not have ottla.import=true, so it accepts no batches with their own offsets.";
    /// The batch has a wrong checksum, or cannot be read.
    Corrupt = "corrupt", CorruptMessage, "{}";
    /// The batch or one of its records breaks a rule of the format or of the topic.
    InvalidRecord = "invalid_record", InvalidRecord, "{}";
    /// A timestamp is outside the range that the topic allows.
    InvalidTimestamp = "invalid_timestamp", InvalidTimestamp, "{}";
    /// The version of the request does not allow the batch's codec.
    UnsupportedCodec = "unsupported_codec", UnsupportedCompressionType, "{}";
    /// The batch exceeds a limit on its size, or on the memory for processing it.
    TooLarge = "too_large", MessageTooLarge, "{}";
    /// The batch exceeds `segment.bytes`.
    LargerThanSegment = "larger_than_segment", RecordListTooLarge, "{}";
    /// The request's earlier batches have used up its [`Expansion`](super::Expansion).
    RequestExpanded = "request_expanded", RequestTimedOut,
        "The batches before this one in the request decompress to more than {} bytes. Send it again.";
    /// A record lacks a schema id that the topic accepts.
    InvalidSchema = "invalid_schema", InvalidRecord, "{}";
    /// A schema id is unknown, and the registry's topic cannot be read.
    SchemasUnreadable = "schemas_unreadable", NotEnoughReplicas, "Schema ids cannot be validated, because {}.";
    /// The user's share of the memory for producers is used up.
    ProducerMemory = "producer_memory", NotEnoughReplicas,
        "The broker has no memory for another producer of this user. Send the batch again later.";
    /// An earlier batch of the producer is missing.
    OutOfOrder = "out_of_order", OutOfOrderSequenceNumber, "{}";
    /// An earlier batch of the producer may be missing. OUT_OF_ORDER_SEQUENCE_NUMBER is fatal in librdkafka if none is.
    MayOvertake = "may_overtake", NotEnoughReplicas, "A batch of {} may have gone to another broker. Send it again.";
    /// The producer has a later epoch.
    Fenced = "fenced", InvalidProducerEpoch, "{}";
    /// The partition is not part of an ongoing transaction of the producer.
    NotInTransaction = "not_in_transaction", InvalidTxnState, "{}";
    /// The transaction's coordinator must be asked again.
    Unverified = "unverified", NotEnoughReplicas, "{}";
    /// Any other error, such as one of the transaction's coordinator, whose code replaces this one.
    Other = "other", UnknownServerError, "{}";
}

impl Reason {
    /// Returns the reason that a plain error code stands for.
    pub fn of(code: ErrorCode) -> Reason {
        REASONS.iter().find(|row| row.2 == code).map_or(Reason::Other, |row| row.0)
    }

    /// Returns the refusal for this reason, with the details of the case in its message.
    pub fn with(self, details: impl Display) -> NotWritten {
        let (reason, _, code, message) = REASONS[self as usize];
        let message = Some(message.replace("{}", &details.to_string())).filter(|message| !message.is_empty());
        NotWritten { reason, code, message, records: Vec::new(), log_start: None, leader: None }
    }
}

/// The error for a batch that was refused, or whose acknowledgement has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NotWritten {
    /// The cause. A stand-in derives it from the error code of its leader.
    pub reason: Reason,
    /// Kafka's error code.
    pub code: ErrorCode,
    /// A human-readable explanation.
    pub message: Option<String>,
    /// The invalid records, each with its index in the batch and its problem.
    pub records: Vec<(i32, String)>,
    /// The log start offset, if it is known.
    pub log_start: Option<Offset>,
    /// The current leader, if the client has the wrong node or a stale epoch.
    pub leader: Option<(NodeId, LeaderEpoch)>,
}

impl From<Reason> for NotWritten {
    fn from(reason: Reason) -> NotWritten {
        reason.with("")
    }
}

impl From<ErrorCode> for NotWritten {
    fn from(code: ErrorCode) -> NotWritten {
        NotWritten { code, message: None, ..Reason::of(code).into() }
    }
}
