//! Decides which evictions the disruption budget allows, so that a drain passes the same checks as a rolling restart.
//!
//! Kubernetes counts ready pods, and a broker is ready long before its replicas are in sync. So the open budget counts
//! only pods with the label [`names::CAUGHT_UP`], which a new pod lacks: after one eviction, the next is refused even if
//! the operator is slow or is being evicted itself. Such a budget does not protect the new pod, so the operator then
//! closes it for all pods. Decision 0100 has the alternatives.

mod check;

use std::collections::BTreeMap;

use ottla_crds::Kafka;
use ottla_model::finding::Findings;
use ottla_model::view::{Condition, Meta, Pod, Status};
use ottla_model::{ObjectKind, condition, names};
use ottla_vocabulary::Timestamp;
use serde_json::Value;

use self::check::Covered;
use crate::model::Cluster;
use crate::plan::{Action, Plan};
use crate::question::Inquiry;
use crate::rules::{absences, removal};
use crate::settings::Settings;
use crate::world::World;
use crate::{accepted, parts, render, suspended, upkeep, validate};

/// The condition that says why drains wait.
const BLOCKED: &str = "EvictionsBlocked";
/// The least time between two messages for one reason. The first lagging partition keeps changing during a catch-up, and
/// each new status causes another plan.
const MESSAGE_MS_MIN: i64 = 5_000;
/// The longest time between two checks. A follower can fall behind without any change to its pod.
const CHECK_MS_MAX: i64 = 30_000;

/// The evictions that a cluster allows now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Evictions {
    /// The budget only counts ready pods, because the cluster has one node, the user allows no eviction at all, or the spec is too
    /// large to be remembered for the time when it is refused.
    Fixed,
    /// This many of the nodes that have caught up may go.
    Open(i32),
    /// Nothing is in the way, but some pods lack their label.
    Opening,
    /// No node may go, except perhaps the one that the others wait for.
    Closed(Obstacle),
}

/// The cause of a closed budget.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The reason of the condition.
    reason: &'static str,
    /// Its message.
    message: String,
    /// The pod that may be evicted nevertheless. Its machine may be what holds it back.
    pub(crate) dispensable: Option<String>,
}

/// The steps besides the budget itself.
#[derive(Debug, Default)]
pub(crate) struct Steps {
    /// The labels for pods that have caught up.
    labels: Vec<Action>,
    /// The time of the next check.
    again_at: Option<Timestamp>,
}

impl Evictions {
    /// Returns the condition that says why drains wait. A cluster that has never been ready gets none.
    pub(crate) fn condition(&self, old: &Value, now: Timestamp) -> Option<Value> {
        let Evictions::Closed(Obstacle { reason, message, .. }) = self else { return None };
        let is_recent = Status::of(old).since(BLOCKED).is_some_and(|since| now.0 < since.0 + MESSAGE_MS_MIN);
        let last = Status::of(old).condition(BLOCKED).filter(|last| is_recent && last.reason() == *reason);
        let message = last.and_then(Condition::message).unwrap_or(message);
        Status::of(old).has_been_ready().then(|| condition::holding(BLOCKED, reason, message))
    }

    /// Adds that condition to a finished status.
    pub(crate) fn report(&self, plan: &mut Plan, kafka: &Kafka, now: Timestamp) {
        condition::append(&mut plan.status, self.condition(&kafka.status, now), &kafka.status, now);
    }
}

impl Steps {
    /// Adds the steps to a plan. While that restarts a pod, no label opens the budget.
    pub(crate) fn add_to(self, plan: &mut Plan) {
        if !plan.actions.iter().any(|action| matches!(action, Action::RestartPod { .. })) {
            // They come first, because a setting that a broker refuses holds back all later steps on its pod.
            plan.actions.splice(0..0, self.labels);
        }
        plan.again_at = plan.again_at.into_iter().chain(self.again_at).min();
    }
}

