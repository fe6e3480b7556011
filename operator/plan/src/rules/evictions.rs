//! Decides which evictions the disruption budget allows, so that a drain passes the same checks as a rolling restart.
//!
//! Kubernetes counts ready pods, and a broker is ready long before its replicas are in sync. So the open budget counts
//! only pods with the label [`names::CAUGHT_UP`], which a new pod lacks: after one eviction, the next is refused even
//! if the operator is slow or is being evicted itself. Such a budget does not protect the new pod, so the operator then
//! closes it for all pods. docs/internals/design/lifecycle.md#drains has the alternatives.

mod check;

use std::collections::BTreeMap;

use ottla_crds::kafka::KafkaStatus;
use ottla_crds::{Condition, Status};
use ottla_model::finding::Findings;
use ottla_model::view::Pod;
use ottla_model::{condition, names};
use ottla_vocabulary::Timestamp;

use self::check::Covered;
use crate::model::{Nodes, Spec};
use crate::plan::Action;
use crate::rules::{Pass, Steps};
use crate::upkeep::Upkeep;
use crate::world::World;

/// The condition that says why drains wait.
const BLOCKED: &str = "EvictionsBlocked";
/// The least time between two messages for one reason. The first lagging partition keeps changing during a catch-up,
/// and each new status causes another plan.
const MESSAGE_MS_MIN: i64 = 5_000;
/// The longest time between two checks. A follower can fall behind without any change to its pod.
const CHECK_MS_MAX: i64 = 30_000;

/// The content of the disruption budget.
#[derive(Debug, Default)]
pub(crate) struct Budget {
    pub(crate) evictions: Evictions,
    /// The pods that it leaves out.
    pub(crate) uncovered: Vec<String>,
}

/// The evictions that a cluster allows now.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) enum Evictions {
    /// The budget only counts ready pods, because the cluster has one node, the user allows no eviction at all, or the
    /// spec is too large to be remembered for the time when it is refused.
    #[default]
    Fixed,
    /// This many of the nodes that have caught up may go.
    Open(i32),
    /// Nothing is in the way, but some pods lack their label.
    Opening,
    /// No node may go, except perhaps the one that the others wait for.
    Closed(Obstacle),
}

/// The cause of a closed budget.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Obstacle {
    /// The reason of the condition.
    reason: &'static str,
    /// Its message.
    message: String,
    /// The pod that may be evicted nevertheless. Its machine may be what holds it back.
    pub(crate) dispensable: Option<String>,
}

impl Evictions {
    /// Returns the condition that says why drains wait. A cluster that has never been ready gets none.
    pub(crate) fn condition(&self, old: &KafkaStatus, now: Timestamp) -> Option<Condition> {
        let Evictions::Closed(Obstacle { reason, message, .. }) = self else { return None };
        let last = old.condition(BLOCKED);
        let is_recent = last.and_then(condition::since).is_some_and(|since| now.0 < since.0 + MESSAGE_MS_MIN);
        let last = last.filter(|last| is_recent && last.reason() == *reason);
        let message = last.and_then(Condition::message).unwrap_or(message);
        old.has_been_ready().then(|| condition::holding(BLOCKED, reason, message))
    }
}

/// Decides the budget. The actions label the pods that have caught up. They open the budget, so they must be dropped if
/// the plan restarts a pod.
pub(crate) fn decide(
    pass: &Pass<'_>,
    spec: &Spec,
    nodes: &Nodes,
    upkeep: &Upkeep,
    findings: &mut Findings,
) -> (Budget, Steps) {
    let uncovered = uncovered(nodes, upkeep);
    if !pass.settings.disruption_budgets || nodes.node_count() < 2 || spec.nodes_down_max < 1 || spec.record.is_none() {
        return (Budget { evictions: Evictions::Fixed, uncovered }, Steps::default());
    }
    let covered = covered(nodes, &uncovered, pass.world);
    let checked = check::all(pass, spec, nodes, &covered, findings);
    let unlabelled = covered.iter().filter(|node| node.pod.is_some_and(|pod| pod.label(names::CAUGHT_UP).is_none()));
    let label = |node: &Covered<'_>| Action::Relabel {
        pod: node.name.to_owned(),
        labels: BTreeMap::from([(names::CAUGHT_UP.to_owned(), Some("true".to_owned()))]),
        annotations: BTreeMap::new(),
    };
    let mut steps = Steps::of(unlabelled.filter(|_| checked.is_ok()).map(label));
    steps.again_at = next_check(spec, &covered, checked.is_ok(), pass.now);
    let evictions = match checked {
        Ok(count) if steps.actions.is_empty() => Evictions::Open(count),
        Ok(_) => Evictions::Opening,
        Err(obstacle) => Evictions::Closed(obstacle),
    };
    (Budget { evictions, uncovered }, steps)
}

/// Returns the pods of the emptied brokers that are no controllers. Nothing depends on them, so the budget leaves them
/// out.
fn uncovered(nodes: &Nodes, upkeep: &Upkeep) -> Vec<String> {
    let brokers = nodes.pools.iter().filter(|pool| !pool.is_controller).flat_map(|pool| &pool.nodes[..pool.wanted]);
    brokers.map(|node| &node.pod).filter(|pod| upkeep.is_emptied(pod)).cloned().collect()
}

fn covered<'a>(nodes: &'a Nodes, uncovered: &[String], world: &'a World) -> Vec<Covered<'a>> {
    let of_pools = nodes.iter().map(|node| (node.id, &node.pod));
    let all = of_pools.chain(nodes.departing.iter().map(|node| (node.id, &node.pod)));
    all.filter(|(_, name)| !uncovered.contains(name))
        .map(|(id, name)| Covered { id, name, pod: world.pod(name) })
        .collect()
}

/// Returns when to check again, or `None` while a pod is down, because its return causes a new plan.
fn next_check(spec: &Spec, nodes: &[Covered<'_>], is_open: bool, now: Timestamp) -> Option<Timestamp> {
    let ready: Option<Vec<Pod<'_>>> = nodes.iter().map(|node| node.pod.filter(|pod| pod.is_ready())).collect();
    let settled_ms = ready?.into_iter().map(Pod::ready_since).max()?.0 + spec.settling_ms;
    // Most nodes catch up within seconds of their start, so the checks begin often and thin out.
    let pause_ms = if is_open { CHECK_MS_MAX } else { ((now.0 - settled_ms) / 2).clamp(0, CHECK_MS_MAX) };
    Some(Timestamp(settled_ms.max(now.0 + pause_ms)))
}
