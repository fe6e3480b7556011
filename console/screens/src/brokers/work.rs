//! The work that is under way or due: moves of replicas, rebalances, restarts, and the events about a node.

use std::sync::Arc;

use ottla_advice::PartitionName;
use ottla_console_cluster::kubernetes::{Facts, Kind};
use ottla_console_cluster::{Call, Exact, Time, View};
use ottla_crds::Part;
use ottla_crds::rebalance::KafkaRebalanceStatus;
use ottla_vocabulary::NodeId;
use serde::Serialize;
use ts_rs::TS;

/// The events on the page of a node. The screen Changes has the rest.
const EVENTS_MAX: usize = 10;

/// A partition that moves between brokers, or a replica that moves between the volumes of one broker.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct MoveRow {
    topic: String,
    partition: i32,
    from: Vec<i32>,
    to: Vec<i32>,
    /// The log directory that it moves to, if it stays on its broker.
    directory: Option<String>,
    bytes: Option<Exact>,
}

/// A restart that runs or is due.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct Restart {
    is_running: bool,
    /// The pod and the reason, or the thing that the operator waits for.
    text: String,
    since: Option<Time>,
}

/// A KafkaRebalance.
#[derive(Debug, Serialize, TS)]
pub(super) struct RebalanceRow {
    name: String,
    /// Such as `ProposalReady`.
    state: String,
    message: String,
    /// The number of replicas that its proposal moves.
    moves: Option<Exact>,
    bytes: Option<Exact>,
}

#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
pub(super) struct EventRow {
    at: Time,
    is_warning: bool,
    reason: String,
    message: String,
}

/// Returns the operator's objects, if there are any and the visitor may see them.
pub(super) fn platform_facts(call: &Call, view: &View) -> Option<Arc<Facts>> {
    call.cluster.platform().filter(|_| view.may_describe_cluster()).map(|platform| platform.facts())
}

/// Returns the moves of the topics that the visitor may see.
pub(super) fn moves(view: &View) -> Vec<MoveRow> {
    let row = |(name, number): &PartitionName, from: &[NodeId], to: &[NodeId], directory: Option<&String>| {
        let topic = view.topic(name).ok()?;
        let bytes = topic.partitions.get(*number as usize).and_then(|one| view.partition_bytes(topic, one));
        let [from, to] = [from, to].map(|nodes| nodes.iter().map(|node| node.0).collect());
        let (directory, bytes) = (directory.cloned(), bytes.map(Exact::from));
        Some(MoveRow { topic: name.clone(), partition: *number, from, to, directory, bytes })
    };
    let between = view.reassignments().into_iter().flatten();
    let mut moves: Vec<MoveRow> =
        between.filter_map(|(name, one)| row(name, &one.removing, &one.adding, None)).collect();
    for directory in view.directories().unwrap_or_default() {
        let (broker, path) = ([directory.facts.broker], Some(&directory.facts.path));
        moves.extend(directory.arriving.iter().filter_map(|(name, _)| row(name, &broker, &broker, path)));
    }
    moves
}

pub(super) fn restarts(platform: &Facts) -> Vec<Restart> {
    let conditions = platform.kafka.as_ref().map(|kafka| kafka.conditions()).unwrap_or_default().into_iter();
    let planned = conditions.filter(|one| one.is_true() && matches!(one.kind(), "Restarting" | "RestartPending"));
    let planned = planned.map(|one| Restart {
        is_running: one.kind() == "Restarting",
        since: ottla_model::condition::since(&one).map(Time::from),
        text: one.message.unwrap_or_default(),
    });
    let requested = platform.pods.iter().filter(|pod| pod.is_restart_requested).map(|pod| Restart {
        is_running: false,
        text: format!("{}: an annotation asks for it", pod.name),
        since: None,
    });
    planned.chain(requested).collect()
}

pub(super) fn rebalances(platform: &Facts) -> Vec<RebalanceRow> {
    let rows = platform.of_kind(Kind::KafkaRebalance).map(|resource| {
        let state = resource.conditions().into_iter().find(|one| one.is_true() && one.kind() != "Warning");
        let result = KafkaRebalanceStatus::decode(&resource.status()).optimization_result;
        let figure = |field: &str| result.as_ref()?.get(field)?.as_u64();
        RebalanceRow {
            name: resource.name.clone(),
            state: state.as_ref().map_or("New", |one| one.kind()).to_owned(),
            message: state.and_then(|one| one.message).unwrap_or_default(),
            moves: figure("numReplicaMovements").map(Exact::from),
            bytes: figure("dataToMoveMB").map(|mebibytes| mebibytes.saturating_mul(1 << 20).into()),
        }
    });
    rows.collect()
}

pub(super) fn events(platform: &Facts, node: NodeId) -> Vec<EventRow> {
    let claims = platform.claims.iter().filter(|claim| claim.node == Some(node)).map(|claim| &claim.name);
    let names: Vec<&String> = claims.chain(platform.pod(node).map(|pod| &pod.name)).collect();
    let events = platform.events.iter().filter(|event| names.contains(&&event.name)).take(EVENTS_MAX);
    let rows = events.map(|event| EventRow {
        at: event.at.into(),
        is_warning: event.is_warning,
        reason: event.reason.clone(),
        message: event.message.clone(),
    });
    rows.collect()
}
