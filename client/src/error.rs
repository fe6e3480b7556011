//! What can go wrong between a client and a broker, as a caller would treat it differently.

use ottla_records::{BatchError, BuildError};
use ottla_sasl::LoginError;
use ottla_vocabulary::SaslMechanism;
use ottla_wire::{ErrorCode, WireError};

use ottla_wire::exchange::ReadError;
use tokio::time::Instant;

use crate::admin::members::PartitionName;
use crate::tls::TlsError;

/// Why an operation has no result.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The certificates for TLS cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// No bootstrap address took a connection; the last address and its error. Worth another try later.
    #[error("none of the bootstrap addresses answers; {address}: {error}")]
    Unreachable {
        /// The last one that was tried.
        address: String,
        /// What the system said.
        error: std::io::Error,
    },
    /// The login failed. Another try helps only if the broker did not know the account yet.
    #[error("cannot log in at {address} as {user} by {mechanism}: {error}")]
    Login {
        /// The broker's address.
        address: String,
        /// The user.
        user: String,
        /// The mechanism.
        mechanism: SaslMechanism,
        /// Why.
        error: LoginError,
    },
    /// The connection broke under a request, so whether it was carried out is unknown. Worth another try, after a look.
    #[error("the connection to {address} broke: {error}")]
    Broken {
        /// The broker's address.
        address: String,
        /// What the system said.
        error: std::io::Error,
    },
    /// No answer within the time the caller gave; whether the request was carried out is unknown.
    #[error("{address} did not answer {request} within {millis} ms")]
    Timeout {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// How long was waited.
        millis: u128,
    },
    /// What came is no answer to what was asked: not a Kafka broker, or a broken one.
    #[error("{address} sent what cannot be read as the answer to {request}: {error}")]
    Garbled {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// What is wrong with it.
        error: ReadError,
    },
    /// What was asked for cannot be said in the version that the broker serves.
    #[error("{address} serves {request} only in a version that cannot say what was asked: {error}")]
    TooOld {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// Which field.
        error: WireError,
    },
    /// The broker is too old or too new: no version of this request is known to both.
    #[error("{address} serves {request} in versions {theirs:?}, and we know {ours:?}")]
    NoCommonVersion {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// What the broker advertises, if anything.
        theirs: Option<(i16, i16)>,
        /// What we can write.
        ours: (i16, i16),
    },
    /// The broker refused.
    #[error("{request} refused: {code:?}: {message}")]
    Refused {
        /// The request's name.
        request: &'static str,
        /// Kafka's error code.
        code: ErrorCode,
        /// The broker's words, or Kafka's for the code.
        message: String,
    },
    /// The records of one partition could not be written or read.
    #[error("cannot {attempt} partition {partition} of topic {topic} after {millis} ms: {reason}")]
    Partition {
        /// What was attempted: "read", "write to".
        attempt: &'static str,
        /// The topic.
        topic: String,
        /// The partition.
        partition: i32,
        /// How long it was tried.
        millis: u128,
        /// The last error.
        reason: Box<ClientError>,
    },
    /// The open transaction cannot be committed. The producer can be used again once it has aborted.
    #[error("the transaction must be aborted: {0}")]
    MustAbort(Box<ClientError>),
    /// The producer has lost its transactional id and cannot be used any more.
    #[error("fenced: another producer uses the transactional id {transactional_id}, or the transaction has timed out")]
    Fenced {
        /// The transactional id.
        transactional_id: String,
    },
    /// The call is not allowed in the state of the transaction.
    #[error("cannot {attempt}: {state}")]
    OutOfOrder {
        /// What was attempted.
        attempt: &'static str,
        /// Why it is not allowed now.
        state: &'static str,
    },
    /// A member that commits its own offsets is about to lose its partitions. It commits or aborts before it reads on.
    #[error("the group is rebalancing: commit or abort, then read on")]
    Rebalancing,
    /// Records do not make a batch.
    #[error("cannot make a batch: {0}")]
    Build(#[from] BuildError),
    /// A batch that a broker sent cannot be read.
    #[error("cannot read a batch: {0}")]
    Batch(#[from] BatchError),
}

impl ClientError {
    /// The error for a partition whose first attempt was at `since`.
    pub(crate) fn of_partition(
        attempt: &'static str,
        (topic, partition): &PartitionName,
        since: Option<Instant>,
        reason: ClientError,
    ) -> ClientError {
        let millis = since.map_or(0, |since| since.elapsed().as_millis());
        ClientError::Partition {
            attempt,
            topic: topic.clone(),
            partition: *partition,
            millis,
            reason: Box::new(reason),
        }
    }

    /// Whether the same call may succeed later without anybody changing anything.
    pub fn is_retriable(&self) -> bool {
        match self {
            ClientError::Unreachable { .. } | ClientError::Broken { .. } | ClientError::Timeout { .. } => true,
            ClientError::Garbled { .. }
            | ClientError::TooOld { .. }
            | ClientError::NoCommonVersion { .. }
            | ClientError::MustAbort(_)
            | ClientError::Fenced { .. }
            | ClientError::OutOfOrder { .. }
            | ClientError::Rebalancing
            | ClientError::Build(_)
            | ClientError::Batch(_)
            | ClientError::Login { .. }
            | ClientError::Tls(_) => false,
            ClientError::Refused { code, .. } => code.is_retriable(),
            ClientError::Partition { reason, .. } => reason.is_retriable(),
        }
    }

    /// Returns Kafka's error code, if the cause is a broker's refusal.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            ClientError::Refused { code, .. } => Some(*code),
            ClientError::Partition { reason, .. } | ClientError::MustAbort(reason) => reason.code(),
            _ => None,
        }
    }

    /// Whether the broker says that there is no such topic.
    pub fn is_unknown_topic(&self) -> bool {
        matches!(self.code(), Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId))
    }
}
