//! Where a client runs, and how the brokers learn that.

use std::collections::BTreeMap;
use std::process::Command;

use anyhow::{Context, Result};
use ottla_test_clients::{Client, Peer};
use ottla_test_cluster::{TIMEOUT, questions};

/// How the brokers learn a client's zone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Route {
    Unrouted,
    ById,
    ByListener,
    ByAddress,
}

/// The settings of a client in a zone.
#[derive(Clone, Debug)]
pub(super) struct Seat {
    pub(super) route: Route,
    pub(super) client_id: String,
    /// The gate before each broker.
    pub(super) brokers: BTreeMap<i32, String>,
}

impl Route {
    /// Returns the listener for the clients of a zone.
    pub(super) fn listener(self, zone: usize) -> &'static str {
        match self {
            Route::Unrouted | Route::ById => "COUNTED",
            Route::ByListener => ["ZONE0", "ZONE1", "ZONE2"][zone],
            Route::ByAddress => "MAPPED",
        }
    }

    /// Returns a client id. Only the gates understand the key `in`.
    pub(super) fn client_id(self, name: &str, zone: usize) -> String {
        format!("{name},{self:?},{}=zone-{zone}", if self == Route::ById { "diskless_az" } else { "in" })
    }
}

impl Seat {
    pub(super) fn bootstrap(&self) -> String {
        Vec::from_iter(self.brokers.values().cloned()).join(",")
    }

    pub(super) fn command(&self, client: Client) -> Result<Command> {
        let mut command = client.command()?;
        command.env("CLIENT_ID", &self.client_id);
        Ok(command)
    }

    /// Connects to the broker that Metadata names as a partition's leader. `turn` selects the broker to ask.
    pub(super) fn connect(&self, topic: &str, partition: usize, turn: usize) -> Result<Peer> {
        let connect = |address: &str| Peer::connect_as(&self.client_id, address, TIMEOUT);
        let asked = self.brokers.values().nth(turn % self.brokers.len()).unwrap();
        let partitions = questions::partitions(&mut connect(asked)?, topic)?;
        let leader = partitions.get(partition).context("find the partition")?.leader;
        Ok(connect(self.brokers.get(&leader).context("find a leader")?)?)
    }
}
