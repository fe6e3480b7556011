//! Decides which evictions the disruption budget allows, so that a drain passes the same checks as a rolling restart.
//!
//! Kubernetes counts ready pods, and a broker is ready long before its replicas are in sync. So the open budget counts
//! only pods with the label [`names::CAUGHT_UP`], which a new pod lacks: after one eviction, the next is refused even if
//! the operator is slow or is being evicted itself. Such a budget does not protect the new pod, so the operator then
//! closes it for all pods. Decision 0100 has the alternatives.

use std::collections::BTreeMap;

use ottla_crds::Kafka;
use ottla_vocabulary::{NodeId, Timestamp};
use serde_json::{Value, json};

use crate::finding::{Findings, Reason, Subject};
use crate::model::Cluster;
use crate::object::ObjectKind;
use crate::plan::{Action, Plan};
use crate::question::{Inquiry, Members, ObservedPartition};
use crate::roll::{self, spare};
use crate::settings::Settings;
use crate::world::{self, World};
use crate::{absences, accepted, access, names, parts, removal, render, settling, status, suspended, upkeep, validate};

/// The longest time between two checks. A follower can fall behind without any change to its pod.
const CHECK_MS_MAX: i64 = 30_000;

/// The evictions that a cluster allows now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Evictions {
    /// The budget only counts ready pods, because the cluster has one node or the user allows no eviction at all.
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

/// A node that the budget covers.
struct Covered<'a> {
    id: NodeId,
    name: &'a str,
    pod: Option<&'a Value>,
}

impl Evictions {
    /// Returns the condition that says why drains wait. A cluster that has never been ready gets none.
    pub(crate) fn condition(&self, status: &Value) -> Option<Value> {
        let Evictions::Closed(Obstacle { reason, message, .. }) = self else { return None };
        let condition = json!({"type": "EvictionsBlocked", "status": "True", "reason": reason, "message": message});
        status["operatorLastSuccessfulVersion"].is_string().then_some(condition)
    }
}

