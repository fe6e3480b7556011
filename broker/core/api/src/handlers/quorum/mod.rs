//! The APIs of the metadata quorum (KIP-595, 853). Controllers ask each other for votes and snapshots, and need
//! ClusterAction on the cluster; administrators change the voters, and need Alter.

pub(crate) mod begin_epoch;
pub(crate) mod change_voters;
pub(crate) mod end_epoch;
pub(crate) mod fetch_snapshot;
pub(crate) mod vote;

use ottla_controller::Controller;
use ottla_peers::network::Address;
use ottla_quorum::{EpochState, Refusal};
use ottla_vocabulary::{NodeId, Offset, Uuid};
use ottla_wire::ErrorCode;

use crate::call::{Context, Operation, Resource};

/// The role in which a request is sent.
#[derive(Clone, Copy)]
pub(crate) enum Sender {
    /// The node that the request names.
    Node(NodeId),
    /// A node or tool that gives no id, such as a reader of the log that is not a replica.
    Unnamed,
    /// An administrator.
    Administrator,
}

impl Sender {
    /// Returns the sender of a fetch, whose replica id is negative unless it is a replica.
    pub(crate) fn of_fetch(replica: NodeId) -> Sender {
        if replica.0 < 0 { Sender::Unnamed } else { Sender::Node(replica) }
    }

    /// Returns whether the peer may act in this role.
    pub(crate) fn is_allowed(self, context: &Context<'_>) -> bool {
        match self {
            Sender::Node(node) => context.allows_as_node(node),
            Sender::Unnamed => context.allows(Operation::ClusterAction, Resource::Cluster),
            Sender::Administrator => context.allows(Operation::Alter, Resource::Cluster),
        }
    }
}

/// Returns why a request is refused as a whole: the peer may not act in this role, or names another cluster.
pub(crate) fn refusal(context: &Context<'_>, sender: Sender, cluster_id: Option<&str>) -> Option<ErrorCode> {
    if !sender.is_allowed(context) {
        // A denial halts a node of Apache Kafka. Like Kafka's controllers, we deny nothing for good before the ACLs load.
        let is_early = context.view.image.end == Offset::ZERO;
        return Some(if is_early { ErrorCode::UnknownServerError } else { ErrorCode::ClusterAuthorizationFailed });
    }
    let is_foreign = cluster_id.is_some_and(|id| id != context.view.cluster_id);
    is_foreign.then_some(ErrorCode::InconsistentClusterId)
}

/// Returns the replica that a request is addressed to. Requests of older versions do not name it.
fn addressee(voter: i32, directory: Uuid) -> Option<ottla_quorum::ReplicaKey> {
    (0 <= voter).then(|| ottla_quorum::ReplicaKey::new(NodeId(voter), directory))
}

/// Returns the element of a list that must have exactly one.
fn only<T>(mut elements: impl Iterator<Item = T>) -> Option<T> {
    elements.next().filter(|_| elements.next().is_none())
}

/// Returns the leader and its address, so that a node with a stale voter list can find it. Version 0 has no field for
/// them.
fn leader_endpoint(controller: &Controller, context: &Context<'_>) -> Option<(NodeId, Address)> {
    controller.leader_endpoint().filter(|_| 1 <= context.version())
}

/// Returns the leader id and epoch in their wire form.
fn leader_and_epoch(epoch_state: EpochState) -> (i32, i32) {
    (epoch_state.leader.unwrap_or(NodeId::NONE).0, epoch_state.epoch.0)
}

/// Returns the error code of a refusal, 0 for none.
fn code_of(refusal: Option<Refusal>) -> i16 {
    refusal.map_or(0, Refusal::code)
}
