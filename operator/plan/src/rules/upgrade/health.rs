//! Compares the health of a cluster with its health before an upgrade.
//!
//! The checks of a roll ask only whether the cluster can spare one more node. They would let a release that cannot
//! replicate use up every spare replica, and one that crashes after a few seconds reach every node.

use std::collections::BTreeMap;

use ottla_model::names;
use ottla_model::view::Pod;
use ottla_vocabulary::NodeId;

use super::started;
use crate::access;
use crate::model::{Cluster, Node};
use crate::plan::Wait;
use crate::question::{Assignments, Members};
use crate::release::Health;
use crate::rules::{Pass, roll};
use crate::upkeep::Upkeep;

/// The least time between two records of the faults. Each delays the first restart, which a replica that keeps falling
/// behind must not do forever.
const REFRESH_MS_MIN: i64 = 60_000;

/// Returns the faults that an upgrade tolerates. If a node is left from an earlier attempt, any fault may be the new
/// release's.
pub(super) fn at_start(pass: &Pass<'_>, cluster: &Cluster) -> Health {
    match pass.world.pods_of(&cluster.name).any(|(_, pod)| cluster.release.wanted.runs_in(pod)) {
        true => Health { time_ms: pass.now.0, ..Health::default() },
        false => observe(pass, cluster),
    }
}

/// Brings the tolerated faults up to date while no node has been restarted.
pub(super) fn refresh(pass: &Pass<'_>, cluster: &Cluster, before: Health) -> Health {
    let is_untouched = |pod: Pod<'_>| !pod.is_terminating() && !cluster.release.wanted.runs_in(pod);
    let is_due = before.is_silent || before.time_ms + REFRESH_MS_MIN <= pass.now.0;
    if !is_due || !started(cluster).all(|node| pass.world.pod(&node.pod).is_some_and(is_untouched)) {
        return before;
    }
    let present = observe(pass, cluster);
    let is_same = present == Health { time_ms: present.time_ms, ..before.clone() };
    if present.is_silent || is_same { before } else { present }
}

fn observe(pass: &Pass<'_>, cluster: &Cluster) -> Health {
    let down = started(cluster).filter(|node| !pass.world.pod(&node.pod).is_some_and(Pod::is_up));
    let mut health = Health { time_ms: pass.now.0, down: down.map(|node| node.id.0).collect(), ..Health::default() };
    let Ok((members, assignments)) = ask(pass, cluster) else { return Health { is_silent: true, ..health } };
    health.down.extend(fenced(members).map(|id| id.0));
    health.lagging = lagging(members).map(|id| id.0).collect();
    health.out_of_sync = out_of_sync(assignments).iter().map(|(id, names)| (id.0, names.len())).collect();
    health.leaderless = assignments.leaderless.len();
    health
}

/// Describes a fault that the cluster did not have `before`.
pub(super) fn decline(pass: &Pass<'_>, cluster: &Cluster, upkeep: &Upkeep, before: &Health) -> Option<String> {
    let is_expected = |node: &&Node| !before.down.contains(&node.id.0) && !upkeep.is_emptied(&node.pod);
    let expected: BTreeMap<NodeId, &str> =
        started(cluster).filter(is_expected).map(|node| (node.id, node.pod.as_str())).collect();
    if let Some((pod, outage)) = expected.values().find_map(|pod| Some((pod, roll::outage(pod, pass.world)?))) {
        return Some(match outage {
            Wait::PodReady(_, why) if !why.is_empty() => format!("pod {pod} is not ready ({why})"),
            _ => format!("pod {pod} is not ready"),
        });
    }
    let (members, assignments) = match ask(pass, cluster) {
        Ok(answers) => answers,
        Err(why) => return (!before.is_silent).then(|| format!("the brokers do not answer ({why})")),
    };
    if let Some(id) = fenced(members).find(|id| expected.contains_key(id)) {
        return Some(format!("broker {id} is fenced"));
    }
    if let Some(id) = lagging(members).find(|id| expected.contains_key(id) && !before.lagging.contains(&id.0)) {
        return Some(format!("controller {id} lacks the latest metadata"));
    }
    if let Some(name) = assignments.leaderless.last().filter(|_| before.leaderless < assignments.leaderless.len()) {
        return Some(format!("more partitions than before have no leader, such as {name}"));
    }
    let allowed = |id: &NodeId| before.out_of_sync.get(&id.0).copied().unwrap_or(0);
    let (id, names) = out_of_sync(assignments)
        .into_iter()
        .find(|(id, names)| expected.contains_key(id) && allowed(id) < names.len())?;
    Some(format!("broker {id} has more replicas out of sync than before, such as {}", names.last()?))
}

/// Describes the last exit of a node, which may be ready again.
pub(super) fn crash(pass: &Pass<'_>, node: &Node) -> Option<String> {
    let container = pass.world.pod(&node.pod)?.containers().find(|one| one["name"] == names::CONTAINER)?;
    let exit = container["lastState"].get("terminated")?;
    let why = Vec::from_iter(["reason", "message"].into_iter().filter_map(|field| exit[field].as_str())).join(": ");
    Some(format!("the node of pod {} has exited ({})", node.pod, why.trim()))
}

fn ask<'a>(pass: &Pass<'a>, cluster: &Cluster) -> Result<(&'a Members, &'a Assignments), &'a str> {
    if !cluster.nodes.brokers().any(|node| pass.world.pod(&node.pod).is_some_and(Pod::is_ready)) {
        return Err("none is ready");
    }
    let access = access::to_cluster(&cluster.name, &cluster.namespace, pass.inquiry);
    let answers = pass.inquiry.members(access.clone()).zip(pass.inquiry.assignments(access));
    let (members, assignments) = answers.ok_or("the question is open")?;
    Ok((members?, assignments?))
}

fn fenced(members: &Members) -> impl Iterator<Item = NodeId> {
    members.brokers.iter().filter(|broker| broker.is_fenced).map(|broker| broker.id)
}

fn lagging(members: &Members) -> impl Iterator<Item = NodeId> {
    members.voters.iter().filter(|(_, voter)| !voter.is_caught_up).map(|(id, _)| *id)
}

/// Returns the partitions in which each broker is out of sync. A partition that moves always has such a replica.
fn out_of_sync(assignments: &Assignments) -> BTreeMap<NodeId, Vec<&str>> {
    let mut found: BTreeMap<NodeId, Vec<&str>> = BTreeMap::new();
    for partition in assignments.partitions.iter().filter(|partition| !assignments.moving.contains(&partition.name)) {
        for id in partition.replicas.iter().filter(|id| !partition.in_sync.contains(id)) {
            found.entry(*id).or_default().push(&partition.name);
        }
    }
    found
}
