//! Keeps the founder alone while it may found the cluster. All pods of its pool read the same permission, so any other
//! that started then would found a cluster of its own.

use ottla_model::names;
use ottla_model::view::Pod;

use crate::model::{Nodes, Pool, Spec};
use crate::plan::Wait;
use crate::rules::{Pass, Steps};
use crate::validate;
use crate::world::World;

/// Stops the other nodes of a founder that must run alone, and starts no node while an earlier cluster still has pods.
pub(crate) fn decide(pass: &Pass<'_>, spec: &Spec, mut nodes: Nodes) -> (Nodes, Steps) {
    let (world, founding) = (pass.world, &spec.founding);
    let mut steps = Steps::default();
    // A single ephemeral controller never has a record, so only the status shows that its cluster is not new.
    if founding.founded_on.is_none() && !pass.kafka.status.has_been_ready() {
        let earlier = world.pods_of(&spec.name).filter(|(_, pod)| is_earlier(spec, *pod, world));
        steps.waits.extend(earlier.map(|(name, _)| Wait::PodGone(name.to_owned())));
    }
    for pool in &mut nodes.pools {
        if !steps.waits.is_empty() {
            pool.started = pool.started.min(made(&spec.name, pool, world));
        }
        let has_founder = pool.nodes.iter().any(|node| node.pod == founding.founder);
        if has_founder && (founding.must_run_alone || founding.must_stop) {
            // Without the permission, the founder would format its disk to join a quorum that does not exist.
            pool.started = pool.started.min(usize::from(!founding.must_stop));
        }
    }
    (nodes, steps)
}

/// Returns whether a cluster has yet to be founded. Only its founder's claim can then have data.
pub(crate) fn is_unfounded(pass: &Pass<'_>, spec: &Spec) -> bool {
    // A single ephemeral controller never has a record.
    spec.founding.founded_on.is_none() && !spec.founding.is_alone && !pass.kafka.status.has_been_ready()
}

/// Returns whether no pod of a pool but the first exists, or can be created.
pub(super) fn is_alone(cluster: &str, pool: &Pool, world: &World) -> bool {
    made(cluster, pool, world) <= 1 && pool.nodes.iter().skip(1).all(|node| world.pod(&node.pod).is_none())
}

/// Returns whether a pod is about to go, or belongs to a pool that this resource has never had.
fn is_earlier(spec: &Spec, pod: Pod<'_>, world: &World) -> bool {
    let Some(pool) = pod.label(names::POOL_NAME) else { return false };
    let is_known = spec.draft.pools.iter().any(|known| known.name == pool)
        || world.pool_config(&spec.name, pool).is_some_and(|config| spec.owns(*config));
    let mut claims = pod.claims().filter_map(|name| world.claim(name));
    !is_known || pod.is_terminating() || claims.any(|claim| claim.is_terminating())
}

/// Returns the number of pods that the StatefulSet of a pool creates.
fn made(cluster: &str, pool: &Pool, world: &World) -> usize {
    let name = names::pool(cluster, &pool.name);
    world.stateful_set(&name).map_or(0, |set| validate::pods_made((&name, set)).len())
}
