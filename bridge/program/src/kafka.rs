//! The Kafka clients of one identity, and the statuses of their errors.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use ottla_bridge_api::Failure;
use ottla_client::{Admin, ClientError, ErrorCode, SharedProducer};
use ottla_http::Endpoint;
use ottla_http::fair::{Budget, Turns};
use tokio::sync::Mutex;
use tokio::time::Instant;

/// How long an admin client is reused without a request. Brokers close idle connections after ten minutes.
const REUSE_TIME_MAX: Duration = Duration::from_secs(60);
/// The calls that wait for one admin client, which answers about as many within their timeout.
const ADMIN_WAITING_MAX: usize = 4096;

/// A caller, with its clients.
pub(crate) type Session = ottla_http::login::Session<Clients>;

/// The clients that all requests of one identity share.
#[derive(Debug)]
pub(crate) struct Clients {
    /// The producer, and the memory for its waiting records.
    pub(crate) producer: OnceLock<(SharedProducer, Arc<Budget>)>,
    pub(crate) admin: Mutex<LazyAdmin>,
    /// The turn at `admin`, whose own queue would let one caller delay all others.
    pub(crate) admin_turn: Turns,
}

/// An admin client that connects when it is used.
#[derive(Debug, Default)]
pub(crate) struct LazyAdmin(Option<(Box<Admin>, Instant)>);

impl Default for Clients {
    fn default() -> Clients {
        Clients { producer: OnceLock::new(), admin: Mutex::default(), admin_turn: Turns::new(1, ADMIN_WAITING_MAX) }
    }
}

impl LazyAdmin {
    pub(crate) async fn get(&mut self, endpoint: &Endpoint) -> Result<&mut Admin, ClientError> {
        let admin = match self.0.take().filter(|(_, used)| used.elapsed() < REUSE_TIME_MAX) {
            Some((admin, _)) => admin,
            None => Box::new(Admin::connect(&endpoint.bootstrap, endpoint.settings.clone()).await?),
        };
        Ok(&mut self.0.insert((admin, Instant::now())).0)
    }
}

/// Returns the failure for a client's error. Strimzi's bridge answers 500 to all but an unknown topic.
pub(crate) fn failure(error: &ClientError) -> Failure {
    use ErrorCode as Code;
    let status = match error.code() {
        _ if error.is_unknown_topic() => return Failure::new(404, error.to_string()),
        _ if is_refused_login(error) => 403,
        Some(Code::TopicAuthorizationFailed | Code::GroupAuthorizationFailed | Code::ClusterAuthorizationFailed) => 403,
        Some(
            Code::TopicAlreadyExists
            | Code::UnknownMemberId
            | Code::IllegalGeneration
            | Code::RebalanceInProgress
            | Code::StaleMemberEpoch
            | Code::InconsistentGroupProtocol
            | Code::OffsetOutOfRange,
        ) => 409,
        Some(
            Code::InvalidTopicException
            | Code::InvalidPartitions
            | Code::InvalidReplicationFactor
            | Code::InvalidGroupId
            | Code::InvalidRequest
            | Code::InvalidRecord
            | Code::InvalidTimestamp
            | Code::MessageTooLarge
            | Code::RecordListTooLarge
            | Code::PolicyViolation,
        ) => 422,
        Some(Code::ThrottlingQuotaExceeded) => 503,
        _ if error.is_retriable() => 503,
        _ => 500,
    };
    Failure::imprecise(status, error.to_string())
}

/// Returns whether a broker has refused the credentials.
pub(crate) fn is_refused_login(error: &ClientError) -> bool {
    match error {
        ClientError::Partition { reason, .. } => is_refused_login(reason),
        error => matches!(error, ClientError::Login { .. }),
    }
}