impl Steps {
    /// Adds the steps to a plan. While that restarts a pod, no label opens the budget.
    pub(crate) fn add_to(self, plan: &mut Plan) {
        if !plan.actions.iter().any(|action| matches!(action, Action::RestartPod { .. })) {
            plan.actions.extend(self.labels);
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
    if !settings.disruption_budgets || cluster.node_count() < 2 || cluster.nodes_down_max < 1 {
        return Steps::default();
    }
    let nodes = covered(cluster, inquiry.world);
    let checked = check_pods(cluster, &nodes, now).and_then(|()| check_data(cluster, &nodes, inquiry, findings));
    let unlabelled =
        nodes.iter().filter(|node| node.pod.is_some_and(|pod| world::label(pod, names::CAUGHT_UP).is_none()));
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

/// Keeps the budget of a paused or refused cluster current, by its last accepted spec. It would otherwise stay closed
/// after the first eviction.
pub(crate) fn follow_accepted(
    plan: &mut Plan,
    kafka: &Kafka,
    inquiry: &Inquiry<'_>,
    settings: &Settings,
    now: Timestamp,
) {
    let world = inquiry.world;
    let present = world.named(ObjectKind::PodDisruptionBudget, &names::component(kafka.name()));
    let is_ours =
        |budget: &&Value| world::has_our_labels(budget, kafka.name()) && suspended::is_deployed(kafka, inquiry);
    let Some(present) = present.filter(is_ours) else { return };
    let Some((mut accepted, pools)) = accepted::recall(kafka, inquiry) else { return };
    let seconds = kafka.annotation(settling::SECONDS).map(|seconds| (settling::SECONDS.to_owned(), seconds.to_owned()));
    accepted.metadata.annotations.get_or_insert_default().extend(seconds);
    // The budget depends only on the nodes, so a refusal for a Secret that has gone missing does not matter.
    let (Some(mut cluster), mut found) = validate::validate(&accepted, &Vec::from_iter(&pools), world, settings) else {
        return;
    };
    cluster.departing = removal::find_departing(&cluster, world);
    upkeep::observe(&mut cluster, world, &mut found);
    absences::observe(&mut cluster, world, now, &mut found);
    let steps = decide(&mut cluster, settings, inquiry, now, &mut found);
    if cluster.evictions == Evictions::Fixed {
        return;
    }
    let mut budget = render::disruption_budget(&cluster);
    parts::mark(&mut budget);
    // Users pause a cluster to edit its objects, so their changes stay until another budget is needed.
    if world::annotation(&budget.body, names::APPLIED) != world::annotation(present, names::APPLIED) {
        plan.actions.push(Action::Apply(budget));
    }
    steps.add_to(plan);
    let planned = plan.status["conditions"].as_array().into_iter().flatten().cloned();
    let conditions = planned.chain(cluster.evictions.condition(&kafka.status)).collect();
    plan.status["conditions"] = status::dated(conditions, &kafka.status, now);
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
    nodes.map(|(id, name)| Covered { id, name, pod: world.named(ObjectKind::Pod, name) }).collect()
}

/// Returns when to check again, or `None` while a pod is down, because its return causes a new plan.
fn next_check(cluster: &Cluster, nodes: &[Covered<'_>], is_open: bool, now: Timestamp) -> Option<Timestamp> {
    let ready: Option<Vec<&Value>> = nodes.iter().map(|node| node.pod.filter(|pod| world::is_ready(pod))).collect();
    let settled_ms = ready?.into_iter().map(world::ready_since).max()?.0 + cluster.settling_ms;
    // Most nodes catch up within seconds of their start, so the checks begin often and thin out.
    let pause_ms = if is_open { CHECK_MS_MAX } else { ((now.0 - settled_ms) / 2).clamp(0, CHECK_MS_MAX) };
    Some(Timestamp(settled_ms.max(now.0 + pause_ms)))
}

/// Checks that all pods are up and have settled.
fn check_pods(cluster: &Cluster, nodes: &[Covered<'_>], now: Timestamp) -> Result<(), Obstacle> {
    let is_down = |node: &&Covered<'_>| node.pod.is_none_or(|pod| roll::outage_of(node.name, pod).is_some());
    let settles_at = |node: &Covered<'_>| settling::ends_at(node.pod?, cluster.settling_ms, now);
    let down: Vec<&str> = nodes.iter().filter(is_down).map(|node| node.name).collect();
    let settling = nodes.iter().filter_map(|node| Some((settles_at(node)?, node.name)));
    match (down.as_slice(), settling.max()) {
        ([], None) => Ok(()),
        ([], Some((end, pod))) => {
            let end = status::text_of(end);
            let message = format!("DNS caches and load balancers have until {end} to find pod {pod}");
            Err(Obstacle { reason: "Settling", message, dispensable: None })
        }
        ([pod, others @ ..], _) => Err(Obstacle {
            reason: "PodDown",
            message: format!("pod {pod} is down"),
            dispensable: others.is_empty().then(|| (*pod).to_owned()),
        }),
    }
}

/// Checks that any node can be spared, and returns how many may go at once.
fn check_data(
    cluster: &Cluster,
    nodes: &[Covered<'_>],
    inquiry: &Inquiry<'_>,
    findings: &mut Findings,
) -> Result<i32, Obstacle> {
    let access = access::to_cluster(&cluster.name, &cluster.namespace, inquiry);
    let members = answered(inquiry.members(access.clone()))?;
    let partitions = answered(inquiry.partitions(access))?;
    let awaited_voter = |id: NodeId| members.awaited_before(id).filter(|_| members.voters.contains_key(&id));
    let awaited_partition = |id: NodeId| partitions.iter().find(|partition| !spare::can_lose(cluster, partition, id));
    let obstacle = |reason, message, is_behind: &dyn Fn(NodeId) -> bool| {
        let is_needed = |id| awaited_voter(id).is_some() || awaited_partition(id).is_some();
        let dispensable = nodes.iter().find(|node| is_behind(node.id) && !is_needed(node.id));
        Err(Obstacle { reason, message, dispensable: dispensable.map(|node| node.name.to_owned()) })
    };
    if let Some(partition) = nodes.iter().find_map(|node| awaited_partition(node.id)) {
        let ObservedPartition { name, replicas, in_sync, in_sync_min } = partition;
        let message = format!(
            "partition {name} has {} of {} replicas in sync, and min.insync.replicas is {in_sync_min}",
            in_sync.len(),
            replicas.len()
        );
        return obstacle("ReplicasNeeded", message, &|id| replicas.contains(&id) && !in_sync.contains(&id));
    }
    if let Some(lagging) = nodes.iter().find_map(|node| awaited_voter(node.id)) {
        let message = format!("controller {lagging} lacks the latest metadata, so the quorum needs all others");
        return obstacle("QuorumNeeded", message, &|id| id == lagging);
    }
    Ok(count_dispensable(cluster, members, partitions, findings))
}

fn answered<T>(answer: Option<Result<T, &str>>) -> Result<T, Obstacle> {
    answer.unwrap_or(Err("the question is open")).map_err(|why| Obstacle {
        reason: "BrokersUnreachable",
        message: format!("the brokers do not say which replicas are in sync: {why}"),
        dispensable: None,
    })
}

/// Returns the user's `maxUnavailable`, or less if the cluster cannot spare that many nodes. A budget cannot say which
/// of them may go together, so the worst choice counts.
fn count_dispensable(
    cluster: &Cluster,
    members: &Members,
    partitions: &[ObservedPartition],
    findings: &mut Findings,
) -> i32 {
    // What cannot spare even one node is unavailable during any restart.
    let redundant = partitions.iter().filter(|partition| partition.in_sync_min < partition.in_sync.len());
    let of_partitions =
        redundant.map(|partition| (partition.in_sync.len() - partition.in_sync_min, Some(&partition.name)));
    let caught_up = members.voters.values().filter(|voter| voter.is_caught_up).count();
    let of_quorum = caught_up.checked_sub(members.voters.len() / 2 + 1).filter(|count| 0 < *count);
    let least = of_partitions.chain(of_quorum.map(|count| (count, None))).min();
    let least = least.and_then(|(count, partition)| Some((i32::try_from(count).ok()?, partition)));
    let Some((count, partition)) = least.filter(|(count, _)| *count < cluster.nodes_down_max) else {
        return cluster.nodes_down_max;
    };
    let message = format!(
        "spec.kafka.template.podDisruptionBudget.maxUnavailable is {}, but {} can spare only {count}, so that many pods are \
         evicted at a time",
        cluster.nodes_down_max,
        partition.map_or("the quorum".to_owned(), |name| format!("partition {name}")),
    );
    findings.warn(&Subject::Kafka, Reason::DisruptionBudget, message);
    count
}
