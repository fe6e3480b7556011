//! The screen Brokers: the nodes with their roles and volumes, the moves under way, the operator's plans, and the cost
//! of traffic between zones.
//!
//! Facts from Kubernetes are shown only to visitors who may describe the cluster.

mod actions;
mod memory;
mod nodes;
mod work;
mod zones;

use ottla_advice::brokers::{concerns_nodes, summarize_brokers, summarize_node};
use ottla_advice::topics::Headline;
use ottla_client::admin::configs::ResourceType;
use ottla_console_cluster::{Call, Finding, Operation, Problem, Refusal, Reply, Tried, Verb};
use serde::Serialize;
use ts_rs::TS;

use self::nodes::{Listed, NodeRow};
use self::work::{EventRow, MoveRow, RebalanceRow, Restart};
use self::zones::ZoneCosts;
use crate::topics::settings;
use crate::typescript::Types;

/// The moves that are listed. The rest are counted.
const MOVES_MAX: usize = 100;

/// The answer to `brokers`.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct BrokerList {
    opening: Headline,
    findings: Vec<Finding>,
    nodes: Vec<NodeRow>,
    /// The addresses for clients, one listener on each line; `null` if those of the nodes are meant for clients.
    listeners: Option<String>,
    moves: Vec<MoveRow>,
    more_moves: usize,
    restarts: Vec<Restart>,
    rebalances: Vec<RebalanceRow>,
    /// The cost of traffic between zones; `null` with fewer than two racks.
    zone_costs: Option<ZoneCosts>,
    /// The number of partitions whose preferred replica could lead, but does not.
    misplaced_leaders: usize,
    /// The reason why the quorum, the volumes and the operator's work are not shown.
    hidden: Option<Refusal>,
    /// The reason why no leaders can be elected.
    refusal: Option<Refusal>,
}

/// The answer to `brokers/<id>`.
#[derive(Debug, Serialize, TS)]
#[serde(rename_all = "camelCase")]
struct BrokerPage {
    opening: Headline,
    node: NodeRow,
    /// The latest events about its pod and its claims.
    events: Vec<EventRow>,
    /// The reason why no restart can be requested.
    refusal: Option<Refusal>,
}

pub(crate) fn types(types: &mut Types) {
    types.add::<BrokerList>().add::<BrokerPage>().add::<actions::LeaderChange>().add::<actions::RestartInput>();
    types.add::<memory::BrokerMemory>();
}

pub(crate) async fn route(call: &Call) -> Result<Reply, Problem> {
    match (call.verb, call.path().as_slice()) {
        (Verb::Get, []) => list(call).await,
        (Verb::Get, [id]) => page(call, id).await,
        (Verb::Get, [id, "settings"]) => Box::pin(settings_of(call, id)).await,
        (Verb::Get, [id, "memory"]) => Box::pin(memory::read(call, id)).await,
        (Verb::Post, ["elect"]) => Box::pin(actions::elect(call)).await,
        (Verb::Post, ["restart"]) => Box::pin(actions::restart(call)).await,
        _ => Err(call.unknown()),
    }
}

async fn list(call: &Call) -> Result<Reply, Problem> {
    let view = call.view().await?;
    let platform = work::platform_facts(call, &view);
    let (facts, rows): (Vec<_>, Vec<_>) =
        nodes::all(&view, platform.as_deref()).into_iter().map(|Listed { facts, row }| (facts, row)).unzip();
    let mut report = view.report();
    report.findings.retain(concerns_nodes);
    if let Some(outage) = crate::today::outage(&view) {
        report.findings = vec![outage];
    }
    let mut moves = work::moves(&view);
    let (allowed, move_count) = (view.cluster_operations(), moves.len());
    moves.truncate(MOVES_MAX);
    Ok(Reply::json(&BrokerList {
        opening: summarize_brokers(&facts, &report.findings, move_count),
        findings: report.findings,
        nodes: rows,
        listeners: call.cluster.client_listeners(),
        more_moves: move_count - moves.len(),
        moves,
        restarts: platform.as_deref().map(work::restarts).unwrap_or_default(),
        rebalances: platform.as_deref().map(work::rebalances).unwrap_or_default(),
        zone_costs: view.zone_costs().map(ZoneCosts::from),
        misplaced_leaders: actions::misplaced(&view).count(),
        hidden: Refusal::of_right(allowed, Operation::Describe, "the cluster"),
        refusal: Refusal::of_right(allowed, Operation::Alter, "the cluster"),
    }))
}

async fn page(call: &Call, id: &str) -> Result<Reply, Problem> {
    let view = call.view().await?;
    let platform = work::platform_facts(call, &view);
    let Listed { facts, row } = nodes::one(&view, platform.as_deref(), id)?;
    let refusal = Refusal::of_right(view.cluster_operations(), Operation::Alter, "the cluster");
    Ok(Reply::json(&BrokerPage {
        opening: summarize_node(&facts),
        node: row,
        events: platform.as_deref().map(|platform| work::events(platform, facts.id)).unwrap_or_default(),
        refusal: refusal.or_else(|| actions::restart_of(platform.as_deref(), facts.id).err()),
    }))
}

async fn settings_of(call: &Call, id: &str) -> Result<Reply, Problem> {
    let id = id.parse::<i32>().map_err(|_| Problem::not_found("broker", id))?;
    let configs = call.visitor.admin().await?.config(ResourceType::Broker, &id.to_string()).await;
    Ok(Reply::json(&settings::rows(configs.tried(format!("read the settings of broker {id}"))?)))
}
