//! Removes nodes from a cluster: those beyond their pool's replica count, and those of a deleted pool.
//!
//! A node leaves in steps: it is cordoned, its partitions move to other brokers (`drain`), it stops voting, its pod is
//! deleted, and it is unregistered. Each plan derives the next step from the brokers and Kubernetes, so any step can be
//! interrupted, and a node that is wanted again stays. The pool's ConfigMap lists the node until the last step.

pub(crate) mod broker_role;
mod drain;

use std::collections::{BTreeMap, BTreeSet};

use ottla_model::finding::Findings;
use ottla_model::view::{Pod, StatefulSet};
use ottla_model::{ObjectKey, ObjectKind, names};
use ottla_vocabulary::{NodeId, Timestamp};

use crate::access::{self, Access};
use crate::model::{Departing, Node, Nodes, Pool, Spec};
use crate::plan::{Action, Wait};
use crate::question::{Assignments, Inquiry, Members};
use crate::rules::{Pass, Steps, detached, founding, new_disks, reconfigure, roll};
use crate::validate;
use crate::world::World;

/// The interval at which brokers are polled for the progress of moves, which no watch reports.
pub(crate) const INTERVAL_MS: i64 = 5_000;

/// The brokers that are being emptied, with the steps of all leaving nodes.
#[derive(Default)]
struct Removal {
    draining: BTreeSet<NodeId>,
    cordoned: BTreeSet<NodeId>,
    steps: Steps,
}

impl Removal {
    /// Starts from the brokers that are cordoned. They stay so until the brokers say otherwise.
    fn resume(leaving: &BTreeMap<NodeId, String>, world: &World) -> Removal {
        let is_cordoned = |pod: &str| world.pod(pod).and_then(reconfigure::is_cordoned);
        let cordoned = leaving.iter().filter(|(_, pod)| is_cordoned(pod) == Some(true)).map(|(id, _)| *id);
        let cordoned: BTreeSet<NodeId> = cordoned.collect();
        Removal { draining: cordoned.clone(), cordoned, ..Removal::default() }
    }
}

/// Decides the next steps of the nodes that are leaving, or stop being brokers. Returns the nodes without those that
/// have left.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, findings: &mut Findings) -> (Nodes, Steps) {
    let (nodes, leaving) = remove_nodes(pass, spec, findings);
    let (nodes, dropping) = broker_role::decide(pass, spec, nodes, findings);
    (nodes, Steps::from_iter([leaving, dropping]))
}

fn remove_nodes(pass: &Pass<'_>, spec: &Spec, findings: &mut Findings) -> (Nodes, Steps) {
    let Pass { inquiry, world, now, .. } = *pass;
    let (mut nodes, deleted) = (present(spec, world), deleted_pools(spec, world));
    let leaving = nodes.pools.iter().flat_map(|pool| &pool.nodes[pool.wanted..]).chain(deleted.values().flatten());
    let leaving: BTreeMap<NodeId, String> = leaving.map(|node| (node.id, node.pod.clone())).collect();
    let Some(first) = leaving.values().next() else { return (nodes, Steps::default()) };
    let mut removal = Removal::resume(&leaving, world);
    let access = access::to_cluster(&spec.name, &spec.namespace, inquiry);
    let (is_forced, unknown) = (spec.skips_scale_down_check, Assignments::default());
    let departure = |assignments, members| Departure {
        nodes: &nodes,
        leaving: &leaving,
        deleted: &deleted,
        assignments,
        members,
        access: &access,
        world,
        stay_controllers: false,
    };
    let has_votes = nodes.departing.iter().any(|node| node.is_controller)
        || nodes.pools.iter().any(|pool| pool.is_controller && pool.wanted < pool.nodes.len());
    let is_founding =
        founding::isolation::is_unfounded(pass, spec) && leaving.values().all(|pod| *pod != spec.founding.founder);
    let mut reachable = Some(&access);
    let needed = match (inquiry.assignments(access.clone()), inquiry.members(access.clone())) {
        (Some(Ok(assignments)), Some(Ok(members))) => {
            Ok(departure(assignments, members).decide(is_forced, &mut removal, findings))
        }
        // Forcing gives up replicas but never votes, because the quorum depends on them.
        (Some(Err(_)), Some(Ok(members))) if is_forced => {
            Ok(departure(&unknown, members).decide(true, &mut removal, findings))
        }
        // Before the founding, only a founder can have data. `leftovers` protects that of a deleted pool.
        (_, Some(Err(_))) if is_founding || (is_forced && !has_votes) => {
            // Unregistering would fail, and delay the pool's other changes, which may be what repairs the brokers.
            reachable = None;
            Ok(BTreeSet::new())
        }
        (Some(Err(why)), _) | (_, Some(Err(why))) => Err(why),
        _ => Ok(leaving.keys().copied().collect()),
    };
    let Removal { draining, cordoned, mut steps } = removal;
    // Clients depend on the nodes of a deleted pool as on any other, until these have handed everything over.
    let is_needed = |node: &&Node| match &needed {
        Ok(needed) => needed.contains(&node.id),
        Err(_) => node.pod.rsplit_once('-').is_some_and(|(set, _)| !has_stopped(set, node, world)),
    };
    let relied_on = deleted.values().flatten().filter(is_needed);
    steps.waits.extend(relied_on.filter_map(|node| roll::outage(&node.pod, world)));
    match needed {
        Ok(needed) => {
            take_from_pools(spec, &mut nodes.pools, &needed, reachable, world, &mut steps);
            for (pool, nodes) in &deleted {
                release(spec, pool, nodes, &needed, reachable, inquiry, &mut steps);
            }
        }
        Err(why) => {
            steps.waits.push(Wait::Removal(first.clone(), format!("the brokers say which partitions it holds: {why}")));
            stand_still(spec, &mut nodes.pools, deleted.keys(), world, &mut steps);
        }
    }
    steps.again_at = (!steps.waits.is_empty()).then(|| Timestamp(now.0 + INTERVAL_MS));
    (Nodes { draining, cordoned, ..nodes }, steps)
}

