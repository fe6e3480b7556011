//! The client's errors. Each variant is a case that a caller may handle differently.

use ottla_records::{BatchError, BuildError};
use ottla_sasl::LoginError;
use ottla_vocabulary::SaslMechanism;
use ottla_wire::{ErrorCode, WireError};

use ottla_wire::exchange::ReadError;
use tokio::time::Instant;

use crate::admin::members::PartitionName;
use crate::tls::TlsError;

/// Why an operation failed.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The certificates for TLS cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// No address accepted a connection. Retriable.
    #[error("cannot connect to {address}: {error}")]
    Unreachable {
        /// The last address that was tried.
        address: String,
        /// The I/O error.
        error: std::io::Error,
    },
    /// The SASL login failed. A retry helps only if the account had not reached the broker yet.
    #[error("cannot log in at {address} as {user} by {mechanism}: {error}")]
    Login {
        /// The broker's address.
        address: String,
        /// The user.
        user: String,
        /// The mechanism.
        mechanism: SaslMechanism,
        /// The cause.
        error: LoginError,
    },
    /// The source of access tokens has none. Retriable.
    #[error("cannot get an access token: {0}")]
    NoToken(String),
    /// The connection broke during a request, which may have taken effect. Check before retrying.
    #[error("the connection to {address} broke: {error}")]
    Broken {
        /// The broker's address.
        address: String,
        /// The I/O error.
        error: std::io::Error,
    },
    /// No response arrived within the timeout. The request may have taken effect.
    #[error("{address} did not answer {request} within {millis} ms")]
    Timeout {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// The timeout.
        millis: u128,
    },
    /// The response is malformed: the peer is not a Kafka broker, or a faulty one.
    #[error("{address} sent a malformed response to {request}: {error}")]
    Garbled {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// The decoding error.
        error: ReadError,
    },
    /// The request cannot be expressed in the version that the broker supports.
    #[error("{address} supports only a version of {request} that is too old for this request: {error}")]
    TooOld {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// The field that cannot be encoded.
        error: WireError,
    },
    /// The broker is too old or too new: the two sides have no version of this request in common.
    #[error("{address} {}", describe_versions(request, *theirs, *ours))]
    NoCommonVersion {
        /// The broker's address.
        address: String,
        /// The request's name.
        request: &'static str,
        /// The versions that the broker advertises, if any.
        theirs: Option<(i16, i16)>,
        /// The versions that this client supports.
        ours: (i16, i16),
    },
    /// The broker returned an error code.
    #[error("{request} refused: {code:?}: {message}")]
    Refused {
        /// The request's name.
        request: &'static str,
        /// Kafka's error code.
        code: ErrorCode,
        /// The broker's message, or Kafka's default message for the code.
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
        /// How long the operation was retried.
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
    /// A member that commits manually is about to lose its partitions. It must commit or abort before reading on.
    #[error("the group is rebalancing: commit or abort, then read on")]
    Rebalancing,
    /// The records cannot be encoded as a batch.
    #[error("cannot build a batch: {0}")]
    Build(#[from] BuildError),
    /// A batch that a broker sent cannot be read.
    #[error("cannot read a batch: {0}")]
    Batch(#[from] BatchError),
}

/// The protocol of a port that is no plaintext Kafka listener. It is the cause inside a [`ClientError::Broken`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OtherProtocol {
    /// The peer answered with a TLS record.
    #[error("this port speaks TLS, and the client is not configured for it")]
    Tls,
    /// The peer answered with an HTTP status line.
    #[error("this port speaks HTTP, not Kafka's protocol")]
    Http,
}

impl OtherProtocol {
    /// Recognizes the first bytes of a response, which a broker would use for its length.
    pub(crate) fn recognize(bytes: [u8; 4]) -> Option<OtherProtocol> {
        match &bytes {
            // An alert or a handshake, and the major version.
            [21 | 22, 3, ..] => Some(OtherProtocol::Tls),
            b"HTTP" => Some(OtherProtocol::Http),
            _ => None,
        }
    }
}

impl ClientError {
    /// Returns the error for an empty list of addresses.
    pub(crate) fn no_address() -> ClientError {
        let error = std::io::Error::new(std::io::ErrorKind::InvalidInput, "no address was given");
        ClientError::Unreachable { address: "a broker".to_owned(), error }
    }

    /// Wraps the error of a partition whose first attempt was at `since`.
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

    /// Returns whether the same call may succeed later without intervention.
    pub fn is_retriable(&self) -> bool {
        match self {
            ClientError::Unreachable { .. }
            | ClientError::NoToken(_)
            | ClientError::Broken { .. }
            | ClientError::Timeout { .. } => true,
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

    /// Returns Kafka's error code, if the error came from a broker.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            ClientError::Refused { code, .. } => Some(*code),
            ClientError::Partition { reason, .. } | ClientError::MustAbort(reason) => reason.code(),
            _ => None,
        }
    }

    /// Returns whether the broker reported an unknown topic.
    pub fn is_unknown_topic(&self) -> bool {
        matches!(self.code(), Some(ErrorCode::UnknownTopicOrPartition | ErrorCode::UnknownTopicId))
    }
}

fn describe_versions(request: &str, theirs: Option<(i16, i16)>, ours: (i16, i16)) -> String {
    let range = |(min, max)| if min == max { format!("version {min}") } else { format!("versions {min} to {max}") };
    match theirs {
        Some(theirs) => format!("supports {} of {request}, but this client supports {}", range(theirs), range(ours)),
        None => format!("does not support {request}"),
    }
}
