//! A connection to a partition's leader, found by Metadata from any broker and looked up again after a failure.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result};
use ottla_test_clients::Peer;

use crate::questions;

/// The timeout for one response. It is short, because a paused process still accepts connections.
pub const ANSWER_MAX: Duration = Duration::from_secs(3);

/// A connection to the leader of a partition.
#[derive(Debug)]
pub struct Leader {
    brokers: BTreeMap<i32, String>,
    topic: String,
    partition: usize,
    held: Option<Peer>,
    attempts: usize,
}

/// Connects to a broker that may be down or paused.
///
/// # Errors
/// When it does not answer.
pub fn connect(address: &str) -> Result<Peer> {
    Peer::connect_within(address, ANSWER_MAX).with_context(|| format!("connect to {address}"))
}

/// Like [`connect`], for a request that is not repeated and so must outlast a stall of the machine.
///
/// # Errors
/// When nobody answers there.
pub fn connect_patiently(address: &str) -> Result<Peer> {
    Peer::connect_within(address, crate::TIMEOUT).with_context(|| format!("connect to {address}"))
}

impl Leader {
    /// Creates the handle without connecting.
    pub fn of(brokers: BTreeMap<i32, String>, topic: &str, partition: usize) -> Leader {
        Leader { brokers, topic: topic.to_owned(), partition, held: None, attempts: partition }
    }

    /// Runs `act` against the leader. After a failure, the leader is looked up again.
    ///
    /// # Errors
    /// When there is no leader, or `act` fails.
    pub fn ask<T>(&mut self, act: impl FnOnce(&mut Peer) -> Result<T>) -> Result<T> {
        let mut peer = match self.held.take() {
            Some(peer) => peer,
            None => self.seek()?,
        };
        let done = act(&mut peer)?;
        self.held = Some(peer);
        Ok(done)
    }

    fn seek(&mut self) -> Result<Peer> {
        self.attempts += 1;
        let address = self.brokers.values().nth(self.attempts % self.brokers.len()).context("find a broker")?;
        let partitions = questions::partitions(&mut connect(address)?, &self.topic)?;
        let partition = partitions.get(self.partition).context("find the partition")?;
        connect(self.brokers.get(&partition.leader).context("find a leader")?)
    }
}