/// Returns the nodes for a plan that removes none: those of the spec, and those of deleted pools whose roles are still
/// known.
pub(crate) fn present(spec: &Spec, world: &World) -> Nodes {
    let mut departing = Vec::new();
    for (pool, nodes) in deleted_pools(spec, world) {
        let Some([is_broker, is_controller]) = validate::present_roles(&spec.name, &pool, world) else { continue };
        departing.extend(nodes.into_iter().map(|node| Departing {
            id: node.id,
            pod: node.pod,
            is_broker,
            is_controller,
        }));
    }
    Nodes { pools: spec.draft.pools.clone(), departing, ..Nodes::default() }
}

/// Returns the nodes of deleted pools, by pool.
fn deleted_pools(spec: &Spec, world: &World) -> BTreeMap<String, Vec<Node>> {
    let configs = world.config_maps_of(&spec.name).map(|(_, config)| *config);
    let sets = world.stateful_sets_of(&spec.name).map(|(_, set)| *set);
    let names: BTreeSet<&str> = configs.chain(sets).filter_map(|object| object.label(names::POOL_NAME)).collect();
    let deleted = names.into_iter().filter(|name| spec.draft.pools.iter().all(|pool| pool.name != *name));
    deleted.map(|name| (name.to_owned(), validate::started_nodes(&spec.name, name, world))).collect()
}

/// The leaving nodes, and the brokers' view of the cluster.
struct Departure<'a> {
    nodes: &'a Nodes,
    leaving: &'a BTreeMap<NodeId, String>,
    deleted: &'a BTreeMap<String, Vec<Node>>,
    assignments: &'a Assignments,
    members: &'a Members,
    access: &'a Access,
    world: &'a World,
    /// True if the nodes give up the broker role and keep running as controllers.
    stay_controllers: bool,
}