/// Sets [`Cluster::evictions`].
pub(crate) fn decide(
    cluster: &mut Cluster,
    settings: &Settings,
    inquiry: &Inquiry<'_>,
    now: Timestamp,
    findings: &mut Findings,
) -> Steps {
    if !settings.disruption_budgets
        || cluster.node_count() < 2
        || cluster.nodes_down_max < 1
        || cluster.record.is_none()
    {
        return Steps::default();
    }
    let nodes = covered(cluster, inquiry.world);
    let checked = check::all(cluster, &nodes, inquiry, now, findings);
    let unlabelled = nodes.iter().filter(|node| node.pod.is_some_and(|pod| pod.label(names::CAUGHT_UP).is_none()));
    let label = |node: &Covered<'_>| Action::Relabel {
        pod: node.name.to_owned(),
        labels: BTreeMap::from([(names::CAUGHT_UP.to_owned(), Some("true".to_owned()))]),
        annotations: BTreeMap::new(),
    };
    let labels: Vec<Action> = unlabelled.filter(|_| checked.is_ok()).map(label).collect();
    let again_at = next_check(cluster, &nodes, checked.is_ok(), now);
    cluster.evictions = match checked {
        Ok(count) if labels.is_empty() => Evictions::Open(count),
        Ok(_) => Evictions::Opening,
        Err(obstacle) => Evictions::Closed(obstacle),
    };
    Steps { labels, again_at }
}

/// Keeps the budget of a paused, refused or hibernating cluster current, by its last accepted spec. It would otherwise stay
/// closed after the first eviction, and cover no new pod.
pub(crate) fn follow_accepted(
    plan: &mut Plan,
    kafka: &Kafka,
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
) -> Evictions {
    let present = inquiry.world.named(ObjectKind::PodDisruptionBudget, &names::component(kafka.name()));
    let present =
        present.filter(|it| Meta::of(it).has_our_labels(kafka.name()) && suspended::is_deployed(kafka, inquiry));
    let found = present.and_then(|present| Some((present, accepted_nodes(kafka, inquiry, settings, now)?)));
    let Some((present, mut cluster)) = found else { return Evictions::Fixed };
    decide(&mut cluster, settings, inquiry, now, &mut Findings::default()).add_to(plan);
    let mut budget = render::disruption_budget(&cluster);
    parts::mark(&mut budget);
    // Users pause a cluster to edit its objects, so their changes stay until another budget is needed.
    let is_other = Meta::of(&budget.body).annotation(names::APPLIED) != Meta::of(present).annotation(names::APPLIED);
    plan.actions.extend((is_other && cluster.evictions != Evictions::Fixed).then_some(Action::Apply(budget)));
    cluster.evictions
}

/// Returns the cluster of the last accepted spec. Only its nodes matter, so it may be refused too, for example for a
/// Secret that has gone missing.
fn accepted_nodes(kafka: &Kafka, inquiry: &Inquiry<'_>, settings: &Settings, now: Timestamp) -> Option<Cluster> {
    let (world, (accepted, pools)) = (inquiry.world, accepted::recall(kafka, inquiry)?);
    let (cluster, mut found) = validate::validate(&accepted, &Vec::from_iter(&pools), world, settings);
    let mut cluster = cluster?;
    cluster.departing = removal::find_departing(&cluster, world);
    upkeep::observe(&mut cluster, world, &mut found);
    absences::observe(&mut cluster, world, now, &mut found);
    Some(cluster)
}

/// Returns the pods of the emptied brokers that are no controllers. Nothing depends on them, so the budget leaves them out.
pub(crate) fn uncovered(cluster: &Cluster) -> Vec<String> {
    let brokers = cluster.pools.iter().filter(|pool| !pool.is_controller).flat_map(|pool| &pool.nodes[..pool.wanted]);
    brokers.map(|node| &node.pod).filter(|pod| cluster.upkeep.is_emptied(pod)).cloned().collect()
}

fn covered<'a>(cluster: &'a Cluster, world: &'a World) -> Vec<Covered<'a>> {
    let of_pools = cluster.pools.iter().flat_map(|pool| &pool.nodes).map(|node| (node.id, &node.pod));
    let all = of_pools.chain(cluster.departing.iter().map(|node| (node.id, &node.pod)));
    let uncovered = uncovered(cluster);
    let nodes = all.filter(|(_, name)| !uncovered.contains(name));
    nodes.map(|(id, name)| Covered { id, name, pod: world.pod(name) }).collect()
}

/// Returns when to check again, or `None` while a pod is down, because its return causes a new plan.
fn next_check(cluster: &Cluster, nodes: &[Covered<'_>], is_open: bool, now: Timestamp) -> Option<Timestamp> {
    let ready: Option<Vec<Pod<'_>>> = nodes.iter().map(|node| node.pod.filter(|pod| pod.is_ready())).collect();
    let settled_ms = ready?.into_iter().map(Pod::ready_since).max()?.0 + cluster.settling_ms;
    // Most nodes catch up within seconds of their start, so the checks begin often and thin out.
    let pause_ms = if is_open { CHECK_MS_MAX } else { ((now.0 - settled_ms) / 2).clamp(0, CHECK_MS_MAX) };
    Some(Timestamp(settled_ms.max(now.0 + pause_ms)))
}
