//! Requests that any broker can serve: partition leaders, the coordinator of a group, a new producer id.
//!
//! Requests rotate among the brokers, because a broker that is cut off from its cluster would return stale answers
//! forever. A broker that failed recently is tried last.

use std::time::Duration;

use ottla_wire::Message;
use tokio::time::Instant;

use crate::admin::Settings;
use crate::connection::{Answer, Connection};
use crate::error::ClientError;
use crate::socket::Bounds;

/// The timeout before the next broker is tried. The last broker gets the full timeout, in case all are slow.
const SILENCE_MAX: Duration = Duration::from_secs(2);
/// How long a broker that failed is tried last. Longer than most restarts take.
const FAILURE_PENALTY: Duration = Duration::from_secs(30);

/// The candidate brokers, each with its connection.
#[derive(Debug)]
pub struct AnyBroker {
    bootstrap: Vec<String>,
    settings: Settings,
    /// In the order in which they are tried.
    candidates: Vec<Candidate>,
}

#[derive(Debug)]
struct Candidate {
    connection: Connection,
    failed: Option<Instant>,
}

impl AnyBroker {
    /// Starts with the bootstrap addresses as the only candidates.
    pub fn new(bootstrap: &[String], settings: Settings) -> AnyBroker {
        let mut any = AnyBroker { bootstrap: bootstrap.to_vec(), settings, candidates: Vec::new() };
        any.learn(&[]);
        any
    }

    /// Tries the brokers in turn until one responds.
    pub async fn call<'a, Request: Message<'a>, T>(
        &mut self,
        version_max: i16,
        request: &Request,
        read: impl Fn(&Answer<'_>) -> Result<T, ClientError>,
    ) -> Result<T, ClientError> {
        let has_failed_recently = |one: &Candidate| one.failed.is_some_and(|failed| failed.elapsed() < FAILURE_PENALTY);
        self.candidates.sort_by_key(has_failed_recently);
        let mut failure = ClientError::no_address();
        for index in 0..self.candidates.len() {
            let is_last = index + 1 == self.candidates.len();
            let timeout = if is_last { self.settings.timeout } else { SILENCE_MAX.min(self.settings.timeout) };
            let candidate = &mut self.candidates[index];
            // Marked as failed up front, so that if the caller cancels, the next request goes to another broker.
            candidate.failed = Some(Instant::now());
            let asking = candidate.connection.call_idempotent(Bounds { version_max, timeout }, request);
            match asking.await.map(|answer| read(&answer)) {
                Ok(read) => {
                    candidate.failed = None;
                    self.candidates[index..].rotate_left(1);
                    return read;
                }
                Err(error) => {
                    tracing::debug!(%error, "asking another broker");
                    failure = error;
                }
            }
        }
        Err(failure)
    }

    /// Replaces the candidates with these brokers and the bootstrap addresses.
    pub fn learn(&mut self, brokers: &[String]) {
        let addresses = || brokers.iter().chain(&self.bootstrap);
        self.candidates.retain(|one| addresses().any(|address| one.connection.addresses() == [&**address]));
        for address in addresses() {
            if !self.candidates.iter().any(|one| one.connection.addresses() == [&**address]) {
                let connection = Connection::new(vec![address.clone()], self.settings.clone());
                self.candidates.push(Candidate { connection, failed: None });
            }
        }
    }
}