impl Departure<'_> {
    /// Decides what the brokers have to do next. Returns the nodes that are still needed.
    fn decide(&self, is_forced: bool, removal: &mut Removal, findings: &mut Findings) -> BTreeSet<NodeId> {
        let mut needed = match is_forced {
            true => {
                removal.draining.clear();
                BTreeSet::new()
            }
            false => self.drain(removal, findings),
        };
        let voting = self.leaving.keys().copied().filter(|id| self.members.voters.contains_key(id));
        let voting: BTreeSet<NodeId> = voting.collect();
        if let Some(node) = self.next_to_retire(&needed, &voting) {
            self.remove_voter(node, removal);
        }
        needed.extend(voting);
        needed
    }

    /// Returns the next voter to remove: one whose pod can stop right afterwards. The others keep voting until their
    /// turn, because a controller without a vote is not ready and soon asks to rejoin.
    fn next_to_retire(&self, hosting: &BTreeSet<NodeId>, voting: &BTreeSet<NodeId>) -> Option<NodeId> {
        let is_empty = |node: &&Node| !hosting.contains(&node.id);
        // A pool stops its last node first, and a deleted one stops all of them.
        let of_pools = self.nodes.pools.iter().map(|pool| &pool.nodes[pool.wanted..]);
        let last = of_pools.flat_map(|leaving| leaving.iter().rev().take_while(is_empty));
        let of_deleted = self.deleted.values().filter(|nodes| nodes.iter().all(|node| is_empty(&node)));
        let next = last.chain(of_deleted.flatten()).map(|node| node.id);
        next.into_iter().find(|id| voting.contains(id))
    }

    /// Removes one voter, provided that all remaining controllers vote and are ready. In a smaller quorum, each of them
    /// matters more.
    fn remove_voter(&self, node: NodeId, removal: &mut Removal) {
        let pod = &self.leaving[&node];
        let controllers = self.nodes.pools.iter().filter(|pool| pool.is_controller);
        let mut staying = controllers.flat_map(|pool| &pool.nodes[..pool.wanted]);
        let is_missing = |other: &&Node| {
            let pod = self.world.pod(&other.pod);
            !self.members.voters.contains_key(&other.id) || !pod.is_some_and(Pod::is_ready)
        };
        if let Some(other) = staying.find(is_missing) {
            let what = format!("controller {} votes and is ready", other.pod);
            removal.steps.waits.push(Wait::Removal(pod.clone(), what));
            return;
        }
        // A node that keeps running without a vote would rejoin the quorum.
        let pool = self.nodes.pools.iter().find(|pool| pool.nodes.iter().any(|own| own.id == node));
        let set = pod.rsplit_once('-').and_then(|(set, _)| self.world.stateful_set(set));
        if pool.is_some_and(|pool| !detached::can_shrink(pool, set)) {
            removal.steps.waits.push(Wait::Removal(pod.clone(), "its StatefulSet can stop it".to_owned()));
            return;
        }
        let (pod, access, directory) = (pod.clone(), self.access.clone(), self.members.voters[&node].directory);
        removal.steps.waits.push(Wait::Removal(pod.clone(), "it has left the quorum".to_owned()));
        removal.steps.actions.push(Action::RemoveVoter { pod, access, node, directory });
    }
}

/// Keeps everything as it is while brokers do not answer. In particular, a pod that was just stopped is not started
/// again.
fn stand_still<'a>(
    spec: &Spec,
    pools: &mut [Pool],
    deleted: impl Iterator<Item = &'a String>,
    world: &World,
    steps: &mut Steps,
) {
    for pool in pools {
        let set = names::pool(&spec.name, &pool.name);
        let Some(body) = world.stateful_set(&set) else { continue };
        let made = validate::pods_made((&set, body));
        let last = pool.nodes.iter().rposition(|node| made.iter().any(|(pod, _)| *pod == node.pod));
        pool.started = pool.started.min(pool.wanted).max(last.map_or(0, |last| last + 1));
    }
    for pool in deleted {
        let config = ObjectKind::ConfigMap.named(names::pool_config(&spec.name, pool));
        steps.held.extend([config, ObjectKind::StatefulSet.named(names::pool(&spec.name, pool))]);
    }
}

/// Stops the last nodes of each pool once they are no longer needed, and unregisters those that have stopped.
fn take_from_pools(
    spec: &Spec,
    pools: &mut [Pool],
    needed: &BTreeSet<NodeId>,
    access: Option<&Access>,
    world: &World,
    steps: &mut Steps,
) {
    for pool in pools {
        let last = pool.nodes.iter().rposition(|node| needed.contains(&node.id)).map_or(0, |last| last + 1);
        pool.started = pool.started.min(last.max(pool.wanted));
        let set = names::pool(&spec.name, &pool.name);
        let config = ObjectKind::ConfigMap.named(names::pool_config(&spec.name, &pool.name));
        while let Some(node) = pool.nodes.get(pool.started.max(pool.wanted)..).and_then(<[Node]>::last) {
            if !has_stopped(&set, node, world) {
                steps.waits.push(Wait::Removal(node.pod.clone(), "it has stopped".to_owned()));
                break;
            }
            if delete_claims(spec, node, world, steps) {
                break;
            }
            let Some(access) = access else {
                steps.waits.push(wait_to_unregister(node));
                break;
            };
            forget(node, &config, access, steps);
            pool.nodes.pop();
        }
    }
}

