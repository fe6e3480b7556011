//! Sends requests to group and transaction coordinators, and retries them while a coordinator is moving or busy.
//!
//! Only idempotent requests are sent this way. A group member has its own connection, because its requests may block
//! for minutes.

use std::collections::BTreeMap;
use std::time::Duration;

use ottla_wire::exchange::Asked;
use ottla_wire::{ErrorCode, FindCoordinatorRequest, FindCoordinatorResponse, Message};
use tokio::time::Instant;

use crate::admin::check;
use crate::backoff::Backoff;
use crate::connection::{Answer, Connection};
use crate::error::ClientError;
use crate::leaders::Leaders;
use crate::metadata::address;
use crate::socket::Socket;

/// The last version that asks for a single coordinator. Every broker serves it.
const FIND_COORDINATOR_VERSION: i16 = 3;
/// The first pause before a retry. The usual cause is a previous transaction whose markers are still being written,
/// which takes a few milliseconds.
const PAUSE_MIN: Duration = Duration::from_millis(2);
/// The most requests in one pipeline. They must fit into the socket's buffers, however large the responses are.
const PIPELINED_MAX: usize = 100;

/// The key by which a coordinator is looked up.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    /// The group with this id.
    Group(String),
    /// The transactions with this transactional id.
    Transaction(String),
}

/// The coordinators that were found so far, with one connection to each broker.
#[derive(Debug)]
pub(crate) struct Coordinators {
    /// How long a request is retried.
    timeout: Duration,
    addresses: BTreeMap<Key, String>,
    connections: BTreeMap<String, Connection>,
}

impl Coordinators {
    /// Starts with no known coordinators. Requests are retried for `timeout`.
    pub(crate) fn new(timeout: Duration) -> Coordinators {
        Coordinators { timeout, addresses: BTreeMap::new(), connections: BTreeMap::new() }
    }

    /// Sends a request to the coordinator of `key`. Retries while the request or `read` fails with a retriable error.
    pub(crate) async fn call<'a, Request: Message<'a>, T>(
        &mut self,
        leaders: &Leaders,
        (key, version_max): (&Key, i16),
        request: &Request,
        read: impl Fn(&Answer<'_>) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let deadline = Instant::now() + self.timeout;
        let mut backoff = Backoff::starting_at(PAUSE_MIN);
        loop {
            let answered = match self.connection(leaders, key).await {
                Ok(connection) => {
                    connection.call_up_to_version(version_max, request).await.and_then(|answer| read(&answer))
                }
                Err(error) => Err(error),
            };
            match answered {
                Err(error) if error.is_retriable() && Instant::now() < deadline => {
                    tracing::debug!(?key, %error, "asking the coordinator again");
                    if has_moved(&error) {
                        self.addresses.remove(key);
                    }
                }
                settled => return settled,
            }
            backoff.wait().await;
        }
    }

    /// Makes one attempt for each key whose coordinator is known, and pipelines the requests to one coordinator. Returns
    /// the results of the attempts that have succeeded.
    pub(crate) async fn try_all<'a, Request: Message<'a>, T>(
        &mut self,
        version_max: i16,
        requests: Vec<(Key, Request)>,
        read: fn(&Socket, Asked) -> Result<T, ClientError>,
    ) -> BTreeMap<Key, T> {
        let mut pipelines: BTreeMap<String, (Vec<Key>, Vec<Request>)> = BTreeMap::new();
        for (key, request) in requests {
            if let Some(address) = self.addresses.get(&key) {
                let (keys, requests) = pipelines.entry(address.clone()).or_default();
                keys.push(key);
                requests.push(request);
            }
        }
        let mut results = BTreeMap::new();
        for (address, (keys, requests)) in pipelines {
            let Some(connection) = self.connections.get_mut(&address) else { continue };
            let mut keys = keys.into_iter();
            for chunk in requests.chunks(PIPELINED_MAX) {
                let exchange = connection.call_all(version_max, chunk, |socket, asked| {
                    results.extend(keys.next().zip(read(socket, asked).ok()));
                    Ok(Duration::ZERO)
                });
                if exchange.await.is_err() {
                    break;
                }
            }
        }
        results
    }

    async fn connection(&mut self, leaders: &Leaders, key: &Key) -> Result<&mut Connection, ClientError> {
        if !self.addresses.contains_key(key) {
            self.addresses.insert(key.clone(), find(leaders, key).await?);
        }
        let address = &self.addresses[key];
        let connect = || Connection::new(vec![address.clone()], leaders.settings().clone());
        Ok(self.connections.entry(address.clone()).or_insert_with(connect))
    }
}

/// Asks any broker for the address of a coordinator.
pub(crate) async fn find(leaders: &Leaders, key: &Key) -> Result<String, ClientError> {
    let (key_type, key) = match key {
        Key::Group(group) => (0, group),
        Key::Transaction(transactional_id) => (1, transactional_id),
    };
    let request = FindCoordinatorRequest { key: key.into(), key_type, ..Default::default() };
    let found = leaders.call_any(FIND_COORDINATOR_VERSION, &request, |answer| {
        let response: FindCoordinatorResponse<'_> = answer.read()?;
        check("FindCoordinator", response.error_code, response.error_message.as_deref())?;
        Ok(address(&response.host, response.port))
    });
    found.await
}

/// Returns whether the coordinator must be looked up again after this error.
pub(crate) fn has_moved(error: &ClientError) -> bool {
    matches!(
        error,
        ClientError::Refused { code: ErrorCode::NotCoordinator | ErrorCode::CoordinatorNotAvailable, .. }
            | ClientError::Unreachable { .. }
            | ClientError::Broken { .. }
            | ClientError::Timeout { .. }
    )
}
