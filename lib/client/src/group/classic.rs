//! Membership in a classic group whose members are not consumers, such as Connect workers.
//!
//! The caller encodes metadata and assignments, decides when to join, and retries. Heartbeats have their own
//! connection, so that they can continue while a join waits for other members.

use std::collections::BTreeMap;

use ottla_wire::ErrorCode;
use tokio::sync::watch;

use super::coordinator::{Coordinator, is_refused};
use super::{GroupProtocol, GroupSettings, Membership};
use crate::error::ClientError;

/// What the members of a classic group speak. The coordinator refuses a member whose protocol differs from the group's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Protocol {
    /// The protocol type, such as `consumer` or `connect`.
    pub kind: &'static str,
    /// The protocol name, such as `range`.
    pub name: &'static str,
}

/// Encoded metadata or assignments, by member id.
pub type ByMember = BTreeMap<String, Vec<u8>>;

/// Joins and leaves a classic group.
#[derive(Debug)]
pub struct ClassicMember {
    coordinator: Coordinator,
    protocol: Protocol,
}

/// Sends the heartbeats of a [`ClassicMember`].
#[derive(Debug)]
pub struct Heartbeats {
    coordinator: Coordinator,
    membership: watch::Receiver<Membership>,
}

impl ClassicMember {
    /// Creates a member and its heartbeats without connecting. Of the settings, only the connection and the timeouts apply.
    pub fn new(
        bootstrap: &[String],
        settings: GroupSettings,
        group: &str,
        protocol: Protocol,
    ) -> (ClassicMember, Heartbeats) {
        let settings = GroupSettings { protocol: GroupProtocol::Classic, ..settings };
        let coordinator = Coordinator::new(bootstrap, settings.clone(), group);
        let membership = coordinator.membership.subscribe();
        let heartbeats = Heartbeats { coordinator: Coordinator::new(bootstrap, settings, group), membership };
        (ClassicMember { coordinator, protocol }, heartbeats)
    }

    /// Returns the identity that the coordinator issued last.
    pub fn membership(&self) -> Membership {
        self.coordinator.membership.borrow().clone()
    }

    /// Joins the group, which completes when all members have joined. The group leader gets the metadata of all members.
    ///
    /// # Errors
    /// See [`ClientError`]. After `UnknownMemberId`, the next call joins as a new member.
    pub async fn join(&mut self, metadata: &[u8]) -> Result<Option<ByMember>, ClientError> {
        let mut joined = self.coordinator.join_with(self.protocol, metadata).await;
        if is_refused(&joined, ErrorCode::MemberIdRequired) {
            joined = self.coordinator.join_with(self.protocol, metadata).await;
        }
        joined.inspect_err(|error| self.coordinator.learn(error))
    }

    /// Waits for this member's assignment. The group leader passes the assignments of all members.
    ///
    /// # Errors
    /// See [`ClientError`]. After any error, the member must join again.
    pub async fn sync(&mut self, assignments: ByMember) -> Result<Vec<u8>, ClientError> {
        self.coordinator.sync_with(self.protocol, assignments).await.inspect_err(|error| self.coordinator.learn(error))
    }

    /// Leaves the group. Succeeds if the group has already removed the member.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn leave(&mut self) -> Result<(), ClientError> {
        self.coordinator.leave().await.inspect_err(|error| self.coordinator.learn(error))
    }
}

impl Heartbeats {
    /// Sends one heartbeat with the member's current identity.
    ///
    /// # Errors
    /// `RebalanceInProgress` if the member must join again, `UnknownMemberId` if the group has removed it.
    pub async fn send(&mut self) -> Result<(), ClientError> {
        let Membership { member_id, generation, .. } = self.membership.borrow().clone();
        self.coordinator.set_identity(member_id, generation);
        self.coordinator.heartbeat().await.inspect_err(|error| self.coordinator.learn(error))
    }
}