/// Removes the nodes of a deleted pool. They stop together once none of them is needed. Their StatefulSet outlives
/// them, because a broker that is not cordoned can get a new topic until it has stopped, and must then return.
fn release(
    spec: &Spec,
    pool: &str,
    nodes: &[Node],
    needed: &BTreeSet<NodeId>,
    access: Option<&Access>,
    inquiry: &Inquiry<'_>,
    steps: &mut Steps,
) {
    let world = inquiry.world;
    let set = names::pool(&spec.name, pool);
    let config = ObjectKind::ConfigMap.named(names::pool_config(&spec.name, pool));
    // On one machine, only the deletion of a StatefulSet stops its nodes.
    let scalable = world.stateful_set(&set).filter(|_| spec.platform.machine().is_none());
    let is_empty = |body: &StatefulSet<'_>| validate::pods_made((&set, *body)).is_empty();
    // The StatefulSet of a deleted pool is not rendered.
    let scale = |body, nodes, because: &str| Action::Patch {
        key: ObjectKind::StatefulSet.named(&set),
        patch: detached::patch_to_run(body, nodes),
        because: because.to_owned(),
    };
    if nodes.iter().any(|node| needed.contains(&node.id)) {
        steps.actions.extend(scalable.filter(is_empty).map(|body| scale(body, nodes, "its nodes are needed again")));
        steps.held.extend([config, ObjectKind::StatefulSet.named(set)]);
        return;
    }
    if let Some(node) = nodes.iter().find(|node| !has_stopped(&set, node, world)) {
        steps.waits.push(Wait::Removal(node.pod.clone(), "it has stopped".to_owned()));
        if world.stateful_set(&set).is_none() {
            // Without a StatefulSet, nothing else deletes these pods.
            let pods = nodes.iter().filter_map(|node| Some((&node.pod, world.pod(&node.pod)?)));
            let running = pods.filter(|(_, pod)| pod.has_our_labels(&spec.name) && !pod.is_terminating());
            let delete = |(name, pod): (&String, Pod<'_>)| Action::Delete {
                key: ObjectKind::Pod.named(name),
                uid: pod.uid().to_owned(),
            };
            steps.actions.extend(running.map(delete));
        }
        steps.actions.extend(scalable.filter(|body| !is_empty(body)).map(|body| scale(body, &[], "its nodes stop")));
        steps.held.extend(scalable.map(|_| ObjectKind::StatefulSet.named(&set)));
        steps.held.insert(config);
        return;
    }
    // The ConfigMap is the only record of the pool, so it is deleted last.
    let deletions = super::certificates::delete_of_pool(&spec.name, pool, inquiry);
    if !deletions.is_empty() {
        steps.actions.extend(deletions);
        steps.held.insert(config);
        return;
    }
    let has_claims = |node: &&Node| delete_claims(spec, node, world, steps);
    // Unlike `any`, `count` visits every node.
    if 0 < nodes.iter().filter(has_claims).count() {
        steps.held.insert(config);
        return;
    }
    let Some(access) = access else {
        steps.waits.extend(nodes.iter().map(wait_to_unregister));
        steps.held.insert(config);
        return;
    };
    nodes.iter().for_each(|node| forget(node, &config, access, steps));
}

/// Returns whether a node's pod is gone and its StatefulSet will not create it again.
fn has_stopped(set: &str, node: &Node, world: &World) -> bool {
    let made = world.stateful_set(set).map(|body| validate::pods_made((set, body)));
    let is_made = made.is_some_and(|pods| pods.iter().any(|(pod, _)| *pod == node.pod));
    !is_made && world.pod(&node.pod).is_none()
}

/// Deletes a node's claims that have `deleteClaim`. Returns whether there are any. The node stays recorded until then,
/// because nothing else refers to them.
fn delete_claims(spec: &Spec, node: &Node, world: &World, steps: &mut Steps) -> bool {
    let claims = new_disks::delete_claims(node, world, |claim| spec.owns(*claim));
    let has_any = !claims.is_empty();
    if has_any {
        steps.waits.push(Wait::Removal(node.pod.clone(), "its claims are deleted".to_owned()));
        steps.actions.extend(claims);
    }
    has_any
}

/// Returns the wait of a stopped node while no broker answers.
fn wait_to_unregister(node: &Node) -> Wait {
    Wait::Removal(node.pod.clone(), "a broker answers and can unregister it".to_owned())
}

/// Unregisters a node.
fn forget(node: &Node, config: &ObjectKey, access: &Access, steps: &mut Steps) {
    let (pod, access, config) = (node.pod.clone(), access.clone(), config.clone());
    steps.actions.push(Action::Unregister { pod, access, node: node.id, config, stays_controller: false });
}
